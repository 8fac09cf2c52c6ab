"""The agent's routes for one object, and the findings that a program reports there.

object_stopped says that a program cannot go on, and is withdrawn when it has caught up. object_unsure says that a change may be
lost, and stays until a person dismisses it. With EDGERAFT_REPLAY, a person accepts what the present code makes of the open steps
up to a number.
"""
from __future__ import annotations

import contextlib
import copy
import hashlib
import logging
import os
from typing import Any

from ._agent import Agent, Query, consistency, route
from ._item import Error, NotFound
from ._lease import clock

ENCODING = "python"
REPLAY_VARIABLE = "EDGERAFT_REPLAY"  # The value is NAME:NUMBER, with commas between several.
REPORT_SECONDS = 3  # A report or a handover waits this long for the agent.
MAX_REPORT_BYTES = 4096

log = logging.getLogger("edgeraft")


class Remote:
    """The calls on one object, by a program whose newest version is `version`."""

    def __init__(self, agent: Agent, name: str, version: int) -> None:
        self._agent = agent
        self._version = version
        self._reported = False  # This flag is set while the object may have the finding object_stopped for this device.
        self._unsure = ""  # This reason for object_unsure stays until the agent has taken it.
        self.name = name
        self.path = route("objects", name)
        self.accepted = _accepted(name, os.environ.get(REPLAY_VARIABLE, ""))

    def through(self, agent: Agent) -> Remote:
        """Returns a copy that uses another client. The copy inherits the reports that are still to be made."""
        other = copy.copy(self)
        other._agent = agent
        return other

    async def open(self) -> dict[str, Any]:
        """Creates the object if necessary, and switches it to this version."""
        return self._noted(await self._agent.fetch("PUT", self.path, {"version": self._version, "encoding": ENCODING}))

    async def open_stale(self) -> dict[str, Any]:
        """Opens the object as `open` does, but needs no leader if this device has the object in the program's version."""
        with contextlib.suppress(NotFound):
            shown = await self.show(stale=True)
            if shown["version"] == self._version and shown.get("encoding") == ENCODING:
                return self._noted(shown)
        return await self.open()

    async def show(self, *, stale: bool = False) -> dict[str, Any]:
        return await self._agent.fetch("GET", self.path, consistency(stale))

    async def append(self, command: bytes) -> dict[str, Any]:
        try:
            return await self._agent.change("POST", self.path + "/append", {"version": self._version}, command)
        except Error as error:
            if error.code != "wrong_version":
                raise
        await self.open()  # A restore may have brought back an earlier version.
        return await self._agent.change("POST", self.path + "/append", {"version": self._version}, command)

    async def append_note(self, entry: bytes) -> int:
        """Appends an entry that is no step, whatever version is in force. Returns its number."""
        return int((await self._agent.change("POST", self.path + "/append", {}, entry))["number"])

    async def store(self, position: Query, data: bytes) -> None:
        await self._agent.call("PUT", self.path + "/checkpoint", position, data)

    async def mark_checked(self, position: Query, data: bytes) -> None:
        """Marks a checkpoint before it is stored. The module of release 0.7 reports object_unsure for one without a mark."""
        try:
            await self._agent.call("PUT", self.path + "/checked", {**position, "sha256": hashlib.sha256(data).hexdigest()}, b"")
        except Error as error:
            if self.is_transient(error):  # Any other error comes from a full cluster or a restore, and the checkpoint matters more.
                raise

    async def hand_over(self, position: Query, data: bytes) -> None:
        """Gives the agent a checkpoint to store when this program has ended."""
        await self._agent.attempt("PUT", self.path + "/checkpoint", {**position, "later": "true"}, clock() + REPORT_SECONDS, data)

    def is_transient(self, error: Error) -> bool:
        return self._agent.is_transient(error)

    def explain(self, obstacle: Error, number: int) -> Error:
        """Returns the error for a step that no program settles, with the ways out."""
        version = f" Keep version {self._version} in it, because that is in force now." if self._version > 1 else ""
        return Error(obstacle.code, f"{self.name}: {obstacle.message}, and no other program has recorded an outcome. Nothing is lost. Start "
                     f"the program once with the code that those commands had.{version} Or, to take what the present code makes of them, "
                     f"start it once with {REPLAY_VARIABLE}={self.name}:{number} in its environment")

    async def report(self, error: Error) -> None:
        """Reports the finding object_stopped. A failure is ignored, because the callers get the error anyway."""
        log.error("the object %s has stopped: %s", self.name, error)
        self._reported = True
        with contextlib.suppress(Error):
            await self._agent.attempt("PUT", self.path + "/stopped", None, clock() + REPORT_SECONDS, _cut(error.message))

    async def report_unsure(self, reason: str = "") -> bool:
        """Reports the finding object_unsure, or repeats a report that has failed. Returns False if another try may succeed soon."""
        self._unsure = self._unsure or reason
        if self._unsure:
            try:
                await self._agent.attempt("PUT", self.path + "/unsure", None, clock() + REPORT_SECONDS, _cut(self._unsure))
            except Error as error:
                return not self.is_transient(error)
            self._unsure = ""
        return True

    async def clear_report(self) -> None:
        if self._reported:
            with contextlib.suppress(Error):
                await self._agent.attempt("DELETE", self.path + "/stopped", None, clock() + REPORT_SECONDS)
                self._reported = False

    def _noted(self, shown: dict[str, Any]) -> dict[str, Any]:
        self._reported = self._reported or bool(shown.get("stopped"))
        return shown


def _cut(reason: str) -> bytes:
    return reason.encode(errors="replace")[:MAX_REPORT_BYTES]


def _accepted(name: str, setting: str) -> int:
    """Returns the number up to which a person has accepted a replay with the present code."""
    for entry in filter(None, setting.split(",")):
        given, _, number = entry.strip().partition(":")
        if not number.isdigit():
            raise ValueError(f"{REPLAY_VARIABLE} has {entry!r}; give NAME:NUMBER, as the error of the object says")
        if given == name:
            return int(number)
    return 0
