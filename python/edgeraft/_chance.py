"""Notices when a command looks at a clock or draws a random number."""
from __future__ import annotations

import contextlib
import linecache
import re
import sys
from collections.abc import Iterator
from types import FrameType
from typing import Any

# What a second run at once may not reveal: a date stays the same, and so does the order of a set in one process.
LASTING = {"time", "time_ns", "localtime", "gmtime", "strftime", "ctime",
           "datetime.now", "datetime.utcnow", "datetime.today", "date.today", "getpid", "gethostname", "uname", "set.pop"}
RANDOM = {"urandom", "getrandom", "Random.random", "Random.getrandbits", "generate_time_safe"}
SOURCES = LASTING | RANDOM | {"perf_counter", "perf_counter_ns", "monotonic", "monotonic_ns", "clock_gettime"}
INNOCENT = {"logging", "_strptime"}  # modules that look at the clock for ends of their own
MAX_EVENTS = 20_000  # after which a long command runs on at full speed
MESSAGE = re.compile(r"\s*(print|[\w.]+\.(debug|info|warning|error))\(")


@contextlib.contextmanager
def observed(found: set[str]) -> Iterator[None]:
    """Adds the SOURCES that this thread calls meanwhile, other than for a message."""
    events = 0

    def observe(frame: FrameType, event: str, function: Any) -> None:
        nonlocal events
        events += 1
        if events > MAX_EVENTS:
            sys.setprofile(None)
        name = getattr(function, "__qualname__", "") if event == "c_call" else ""
        if name in SOURCES and not _is_innocent(frame):
            found.add(name)

    if sys.getprofile():  # a profiler runs
        yield
        return
    sys.setprofile(observe)
    try:
        yield
    finally:
        sys.setprofile(None)


def _is_innocent(frame: FrameType | None) -> bool:
    if frame and MESSAGE.match(linecache.getline(frame.f_code.co_filename, frame.f_lineno)):
        return True
    while frame and frame.f_globals.get("__package__") != __package__:
        if frame.f_globals.get("__name__") in INNOCENT:
            return True
        frame = frame.f_back
    return False
