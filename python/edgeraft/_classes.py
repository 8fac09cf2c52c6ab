"""The classes that a stored state may name.

Stored data has only the name of a class, without its module. The class comes from `types=`, from the attributes that __init__
sets, or from the program's own modules. Only the program's own lazy imports are carried out for that, so stored data cannot
choose other code for a program to load.
"""
from __future__ import annotations

import importlib.util
import logging
import os
import sys
import types
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import partial
from types import FunctionType, ModuleType
from typing import Any, Callable, cast

from ._commands import Command, Upgrade

STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
PLAIN_FACTORIES = {kind.__name__: kind for kind in (list, dict, set, int, float, str, bool, tuple, bytes, deque, Counter, OrderedDict)}
LAZY_IMPORT = getattr(types, "LazyImportType", None)  # From Python 3.15 on, such a value stands for a name that is not imported yet.

log = logging.getLogger("edgeraft")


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


def _is_own(module: str | None, object_class: type, file: str | None = None) -> bool:
    """Returns whether a module belongs to the program that has `object_class`, rather than to a library."""
    package = (module or "").partition(".")[0]
    if package in (object_class.__module__.partition(".")[0], "__main__"):
        return True
    file = file or getattr(sys.modules.get(module or ""), "__file__", None)
    return bool(file) and package != "edgeraft" and not str(file).startswith(STANDARD_LIBRARY) and "-packages" not in str(file)


def _enclosed(function: FunctionType) -> Iterator[Any]:
    """Yields the values in the closure of a function."""
    for cell in function.__closure__ or ():
        try:
            yield cell.cell_contents
        except ValueError:  # The variable has no value yet.
            continue


def _lazy_target(lazy: object) -> str:
    """Returns the dotted name that a lazy import stands for. Only its repr, `<lazy_import 'model.Order'>`, tells that."""
    return repr(lazy).split("'")[1]


def _imported(name: str, carry_out: Callable[[], Any]) -> Any:
    """Returns the value of a lazy import, or None if it fails. The import may be one that only other devices need."""
    try:
        return carry_out()
    except (Exception, SystemExit) as error:  # noqa: BLE001 - a module may raise anything
        log.warning("the lazy import of %s has failed in the search for a stored class: %r", name, error)
        return None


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
        if name not in self._known and (kind := self._search(name)):
            self._known[name] = kind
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

    def _search(self, name: str) -> type | None:
        """Returns the nearest storable class of a name among those that the program's own code can name.

        The order must not depend on which lazy imports have been used, or a start could find another class than the last run.
        """
        todo: deque[Iterable[Any]] = deque([[*self._extra, self._object_class, sys.modules.get("__main__")]])
        seen: dict[int, Any] = {}
        while todo:
            for item in todo.popleft():
                if type(item) is LAZY_IMPORT and _lazy_target(item).endswith("." + name):
                    item = _imported(_lazy_target(item), item.resolve)
                if id(item) in seen:
                    continue
                seen[id(item)] = item
                if issubclass(type(item), type) and form_of(item) and name_of(item) == name:
                    return cast(type, item)
                todo.append(self._named_by(item))
        return None

    def _named_by(self, item: Any) -> Iterator[Any]:
        """Yields the values that an item leads to. A lazy import stays lazy if the search ends before it is their turn."""
        kind = type(item)  # isinstance would wake the lazy proxies of web frameworks.
        if kind is Command:
            yield from item.methods.values()
        elif kind is Upgrade:
            yield item.method
        elif kind is LAZY_IMPORT and self._is_own_package(_lazy_target(item).partition(".")[0]):
            value = _imported(_lazy_target(item), item.resolve)
            yield value
            yield from self._named_by(value)
        elif kind is ModuleType and _is_own(item.__name__, self._object_class):
            yield from list(vars(item).values())
            # After `lazy import shop.model`, the package has no attribute for its module until that is used.
            prefix = item.__name__ + "."
            pending = {name.removeprefix(prefix).partition(".")[0] for name in list(getattr(sys, "lazy_modules", ())) if name.startswith(prefix)}
            for name in sorted(pending - vars(item).keys()):
                yield _imported(prefix + name, partial(getattr, item, name))
        elif kind is FunctionType and _is_own(item.__module__, self._object_class):
            yield from [*_enclosed(item), *item.__globals__.values()]
        elif issubclass(kind, type) and _is_own(item.__module__, self._object_class):
            yield from [*vars(item).values(), *item.__bases__, sys.modules.get(item.__module__)]

    def _is_own_package(self, name: str) -> bool:
        """Returns whether a top-level name belongs to the program, without importing it."""
        spec = None if name in sys.modules else importlib.util.find_spec(name)
        return _is_own(name, self._object_class, spec.origin if spec and spec.has_location else None)
