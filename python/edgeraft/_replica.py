"""The commands and reads of a program on its object. The blocking client runs the same code."""
from __future__ import annotations

import atexit
import contextlib
import os
import threading
import weakref
from collections.abc import Iterable
from typing import Any, Callable

from ._agent import Agent
from ._audit import Done
from ._follower import Follower, detached
from ._http import when_dropped
from ._item import Error, StateError
from ._listener import Listener
from ._machine import LOCAL_TYPES, Machine
from ._remote import Remote

MAX_CALLS = 32  # at the agent at a time; further ones wait here

_replicas: weakref.WeakSet[Replica] = weakref.WeakSet()
_starting = threading.Lock()  # for the followers of a forked child


def _after_fork() -> None:
    global _starting
    _starting = threading.Lock()
    for replica in _replicas:
        replica.disown()


@atexit.register
def _at_exit() -> None:
    for replica in list(_replicas):
        replica.hand_over()


os.register_at_fork(after_in_child=_after_fork)


class Replica:
    """It closes when the program drops the object, unless hooks listen to that."""

    def __init__(self, agent: Agent, name: str, target: object, listener: Listener, stale: bool, types: Iterable[type]) -> None:
        self.machine = Machine(target, types)
        self.stale = stale
        self._agent = agent
        self._remote = Remote(agent, name, self.machine.newest)
        self._listener = listener
        self._listened_to = target if listener.listens() else None  # keeps it alive
        self._process = 0  # in which the follower runs
        self._closed = False
        _replicas.add(self)

    async def start(self) -> None:
        """Returns when the object has caught up. A program that ends soon has then stored what was due, if there is room."""
        try:
            shown = await (self._remote.open_stale() if self.stale else self._remote.open())
        except Error as error:
            if error.code == "wrong_version":
                await self._remote.report(error)
            raise
        follower = self._following(shown["number"])
        try:
            await self._until(lambda: follower.has_state and follower.is_sure() and (self.stale or follower.checkpoints.are_sent()))
            if not self.stale:
                await follower.witness.record()
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        self.hand_over()
        self._closed = True
        self._listened_to = None
        if self._process == os.getpid():
            self._closer.detach()
            self._follower.end(Error("closed", "this replicated object was closed"))

    def hand_over(self) -> None:
        if self._process == os.getpid():
            self._follower.handover.finish()

    def disown(self) -> None:
        if self._process:
            self._follower.disown()

    async def wait(self) -> None:
        """Returns when the object is closed, or raises the error that ends it."""
        try:
            await self._until(lambda: False, patient=True)
        except Error as error:
            if error.code != "closed":
                raise

    async def call(self, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        """Commits a command, and returns its result."""
        follower = self._following()
        if follower.task == self._agent.io.me():
            raise RuntimeError("on_command cannot wait for a command, since it holds up all later ones; use another thread or task")
        notes: dict[str, Any] = {"id": os.urandom(8).hex(), "code": self.machine.newest_code(name)}
        async with self._slots:
            await self._until(follower.is_sure)
            with follower.signal.guard:
                claim = None if follower.audit.orphan() else follower.audit.claim()  # the sender of that one may have another state
            if claim:
                notes["after"] = claim
            command = self.machine.codec.encode_call(name, args, kwargs, notes)
            done = await self._commit(follower, notes["id"], command)
            await follower.handover.send()
            if not done.urgent:
                await self._seal_if_fragile(follower, name, command)
        if done.urgent:
            with contextlib.suppress(Error):
                await self._until(follower.checkpoints.are_sent)
        if done.problem:
            raise StateError(done.code, f"the command took effect, but {done.problem}") from done.outcome.error
        if done.outcome.error:
            raise done.outcome.error
        return done.outcome.result

    async def read(self, name: str, look: Callable[[Any], Any], *, stale: bool) -> Any:
        """Returns a copy of what look finds. Unless it may be stale, every acknowledged command is applied first."""
        follower = self._following()
        found = []

        def take() -> bool:
            found.append(follower.audit.read(name, lambda target: self._copy(look(target))))
            return True

        if follower.task == self._agent.io.me():
            with follower.signal.guard:
                take()
        elif stale:
            await self._until(lambda: follower.has_state and follower.is_sure() and take())
        else:
            async with self._slots:
                await self._sync(take)
            await follower.witness.record()
        await follower.handover.send()
        await follower.tell_finding()
        return found[0]

    def _copy(self, value: Any) -> Any:
        return value if isinstance(value, LOCAL_TYPES) else detached(value)

    def _following(self, newest: int = 0) -> Follower:
        """Returns the follower of this process. A forked child starts its own at the first use."""
        if self._process != os.getpid():
            with _starting:
                if self._process != os.getpid():
                    self._start_follower(newest)
        return self._follower

    def _start_follower(self, newest: int) -> None:
        if self._closed:
            raise Error("closed", "this replicated object was closed")
        io = self._agent.io
        self._slots = io.Slots(MAX_CALLS)
        self._follower: Follower = Follower(self._agent, self._remote, self.machine, self._listener, self.stale)
        self._follower.audit.last_replayed = newest
        self._closer = when_dropped(self.machine.target, io.deferred(self.close))
        self._process = os.getpid()
        self._follower.start()

    async def _commit(self, follower: Follower, sender: str, command: bytes) -> Done:
        machine = self.machine
        result: tuple[int, Done] | None = None
        with follower.signal.guard:
            follower.own[sender] = None
        try:
            at = await self._append(follower, command)
            number = at["number"]

            def has_outcome() -> bool:
                has_run = machine.lineage != at["lineage"] or machine.number >= number
                return has_run and follower.caught_up and follower.is_sure(number)  # a later checkpoint may have another outcome

            def take() -> bool:
                nonlocal result
                if not has_outcome():
                    return False
                result = follower.own[sender]
                if result and machine.lineage == at["lineage"]:
                    follower.offers.note_answer(number)
                return True

            try:
                await self._until(has_outcome, late="result_lost")
                if applied := follower.own[sender]:
                    await follower.witness.await_seal(applied[1].orphan)
                await self._until(take, late="result_lost")
            except Error as error:
                code = "result_lost" if follower.stuck else error.code
                raise Error(code, f"{error.message}; the command was committed as number {number}") from None
            if result is None:
                with contextlib.suppress(Error):
                    await self._sync(take)  # the stream may have been in an earlier lineage
        finally:
            with follower.signal.guard:
                del follower.own[sender]
        if result is None:
            raise Error("result_lost", f"the command was committed as number {number}, but a checkpoint or a restore has replaced it; do not repeat it unseen")
        return result[1]

    async def _seal_if_fragile(self, follower: Follower, name: str, command: bytes) -> None:
        """Commits a seal at once, because a power cut would take the one that the agent holds."""
        with contextlib.suppress(Error):  # the command has taken effect
            with follower.signal.guard:
                seal = follower.audit.seal() if follower.audit.is_fragile(name, command) else None
            if seal:
                await self._remote.append(seal)

    async def _append(self, follower: Follower, command: bytes) -> dict[str, Any]:
        try:
            return await self._remote.append(command)
        except Error as error:
            unstorable = follower.audit.samples.unstorable
            if error.code == "checkpoint_needed" and unstorable:
                raise Error(error.code, f"{error.message}: {unstorable[1]}; a new version with @edgeraft.upgrade can mend it") from error
            raise

    async def _sync(self, then: Callable[[], bool]) -> None:
        """Calls `then` under the guard once every acknowledged command is applied."""
        await self._until(lambda: True)
        while not await self._sync_in(self.machine.lineage, then):
            pass

    async def _sync_in(self, lineage: str, then: Callable[[], bool]) -> bool:
        """Returns False if the stream leaves this lineage first."""
        machine = self.machine
        follower = self._follower
        now = await self._remote.show()
        reached = False

        def look() -> bool:
            nonlocal reached
            is_current = follower.caught_up and follower.is_sure() and machine.lineage == now["lineage"]
            reached = is_current and machine.number >= now["number"] and follower.has_compared(now["checkpoint"]) and then()
            return reached or machine.lineage != lineage

        await self._until(look)
        return reached

    async def _until(self, done: Callable[[], bool], *, patient: bool = False, late: str = "no_leader") -> None:
        """Waits for a condition. Unless it is patient, it gives up after the client's timeout without any step."""
        follower = self._following()

        def look() -> bool:
            if follower.stuck:
                raise Error(follower.stuck.code, follower.stuck.message)
            return done()

        if await follower.signal.until(look, None if patient else self._agent.timeout):
            return
        doubt = follower.audit.doubt
        cause = f"{doubt.reason}, and the cluster has not answered" if doubt else "see edgeraft status, or whether on_command is slow"
        raise Error(late, f"the object does not catch up; {cause}")
