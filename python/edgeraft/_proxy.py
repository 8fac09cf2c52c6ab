"""What `replicate` returns: it stands for the program's object."""
from __future__ import annotations

import inspect
from collections.abc import Coroutine, Generator, Iterator
from typing import Any, Callable

from ._http import run
from ._replica import Replica

Finish = Callable[[Coroutine[Any, Any, Any]], Any]  # runs a call, or leaves it to the caller's await


class Proxy:
    """It has no public names of its own, so that all belong to the object."""

    _edgeraft: tuple[Replica, Finish]

    def __init__(self, replica: Replica, finish: Finish) -> None:
        object.__setattr__(self, "_edgeraft", (replica, finish))

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") or name == "_edgeraft":
            raise AttributeError(name)
        return self.__forward(name)

    def __forward(self, name: str) -> Any:
        replica, finish = self._edgeraft
        target = replica.machine.target
        if name in replica.machine.commands:
            return lambda *args, **kwargs: finish(replica.call(name, args, kwargs))
        if inspect.isroutine(getattr(type(target), name, None)):
            return lambda *args, **kwargs: finish(replica.read(lambda: getattr(target, name)(*args, **kwargs)))
        return finish(replica.read(lambda: getattr(target, name)))

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(f"only a method with @edgeraft.command may change {name}")

    def __getitem__(self, key: object) -> Any:
        return self.__forward("__getitem__")(key)

    def __setitem__(self, key: object, value: object) -> None:
        self.__change("__setitem__", key, value)

    def __delitem__(self, key: object) -> None:
        self.__change("__delitem__", key)

    def __change(self, name: str, *args: object) -> None:
        replica, finish = self._edgeraft
        if name not in replica.machine.commands or finish is not run:
            raise TypeError(f"{name} needs @edgeraft.command, and a client without asyncio")
        finish(replica.call(name, args, {}))

    def __contains__(self, item: object) -> bool:
        return bool(self.__look(lambda target: item in target))

    def __iter__(self) -> Iterator[Any]:
        return iter(self.__look(list))

    def __len__(self) -> int:
        return int(self.__look(len))

    def __bool__(self) -> bool:
        return True

    def __look(self, look: Callable[[Any], Any]) -> Any:
        replica, finish = self._edgeraft
        if finish is not run:
            raise TypeError("len, in and for cannot be awaited; call a method of the object")
        return finish(replica.read(lambda: look(replica.machine.target)))

    def __enter__(self) -> Any:
        return self

    def __exit__(self, *error: object) -> None:
        self._edgeraft[0].close()


class Starting:
    """The result of `replicate` under asyncio, for `await` or `async with`."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica

    def __await__(self) -> Generator[Any, None, Any]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> Any:
        await self._replica.start()
        return Proxy(self._replica, lambda call: call)

    async def __aexit__(self, *error: object) -> None:
        self._replica.close()


def wait(replicated: Any) -> Any:
    """Waits while a replicated object follows the cluster, and raises the error that stops it. Under asyncio, await it."""
    replica, finish = replicated._edgeraft
    return finish(replica.wait())
