"""Locks among threads, tasks and forks, against a real agent."""
import asyncio
import os
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import edgeraft
from common import AgentTest
from edgeraft._lock import Tenure


class TestLocks(AgentTest):
    def test_first_renewal_is_repeated(self):
        asked = []

        async def ask(tenure, agent, action, deadline, **query):
            asked.append(action)
            if asked == ["acquire", "renew"]:
                raise edgeraft.Error("no_leader", "")
            return {"token": 7, "ttl_ms": 600_000}

        with mock.patch.object(Tenure, "_ask", ask), self.er.lock("boiler"):
            pass
        self.assertEqual(asked, ["acquire", "renew", "renew", "release"])

    def test_the_agent_gives_up_before_the_program(self):
        asked = []

        async def ask(tenure, agent, action, deadline, **query):
            asked.append((query["wait"], query["timeout"], deadline))
            raise edgeraft.Error("removed", "")

        with mock.patch.object(Tenure, "_ask", ask), mock.patch("edgeraft._lock.clock", return_value=100):
            self.fails("removed", edgeraft.connect(timeout=1).lock("boiler", wait=2).__enter__)
        # The agent gets the wait of 2 s plus 90 % of the timeout of 1 s. The program waits for all 3 s, from the time 100.
        self.assertEqual(asked, [("2000ms", "2900ms", 103)])

    def test_lost(self):
        answers = {
            "names a successor": {"token": 7, "successor": "attic"},
            "is refused": edgeraft.Error("lock_lost", ""),
            "fails until the lease runs out": edgeraft.Error("unreachable", ""),
        }
        for name, answer in answers.items():
            with self.subTest(renewal=name):
                asked, held = [], threading.Event()

                async def ask(tenure, agent, action, deadline, answer=answer, asked=asked, held=held, **query):
                    asked.append(action)
                    if not held.is_set():
                        return {"token": 7, "ttl_ms": 1000}
                    if isinstance(answer, edgeraft.Error):
                        raise answer
                    return answer

                with mock.patch.object(Tenure, "_ask", ask), self.er.lock("boiler") as lock:
                    held.set()
                    self.assertTrue(lock.lost.wait(60))
                self.assertEqual((lock.token, asked[0], lock.lost.is_set()), (7, "acquire", True))
                self.assertIn("release", asked)

    def test_threads_take_turns_and_each_has_a_lock_of_its_own(self):
        pump = self.er.lock(self.name, ttl=60)
        inside, locks, faults = [], [], []

        def work():
            for _ in range(3):
                with pump as lock:
                    inside.append(lock)
                    try:
                        self.fails("lock_held", self.er.lock(self.name, wait=0).__enter__)
                        self.assertEqual(inside, [lock])
                    except AssertionError as fault:
                        faults.append(fault)
                    locks.append(inside.pop())

        threads = [threading.Thread(target=work) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        tokens = [lock.token for lock in locks]
        # Three threads take the lock three times each, and each token is above the one before.
        self.assertEqual((faults, len(tokens), tokens), ([], 9, sorted(set(tokens))))
        self.assertFalse(any(lock.lost.is_set() for lock in locks))

    def test_the_second_user_keeps_the_lock_after_the_first_has_left(self):
        pump = self.er.lock(self.name, ttl=5)
        renewed = threading.Semaphore(0)
        ask = Tenure._ask

        async def count(tenure, agent, action, deadline, **query):
            answer = await ask(tenure, agent, action, deadline, **query)
            if action == "renew" and query["token"] != first:
                renewed.release()
            return answer

        def second():
            with pump:
                outcome.extend(renewed.acquire(timeout=60) for _ in range(3))

        outcome, first = [], None
        with pump as lock, mock.patch.object(Tenure, "_ask", count):
            first = lock.token
            thread = threading.Thread(target=second)
            thread.start()
            pump.__exit__()
            thread.join()
        self.assertEqual(outcome, [True] * 3)

    def test_the_wait_includes_the_own_threads(self):
        pump = self.er.lock(self.name, wait=0)
        with pump:
            self.fails("lock_held", pump.__enter__)

    def test_lost_follows_the_clock_while_the_event_loop_is_blocked(self):
        async def block():
            async with edgeraft.connect_async(timeout=120).lock(self.name, ttl=5) as lock:
                self.assertFalse(await lock.lost.wait(0))
                with self.er.lock(self.name):  # This call blocks the loop, and gets the lock after the TTL.
                    return lock.lost.is_set(), await lock.lost.wait()

        self.assertEqual(asyncio.run(block()), (True, True))

    def test_a_cancelled_exit_releases(self):
        async def leave():
            async with edgeraft.connect_async(timeout=120).lock(self.name, ttl=600):
                asyncio.current_task().cancel()

        self.assertRaises(asyncio.CancelledError, asyncio.run, leave())
        with self.er.lock(self.name, wait=120) as lock:
            self.assertGreater(lock.token, 0)

    def test_a_cancelled_entry_releases(self):
        async def enter():
            er = edgeraft.connect_async(timeout=120)
            for steps in range(0, 60, 3):
                lock = er.lock(self.name, ttl=600, wait=120)
                entry = asyncio.ensure_future(lock.__aenter__())
                for _ in range(steps):
                    await asyncio.sleep(0)
                entry.cancel()
                await asyncio.gather(entry, return_exceptions=True)
                await lock.__aexit__()
            async with er.lock(self.name, wait=120) as lock:
                return lock.token

        self.assertGreater(asyncio.run(enter()), 0)

    def test_event_loops_share_a_lock(self):
        pump = edgeraft.connect_async(timeout=120).lock(self.name)

        async def use():
            async with pump as lock:
                return lock.token

        with ThreadPoolExecutor() as pool:
            self.assertEqual(len(set(pool.map(asyncio.run, [use() for _ in range(3)]))), 3)

    def test_a_child_neither_releases_nor_outlasts_the_lock_of_its_parent(self):
        left, told = os.pipe()
        with self.er.lock(self.name, ttl=600) as lock:
            child = self.fork()
            if child == 0:
                try:
                    lock.__exit__()
                    os.write(told, b"lost" if lock.lost.is_set() else b"held")
                    os._exit(0 if lock.lost.wait(120) else 1)
                finally:
                    os._exit(2)
            self.assertEqual(os.read(left, 4), b"held")
            self.fails("lock_held", self.er.lock(self.name, wait=0).__enter__)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
        os.close(left)
        os.close(told)


if __name__ == "__main__":
    unittest.main()
