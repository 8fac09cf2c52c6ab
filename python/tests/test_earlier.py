"""The present module beside the last release, and on the logs that earlier releases have left.

EDGERAFT_TEST_LAST_MODULE and EDGERAFT_TEST_LAST_BINARY name the module and the agent of the last release.
"""
import json
import os
import re
import subprocess
import sys
import tempfile
from itertools import product
from pathlib import Path
from unittest import mock

import edgeraft
from edgeraft._entries import REQUEST
from edgeraft._http import run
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
LAST = os.environ["EDGERAFT_TEST_LAST_MODULE"]
PRESENT = str(Path(edgeraft.__file__).resolve().parent.parent)
LARGE = 100_000

# The modules of these releases have written these entries for `till.book(5)` and `till.book(6)`, with a fee of 0.
FOURTH = [b'{"call":"book","args":[5],"id":"2cc3ca11d7d468ca"}', b'{"call":"book","args":[6],"id":"3d49fd243ccfc2c0"}']
FIFTH = {  # The key is the size of the padding, because a large state has another kind of digest.
    0: [
        b'{"call":"book","args":[5],"id":"505e213ccae1062c","code":"2999b9e577"}',
        b'{"edgeraft":"seal","after":[2,"ca79ae519fb1"],"attributes":["sums","padding","_cache"]}',
        b'{"call":"book","args":[6],"id":"fdc097668b99315b","code":"2999b9e577","after":[3,"ca79ae519fb1"]}',
        b'{"edgeraft":"seal","after":[4,"ca797488f509"],"attributes":["sums","padding","_cache"]}',
    ],
    LARGE: [
        b'{"call":"book","args":[5],"id":"bfbe9f772757360f","code":"2999b9e577"}',
        b'{"edgeraft":"seal","after":[2,"c387066a3767"],"attributes":["sums","padding","_cache"]}',
        b'{"call":"book","args":[6],"id":"4a9f20e0ec0b7753","code":"2999b9e577","after":[3,"c387066a3767"]}',
        b'{"edgeraft":"seal","after":[4,"c387947088b9"],"attributes":["sums","padding","_cache"]}',
        b'{"edgeraft":"seal","after":[4,"c387947088b9"]}',
    ],
}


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


class TillTest(BlankAgentTest):
    def setUp(self):
        super().setUp()
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.file = Path(folder.name, "till.py")
        self.file.write_text(SOURCE)

    def boot(self, binary="EDGERAFT_TEST_BINARY"):
        self.agent.start(binary)
        self.agent.init()

    def ask(self, method, action="", body=b"", **query):
        return run(self.er._agent.fetch(method, "/v1/objects/till" + action, query, body))

    def unsure(self):
        return "".join(program["reason"] for program in self.ask("GET").get("unsure", []))


class TestLastRelease(TillTest):
    def work_side_by_side(self, padding):
        programs = [Program(self, module, padding) for module in (PRESENT, LAST)]
        for program in programs:
            print("[till.book(1) for _ in range(150)]", file=program.process.stdin, flush=True)
        for _ in range(20):
            self.ask("POST", "/append", b'{"call":"book","args":[1]}')
        self.assertEqual([program.process.stdout.readline().strip() for program in programs], [str([1] * 150)] * 2)
        programs += [Program(self, module, padding) for module in (PRESENT, LAST)]
        # Each module has booked 150 times, and the test has added 20 calls as curl does.
        self.assertEqual({program("len(till.sums)") for program in programs}, {320})
        self.assertEqual((self.ask("GET").get("differing"), self.ask("GET").get("stopped"), self.unsure()), (None, None, ""))
        for program in programs:
            program.end()
        self.ask("DELETE")

    def test_both_modules_work_side_by_side(self):
        self.boot()
        for padding in 0, LARGE, 3 * LARGE:
            with self.subTest(padding=padding):
                self.work_side_by_side(padding)

    def test_both_modules_work_beside_the_agent_of_the_last_release(self):
        self.boot("EDGERAFT_TEST_LAST_BINARY")
        self.work_side_by_side(0)

    def test_neither_module_changes_a_result_of_the_other(self):
        self.boot()
        for (first, second), padding, end in product([(PRESENT, LAST), (LAST, PRESENT)], [0, LARGE], [Program.end, Program.kill]):
            with self.subTest(first=first, padding=padding, end=end.__name__):
                caller = Program(self, first, padding)
                caller("[till.book(5), till.book(6)]")
                end(caller)
                edited = Program(self, second, padding, fee=1)
                self.assertEqual(edited("till.sums"), [5, 6])
                # The first module must also accept a checkpoint that the second has stored while it was away.
                number = self.ask("POST", "/append", REQUEST)["number"]
                while self.ask("GET")["checkpoint"] < number:
                    edited("till.sums")
                edited.kill()
                returned = Program(self, first, padding, fee=2)
                self.assertEqual((returned("till.sums"), self.unsure()), ([5, 6], ""))
                returned.kill()
                self.ask("DELETE")


class TestOldLogs(TillTest):
    def setUp(self):
        super().setUp()
        self.boot()

    def store(self, number, sums, padding=0):
        """Stores a checkpoint without a mark, as the modules up to release 0.5 did."""
        state = json.dumps({"sums": sums, "padding": "x" * padding, "_cache": {}}, separators=(",", ":")).encode()
        run(self.er._agent.call("PUT", "/v1/objects/till/checkpoint", {"lineage": self.ask("GET")["lineage"], "number": number}, state))

    def write(self, entries, padding=0):
        self.ask("PUT", version=1, encoding="python")
        self.store(1, [], padding)
        for entry in entries:
            self.ask("POST", "/append", entry)

    def test_a_claim_checks_the_calls_of_the_fifth_release(self):
        for padding, grown in product(FIFTH, ["", "yes"]):
            with self.subTest(padding=padding, grown=grown):
                self.write(FIFTH[padding], padding)
                self.assertRegex(Program(self, PRESENT, padding, fee=1, GROWN=grown).start, r"^state_differs .*command 4, book,")
                unedited = Program(self, PRESENT, padding, GROWN=grown)
                self.assertEqual((unedited("till.sums"), self.unsure()), ([5, 6], ""))
                unedited.kill()
                edited = Program(self, PRESENT, padding, fee=1, GROWN=grown)
                self.assertEqual((edited("till.sums"), self.unsure()), ([5, 6], ""))
                edited.kill()
                self.ask("DELETE")

    def test_a_person_accepts_another_outcome(self):
        self.write(FIFTH[0])
        way_out = re.search(r"(EDGERAFT_REPLAY)=(\S+)", Program(self, PRESENT, fee=1).start).groups()
        with mock.patch.dict(os.environ, [way_out]):
            # The accepted replay books 5 and 6, each less the new fee of 1.
            self.assertEqual(Program(self, PRESENT, fee=1)("till.sums"), [4, 5])

    def test_calls_without_a_claim_are_a_finding(self):
        self.write(FOURTH)
        self.assertEqual(Program(self, PRESENT)("till.sums"), [5, 6])
        self.assertIn("command 2, book, had an earlier module", self.unsure())

    def test_a_checkpoint_of_an_object_without_outcomes_is_no_finding(self):
        self.write(FOURTH)
        self.store(3, [5, 6])
        for module, sums in (PRESENT, [5, 6, 7]), (LAST, [5, 6, 7, 7]):
            program = Program(self, module, fee=1)
            self.assertEqual((program("till.book(8)"), program("till.sums"), self.unsure()), (7, sums, ""))
            program.end()

    def test_a_checkpoint_whose_mark_had_no_room_is_no_finding(self):
        present = Program(self, PRESENT)
        present("till.book(5)")
        present.kill()
        self.store(self.ask("GET")["number"], [5])
        self.assertEqual((Program(self, PRESENT)("till.sums"), self.unsure()), ([5], ""))
