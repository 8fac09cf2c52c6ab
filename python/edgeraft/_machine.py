"""A program's object as a state machine: the lines of its stream go in, and no I/O happens."""
from __future__ import annotations

import inspect
import json
import weakref
from collections import deque
from functools import cached_property
from typing import Any, NamedTuple

from . import _json
from ._commands import Command, Upgrade, applying, replicated
from ._item import Error

MAX_STATE_BYTES = 4 << 20  # object.MaxCheckpointBytes


class StateError(Error, TypeError):
    """The state of a replicated object cannot be stored."""


class Applied(NamedTuple):
    """A command that was applied to a replicated object."""

    number: int
    name: str  # of the method
    args: list[Any]
    kwargs: dict[str, Any]
    result: Any
    error: BaseException | None  # that the method raised
    replay: bool  # it was committed before this program had caught up


class Machine:
    """The object, and how far it has come."""

    def __init__(self, target: object) -> None:
        members = {name: inspect.getattr_static(target, name) for name in dir(type(target))}
        self.commands = {name: m for name, m in members.items() if isinstance(m, Command)}
        self._upgrades = sorted((m for m in members.values() if isinstance(m, Upgrade)), key=lambda u: u.version)
        _check_class(target, members)
        self.newest = max([max(c.methods) for c in self.commands.values()] + [u.version for u in self._upgrades])
        self.target = target
        self.lineage = ""
        self.number = 0
        self.version = 0  # in force at number
        self._attributes = set(vars(target))
        self._first = self.state()
        replicated.add(id(target))
        weakref.finalize(target, replicated.discard, id(target))

    def check(self) -> None:
        """Raises StateError if a device that restores this state would get another one."""
        try:
            if self.version in (0, self.newest) and not self._attributes <= vars(self.target).keys():
                raise TypeError("an attribute of __init__ was deleted; set it to None")
            _json.check(vars(self.target), shared=False)
        except TypeError as error:
            raise StateError("state_not_json", f"the state of {type(self.target).__name__} cannot be stored: {error}") from error

    def state(self) -> bytes:
        """Returns a checkpoint. Raises StateError."""
        self.check()
        try:
            data = json.dumps(vars(self.target), separators=(",", ":")).encode()
        except ValueError as error:  # a number with too many digits
            raise StateError("state_not_json", f"the state of {type(self.target).__name__} cannot be stored: {error}") from error
        if len(data) > MAX_STATE_BYTES:
            raise StateError("too_large", f"the state of {type(self.target).__name__} has {len(data)} bytes, and at most {MAX_STATE_BYTES} can be stored")
        return data

    def restore(self, lineage: str, number: int, version: int, data: bytes) -> None:
        """Replaces the state by a checkpoint."""
        self._need(version)
        try:
            state = dict(json.loads(data if number else self._first))
        except (TypeError, ValueError) as error:
            raise Error("wrong_version", f"the checkpoint is not of a Python object: {error}") from error
        vars(self.target).clear()
        vars(self.target).update(state)
        self.lineage = lineage
        self.number = number
        self.version = version
        if version == self.newest:
            self._add_new_attributes()

    def switch(self, number: int, version: int) -> None:
        """Goes on to a later version. A new object has the state of its own __init__, and needs no conversion."""
        self._need(version)
        for step in self._upgrades:
            if 0 < self.version < step.version <= version:
                token = applying.set(step.version)
                try:
                    step.method(self.target)
                except Exception as error:
                    raise Error("upgrade_failed", f"{step.method.__name__} raised {error!r}; correct it, and start again") from error
                finally:
                    applying.reset(token)
        self.number = number
        self.version = version
        if version == self.newest:
            self._add_new_attributes()

    def apply(self, number: int, data: bytes, replay: bool) -> tuple[Applied, str]:
        """Runs a command. Returns what it did, and the ID that its sender gave it."""
        try:
            call = json.loads(data)
            name, sender = str(call["call"]), str(call.get("id", ""))
            args, kwargs = list(call.get("args", [])), dict(call.get("kwargs", {}))
        except (TypeError, ValueError, KeyError, RecursionError):
            self.number = number
            return Applied(number, "", [], {}, None, ValueError("this command is no call of a method"), replay), ""
        method = self.commands[name].at(self.version) if name in self.commands else None
        if method is None:  # another program may have it, so going on would make the states differ
            raise Error("wrong_version", f"command {number} calls {name!r} of version {self.version}, which this program lacks; run one that has it")
        result, failure = None, None
        token = applying.set(self.version)
        try:
            result = method(self.target, *args, **kwargs)
        except MemoryError:
            raise  # other devices may have enough
        except (Exception, SystemExit) as error:  # noqa: BLE001 - it is the command's result
            failure = error
        finally:
            applying.reset(token)
        self.number = number
        return Applied(number, name, args, kwargs, result, failure, replay), sender

    def _need(self, version: int) -> None:
        if version > self.newest:
            raise Error("wrong_version", f"version {version} is in force, and this program has version {self.newest}; run the newer program")

    def _add_new_attributes(self) -> None:
        if not self._attributes <= vars(self.target).keys():
            for name, value in json.loads(self._first).items():
                vars(self.target).setdefault(name, value)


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


def encode_call(name: str, args: tuple[Any, ...], kwargs: dict[str, Any], sender: str) -> bytes:
    """Returns the command that calls a method. Raises TypeError if JSON would change an argument."""
    call = {"call": name, "args": list(args), "id": sender}
    return _json.encode({**call, "kwargs": kwargs} if kwargs else call)
