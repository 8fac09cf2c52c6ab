"""The encoded states of an object after its latest commands, and the time that encoding may take."""
from __future__ import annotations

import logging
import time

from ._item import StateError
from ._lease import clock
from ._machine import Machine
from ._meaning import Sample, digest

SAMPLE_SHARE = 50  # a large state gets one part in so many of the time for samples
SAVED_SECONDS = 10  # of which the share may be spent at once, so that a short burst is checked whole
MAX_SAMPLES = 256  # the oldest is dropped
MAX_SAMPLE_BYTES = 1 << 20  # of all but the newest

log = logging.getLogger("edgeraft")


class Samples:
    def __init__(self, machine: Machine) -> None:
        self._machine = machine
        self._kept: dict[int, Sample] = {}
        self._digested: tuple[Sample, str] | None = None  # the last one
        self.changed_at = 0  # the number of the newest step that can have changed the state
        self.next_at = 0.0  # when there is time for a sample again
        self.unstorable: tuple[str, str] | None = None  # the code and the reason

    def clear(self) -> None:
        self._kept.clear()
        self.changed_at = self._machine.number
        self.unstorable = None

    def have_time(self) -> bool:
        return clock() >= self.next_at

    def get(self, number: int) -> Sample | None:
        return self._kept.get(number)

    def encode(self) -> bytes | None:
        """Encodes the present state, and notes if that is impossible."""
        began = time.thread_time()
        try:
            state = self._machine.encode(self._machine.target)
        except StateError as error:
            if not self.unstorable:
                log.error("%s; the agent keeps all commands until it can", error.message)
            self.unstorable = (error.code, error.message)
            return None
        finally:
            self._spend(time.thread_time() - began)
        self.unstorable = None
        return state

    def take(self) -> bytes | None:
        """Encodes the present state, and keeps it."""
        state = self.encode()
        if state:
            self.keep(state)
        return state

    def keep(self, state: bytes) -> Sample:
        machine = self._machine
        attributes = tuple(machine.state(machine.target))
        sample = self._kept[machine.number] = Sample(machine.number, state, attributes, tuple(filter(machine.is_cache, attributes)))
        while len(self._kept) > max(1, min(MAX_SAMPLES, MAX_SAMPLE_BYTES // len(state))):
            del self._kept[next(iter(self._kept))]
        return sample

    def after(self, number: int, *, patient: bool) -> Sample | None:
        """Returns the state after a command, if it is kept or is still the present one."""
        if number in self._kept:
            return self._kept[number]
        is_present = self.changed_at <= number <= self._machine.number
        if is_present and (patient or self.have_time()) and self.take():
            return self._kept[self._machine.number]
        return None

    def digest(self, sample: Sample) -> str:
        if self._digested is None or self._digested[0] is not sample:
            began = time.thread_time()
            self._digested = (sample, digest(self._machine.codec, sample))
            self._spend(time.thread_time() - began)
        return self._digested[1]

    def digest_of_part(self, data: bytes, attributes: list[str]) -> str:
        """Returns the digest that a program with only these attributes has, or "" if the state lacks one."""
        codec = self._machine.codec
        state = codec.decode_state(data)
        if not state.keys() >= set(attributes):
            return ""
        part = codec.encode_state({name: state[name] for name in attributes})
        return digest(codec, Sample(0, part, tuple(attributes), tuple(filter(self._machine.is_cache, attributes))))

    def _spend(self, seconds: float) -> None:
        """Work that is done without time leaves no more debt than one piece of it."""
        now = clock()
        self.next_at = min(max(self.next_at, now - SAVED_SECONDS), now) + SAMPLE_SHARE * seconds
