"""Which lock fences a change of keys, against a real agent."""
import asyncio
import contextlib
import contextvars
import os
import queue
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import edgeraft
from common import ObjectTest
from edgeraft import _fence
from edgeraft._agent import Agent
from edgeraft._http import run


class Bell:
    @edgeraft.command
    def ring(self):
        pass


class TestFences(ObjectTest):
    def setUp(self):
        super().setUp()
        self.aer = edgeraft.connect_async(timeout=120)

    def lock(self, suffix=""):
        return self.er.lock(self.name + suffix, ttl=600)

    def lose(self, lock):
        """Takes a lock away in the cluster. Its next renewal is a minute away, so the program does not know."""
        run(self.er._agent.fetch("POST", f"/v1/locks/{lock.name}/release", {"token": lock.token}))

    def write(self, **options):
        """Returns the code of the error of a put, or "done"."""
        try:
            self.er.put(self.name, "", **options)
        except edgeraft.Error as error:
            return error.code
        return "done"

    def test_each_kind_of_change(self):
        er, aer, key = self.er, self.aer, self.name
        changes = {
            "item": lambda: er.__setitem__(key, 1),
            "del": lambda: er.__delitem__(key),
            "put": lambda: er.put(key, 1),
            "put with a key": lambda: er.put(key, 1, idempotency_key=os.urandom(8).hex()),
            "delete": lambda: er.delete(key),
            "modify": lambda: er.modify(key, lambda old: 1),
            "transaction": lambda: er.transaction(edgeraft.Put(key, 1)),
            "otherwise": lambda: er.transaction(compare={key: 0}, otherwise=[edgeraft.Delete(key)]),
            "another connection": lambda: edgeraft.connect().put(key, 1),
            "async put": lambda: asyncio.run(aer.put(key, 1)),
            "async delete": lambda: asyncio.run(aer.delete(key)),
            "async modify": lambda: asyncio.run(aer.modify(key, lambda old: 1)),
            "async transaction": lambda: asyncio.run(aer.transaction(edgeraft.Put(key, 1))),
            "to_thread": lambda: asyncio.run(asyncio.to_thread(er.put, key, 1)),
        }
        with self.lock() as lock:
            er[key] = "held"
            self.lose(lock)
            for name, change in changes.items():
                with self.subTest(name):
                    self.fails("lock_lost", change)
            self.assertEqual(er[key], "held")
            self.assertEqual(er.modify(key, str.upper, lock=False), "HELD")
        self.assertEqual(self.write(), "done")

    def test_a_change_that_committed_before_the_loss_succeeds_at_its_retry(self):
        attempt, puts = Agent.attempt, []

        async def lose_the_answer(agent, method, *args):
            answer = await attempt(agent, method, *args)
            if method == "PUT":
                puts.append(answer)
                if len(puts) == 1:
                    self.lose(lock)
                    raise edgeraft.Error("outcome_unknown", "")
            return answer

        with self.lock() as lock, mock.patch.object(Agent, "attempt", lose_the_answer):
            self.assertEqual((self.write(), len(puts), self.write()), ("done", 2, "lock_lost"))

    def test_the_innermost_lock_counts(self):
        with self.lock("-outer") as outer:
            self.lose(outer)
            with self.assertRaises(ZeroDivisionError), self.lock():
                self.assertEqual((self.write(), self.write(lock=outer)), ("done", "lock_lost"))
                raise ZeroDivisionError
            self.assertEqual(self.write(), "lock_lost")

    def test_blocks_that_end_out_of_order(self):
        def hold(lock):
            with lock as held:
                yield held

        first, second = hold(self.lock("-first")), hold(self.lock())
        next(first)
        self.lose(next(second))
        first.close()
        self.assertEqual(self.write(), "lock_lost")
        second.close()
        self.assertEqual(self.write(), "done")

    def test_a_block_that_another_thread_leaves(self):
        with contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
            stack.enter_context(self.lock())
            task = contextvars.copy_context()
            pool.submit(stack.close).result()
            self.assertEqual((task.run(self.write), self.write(), task.run(self.write)), ("lock_lost", "done", "lock_lost"))

    def test_other_threads_pass_the_lock(self):
        with ThreadPoolExecutor(1) as pool:
            pool.submit(int).result()  # The thread starts outside of the block, because it may inherit its context.
            with self.lock() as lock:
                self.lose(lock)
                self.assertEqual([pool.submit(self.write, lock=given).result() for given in (None, lock)], ["done", "lock_lost"])

    def test_a_task_that_outlives_its_block(self):
        async def late(go):
            await go.wait()
            async with self.aer.lock(self.name + "-own"):
                inside = self.write()
            return inside, self.write()

        async def main():
            pump, go = self.aer.lock(self.name), asyncio.Event()
            async with pump:
                task = asyncio.ensure_future(late(go))
            async with pump:
                go.set()
                return await task, self.write()

        self.assertEqual(asyncio.run(main()), (("done", "lock_lost"), "done"))

    def test_a_cancelled_block_and_the_tasks_beside_it(self):
        async def hold(lost):
            with contextlib.suppress(asyncio.CancelledError):
                async with self.aer.lock(self.name, ttl=600) as lock:
                    self.lose(lock)
                    lost.set_result(self.write())
                    await asyncio.Event().wait()
            return self.write()

        async def main():
            lost = asyncio.get_running_loop().create_future()
            task = asyncio.ensure_future(hold(lost))
            inside, beside = await lost, self.write()
            task.cancel()
            return inside, beside, await task

        self.assertEqual(asyncio.run(main()), ("lock_lost", "done", "done"))

    def test_a_chain_of_tasks_collects_no_blocks(self):
        def step():
            block = _fence.Block("", "pump", 1)
            successor = contextvars.copy_context()
            block.end()
            return successor

        context = contextvars.Context()
        for _ in range(10):
            context = context.run(step)
        self.assertEqual(len(context[_fence._blocks]), 2)  # These are the inherited block and the task's own.

    def test_a_child_is_fenced_until_it_leaves_the_block(self):
        with self.lock() as lock:
            self.lose(lock)
            child = self.fork()
            if child == 0:
                try:
                    inside = self.write()
                    lock.__exit__()
                    os._exit(0 if (inside, self.write()) == ("lock_lost", "done") else 1)
                finally:
                    os._exit(2)
            self.assertEqual(os.waitpid(child, 0)[1], 0)

    def test_another_socket_is_refused(self):
        with tempfile.TemporaryDirectory() as folder, self.lock() as lock:
            os.symlink(self.er._agent.path, f"{folder}/s")
            other = edgeraft.connect(f"{folder}/s", 120)
            self.assertRaisesRegex(ValueError, "lock=False", other.put, self.name, 1)
            other.put(self.name, 1, lock=lock)
            other.put(self.name, 1, lock=False)

    def test_an_ephemeral_key_goes_with_the_block(self):
        with self.lock():
            self.er.put(self.name, 1, ephemeral=True)
            self.assertRaises(ValueError, self.write, lock=False, ephemeral=True)
            self.assertRaises(ValueError, self.write, lock=True)
        self.assertNotIn(self.name, self.er)

    def test_a_presence_is_not_fenced(self):
        with self.lock() as lock:
            self.lose(lock)
            with self.er.present(self.name, "here"):
                self.assertEqual(self.er[self.name], "here")

    def test_a_hook_in_a_thread_is_not_fenced(self):
        outcomes = queue.Queue()
        with self.lock():
            bell = self.replicate(Bell(), on_command=lambda _: outcomes.put(self.write()))
        bell.ring()
        self.assertEqual(outcomes.get(timeout=120), "done")

    def test_a_hook_in_a_task_is_not_fenced(self):
        async def main():
            outcomes = asyncio.Queue()
            async with self.aer.lock(self.name):
                bell = await self.aer.replicate(self.name, Bell(), on_command=lambda _: outcomes.put(self.write()))
            with bell:
                await bell.ring()
                return await outcomes.get()

        self.assertEqual(asyncio.run(main()), "done")


if __name__ == "__main__":
    unittest.main()
