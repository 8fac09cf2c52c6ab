"""Uses every call against a real agent, which integration/programs/python_test.go kills and starts again meanwhile."""
import asyncio
import dataclasses
import enum
import itertools
import pickle
import queue
import sys
import threading
import unittest
from collections import deque
from contextlib import closing
from datetime import date
from decimal import Decimal
from unittest import mock

import edgeraft
from edgeraft._agent import Agent
from edgeraft._item import to_bytes
from edgeraft._position import Position

ME = f"python{sys.version_info.minor}/"  # several versions share the agent


def event(index, kind, key="", value="", **more):
    return {"index": index, "kind": kind, "key": key, "value": value, **more}


class TestPosition(unittest.TestCase):
    def items(self, position, *events):
        return [(item.kind, item.key, item.index) for e in events for item in position.take(e) if item.key]

    def test_present_keys_make_up_for_lost_events(self):
        p = Position(None)
        self.assertEqual(p.query("a"), {"prefix": "a", "current": "true"})
        self.assertEqual(self.items(p, event(3, "present", "a"), event(5, "present", "b"), event(6, "current"), event(7, "put", "c")),
                         [("present", "a", 3), ("present", "b", 5), ("put", "c", 7)])
        p.interrupted(edgeraft.Error("compacted", "", resume_from=20))
        self.assertIn("current", p.query(""))
        self.assertEqual(self.items(p, event(3, "present", "a"), event(9, "present", "c"), event(21, "current")),
                         [("present", "c", 9), ("delete", "b", 21)])
        self.assertEqual(p.query("")["from"], 22)

    def test_an_index_comes_whole_or_not_at_all(self):
        p = Position(4)
        self.assertEqual(self.items(p, event(5, "put", "a", more=True)), [])
        self.assertEqual(p.query("")["from"], 5)
        self.assertEqual(self.items(p, event(5, "put", "a", more=True), event(5, "put", "b")), [("put", "a", 5), ("put", "b", 5)])

    def test_a_reader_keeps_its_position_until_an_index_is_complete(self):
        p = Position("5:1@one")
        self.assertEqual(p.take(event(5, "command", value="b", more=True, position="5:2@one")), [])
        p.interrupted(edgeraft.Error("stopping", "", resume_from=5))
        self.assertEqual((p.query("")["from"], p.no_leader().position), ("5:1@one", "5:1@one"))
        p.take(event(5, "command", value="b", more=True, position="5:2@one"))
        self.assertEqual([item.position for item in p.take(event(5, "command", value="c", position="5@one"))], ["5:2@one", "5@one"])
        self.assertEqual(p.query("")["from"], 6)
        for mistake in "5:1", "newest", "-1", "":
            self.assertRaises(ValueError, Position, mistake)

    def test_nothing_makes_up_for_commands(self):
        for since in 4, "oldest", "5:1@one":
            self.assertRaises(edgeraft.Error, Position(since).interrupted, edgeraft.Error("compacted", "", resume_from=6))

    def test_another_cluster_has_another_log(self):
        p = Position(None)
        self.assertTrue(p.enter("one"))
        self.items(p, event(3, "present", "a"), event(6, "current"))
        self.assertFalse(p.enter("two"))
        self.assertEqual(self.items(p, event(2, "present", "b"), event(2, "current")), [("present", "b", 2), ("delete", "a", 2)])


class TestValues(unittest.TestCase):
    def test_an_error_crosses_processes(self):
        error = pickle.loads(pickle.dumps(edgeraft.NotFound("not_found", "no key", resume_from=3)))
        self.assertEqual((type(error), str(error), error.resume_from), (edgeraft.NotFound, "no key (not_found)", 3))

    def test_a_value_is_stored_or_refused(self):
        on = enum.Enum("Mode", {"ON": "on"}, type=str).ON
        self.assertEqual([to_bytes(v) for v in (on, Decimal("1.5"), date(2026, 1, 2), True, 1.5)], [b"on", b"1.5", b"2026-01-02", b"True", b"1.5"])
        for value in dataclasses.make_dataclass("R", ["t"])(1), deque(), object():
            self.assertRaises(TypeError, to_bytes, value)

    def test_a_batch_that_is_empty_or_mistaken_needs_no_agent(self):
        er = edgeraft.connect(timeout=0)
        jobs = er.queue("queue")
        with mock.patch.object(Agent, "call", side_effect=AssertionError):
            self.assertEqual((er.propose_batch([]), jobs.put_batch([]), jobs.put_batch(iter([]), outbox=True)), (None, range(0), (True, None)))
            for send in er.propose_batch, jobs.put_batch:
                for single in "text", b"bytes", {"bed": 3}, 3, None:
                    self.assertRaisesRegex(TypeError, "list of values", send, single)
                self.assertRaises(TypeError, send, [1, object()])
                self.assertRaisesRegex(edgeraft.Error, "too_large", send, itertools.count())
            for size in 0, 1001, 1.5, None:
                self.assertRaises(ValueError, jobs.batches, size)


class TestAdvice(unittest.TestCase):
    def test_only_a_program_with_a_key_is_told_to_repeat_it(self):
        async def attempt(agent, method, *_):
            if method == "GET":
                return {"edgeraft-applied": "1"}, b""
            raise edgeraft.Error("outcome_unknown", "no quorum; it may have taken effect or may yet: repeat it with the same Idempotency-Key")

        er = edgeraft.connect(timeout=0)
        with mock.patch.object(Agent, "attempt", attempt):
            self.assertRaisesRegex(edgeraft.Error, "same Idempotency-Key", er.put, "key", 1, idempotency_key="mine")
            for change in lambda: er.put("key", 1), lambda: er.queue("queue").put(1, outbox=True):
                self.assertRaisesRegex(edgeraft.Error, r"^no quorum; the change may have taken effect.*connect\(\) \(outcome_unknown\)$", change)


class TestAgent(unittest.TestCase):
    def test_keys(self):
        er = edgeraft.connect()
        er[ME + "number"] = 21.5
        self.assertEqual(er[ME + "number"], "21.5")
        self.assertTrue(ME + "number" in er and ME + "number" in list(er) and ME + "absent" not in er)
        with self.assertRaises(KeyError):
            er[ME + "absent"]
        er.put(ME + "a b/ü%", b"\xff\x00", ttl=60)
        item = er.read(ME + "a b/ü%")
        self.assertEqual((item.data, 0 < item.expires_in <= 60), (b"\xff\x00", True))
        with self.assertRaises(edgeraft.Error) as refused:
            er.put(item.key, "", if_index=item.index - 1)
        self.assertEqual(refused.exception.code, "compare_failed")
        del er[item.key]
        self.assertEqual([found.key for found in er.list(ME + "n")], [ME + "number"])
        for _ in range(2):
            self.assertEqual(er.put(ME + "once", 1, idempotency_key=ME), er.put(ME + "once", 1, idempotency_key=ME))
        with self.assertRaises(edgeraft.Error) as refused:
            er.propose(bytes(1 << 20))
        self.assertEqual(refused.exception.code, "too_large")

    def test_a_batch_of_commands(self):
        er = edgeraft.connect(timeout=120)
        values = [b"same", b"same", b"", b"\xff", *(b"%d" % n for n in range(996))]
        index = er.propose_batch((value for value in values), idempotency_key=ME + "batch")
        self.assertEqual(asyncio.run(edgeraft.connect_async().propose_batch(values, idempotency_key=ME + "batch")), index)
        position = index - 1
        for part in values[:1], values[1:3], values[3:]:
            with er.commands(position) as commands:
                items = [commands.get(120) for _ in part]
            self.assertEqual([(item.index, item.data) for item in items], [(index, value) for value in part])
            position = items[-1].position
        self.assertRegex(position, f"^{index}@")
        self.assertRaisesRegex(edgeraft.Error, "too_large", er.propose_batch, [bytes(40_000)] * 2)

    def test_a_timeout_may_be_endless(self):
        for timeout in (None, float("inf")):
            er = edgeraft.connect(timeout=timeout)
            er[ME + "endless"] = str(timeout)
            self.assertEqual(er[ME + "endless"], str(timeout))
            self.assertEqual(asyncio.run(edgeraft.connect_async(timeout=timeout).get(ME + "endless")), str(timeout))
        with er.watch(ME + "endless") as watch:
            self.assertEqual(watch.get(float("inf")).value, "inf")

    def test_nothing_is_lost_or_repeated_while_the_agent_is_away(self):
        er = edgeraft.connect(timeout=120)
        er[ME + "n/0"] = 0
        start = er.propose("start")
        numbers = []

        def write(lost):
            after = 20  # so many more when the agent is back
            while after:
                after -= lost.is_set()
                numbers.append(str(len(numbers) + 1))
                er[ME + "n/" + numbers[-1]] = numbers[-1]
                er.modify(ME + "count", lambda old: int(old or 0) + 1)
                er.propose(ME + numbers[-1])
                er.propose_batch([ME + numbers[-1]] * 2)

        with closing(er.watch(ME + "n/")) as changes, er.watch(ME + "none", progress=True) as marks, er.lock(ME[:-1], ttl=5) as lock:
            self.assertEqual(next(changes).kind, "present")
            self.assertEqual(next(marks).kind, "current")
            writer = threading.Thread(target=write, args=(lock.lost,))
            writer.start()
            print("ready", flush=True)  # the agent is killed now
            self.assertTrue(lock.lost.wait(120))
            next(mark for mark in marks if mark.kind == "no_leader")
            print("lost", flush=True)  # and comes back
            writer.join()
            self.assertEqual([next(changes).value for _ in numbers], numbers)
        self.assertEqual(er[ME + "count"], str(len(numbers)))
        commands = (c.value[len(ME):] for c in er.commands(start) if c.value.startswith(ME))
        thrice = [number for number in numbers for _ in range(3)]
        self.assertEqual([next(commands) for _ in thrice], thrice)

    def test_a_watch_waits_for_a_limited_time_and_can_be_stopped(self):
        er = edgeraft.connect(timeout=120)
        er[ME + "timed"] = 1
        watch = er.watch(ME + "timed")
        self.assertEqual(watch.get(120).value, "1")
        self.assertIsNone(watch.get(0.01))
        er[ME + "timed"] = 2
        self.assertEqual(next(watch).value, "2")
        seen = queue.Queue()
        reader = threading.Thread(target=lambda: [seen.put(item) for item in watch])
        reader.start()
        er[ME + "timed"] = 3
        self.assertEqual(seen.get(timeout=120).value, "3")
        watch.close()
        reader.join()

        async def use():
            er = edgeraft.connect_async(timeout=120)
            async with er.watch(ME + "timed") as watch:
                await watch.__anext__()
                with self.assertRaises(asyncio.TimeoutError):
                    await asyncio.wait_for(watch.__anext__(), 0.01)
                await er.put(ME + "timed", 4)
                return (await watch.get(120)).value

        self.assertEqual(asyncio.run(use(), debug=True), "4")

    def test_modify_keeps_the_expiry(self):
        er = edgeraft.connect(timeout=120)
        er.put(ME + "brief", 1, ttl=600)
        er.modify(ME + "brief", lambda old: int(old) + 1)
        self.assertTrue(0 < er.read(ME + "brief").expires_in <= 600)

    def test_asyncio(self):
        async def use():
            er = edgeraft.connect_async()
            await er.put(ME + "async", 1)
            async for change in er.watch(ME + "async"):
                if change.kind == "put":
                    break
                await er.put(ME + "async", int(change.value) + 1)
            async with er.lock(ME[:-1] + "-async") as lock:
                with self.assertRaises(edgeraft.Error) as refused:
                    async with er.lock(ME[:-1] + "-async", wait=0):
                        pass
            return change.value, lock.token > 0, lock.lost.is_set(), refused.exception.code

        self.assertEqual(asyncio.run(use(), debug=True), ("2", True, False, "lock_held"))


if __name__ == "__main__":
    unittest.main()
