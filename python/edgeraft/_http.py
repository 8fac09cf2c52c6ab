"""HTTP on the agent's socket, once for blocking programs and for asyncio."""
from __future__ import annotations

import _thread
import contextlib
import errno
import json
import os
import socket
import threading
import time
import weakref
from typing import Any, AsyncIterator, Callable, Coroutine, Dict, Iterator, Optional, TypeVar, cast

from ._fence import outside_blocks
from ._item import Error, to_error
from ._lease import Lost, clock

FIRST_PAUSE, LAST_PAUSE = 0.1, 5.0  # seconds between two tries. The pause doubles each time.
READ_BYTES = 1 << 16
MAX_BYTES = 16 << 20  # of an answer or event that is not read yet; beyond this the connection ends
ENDLESS = 365 * 86400  # seconds that stand for no limit, because sockets and threads refuse infinity
T = TypeVar("T")


class Answer:
    """An HTTP answer of the agent."""

    def __init__(self, io: Any, connection: Any, deadline: Optional[float], code: str) -> None:
        self._io, self._connection, self.deadline = io, connection, deadline
        self._code = code  # of the error if the connection breaks
        self._received = bytearray()
        self.status, self.headers = 0, {}  # type: int, Dict[str, str]

    async def begin(self, request: bytes) -> None:
        """Sends the request and reads the head of the answer."""
        try:
            await self._io.send(self._connection, request, self.deadline)
        except BrokenPipeError:
            pass  # the agent refused the request before it had all of it, and says why
        except OSError as error:
            raise self._broken(error) from error
        self.status = int((await self._line()).split()[1])
        while True:
            name, _, value = (await self._line()).decode("latin-1").partition(":")
            if not name:
                return
            self.headers[name.lower()] = value.strip()

    async def body(self) -> bytes:
        return b"".join([piece async for piece in self._pieces()])

    async def events(self) -> AsyncIterator[Dict[str, Any]]:
        """Yields the lines of a stream. Raises the error that ends it."""
        rest = b""
        async for piece in self._pieces():
            *lines, rest = (rest + piece).split(b"\n")
            for line in lines:
                event = json.loads(line)
                if "error" in event:
                    raise to_error(event["error"])
                yield event

    def close(self) -> None:
        self._io.close(self._connection)

    def disown(self) -> None:
        """Closes the copy of the connection that a forked child has."""
        if isinstance(self._connection, socket.socket):
            self._connection.close()

    def interrupt(self) -> None:
        """Ends a read of another thread or task."""
        self._io.interrupt(self._connection)

    def _broken(self, error: Optional[OSError] = None) -> Error:
        return Error(self._code, f"the agent ended the connection, or took too long: {error or 'no more data'}")

    async def _pieces(self) -> AsyncIterator[bytes]:
        if "content-length" in self.headers:
            yield await self._take(int(self.headers["content-length"]))
            return
        while True:
            size = int(await self._line(), 16)
            piece = await self._take(size)
            await self._line()
            if not size:
                return
            yield piece

    async def _line(self) -> bytes:
        while b"\n" not in self._received:
            await self._receive()
        return (await self._take(self._received.index(b"\n") + 1)).rstrip()

    async def _take(self, size: int) -> bytes:
        while len(self._received) < size:
            await self._receive()
        taken = bytes(self._received[:size])
        del self._received[:size]
        return taken

    async def _receive(self) -> None:
        try:
            data = await self._io.receive(self._connection, self.deadline)
        except OSError as error:
            raise self._broken(error) from error
        if not data or len(self._received) > MAX_BYTES:
            raise self._broken()
        self._received += data


class ThreadWakeup:
    """An event for one wait. Ctrl-C can jam a `threading.Event`, and before Python 3.13 a `SimpleQueue` can miss its timeout."""

    def __init__(self) -> None:
        self._unset = threading.Lock()
        self._unset.acquire()

    def set(self) -> None:
        with contextlib.suppress(RuntimeError):  # The event is set already.
            self._unset.release()

    def wait(self, seconds: Optional[float]) -> bool:
        return self._unset.acquire(timeout=-1 if seconds is None else max(finite(seconds), 0))


class ThreadSlots:
    """A semaphore of threads for `async with`. The main thread needs no slot, because Ctrl-C could keep it from freeing one."""

    def __init__(self, count: int) -> None:
        self._free = threading.Semaphore(count)

    async def __aenter__(self) -> None:
        if threading.current_thread() is not threading.main_thread():
            self._free.acquire()

    async def __aexit__(self, *error: object) -> None:
        if threading.current_thread() is not threading.main_thread():
            self._free.release()


class Blocking:
    """Input and output by blocking calls. Coroutines that use it never suspend, so `run` can drive them."""

    Event = threading.Event
    Wakeup = ThreadWakeup
    Lost = Lost
    Slots = ThreadSlots
    Lock = staticmethod(threading.RLock)
    me = staticmethod(threading.current_thread)

    async def connect(self, path: str, deadline: Optional[float]) -> socket.socket:
        connection = socket.socket(socket.AF_UNIX)
        try:
            connection.settimeout(left(deadline))
            connection.connect(path)
        except OSError:
            connection.close()
            raise
        return connection

    async def send(self, connection: socket.socket, data: bytes, deadline: Optional[float]) -> None:
        connection.settimeout(left(deadline))
        connection.sendall(data)

    async def receive(self, connection: socket.socket, deadline: Optional[float]) -> bytes:
        connection.settimeout(left(deadline))
        return connection.recv(READ_BYTES)

    def close(self, connection: socket.socket) -> None:
        connection.close()

    def interrupt(self, connection: socket.socket) -> None:
        with contextlib.suppress(OSError):
            connection.shutdown(socket.SHUT_RDWR)

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def until(self, event: threading.Event, seconds: Optional[float]) -> bool:
        return event.wait(None if seconds is None else finite(seconds))

    def start(self, task: Coroutine[Any, Any, None]) -> Callable[[], object]:
        outside_blocks(threading.Thread(target=run, args=(task,), daemon=True).start)
        return lambda: None  # it ends by itself

    place = staticmethod(os.getpid)  # within which events and locks can be shared

    async def shielded(self, call: Coroutine[Any, Any, T], unclaimed: Callable[[T], object]) -> T:
        """Finishes a call even if its caller is cancelled. `unclaimed` then gets the result."""
        return await call

    def waker(self, event: threading.Event) -> Callable[[], None]:
        """Returns a function with which another thread sets the event."""
        return event.set

    def deferred(self, function: Callable[[], object]) -> Callable[[], None]:
        """Returns a function for the garbage collector, which may interrupt a thread that holds any lock."""
        def defer() -> None:
            with contextlib.suppress(RuntimeError):  # the program is ending
                _thread.start_new_thread(function, ())
        return defer


def finite(seconds: Optional[float]) -> float:
    return ENDLESS if seconds is None else min(seconds, ENDLESS)


def left(deadline: Optional[float]) -> Optional[float]:
    return None if deadline is None else max(deadline - clock(), 0.001)


def when_dropped(owner: object, function: Callable[[], object]) -> weakref.finalize:
    finalizer = weakref.finalize(owner, function)
    finalizer.atexit = False
    return finalizer


def advice(error: OSError, path: str) -> str:
    with contextlib.suppress(OSError):
        if os.stat(path).st_nlink == 0:  # only a mount keeps the name of a deleted file
            return "the socket is a mount point, and the agent has made a new one since. Mount its folder instead"
    if error.errno in (errno.EACCES, errno.EPERM):
        if not os.path.lexists(path):  # the folder is closed, as that of a limited socket is
            return "permission denied at its folder. Join the group of its grant, which `sudo edgeraft access list` shows, and log in again"
        return "permission denied. Type: sudo usermod -aG edgeraft $USER, and log in again"
    return "start it (sudo systemctl start edgeraft), or set EDGERAFT_SOCKET to its socket"


def run(task: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        task.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise RuntimeError("a blocking call was suspended")


def iterate(items: Any) -> Iterator[Any]:
    """Is `run` for a generator."""
    try:
        while True:
            yield run(items.__anext__())
    except StopAsyncIteration:
        pass
    finally:
        run(items.aclose())
