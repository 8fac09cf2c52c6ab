"""Undoes stray changes: what code outside of a command does to the program's object.

The baseline is the state as the commands have made it. A state of up to SMALL_BYTES is compared with the baseline whole at every
check. A larger state is compared whole when the caller asks for a thorough check, as before this program's own commands and at a
checkpoint, and otherwise while the time budget lasts. At other times only its outline is compared, which shows attributes that
were replaced, lengthened or shortened. So a read may show a stray change deep in a large state until the next whole check.

What another thread changes while a command runs cannot be told from the work of that command, and is stored with it.
"""
from __future__ import annotations

import contextlib
import logging
import time
from collections.abc import Iterator

from ._item import StateError
from ._lease import clock
from ._machine import Machine
from ._meaning import SMALL_BYTES, Outline

CHECK_SHARE = 50  # Checks of a large state get one part in this many of the time.
SAVED_SECONDS = 10  # The budget of this many seconds may be spent at once, so that a short burst is checked whole.

log = logging.getLogger("edgeraft")


class Baseline:
    """The object as its commands have made it, and the time budget for comparing the object with that."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.data: bytes | None = None  # `encode` sets the encoded state, and `drop` clears it before the state changes.
        self.is_small = True  # The size of the last encoding decides this flag.
        self._stray = ""  # This text describes a change that was undone, until `take_stray` passes it to a caller.
        self._outline: Outline | None = None
        self._next_at = 0.0  # From this time on, the budget allows a whole check again.

    def drop(self) -> None:
        """Forgets the baseline, because a step or a load is about to change the state."""
        self.data = None
        self._outline = None

    def mark(self) -> None:
        """Records the outline. The object must be as its commands have made it."""
        self._outline = Outline(vars(self._machine.target))

    def encode(self) -> bytes:
        """Returns the encoded baseline, and encodes the object if a step or a load has changed it. Raises StateError."""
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
        """Returns whether the time budget allows a whole check now."""
        return self.is_small or clock() >= self._next_at

    def fits_outline(self) -> bool:
        return self._outline is None or self._outline.fits(vars(self._machine.target))

    def undo_stray_change(self, *, thorough: bool = False) -> None:
        """Gives the object its baseline again. With `thorough`, the whole state is compared even if the budget is spent."""
        machine = self._machine
        # Without an encoding, only replaced attributes can be put back.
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
        """Charges the processor time of a block to the budget."""
        began = time.thread_time()
        try:
            yield
        finally:
            now = clock()
            # The outer `min` drops earlier debt, so that checks which had to be made over budget do not postpone the next one
            # ever further.
            self._next_at = min(max(self._next_at, now - SAVED_SECONDS), now) + CHECK_SHARE * (time.thread_time() - began)

    def _note_stray(self, attributes: list[str]) -> None:
        if changed := [name for name in attributes if not self._machine.is_cache(name)]:
            self._stray = f"code outside of a command had changed {', '.join(changed)}, and that is undone"
            log.error("%s", self._stray)
