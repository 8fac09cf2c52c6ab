"""Input and output for asyncio. Only programs that use asyncio import this module, because that takes a small device 0.3 s."""
from __future__ import annotations

import asyncio
import contextlib
import os
import threading
from collections.abc import Awaitable, Coroutine
from typing import Any, Callable, TypeVar

from ._duration import Duration, to_seconds
from ._fence import outside_blocks
from ._http import READ_BYTES, left
from ._lease import Lease, clock

T = TypeVar("T")
Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]

_abandoned: set[asyncio.Future[Any]] = set()  # The event loop keeps no task alive, so this set holds the tasks of cancelled callers.


class Lost(asyncio.Event):
    """The event `lost` of a lock or job for asyncio. Its `wait` takes a timeout, as for a blocking lock."""

    def __init__(self, lease: Lease) -> None:
        super().__init__()
        self._lease = lease

    def is_set(self) -> bool:
        return self._lease.tell(super().is_set())

    __bool__ = is_set  # Without this, `if job.lost` would always be true.

    async def wait(self, timeout: Duration | None = None) -> bool:  # type: ignore[override]
        deadline = None if timeout is None else clock() + to_seconds(timeout, "timeout")
        while not self.is_set() and (pause := self._lease.next_look(deadline)) is not None:
            with contextlib.suppress(OSError):
                await _in_time(super().wait(), clock() + pause)
        return self.is_set()


class Cutoff:
    """Cancels a block of the present task, as asyncio.timeout does from Python 3.11 on."""

    def __init__(self) -> None:
        self._task = asyncio.current_task()
        self._has_cancelled = False

    def cancel(self) -> None:
        if self._task and not self._has_cancelled:
            self._has_cancelled = self._task.cancel()

    def is_cancelled(self) -> bool:
        """Returns whether the task is being cancelled. Any thread may ask. Before Python 3.11, the answer is always False."""
        return getattr(self._task, "cancelling", lambda: 0)() > 0

    def leave(self, error: BaseException | None) -> bool:
        """Returns whether this cancellation, and no other, has ended the block."""
        uncancel = getattr(self._task, "uncancel", lambda: 0)
        self._task = None
        if not self._has_cancelled:
            return False
        return uncancel() == 0 and isinstance(error, asyncio.CancelledError)


class Asyncio:
    """The methods of `Blocking`, for asyncio."""

    Event = asyncio.Event
    Wakeup = asyncio.Event
    Lost = Lost
    Cutoff = Cutoff
    Slots = asyncio.Semaphore
    Lock = contextlib.nullcontext  # No lock is needed, because no code awaits while it holds one.
    me = staticmethod(asyncio.current_task)
    sleep = staticmethod(asyncio.sleep)

    async def connect(self, path: str, deadline: float | None) -> Connection:
        return await _in_time(asyncio.open_unix_connection(path), deadline)

    async def send(self, connection: Connection, data: bytes, deadline: float | None) -> None:
        try:
            connection[1].write(data)
        except RuntimeError as error:  # uvloop raises this error for a connection that has ended.
            raise ConnectionResetError(str(error)) from error
        await _in_time(connection[1].drain(), deadline)

    async def receive(self, connection: Connection, deadline: float | None) -> bytes:
        return await _in_time(connection[0].read(READ_BYTES), deadline)

    def close(self, connection: Connection) -> None:
        connection[1].close()

    def interrupt(self, connection: Connection) -> None:
        with contextlib.suppress(RuntimeError):  # The event loop may be closed.
            connection[1].close()

    async def until(self, event: asyncio.Event, seconds: float | None) -> bool:
        with contextlib.suppress(OSError):
            await _in_time(event.wait(), None if seconds is None else clock() + seconds)
        return event.is_set()

    def begin(self, call: Callable[[], Coroutine[Any, Any, T]]) -> asyncio.Task[T] | None:
        """Returns a task for the call, or None outside of an event loop."""
        try:
            loop = asyncio.get_running_loop()
        except RuntimeError:
            return None
        return loop.create_task(call())

    async def finish(self, tasks: set[asyncio.Task[Any]]) -> None:
        await asyncio.wait(tasks)

    def start(self, task: Coroutine[Any, Any, None]) -> Callable[[], object]:
        return outside_blocks(lambda: asyncio.ensure_future(task)).cancel

    def place(self) -> tuple[int, int]:
        return os.getpid(), threading.get_ident()

    async def shielded(self, call: Coroutine[Any, Any, T], unclaimed: Callable[[T], object]) -> T:
        def pass_on(task: asyncio.Future[T]) -> None:
            _abandoned.discard(task)
            if not task.cancelled() and task.exception() is None:
                unclaimed(task.result())

        task = asyncio.ensure_future(call)
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError:
            _abandoned.add(task)
            task.add_done_callback(pass_on)
            raise
        return task.result()

    def waker(self, event: asyncio.Event) -> Callable[[], None]:
        return self.deferred(event.set)

    def deferred(self, function: Callable[[], object]) -> Callable[[], None]:
        loop = asyncio.get_running_loop()

        def defer() -> None:
            with contextlib.suppress(RuntimeError):  # The event loop may be closed, and has then ended its tasks.
                loop.call_soon_threadsafe(function)
        return defer


async def _in_time(task: Awaitable[T], deadline: float | None) -> T:
    """Awaits a task, and raises OSError at the deadline.

    Unlike wait_for before Python 3.12, this function loses no cancellation that comes together with the result.
    """
    if deadline is None:
        return await task
    future = asyncio.ensure_future(task)
    try:
        await asyncio.wait([future], timeout=left(deadline))
    finally:
        late = future.cancel()
    if late:
        raise OSError("no answer in time")
    return future.result()
