"""What a program tells a person while it goes on. No I/O happens here, except for the log."""
from __future__ import annotations

import logging

log = logging.getLogger("edgeraft")


class Notices:
    """The reason for object_unsure that the agent has yet to get."""

    def __init__(self) -> None:
        self._finding = ""  # The first reason stays here until `take_finding` returns it.

    def report(self, text: str) -> None:
        """Logs a warning and makes it a finding."""
        self._finding = self._finding or text
        log.warning("%s", text)

    def take_finding(self) -> str:
        text = self._finding
        self._finding = ""
        return text


class Outage:
    """A warning that is logged once each time the device loses its leader."""

    def __init__(self, consequence: str) -> None:
        self._consequence = consequence
        self._is_told = False

    def note(self, no_leader: bool) -> None:
        if no_leader and not self._is_told:
            log.warning("this device hears no leader, so %s", self._consequence)
        self._is_told = no_leader
