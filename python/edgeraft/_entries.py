"""The entries in the log of an object, as docs/reference/object-rules.md describes them. They are stored, so they never change.

Every program must read an entry alike. So its first bytes decide whether it is a step, and nothing here depends on the
program's classes or on the limits of its interpreter.
"""
from __future__ import annotations

import json
import re
import zlib
from collections.abc import Iterable
from enum import IntEnum
from typing import Any, NamedTuple

from . import _json
from ._codec import NEEDS_TYPES
from ._text import Change

REQUEST = b'{"edgeraft":"checkpoint"}'  # asks the programs to store their state
SEAL = b'{"edgeraft":"seal",'
LOAD = b'{"edgeraft":"load"}'  # a step whose outcome has what the sender's code adds to a state as it loads it
OUTCOMES = b'{"edgeraft":"outcome",'
END_MARKER = OUTCOMES + b'"ended":'  # no caller of the named program has seen a result of its open steps
PART = b"edgeraft-part "
PART_HEAD = re.compile(rb"edgeraft-part ([0-9]{1,20}) ([0-9a-f]{16}) ([0-9]{1,9})/([0-9]{1,9}) ")
PART_HEAD_BYTES = 72
MAX_UNPACKED_BYTES = 32 << 20
NO_TIME = -1  # of a step that is not committed yet

_decoder = json.JSONDecoder(parse_int=lambda digits: int(digits[:24]))  # some interpreters refuse very long numbers


class Settles(IntEnum):
    """Who settles a step."""

    ANYONE = 0
    SENDER = 1
    SENDER_LATER = 2  # which may have returned the result already


class Outcome(NamedTuple):
    """What some steps in a row have made of a state."""

    first: int  # the number of the first step
    steps: int  # their checksum, because a restore hands out numbers again
    before: str  # the checksum of the state
    after: str
    change: Change
    results: list[str]  # one for each step; "" if it cannot be stored


class Part(NamedTuple):
    """A piece of outcomes that do not fit into one entry."""

    last: int  # the number of their last step
    name: bytes
    place: int
    total: int
    data: bytes


class Step:
    """An entry that may change the state: usually a call, or the switch to a version."""

    def __init__(self, number: int, time_ms: int, version: int, data: bytes, *, switches_to: int = 0) -> None:
        self.number = number
        self.time_ms = time_ms
        self.version = version  # in force before it
        self.switches_to = switches_to
        self.data = data
        fields = _fields(data)
        self.name = str(fields.get("call", "")).removesuffix(NEEDS_TYPES)  # of the method
        self.sender = str(fields.get("id", ""))  # the name of a program, a dot, and a number
        self.settles = next((who for who in Settles if who == fields.get("settles")), Settles.ANYONE)
        self.outcomes: list[Outcome] = []  # that begin with it and are not judged yet, in the order of the log
        self.parts: dict[bytes, dict[int, bytes]] = {}  # of outcomes that end with it
        self.is_offered = False  # an entry of its own has an outcome for it
        self.is_replay = False  # it was committed before this program had caught up
        self.arrived = 0.0  # by this program's clock
        if isinstance(fields.get("outcome"), dict):
            own = _outcome({**fields["outcome"], "first": number, "steps": steps_sum([self])})
            self.outcomes = [own] if own and len(own.results) == 1 else []

    @property
    def program(self) -> str:
        return self.sender.partition(".")[0]


def is_step(data: bytes) -> bool:
    return data != REQUEST and not data.startswith((SEAL, OUTCOMES, PART))


def steps_sum(steps: Iterable[Step]) -> int:
    checksum = 0
    for step in steps:
        checksum = zlib.crc32(b"%d %s\n" % (step.switches_to, step.data), checksum)
    return checksum


def with_fields(entry: bytes, fields: dict[str, Any]) -> bytes:
    return entry[:-1] + b"," + _json.dump(fields)[1:]


def inline(outcome: Outcome) -> dict[str, Any]:
    """Returns the field by which a step carries its own outcome."""
    return {"outcome": {"before": outcome.before, "after": outcome.after, "change": outcome.change, "results": outcome.results}}


def encode_outcomes(outcomes: list[Outcome], last: int, name: str, entry_bytes: int) -> list[bytes]:
    """Returns the entries for outcomes whose last step has the number `last`. `name` is 16 random hexadecimal digits."""
    entry = _json.dump({"edgeraft": "outcome", "outcomes": [outcome._asdict() for outcome in outcomes]})
    if len(entry) <= entry_bytes:
        return [entry]
    packed = zlib.compress(entry, 1)
    room = entry_bytes - PART_HEAD_BYTES
    pieces = [packed[at:at + room] for at in range(0, len(packed), room)]
    return [b"%s%d %s %d/%d %s" % (PART, last, name.encode(), place, len(pieces), piece) for place, piece in enumerate(pieces, 1)]


def parse_outcomes(entry: bytes) -> list[Outcome]:
    """Leaves out those that are malformed."""
    listed = _fields(entry).get("outcomes")
    return [outcome for outcome in map(_outcome, listed) if outcome] if isinstance(listed, list) else []


def parse_end_marker(entry: bytes) -> str:
    """Returns the name of the program that has ended, or ""."""
    return str(_fields(entry).get("ended", "")) if entry.startswith(END_MARKER) else ""


def parse_part(entry: bytes) -> Part | None:
    head = PART_HEAD.match(entry)
    if head is None or not 1 <= int(head[3]) <= int(head[4]):
        return None
    return Part(int(head[1]), head[2], int(head[3]), int(head[4]), entry[head.end():])


def unpack(pieces: Iterable[bytes]) -> bytes:
    try:
        return zlib.decompressobj().decompress(b"".join(pieces), MAX_UNPACKED_BYTES)
    except zlib.error:
        return b""


def _fields(data: bytes) -> dict[str, Any]:
    try:
        fields = _decoder.decode(data.decode("utf-8-sig"))
    except (ValueError, RecursionError):
        return {}
    return fields if isinstance(fields, dict) else {}


def _outcome(fields: Any) -> Outcome | None:
    if not isinstance(fields, dict):
        return None
    values = [fields.get(name) for name in Outcome._fields]
    if list(map(type, values)) != [int, int, str, str, list, list]:
        return None
    outcome = Outcome._make(values)
    has_results = set(map(type, outcome.results)) == {str}
    return outcome if has_results and all(map(_is_piece, outcome.change)) else None


def _is_piece(piece: Any) -> bool:
    if isinstance(piece, str):
        return piece.isascii() or max(piece) <= "\xff"
    return isinstance(piece, list) and list(map(type, piece)) == [int, int] and min(piece) >= 0
