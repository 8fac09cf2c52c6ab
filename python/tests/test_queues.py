"""Queues, against a real agent that keeps running."""
import asyncio
import atexit
import os
import signal
import threading
import warnings
from unittest import mock

import edgeraft
from edgeraft._attempt import Wait
from own_agent import FOREVER, PATIENCE, SHORT, OwnAgentTest, aside


def fork():
    with warnings.catch_warnings():
        warnings.simplefilter("ignore", DeprecationWarning)  # Python warns of a fork beside threads.
        return os.fork()


def end_program():
    atexit._run_exitfuncs()
    os._exit(0)


class TestQueues(OwnAgentTest):
    def take(self):
        return self.queue.worker().get(PATIENCE)

    def test_values_come_back_in_order(self):
        values = [{"bed": 3}, "3", 3, 2.5, None, True, "true", "", "bed ä", '"', "NaN", "\udcff", [], b"\xff\0", "[" * 5000,
                  "4E12", 4e12, 1e22, [1e-7, -0.0, 0.1 + 0.2], 10**30]
        ids = [self.queue.put(value) for value in values]
        with self.queue.worker() as worker:
            for id, value in zip(ids, values):
                with next(worker) as job:
                    self.assertEqual((job.id, job.value, type(job.value), job.attempts), (id, value, type(value), 1))
                self.assertFalse(job.lost.is_set())
            self.assertIsNone(worker.get(0))
            self.assertIsNone(worker.get(0.01))
        self.assertEqual((self.er.queues(), self.sessions.qsize()), ([], 1))

    def test_a_subscriber_gets_each_command(self):
        self.er.propose("before")
        began = self.queue.subscribe()
        index = self.er.propose_batch(["open", "close"])
        self.assertGreater(index, began)
        with self.queue.worker() as worker:
            with self.assertRaises(OSError), next(worker):
                raise OSError("jammed")
            self.assertEqual(self.queue.retry(), 1)
            with next(worker) as job:
                self.assertEqual((job.value, job.index, job.attempts), ("open", index, 2))
        self.assertEqual([(queue.name, queue.subscribed) for queue in self.er.queues()], [(self.name, True)])

        async def main():
            queue = self.aer.queue(self.name)
            self.assertEqual(await queue.unsubscribe(), 1)
            await queue.subscribe()

        asyncio.run(main())
        self.assertEqual(self.queue.unsubscribe(), 1)
        self.assertRaises(edgeraft.NotFound, self.queue.unsubscribe)
        with self.er.commands(since="oldest") as commands:
            first = next(item for item in commands if item.value == "open")
        with self.er.commands(since=first.position) as commands:
            self.assertEqual(next(commands).value, "close")

    def test_batches(self):
        self.check_batches_come_in_order()
        self.check_jobs_of_a_failed_batch_come_alone()
        self.check_options_hold_for_each_job()
        asyncio.run(self.check_batches_under_asyncio())

    def check_batches_come_in_order(self):
        values = [{"bed": 3}, "3", 3, None, "", "bed ä", b"\xff\0"]
        ids = self.queue.put_batch(iter(values), idempotency_key="once")
        self.assertEqual(self.queue.put_batch(values, idempotency_key="once"), ids)
        done = []
        for batch in (worker := self.queue.batches(4)):
            self.assertRaisesRegex(RuntimeError, "the batch from job .* is unfinished", worker.get, 0)
            with batch:
                done.append([(job.id, job.value) for job in batch])
                if len(batch) < 4:
                    worker.close(finish=FOREVER)
        jobs = list(zip(ids, values))
        self.assertEqual((done, self.states()), ([jobs[:4], jobs[4:]], []))

    def check_jobs_of_a_failed_batch_come_alone(self):
        self.queue.put_batch(["good", "bad"], attempts=2)
        with self.queue.batches(10) as worker:
            with self.assertRaises(ValueError), worker.get(PATIENCE) as batch:
                raise ValueError
            self.assertEqual((len(batch), batch.lost.is_set()), (2, True))
            for value in "good", "bad":
                with worker.get(PATIENCE) as batch:
                    self.assertEqual([job.value for job in batch], [value])
            self.assertIsNone(worker.get(0))

    def check_options_hold_for_each_job(self):
        queued = self.queue.put_batch(["a", "b"], after=3600, within=600, ordered=True, outbox=True)
        jobs = [(job.id, job.state, job.within, job.ordered) for job in self.queue.jobs()]
        self.assertEqual(jobs, [(id, "scheduled", 600, True) for id in (queued.id, queued.id + 1)])

    async def check_batches_under_asyncio(self):
        queue = self.aer.queue("other", ttl=FOREVER, max_time=0.01)
        ids = await queue.put_batch(range(3))
        with self.assertRaises(TimeoutError):
            async with await queue.batches(10).get(PATIENCE) as batch:
                await asyncio.sleep(PATIENCE)
        self.assertEqual([job.id for job in batch], list(ids))
        async for batch in self.aer.queue("other", ttl=FOREVER).batches(10):
            async with batch:
                self.assertEqual([job.value for job in batch], [0])
            break
        self.assertEqual([job.value async for job in queue.jobs()], [1, 2])

    def test_values_of_other_programs(self):
        for value in b"bed 3", b"3", "plain":
            self.queue.put(value)
        self.assertEqual([(job.value, job.data) for job in self.queue.jobs()], [("bed 3", b"bed 3"), (3, b"3"), ("plain", b"plain")])
        self.assertRaises(TypeError, self.queue.put, {1: 2})

    def test_foreign_values_are_decoded_only_without_a_change(self):
        decoded = {'{ "celsius" : 21.50 }\n': {"celsius": 21.5}, "[1e-7, 4E12]": [1e-7, 4e12], "21.5\n": 21.5, '"\\u00e4"': "ä", "9" * 30: 10**30 - 1}
        decoded["[0.10000000000000001]"] = [0.1]
        texts = ["4E12", "1e999", "007", "1.10", "-0", "0.12345678901234567890", "[1e999]", "[1e-999]", "[1e" + "9" * 30 + "]",
                 "[0.12345678901234567890]", '[{"a": 1, "a": 2}]', "[NaN]"]
        self.queue.put_batch(text.encode() for text in [*decoded, *texts])
        self.assertEqual([job.value for job in self.queue.jobs()], [*decoded.values(), *texts])

    def test_jobs_that_a_block_has_not_reached_come_again(self):
        seen = []

        def take_one(batch):
            seen.append(next(iter(batch)).value)
            self.assertEqual(len(list(batch)), len(batch))

        async def main():
            async with await self.aer.queue(self.name, ttl=FOREVER).batches(10).get(PATIENCE) as batch:
                take_one(batch)

        with self.queue.batches(10) as worker, self.assertLogs("edgeraft", "WARNING"):
            self.queue.put_batch([1, 2])
            with worker.get(PATIENCE) as batch:
                take_one(batch)
            self.queue.put_batch([3, 4])
            self.assertEqual(self.states(), ["waiting"] * 4)
            for _ in range(2):
                with worker.get(PATIENCE) as batch:
                    seen.extend(job.value for job in batch)
        with self.assertLogs("edgeraft", "WARNING"):
            asyncio.run(main())
        self.assertEqual((seen, self.states()), ([1, 1, 2, 3], ["waiting"] * 2))

    def test_a_break_at_the_last_job_fails_it(self):
        self.queue.put("skipped", attempts=1)
        with self.queue.batches(10) as worker, self.assertLogs("edgeraft", "WARNING"), worker.get(PATIENCE) as batch:
            for _ in batch:
                break
        self.assertEqual(self.states(), ["failed"])

    def test_failure_retry_and_drop(self):
        id = self.queue.put("x", attempts=1)
        with self.assertRaises(ValueError), self.take():
            raise ValueError("dry \udcff" + "🌱" * 5000)
        [failed] = self.queue.jobs("failed")
        self.assertIn("ValueError: dry", failed.error)
        # The counts are those of the waiting, running, paused and failed jobs.
        self.assertEqual(self.er.queues()[0][:5], (self.name, 0, 0, 0, 1))
        self.assertEqual((self.queue.retry(), self.states()), (1, ["waiting"]))
        self.assertRaises(TypeError, self.queue.drop)
        self.assertEqual(self.queue.drop(id), 1)
        self.assertRaises(edgeraft.NotFound, self.queue.retry, id)

    def test_jobs_come_from_all_pages(self):
        ids = [self.queue.put("x" * 60_000) for _ in range(25)]
        self.assertEqual([job.id for job in self.queue.jobs()], ids)
        self.assertEqual(self.queue.drop(state="waiting"), 25)

    def test_mistakes_are_not_retried(self):
        for queue in self.er.queue("no such name"), self.er.queue("x", ttl=0.001):
            with self.subTest(queue=queue.name):
                self.assertRaisesRegex(edgeraft.Error, "bad_request", queue.worker().get, PATIENCE)

    def test_interruptions_are_no_failures(self):
        self.queue.put("x", attempts=1)
        for interruption in KeyboardInterrupt, SystemExit:
            with self.subTest(interruption=interruption), self.assertRaises(interruption), self.take():
                raise interruption
        with self.take():
            pass

    def test_exit_with_an_error_is_a_failure(self):
        self.queue.put("x", attempts=1)
        with self.assertRaises(SystemExit), self.take():
            raise SystemExit("no such bed")
        self.assertEqual([job.error for job in self.queue.jobs("failed")], ["SystemExit: no such bed"])

    def test_next_job_before_the_last_is_finished(self):
        self.queue.put("x", attempts=1)
        self.assertRaisesRegex(RuntimeError, "unfinished", list, self.queue)
        with self.queue.worker() as worker:
            job = worker.get(PATIENCE)
            self.assertRaisesRegex(RuntimeError, "unfinished", next, worker)
            with job:
                pass
            self.assertRaises(RuntimeError, job.__enter__)
        self.assertEqual(self.states(), [])

    def test_break_ends_the_session(self):
        self.queue.put("x")
        for job in self.queue:
            with job:
                await_end = self.mark(self.session())
            break
        await_end()

    def test_a_job_outlives_its_iterator(self):
        self.queue.put("x")
        job = next(iter(self.queue))
        await_end = self.mark(self.session())
        with job:
            self.assertEqual((self.states(), job.lost.is_set()), (["running"], False))
        await_end()
        self.assertEqual(self.states(), [])

    def test_a_dropped_job_has_failed(self):
        self.queue.put("x", attempts=1)
        job = self.take()
        await_end = self.mark(self.session())
        del job
        await_end()
        self.assertEqual(self.states(), ["failed"])

    def test_close_from_another_thread(self):
        worker = self.queue.worker()
        jobs = aside(list, worker)
        await_end = self.mark(self.session())
        self.assertRaisesRegex(RuntimeError, "another thread", worker.get, 0)
        worker.close()
        self.assertEqual(jobs.result(PATIENCE), [])
        await_end()
        self.assertRaisesRegex(edgeraft.Error, "closed", worker.get, 0)

    def test_close_while_a_job_is_on_its_way(self):
        async def lose_first_answer(wait, connection, deadline):
            connection.recv(1)
            patch.stop()
            worker.close()
            return b""

        self.queue.put("x", attempts=1)
        worker = self.queue.worker()
        patch = mock.patch.object(Wait, "receive", lose_first_answer)
        patch.start()
        self.addCleanup(patch.stop)
        self.assertEqual((list(worker), self.states()), ([], ["waiting"]))

    def test_ctrl_c_while_waiting(self):
        def interrupt():
            await_end = self.mark(self.session())
            signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)
            await_end()

        self.addCleanup(signal.signal, signal.SIGINT, signal.signal(signal.SIGINT, signal.default_int_handler))
        ended = aside(interrupt)
        with self.queue.worker() as worker:
            self.assertRaises(KeyboardInterrupt, worker.get, PATIENCE)
            ended.result(PATIENCE)

    def test_threads_work_in_parallel(self):
        together = threading.Barrier(3, timeout=PATIENCE)

        def work():
            with self.take() as job:
                together.wait()
            return job.id

        workers = [aside(work) for _ in range(3)]
        ids = [self.queue.put(n) for n in range(3)]
        self.assertCountEqual([worker.result(PATIENCE) for worker in workers], ids)

    def test_the_end_of_a_child_releases_only_its_own_session(self):
        self.queue.put("parent's")
        self.queue.put("child's")
        presence = self.er.present("parent", 1, ttl=FOREVER)
        with presence, self.queue.worker() as worker, next(worker) as job:
            child = fork()
            if not child:
                try:
                    for inherited in job, worker, presence:
                        inherited.__exit__(None, None, None)
                    self.unfinished = self.take()
                finally:
                    end_program()
            os.waitpid(child, 0)
            with self.take() as returned:
                # The child has had the first attempt at its job.
                self.assertEqual((returned.value, returned.attempts), ("child's", 2))
            self.assertEqual((self.states(), job.lost.is_set(), self.er["parent"]), (["running"], False, "1"))

    def test_asyncio_cancellation(self):
        async def main():
            queue = self.aer.queue(self.name, ttl=FOREVER)
            inside = asyncio.Event()

            async def work(worker):
                async for job in worker:
                    async with job:
                        inside.set()
                        await job.lost.wait()

            async with queue.worker() as worker:
                waiting = asyncio.create_task(work(worker))
                await asyncio.to_thread(self.session)
                waiting.cancel()
                await asyncio.wait([waiting])
                working = asyncio.create_task(work(worker))
                await queue.put("x", attempts=1)
                await asyncio.wait_for(inside.wait(), PATIENCE)
                self.assertEqual([job.state async for job in queue.jobs()], ["running"])
                working.cancel()
                await asyncio.wait([working])
                async with await worker.get(PATIENCE):
                    pass
            self.assertEqual(await self.aer.queues(), [])

        asyncio.run(main())

    def test_a_thread_that_outlives_its_block_sees_lost(self):
        self.queue.put("x")
        with self.queue.worker() as worker:
            for ending in asyncio.CancelledError, TimeoutError:
                with self.subTest(ending=ending):
                    job = worker.get(PATIENCE)
                    with self.assertRaises(ending), job:
                        raise ending
                    self.assertTrue(job.lost.is_set())
            with worker.get(PATIENCE) as job:
                pass
            self.assertFalse(job.lost.is_set())

    def test_cancelled_waits_write_nothing_and_cost_no_attempt(self):
        async def main():
            async with self.aer.queue(self.name, ttl=FOREVER).worker() as worker:
                while not self.er.queues(idle=True):  # The first wait enlists the worker.
                    await worker.get(0.01)
                before = self.er.put("mark", 1)
                for _ in range(5):
                    with self.assertRaises(asyncio.TimeoutError):
                        await asyncio.wait_for(worker.__anext__(), 0.01)
                # The index has grown only by this put, so the cancelled waits have written nothing.
                self.assertEqual(self.er.put("mark", 2), before + 1)

                self.queue.put("x")
                waiting = asyncio.ensure_future(worker.__anext__())
                await asyncio.sleep(0)
                while self.states() != ["running"]:  # This blocks the loop, so the task cannot get the job.
                    pass
                waiting.cancel()
                await asyncio.wait([waiting])
                async with await worker.get(PATIENCE) as job:
                    self.assertEqual(job.attempts, 1)

        asyncio.run(main())

    def test_a_blocked_event_loop_keeps_job_and_presence(self):
        async def main():
            async for job in self.aer.queue(self.name, ttl=SHORT):
                async with job, self.aer.present("here", 1, ttl=SHORT):
                    before = self.er.read("here")
                    self.outlast_a_session()
                    self.assertEqual((self.states(), self.er.read("here")), (["running"], before))
                break

        self.queue.put("x")
        asyncio.run(main())
        self.assertEqual(self.states(), [])
