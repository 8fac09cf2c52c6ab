"""The stored form of a job's value. It has no mark of its type, because programs in other languages put and read it too."""
from __future__ import annotations

import json
from decimal import Decimal
from typing import Any

from . import _json
from ._item import Value


def encode(value: Value) -> bytes:
    """Returns the stored form of a value.

    Text gets quotes only where it would pass for JSON, so that a shell script reads it as it was put.
    """
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if type(value) is str:
        plain = value.encode(errors="replace")
        if plain.decode() == value and not _is_json(value):
            return plain
    return _json.encode(value)


def decode(data: bytes) -> Any:
    """Returns the value of JSON if decoding loses nothing, or else the text, or else the bytes."""
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return data
    try:
        value = _lossless(text)
    except (ValueError, ArithmeticError, RecursionError):
        return text
    # A bare number may be an ID or a version, such as 4E12 or 1.10, so its spelling is a part of it.
    if type(value) in (int, float) and repr(value) != text.strip():
        return text
    return value


def _is_json(text: str) -> bool:
    try:
        json.loads(text, parse_constant=_refuse)
    except (ValueError, RecursionError):
        return False
    return True


def _refuse(constant: str) -> None:
    raise ValueError(f"{constant} is not JSON")


def _exact_float(text: str) -> float:
    number = float(text)
    written = Decimal(text)
    # C programs print a float with more digits than it needs, such as 0.10000000000000001.
    if written not in (Decimal(repr(number)), Decimal(f"{number:.{len(written.as_tuple().digits)}g}")):
        raise ValueError(f"no float has the digits of {text}")
    return number


def _unique_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    members = dict(pairs)
    if len(members) < len(pairs):
        raise ValueError("a key occurs twice")
    return members


_lossless = json.JSONDecoder(parse_float=_exact_float, parse_constant=_refuse, object_pairs_hook=_unique_keys).decode
