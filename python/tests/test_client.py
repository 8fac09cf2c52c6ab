"""Uses every call against a real agent, which integration/python_test.go kills and starts again meanwhile."""
import asyncio
import sys
import threading
import unittest
from contextlib import closing

import edgeraft
from edgeraft._calls import AsyncEdgeraft, AsyncLock
from edgeraft._http import Blocking, run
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

    def test_nothing_makes_up_for_commands(self):
        p = Position(4)
        p.interrupted(edgeraft.Error("compacted", "", resume_from=5))
        with self.assertRaises(edgeraft.Error):
            p.interrupted(edgeraft.Error("compacted", "", resume_from=6))

    def test_another_cluster_has_another_log(self):
        p = Position(None)
        self.assertTrue(p.enter("one"))
        self.items(p, event(3, "present", "a"), event(6, "current"))
        self.assertFalse(p.enter("two"))
        self.assertEqual(self.items(p, event(2, "present", "b"), event(2, "current")), [("present", "b", 2), ("delete", "a", 2)])


class TestLock(unittest.TestCase):
    def test_first_renewal_is_repeated(self):
        asked = []

        class Lock(AsyncLock):
            async def _ask(self, action, deadline, **query):
                asked.append(action)
                if asked == ["acquire", "renew"]:
                    raise edgeraft.Error("no_leader", "")
                return {"token": 7, "ttl_ms": 60000}

        lock = Lock(AsyncEdgeraft(Blocking(), "", 1), "boiler", None, None)
        run(lock.__aenter__())
        run(lock.__aexit__())
        self.assertEqual(asked, ["acquire", "renew", "renew", "release"])

    def test_lost(self):
        moves = {"token": 7, "successor": "attic"}
        for answer in moves, edgeraft.Error("lock_lost", ""), edgeraft.Error("unreachable", ""):
            asked, held = [], threading.Event()

            class Lock(AsyncLock):
                async def _ask(self, action, deadline, **query):
                    asked.append(action)
                    if not held.is_set():
                        return {"token": 7, "ttl_ms": 400}
                    if isinstance(answer, edgeraft.Error):
                        raise answer
                    return answer

            lock = Lock(AsyncEdgeraft(Blocking(), "", 1), "boiler", None, None)
            run(lock.__aenter__())
            held.set()
            self.assertEqual(lock.token, 7)
            self.assertTrue(lock.lost.wait(60))
            run(lock.__aexit__())
            self.assertEqual(asked[:2] + asked[-1:], ["acquire", "renew", "release"])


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

        with closing(er.watch(ME + "n/")) as changes, er.lock(ME[:-1], ttl=5) as lock:
            self.assertEqual(next(changes).kind, "present")
            writer = threading.Thread(target=write, args=(lock.lost,))
            writer.start()
            print("ready", flush=True)  # the agent is killed now
            self.assertTrue(lock.lost.wait(120))
            print("lost", flush=True)  # and comes back
            writer.join()
            self.assertEqual([next(changes).value for _ in numbers], numbers)
        self.assertEqual(er[ME + "count"], str(len(numbers)))
        commands = (c.value[len(ME):] for c in er.commands(start) if c.value.startswith(ME))
        self.assertEqual([next(commands) for _ in numbers], numbers)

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
