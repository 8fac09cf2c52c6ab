"""The calls on a queue."""
from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from typing import NamedTuple

from ._agent import Agent, consistency, route
from ._http import iterate, run
from ._item import Value
from ._job import JobInfo, encode
from ._worker import AsyncWorker, Worker


class QueueInfo(NamedTuple):
    """The number of a queue's jobs in each state, and their size."""

    name: str
    waiting: int
    running: int
    paused: int
    failed: int
    bytes: int
    full: bool = False  # it refuses jobs, or nearly does


async def list_queues(agent: Agent, stale: bool) -> list[QueueInfo]:
    answer = await agent.fetch("GET", "/v1/queues", consistency(stale))
    return [QueueInfo(**{field: queue[field] for field in QueueInfo._fields if field in queue}) for queue in answer["queues"]]


class AsyncQueue:
    """`Queue` for asyncio."""

    def __init__(self, agent: Agent, name: str, ttl: float | None) -> None:
        self._agent = agent
        self._ttl = ttl
        self.name = name

    def __aiter__(self) -> AsyncWorker:
        return self.worker()

    def worker(self) -> AsyncWorker:
        return AsyncWorker(self._agent, self.name, self._ttl)

    async def put(self, value: Value, *, attempts: int | None = None, idempotency_key: str = "") -> int:
        path = route("queues", self.name, "put")
        return int((await self._agent.change("POST", path, {"attempts": attempts}, encode(value), idempotency_key))["id"])

    async def jobs(self, state: str | None = None, *, stale: bool = False) -> AsyncIterator[JobInfo]:
        after = None
        while True:
            page = await self._agent.fetch("GET", route("queues", self.name), {"state": state, "after": after, **consistency(stale)})
            for job in page["jobs"]:
                yield JobInfo(job)
            after = page.get("next")
            if not after:
                return

    async def retry(self, id: int | None = None) -> int:
        return await self._change("retry", id, "failed" if id is None else None)

    async def drop(self, id: int | None = None, *, state: str | None = None) -> int:
        if (id is None) == (state is None):
            raise TypeError('drop takes either the id of a job or a state, such as state="failed"')
        return await self._change("drop", id, state)

    async def _change(self, action: str, id: int | None, state: str | None) -> int:
        return int((await self._agent.change("POST", route("queues", self.name, action), {"id": id, "state": state}, b""))["count"])


class Queue:
    """Jobs that stay until they are done. Each `for` over it is a worker of its own, so threads may share it."""

    def __init__(self, calls: AsyncQueue) -> None:
        self._calls = calls
        self.name = calls.name

    def __iter__(self) -> Worker:
        return self.worker()

    def worker(self) -> Worker:
        """Returns the iterator that `for` uses. It also has `get(seconds)` and `close()`."""
        return Worker(self._calls._agent, self.name, self._calls._ttl)

    def put(self, value: Value, *, attempts: int | None = None, idempotency_key: str = "") -> int:
        """Adds a job and returns its ID. The job is set aside after it has failed `attempts` times."""
        return run(self._calls.put(value, attempts=attempts, idempotency_key=idempotency_key))

    def jobs(self, state: str | None = None, *, stale: bool = False) -> Iterator[JobInfo]:
        """Yields all jobs, or those that are waiting, running, paused or failed, without taking them."""
        return iterate(self._calls.jobs(state, stale=stale))

    def retry(self, id: int | None = None) -> int:
        """Puts a failed job back, or all of them, and returns how many. Raises NotFound."""
        return run(self._calls.retry(id))

    def drop(self, id: int | None = None, *, state: str | None = None) -> int:
        """Removes a job, or all in a state, and returns how many. Raises NotFound."""
        return run(self._calls.drop(id, state=state))
