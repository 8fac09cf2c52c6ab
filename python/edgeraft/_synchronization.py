"""A condition variable for threads or tasks, which an error can end.

Predicates run under the guard. Code that changes what a predicate reads calls `wake` afterwards. After `end`, every wait raises
the first error that was passed to `end`.
"""
from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import Any, Callable

from . import _interrupts
from ._item import Error


class Condition:
    def __init__(self, io: Any) -> None:
        self._io = io
        self.guard = io.Lock()
        self.ended: Error | None = None
        self._waiting: dict[Any, Callable[[], bool]] = {}  # Each waiter has a wakeup here, with the predicate that `wake` tests.

    async def until(self, done: Callable[[], bool], patience: float | None) -> bool:
        """Tests a predicate after each `wake`, until it is true. Returns False after `patience` seconds without a `wake`."""
        while True:
            with self.guard:
                self._raise_end()
                if done():
                    return True
                wakeup = self._enlist(lambda: True)
            if not await self._wait(wakeup, patience):
                return False

    async def when(self, is_due: Callable[[], bool], seconds: float | None) -> bool:
        """Waits for a predicate that is rarely true and changes nothing. `wake` tests it, so that this task can sleep on."""
        with self.guard:
            self._raise_end()
            if is_due():
                return True
            wakeup = self._enlist(is_due)
        return await self._wait(wakeup, seconds)

    async def sleep(self, seconds: float) -> None:
        """Sleeps through each `wake`, but not through `end`."""
        await self.when(lambda: False, seconds)

    def end(self, error: Error) -> None:
        with self.guard:
            self.ended = self.ended or error
        self.wake()

    def wake(self) -> None:
        with self.guard:
            for wakeup, is_due in list(self._waiting.items()):
                if self.ended or is_due():
                    wakeup.set()
                    del self._waiting[wakeup]

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Holds the guard and defers signal handlers, for code that may run commands."""
        with _interrupts.deferred(), self.guard:
            yield

    def _enlist(self, is_due: Callable[[], bool]) -> Any:
        wakeup = self._io.Wakeup()
        self._waiting[wakeup] = is_due
        return wakeup

    async def _wait(self, wakeup: Any, seconds: float | None) -> bool:
        try:
            is_woken: bool = await self._io.until(wakeup, seconds)
        finally:
            with self.guard:
                self._waiting.pop(wakeup, None)
        self._raise_end()
        return is_woken

    def _raise_end(self) -> None:
        if self.ended:
            raise Error(self.ended.code, self.ended.message)
