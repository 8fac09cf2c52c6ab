"""Decides which own states become checkpoints, and which stored ones replace the own state. No I/O happens here.

Programs may disagree about a command. The outcome that a caller has got counts. So no program stores a state before the
sender of a fragile command has sealed it, and none takes a checkpoint that is older than a result which it has returned.
"""
from __future__ import annotations

from enum import Enum
from typing import Any

from ._audit import Audit
from ._checkpoints import Checkpoints, State
from ._doubts import Doubt
from ._handover import Handover
from ._machine import Machine
from ._meaning import Sample, differing, meaning


class Ruling(Enum):
    """What becomes of an own state whose bytes differ from a stored checkpoint."""

    EQUIVALENT = "equivalent"  # only caches or further attributes differ; the checkpoint replaces it
    OVERRULED = "overruled"
    STANDS = "stands"


class Offers:
    """The caller holds the guard of the follower."""

    def __init__(self, machine: Machine, audit: Audit, checkpoints: Checkpoints, handover: Handover) -> None:
        self._machine = machine
        self._audit = audit
        self._checkpoints = checkpoints
        self._handover = handover
        self.start_over()

    def start_over(self) -> None:
        self.owed = False  # a checkpoint has fallen due during a doubt
        self.outranked = 0  # the number of the newest checkpoint against which the own state stands
        self._answered = 0  # the number of the newest command whose result a caller of this program has got
        self._withheld: State | None = None
        self._awaited = 0  # the number of the command for whose seal that state waits

    def offer(self) -> None:
        """Offers the present state."""
        machine = self._machine
        if machine.version != machine.newest:  # other code may encode an old state otherwise
            return
        sample = self._audit.checkpoint()
        self.owed = self._audit.doubt is not None
        if sample:
            machine.has_grown = False
            self._withheld = State(machine.lineage, sample.number, sample.data)
            self._awaited = self._audit.orphan() if self._audit.exposed else 0
            self.release()

    def release(self) -> None:
        """Sends a state that has waited for a seal, or gives it up."""
        state = self._withheld
        doubt = self._audit.doubt
        if state and doubt and not doubt.spares(state.number):
            self._withheld = None
            self.owed = True
        elif state and self._awaited <= max(self._audit.recorded(), self._answered):
            self._withheld = None
            self._checkpoints.offer(state)

    def note_answer(self, number: int) -> None:
        self._answered = max(self._answered, number)
        self.release()

    def offer_last_sure_state(self, doubt: Doubt) -> None:
        """Another program may be in doubt about the commands of this one."""
        machine = self._machine
        handed = self._handover.number()
        if handed > self._answered and not doubt.spares(handed):
            self._handover.drop()
        sample = self._audit.before_doubt
        self._audit.before_doubt = None
        if sample and machine.version == machine.newest:
            self._checkpoints.offer(State(machine.lineage, sample.number, sample.data))
        elif mine := self._handover.state():
            self._checkpoints.offer(mine)

    def rule(self, contested: Sample, number: int, checkpoint: bytes) -> Ruling:
        """Takes the newest checkpoint, which may be a later one than that from which `contested` differs."""
        audit = self._audit
        mine = contested if contested.number == number else audit.samples.get(number)
        try:
            theirs = self._machine.codec.decode_state(checkpoint)
        except ValueError:  # the restore tells the reason
            return Ruling.OVERRULED
        # Without an own state to compare, a new attribute may be the only difference if fingerprints vouch for all commands.
        is_wrong = self._contradicts(mine, theirs) if mine else contested.is_exact() and audit.may_diverge
        if not is_wrong:
            return Ruling.EQUIVALENT
        if audit.doubt is None or not audit.doubt.spares(self._answered):
            audit.notices.dispute()
        if number >= self._answered:
            return Ruling.OVERRULED
        audit.stored = number
        self.outranked = number
        self.offer()
        return Ruling.STANDS

    def _contradicts(self, mine: Sample, theirs: dict[str, Any]) -> bool:
        """Compares the attributes that both states have, except for caches."""
        codec = self._machine.codec
        changed = differing(meaning(codec, codec.decode_state(mine.data)), meaning(codec, theirs))
        return any(name in theirs and name in mine.attributes and name not in mine.caches for name in changed)
