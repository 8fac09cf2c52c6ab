"""The calls, written once. The blocking client runs the same code."""
from __future__ import annotations

import json
import os
import random
import urllib.parse
from typing import Any, AsyncIterator, Callable, Dict, Iterable, Mapping, Optional, Set, Tuple, Union

from . import _txn
from ._http import FIRST_PAUSE, LAST_PAUSE, Answer, advice, clock
from ._item import Error, Index, Item, NotFound, Value, to_bytes, to_error, to_index, to_item, to_text
from ._position import MARKS, Position
from ._proxy import Starting
from ._replica import Hook, Replica

AGENT_TIMEOUT = 10  # seconds for which the agent waits for the cluster, unless a request says otherwise
# A request that failed with one of these codes is repeated.
TRANSIENT = {"no_leader", "stopping", "too_many_requests", "too_many_keys", "outcome_unknown"}
# These codes are the outcome of a change, also after an earlier try with an unknown outcome.
SETTLED = {"compare_failed", "not_found", "state_full", "conflict", "key_reused", "key_forgotten", "wrong_version",
           "checkpoint_needed"}


class AsyncEdgeraft:
    """The calls of `Edgeraft`, for asyncio."""

    def __init__(self, io: Any, path: str, timeout: float) -> None:
        self._io, self._path, self._timeout = io, path, timeout
        self._reached = False
        self._give_up: Optional[float] = None  # when the wait for an agent that has never answered ends
        self._seen = 0  # an index of the log, for Edgeraft-Key-Since
        self._starting: Set[Any] = set()  # the tasks that find where `commands` begins

    async def get(self, key: str, default: Any = None, *, stale: bool = False) -> Any:
        try:
            return (await self.read(key, stale=stale)).value
        except NotFound:
            return default

    async def read(self, key: str, *, stale: bool = False) -> Item:
        headers, body = await self._call("GET", _path("kv", key), _consistency(stale))
        left = headers.get("edgeraft-expires-in-ms")
        return _aged(Item(key, to_text(body), int(headers["edgeraft-index"]), expires_in=int(left) / 1000 if left else None), headers)

    async def list(self, prefix: str = "", *, stale: bool = False) -> AsyncIterator[Item]:
        headers, body = await self._call("GET", "/v1/kv", {"prefix": prefix, **_consistency(stale)})
        page = json.loads(body)
        items = [to_item(item) for item in page["items"]]
        if page.get("next"):  # each page has another index, but a watch begins with all keys at one
            items = []
            events: Any = self._follow(prefix, None, stale, clock() + self._timeout)
            try:
                async for item in events:
                    if item.kind == "current":
                        break
                    if item.kind == "present":
                        items.append(item)
            finally:
                await events.aclose()
        for item in items:
            yield _aged(item, headers)

    async def put(self, key: str, value: Value, *, ttl: Optional[float] = None, if_index: Optional[int] = None,
                  idempotency_key: str = "") -> int:
        query = {"ttl": _ms(ttl), "if_index": if_index}
        return int((await self._change("PUT", _path("kv", key), query, to_bytes(value), idempotency_key))["index"])

    async def delete(self, key: str, *, if_index: Optional[int] = None, idempotency_key: str = "") -> int:
        return int((await self._change("DELETE", _path("kv", key), {"if_index": if_index}, b"", idempotency_key))["index"])

    async def transaction(self, *then: _txn.Step, compare: Optional[Mapping[str, int]] = None,
                          otherwise: Iterable[_txn.Step] = (), idempotency_key: str = "") -> bool:
        body = _txn.encode(compare or {}, then, otherwise)
        return bool((await self._change("POST", "/v1/txn", {}, body, idempotency_key))["succeeded"])

    async def modify(self, key: str, change: Callable[[Optional[str]], Value], *, ttl: Optional[float] = None) -> str:
        while True:
            try:
                old = await self.read(key)
                value, index = change(old.value), old.index
            except NotFound:
                value, index = change(None), 0
            try:
                await self.put(key, value, ttl=ttl, if_index=index)
                return to_text(to_bytes(value))
            except Error as error:
                if error.code != "compare_failed":
                    raise

    async def propose(self, command: Value, *, idempotency_key: str = "") -> Index:
        return to_index(await self._change("POST", "/v1/propose", {}, to_bytes(command), idempotency_key))

    async def status(self) -> Dict[str, Any]:
        return dict(json.loads((await self._call("GET", "/v1/status"))[1]))

    async def watch(self, prefix: str = "", *, stale: bool = False, progress: bool = False) -> AsyncIterator[Item]:
        async for item in self._follow(prefix, None, stale):
            if item.kind != "command" and (progress or item.kind not in MARKS):
                yield item

    def commands(self, since: Union[int, str, None] = None, *, progress: bool = False) -> AsyncIterator[Item]:
        start = self._io.begin(self._now) if since is None else None
        if start:
            self._starting.add(start)
            start.add_done_callback(self._starting.discard)

        async def follow() -> AsyncIterator[Item]:
            async for item in self._follow("", since if since is not None else await (start or self._now())):
                if item.kind == "command" or (progress and item.kind in MARKS):
                    yield item
        return follow()

    def replicate(self, name: str, target: object, *, on_command: Optional[Hook] = None) -> Starting:
        return Starting(self._replica(name, target, on_command))

    def lock(self, name: str, *, ttl: Optional[float] = None, wait: Optional[float] = None) -> AsyncLock:
        return AsyncLock(self, name, ttl, wait)

    def _replica(self, name: str, target: object, on_command: Optional[Hook]) -> Replica:
        return Replica(self, _path("objects", name), target, on_command)

    async def _now(self) -> int:
        """Returns an index at or after every acknowledged change. No key has a NUL, so the list is empty."""
        self._seen = int((await self._call("GET", "/v1/kv", {"prefix": "\0"}))[0]["edgeraft-applied"])
        return self._seen

    async def _follow(self, prefix: str, since: Union[int, str, None], stale: bool = False,
                      deadline: Optional[float] = None) -> AsyncIterator[Item]:
        """Yields all events after an index, or after the present keys. It goes on after every interruption."""
        position, pause, modern = Position(since), FIRST_PAUSE, True
        while True:
            query = position.query(prefix)
            if modern:
                query.update(_consistency(stale), progress="true", cluster=position.cluster or None)
            try:
                answer = await self._open("GET", "/v1/watch", query, deadline or clock() + self._timeout)
                try:
                    if position.enter(answer.headers.get("edgeraft-cluster") or (await self.status())["cluster"].get("id", "")):
                        answer.deadline = deadline
                        async for event in answer.events():
                            for item in position.take(event):
                                pause = FIRST_PAUSE
                                yield _aged(item, answer.headers) if item.kind == "present" else item
                finally:
                    answer.close()
            except Error as error:
                if error.code == "bad_request" and modern:
                    modern = False  # agents up to c403432 refuse these parameters
                    continue
                resumes = self._is_transient(error) or error.code in ("compacted", "unknown_position")
                if not resumes or (deadline and clock() >= deadline):
                    raise
                position.interrupted(error)
            await self._io.sleep(pause * random.uniform(0.5, 1))
            pause = min(2 * pause, LAST_PAUSE)

    async def _change(self, method: str, path: str, query: Dict[str, Any], body: bytes, key: str) -> Dict[str, Any]:
        """Makes a change once. The cluster may forget a key early if it comes with an index from before its first use."""
        if not key.isprintable():
            raise ValueError("an idempotency key has printable characters only")
        if self._starting:
            await self._io.finish(self._starting)
        if key:  # an earlier run of the program may have used it
            return dict(json.loads((await self._call(method, path, query, body, {"Idempotency-Key": key}))[1]))
        try:
            return await self._change_since(method, path, query, body, self._seen or await self._now())
        except Error as error:
            if error.after_unknown or error.code not in ("key_forgotten", "bad_request"):
                raise
        # The index may have been too old, or ahead of a recovered log.
        return await self._change_since(method, path, query, body, await self._now())

    async def _change_since(self, method: str, path: str, query: Dict[str, Any], body: bytes, since: int) -> Dict[str, Any]:
        headers = {"Idempotency-Key": os.urandom(16).hex(), "Edgeraft-Key-Since": str(since)}
        answer_headers, answer = await self._call(method, path, query, body, headers)
        self._seen = max(self._seen, int(answer_headers.get("edgeraft-index", 0)))
        return dict(json.loads(answer))

    async def _call(self, method: str, path: str, query: Optional[Dict[str, Any]] = None, body: bytes = b"",
                    headers: Optional[Dict[str, str]] = None) -> Tuple[Dict[str, str], bytes]:
        """Repeats a request until its outcome is known. Returns the headers and the body of the answer."""
        deadline, pause, unknown = clock() + self._timeout, FIRST_PAUSE, None
        while True:
            # The agent gives up first, because it knows the reason.
            left = 0.9 * (deadline - clock())
            if left < AGENT_TIMEOUT and path != "/v1/status":
                query = {**(query or {}), "timeout": _ms(max(left, 0.001))}
            try:
                answer = await self._open(method, path, query, deadline, body, headers)
                try:
                    return answer.headers, await answer.body()
                finally:
                    answer.close()
            except Error as error:
                if error.code == "outcome_unknown":
                    unknown = error
                error.after_unknown = unknown is not None
                delay = max(error.retry_after, pause * random.uniform(0.5, 1))
                if not self._is_transient(error) or clock() + delay > deadline:
                    raise error if error.code in SETTLED or not unknown else unknown
            await self._io.sleep(delay)
            pause = min(2 * pause, LAST_PAUSE)

    def _is_transient(self, error: Error) -> bool:
        if error.code != "unreachable" or self._reached:
            return error.code in TRANSIENT or error.code == "unreachable"
        self._give_up = self._give_up or clock() + self._timeout  # the agent may be starting, too
        return clock() < self._give_up and not isinstance(error.__cause__, PermissionError)

    async def _open(self, method: str, path: str, query: Optional[Dict[str, Any]], deadline: float, body: bytes = b"",
                    headers: Optional[Dict[str, str]] = None) -> Answer:
        """Sends one request and returns the answer if it is a success. The caller closes it."""
        given = urllib.parse.urlencode({name: value for name, value in (query or {}).items() if value is not None})
        lines = [f"{method} {path}?{given} HTTP/1.1", "Host: edgeraft", "Connection: close", f"Content-Length: {len(body)}"]
        lines += [f"{name}: {value}" for name, value in (headers or {}).items()]
        try:
            connection = await self._io.connect(self._path, deadline)
        except OSError as error:
            raise Error("unreachable", f"the agent does not answer at {self._path}: {advice(error)}") from error
        answer = Answer(self._io, connection, deadline, "unreachable" if method == "GET" else "outcome_unknown")
        try:
            await answer.begin("\r\n".join(lines).encode() + b"\r\n\r\n" + body)
            self._reached = True
            if answer.status >= 300:
                raise to_error(json.loads(await answer.body())["error"])
        except BaseException:
            answer.close()
            raise
        return answer


class AsyncLock:
    """The lock of `Lock`, for `async with`."""

    def __init__(self, calls: AsyncEdgeraft, name: str, ttl: Optional[float], wait: Optional[float]) -> None:
        self._calls, self._io, self.name = calls, calls._io, name
        self._options, self._ttl = (ttl, wait), 0.0
        self._asked = 0.0  # just before the newest renewal that succeeded was asked for
        self.token = 0

    async def __aenter__(self) -> AsyncLock:
        self.lost, self._released = self._io.Event(), self._io.Event()
        ttl, wait = self._options
        until = None if wait is None else clock() + wait
        while not await self._acquire(ttl, until):
            pass
        self._stop = self._io.start(self._keep())
        return self

    async def __aexit__(self, *_: object) -> None:
        self._released.set()
        self._stop()
        await self._release()

    async def _release(self) -> None:
        try:
            await self._ask("release", clock() + self._ttl / 2)
        except Error:
            pass  # the lock is free after its TTL

    async def _ask(self, action: str, deadline: float, **query: Any) -> Dict[str, Any]:
        if action != "acquire":
            query["token"] = self.token
        answer = await self._calls._open("POST", _path("locks", self.name, action), query, deadline)
        try:
            return dict(json.loads(await answer.body()))
        finally:
            answer.close()

    async def _acquire(self, ttl: Optional[float], until: Optional[float]) -> bool:
        """Asks for the lock once and returns whether this program owns it."""
        wait = 5.0 if until is None else min(max(until - clock(), 0), 5)
        asked = clock()
        try:
            lock = await self._ask("acquire", asked + self._calls._timeout, ttl=_ms(ttl), wait=_ms(wait))
            self.token, self._ttl = lock["token"], lock["ttl_ms"] / 1000
            if await self._renew_first(asked + 0.8 * self._ttl):
                return True
            await self._release()
            return False
        except Error as error:
            is_held = error.code in ("lock_held", "lock_lost")
            if not is_held and not self._calls._is_transient(error) or until is not None and clock() >= until:
                raise
            if not is_held:
                await self._io.sleep(max(error.retry_after, FIRST_PAUSE))
            return False

    async def _renew_first(self, deadline: float) -> bool:
        """Repeats the first renewal until it succeeds, because only a renewal makes an owner."""
        while clock() < deadline:
            self._asked = clock()
            try:
                await self._ask("renew", deadline)
                return clock() < self._asked + self._ttl / 2
            except Error as error:
                if error.code == "lock_lost":
                    return False
            await self._io.sleep(FIRST_PAUSE)
        return False

    async def _keep(self) -> None:
        """Renews the lock until it is released or lost."""
        ask_at = self._asked + self._ttl / 10
        while True:
            lost_at = self._asked + self._ttl / 2
            # The pauses are short, because a device that was suspended must notice it.
            if await self._io.wait(self._released, min(max(min(ask_at, lost_at) - clock(), 0), 1)):
                return
            now = clock()
            if now >= lost_at:
                break
            if now < ask_at:
                continue
            try:
                lock = await self._ask("renew", min(lost_at, now + self._ttl / 4))
                if lock.get("successor"):
                    break
                self._asked, ask_at = now, now + self._ttl / 10
            except Error as error:
                if error.code == "lock_lost":
                    break
                ask_at = now + self._ttl / 20
        self.lost.set()


def _path(kind: str, *names: str) -> str:
    return "/".join(["/v1", kind, *(urllib.parse.quote(name, safe="", errors="surrogateescape") for name in names)])


def _consistency(stale: bool) -> Dict[str, Any]:
    return {"consistency": "stale"} if stale else {}


def _aged(item: Item, headers: Dict[str, str]) -> Item:
    contact = headers.get("edgeraft-leader-contact-ms")
    if contact:
        item.age = float("inf") if contact == "unknown" else int(contact) / 1000
    return item


def _ms(seconds: Optional[float]) -> Optional[str]:
    return None if seconds is None else f"{seconds * 1000:.0f}ms"
