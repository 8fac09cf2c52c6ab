"""Takes back what a read adds to a defaultdict by merely looking up a key.

A comparison of two states cannot tell such a lookup from `points[name] = 0`, which is a change. Only a lookup calls the factory,
so each factory is replaced for the time of a read. No I/O happens here.
"""
from __future__ import annotations

import contextlib
import gc
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterator
from typing import Any

from ._classes import form_of
from ._codec import Codec

CONTAINERS = {dict, defaultdict, OrderedDict, Counter, list, tuple, deque}


def defaultdicts_in(value: Any) -> list[defaultdict[Any, Any]]:
    """Returns the defaultdicts at any depth of a value. The search goes level by level, so that most of it runs in C."""
    seen: dict[int, Any] = {}
    level = [value]
    while level:
        kinds = {kind for kind in set(map(type, level)) if kind in CONTAINERS or form_of(kind) not in ("", "enum")}
        new = {id(part): part for part in level if type(part) in kinds and id(part) not in seen}
        seen.update(new)
        level = gc.get_referents(*new.values())
    return [part for part in seen.values() if type(part) is defaultdict and part.default_factory]


@contextlib.contextmanager
def undoing_lookups(codec: Codec, mappings: list[defaultdict[Any, Any]]) -> Iterator[None]:
    """Removes the keys that lookups add during a block, unless the block changes their values."""
    with contextlib.ExitStack() as stack:
        for mapping in mappings:
            _Factory(codec, mapping, stack)
        yield


class _Factory:
    """Stands in for the factory of one defaultdict until the stack unwinds. Inner defaults are then removed before outer ones."""

    def __init__(self, codec: Codec, mapping: defaultdict[Any, Any], stack: contextlib.ExitStack) -> None:
        self._codec = codec
        self._mapping = mapping
        self._stack = stack
        self._factory: Any = mapping.default_factory
        self._size = len(mapping)
        self._made: list[tuple[Any, Any]] = []  # Each item has a default, and its form when it was new.
        stack.callback(self._undo)
        mapping.default_factory = self

    def __call__(self) -> Any:
        value = self._factory()
        if self._mapping.default_factory is self:  # A copy of the mapping in a cache may outlast the read.
            self._made.append((value, self._form(value)))
            for inner in defaultdicts_in(value):
                _Factory(self._codec, inner, self._stack)
        return value

    def __deepcopy__(self, memo: object) -> Any:
        return self._factory

    def _undo(self) -> None:
        mapping = self._mapping
        if mapping.default_factory is self:
            mapping.default_factory = self._factory
        for value, form in reversed(self._made):
            if len(mapping) > self._size and next(reversed(mapping.values())) is value and self._form(value) == form:
                mapping.popitem()

    def _form(self, value: Any) -> Any:
        try:
            return self._codec.typed(value)
        except TypeError as error:
            return str(error)
