"""What the calls return and raise."""
from __future__ import annotations

from base64 import b64decode
from enum import Enum
from numbers import Number
from typing import Any, Dict, List, NamedTuple, Optional, Union

from . import _json

Value = Union[str, bytes, bytearray, int, float, Dict[str, Any], List[Any], None]


class Error(Exception):
    """The agent refused a call or does not answer. docs/reference/limits.md lists the codes."""

    def __init__(self, code: str, message: str, retry_after: float = 0, resume_from: int = 0) -> None:
        super().__init__(message)
        self.code = code
        self.message = message
        self.retry_after = retry_after  # seconds
        self.resume_from = resume_from  # an index, for code "compacted"
        self.after_unknown = False  # an earlier try of the same call may have taken effect

    def __reduce__(self) -> Any:
        return type(self), (self.code, self.message), vars(self)

    def __str__(self) -> str:
        return f"{self.message} ({self.code})"


class NotFound(Error, KeyError):
    """There is no such key."""


class StateError(Error, TypeError):
    """The state of a replicated object cannot be stored, or would not come back as it is."""


class _Fields(NamedTuple):
    key: str
    value: str  # empty after a deletion
    index: int  # type: ignore[assignment]  # where it changed in the log
    kind: str = "present"  # or "put", "delete", "expire", "command"
    expires_in: Optional[float] = None  # seconds


class Item(_Fields):
    """A key with its value, a change of a key, or a command."""

    position = ""  # in a stream: the place after the item, for `commands(since=...)`
    age = 0.0  # in a stale read: the seconds since the device heard a leader
    no_leader = False  # in a stale read: the device hears none, so a newer value may exist

    @property
    def data(self) -> bytes:
        """The value as it was stored, for values that are no text."""
        return to_bytes(self.value)


class Index(int):
    """The index of a change."""

    result: Optional[bytes] = None  # of a command, at the socket of a Go program


def to_index(answer: Dict[str, Any]) -> Index:
    index = Index(answer["index"])
    if "result_base64" in answer:
        index.result = b64decode(answer["result_base64"])
    return index


def data_of(event: Dict[str, Any]) -> bytes:
    return b64decode(event["value_base64"]) if "value_base64" in event else str(event.get("value", "")).encode()


def to_item(event: Dict[str, Any]) -> Item:
    value = event.get("value", "")
    if "value_base64" in event:
        value = to_text(b64decode(event["value_base64"]))
    expires = event.get("expires_in_ms")
    item = Item(event.get("key", ""), value, event["index"], event.get("kind", "present"), expires / 1000 if expires else None)
    if "position" in event:
        item.position = event["position"]
    return item


def aged(item: Item, headers: Dict[str, str]) -> Item:
    item.no_leader = "edgeraft-no-leader" in headers
    contact = headers.get("edgeraft-leader-contact-ms")
    if contact:
        item.age = float("inf") if contact == "unknown" else int(contact) / 1000
    return item


def to_error(detail: Dict[str, Any]) -> Error:
    kind = NotFound if detail["code"] == "not_found" else Error
    return kind(detail["code"], detail["message"], detail.get("retry_after_ms", 0) / 1000, detail.get("resume_from", 0))


def to_bytes(value: Value) -> bytes:
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    if value is None or isinstance(value, (dict, list, tuple, set, frozenset)):
        return _json.encode(value)
    if isinstance(value, Enum) and isinstance(value, (str, int, float)):
        return to_bytes(value.value)
    if type(value).__str__ is object.__str__ and not isinstance(value, Number):
        raise TypeError(f"a {type(value).__name__} has no text that brings it back; store text, a number, bytes, a dict or a list")
    return str(value).encode(errors="surrogateescape")


def to_text(data: bytes) -> str:
    return data.decode(errors="surrogateescape")
