"""A program's object as a state machine: the lines of its stream go in, and no I/O happens."""
from __future__ import annotations

import inspect
import json
from typing import Any, NamedTuple

from . import _json
from ._commands import Command, Upgrade, applying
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
    error: Exception | None  # that the method raised
    replay: bool  # it was committed before this program had caught up


class Machine:
    """The object, and how far it has come."""

    def __init__(self, target: object) -> None:
        members = {name: inspect.getattr_static(target, name) for name in dir(type(target))}
        self.commands = {name: m for name, m in members.items() if isinstance(m, Command)}
        self._upgrades = sorted((m for m in members.values() if isinstance(m, Upgrade)), key=lambda u: u.version)
        if not self.commands or not hasattr(target, "__dict__") or isinstance(target, type):
            raise TypeError("replicate needs an instance of a class that has a method with @edgeraft.command, and no __slots__")
        self.newest = max([max(c.methods) for c in self.commands.values()] + [u.version for u in self._upgrades])
        self.target = target
        self.lineage = ""
        self.number = 0
        self.version = 0  # in force at number
        self._attributes = set(vars(target))
        self._first = self.state()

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
        data = json.dumps(vars(self.target), separators=(",", ":")).encode()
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
        except Exception as error:  # noqa: BLE001 - it is the command's result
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


def encode_call(name: str, args: tuple[Any, ...], kwargs: dict[str, Any], sender: str) -> bytes:
    """Returns the command that calls a method. Raises TypeError if JSON would change an argument."""
    call = {"call": name, "args": list(args), "id": sender}
    return _json.encode({**call, "kwargs": kwargs} if kwargs else call)
