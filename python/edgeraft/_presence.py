"""A key that exists for as long as a program runs."""
from __future__ import annotations

import contextlib
import threading

from ._agent import Agent, consistency, route
from ._background import PARTING_SECONDS, Background
from ._http import run
from ._item import Error, Value, to_bytes
from ._lease import clock
from ._session import TRY_SECONDS, Backoff, Session, ask, blocking, is_passing


class Keeper:
    """Keeps the key in place during one `with` block."""

    def __init__(self, agent: Agent, key: str, data: bytes, ttl: float | None) -> None:
        self._agent = blocking(agent)
        self._path = route("kv", key)
        self._data = data
        self._ttl = ttl
        self._session: Session | None = None
        self._is_put = False  # under this session
        self._backoff = Backoff(f"the presence {key!r}")
        self._leaving = threading.Event()
        self.background = Background(self.leave)

    def appear(self) -> None:
        while not self._leaving.is_set():
            try:
                self._ensure()
                return
            except Error as error:
                if not is_passing(error):
                    raise
                self._leaving.wait(self._backoff.after(error))

    def stay(self) -> None:
        """Retries after any error, because no caller could get it."""
        while not self._leaving.is_set():
            try:
                pause = self._ensure().interval
            except Error as error:
                pause = self._backoff.after(error)
            self._leaving.wait(pause)

    def leave(self) -> None:
        self._leaving.set()
        self.background.post(self._release)

    def _release(self) -> None:
        if self._is_put:
            self._remove_unbound()
        if self._session:
            self._session.release()
        self.background.stop()

    def _remove_unbound(self) -> None:
        """A key that a plain put has made since the last look would outlast the session. It may come from any device."""
        index, _ = self._find_unbound(stale=False) or (0, b"")
        if index:
            with contextlib.suppress(Error):
                ask(self._agent, "DELETE", self._path, {"if_index": index})

    def _ensure(self) -> Session:
        if self._session is None or self._session.ended.is_set():
            self._is_put = False
            self._session = Session(self._agent, self._ttl)
        bound = {**self._session.fence, "ephemeral": "true"}
        if not self._is_put:
            ask(self._agent, "PUT", self._path, bound, self._data)
            self._is_put = True
        elif unbound := self._find_unbound(stale=True):
            index, data = unbound
            ask(self._agent, "PUT", self._path, {**bound, "if_index": index}, data)
        self._backoff.reset()
        return self._session

    def _find_unbound(self, *, stale: bool) -> tuple[int, bytes] | None:
        """Returns the index and the value for a key that is missing, or that a plain put has made anew since."""
        try:
            headers, data = run(self._agent.attempt("GET", self._path, consistency(stale), clock() + TRY_SECONDS))
        except Error as error:  # also `forbidden`, for a program that may only write the key
            return (0, self._data) if error.code == "not_found" else None
        return None if headers.get("edgeraft-ephemeral") else (int(headers["edgeraft-index"]), data)


class AsyncPresence:
    """`Presence` for `async with`."""

    def __init__(self, agent: Agent, key: str, value: Value, ttl: float | None) -> None:
        self._agent = agent
        self._key = key
        self._data = to_bytes(value)
        self._ttl = ttl
        self._keeper: Keeper | None = None

    async def __aenter__(self) -> None:
        if self._keeper:
            raise RuntimeError(f"the presence {self._key!r} is in use; call present() for each with block")
        self._keeper = keeper = Keeper(self._agent, self._key, self._data, self._ttl)
        try:
            await keeper.background.call(self._agent.io, keeper.appear)
        except BaseException:
            self._keeper = None
            keeper.leave()
            raise
        keeper.background.post(keeper.stay)

    async def __aexit__(self, *_: object) -> None:
        keeper = self._keeper
        self._keeper = None
        if keeper and not keeper.background.is_inherited():
            keeper.leave()
            await keeper.background.call(self._agent.io, lambda: None, PARTING_SECONDS)


class Presence:
    """A key that exists during a `with` block, and expires if the program or its device dies."""

    def __init__(self, presence: AsyncPresence) -> None:
        self._presence = presence

    def __enter__(self) -> None:
        run(self._presence.__aenter__())

    def __exit__(self, *error: object) -> None:
        run(self._presence.__aexit__(*error))
