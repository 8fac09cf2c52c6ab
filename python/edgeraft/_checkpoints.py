"""Stores the checkpoints that are due, and vouches for them and for those of others."""
from __future__ import annotations

import logging
from typing import NamedTuple

from ._agent import Query
from ._item import Error
from ._remote import Remote
from ._synchronization import Condition
from ._text import Text

# After these codes a checkpoint is offered again, with pauses in seconds. Each offer may write to the cards.
NO_ROOM = {"log_full", "disk_full", "state_full"}
FIRST_ROOM_PAUSE = 1
LAST_ROOM_PAUSE = 60

log = logging.getLogger("edgeraft")


class Checkpoint(NamedTuple):
    lineage: str
    number: int
    text: Text
    is_stored: bool = False

    def position(self) -> Query:
        return {"lineage": self.lineage, "number": self.number}


class Checkpoints:
    """The guard of `signal` protects the fields."""

    def __init__(self, remote: Remote, condition: Condition) -> None:
        self._remote = remote
        self._condition = condition
        self._unsent: Checkpoint | None = None  # the newest one that is due
        self.last_text: Text | None = None  # of that, also after it is sent
        self._no_room = False  # the cluster had none for the last one

    def offer(self, checkpoint: Checkpoint) -> None:
        self._unsent = checkpoint
        self.last_text = checkpoint.text

    def note(self, stored: Checkpoint) -> None:
        """Takes a checkpoint that this program goes on with."""
        unsent = self._unsent
        if stored.number and (unsent is None or unsent.lineage != stored.lineage or unsent.number < stored.number):
            self._unsent = stored

    def are_sent(self) -> bool:
        return self._unsent is None or self._no_room

    async def run(self) -> None:
        pause = FIRST_ROOM_PAUSE
        while True:
            await self._condition.when(lambda: self._unsent is not None, None)
            sending = self._unsent
            assert sending
            code = await store(self._remote, sending)
            with self._condition.guard:
                self._no_room = code in NO_ROOM  # an object whose commands are at their limit gets no later checkpoint
                if self._unsent is sending and not self._no_room and code != "again":
                    self._unsent = None
            self._condition.wake()
            if self._no_room:
                await self._condition.sleep(pause)
            pause = min(2 * pause, LAST_ROOM_PAUSE) if self._no_room else FIRST_ROOM_PAUSE


async def store(remote: Remote, checkpoint: Checkpoint) -> str:
    """Returns the code of a refusal, "again" without an answer, or ""."""
    try:
        await remote.mark_checked(checkpoint.position(), checkpoint.text.data)
        if not checkpoint.is_stored:
            await remote.store(checkpoint.position(), checkpoint.text.data)
    except Error as error:
        if remote.is_transient(error):
            return "again"
        if error.code not in ("unknown_position", "state_differs"):
            log.error("a checkpoint was not stored: %s", error)
        return error.code
    return ""
