"""What `replicate` returns: a stand-in for the program's object.

A method with `@command` becomes a call. Any other method or attribute becomes a read. Assignments are refused, because they would
change only one program's copy.
"""
from __future__ import annotations

import inspect
from collections.abc import Coroutine, Generator, Iterator
from typing import Any, Callable, NamedTuple, TypeVar, cast

from ._http import run
from ._replica import Replica

Finish = Callable[[Coroutine[Any, Any, Any]], Any]  # Such a function runs a call, or leaves it to the caller's await.
T = TypeVar("T")


class _Link(NamedTuple):
    """Holds the object for as long as a proxy or a call is alive. The replica closes when the object is gone."""

    replica: Replica
    target: Any
    finish: Finish
    stale: bool

    async def call(self, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Any:
        return await self.replica.call(name, args, kwargs)

    async def read(self, name: str, look: Callable[[Any], Any]) -> Any:
        return await self.replica.read(name, look, stale=self.stale)

    async def wait(self) -> None:
        await self.replica.wait()


class Proxy:
    """The stand-in for an object. It has no public names of its own, so that none hides a name of the object."""

    _edgeraft: _Link

    def __init__(self, replica: Replica, target: object, finish: Finish, stale: bool) -> None:
        object.__setattr__(self, "_edgeraft", _Link(replica, target, finish, stale))

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") or name == "_edgeraft":
            raise AttributeError(name)
        return self.__forward(name)

    def __forward(self, name: str) -> Any:
        link = self._edgeraft
        if name in link.replica.machine.commands:
            return lambda *args, **kwargs: link.finish(link.call(name, args, kwargs))
        if inspect.isroutine(getattr(type(link.target), name, None)):
            return lambda *args, **kwargs: link.finish(link.read(name, lambda target: getattr(target, name)(*args, **kwargs)))
        return link.finish(link.read(name, lambda target: getattr(target, name)))

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(f"only a method with @edgeraft.command may change {name}")

    def __getitem__(self, key: object) -> Any:
        return self.__forward("__getitem__")(key)

    def __setitem__(self, key: object, value: object) -> None:
        self.__change("__setitem__", key, value)

    def __delitem__(self, key: object) -> None:
        self.__change("__delitem__", key)

    def __change(self, name: str, *args: object) -> None:
        link = self._edgeraft
        if name not in link.replica.machine.commands or link.finish is not run:
            raise TypeError(f"{name} needs @edgeraft.command, and a client without asyncio")
        run(link.call(name, args, {}))

    def __contains__(self, item: object) -> bool:
        return bool(self.__look("__contains__", lambda target: item in target))

    def __iter__(self) -> Iterator[Any]:
        return iter(self.__look("__iter__", list))

    def __len__(self) -> int:
        return int(self.__look("__len__", len))

    def __bool__(self) -> bool:
        kind = type(self._edgeraft.target)
        has_truth = hasattr(kind, "__bool__") or hasattr(kind, "__len__")
        return not has_truth or bool(self.__look("__bool__", bool))

    def __look(self, name: str, look: Callable[[Any], Any]) -> Any:
        if self._edgeraft.finish is not run:
            raise TypeError("len, in, for and if cannot be awaited; call a method of the object")
        return run(self._edgeraft.read(name, look))

    def __enter__(self) -> Any:
        return self

    def __exit__(self, *error: object) -> None:
        self._edgeraft.replica.close()


class Starting:
    """The result of `replicate` under asyncio, for `await` or `async with`."""

    def __init__(self, replica: Replica, target: object) -> None:
        self._replica = replica
        self._target = target

    def __await__(self) -> Generator[Any, None, Any]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Any:
        await self._replica.start()
        return Proxy(self._replica, self._target, lambda call: call, self._replica.stale)

    async def __aexit__(self, *error: object) -> None:
        self._replica.close()


def wait(replicated: Any) -> Any:
    """Waits while a replicated object follows the cluster, and raises the error that stops it. Under asyncio, await it."""
    link = replicated._edgeraft
    return link.finish(link.wait())


def stale(replicated: T) -> T:
    """Returns a stand-in for the same replicated object whose reads need no leader, and may be outdated."""
    link = cast(Proxy, replicated)._edgeraft
    return cast(T, Proxy(link.replica, link.target, link.finish, stale=True))
