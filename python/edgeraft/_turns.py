"""Decides which open steps a program settles. The ledger is right whatever is decided here, so this is only about whose
code counts, and about time. No I/O happens here."""
from __future__ import annotations

from itertools import takewhile
from typing import NamedTuple

from ._entries import Settles, Step

HELP_SECONDS = 0.5  # after which any program settles a step without a caller, such as one from curl
DEAD_SECONDS = 10  # the same for the step of a program that would settle it itself; as long as the default TTL of a lock
DEAD_BYTES_A_SECOND = 500_000  # that program needs time to encode a large state


class Turn(NamedTuple):
    """What a program knows when it decides."""

    program: str  # its name in the steps that it sends
    now: float
    progress_at: float  # when the oldest open step last had a sign of life
    state_bytes: int
    is_needed: bool  # a read or a hook waits for the state
    guessed: int  # the number of the newest own step for which it has offered an outcome
    delay: float  # random, up to HELP_SECONDS, so that one program helps and not all

    def is_own(self, step: Step) -> bool:
        return step.program == self.program

    def has_waited(self, since: float) -> bool:
        return self.now >= since + DEAD_SECONDS + self.state_bytes / DEAD_BYTES_A_SECOND + self.delay


def to_settle(steps: list[Step], turn: Turn) -> list[Step]:
    """Returns those of the open steps for which the program offers outcomes now.

    It does not wait for the earlier steps of others, but guesses what they do. If the guess was wrong, it offers another
    outcome when its step is the oldest. That one counts, so nobody starves.
    """
    leading = _leading(steps, turn)
    if turn.guessed >= steps[0].number:
        return leading
    later = steps[len(leading):]
    last = max((step.number for step in later if turn.is_own(step)), default=0)
    return leading + [step for step in later if step.number <= last and (turn.is_own(step) or step.settles is Settles.ANYONE)]


def _leading(steps: list[Step], turn: Turn) -> list[Step]:
    """Returns the oldest open steps, as far as they are up to this program."""
    oldest = steps[0]
    is_abandoned = oldest.settles is not Settles.ANYONE and not turn.is_own(oldest)
    if is_abandoned and not turn.has_waited(turn.progress_at):
        return []
    is_needed = turn.is_needed or any(map(turn.is_own, steps))
    if oldest.settles is Settles.ANYONE and not is_needed and turn.now < turn.progress_at + HELP_SECONDS + turn.delay:
        return []

    def is_up_to_me(step: Step) -> bool:
        if step.settles is Settles.ANYONE or turn.is_own(step):
            return True
        return is_abandoned and (step.program == oldest.program or (not step.is_offered and turn.has_waited(step.arrived)))

    return list(takewhile(is_up_to_me, steps))
