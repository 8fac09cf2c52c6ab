"""The rule of a replicated object: its state is a byte string, and only the log decides how it changes.

A step is a log entry that may change the state. A step is open until an outcome settles it. An outcome counts if:

- it begins with the oldest open step;
- its checksums of the steps, of the state before them and of the state after them are right;
- no cutoff lies between that step and the outcome;
- no earlier outcome in the log meets these conditions.

A program whose outcome has no room appends a cutoff. Checkpoints then settle the steps before it that no earlier outcome settles.
The log decides the number of each such checkpoint (see `cut_off`), and the agent keeps the first that it gets for a number.

So every program that reads the log reaches the same bytes, whatever its code is. Any other checkpoint is a copy of the state at a
number before the oldest open step. The state before the first step is empty. No I/O happens here, and no method of the program runs.
"""
from __future__ import annotations

from itertools import takewhile
from typing import NamedTuple

from ._entries import (
    CUTOFF,
    OUTCOMES,
    Outcome,
    Part,
    Step,
    is_step,
    parse_outcomes,
    parse_part,
    steps_sum,
    unpack,
)
from ._text import Text

MAX_STATE_BYTES = 4 << 20  # The agent has the same limit, in object.MaxCheckpointBytes.


class State(NamedTuple):
    """The encoded state of an object, and the version of the code that is in force."""

    text: Text
    version: int  # The version is 0 before the first step, where each program has the state of its own __init__.


class Settlement(NamedTuple):
    """The steps that one outcome has settled, with the states around them and their recorded results."""

    steps: list[Step]
    before: State
    after: State
    results: list[str]


class CutOff(NamedTuple):
    """The oldest open steps, which only the checkpoint at `number` can settle."""

    steps: list[Step]
    number: int


class Ledger:
    """The settled state and the open steps that follow from a checkpoint and the lines after it.

    `checkpoint <= settled <= number` always holds. The ledger remembers every settlement after `checkpoint`. That needs no limit
    here, because the agent refuses commands when too many follow a checkpoint.
    """

    def __init__(self, number: int, state: State) -> None:
        self.number = number  # `take` sets this to the number of the newest line.
        self.state = state
        self.version = state.version  # This version is in force after the open steps.
        self.open: list[Step] = []  # `take` appends steps in the order of the log, and `_advance` removes the oldest.
        self.last_step = number  # This is the number of the newest settled step, or else of the first checkpoint.
        self.checkpoint = number  # This is the number of the newest checkpoint that is known to agree with the ledger.
        self._first_sum = self.state.text.sum  # This is the checksum of the state at `checkpoint`.
        # Each item has the first and last number of a settlement after `checkpoint`, and the checksum of the state after it.
        self._settlements: list[tuple[int, int, str]] = []

    @property
    def settled(self) -> int:
        """The number up to which `state` covers the log. A checkpoint at this number covers no open step."""
        return self.open[0].number - 1 if self.open else self.number

    def take(self, number: int, time_ms: int, version: int, data: bytes) -> Step | None:
        """Takes the next line, and returns its step if it is a step. The caller then calls `settle` until that returns None."""
        self.number = number
        # A version line may repeat the version in force, and is then no step.
        if version > self.version:
            self.open.append(Step(number, time_ms, self.version, b"", switches_to=version))
            self.version = version
            return self.open[-1]
        if not version and is_step(data):
            self.open.append(Step(number, time_ms, self.version, data))
            return self.open[-1]
        if data == CUTOFF:
            for step in self.open:
                step.cutoff = step.cutoff or number
        elif data.startswith(OUTCOMES):
            self._offer(parse_outcomes(data), number)
        elif part := parse_part(data):
            self._collect(part)
        return None

    def settle(self) -> Settlement | None:
        """Applies the next outcome that counts. Returns None if the oldest open step has no such outcome."""
        outcomes = self.open[0].outcomes if self.open else []
        while outcomes:
            outcome = outcomes.pop(0)
            if after := _applied(outcome, self.state.text):
                outcomes.clear()
                return self._advance(after, outcome.results)
        return None

    def has_judged_all(self) -> bool:
        """Returns whether `settle` has judged all outcomes that begin with the oldest open step."""
        return not (self.open and self.open[0].outcomes)

    def cut_off(self) -> CutOff | None:
        """Returns what the next checkpoint must settle, or None if an outcome can still settle the oldest open step.

        It ends before the step of another program, because only the program that makes a checkpoint knows the results.
        """
        if not self.open or not self.open[0].cutoff:
            return None
        oldest = self.open[0]
        steps = list(takewhile(lambda step: (step.cutoff, step.program) == (oldest.cutoff, oldest.program), self.open))
        return CutOff(steps, min([oldest.cutoff, *(step.number - 1 for step in self.open[len(steps):])]))

    def cover(self, number: int, text: Text) -> Settlement:
        """Settles the open steps up to a number with the state of a checkpoint. Their results are not recorded."""
        return self._advance(text, ["" for step in self.open if step.number <= number])

    def sum_at(self, number: int) -> str | None:
        """Returns the checksum of the state after a number, or None if the ledger has had no state there."""
        if not self.checkpoint <= number <= self.settled:
            return None
        for first, last, checksum in reversed(self._settlements):
            if first <= number:
                # Several steps that share an outcome have no known state between them.
                return checksum if last <= number else None
        return self._first_sum

    def note_checkpoint(self, number: int) -> None:
        """Forgets the settlements that a stored checkpoint covers. The caller has compared the checkpoint with `sum_at`."""
        checksum = self.sum_at(number)
        assert checksum
        self._settlements = [settlement for settlement in self._settlements if settlement[0] > number]
        self._first_sum = checksum
        self.checkpoint = number

    def _offer(self, outcomes: list[Outcome], up_to: int) -> None:
        """Attaches each outcome to its first step, if all its steps are open and have numbers of at most `up_to`.

        While an outcome can still count, its steps are open in every program, whichever checkpoint the program began with.
        """
        places = {step.number: place for place, step in enumerate(self.open) if step.number <= up_to}
        for outcome in outcomes:
            place = places.get(outcome.first, len(places))
            end = place + len(outcome.results)
            steps = self.open[place:end]
            if end <= len(places) and not steps[0].cutoff and steps_sum(steps) == outcome.steps:
                steps[0].outcomes.append(outcome)
                for step in steps:
                    step.is_offered = True

    def _collect(self, part: Part) -> None:
        """Keeps a piece of a long entry, and offers the entry's outcomes when all pieces have come."""
        # The pieces are kept with their last step, so the pieces of a sender that has died are forgotten with that step.
        last = next((step for step in reversed(self.open) if step.number == part.last), None)
        if last is None:
            return
        pieces = last.parts.setdefault(part.name, {})
        pieces.setdefault(part.place, part.data)
        if len(pieces) == part.total:
            del last.parts[part.name]
            self._offer(parse_outcomes(unpack(pieces[place] for place in sorted(pieces))), part.last)

    def _advance(self, text: Text, results: list[str]) -> Settlement:
        steps = self.open[:len(results)]
        del self.open[:len(results)]
        before = self.state
        self.state = State(text, steps[-1].switches_to or steps[-1].version)
        self.last_step = steps[-1].number
        self._settlements.append((steps[0].number, self.last_step, text.sum))
        return Settlement(steps, before, self.state, results)


def _applied(outcome: Outcome, text: Text) -> Text | None:
    """Returns the state after an outcome, or None if the outcome does not count."""
    if outcome.before != text.sum:
        return None
    # The range and the size are checked before the change is applied, because any client can append a malformed outcome.
    if any(sum(piece) > text.size for piece in outcome.change if not isinstance(piece, str)):
        return None
    if not 0 < sum(len(piece) if isinstance(piece, str) else piece[1] for piece in outcome.change) <= MAX_STATE_BYTES:
        return None
    after = text.patched(outcome.change)
    return after if after.sum == outcome.after else None
