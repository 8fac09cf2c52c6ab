"""Keeps signal handlers out of commands, and the children of commands out of the module.

Python runs a handler anywhere in the main thread, which has a blocking program's calls and all tasks of asyncio. A command would
take the handler's exception for its own, and the program might never see that exception.
"""
from __future__ import annotations

import contextlib
import os
import signal
import sys
import threading
import traceback
from collections.abc import Iterator
from types import FrameType, TracebackType

SIGNALS = sorted(map(int, signal.valid_signals()))


@contextlib.contextmanager
def deferred() -> Iterator[None]:
    """Defers the handlers of the signals that arrive during a block until the block ends."""
    is_main = threading.get_ident() == threading.main_thread().ident  # current_thread would register a foreign thread for good.
    numbers = SIGNALS if is_main else []
    handlers = {number: handler for number in numbers if callable(handler := signal.getsignal(number))}
    arrived: dict[int, FrameType | None] = {}
    deferring = 0  # This is the ID of the process that defers, or 0 while the handlers are exchanged.

    def note(number: int, frame: FrameType | None) -> None:
        if deferring == os.getpid():
            arrived[number] = frame
        else:  # The handlers are being exchanged, or a command has forked.
            handlers[number](number, frame)

    try:
        with contextlib.suppress(ValueError):  # A server that embeds Python may have a main thread that gets no signals.
            for number in handlers:
                signal.signal(number, note)
        deferring = os.getpid()
        yield
    finally:
        deferring = 0
        with contextlib.ExitStack() as pending:  # The stack runs all handlers, even if one raises an exception.
            for number, frame in reversed(arrived.items()):
                pending.callback(handlers[number], number, frame)
            for number, handler in handlers.items():
                if signal.getsignal(number) is note:  # A handler that a command has set must stay.
                    signal.signal(number, handler)


class EndingChildren:
    """Ends a process that a command has forked when the process leaves the command. Otherwise it would commit the call too."""

    def __enter__(self) -> None:
        self._parent = os.getpid()

    def __exit__(self, kind: object, failure: BaseException | None, trace: TracebackType | None) -> None:
        if os.getpid() == self._parent:
            return
        status = failure.code if isinstance(failure, SystemExit) else failure
        try:
            if not isinstance(status, (int, type(None))):
                status = 1
                traceback.print_exception(None, failure, trace)
            sys.stdout.flush()
        finally:
            os._exit(status & 0xFF if isinstance(status, int) else 0)
