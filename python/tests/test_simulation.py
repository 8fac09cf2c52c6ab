"""Seeded programs on one object, without I/O: they call at once, lag, die, and draw random numbers.

The judge: whatever a caller, a hook or a linearizable read has seen is in the final state, and each call gets its answer.
"""
import hashlib
import json
import os
import random
import unittest
from unittest import mock

import common  # noqa: F401 - the import silences the log
import edgeraft
from edgeraft import _ledger_view, _stray_changes, _turns
from edgeraft._checkpoints import Checkpoint, Checkpoints, store
from edgeraft._disputes import Verdict
from edgeraft._entries import END_MARKER, Step, encode_outcomes
from edgeraft._http import run
from edgeraft._ledger import State
from edgeraft._ledger_view import LedgerView
from edgeraft._machine import Machine
from edgeraft._remote import Remote
from edgeraft._text import Text

SEEDS = int(os.environ.get("EDGERAFT_TEST_SEEDS", "25"))
STRAY = -1


class Journal:
    draw = None  # The world sets this function, which draws a number.

    def __init__(self):
        self.lines = []

    @edgeraft.command
    def add(self, name, size):
        self.lines.append([name, len(self.lines), Journal.draw()])
        if size < 0:
            raise ValueError(self.lines[-1])
        return [self.lines[-1], "x" * size]

    @edgeraft.command
    def stamp(self, name, size):
        line = self.add(name, 0)[0]
        line.append(edgeraft.time_ms())
        return [line, ""]


class Program:
    """Does with a LedgerView what the follower, the settler and the callers do."""

    def __init__(self, world):
        self.world = world
        self.target = Journal()
        self.machine = Machine(self.target, ())
        self.has_hook = world.rng.random() < 0.4
        self.view = LedgerView(self.machine, 0, has_hook=self.has_hook)
        self.calls = {}  # Each sender has its entry here, and None after the commit.
        self.entries = []  # These entries of a proposal are still to be sent.
        self.sent = 0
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
        self.remote.loads += self.view.is_beyond("lineage", number)
        verdict, settled_results = self.view.take_checkpoint("lineage", number, State(text, int(number > 0)), self.world.now)
        if verdict is Verdict.RELOAD:
            self.entries = []
            self.sent = 0
        if verdict is Verdict.REPLACE:
            self.world.append(encode_outcomes([], 0, "", 100)[0])
        else:
            self.checkpoints.note(Checkpoint("lineage", number, text, is_stored=True))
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
                    self.world.seen += self.look(slice(-1, None), stale=False)
            settled_results = None
        if checkpoint := view.due_checkpoint():
            self.checkpoints.offer(checkpoint)
        self.world.findings += filter(None, [view.notices.take_finding()])

    def call(self):
        if len(self.calls) < 3 and not self.world.is_calm:
            sender, entry = self.view.register_call(self.world.entry(self.machine))
            self.calls[sender] = self.view.run_early(entry, self.world.now)

    def commit(self):
        for sender, entry in self.calls.items():
            if entry and self.world.rng.random() < 0.7:
                self.world.append(entry)
                self.calls[sender] = None

    def answer(self):
        for sender in list(self.calls):
            if answer := self.view.answer(sender):
                assert answer[1] is None or (self.world.has_strays and answer[1].code == "state_changed"), answer
                self.world.see(answer[0])
            if answer or (self.world.has_strangers and self.is_covered(sender)):
                self.view.stop_waiting(sender, is_answered=bool(answer))
                del self.calls[sender]

    def is_covered(self, sender):
        return self.calls[sender] is None and any(sender.encode() + b'"' in data for _, data in self.world.log[:self.view.ledger.settled])

    def propose(self):
        view = self.view
        if self.entries:
            self.sent = self.world.append(self.entries.pop(0))
        elif view.ledger.number >= self.sent and (chosen := view.to_settle(self.world.now)):
            self.offer(chosen)

    def offer(self, chosen):
        proposal = self.view.propose(chosen, self.world.now)
        self.world.findings += filter(None, [self.view.notices.take_finding()])
        self.entries += encode_outcomes(proposal.outcomes, proposal.last, os.urandom(8).hex(), self.world.rng.choice([300, 60_000]))

    def read(self):
        is_linearizable = self.view.shows(len(self.world.log)) and self.view.compared == self.world.checkpoint[0]
        if not is_linearizable:
            self.view.run_open_steps()
        self.world.seen += self.look(slice(None), stale=not is_linearizable) * is_linearizable

    def look(self, part, *, stale):
        try:
            return self.view.look("lines", lambda journal: [list(line) for line in journal.lines[part]], stale=stale)
        except edgeraft.StateError:
            assert self.world.has_strays
            return []

    def stray(self):
        """Changes the object in a way that no outline shows."""
        if self.world.has_strays and self.target.lines:
            self.target.lines[0][1] = STRAY

    def record_at_end(self):
        """Ends in order, as the settler does. Calls that are on their way may arrive later."""
        view = self.view
        view.is_ending = True
        if view.runner.shown is not None:
            self.offer(list(view.runner.ahead))
        for entry in filter(None, [*self.entries, view.end_marker()]):
            self.world.append(entry)
        self.commit()

    def store(self):
        if not self.checkpoints.are_sent():
            run(store(self.remote, self.checkpoints._unsent))
            self.checkpoints._unsent = None


class World:
    def __init__(self, seed, *, has_strangers=False, has_strays=False):
        self.rng = rng = random.Random(seed)
        self.has_strays = has_strays
        self.has_strangers = has_strangers  # Strangers store what their own runs have made, whatever the outcomes say.
        self.is_random = rng.random() < 0.6
        Journal.draw = lambda: rng.randrange(1000) if self.is_random else 0
        self.now = 100.0
        self.log = [({"number": 1, "version": 1, "due": True}, b"")]
        self.checkpoint = (0, b"")
        self.checked = set()  # Programs have marked these checkpoints as checked, by number and hash.
        self.horizon = 0  # The log had this length when the checkpoint was stored.
        self.names = 0
        self.seen = []
        self.lost = 0  # This many results were lost.
        self.findings = []
        self.is_calm = False
        self.programs = [Program(self) for _ in range(rng.choice([1, 2, 4]))]

    def entry(self, machine):
        self.names += 1
        return machine.codec.encode_call(self.rng.choice(["add"] * 5 + ["stamp"]), (self.names, self.rng.choice([0, 0, 0, -1, 2000])), {})

    def append(self, data):
        self.log.append(({"number": len(self.log) + 1, "time_ms": int(self.now * 1000), "due": self.rng.random() < 0.1}, data))
        return len(self.log)

    async def call(self, method, path, query, body):
        """Stands in for the agent at the routes of checkpoints."""
        if path.endswith("/checkpoint"):
            self.store(query["number"], body)
            return
        number, data = self.checkpoint
        if body and self.checked and number and (number, hashlib.sha256(data).hexdigest()) not in self.checked:
            self.findings.append(body.decode())
        self.checked.add((query["number"], query["sha256"]))

    def store(self, number, data):
        if number > self.checkpoint[0]:
            self.checkpoint = (number, data)
            self.horizon = len(self.log)

    def see(self, result):
        if isinstance(result.error, edgeraft.Error):
            self.lost += 1
        else:
            self.seen.append(list(result.error.args[0] if result.error else result.value[0]))

    def store_as_stranger(self):
        program = Program(self)
        ledger = program.view.ledger
        number = self.rng.randint(self.checkpoint[0], ledger.number)
        twin = program.machine.copy(State(Text.of(self.checkpoint[1]), int(self.checkpoint[0] > 0)))
        for step in ledger.steps(self.checkpoint[0], number):
            program.machine.run(twin, step)
        self.store(number, program.machine.encode(twin))

    def step(self, pace):
        rng = self.rng
        self.now += rng.expovariate(1 / pace)
        program = rng.choice(self.programs)
        actions = program.receive, program.call, program.commit, program.answer, program.propose, program.read, program.store, program.stray
        rng.choices(actions, [10, 1, 3, 3, 5, 1, 1, 0.2])[0]()

    def run(self):
        rng = self.rng
        pace = rng.choice([0.001, 0.01, 0.2])  # The slowest programs are taken for dead.
        deaths = rng.choice([0, 0.01])
        for _ in range(600):
            self.step(pace)
            if rng.random() < deaths:
                self.programs[rng.randrange(len(self.programs))] = Program(self)
            if rng.random() < 0.005:
                self.programs.pop(rng.randrange(len(self.programs))).record_at_end()
                self.programs.append(Program(self))
            if rng.random() < 0.01:
                self.append(self.entry(self.programs[0].machine))
            if self.has_strangers and rng.random() < 0.005:
                self.store_as_stranger()
        self.is_calm = True
        self.is_untroubled = pace == 0.001 and not deaths
        for _ in range(20_000):
            self.step(0.003 if self.is_untroubled else 0.02)
            if all(map(self.is_done, self.programs)):
                return
        raise AssertionError("a call starves, or a step stays open")

    def is_done(self, program):
        view = program.view
        is_current = view.ledger.settled == len(self.log) and view.compared == self.checkpoint[0]
        return is_current and not program.calls and program.checkpoints.are_sent()

    def judge(self, may_differ):
        """Returns whether a result has changed."""
        fresh = Program(self)
        states = {hashlib.sha256(program.view.ledger.state.text.data).digest() for program in [*self.programs, fresh]}
        assert len(states) == 1 and not fresh.view.ledger.open, "the programs differ"
        lines = fresh.view.look("lines", lambda journal: journal.lines, stale=False)
        assert len({line[0] for line in lines}) == len(lines) == sum(data.startswith(b'{"call"') for _, data in self.log), "a call has not taken effect once"
        changed = [line for line in self.seen if line not in lines]
        assert not changed or (may_differ and self.is_random and self.findings), f"{changed[0]} was seen"
        assert may_differ or not self.findings, "there is a finding"
        assert self.is_random or not self.lost, "a result is lost"
        return bool(changed)


def short_of_time(seed):
    """Returns a patch under which programs have time to check the whole state never, or only now and then."""
    rng = random.Random(seed)
    share = rng.choice([0, 0, 0.4])
    return mock.patch.object(_stray_changes.Baseline, "is_affordable", lambda baseline: rng.random() < share)


class TestTurns(unittest.TestCase):
    def test_a_slow_command_stays_with_its_caller(self):
        world = World(1)
        step = Step(1, 0, 1, Program(world).view.register_call(b'{"call":"add","args":[1,0]}')[1])
        # Another program takes the step over after DEAD_SECONDS, which is 10.
        for waited, settled in (9, []), (11, [step]):
            with self.subTest(waited=waited):
                turn = _turns.Turn("other", now=waited, progress_at=0, state_bytes=0, is_needed=True, guessed=0, delay=0)
                self.assertEqual(_turns.to_settle([step], turn), settled)


@mock.patch.object(_turns, "DEAD_SECONDS", 2)  # A short run then often takes a program for dead.
class TestSimulation(unittest.TestCase):
    def changes(self, *, has_strangers=False, may_differ=False):
        changes = 0
        for seed in range(SEEDS):
            with self.subTest(seed=seed), mock.patch.object(_ledger_view, "random", random.Random(seed)):
                world = World(seed, has_strangers=has_strangers)
                world.run()
                changes += world.judge(may_differ and (has_strangers or not world.is_untroubled))
        return changes

    def test_no_result_changes(self):
        self.assertEqual(self.changes(), 0)

    def test_a_result_of_a_large_state_changes_only_with_a_finding(self):
        with mock.patch.object(_ledger_view, "LATE_BYTES", 60):
            self.assertGreater(self.changes(may_differ=True), 0)

    @mock.patch.multiple(_ledger_view, LATE_BYTES=0, PROOF_SECONDS=0)
    def test_a_stray_change_is_stored_only_with_a_finding(self):
        stored = 0
        for seed in range(2 * SEEDS):
            with self.subTest(seed=seed), mock.patch.object(_ledger_view, "random", random.Random(seed)), short_of_time(seed):
                world = World(seed, has_strays=True)
                world.run()
                lines = json.loads(world.programs[0].view.ledger.state.text.data)["lines"]
                if STRAY in [line[1] for line in lines]:
                    self.assertIn("do not explain the state", " ".join(world.findings))
                    stored += 1
        self.assertGreater(stored, 0)

    @mock.patch.multiple(_ledger_view, LATE_BYTES=0, PROOF_SECONDS=0)
    def test_a_clock_or_a_file_that_changes_between_calls_is_no_stray_change(self):
        for seed in range(2 * SEEDS):
            with self.subTest(seed=seed), mock.patch.object(_ledger_view, "random", random.Random(seed)), short_of_time(seed):
                world = World(seed)
                world.is_random = True
                Journal.draw = lambda world=world: len(world.log) // 10
                world.run()
                world.judge(may_differ=not world.is_untroubled)
                self.assertNotIn("do not explain the state", " ".join(world.findings))

    def test_a_foreign_checkpoint_changes_a_result_only_with_a_finding(self):
        self.assertGreater(self.changes(has_strangers=True, may_differ=True), 0)

    @mock.patch.object(_ledger_view, "LATE_BYTES", 0)
    def test_no_outcome_is_due_between_the_arrival_of_a_late_call_and_its_run(self):
        world = World(1)
        program = Program(world)
        view = program.view
        world.now += 10
        program.propose()
        while program.entries:
            program.propose()
        while view.ledger.number < len(world.log):
            program.receive()
        world.append(view.register_call(b'{"call":"add","args":[1,0]}')[1])
        view.take(*world.log[-1], world.now)
        self.assertEqual((len(view.ledger.open), view.to_settle(world.now)), (1, []))

    def test_no_checkpoint_ends_with_an_end_marker(self):
        world = World(1)
        program = Program(world)
        world.now += 10
        while program.view.ledger.open:
            program.propose()
            program.receive()
        program.view.take({"number": len(world.log) + 1, "due": True}, END_MARKER + b'"gone"}', world.now)
        program.settle(None)
        self.assertEqual(program.checkpoints._unsent.number, len(world.log))

    def test_a_late_call_in_a_backup_is_a_finding_also_for_its_own_program(self):
        with mock.patch.object(_ledger_view, "LATE_BYTES", 0):
            world = World(1)
            program = world.programs[0]
            while not world.seen:
                world.now += 0.01
                world.rng.choice([program.call, program.commit, program.receive, program.propose, program.answer] if program.view.ledger.settled else
                                 [program.receive, program.propose])()
            program.view.take_checkpoint("restored", 0, State(Text.of(b""), 0), world.now)
            program.entries = []
            for _ in range(100):
                world.now += 0.1
                program.receive()
                program.propose()
        self.assertEqual((len(world.findings), program.view.ledger.open), (1, []))


if __name__ == "__main__":
    unittest.main()
