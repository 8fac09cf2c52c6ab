"""The reasons why a state may differ from what the callers of its commands saw."""
from __future__ import annotations

from collections import deque
from typing import NamedTuple

Code = tuple[str, str]  # the name of a command, and a fingerprint


class Doubt(NamedTuple):
    number: int  # a checkpoint from here on ends it
    code: str  # of the error
    reason: str
    foreign: Code | None = None  # the sender's code, if that is the only reason
    since: int = 0  # the first command that may be the cause, if that is an earlier one

    def spares(self, number: int) -> bool:
        return number < (self.since or self.number)


class Doubts:
    """There is at most one for each command since the checkpoint, and the agent limits those."""

    def __init__(self) -> None:
        self._open: deque[Doubt] = deque()
        self.are_soft = True  # each is only about other code, so an equal state ends it
        self.were_met = False  # since the checkpoint with which the state began
        self.trusted: set[Code] = set()  # other code that has led to the same state

    def first(self) -> Doubt | None:
        return self._open[0] if self._open else None

    def add(self, doubt: Doubt) -> None:
        self.were_met = True
        if not self.are_soft:
            return
        if doubt.foreign:
            self._open.append(doubt)
            return
        self.are_soft = False
        if not self._open:
            self._open.append(doubt)

    def confirm(self, number: int, *, trust: bool) -> None:
        """Takes note that a program without doubts had the same state after a command."""
        if not self.are_soft:
            return
        if trust:
            self.trusted.update(doubt.foreign for doubt in self._open if doubt.foreign and doubt.number <= number)
        self._open = deque(doubt for doubt in self._open if doubt.number > number and doubt.foreign not in self.trusted)

    def clear(self) -> None:
        self._open.clear()
        self.were_met = False
        self.are_soft = True
