"""What a program tells a person while it goes on. No I/O happens here, except for the log."""
from __future__ import annotations

import logging

log = logging.getLogger("edgeraft")


class Notices:
    """Each subject is told once."""

    def __init__(self) -> None:
        self._told: set[str] = set()
        self._finding = ""  # of which the agent has not heard yet

    def warn(self, subject: str, text: str) -> None:
        if subject not in self._told:
            self._told.add(subject)
            log.warning("%s", text)

    def report_once(self, subject: str, text: str) -> None:
        """Warns of a change that may be lost, which also becomes a finding."""
        if subject not in self._told:
            self._finding = self._finding or text
        self.warn(subject, text)

    def report(self, text: str) -> None:
        """Is `doubt` for an event, which is told each time."""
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
