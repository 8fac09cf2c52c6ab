"""Requests with many values. The agent makes one log entry of each request, so a batch is all or nothing, and is never split."""
from __future__ import annotations

from base64 import b64encode
from collections.abc import Awaitable, Iterable, Mapping
from itertools import islice
from typing import Callable, TypeVar

from ._item import Error, Value

MAX_VALUES = 1000  # The agent has the same limit.
T = TypeVar("T")


def collect(values: Iterable[Value], encode: Callable[[Value], bytes]) -> list[bytes]:
    """Returns the stored form of each value. Reading stops just above the limit, because a generator may be endless."""
    if isinstance(values, (str, bytes, bytearray, memoryview, Mapping)) or not isinstance(values, Iterable):
        raise TypeError(f"a batch is a list of values, not of type {type(values).__name__}; for a single value, write [value]")
    encoded = [encode(value) for value in islice(values, MAX_VALUES + 1)]
    if len(encoded) > MAX_VALUES:
        raise Error("too_large", f"a batch has at most {MAX_VALUES} values; nothing was sent; split it")
    return encoded


def to_body(values: list[bytes]) -> bytes:
    return b'{"values":[%s]}' % b",".join(b'{"value_base64":"%s"}' % b64encode(value) for value in values)


def check_size(size: int) -> None:
    if not isinstance(size, int) or isinstance(size, bool) or not 1 <= size <= MAX_VALUES:
        raise ValueError(f"the size of a batch is a whole number from 1 to {MAX_VALUES}, not {size!r}")


async def send(request: Awaitable[T]) -> T:
    try:
        return await request
    except Error as error:
        check_agent(error)
        raise


def check_agent(error: Error) -> None:
    """Raises upgrade_needed for the answers with which agents up to release 0.6 refuse a batch."""
    lacks_call = error.code == "not_found" and error.message.startswith("there is no call") and error.message.endswith("/batch")
    lacks_parameter = error.code == "bad_request" and error.message.startswith('the query parameter "batch" is unknown')
    if lacks_call or lacks_parameter:
        raise Error("upgrade_needed", "the agent of this device is too old for batches; upgrade edgeraft on it") from error
