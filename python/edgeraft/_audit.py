"""Checks that an object is what its checkpoint and its commands make it. No I/O happens here.

A small state is encoded around every command and read, so a stray change is undone at once. A large one is sampled as
time allows, and is rebuilt from its commands before it becomes a checkpoint. Where the state may differ from what the
caller of a command saw, there is a Doubt. A program without one ends it, by a checkpoint or by the digest of an equal state.
"""
from __future__ import annotations

import contextlib
import hashlib
import logging
from enum import Enum
from typing import Any, NamedTuple

from . import _chance
from ._codec import Call, Claim, Seal, encode_seal
from ._doubts import Doubt, Doubts
from ._history import History
from ._machine import Lacking, Machine, Outcome
from ._meaning import (
    SMALL_BYTES,
    Sample,
    are_comparable,
    differing,
    has_cache_name,
    meaning,
)
from ._notices import Notices
from ._reads import Look, Reads
from ._samples import Samples
from ._unsigned import Unsigned

LAST_STEPS = 8  # of a replay, whose digests are checked whatever that costs
LAST_STEPS_IN_DOUBT = 256

log = logging.getLogger("edgeraft")


class Done(NamedTuple):
    """What a command has led to."""

    outcome: Outcome
    problem: str = ""  # the state after it has this fault
    code: str = ""  # of that fault
    urgent: bool = False  # a replay may not repeat it, so the state must be stored before the caller goes on
    orphan: int = 0  # an earlier command whose seal must confirm the state before the caller goes on


class Verdict(Enum):
    SAME = "same"
    DIFFERENT = "different"  # in its bytes, for which a cache may be the only reason
    UNKNOWN = "unknown"


class Audit:
    """Drives a Machine. Commands up to the number `accepted` raise no doubt."""

    def __init__(self, machine: Machine, accepted: int) -> None:
        self._machine = machine
        self._accepted = accepted
        self.doubts = Doubts()
        self.samples = Samples(machine)
        self.before_doubt: Sample | None = None  # the last sure state, if it is not stored
        self.exposed = False  # callers have access to the object
        self.last_replayed = 0  # the number of the newest command at the start
        self._stray = ""  # a change outside of a command, of which no caller has heard yet
        self._matched: Sample | None = None  # the newest state that a claim has confirmed
        self._last_name = ""  # of the newest call
        self._restored = 0  # the number of the checkpoint with which the state began
        self.stored = 0  # the number of the newest checkpoint
        self._history = History(machine)
        self._cleared: set[object] = set()  # the commands with their sources that have passed a check
        self.notices = Notices()
        self._reads = Reads(machine, self.samples, self.notices)
        self.unsigned = Unsigned()
        self._last_seal: tuple[Seal, Sample | None] | None = None  # of a replay, until it is checked
        self._last_fragile = 0  # the number of the newest fragile command of another program with a fingerprint
        self._sealed = 0  # the number up to which a seal has the outcome
        self._vouched = 0  # the same for the seals of senders
        self.may_diverge = False  # since the restore, a command has been fragile, or has lacked the fingerprint of this program

    @property
    def doubt(self) -> Doubt | None:
        return self.doubts.first()

    def restore(self, lineage: str, number: int, version: int, data: bytes) -> None:
        self._machine.restore(lineage, number, version, data)
        self._reads.forget()
        self.doubts.clear()
        self.before_doubt = None
        self.stored = number
        self._restored = number
        self.unsigned = Unsigned()
        self._last_seal = None
        self._matched = None
        self._last_fragile = 0
        self._sealed = 0
        self._vouched = 0
        self.may_diverge = False
        self.samples.clear()
        self._history.rebase(data if len(data) > SMALL_BYTES else self.samples.take())

    def switch(self, number: int, version: int, time_ms: int) -> None:
        is_new = version != self._machine.version
        self.check_last_seal()
        self._machine.switch(number, version, time_ms)
        if is_new:
            self.unsigned = Unsigned()
            self._reads.forget()
            self.samples.changed_at = number
            self._history.rebase(self.samples.take())

    def skip(self, number: int, seal: Seal | None) -> bool:
        """Takes a command that is no call. Returns whether another witness had another state, so that a checkpoint must decide."""
        is_disputed = self._take_seal(number, seal) if seal else False
        self._machine.number = number
        self.small_state()  # a later claim may name this number
        return is_disputed

    def recorded(self) -> int:
        """Returns the number up to which a checkpoint or a seal has the outcome."""
        return max(self.stored, self._sealed)

    def orphan(self) -> int:
        """Returns the number of the newest fragile command whose sender has not committed its seal yet, or 0."""
        return self._last_fragile if self._last_fragile > self.recorded() else 0

    def apply(self, number: int, time_ms: int, data: bytes, call: Call, *, own: bool) -> Done:
        machine = self._machine
        was_small = self._is_small()
        self._reads.forget()
        self._undo_stray_change()
        if own and self.orphan():
            self.samples.after(machine.number, patient=True)  # its seal will name this state
        if call.after and not own:  # a checkpoint may have replaced the state since
            self._check_claim(number, call.after, patient=self.exposed and self.doubt is not None)
        begins_doubt = self._check_code(number, call)
        sources: set[str] = set()
        try:
            with _chance.observed(sources) if own else contextlib.nullcontext():
                outcome = machine.run(machine.target, call, time_ms)
        except Lacking as lack:
            self._raise_doubt(number, Doubt(number, "wrong_version", f"command {number}, {call.name}, {lack}"))
            outcome = Outcome(None, TypeError(f"{call.name} {lack}"))
        is_fragile = self.is_fragile(call.name, data)
        self.may_diverge = self.may_diverge or is_fragile or call.code != machine.code(call.name)
        if not call.code:
            self._check_unsigned(number, call.name, outcome, is_fragile=is_fragile)
        elif is_fragile and not own:
            self._last_fragile = number
        machine.number = number
        self.samples.changed_at = number
        self._history.add(number, data, time_ms, is_fragile=is_fragile)

        if sources and (self._needs_repeat(call.name, sources, was_small) or sources & _chance.LASTING):
            return self._judge_chance(call.name, outcome, sources, was_small)
        if was_small or (begins_doubt and self.exposed) or (own and (self.samples.unstorable or self.samples.have_time())):
            state = self.samples.take() if was_small else self._sample_large()
            if state and was_small:
                self._history.rebase(state)
        return self._done(outcome) if own else Done(outcome)

    def read(self, name: str, look: Look) -> Any:
        """Returns what `look` finds in the object. If that changes the state, it is undone and an error."""
        return self._reads.run(name, look, self._history.small(), self._history.rebuild)

    def checkpoint(self) -> Sample | None:
        """Returns the present state, if it can be stored and the commands explain it."""
        self._undo_stray_change()
        self.check_last_seal()
        if self._is_small():
            return None if self.doubt else self.small_state()
        state = self.samples.take()
        if state is None or self.doubt:
            return None
        number = self._machine.number
        rebuilt = self._history.rebuild() if self.exposed else state
        if rebuilt is not None and rebuilt != state:
            changed = ", ".join(self._changes(rebuilt, self._machine.target))
            unexplained = f"the commands up to {number} do not explain {changed}: a method without @edgeraft.command has changed it, or a command"
            if not changed:
                self._machine.put_back(rebuilt)
                state = rebuilt
            elif self._history.is_fragile:  # no later start could bring this state back
                self.notices.doubt("", f"{unexplained} reads a file or setting that has changed. The state is stored as callers saw it. "
                                   "Pass such values as arguments")
            else:
                self.doubts.add(Doubt(number, "state_differs", f"{unexplained} does not do the same each time"))
                return None
        self._history.rebase(state)
        return self.samples.keep(state)

    def has_replayed(self) -> bool:
        return self._machine.number > self._restored

    def small_state(self) -> Sample | None:
        small = self._history.small()
        if small is None:
            return None
        sample = self.samples.get(self._machine.number)
        return sample if sample and sample.data is small else self.samples.keep(small)

    def claim(self, *, patient: bool = False) -> Claim | None:
        """Returns the digest of the present state for other programs and replays, if it needs one and time allows."""
        number = self._machine.number
        if self.doubt or number <= self.stored:
            return None
        if not self._is_small() and (patient or (not self.samples.get(number) and self.samples.have_time())):
            self._sample_large()
        sample = self.small_state() or self.samples.get(number)
        return (number, self.samples.digest(sample)) if sample and not self.doubt else None

    def seal(self, *, is_witness: bool = False, lends: bool = False) -> bytes | None:
        """Returns a command by which any replay checks the present state, whatever that costs."""
        machine = self._machine
        claim = self.claim(patient=not self.samples.get(machine.number))
        if claim is None:
            return None
        return encode_seal(Seal(claim, list(machine.state(machine.target)), machine.codes() if lends else {}, is_witness))

    def is_fragile(self, name: str, command: bytes) -> bool:
        return self._machine.is_fragile(name, self._history.base or b"", command)

    def check_last_seal(self) -> None:
        """Checks the newest such seal of a replay, if that had no time for it, or has further attributes."""
        if self._last_seal is None:
            return
        seal, sample = self._last_seal
        self._last_seal = None
        at, theirs = seal.claim
        state = sample.data if sample else self._history.rebuild(at)
        if state and self.samples.digest_of_part(state, seal.attributes) != theirs:
            self.doubts.add(_difference(at, f"command {at}"))

    def compare(self, number: int, sha256: str) -> tuple[Verdict, Sample | None]:
        """Compares the own state with a checkpoint that the cluster has stored."""
        self.stored = number
        sample = self.samples.after(number, patient=True) if number > self._restored else None
        if sample is None:
            return Verdict.UNKNOWN, None
        if hashlib.sha256(sample.data).hexdigest() != sha256:
            return Verdict.DIFFERENT, sample
        self.doubts.confirm(number, trust=self.exposed)
        return Verdict.SAME, sample

    def _is_small(self) -> bool:
        return self._history.small() is not None

    def _raise_doubt(self, number: int, doubt: Doubt) -> None:
        if number > self._accepted:
            self.doubts.add(doubt)

    def _take_seal(self, number: int, seal: Seal) -> bool:
        at, theirs = seal.claim
        self.unsigned.note_seal(number, seal, is_current=self.exposed or seal.codes == self._machine.codes())
        self._check_lent_code()
        unrecorded = self.recorded() + 1
        self._sealed = max(self._sealed, at)
        if not seal.is_witness:
            self._vouched = max(self._vouched, at)
        elif min(at, self.samples.changed_at) <= self._vouched:  # the sender's outcome counts
            return False
        awaits_sender = self._last_fragile > max(self._vouched, self.stored)  # this program must not overrule it
        if seal.is_witness and self.exposed and not awaits_sender:
            sample = self.samples.after(at, patient=True) if at > max(self._restored, self.stored) and not self.doubt else None
            mine = self.samples.digest(sample) if sample else theirs
            if mine != theirs and are_comparable(mine, theirs):
                self.notices.dispute()
            return mine != theirs
        if seal.attributes and not self.exposed and at > max(self._restored, self._accepted):
            self._last_seal = (seal, self.samples.get(at))
        self._check_claim(number, seal.claim, patient=number > self.last_replayed, since=min(unrecorded, at))
        return False

    def _check_claim(self, number: int, claim: Claim, *, patient: bool, since: int = 0) -> None:
        """Compares the state that the sender of a command had with that of this program."""
        at, theirs = claim
        if at <= self._restored:
            return
        is_last = 0 <= self.last_replayed - number < (LAST_STEPS_IN_DOUBT if self.doubt else LAST_STEPS)
        sample = self.samples.after(at, patient=patient or is_last)
        if sample is None:
            return
        mine = self.samples.digest(sample)
        if mine == theirs:
            self._matched = sample
            self.doubts.confirm(at, trust=self.exposed)
        elif are_comparable(mine, theirs):
            if not self.exposed and self.doubt is None:  # the later commands may need another setting than the earlier ones
                self.before_doubt = self._matched
            self._raise_doubt(number, _difference(at, f"command {at}, {self._last_name}")._replace(since=since))
        if self._last_seal and self._last_seal[0].claim[0] <= at and are_comparable(mine, theirs):
            self._last_seal = None

    def _check_unsigned(self, number: int, name: str, outcome: Outcome, *, is_fragile: bool) -> None:
        if not self.exposed and _refused_arguments(outcome):
            self._raise_doubt(number, Doubt(number, "wrong_version", f"command {number}, {name}, does not fit its method any more: {outcome.error}"))
        self.unsigned.note_call(number, name, is_fragile=is_fragile)
        self._check_lent_code()

    def _check_lent_code(self) -> None:
        if not self.exposed:
            for doubt in self.unsigned.doubts(self._machine.codes()):
                self._raise_doubt(doubt.number, doubt)

    def _check_code(self, number: int, call: Call) -> bool:
        """Compares the code of a command's sender with that of this program. Returns whether a doubt begins."""
        self._last_name = call.name
        code = self._machine.code(call.name)
        foreign = (call.name, call.code)
        if not code or call.code in ("", code) or foreign in self.doubts.trusted or number <= self._accepted:
            return False
        begins = self.doubt is None
        # The sender may be in doubt about the commands before this one. Without a match, a start may have new attributes.
        if begins and (self.exposed or self._matched):
            self.before_doubt = self.checkpoint() if self._machine.number > self.stored else None
        self.doubts.add(Doubt(number, "code_changed", f"command {number}, {call.name}, ran with other code than this program has", foreign))
        return begins

    def _needs_repeat(self, name: str, sources: set[str], was_small: bool) -> bool:
        """Spares the side effects and the time of a command that has passed once, if no luck was involved."""
        if sources & _chance.RANDOM or (name, frozenset(sources)) not in self._cleared:
            return True
        return not was_small and (bool(sources & _chance.LASTING) or self.samples.have_time())

    def _judge_chance(self, name: str, outcome: Outcome, sources: set[str], was_small: bool) -> Done:
        """Finds out whether the chance that a command has met went into the state."""
        state = self.samples.take()
        if state is None:
            return self._done(outcome)
        rebuilt = self._history.rebuild() if self._needs_repeat(name, sources, was_small) else None
        changed = self._changes(rebuilt, self._machine.target) if rebuilt and rebuilt != state else []
        self._history.rebase(state)
        used = ", ".join(sorted(sources))
        if not all(map(has_cache_name, changed)):
            return Done(outcome, f"a second run of {name} makes {', '.join(changed)} different, because it uses {used}; pass such values "
                        "as arguments, or use edgeraft.time_ms()", "not_deterministic", urgent=True)
        is_lasting = bool(sources & _chance.LASTING)
        if is_lasting:
            self.notices.warn(name, f"the command {name} uses {used}, so it was tried on a copy too, and the whole state is stored after each call; "
                              "pass such values as arguments")
        self._cleared.add((name, frozenset(sources)))
        return self._done(outcome)._replace(urgent=is_lasting or bool(changed))

    def _done(self, outcome: Outcome) -> Done:
        stray = self._stray
        self._stray = ""
        if self.samples.unstorable:
            return Done(outcome, self.samples.unstorable[1], self.samples.unstorable[0])
        return Done(outcome, stray, "state_changed")

    def _undo_stray_change(self) -> None:
        machine = self._machine
        small = self._history.small()
        if not (self.exposed and small) or machine.codec.matches(machine.state(machine.target), small):
            return
        changed = self._changes(small, machine.target)
        machine.put_back(small)
        if changed:
            self._stray = f"code outside of a command had changed {', '.join(changed)}, and that is undone"
            log.error("%s", self._stray)

    def _changes(self, data: bytes, target: object) -> list[str]:
        machine = self._machine
        changed = differing(meaning(machine.codec, machine.codec.decode_state(data)), meaning(machine.codec, machine.state(target)))
        return [name for name in changed if not machine.is_cache(name)]

    def _sample_large(self) -> bytes | None:
        """Takes a sample of a state that was large. If it has shrunk, it counts as small from now on."""
        state = self.samples.take()
        if state and len(state) <= SMALL_BYTES:
            self.checkpoint()
        return state


def _difference(number: int, command: str) -> Doubt:
    return Doubt(number, "state_differs", f"after {command}, its caller had another state than this program: a command has been edited, depends on "
                 "something outside of the state, or does not do the same each time; or a method without @edgeraft.command has changed the state")


def _refused_arguments(outcome: Outcome) -> bool:
    """Returns whether the call itself has failed, before the first line of the method."""
    error = outcome.error
    return isinstance(error, TypeError) and error.__traceback__ is not None and error.__traceback__.tb_next is None
