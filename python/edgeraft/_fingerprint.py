"""A fingerprint of the code that a command runs, which tells whether a replay would do what the caller saw.

It covers the method, and the methods, functions and constants of the program that it names, at any depth. Comments,
layout, annotations and the version of Python do not count, unless the program has no source.
"""
from __future__ import annotations

import ast
import hashlib
import importlib.util
import linecache
import sys
from collections.abc import Iterator
from functools import partial
from importlib.machinery import PathFinder
from numbers import Number
from types import CodeType, FunctionType, ModuleType
from typing import Any, NamedTuple

from ._classes import enclosed, form_of, is_own
from ._commands import Command

IGNORED_FIELDS = {"annotation", "returns", "decorator_list", "type_comment", "type_params", "ctx", "kind", "simple"}
LOG_METHODS = {"debug", "info", "warning", "error", "exception"}
FILLING_METHODS = {"update", "append", "extend", "add", "insert", "setdefault"}
CONSTRUCTORS = {"__init__", "__post_init__"}


class Used(NamedTuple):
    """A name of a module or a class that some code uses."""

    name: str
    exists: bool  # or it may be a builtin
    value: Any
    has_source: bool  # the fingerprint has its assignments
    is_changed: bool  # by a function, or under a condition


class Source:
    """The functions and assignments of one file. It is empty if the file is not there."""

    def __init__(self, file: str, namespace: dict[str, Any]) -> None:
        self.functions: dict[tuple[str, int], ast.FunctionDef] = {}
        self.assignments: dict[tuple[str, str], list[ast.AST]] = {}  # by class ("" for the module) and name
        linecache.checkcache(file)
        try:
            self.tree = ast.parse("".join(linecache.getlines(file, namespace)))
            self._index(self.tree, "")
        except (SyntaxError, ValueError, RecursionError):  # it is being edited, or has a thousand elifs
            self.tree = ast.parse("")
        self.changed = {name for function in self.functions.values() for name in _globals_changed_by(function)}
        self.changed |= self._chosen_at_import()

    def _chosen_at_import(self) -> set[str]:
        """Returns the names that a condition, a loop or a star import of the module may set."""
        if any(isinstance(node, ast.alias) and node.name == "*" for node in ast.walk(self.tree)):
            return {name for _, name in self.assignments}
        blocks = [node for node in self.tree.body if isinstance(node, (ast.If, ast.Try, ast.For, ast.While, ast.With))]
        return {name for block in blocks for name in _names_set_by(block)}

    def _index(self, parent: ast.AST, scope: str) -> None:
        for node in ast.iter_child_nodes(parent):
            if isinstance(node, ast.FunctionDef):
                self.functions[node.name, min(part.lineno for part in [node, *node.decorator_list])] = node
                self._index(node, "def")
            elif isinstance(node, (ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Expr)):
                for name in _names_set_by(node):
                    self.assignments.setdefault((scope, name), []).append(node)
            elif not isinstance(node, ast.expr):
                self._index(node, node.name if isinstance(node, ast.ClassDef) else scope)


class Walk:
    """Collects what one command depends on."""

    def __init__(self, home: type, version: int, sources: dict[str, Source]) -> None:
        self._home = home
        self._version = version
        self._sources = sources
        self._seen: set[Any] = set()
        self.parts: set[str] = set()
        self.functions: list[ast.FunctionDef] = []
        self.used: list[Used] = []
        self.has_source = True  # of each function
        self.is_whole = True  # those two have all that the code reaches

    def code(self, value: Any) -> None:
        """Adds a function, or those that a member of a class stands for."""
        kind = type(value)
        if kind is Command:
            self.code(value.at(self._version))
        elif kind is property:
            self.code(value.fget)
            self.code(value.fset)
        elif kind in (staticmethod, classmethod):
            self.code(value.__func__)
        elif kind in (dict, list, tuple):  # a table of handlers
            for entry in value.values() if kind is dict else value:
                if type(entry) is FunctionType:
                    self.code(entry)
        elif kind is partial:
            self.is_whole = False
            self.code(value.func)
        elif kind.__name__ == "_lru_cache_wrapper":
            self.code(value.__wrapped__)
        elif kind is FunctionType and value not in self._seen:
            self._seen.add(value)
            for wrapped in enclosed(value):
                self.code(wrapped)
            if is_own(value.__module__, self._home) and not _is_generated(value):
                self._function(value)

    def _function(self, function: FunctionType) -> None:
        code = function.__code__
        node = self._source(function.__globals__, code.co_filename).functions.get((code.co_name, code.co_firstlineno))
        names = {name for inner in _codes(code) for name in inner.co_names}
        shape = _shape_if_shallow(node)
        self.has_source = self.has_source and bool(shape)
        self.is_whole = self.is_whole and bool(shape) and _encloses_only_code(function)
        if node and shape:
            self.parts.add(shape)
            self.functions.append(node)
            self.is_whole = self.is_whole and not any(map(names_in, node.args.defaults))
            variables = {name for inner in _codes(code) for name in inner.co_varnames + inner.co_cellvars}
            global_names = (names_in(node) & names) - variables
            own_members = _members_of_self(node)
            self._local_imports(node, function.__globals__.get("__package__"))
        else:
            self.parts.update(map(_bytecode, _codes(code)))
            self.parts.add(repr([value for value in function.__defaults__ or () if isinstance(value, (Number, str))]))
            global_names = own_members = names
        if "getattr" in global_names:  # it may pick any method
            own_members = own_members | {name for name in dir(self._home) if not name.startswith("__")}
        for name in global_names:
            self._global(function.__globals__, name, names)
        for base in self._home.__mro__:
            self._members(base, own_members)
        for value in list(function.__globals__.values()):  # the state may hold their values
            if issubclass(type(value), type) and value not in self._home.__mro__ and form_of(value):
                self._members(value, names)

    def _local_imports(self, function: ast.FunctionDef, package: str | None) -> None:
        """Adds the whole of each own module that a function imports, because that may not have run yet."""
        for node in ast.walk(function):
            if isinstance(node, ast.Import):
                modules = [alias.name for alias in node.names]
            elif isinstance(node, ast.ImportFrom):
                base = "." * node.level + (node.module or "")
                modules = [base, *(f"{base}.{alias.name}" if node.module else base + alias.name for alias in node.names)]
            else:
                continue
            self.is_whole = False
            for file in filter(None, (_own_file(module, package, self._home) for module in modules)):
                self.parts.add(_shape(self._source({}, file).tree))

    def _global(self, namespace: dict[str, Any], name: str, attributes: set[str]) -> None:
        """Adds a global name, with those of its attributes that the code names."""
        key = (id(namespace), name, frozenset(attributes))
        if key in self._seen:
            return
        self._seen.add(key)
        value = namespace.get(name)
        self.code(value)
        assignments = self._source(namespace).assignments.get(("", name), [])
        self._constants(namespace, name, assignments, value)
        self.used.append(Used(name, name in namespace, value, bool(assignments), name in self._source(namespace).changed))
        if type(value) is ModuleType and is_own(value.__name__, self._home):
            for attribute in attributes & vars(value).keys():
                self._global(vars(value), attribute, attributes)
        elif issubclass(type(value), type):
            self._class(value, attributes)  # type: ignore[arg-type]

    def _class(self, kind: type, attributes: set[str]) -> None:
        made = set() if kind in self._home.__mro__ else CONSTRUCTORS | set(getattr(kind, "__dataclass_fields__", ()))
        for base in kind.__mro__:
            self._members(base, attributes | made)

    def _members(self, kind: type, names: set[str]) -> None:
        if not is_own(kind.__module__, self._home):
            return
        namespace = vars(sys.modules[kind.__module__]) if kind.__module__ in sys.modules else {}
        for name in names:
            value = vars(kind).get(name)
            self.code(value)
            source = self._source(namespace)
            assignments = source.assignments.get((kind.__name__, name), [])
            self._constants(namespace, name, assignments, value)
            if name in vars(kind):
                self.used.append(Used(name, True, value, bool(assignments), kind.__name__ in source.changed))

    def _constants(self, namespace: dict[str, Any], name: str, assignments: list[ast.AST], value: Any) -> None:
        """Adds the source of a constant, because its value may come from the device. Without one, a number counts."""
        for node in assignments:
            self.parts.add(_shape(node))
            for used in names_in(node):
                self._global(namespace, used, set())
        if not assignments and name.isupper() and issubclass(type(value), Number):
            self.parts.add(f"{name}={float(value)!r}")

    def _source(self, namespace: dict[str, Any], file: str = "") -> Source:
        file = file or namespace.get("__file__") or ""
        if file not in self._sources:
            self._sources[file] = Source(file, namespace)
        return self._sources[file]


def fingerprints(home: type, commands: dict[str, Command], versions: set[int], sources: dict[str, Source]) -> dict[tuple[str, int], str]:
    """Returns the fingerprint of each command at each version. It reads the files now, before anyone edits them."""
    found = {}
    for version in versions:
        for name, command in commands.items():
            walk = Walk(home, version, sources)
            walk.code(command)
            found[name, version] = hashlib.sha256(ascii(sorted(walk.parts)).encode()).hexdigest()[:10]
    return found


def _is_generated(function: FunctionType) -> bool:
    """Returns whether a decorator such as dataclass has written the function, as each Python does in its own way."""
    return function.__code__.co_filename.startswith("<") and function.__name__ in ("__init__", "__new__", "__eq__")


def _codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _codes(constant)


def _bytecode(code: CodeType) -> str:
    constants = [sorted(map(repr, c)) if isinstance(c, frozenset) else c for c in code.co_consts if not isinstance(c, CodeType)]
    return repr((code.co_code, code.co_names, code.co_varnames, code.co_argcount, constants))


def _own_file(module: str, package: str | None, home: type) -> str | None:
    """Returns the file of one of the program's modules. It runs none of them."""
    try:
        name = importlib.util.resolve_name(module, package)
        top, *rest = name.split(".")
        spec = importlib.util.find_spec(top)
    except (ImportError, ValueError):
        return None
    for part in rest:
        folders = spec and spec.submodule_search_locations
        spec = PathFinder.find_spec(part, list(folders)) if folders else None
    return spec.origin if spec and spec.has_location and is_own(name, home, spec.origin) else None


def names_in(node: ast.AST) -> set[str]:
    """Returns the names in some code, except in messages, where that of the device is usual."""
    if isinstance(node, ast.Name):
        return {node.id}
    if _is_message(node):
        return {call.func.id for call in ast.walk(node) if isinstance(call, ast.Call) and isinstance(call.func, ast.Name)}
    return {name for child in ast.iter_child_nodes(node) for name in names_in(child)}


def _is_message(node: ast.AST) -> bool:
    if not isinstance(node, ast.Expr) or not isinstance(node.value, ast.Call):
        return False
    function = node.value.func
    return getattr(function, "id", "") == "print" or getattr(function, "attr", "") in LOG_METHODS


def _names_set_by(statement: ast.AST) -> set[str]:
    """Returns the names that a statement assigns or fills, as in `A = 1`, `A["b"] = 1` and `A.update(b=1)`."""
    names = set()
    for node in ast.walk(statement):
        is_filled = isinstance(node, ast.Attribute) and node.attr in FILLING_METHODS
        if is_filled or isinstance(getattr(node, "ctx", None), ast.Store):
            while isinstance(node, (ast.Attribute, ast.Subscript)):
                node = node.value
            if isinstance(node, ast.Name):
                names.add(node.id)
    return names


def _globals_changed_by(function: ast.FunctionDef) -> set[str]:
    nodes = list(ast.walk(function))
    declared = {name for node in nodes if isinstance(node, ast.Global) for name in node.names}
    variables = {node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return declared | (_names_set_by(function) - variables - {node.arg for node in nodes if isinstance(node, ast.arg)})


def _encloses_only_code(function: FunctionType) -> bool:
    """Any other value in a closure may come from anywhere."""
    free = set(function.__code__.co_freevars) - {"__class__"}
    return len(free) <= sum(type(value) is FunctionType for value in enclosed(function))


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


def _shape_if_shallow(node: ast.AST | None) -> str:
    try:
        return _shape(node) if node else ""
    except RecursionError:  # each elif is a level
        return ""


def _shape(node: Any) -> str:
    """Is ast.dump without what has no effect, or differs between the versions of Python."""
    if isinstance(node, list):
        return "[" + ",".join(_shape(part) for part in node if not _is_comment(part)) + "]"
    if not isinstance(node, ast.AST):
        return ascii(node)
    fields = [f"{name}={_shape(value)}" for name, value in ast.iter_fields(node) if name not in IGNORED_FIELDS and value not in (None, [])]
    return f"{type(node).__name__}({','.join(fields)})"


def _is_comment(node: Any) -> bool:
    return isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
