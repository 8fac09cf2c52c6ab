"""A condition variable for threads or tasks, which an error can end."""
from __future__ import annotations

from typing import Any, Callable

from ._item import Error


class Signal:
    def __init__(self, io: Any) -> None:
        self._io = io
        self.guard = io.Lock()
        self.ended: Error | None = None
        self._over = io.Event()
        self._moved = io.Event()  # set and replaced after each step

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
