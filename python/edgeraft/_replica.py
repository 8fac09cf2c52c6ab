"""Keeps a program's object in step with the agent. The blocking client runs the same code."""
from __future__ import annotations

import contextlib
import copy
import inspect
import json
import logging
import os
import random
import time
from collections.abc import ItemsView, Iterator, KeysView, ValuesView
from typing import TYPE_CHECKING, Any, Callable

from ._http import FIRST_PAUSE, LAST_PAUSE, Answer, clock
from ._item import Error, data_of
from ._machine import Applied, Machine, StateError, encode_call

if TYPE_CHECKING:
    from ._calls import AsyncEdgeraft

# The state is checked after each own command. If that takes longer than QUICK_CHECK seconds, it gets one part in
# CHECK_SHARE of the time.
QUICK_CHECK = 0.0002
CHECK_SHARE = 20
MAX_CALLS = 32  # at the agent at a time; further ones wait here
# After these codes a checkpoint is offered again, with pauses in seconds. Each offer may write to the cards.
NO_ROOM = {"log_full", "disk_full", "state_full"}
FIRST_ROOM_PAUSE = 1
LAST_ROOM_PAUSE = 60

Hook = Callable[[Applied], object]
log = logging.getLogger("edgeraft")


class Replica:
    """One task applies the stream, and another one stores checkpoints. `_guard` protects the machine and `_own`."""

    def __init__(self, calls: AsyncEdgeraft, path: str, target: object, hook: Hook | None) -> None:
        self.machine = Machine(target)
        self._calls = calls
        self._io = calls._io
        self._path = path
        self._process = os.getpid()
        self._hook = hook
        self._guard = self._io.Lock()
        self._slots = self._io.Slots(MAX_CALLS)
        self._moved = self._io.Event()  # set and replaced after each step
        self._own: dict[str, Applied | None] = {}  # the commands for which a caller waits, by ID
        self._caught_up = False  # since the last checkpoint
        self._ended: Error | None = None
        self._follower: object = None  # the thread or task that applies
        self._answer: Answer | None = None
        self._unsent: tuple[dict[str, Any], bytes] | None = None  # the newest checkpoint that is not stored yet
        self._no_room = False  # the cluster had none for the last checkpoint
        self._problem: StateError | None = None  # why the state cannot be stored
        self._problem_is_new = False
        self._check_at = 0.0
        self._stops: list[Callable[[], object]] = []

    async def start(self) -> None:
        """Returns when the object has caught up. A program that ends soon has then stored what was due, if there is room."""
        await self._open()
        self._stops = [self._io.start(self._run(self._follow)), self._io.start(self._run(self._store))]
        try:
            await self._until(lambda: self._caught_up and (self._unsent is None or self._no_room))
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        self._end(Error("closed", "this replicated object was closed"))

    async def wait(self) -> None:
        """Returns when the object is closed, or raises the error that ends it."""
        try:
            await self._until(lambda: False, patient=True)
        except Error as error:
            if error.code != "closed":
                raise

    async def call(self, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        """Commits a command, and returns its result."""
        if self._follower == self._io.me():
            raise RuntimeError("on_command cannot wait for a command, since it holds up all later ones; use another thread or task")
        sender = os.urandom(8).hex()
        command = encode_call(name, args, kwargs, sender)
        await self._until(lambda: True)
        async with self._slots:
            return await self._commit(sender, command)

    async def read(self, look: Callable[[], Any]) -> Any:
        """Returns a copy of what look finds, once every acknowledged command is applied."""
        if self._follower != self._io.me():
            await self._until(lambda: True)
            async with self._slots:
                await self._sync()
        with self._guard:
            return _detached(look())

    async def _commit(self, sender: str, command: bytes) -> Any:
        self._own[sender] = None
        try:
            at = await self._append(command)
            await self._until(lambda: bool(self.machine.lineage != at["lineage"] or self.machine.number >= at["number"]), after=at)
            if self._own[sender] is None:
                with contextlib.suppress(Error):
                    await self._sync()  # the stream may have been in an earlier lineage
            applied = self._own[sender]
        finally:
            del self._own[sender]
        if applied is None:
            raise Error("result_lost", f"the command was committed as number {at['number']}, but a checkpoint or a restore has replaced it; do not repeat it unseen")
        if self._problem and self._problem_is_new:
            self._problem_is_new = False
            raise StateError(self._problem.code, f"the command took effect, but {self._problem.message}") from applied.error
        if applied.error:
            raise applied.error
        return applied.result

    async def _open(self) -> None:
        await self._calls._call("PUT", self._path, {"version": self.machine.newest, "encoding": "python"})

    async def _append(self, command: bytes, again: bool = True) -> dict[str, Any]:
        try:
            return await self._calls._change("POST", self._path + "/append", {"version": self.machine.newest}, command, "")
        except Error as error:
            if error.code == "checkpoint_needed" and self._problem:
                raise Error(error.code, f"{error.message}: {self._problem.message}; a new version with @edgeraft.upgrade can mend it") from error
            if error.code != "wrong_version" or not again:
                raise
        await self._open()  # a restore may have brought back an earlier version
        return await self._append(command, again=False)

    async def _sync(self) -> None:
        while not await self._sync_in(self.machine.lineage):
            pass

    async def _sync_in(self, lineage: str) -> bool:
        """Waits for every acknowledged command. Returns False if the stream leaves this lineage first."""
        machine = self.machine
        now = json.loads((await self._calls._call("GET", self._path))[1])
        await self._until(lambda: machine.lineage != lineage or (self._caught_up and lineage == now["lineage"] and machine.number >= now["number"]))
        return machine.lineage == lineage

    async def _until(self, done: Callable[[], bool], *, patient: bool = False, after: dict[str, Any] | None = None) -> None:
        """Waits for a condition. Unless it is patient, it gives up after the client's timeout without any step."""
        if os.getpid() != self._process:
            raise RuntimeError("a replicated object does not survive a fork; call replicate in each process")
        while True:
            with self._guard:
                if self._ended:
                    raise Error(self._ended.code, self._ended.message + _committed(after))
                if done():
                    return
                moved = self._moved
            if not await self._io.until(moved, self._calls._timeout) and not patient:
                code = "result_lost" if after else "no_leader"
                raise Error(code, "the object does not catch up; see edgeraft status, or whether on_command is slow" + _committed(after))

    def _wake(self) -> None:
        with self._guard:
            self._moved.set()
            self._moved = self._io.Event()

    def _end(self, error: Error) -> None:
        with self._guard:
            self._ended = self._ended or error
            if self._answer:
                self._answer.interrupt()
        self._wake()
        for stop in self._stops:
            stop()

    async def _run(self, task: Callable[[], Any]) -> None:
        try:
            await task()
        except (Exception, SystemExit) as error:  # noqa: BLE001 - every caller gets it
            if not self._ended:
                log.error("the object at %s has stopped: %s", self._path, error)
                self._end(error if isinstance(error, Error) else Error("internal", f"the object has stopped: {error!r}"))

    async def _follow(self) -> None:
        self._follower = self._io.me()
        machine, pause = self.machine, FIRST_PAUSE
        while not self._ended:
            query = {"lineage": machine.lineage, "after": machine.number} if machine.lineage else {}
            try:
                self._answer = answer = await self._calls._open("GET", self._path + "/follow", query, clock() + self._calls._timeout)
                try:
                    answer.deadline = None
                    pause = FIRST_PAUSE
                    await self._take(answer)
                finally:
                    answer.close()
            except Error as error:
                if not self._calls._is_transient(error):
                    raise
            await self._io.sleep(pause * random.uniform(0.5, 1))
            pause = min(2 * pause, LAST_PAUSE / 5)

    async def _take(self, answer: Answer) -> None:
        machine = self.machine
        pieces: list[bytes] = []
        async for event in answer.events():
            kind, applied = event["kind"], None
            if self._ended:
                return
            if kind == "no_leader":
                continue
            if kind == "current" and machine.version < machine.newest:
                await self._open()
            with self._guard:
                if kind == "command":
                    applied = self._apply(event)
                elif kind == "version":
                    machine.switch(event["number"], event["version"])
                elif kind == "current":
                    self._caught_up = True
                elif kind == "checkpoint":
                    pieces.append(data_of(event))
                    if not event.get("more"):
                        machine.restore(event["lineage"], event["number"], event.get("version", 0), b"".join(pieces))
                        self._caught_up = False
                        pieces = []
                if event.get("due") and machine.version == machine.newest:  # other code may encode an old state otherwise
                    self._make_checkpoint()
            self._wake()
            if applied and applied.name and self._hook:
                await self._tell(self._hook, applied)

    def _apply(self, event: dict[str, Any]) -> Applied:
        applied, sender = self.machine.apply(event["number"], data_of(event), not self._caught_up)
        if sender in self._own or self._hook:
            try:
                applied = applied._replace(result=_detached(applied.result))
            except Exception as error:  # noqa: BLE001 - only this device copies, so it must not stop
                applied = applied._replace(result=None, error=TypeError(f"the command took effect, but its result cannot be copied: {error}"))
        if not applied.name:
            log.warning("command %d at %s is no call of a method, and changes nothing", applied.number, self._path)
        elif self._hook:  # the state may refer to the arguments
            call = json.loads(data_of(event))
            applied = applied._replace(args=list(call.get("args", [])), kwargs=dict(call.get("kwargs", {})))
        if sender in self._own:
            self._own[sender] = applied
            self._check_state()
        return applied

    def _check_state(self) -> None:
        began = clock()
        if began < self._check_at:
            return
        working = time.thread_time()
        try:
            self.machine.check()
            if self._problem and self._problem.code != "too_large":
                self._problem = None
        except StateError as error:
            self._note(error)
        took = time.thread_time() - working
        self._check_at = began + CHECK_SHARE * took if took > QUICK_CHECK else 0

    def _make_checkpoint(self) -> None:
        try:
            self._unsent = {"lineage": self.machine.lineage, "number": self.machine.number}, self.machine.state()
            self._problem = None
        except StateError as error:
            self._note(error)

    def _note(self, problem: StateError) -> None:
        if not self._problem:
            log.error("%s; the agent keeps all commands until it can", problem.message)
            self._problem_is_new = True
        self._problem = problem

    async def _tell(self, hook: Hook, applied: Applied) -> None:
        try:
            told = hook(applied)
            if inspect.isawaitable(told):
                await told
        except Exception:
            log.exception("on_command failed for command %d", applied.number)

    async def _store(self) -> None:
        pause = FIRST_ROOM_PAUSE
        while True:
            await self._until(lambda: self._unsent is not None, patient=True)
            sending = self._unsent
            assert sending
            try:
                await self._calls._call("PUT", self._path + "/checkpoint", sending[0], sending[1])
            except Error as error:
                if self._calls._is_transient(error):
                    continue
                if error.code != "unknown_position":
                    log.error("a checkpoint was not stored: %s", error)
                if error.code in NO_ROOM:  # an object whose commands are at their limit gets no later checkpoint
                    self._no_room = True
                    self._wake()
                    await self._io.sleep(pause)
                    pause = min(2 * pause, LAST_ROOM_PAUSE)
                    continue
            pause = FIRST_ROOM_PAUSE
            with self._guard:
                self._no_room = False
                if self._unsent is sending:
                    self._unsent = None
            self._wake()


def _committed(at: dict[str, Any] | None) -> str:
    return f"; the command was committed as number {at['number']}" if at else ""


def _detached(value: Any) -> Any:
    """Returns a value that shares nothing with the state, which changes while the caller uses it."""
    return copy.deepcopy(list(value) if isinstance(value, (Iterator, KeysView, ValuesView, ItemsView)) else value)
