"""Commits the seals for commands without a fingerprint, so that a power cut hides no edit."""
from __future__ import annotations

import contextlib

from ._agent import Agent
from ._audit import Audit
from ._handover import Handover
from ._item import Error
from ._machine import Machine
from ._remote import Remote
from ._signal import Signal

RETRY_SECONDS = 1


class Witness:
    """The guard of `signal` protects the audit and the fields."""

    def __init__(self, agent: Agent, remote: Remote, machine: Machine, audit: Audit, handover: Handover, signal: Signal) -> None:
        self._agent = agent
        self._remote = remote
        self._machine = machine
        self._audit = audit
        self._handover = handover
        self._signal = signal
        self._turn = agent.io.Slots(1)
        self._recorded = ("", 0, 0)  # the last result of _news

    async def run(self) -> None:
        while True:
            await self._signal.until(self._is_due, None)
            if not await self.record():
                await self._signal.sleep(RETRY_SECONDS)

    async def record(self) -> bool:
        """Returns False if it is to be tried again."""
        with self._signal.guard:
            if not self._is_due():
                return True
        async with self._turn:
            with contextlib.suppress(Error):
                await self._record()
                return True
        return False

    async def _record(self) -> None:
        audit = self._audit
        with self._signal.guard:
            if not self._is_due():
                return
            news = self._news()
            seal = audit.seal(lends=True) if audit.unsigned.needs_seal(audit.stored) else None
        await self._handover.send()  # it needs no quorum
        if seal:
            await self._commit(seal)
            await self._handover.send()
        with self._signal.guard:
            self._recorded = news

    async def _commit(self, seal: bytes) -> None:
        """Returns when the own stream has brought the seal."""
        machine = self._machine
        at = await self._remote.append(seal)
        lineage: str = at["lineage"]
        number: int = at["number"]
        await self._signal.until(lambda: machine.lineage != lineage or machine.number >= number, self._agent.timeout)

    def _news(self) -> tuple[str, int, int]:
        return self._machine.lineage, self._audit.unsigned.last, self._audit.stored

    def _is_due(self) -> bool:
        audit = self._audit
        return audit.unsigned.last > audit.stored and audit.exposed and audit.doubt is None and self._news() != self._recorded
