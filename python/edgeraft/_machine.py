"""A program's object: runs its steps, and encodes and loads its state.

The state is the object's attributes, except for those that __init__ sets to a value of LOCAL_TYPES. A class that could keep state
anywhere else is refused, because no checkpoint would have that state. An attribute that a stored state lacks gets its value from
__init__, once the program's newest version is in force.

An exception of a command is its result. No I/O happens here.
"""
from __future__ import annotations

import contextlib
import copy
import inspect
import logging
import threading
import weakref
from collections import deque
from collections.abc import Iterable, Iterator
from functools import cached_property
from typing import Any, Callable

from ._blocks import Blocks
from ._classes import Classes
from ._codec import Call, Codec, parse_call
from ._commands import (
    TIME_WANTED,
    Command,
    NeedsTime,
    Upgrade,
    agreed_ms,
    applying,
    refuse_direct_calls,
)
from ._entries import Step
from ._interrupts import EndingChildren
from ._item import Error, StateError
from ._ledger import MAX_STATE_BYTES
from ._meaning import differing, put_back
from ._results import Result, detach_error, detached

# An attribute that __init__ gives such a value belongs to this process, and is not stored.
LOCAL_TYPES = (type(threading.Lock()), type(threading.RLock()), threading.Condition, threading.Event, logging.Logger)


class Lacking(Exception):
    """This program cannot run a step, because it lacks the version, the command or a class in the arguments."""


class Machine:
    """Runs steps on the program's object, or on a twin of it.

    The machine holds only a weak reference to the object, so that the replica closes when the program drops the object.
    """

    def __init__(self, target: object, types: Iterable[type]) -> None:
        self.kind = type(target)
        members = {name: inspect.getattr_static(target, name) for name in dir(self.kind)}
        _check_class(target, members)
        self.commands = {name: m for name, m in members.items() if isinstance(m, Command)}
        self._upgrades = sorted((m for m in members.values() if isinstance(m, Upgrade)), key=lambda u: u.version)
        self.newest = max([*(v for c in self.commands.values() for v in c.methods), *(u.version for u in self._upgrades)])
        self._target: Callable[[], object] = weakref.ref(target)
        self.is_running = False  # This flag is set while a command or a read runs the program's code.
        self.version = 0  # This is the version of the state that the object has. `Runner.align` and a switch set it.
        self._local = {name: value for name, value in vars(target).items() if isinstance(value, LOCAL_TYPES)}
        self._attributes = vars(target).keys() - self._local.keys()
        self.codec = Codec(Classes(self.kind, types, vars(target)))
        self._blocks = Blocks(self.codec)
        self.first = self.encode()  # This is the encoded state after __init__.
        refuse_direct_calls(target)

    @property
    def target(self) -> Any:
        target = self._target()
        if target is None:
            raise Error("closed", "this replicated object was dropped")
        return target

    def twin(self) -> Machine:
        """Returns a machine with a new object of the class, which has no state yet. Its __init__ does not run."""
        target = object.__new__(self.kind)
        twin = copy.copy(self)
        twin._target = lambda: target
        twin._blocks = Blocks(self.codec)
        return twin

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        self.is_running = True
        try:
            yield
        finally:
            self.is_running = False

    def abandon_run(self) -> None:
        """Frees the object in a child that was forked during a method. No thread of the child will release that method's locks."""
        if self.is_running:
            self.is_running = False
            for value in self._local.values():
                if not isinstance(value, logging.Logger):
                    value._at_fork_reinit()  # type: ignore[union-attr]  # The standard library resets its own locks so.

    def state(self) -> dict[str, Any]:
        return {name: value for name, value in vars(self.target).items() if name not in self._local}

    def encode(self) -> bytes:
        """Returns the bytes of the state. Raises StateError if a device that loads them would get another state."""
        state = self.state()
        try:
            # A load would bring a deleted attribute back with its first value.
            if self.version in (0, self.newest) and not self._attributes <= state.keys():
                raise TypeError("an attribute of __init__ was deleted; set it to None")
            data = self._blocks.encode(state)
        except TypeError as error:
            raise StateError("state_not_json", f"the state of {self.kind.__name__} cannot be stored: {error}") from None
        if len(data) > MAX_STATE_BYTES:
            raise StateError("too_large", f"the state of {self.kind.__name__} has {len(data)} bytes, and at most {MAX_STATE_BYTES} can be stored")
        return data

    def decode(self, data: bytes) -> dict[str, Any]:
        try:
            return self.codec.decode_state(data)
        except ValueError as error:
            raise Error("wrong_version", f"the stored state cannot be read: {error}; nothing is lost, so correct the program, and start again") from None

    def matches(self, data: bytes) -> bool:
        """Returns whether the object still has the encoding `data`."""
        with contextlib.suppress(StateError):
            return self.encode() == data
        return False

    def changes(self, data: bytes) -> list[str]:
        """Returns the attributes in which the object differs from an encoded state."""
        return differing(self.codec, self.decode(data), self.state())

    def put_back(self, data: bytes) -> None:
        """Gives the object a state. Existing values are changed in place where possible, because the program may refer to them."""
        target = self.target
        put_back(vars(target), {**self.decode(data), **self._local})
        # Changing in place can miss the state, as when the object shares a value that the state has twice.
        if not self.matches(data):
            vars(target).clear()
            vars(target).update(self.decode(data), **self._local)
        self._add_new_attributes()

    def need(self, version: int) -> None:
        """Raises wrong_version if this program lacks a version."""
        if version > self.newest:
            raise Error("wrong_version", f"version {version} is in force, and this program has version {self.newest}; run the newer program")

    def run(self, step: Step) -> Result:
        """Runs a step. Raises Lacking before any change, and NeedsTime if an uncommitted step asks for its time."""
        if step.switches_to:
            self._switch(step)
        elif call := parse_call(step.data):
            return self._call(step, call)
        return Result(None)

    def _switch(self, step: Step) -> None:
        """Runs the upgrade methods for a switch of the version."""
        if step.switches_to > self.newest:
            raise Lacking(f"step {step.number} switches to version {step.switches_to}, which this program lacks")
        for upgrade in self._upgrades:
            # A new object, at version 0, has the state of its own __init__ and needs no conversion.
            if 0 < step.version < upgrade.version <= step.switches_to:
                try:
                    with _applying(upgrade.version, step.time_ms), self.running(), EndingChildren():
                        upgrade.method(self.target)
                except Exception as error:
                    raise Error("upgrade_failed", f"{upgrade.method.__name__} raised {error!r}; correct it, and start again") from error
        self.version = step.switches_to
        self._add_new_attributes()
        try:
            self.encode()
        except StateError as error:
            raise Error("upgrade_failed", f"in version {self.version}, {error.message}; correct the upgrade, and start again") from None

    def _call(self, step: Step, call: Call) -> Result:
        method = self.commands[call.name].at(step.version) if call.name in self.commands else None
        if method is None:
            raise Lacking(f"command {step.number}, {call.name}, is no command of version {step.version} of this program")
        try:
            args, kwargs = self.codec.arguments(call)
        except ValueError as error:
            raise Lacking(f"command {step.number}, {call.name}, cannot be read: {error}") from error
        target = self.target
        with _applying(step.version, step.time_ms), self.running():
            try:
                with EndingChildren():
                    value = method(target, *args, **kwargs)
                return Result(detached(value))
            except MemoryError:
                raise  # Other devices may have enough memory, so this error must not become the result.
            except (Exception, SystemExit) as error:  # noqa: BLE001 - any exception is the command's result
                return Result(None, detach_error(error))

    def _add_new_attributes(self) -> None:
        if self.version == self.newest and not self._attributes <= vars(self.target).keys():
            for name, value in self.decode(self.first).items():
                vars(self.target).setdefault(name, value)


@contextlib.contextmanager
def _applying(version: int, time_ms: int) -> Iterator[None]:
    """Sets the version and the time that a command sees."""
    version_token = applying.set(version)
    time_token = agreed_ms.set(time_ms)
    try:
        yield
        if agreed_ms.get() == TIME_WANTED:  # The command has caught NeedsTime, and has gone on without its time.
            raise NeedsTime
    finally:
        applying.reset(version_token)
        agreed_ms.reset(time_token)


def _check_class(target: object, members: dict[str, Any]) -> None:
    """Raises TypeError if the object may have state outside of its attributes, which no checkpoint would have."""
    if isinstance(target, type) or not any(isinstance(m, Command) for m in members.values()):
        raise TypeError("replicate needs an instance of a class that has a method with @edgeraft.command")
    if isinstance(target, (dict, list, set, bytearray, deque)):
        raise TypeError("only attributes are stored, so keep the dict or list in an attribute, and do not inherit from it")
    if not hasattr(target, "__dict__") or any(vars(base).get("__slots__") for base in type(target).__mro__):
        raise TypeError("__slots__ are not stored; use plain attributes")
    for name, member in members.items():
        if isinstance(member, cached_property):
            raise TypeError(f"reading {name} would change the state; make it a plain property")
        constant = name.isupper() or name.startswith("__") or name in vars(target)
        if isinstance(member, (dict, list, set, bytearray, deque)) and not constant:
            raise TypeError(f"the class attribute {name} is not stored; set it in __init__, or name a constant {name.upper()}")
