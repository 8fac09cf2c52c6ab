"""Commits the seals that the senders of commands do not, so that a power cut hides no edit and no changed setting."""
from __future__ import annotations

import contextlib
from typing import Callable

from ._agent import Agent
from ._audit import Audit
from ._codec import parse_seal
from ._handover import Handover
from ._item import Error
from ._lease import clock
from ._machine import Machine
from ._remote import Remote
from ._signal import Signal

RETRY_SECONDS = 1
SENDER_SECONDS = 0.2  # for the sender of a fragile command to commit its own seal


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
        self._recorded = ("", 0, 0, 0)  # the last result of _news

    async def run(self) -> None:
        while True:
            await self._signal.until(self._is_due, None)
            if not await self.record():
                await self._signal.sleep(RETRY_SECONDS)

    async def record(self) -> bool:
        """Returns False if it is to be tried again. It waits for the stream."""
        with self._signal.guard:
            if not self._is_due():
                return True
            orphan = self._audit.orphan()
            lineage = self._machine.lineage
        with contextlib.suppress(Error):
            await self.await_seal(orphan)
            await self._handover.send()  # it needs no quorum
            number = await self._commit(orphan)
            await self._await(lambda: self._machine.number >= number or self._machine.lineage != lineage, self._agent.timeout)
            await self._handover.send()  # the state now covers the seal
            return True
        return False

    async def await_seal(self, orphan: int) -> None:
        """Gives the sender of a fragile command its time."""
        if orphan:
            await self._await(lambda: self._audit.recorded() >= orphan, SENDER_SECONDS)

    async def record_in_stream(self) -> None:
        """Is for the task that applies the stream, and leaves a command with a fingerprint to its sender."""
        await self._handover.send()
        if self._audit.unsigned.needs_seal(self._audit.stored):
            with contextlib.suppress(Error):  # run tries again
                await self._commit(0)

    async def _commit(self, orphan: int) -> int:
        """Returns the number of the seal, or 0 if none is needed."""
        audit = self._audit
        async with self._turn:
            with self._signal.guard:
                unsigned = audit.unsigned
                news = self._news()
                lends = unsigned.needs_seal(audit.stored)
                is_needed = self._is_due() and (lends or audit.recorded() < orphan)
                command = audit.seal(is_witness=True, lends=lends) if is_needed else None
                is_done = is_needed or audit.orphan() <= orphan
            number: int = (await self._remote.append(command))["number"] if command else 0
            with self._signal.guard:
                if command and (seal := parse_seal(command)):
                    unsigned.note_seal(number, seal, is_current=True)
                if is_done:
                    self._recorded = news
            return number

    async def _await(self, done: Callable[[], bool], seconds: float) -> None:
        deadline = clock() + seconds
        await self._signal.until(lambda: done() or clock() >= deadline, seconds)

    def _news(self) -> tuple[str, int, int, int]:
        return self._machine.lineage, self._audit.unsigned.last, self._audit.orphan(), self._audit.stored

    def _is_due(self) -> bool:
        audit = self._audit
        has_work = audit.unsigned.last > audit.stored or audit.orphan() > 0
        return has_work and audit.exposed and audit.doubt is None and self._news() != self._recorded
