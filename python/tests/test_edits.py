"""Objects whose code is edited, or has one of the usual mistakes, against a real agent."""
import importlib.util
import os
import queue
import re
import sys
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from itertools import chain
from pathlib import Path
from unittest import mock

import edgeraft
from common import ObjectTest
from edgeraft._http import run

BANK = '''
import datetime, logging, os, random, time, uuid
import edgeraft

FEE = 0

def net(amount):
    return amount - FEE

class Bank:
    def __init__(self, padding=0):
        self.balance = 100
        self.jobs = []
        self._cache = {}
        self.padding = "x" * padding

    @edgeraft.command
    def deposit(self, amount):
        self.balance += self.credit(amount)
        return self.balance

    @edgeraft.command
    def pay(self, amount):
        self.balance -= amuont

    @edgeraft.command
    def add(self, how):
        self.jobs.append(eval(how))
        return self.jobs[-1]

    @edgeraft.command
    def chat(self):
        logging.getLogger("edgeraft").error("paid")
        self.balance += random.Random(1).randrange(1, 2)

    def credit(self, amount):
        return net(amount)
'''
LARGE = 300_000  # A state of this size is not handed to the agent when its program ends.
NEW_PARAMETER = "def deposit(self, amount)", "def deposit(self, amount, note)"
NO_TYPO = "amuont", "amount"
NEW_ATTRIBUTE = "self.jobs = []", "self.jobs = []; self.limit = 60"
WITH_FEE = "FEE = 0", "FEE = 1"
DOUBLING = "    def credit", "    @edgeraft.upgrade(2)\n    def convert(self): self.balance *= 2\n    def credit"
SETTING = "amount - FEE", "amount - int(os.environ['FEE'])"


class EditTest(ObjectTest):
    def bank(self, *edits, padding=0):
        """Returns an object whose class comes from a file with the edits."""
        source = BANK
        for old, new in edits:
            self.assertIn(old, source)
            source = source.replace(old, new)
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        path = Path(folder.name, "bank.py")
        path.write_text(source)
        spec = importlib.util.spec_from_file_location("bank", path)
        sys.modules["bank"] = module = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)
        return module.Bank(padding)

    def start(self, *edits, padding=0, **options):
        return self.replicate(self.bank(*edits, padding=padding), **options)

    def deposit_by_curl(self, amount=5):
        return self.ask("POST", "/append", b'{"call":"deposit","args":[%d]}' % amount)["number"]

    def await_that(self, bank, condition):
        """Waits until a condition holds of a program's LedgerView."""
        follower = bank._edgeraft.replica._follower
        self.assertTrue(run(follower.condition.until(lambda: condition(follower.view), 120)))

    def way_out(self, message):
        return mock.patch.dict(os.environ, [re.search(r"(EDGERAFT_REPLAY)=(\S+)", message).groups()])

    def stopped(self):
        return [program["reason"] for program in self.ask("GET").get("stopped", [])]


class TestEdits(EditTest):
    def test_the_state_outlasts_a_power_cut_and_any_edit(self):
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                with self.killed(), self.start(padding=padding) as bank:
                    bank.deposit(5)
                    self.assertRaises(NameError, bank.pay, 30)
                with self.killed(), self.start(NEW_PARAMETER, NO_TYPO, WITH_FEE, padding=padding) as bank:
                    # 105 is stored, because the failed payment took nothing. The new code adds 6 less the fee of 1.
                    self.assertEqual(bank.deposit(6, "a note"), 110)
                with self.start(("def deposit", "def renamed"), padding=padding) as bank:
                    self.assertEqual((bank.balance, self.unsure(), self.stopped()), (110, "", []))
                self.delete()

    def test_the_state_outlasts_a_change_of_a_setting(self):
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                with self.killed(), self.start(SETTING, padding=padding) as bank:
                    for fee in "01":
                        with mock.patch.dict(os.environ, FEE=fee):
                            bank.deposit(5)
                with mock.patch.dict(os.environ, FEE="3"), self.start(SETTING, NEW_ATTRIBUTE, padding=padding) as bank:
                    # The deposits of 5 have had the fees 0 and 1, and the new deposit has the fee 3.
                    self.assertEqual((bank.balance, bank.deposit(5)), (109, 111))
                self.delete()

    def test_commands_may_use_chance(self):
        sources = "uuid.uuid4().hex", "time.time_ns()", "random.random()", "datetime.datetime.now()", "id(self)", "hash('a')", "os.getpid()"
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                seen = queue.Queue()
                with self.killed(), self.start(padding=padding) as bank, self.start(padding=padding, on_command=seen.put) as other:
                    results = [bank.add(how) for how in sources]
                    self.assertEqual((bank.jobs, other.jobs, [seen.get(timeout=120).result for _ in sources]), (results,) * 3)
                with self.start(padding=padding) as bank:
                    self.assertEqual((bank.jobs, self.unsure()), (results, ""))
                self.delete()

    def test_what_a_read_has_shown_of_a_command_from_curl_stays(self):
        with self.killed(), self.start() as bank:
            for balance in 105, 110:
                self.deposit_by_curl()
                self.assertEqual(bank.balance, balance)
        self.deposit_by_curl()  # No program sees the outcome of this deposit.
        # The first two deposits stay at 110. Only the open third deposit pays the new fee.
        self.assertEqual((self.start(WITH_FEE).balance, self.unsure()), (114, ""))

    def test_what_a_hook_has_heard_of_a_command_from_curl_stays(self):
        seen = queue.Queue()
        with self.killed(), self.start(on_command=seen.put):
            self.deposit_by_curl()
            self.assertEqual(seen.get(timeout=120).result, 105)
        self.assertEqual(self.start(WITH_FEE).balance, 105)

    def test_an_idle_program_settles_a_command_from_curl(self):
        with self.killed(), self.start() as bank:
            number = self.deposit_by_curl()
            self.await_that(bank, lambda view: view.ledger.settled >= number)
        self.assertEqual(self.start(WITH_FEE).balance, 105)

    def test_a_stale_read_shows_no_command_without_an_outcome(self):
        with mock.patch("edgeraft._turns.HELP_SECONDS", 1000), self.killed(), self.start() as bank:
            number = self.deposit_by_curl()
            self.await_that(bank, lambda view: view.ledger.number >= number)
            self.assertEqual(edgeraft.stale(bank).balance, 100)
        self.assertEqual(self.start(WITH_FEE).balance, 104)

    def test_a_stale_read_waits_for_the_upgrade(self):
        self.start().__exit__()
        self.assertEqual(self.start(DOUBLING, stale=True).balance, 200)

    def test_an_upgrade_whose_state_cannot_be_stored_loses_nothing(self):
        self.start().__exit__()
        self.assertIn("type object", self.fails("upgrade_failed", self.start, DOUBLING, ("*= 2", "= object()")))
        self.assertEqual(self.start(DOUBLING).balance, 200)

    def test_a_new_attribute_stays_as_a_read_has_shown_it(self):
        self.start().__exit__()
        with self.killed(), self.start(("self.jobs = []", "self.jobs = []; self.secret = uuid.uuid4()")) as bank:
            secret = bank.secret
        self.assertEqual(self.start(("self.jobs = []", "self.jobs = []; self.secret = 0")).secret, secret)

    def test_a_new_attribute_outlasts_the_next_version(self):
        uses_it = NEW_ATTRIBUTE, ("return net(amount)", "return min(amount, self.limit)")
        self.start(padding=LARGE).__exit__()
        with self.start(*uses_it, padding=LARGE) as bank:
            bank.deposit(5)
        # The upgrade doubles the balance of 105.
        self.assertEqual(self.start(*uses_it, DOUBLING, padding=LARGE).balance, 210)

    def test_an_open_command_that_no_longer_fits(self):
        self.wait_for_others(0)
        self.start().__exit__()
        self.deposit_by_curl()
        message = self.fails("wrong_version", self.start, NEW_PARAMETER, NEW_ATTRIBUTE)
        self.assertIn("deposit", message)
        self.assertEqual(self.stopped(), [message])
        with self.start() as bank:
            self.assertEqual((hasattr(bank, "limit"), self.stopped()), (False, []))
        self.assertEqual(self.start(NEW_PARAMETER).balance, 105)

    def test_an_unknown_command_is_a_finding_until_one_program_skips_it(self):
        self.wait_for_others(0)
        bank = self.start()
        number = self.ask("POST", "/append", b'{"call":"depsit","args":[1]}')["number"]
        message = self.fails("wrong_version", edgeraft.wait, bank)
        self.assertEqual(self.stopped(), [message])
        self.assertIn("depsit", message)
        with self.way_out(message):
            self.start()
        self.await_that(bank, lambda view: view.ledger.settled >= number)
        self.assertEqual((bank.deposit(5), self.stopped()), (105, []))

    def test_the_code_of_the_caller_decides_under_contention(self):
        def deposit(bank):
            return [bank.deposit(2) for _ in range(15)]

        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                with mock.patch("edgeraft._turns.DEAD_SECONDS", 1000), ThreadPoolExecutor() as pool, \
                        self.start(padding=padding) as one, self.start(WITH_FEE, padding=padding) as other:
                    plain, with_fee = pool.map(deposit, [one, other])
                    balances = [100, *sorted(chain(plain, with_fee))]
                    self.assertEqual([after - before for before, after in zip(balances, balances[1:])], [2 if b in plain else 1 for b in balances[1:]])
                    # Each program makes 15 deposits of 2, and the second pays a fee of 1 on each: 100 + 30 + 15.
                    self.assertEqual((one.balance, other.balance, self.unsure()), (145, 145, ""))
                self.delete()

    def test_running_programs_with_other_code_take_the_state_that_the_caller_saw(self):
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                with self.start(padding=padding) as old, self.start(WITH_FEE, ("def chat", "def talk"), padding=padding) as new:
                    self.assertEqual((new.deposit(6), old.balance), (105, 105))
                    self.assertEqual((old.deposit(5), new.balance), (110, 110))
                    new.talk()
                    self.assertEqual(old.balance, 111)
                self.delete()

    def test_an_edit_costs_a_hook_no_command(self):
        seen = queue.Queue()
        old = self.start(on_command=seen.put)
        new = self.start(WITH_FEE)
        for _ in range(3):
            self.assertEqual(new.deposit(2), old.balance)
        told = [seen.get(timeout=60) for _ in range(3)]
        self.assertEqual([(c.result, c.replay) for c in told], [(101, False), (102, False), (103, False)])
        self.assertNotIn("differing", self.ask("GET"))


class TestMistakes(EditTest):
    def test_a_change_of_the_original_is_undone_and_fails_the_next_call_or_read(self):
        for padding in 0, LARGE:
            with self.subTest(padding=padding):
                original = self.bank(padding=padding)
                with self.replicate(original) as bank:
                    bank.add("[1]")
                    for use in lambda: bank.deposit(1), lambda: bank.jobs, lambda: edgeraft.stale(bank).jobs:
                        original.jobs[0][0] = 2
                        self.assertIn("jobs", self.fails("state_changed", use))
                        self.assertEqual((bank.balance, bank.jobs), (100, [[1]]))
                self.delete()


if __name__ == "__main__":
    unittest.main()
