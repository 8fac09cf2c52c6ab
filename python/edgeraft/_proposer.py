"""Makes the outcomes that a program offers. No I/O happens here."""
from __future__ import annotations

from collections import deque
from itertools import groupby
from typing import NamedTuple

from . import _seals
from ._diff import diff
from ._entries import Outcome, Settles, Step
from ._item import Error, StateError
from ._ledger import Ledger
from ._machine import Lacking, Machine
from ._notices import Notices
from ._runner import Runner
from ._seals import Claim
from ._text import Text

# Steps get single outcomes while they are so few, and their states have so many bytes together.
SINGLE_STEPS = 64
SINGLE_BYTES = 1 << 20
MAX_ENDED = 64
NO_CLAIM = Claim(0, "", [], is_witness=True)


class Proposal(NamedTuple):
    outcomes: list[Outcome]
    ends: list[tuple[int, Text]]  # of each: the number of its last step, and the state there

    @property
    def last(self) -> int:
        return self.ends[-1][0]


class Obstacle(Error):
    """This program cannot settle the oldest open step, though another one may."""


class Group(NamedTuple):
    """Steps that share an outcome."""

    steps: list[Step]
    is_guess: bool  # they are run only to learn the state before the next group


class Proposer:
    """It serves one ledger. Steps up to the number `accepted` are settled with the present code, whatever comes of it."""

    def __init__(self, machine: Machine, runner: Runner, ledger: Ledger, notices: Notices, program: str, accepted: int) -> None:
        self._machine = machine
        self._runner = runner
        self._ledger = ledger
        self._notices = notices
        self._program = program
        self._accepted = accepted
        self._claim = NO_CLAIM  # the newest one about open steps
        self.ended: deque[str] = deque(maxlen=MAX_ENDED)  # the last programs that have said farewell
        self.unstorable: StateError | None = None  # why the steps that have run stay open, until a later one repairs the state

    def note_claim(self, claim: Claim) -> None:
        old = self._claim
        yields_to_sender = claim.is_witness and not old.is_witness and not self._ledger.steps(old.number, claim.number)
        if claim.number >= old.number and not yields_to_sender:
            self._claim = claim

    def propose(self, chosen: list[Step], *, has_asked: bool) -> Proposal | None:
        """Runs the chosen open steps, and those before them. `has_asked` says that the running programs were asked for
        their state in vain. Raises Obstacle."""
        runner = self._runner
        if not has_asked and any(map(self._is_unsealed, chosen)):
            raise Obstacle("state_differs", "a program with an earlier module may have its outcome")
        groups = self._groups(chosen)
        runner.baseline.undo_stray_change(thorough=True)
        if not 0 < len(runner.ahead) <= len(groups[0].steps):
            runner.align(self._ledger.state)
        proposal = Proposal([], [])
        try:
            self._run_groups(groups, proposal)
        except (Obstacle, StateError) as error:
            if not proposal.outcomes and not groups[0].is_guess:
                self._stay_open(error, groups[0].steps[0])
        if not proposal.outcomes:
            return None
        runner.shown = None
        self.unstorable = None
        self._report_reruns([step for step in chosen if step.number <= proposal.last])
        return proposal

    def _groups(self, chosen: list[Step]) -> list[Group]:
        """Each step gets an outcome of its own if that is cheap, so that a hook reads the state after its command."""
        if self.unstorable:
            return [Group(chosen, is_guess=False)]
        decided = set(chosen)
        is_cheap = len(chosen) <= SINGLE_STEPS and len(chosen) * self._ledger.state.text.size <= SINGLE_BYTES

        def kind(step: Step) -> object:
            if step not in decided:
                return "guess"
            if step.number <= self._claim.number and step.program != self._program:
                return "sealed"  # none of them may count before the claim is checked
            if step in self._runner.ahead:
                return "run already"
            return step.number if is_cheap else step.program == self._program

        steps = [step for step in self._ledger.open if step.number <= chosen[-1].number]
        return [Group(list(group), name == "guess") for name, group in groupby(steps, kind)]

    def _run_groups(self, groups: list[Group], proposal: Proposal) -> None:
        settled = self._ledger.state.text
        before: Text | None = settled
        for steps, is_guess in groups:
            if is_guess:
                self._run(steps)
                before = None
                continue
            before = before or settled.patched(diff(settled.data, self._runner.baseline.encode()))
            self._run(steps)
            outcome, before = self._runner.conclude(before, steps)
            self._check_claim(steps, before)
            proposal.outcomes.append(outcome)
            proposal.ends.append((steps[-1].number, before))

    def _run(self, steps: list[Step]) -> None:
        """An old call that its method refuses is no result but an obstacle, unless a checksum can tell that it was refused before."""
        runner = self._runner
        for step in steps:
            skips = step.number <= self._accepted and not step.switches_to
            try:
                if step not in runner.ahead:
                    runner.run(step, skips=skips)
            except Lacking as lack:
                raise Obstacle("wrong_version", str(lack)) from None
            error = runner.ahead[step].error
            is_old = step.is_replay and step.program != self._program and step.number > max(self._claim.number, self._accepted)
            if is_old and _refuses_arguments(error):
                raise Obstacle("wrong_version", f"command {step.number}, {step.name}, does not fit its method any more: {error}")

    def _check_claim(self, steps: list[Step], after: Text) -> None:
        """Compares the state after some steps with what an earlier module has made of them."""
        claim = self._claim
        last = steps[-1]
        is_about_them = last.number <= claim.number and not self._ledger.steps(last.number, claim.number)
        if not is_about_them or claim.number <= self._accepted or all(step.settles for step in steps):
            return
        agrees = _seals.agrees(self._machine, claim, after.data, self._ledger.state.text.data)
        if agrees is None:  # the programs have other attributes
            self._claim = NO_CLAIM
        if agrees is False:
            raise Obstacle("state_differs", f"after command {last.number}, {last.name}, a program with an earlier module had another state than "
                           "this one: a command has been edited, depends on something outside of the state, or does not do the same each time")

    def _stay_open(self, error: Obstacle | StateError, oldest: Step) -> None:
        if isinstance(error, Obstacle):
            raise error
        if not self.unstorable:
            self._notices.report(f"{error.message}. Until a command repairs that, each start runs the commands from {oldest.number} on again")
        self._runner.shown = self._machine.target
        self.unstorable = error

    def _report_reruns(self, steps: list[Step]) -> None:
        """Tells of steps whose callers may have seen the outcome of another run."""
        late = next((step for step in steps if step.settles is Settles.SENDER_LATER and step.program not in (self._program, *self.ended)), None)
        if seen := late or next((step for step in steps if self._is_unsealed(step)), None):
            caller = "has not recorded its outcome in time" if late else "has an earlier module, and has left no checksum"
            self._notices.report(f"the program that called command {seen.number}, {seen.name}, {caller}. So this one has run the commands from "
                                 "there on again. Their callers have seen another state if the commands do not do the same each time, or were edited")

    def _is_unsealed(self, step: Step) -> bool:
        """A call that arrives while this program runs is compared later, with its sender's checkpoint or seal."""
        return step.is_replay and _seals.is_from_earlier_module(step) and step.number > max(self._claim.number, self._accepted)


def _refuses_arguments(error: BaseException | None) -> bool:
    """Returns whether the call itself has failed, before the first line of the method."""
    return isinstance(error, TypeError) and error.__traceback__ is not None and error.__traceback__.tb_next is None
