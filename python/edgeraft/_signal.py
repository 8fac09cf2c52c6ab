"""A condition variable for threads or tasks, which an error can end."""
from __future__ import annotations

import _thread
import threading
from concurrent.futures import Future
from typing import Any, Callable, TypeVar

from ._http import Blocking
from ._item import Error

T = TypeVar("T")


class Signal:
    def __init__(self, io: Any) -> None:
        self._io = io
        self.guard = io.Lock()
        self.ended: Error | None = None
        self._over = io.Event()
        self._moved = io.Event()  # set and replaced after each step
        self._watchers: dict[Any, Callable[[], bool]] = {}  # the events of `when`, with their conditions

    async def until(self, done: Callable[[], bool], patience: float | None) -> bool:
        """Tests a condition under the guard after each step. Returns False after `patience` seconds without one."""
        while True:
            with self.guard:
                if self.ended:
                    raise Error(self.ended.code, self.ended.message)
                if done():
                    return True
                moved = self._moved
            if not await self._io.until(moved, patience):
                return False

    async def when(self, is_due: Callable[[], bool], seconds: float | None) -> bool:
        """Is `until` for a condition that is rarely true and changes nothing. The waker tests it, so this task sleeps on."""
        event = self._io.Event()
        with self.guard:
            self._watchers[event] = is_due
            if self.ended or is_due():
                event.set()
        try:
            await self._io.until(event, seconds)
        finally:
            with self.guard:
                del self._watchers[event]
        return await self.until(lambda: True, None) and bool(event.is_set())

    def unsignalled(self, function: Callable[[], T]) -> T | None:
        """Calls a function under the guard, and outside of a blocking program's main thread. A signal handler may raise an
        exception anywhere in that thread, and a command would take it for its own. Returns None if no thread can start."""
        outcome: Future[T] = Future()

        def call() -> None:
            try:
                with self.guard:
                    outcome.set_result(function())
            except BaseException as error:  # noqa: BLE001 - the caller gets it
                outcome.set_exception(error)

        if isinstance(self._io, Blocking) and threading.current_thread() is threading.main_thread():
            try:
                _thread.start_new_thread(call, ())
            except RuntimeError:  # the program is ending
                return None
        else:
            call()
        return outcome.result()

    async def sleep(self, seconds: float) -> None:
        """Sleeps through all steps, but not through the end."""
        await self._io.until(self._over, seconds)
        await self.until(lambda: True, None)

    def end(self, error: Error) -> None:
        with self.guard:
            self.ended = self.ended or error
        self._over.set()
        self.wake()

    def wake(self) -> None:
        with self.guard:
            self._moved.set()
            self._moved = self._io.Event()
            for event, is_due in self._watchers.items():
                if not event.is_set() and (self.ended or is_due()):
                    event.set()
