"""The place of a watch in the log.

The agent gives each event a position, which is an opaque text. A reader may begin at one, and then goes on by index and cluster.

The events of one index are handed out only when all have come, so a broken connection never splits a transaction. If events are
gone, a watch of keys catches up from the present keys. A watch of commands raises an error, because nothing can stand in for a
command.
"""
from __future__ import annotations

from typing import Any

from ._item import Error, Item, to_item

MARKS = ("current", "progress", "no_leader")
OLDEST = "oldest"  # As `since`, this word stands for the oldest command that the agent has.


class Position:
    """How far a reader of the log has come, over all its connections."""

    def __init__(self, since: int | str | None) -> None:
        text = str(0 if since is None else since)
        is_index = text.isascii() and text.isdigit()
        if not (is_index or text == OLDEST or "@" in text):
            raise ValueError(f"since is an index, the position of an item or {OLDEST!r}, not {since!r}")
        self.start = "" if is_index else text  # The agent finds this place. The field is cleared when an index is complete.
        self.last = int(text) if is_index else 0  # The reader has all events up to this index.
        self.cluster = ""
        self.text = f"{text}@" if is_index else text  # This is the position of the last item.
        self.resyncs = since is None  # The present keys may make up for events that are gone.
        self.wants_present = self.resyncs  # While this flag is set, a connection begins with the present keys.
        self.known: set[str] = set()  # The reader takes these keys to exist, so a resync can tell which were deleted.
        self.events: list[Item] = []  # The events of one index, or the present keys, wait here until they are complete.

    def query(self, prefix: str) -> dict[str, Any]:
        self.events = []
        return {"prefix": prefix, "current": "true"} if self.wants_present else {"prefix": prefix, "from": self.start or self.last + 1}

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
        self.start = ""
        self.text = event.get("position", "")
        if self.resyncs:
            for item in items:
                (self.known.discard if item.kind in ("delete", "expire") else self.known.add)(item.key)
            self.known.discard("")  # Commands have the empty key.
        if kind in MARKS:
            items.append(Item("", "", self.last, kind))
        return [self._placed(item) for item in items]

    def no_leader(self) -> Item:
        mark = self._placed(Item("", "", self.last, "no_leader"))
        mark.no_leader = True
        return mark

    def interrupted(self, error: Error) -> None:
        """Prepares the next connection after an error."""
        if error.code == "unknown_position":
            self._skip(error)
            self.last = 0
        elif error.code == "compacted":
            self._skip(error)
        elif error.code == "stopping" and not self.events and not self.start:
            self.last = max(self.last, error.resume_from - 1)

    def _skip(self, error: Error) -> None:
        """Arranges that the present keys make up for events that are gone. Raises the error for a watch of commands."""
        if not self.resyncs:
            raise error
        self.wants_present = True

    def _placed(self, item: Item) -> Item:
        """Gives the position of its index to an item that has none of its own, such as a present key."""
        item.position = item.position or self.text
        return item
