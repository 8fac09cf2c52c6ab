"""The commands without a fingerprint, which come from curl or from the module of release 0.4. No I/O happens here.

A program that has run one lends it its own fingerprints, by a seal. That holds for all such commands up to the next checkpoint.
"""
from __future__ import annotations

from collections.abc import Iterator

from ._codec import Seal
from ._doubts import Doubt


class Unsigned:
    def __init__(self) -> None:
        self.last = 0  # the number of the newest one, or of a later seal that lends fingerprints
        self._fragile = 0  # that of the newest one that the same code may not repeat
        self._sealed = 0  # the number up to which a committed seal has the outcome
        self._lent_at = 0  # the number of the newest seal that lends the fingerprints of a running program
        self._lent: dict[str, str] = {}
        self._unchecked: dict[str, int] = {}  # the newest call of each method

    def note_call(self, number: int, name: str, *, is_fragile: bool) -> None:
        self.last = max(self.last, number)
        self._unchecked[name] = number
        if is_fragile:
            self._fragile = number

    def note_seal(self, number: int, seal: Seal, *, is_current: bool) -> None:
        if seal.codes:
            self.last = max(self.last, number)
            self._lent = seal.codes
            self._lent_at = max(self._lent_at, number) if is_current else 0
            self._sealed = max(self._sealed, seal.claim[0])

    def needs_seal(self, checkpoint: int) -> bool:
        newest = self._fragile if self._lent_at > checkpoint else self.last
        return newest > max(checkpoint, self._sealed)

    def doubts(self, own: dict[str, str]) -> Iterator[Doubt]:
        """Compares the lent fingerprints with the own ones, once for each call."""
        for name in sorted(self._unchecked.keys() & self._lent.keys(), key=self._unchecked.__getitem__):
            number = self._unchecked.pop(name)
            if own.get(name) != self._lent[name]:
                yield Doubt(number, "code_changed", f"command {number}, {name}, may have run with other code than this program has", (name, self._lent[name]))
