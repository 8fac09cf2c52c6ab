"""Makes the outcomes that a program offers for open steps.

Each step gets an outcome of its own if that is cheap, so that a hook reads the state right after its command. Steps that this
program does not decide are run only as a guess of the state that its own steps will meet.

A program that cannot run the oldest step raises Obstacle, and offers nothing for it. A step of an earlier module that runs again
after its caller may have seen a result becomes the finding object_unsure. No I/O happens here.
"""
from __future__ import annotations

from collections.abc import Iterator
from itertools import groupby
from typing import NamedTuple

from ._diff import diff
from ._entries import Outcome, Settles, Step
from ._item import Error, StateError
from ._ledger import Ledger
from ._machine import Lacking, Machine
from ._notices import Notices
from ._results import Result
from ._runner import Runner
from ._seals import Claims
from ._text import Text

# Steps get outcomes of their own up to this number of steps, and up to this product of that number and the state's size.
SINGLE_STEPS = 64
SINGLE_BYTES = 1 << 20


class Proposal(NamedTuple):
    """The outcomes that a program appends together."""

    outcomes: list[Outcome]
    last: int  # This is the number of the last step, and `after` is the state after it.
    after: Text


class Obstacle(Error):
    """This program cannot settle the oldest open step, though another program may."""


class Group(NamedTuple):
    """Steps that share an outcome."""

    steps: list[Step]
    is_guess: bool  # The steps run only to learn the state before the next group, and get no outcome.


class Proposer:
    """Makes proposals for one ledger."""

    def __init__(self, machine: Machine, runner: Runner, ledger: Ledger, notices: Notices, program: str) -> None:
        self._runner = runner
        self._ledger = ledger
        self._notices = notices
        self._program = program
        self.claims = Claims(machine, ledger)  # The view passes each entry to it.

    def propose(self, chosen: list[Step]) -> Proposal | None:
        """Runs the chosen open steps and the steps before them, and returns their outcomes. Raises Obstacle."""
        groups = self._groups(chosen)
        self._runner.baseline.undo_stray_change()  # A change by other code would otherwise be stored as a part of the outcome.
        self._runner.align(self._ledger.state)
        outcomes: list[Outcome] = []
        proposal = None
        try:
            for outcome, last, after in self._run_groups(groups):
                outcomes.append(outcome)
                proposal = Proposal(outcomes, last, after)
        except Obstacle:
            # The outcomes before a failure are still offered, unless a checkpoint must cover all steps. A failed guess is no
            # problem, because its steps are up to other programs.
            if chosen[0].cutoff or not (proposal or groups[0].is_guess):
                raise
        if proposal:
            self._report_reruns([step for step in chosen if step.number <= proposal.last])
        return proposal

    def _groups(self, chosen: list[Step]) -> list[Group]:
        """Divides the open steps, up to the last chosen step, into the groups that share an outcome or a guess."""
        decided = set(chosen)
        is_cheap = len(chosen) <= SINGLE_STEPS and len(chosen) * self._ledger.state.text.size <= SINGLE_BYTES

        def kind(step: Step) -> object:
            if step not in decided:
                return "guess"
            if self.claims.covers(step) and step.program != self._program:
                return "sealed"  # None of these steps may count before the claim is checked.
            if step.cutoff:
                return "cut off"  # The program's own results count only if its run is the whole settlement.
            if not step.can_be_undone:
                return "lasting"  # One of these steps may repair a state that an earlier one has made unstorable.
            return step.number if is_cheap else step.program == self._program

        steps = [step for step in self._ledger.open if step.number <= chosen[-1].number]
        return [Group(list(group), name == "guess") for name, group in groupby(steps, kind)]

    def _run_groups(self, groups: list[Group]) -> Iterator[tuple[Outcome, int, Text]]:
        """Yields each outcome with the number of its last step and the state after it."""
        settled = self._ledger.state.text
        before: Text | None = settled
        for steps, is_guess in groups:
            if is_guess:
                self._run(steps)
                before = None
                continue
            before = before or settled.patched(diff(settled.data, self._runner.baseline.renew()))
            outcome, before = self._runner.conclude(before, steps, self._run(steps))
            if self.claims.contradicts(steps, before.data):
                raise Obstacle("state_differs", f"after command {steps[-1].number}, {steps[-1].name}, a program with an earlier module had another state "
                               "than this one: a command has been edited, depends on something outside of the state, or does not do the same each time")
            yield outcome, steps[-1].number, before

    def _run(self, steps: list[Step]) -> list[Result]:
        """Runs steps, and returns their results. Raises Obstacle if this program's code does not fit a step."""
        try:
            results = self._runner.run(steps)
        except Lacking as lack:
            raise Obstacle("wrong_version", str(lack)) from None
        except StateError as error:
            raise Obstacle(error.code, f"after the commands of an earlier module, up to {steps[-1].number}, {error.message}") from None
        for step, result in zip(steps, results):
            # If an edited method refuses the arguments of an old call, storing the TypeError as the result would lose that call.
            # The error is a result only if a claim can show that the call was refused before, or a person has accepted it.
            is_old = step.is_replay and step.program != self._program and not step.is_accepted and not self.claims.covers(step)
            if is_old and _refuses_arguments(result.error):
                raise Obstacle("wrong_version", f"command {step.number}, {step.name}, does not fit its method any more: {result.error}")
        return results

    def _report_reruns(self, steps: list[Step]) -> None:
        """Reports a finding if the caller of a step may have seen the result of another run."""
        if seen := next((step for step in steps if step.settles is Settles.SENDER_LATER or self.claims.is_unchecked(step)), None):
            self._notices.report(f"the program that called command {seen.number}, {seen.name}, had an earlier module, and has not recorded the "
                                 "outcome. So this one has run the commands from there on again. Their callers have seen another state if the "
                                 "commands do not do the same each time, or were edited")


def _refuses_arguments(error: BaseException | None) -> bool:
    """Returns whether the call itself has failed, before the first line of the method."""
    return isinstance(error, TypeError) and error.__traceback__ is not None and error.__traceback__.tb_next is None
