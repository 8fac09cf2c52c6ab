"""The present module beside the modules of releases 0.4 to 0.6, and on the data that they have left.

EDGERAFT_TEST_MODULES names those modules, and EDGERAFT_TEST_SIXTH names the agent of release 0.6.
"""
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from unittest import mock

import edgeraft
from edgeraft._entries import REQUEST
from edgeraft._http import run
from edgeraft._position import Position
from own_agent import PATIENCE, BlankAgentTest

SOURCE = '''
import os, sys, edgeraft

class Till:
    def __init__(self):
        self.sums = []
        self.padding = "x" * int(os.environ["PADDING"])
        self._cache = {}
        if os.environ.get("GROWN"):
            self.limit = 60

    @edgeraft.command
    def book(self, amount):
        self.sums.append(amount - int(os.environ["FEE"]))
        return self.sums[-1]

try:
    till = edgeraft.connect(timeout=120).replicate("till", Till())
except edgeraft.Error as error:
    print(error.code, error.message, flush=True)
    os._exit(0)
print("ready", flush=True)
for line in sys.stdin:
    print(eval(line), flush=True)
'''
FOURTH, FIFTH, SIXTH = os.environ["EDGERAFT_TEST_MODULES"].split()
PRESENT = str(Path(edgeraft.__file__).resolve().parent.parent)
LARGE = 100_000


class Program:
    def __init__(self, test, module, padding=0, fee=0, **settings):
        env = {**os.environ, "PYTHONPATH": module, "EDGERAFT_SOCKET": test.agent.path, "PADDING": str(padding), "FEE": str(fee), **settings}
        self.process = subprocess.Popen([sys.executable, "-B", test.file], env=env, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL)
        test.addCleanup(self.kill)
        self.start = self.process.stdout.readline().strip()

    def __call__(self, line):
        assert self.start == "ready", self.start
        print(line, file=self.process.stdin, flush=True)
        return eval(self.process.stdout.readline())

    def end(self):
        self.process.communicate(timeout=PATIENCE)

    def kill(self):
        with self.process:
            self.process.kill()


class TestEarlierModules(BlankAgentTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = Path(folder.name, "till.py")
        self.file.write_text(SOURCE)

    def boot(self, binary="EDGERAFT_TEST_BINARY"):
        self.agent.start(binary)
        self.agent.init()

    def ask(self, method, action="", body=b""):
        return run(self.er._agent.fetch(method, "/v1/objects/till" + action, None, body))

    def unsure(self):
        return "".join(program["reason"] for program in self.ask("GET").get("unsure", []))

    def work_side_by_side(self, modules, padding):
        programs = [Program(self, module, padding) for module in modules]
        for program in programs:
            print("[till.book(1) for _ in range(150)]", file=program.process.stdin, flush=True)
        for _ in range(20):
            self.ask("POST", "/append", b'{"call":"book","args":[1]}')
        self.assertEqual([program.process.stdout.readline().strip() for program in programs], [str([1] * 150)] * len(programs))
        programs.append(Program(self, PRESENT, padding))
        # Each module has booked 150 times, and the test has added 20 calls as curl does.
        self.assertEqual({program("len(till.sums)") for program in programs}, {150 * len(modules) + 20})
        self.assertEqual((self.ask("GET").get("differing"), self.ask("GET").get("stopped")), (None, None))
        self.assertNotIn("different outcomes", self.unsure())
        for program in programs:
            program.end()
        self.ask("DELETE")

    def test_all_work_side_by_side(self):
        self.boot()
        for padding in 0, LARGE, 3 * LARGE:
            with self.subTest(padding=padding):
                self.work_side_by_side([PRESENT, SIXTH, FIFTH, FOURTH], padding)

    def test_earlier_releases_refuse_batches(self):
        self.boot("EDGERAFT_TEST_SIXTH")
        for call in (lambda: self.er.propose_batch([1]), lambda: self.queue.put_batch([1]), lambda: self.queue.put_batch([1], outbox=True),
                     lambda: self.queue.batches(2).get(PATIENCE)):
            self.assertRaisesRegex(edgeraft.Error, "too old for batches.*upgrade_needed", call)

        position = Position(4)
        position.take({"kind": "command", "index": 5, "more": True})
        first, _ = position.take({"kind": "command", "index": 5})
        resume = f"import edgeraft; next(edgeraft.connect({self.agent.path!r}).commands({first.position!r}))"
        for module in FOURTH, FIFTH, SIXTH:
            ended = subprocess.run([sys.executable, "-B", "-c", resume], env={"PYTHONPATH": module}, capture_output=True, text=True,
                                   timeout=PATIENCE, check=False)
            self.assertIn("ValueError: since is an index", ended.stderr)

    def test_beside_an_agent_of_the_fourth_release(self):
        self.boot("EDGERAFT_TEST_OLDER")
        self.work_side_by_side([PRESENT, FOURTH], 0)
        present = Program(self, PRESENT)
        present("till.book(5)")
        shown = self.ask("GET")
        run(self.er._agent.call("PUT", "/v1/objects/till/checkpoint", {"lineage": shown["lineage"], "number": shown["number"]}, b'{"sums":[4]}'))
        self.assertEqual((present("till.sums"), present("till.book(1)")), ([5], 1))

    def test_a_seal_checks_the_commands_of_the_fifth_release(self):
        self.boot()
        fifth = Program(self, FIFTH, LARGE)
        fifth("till.book(5)")
        fifth.kill()
        for grown in "", "yes":
            with self.subTest(grown=grown):
                refusal = Program(self, PRESENT, LARGE, fee=1, GROWN=grown).start
                self.assertRegex(refusal, r"^state_differs .*command 2, book,")
        self.assertEqual((Program(self, PRESENT, LARGE, GROWN="yes")("till.sums"), self.unsure()), ([5], ""))

    def test_a_person_accepts_another_outcome(self):
        self.boot()
        fifth = Program(self, FIFTH, LARGE)
        fifth("till.book(5)")
        fifth.kill()
        way_out = re.search(r"(EDGERAFT_REPLAY)=(\S+)", Program(self, PRESENT, LARGE, fee=1).start).groups()
        with mock.patch.dict(os.environ, [way_out]):
            # The accepted replay books 5 less the new fee of 1.
            self.assertEqual(Program(self, PRESENT, LARGE, fee=1)("till.sums"), [4])

    def test_a_running_program_of_the_fifth_release_gives_its_state(self):
        self.boot()
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                fifth = Program(self, FIFTH, padding)
                fifth("till.book(5)")
                present = Program(self, PRESENT, padding, fee=1)
                self.assertEqual((present("till.sums"), self.unsure()), ([5], ""))
                fifth.kill()
                present.kill()
                self.ask("DELETE")

    def test_commands_without_a_seal_are_a_finding(self):
        self.boot()
        fourth = Program(self, FOURTH)
        fourth("till.book(5)")
        fourth.end()
        self.assertEqual(Program(self, PRESENT)("till.sums"), [5])
        self.assertIn("command 2, book, has an earlier module", self.unsure())

    def test_an_earlier_module_does_not_change_what_a_program_that_has_ended_has_returned(self):
        self.boot()
        for module, padding, end in (FOURTH, 0, Program.end), (FIFTH, 0, Program.end), (FIFTH, LARGE, Program.end), (FIFTH, 0, Program.kill):
            with self.subTest(module=module, padding=padding, end=end.__name__):
                present = Program(self, PRESENT, padding)
                present("[till.book(5), till.book(6)]")
                end(present)
                earlier = Program(self, module, padding, fee=1)
                if padding or end is Program.kill:
                    self.assertRegex(earlier.start, "^state_differs")
                else:
                    self.assertEqual(earlier("till.sums"), [5, 6])
                earlier.kill()
                present = Program(self, PRESENT, padding, fee=2)
                self.assertEqual(present("till.sums"), [5, 6])
                present.kill()
                self.ask("DELETE")

    def test_a_checkpoint_over_the_call_of_a_killed_program_is_a_finding(self):
        self.boot()
        for module, padding in (FOURTH, 0), (FIFTH, 0), (FIFTH, LARGE), (FIFTH, 3 * LARGE), (SIXTH, 0), (SIXTH, LARGE), (PRESENT, 0), (PRESENT, LARGE):
            with self.subTest(module=module, padding=padding):
                present = Program(self, PRESENT, padding)
                present("till.book(5)")
                present.kill()
                standby = Program(self, module, padding, fee=1)
                number = self.ask("POST", "/append", REQUEST)["number"]
                while self.ask("GET")["checkpoint"] < number:
                    standby("till.book(1)" if module == FOURTH else "till.sums")  # The module of release 0.4 ignores the request.
                standby.kill()
                changed = Program(self, PRESENT, padding, fee=1)
                # An earlier module replays the call with its fee of 1, which must be a finding. A newer module keeps the outcome.
                self.assertEqual((changed("till.sums[0]"), bool(self.unsure())), (5, False) if module in (SIXTH, PRESENT) else (4, True))
                if module == FIFTH:
                    self.assertIn("no newer program has compared", self.unsure())
                changed.kill()
                self.ask("DELETE")

    def test_a_checkpoint_that_a_running_program_has_compared_is_no_finding(self):
        self.boot()
        present = Program(self, PRESENT)
        present("till.book(5)")
        fifth = Program(self, FIFTH)
        fifth("till.book(6)")
        fifth.end()
        while self.ask("GET")["checkpoint"] < 4:
            pass
        self.assertEqual(present("till.sums"), [5, 6])
        while not present("till._edgeraft.replica._follower.checkpoints.are_sent()"):
            pass
        present.kill()
        self.assertEqual((Program(self, PRESENT)("till.sums"), self.unsure()), ([5, 6], ""))
