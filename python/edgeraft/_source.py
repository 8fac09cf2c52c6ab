"""Finds the source of a method, and of the program's own methods and functions that it names, at any depth.

The search goes by names and runs no code. It leaves out libraries. Where a function's source is missing, all names in its
bytecode are followed.
"""
from __future__ import annotations

import ast
import linecache
from collections.abc import Iterator
from functools import partial
from types import CodeType, FunctionType, ModuleType
from typing import Any

from ._classes import enclosed, form_of, is_own
from ._commands import Command

CONSTRUCTORS = {"__init__", "__post_init__"}


class Source:
    """The functions of one file, by name and first line. A file that is missing or cannot be parsed has none."""

    def __init__(self, file: str, namespace: dict[str, Any]) -> None:
        linecache.checkcache(file)
        try:
            tree = ast.parse("".join(linecache.getlines(file, namespace)))
        except (SyntaxError, ValueError, RecursionError):  # The file is being edited, or has a thousand elifs.
            tree = ast.parse("")
        functions = (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef))
        self.functions = {(node.name, min(part.lineno for part in [node, *node.decorator_list])): node for node in functions}


class Walk:
    """Collects the functions that one member of a class may run."""

    def __init__(self, object_class: type, version: int, sources: dict[str, Source]) -> None:
        self._object_class = object_class
        self._version = version
        self._sources = sources
        self._seen: set[Any] = set()
        self.functions: list[ast.FunctionDef] = []
        self.has_source = True  # This flag is cleared when the source of any function is missing.

    def code(self, value: Any) -> None:
        """Adds a function, or the functions that a member of a class stands for."""
        kind = type(value)
        if kind is Command:
            self.code(value.at(self._version))
        elif kind is property:
            self.code(value.fget)
            self.code(value.fset)
        elif kind in (staticmethod, classmethod):
            self.code(value.__func__)
        elif kind in (dict, list, tuple):  # The value may be a table of handlers.
            for entry in value.values() if kind is dict else value:
                if type(entry) is FunctionType:
                    self.code(entry)
        elif kind is partial:
            self.code(value.func)
        elif kind.__name__ == "_lru_cache_wrapper":
            self.code(value.__wrapped__)
        elif kind is FunctionType and value not in self._seen:
            self._seen.add(value)
            for wrapped in enclosed(value):
                self.code(wrapped)
            if is_own(value.__module__, self._object_class) and not _is_generated(value):
                self._function(value)

    def _function(self, function: FunctionType) -> None:
        code = function.__code__
        node = self._source(function.__globals__, code.co_filename).functions.get((code.co_name, code.co_firstlineno))
        names = {name for inner in _codes(code) for name in inner.co_names}
        if node:
            self.functions.append(node)
            variables = {name for inner in _codes(code) for name in inner.co_varnames + inner.co_cellvars}
            global_names = (names_in(node) & names) - variables
            own_members = _members_of_self(node)
        else:
            self.has_source = False
            global_names = own_members = names
        if "getattr" in global_names:  # The function may pick any method.
            own_members = own_members | {name for name in dir(self._object_class) if not name.startswith("__")}
        for name in global_names:
            self._global(function.__globals__, name, names)
        for base in self._object_class.__mro__:
            self._members(base, own_members)
        for value in list(function.__globals__.values()):  # The state may hold instances of any storable class of this module.
            if issubclass(type(value), type) and value not in self._object_class.__mro__ and form_of(value):
                self._members(value, names)

    def _global(self, namespace: dict[str, Any], name: str, attributes: set[str]) -> None:
        """Adds the value of a global name, and the attributes of that value which the code names."""
        key = (id(namespace), name, frozenset(attributes))
        if key in self._seen:
            return
        self._seen.add(key)
        value = namespace.get(name)
        self.code(value)
        if type(value) is ModuleType and is_own(value.__name__, self._object_class):
            for attribute in attributes & vars(value).keys():
                self._global(vars(value), attribute, attributes)
        elif issubclass(type(value), type):
            self._class(value, attributes)  # type: ignore[arg-type]

    def _class(self, kind: type, attributes: set[str]) -> None:
        made = set() if kind in self._object_class.__mro__ else CONSTRUCTORS | set(getattr(kind, "__dataclass_fields__", ()))
        for base in kind.__mro__:
            self._members(base, attributes | made)

    def _members(self, kind: type, names: set[str]) -> None:
        if is_own(kind.__module__, self._object_class):
            for name in names:
                self.code(vars(kind).get(name))

    def _source(self, namespace: dict[str, Any], file: str) -> Source:
        if file not in self._sources:
            self._sources[file] = Source(file, namespace)
        return self._sources[file]


def _is_generated(function: FunctionType) -> bool:
    """Returns whether a decorator such as dataclass has written the function, as each Python does in its own way."""
    return function.__code__.co_filename.startswith("<") and function.__name__ in ("__init__", "__new__", "__eq__")


def _codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _codes(constant)


def names_in(node: ast.AST) -> set[str]:
    return {inner.id for inner in ast.walk(node) if isinstance(inner, ast.Name)}


def _members_of_self(function: ast.FunctionDef) -> set[str]:
    """Returns the attributes that a function takes from its first parameter, or from a call such as super()."""
    parameters = {parameter.arg for parameter in (function.args.posonlyargs + function.args.args)[:1]}
    members = set()
    for node in ast.walk(function):
        if not isinstance(node, ast.Attribute):
            continue
        owner = node.value
        is_self = isinstance(owner, ast.Name) and owner.id in parameters
        is_super = isinstance(owner, ast.Call) and isinstance(owner.func, ast.Name) and owner.func.id in ("super", "type")
        if is_self or is_super:
            members.add(node.attr)
    return members
