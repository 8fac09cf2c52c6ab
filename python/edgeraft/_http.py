"""HTTP on the agent's socket, once for blocking programs and for asyncio."""
from __future__ import annotations

import contextlib
import errno
import json
import socket
import threading
import time
from typing import Any, AsyncIterator, Callable, Coroutine, Dict, Optional, TypeVar, cast

from ._item import Error, to_error

FIRST_PAUSE, LAST_PAUSE = 0.1, 5.0  # seconds between two tries. The pause doubles each time.
READ_BYTES = 1 << 16
MAX_BYTES = 16 << 20  # of an answer or event that is not read yet; beyond this the connection ends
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

    def interrupt(self) -> None:
        """Ends a read of another thread."""
        if isinstance(self._connection, socket.socket):
            with contextlib.suppress(OSError):
                self._connection.shutdown(socket.SHUT_RDWR)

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


class ThreadSlots(threading.Semaphore):
    """A semaphore of threads for `async with`."""

    async def __aenter__(self) -> None:
        self.acquire()

    async def __aexit__(self, *error: object) -> None:
        self.release()


class Blocking:
    """Input and output by blocking calls. Coroutines that use it never suspend, so `run` can drive them."""

    Event = threading.Event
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

    async def sleep(self, seconds: float) -> None:
        time.sleep(seconds)

    async def wait(self, event: threading.Event, seconds: float) -> bool:
        return event.wait(seconds)

    until = wait

    def start(self, task: Coroutine[Any, Any, None]) -> Callable[[], object]:
        threading.Thread(target=run, args=(task,), daemon=True).start()
        return lambda: None  # it ends by itself


class Asyncio:
    """The same for asyncio."""

    def __init__(self) -> None:
        import asyncio  # only here, because it takes a small device 0.3 s

        self._asyncio, self.Event, self.sleep = asyncio, asyncio.Event, asyncio.sleep
        self.Lock = contextlib.nullcontext  # nothing awaits while it holds one
        self.Slots = asyncio.Semaphore
        self.me = asyncio.current_task

    async def _in_time(self, task: Any, deadline: Optional[float]) -> Any:
        """Unlike wait_for before Python 3.12, it loses no cancellation that comes together with the result."""
        if deadline is None:
            return await task
        future = self._asyncio.ensure_future(task)
        try:
            await self._asyncio.wait([future], timeout=left(deadline))
        finally:
            late = future.cancel()
        if late:
            raise OSError("no answer in time")
        return future.result()

    async def connect(self, path: str, deadline: Optional[float]) -> Any:
        return await self._in_time(self._asyncio.open_unix_connection(path), deadline)

    async def send(self, connection: Any, data: bytes, deadline: Optional[float]) -> None:
        connection[1].write(data)
        await self._in_time(connection[1].drain(), deadline)

    async def receive(self, connection: Any, deadline: Optional[float]) -> bytes:
        return cast(bytes, await self._in_time(connection[0].read(READ_BYTES), deadline))

    def close(self, connection: Any) -> None:
        connection[1].close()

    async def wait(self, event: Any, seconds: float) -> bool:
        await self.sleep(seconds)
        return bool(event.is_set())

    async def until(self, event: Any, seconds: float) -> bool:
        with contextlib.suppress(OSError):
            await self._in_time(event.wait(), clock() + seconds)
        return bool(event.is_set())

    def begin(self, call: Callable[[], Coroutine[Any, Any, Any]]) -> Any:
        """Returns a task for the call, or None outside of an event loop."""
        try:
            loop = self._asyncio.get_running_loop()
        except RuntimeError:
            return None
        return loop.create_task(call())

    async def finish(self, tasks: Any) -> None:
        await self._asyncio.wait(tasks)

    def start(self, task: Coroutine[Any, Any, None]) -> Callable[[], object]:
        return self._asyncio.ensure_future(task).cancel


def clock() -> float:
    """Seconds that also count while the device is suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)


def left(deadline: Optional[float]) -> Optional[float]:
    return None if deadline is None else max(deadline - clock(), 0.001)


def advice(error: OSError) -> str:
    if error.errno in (errno.EACCES, errno.EPERM):
        return "permission denied. Type: sudo usermod -aG edgeraft $USER, and log in again"
    return "start it (sudo systemctl start edgeraft), or set EDGERAFT_SOCKET to its socket"


def run(task: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that never suspends."""
    try:
        task.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise RuntimeError("a blocking call was suspended")
