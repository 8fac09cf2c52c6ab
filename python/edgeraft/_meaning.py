"""What counts when two states are compared, and how one state is put in place of another.

The comparable form of a state ignores the order of text keys, and the defaults that a lookup in a defaultdict adds. The callers
also ignore caches, which are known by their names. A memo inside other data is known by a private key or an empty value.
"""
from __future__ import annotations

import dataclasses
import json
import re
from collections import Counter, OrderedDict, deque
from collections.abc import Container
from typing import Any

from ._codec import Codec

SMALL_BYTES = 64 << 10  # The agent has the same limit, in api.SmallStateBytes.
GROWING = {dict, list, set, deque, OrderedDict, Counter}
EMPTY: tuple[Any, ...] = (None, 0, "", {}, ["list"], ["set"])  # These empty values are in the form of `_typed`.
CACHE_NAME = re.compile(r"(^|_)cache$|[a-z]Cache$|^_.*[Cc]ache")
CACHE_WORD = re.compile(r"(^|_)(cache|cached|memo|dirty|stale|valid|hits|misses)(_|$)|[a-z]Cache$")


class Outline:
    """The identities and lengths of the attributes' values. An outline shows most changes of a large state, at nearly no cost."""

    def __init__(self, state: dict[str, Any]) -> None:
        self._values = dict(state)  # The references keep other values from getting the same IDs.
        self._marks = self._mark(state)

    def fits(self, state: dict[str, Any]) -> bool:
        return self._mark(state) == self._marks

    def put_back(self, state: dict[str, Any]) -> list[str]:
        """Gives the attributes the values that they had. Returns the names of the attributes that were replaced, added or
        removed."""
        replaced = [name for name in {**self._values, **state} if name not in self._values or name not in state or state[name] is not self._values[name]]
        state.clear()
        state.update(self._values)
        return replaced

    @staticmethod
    def _mark(state: dict[str, Any]) -> dict[str, tuple[int, int]]:
        return {name: (id(value), len(value) if type(value) in GROWING else 0) for name, value in state.items()}


def has_cache_name(attribute: str) -> bool:
    return bool(CACHE_NAME.search(attribute))


def has_cache_word(attribute: str) -> bool:
    return bool(CACHE_WORD.search(attribute))


def differing(before: dict[str, str], after: dict[str, str]) -> list[str]:
    """Returns the attributes that differ between two results of `comparable_form`."""
    return sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name))


def put_back(live: Any, old: Any) -> Any:
    """Returns a value that equals `old`. The value is `live` itself if that can be changed in place."""
    if type(live) is not type(old) or live is old:
        return old
    if isinstance(live, dict):
        pairs = [(key, put_back(live[key], value) if key in live else value) for key, value in old.items()]
        live.clear()
        for key, value in pairs:
            live[key] = value
    elif isinstance(live, list):
        live[:] = [*map(put_back, live, old), *old[len(live):]]
    elif dataclasses.is_dataclass(live) and hasattr(live, "__dict__"):
        put_back(vars(live), vars(old))
    elif not isinstance(live, (set, deque, bytearray)) or live != old:
        return old
    return live


def are_fillings(codec: Codec, old: dict[str, Any], new: dict[str, Any], changed: list[str]) -> bool:
    """Returns whether attributes differ only as a memo or a `setdefault` makes them: in private keys, or by empty values."""
    try:
        return all(_is_filled(codec.typed(old.get(name)), codec.typed(new.get(name))) for name in changed)
    except (TypeError, ValueError):
        return False


def _is_filled(old: Any, new: Any) -> bool:
    if type(old) is list and type(new) is list and old[:1] == new[:1] and old[:1] in (["dict"], ["defaultdict"]):
        first = 1 if old[0] == "dict" else 2  # The pairs of a defaultdict follow the name of its factory.
        old, new = ({json.dumps(key): value for key, value in zip(node[first::2], node[first + 1::2])} for node in (old, new))
    if type(old) is dict and type(new) is dict:
        public = [key for key in old.keys() | new.keys() if not key.startswith("_") and not has_cache_name(key)]
        return all(key in new and (_is_filled(old[key], new[key]) if key in old else new[key] in EMPTY) for key in public)
    if type(old) is list and type(new) is list:
        return len(old) == len(new) and all(map(_is_filled, old, new))
    return bool(old == new)


def comparable_form(codec: Codec, state: dict[str, Any], exact: Container[str] = ()) -> dict[str, str]:
    """Returns a text for each attribute. The defaults of a defaultdict count only in the attributes of `exact`."""
    texts = {}
    for name, value in state.items():
        try:
            texts[name] = json.dumps(codec.typed(value, skip_defaults=name not in exact), sort_keys=True)
        except (TypeError, ValueError):
            texts[name] = "it cannot be stored"
    return texts
