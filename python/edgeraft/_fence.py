"""Which lock fences a change of keys that names none: that of the innermost block around the caller.

A context variable lists the blocks, so tasks inherit them. A block ends for the context that entered it, and for the one that
leaves it. A task that outlives the block keeps its token, and the cluster then refuses the task's changes.
"""
from __future__ import annotations

from contextvars import ContextVar, copy_context
from typing import Callable, TypeVar

T = TypeVar("T")

_blocks: ContextVar[tuple[Block, ...]] = ContextVar("edgeraft_blocks", default=())  # The innermost block is the last.
_probe: ContextVar[None] = ContextVar("edgeraft_probe")  # Only the context that has set a variable can reset it.


class Block:
    """The `with` block of a lock. The context that creates this object has entered the block."""

    def __init__(self, path: str, name: str, token: int) -> None:
        self.path = path  # The lock was acquired through this socket.
        self.name = name
        self.token = token
        self.has_ended = False  # `end` sets this flag for good.
        self._entries = [_probe.set(None)]  # `_take_back` empties this list, so that a block keeps no context alive.
        blocks = (*_around(), self)
        # An inherited block that has ended hides the outer ones for good. Without this, a chain of tasks would collect them all.
        hidden = max((i for i, block in enumerate(blocks) if block.has_ended), default=0)
        _blocks.set(blocks[hidden:])

    def end(self) -> None:
        """Ends the block for the present context, and for the one that has entered it."""
        self.has_ended = True
        self._take_back()
        self.leave()

    def leave(self) -> None:
        """Ends the block for the present context."""
        _blocks.set(tuple(block for block in _blocks.get() if block is not self))

    def _take_back(self) -> bool:
        """Returns True once, and only to the context that has entered the block."""
        try:
            _probe.reset(self._entries[0])
        except (IndexError, RuntimeError, ValueError):
            return False
        self._entries.clear()
        return True


def _around() -> tuple[Block, ...]:
    """Returns the blocks around the caller. No context can change another, so each drops its own ended blocks here."""
    for block in _blocks.get():
        if block.has_ended and block._take_back():
            block.leave()
    return _blocks.get()


def innermost(path: str) -> Block | None:
    """Returns the block that fences a change through a socket."""
    blocks = _around()
    if not blocks:
        return None
    block = blocks[-1]
    if block.path != path:
        raise ValueError(f"the lock {block.name} of {block.path} cannot fence a change through {path}, which may be another "
                         "cluster: pass the lock as lock= if it is the same, or lock=False for an unfenced change")
    return block


def outside_blocks(start: Callable[[], T]) -> T:
    """Calls a function that starts a task or thread of the module, which must not inherit a lock that it may outlive."""
    context = copy_context()
    context.run(_blocks.set, ())
    return context.run(start)
