"""The thread behind a worker or a presence. The thread goes on while an event loop is blocked, and after a cancellation."""
from __future__ import annotations

import atexit
import os
import queue
import threading
from typing import Any, Callable, TypeVar

from ._lease import clock

T = TypeVar("T")
EXIT_WAIT_SECONDS = 3.0  # A program that leaves waits this long for the cluster. After that, the TTL ends its session.

_running: set[Background] = set()  # `_end_all` waits for these threads when the program ends.


class Background:
    """Runs blocking functions in order. `at_exit` is called when the program ends, and has to lead to `stop`."""

    def __init__(self, at_exit: Callable[[], object]) -> None:
        self.at_exit = at_exit
        self._pid = os.getpid()
        self._functions: queue.SimpleQueue[Callable[[], object] | None] = queue.SimpleQueue()
        self._guard = threading.Lock()  # This lock keeps `call` from posting after `stop`, where it would wait in vain.
        self._stopped = False
        self.thread = threading.Thread(target=self._run, name="edgeraft", daemon=True)
        self.thread.start()
        _running.add(self)

    def is_inherited(self) -> bool:
        """Returns whether this process is a forked child, in which the thread does not exist."""
        return os.getpid() != self._pid

    def post(self, function: Callable[[], object]) -> None:
        """Queues a function without waiting. The call is safe in a signal handler and in the garbage collector."""
        self._functions.put(function)

    def detach(self) -> None:
        """Lets the program end without waiting for this thread."""
        _running.discard(self)

    def stop(self) -> None:
        """Ends the thread after the functions that are queued. Only the thread itself calls this method."""
        with self._guard:
            self._stopped = True
            self._functions.put(None)

    async def call(self, io: Any, function: Callable[[], T], timeout: float | None = None) -> T | None:
        """Runs a function in the thread. Returns its result, or None after the timeout or the stop."""
        finished = io.Event()
        wake = io.waker(finished)
        results: list[T] = []
        errors: list[Exception] = []

        def serve() -> None:
            try:
                results.append(function())
            except Exception as error:  # noqa: BLE001 - the caller gets the exception
                errors.append(error)
            wake()

        with self._guard:
            if self._stopped:
                return None
            self.post(serve)
        await io.until(finished, timeout)
        if errors:
            raise errors.pop()
        return results.pop() if results else None

    def _run(self) -> None:
        for function in iter(self._functions.get, None):
            function()
        _running.discard(self)


@atexit.register
def _end_all() -> None:
    ours = [background for background in _running.copy() if not background.is_inherited()]
    for background in ours:
        background.at_exit()
    deadline = clock() + EXIT_WAIT_SECONDS
    for background in ours:
        background.thread.join(max(deadline - clock(), 0))
