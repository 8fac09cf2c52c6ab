"""Finds the change between two encodings of a state. A poor match makes the change longer, but never wrong."""
from __future__ import annotations

from ._text import Change

ANCHOR_BYTES = 32  # This many bytes must match before a range of old bytes begins.
MAX_PIECES = 10_000  # The limit bounds the time. After this many pieces, the rest is taken as new.


def diff(old: bytes, new: bytes) -> Change:
    change: Change = []
    source = 0  # This is the offset in `old`.
    done = 0  # The change covers this many bytes of `new`.
    while done < len(new):
        same = _common(old, source, new, done)
        if same:
            change.append([source, same])
            source += same
            done += same
        source, resumed = _next_match(old, source, new, done) if len(change) < MAX_PIECES else (len(old), len(new))
        # The match may begin before its anchor, so it is extended backwards.
        while resumed > done and source > 0 and old[source - 1] == new[resumed - 1]:
            source -= 1
            resumed -= 1
        if resumed > done:
            change.append(new[done:resumed].decode("latin-1"))
        done = resumed
    return change


def _next_match(old: bytes, source: int, new: bytes, done: int) -> tuple[int, int]:
    """Returns the offsets at which `old` and `new` go on alike, or their ends.

    The search begins nearby, because a state repeats itself and a far match is probably the wrong one.
    """
    skip = 0
    while done + skip + ANCHOR_BYTES <= len(new):
        reach = 16 * skip * skip + skip
        found = old.find(new[done + skip:done + skip + ANCHOR_BYTES], max(source - reach, 0), source + reach + ANCHOR_BYTES)
        if found >= 0:
            return found, done + skip
        skip = 2 * skip + 2
    return len(old), len(new)


def _common(old: bytes, source: int, new: bytes, done: int) -> int:
    """Returns for how many bytes `old` and `new` agree from the given offsets. The loops over bytes run in C."""
    view = memoryview(new)[done:]
    same = 0
    size = 1 << min(len(view).bit_length(), 16)
    while size:
        if same + size <= len(view) and old.startswith(view[same:same + size], source + same):
            same += size
        else:
            size //= 2
    return same
