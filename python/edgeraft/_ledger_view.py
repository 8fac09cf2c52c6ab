"""Keeps one program's view of an object: lines of the stream and calls go in, and results and proposals come out.

No I/O happens here, and the time is passed in.
"""
from __future__ import annotations

import itertools
import json
import logging
import os
import random
from typing import Any

from . import _disputes, _seals, _turns
from ._burst import Burst
from ._checkpoints import Checkpoint
from ._commands import NeedsTime
from ._disputes import Verdict
from ._entries import (
    END_MARKER,
    NO_TIME,
    PART,
    REQUEST,
    SEAL,
    Settles,
    Step,
    inline,
    parse_end_marker,
    with_fields,
)
from ._item import StateError
from ._ledger import Ledger, Settlement, State
from ._machine import Lacking, Machine
from ._meaning import SMALL_BYTES
from ._notices import Notices
from ._proposer import Proposal, Proposer
from ._reads import Look
from ._results import Result
from ._runner import Runner
from ._settled_results import SettledResults
from ._text import Text

LATE_BYTES = 256 << 10  # above this size, a call that meets no other program returns before its outcome
LATE_SECONDS = 1  # after which that outcome follows
PROOF_SECONDS = 1  # a command has repeated only if it does the same so much later, when a clock of whole seconds has moved
CONTENTION_SECONDS = 2  # after a lost race, calls are committed before they run
DISPUTE = ("programs have had different outcomes of the same commands, and callers may have seen one that no longer counts. Until all "
           "programs have the module of release 0.6 or later, they need the same code, and commands that do the same each time")

log = logging.getLogger("edgeraft")


class LedgerView:
    def __init__(self, machine: Machine, accepted: int, *, has_hook: bool) -> None:
        self._machine = machine
        self._accepted = accepted
        self._has_hook = has_hook
        self._senders = itertools.count(1)
        self.notices = Notices()
        self.runner = Runner(machine, self.notices)
        self._burst = Burst(machine, self.runner, self.notices)
        self._answers: dict[str, Result | None] = {}  # for the callers that wait, by sender
        self._has_given_up = False  # a caller has hung up without an answer
        self.readers = 0  # that wait for the state
        self.is_replay = True
        self.is_ending = False  # no further call may return before its outcome
        self.has_called = False
        self.early = ""  # the sender of a call that has run, and is not in the stream yet
        self.ahead_at = 0.0  # when the object last ran steps before they counted
        self._timed: set[str] = set()  # the commands that use time_ms
        self._may_run_early_at = 0.0  # from when calls may run early again
        self._burst_at = 0.0  # when the first of the calls has run that have returned before their outcome
        self._progress_at = 0.0
        self._delay = random.uniform(0, _turns.HELP_SECONDS)
        self._may_replace = True
        self.lineage = ""
        self._program = ""  # its name in the steps that it sends
        self._restore("", 0, State(Text.of(b""), 0))

    def _restore(self, lineage: str, number: int, state: State) -> None:
        """Begins anew with a checkpoint."""
        self._machine.need(state.version)
        self.runner.discard()
        self.runner.forget()
        if lineage != self.lineage:
            self.runner.ran = 0
            self._program = os.urandom(5).hex()  # it has no outcome any more for its steps in a backup
        self.lineage = lineage
        self.ledger = Ledger(number, state)
        self.proposer = Proposer(self._machine, self.runner, self.ledger, self.notices, self._program, self._accepted)
        self.compared = number  # that of the newest checkpoint that was judged
        self.is_requested = False  # the newest line asks for a checkpoint
        self._may_have_additions = True
        self._guessed = 0
        self._has_new_line = False  # a line that `settle` has not seen, such as a late call that is still to run
        self._due: list[int] = []  # the numbers at which checkpoints have fallen due

    def is_beyond(self, lineage: str, number: int) -> bool:
        """Returns whether a checkpoint covers lines that this program has not read."""
        return lineage != self.lineage or number > self.ledger.number

    def take_checkpoint(self, lineage: str, number: int, state: State, now: float) -> tuple[Verdict, SettledResults | None]:
        """Takes a stored checkpoint, after all lines that were committed before it was stored. Returns the steps that it
        settles, if any. Call `settle` then."""
        ledger = self.ledger
        if self.is_beyond(lineage, number):
            self.is_replay = True
            self._restore(lineage, number, state)
            return Verdict.RELOAD, None
        if number <= self.compared:
            return Verdict.AGREES, None
        self.compared = number
        verdict = _disputes.judge(ledger, number, state.text.sum, may_replace=self._may_replace)
        self._may_replace = verdict is Verdict.AGREES
        shown = self._shown() if verdict is not Verdict.AGREES else None
        if shown and _disputes.contradicts(self._machine, ledger, shown, (number, state)):
            self.notices.report(DISPUTE)
        settled_results = self._follow(ledger.cover(number, state.text), now) if verdict is Verdict.COVER else None
        if verdict is Verdict.RELOAD:
            self._restore(lineage, number, state)
        elif verdict is Verdict.REPLACE:
            self._due.append(number + 1)
        else:
            ledger.note_checkpoint(number)
        return verdict, settled_results

    def take(self, event: dict[str, Any], data: bytes, now: float) -> None:
        """Takes a command or a version. Call `settle` then, until that returns None."""
        ledger = self.ledger
        was_idle = not ledger.open
        step = ledger.take(event["number"], event.get("time_ms", 0), event.get("version", 0), data)
        self._has_new_line = True
        self.is_requested = data == REQUEST
        ended = parse_end_marker(data)
        if event.get("due") or self.is_requested:
            self._due.append(ledger.number - 1 if ended else ledger.number)  # a call that needs the farewell may be on its way
        if was_idle or data.startswith(PART):
            self.note_progress(now)
        if step:
            step.is_replay = self.is_replay
            step.arrived = now
        if step and self.early == step.sender:
            self.early = ""
        elif step and self.early:
            self._may_run_early_at = now + CONTENTION_SECONDS
        if step and not (step.name or step.switches_to or step.settles):
            log.warning("command %d is no call of a method, and changes nothing", step.number)
        if data.startswith(SEAL) or (step and _seals.is_from_earlier_module(step)):
            self._take_claim(data)
        if ended:
            self.proposer.ended.append(ended)

    def note_progress(self, now: float) -> None:
        """Gives the sender of the oldest open step its whole time again."""
        self._progress_at = now

    def settle(self, now: float) -> SettledResults | None:
        """Applies the next outcome that counts, and answers its callers."""
        self._has_new_line = False
        if settlement := self.ledger.settle():
            return self._follow(settlement, now)
        if self.ledger.version > self._machine.newest and not any(step.program == self._program for step in self.ledger.open):
            self._machine.need(self.ledger.version)  # a program that must stop settles its own steps first
        self._run_late(now)
        return None

    def due_checkpoint(self) -> Checkpoint | None:
        """Returns it once. All programs choose the same number."""
        ledger = self.ledger
        reached = [number for number in self._due if number <= ledger.settled]
        if not reached:
            return None
        self._due = [number for number in self._due if number > ledger.settled]
        self.runner.baseline.undo_stray_change(thorough=True)
        return Checkpoint(self.lineage, max(ledger.last_step, *reached), ledger.state.text)

    def register_call(self, entry: bytes) -> tuple[str, bytes]:
        """Makes an entry a step of this program, whose caller waits until `hang_up`. Returns its sender too."""
        sender = f"{self._program}.{next(self._senders):x}"
        self._answers[sender] = None
        self.has_called = True
        is_late = self.ledger.state.text.size > LATE_BYTES and not self.is_ending and self._burst.may_have(Step(0, NO_TIME, 0, entry))
        return sender, with_fields(entry, {"id": sender, "settles": Settles.SENDER_LATER if is_late else Settles.SENDER})

    def run_early(self, entry: bytes, now: float) -> bytes:
        """Runs a signed call before its commit if it is likely to meet nobody. Returns the entry with its outcome then."""
        ledger = self.ledger
        runner = self.runner
        step = Step(0, NO_TIME, ledger.version, entry)
        is_alone = len(self._answers) == 1 and not ledger.open and now >= self._may_run_early_at
        is_current = not self.is_replay and ledger.version == self._machine.newest
        if not (is_alone and is_current) or step.settles is not Settles.SENDER or step.name in self._timed:
            return entry
        runner.baseline.undo_stray_change(thorough=True)
        runner.align(ledger.state)
        data = ledger.state.text.data
        attributes = list(self._machine.state(self._machine.target))
        claim = _seals.claim_field(self._machine, ledger.number, data, attributes) if len(data) <= SMALL_BYTES and runner.baseline.data == data else {}
        self.early = step.sender
        self.ahead_at = now
        try:
            runner.run(step)
            return with_fields(entry, {**claim, **inline(runner.conclude(ledger.state.text, [step])[0])})
        except NeedsTime:
            self._timed.add(step.name)
        except (StateError, Lacking):
            pass  # it is met again after the commit
        finally:
            runner.discard()
        return entry

    def answer(self, sender: str) -> tuple[Result, StateError | None] | None:
        """Returns the result of a step once its caller may have it, and what is wrong with the state."""
        runner = self.runner
        result = self._answers[sender]
        problem = None
        if result is None and runner.shown is not None:
            copies = (runner.ahead[step].copy() for step in reversed(runner.ahead) if step.sender == sender)  # the outcome has yet to record it
            result = next(copies, None)
            problem = self.proposer.unstorable
        if result is None:
            return None
        stray = runner.baseline.take_stray()
        return result, problem or (StateError("state_changed", stray) if stray else None)

    def stop_waiting(self, sender: str, *, is_answered: bool) -> None:
        """Takes note that a caller waits no longer. If its step arrives all the same, this program settles it."""
        del self._answers[sender]
        self._has_given_up = self._has_given_up or not is_answered
        if self.early == sender:
            self.runner.forget(sender)
            self.early = ""

    def to_settle(self, now: float) -> list[Step]:
        """Returns the steps for which this program is to offer outcomes now."""
        steps = self.ledger.open
        if not steps or self._has_new_line or not self.ledger.has_judged_all():
            return []
        has_run_all = len(self.runner.ahead) == len(steps)
        if self.proposer.unstorable:
            return [] if has_run_all else list(steps)
        if self.runner.shown is not None and has_run_all and now < self._burst_at + LATE_SECONDS and not self.is_ending:
            return []
        is_needed = self._has_hook or self.readers > 0
        turn = _turns.Turn(self._program, now, self._progress_at, self.ledger.state.text.size, is_needed, self._guessed, self._delay)
        return _turns.to_settle(steps, turn)

    def propose(self, chosen: list[Step], now: float, *, has_asked: bool) -> Proposal | None:
        """Takes the result of `to_settle`. Raises Obstacle."""
        self._guessed = max([self._guessed, *(step.number for step in chosen if step.program == self._program)])
        self.ahead_at = now
        if self.runner.shown is not None and not self.proposer.unstorable:
            self._burst.check(self.ledger.state, may_learn=not self.is_ending and now >= self._burst_at + PROOF_SECONDS)
        return self.proposer.propose(chosen, has_asked=has_asked)

    def owes_outcome(self) -> bool:
        """Returns whether a call of this program may have returned, and is still open."""
        return any(map(self._is_late, self.ledger.open[:1]))

    def end_marker(self) -> bytes | None:
        """Returns the entry that follows the last outcome of a program whose late calls may stay open."""
        has_unanswered = self._answers or self._has_given_up
        is_due = has_unanswered and self.ledger.state.text.size > LATE_BYTES and not self.proposer.unstorable
        return b'%s"%s"}' % (END_MARKER, self._program.encode()) if is_due else None

    def shows(self, number: int) -> bool:
        """Returns whether `look` shows all steps up to a number."""
        ledger = self.ledger
        if self.runner.shown is None:
            return ledger.settled >= number
        waiting = ledger.open[len(self.runner.ahead):]
        return (waiting[0].number - 1 if waiting else ledger.number) >= number

    def run_open_steps(self) -> None:
        """Lets a stale read see the open steps whose senders have not waited for an outcome."""
        runner = self.runner
        steps = list(itertools.takewhile(lambda step: step.settles is not Settles.SENDER, self.ledger.open[len(runner.ahead):]))
        if steps and runner.shown is None:
            runner.baseline.undo_stray_change(thorough=True)
            self.load()
            runner.run_all(steps)
            runner.baseline.try_encode()  # or a stray change would get into their outcome

    def look(self, name: str, look: Look, *, stale: bool) -> Any:
        """Reads the settled state. A stale read also shows the steps that have run ahead."""
        runner = self.runner
        if runner.shown is None and not (stale and runner.ahead):
            runner.align(self.ledger.state)
        return runner.reads.run(name, look)

    def hides_a_run(self) -> bool:
        """Returns whether a stale read would miss a step that has run, and may have woken the reader."""
        return bool(self.early) or (not self.runner.ahead and self.runner.ran > self.ledger.settled)

    def load(self) -> None:
        """Gives the object the settled state, unless it is ahead."""
        if not self.runner.ahead:
            self.runner.align(self.ledger.state)

    def take_additions(self) -> bool:
        """Returns once whether this program's code adds to the state, so that a step must record that before a read shows it."""
        if not self._may_have_additions or self.runner.ahead:
            return False
        self._may_have_additions = False
        self.load()
        mine = self.runner.baseline.data
        settled = self.ledger.state.text.data
        return mine is not None and mine != settled and json.loads(mine) != json.loads(settled)

    def _follow(self, settlement: Settlement, now: float) -> SettledResults:
        self._machine.need(settlement.after.version)
        self.proposer.unstorable = None
        self.note_progress(now)
        settled_results = SettledResults(self._machine, settlement, self.runner.follow(settlement, runs=not self.is_replay))
        for place, step in enumerate(settlement.steps):
            if step.sender in self._answers and self._answers[step.sender] is None:
                result = settled_results.result(place)
                self._answers[step.sender] = result.copy() if self._has_hook else result
        return settled_results

    def _is_late(self, step: Step) -> bool:
        return step.program == self._program and step.settles is Settles.SENDER_LATER

    def _run_late(self, now: float) -> None:
        """Runs the calls on a large state and lets them return, if no other step is open."""
        runner = self.runner
        ledger = self.ledger
        if len(ledger.open) == len(runner.ahead) or self.is_ending or self.is_replay or not self.owes_outcome():
            return
        may_begin = not runner.ahead and ledger.open[0].number > self._guessed
        may_go_on = runner.shown is not None and not self.proposer.unstorable
        waiting = ledger.open[len(runner.ahead):]
        if not ((may_begin or may_go_on) and all(map(self._is_late, waiting))):
            return
        if may_begin:
            self._burst_at = now
        self._burst.run(ledger.state, waiting)

    def _take_claim(self, entry: bytes) -> None:
        ledger = self.ledger
        claim = _seals.parse_claim(entry)
        if claim is None or claim.number >= ledger.number:
            return
        text = ledger.state.text
        is_present = ledger.checkpoint < ledger.last_step <= claim.number
        if claim.number > ledger.settled:
            self.proposer.note_claim(claim)
        elif is_present and not self.is_replay and _seals.agrees(self._machine, claim, text.data, b"") is False:
            self.notices.report_once("dispute", DISPUTE)

    def _shown(self) -> tuple[int, State] | None:
        """Returns the newest state that callers may have seen, with its number, unless the last checkpoint has it."""
        ledger = self.ledger
        if self.runner.shown is not None and (data := self.runner.baseline.try_encode()):
            return next(reversed(self.runner.ahead)).number, State(Text.of(data), ledger.state.version)
        return (ledger.settled, ledger.state) if ledger.last_step > ledger.checkpoint else None
