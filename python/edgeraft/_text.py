"""The bytes of a state. To apply a change and to get the new checksum costs about as much as the change is long."""
from __future__ import annotations

from bisect import bisect_left, bisect_right
from functools import cached_property
from itertools import accumulate
from operator import attrgetter
from typing import NamedTuple, Union

# The checksum is the remainder of the bytes as a number, after a leading 1. So it can be computed from those of any pieces.
PRIME = 0xD4CA1D7EEB376B590987
CHUNK_BYTES = 4096

Piece = Union[str, list[int]]  # new bytes as Latin-1, or [offset, length] of old ones
Change = list[Piece]


class Chunk(NamedTuple):
    data: bytes
    remainder: int
    weight: int  # by which it shifts what comes before it


class Text:
    """It never changes."""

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
        """Returns the text that consists of the pieces, whose ranges must lie within this one."""
        chunks: list[Chunk] = []
        loose = bytearray()  # what follows those chunks
        for piece in change:
            if isinstance(piece, str):
                loose += piece.encode("latin-1")
                continue
            start = piece[0]
            end = start + piece[1]
            first = bisect_left(self._offsets, start)
            last = bisect_right(self._offsets, end) - 1
            while first < last and 0 < len(loose) + self._offsets[first] - start < CHUNK_BYTES // 2:
                first += 1  # or the chunks would become ever smaller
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
