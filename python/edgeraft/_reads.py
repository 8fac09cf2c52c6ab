"""Runs reads, which are the methods that are no commands, so that they leave the state as the commands made it.

No change by a read is stored. A read that has changed something falls into one of three cases:

- It has filled a cache, or looked up a missing key of a defaultdict. A cache has a name that `_meaning.CACHE_NAME` matches, and
  commands only empty it or fill it with the read's own code. Reads have their own copy of each cache, which lasts until the next
  command.
- It has changed something that only looks like a cache: a private attribute that commands do not fill with other code, an
  attribute with a word of `_meaning.CACHE_WORD`, or a memo inside other data. The method may be a command that lacks its
  decorator. So the read succeeds, but with a warning and the finding object_unsure. This needs a method that behaves like a read:
  it computes its result, does more than store its arguments, and when it runs again gives the same result, or one that keeps
  changing, such as the time. A flag or a hit counter beside a named cache causes no finding.
- Any other change is undone, and raises state_changed.

The whole state is checked at the first call of each read, at each call of a read whose source writes to more than caches, and
otherwise while the time budget of `_stray_changes` lasts. No I/O happens here.
"""
from __future__ import annotations

import contextlib
import copy
from collections.abc import Iterator
from typing import Any, Callable

from ._item import StateError
from ._machine import Machine
from ._meaning import (
    are_fillings,
    comparable_form,
    differing,
    has_cache_name,
    has_cache_word,
)
from ._notices import Notices
from ._results import Result
from ._stray_changes import Baseline

Look = Callable[[Any], Any]
REPEATS = 8  # A read whose second result differs runs this many more times, to see whether its result always changes.


class Reads:
    def __init__(self, machine: Machine, baseline: Baseline, notices: Notices) -> None:
        self._machine = machine
        self._baseline = baseline
        self._notices = notices
        self._caches = {name for name in vars(machine.target) if machine.is_cache(name)}  # Reads may reveal further caches.
        self._filled: dict[str, Any] = {}  # These are the reads' own copies of the caches.
        self._cleared: set[str] = set()  # These reads have passed their last check.
        self._filling: set[str] = set()  # These reads keep a memo inside other data, so each of their calls is checked.

    def forget(self) -> None:
        """Drops what reads have cached, because the state changes."""
        self._filled.clear()

    def run(self, name: str, look: Look) -> Any:
        """Returns what `look` finds in the object. Raises its exception, or StateError if it has changed the state."""
        baseline = self._baseline
        # An earlier stray change is undone first, or the read would show it and get the blame for it.
        if baseline.data is None or not baseline.fits_outline():
            baseline.undo_stray_change()
        before = baseline.try_encode() if self._needs_check(name) else None
        first = self._try(look)
        if not baseline.fits_outline():
            before = baseline.data
        if before:
            with baseline.timed():
                self._check(name, look, first, before)
            baseline.mark()
        self._check_cache_writes(name)
        if first.error:
            raise first.error
        return first.value

    def _check_cache_writes(self, name: str) -> None:
        """Warns if the source of a read writes to a cache like a command. No check of the state sees that, because reads use a
        copy."""
        footprint = self._machine.footprints.get(name)
        if footprint is None or not footprint.writes & self._caches:
            return
        self._report_doubtful_cache(name, sorted(footprint.writes & self._caches))
        filled = sorted(self._machine.filled_by(name) & self._caches)
        if filled and footprint.is_setter:
            self._notices.warn(name, _like_a_cache(name, filled))

    def _report_doubtful_cache(self, name: str, changed: list[str]) -> None:
        """Reports the changed attributes that are not named as caches.

        A write without its decorator can look just like a cache, so only a person can tell them apart, by choosing a name.
        """
        machine = self._machine
        serves_cache = any(map(has_cache_name, machine.filled_by(name)))
        unnamed = [attribute for attribute in changed
                   if not machine.is_cache_of(attribute, name) and not (serves_cache and self._is_bookkeeping(attribute))]
        if unnamed:
            advice = 'If it is a cache, keep it in an attribute whose name ends with "_cache", and which commands at most empty'
            self._notices.report_once(name, f"{_like_a_cache(name, unnamed)}. {advice}")

    def _is_bookkeeping(self, attribute: str) -> bool:
        """Returns whether an attribute beside a cache is a flag or a counter."""
        value = vars(self._machine.target).get(attribute)
        return isinstance(value, bool) or (isinstance(value, int) and has_cache_word(attribute))

    def _needs_check(self, name: str) -> bool:
        footprint = self._machine.footprints.get(name)
        may_write = name in self._filling or (footprint is not None and not footprint.writes <= self._caches)
        return may_write or name not in self._cleared or self._baseline.is_affordable()

    def _try(self, look: Look) -> Result:
        try:
            with self._own_caches():
                return Result(look(self._machine.target), None)
        except Exception as error:  # noqa: BLE001 - any exception is the read's result
            return Result(None, error)

    @contextlib.contextmanager
    def _own_caches(self) -> Iterator[None]:
        """Swaps the reads' copies of the caches in for the time of one read."""
        state = vars(self._machine.target)
        pure = {name: state[name] for name in self._caches if name in state}
        state.update({name: copy.deepcopy(value) for name, value in pure.items() if name not in self._filled}, **self._filled)
        try:
            yield
        finally:
            self._filled = {name: state[name] for name in self._caches if name in state}
            for name in self._filled.keys() - pure.keys():
                del state[name]
            state.update(pure)

    def _check(self, name: str, look: Look, first: Result, before: bytes) -> None:
        """Undoes what a read has changed, and raises StateError unless the change looks like a cache."""
        machine = self._machine
        codec = machine.codec
        self._cleared.add(name)
        if machine.matches(before):
            return
        old = codec.decode_state(before)
        keeps_caches = False
        try:
            exact = machine.filled_by(name)
            after = comparable_form(codec, machine.state(machine.target))
            changed = differing(comparable_form(codec, old, exact), comparable_form(codec, machine.state(machine.target), exact) if exact else after)
            caches = self._caches_among(changed, name, old)
            memos = [attribute for attribute in changed if attribute not in caches]
            is_known = name in self._filling and not caches
            is_filling = are_fillings(codec, old, machine.state(machine.target), memos) and not self._is_setter(name, first)
            if changed and not (is_filling and (is_known or self._is_repeatable(name, look, first, old, after))):
                self._cleared.discard(name)
                raise StateError("state_changed", f"{name}, or other code outside of a command, has changed {', '.join(changed)}, and that is undone; "
                                 'give each method that changes the state @edgeraft.command, and each cache a name that ends with "_cache"')
            self._take_as_caches(caches)
            keeps_caches = not memos
            if memos:
                self._filling.add(name)
        finally:
            if not keeps_caches:
                self.forget()  # A flag among the caches could say that a memo is there, which is undone now.
            machine.put_back(before)
            self._baseline.mark()
        self._report_doubtful_cache(name, changed)

    def _caches_among(self, changed: list[str], read: str, old: dict[str, Any]) -> list[str]:
        """Returns the changed attributes that count as caches.

        A private flag that changes together with a cache counts too, because it tells whether the cache is up to date.
        """
        caches = [attribute for attribute in changed if self._may_be_cache(attribute, read, old)]
        flags = [attribute for attribute in changed if attribute.startswith("_") and isinstance(old.get(attribute), bool)]
        footprint = self._machine.footprints.get(read)
        fills_cache = caches or (footprint and footprint.writes & self._caches)
        return sorted({*caches, *flags}) if fills_cache else caches

    def _may_be_cache(self, attribute: str, read: str, old: dict[str, Any]) -> bool:
        """Returns whether an attribute may be a cache. A private attribute that commands fill is data, unless it was None."""
        if has_cache_word(attribute):
            return True
        is_data = self._machine.is_filled_apart(attribute, read) and old.get(attribute) is not None
        return attribute.startswith("_") and not is_data

    def _take_as_caches(self, names: list[str]) -> None:
        state = vars(self._machine.target)
        for name in names:
            self._caches.add(name)
            if name in state:
                self._filled[name] = state[name]
                state[name] = None  # `put_back` would otherwise empty the reads' copy in place.

    def _is_setter(self, name: str, result: Result) -> bool:
        """Returns whether a method looks like a setter. Without its source, a result of None says so."""
        footprint = self._machine.footprints.get(name)
        if footprint is None or footprint.is_setter is None:
            return result.value is None and result.error is None
        return footprint.is_setter

    def _is_repeatable(self, read: str, look: Look, first: Result, old: dict[str, Any], after: dict[str, str]) -> bool:
        """Returns whether further reads find the same and change nothing, except for statistics, as with a filled cache."""
        machine = self._machine
        second = self._try(look)
        is_same = _are_alike(first, second)
        # A result that changes once and then stays is that of a command, such as a removal. A result with the time always
        # changes.
        if not is_same and all(_are_alike(second, self._try(look)) for _ in range(REPEATS)):
            return False
        further = differing(after, comparable_form(machine.codec, machine.state(machine.target)))
        return all(is_same and self._may_be_cache(name, read, old) and not machine.is_used(name) for name in further)


def _like_a_cache(read: str, changed: list[str]) -> str:
    return f"{read} has changed {', '.join(changed)} like a cache, and that is not stored. If it is meant to change the state, give it @edgeraft.command"


def _are_alike(one: Result, other: Result) -> bool:
    try:
        return type(one.error) is type(other.error) and bool(one.value == other.value)
    except Exception:  # noqa: BLE001 - a comparison may raise, as for NumPy arrays
        return False
