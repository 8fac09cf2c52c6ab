"""JSON that comes back exactly as it was."""
from __future__ import annotations

import json
from itertools import chain
from typing import Any

SCALARS = {str, int, float, bool, type(None)}
CONTAINERS = {list, dict}
MAX_DEPTH = 100

_compact = json.JSONEncoder(separators=(",", ":"), allow_nan=False, check_circular=False).encode


def encode(value: Any) -> bytes:
    """Returns the JSON of a value. Raises TypeError if JSON would change it."""
    check(value, shared=True)
    return dump(value)


def dump(value: Any) -> bytes:
    """Returns the JSON of a value that has passed `check`."""
    try:
        return _compact(value).encode()
    except ValueError as error:
        raise TypeError(f"JSON has no such number: {error}") from error


def check(value: Any, *, shared: bool) -> None:
    """Raises TypeError if JSON would change a value.

    Unless `shared`, a list or dict may occur only once, because JSON would make two of it. The check goes level by level, so that
    the loops over all values run in C.
    """
    level = [value]
    seen: set[int] = set()
    for _ in range(MAX_DEPTH):
        kinds = set(map(type, level))
        for kind in kinds - SCALARS - CONTAINERS:
            raise TypeError(f"JSON would change a value of type {kind.__name__}; use dict, list, str, int, float, bool or None")
        if float in kinds and any(v - v != 0 for v in level if type(v) is float):
            raise TypeError("JSON has neither NaN nor infinity")
        if not kinds & CONTAINERS:
            return
        dicts = [v for v in level if type(v) is dict]
        lists = [v for v in level if type(v) is list]
        if set(map(type, chain.from_iterable(dicts))) - {str}:
            key = next(k for k in chain.from_iterable(dicts) if type(k) is not str)
            raise TypeError(f"JSON would change the key {key!r}; use text as keys")
        expected = len(seen) + len(dicts) + len(lists)
        seen.update(map(id, dicts), map(id, lists))
        if len(seen) < expected:
            if not shared:
                raise TypeError("JSON would make two of a list or dict that occurs twice; store a copy")
            dicts = list({id(v): v for v in dicts}.values())
            lists = list({id(v): v for v in lists}.values())
        level = [*chain.from_iterable(map(dict.values, dicts)), *chain.from_iterable(lists)]
    raise TypeError(f"the value contains itself, or is nested more than {MAX_DEPTH} times")
