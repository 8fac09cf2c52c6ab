"""Replicated objects, lists and transactions against a real agent, which integration/programs/python_test.go starts."""
import asyncio
import gc
import json
import os
import queue
import sys
import threading
import unittest
from collections import defaultdict
from contextlib import closing
from unittest import mock

import edgeraft
from common import ObjectTest
from edgeraft._agent import Agent
from edgeraft._asyncio import Asyncio


class Bank:
    def __init__(self):
        self.accounts = {}

    @edgeraft.command
    def deposit(self, name, amount):
        self.accounts[name] = self.accounts.get(name, 0) + amount
        return self.accounts[name]

    @edgeraft.command
    def close(self, name):
        return self.accounts.pop(name)

    @edgeraft.command
    def inflate(self, size):
        self.accounts["note"] = "x" * size

    @edgeraft.command
    def spoil(self):
        self.accounts["note"] = object()

    def balance(self, name):
        return self.accounts.get(name, 0)


class BankWithFee(Bank):
    def __init__(self):
        super().__init__()
        self.fees = 0

    @Bank.deposit.since(2)
    def deposit(self, name, amount):
        self.fees += 1
        self.accounts[name] = self.balance(name) + amount - 1
        return self.accounts[name]

    @edgeraft.upgrade(2)
    def welcome(self):
        self.accounts["bonus"] = self.balance("bonus") + 1


class TestObjects(ObjectTest):
    def test_results_exceptions_and_hook(self):
        seen = queue.Queue()
        bank = self.replicate(Bank())
        with self.killed():
            self.assertEqual(bank.deposit("ann", 5), 5)
            other = self.replicate(Bank(), on_command=seen.put)
        with self.assertRaises(KeyError):
            bank.close("bob")
        self.assertEqual(other.deposit("ann", amount=2), 7)
        bank.accounts["ann"] = 99  # This changes only a copy.
        self.assertEqual(bank.balance("ann"), 7)
        told = [seen.get(timeout=60) for _ in range(3)]
        self.assertEqual([(c.name, c.result, type(c.error), c.replay) for c in told],
                         [("deposit", 5, type(None), True), ("close", None, KeyError, False), ("deposit", 7, type(None), False)])

    def test_threads_get_their_own_results_across_checkpoints(self):
        banks = [self.replicate(Bank()) for _ in range(2)]
        results = defaultdict(list)
        threads = [threading.Thread(target=lambda i=i: results[i].extend(banks[i % 2].deposit(str(i) * 2000, 1) for _ in range(20)))
                   for i in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(list(results.values()), [list(range(1, 21))] * 4)
        self.assertEqual(list(self.replicate(Bank()).accounts.values()), [20] * 4)
        shown = next(o for o in self.er.status()["objects"] if o["name"] == self.name)
        self.assertTrue(shown["checkpoint"] > 1 and "differing" not in shown, shown)

    def test_a_new_version_keeps_the_past(self):
        old = self.replicate(Bank())
        old.deposit("ann", 5)
        # The first deposit stays at 5. Only the second runs under version 2, and pays the fee of 1.
        self.assertEqual(self.replicate(BankWithFee()).deposit("ann", 5), 9)
        fresh = self.replicate(BankWithFee())
        self.assertEqual((fresh.accounts, fresh.fees), ({"ann": 9, "bonus": 1}, 1))
        self.fails("wrong_version", old.deposit, "ann", 1)
        self.fails("wrong_version", edgeraft.wait, old)
        self.fails("wrong_version", self.replicate, Bank())

    def test_bad_input_loses_nothing(self):
        bank = self.replicate(Bank())
        bank.deposit("ann", 5)
        self.assertRaises(TypeError, bank.deposit, "ann", object())
        self.fails("too_large", bank.deposit, "x" * 100_000, 1)
        self.fails("state_not_json", bank.spoil)
        self.fails("too_large", bank.inflate, 5 << 20)
        self.assertEqual((bank.deposit("ann", 1), self.replicate(Bank()).accounts), (6, {"ann": 6}))

    def test_a_checkpoint_without_room_is_repeated(self):
        call, room, stored = Agent.call, threading.Event(), threading.Event()

        async def refuse(calls, method, path, *rest):
            if path.endswith("/checkpoint") and not room.is_set():
                raise edgeraft.Error("log_full", "the log is full")
            answer = await call(calls, method, path, *rest)
            if path.endswith("/checkpoint"):
                stored.set()
            return answer

        with mock.patch.object(Agent, "call", refuse):
            self.replicate(Bank())  # The first version makes a checkpoint due, and no command follows.
            room.set()
            self.assertTrue(stored.wait(120))

    def test_nothing_changes_only_one_copy(self):
        class Notes:
            def __init__(self):
                self.notes = []

            @edgeraft.command
            def add(self, note):
                self.notes.append(note)

            @edgeraft.command
            def leave(self):
                sys.exit(3)

            def unmarked(self):
                self.add("local")

            def __iter__(self):
                return iter(self.notes)

        original = Notes()
        notes = self.replicate(original, on_command=lambda c: c.args and c.args[0].append("hook"))
        notes.add([1])
        self.assertRaises(SystemExit, notes.leave)
        self.assertRaises(RuntimeError, notes.unmarked)
        self.assertRaises(RuntimeError, lambda: original.add("local"))
        self.assertEqual([note for note in notes], [[1]])
        for name, bases, members in [
            ("inherits from dict", (Notes, dict), {}),
            ("has a mutable class attribute", (Notes,), {"shared": []}),
            ("has slots", (Notes,), {"__slots__": ("x",)}),
        ]:
            with self.subTest(name):
                self.assertRaises(TypeError, self.replicate, type("Unstored", bases, members)())

    def test_a_base_class_can_be_called_by_name(self):
        class Branch(Bank):
            @edgeraft.command
            def deposit(self, name, amount):
                return Bank.deposit(self, name, 2 * amount)

        self.assertEqual(self.replicate(Branch()).deposit("ann", 5), 10)

    def test_the_agreed_time_is_the_same_in_a_replay(self):
        class Log:
            def __init__(self):
                self.times = []

            @edgeraft.command
            def stamp(self):
                self.times.append(edgeraft.time_ms())

        seen = queue.Queue()
        with self.killed():
            log = self.replicate(Log(), on_command=seen.put)
            log.stamp()
            self.assertEqual(self.replicate(Log()).times, log.times)
        self.assertTrue(0 < seen.get(timeout=60).time_ms == log.times[0])
        self.assertRaises(RuntimeError, edgeraft.time_ms)

    def test_a_hook_hears_of_a_gap(self):
        heard = []
        self.replicate(Bank()).__exit__()
        with self.replicate(Bank(), on_gap=heard.append) as bank:  # The first checkpoint replaces no command.
            bank.deposit("ann", 5)
        self.await_checkpoint()
        self.replicate(Bank(), on_command=heard.append, on_gap=heard.append)
        self.assertEqual(heard, [self.ask("GET")["number"]])
        with self.assertLogs("edgeraft", "WARNING"):
            self.replicate(Bank(), on_command=heard.append)

    def test_a_dropped_object_closes_unless_somebody_looks_at_it(self):
        before = set(threading.enumerate())
        self.er.replicate(self.name, Bank()).deposit("ann", 5)
        gc.collect()
        for thread in set(threading.enumerate()) - before:
            thread.join(60)
            self.assertFalse(thread.is_alive())
        seen = queue.Queue()
        self.er.replicate(self.name, Bank(), on_command=seen.put)
        gc.collect()
        self.replicate(Bank()).deposit("ann", 1)
        self.assertEqual(seen.get(timeout=60).result, 6)

    def test_a_forked_child_follows_anew(self):
        bank = self.replicate(Bank())
        bank.deposit("ann", 5)
        child = self.fork()
        if child == 0:
            try:
                os._exit(bank.deposit("ann", 2))
            finally:
                os._exit(1)
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 7)
        self.assertEqual(bank.deposit("ann", 1), 8)

    def test_a_child_that_is_forked_during_a_method_has_neither_its_changes_nor_its_locks(self):
        entered, forked = threading.Event(), threading.Event()

        class Locked(Bank):
            def __init__(self):
                super().__init__()
                self.mutex = threading.Lock()
                self.others = threading.Condition()
                self.event = threading.Event()

            def halfway(self):
                with self.mutex:
                    self.accounts["ann"] = 100
                    entered.set()
                    forked.wait(120)
                    del self.accounts["ann"]

        original = Locked()
        bank = self.replicate(original)
        threading.Thread(target=bank.halfway).start()
        entered.wait(120)
        child = self.fork()
        if child == 0:
            try:
                os._exit(bank.deposit("ann", 2) + original.mutex.locked())
            finally:
                os._exit(1)
        forked.set()
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 2)

    def test_the_stand_in_is_as_true_as_the_object_and_a_copy_takes_no_command(self):
        class Todo(Bank):
            @edgeraft.command
            def add(self, name):
                self.accounts[name] = 0
                return self

            def __len__(self):
                return len(self.accounts)

        todo = self.replicate(Todo(), on_command=lambda command: None)
        self.assertFalse(todo)
        self.assertRaises(RuntimeError, lambda: todo.add("ann").add("bob"))
        self.assertEqual((bool(todo), todo.accounts), (True, {"ann": 0}))

    def test_asyncio(self):
        async def use():
            er = edgeraft.connect_async(timeout=120)
            async with er.replicate(self.name, Bank()) as bank:
                results = await asyncio.gather(*(bank.deposit("a" * 2000, 1) for _ in range(20)))
                self.assertEqual(max(await asyncio.gather(*(bank.deposit("b", 1) for _ in range(100)))), 100)
                with self.assertRaises(KeyError):
                    await bank.close("bob")
                commands = er.commands()
                await er.propose(self.name)
                async for command in commands:
                    if command.value == self.name:
                        break
                return sorted(results), await bank.balance("a" * 2000)

        self.assertEqual(asyncio.run(use(), debug=True), (list(range(1, 21)), 20))

    def test_a_cancellation_that_comes_with_the_result_is_not_lost(self):
        async def race():
            event = asyncio.Event()
            waiting = asyncio.ensure_future(Asyncio().until(event, 60))
            for _ in range(3):
                await asyncio.sleep(0)  # This lets the task reach the event.
            event.set()
            await asyncio.sleep(0)
            waiting.cancel()
            await waiting

        self.assertRaises(asyncio.CancelledError, asyncio.run, race())

    def test_commands_begin_at_the_call(self):
        with closing(self.er.commands()) as commands:
            self.er.propose(self.name)
            found = next(c for c in commands if c.value == self.name)
        # A further digit makes the position name another cluster.
        self.fails("unknown_position", next, self.er.commands(found.position + "0"))
        self.fails("unknown_position", next, self.er.commands(found.index + 10**9))
        with closing(self.er.commands(found.position, progress=True)) as commands:
            self.assertGreaterEqual(next(c for c in commands if c.kind == "current").index, found.index)

    def test_values(self):
        for value in {"on": True}, None, [1]:
            with self.subTest(value=value):
                self.er[self.name] = value
                self.assertEqual(json.loads(self.er.get(self.name, stale=True)), value)
        self.er[self.name] = bytearray(b"\1")
        self.assertEqual(self.er.read(self.name).data, b"\1")

    def test_a_long_list_is_of_one_moment(self):
        keys = [f"{self.name}/{i:04}" for i in range(1100)]
        for first in range(0, len(keys), 100):
            self.er.transaction(*(edgeraft.Put(key, 100) for key in keys[first:first + 100]))
        self.assertFalse(self.er.transaction(edgeraft.Delete(keys[0]), compare={keys[0]: 0}))
        done = threading.Event()

        def move():
            amount = 0
            while not done.is_set():
                amount += 1
                self.er.transaction(edgeraft.Put(keys[0], 100 - amount), edgeraft.Put(keys[-1], 100 + amount))

        mover = threading.Thread(target=move)
        mover.start()
        sums = {sum(int(item.value) for item in self.er.list(self.name + "/", stale=i % 2 == 1)) for i in range(6)}
        done.set()
        mover.join()
        # Each move keeps the sum of the 1,100 values of 100.
        self.assertEqual(sums, {110_000})


if __name__ == "__main__":
    unittest.main()
