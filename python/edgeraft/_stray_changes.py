"""Remembers what the commands have made of the object, so that a change by any other code can be undone."""
from __future__ import annotations

import contextlib
import logging
import time
from collections.abc import Iterator

from ._item import StateError
from ._lease import clock
from ._machine import Machine
from ._meaning import SMALL_BYTES, Outline

CHECK_SHARE = 50  # a large state gets one part in so many of the time for checks
SAVED_SECONDS = 10  # of which the share may be spent at once, so that a short burst is checked whole

log = logging.getLogger("edgeraft")


class Baseline:
    """A small state is checked whole each time. A large one is as time allows, and otherwise by its outline."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.data: bytes | None = None  # the encoded state, if it has been encoded since the last command
        self.is_small = True
        self._stray = ""  # a change that was undone, and of which no caller has heard yet
        self._outline: Outline | None = None
        self._next_at = 0.0  # when there is time for a check again

    def drop(self) -> None:
        """Is called before the state changes."""
        self.data = None
        self._outline = None

    def mark(self) -> None:
        """Takes note that the object is as its commands have made it."""
        self._outline = Outline(vars(self._machine.target))

    def encode(self) -> bytes:
        """Returns `data`. Raises StateError."""
        if self.data is None:
            with self.timed():
                self.data = self._machine.encode(self._machine.target)
            self.is_small = len(self.data) <= SMALL_BYTES
            self.mark()
        return self.data

    def try_encode(self) -> bytes | None:
        with contextlib.suppress(StateError):
            return self.encode()
        return None

    def is_affordable(self) -> bool:
        return self.is_small or clock() >= self._next_at

    def fits_outline(self) -> bool:
        return self._outline is None or self._outline.fits(vars(self._machine.target))

    def undo_stray_change(self, *, thorough: bool = False) -> None:
        machine = self._machine
        if self.data is None:
            if self._outline and not self.fits_outline():
                self._note_stray(self._outline.put_back(vars(machine.target)))
                self.mark()
            return
        if self.fits_outline() and not (thorough or self.is_affordable()):
            return
        with self.timed():
            if not machine.matches(self.data):
                self._note_stray(machine.changes(self.data))
                machine.put_back(self.data)
        self.mark()

    def take_stray(self) -> str:
        stray = self._stray
        self._stray = ""
        return stray

    @contextlib.contextmanager
    def timed(self) -> Iterator[None]:
        """Work that is done without time leaves no more debt than one piece of it."""
        began = time.thread_time()
        try:
            yield
        finally:
            now = clock()
            self._next_at = min(max(self._next_at, now - SAVED_SECONDS), now) + CHECK_SHARE * (time.thread_time() - began)

    def _note_stray(self, attributes: list[str]) -> None:
        if changed := [name for name in attributes if not self._machine.is_cache(name)]:
            self._stray = f"code outside of a command had changed {', '.join(changed)}, and that is undone"
            log.error("%s", self._stray)
