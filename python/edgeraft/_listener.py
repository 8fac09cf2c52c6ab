"""Calls the hooks of an object.

`on_command` gets each command at most once, and in order. If a checkpoint replaces commands that the hook has not got, `on_gap`
is called, or else a warning is logged. An exception of a hook is logged, and does not stop the object.
"""
from __future__ import annotations

import inspect
import logging
from typing import Any, Callable, NamedTuple

log = logging.getLogger("edgeraft")
FIRST_COMMAND = 2  # Number 1 of each object sets its version, so a checkpoint there leaves no gap.


class _Fields(NamedTuple):
    number: int
    name: str  # This is the name of the method.
    args: list[Any]
    kwargs: dict[str, Any]
    result: Any
    error: BaseException | None  # The method has raised this exception.
    replay: bool  # The command was committed before this program had caught up.


class Applied(_Fields):
    """A command that was applied to a replicated object."""

    time_ms = 0  # `edgeraft.time_ms()` gave the command this value.


Hook = Callable[[Applied], object]
GapHook = Callable[[int], object]


class Listener:
    """The hooks of a program, and how far they have been told."""

    def __init__(self, name: str, on_command: Hook | None, on_gap: GapHook | None) -> None:
        self._name = name
        self.on_command = on_command
        self._on_gap = on_gap
        self._lineage = ""
        self._told = 0  # The hooks are done with all lines up to this number of `_lineage`. Only a new lineage lowers it.

    def listens(self) -> bool:
        return bool(self.on_command or self._on_gap)

    def has_heard(self, number: int) -> bool:
        """Returns whether the hook has returned for all commands up to a number."""
        return self._told >= number

    async def command(self, number: int, applied: Applied | None) -> None:
        """Passes a step of the stream on. `applied` is None for a step that is no call of a method."""
        if number > self._told:
            if applied and self.on_command:
                await _tell(self.on_command, applied, f"on_command failed for command {number}")
            self._told = number

    async def checkpoint(self, lineage: str, number: int) -> None:
        """Notes that the state was loaded from a checkpoint, and tells of the gap if there is one."""
        is_replaced = self._lineage not in ("", lineage)
        if lineage != self._lineage:
            self._lineage = lineage
            self._told = 0
        is_gap = is_replaced or number > max(self._told, FIRST_COMMAND - 1)
        self._told = max(self._told, number)
        if is_gap and self._on_gap:
            await _tell(self._on_gap, number, f"on_gap failed for the checkpoint at {number}")
        elif is_gap and self.on_command:
            log.warning("a checkpoint of %s has replaced commands up to %d, and on_command does not get them; "
                        "pass on_gap to replicate to hear of that", self._name, number)


async def _tell(hook: Callable[[Any], object], news: object, failure: str) -> None:
    try:
        told = hook(news)
        if inspect.isawaitable(told):
            await told
    except Exception:
        log.exception(failure)
