"""Runs steps on the program's object, and keeps the object in line with the ledger.

The object is only a working copy: it may be ahead of the ledger, or have come out otherwise than the log says. Before the object
serves again, its encoding is compared with the ledger's bytes, and those are loaded if they differ.

A command that raises an exception, or leaves a state that cannot be stored, is undone, and has that error as its result. No I/O
happens here.
"""
from __future__ import annotations

import contextlib
from itertools import groupby
from operator import attrgetter
from typing import NamedTuple

from ._baseline import Baseline
from ._diff import diff
from ._entries import Outcome, Step, steps_sum
from ._item import StateError
from ._ledger import Settlement, State
from ._machine import Lacking, Machine
from ._results import Result, record
from ._text import Text

MAX_RESULTS_BYTES = 1 << 20  # When the results of one outcome reach this size, further results are not recorded.
BATCH_STEPS = 64  # Up to this many steps share one encoding of the state. If one of them fails, each runs again on its own.


class OwnOutcome(NamedTuple):
    """An outcome that this program has made, with the results as the methods returned them."""

    before: str
    after: str
    results: list[Result]


class Runner:
    """The program's object, and how it stands to the ledger. The callers hold the guard of the follower's condition."""

    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self.baseline = Baseline(machine)
        self._base: State | None = None  # `align` sets the state that the object has, and `run` clears it.
        self.ran = 0  # This is the number of the newest step that has had its side effects in this program.
        # `conclude` files each outcome under the `_key` of its first step. It stays until that step is settled or forgotten.
        self._own_outcomes: dict[str | int, list[OwnOutcome]] = {}

    def forget(self, sender: str | None = None) -> None:
        """Drops this program's outcomes for a step that may never be committed, or for all steps."""
        self._own_outcomes = {key: outcomes for key, outcomes in self._own_outcomes.items() if sender not in (None, key)}

    def align(self, state: State) -> bool:
        """Gives the object a state of the ledger. Returns whether the object had that state already."""
        found = self.baseline.data
        if self._base is state and found is not None:
            return True
        self._base = None
        self._machine.version = state.version
        if found != state.text.data:
            self.baseline.load(state.text.data if state.version else self._machine.first)
        self._base = state
        return found == self.baseline.data

    def run(self, steps: list[Step], *, skips: bool = False) -> list[Result]:
        """Runs the next steps, and returns their results.

        A step that this program cannot run raises Lacking, unless `skips` or a person gives it a TypeError as its result. Steps
        that cannot be undone raise StateError if the state after them cannot be stored.
        """
        self._base = None
        results: list[Result] = []
        for can_be_undone, group in groupby(steps, attrgetter("can_be_undone")):
            alike = list(group)
            if can_be_undone:
                for at in range(0, len(alike), BATCH_STEPS):
                    results += self._run_or_undo(alike[at:at + BATCH_STEPS], skips)
            else:
                results += [self._run(step, skips) for step in alike]
                self.baseline.renew()
        return results

    def conclude(self, before: Text, steps: list[Step], results: list[Result]) -> tuple[Outcome, Text]:
        """Returns the outcome of the last steps that have run, and the state after them."""
        change = diff(before.data, self.baseline.renew())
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
            return own
        self.baseline.undo_stray_change()
        self.align(settlement.before)
        results = None
        with contextlib.suppress(StateError):
            results = self.run(settlement.steps, skips=True)
        return results if self.align(settlement.after) else None

    def _run_or_undo(self, steps: list[Step], skips: bool) -> list[Result]:
        before = self.baseline.renew()
        results = []
        for step in steps:
            results.append(self._run(step, skips))
            if results[-1].error is not None:
                break
        else:
            try:
                self.baseline.renew()
            except StateError as error:
                results = [Result(None, StateError(error.code, f"the command is undone, because {error.message}"))]
            else:
                return results
        # Most commands raise before their first change, and a load of a large state is slow.
        if self._machine.matches(before):
            self.baseline.data = before
        else:
            self.baseline.load(before)
        return results if len(steps) == 1 else [result for step in steps for result in self._run_or_undo([step], skips)]

    def _run(self, step: Step, skips: bool) -> Result:
        self.baseline.drop()
        try:
            result = self._machine.run(step)
        except Lacking as lack:
            if step.switches_to or not (skips or step.is_accepted):
                raise
            result = Result(None, TypeError(str(lack)))
        self.ran = max(self.ran, step.number)
        return result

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
