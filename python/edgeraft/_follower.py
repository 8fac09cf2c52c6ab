"""Applies the stream of an object, in one process."""
from __future__ import annotations

import contextlib
import copy
import logging
import random
from collections.abc import ItemsView, Iterator, KeysView, ValuesView
from functools import partial
from typing import Any, Callable

from ._agent import Agent, Query, consistency
from ._audit import Audit, Done, Verdict
from ._checkpoints import Checkpoints, State
from ._codec import REQUEST, Call, parse_call, parse_seal
from ._doubts import Doubt
from ._handover import Handover
from ._http import FIRST_PAUSE, LAST_PAUSE, Answer
from ._item import Error, data_of
from ._lease import clock
from ._listener import Applied, Listener
from ._machine import Machine, Outcome
from ._meaning import Sample
from ._offers import Offers, Ruling
from ._remote import Remote
from ._signal import Signal
from ._witness import Witness

# Another program gets so long to store a checkpoint that ends a doubt.
DOUBT_SECONDS = 3
DOUBT_BYTES_A_SECOND = 200_000
# These errors end an object without a fault of its program.
NO_FAULT = {"closed", "not_found", "unreachable", "conflict", "removed"}

log = logging.getLogger("edgeraft")
Event = dict[str, Any]


class Follower:
    """One task applies the stream, one stores checkpoints, and one hands over. Further ones look after a doubt and after
    the commands of other senders. The guard of `signal` protects the machine and all fields."""

    def __init__(self, agent: Agent, remote: Remote, machine: Machine, listener: Listener, stale: bool) -> None:
        self._agent = agent
        self._io = agent.io
        self._remote = remote
        self._machine = machine
        self._listener = listener
        self._stale = stale
        self.signal = Signal(self._io)
        self.audit = Audit(machine, remote.accepted)
        self.checkpoints = Checkpoints(agent, remote.path, self.signal)
        self.handover = Handover(agent, remote.path, machine, self.audit, self.signal)
        self.offers = Offers(machine, self.audit, self.checkpoints, self.handover)
        self.witness = Witness(agent, remote, machine, self.audit, self.handover, self.signal)
        self.own: dict[str, tuple[int, Done] | None] = {}  # the commands for which a caller waits, by ID
        self.task: object = None  # the thread or task that applies
        self.has_state = False  # since the last checkpoint, it has all that this device had
        self.caught_up = False  # since the last checkpoint, a leader has confirmed that
        self.stuck: Error | None = None  # nobody ends the doubt
        self._contested: Sample | None = None  # an own state from which the stored checkpoint differs
        self._anew = True  # the next stream begins with the checkpoint
        self._replay = True
        self._requested = False  # the newest command asks for a checkpoint
        self._settling: Doubt | None = None
        self._modern = True  # an agent of release 0.4 refuses some parameters
        self._answer: Answer | None = None
        self._stops: dict[str, Callable[[], object]] = {}

    def start(self) -> None:
        self._spawn("follow", self._follow)
        self._spawn("store", self.checkpoints.run)
        self._spawn("hand over", self.handover.run)

    def is_sure(self, number: int | None = None) -> bool:
        """Returns whether the state, or the outcome of one command, is beyond doubt."""
        doubt = self.audit.doubt
        if doubt and number is not None:
            return doubt.spares(number) and not self._anew
        return doubt is None and not self._anew

    def has_compared(self, checkpoint: int) -> bool:
        return self.audit.stored >= checkpoint or not self._modern

    async def tell_finding(self) -> None:
        with self.signal.guard:
            text = self.audit.notices.take_finding()
        if text:
            await self._remote.report_unsure(text)

    def end(self, error: Error) -> None:
        self.signal.end(error)
        if self._answer:
            self._answer.interrupt()
        for stop in list(self._stops.values()):
            stop()

    def disown(self) -> None:
        """Lets go of the parent's stream in a forked child, so that the agent notices the parent's end."""
        if self._answer:
            self._answer.disown()

    def _spawn(self, name: str, task: Callable[[], Any]) -> None:
        async def guarded() -> None:
            try:
                await task()
            except (Exception, SystemExit) as failure:  # noqa: BLE001 - every caller gets it
                error = failure if isinstance(failure, Error) else Error("internal", f"the object has stopped: {failure!r}")
                if not self.signal.ended and error.code not in NO_FAULT:
                    await self._remote.report(error)
                self.end(error.with_traceback(None))

        self._stops[name] = self._io.start(guarded())

    async def _follow(self) -> None:
        self.task = self._io.me()
        pause = FIRST_PAUSE
        while not self.signal.ended:
            try:
                self._answer = answer = await self._agent.open("GET", self._remote.path + "/follow", self._query(), clock() + self._agent.timeout)
                try:
                    answer.deadline = None
                    pause = FIRST_PAUSE
                    if await self._take(answer):
                        continue
                finally:
                    answer.close()
            except Error as error:
                if error.code == "bad_request" and self._modern:
                    self._modern = False
                    continue
                if not self._agent.is_transient(error):
                    raise
            self._modern = True  # the next agent may be a newer one
            await self._io.sleep(pause * random.uniform(0.5, 1))
            pause = min(2 * pause, LAST_PAUSE / 5)

    def _query(self) -> Query:
        query: Query = {} if self._anew else {"lineage": self._machine.lineage, "after": self._machine.number}
        if self._modern:
            query.update(consistency(self._stale and not self.audit.exposed), stored="true")
        return query

    async def _take(self, answer: Answer) -> bool:
        """Returns True if the object is to be followed anew at once."""
        pieces: list[bytes] = []
        async for event in answer.events():
            kind = event["kind"]
            if self.signal.ended or (self._anew and kind != "checkpoint" and kind != "no_leader"):
                return not self.signal.ended
            if kind == "checkpoint":
                pieces.append(data_of(event))
                if not event.get("more"):
                    data = b"".join(pieces)
                    pieces = []
                    if await self._keeps_own_state(event, data):
                        return True
                    await self._restore(event, data)
            elif kind in ("command", "version"):
                await self._step(event)
            elif kind in ("current", "progress"):
                await self._catch_up(confirmed=kind == "current")
            elif kind == "stored" and await self._is_overruled(event):
                return True
        return False

    async def _restore(self, event: Event, data: bytes) -> None:
        with self.signal.guard:
            is_correction = self._anew and event["lineage"] == self._machine.lineage
            self._replay = self._replay or not is_correction
            self.audit.restore(event["lineage"], event["number"], event.get("version", 0), data)
            self.handover.note_stored(event["lineage"], event["number"])
            self.offers.start_over()
            self.has_state = False
            self.caught_up = False
            self.stuck = None
            self._anew = False
            self._requested = False
            self._settling = None
        self.signal.wake()
        await self._listener.checkpoint(event["lineage"], event["number"])

    async def _step(self, event: Event) -> None:
        number = event["number"]
        data = data_of(event)
        call = parse_call(data)
        applied = None
        is_disputed = False
        with self.signal.guard:
            self._requested = data == REQUEST
            if call:
                applied = self._apply(number, event.get("time_ms", 0), data, call)
            elif event["kind"] == "version":
                self.audit.switch(number, event["version"], event.get("time_ms", 0))
            else:
                is_disputed = self._skip(number, data)
            if event.get("due") or self._requested or is_disputed:
                self.offers.offer()
            self.offers.release()
            self._look_after_doubt()
            has_run = self.audit.doubts.are_soft and not self.stuck
        self.signal.wake()
        await self.tell_finding()
        if applied and self.audit.exposed:  # only for a hook
            await self.witness.record_in_stream()
        if has_run:  # otherwise the object begins anew, and the command is told then, or as a gap
            await self._listener.command(number, applied)

    def _skip(self, number: int, data: bytes) -> bool:
        seal = parse_seal(data)
        is_disputed = self.audit.skip(number, seal)
        if seal and seal.codes:  # the state is to cover it, so that it lends nothing to commands that come while no program runs
            self._keep_seen_state()
        if not seal and not self._requested:
            log.warning("command %d of %s is no call of a method, and changes nothing", number, self._remote.name)
        return is_disputed

    def _apply(self, number: int, time_ms: int, data: bytes, call: Call) -> Applied | None:
        is_own = call.sender in self.own
        orphan = self.audit.orphan()
        done = self.audit.apply(number, time_ms, data, call, own=is_own)
        if is_own or self._listener.on_command:
            done = done._replace(outcome=_detached_outcome(done.outcome))
        if is_own:
            done = done._replace(urgent=done.urgent or self._machine.has_grown, orphan=orphan)
            self.own[call.sender] = (number, done)
            self._keep_own_state(done.urgent)
        elif not call.code or self.audit.orphan():
            self._keep_seen_state()
        if not self._listener.on_command:
            return None
        args: list[Any] = []
        kwargs: dict[str, Any] = {}
        with contextlib.suppress(ValueError):
            args, kwargs = self._machine.codec.arguments(parse_call(data) or call)  # the state may refer to the first ones
        applied = Applied(number, call.name, args, kwargs, *done.outcome, self._replay)
        applied.time_ms = time_ms
        return applied

    def _keep_own_state(self, urgent: bool) -> None:
        if self.audit.doubt:
            self.offers.owed = True
            return
        self.handover.is_witness = False
        self.handover.pack()
        if urgent:
            self.offers.offer()

    def _keep_seen_state(self) -> None:
        """Takes the outcome of other senders' commands, which reads and hooks show."""
        if not self.audit.exposed or self.audit.doubt:
            return
        self.handover.is_witness = True
        self.handover.pack()
        if self._machine.has_grown:
            self.offers.offer()
        if "witness" not in self._stops:
            self._spawn("witness", self.witness.run)

    def _keep_replayed_state(self) -> None:
        """Spares the next start the replay if that is cheap, or if other code has made the commands or the checkpoint."""
        if self.audit.doubts.were_met or self._machine.has_grown:
            self.offers.offer()
        elif self.audit.checkpoint() and self.audit.small_state():
            self.handover.pack()

    async def _catch_up(self, *, confirmed: bool) -> None:
        with self.signal.guard:
            self.audit.check_last_seal()
        is_outdated = self._machine.version < self._machine.newest
        if confirmed and is_outdated:  # a restore has brought back an earlier version
            await self._remote.open()
        if confirmed and not is_outdated and self.is_sure():
            with self.signal.guard:
                if not self.audit.exposed and self.audit.has_replayed():
                    self._keep_replayed_state()
            await self.handover.send(again=True)
            await self._remote.clear_report()
            await self._remote.report_unsure()
        with self.signal.guard:
            self.has_state = True
            self.caught_up = self.caught_up or confirmed
            self._replay = self._replay and not (confirmed and self.is_sure())
            if not self.audit.exposed and self.is_sure():
                self.audit.exposed = True
                if self.audit.orphan() or self.audit.unsigned.needs_seal(self.audit.stored):
                    self._keep_seen_state()
            self._look_after_doubt()
        self.signal.wake()

    async def _is_overruled(self, stored: Event) -> bool:
        """Takes note of a stored checkpoint, and returns whether the object must begin anew with it."""
        number = stored["number"]
        if number <= self.offers.outranked:
            return False
        with self.signal.guard:
            self.handover.note_stored(self._machine.lineage, number)
            verdict, sample = self.audit.compare(number, stored["sha256"])
            doubt = self.audit.doubt
            is_covered = doubt is not None and number >= doubt.number
            if verdict in (Verdict.SAME, Verdict.UNKNOWN) and not is_covered:
                self.offers.release()
                self._look_after_doubt()
                self.signal.wake()
                return False
            self._begin_anew(keep_results=verdict is Verdict.SAME)
            self._contested = sample._replace(number=number) if sample and verdict is not Verdict.SAME and self.audit.exposed else None
            if self._contested is None:
                self.handover.drop()
        self.signal.wake()
        return True

    async def _keeps_own_state(self, checkpoint: Event, data: bytes) -> bool:
        """Decides between a contested state and the checkpoint with which the stream begins anew."""
        with self.signal.guard:
            contested = self._contested
            self._contested = None
            if contested is None or checkpoint["lineage"] != self._machine.lineage:
                return False
            ruling = self.offers.rule(contested, checkpoint["number"], data)
            if ruling is Ruling.STANDS:
                self._anew = False
            else:
                self.handover.drop()
            if ruling is Ruling.OVERRULED and self.audit.doubt is None:  # a doubt has voided the results that it concerns
                self.own = dict.fromkeys(self.own)
        if ruling is Ruling.OVERRULED or (ruling is Ruling.EQUIVALENT and contested.is_exact()):
            log.error("%s had another state after command %d than the checkpoint, which counts; the devices run different "
                      "code, or a command does not do the same on each", self._remote.name, contested.number)
            await self.checkpoints.disavow(State(self._machine.lineage, contested.number, contested.data))
        await self.tell_finding()
        self.signal.wake()
        return ruling is Ruling.STANDS

    def _begin_anew(self, *, keep_results: bool) -> None:
        for sender, result in self.own.items():
            if result and not keep_results and not self.is_sure(result[0]):
                self.own[sender] = None
        self._anew = True

    def _look_after_doubt(self) -> None:
        doubt = self.audit.doubt
        if doubt is None and self._settling:
            self._end_doubt()
        if doubt and doubt is not self._settling and self.has_state:
            self._settling = doubt
            self.offers.offer_last_sure_state(doubt)
            self._spawn("settle", partial(self._settle, doubt))

    def _end_doubt(self) -> None:
        """Goes on after another program has confirmed the state."""
        self._settling = None
        if self.stuck or not self.audit.exposed:  # hooks, the finding and the start are due again
            self._follow_anew()
        elif self.offers.owed:
            self.offers.offer()

    def _follow_anew(self) -> None:
        self._begin_anew(keep_results=False)
        if self._answer:
            self._answer.interrupt()

    async def _settle(self, doubt: Doubt) -> None:
        """Asks the other programs for a checkpoint. If none comes, the callers get an error until one does."""
        while self.audit.doubt is doubt and not self.signal.ended:
            try:
                shown = await self._await_checkpoint(doubt)
                await self.signal.until(self.checkpoints.are_sent, self._agent.timeout)  # the last sure state
            except Error as error:
                if not self._agent.is_transient(error):
                    raise
                continue
            if self.audit.doubt is not doubt:
                return
            if shown["checkpoint"] >= doubt.number:  # an agent of release 0.4 does not tell of it
                with self.signal.guard:
                    self._follow_anew()
                return
            stuck = self._remote.explain(doubt, shown["number"])
            await self._remote.report(stuck)
            with self.signal.guard:
                self.stuck = stuck if self.audit.doubt is doubt else None
            self.signal.wake()
            return

    async def _await_checkpoint(self, doubt: Doubt) -> dict[str, Any]:
        if not self._requested:
            await self._remote.append(REQUEST)
        shown = await self._remote.show()
        deadline = clock() + DOUBT_SECONDS + shown["checkpoint_bytes"] / DOUBT_BYTES_A_SECOND
        await self.signal.until(lambda: self.audit.doubt is not doubt or clock() >= deadline, deadline - clock())
        return await self._remote.show() if self.audit.doubt is doubt else shown


def detached(value: Any) -> Any:
    """Returns a value that shares nothing with the state, which changes while the caller uses it."""
    return copy.deepcopy(list(value) if isinstance(value, (Iterator, KeysView, ValuesView, ItemsView)) else value)


def _detached_outcome(outcome: Outcome) -> Outcome:
    try:
        return outcome._replace(result=detached(outcome.result))
    except Exception as error:  # noqa: BLE001 - only this device copies, so it must not stop
        return Outcome(None, TypeError(f"the command took effect, but its result cannot be copied: {error}"))
