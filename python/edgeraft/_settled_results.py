"""The results that callers and hooks get of settled steps.

An outcome records short results of a storable type, up to MAX_RESULTS_BYTES. A checkpoint records none. Any other result comes
from a run of this program, and only if that run has led to the same state and agrees with any recorded checksum. Otherwise the
result is the error result_lost. No I/O happens here.
"""
from __future__ import annotations

import contextlib
from functools import cached_property

from ._item import Error
from ._ledger import Settlement
from ._machine import Lacking, Machine
from ._meaning import differing
from ._results import Result, recall, record
from ._runner import Runner


class SettledResults:
    """The results of one settlement. `own` has the results of this program's run, if that has led to the settled state."""

    def __init__(self, machine: Machine, settlement: Settlement, own: list[Result] | None) -> None:
        self._machine = machine
        self._settlement = settlement
        self.steps = settlement.steps
        self._own = own

    def result(self, place: int) -> Result:
        """Returns the result of the step at a place in the settlement."""
        recorded = self._settlement.results[place]
        # The result of an own run goes first, because its exception has a traceback. A new run on a copy is the last resort.
        result = self._agreeing(self._own, place) or recall(self._machine.codec, recorded) or self._agreeing(self._confirmed, place)
        number = self.steps[place].number
        return result or Result(None, Error("result_lost", f"command {number} has run, but its result is not stored, and this program gets another one"))

    def _agreeing(self, results: list[Result] | None, place: int) -> Result | None:
        recorded = self._settlement.results[place]
        if results is None or (recorded and recorded != record(self._machine.codec, results[place])):
            return None
        return results[place]

    @cached_property
    def _confirmed(self) -> list[Result] | None:
        """The results of the own run, or else of a run on a copy that leads to the settled state, apart from caches."""
        if self._own:
            return self._own
        twin = self._machine.twin()
        runner = Runner(twin)
        with contextlib.suppress(Error, Lacking):
            runner.align(self._settlement.before)
            results = runner.run(self.steps)
            mine = twin.decode(runner.baseline.renew())
            runner.align(self._settlement.after)
            if not differing(twin.codec, mine, twin.state()):
                return results
        return None
