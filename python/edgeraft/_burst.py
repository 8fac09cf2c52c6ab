"""Runs bursts: the late calls on a large state, which return before the one outcome that they share.

Such calls may follow each other faster than the time budget of `_stray_changes` lets the whole state be checked. If a check were
just left out, a change by other code would get into the outcome. So the calls also run on a copy that no other code can reach,
and the object must equal that copy before the outcome is made.

The copy proves something only for commands that do the same twice. So each command passes these stages:

1. Every check is made. If that exceeds the budget, and the burst lasts long enough, the burst runs on the copy at its end.
2. If the copy agrees, the burst's commands are repeatable. Later bursts of them may skip checks, and then run each call on the
   copy at once.
3. If the copy differs, each later call of those commands waits for its outcome. If checks were skipped, the difference may be a
   stray change, so it is also the finding object_unsure. The state is stored as the callers saw it.

No I/O happens here.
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
    """How the whole state has been checked between the calls of a burst."""

    WITHIN_BUDGET = 0  # Every check was made in time, so the copy is not needed.
    OVER_BUDGET = 1  # Every check was made, although the budget was spent.
    SKIPPED = 2  # Checks are left out, and each call runs on the copy too.


class Burst:
    """The present burst, and what earlier bursts have shown about each command."""

    def __init__(self, machine: Machine, runner: Runner, notices: Notices) -> None:
        self._machine = machine
        self._runner = runner
        self._notices = notices
        self._checking = Checking.WITHIN_BUDGET  # This only rises during a burst. `check` and the next burst reset it.
        self._repeats: dict[str, bool] = {}  # `check` records here whether a command is repeatable. An unknown command has no item.
        self._first_call_states: dict[Step, bytes | None] = {}  # These are the states after the first call of each command.
        self._copy: object = None
        self._copy_data: bytes | None = None  # This is the encoding of `_copy` while the copy is unchanged, which spares the next load.
        self._copy_blocks = Blocks(machine.codec)

    def may_have(self, step: Step) -> bool:
        """Returns whether a step may be a late call. A command that has failed to repeat may not."""
        return bool(step.name) and self._repeats.get(step.name, True)

    def run(self, before: State, steps: list[Step]) -> None:
        """Begins a burst, or goes on with it. Runs nothing if the steps must wait for an outcome."""
        runner = self._runner
        have_repeated = all(self._repeats.get(step.name) for step in [*runner.ahead, *steps])
        # A command that is not known to repeat could make the copy differ, which would be a false finding after skipped checks.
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
            if self._checking is Checking.SKIPPED:  # The second run follows at once, so that a clock or a file has no time to change.
                self._machine.run(self._copy, step)
        if self._checking is not Checking.SKIPPED or runner.baseline.is_affordable():
            runner.baseline.try_encode()
        if has_new_command:  # A later call may overwrite what this call has read from a clock, and so hide a difference.
            self._first_call_states[steps[-1]] = runner.baseline.data
        runner.shown = self._machine.target if runner.ahead else None

    def check(self, before: State, *, may_learn: bool) -> None:
        """Compares the object with the copy. The caller makes the burst's outcome afterwards.

        `may_learn` says that the burst has lasted long enough to show that its commands repeat.
        """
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
        """Skips further checks if all commands are repeatable. A check has just been made, so the copy has no stray change."""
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
        """Returns whether the copy equals the object, apart from caches."""
        machine = self._machine
        self._copy_data = data = self._encode_copy()
        return data is not None and (data == self._runner.baseline.try_encode() or all(map(machine.is_cache, machine.changes(data))))

    def _encode_copy(self) -> bytes | None:
        try:
            return self._copy_blocks.encode(self._machine.state(self._copy))
        except TypeError:
            return None
