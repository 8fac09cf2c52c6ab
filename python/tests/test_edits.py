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
from edgeraft._handover import Handover
from edgeraft._http import run
from edgeraft._machine import Machine

BANK = '''
import datetime, logging, random, time, uuid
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

    def withdraw(self, amount):
        self.balance -= max(amount, 0)
        return self.balance

    def doubled(self):
        return self._cache.setdefault(self.balance, 2 * self.balance)
'''
LARGE = 100_000
NEW_PARAMETER = "def deposit(self, amount)", "def deposit(self, amount, note)"
NO_TYPO = "amuont", "amount"
HARMLESS = "return amount - FEE", "return -FEE + amount"
NEW_ATTRIBUTE = "self.jobs = []", "self.jobs = []; self.limit = 60"
WITH_FEE = "FEE = 0", "FEE = 1"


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

    def stopped(self):
        return [program["reason"] for program in self.ask("GET").get("stopped", [])]


class TestEdits(EditTest):
    def test_a_small_state_outlasts_any_edit(self):
        with self.start() as bank:
            bank.deposit(5)
            self.assertRaises(NameError, bank.pay, 30)
        with self.start(NEW_PARAMETER, NO_TYPO, WITH_FEE) as bank:
            self.assertEqual(bank.deposit(6, "a note"), 110)
        self.assertEqual(self.start(("def deposit", "def renamed")).balance, 110)

    def test_an_edit_that_would_change_the_past_names_the_command_and_both_ways_out(self):
        self.wait_for_others(0)
        with self.start(padding=LARGE) as bank:
            self.assertRaises(NameError, bank.pay, 30)
        message = self.fails("code_changed", self.start, NO_TYPO, padding=LARGE)
        self.assertIn("command 2, pay,", message)
        self.assertEqual(self.stopped(), [message])
        self.start(padding=LARGE).__exit__()
        self.assertEqual(self.stopped(), [])
        with self.start(NO_TYPO, padding=LARGE) as bank:
            self.assertEqual(bank.deposit(5), 105)
        message = self.fails("code_changed", self.start, WITH_FEE, padding=LARGE)
        with mock.patch.dict(os.environ, [re.search(r"(EDGERAFT_REPLAY)=(\S+)", message).groups()]):
            self.start(WITH_FEE, padding=LARGE).__exit__()
        self.assertEqual(self.start(padding=LARGE).balance, 104)

    def test_a_command_without_a_fingerprint_that_no_longer_fits(self):
        self.wait_for_others(0)
        self.start().__exit__()
        self.ask("POST", "/append", b'{"call":"deposit","args":[5]}')
        self.assertIn("deposit", self.fails("wrong_version", self.start, NEW_PARAMETER))
        self.start().__exit__()
        self.assertEqual(self.start(NEW_PARAMETER).balance, 105)

    def test_a_refused_start_adds_no_attribute(self):
        self.wait_for_others(0)
        with self.start(padding=LARGE) as bank:
            bank.chat()
            bank.deposit(5)
        self.fails("code_changed", self.start, WITH_FEE, NEW_ATTRIBUTE, padding=LARGE)
        self.assertFalse(hasattr(self.start(padding=LARGE), "limit"))

    def test_a_new_attribute_outlasts_the_next_version(self):
        self.wait_for_others(0)
        uses_it = NEW_ATTRIBUTE, ("return net(amount)", "return min(amount, self.limit)")
        self.start(padding=LARGE).__exit__()
        with self.start(*uses_it, padding=LARGE) as bank:
            bank.deposit(5)
        upgrade = "    def credit", "    @edgeraft.upgrade(2)\n    def convert(self): self.balance *= 2\n    def credit"
        self.assertEqual(self.start(*uses_it, upgrade, padding=LARGE).balance, 210)

    def test_a_setting_that_changes_during_a_run_loses_nothing(self):
        reads_it = "amount - FEE", "amount - int(__import__('os').environ['FEE'])"
        with self.start(reads_it, padding=LARGE) as bank:
            for fee in "01":
                with mock.patch.dict(os.environ, FEE=fee):
                    bank.deposit(5)
            self.ask("POST", "/append", b'{"edgeraft":"checkpoint"}')
            self.await_checkpoint()
            self.assertEqual(bank.balance, 109)
        self.assertEqual(self.start(padding=LARGE).balance, 109)

    def test_each_setting_in_turn_brings_the_state_back(self):
        self.wait_for_others(0)
        reads_it = "amount - FEE", "amount - int(__import__('os').environ['FEE'])"
        with self.start(reads_it, padding=LARGE) as bank:
            for fee in "01":
                with mock.patch.dict(os.environ, FEE=fee):
                    bank.deposit(5)
        with mock.patch.dict(os.environ, FEE="0"):
            self.fails("state_differs", self.start, reads_it, padding=LARGE)
        with mock.patch.dict(os.environ, FEE="1"):
            self.assertEqual(self.start(reads_it, padding=LARGE).balance, 109)

    def test_a_new_attribute_changes_no_replay(self):
        with self.without_hand_over(), self.start() as bank:
            for _ in range(3):
                bank.deposit(5)
        bank = self.start(NEW_ATTRIBUTE)
        self.assertEqual((bank.balance, bank.limit), (115, 60))

    def test_a_replay_with_another_result_is_noticed_at_the_next_command(self):
        self.wait_for_others(0)
        for padding in 0, LARGE:
            with self.without_hand_over(), mock.patch("edgeraft._samples.SAMPLE_SHARE", 0), self.start(padding=padding) as bank:
                bank.add("id(self)")
                bank.deposit(5)
            self.assertIn("command 2, add,", self.fails("state_differs", self.start, padding=padding))
            self.delete()

    def test_the_last_command_on_a_large_state_is_checked_by_its_seal(self):
        self.wait_for_others(0)
        with mock.patch.dict(os.environ, RATE="1"), self.start(padding=LARGE) as bank:
            bank.add("__import__('os').environ['RATE']")
        with mock.patch.dict(os.environ, RATE="2"):
            self.assertIn("command 2, add,", self.fails("state_differs", self.start, padding=LARGE))

    def test_a_power_cut_hides_no_change_of_a_setting(self):
        self.wait_for_others(0)
        setting = "FEE = 0", "import os; FEE = int(os.environ['FEE'])"
        for padding in 0, LARGE:
            with self.without_hand_over(), mock.patch.dict(os.environ, FEE="0"), self.start(setting, padding=padding) as bank:
                bank.deposit(5)
            with mock.patch.dict(os.environ, FEE="1"):
                self.assertIn("command 2, deposit,", self.fails("state_differs", self.start, setting, padding=padding))
                self.assertIn("command 2,", self.fails("state_differs", self.start, setting, NEW_ATTRIBUTE, padding=padding))
            with mock.patch.dict(os.environ, FEE="0"), self.start(setting, NEW_ATTRIBUTE, padding=padding) as bank:
                self.assertEqual(bank.balance, 105)
            self.delete()

    def test_a_lack_of_time_hides_no_change_of_a_setting(self):
        self.wait_for_others(0)
        edits = ("FEE = 0", "import os; FEE = int(os.environ['FEE'])"), ("amount - FEE", "amount * FEE"), NO_TYPO
        with mock.patch("edgeraft._samples.SAMPLE_SHARE", 10**9):
            with self.without_hand_over(), mock.patch.dict(os.environ, FEE="1"), self.start(*edits, padding=LARGE) as bank:
                bank.deposit(0)  # its seal matches, and takes the time of the replay
                bank.deposit(5)
                for _ in range(20):
                    bank.pay(1)
            with mock.patch.dict(os.environ, FEE="2"):
                self.assertIn("command 4,", self.fails("state_differs", self.start, *edits, padding=LARGE))

    def test_the_agent_keeps_the_seal_of_a_killed_program(self):
        with mock.patch.object(Handover, "finish"), self.start(padding=LARGE) as bank:
            for _ in range(5):
                bank.deposit(1)
        self.assertEqual(self.start(HARMLESS, padding=LARGE).balance, 105)

    def test_a_state_that_has_shrunk_outlasts_an_edit(self):
        shrinks = "self.balance -= amuont", "self.padding = ''"
        with mock.patch("edgeraft._samples.SAMPLE_SHARE", 10**9), self.start(shrinks, padding=LARGE) as bank:
            bank.deposit(5)
            bank.pay(0)
        self.assertEqual(self.start(WITH_FEE, padding=LARGE).balance, 105)

    def test_a_seal_lets_an_edit_pass_that_changes_no_outcome(self):
        with self.start(padding=LARGE) as bank:
            bank.deposit(5)
        self.assertEqual(self.start(HARMLESS, padding=LARGE).balance, 105)
        self.assertEqual(self.ask("GET")["command_bytes"], 0)

    def test_programs_with_different_code_write_at_once(self):
        def deposit(bank):
            return [bank.deposit(2) for _ in range(15)]

        for padding in 0, LARGE:
            with self.start(padding=padding) as one, self.start(HARMLESS, padding=padding) as other, ThreadPoolExecutor() as pool:
                self.assertEqual(sorted(chain(*pool.map(deposit, [one, other]))), list(range(102, 162, 2)))
            with self.start(padding=padding) as one, self.start(WITH_FEE, padding=padding) as other, ThreadPoolExecutor() as pool:
                for call in [pool.submit(bank.deposit, 2) for _ in range(5) for bank in (one, other)]:
                    self.assertIn(getattr(call.exception(), "code", None), [None, "result_lost"])
                self.assertEqual((one.balance, other.balance), (175, 175))
            self.delete()

    def test_running_programs_with_other_code_take_the_state_that_the_caller_saw(self):
        for padding in 0, LARGE:
            with self.start(padding=padding) as old, self.start(WITH_FEE, ("def chat", "def talk"), padding=padding) as new:
                self.assertEqual((new.deposit(6), old.balance), (105, 105))
                self.assertEqual((old.deposit(5), new.balance), (110, 110))
                new.talk()
                self.assertEqual(old.balance, 111)
            self.delete()

    def test_a_harmless_edit_costs_a_hook_no_command(self):
        seen = queue.Queue()
        old = self.start(on_command=seen.put)
        new = self.start(HARMLESS)
        for _ in range(3):
            self.assertEqual(new.deposit(1), old.balance)
        told = [seen.get(timeout=60) for _ in range(3)]
        self.assertEqual([(c.result, c.replay) for c in told], [(101, False), (102, False), (103, False)])
        self.assertNotIn("differing", self.ask("GET"))

    def test_an_unknown_command_is_a_finding_until_one_program_skips_it(self):
        self.wait_for_others(0)
        bank = self.start()
        self.ask("POST", "/append", b'{"call":"depsit","args":[1]}')
        message = self.fails("wrong_version", edgeraft.wait, bank)
        self.assertEqual(self.stopped(), [message])
        self.assertIn("depsit", message)
        with mock.patch.dict(os.environ, [re.search(r"(EDGERAFT_REPLAY)=(\S+)", message).groups()]):
            self.start()
        follower = bank._edgeraft.replica._follower
        run(follower.signal.until(lambda: not follower.stuck, 60))
        self.assertEqual((bank.deposit(5), self.stopped()), (105, []))


class TestMistakes(EditTest):
    def test_chance_is_an_error_and_the_state_is_kept_as_it_was_seen(self):
        for padding in 0, LARGE:
            with self.without_hand_over(), self.start(padding=padding) as bank, self.start(padding=padding) as other:
                bank.add("random.random() * 0")
                for how in "uuid.uuid4().hex", "time.time_ns()", "random.random()", "uuid.uuid4().hex":
                    self.assertIn("add makes jobs", self.fails("not_deterministic", bank.add, how))
                bank.add("datetime.date.today().year")
                seen = bank.jobs
                self.assertEqual(self.ask("GET")["checkpoint"], self.ask("GET")["number"])
                self.assertEqual(other.jobs, seen)
            self.assertEqual(self.start(padding=padding).jobs, seen)
            self.delete()

    def test_logging_and_a_seed_are_no_mistake(self):
        bank = self.start()
        bank.chat()
        self.assertEqual(bank.balance, 101)

    def test_a_read_that_changes_the_state_is_an_error_and_undone(self):
        for padding in 0, LARGE:
            bank = self.start(padding=padding)
            for _ in range(2):
                self.assertIn("withdraw", self.fails("state_changed", bank.withdraw, 30))
            self.assertEqual((bank.doubled(), bank.deposit(1)), (200, 101))
            self.delete()

    def test_a_read_may_fill_a_private_attribute_once(self):
        for padding in 0, LARGE:
            bank = self.start(("_cache", "_memo"), padding=padding)
            self.assertEqual([bank.doubled(), bank.doubled(), bank.deposit(1), bank.doubled(), bank._memo], [200, 200, 101, 202, {101: 202}])
            self.delete()
            self.fails("state_changed", self.start(("self.balance", "self._balance"), padding=padding).withdraw, 30)
            self.delete()

    def test_a_read_is_noticed_that_changes_a_large_state_only_later(self):
        late_memo = "return self._cache.setdefault", "return self.balance > 100 and self._cache.setdefault"
        with mock.patch("edgeraft._samples.SAMPLE_SHARE", 10**9), self.start(late_memo, ("_cache", "_memo"), padding=LARGE) as bank:
            self.assertEqual([bank.withdraw(0), bank.doubled(), bank.deposit(1), bank.doubled(), bank.deposit(1)], [100, False, 101, 202, 102])
            self.fails("state_changed", bank.withdraw, 30)
        self.assertEqual(self.start(late_memo, ("_cache", "_memo"), padding=LARGE).balance, 102)

    def test_a_read_may_fill_a_memo_deep_in_the_state(self):
        with_job = "self.jobs = []", "self.jobs = [{'name': 'water', 'pins': {17: 1}}]"
        for fill in "self.jobs[0].setdefault('_twice', 202)", "self.jobs[0]['pins'].setdefault(4, 0) + 202":
            edits = with_job, ("return self._cache.setdefault(self.balance, 2 * self.balance)", f"return self.balance > 100 and {fill}"), ("_cache", "other")
            for padding in 0, LARGE:
                with mock.patch("edgeraft._samples.SAMPLE_SHARE", 10**9), self.start(*edits, padding=padding) as bank:
                    self.assertEqual([bank.doubled(), bank.deposit(1), bank.doubled(), bank.doubled(), bank.deposit(1)], [False, 101, 202, 202, 102])
                self.assertEqual(self.start(*edits, padding=padding).jobs, [{"name": "water", "pins": {17: 1}}])
                self.delete()

    def test_a_read_that_adds_a_value_is_an_error_after_one_that_added_none(self):
        adds = "self.balance -= max(amount, 0)", "self.other.setdefault('ann', amount)"
        bank = self.start(adds, ("_cache", "other"))
        bank.withdraw(0)
        self.fails("state_changed", bank.withdraw, 30)

    def test_a_change_of_the_original_is_undone(self):
        original = self.bank()
        bank = self.replicate(original)
        original.balance = 0
        self.assertIn("balance", self.fails("state_changed", bank.deposit, 1))
        self.assertEqual(bank.balance, 101)

    def test_no_checkpoint_has_a_change_outside_of_a_command(self):
        self.wait_for_others(0)
        original = self.bank(padding=LARGE)
        with mock.patch("edgeraft._samples.SAMPLE_SHARE", 10**9), self.replicate(original) as bank:
            bank.doubled()
            bank.doubled()
            bank.deposit(1)
            original._cache[1] = 2
            self.ask("POST", "/append", b'{"edgeraft":"checkpoint"}')
            self.assertEqual(bank._cache, {})
            original.balance = 0
            self.ask("POST", "/append", b'{"edgeraft":"checkpoint"}')
            self.assertIn("balance", self.fails("state_differs", edgeraft.wait, bank))
        self.assertEqual(self.start(padding=LARGE).balance, 101)


class TestFingerprints(EditTest):
    def code(self, *edits):
        return Machine(self.bank(*edits), []).newest_code("deposit")

    def test_it_is_the_same_in_each_python(self):
        self.assertEqual(self.code(), "f788f7cbbe")

    def test_what_the_command_runs_counts(self):
        for edit in NEW_PARAMETER, WITH_FEE, ("amount - FEE", "amount + FEE"), ("return net(amount)", "return amount"):
            self.assertNotEqual(self.code(edit), self.code(), edit)

    def test_what_it_reaches_indirectly_counts(self):
        with tempfile.TemporaryDirectory() as folder, mock.patch.object(sys, "path", [folder, *sys.path]):
            imported = "return net(amount)", "from tariff import net; return net(amount)"
            codes = set()
            for text in "def net(a): return a", "def net(a): return a - 1":
                Path(folder, "tariff.py").write_text(text)
                codes.add(self.code(imported))
            self.assertEqual((len(codes), "tariff" in sys.modules), (2, False))
        by_name = "self.credit(amount)", "getattr(self, 'credit')(amount)"
        table = ("return net(amount)", "return TABLE['net'](amount)"), ("class Bank:", "TABLE = {}\nexec('TABLE[net.__name__] = net')\nclass Bank:")
        filled = "FEE = 0", "FEES = {}\nFEES['a'] = 0\nFEE = FEES['a']"
        for edits, old, new in ([by_name], "- FEE", "+ FEE"), (table, "- FEE", "+ FEE"), ([filled], "] = 0", "] = 1"):
            self.assertNotEqual(self.code(*edits), self.code(*edits, (old, new)), edits)

    def test_the_name_of_the_device_in_a_message_does_not(self):
        logs = ("FEE = 0", "FEE = 0\nDEVICE = 'attic'"), ("return net(amount)", "logging.info('%s', DEVICE); return net(amount)")
        self.assertEqual(self.code(*logs), self.code(*logs, ("attic", "cellar")))

    def test_all_else_does_not(self):
        typed = "def deposit(self, amount):", 'def deposit(self, amount: int) -> int:\n        """Text."""\n\n        # A comment.'
        view = "class Bank:", "def balance(): pass\ndef amount(): pass\nclass Bank:"
        for edit in typed, view, NO_TYPO, ("2 * self.balance", "3"), ("self.jobs = []", "self.more = []"):
            self.assertEqual(self.code(edit), self.code(), edit)

    def test_a_new_version_keeps_that_of_the_old_one(self):
        machine = Machine(self.bank(("    def credit", "    @deposit.since(2)\n    def deposit(self): pass\n    def credit")), [])
        self.assertTrue(machine.code("deposit") == self.code() != machine.newest_code("deposit"))


if __name__ == "__main__":
    unittest.main()
