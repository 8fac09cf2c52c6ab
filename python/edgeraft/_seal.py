"""Seals a large state: a command with its digest follows the program's last one, so that a replay can be checked."""
from __future__ import annotations

import contextlib

from ._agent import Agent
from ._audit import Audit
from ._codec import encode_seal
from ._http import Blocking, run
from ._item import Error
from ._lease import clock
from ._signal import Signal

WAIT_SECONDS = 1  # lets the commands of one action share a seal
REST_SECONDS = 9  # after a seal, which bounds the wear
PATIENCE_SECONDS = 2  # for which the end of a program waits for the cluster


class Sealer:
    """The guard of `signal` protects the audit and the fields."""

    def __init__(self, agent: Agent, path: str, audit: Audit, signal: Signal) -> None:
        self._agent = agent
        self._path = path + "/append"
        self._audit = audit
        self._signal = signal
        self._unsealed: object = None  # the object, which must stay alive until its state is sealed

    def note_command(self, target: object) -> None:
        self._unsealed = target

    async def run(self) -> None:
        while True:
            await self._signal.until(lambda: self._unsealed is not None, None)
            await self._signal.sleep(WAIT_SECONDS)
            await self._seal(self._agent)
            await self._signal.sleep(REST_SECONDS)

    def finish(self) -> None:
        """Seals at the end of a program. It blocks, because an event loop may have ended by then."""
        run(self._seal(Agent(Blocking(), self._agent.path, PATIENCE_SECONDS)))

    async def _seal(self, agent: Agent) -> None:
        with self._signal.guard:
            claim = self._audit.claim(patient=True) if self._unsealed is not None and not self._signal.ended else None
            self._unsealed = None
        if claim:
            with contextlib.suppress(Error):  # the fingerprints remain
                await agent.attempt("POST", self._path, None, clock() + PATIENCE_SECONDS, encode_seal(claim))
