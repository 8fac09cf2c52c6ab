"""Runs steps on the program's object, and keeps the object in line with the ledger.

The object is only a working copy: it may be ahead of the ledger, or have come out otherwise than the log says. Before the object
serves again, its encoding is compared with the ledger's bytes, and those are loaded if they differ. No I/O happens here.
"""
from __future__ import annotations

import contextlib
from typing import NamedTuple

from ._diff import diff
from ._entries import Outcome, Step, steps_sum
from ._ledger import Settlement, State
from ._machine import Lacking, Machine
from ._notices import Notices
from ._reads import Reads
from ._results import Result, record
from ._stray_changes import Baseline
from ._text import Text

MAX_RESULTS_BYTES = 1 << 20  # When the results of one outcome reach this size, further results are not recorded.


class OwnOutcome(NamedTuple):
    """An outcome that this program has made, with the results as the methods returned them."""

    before: str
    after: str
    results: list[Result]


class Runner:
    """The program's object, and how it stands to the ledger. The callers hold the guard of the follower's condition."""

    def __init__(self, machine: Machine, notices: Notices) -> None:
        self._machine = machine
        self.baseline = Baseline(machine)
        self.reads = Reads(machine, self.baseline, notices)
        # While this is set, the object is that state plus the steps in `ahead`. `align` sets it, and `discard` clears it.
        self._base: State | None = None
        self.ahead: dict[Step, Result] = {}  # These oldest open steps have run on the ledger's state. `discard` empties the dict.
        # This refers to the object while callers may have seen the steps in `ahead`, and is otherwise None. Those steps must then
        # not run again, and the object must stay alive until their outcome is made. The burst and the proposer set the field. A
        # proposal clears it, and so does `discard`.
        self.shown: object = None
        self.ran = 0  # This is the number of the newest step that has had its side effects in this program.
        self.is_running = False  # This flag is set while a step runs the program's code.
        # `conclude` files each outcome under the `_key` of its first step. It stays until that step is settled or forgotten.
        self._own_outcomes: dict[str | int, list[OwnOutcome]] = {}

    def discard(self) -> None:
        """Gives up the steps that have run ahead. The object stays as it is, so `align` is cheap if they come to count."""
        self._base = None
        self.ahead = {}
        self.shown = None

    def forget(self, sender: str | None = None) -> None:
        """Drops this program's outcomes for a step that may never be committed, or for all steps."""
        self._own_outcomes = {key: outcomes for key, outcomes in self._own_outcomes.items() if sender not in (None, key)}

    def align(self, state: State) -> bool:
        """Gives the object a state of the ledger. Returns whether the object had that state already."""
        if self._base is state and not self.ahead:
            return True
        machine = self._machine
        self.discard()
        machine.version = state.version
        found = self.baseline.try_encode()
        if found != state.text.data:
            self.reads.forget()
            self.baseline.drop()
            machine.put_back(state.text.data if state.version else machine.first)
        loaded = self.baseline.try_encode()
        self._base = state
        return loaded is not None and found == loaded

    def run(self, step: Step, *, skips: bool = False) -> None:
        """Runs the next step. A step that this program cannot run raises Lacking, or with `skips` gets a TypeError as its result."""
        self.reads.forget()
        self.baseline.drop()
        self.is_running = True
        try:
            self.ahead[step] = self._machine.run(self._machine.target, step)
        except Lacking as lack:
            if not skips:
                raise
            self.ahead[step] = Result(None, TypeError(str(lack)))
        except BaseException:
            self.discard()  # The step has run in part, so the object must be aligned again.
            raise
        finally:
            self.is_running = False
        self.baseline.mark()
        self.ran = max(self.ran, step.number)

    def run_all(self, steps: list[Step]) -> None:
        """Runs steps as far as this program can, for a look at the state before there is an outcome."""
        with contextlib.suppress(Lacking):
            for step in steps:
                self.run(step)

    def conclude(self, before: Text, steps: list[Step]) -> tuple[Outcome, Text]:
        """Returns the outcome of the last steps that have run, and the state after them. Raises StateError."""
        results = [self.ahead[step] for step in steps]
        change = diff(before.data, self.baseline.encode())
        after = before.patched(change)
        self._own_outcomes.setdefault(_key(steps[0]), []).append(OwnOutcome(before.sum, after.sum, results))
        return Outcome(steps[0].number, steps_sum(steps), before.sum, after.sum, change, self._recorded(results)), after

    def follow(self, settlement: Settlement, *, runs: bool) -> list[Result] | None:
        """Takes settled steps. With `runs`, it also runs them, unless they have had their side effects in this program,
        or one of them switches the version.

        Returns this program's own results if it has made the same of the same state, and otherwise None.
        """
        own = self._take_own_results(settlement)
        if own or not runs or settlement.steps[-1].number <= self.ran or any(step.switches_to for step in settlement.steps):
            self.discard()
            return own
        self.baseline.undo_stray_change()
        self.align(settlement.before)
        for step in settlement.steps:
            self.run(step, skips=True)
        results = list(self.ahead.values())
        return results if self.align(settlement.after) else None

    def _take_own_results(self, settlement: Settlement) -> list[Result] | None:
        """Drops this program's outcomes for settled steps. Returns the results of the outcome that equals the settlement, if any."""
        outcomes = self._own_outcomes.get(_key(settlement.steps[0]), [])
        for step in settlement.steps:
            self._own_outcomes.pop(_key(step), None)
        settled = (settlement.before.text.sum, settlement.after.text.sum, len(settlement.steps))
        return next((results for before, after, results in outcomes if (before, after, len(results)) == settled), None)

    def _recorded(self, results: list[Result]) -> list[str]:
        room = MAX_RESULTS_BYTES
        texts = []
        for result in results:
            texts.append(record(self._machine.codec, result) if room > 0 else "")
            room -= len(texts[-1])
        return texts


def _key(step: Step) -> str | int:
    """Identifies a step by its sender if possible, because a step that runs before its commit has no number yet."""
    return step.sender if step.settles else step.number
