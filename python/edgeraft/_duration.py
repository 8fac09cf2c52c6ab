"""Durations. Every duration that a program gives passes `to_seconds`, so the rest of the module has only seconds."""
from __future__ import annotations

from datetime import timedelta
from typing import Union, overload

Duration = Union[float, timedelta]


@overload
def to_seconds(duration: Duration, name: str) -> float: ...


@overload
def to_seconds(duration: None, name: str) -> None: ...


def to_seconds(duration: Duration | None, name: str) -> float | None:
    """Converts an argument to seconds. `name` is the name of the parameter, for the error."""
    if duration is None or isinstance(duration, int):
        return duration
    if isinstance(duration, timedelta):
        return duration.total_seconds()
    if not hasattr(duration, "__float__"):
        raise TypeError(f"{name} is a number of seconds or a timedelta, not {duration!r}")
    return float(duration)
