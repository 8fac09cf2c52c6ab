"""Shared state for a few small devices, through the edgeraft agent of this one.

    er = edgeraft.connect()
    er["greenhouse/temperature"] = 21.5
    for change in er.watch("greenhouse/"):
        print(change.key, change.value)

A call is repeated until its outcome is known, for `timeout` seconds at most. A repeated change takes effect once.
A duration is a number of seconds or a timedelta. `connect_async` has the same calls for asyncio.
"""
from __future__ import annotations

import os
from typing import Any, Callable, Dict, Iterable, Iterator, List, Mapping, Optional, TypeVar, Union, cast

from ._calls import AsyncEdgeraft
from ._commands import command, time_ms, upgrade
from ._duration import Duration
from ._http import Blocking, iterate, run
from ._item import Error, Index, Item, NotFound, StateError, Value
from ._job import AsyncBatch, AsyncJob, Batch, Job, JobInfo
from ._listener import Applied, Listener
from ._lock import AsyncLock, Fence, Lock
from ._presence import AsyncPresence, Presence
from ._proxy import Proxy, stale, wait
from ._queues import AsyncQueue, Queue, Queued, QueueInfo
from ._replica import Replica
from ._txn import Delete, Put, Step
from ._watch import AsyncWatch, Watch, read_commands, read_keys
from ._worker import AsyncBatchWorker, AsyncWorker, BatchWorker, Worker

__all__ = ["Applied", "AsyncBatch", "AsyncBatchWorker", "AsyncEdgeraft", "AsyncJob", "AsyncLock", "AsyncPresence", "AsyncQueue", "AsyncWatch",
           "AsyncWorker", "Batch", "BatchWorker", "Delete", "Edgeraft", "Error", "Index", "Item", "Job", "JobInfo", "Lock", "NotFound",
           "Presence", "Put", "Queue", "QueueInfo", "Queued", "StateError", "Watch", "Worker", "command", "connect", "connect_async", "stale",
           "time_ms", "upgrade", "wait"]

_Object = TypeVar("_Object")

SYSTEM_SOCKET = "/run/edgeraft/edgeraft.sock"


def connect(path: str = "", timeout: Duration | None = 30) -> Edgeraft:
    """Returns a client of this device's agent, or of the one with this socket."""
    return Edgeraft(AsyncEdgeraft(Blocking(), path or _default_socket(), timeout))


def connect_async(path: str = "", timeout: Duration | None = 30) -> AsyncEdgeraft:
    """Returns a client for asyncio."""
    from ._asyncio import Asyncio

    return AsyncEdgeraft(Asyncio(), path or _default_socket(), timeout)


class Edgeraft:
    """The agent of this device. `er[key]`, `er[key] = value`, `del er[key]`, `key in er` and `for key in er` work
    as with a dict. Values are text. Threads may share it."""

    def __init__(self, calls: AsyncEdgeraft) -> None:
        self._calls = calls
        self._agent = calls._agent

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
        return iterate(self._calls.list(prefix, stale=stale))

    def put(self, key: str, value: Value, *, ttl: Optional[Duration] = None, if_index: Optional[int] = None,
            lock: Optional[Fence] = None, ephemeral: bool = False, idempotency_key: str = "") -> int:
        """Sets a key and returns the index of the change. The key expires after `ttl` seconds. With `if_index`
        the key must have last changed there (0: be absent). Otherwise the error has the code compare_failed.
        The code is lock_lost unless `lock` is still held, which by default is the lock of the innermost block around the call.
        `lock=False` asks for no lock. An `ephemeral` key goes when the lock does."""
        return run(self._calls.put(key, value, ttl=ttl, if_index=if_index, lock=lock, ephemeral=ephemeral, idempotency_key=idempotency_key))

    def delete(self, key: str, *, if_index: Optional[int] = None, lock: Optional[Fence] = None, idempotency_key: str = "") -> int:
        """Removes a key and returns the index of the change. Raises NotFound."""
        return run(self._calls.delete(key, if_index=if_index, lock=lock, idempotency_key=idempotency_key))

    def modify(self, key: str, change: Callable[[Optional[str]], Value], *, ttl: Optional[Duration] = None,
               lock: Optional[Fence] = None) -> str:
        """Sets a key to change(present value, None if absent) and returns the new value. If another program
        changes the key meanwhile, it begins anew with the newer value. Without `ttl`, the key keeps its expiry."""
        return run(self._calls.modify(key, change, ttl=ttl, lock=lock))

    def transaction(self, *then: Step, compare: Optional[Mapping[str, int]] = None, otherwise: Iterable[Step] = (),
                    lock: Optional[Fence] = None, ephemeral: bool = False, idempotency_key: str = "") -> bool:
        """Makes all steps at once if each key of `compare` last changed at its index (0: is absent), and returns
        True. If not, it makes the steps of `otherwise` and returns False."""
        return run(self._calls.transaction(*then, compare=compare, otherwise=otherwise, lock=lock, ephemeral=ephemeral,
                                           idempotency_key=idempotency_key))

    def propose(self, command: Value, *, idempotency_key: str = "") -> Index:
        """Commits a command, which all devices see in the same order, and returns its index."""
        return run(self._calls.propose(command, idempotency_key=idempotency_key))

    def propose_batch(self, commands: Iterable[Value], *, idempotency_key: str = "") -> Optional[Index]:
        """Commits up to 1,000 commands in order, all or none. Returns the index that they share, or None if there are none."""
        return run(self._calls.propose_batch(commands, idempotency_key=idempotency_key))

    def status(self) -> Dict[str, Any]:
        """Returns what `edgeraft status --json` prints."""
        return run(self._calls.status())

    def watch(self, prefix: str = "", *, stale: bool = False, progress: bool = False) -> Watch:
        """Yields the present keys that begin with the prefix, and then every change of them. With `progress`, there
        are also items of the kinds current, progress and no_leader."""
        return Watch(read_keys(self._agent, prefix, stale, progress))

    def commands(self, since: Union[int, str, None] = None, *, progress: bool = False) -> Watch:
        """Yields every command that is proposed after this call, or after an index or the position of an item. If
        the agent no longer has all of them, the error has the code compacted. "oldest" begins with those it has."""
        start = run(self._agent.now()) if since is None else since

        async def position() -> Union[int, str]:
            return start
        return Watch(read_commands(self._agent, position, progress))

    def replicate(self, name: str, target: _Object, *, on_command: Optional[Callable[[Applied], object]] = None,
                  on_gap: Optional[Callable[[int], object]] = None, stale: bool = False, types: Iterable[type] = ()) -> _Object:
        """Keeps an object the same on all devices, and returns its stand-in when it has caught up. Methods with
        `@command` change it, and all others read it. `on_command` is called after each command, and `on_gap` after a
        checkpoint that replaces some. With `stale`, the start and the reads need no leader. `types` has the classes in
        the state that the program's modules do not name."""
        replica = Replica(self._agent, name, target, Listener(name, on_command, on_gap), stale, types)
        run(replica.start())
        return cast(_Object, Proxy(replica, target, run, stale))

    def lock(self, name: str, *, ttl: Optional[Duration] = None, wait: Optional[Duration] = None) -> Lock:
        """Returns a lock for `with`, which waits until no other program has it, or `wait` seconds. A change of keys in
        the block fails with lock_lost once the cluster has taken the lock away."""
        return Lock(self._agent, name, ttl, wait)

    def present(self, key: str, value: Value, *, ttl: Optional[Duration] = None, wait: bool = True) -> Presence:
        """Keeps a key during a `with` block, without further writes. It expires about `ttl` seconds after the program dies.
        With `wait=False` the block begins at once, also without a leader, and the key appears as soon as it can."""
        return Presence(self._calls.present(key, value, ttl=ttl, wait=wait))

    def queue(self, name: str, *, ttl: Optional[Duration] = None, max_time: Optional[Duration] = None,
              kill_after: Optional[Duration] = None) -> Queue:
        """Returns a queue. The job of a worker that dies goes back to it after about `ttl` seconds. After `max_time`
        seconds a job's `lost` is set, and it fails. If its block still runs `kill_after` seconds later, the program ends."""
        return Queue(self._calls.queue(name, ttl=ttl, max_time=max_time, kill_after=kill_after))

    def queues(self, *, stale: bool = False, idle: bool = False) -> List[QueueInfo]:
        """Returns the queues that have jobs, and with `idle` also those that only have workers."""
        return run(self._calls.queues(stale=stale, idle=idle))


def _default_socket() -> str:
    """The socket of the user's own agent if there is one, or else that of the packaged agent."""
    runtime = os.environ.get("XDG_RUNTIME_DIR")
    state = os.environ.get("XDG_STATE_HOME") or os.path.expanduser("~/.local/state")
    own = f"{runtime}/edgeraft/edgeraft.sock" if runtime else f"{state}/edgeraft/run/edgeraft.sock"
    return os.environ.get("EDGERAFT_SOCKET") or (own if os.path.exists(own) else SYSTEM_SOCKET)
