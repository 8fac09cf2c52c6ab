"""The `with` block of a job or a batch. The way in which the block ends decides what the worker reports:

- A normal end reports done. If the program has seen `lost`, the work has probably stopped early, so the job goes back, or fails
  if it is overdue. If a loop over a batch has stopped early, or there was none, the batch fails.
- An Exception, or SystemExit with an error, reports a failure.
- KeyboardInterrupt, SystemExit without an error, and a cancellation give the job back.

A job that the program drops without a block ends the session, which may count as a failure.
"""
from __future__ import annotations

import math
import threading
import traceback
from functools import partial
from typing import TypeVar

from ._agent import Agent
from ._attempt import Attempt, log
from ._background import EXIT_WAIT_SECONDS
from ._consumer import Consumer
from ._http import run, when_dropped

REASON_CHARACTERS = 1000  # The agent accepts 4 KiB, and a character has at most 4 bytes.
B = TypeVar("B", bound="BlockingTaken")
A = TypeVar("A", bound="AsyncTaken")


class Taken:
    """What a worker has in hand: a job or a batch."""

    def __init__(self, agent: Agent, consumer: Consumer, delivery: Attempt) -> None:
        self._agent = agent
        self._consumer = consumer
        self._attempt = delivery
        self._entered = False
        # This finalizer is alive until the block ends.
        self._unfinished = when_dropped(self, partial(consumer.background.post, consumer.abandon))
        self.lost = agent.io.Lost(delivery.lease)
        delivery.start(agent.io.waker(self.lost))

    def _enter(self) -> None:
        if self._entered:
            raise RuntimeError(f"{self._attempt.name} has had its with block; the queue hands it out again if it failed")
        if self._consumer.background.is_inherited():
            raise RuntimeError(f"{self._attempt.name} belongs to the parent process; fork inside its with block")
        self._entered = True
        self._consumer.is_tried = True

    def _overdue(self) -> TimeoutError:
        return TimeoutError(f"{self._attempt.name} was stopped after max_time={self._attempt.limits.max_time}")

    def _unreached(self) -> str:
        """Returns the reason of a failure if the program may have skipped jobs."""
        return ""

    async def _exit(self, error: BaseException | None) -> None:
        background = self._consumer.background
        # A forked child must not report on its parent's job.
        if background.is_inherited() or not self._unfinished.detach():
            return
        self._attempt.end()
        if self._attempt.is_overdue and self._attempt.lease.was_seen_lost():
            error = error or self._overdue()
        if error is not None:  # A thread of the block may still work while another worker gets the job, so it must see `lost`.
            self._attempt.lease.end()
        finish = partial(self._consumer.finish, self._attempt)
        if error is None and self._attempt.lease.was_seen_lost():  # The block has probably stopped early, and `done` would lose the job.
            await background.call(self._agent.io, partial(finish, "return", b"", math.inf))
        elif error is None and (unreached := self._unreached()):
            log.warning("%s of the queue %r is not done: %s", self._attempt.name, self._attempt.job["queue"], unreached)
            await background.call(self._agent.io, partial(finish, "fail", unreached.encode(), self._agent.timeout))
        elif error is None:
            await background.call(self._agent.io, partial(finish, "done", b"", math.inf))
        elif isinstance(error, Exception) or (isinstance(error, SystemExit) and error.code):
            text = "".join(traceback.format_exception_only(type(error), error)).strip()
            reason = text[:REASON_CHARACTERS].encode(errors="replace")
            await background.call(self._agent.io, partial(finish, "fail", reason, self._agent.timeout))
        else:
            await background.call(self._agent.io, partial(finish, "return", b"", self._agent.timeout), EXIT_WAIT_SECONDS)


class BlockingTaken(Taken):
    lost: threading.Event

    def __enter__(self: B) -> B:  # noqa: PYI019 - Python 3.9 has no Self
        self._enter()
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        run(self._exit(error))


class AsyncTaken(Taken):
    async def __aenter__(self: A) -> A:  # noqa: PYI019 - Python 3.9 has no Self
        self._enter()
        self._cutoff = self._agent.io.Cutoff()
        self._attempt.is_cancelled = self._cutoff.is_cancelled
        self._attempt.on_overdue = self._agent.io.deferred(self._cutoff.cancel)
        # max_time may have passed before the block began.
        if self._attempt.is_overdue:
            self._attempt.on_overdue()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if self._cutoff.leave(error):
            await self._exit(self._overdue())
            raise self._overdue() from error
        await self._exit(error)
