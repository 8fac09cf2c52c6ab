"""Stores the checkpoints that are due."""
from __future__ import annotations

import contextlib
import logging
from typing import NamedTuple

from ._agent import Agent, Query
from ._item import Error
from ._lease import clock
from ._signal import Signal

# After these codes a checkpoint is offered again, with pauses in seconds. Each offer may write to the cards.
NO_ROOM = {"log_full", "disk_full", "state_full"}
FIRST_ROOM_PAUSE = 1
LAST_ROOM_PAUSE = 60

log = logging.getLogger("edgeraft")


class State(NamedTuple):
    lineage: str
    number: int
    data: bytes

    def position(self) -> Query:
        return {"lineage": self.lineage, "number": self.number}


class Checkpoints:
    """The guard of `signal` protects the fields."""

    def __init__(self, agent: Agent, path: str, signal: Signal) -> None:
        self._agent = agent
        self._path = path + "/checkpoint"
        self._signal = signal
        self._unsent: State | None = None  # the newest one that is due
        self._no_room = False  # the cluster had none for the last one

    def offer(self, state: State) -> None:
        self._unsent = state

    def are_sent(self) -> bool:
        return self._unsent is None or self._no_room

    async def disavow(self, wrong: State) -> None:
        """Gives up all that has grown from a state that differs from the stored one. The agent refuses that state,
        drops what it was handed, and makes the finding."""
        with self._signal.guard:
            self._unsent = None
        with contextlib.suppress(Error):
            await self._agent.attempt("PUT", self._path, wrong.position(), clock() + self._agent.timeout, wrong.data)

    async def run(self) -> None:
        pause = FIRST_ROOM_PAUSE
        while True:
            await self._signal.until(lambda: self._unsent is not None, None)
            sending = self._unsent
            assert sending
            code = await self._store(sending)
            with self._signal.guard:
                self._no_room = code in NO_ROOM  # an object whose commands are at their limit gets no later checkpoint
                if self._unsent is sending and not self._no_room and code != "again":
                    self._unsent = None
            self._signal.wake()
            if self._no_room:
                await self._signal.sleep(pause)
            pause = min(2 * pause, LAST_ROOM_PAUSE) if self._no_room else FIRST_ROOM_PAUSE

    async def _store(self, state: State) -> str:
        """Returns the code of a refusal, "again" without an answer, or ""."""
        try:
            await self._agent.call("PUT", self._path, state.position(), state.data)
        except Error as error:
            if self._agent.is_transient(error):
                return "again"
            if error.code not in ("unknown_position", "state_differs"):
                log.error("a checkpoint was not stored: %s", error)
            return error.code
        return ""
