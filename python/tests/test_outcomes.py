"""How outcomes get into the log, and what callers and hooks get of them, against a real agent."""
import asyncio
import contextlib
import json
import os
import queue
import signal
import subprocess
import sys
import threading
import unittest
import warnings
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import edgeraft
from edgeraft import _interrupts
from edgeraft._agent import Agent
from edgeraft._http import run
from own_agent import PATIENCE, aside
from test_edits import HUGE, EditTest

runs = []


class Refusal(Exception):
    def __init__(self, name, *, reason):
        super().__init__(f"{name} may not")
        self.reason = reason


class Notes:
    def __init__(self, padding=0):
        self.notes = []
        self.padding = "x" * padding
        self.changed = threading.Event()

    @edgeraft.command
    def add(self, note):
        runs.append(note)
        self.notes.append(note)
        self.changed.set()
        return len(self.notes)

    @edgeraft.command
    def draw(self, size):
        self.notes.append(os.urandom(size).hex())
        return self.notes[-1]

    @edgeraft.command
    def answer(self, how):
        return eval(how)

    @edgeraft.command
    def stamp(self):
        try:
            self.notes.append(edgeraft.time_ms())
        except BaseException:  # noqa: BLE001 - programs do that
            self.notes.append("no time")

    def count(self):
        return len(self.notes)


def refuse(name):
    raise Refusal(name, reason=7)


class OutcomeTest(EditTest):
    def setUp(self):
        super().setUp()
        runs.clear()

    def number(self):
        return self.ask("GET")["number"]

    def by_curl(self, name, *args, **fields):
        return self.ask("POST", "/append", json.dumps({"call": name, "args": args, **fields}).encode())["number"]


class TestOutcomes(OutcomeTest):
    def test_a_lone_call_is_one_entry_and_runs_once(self):
        notes = self.replicate(Notes())
        before = self.number()
        self.assertEqual(([notes.add(i) for i in range(20)], runs, self.number() - before), ([*range(1, 21)], [*range(20)], 20))

    def test_a_start_runs_no_settled_command(self):
        with self.killed(), self.replicate(Notes()) as notes:
            notes.add("a")
            notes.add("b")
        heard = []
        self.assertEqual((self.replicate(Notes(), on_command=heard.append).notes, runs), (["a", "b"], ["a", "b"]))
        self.assertEqual([(c.args, c.result, c.replay) for c in heard], [(["a"], 1, True), (["b"], 2, True)])

    def test_a_running_program_runs_each_command_and_its_reader_sees_that(self):
        for is_stale in False, True:
            with self.subTest(is_stale=is_stale):
                with self.replicate(Notes()) as one, self.replicate(Notes()) as other, ThreadPoolExecutor() as pool, \
                        mock.patch("edgeraft._replica.AHEAD_SECONDS", 120):
                    for count, notes in enumerate([other, one], 1):
                        changed = notes.changed
                        changed.clear()
                        reader = edgeraft.stale(notes) if is_stale else notes
                        seen = pool.submit(lambda changed=changed, reader=reader: changed.wait(120) and reader.count())
                        one.add("a")
                        self.assertEqual(seen.result(), count)
                self.delete()

    def test_a_hook_reads_the_state_after_its_command(self):
        counts = queue.Queue()
        notes = self.replicate(Notes(), on_command=lambda command: counts.put((command.result, notes.count())))
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(notes.add, range(40)))
        self.assertEqual([counts.get(timeout=120) for _ in range(40)], [(n, n) for n in range(1, 41)])

    def test_a_command_that_catches_everything_gets_its_time(self):
        notes = self.replicate(Notes())
        notes.stamp()
        self.assertEqual(list(map(type, notes.notes)), [int])

    def test_a_signal_handler_cuts_no_command_short(self):
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, lambda *_: sys.exit()))
        halves = "self.notes.append(1), signal.raise_signal(signal.SIGUSR1), [*range(10)], self.notes.append(2)"
        with mock.patch("edgeraft._turns.HELP_SECONDS", 1000), self.replicate(Notes()) as notes:
            self.assertRaises(SystemExit, notes.answer, halves)
            self.assertEqual(notes.notes, [])
            number = self.by_curl("answer", halves)
            self.await_that(notes, lambda view: view.ledger.number >= number)
            self.assertRaises(SystemExit, edgeraft.stale(notes).count)
            self.assertEqual(notes.notes, [1, 2])

    def test_a_command_may_set_a_handler_and_fork(self):
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, lambda *_: os._exit(7)))
        with _interrupts.deferred():
            child = self.fork()
            if child == 0:
                signal.raise_signal(signal.SIGUSR1)
                os._exit(0)
            signal.signal(signal.SIGUSR1, signal.SIG_IGN)
        self.assertEqual((os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), signal.getsignal(signal.SIGUSR1)), (7, signal.SIG_IGN))

    def test_a_child_that_leaves_a_command_ends(self):
        notes = self.replicate(Notes())
        # The system keeps only the lowest byte of an exit status, so 2**40 + 7 gives 7.
        for end, status in ("None", 0), ("sys.exit(2**40 + 7)", 7), ("1 / 0", 1):
            with self.subTest(child_ends_with=end):
                with mock.patch.dict(globals(), fork=self.fork), mock.patch("traceback.print_exception"):
                    found = notes.answer(f"self.notes.append('parent') or os.waitpid(child, 0)[1] if (child := fork()) else self.notes.append('child') or {end}")
                self.assertEqual(os.waitstatus_to_exitcode(found), status)
        self.assertEqual(notes.notes, ["parent"] * 3)

    def test_ctrl_c_at_any_function_leaves_the_object_usable(self):
        notes = self.replicate(Notes())
        left = 0

        def interrupt(frame, event, argument):
            nonlocal left
            left -= 1
            if left == 0:
                raise KeyboardInterrupt

        # Each pass interrupts a call at a later function, counted from the call's start.
        for calls in range(1, 300):
            left = calls
            with warnings.catch_warnings(), mock.patch.object(sys, "unraisablehook"), contextlib.suppress(KeyboardInterrupt):
                warnings.simplefilter("ignore")  # Python warns of what was left half done.
                try:
                    sys.settrace(interrupt)
                    notes.add("interrupted")
                finally:
                    sys.settrace(None)
            self.assertEqual(aside(notes.answer, str(calls)).result(PATIENCE), calls)

    def test_a_hook_gets_the_recorded_exception(self):
        with self.killed(), self.replicate(Notes()) as notes:
            for how in "refuse('ann')", "open('/nonexistent')", "sys.exit(3)":
                self.assertRaises(BaseException, notes.answer, how)  # noqa: B017 - the hook checks them
        heard = []
        with mock.patch.dict(globals(), refuse=None, open=None, sys=None):
            self.replicate(Notes(), on_command=heard.append)
        refusal, missing, end = (command.error for command in heard)
        self.assertEqual((type(refusal), str(refusal), refusal.reason), (Refusal, "ann may not", 7))
        self.assertEqual((type(missing), missing.errno, missing.filename, end.code), (FileNotFoundError, 2, "/nonexistent", 3))

    def test_a_result_that_is_not_recorded_needs_an_equal_run(self):
        heard = queue.Queue()
        notes = self.replicate(Notes())
        self.replicate(Notes(), on_command=heard.put)
        self.assertEqual((notes.answer("range(3)"), heard.get(timeout=120).result), (range(3), range(3)))
        # A drawn note has 2,000 characters, which is more than the 1 KiB of a recorded result.
        self.assertEqual((notes.draw(1000), heard.get(timeout=120).error.code), (notes.notes[0], "result_lost"))
        self.assertEqual((len(notes.answer("os.urandom(2000)")), heard.get(timeout=120).error.code), (2000, "result_lost"))

    def test_a_hook_cannot_change_what_the_caller_gets(self):
        heard = queue.Queue()
        notes = self.replicate(Notes(), on_command=lambda command: heard.put(command.result.pop()))
        self.assertEqual((notes.answer("[1]"), heard.get(timeout=120)), ([1], 1))

    def test_a_caller_that_another_program_has_overtaken(self):
        notes = self.replicate(Notes())
        other = self.replicate(Notes())
        view = notes._edgeraft.replica._follower.view
        with mock.patch.multiple(view, to_settle=lambda now: [], _may_run_early_at=float("inf")), mock.patch("edgeraft._turns.DEAD_SECONDS", 0):
            self.assertEqual(notes.draw(8), other.notes[0])
            self.assertEqual(notes.answer("'x' * 2000"), "x" * 2000)
            self.fails("result_lost", notes.draw, 1000)
        self.assertEqual(notes.notes, other.notes)

    def test_the_call_of_a_dead_program_takes_effect(self):
        notes = self.replicate(Notes())
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 0):
            self.by_curl("add", "a", id="dead.1", settles=1)
            self.assertEqual((notes.add("b"), self.unsure()), (2, ""))

    def test_a_large_change_goes_in_parts(self):
        with self.killed(), self.replicate(Notes()) as notes:
            drawn = notes.draw(100_000)
        self.assertEqual(self.replicate(Notes()).notes, [drawn])

    def test_an_agent_that_takes_only_short_commands(self):
        change = Agent.change

        async def limited(agent, method, path, query, body):
            if len(body) > 300:
                raise edgeraft.Error("too_large", "the command is too large")
            return await change(agent, method, path, query, body)

        with self.killed(), mock.patch.object(Agent, "change", limited), self.replicate(Notes()) as notes:
            drawn = [notes.draw(200), notes.draw(2)]
        self.assertEqual(self.replicate(Notes()).notes, drawn)

    def test_a_checkpoint_takes_the_place_of_an_outcome_without_room(self):
        self.replicate(Notes()).__exit__()
        calls = 0
        # Ever smaller commands fill the log, until not even an outcome has room.
        for size in 60_000, 4000, 200, 0:
            try:
                while True:
                    self.by_curl("draw", 4, padding="x" * size)
                    calls += 1
            except edgeraft.Error as error:
                self.assertEqual(error.code, "checkpoint_needed")
        heard = []
        with self.killed(), self.replicate(Notes(), on_command=heard.append) as notes:
            drawn = [*notes.notes, notes.draw(4)]
        self.assertEqual((len(drawn), self.replicate(Notes()).notes, self.unsure()), (calls + 1, drawn, ""))
        self.assertEqual([command.result for command in heard[:calls]], drawn[:calls])

    def test_bytes_that_no_program_reads_change_nothing(self):
        notes = self.replicate(Notes())
        for entry in b"\xff", b"[]", b'{"call":"add","args":5}', b'{"edgeraft":"outcome","outcomes":[{"first":3}]}', b"edgeraft-part 3":
            self.ask("POST", "/append", entry)
        self.assertEqual((notes.add("a"), self.replicate(Notes()).notes), (1, ["a"]))

    def test_a_command_that_calls_its_own_object_gets_an_error(self):
        notes = self.replicate(Notes())
        with mock.patch.dict(globals(), stand_in=notes):
            self.assertRaises(RuntimeError, notes.answer, "stand_in.add(1)")
            self.assertEqual(notes.answer("stand_in.count()"), 0)


@mock.patch("edgeraft._ledger_view.LATE_SECONDS", 1000)
@mock.patch("edgeraft._ledger_view.PROOF_SECONDS", 0)
class TestLargeStates(OutcomeTest):
    def run_program(self, code):
        """Runs code in another process, and returns its output."""
        head = f"import asyncio, edgeraft, os; from test_outcomes import Notes; edgeraft._ledger_view.LATE_SECONDS = 1000; NAME = {self.name!r}; notes = Notes({HUGE})\n"
        python = os.environ.get("EDGERAFT_TEST_PYTHON", sys.executable).split()  # Another Python may need its own loader.
        return subprocess.run([*python, "-c", head + code], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()

    def test_one_outcome_follows_for_all_calls(self):
        with self.replicate(Notes(HUGE)) as notes:
            before = self.number()
            drawn = [notes.draw(4) for _ in range(10)]
            # The log has only the ten calls, because their outcome is still to come.
            self.assertEqual((notes.notes, self.number() - before), (drawn, 10))
        self.assertEqual((self.replicate(Notes(HUGE)).notes, self.unsure()), (drawn, ""))

    def test_the_call_of_another_program_makes_the_outcome_due(self):
        one, other = self.replicate(Notes(HUGE)), self.replicate(Notes(HUGE))
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 1000):
            drawn = [one.draw(4), one.draw(4), other.draw(4)]
        self.assertEqual((other.notes, self.unsure()), (drawn, ""))

    def test_a_stray_change_after_a_first_call_is_not_stored(self):
        original = Notes(HUGE)
        with mock.patch("edgeraft._stray_changes.CHECK_SHARE", 10**9), self.replicate(original) as notes:
            notes.add([1])
            original.notes[0][0] = 2
        self.assertEqual(self.replicate(Notes(HUGE)).notes, [[1]])

    def settle(self, notes):
        self.by_curl("answer", "0")
        notes.count()
        self.await_that(notes, lambda view: not view.ledger.open)

    @mock.patch("edgeraft._stray_changes.CHECK_SHARE", 10**9)
    def test_a_stray_change_between_unchecked_calls_is_a_finding_and_ends_them(self):
        original = Notes(HUGE)
        with self.replicate(original) as notes:
            for _ in range(2):
                notes.add([1])
                notes.add([1])
                self.settle(notes)
            self.assertEqual(self.unsure(), "")
            notes.add([1])
            original.notes[0][0] = 2
            notes.add([1])
            notes.answer("'a command that has not repeated yet'")
            self.settle(notes)
            self.assertIn("do not explain the state", self.unsure())
            notes.add([1])
            original.notes[1][0] = 3
            self.fails("state_changed", notes.add, [1])
        # All 8 calls have taken effect. The first stray change was stored with a finding, and the second was undone.
        self.assertEqual(self.replicate(Notes(HUGE)).notes, [[2]] + [[1]] * 7)

    @mock.patch("edgeraft._stray_changes.CHECK_SHARE", 10**9)
    def test_a_command_that_does_not_repeat_is_no_finding_and_waits_for_its_outcome(self):
        with self.killed(), self.replicate(Notes(HUGE)) as notes:
            notes.add("a")
            self.settle(notes)
            drawn = [notes.add("b") and "b", notes.draw(4)]
            self.settle(notes)
            drawn += [notes.draw(4), notes.draw(4)]
            self.settle(notes)
            drawn.append(notes.draw(4))
        self.assertEqual((self.replicate(Notes(HUGE)).notes, self.unsure()), (["a", *drawn], ""))

    @mock.patch("edgeraft._stray_changes.CHECK_SHARE", 10**9)
    def test_a_coarse_clock_is_no_finding(self):
        clock = [0]
        with mock.patch.dict(globals(), clock=clock), self.replicate(Notes(HUGE)) as notes:
            for ticks in [1, 0], [0, 1]:
                for tick in ticks:
                    notes.answer("setattr(self, 'notes', clock[:])")
                    clock[0] += tick
                self.settle(notes)
        self.assertEqual(self.unsure(), "")

    @mock.patch("edgeraft._stray_changes.CHECK_SHARE", 10**9)
    def test_a_short_burst_proves_nothing(self):
        clock = [0]
        with mock.patch("edgeraft._ledger_view.PROOF_SECONDS", 1000), mock.patch.dict(globals(), clock=clock), self.replicate(Notes(HUGE)) as notes:
            for tick in 0, 1:
                notes.answer("self.notes.append(clock[0])")
                clock[0] += tick
                self.settle(notes)
        self.assertEqual(self.unsure(), "")

    def test_a_call_that_has_not_returned_at_the_end_is_no_finding(self):
        with self.replicate(Notes(HUGE)) as notes:
            drawn = notes.draw(4)
            view = notes._edgeraft.replica._follower.view
            _, in_flight = view.register_call(b'{"call":"add","args":["a"]}')
        self.ask("POST", "/append", in_flight)
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 0):
            self.assertEqual((self.replicate(Notes(HUGE)).notes, self.unsure()), ([drawn, "a"], ""))

    def test_a_program_that_ends_records_its_outcome(self):
        blocking = "print(edgeraft.connect().replicate(NAME, notes).draw(4))"
        awaiting = "async def main():\n print(await (await edgeraft.connect_async().replicate(NAME, notes)).draw(4))\nasyncio.run(main())"
        child = f"import multiprocessing\ndef main():\n {blocking}\nchild = multiprocessing.get_context('fork').Process(target=main); child.start(); child.join()"
        drawn = list(map(self.run_program, [blocking, awaiting, child]))
        self.assertEqual((self.replicate(Notes(HUGE)).notes, self.unsure()), (drawn, ""))

    def test_a_signal_ends_an_asyncio_program_in_order(self):
        halves = "self.notes.append(1), signal.raise_signal(signal.SIGTERM), [*range(10)], self.notes.append(2)"
        drawn = self.run_program(f"""import signal, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
async def main():
    stand_in = await edgeraft.connect_async().replicate(NAME, notes)
    print(await stand_in.draw(4))
    await stand_in.answer({halves!r})
    print("not ended")
asyncio.run(main())""")
        self.assertEqual((self.replicate(Notes(HUGE)).notes, self.unsure()), ([drawn, 1, 2], ""))

    def test_an_asyncio_block_that_ends_records_its_outcome(self):
        async def use():
            async with edgeraft.connect_async(timeout=120).replicate(self.name, Notes(HUGE)) as notes:
                return await asyncio.gather(notes.draw(4), notes.draw(4))

        self.assertEqual((sorted(asyncio.run(use())), self.unsure()), (sorted(self.replicate(Notes(HUGE)).notes), ""))

    def test_a_caller_that_dies_before_its_outcome_is_a_finding(self):
        self.run_program("edgeraft.connect().replicate(NAME, notes).add('a'); os._exit(0)")
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 0):
            self.assertEqual(self.replicate(Notes(HUGE)).notes, ["a"])
        self.assertIn("add, has not recorded its outcome", self.unsure())

    def test_a_new_version_lets_the_old_program_record_its_outcome(self):
        class Newer(Notes):
            @edgeraft.upgrade(2)
            def convert(self):
                self.notes.append("upgraded")

        old = self.replicate(Notes(HUGE))
        drawn = old.draw(4)
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 1000):
            self.assertEqual((self.replicate(Newer(HUGE)).notes, self.unsure()), ([drawn, "upgraded"], ""))
        self.fails("wrong_version", edgeraft.wait, old)


class TestForeignCheckpoints(OutcomeTest):
    """The tests store checkpoints as a program does whose outcome has no room."""

    def store(self, number, *notes):
        query = {"lineage": self.ask("GET")["lineage"], "number": number}
        run(self.er._agent.call("PUT", f"/v1/objects/{self.name}/checkpoint", query, json.dumps({"padding": "", "notes": notes}).encode()))

    def test_a_returned_result_stands_and_the_dispute_is_a_finding(self):
        for later_calls in 0, 2:
            with self.subTest(later_calls=later_calls):
                with self.killed(), self.replicate(Notes()) as notes:
                    drawn = [notes.draw(4)]
                    number = self.number()
                    drawn += [notes.draw(4) for _ in range(later_calls)]
                    self.store(number, "other")
                    self.assertEqual(notes.notes, drawn)
                    self.await_that(notes, lambda view, number=number: view.compared > number)
                with self.replicate(Notes()) as notes:
                    self.assertEqual(notes.notes, drawn)
                self.assertIn("different outcomes", self.unsure())
                self.delete()

    def test_other_bytes_for_the_same_state_are_no_dispute(self):
        heard = queue.Queue()
        with mock.patch("edgeraft._turns._leading", lambda steps, turn: [step for step in steps[:1] if not step.name]):
            notes = self.replicate(Notes(), on_command=heard.put)
            notes.add("a")
            self.store(self.by_curl("add", "b"), "a", "b")
            self.assertEqual([heard.get(timeout=120).result for _ in "ab"], [1, 2])
        checkpoints = notes._edgeraft.replica._follower.checkpoints
        self.await_that(notes, lambda view: checkpoints.are_sent())  # The next program must find the record of the comparison.
        self.assertEqual((notes.add("c"), self.replicate(Notes()).notes, self.unsure()), (3, ["a", "b", "c"], ""))


if __name__ == "__main__":
    unittest.main()
