"""What `replicate` returns: it stands for the program's object."""
from __future__ import annotations

import inspect
from collections.abc import Coroutine, Generator
from typing import Any, Callable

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
        replica, finish = self._edgeraft
        target = replica.machine.target
        if name in replica.machine.commands:
            return lambda *args, **kwargs: finish(replica.call(name, args, kwargs))
        if inspect.isroutine(getattr(type(target), name, None)):
            return lambda *args, **kwargs: finish(replica.read(lambda: getattr(target, name)(*args, **kwargs)))
        return finish(replica.read(lambda: getattr(target, name)))

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(f"only a method with @edgeraft.command may change {name}")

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
