"""The calls, written once. The blocking client runs the same code."""
from __future__ import annotations

import json
import os
import random
import urllib.parse
from typing import Any, AsyncIterator, Callable, Dict, List, Optional, Set, Tuple

from ._http import Answer, advice, clock
from ._item import Error, Item, NotFound, Value, to_bytes, to_error, to_item, to_text

FIRST_PAUSE, LAST_PAUSE = 0.1, 5.0  # seconds between two tries. The pause doubles each time.

# A request that failed with one of these codes is repeated.
TRANSIENT = {"no_leader", "stopping", "too_many_requests", "too_many_keys", "outcome_unknown"}
# These codes are the outcome of a change, also after an earlier try with an unknown outcome.
SETTLED = {"compare_failed", "not_found", "state_full", "conflict", "key_reused", "key_forgotten"}


class AsyncEdgeraft:
    """The calls of `Edgeraft`, for asyncio."""

    def __init__(self, io: Any, path: str, timeout: float) -> None:
        self._io, self._path, self._timeout = io, path, timeout
        self._reached = False  # only an agent that has answered before is waited for

    async def get(self, key: str, default: Any = None) -> Any:
        try:
            return (await self.read(key)).value
        except NotFound:
            return default

    async def read(self, key: str) -> Item:
        headers, body = await self._call("GET", _path("kv", key))
        left = headers.get("edgeraft-expires-in-ms")
        return Item(key, to_text(body), int(headers["edgeraft-index"]), expires_in=int(left) / 1000 if left else None)

    async def list(self, prefix: str = "") -> AsyncIterator[Item]:
        query = {"prefix": prefix}
        while True:
            page = json.loads((await self._call("GET", "/v1/kv", query))[1])
            for item in page["items"]:
                yield to_item(item)
            if not page.get("next"):
                return
            query["after"] = page["next"]

    async def put(self, key: str, value: Value, *, ttl: Optional[float] = None, if_index: Optional[int] = None,
                  idempotency_key: str = "") -> int:
        query = {"ttl": _ms(ttl), "if_index": if_index}
        return await self._change("PUT", _path("kv", key), query, to_bytes(value), idempotency_key)

    async def delete(self, key: str, *, if_index: Optional[int] = None, idempotency_key: str = "") -> int:
        return await self._change("DELETE", _path("kv", key), {"if_index": if_index}, b"", idempotency_key)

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

    async def propose(self, command: Value, *, idempotency_key: str = "") -> int:
        return await self._change("POST", "/v1/propose", {}, to_bytes(command), idempotency_key)

    async def status(self) -> Dict[str, Any]:
        return dict(json.loads((await self._call("GET", "/v1/status"))[1]))

    async def watch(self, prefix: str = "") -> AsyncIterator[Item]:
        async for item in self._follow(prefix, None):
            if item.kind != "command":
                yield item

    async def commands(self, since: Optional[int] = None) -> AsyncIterator[Item]:
        if since is None:
            since = int((await self._call("GET", "/v1/kv", {"limit": 1}))[0]["edgeraft-applied"])
        async for item in self._follow("", since):
            if item.kind == "command":
                yield item

    def lock(self, name: str, *, ttl: Optional[float] = None, wait: Optional[float] = None) -> AsyncLock:
        return AsyncLock(self, name, ttl, wait)

    async def _follow(self, prefix: str, since: Optional[int]) -> AsyncIterator[Item]:
        """Yields all events after an index, or after the present keys. It goes on after every interruption."""
        position, pause = Position(since), FIRST_PAUSE
        while True:
            try:
                answer = await self._open("GET", "/v1/watch", position.query(prefix), clock() + self._timeout)
                try:
                    if position.enter((await self.status())["cluster"].get("id", "")):
                        answer.deadline = None
                        async for event in answer.events():
                            for item in position.take(event):
                                pause = FIRST_PAUSE
                                yield item
                finally:
                    answer.close()
            except Error as error:
                if not self._is_transient(error) and error.code != "compacted":
                    raise
                position.interrupted(error)
            await self._io.sleep(pause * random.uniform(0.5, 1))
            pause = min(2 * pause, LAST_PAUSE)

    async def _change(self, method: str, path: str, query: Dict[str, Any], body: bytes, key: str) -> int:
        if not key.isprintable():
            raise ValueError("an idempotency key has printable characters only")
        headers = {"Idempotency-Key": key or os.urandom(16).hex()}
        return int(json.loads((await self._call(method, path, query, body, headers))[1])["index"])

    async def _call(self, method: str, path: str, query: Optional[Dict[str, Any]] = None, body: bytes = b"",
                    headers: Optional[Dict[str, str]] = None) -> Tuple[Dict[str, str], bytes]:
        """Repeats a request until its outcome is known. Returns the headers and the body of the answer."""
        deadline, pause, unknown = clock() + self._timeout, FIRST_PAUSE, None
        while True:
            try:
                answer = await self._open(method, path, query, deadline, body, headers)
                try:
                    return answer.headers, await answer.body()
                finally:
                    answer.close()
            except Error as error:
                if error.code == "outcome_unknown":
                    unknown = error
                delay = max(error.retry_after, pause * random.uniform(0.5, 1))
                if not self._is_transient(error) or clock() + delay > deadline:
                    raise error if error.code in SETTLED or not unknown else unknown
            await self._io.sleep(delay)
            pause = min(2 * pause, LAST_PAUSE)

    def _is_transient(self, error: Error) -> bool:
        return error.code in TRANSIENT or error.code == "unreachable" and self._reached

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


class Position:
    """How far a reader of the log has come, over all its connections."""

    def __init__(self, since: Optional[int]) -> None:
        self.since, self.last = since, since or 0  # the last index of which the reader has all events
        self.cluster = ""
        self.wants_present = since is None  # the present keys come next
        self.known: Set[str] = set()  # the present keys that the reader has seen
        self.events: List[Item] = []  # of one index, or the present keys, until they are complete

    def query(self, prefix: str) -> Dict[str, Any]:
        self.events = []
        return {"prefix": prefix, "current": "true"} if self.wants_present else {"prefix": prefix, "from": self.last + 1}

    def enter(self, cluster: str) -> bool:
        """Notes the cluster of a connection. Returns False if its indexes mean another log than those before."""
        before, self.cluster = self.cluster, cluster or self.cluster  # it is not known while the agent starts
        if before in ("", self.cluster) or self.wants_present:
            return True
        self.last = 0
        self._skip(Error("compacted", "this device belongs to another cluster now"))
        return False

    def take(self, event: Dict[str, Any]) -> List[Item]:
        """Returns the items of an index when its last event has come."""
        if event["kind"] != "current":
            self.events.append(to_item(event))
            if event["kind"] == "present" or event.get("more"):
                return []
        items, self.events = self.events, []
        if event["kind"] == "current":  # the reader may know an older state
            gone = self.known.difference(item.key for item in items)
            items = [item for item in items if item.index > self.last]
            items += [Item(key, "", event["index"], "delete") for key in sorted(gone)]
        self.last, self.wants_present = event["index"], False
        if self.since is None:
            for item in items:
                (self.known.discard if item.kind in ("delete", "expire") else self.known.add)(item.key)
        return items

    def interrupted(self, error: Error) -> None:
        """Prepares the next connection after an error."""
        if error.code == "compacted" and error.resume_from > self.last + 1:
            self._skip(error)
        elif error.code == "stopping" and not self.events:
            self.last = max(self.last, error.resume_from - 1)

    def _skip(self, error: Error) -> None:
        """Makes up for events that are gone by the present keys. Nothing makes up for commands."""
        if self.since is not None:
            raise error
        self.wants_present = True


def _path(kind: str, *names: str) -> str:
    return "/".join(["/v1", kind, *(urllib.parse.quote(name, safe="", errors="surrogateescape") for name in names)])


def _ms(seconds: Optional[float]) -> Optional[str]:
    return None if seconds is None else f"{seconds * 1000:.0f}ms"
