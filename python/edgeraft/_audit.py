"""Checks that an object is what its checkpoint and its commands make it. No I/O happens here.

A small state is encoded around every command and read, so a stray change is undone at once. A large one is sampled as
time allows, and is rebuilt from its commands before it becomes a checkpoint. Where the state may differ from what the
caller of a command saw, there is a Doubt. Only a checkpoint from a program without one ends it.
"""
from __future__ import annotations

import contextlib
import hashlib
import json
import logging
import time
import zlib
from enum import Enum
from typing import Any, Callable, NamedTuple

from . import _chance
from ._codec import Call, parse_call
from ._item import StateError
from ._lease import clock
from ._machine import Lacking, Machine, Outcome

SMALL_BYTES = 64 << 10  # api.SmallStateBytes
SAMPLE_SHARE = 50  # a large state gets one part in so many of the time for samples
MAX_SAMPLES = 256  # that are kept for comparisons; the oldest is dropped
MAX_SAMPLE_BYTES = 1 << 20  # of all but the newest

log = logging.getLogger("edgeraft")


class Doubt(NamedTuple):
    number: int  # a checkpoint from here on ends it
    code: str  # of the error
    reason: str
    foreign: tuple[str, str] | None = None  # the command and its fingerprint, if only that is the reason


class Sample(NamedTuple):
    """The encoded state after a command."""

    number: int
    data: bytes
    attributes: int  # a checksum of their names


class Done(NamedTuple):
    """What a command has led to."""

    outcome: Outcome
    problem: str = ""  # the state after it has this fault
    code: str = ""  # of that fault
    urgent: bool = False  # a replay may not repeat it, so the state must be stored before the caller goes on


class Verdict(Enum):
    SAME = "same"
    DIFFERENT = "different"
    UNKNOWN = "unknown"


class Audit:
    """Drives a Machine. Commands up to the number `accepted` raise no doubt."""

    def __init__(self, machine: Machine, accepted: int) -> None:
        self._machine = machine
        self._accepted = accepted
        self.doubt: Doubt | None = None
        self.exposed = False  # callers have access to the object
        self.last_replayed = 0  # the number of the newest command at the start
        self.unstorable: tuple[str, str] | None = None  # the code and the reason
        self._stray = ""  # a change outside of a command, of which no caller has heard yet
        self._restored = 0  # the number of the checkpoint with which the state began
        self._base: bytes | None = None  # a state that the commands explain
        self._since: list[tuple[bytes, int]] = []  # the later commands with their times; the agent limits them
        self._samples: dict[int, Sample] = {}
        self._sample_at = 0.0  # when a large state has time for the next one
        self._trusted: set[tuple[str, str]] = set()  # other code that has led to the same state
        self._cleared: set[str] = set()  # the methods that have passed their first check on a large state
        self._warned: set[str] = set()

    def restore(self, lineage: str, number: int, version: int, data: bytes) -> None:
        self._machine.restore(lineage, number, version, data)
        self.doubt = None
        self.unstorable = None
        self._restored = number
        self._samples.clear()
        self._rebase(data if len(data) > SMALL_BYTES else self._sample())

    def switch(self, number: int, version: int, time_ms: int) -> None:
        is_new = version != self._machine.version
        self._machine.switch(number, version, time_ms)
        if is_new:
            self._rebase(self._sample())

    def skip(self, number: int) -> None:
        self._machine.number = number

    def apply(self, number: int, time_ms: int, data: bytes, call: Call, *, own: bool) -> Done:
        machine = self._machine
        was_small = self._is_small()
        self._undo_stray_change()
        self._check_sender(number, call)
        sources: set[str] = set()
        try:
            with _chance.observed(sources) if own else contextlib.nullcontext():
                outcome = machine.run(machine.target, call, time_ms)
        except Lacking as lack:
            self._raise_doubt(number, Doubt(number, "wrong_version", f"command {number}, {call.name}, {lack}"))
            outcome = Outcome(None, TypeError(f"{call.name} {lack}"))
        if not call.code and not self.exposed and _refused_arguments(outcome):
            self._raise_doubt(number, Doubt(number, "wrong_version", f"command {number} does not fit {call.name} any more: {outcome.error}"))
        machine.number = number
        if self._base is not None:
            self._since.append((data, time_ms))

        is_lasting = bool(sources & _chance.LASTING)
        if is_lasting or (sources and (was_small or call.name not in self._cleared)):
            return self._repeat(call.name, outcome, sources)
        if was_small or (own and (self.unstorable or clock() >= self._sample_at)):
            state = self._sample()
            if state and was_small:
                self._rebase(state)
            elif state and len(state) <= SMALL_BYTES:
                self.checkpoint()
        return self._done(outcome) if own else Done(outcome)

    def read(self, name: str, look: Callable[[Any], Any]) -> Any:
        """Returns what `look` finds in the object. If that changes the state, it is undone and an error."""
        target = self._machine.target
        before = self._base if self._is_small() else None
        if before is None and (name not in self._cleared or clock() >= self._sample_at):
            before = self._sample(keep=False)
        try:
            return look(target)
        finally:
            changed = self._undo(before) if before else []
            if changed:
                self._cleared.discard(name)
                raise StateError("state_changed", f"{name}, or other code outside of a command, has changed {', '.join(changed)}, and "
                                 "that is undone; give each method that changes the state @edgeraft.command")
            self._cleared.add(name)

    def checkpoint(self) -> Sample | None:
        """Returns the present state, if it can be stored and the commands explain it."""
        self._undo_stray_change()
        if self._is_small():
            return None if self.doubt else self.small_state()
        state = self._sample()
        if state is None or self.doubt:
            return None
        number = self._machine.number
        rebuilt = self._rebuild() if self.exposed else state
        if rebuilt is not None and rebuilt != state:
            changed = self._changes(rebuilt, self._machine.target)
            if changed:
                self.doubt = Doubt(number, "state_differs", f"the commands up to {number} do not explain {', '.join(changed)}: a method without "
                                   "@edgeraft.command has changed it, or a command does not do the same each time")
                return None
            self._machine.load(self._machine.target, rebuilt)
            state = rebuilt
        self._rebase(state)
        return self._keep(state)

    def has_replayed(self) -> bool:
        return self._machine.number > self._restored

    def small_state(self) -> Sample | None:
        if self._base is None or not self._is_small():
            return None
        sample = self._samples.get(self._machine.number)
        return sample if sample and sample.data is self._base else self._keep(self._base)

    def claim(self) -> list[Any] | None:
        """Returns the number and the digest of the present state, for the next command of this program."""
        sample = self._samples.get(self._machine.number)
        if sample is None and clock() >= self._sample_at and self._sample():
            sample = self._samples[self._machine.number]
        return [sample.number, self._digest(sample)] if sample and sample.number > self._restored else None

    def compare(self, number: int, sha256: str) -> tuple[Verdict, Sample | None]:
        """Compares the own state with a checkpoint that the cluster has stored."""
        sample = self._samples.get(number)
        if sample is None or number <= self._restored:
            return Verdict.UNKNOWN, None
        if hashlib.sha256(sample.data).hexdigest() != sha256:
            # The sample of a large state may include a cache, which a checkpoint does not.
            return (Verdict.DIFFERENT if self._is_exact(sample) else Verdict.UNKNOWN), sample
        if self.exposed and self.doubt and self.doubt.foreign and self.doubt.number <= number:
            self._trusted.add(self.doubt.foreign)
        return Verdict.SAME, sample

    def _is_small(self) -> bool:
        return self._base is not None and not self._since and len(self._base) <= SMALL_BYTES

    def _rebase(self, state: bytes | None) -> None:
        self._base = state
        self._since = []

    def _raise_doubt(self, number: int, doubt: Doubt) -> None:
        if self.doubt is None and number > self._accepted:
            self.doubt = doubt

    def _check_sender(self, number: int, call: Call) -> None:
        """Compares the state and the code of a command's sender with those of this program."""
        if call.after and call.after[0] > self._restored:
            at, digest = call.after
            has_time = number == self.last_replayed or clock() >= self._sample_at
            if at == self._machine.number and at not in self._samples and has_time:
                self._sample()
            mine = self._digest(self._samples[at]) if at in self._samples else digest
            if mine != digest and mine[:4] == digest[:4]:
                self._raise_doubt(number, Doubt(at, "state_differs", f"the caller of command {number}, {call.name}, had another state than this "
                                                "program: earlier commands ran with other code, or do not do the same each time"))
        code = self._machine.code(call.name)
        foreign = (call.name, call.code)
        if code and call.code not in ("", code) and foreign not in self._trusted:
            self._raise_doubt(number, Doubt(number, "code_changed", f"command {number}, {call.name}, ran with other code than this program has", foreign))

    def _repeat(self, name: str, outcome: Outcome, sources: set[str]) -> Done:
        """Finds out whether the chance that a command has met went into the state."""
        state = self._sample()
        if state is None:
            return self._done(outcome)
        rebuilt = self._rebuild()
        changed = self._changes(rebuilt, self._machine.target) if rebuilt and rebuilt != state else []
        self._rebase(state)
        used = ", ".join(sorted(sources))
        if changed:
            return Done(outcome, f"a second run of {name} makes {', '.join(changed)} different, because it uses {used}; pass such values "
                        "as arguments, or use edgeraft.time_ms()", "not_deterministic", urgent=True)
        is_lasting = bool(sources & _chance.LASTING)
        if is_lasting:
            self._warn(name, f"the command {name} uses {used}, so the whole state is stored after each call, and other devices may "
                       "differ until then; pass such values as arguments")
        self._cleared.add(name)
        return self._done(outcome)._replace(urgent=is_lasting)

    def _done(self, outcome: Outcome) -> Done:
        stray = self._stray
        self._stray = ""
        if self.unstorable:
            return Done(outcome, self.unstorable[1], self.unstorable[0])
        return Done(outcome, stray, "state_changed")

    def _rebuild(self) -> bytes | None:
        """Returns the state that the commands lead to on a second object, or None if that is not known."""
        if self._base is None:
            return None
        twin = self._machine.copy(self._base)
        for data, time_ms in self._since:
            call = parse_call(data)
            assert call
            with contextlib.suppress(Lacking):
                self._machine.run(twin, call, time_ms)
        try:
            return self._machine.encode(twin)
        except StateError:
            return None

    def _undo_stray_change(self) -> None:
        changed = self._undo(self._base) if self.exposed and self._base and self._is_small() else []
        if changed:
            self._stray = f"code outside of a command had changed {', '.join(changed)}, and that is undone"
            log.error("%s", self._stray)

    def _undo(self, before: bytes) -> list[str]:
        """Puts a state back. Returns the attributes whose change has a meaning."""
        target = self._machine.target
        if self._machine.codec.matches(self._machine.state(target), before):
            return []
        changed = self._changes(before, target)
        self._machine.load(target, before)
        if not changed and any(map(_is_cache, vars(target))):
            self._warn("", "what a method without @edgeraft.command puts into a cache is not kept")
        return changed

    def _changes(self, data: bytes, target: object) -> list[str]:
        old = self._meaning(self._machine.codec.decode_state(data))
        new = self._meaning(self._machine.state(target))
        return sorted(name for name in old.keys() | new.keys() if old.get(name) != new.get(name))

    def _meaning(self, state: dict[str, Any]) -> dict[str, str]:
        """Returns each attribute as text, without what reads may add: caches, and the defaults of a defaultdict."""
        texts = {}
        for name, value in state.items():
            if not _is_cache(name):
                try:
                    texts[name] = json.dumps(self._machine.codec.typed(value, skip_defaults=True))
                except (TypeError, ValueError):
                    texts[name] = "it cannot be stored"
        return texts

    def _sample(self, *, keep: bool = True) -> bytes | None:
        """Encodes the state, and notes if that is impossible."""
        began = time.thread_time()
        try:
            state = self._machine.encode(self._machine.target)
        except StateError as error:
            if not self.unstorable:
                log.error("%s; the agent keeps all commands until it can", error.message)
            self.unstorable = (error.code, error.message)
            return None
        finally:
            self._sample_at = clock() + SAMPLE_SHARE * (time.thread_time() - began)
        self.unstorable = None
        if keep:
            self._keep(state)
        return state

    def _keep(self, state: bytes) -> Sample:
        attributes = zlib.crc32(ascii(sorted(self._machine.state(self._machine.target))).encode())
        sample = self._samples[self._machine.number] = Sample(self._machine.number, state, attributes)
        while len(self._samples) > max(1, min(MAX_SAMPLES, MAX_SAMPLE_BYTES // len(state))):
            del self._samples[next(iter(self._samples))]
        return sample

    def _is_exact(self, sample: Sample) -> bool:
        """Returns whether no read can have added to a sample."""
        has_cache = any(map(_is_cache, vars(self._machine.target)))
        return len(sample.data) <= SMALL_BYTES or not (has_cache or b'["defaultdict",' in sample.data)

    def _digest(self, sample: Sample) -> str:
        """Two digests can be compared if their first four letters are equal. So a new attribute raises no doubt."""
        is_exact = self._is_exact(sample)
        data = sample.data if is_exact else ascii(self._meaning(self._machine.codec.decode_state(sample.data))).encode()
        return f"{(sample.attributes + is_exact) & 0xFFFF:04x}{zlib.crc32(data):08x}"

    def _warn(self, subject: str, text: str) -> None:
        if subject not in self._warned:
            self._warned.add(subject)
            log.warning("%s", text)


def _is_cache(attribute: str) -> bool:
    return "cache" in attribute.lower()


def _refused_arguments(outcome: Outcome) -> bool:
    """Returns whether the call itself has failed, before the first line of the method."""
    error = outcome.error
    return isinstance(error, TypeError) and error.__traceback__ is not None and error.__traceback__.tb_next is None
