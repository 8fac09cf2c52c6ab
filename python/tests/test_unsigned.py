"""Commands without a fingerprint, as curl and the module of release 0.4 send them."""
import os
import queue
import time
import unittest
from unittest import mock

from edgeraft._follower import Follower
from edgeraft._handover import Handover
from edgeraft._witness import Witness
from test_edits import HARMLESS, LARGE, WITH_FEE, EditTest


class TestUnsigned(EditTest):
    def test_what_a_read_has_shown_outlasts_a_kill_and_an_edit(self):
        self.wait_for_others(0)
        with mock.patch.object(Handover, "finish"), self.start() as bank:
            for balance in 105, 110:
                self.deposit_by_curl()
                self.assertEqual(bank.balance, balance)
        self.deposit_by_curl()  # no program sees its outcome
        self.assertEqual(self.start(WITH_FEE).balance, 114)

    def test_a_program_that_only_listens_stores_the_state(self):
        self.start(on_command=lambda command: None)
        number = self.deposit_by_curl()
        deadline = time.monotonic() + 120
        while self.ask("GET")["checkpoint"] < number:
            self.assertLess(time.monotonic(), deadline)

    def test_a_hook_is_called_after_the_hand_over(self):
        self.wait_for_others(0)
        seen = queue.Queue()
        with mock.patch.object(Handover, "finish"), mock.patch.object(Witness, "run", mock.AsyncMock()), self.start(on_command=seen.put):
            self.deposit_by_curl()
            self.assertEqual(seen.get(timeout=120).result, 105)
            self.assertEqual(self.ask("GET")["number"], 3, "a seal follows the command")
        self.assertEqual(self.start(WITH_FEE).balance, 105)

    def test_a_stale_read_hands_over_what_it_shows(self):
        self.start().__exit__()
        self.deposit_by_curl()
        with mock.patch.object(Witness, "run", mock.AsyncMock()), mock.patch.object(Follower, "_keep_replayed_state"):
            self.assertEqual(self.start(stale=True).balance, 105)
            self.await_checkpoint()

    def test_a_reader_records_a_command_whose_sender_has_died(self):
        self.wait_for_others(0)
        setting = "FEE = 0", "import os; FEE = int(os.environ['FEE'])"
        with self.without_hand_over(), mock.patch.dict(os.environ, FEE="0"), self.start(setting, padding=LARGE) as reader:
            code = reader._edgeraft.replica.machine.newest_code("deposit")
            self.ask("POST", "/append", b'{"call":"deposit","args":[5],"id":"gone","code":"%s"}' % code.encode())
            self.assertEqual(reader.balance, 105)
        with mock.patch.dict(os.environ, FEE="1"):
            self.fails("state_differs", self.start, setting, padding=LARGE)

    def test_a_reader_with_another_setting_hands_over_no_state(self):
        setting = "FEE = 0", "import os; FEE = int(os.environ['FEE'])"
        with mock.patch.dict(os.environ, FEE="1"), self.start(setting) as reader:
            code = reader._edgeraft.replica.machine.newest_code("deposit")
            number = self.ask("POST", "/append", b'{"call":"deposit","args":[5],"id":"slow","code":"%s"}' % code.encode())["number"]
            self.assertEqual(reader.balance, 104)
        self.assertLess(self.ask("PUT")["checkpoint"], number)

    def test_a_power_cut_hides_no_edit(self):
        self.wait_for_others(0)
        for padding in 0, LARGE:
            with self.without_hand_over(), self.start(padding=padding) as bank:
                for amount in 0, 5, 5:
                    number = self.deposit_by_curl(amount)
                    balance = bank.balance
            self.assertEqual(number, 5, "one seal serves all three")
            self.assertIn("command 4, deposit,", self.fails("code_changed", self.start, ("return amount - FEE", "return 2 * amount"), padding=padding))
            with self.start(padding=padding) as bank:
                self.assertEqual(bank.balance, balance)
            self.delete()

    def test_a_power_cut_hides_no_change_of_a_setting(self):
        self.wait_for_others(0)
        setting = "FEE = 0", "import os; FEE = int(os.environ['FEE'])"
        by_share = "amount - FEE", "amount * FEE"
        with self.without_hand_over(), mock.patch.dict(os.environ, FEE="1"), self.start(setting, by_share) as bank:
            for amount in 0, 5:
                self.deposit_by_curl(amount)
                self.assertEqual(bank.balance, 100 + amount)
        with mock.patch.dict(os.environ, FEE="2"):
            self.fails("state_differs", self.start, setting, by_share)

    def test_a_large_state_passes_an_edit_that_changes_no_outcome(self):
        self.wait_for_others(0)
        with self.start(padding=LARGE) as bank:
            for balance in 105, 110:
                self.deposit_by_curl()
                self.assertEqual(bank.balance, balance)
        self.assertEqual(self.start(HARMLESS, padding=LARGE).balance, 110)


if __name__ == "__main__":
    unittest.main()
