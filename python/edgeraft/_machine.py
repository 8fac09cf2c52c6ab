"""A program's object as a state machine: the lines of its stream go in, and no I/O happens."""
from __future__ import annotations

import contextlib
import inspect
import logging
import threading
import weakref
from collections import deque
from collections.abc import Iterable, Iterator
from functools import cached_property
from typing import Any, NamedTuple

from ._classes import Classes
from ._codec import Call, Codec
from ._commands import Command, Upgrade, agreed_ms, applying, replicated
from ._fingerprint import Source, fingerprints
from ._hazards import Hazards, hazards_of
from ._item import Error, StateError
from ._meaning import has_cache_name, put_back

MAX_STATE_BYTES = 4 << 20  # object.MaxCheckpointBytes
# An attribute that __init__ gives such a value belongs to this process, and is not stored.
LOCAL_TYPES = (type(threading.Lock()), type(threading.RLock()), threading.Condition, threading.Event, logging.Logger)

_known_code: weakref.WeakKeyDictionary[type, dict[tuple[str, int], str]] = weakref.WeakKeyDictionary()
_known_hazards: weakref.WeakKeyDictionary[type, dict[str, Hazards]] = weakref.WeakKeyDictionary()


class Outcome(NamedTuple):
    result: Any
    error: BaseException | None


class Lacking(Exception):
    """This program cannot run a command. The text goes on after "command 7, deposit,"."""


class Machine:
    """The object, and how far it has come. It does not keep the object alive."""

    def __init__(self, target: object, types: Iterable[type]) -> None:
        self.kind = type(target)
        members = {name: inspect.getattr_static(target, name) for name in dir(self.kind)}
        _check_class(target, members)
        self.commands = {name: m for name, m in members.items() if isinstance(m, Command)}
        self._upgrades = sorted((m for m in members.values() if isinstance(m, Upgrade)), key=lambda u: u.version)
        self._versions = {1, *(v for c in self.commands.values() for v in c.methods), *(u.version for u in self._upgrades)}
        self.newest = max(self._versions)
        if self.kind not in _known_code:
            sources: dict[str, Source] = {}
            _known_hazards[self.kind] = {name: hazards_of(self.kind, member, self.newest, sources) for name, member in members.items()}
            _known_code[self.kind] = fingerprints(self.kind, self.commands, self._versions, sources)
        self.hazards = _known_hazards[self.kind]
        self._target = weakref.ref(target)
        self.lineage = ""
        self.number = 0
        self.version = 0  # in force at number
        self.has_grown = False  # the state has attributes that the last checkpoint lacks
        self._local = {name: value for name, value in vars(target).items() if isinstance(value, LOCAL_TYPES)}
        self._attributes = vars(target).keys() - self._local.keys()
        self.codec = Codec(Classes(self.kind, types, vars(target)))
        self._first = self.encode(target)
        replicated.add(id(target))
        weakref.finalize(target, replicated.discard, id(target))

    @property
    def target(self) -> Any:
        target = self._target()
        if target is None:
            raise Error("closed", "this replicated object was dropped")
        return target

    def code(self, name: str) -> str:
        """Returns the fingerprint of a command at the version in force."""
        return _known_code[self.kind].get((name, max(v for v in self._versions if v <= max(self.version, 1))), "")

    def codes(self) -> dict[str, str]:
        return {name: self.code(name) for name in self.commands}

    def newest_code(self, name: str) -> str:
        return _known_code[self.kind][name, self.newest]

    def is_fragile(self, name: str, *encoded: bytes) -> bool:
        """Returns whether the same code may not repeat a command. `encoded` has the state and the call."""
        return name in self.commands and self.hazards[name].is_fragile(vars(self.target), *encoded)

    def is_cache(self, attribute: str) -> bool:
        """What a command uses is data, whatever its name is."""
        return has_cache_name(attribute) and not self.is_used(attribute)

    def is_cache_of(self, attribute: str, read: str) -> bool:
        """Is `is_cache`, but commands may look for the keys that they remove, and may fill the attribute as the read does."""
        fills = {fill for fill in self.hazards[read].fills if fill[0] == attribute} if read in self.hazards else set()

        def leaves_it_a_cache(command: str) -> bool:
            hazards = self.hazards[command]
            if attribute in self.filled_by(command):
                return bool(fills) and fills <= hazards.fills
            return attribute in hazards.writes or attribute not in (hazards.uses or ())

        return has_cache_name(attribute) and all(map(leaves_it_a_cache, self.commands))

    def filled_by(self, name: str) -> set[str]:
        return {attribute for attribute, _ in self.hazards[name].fills} if name in self.hazards else set()

    def is_used(self, attribute: str) -> bool:
        """Returns whether a command may do more with an attribute than to empty it."""
        return any(uses is None or attribute in uses for uses in (self.hazards[name].uses for name in self.commands))

    def is_filled_apart(self, attribute: str, read: str) -> bool:
        """Returns whether a command fills an attribute with other code than a read does."""
        shared = self.hazards[read].fills if read in self.hazards else frozenset()
        return any(filled == attribute for name in self.commands for filled, _ in self.hazards[name].fills - shared)

    def state(self, target: object) -> dict[str, Any]:
        return {name: value for name, value in vars(target).items() if name not in self._local}

    def encode(self, target: object) -> bytes:
        """Returns a checkpoint. Raises StateError if a device that restores it would get another state."""
        state = self.state(target)
        try:
            if self.version in (0, self.newest) and not self._attributes <= state.keys():
                raise TypeError("an attribute of __init__ was deleted; set it to None")
            data = self.codec.encode_state(state)
        except TypeError as error:
            raise StateError("state_not_json", f"the state of {self.kind.__name__} cannot be stored: {error}") from None
        if len(data) > MAX_STATE_BYTES:
            raise StateError("too_large", f"the state of {self.kind.__name__} has {len(data)} bytes, and at most {MAX_STATE_BYTES} can be stored")
        return data

    def load(self, target: object, data: bytes) -> bool:
        """Gives an object the state of a checkpoint. Returns whether that lacks attributes of __init__."""
        try:
            state = self.codec.decode_state(data)
        except ValueError as error:
            raise Error("wrong_version", f"the stored state cannot be read: {error}; nothing is lost, so correct the program, and start again") from None
        vars(target).clear()
        vars(target).update(state, **self._local)
        self._add_new_attributes(target)
        return bool(self.state(target).keys() - state.keys())

    def put_back(self, data: bytes) -> None:
        """Undoes a change. It keeps the values that it can, because the program may refer to them from outside of the state."""
        target = self.target
        put_back(vars(target), {**self.codec.decode_state(data), **self._local})
        if not self.codec.matches(self.state(target), data):
            self.load(target, data)

    def copy(self, data: bytes) -> object:
        """Returns another object of the class, with the state of a checkpoint."""
        twin = object.__new__(self.kind)
        self.load(twin, data)
        return twin

    def restore(self, lineage: str, number: int, version: int, data: bytes) -> None:
        """Replaces the state by a checkpoint."""
        self._need(version)
        self.version = version
        self.has_grown = self.load(self.target, data if number else self._first)
        self.lineage = lineage
        self.number = number

    def switch(self, number: int, version: int, time_ms: int) -> None:
        """Goes on to a later version. A new object has the state of its own __init__, and needs no conversion."""
        self._need(version)
        for step in self._upgrades:
            if 0 < self.version < step.version <= version:
                try:
                    with _applying(step.version, time_ms):
                        step.method(self.target)
                except Exception as error:
                    raise Error("upgrade_failed", f"{step.method.__name__} raised {error!r}; correct it, and start again") from error
        self.number = number
        self.version = version
        self._add_new_attributes(self.target)

    def run(self, target: object, call: Call, time_ms: int) -> Outcome:
        """Runs a command on an object. Raises Lacking."""
        method = self.commands[call.name].at(self.version) if call.name in self.commands else None
        if method is None:
            raise Lacking(f"is no command of version {self.version} of this program")
        try:
            args, kwargs = self.codec.arguments(call)
        except ValueError as error:
            raise Lacking(f"cannot be read: {error}") from error
        try:
            with _applying(self.version, time_ms):
                return Outcome(method(target, *args, **kwargs), None)
        except MemoryError:
            raise  # other devices may have enough
        except (Exception, SystemExit) as error:  # noqa: BLE001 - it is the command's result
            return Outcome(None, error)

    def _need(self, version: int) -> None:
        if version > self.newest:
            raise Error("wrong_version", f"version {version} is in force, and this program has version {self.newest}; run the newer program")

    def _add_new_attributes(self, target: object) -> None:
        if self.version == self.newest and not self._attributes <= vars(target).keys():
            for name, value in self.codec.decode_state(self._first).items():
                vars(target).setdefault(name, value)


@contextlib.contextmanager
def _applying(version: int, time_ms: int) -> Iterator[None]:
    version_token = applying.set(version)
    time_token = agreed_ms.set(time_ms)
    try:
        yield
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
