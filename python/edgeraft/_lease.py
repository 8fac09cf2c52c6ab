"""Until when a lock or a job is safe to use.

The clock decides, so a lease runs out even if the renewing task never gets to run. Once a process has found a lease lost, the
lease stays lost there.
"""
from __future__ import annotations

import mmap
import threading
import time

from ._duration import Duration, to_seconds

# Renewals are counted in ticks of this many seconds. 32 bits of ticks last 13 years, and a small processor writes 32 bits at
# once, so a reader needs no lock.
TICK = 0.1
LONGEST_WAIT = 1.0  # A wait checks the clock after at most this many seconds, so that it notices that the device was suspended.


def clock() -> float:
    """Returns a monotonic time in seconds, which also counts while the device is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


class Lease:
    """The time of one tenure or attempt. Forked children share the lease's memory, and so see the renewals and the end."""

    def __init__(self, until: float) -> None:
        self._first_until = until
        # The cells are shared with forked children, and are never cleared:
        # - `extend` sets cell 0 to the ticks that renewals have added;
        # - `end` sets cell 1;
        # - `tell` sets cell 2 once the program has seen the loss.
        self._cells = memoryview(mmap.mmap(-1, 12)).cast("I")
        self._ran_out = False  # `is_lost` sets this flag for good.
        self._released = False  # `release` sets this flag, after which `_ran_out` no longer changes in this process.

    def extend(self, until: float) -> None:
        """Notes a renewal. A renewal that comes too late changes nothing, because the program may have seen the loss."""
        if not self.is_lost():
            self._cells[0] = int((until - self._first_until) / TICK)

    def end(self) -> None:
        self._cells[1] = 1

    def release(self) -> None:
        """Ends the lease for the children. The holder can still ask whether the lease was lost before the release."""
        self.is_lost()  # This call records a loss that nobody has asked about yet.
        self._released = True
        self.end()

    def left(self) -> float:
        return 0 if self._cells[1] else self._first_until + TICK * self._cells[0] - clock()

    def is_lost(self) -> bool:
        if not self._released and self.left() <= 0:
            self._ran_out = True
        return self._ran_out

    def tell(self, is_set: bool) -> bool:
        """Answers the program's question whether `lost` is set, and remembers if the program has seen the loss."""
        is_lost = is_set or self.is_lost()
        if is_lost:
            self._cells[2] = 1
        return is_lost

    def was_seen_lost(self) -> bool:
        return bool(self._cells[2])

    def next_look(self, deadline: float | None) -> float | None:
        """Returns how long a wait for the loss may sleep, or None if that wait is over."""
        pause = LONGEST_WAIT if self._released else min(self.left(), LONGEST_WAIT)
        if deadline is not None:
            pause = min(pause, deadline - clock())
        expired = deadline is not None and pause <= 0
        return None if self.is_lost() or expired else max(pause, 0)


class Lost(threading.Event):
    """The event `lost` of a blocking lock."""

    def __init__(self, lease: Lease) -> None:
        super().__init__()
        self._lease = lease

    def is_set(self) -> bool:
        return self._lease.tell(super().is_set())

    __bool__ = is_set  # Without this, `if job.lost` would always be true.

    def wait(self, timeout: Duration | None = None) -> bool:
        deadline = None if timeout is None else clock() + to_seconds(timeout, "timeout")
        while (pause := self._lease.next_look(deadline)) is not None:
            if super().wait(pause):
                break
        return self.is_set()
