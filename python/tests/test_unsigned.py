"""Commands without a fingerprint, as curl and the module of 96b4109 send them."""
import os
import time
import unittest
from unittest import mock

from edgeraft._handover import Handover
from test_edits import HARMLESS, LARGE, WITH_FEE, EditTest


class TestUnsigned(EditTest):
    def deposit_by_curl(self, amount=5):
        return self.ask("POST", "/append", b'{"call":"deposit","args":[%d]}' % amount)["number"]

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
