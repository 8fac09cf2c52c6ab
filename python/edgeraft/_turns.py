"""Decides which open steps a program settles.

The ledger stays right whatever is decided here. The decision is only about whose code counts, and how soon:

- A program settles its own steps, so that the caller's code decides.
- A step that names nobody to settle it, such as a call from curl or a switch of the version, is settled at once by a program that
  needs the state. Any program settles it after HELP_SECONDS.
- The step of another program is taken over after DEAD_SECONDS without progress, plus time for a large state. It then stays
  with this program, even if it needs another try.

No I/O happens here.
"""
from __future__ import annotations

from itertools import takewhile
from typing import NamedTuple

from ._entries import Settles, Step

HELP_SECONDS = 0.5  # After this time, any program settles a step that names nobody to settle it.
# After this time, a sender is taken for dead. With a shorter time, another program would settle a slow command with what it finds
# on its own device. The value is the default TTL of a lock.
DEAD_SECONDS = 10
DEAD_BYTES_A_SECOND = 500_000  # The sender gets further time at this rate, because it must encode the state.


class Turn(NamedTuple):
    """What a program knows when it decides."""

    program: str  # This name begins each sender of the program.
    now: float
    progress_at: float  # The oldest open step last made progress at this time.
    state_bytes: int
    is_needed: bool  # A read or a hook waits for the state.
    guessed: int  # This is the number of the newest own step for which the program has offered an outcome.
    delay: float  # The delay is random, up to HELP_SECONDS, so that one program helps and not all.

    def is_own(self, step: Step) -> bool:
        return step.program == self.program

    def has_waited(self, since: float) -> bool:
        return self.now >= since + DEAD_SECONDS + self.state_bytes / DEAD_BYTES_A_SECOND + self.delay


def to_settle(steps: list[Step], turn: Turn) -> list[Step]:
    """Returns the open steps for which the program offers outcomes now.

    The program does not wait for the earlier steps of other programs, but guesses what they do. If the guess was wrong, it offers
    another outcome when its step is the oldest. That outcome counts, so no caller starves.
    """
    leading = _leading(steps, turn)
    # One guess at a time is enough: an outcome that was offered for an open step may still count.
    if turn.guessed >= steps[0].number:
        return leading
    later = steps[len(leading):]
    last = max((step.number for step in later if turn.is_own(step)), default=0)
    return leading + [step for step in later if step.number <= last and (turn.is_own(step) or step.settles is Settles.ANYONE)]


def _leading(steps: list[Step], turn: Turn) -> list[Step]:
    """Returns the oldest open steps, as far as this program is to settle them."""
    oldest = steps[0]
    is_abandoned = oldest.settles is not Settles.ANYONE and not turn.is_own(oldest)
    if is_abandoned and not oldest.is_chosen and not turn.has_waited(turn.progress_at):
        return []
    is_needed = turn.is_needed or any(map(turn.is_own, steps))
    if oldest.settles is Settles.ANYONE and not is_needed and turn.now < turn.progress_at + HELP_SECONDS + turn.delay:
        return []

    def is_up_to_me(step: Step) -> bool:
        if step.settles is Settles.ANYONE or turn.is_own(step):
            return True
        # All steps of a dead sender go together. A third program's step goes with them only if it is overdue itself.
        return is_abandoned and (step.program == oldest.program or (not step.is_offered and turn.has_waited(step.arrived)))

    return list(takewhile(is_up_to_me, steps))
