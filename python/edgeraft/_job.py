"""Jobs and batches of jobs."""
from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ._agent import Agent
from ._attempt import Attempt
from ._consumer import Consumer
from ._item import data_of
from ._job_value import decode
from ._taken import AsyncTaken, BlockingTaken, Taken


def _seconds(milliseconds: int | None) -> float | None:
    return None if milliseconds is None else milliseconds / 1000


class JobInfo:
    """A job in a queue. `data` has the stored bytes of `value`. Times are in seconds."""

    def __init__(self, job: dict[str, Any]) -> None:
        self.queue: str = job["queue"]
        self.id: int = job["id"]
        self.state: str = job["state"]  # The state is scheduled, waiting, running, paused or failed.
        self.index: int | None = job.get("index")  # For the job of a subscription, this is the index of its command.
        self.attempts: int = job.get("attempts", 0)
        self.device: str = job.get("device", "")
        self.error: str = job.get("error", "")  # This is the reason of the last attempt that failed.
        self.ordered: bool = job.get("ordered", False)
        # The age counts from the put, or from the time for which the job was scheduled.
        self.age: float = job.get("age_ms", 0) / 1000
        self.running_for = _seconds(job.get("running_ms"))
        self.due_in = _seconds(job.get("due_in_ms"))  # A scheduled or paused job may begin after this time.
        self.within = _seconds(job.get("within_ms"))  # The job is set aside at this age.
        self.data = data_of(job)
        self.value: Any = decode(self.data)

    def __repr__(self) -> str:
        return f"<job {self.id} of {self.queue}, {self.state}: {self.value!r:.80}>"


class TakenJob(JobInfo, Taken):
    def __init__(self, agent: Agent, consumer: Consumer, delivery: Attempt) -> None:
        JobInfo.__init__(self, delivery.job)
        Taken.__init__(self, agent, consumer, delivery)


class Job(TakenJob, BlockingTaken):
    """A job for `with`.

    The job is done when the block ends, and fails with an Exception or sys.exit(1). KeyboardInterrupt and sys.exit(0) return it
    to the queue. `lost` is set when the work has to stop, as when the job was dropped or another worker may soon get it. A block
    that has seen `lost` also returns the job, or fails it after `max_time`.
    """


class AsyncJob(TakenJob, AsyncTaken):
    """`Job` for `async with`. A cancellation returns the job to the queue. After `max_time` the block is cancelled, and raises
    TimeoutError."""


class TakenBatch(Taken):
    def __init__(self, agent: Agent, consumer: Consumer, delivery: Attempt) -> None:
        self._jobs = [JobInfo(job) for job in delivery.jobs]
        self._loops = 0
        self._whole_loops = 0  # So many loops have asked for a job after the last one, and so have not skipped that one.
        super().__init__(agent, consumer, delivery)

    def __iter__(self) -> Iterator[JobInfo]:
        self._loops += 1
        yield from self._jobs
        self._whole_loops += 1

    def __len__(self) -> int:
        return len(self._jobs)

    def __repr__(self) -> str:
        return f"<batch of {len(self)} from job {self._jobs[0].id} of {self._jobs[0].queue}>"

    def _unreached(self) -> str:
        if 0 < self._whole_loops == self._loops:
            return ""
        return "the with block needs a loop over the batch, and each such loop must run to its end; to look at a part, use list(batch)"


class Batch(TakenBatch, BlockingTaken):
    """Several jobs for one `with` block, whose end counts for all of them as for a `Job`. A failure counts against none of
    several jobs, and each of them then comes in a batch of its own. A block fails, too, if a loop over the batch stops early."""


class AsyncBatch(TakenBatch, AsyncTaken):
    """`Batch` for `async with`. Its jobs are at hand, so a plain `for` yields them."""
