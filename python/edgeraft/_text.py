"""The bytes of a state, and their checksum.

The checksum is a byte 1 and the state as a big-endian number, modulo PRIME, in lower-case hexadecimal. It can be computed from
the remainders of any pieces. So a text consists of chunks, and only the chunks that a change touches are read again.

A change lists the new state as texts in Latin-1, and as `[offset, length]` in the old state.
"""
from __future__ import annotations

from bisect import bisect_left, bisect_right
from functools import cached_property
from itertools import accumulate
from operator import attrgetter
from typing import NamedTuple, Union

# Checksums are stored, so this number never changes.
PRIME = 0xD4CA1D7EEB376B590987
CHUNK_BYTES = 4096

Piece = Union[str, list[int]]
Change = list[Piece]


class Chunk(NamedTuple):
    data: bytes
    remainder: int
    weight: int  # The remainder of the bytes before the chunk is multiplied by this factor.


class Text:
    """The immutable bytes of a state."""

    def __init__(self, chunks: list[Chunk]) -> None:
        self._chunks = chunks
        self._offsets = [0, *accumulate(map(len, map(attrgetter("data"), chunks)))]
        self.size = self._offsets[-1]
        remainder = 1
        for chunk in chunks:
            remainder = (remainder * chunk.weight + chunk.remainder) % PRIME
        self.sum = f"{remainder:x}"

    @classmethod
    def of(cls, data: bytes) -> Text:
        return cls(_chunks_of(data))

    @cached_property
    def data(self) -> bytes:
        return b"".join(chunk.data for chunk in self._chunks)

    def patched(self, change: Change) -> Text:
        """Returns the text that a change describes. The ranges of the change must lie within this text."""
        chunks: list[Chunk] = []
        loose = bytearray()  # These bytes follow `chunks`, and are in no chunk yet.
        for piece in change:
            if isinstance(piece, str):
                loose += piece.encode("latin-1")
                continue
            start = piece[0]
            end = start + piece[1]
            first = bisect_left(self._offsets, start)
            last = bisect_right(self._offsets, end) - 1
            while first < last and 0 < len(loose) + self._offsets[first] - start < CHUNK_BYTES // 2:
                first += 1  # A short rest joins the next chunk, or the chunks would become ever smaller.
            if first >= last:
                loose += self._cut(start, end)
                continue
            chunks += _chunks_of(bytes(loose + self._cut(start, self._offsets[first])))
            chunks += self._chunks[first:last]
            loose = bytearray(self._cut(self._offsets[last], end))
        return Text(chunks + _chunks_of(bytes(loose)))

    def _cut(self, start: int, end: int) -> bytes:
        first = bisect_right(self._offsets, start) - 1
        data = b"".join(chunk.data for chunk in self._chunks[first:bisect_left(self._offsets, end)])
        return data[start - self._offsets[first]:end - self._offsets[first]]


def _chunks_of(data: bytes) -> list[Chunk]:
    if not data:
        return []
    count = max(len(data) // CHUNK_BYTES, 1)
    parts = (data[i * len(data) // count:(i + 1) * len(data) // count] for i in range(count))
    return [Chunk(part, int.from_bytes(part, "big") % PRIME, pow(256, len(part), PRIME)) for part in parts]
