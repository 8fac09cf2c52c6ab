"""What counts when two states are compared, and how one state is put in place of another.

The comparison ignores caches, the order of text keys, and the defaults that a lookup in a defaultdict adds.
"""
from __future__ import annotations

import dataclasses
import json
import re
from collections import deque
from typing import Any

from ._codec import Codec

CACHE_NAME = re.compile(r"(^|_)cache$|[a-z]Cache$|^_.*[Cc]ache")


def is_cache(attribute: str) -> bool:
    return bool(CACHE_NAME.search(attribute))


def differing(codec: Codec, one: dict[str, Any], other: dict[str, Any]) -> list[str]:
    """Returns the attributes in which two states differ."""
    before = comparable_form(codec, one)
    after = comparable_form(codec, other)
    return sorted(name for name in before.keys() | after.keys() if before.get(name) != after.get(name) and not is_cache(name))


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


def comparable_form(codec: Codec, state: dict[str, Any]) -> dict[str, str]:
    """Returns a text for each attribute."""
    texts = {}
    for name, value in state.items():
        try:
            texts[name] = json.dumps(codec.typed(value, skip_defaults=True), sort_keys=True)
        except (TypeError, ValueError):
            texts[name] = "it cannot be stored"
    return texts
