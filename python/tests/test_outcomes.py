"""How outcomes get into the log, and what callers and hooks get of them, against a real agent."""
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
from edgeraft._checkpoints import store
from edgeraft._entries import CUTOFF
from edgeraft._http import run
from edgeraft._ledger_view import LedgerView
from edgeraft._remote import Remote
from own_agent import PATIENCE, aside
from test_edits import LARGE, EditTest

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


def throw(error):
    raise error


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
        notes = self.replicate(Notes())
        self.assertRaises(SystemExit, notes.answer, halves)
        self.assertEqual(notes.notes, [])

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
            self.by_curl("add", "a", id="dead.1", settles=1, atomic=True)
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

    def test_an_outcome_that_finds_room_after_a_cutoff_does_not_count(self):
        self.replicate(Notes()).__exit__()
        self.by_curl("draw", 4)
        append = Remote.append_note
        refused = []
        stores = []

        async def full(remote, entry):
            if entry == CUTOFF:
                await append(remote, entry)
                return await append(remote, refused[0])
            refused.append(entry)
            raise edgeraft.Error("checkpoint_needed", "the log is full")

        async def contested(remote, checkpoint):
            stores.append(checkpoint)
            return await store(remote, checkpoint) if len(stores) > 1 else "state_differs"

        with mock.patch.object(Remote, "append_note", full), mock.patch.multiple("edgeraft._settler", store=contested, LAST_PAUSE=0.01):
            [drawn] = self.replicate(Notes()).notes
        self.assertEqual((self.replicate(Notes()).notes, drawn.encode() in refused[0], self.unsure()), ([drawn], False, ""))

    def test_each_caller_settles_its_own_steps_after_a_cutoff(self):
        one, other = self.replicate(Notes()), self.replicate(Notes())
        with ThreadPoolExecutor() as pool:
            with mock.patch("edgeraft._turns.to_settle", lambda steps, turn: []), mock.patch.object(LedgerView, "run_early", lambda view, entry, now: entry):
                calls = [pool.submit(notes.draw, 4) for notes in (one, other)]
                self.await_that(one, lambda view: len(view.ledger.open) == 2)
                self.ask("POST", "/append", CUTOFF)
            self.assertCountEqual([call.result() for call in calls], one.notes)

    def test_a_caller_need_not_fetch_its_own_checkpoint(self):
        notes = self.replicate(Notes())
        append = Remote.append_note

        async def cut_off(remote, entry):
            return await append(remote, CUTOFF)

        with mock.patch.object(Remote, "append_note", cut_off), mock.patch("edgeraft._follower.Follower._open", side_effect=AssertionError):
            self.assertEqual([notes.draw(100_000)], notes.notes)

    def test_a_start_says_that_the_state_has_no_room(self):
        with self.killed(), self.replicate(Notes()) as notes:
            notes.add("a")
        self.by_curl("add", "b")
        append = Remote.append_note

        async def full(remote, entry):
            if entry != CUTOFF:
                raise edgeraft.Error("state_full", "full")
            return await append(remote, entry)

        def start(_):
            with self.assertRaises(edgeraft.Error) as raised:
                edgeraft.connect(timeout=0.5).replicate(self.name, Notes())
            return raised.exception.code

        with mock.patch.object(Remote, "store", side_effect=edgeraft.Error("state_full", "full")), mock.patch.object(Remote, "append_note", full):
            self.assertIn("state_full", map(start, range(PATIENCE)))  # On a slow machine, a start may time out before its offer.
        self.assertEqual(self.replicate(Notes()).notes, ["a", "b"])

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


class TestFailingCommands(OutcomeTest):
    FAILURES = (
        ("refuse('ann')", Refusal),
        ("sys.exit(3)", SystemExit),
        ("threading.Lock()", TypeError),  # No copy of this result can be made.
        ("self.notes.append(object())", edgeraft.StateError),
        ("delattr(self, 'padding')", edgeraft.StateError),
        ("self.notes.append('x' * (5 << 20))", edgeraft.StateError),
    )

    def test_a_command_that_fails_changes_nothing(self):
        for padding in 0, LARGE:
            heard = queue.Queue()
            with self.killed(), self.replicate(Notes(padding)) as notes, self.replicate(Notes(padding), on_command=heard.put) as other:
                for how, kind in self.FAILURES:
                    with self.subTest(how=how, padding=padding):
                        self.assertRaises(kind, notes.answer, f"self.notes.append('half') or {how}")
                        self.assertEqual((notes.notes, other.notes, type(heard.get(timeout=120).error)), ([], [], kind))
                self.assertEqual(notes.add("a"), 1)
            self.assertEqual((self.replicate(Notes()).notes, self.unsure()), (["a"], ""))
            self.delete()

    def test_commands_that_share_an_outcome_fail_alone(self):
        self.replicate(Notes(LARGE)).__exit__()
        for note, (how, _) in enumerate(self.FAILURES):
            self.by_curl("add", note)
            self.by_curl("answer", f"self.notes.append('half') or {how}")
        heard = []
        self.assertEqual(self.replicate(Notes(), on_command=heard.append).notes, [*range(len(self.FAILURES))])
        self.assertEqual([command.result for command in heard[::2]], [*range(1, len(self.FAILURES) + 1)])
        self.assertEqual([type(command.error) for command in heard[1::2]], [kind for _, kind in self.FAILURES])

    def test_the_undoing_leaves_the_values_in_an_exception_alone(self):
        notes = self.replicate(Notes())
        notes.add(["old"])
        with self.assertRaises(KeyError) as raised:
            notes.answer("self.notes.insert(0, ['new']) or throw(KeyError(self.notes[0]))")
        self.assertEqual((raised.exception.args, notes.notes), ((["new"],), [["old"]]))

    def test_the_open_calls_of_an_earlier_module_keep_what_their_callers_saw(self):
        self.replicate(Notes()).__exit__()
        for number, how in enumerate(["self.notes.append('half') or 1 / 0", "self.notes.append(object())", "self.notes.pop() and None"]):
            self.by_curl("answer", how, id=f"dead.{number}", settles=2)
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 0):
            self.assertEqual(self.replicate(Notes()).notes, ["half"])
        self.assertIn("had an earlier module", self.unsure())

    def test_only_a_person_undoes_the_unstorable_state_of_an_earlier_module(self):
        self.wait_for_others(0)
        self.replicate(Notes()).__exit__()
        self.by_curl("answer", "self.notes.append(object())", id="dead.1", settles=1)
        self.by_curl("add", "a", id="dead.2", settles=1)
        with mock.patch("edgeraft._turns.DEAD_SECONDS", 0):
            message = self.fails("state_not_json", self.replicate, Notes())
            with self.way_out(message):
                self.assertEqual(self.replicate(Notes()).notes, ["a"])


class TestLargeStates(OutcomeTest):
    def run_program(self, code):
        """Runs code in another process, and returns its output."""
        head = f"import asyncio, edgeraft, os; from test_outcomes import Notes; NAME = {self.name!r}; notes = Notes({LARGE})\n"
        python = os.environ.get("EDGERAFT_TEST_PYTHON", sys.executable).split()  # Another Python may need its own loader.
        return subprocess.run([*python, "-c", head + code], check=True, stdout=subprocess.PIPE, text=True).stdout.strip()

    def test_a_result_outlasts_the_death_of_its_caller(self):
        drawn = self.run_program("print(edgeraft.connect().replicate(NAME, notes).draw(4), flush=True); os._exit(0)")
        self.assertEqual((self.replicate(Notes()).notes, self.unsure()), ([drawn], ""))

    def test_a_signal_cuts_no_command_of_an_asyncio_program_short(self):
        halves = "self.notes.append(1), signal.raise_signal(signal.SIGTERM), [*range(10)], self.notes.append(2)"
        ended = self.run_program(f"""import signal, sys
signal.signal(signal.SIGTERM, lambda *_: print(notes.notes) or sys.exit())
async def main():
    await (await edgeraft.connect_async().replicate(NAME, notes)).answer({halves!r})
    print("not ended")
asyncio.run(main())""")
        self.assertEqual((ended, self.replicate(Notes()).notes), ("[1, 2]", []))

    @mock.patch("edgeraft._replica.AHEAD_SECONDS", 120)
    def test_reads_beside_calls_load_no_state(self):
        notes = self.replicate(Notes(LARGE))
        machine = notes._edgeraft.replica.machine
        with mock.patch.object(machine, "put_back", wraps=machine.put_back) as loads, ThreadPoolExecutor() as pool:
            calls = pool.submit(lambda: [notes.add(note) for note in range(30)])
            counts = []
            while not calls.done():
                counts += [notes.count(), edgeraft.stale(notes).count()]
        self.assertEqual((len(calls.result()), counts, loads.call_count), (30, sorted(counts), 0))


class TestForeignCheckpoints(OutcomeTest):
    """The tests store checkpoints as the module of release 0.7 does when its outcome has no room."""

    def store(self, number, *notes):
        query = {"lineage": self.ask("GET")["lineage"], "number": number}
        run(self.er._agent.call("PUT", f"/v1/objects/{self.name}/checkpoint", query, json.dumps({"notes": notes, "padding": ""}).encode()))

    def test_all_programs_take_the_checkpoint_and_report_it(self):
        for is_open in False, True:
            with self.subTest(is_open=is_open):
                with mock.patch("edgeraft._turns.DEAD_SECONDS", PATIENCE), self.replicate(Notes()) as notes:
                    notes.add("a")
                    self.store(self.by_curl("add", "b", id="old.1", settles=1) if is_open else self.number(), "other")
                    self.assertEqual((notes.add("c") and notes.notes, self.replicate(Notes()).notes), (["other", "c"], ["other", "c"]))
                self.assertIn("does not follow from the log", self.unsure())
                self.delete()


if __name__ == "__main__":
    unittest.main()
