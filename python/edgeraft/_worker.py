"""Loops over the jobs of a queue, one at a time or in batches.

A worker has one job or batch at a time, and serves one thread or task at a time. The requests run in the consumer's background
thread, so a blocked event loop keeps its job, and a cancelled task can still give its job back.
"""
from __future__ import annotations

import threading
from functools import partial
from typing import Generic, TypeVar

from ._agent import Agent
from ._attempt import NO_LIMITS, Limits, Wait
from ._consumer import Consumer
from ._duration import Duration, to_seconds
from ._http import run, when_dropped
from ._item import Error
from ._job import AsyncBatch, AsyncJob, Batch, Job
from ._taken import Taken

J = TypeVar("J", bound=Taken)
W = TypeVar("W")


class _Working(Generic[J]):
    """What all workers share. Neither the consumer nor a job refers to this object, so `break` drops it and ends the session."""

    _job_type: type[J]

    def __init__(self, agent: Agent, queue: str, ttl: float | None, limits: Limits = NO_LIMITS, batch_size: int | None = None) -> None:
        self._agent = agent
        self._consumer = Consumer(agent, queue, ttl, limits, batch_size)
        self._asking = threading.Lock()  # A thread or task holds this lock while it waits for a job.
        self._last: J | None = None
        when_dropped(self, self._consumer.close)

    def close(self, *, finish: Duration | None = None) -> None:
        """Ends the loop, also from another thread or a signal handler. A job in hand can still be finished. After `finish`
        seconds, the job's `lost` is set."""
        seconds = to_seconds(finish, "finish")
        if seconds is not None:
            self._consumer.background.post(partial(self._consumer.stop_after, seconds))
        self._consumer.close(self._agent.timeout + (seconds or 0))
        self._last = None

    async def _get(self, timeout: Duration) -> J | None:
        job = await self._next(to_seconds(timeout, "timeout"))
        if job is None and self._consumer.closed:
            raise Error("closed", "this worker has ended")
        return job

    async def _next(self, timeout: float | None) -> J | None:
        if self._consumer.background.is_inherited():
            raise RuntimeError("this worker belongs to the parent process; begin a new loop over the queue")
        if not self._asking.acquire(blocking=False):
            raise RuntimeError("another thread or task waits on this worker; give each one its own loop over the queue")
        try:
            last = self._last
            if self._consumer.closed:
                return None
            if last and last._unfinished.alive:
                self._consumer.is_tried = last._entered  # A missing `with` is not the job's fault.
                raise RuntimeError(f"{last._attempt.name} is unfinished: use it in a `with` block before you ask for the next one. "
                                   "To work on several at once, run several loops over the queue")
            self._last = job = await self._take(timeout)
            return job
        finally:
            self._asking.release()

    async def _take(self, timeout: float | None) -> J | None:
        consumer = self._consumer
        consumer.wait = wait = Wait(timeout)
        try:
            while attempt := await consumer.background.call(self._agent.io, partial(consumer.take, wait)):
                # `begin` is a call of its own, because a busy event loop may have let the job's time pass since the take.
                may_run = await consumer.background.call(self._agent.io, partial(consumer.begin, attempt, wait))
                if consumer.closed:
                    consumer.background.post(consumer.abandon)
                    break
                if may_run and not attempt.lease.is_lost():  # A busy event loop may get here after the lease has run out.
                    consumer.is_tried = True
                    return self._job_type(self._agent, consumer, attempt)
        except (Exception, KeyboardInterrupt, SystemExit):
            wait.abort()
            consumer.background.post(consumer.abandon)
            raise
        except BaseException:  # The task was cancelled, and the program may well ask again.
            wait.abort()
            consumer.background.post(partial(consumer.pause_after_cancellation, wait))
            raise
        return None


class _BlockingWorking(_Working[J]):
    def __iter__(self: W) -> W:  # noqa: PYI019 - Python 3.9 has no Self
        return self

    def __next__(self) -> J:
        job = run(self._next(None))
        if job is None:
            raise StopIteration
        return job

    def get(self, timeout: Duration) -> J | None:
        """Returns the next job or batch, or None if there is none within `timeout` seconds."""
        return run(self._get(timeout))

    def __enter__(self: W) -> W:  # noqa: PYI019 - Python 3.9 has no Self
        return self

    def __exit__(self, *error: object) -> None:
        self.close()


class _AsyncWorking(_Working[J]):
    def __aiter__(self: W) -> W:  # noqa: PYI019 - Python 3.9 has no Self
        return self

    async def __anext__(self) -> J:
        job = await self._next(None)
        if job is None:
            raise StopAsyncIteration
        return job

    async def get(self, timeout: Duration) -> J | None:
        return await self._get(timeout)

    async def aclose(self) -> None:
        self.close()

    async def __aenter__(self: W) -> W:  # noqa: PYI019 - Python 3.9 has no Self
        return self

    async def __aexit__(self, *error: object) -> None:
        self.close()


class Worker(_BlockingWorking[Job]):
    """An iterator that has one job at a time, and goes on after every outage."""

    _job_type = Job


class BatchWorker(_BlockingWorking[Batch]):
    """A `Worker` that has one batch at a time."""

    _job_type = Batch


class AsyncWorker(_AsyncWorking[AsyncJob]):
    """`Worker` for asyncio. It goes on after a wait for a job was cancelled."""

    _job_type = AsyncJob


class AsyncBatchWorker(_AsyncWorking[AsyncBatch]):
    """`BatchWorker` for asyncio."""

    _job_type = AsyncBatch
