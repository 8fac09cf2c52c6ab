"""The baseline: the encoding of the program's object as its commands have made it.

The whole object is compared with the baseline before a command runs, and after each read. So no stray change, which is what code
outside of a command does to the object, is stored or shown. What another thread changes while a command runs cannot be told from
the work of that command, and is stored with it. No I/O happens here, except for the log.
"""
from __future__ import annotations

import logging

from ._item import StateError
from ._machine import Machine

log = logging.getLogger("edgeraft")


class Baseline:
    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.data: bytes | None = None  # `drop` clears the encoding before the state changes, and `renew` sets it.
        self.drops = 0  # Whatever was derived from the object is outdated once this count has changed.
        self._stray: list[str] = []  # A change of these attributes was undone, and `raise_stray` has yet to tell a caller.

    def drop(self) -> None:
        """Forgets the baseline, because a step or a load is about to change the state."""
        self.data = None
        self.drops += 1

    def renew(self) -> bytes:
        """Makes the object's present state the baseline, unless there is one, and returns it. Raises StateError."""
        if self.data is None:
            self.data = self._machine.encode()
        return self.data

    def load(self, data: bytes) -> None:
        """Gives the object a state. The baseline can differ from `data`, because loading may add attributes."""
        self.drop()
        self._machine.put_back(data)
        self.renew()

    def undo_stray_change(self) -> bool:
        """Gives the object its baseline again. Returns whether the object differed from it."""
        data = self.data
        if data is None or self._machine.matches(data):
            return False
        if changed := self._machine.changes(data):
            self._stray = changed
            log.error("code outside of a command has changed %s, and that is undone", ", ".join(changed))
        self.load(data)
        return True

    def raise_stray(self, suspect: str) -> None:
        """Raises state_changed, once, if a stray change was undone."""
        changed = self._stray
        self._stray = []
        if changed:
            raise state_changed(suspect, ", ".join(changed))


def state_changed(suspect: str, what: str) -> StateError:
    return StateError("state_changed", f"{suspect} has changed {what}, and that is undone; give each method that changes the state "
                      '@edgeraft.command, and each cache a name that ends with "_cache"')
