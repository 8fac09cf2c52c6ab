"""Jobs and their values."""
from __future__ import annotations

import json
import math
import threading
import traceback
from functools import partial
from typing import Any

from . import _json
from ._agent import Agent
from ._attempt import Attempt
from ._background import PARTING_SECONDS
from ._consumer import Consumer
from ._http import run, when_dropped
from ._item import Value, data_of

REASON_CHARACTERS = 1000  # the agent accepts 4 KiB


def encode(value: Value) -> bytes:
    """Text gets quotes only where it would pass for JSON, so that a shell script reads it as it was put."""
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if type(value) is str:
        plain = value.encode(errors="replace")
        if decode(plain) == value:
            return plain
    return _json.encode(value)


def decode(data: bytes) -> Any:
    """Returns the value of JSON, or else text, or else the bytes."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return data
    try:
        return json.loads(text, parse_constant=_refuse)
    except (ValueError, RecursionError):
        return text


def _refuse(constant: str) -> None:
    raise ValueError(f"{constant} is not JSON")


def _seconds(milliseconds: int | None) -> float | None:
    return None if milliseconds is None else milliseconds / 1000


class JobInfo:
    """A job in a queue. `data` has the stored bytes of `value`. Times are in seconds."""

    def __init__(self, job: dict[str, Any]) -> None:
        self.queue: str = job["queue"]
        self.id: int = job["id"]
        self.state: str = job["state"]  # scheduled, waiting, running, paused or failed
        self.attempts: int = job.get("attempts", 0)
        self.device: str = job.get("device", "")
        self.error: str = job.get("error", "")  # of the last attempt that failed
        self.ordered: bool = job.get("ordered", False)
        self.age: float = job.get("age_ms", 0) / 1000  # since its put, or since the time for which it was scheduled
        self.running_for = _seconds(job.get("running_ms"))
        self.due_in = _seconds(job.get("due_in_ms"))  # until a scheduled or paused job may begin
        self.within = _seconds(job.get("within_ms"))  # the age at which it is set aside
        self.data = data_of(job)
        self.value: Any = decode(self.data)

    def __repr__(self) -> str:
        return f"<job {self.id} of {self.queue}, {self.state}: {self.value!r:.80}>"


class TakenJob(JobInfo):
    def __init__(self, agent: Agent, consumer: Consumer, delivery: Attempt) -> None:
        super().__init__(delivery.job)
        self._agent = agent
        self._consumer = consumer
        self._attempt = delivery
        self._entered = False
        self._unfinished = when_dropped(self, partial(consumer.background.post, consumer.abandon))
        self.lost = agent.io.Lost(delivery.lease)
        delivery.start(agent.io.waker(self.lost))

    def _enter(self) -> None:
        if self._entered:
            raise RuntimeError(f"job {self.id} has had its with block; the queue hands it out again if it failed")
        if self._consumer.background.is_inherited():
            raise RuntimeError(f"job {self.id} belongs to the parent process; fork inside its with block")
        self._entered = True
        self._consumer.is_tried = True

    def _overdue(self) -> TimeoutError:
        return TimeoutError(f"job {self.id} was stopped after max_time={self._attempt.limits.max_time}")

    async def _exit(self, error: BaseException | None) -> None:
        background = self._consumer.background
        if background.is_inherited() or not self._unfinished.detach():
            return
        self._attempt.end()
        if self._attempt.is_overdue and self._attempt.lease.was_seen_lost():
            error = error or self._overdue()
        if error is not None:  # a thread of the block may still work, and another worker gets the job
            self._attempt.lease.end()
        finish = partial(self._consumer.finish, self._attempt)
        if error is None and self._attempt.lease.was_seen_lost():  # the block has probably stopped early
            await background.call(self._agent.io, partial(finish, "return", b"", math.inf))
        elif error is None:
            await background.call(self._agent.io, partial(finish, "done", b"", math.inf))
        elif isinstance(error, Exception) or (isinstance(error, SystemExit) and error.code):
            text = "".join(traceback.format_exception_only(type(error), error)).strip()
            reason = text[:REASON_CHARACTERS].encode(errors="replace")
            await background.call(self._agent.io, partial(finish, "fail", reason, self._agent.timeout))
        else:
            await background.call(self._agent.io, partial(finish, "return", b"", self._agent.timeout), PARTING_SECONDS)


class Job(TakenJob):
    """A job for `with`. It is done when the block ends, and fails with an Exception or sys.exit(1). KeyboardInterrupt
    and sys.exit(0) return it to the queue. `lost` is set when the work has to stop, as when the job was dropped or
    another worker may soon get it. A block that has seen that also returns the job, or fails it after `max_time`."""

    lost: threading.Event

    def __enter__(self) -> Job:  # noqa: PYI034 - Python 3.9 has no Self
        self._enter()
        return self

    def __exit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        run(self._exit(error))


class AsyncJob(TakenJob):
    """`Job` for `async with`. A cancellation returns it to the queue. After `max_time` the block is cancelled, and
    raises TimeoutError."""

    async def __aenter__(self) -> AsyncJob:  # noqa: PYI034 - Python 3.9 has no Self
        self._enter()
        self._cutoff = self._agent.io.Cutoff()
        self._attempt.is_cancelled = self._cutoff.is_cancelled
        self._attempt.on_overdue = self._agent.io.deferred(self._cutoff.cancel)
        if self._attempt.is_overdue:
            self._attempt.on_overdue()
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, trace: object) -> None:
        if self._cutoff.leave(error):
            await self._exit(self._overdue())
            raise self._overdue() from error
        await self._exit(error)
