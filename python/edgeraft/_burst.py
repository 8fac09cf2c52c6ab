"""Runs the calls on a large state that return before their outcome. No I/O happens here.

If there is no time to look at the whole state between such calls, a change by other code would get into their outcome. Each
then runs a second time at once, on a copy that no other code can reach, and the outcome must equal that copy. That tells
something only about commands that do the same twice. So no look is left out until a command has repeated, and one that has
failed to repeat waits for its outcome from then on.
"""
from __future__ import annotations

from enum import IntEnum

from ._blocks import Blocks
from ._entries import Step
from ._ledger import State
from ._machine import Machine
from ._notices import Notices
from ._runner import Runner
from ._text import Text


class Checking(IntEnum):
    WITHIN_BUDGET = 0
    OVER_BUDGET = 1
    SKIPPED = 2


class Burst:
    """The calls that share one late outcome."""

    def __init__(self, machine: Machine, runner: Runner, notices: Notices) -> None:
        self._machine = machine
        self._runner = runner
        self._notices = notices
        self._checking = Checking.WITHIN_BUDGET
        self._repeats: dict[str, bool] = {}  # by the name of a command, once that is known
        self._first_call_states: dict[Step, bytes | None] = {}  # the state after the first call of each command
        self._copy: object = None
        self._copy_data: bytes | None = None
        self._copy_blocks = Blocks(machine.codec)

    def may_have(self, step: Step) -> bool:
        return bool(step.name) and self._repeats.get(step.name, True)

    def run(self, before: State, steps: list[Step]) -> None:
        """Begins a burst, or goes on with it. It runs nothing if the steps must wait for an outcome."""
        runner = self._runner
        have_repeated = all(self._repeats.get(step.name) for step in [*runner.ahead, *steps])
        if runner.ahead and self._checking is Checking.SKIPPED and not have_repeated:
            return
        runner.baseline.undo_stray_change(thorough=True)
        if not runner.ahead:
            runner.align(before)
            self._checking = Checking.WITHIN_BUDGET
            self._first_call_states = {}
        has_new_command = not have_repeated and not {step.name for step in steps} <= {step.name for step in runner.ahead}
        if self._checking is not Checking.SKIPPED and not runner.baseline.is_affordable():
            self._handle_spent_budget(before, have_repeated=have_repeated)
        for step in steps:
            runner.run_all([step])
            if step not in runner.ahead:
                break
            if self._checking is Checking.SKIPPED:  # a clock or a file has had no time to change
                self._machine.run(self._copy, step)
        if self._checking is not Checking.SKIPPED or runner.baseline.is_affordable():
            runner.baseline.try_encode()
        if has_new_command:  # a later call may overwrite what it has read from a clock
            self._first_call_states[steps[-1]] = runner.baseline.data
        runner.shown = self._machine.target if runner.ahead else None

    def check(self, before: State, *, may_learn: bool) -> None:
        """Is called before the outcome is made."""
        if self._checking is Checking.WITHIN_BUDGET or (self._checking is Checking.OVER_BUDGET and not may_learn):
            return
        self._runner.baseline.undo_stray_change(thorough=True)
        steps = list(self._runner.ahead)
        repeats = self._copy_agrees() if self._checking is Checking.SKIPPED else self._repeats_on_copy(before, steps)
        self._repeats.update((step.name, repeats) for step in steps)
        if self._checking is Checking.SKIPPED and not repeats:
            self._notices.report(f"the commands {steps[0].number} to {steps[-1].number} do not explain the state: code outside of a command has "
                                 "changed it, or a command depends on something else at times. The state is stored as callers saw it")
        self._checking = Checking.WITHIN_BUDGET

    def _handle_spent_budget(self, before: State, *, have_repeated: bool) -> None:
        """Is called right after a look, so the copy begins without a stray change."""
        data = self._runner.baseline.data
        if have_repeated and data is not None:
            self._load_copy(data, before.version)
            self._checking = Checking.SKIPPED
        else:
            self._checking = Checking.OVER_BUDGET

    def _load_copy(self, data: bytes, version: int) -> None:
        if self._copy_data != data:
            self._copy = self._machine.copy(State(Text.of(data), version))
        self._copy_data = None

    def _repeats_on_copy(self, before: State, steps: list[Step]) -> bool:
        self._load_copy(before.text.data, before.version)
        for step in steps:
            self._machine.run(self._copy, step)
            if step in self._first_call_states and self._encode_copy() != self._first_call_states[step]:
                return False
        return self._copy_agrees()

    def _copy_agrees(self) -> bool:
        """What reads have cached does not count."""
        machine = self._machine
        self._copy_data = data = self._encode_copy()
        return data is not None and (data == self._runner.baseline.try_encode() or all(map(machine.is_cache, machine.changes(data))))

    def _encode_copy(self) -> bytes | None:
        try:
            return self._copy_blocks.encode(self._machine.state(self._copy))
        except TypeError:
            return None
