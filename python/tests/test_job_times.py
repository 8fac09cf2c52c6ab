"""The times of jobs and the limits of their attempts, against a real agent."""
import asyncio
from datetime import timedelta
from unittest import mock

import edgeraft
from edgeraft._consumer import Consumer
from own_agent import FOREVER, PATIENCE, OwnAgentTest


class TestJobTimes(OwnAgentTest):
    def test_a_job_for_later(self):
        self.queue.put("x", after=timedelta(hours=1), within=600, ordered=True)
        [job] = self.queue.jobs("scheduled")
        self.assertEqual((job.ordered, job.within, job.running_for), (True, 600, None))
        self.assertAlmostEqual(job.due_in, 3600, delta=PATIENCE)
        [info] = self.er.queues()
        # The tuple must keep its 7 fields, because programs unpack it.
        self.assertEqual((info.scheduled, info.waiting, info.workers, len(info)), (1, 0, 0, 7))
        self.assertIsNone(self.queue.worker().get(0))
        for mistake in {"within": 0}, {"after": -1}:
            with self.subTest(mistake=mistake):
                self.assertRaisesRegex(edgeraft.Error, "bad_request", self.queue.put, "x", **mistake)
        self.check_durations()

    def check_durations(self):
        er = self.er
        calls = [
            ("timeout", lambda time: edgeraft.connect(self.agent.path, time).status()),
            ("ttl", lambda time: er.put("key", 1, ttl=time)),
            ("ttl", lambda time: er.transaction(edgeraft.Put("key", 1, time))),
            ("ttl", lambda time: er.lock("lock", ttl=time)),
            ("wait", lambda time: er.lock("lock", wait=time)),
            ("ttl", lambda time: er.present("key", 1, ttl=time)),
            ("ttl", lambda time: er.queue("other", ttl=time)),
            ("max_time", lambda time: er.queue("other", max_time=time)),
            ("kill_after", lambda time: er.queue("other", max_time=1, kill_after=time)),
            ("after", lambda time: self.queue.put("x", after=time)),
            ("within", lambda time: self.queue.put("x", within=time)),
            ("timeout", lambda time: er.watch("key").get(time)),
            ("finish", lambda time: self.queue.worker().close(finish=time)),
        ]
        for place, (name, call) in enumerate(calls):
            with self.subTest(place=place, parameter=name):
                call(timedelta(seconds=FOREVER))
                self.assertRaisesRegex(TypeError, f"^{name} is a number of seconds or a timedelta, not '5s'", call, "5s")
        self.assertAlmostEqual(er.read("key").expires_in, FOREVER, delta=PATIENCE)
        with self.queue.worker().get(timedelta(seconds=PATIENCE)) as job:
            self.assertEqual((job.within, job.lost.wait(timedelta())), (FOREVER, False))

    def test_an_outbox_put_with_a_quorum_is_committed(self):
        self.queue.put("first")
        queued = asyncio.run(self.aer.queue(self.name).put("second", outbox=True))
        self.assertEqual(queued, edgeraft.Queued(committed=True, id=list(self.queue.jobs())[1].id))

    def test_a_job_that_is_dropped_on_its_way_does_not_run(self):
        dropped = self.queue.put("dropped")
        self.queue.put("next")
        begin = Consumer.begin

        def drop_first(consumer, attempt, wait):
            if attempt.job["id"] == dropped:
                self.queue.drop(dropped)
            return begin(consumer, attempt, wait)

        with mock.patch.object(Consumer, "begin", drop_first), self.queue.worker().get(PATIENCE) as job:
            self.assertEqual(job.value, "next")

    def test_max_time(self):
        self.assertRaises(ValueError, self.er.queue, "x", max_time=0)
        self.assertRaises(ValueError, self.er.queue, "x", kill_after=1)
        self.queue.put("x", attempts=1)
        with self.er.queue(self.name, ttl=FOREVER, max_time=0.01).worker().get(PATIENCE) as job:
            self.assertTrue(job.lost.wait(PATIENCE))
            self.assertEqual(self.states(), ["running"])
        self.assertIn("max_time=0.01", next(self.queue.jobs("failed")).error)

    def test_asyncio_stops_a_job(self):
        async def main():
            with self.assertRaises(TimeoutError):
                async with await self.aer.queue(self.name, max_time=0.01).worker().get(PATIENCE):
                    await asyncio.sleep(PATIENCE)
            async with await self.aer.queue(self.name, ttl=FOREVER).worker().get(PATIENCE) as job:
                self.queue.drop(job.id)
                self.assertTrue(await job.lost.wait(PATIENCE))

        self.queue.put("hangs", attempts=1)
        self.queue.put("dropped")
        asyncio.run(main())
        self.assertEqual(self.states(), ["failed"])

    @mock.patch("threading.excepthook")
    def test_close_with_a_time_to_finish(self, crash_of_a_thread):
        for value in "in time", "too slow":
            self.queue.put(value, attempts=1)
        for job in (worker := self.queue.worker()):
            with job:
                worker.close(finish=FOREVER)
                self.assertFalse(job.lost.is_set())
        for job in (worker := self.queue.worker()):
            with job:
                worker.close(finish=float("inf"))
                worker.close(finish=0.01)
                self.assertTrue(job.lost.wait(PATIENCE))
        self.assertEqual([(job.value, job.state) for job in self.queue.jobs()], [("too slow", "waiting")])
        crash_of_a_thread.assert_not_called()
