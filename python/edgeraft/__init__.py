"""Shared state for a few small devices, through the edgeraft agent of this one.

    er = edgeraft.connect()
    er["greenhouse/temperature"] = 21.5
    for change in er.watch("greenhouse/"):
        print(change.key, change.value)

A call is repeated until its outcome is known, for `timeout` seconds at most. A repeated change takes effect once.
`connect_async` has the same calls for asyncio.
"""
from __future__ import annotations

import os
import threading
from typing import Any, Callable, Dict, Iterable, Iterator, Mapping, Optional, TypeVar, Union, cast

from ._calls import AsyncEdgeraft, AsyncLock
from ._commands import command, upgrade
from ._http import Asyncio, Blocking, run
from ._item import Error, Index, Item, NotFound, Value
from ._machine import Applied, StateError
from ._proxy import Proxy, wait
from ._txn import Delete, Put, Step

__all__ = ["Applied", "AsyncEdgeraft", "AsyncLock", "Delete", "Edgeraft", "Error", "Index", "Item", "Lock", "NotFound", "Put",
           "StateError", "command", "connect", "connect_async", "upgrade", "wait"]

_Object = TypeVar("_Object")

SYSTEM_SOCKET = "/run/edgeraft/edgeraft.sock"


def connect(path: str = "", timeout: float = 30) -> Edgeraft:
    """Returns a client of this device's agent, or of the one with this socket."""
    return Edgeraft(AsyncEdgeraft(Blocking(), path or _default_socket(), timeout))


def connect_async(path: str = "", timeout: float = 30) -> AsyncEdgeraft:
    """Returns a client for asyncio."""
    return AsyncEdgeraft(Asyncio(), path or _default_socket(), timeout)


class Edgeraft:
    """The agent of this device. `er[key]`, `er[key] = value`, `del er[key]`, `key in er` and `for key in er` work
    as with a dict. Values are text. Threads may share it."""

    def __init__(self, calls: AsyncEdgeraft) -> None:
        self._calls = calls

    def __getitem__(self, key: str) -> str:
        return self.read(key).value

    def __setitem__(self, key: str, value: Value) -> None:
        self.put(key, value)

    def __delitem__(self, key: str) -> None:
        self.delete(key)

    def __contains__(self, key: str) -> bool:
        return self.get(key) is not None

    def __iter__(self) -> Iterator[str]:
        return (item.key for item in self.list())

    def get(self, key: str, default: Any = None, *, stale: bool = False) -> Any:
        """Returns the value of a key as text, or the default. A `stale` read needs no leader, and may be outdated."""
        return run(self._calls.get(key, default, stale=stale))

    def read(self, key: str, *, stale: bool = False) -> Item:
        """Returns a key with the index of its last change. Raises NotFound."""
        return run(self._calls.read(key, stale=stale))

    def list(self, prefix: str = "", *, stale: bool = False) -> Iterator[Item]:
        """Yields all keys that begin with the prefix, as they were at one moment."""
        return _iterate(self._calls.list(prefix, stale=stale))

    def put(self, key: str, value: Value, *, ttl: Optional[float] = None, if_index: Optional[int] = None,
            idempotency_key: str = "") -> int:
        """Sets a key and returns the index of the change. The key expires after `ttl` seconds. With `if_index`
        the key must have last changed there (0: be absent). Otherwise the error has the code compare_failed."""
        return run(self._calls.put(key, value, ttl=ttl, if_index=if_index, idempotency_key=idempotency_key))

    def delete(self, key: str, *, if_index: Optional[int] = None, idempotency_key: str = "") -> int:
        """Removes a key and returns the index of the change. Raises NotFound."""
        return run(self._calls.delete(key, if_index=if_index, idempotency_key=idempotency_key))

    def modify(self, key: str, change: Callable[[Optional[str]], Value], *, ttl: Optional[float] = None) -> str:
        """Sets a key to change(present value, None if absent) and returns the new value. If another program
        changes the key meanwhile, it begins anew with the newer value."""
        return run(self._calls.modify(key, change, ttl=ttl))

    def transaction(self, *then: Step, compare: Optional[Mapping[str, int]] = None, otherwise: Iterable[Step] = (),
                    idempotency_key: str = "") -> bool:
        """Makes all steps at once if each key of `compare` last changed at its index (0: is absent), and returns
        True. If not, it makes the steps of `otherwise` and returns False."""
        return run(self._calls.transaction(*then, compare=compare, otherwise=otherwise, idempotency_key=idempotency_key))

    def propose(self, command: Value, *, idempotency_key: str = "") -> Index:
        """Commits a command, which all devices see in the same order, and returns its index."""
        return run(self._calls.propose(command, idempotency_key=idempotency_key))

    def status(self) -> Dict[str, Any]:
        """Returns what `edgeraft status --json` prints."""
        return run(self._calls.status())

    def watch(self, prefix: str = "", *, stale: bool = False, progress: bool = False) -> Iterator[Item]:
        """Yields the present keys that begin with the prefix, and then every change of them. With `progress`, there
        are also items of the kinds current, progress and no_leader."""
        return _iterate(self._calls.watch(prefix, stale=stale, progress=progress))

    def commands(self, since: Union[int, str, None] = None, *, progress: bool = False) -> Iterator[Item]:
        """Yields every command that is proposed after this call, or after an index or the position of an item. If
        the agent no longer has all of them, the error has the code compacted."""
        return _iterate(self._calls.commands(run(self._calls._now()) if since is None else since, progress=progress))

    def replicate(self, name: str, target: _Object, *, on_command: Optional[Callable[[Applied], object]] = None) -> _Object:
        """Keeps an object the same on all devices, and returns its stand-in when it has caught up. Methods with
        `@command` change it, and all others read it. `on_command` is called after each command."""
        replica = self._calls._replica(name, target, on_command)
        run(replica.start())
        return cast(_Object, Proxy(replica, run))

    def lock(self, name: str, *, ttl: Optional[float] = None, wait: Optional[float] = None) -> Lock:
        """Returns a lock for `with`, which waits until no other program has it, or `wait` seconds."""
        return Lock(self._calls, name, ttl, wait)


class Lock:
    """A lock that one program in the cluster holds. `lost` is set when half of the TTL has passed without a
    renewal, or when the lock is to move to another device. Then the program must end its work: another one may
    begin after the whole TTL. `token` grows with each new owner."""

    def __init__(self, calls: AsyncEdgeraft, name: str, ttl: Optional[float], wait: Optional[float]) -> None:
        self._lock = AsyncLock(calls, name, ttl, wait)

    def __enter__(self) -> Lock:
        run(self._lock.__aenter__())
        self.lost: threading.Event = self._lock.lost
        self.name, self.token = self._lock.name, self._lock.token
        return self

    def __exit__(self, *error: object) -> None:
        run(self._lock.__aexit__(*error))


def _iterate(items: Any) -> Iterator[Item]:
    try:
        while True:
            yield run(items.__anext__())
    except StopAsyncIteration:
        pass
    finally:
        run(items.aclose())


def _default_socket() -> str:
    """The socket of the user's own agent if there is one, or else that of the packaged agent."""
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    state = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
    own = f"{runtime}/edgeraft/edgeraft.sock" if runtime else f"{state}/edgeraft/run/edgeraft.sock"
    return os.environ.get("EDGERAFT_SOCKET") or (own if os.path.exists(own) else SYSTEM_SOCKET)
