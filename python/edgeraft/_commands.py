"""The decorators of a replicated object, and the versions of its code.

A command runs with the code of the version that was in force at its place in the log. A call of a command on the original object,
outside of any command, is refused, because it would change only one program's copy.
"""
from __future__ import annotations

import inspect
import weakref
from contextvars import ContextVar
from typing import Any, Callable

Method = Callable[..., Any]
NOT_APPLYING = float("inf")
TIME_WANTED = -2  # agreed_ms has this value once a command has asked for a time that it does not have yet.

# This is the version of the running command. A command that calls another command gets the code of the same version.
applying: ContextVar[float] = ContextVar("edgeraft_version", default=NOT_APPLYING)
agreed_ms: ContextVar[int] = ContextVar("edgeraft_time_ms")
replicated: set[int] = set()  # These are the IDs of the objects that follow a cluster, and of the copies that callers have got.


class NeedsTime(BaseException):
    """Ends a command that asks for its time before its commit, because only the commit gives it a time."""


class Command:
    """A method that changes the state, with its code for each version from which it differs."""

    def __init__(self, methods: dict[int, Method]) -> None:
        for version, method in methods.items():
            _check(version, method)
        self.methods = methods
        self.__doc__ = methods[max(methods)].__doc__

    def since(self, version: int) -> Callable[[Method], Command]:
        """Decorates the code of this command from a later version on. Earlier commands keep the earlier code."""
        return lambda method: Command({**self.methods, version: method})

    def at(self, version: float) -> Method | None:
        """Returns the code in force at a version."""
        older = [v for v in self.methods if v <= version]
        return self.methods[max(older)] if older else None

    def __get__(self, instance: object, owner: type | None = None) -> Any:
        if instance is None:
            return self
        method = self.at(applying.get()) or self.methods[min(self.methods)]
        if id(instance) in replicated and applying.get() == NOT_APPLYING:
            raise RuntimeError(f"{method.__name__} would change only this program's copy; call it on what replicate returned, "
                               "or from a method with @edgeraft.command")
        return method.__get__(instance, owner)

    def __call__(self, instance: object, /, *args: Any, **kwargs: Any) -> Any:
        """Runs the command when it is called through its class, as in `Base.add(self, n)`."""
        return self.__get__(instance)(*args, **kwargs)


class Upgrade:
    """A method that converts the state at the switch to a version."""

    def __init__(self, version: int, method: Method) -> None:
        _check(version, method)
        self.version = version
        self.method = method


def refuse_direct_calls(instance: object) -> None:
    """Makes the commands of an object raise an error outside of a command, for as long as the object lives."""
    replicated.add(id(instance))
    weakref.finalize(instance, replicated.discard, id(instance))


def command(method: Method | None = None, *, since: int = 1) -> Any:
    """Marks a method that changes the state. What the method makes of the state in the calling program counts on all devices.
    `since` is the first version of the code that has the method."""
    if method is None:
        return lambda later: Command({since: later})
    return Command({since: method})


def upgrade(version: int) -> Callable[[Method], Upgrade]:
    """Marks a method that converts the state of the previous version. It takes effect once, at the switch."""
    return lambda method: Upgrade(version, method)


def time_ms() -> int:
    """Returns the time of the running command in milliseconds. It is the same on all devices and in every replay, and
    never decreases. It is no date, so only the difference of two values has a meaning."""
    if applying.get() == NOT_APPLYING:
        raise RuntimeError("only a method with @edgeraft.command has an agreed time")
    if agreed_ms.get() < 0:
        agreed_ms.set(TIME_WANTED)
        raise NeedsTime
    return agreed_ms.get()


def _check(version: int, method: Method) -> None:
    if type(version) is not int or version < 1:
        raise ValueError(f"a version is a whole number from 1 on, not {version!r}")
    if not inspect.isfunction(method) or inspect.iscoroutinefunction(method) or inspect.isgeneratorfunction(method):
        raise TypeError("a command is a plain method, without async or yield")
