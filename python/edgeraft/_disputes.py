"""Judges a stored checkpoint against the ledger.

Nearly every checkpoint is a copy of the ledger's bytes. But a program stores a checkpoint in place of an outcome that has no room,
and another program's outcome may count first. Starting programs begin with such a checkpoint, so the running programs must take it
too, or replace it. A checkpoint that contradicts what a program has shown is a dispute, and becomes the finding object_unsure. No
I/O happens here.
"""
from __future__ import annotations

from enum import Enum

from ._ledger import Ledger, State
from ._machine import Machine
from ._settled_results import rerun


class Verdict(Enum):
    AGREES = "the ledger has these bytes there"
    REPLACE = "outcomes have counted before it came, so a later checkpoint keeps them"
    COVER = "it settles open steps"
    RELOAD = "the ledger begins anew with it"


def judge(ledger: Ledger, number: int, checksum: str, *, may_replace: bool) -> Verdict:
    """Decides what to do with a checkpoint.

    The caller passes `may_replace=False` after a differing checkpoint, or two programs could replace each other's forever.
    """
    if ledger.sum_at(number) == checksum:
        return Verdict.AGREES
    if number > ledger.settled:
        return Verdict.COVER
    return Verdict.REPLACE if may_replace and ledger.steps(ledger.checkpoint, ledger.settled) else Verdict.RELOAD


def contradicts(machine: Machine, ledger: Ledger, shown: tuple[int, State], stored: tuple[int, State]) -> bool:
    """Returns whether two states, each with its number, differ in more than caches after the earlier has caught up."""
    (start, earlier), (end, later) = sorted([shown, stored], key=lambda each: each[0])
    return rerun(machine, earlier, ledger.steps(start, end), later) is None
