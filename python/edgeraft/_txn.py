"""Transactions: several changes of keys, all or nothing."""
from __future__ import annotations

import json
from base64 import b64encode
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple, Union

from ._agent import milliseconds
from ._duration import Duration, to_seconds
from ._item import Value, to_bytes


class Put(NamedTuple):
    """A step that sets a key. The key expires after `ttl` seconds."""

    key: str
    value: Value
    ttl: Duration | None = None


class Delete(NamedTuple):
    """A step that removes a key."""

    key: str


Step = Union[Put, Delete]


def encode(compare: Mapping[str, int], then: Iterable[Step], otherwise: Iterable[Step]) -> bytes:
    """Returns the body of POST /v1/txn."""
    if isinstance(otherwise, (Put, Delete)):
        raise TypeError("otherwise is a list of steps")
    compares = [{"key": key, "index": index} for key, index in compare.items()]
    return json.dumps({"compare": compares, "then": [_step(s) for s in then], "else": [_step(s) for s in otherwise]}).encode()


def _step(step: Step) -> dict[str, Any]:
    if isinstance(step, Delete):
        return {"op": "delete", "key": step.key}
    if not isinstance(step, Put):
        raise TypeError(f"a step is an edgeraft.Put or an edgeraft.Delete, not {step!r}")
    put: dict[str, Any] = {"op": "put", "key": step.key, "value_base64": b64encode(to_bytes(step.value)).decode()}
    return put if step.ttl is None else {**put, "ttl": milliseconds(to_seconds(step.ttl, "ttl"))}
