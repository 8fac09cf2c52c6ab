"""Runs reads, which are the methods that are no commands.

A read may change only an attribute that is named as a cache. Reads have their own copy of each cache, which is never stored, and
lasts until the next command. A lookup in a defaultdict is no change. Any other change is undone, and raises state_changed. No I/O
happens here.
"""
from __future__ import annotations

import contextlib
import copy
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, Callable

from ._baseline import Baseline, state_changed
from ._lookups import defaultdicts_in, undoing_lookups
from ._machine import Machine
from ._meaning import is_cache
from ._results import Result

Look = Callable[[Any], Any]


class Reads:
    def __init__(self, machine: Machine, baseline: Baseline) -> None:
        self._machine = machine
        self._baseline = baseline
        self._drops = -1  # The two fields below hold while the baseline has this count.
        self._caches: dict[str, Any] = {}
        self._defaultdicts: list[defaultdict[Any, Any]] = []

    def run(self, name: str, look: Look) -> Any:
        """Returns what `look` finds in the object. Raises its exception, or StateError if the state has changed."""
        baseline = self._baseline
        result = self._try(look)
        differed = baseline.undo_stray_change()
        baseline.raise_stray(f"{name}, or other code outside of a command,")
        # Other code may have filled a cache or looked up a key, which is no fault. A second run shows whose change it was.
        if differed:
            result = self._try(look)
            if baseline.undo_stray_change():
                baseline.raise_stray(name)
                raise state_changed(name, "the keys of a dict, or their order")
        return result.unwrap()

    def _try(self, look: Look) -> Result:
        machine = self._machine
        if self._drops != self._baseline.drops:
            self._caches = copy.deepcopy(self._caches_of_object())
            is_plain_json = self._baseline.renew().startswith(b"{")
            self._defaultdicts = [] if is_plain_json else defaultdicts_in(machine.state())
            self._drops = self._baseline.drops
        with self._own_caches(), undoing_lookups(machine.codec, self._defaultdicts), machine.running():
            try:
                return Result(look(machine.target))
            except Exception as error:  # noqa: BLE001 - any exception is the read's result
                return Result(None, error)

    @contextlib.contextmanager
    def _own_caches(self) -> Iterator[None]:
        """Swaps the reads' copies of the caches in for the time of one read."""
        attributes = vars(self._machine.target)
        stored = self._caches_of_object()
        attributes.update(self._caches)
        try:
            yield
        finally:
            self._caches = self._caches_of_object()
            for name in self._caches.keys() - stored.keys():
                del attributes[name]
            attributes.update(stored)

    def _caches_of_object(self) -> dict[str, Any]:
        return {name: value for name, value in self._machine.state().items() if is_cache(name)}
