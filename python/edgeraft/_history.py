"""A state that the commands explain, and the commands since. No I/O happens here."""
from __future__ import annotations

import contextlib

from ._codec import parse_call
from ._item import StateError
from ._machine import Lacking, Machine
from ._meaning import SMALL_BYTES


class History:
    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.base: bytes | None = None
        self._base_at = 0
        self._since: list[tuple[int, bytes, int]] = []  # with their numbers and times; the agent limits them
        self.is_fragile = False  # one of them may do something else when it runs again

    def rebase(self, state: bytes | None) -> None:
        """Takes the present state as the base."""
        self.base = state
        self._base_at = self._machine.number
        self._since = []
        self.is_fragile = False

    def add(self, number: int, command: bytes, time_ms: int, *, is_fragile: bool) -> None:
        self.is_fragile = self.is_fragile or is_fragile
        if self.base is not None:
            self._since.append((number, command, time_ms))

    def small(self) -> bytes | None:
        """Returns the present state if it is small."""
        return self.base if self.base and not self._since and len(self.base) <= SMALL_BYTES else None

    def rebuild(self, up_to: int | None = None) -> bytes | None:
        """Returns the state that the commands lead to on a second object, or None if that is not known."""
        last = self._machine.number if up_to is None else up_to
        if self.base is None or last < self._base_at:
            return None
        twin = self._machine.copy(self.base)
        for number, data, time_ms in self._since:
            if number > last:
                break
            call = parse_call(data)
            assert call
            with contextlib.suppress(Lacking):
                self._machine.run(twin, call, time_ms)
        try:
            return self._machine.encode(twin)
        except StateError:
            return None
