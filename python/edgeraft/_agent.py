"""Requests to the agent, which are repeated until their outcome is known or the client's timeout is over.

`change` and `keyed` send an idempotency key, so a repetition takes effect once. A key that `change` chooses goes with an index
from before its first use. The cluster may then forget the key early, because it can refuse a repetition that it could not
recognize. `keyed` sends no such index, because it must work without a leader.

After a try with an unknown outcome, only a code in SETTLED proves what became of the change. Any other error is reported as
outcome_unknown, so that the program does not take the change for refused.
"""
from __future__ import annotations

import json
import os
import random
import re
import urllib.parse
from typing import Any

from ._http import FIRST_PAUSE, LAST_PAUSE, Answer, advice, finite
from ._item import Error, to_error
from ._lease import clock
from ._notices import Outage

AGENT_TIMEOUT = 10  # The agent waits this many seconds for the cluster, unless a request says otherwise.
# A request that failed with one of these codes is repeated.
TRANSIENT = {"no_leader", "stopping", "too_many_requests", "too_many_keys", "outcome_unknown"}
# These codes are the outcome of a change, also after an earlier try with an unknown outcome.
SETTLED = {"compare_failed", "not_found", "state_full", "conflict", "key_reused", "key_forgotten", "wrong_version",
           "checkpoint_needed", "queue_full", "outbox_full", "job_lost", "lock_lost"}
LOOK_FIRST = ("the change may have taken effect or may yet, so look before you repeat it; "
              "to keep trying for longer, pass a larger timeout to connect()")

Query = dict[str, Any]


class Agent:
    """The socket of an agent. `io` decides whether the calls block or use asyncio."""

    def __init__(self, io: Any, path: str, timeout: float | None) -> None:
        self.io = io
        self.path = path
        self.timeout = finite(timeout)
        # These tasks find the index at which `commands` begins. A change waits for them, or the watch could miss that change.
        self.starting: set[Any] = set()
        self.outage: Outage | None = Outage("stale reads may miss newer values")
        self._reached = False  # The first answer of the agent sets this flag.
        self._give_up: float | None = None  # The wait for an agent that has never answered ends at this time.
        self._seen = 0  # This index of the log has been seen, and is sent as Edgeraft-Key-Since.

    async def now(self) -> int:
        """Returns an index at or after every acknowledged change."""
        # No key has a NUL, so the answer lists nothing.
        self._seen = int((await self.call("GET", "/v1/kv", {"prefix": "\0"}))[0]["edgeraft-applied"])
        return self._seen

    async def change(self, method: str, path: str, query: Query, body: bytes, key: str = "") -> dict[str, Any]:
        """Makes a change that takes effect once, however often its request is repeated."""
        if self.starting:
            await self.io.finish(self.starting)
        if key:  # An earlier run of the program may have used this key, so no index is known to lie before its first use.
            return await self.keyed(method, path, query, body, key)
        try:
            return await self._change_since(method, path, query, body, self._seen or await self.now())
        except Error as error:
            if error.after_unknown or error.code not in ("key_forgotten", "bad_request"):
                raise
        # The index may have been too old, or ahead of a recovered log. No try had an unknown outcome, so a new key is safe.
        return await self._change_since(method, path, query, body, await self.now())

    async def keyed(self, method: str, path: str, query: Query, body: bytes, key: str) -> dict[str, Any]:
        """Makes a change that takes effect once, without first asking the cluster for an index. An empty key stands for a new
        key."""
        if not key:
            return dict(json.loads((await self._call_with_new_key(method, path, query, body, {}))[1]))
        if not key.isprintable():
            raise ValueError("an idempotency key has printable characters only")
        return dict(json.loads((await self.call(method, path, query, body, {"Idempotency-Key": key}))[1]))

    async def _change_since(self, method: str, path: str, query: Query, body: bytes, since: int) -> dict[str, Any]:
        answer_headers, answer = await self._call_with_new_key(method, path, query, body, {"Edgeraft-Key-Since": str(since)})
        self._seen = max(self._seen, int(answer_headers.get("edgeraft-index", 0)))
        return dict(json.loads(answer))

    async def _call_with_new_key(self, method: str, path: str, query: Query, body: bytes, headers: dict[str, str]) -> tuple[dict[str, str], bytes]:
        """Makes a request with a random idempotency key."""
        try:
            return await self.call(method, path, query, body, {"Idempotency-Key": os.urandom(16).hex(), **headers})
        except Error as error:
            # The agent advises a repetition with the same key. The program does not know this key, so it gets other advice.
            if error.code == "outcome_unknown":
                causes = [clause for clause in error.message.split("; ") if "idempotency" not in clause.lower()]
                error.message = "; ".join([*causes, LOOK_FIRST])
                error.args = (error.message,)
            raise

    async def fetch(self, method: str, path: str, query: Query | None = None, body: bytes = b"") -> dict[str, Any]:
        """Makes a request as `call` does, and returns the JSON of the answer."""
        return dict(json.loads((await self.call(method, path, query, body))[1]))

    async def call(self, method: str, path: str, query: Query | None = None, body: bytes = b"",
                   headers: dict[str, str] | None = None) -> tuple[dict[str, str], bytes]:
        """Repeats a request until its outcome is known. Returns the headers and the body of the answer."""
        deadline = clock() + self.timeout
        pause = FIRST_PAUSE
        unknown = None
        is_local = path == "/v1/status" or re.fullmatch("/v1/queues/[^/]+/outbox", path)  # These routes take no timeout.
        while True:
            # The agent must give up before this program does, because only the agent knows the reason.
            left = 0.9 * (deadline - clock())
            if left < AGENT_TIMEOUT and not is_local:
                query = {**(query or {}), "timeout": milliseconds(max(left, 0.001))}
            try:
                return await self.attempt(method, path, query, deadline, body, headers)
            except Error as error:
                if error.code == "outcome_unknown":
                    unknown = error
                error.after_unknown = unknown is not None
                delay = max(error.retry_after, pause * random.uniform(0.5, 1))
                if not self.is_transient(error) or clock() + delay > deadline:
                    raise error if error.code in SETTLED or not unknown else unknown
            await self.io.sleep(delay)
            pause = min(2 * pause, LAST_PAUSE)

    def is_transient(self, error: Error) -> bool:
        """Returns whether a request is worth repeating after an error."""
        if error.code != "unreachable" or self._reached:
            return error.code in TRANSIENT or error.code == "unreachable"
        # An agent that has never answered may be starting, but gets only one timeout.
        self._give_up = self._give_up or clock() + self.timeout
        return clock() < self._give_up and not isinstance(error.__cause__, PermissionError)

    async def attempt(self, method: str, path: str, query: Query | None, deadline: float, body: bytes = b"",
                      headers: dict[str, str] | None = None) -> tuple[dict[str, str], bytes]:
        """Makes a request once, and returns the headers and the body of the answer."""
        answer = await self.open(method, path, query, deadline, body, headers)
        try:
            return answer.headers, await answer.body()
        finally:
            answer.close()

    async def open(self, method: str, path: str, query: Query | None, deadline: float, body: bytes = b"",
                   headers: dict[str, str] | None = None) -> Answer:
        """Sends one request and returns the answer if it is a success. The caller closes the answer."""
        connection = await self._connect(deadline)
        # A connection that breaks from here on may have delivered the request, so a change then has an unknown outcome.
        answer = Answer(self.io, connection, deadline, "unreachable" if method == "GET" else "outcome_unknown")
        try:
            await answer.begin(_request(method, path, query, body, headers))
            self._reached = True
            is_read = "edgeraft-applied" in answer.headers and path != "/v1/watch"  # A watch has a warning of its own.
            if is_read and self.outage:
                self.outage.note("edgeraft-no-leader" in answer.headers)
            if answer.status >= 300:
                raise to_error(json.loads(await answer.body())["error"])
        except BaseException:
            answer.close()
            raise
        return answer

    async def _connect(self, deadline: float) -> Any:
        try:
            return await self.io.connect(self.path, deadline)
        except OSError as error:
            raise Error("unreachable", f"the agent does not answer at {self.path}: {advice(error, self.path)}") from error


def _request(method: str, path: str, query: Query | None, body: bytes, headers: dict[str, str] | None) -> bytes:
    given = urllib.parse.urlencode({name: value for name, value in (query or {}).items() if value is not None})
    lines = [f"{method} {path}?{given} HTTP/1.1", "Host: edgeraft", "Connection: close", f"Content-Length: {len(body)}"]
    lines += [f"{name}: {value}" for name, value in (headers or {}).items()]
    return "\r\n".join(lines).encode() + b"\r\n\r\n" + body


def route(kind: str, *names: str) -> str:
    return "/".join(["/v1", kind, *(urllib.parse.quote(name, safe="", errors="surrogateescape") for name in names)])


def consistency(stale: bool) -> Query:
    return {"consistency": "stale"} if stale else {}


def milliseconds(seconds: float | None) -> str | None:
    return None if seconds is None else f"{seconds * 1000:.0f}ms"
