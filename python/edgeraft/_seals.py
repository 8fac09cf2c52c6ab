"""The state checksums of the module of release 0.5, which replays commands where this module applies outcomes.

That module sends a claim in each call and in each seal: the digest of its state after some number. This module checks its own run
of such commands against the claim. It also sends claims, so that the earlier module can check its replay. The digest must
therefore stay exactly as release 0.5 computes it. No I/O happens here.
"""
from __future__ import annotations

import json
import zlib
from typing import Any, NamedTuple

from . import _json
from ._entries import Settles, Step
from ._machine import Machine
from ._meaning import SMALL_BYTES, comparable_form

KIND_DIGITS = 4  # This many digits at the start of a digest tell which attributes it covers.


class Claim(NamedTuple):
    number: int
    digest: str  # This is the digest of the sender's state after `number`.
    attributes: list[str]  # The list of that state's attributes is empty unless the sender gives it.
    is_witness: bool  # The sender has only run the commands of other programs.


def is_from_earlier_module(step: Step) -> bool:
    """Returns whether an earlier module has sent a step. Its caller then gets a result that no outcome records."""
    return bool(step.sender) and step.settles is Settles.ANYONE


def parse_claim(entry: bytes) -> Claim | None:
    """Returns the claim in a call or a seal of an earlier module, or None."""
    try:
        fields = json.loads(entry)
        number, theirs = fields["after"]
        claim = Claim(number, theirs, list(map(str, fields.get("attributes", []))), bool(fields.get("witness")))
    except (TypeError, ValueError, KeyError, RecursionError):
        return None
    return claim if type(number) is int and type(theirs) is str and "settles" not in fields else None


def claim_field(machine: Machine, number: int, data: bytes, attributes: list[str]) -> dict[str, Any]:
    return {"after": [number, _digest(machine, data, attributes)]}


def encode_seal(machine: Machine, number: int, data: bytes) -> bytes:
    return _json.dump({"edgeraft": "seal", **claim_field(machine, number, data, list(machine.decode(data))), "settles": Settles.SENDER})


def agrees(machine: Machine, claim: Claim, data: bytes, before: bytes) -> bool | None:
    """Compares a claim with a state that has come from the state `before`. Returns None if their attributes differ."""
    state = machine.decode(data)
    earlier = list(machine.decode(before)) if before else []
    for attributes in list(state), claim.attributes, earlier:  # This program may have more attributes than the sender.
        if attributes and state.keys() >= set(attributes):
            part = data if attributes == list(state) else machine.codec.encode_state({name: state[name] for name in attributes})
            mine = _digest(machine, part, attributes)
            if mine[:KIND_DIGITS] == claim.digest[:KIND_DIGITS]:
                return mine == claim.digest
    return None


def _digest(machine: Machine, data: bytes, attributes: list[str]) -> str:
    """Returns the digest of a state. For a large state, it ignores caches, the defaults of a defaultdict, and the order of text
    keys."""
    is_small = len(data) <= SMALL_BYTES
    caches = [] if is_small else sorted(filter(machine.is_cache, attributes))
    is_exact = is_small or not (caches or b'["defaultdict",' in data)
    if not is_exact:
        state = {name: value for name, value in machine.decode(data).items() if name not in caches}
        data = json.dumps(comparable_form(machine.codec, state), sort_keys=True).encode()
    elif not is_small:
        data = json.dumps(json.loads(data), sort_keys=True).encode()
    kind = zlib.crc32(ascii((is_small, is_exact, sorted(attributes), caches)).encode())
    return f"{kind & 0xFFFF:04x}{zlib.crc32(data):08x}"
