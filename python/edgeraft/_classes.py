"""The classes that a stored state may name.

Stored data has only the name of a class, without its module. The class comes from `types=`, from the attributes that __init__
sets, or from the program's own modules. No class is ever imported, so stored data cannot choose code for a program to load.
"""
from __future__ import annotations

import os
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import partial
from types import FunctionType, ModuleType
from typing import Any

from ._commands import Command, Upgrade

STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
PLAIN_FACTORIES = {kind.__name__: kind for kind in (list, dict, set, int, float, str, bool, tuple, bytes, deque, Counter, OrderedDict)}


def form_of(kind: type) -> str:
    """Returns how the values of a program's class are stored, or "" if they cannot be."""
    if hasattr(kind, "to_edgeraft") and hasattr(kind, "from_edgeraft"):
        return "converted"
    if issubclass(kind, Enum):
        return "enum"
    if issubclass(kind, tuple) and hasattr(kind, "_fields"):
        return "namedtuple"
    is_container = issubclass(kind, (dict, list, set, deque, tuple, str, int, BaseException))
    return "dataclass" if hasattr(kind, "__dataclass_fields__") and not is_container else ""


def name_of(kind: type) -> str:
    """Returns the stored name of a class. It lacks the module, so that a class can move, and a script can be imported."""
    return kind.__qualname__.rpartition("<locals>.")[2]


def is_own(module: str | None, object_class: type, file: str | None = None) -> bool:
    """Returns whether a module belongs to the program that has `object_class`, rather than to a library."""
    package = (module or "").partition(".")[0]
    if package in (object_class.__module__.partition(".")[0], "__main__"):
        return True
    file = file or getattr(sys.modules.get(module or ""), "__file__", None)
    return bool(file) and package != "edgeraft" and not str(file).startswith(STANDARD_LIBRARY) and "-packages" not in str(file)


def enclosed(function: FunctionType) -> Iterator[Any]:
    """Yields the values in the closure of a function."""
    for cell in function.__closure__ or ():
        try:
            yield cell.cell_contents
        except ValueError:  # The variable has no value yet.
            continue


class Classes:
    """Finds classes and the factories of defaultdicts by name."""

    def __init__(self, object_class: type, extra: Iterable[type], first: dict[str, Any]) -> None:
        self._object_class = object_class
        self._known: dict[str, type] = {}
        self._factories: dict[str, Any] = dict(PLAIN_FACTORIES)
        self._extra = list(extra)
        for kind in self._extra:
            if not isinstance(kind, type) or not form_of(kind):
                raise TypeError(f"types has {kind!r}, which is no dataclass, enum or named tuple, and lacks to_edgeraft or from_edgeraft")
        for attribute, value in first.items():
            self._extra.append(type(value))
            if type(value) is defaultdict:
                self._learn_factory("self." + attribute, value.default_factory)

    def find(self, name: str) -> type | None:
        if name not in self._known:
            for kind in self._reachable():
                self._known.setdefault(name_of(kind), kind)
        return self._known.get(name)

    def factory(self, name: str) -> Any:
        return self._factories.get(name) or self.find(name)

    def name_factory(self, factory: Any) -> str | None:
        code = getattr(factory, "__code__", factory)
        for name, known in self._factories.items():
            if getattr(known, "__code__", known) is code:
                return name
        return name_of(factory) if isinstance(factory, type) and self.find(name_of(factory)) is factory else None

    def _learn_factory(self, name: str, factory: Any) -> None:
        """Names a factory after the attribute to which __init__ gives it.

        A function with a closure gets no name, because it has a state of its own that would not be stored.
        """
        is_stateless = isinstance(factory, (type, partial)) or (isinstance(factory, FunctionType) and not factory.__closure__)
        if not is_stateless or self.name_factory(factory):
            return
        self._factories[name] = factory
        inner = factory()
        if type(inner) is defaultdict:
            self._learn_factory(name + "[]", inner.default_factory)

    def _reachable(self) -> Iterator[type]:
        """Yields the storable classes that the program's own code can name, the nearest first."""
        todo: deque[Any] = deque([*self._extra, self._object_class, sys.modules.get("__main__")])
        seen: set[int] = set()
        while todo:
            item = todo.popleft()
            if id(item) in seen:
                continue
            seen.add(id(item))
            if issubclass(type(item), type) and form_of(item):
                yield item
            todo.extend(self._named_by(item))

    def _named_by(self, item: Any) -> Iterable[Any]:
        kind = type(item)  # isinstance would wake the lazy proxies of web frameworks.
        if kind is Command:
            return list(item.methods.values())
        if kind is Upgrade:
            return [item.method]
        if kind is ModuleType and is_own(item.__name__, self._object_class):
            return list(vars(item).values())
        if kind is FunctionType and is_own(item.__module__, self._object_class):
            return [*enclosed(item), *item.__globals__.values()]
        if issubclass(kind, type) and is_own(item.__module__, self._object_class):
            return [*vars(item).values(), *item.__bases__, sys.modules.get(item.__module__)]
        return ()
