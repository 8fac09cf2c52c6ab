"""Gives the agent the outcome of a program's commands, which it stores even if the program is killed.

A small state goes to it whole. Of a large one it gets a seal: a command with a digest, by which a replay is checked.
"""
from __future__ import annotations

import contextlib
from typing import NamedTuple

from ._agent import Agent, Query
from ._audit import Audit
from ._checkpoints import State
from ._codec import Seal, encode_seal
from ._http import Blocking, run
from ._item import Error
from ._lease import clock
from ._machine import Machine
from ._signal import Signal

QUIET_SECONDS = 0.05  # the least time after which a state is looked at that had no time for it
PATIENCE_SECONDS = 2  # for the socket to take a small state


class Parcel(NamedTuple):
    action: str  # the end of the route
    query: Query
    body: bytes


class Handover:
    """The guard of `signal` protects the audit and the fields."""

    def __init__(self, agent: Agent, path: str, machine: Machine, audit: Audit, signal: Signal) -> None:
        self._agent = agent
        self._path = path
        self._machine = machine
        self._audit = audit
        self._signal = signal
        self._parcel: Parcel | None = None  # the newest, until a checkpoint covers it
        self._sent: Parcel | None = None
        self._unpacked: object = None  # the object while its parcel is outdated, so that it stays alive
        self.is_witness = False  # the last command that was packed is not of this program

    def pack(self, *, patient: bool = False) -> None:
        """Takes the present state. Unless it is patient, it leaves a large one to `run` while time is short."""
        machine = self._machine
        claim = self._audit.claim(patient=patient)
        sample = self._audit.small_state()
        at = {"lineage": machine.lineage, "number": machine.number}
        if claim and sample and not (self.is_witness and self._audit.orphan()):  # the state of a sender must not lose against this one
            self._parcel = Parcel("/checkpoint", {**at, "later": "true"}, sample.data)
        elif claim:
            self._parcel = Parcel("/seal", at, encode_seal(Seal(claim, [], {}, self.is_witness)))
        self._unpacked = None if claim or patient else machine.target

    def note_stored(self, lineage: str, number: int) -> None:
        if self._parcel and (self._parcel.query["lineage"] != lineage or self._parcel.query["number"] <= number):
            self._parcel = None

    def drop(self) -> None:
        self._parcel = None
        self._unpacked = None

    def number(self) -> int:
        """Returns the number of the command whose outcome is not stored yet, or 0."""
        return int(self._parcel.query["number"]) if self._parcel else 0

    def state(self) -> State | None:
        """Returns the small state that is not stored yet."""
        parcel = self._parcel
        if parcel is None or parcel.action != "/checkpoint":
            return None
        return State(parcel.query["lineage"], parcel.query["number"], parcel.body)

    async def send(self, *, again: bool = False) -> None:
        parcel = self._parcel
        if parcel is None or (parcel is self._sent and not again):
            return
        with contextlib.suppress(Error):  # it is sent again when the agent is back
            await self._agent.tell("PUT", self._path + parcel.action, parcel.query, clock() + PATIENCE_SECONDS, parcel.body)
            self._sent = parcel

    async def run(self) -> None:
        while True:
            await self._signal.until(lambda: self._unpacked is not None, None)
            await self._signal.sleep(max(self._audit.samples.next_at - clock(), QUIET_SECONDS))
            self._pack_rest()
            await self.send()

    def finish(self) -> None:
        """Hands over at the end of a program. It blocks, because an event loop may have ended by then."""
        self._pack_rest()
        parcel = self._parcel
        self._parcel = None
        if parcel:
            agent = Agent(Blocking(), self._agent.path, PATIENCE_SECONDS)
            with contextlib.suppress(Error):  # it waits for the answer, so that the next start comes after it
                run(agent.attempt("PUT", self._path + parcel.action, parcel.query, clock() + PATIENCE_SECONDS, parcel.body))

    def _pack_rest(self) -> None:
        with self._signal.guard:
            if self._unpacked is not None and not self._signal.ended:
                self.pack(patient=True)
            self._unpacked = None
