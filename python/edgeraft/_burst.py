"""Runs the calls on a large state that return before their outcome. No I/O happens here.

If there is no time to look at the whole state between such calls, a change by other code would get into their outcome. They
then run again on a copy that no other code can reach. That tells something only about commands that do the same each time. So
no look is left out until a command has repeated, and one that has failed to repeat waits for its outcome from then on.
"""
from __future__ import annotations

from enum import IntEnum

from ._blocks import Blocks
from ._entries import Step
from ._ledger import State
from ._machine import Machine
from ._notices import Notices
from ._runner import Runner


class Haste(IntEnum):
    NONE = 0
    CHECKED_WITHOUT_TIME = 1
    UNCHECKED = 2


class Burst:
    """The calls that share one late outcome."""

    def __init__(self, machine: Machine, runner: Runner, notices: Notices) -> None:
        self._machine = machine
        self._runner = runner
        self._notices = notices
        self._haste = Haste.NONE
        self._repeats: dict[str, bool] = {}  # by the name of a command, once that is known
        self._waypoints: dict[Step, bytes | None] = {}  # the state after the first call of each command
        self._copy: object = None
        self._copy_data: bytes | None = None
        self._copy_blocks = Blocks(machine.codec)

    def may_have(self, step: Step) -> bool:
        return bool(step.name) and self._repeats.get(step.name, True)

    def run(self, before: State, steps: list[Step]) -> None:
        """Begins a burst, or goes on with it. It runs nothing if the steps must wait for an outcome."""
        runner = self._runner
        have_repeated = all(self._repeats.get(step.name) for step in [*runner.ahead, *steps])
        if runner.ahead and self._haste is Haste.UNCHECKED and not have_repeated:
            return
        runner.sample.undo_stray_change(thorough=True)
        if not runner.ahead:
            runner.align(before)
            self._haste = Haste.NONE
            self._waypoints = {}
        has_new_command = not have_repeated and not {step.name for step in steps} <= {step.name for step in runner.ahead}
        runner.run_all(steps)
        has_time = runner.sample.is_affordable()
        if not has_time:
            self._haste = Haste.UNCHECKED if have_repeated else Haste.CHECKED_WITHOUT_TIME
        if has_time or not have_repeated:
            runner.sample.try_encode()
        if has_new_command:  # a later call may overwrite what it has read from a clock
            self._waypoints[steps[-1]] = runner.sample.data
        runner.shown = self._machine.target if runner.ahead else None

    def check(self, before: State, *, may_learn: bool) -> None:
        """Is called before the outcome is made."""
        if self._haste is Haste.NONE or (self._haste is Haste.CHECKED_WITHOUT_TIME and not may_learn):
            return
        self._runner.sample.undo_stray_change(thorough=True)
        steps = list(self._runner.ahead)
        repeats = self._run_on_copy(before, steps)
        self._repeats.update((step.name, repeats) for step in steps)
        if self._haste is Haste.UNCHECKED and not repeats:
            self._notices.report(f"the commands {steps[0].number} to {steps[-1].number} do not explain the state: code outside of a command has "
                                 "changed it, or a command depends on something else at times. The state is stored as callers saw it")
        self._haste = Haste.NONE

    def _run_on_copy(self, before: State, steps: list[Step]) -> bool:
        """Returns whether the copy has done the same as the object. What reads have cached does not count."""
        machine = self._machine
        if self._copy_data != before.text.data:
            self._copy = machine.copy(before)
        self._copy_data = None
        for step in steps:
            machine.run(self._copy, step)
            if step in self._waypoints and self._encode_copy() != self._waypoints[step]:
                return False
        self._copy_data = data = self._encode_copy()
        return data is not None and (data == self._runner.sample.try_encode() or all(map(machine.is_cache, machine.changes(data))))

    def _encode_copy(self) -> bytes | None:
        try:
            return self._copy_blocks.encode(self._machine.state(self._copy))
        except TypeError:
            return None
