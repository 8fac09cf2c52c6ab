"""Encodes a large state to the same bytes as Codec.encode_state, but reuses the text of each block that has not changed.

A block is a run of items of a long attribute. A block has not changed if it consists of the very same objects, and so does each
mutable object in it. That test is exact, and runs in C. It needs no proxies, so `type(x) is dict` holds as ever. A state with a
value that could change unseen, or that occurs twice, is encoded whole.
"""
from __future__ import annotations

import copy
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable
from itertools import chain, compress, count
from operator import attrgetter, is_not
from typing import Any

from . import _json
from ._classes import form_of
from ._codec import TYPED, Codec

# A new block has MAX_ITEMS items, or ends where an old block begins, after at least MIN_ITEMS. The last block may be shorter.
# A key and its value count as two items.
MIN_ITEMS = 128
MAX_ITEMS = 512
MAPPINGS = (dict, OrderedDict, Counter, defaultdict)
SEQUENCES = (list, deque)


class Block:
    """A run of items, with the identities of all objects in them as they were when the block was made."""

    def __init__(self, items: list[Any]) -> None:
        self.items = items
        self.is_opaque = False  # An opaque block can change unseen, has a value twice, or is nested deeply.
        self.mutables: list[Any] = []  # The list has the mutable values at any depth.
        self._scan()
        self._mappings = [value for value in self.mutables if type(value) in MAPPINGS]
        self._defaults = [value for value in self._mappings if type(value) is defaultdict]
        self._containers = [value for value in self.mutables if type(value) in (*MAPPINGS, *SEQUENCES, set)]
        self._instances = [value for value in self.mutables if type(value) not in (*MAPPINGS, *SEQUENCES, set)]
        self._shape = self._look()
        self._texts: dict[tuple[bool, bool], bytes] = {}
        self.has_text_keys = set(map(type, items[::2])) == {str}
        self.is_plain = True
        try:
            _json.check(items, shared=False)
        except TypeError:
            self.is_plain = False

    def is_at(self, items: list[Any], at: int) -> bool:
        """Returns whether the items from a place on still are this block, unchanged."""
        if _differ(self.items, items[at:at + len(self.items)]):
            return False
        lengths, parts = self._look()
        return lengths == self._shape[0] and not _differ(parts, self._shape[1])

    def text(self, codec: Codec, *, is_typed: bool, is_object: bool) -> bytes:
        if (is_typed, is_object) not in self._texts:
            nodes = codec.typed(self.items)[1:] if is_typed else self.items
            self._texts[is_typed, is_object] = _json.dump(dict(zip(nodes[::2], nodes[1::2])) if is_object else nodes)[1:-1]
        return self._texts[is_typed, is_object]

    def _scan(self) -> None:
        level = self.items
        for _ in range(_json.MAX_DEPTH // 2):
            if _json.SCALARS.issuperset(map(type, level)):
                return
            level = [part for value in level if type(value) not in _json.SCALARS for part in self._open(value)]
            if len(set(map(id, self.mutables))) < len(self.mutables):
                break
        self.is_opaque = True

    def _open(self, value: Any) -> Iterable[Any]:
        """Notes a value if it is mutable, and returns its parts. The codec takes no mutable types other than those named here."""
        kind = type(value)
        if kind in (*MAPPINGS, *SEQUENCES, set):
            self.mutables.append(value)
            return [*value, *value.values()] if kind in MAPPINGS else list(value)
        form = form_of(kind)
        has_slots = form == "dataclass" and any("__slots__" in vars(base) for base in kind.__mro__)
        if kind is bytearray or form == "converted" or has_slots:
            self.is_opaque = True
        elif form == "dataclass":
            self.is_opaque = self.is_opaque or not kind.__dataclass_fields__.keys() <= vars(value).keys()
            self.mutables.append(value)
            return [vars(value)]
        elif kind in (tuple, frozenset) or form == "namedtuple":
            return tuple(value)
        return ()

    def _look(self) -> tuple[list[int], list[Any]]:
        """Returns the present lengths and contents of the mutable values."""
        # The lengths are needed because an item can move to the next container without changing the joined contents.
        if not self.mutables:
            return [], []
        parts = [*chain.from_iterable(self._containers), *chain.from_iterable(map(dict.values, self._mappings))]
        parts += map(attrgetter("default_factory"), self._defaults)
        parts += map(attrgetter("__dict__"), self._instances)
        parts += map(type, self._instances)
        return list(map(len, self._containers)), parts


class Blocks:
    """The encoder of one object."""

    def __init__(self, codec: Codec) -> None:
        self._codec = codec
        self._known: dict[str, list[Block]] = {}  # These are the blocks of the last encoding, by attribute.
        self._parts: list[Any] = []  # `_data` was joined from these names, containers and blocks.
        self._data = b""

    def encode(self, state: dict[str, Any]) -> bytes:
        """Returns the stored form of a state. Raises TypeError if the state would not come back as it is."""
        long = {name: value for name, value in state.items() if type(value) in MAPPINGS + SEQUENCES and len(value) > MIN_ITEMS}
        if not long:
            self._known = {}
            self._parts = []
            return self._codec.encode_state(state)
        self._known = {name: _split(value if name in long else [value], self._known.get(name, [])) for name, value in state.items()}
        blocks = list(chain.from_iterable(self._known.values()))
        if any(block.is_opaque for block in blocks):
            return self._codec.encode_state(state)
        # Each read checks a state that has not changed, so that case skips the search for shared values, and the joining.
        parts = [*state, *long.values(), *(getattr(value, "default_factory", None) for value in long.values()), *blocks]
        if _differ(parts, self._parts):
            self._data = self._join(state, long, blocks)
            self._parts = parts
        return self._data

    def _join(self, state: dict[str, Any], long: dict[str, Any], blocks: list[Block]) -> bytes:
        mutables = [*long.values(), *chain.from_iterable(block.mutables for block in blocks)]
        if len(set(map(id, mutables))) < len(mutables):  # The typed form numbers shared values across the whole state.
            return self._codec.encode_state(state)
        objects = {name for name, value in long.items() if type(value) is dict and all(block.has_text_keys for block in self._known[name])}
        is_plain = all(block.is_plain for block in blocks) and all(name in objects or type(value) is list for name, value in long.items())
        fields = []
        for name, value in state.items():
            text = b",".join(block.text(self._codec, is_typed=not is_plain, is_object=name in objects) for block in self._known[name])
            if name in objects:
                text = b"{%s}" % text
            elif name in long:
                text = b"[%s]" % text if is_plain else b"%s,%s]" % (self._head(value), text)
            fields.append(b"%s:%s" % (_json.dump(name), text))
        return b"{%s}" % b",".join(fields) if is_plain else b'["%s",{%s}]' % (TYPED.encode(), b",".join(fields))

    def _head(self, container: Any) -> bytes:
        """Returns the typed form of a container up to its first item."""
        if type(container) is dict:
            return b'["dict"'
        empty = copy.copy(container)
        empty.clear()
        return _json.dump(self._codec.typed(empty))[:-1]


def _split(container: Any, old: list[Block]) -> list[Block]:
    """Returns the blocks of a container, including the old blocks that still fit. No key is parted from its value."""
    width = 2 if type(container) in MAPPINGS else 1
    items: list[Any] = [None] * (width * len(container))
    items[::width] = container
    if width == 2:
        items[1::2] = container.values()
    starts = {id(block.items[0]): block for block in old if len(block.items) >= MIN_ITEMS and len(block.items) % width == 0}
    blocks = []
    at = 0
    while at < len(items):
        is_last = bool(old) and at + len(old[-1].items) == len(items) and old[-1].is_at(items, at)
        block = old[-1] if is_last else starts.get(id(items[at]))
        if block is None or not (is_last or block.is_at(items, at)):
            # A new block ends where an old block may begin, so that an insertion does not shift all later blocks.
            later = items[at + MIN_ITEMS:at + MAX_ITEMS + MIN_ITEMS:width]
            end = next(compress(count(at + MIN_ITEMS, width), map(starts.__contains__, map(id, later))), at + MAX_ITEMS)
            block = Block(items[at:end])
        blocks.append(block)
        at += len(block.items)
    return blocks


def _differ(one: list[Any], other: list[Any]) -> bool:
    return len(one) != len(other) or any(map(is_not, one, other))
