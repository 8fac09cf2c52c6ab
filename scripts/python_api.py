"""Prints the public API of the edgeraft module on PYTHONPATH, one promise a line.

A later version is compatible if it prints at least the same lines. apidiff.sh checks that.
"""

import inspect
from collections.abc import Iterator
from types import FunctionType

import edgeraft


def function_api(name: str, function: FunctionType) -> Iterator[str]:
    parameters = inspect.signature(function).parameters.values()
    required = ", ".join(p.name for p in parameters if p.default is p.empty)
    prefix = "await " if inspect.iscoroutinefunction(function) else ""
    yield f"{prefix}{name}({required})"
    for position, p in enumerate(parameters):
        if p.default is not p.empty:
            yield f"{name}({p.name}={p.default!r})"
        if p.kind is not p.KEYWORD_ONLY:
            yield f"{name}({p.name} at position {position})"


def api(name: str, value: object) -> Iterator[str]:
    yield name
    if isinstance(value, FunctionType):
        yield from function_api(name, value)
    elif isinstance(value, type):
        for base in value.__mro__[1:]:
            yield f"{name} as a subclass of {base.__name__}"
        for attribute, member in inspect.getmembers(value):
            special_method = attribute.endswith("__") and inspect.isfunction(member)
            if special_method or not attribute.startswith("_"):
                yield from api(f"{name}.{attribute}", member)


if __name__ == "__main__":
    constants = [name for name in vars(edgeraft) if name.isupper()]
    for exported in edgeraft.__all__ + constants:
        print(*api(f"edgeraft.{exported}", getattr(edgeraft, exported)), sep="\n")
