"""Stores the checkpoints that are due."""
from __future__ import annotations

import logging
from typing import NamedTuple

from ._agent import Query
from ._item import Error
from ._remote import Remote
from ._synchronization import Condition
from ._text import Text

# After these codes a checkpoint is offered again. The pauses, in seconds, are long because each offer may write to the cards.
NO_ROOM = {"log_full", "disk_full", "state_full"}
FIRST_ROOM_PAUSE = 1
LAST_ROOM_PAUSE = 60

log = logging.getLogger("edgeraft")


class Checkpoint(NamedTuple):
    lineage: str
    number: int
    text: Text

    def position(self) -> Query:
        return {"lineage": self.lineage, "number": self.number}


class Checkpoints:
    """The task that sends checkpoints. The guard of the condition protects the fields."""

    def __init__(self, remote: Remote, condition: Condition) -> None:
        self._remote = remote
        self._condition = condition
        self._unsent: Checkpoint | None = None  # `offer` sets the newest checkpoint to send, and `run` clears it.
        self.last_text: Text | None = None  # The last offered state stays here, so that the follower need not fetch it once it is stored.
        self._no_room = False  # The cluster had no room at the last try.

    def offer(self, checkpoint: Checkpoint) -> None:
        self._unsent = checkpoint
        self.last_text = checkpoint.text

    def are_sent(self) -> bool:
        """Returns whether nothing is left to wait for. A checkpoint without room does not hold up a start."""
        return self._unsent is None or self._no_room

    async def run(self) -> None:
        pause = FIRST_ROOM_PAUSE
        while True:
            await self._condition.when(lambda: self._unsent is not None, None)
            sending = self._unsent
            assert sending
            code = await store(self._remote, sending)
            with self._condition.guard:
                # Such a checkpoint must be repeated: an object whose commands are at their limit gets no later checkpoint that is
                # due.
                self._no_room = code in NO_ROOM
                if self._unsent is sending and not self._no_room and code != "again":
                    self._unsent = None
            self._condition.wake()
            if self._no_room:
                await self._condition.sleep(pause)
            pause = min(2 * pause, LAST_ROOM_PAUSE) if self._no_room else FIRST_ROOM_PAUSE


async def store(remote: Remote, checkpoint: Checkpoint) -> str:
    """Marks and stores a checkpoint. Returns "" for success, "again" for a transient error, or else the code of the refusal."""
    try:
        await remote.mark_checked(checkpoint.position(), checkpoint.text.data)
        await remote.store(checkpoint.position(), checkpoint.text.data)
    except Error as error:
        if remote.is_transient(error):
            return "again"
        if error.code not in ("unknown_position", "state_differs"):
            log.error("a checkpoint was not stored: %s", error)
        return error.code
    return ""
