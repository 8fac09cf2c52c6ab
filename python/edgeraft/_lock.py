"""A lock that one user in the cluster holds: one program, and in that program one thread or task.

These rules keep two users from acting at once:

- Acquiring is not enough. The block begins only after a renewal has succeeded.
- A renewal counts for half of the TTL, from just before its request. The cluster waits for the whole TTL, so the program has the
  other half to stop.
- A loss is final. A later renewal does not undo it, because the program may have seen it.
- Users that share a lock object take turns, and each gets a tenure of its own.

A forked child sees the loss of its parent's lock, but never releases that lock.
"""
from __future__ import annotations

import contextlib
import copy
import json
import threading
from typing import Any, Callable, Literal, Union

from ._agent import AGENT_TIMEOUT, Agent, Query, milliseconds, route
from ._duration import Duration, to_seconds
from ._fence import Block, innermost
from ._http import FIRST_PAUSE, Blocking, run
from ._item import Error
from ._lease import LONGEST_WAIT, Lease, clock
from ._notices import Outage

ASK_SECONDS = 5.0  # One request waits at most this long for the lock.


class Tenure:
    """One use of a lock, from the request to the release."""

    def __init__(self, agent: Agent, name: str) -> None:
        self._agent = agent
        self._io = agent.io
        self._name = name
        self._ttl = 0.0
        self._asked = 0.0  # `_renew_first` sets this time just before each request. The lease begins at its last value.
        self._released = self._io.Event()  # `end` sets this event, which stops the renewals.
        self._outage = Outage(f"the lock {name!r} has to wait")
        self.token = 0  # The fencing token is nonzero from the acquisition until the release.

    async def begin(self, ttl: float | None, until: float | None) -> None:
        """Acquires the lock, and keeps renewing it. Raises Error if the time `until` passes first."""
        try:
            while not await self._acquire(ttl, until):
                pass
        except BaseException:
            self._release_aside()
            raise
        self.lease = Lease(self._asked + self._ttl / 2)
        self.lost = self._io.Lost(self.lease)
        self._stop: Callable[[], object] = self._io.start(self._keep_renewing())
        self.block = Block(self._agent.path, self._name, self.token)

    async def end(self) -> None:
        """Stops the renewals, and releases the lock."""
        # The lease ends first, so that forked children see the end before another program can get the lock.
        self.lease.release()
        self.block.end()
        self._released.set()
        self._stop()
        try:
            await self._release(self._agent)
        except BaseException:
            self._release_aside()
            raise

    async def _release(self, agent: Agent) -> None:
        with contextlib.suppress(Error):  # If the release fails, the lock is free after its TTL.
            await self._ask(agent, "release", clock() + self._ttl / 2, token=self.token)
        self.token = 0

    def _release_aside(self) -> None:
        """Releases the lock of a cancelled task. A thread makes the request, because a thread outlasts the event loop."""
        if self.token:
            agent = Agent(Blocking(), self._agent.path, self._agent.timeout)
            threading.Thread(target=run, args=(self._release(agent),), daemon=False).start()

    def _note(self, lock: dict[str, Any]) -> None:
        self.token = lock["token"]
        self._ttl = lock["ttl_ms"] / 1000

    def _give_back(self, lock: dict[str, Any]) -> None:
        """Releases a lock that was granted after its task was cancelled."""
        self._note(lock)
        self._release_aside()

    async def _ask(self, agent: Agent, action: str, deadline: float, **query: Any) -> dict[str, Any]:
        return dict(json.loads((await agent.attempt("POST", route("locks", self._name, action), query, deadline))[1]))

    async def _acquire(self, ttl: float | None, until: float | None) -> bool:
        """Asks for the lock once, and returns whether this program holds it."""
        wait = ASK_SECONDS if until is None else min(max(until - clock(), 0), ASK_SECONDS)
        # The agent must give up before this program does, because only the agent knows the reason.
        timeout = min(wait + 0.9 * self._agent.timeout, AGENT_TIMEOUT)
        query = {"ttl": milliseconds(ttl), "wait": milliseconds(wait), "timeout": milliseconds(max(timeout, 0.001))}
        asked = clock()
        try:
            request = self._ask(self._agent, "acquire", asked + wait + self._agent.timeout, **query)
            # The agent may give the lock to a cancelled request. Without `_give_back`, that lock would stay taken for its TTL.
            lock = await self._io.shielded(request, self._give_back)
        except Error as error:
            is_held = error.code in ("lock_held", "lock_lost")
            is_late = until is not None and clock() >= until
            if is_late or not (is_held or self._agent.is_transient(error)):
                raise
            self._outage.note(error.code == "no_leader")
            if not is_held:
                await self._io.sleep(max(error.retry_after, FIRST_PAUSE))
            return False
        self._note(lock)
        # The protocol allows a first renewal only within 80 % of the TTL. After that, the lock must be acquired again.
        if await self._renew_first(asked + 0.8 * self._ttl):
            return True
        await self._release(self._agent)
        return False

    async def _renew_first(self, deadline: float) -> bool:
        """Repeats the first renewal until it succeeds, because only a renewal makes a holder. Returns whether it came in time."""
        while clock() < deadline:
            self._asked = clock()
            try:
                await self._ask(self._agent, "renew", deadline, token=self.token)
                return clock() < self._asked + self._ttl / 2
            except Error as error:
                if error.code == "lock_lost":
                    return False
            await self._io.sleep(FIRST_PAUSE)
        return False

    async def _keep_renewing(self) -> None:
        """Renews the lock until it is released or lost."""
        token = self.token
        ask_at = self._asked + self._ttl / 10
        while not await self._io.until(self._released, min(max(ask_at - clock(), 0), LONGEST_WAIT)):
            now = clock()
            if self.lease.is_lost():
                break
            # The wait is at most LONGEST_WAIT, so it may end before the renewal is due.
            if now < ask_at:
                continue
            try:
                lock = await self._ask(self._agent, "renew", now + min(self.lease.left(), self._ttl / 4), token=token)
            except Error as error:
                if error.code == "lock_lost":
                    break
                ask_at = now + self._ttl / 20
                continue
            # The lock is to move to another device. The program learns that as a loss, and then releases the lock.
            if lock.get("successor"):
                break
            self.lease.extend(now + self._ttl / 2)
            ask_at = now + self._ttl / 10
        if not self._released.is_set():
            self.lease.end()
            self.lost.set()


class LocalMutex:
    """Lets the threads or tasks that share a lock object take turns, so that each exit belongs to one entry."""

    def __init__(self, io: Any) -> None:
        self._io = io
        self._guard = io.Lock()
        self._free: Any = None  # This is an event while a user has the mutex, and otherwise None. `_guard` protects the field.
        self.tenure: Tenure | None = None  # Only the user that has the mutex sets and clears its tenure.

    async def acquire(self, until: float | None) -> bool:
        while True:
            with self._guard:
                free = self._free
                if free is None:
                    self._free = self._io.Event()
                    return True
            if not await self._io.until(free, None if until is None else max(until - clock(), 0)):
                return False

    def release(self) -> None:
        with self._guard:
            self._free.set()
            self._free = None


class AsyncLock:
    """The lock of `Lock`, for `async with`."""

    lost: Any

    def __init__(self, calls: Agent, name: str, ttl: Duration | None, wait: Duration | None) -> None:
        self._agent = calls
        self._ttl = to_seconds(ttl, "ttl")
        self._wait = to_seconds(wait, "wait")
        # Each process and event loop has its own mutex: a forked child inherits no turn, and loops cannot share events.
        self._mutexes: dict[object, LocalMutex] = {}
        self._block: Block | None = None  # This is the block of the latest entry.
        self.name = name
        self.token = 0

    async def __aenter__(self) -> AsyncLock:  # noqa: PYI034 - Python 3.9 has no Self
        until = None if self._wait is None else clock() + self._wait
        mutex = self._mutexes.setdefault(self._agent.io.place(), LocalMutex(self._agent.io))
        if not await mutex.acquire(until):
            raise Error("lock_held", f"another thread or task of this program has the lock {self.name}")
        try:
            tenure = Tenure(self._agent, self.name)
            await tenure.begin(self._ttl, until)
        except BaseException:
            mutex.release()
            raise
        mutex.tenure = tenure
        self._block = tenure.block
        self.lost = tenure.lost
        self.token = tenure.token
        return copy.copy(self)  # The copy keeps this token and this event when the next user has the lock.

    async def __aexit__(self, *_: object) -> None:
        mutex = self._mutexes.get(self._agent.io.place())
        if mutex is None or mutex.tenure is None:
            # A child leaves the block of its parent, or the lock was released before.
            if self._block:
                self._block.leave()
            return
        tenure = mutex.tenure
        mutex.tenure = None
        try:
            await tenure.end()
        finally:
            mutex.release()


class Lock:
    """A lock that one program in the cluster holds. Threads that share the lock take turns.

    `lost` is set when half of the TTL has passed without a renewal, or when the lock is to move to another device. The program
    must then end its work, because another program may begin after the whole TTL. `token` is the fencing token, which grows with
    each new holder. The token fences the changes of keys in the block, and in the tasks that are created there.
    """

    lost: threading.Event

    def __init__(self, calls: Agent, name: str, ttl: Duration | None, wait: Duration | None) -> None:
        self._lock = AsyncLock(calls, name, ttl, wait)
        self.name = name
        self.token = 0

    def __enter__(self) -> Lock:  # noqa: PYI034 - Python 3.9 has no Self
        held = run(self._lock.__aenter__())
        self.lost = held.lost
        self.token = held.token
        return copy.copy(self)

    def __exit__(self, *error: object) -> None:
        run(self._lock.__aexit__(*error))


Fence = Union[Lock, AsyncLock, Literal[False]]


def fenced(agent: Agent, lock: Fence | None, ephemeral: bool = False) -> Query:
    """Returns the parameters of a write that succeeds only while a lock is held. None stands for the lock of the innermost
    block, and False for no lock."""
    fence = innermost(agent.path) if lock is None else lock
    if fence is None or fence is False:
        if ephemeral:
            raise ValueError("an ephemeral key goes with a lock: put it in a lock's block, give lock=, or use present()")
        return {}
    if not getattr(fence, "token", 0):
        raise ValueError("lock= takes False, or a lock that was acquired, as in `with er.lock(NAME) as lock`")
    return {"lock": fence.name, "token": fence.token, "ephemeral": "true" if ephemeral else None}
