"""Programs that run side by side, and disagree about the outcome of a command."""
import os
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from edgeraft._codec import REQUEST
from edgeraft._http import run
from edgeraft._replica import Replica
from edgeraft._witness import Witness
from test_edits import LARGE, WITH_FEE, EditTest

SETTING = "FEE = 0", "import os; FEE = int(os.environ['FEE'])"


class TestDisputes(EditTest):
    def start_with_fee(self, fee, padding=0):
        with mock.patch.dict(os.environ, FEE=str(fee)):
            return self.start(SETTING, padding=padding)

    def store(self, number, state):
        query = {"lineage": self.ask("GET")["lineage"], "number": number}
        run(self.er._agent.call("PUT", f"/v1/objects/{self.name}/checkpoint", query, state))

    def await_applied(self, bank, number):
        follower = bank._edgeraft.replica._follower
        self.assertTrue(run(follower.signal.until(lambda: bank._edgeraft.replica.machine.number >= number, 120)))
        return follower

    def test_programs_with_different_outcomes_agree_on_one(self):
        for padding in 0, LARGE:
            with self.start(padding=padding) as old, self.start(WITH_FEE, padding=padding) as new:
                self.deposit_by_curl()
                deadline = time.monotonic() + 120
                while old.balance != new.balance:
                    self.assertLess(time.monotonic(), deadline)
                self.assertEqual((old.deposit(0), self.stopped()), (new.balance, []))
            self.delete()

    def test_a_late_checkpoint_of_a_reader_changes_no_result(self):
        self.wait_for_others(0)
        with self.without_hand_over(), self.start(padding=LARGE) as bank:
            number = self.deposit_by_curl()
            self.assertEqual(bank.balance, 105)
            self.assertEqual(bank.deposit(1), 106)
            self.store(number, b'{"balance":104,"jobs":[],"_cache":{},"padding":"%s"}' % (b"x" * LARGE))
            self.assertEqual(bank.balance, 106)
            self.await_checkpoint()
        self.assertEqual(self.start(padding=LARGE).balance, 106)
        self.assertIn("different outcomes", self.unsure())

    def test_an_overruled_state_is_not_stored_at_a_later_number(self):
        no_cache = "self._cache = {}", "pass"
        with self.without_hand_over(), mock.patch.object(Witness, "run", mock.AsyncMock()), self.start(no_cache, padding=LARGE) as bank:
            number = self.deposit_by_curl()
            self.await_applied(bank, self.ask("POST", "/append", b"no call")["number"])
            with bank._edgeraft.replica._follower.signal.guard:
                bank._edgeraft.replica._follower.audit.samples._kept.clear()  # as after a burst
            self.store(number, b'{"balance":104,"jobs":[],"padding":"%s"}' % (b"x" * LARGE))
            self.assertEqual((bank.balance, self.ask("GET")["checkpoint"]), (104, number))

    def test_a_new_attribute_hides_no_dispute_and_makes_none(self):
        state = b'{"balance":%d,"jobs":[],"_cache":{},"padding":"","limit":60}'
        for has_fingerprint, balance in (True, 105), (False, 104):
            with self.without_hand_over(), self.start() as old:
                code = old._edgeraft.replica.machine.newest_code("deposit") if has_fingerprint else ""
                command = b'{"call":"deposit","args":[5],"code":"%s"}' % code.encode()
                number = self.ask("POST", "/append", command)["number"]
                with self.await_applied(old, number).signal.guard:  # it learns of the first checkpoint when there is a second one
                    self.store(number, state % balance)
                    self.store(self.ask("POST", "/append", command)["number"], state % (balance + 5))
                self.assertEqual(old.balance, balance + 5)
                self.assertEqual("different outcomes" in self.unsure(), not has_fingerprint)
            self.delete()

    def test_a_call_waits_for_the_seal_of_an_earlier_one(self):
        seal = Replica._seal_if_fragile
        may_seal = threading.Event()

        async def seal_late(replica, *args):
            if replica is first._edgeraft.replica:
                may_seal.wait(120)
            await seal(replica, *args)

        for padding in 0, LARGE:
            may_seal.clear()
            with self.start_with_fee(0, padding) as first, self.start_with_fee(1, padding) as second, ThreadPoolExecutor() as pool, \
                    mock.patch.object(Replica, "_seal_if_fragile", seal_late), mock.patch("edgeraft._witness.SENDER_SECONDS", 120):
                number = self.ask("GET")["number"]
                earlier = pool.submit(first.deposit, 5)
                self.await_applied(second, number + 1)
                later = pool.submit(self.fails, "result_lost", second.deposit, 5)
                self.await_applied(first, number + 2)
                may_seal.set()
                self.assertEqual(earlier.result(), 105)
                later.result()
                self.assertEqual((first.balance, second.balance, self.stopped()), (110, 110, []))
            self.delete()

    def test_a_reader_stores_no_state_before_the_sender_has_sealed_it(self):
        with self.without_hand_over(), mock.patch("edgeraft._witness.SENDER_SECONDS", 120), self.start_with_fee(1) as reader:
            code = reader._edgeraft.replica.machine.newest_code("deposit")
            number = self.ask("POST", "/append", b'{"call":"deposit","args":[5],"id":"slow","code":"%s"}' % code.encode())["number"]
            follower = self.await_applied(reader, self.ask("POST", "/append", REQUEST)["number"])
            run(follower.signal.until(follower.checkpoints.are_sent, 120))
            self.assertLess(self.ask("GET")["checkpoint"], number)

    def test_the_agent_stores_a_checkpoint_whose_sender_has_died(self):
        self.start().__exit__()
        number = self.deposit_by_curl()
        state = b"x" * 10 * LARGE
        path = f"/v1/objects/{self.name}/checkpoint?lineage={self.ask('GET')['lineage']}&number={number}"
        with socket.socket(socket.AF_UNIX) as dying:
            dying.connect(self.er._agent.path)
            dying.sendall(f"PUT {path} HTTP/1.1\r\nHost: edgeraft\r\nContent-Length: {len(state)}\r\n\r\n".encode() + state)
        self.await_checkpoint()
