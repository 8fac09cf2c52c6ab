"""The place of a watch in the log.

The position `7@CLUSTER` is after index 7, and `7:2@CLUSTER` is after the first two commands of the batch at index 7.

The events of one index are handed out only when all have come, so a broken connection never splits a transaction. If events are
gone, a watch of keys catches up from the present keys. A watch of commands raises an error, because nothing can stand in for a
command. The exception is a watch from "oldest" that has seen no command yet, which skips ahead.
"""
from __future__ import annotations

import re
from typing import Any, NamedTuple

from ._item import Error, Item, to_item

MARKS = ("current", "progress", "no_leader")
OLDEST = "oldest"  # As `since`, this word stands for the oldest command that the agent has.
POSITION = re.compile(r"(?P<index>[0-9]+)(?::(?P<commands>[1-9][0-9]*))?(?:@(?P<cluster>.*))?")


class PartialBatch(NamedTuple):
    """The batch in which a reader resumes. The agent sends the whole batch again."""

    at: int  # This is the index of the batch.
    commands: int  # The reader has had this many of its commands.


class Position:
    """How far a reader of the log has come, over all its connections."""

    def __init__(self, since: int | str | None) -> None:
        self.from_oldest = since == OLDEST  # This flag is cleared when the reader has seen a command.
        parts = POSITION.fullmatch(str(0 if self.from_oldest else since or 0))
        if not parts:
            raise ValueError(f"since is an index, the position of an item or {OLDEST!r}, not {since!r}")
        index = int(parts["index"])
        self.cluster = parts["cluster"] or ""
        self.partial_batch = PartialBatch(index, int(parts["commands"])) if parts["commands"] else None
        self.last = index - 1 if self.partial_batch else index  # The reader has all events up to this index.
        self.resyncs = since is None  # The present keys may make up for events that are gone.
        self.wants_present = self.resyncs  # While this flag is set, a connection begins with the present keys.
        self.known: set[str] = set()  # The reader takes these keys to exist, so a resync can tell which were deleted.
        self.events: list[Item] = []  # The events of one index, or the present keys, wait here until they are complete.

    def query(self, prefix: str) -> dict[str, Any]:
        self.events = []
        return {"prefix": prefix, "current": "true"} if self.wants_present else {"prefix": prefix, "from": self.last + 1}

    def enter(self, cluster: str) -> bool:
        """Notes the cluster of a connection. Returns False if the connection is useless, because its indexes belong to another
        log."""
        before = self.cluster
        self.cluster = cluster or before  # The agent names no cluster while it starts.
        if before in ("", self.cluster):
            return True
        fresh = self.wants_present
        self.interrupted(Error("unknown_position", "this device belongs to another cluster now"))
        return fresh

    def take(self, event: dict[str, Any]) -> list[Item]:
        """Takes an event. After the last event of an index, returns the items of that index, followed by any progress mark."""
        kind = event["kind"]
        if kind == "no_leader":
            return [self.no_leader()]
        if kind not in MARKS:
            self.events.append(to_item(event))
            if kind == "present" or event.get("more"):
                return []
        self.enter(event.get("cluster", ""))
        items, self.events = self.events, []
        if self.wants_present:  # The reader may know an older state, so it gets only the differences.
            gone = self.known.difference(item.key for item in items)
            items = [item for item in items if item.index > self.last]
            items += [Item(key, "", event["index"], "delete") for key in sorted(gone)]
        self.last = event["index"]
        self.wants_present = False
        self.from_oldest = self.from_oldest and not any(item.kind == "command" for item in items)
        if self.resyncs:
            for item in items:
                (self.known.discard if item.kind in ("delete", "expire") else self.known.add)(item.key)
            self.known.discard("")  # Commands have the empty key.
        if kind in MARKS:
            items.append(Item("", "", self.last, kind))
        return self._unseen([self._placed(item) for item in items])

    def no_leader(self) -> Item:
        return self._placed(Item("", "", self.last, "no_leader"))

    def interrupted(self, error: Error) -> None:
        """Prepares the next connection after an error."""
        if error.code == "unknown_position":
            self._skip(error)
            self.last = 0
        elif error.code == "compacted" and self.from_oldest:
            self.last = max(self.last, error.resume_from - 1)
        elif error.code == "compacted" and error.resume_from > self.last + 1:
            self._skip(error)
        elif error.code == "stopping" and not self.events:
            self.last = max(self.last, error.resume_from - 1)

    def _skip(self, error: Error) -> None:
        """Arranges that the present keys make up for events that are gone. Raises the error for a watch of commands."""
        if not self.resyncs:
            raise error
        self.wants_present = True

    def _unseen(self, items: list[Item]) -> list[Item]:
        """Gives each command of a batch its own position, and leaves out the commands that the reader has had."""
        commands = [item for item in items if item.kind == "command"]
        for count, command in enumerate(commands[:-1], 1):
            command.position = self._inside(PartialBatch(self.last, count))
        if self.partial_batch and self.partial_batch.at == self.last and commands:
            return commands[self.partial_batch.commands:]
        return items

    def _placed(self, item: Item) -> Item:
        if self.partial_batch and self.last < self.partial_batch.at:  # A mark has come before the rest of the batch.
            item.position = self._inside(self.partial_batch)
        else:
            item.position = f"{self.last}@{self.cluster}"
        return item

    def _inside(self, batch: PartialBatch) -> str:
        return f"{batch.at}:{batch.commands}@{self.cluster}"
