"""Runs steps on the program's object, and keeps that in line with the ledger. No I/O happens here.

The object is only a workbench: it may be ahead of the ledger, or have come out otherwise than the log says. Before it
serves again, its encoding is compared with the ledger's bytes, and those are loaded if they differ.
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

MAX_RESULTS_BYTES = 1 << 20  # of one outcome; further results are not recorded


class OwnOutcome(NamedTuple):
    """An outcome that this program has made, with the results as they were returned."""

    before: str
    after: str
    results: list[Result]


class Runner:
    def __init__(self, machine: Machine, notices: Notices) -> None:
        self._machine = machine
        self.baseline = Baseline(machine)
        self.reads = Reads(machine, self.baseline, notices)
        self._base: State | None = None  # to which the object was aligned, if it has run only `ahead` since
        self.ahead: dict[Step, Result] = {}  # the oldest open steps, which have run from the ledger's state
        self.shown: object = None  # the object while callers have seen those steps, so that they do not run again and it stays alive
        self.ran = 0  # the number of the newest step that has had its side effects in this program
        self.is_running = False  # a method of the program is
        self._own_outcomes: dict[str | int, list[OwnOutcome]] = {}  # by their first step, while that is open

    def discard(self) -> None:
        """Gives up the steps that have run ahead. The object stays as it is, so `align` is cheap if they come to count."""
        self._base = None
        self.ahead = {}
        self.shown = None

    def forget(self, sender: str | None = None) -> None:
        """Drops the attempts for a step that may never be committed, or for all steps."""
        self._own_outcomes = {key: outcomes for key, outcomes in self._own_outcomes.items() if sender not in (None, key)}

    def align(self, state: State) -> bool:
        """Gives the object a state of the ledger. Returns whether it had that already."""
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
        """Runs the next step. Unless it `skips` a step that this program cannot run, that raises Lacking."""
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
            self.discard()  # the step has run in part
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
        """Takes settled steps, and `runs` them unless they have had their side effects here. Returns this program's own
        results if it has made the same of the same state."""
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
    """A step that runs before its commit has no number yet."""
    return step.sender if step.settles else step.number
