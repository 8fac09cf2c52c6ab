"""The place of a watch in the log."""
from __future__ import annotations

from typing import Any

from ._item import Error, Item, to_item

MARKS = ("current", "progress", "no_leader")
OLDEST = "oldest"  # for `since`: the oldest command that the agent has


class Position:
    """How far a reader of the log has come, over all its connections."""

    def __init__(self, since: int | str | None) -> None:
        self.from_oldest = since == OLDEST  # until the reader has seen a command
        index, _, self.cluster = str(0 if self.from_oldest else since or 0).partition("@")
        if not index.isdigit():
            raise ValueError(f"since is an index, the position of an item or {OLDEST!r}, not {since!r}")
        self.last = int(index)  # the last index of which the reader has all events
        self.resyncs = since is None  # the present keys make up for events that are gone
        self.wants_present = self.resyncs  # the present keys come next
        self.known: set[str] = set()  # the present keys that the reader has seen
        self.events: list[Item] = []  # of one index, or the present keys, until they are complete

    def query(self, prefix: str) -> dict[str, Any]:
        self.events = []
        return {"prefix": prefix, "current": "true"} if self.wants_present else {"prefix": prefix, "from": self.last + 1}

    def enter(self, cluster: str) -> bool:
        """Notes the cluster of a connection. Returns False if its indexes mean another log than those before."""
        before = self.cluster
        self.cluster = cluster or before  # it is not known while the agent starts
        if before in ("", self.cluster):
            return True
        fresh = self.wants_present
        self.interrupted(Error("unknown_position", "this device belongs to another cluster now"))
        return fresh

    def take(self, event: dict[str, Any]) -> list[Item]:
        """Returns the items of an index when its last event has come, followed by the mark that it may be."""
        kind = event["kind"]
        if kind == "no_leader":
            return [self.no_leader()]
        if kind not in MARKS:
            self.events.append(to_item(event))
            if kind == "present" or event.get("more"):
                return []
        self.enter(event.get("cluster", ""))
        items, self.events = self.events, []
        if self.wants_present:  # the reader may know an older state
            gone = self.known.difference(item.key for item in items)
            items = [item for item in items if item.index > self.last]
            items += [Item(key, "", event["index"], "delete") for key in sorted(gone)]
        self.last = event["index"]
        self.wants_present = False
        self.from_oldest = self.from_oldest and not any(item.kind == "command" for item in items)
        if self.resyncs:
            for item in items:
                (self.known.discard if item.kind in ("delete", "expire") else self.known.add)(item.key)
            self.known.discard("")  # of commands
        if kind in MARKS:
            items.append(Item("", "", self.last, kind))
        return [self._placed(item) for item in items]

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
        """Makes up for events that are gone by the present keys. Nothing makes up for commands."""
        if not self.resyncs:
            raise error
        self.wants_present = True

    def _placed(self, item: Item) -> Item:
        item.position = f"{self.last}@{self.cluster}"
        return item
