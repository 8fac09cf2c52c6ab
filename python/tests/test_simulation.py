"""Seeded programs on one object, without I/O: they call at once, lag, die, draw random numbers, fail halfway, and lack room.

The judge: whatever a caller, a hook or a read has seen is in the final state, each call gets its answer, and a call has taken
effect once if it has not failed, and otherwise not at all.
"""
import hashlib
import json
import os
import random
import unittest
from unittest import mock

import common  # noqa: F401 - the import silences the log
import edgeraft
from edgeraft import _ledger_view, _turns
from edgeraft._checkpoints import Checkpoint, Checkpoints, store
from edgeraft._entries import CUTOFF, Step, encode_outcomes
from edgeraft._http import run
from edgeraft._ledger import State
from edgeraft._ledger_view import LedgerView
from edgeraft._machine import Machine
from edgeraft._remote import Remote
from edgeraft._text import Text

SEEDS = int(os.environ.get("EDGERAFT_TEST_SEEDS", "25"))
STRAY = -1
RAISES = -1  # A call with one of these two sizes fails after it has added its line.
SPOILS = -2
PADDINGS = [0, 0, 0, 0, 70_000, 300_000, 1_100_000]  # At the last size, no step has an outcome of its own under contention.


class Journal:
    draw = None  # The world sets this function, which draws a number.

    def __init__(self, padding):
        self.lines = []
        self.padding = "x" * padding

    @edgeraft.command
    def add(self, name, size):
        line = [name, len(self.lines), Journal.draw()]
        self.lines.append(line)
        if size == RAISES:
            raise ValueError(name)
        if size == SPOILS:
            self.lines.append(object())
        return [line, "x" * size]

    @edgeraft.command
    def stamp(self, name, size):
        line = self.add(name, size)[0]
        line.append(edgeraft.time_ms())
        return [line, ""]


class Program:
    """Does with a LedgerView what the follower, the settler and the callers do."""

    def __init__(self, world):
        self.world = world
        self.target = Journal(world.padding)
        self.machine = Machine(self.target, ())
        self.has_hook = world.rng.random() < 0.4
        self.view = LedgerView(self.machine, 0, has_hook=self.has_hook)
        self.calls = {}  # Each sender has its entry here, and None after the commit.
        self.entries = []  # These entries of a proposal are still to be sent.
        self.sent = 0
        self.stand_in = None  # This checkpoint is on its way, in place of an outcome.
        self.remote = Remote(world, "journal", 1)
        self.checkpoints = Checkpoints(self.remote, None)
        self.take_checkpoint()
        while self.view.ledger.number < len(world.log):
            self.receive()
        self.view.is_replay = False
        self.view.note_progress(world.now)

    def take_checkpoint(self):
        number, data = self.world.checkpoint
        text = Text.of(data)
        _, settled_results = self.view.take_checkpoint("lineage", number, State(text, int(number > 0)), self.world.now)
        self.settle(settled_results)

    def receive(self):
        world = self.world
        view = self.view
        if view.compared < world.checkpoint[0] and world.horizon <= view.ledger.number:
            self.take_checkpoint()
        elif view.ledger.number < len(world.log):
            view.take(*world.log[view.ledger.number], world.now)
            self.settle(None)

    def settle(self, settled_results):
        view = self.view
        while settled_results := settled_results or view.settle(self.world.now):
            for place, step in enumerate(settled_results.steps):
                if self.has_hook and step.name:
                    self.world.see(settled_results.result(place))
                    self.world.seen += self.look(slice(-1, None))
            settled_results = None
        if checkpoint := view.due_checkpoint():
            self.checkpoints.offer(checkpoint)
        self.world.findings += filter(None, [view.notices.take_finding()])

    def call(self):
        if len(self.calls) < 3 and not self.world.is_calm:
            sender, entry = self.view.register_call(self.world.entry(self.machine))
            try:
                self.calls[sender] = self.view.run_early(entry, self.world.now)
            except edgeraft.StateError:
                assert self.world.has_strays
                self.view.stop_waiting(sender)

    def commit(self):
        for sender, entry in self.calls.items():
            if entry and self.world.rng.random() < 0.7:
                self.world.append(entry)
                self.calls[sender] = None

    def answer(self):
        for sender in list(self.calls):
            if answer := self.view.answer(sender):
                self.world.see(answer)
                self.view.stop_waiting(sender)
                del self.calls[sender]

    def propose(self):
        view = self.view
        if self.stand_in:
            self.store_stand_in()
        elif self.entries:
            if self.world.rng.random() < self.world.crowding:
                self.entries = [CUTOFF]
            self.sent = self.world.append(self.entries.pop(0))
        elif view.ledger.number >= self.sent and (chosen := view.to_settle(self.world.now)):
            self.offer(chosen)

    def offer(self, chosen):
        proposal = self.view.propose(chosen, self.world.now)
        self.world.findings += filter(None, [self.view.notices.take_finding()])
        if cut_off := self.view.ledger.cut_off():
            self.stand_in = Checkpoint("lineage", cut_off.number, proposal.after)
        else:
            self.entries += encode_outcomes(proposal.outcomes, proposal.last, os.urandom(8).hex(), self.world.rng.choice([300, 60_000]))

    def store_stand_in(self):
        if self.stand_in and self.world.rng.random() < 0.2:  # An upload takes long.
            run(store(self.remote, self.stand_in))
            self.stand_in = None

    def read(self):
        self.world.seen += self.look(slice(None))

    def look(self, part):
        try:
            return self.view.look("lines", lambda journal: [list(line) for line in journal.lines[part]])
        except edgeraft.StateError:
            assert self.world.has_strays
            return []

    def stray(self):
        if self.world.has_strays and self.target.lines:
            self.target.lines[0][1] = STRAY

    def store(self):
        if not self.checkpoints.are_sent():
            run(store(self.remote, self.checkpoints._unsent))
            self.checkpoints._unsent = None


class World:
    def __init__(self, seed, *, has_strays=False, crowding=0):
        self.rng = rng = random.Random(seed)
        self.has_strays = has_strays
        self.crowding = crowding  # This share of the entries with outcomes finds no room.
        self.is_random = rng.random() < 0.6
        self.padding = PADDINGS[seed % len(PADDINGS)]
        Journal.draw = lambda: rng.randrange(1000) if self.is_random else 0
        self.now = 100.0
        self.log = [({"number": 1, "version": 1, "due": True}, b"")]
        self.checkpoint = (0, b"")
        self.horizon = 0  # The log had this length when the checkpoint was stored.
        self.names = 0
        self.seen = []
        self.lost = 0  # This many results were lost.
        self.findings = []
        self.is_calm = False
        self.programs = [Program(self) for _ in range(rng.choice([1, 2, 4]))]

    def entry(self, machine):
        self.names += 1
        return machine.codec.encode_call(self.rng.choice(["add"] * 5 + ["stamp"]), (self.names, self.rng.choice([0, 0, 0, 0, RAISES, SPOILS, 2000])), {})

    def append(self, data):
        self.log.append(({"number": len(self.log) + 1, "time_ms": int(self.now * 1000), "due": self.rng.random() < 0.1}, data))
        return len(self.log)

    async def call(self, method, path, query, body):
        """Stands in for the agent at the routes of checkpoints."""
        if path.endswith("/checkpoint"):
            self.store(query["number"], body)

    def store(self, number, data):
        if number > self.checkpoint[0]:
            self.checkpoint = (number, data)
            self.horizon = len(self.log)

    def see(self, result):
        if result.error is None:
            self.seen.append(list(result.value[0]))
        elif getattr(result.error, "code", "") == "result_lost":
            self.lost += 1
        else:
            assert isinstance(result.error, (ValueError, edgeraft.StateError)), result.error

    def step(self, pace):
        rng = self.rng
        self.now += rng.expovariate(1 / pace)
        program = rng.choice(self.programs)
        actions = program.receive, program.call, program.commit, program.answer, program.propose, program.read, program.store, program.stray
        rng.choices(actions, [10, 1, 3, 3, 5, 1, 1, 0.2])[0]()

    def run(self):
        rng = self.rng
        pace = rng.choice([0.001, 0.01, 0.2])  # The slowest programs are taken for dead.
        deaths = rng.choice([0.002, 0.02])
        for _ in range(600):
            self.step(pace)
            if rng.random() < deaths:
                self.programs[rng.randrange(len(self.programs))] = Program(self)
            if rng.random() < 0.005:
                self.programs.pop(rng.randrange(len(self.programs))).commit()  # The calls of a dead program may still arrive.
                self.programs.append(Program(self))
            if rng.random() < 0.01:
                self.append(self.entry(self.programs[0].machine))
        self.is_calm = True
        for _ in range(20_000):
            self.step(0.02)
            if all(map(self.is_done, self.programs)):
                return
        raise AssertionError("a call starves, or a step stays open")

    def is_done(self, program):
        view = program.view
        is_current = view.ledger.settled == len(self.log) and view.compared == self.checkpoint[0]
        return is_current and not program.calls and program.checkpoints.are_sent()

    def judge(self):
        fresh = Program(self)
        states = {hashlib.sha256(program.view.ledger.state.text.data).digest() for program in [*self.programs, fresh]}
        assert len(states) == 1 and not fresh.view.ledger.open, "the programs differ"
        lines = fresh.view.look("lines", lambda journal: journal.lines)
        calls = [json.loads(data)["args"] for _, data in self.log if data.startswith(b'{"call"')]
        assert [line[:2] for line in lines] == [[name, at] for at, name in enumerate(name for name, size in calls if size >= 0)], "the calls do not explain the state"
        changed = [line for line in self.seen if line not in lines]
        assert not changed, f"{changed[0]} was seen"
        assert not self.findings, "there is a finding"
        assert self.is_random or not self.lost, "a result is lost"


class TestTurns(unittest.TestCase):
    def test_a_slow_command_stays_with_its_caller(self):
        world = World(1)
        step = Step(1, 0, 1, Program(world).view.register_call(b'{"call":"add","args":[1,0]}')[1])
        # Another program takes the step over after DEAD_SECONDS, which is 10.
        for waited, settled in (9, []), (11, [step]):
            with self.subTest(waited=waited):
                turn = _turns.Turn("other", now=waited, progress_at=0, state_bytes=0, is_needed=True, guessed=0, delay=0)
                self.assertEqual(_turns.to_settle([step], turn), settled)

    def test_a_read_waits_between_the_arrival_of_an_early_call_and_its_outcome(self):
        world = World(1)
        program = Program(world)
        view = program.view
        view.readers = 1
        for act in program.propose, program.propose, program.propose, program.receive, program.receive:
            act()
        world.append(view.run_early(view.register_call(b'{"call":"add","args":[1,0]}')[1], world.now))
        view.take(*world.log[-1], world.now)
        has_settled = view.after_run()
        self.assertFalse(has_settled())
        program.settle(None)
        self.assertEqual((has_settled(), view.ledger.open), (True, []))

    def test_dead_callers_before_a_cutoff_cost_one_wait(self):
        world = World(1)
        for entry in *(b'{"call":"add","args":[1,0],"id":"%s.1","settles":1}' % name for name in (b"a", b"b", b"a")), CUTOFF:
            world.append(entry)
        program = Program(world)
        program.view.readers = 1
        for waited in 0, 11:  # The switch to the first version needs no wait.
            world.now += waited
            for _ in range(200):
                program.propose()
                program.receive()
        self.assertEqual(program.view.ledger.open, [])


@mock.patch.object(_turns, "DEAD_SECONDS", 2)  # A short run then often takes a program for dead.
class TestSimulation(unittest.TestCase):
    def simulate(self, **troubles):
        for seed in range(SEEDS):
            with self.subTest(seed=seed), mock.patch.object(_ledger_view, "random", random.Random(seed)):
                world = World(seed, **troubles)
                world.run()
                world.judge()

    def test_no_result_changes(self):
        self.simulate()

    def test_no_stray_change_is_stored_or_shown(self):
        self.simulate(has_strays=True)

    def test_no_result_changes_in_a_full_cluster(self):
        self.simulate(crowding=0.2)


if __name__ == "__main__":
    unittest.main()
