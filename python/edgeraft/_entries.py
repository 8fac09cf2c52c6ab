"""The entries in the log of an object. They are stored, so their formats never change.

Every program must read an entry alike, or the ledgers would differ. So the first bytes decide what an entry is, and nothing here
depends on the program's classes or on the limits of its interpreter.

- REQUEST asks the running programs to store a checkpoint. Modules up to release 0.7 append it.
- CUTOFF leaves the open steps to a checkpoint; see `_ledger`. The agent takes it even if it has no room.
- Any other entry that begins with OUTCOMES lists outcomes. Malformed outcomes are skipped.
- An entry that begins with PART is a piece of a long list of outcomes, after compression with zlib. Its head is `edgeraft-part
  LAST NAME PLACE/TOTAL` and a space.
- An entry that begins with SEAL has a state checksum, and changes nothing. Modules up to release 0.7 append it; see `_seals`.
- Any other entry is a step. A step that is no call changes nothing, except that its outcome may store new attributes.

A call is `{"call":"deposit","args":["ann",5],"kwargs":{}}`. A program adds the fields `id`, `settles` and `atomic` to its own
calls. A call may also carry its own outcome in the field `outcome`, without `first` and `steps`. The `id` has the name of the
sender, a dot and a number. Modules up to release 0.7 do not write `atomic`.

A list of outcomes is in the field `outcomes`, and `Outcome` has the fields of each. In the head of a piece, LAST is the number
of the last step, NAME has 16 hexadecimal digits, and PLACE counts from 1.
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

REQUEST = b'{"edgeraft":"checkpoint"}'
SEAL = b'{"edgeraft":"seal",'
LOAD = b'{"edgeraft":"load"}'  # The outcome of this step stores what the sender's code adds to a state that it loads.
OUTCOMES = b'{"edgeraft":"outcome",'
CUTOFF = OUTCOMES + b'"cutoff":true}'  # The agent has the same text, in object.Cutoff.
PART = b"edgeraft-part "
PART_HEAD = re.compile(rb"edgeraft-part ([0-9]{1,20}) ([0-9a-f]{16}) ([0-9]{1,9})/([0-9]{1,9}) ")
PART_HEAD_BYTES = 72  # This is the length of the longest head that PART_HEAD matches.
MAX_UNPACKED_BYTES = 32 << 20  # The limit keeps a small compressed entry from filling the memory.
NO_TIME = -1  # A step has this time while it is not committed yet.

# Some interpreters refuse very long numbers. Without the cut, they would miss an outcome that other interpreters find.
_decoder = json.JSONDecoder(parse_int=lambda digits: int(digits[:24]))


class Settles(IntEnum):
    """Who is expected to settle a step. The values are stored in the field `settles`."""

    ANYONE = 0  # The step has no sender that adds outcomes, as with curl.
    SENDER = 1  # The sender returns the result only after the outcome counts.
    SENDER_LATER = 2  # The sender, a module of release 0.6 or 0.7, may have returned the result before the outcome.


class Outcome(NamedTuple):
    """What consecutive steps have made of a state. The field names are stored."""

    first: int  # This is the number of the first step.
    steps: int  # The checksum of the steps is needed because a restore hands out numbers again.
    before: str  # `before` and `after` are checksums of the state; see `_text`.
    after: str
    change: Change
    results: list[str]  # Each step has one text, in the form of `_results.record`.


class Part(NamedTuple):
    """A piece of a list of outcomes that does not fit into one entry."""

    last: int  # This is the number of the last step of the outcomes.
    name: bytes  # All pieces of one list have the same random name.
    place: int  # The first piece has place 1.
    total: int
    data: bytes


class Step:
    """An entry that may change the state: usually a call, or the switch to a version."""

    def __init__(self, number: int, time_ms: int, version: int, data: bytes, *, switches_to: int = 0) -> None:
        self.number = number
        self.time_ms = time_ms
        self.version = version  # This version is in force before the step.
        self.switches_to = switches_to
        self.data = data
        fields = _fields(data)
        self.name = str(fields.get("call", "")).removesuffix(NEEDS_TYPES)  # The name of the method is "" if the step is no call.
        self.sender = str(fields.get("id", ""))  # A sender is the name of a program, a dot, and a number.
        self.settles = next((who for who in Settles if who == fields.get("settles")), Settles.ANYONE)
        self._is_atomic = not self.sender or fields.get("atomic") is True
        # The ledger keeps here the outcomes that begin with this step and are not judged yet, in the order of the log.
        self.outcomes: list[Outcome] = []
        self.parts: dict[bytes, dict[int, bytes]] = {}  # The ledger collects here the pieces of outcomes that end with this step.
        self.cutoff = 0  # The ledger sets this to the number of the first cutoff after this step.
        self.is_offered = False  # The ledger sets this flag when a later entry has an outcome that includes this step.
        self.is_chosen = False  # The view sets this flag once this program is to settle the step.
        self.is_replay = False  # The view sets this flag if the step was committed before this program had caught up.
        self.is_accepted = False  # The view sets this flag if a person accepts whatever this program makes of the step.
        self.arrived = 0.0  # The view sets the time of arrival, by this program's clock.
        if isinstance(fields.get("outcome"), dict):
            own = _outcome({**fields["outcome"], "first": number, "steps": steps_sum([self])})
            self.outcomes = [own] if own and len(own.results) == 1 else []

    @property
    def program(self) -> str:
        return self.sender.partition(".")[0]

    @property
    def can_be_undone(self) -> bool:
        """Whether the step is undone if it fails. An earlier module has kept such changes, and its callers may have seen them."""
        return (self._is_atomic or self.is_accepted) and not self.switches_to


def is_step(data: bytes) -> bool:
    return data != REQUEST and not data.startswith((SEAL, OUTCOMES, PART))


def steps_sum(steps: Iterable[Step]) -> int:
    """Returns the CRC-32 over the steps. Each counts as the version to which it switches or 0, a space, its bytes and a newline."""
    checksum = 0
    for step in steps:
        checksum = zlib.crc32(b"%d %s\n" % (step.switches_to, step.data), checksum)
    return checksum


def with_fields(entry: bytes, fields: dict[str, Any]) -> bytes:
    """Adds fields at the end of an entry that is a JSON object with at least one field."""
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
    """Returns the well-formed outcomes in an entry."""
    listed = _fields(entry).get("outcomes")
    return [outcome for outcome in map(_outcome, listed) if outcome] if isinstance(listed, list) else []


def parse_part(entry: bytes) -> Part | None:
    head = PART_HEAD.match(entry)
    if head is None or not 1 <= int(head[3]) <= int(head[4]):
        return None
    return Part(int(head[1]), head[2], int(head[3]), int(head[4]), entry[head.end():])


def unpack(pieces: Iterable[bytes]) -> bytes:
    """Joins and decompresses pieces. Damaged data gives bytes in which `parse_outcomes` finds nothing."""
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
