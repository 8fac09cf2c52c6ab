"""What the source of a method shows about it.

A read that may write is checked at each call, however large the state is. A command that may depend on anything which its
fingerprint does not cover has its outcome sealed before its caller goes on. In doubt, a method counts as one of those.
"""
from __future__ import annotations

import ast
import builtins
import logging
from collections.abc import Iterator
from enum import Enum
from numbers import Number
from types import ModuleType
from typing import Any, NamedTuple

from ._classes import is_own
from ._commands import Command
from ._fingerprint import CONSTRUCTORS, FILLING_METHODS, Source, Used, Walk, names_in

CHANGING_METHODS = FILLING_METHODS | {"pop", "popitem", "remove", "discard", "clear", "sort", "reverse", "appendleft", "popleft", "move_to_end"}
CHANGING_FUNCTIONS = {"heappush", "heappop", "heapify", "insort", "shuffle", "setattr"}  # of their first argument
PASSING_ON = CHANGING_METHODS | {"get"}  # the calls whose result may be a part of what they are called on
SELF = "."  # in place of an attribute: the object itself

PURE_MODULES = {"builtins", "edgeraft", "math", "json", "re", "collections", "itertools", "functools", "operator", "heapq", "bisect", "copy",
                "dataclasses", "enum", "typing", "decimal", "fractions", "statistics", "datetime", "string", "logging", "hashlib", "base64"}
OUTSIDE_BUILTINS = {"open", "input", "id", "hash", "eval", "exec", "globals", "__import__"}
OUTSIDE_METHODS = {"read_text", "read_bytes", "open", "exists", "stat", "iterdir", "glob", "fromtimestamp", "astimezone", "timestamp"}
PLAIN_DATA = (Number, str, bytes, dict, list, tuple, set, frozenset, range, Enum, type(None))

KEEPING_ORDER = {"list", "tuple", "iter", "enumerate", "zip", "map", "filter", "join", "extend", "deque", "str", "sum", "fromkeys", "dict"}
IGNORING_ORDER = {"sorted", "min", "max", "set", "frozenset", "len", "any", "all"}  # unless a key makes ties
ORDERED = KEEPING_ORDER | {"sorted", "range", "items", "keys", "values", "split"}


class Write(NamedTuple):
    attribute: str  # of self; "" if that is unknown
    function: str
    fills: bool  # it does more than to empty or reset it
    stores_argument: bool


class Hazards(NamedTuple):
    writes: frozenset[str]  # attributes
    fills: frozenset[tuple[str, str]]  # those that it does not just empty or reset, each with the function that does so
    uses: frozenset[str] | None  # the attributes of anything, except where it empties them; None if its code is not all known
    is_setter: bool | None  # it always returns the same, or only stores its arguments; None without source
    looks_outside: bool
    loops_over: frozenset[str]  # attributes; "" stands for a part of one, or for a variable

    def is_fragile(self, state: dict[str, Any], *encoded: bytes) -> bool:
        """Returns whether the same code may give another outcome in another process. `encoded` has the state and the call."""
        if self.looks_outside or ("" in self.loops_over and any(b'set",' in data for data in encoded)):
            return True
        return any(isinstance(state.get(name), (set, frozenset)) for name in self.loops_over)


def hazards_of(home: type, member: object, version: int, sources: dict[str, Source]) -> Hazards:
    """Looks at a member of a class, and at the program's code that it uses."""
    walk = Walk(home, version if isinstance(member, Command) else 0, sources)  # a read cannot run a command
    walk.code(member)
    writes = [write for function in walk.functions if function.name not in CONSTRUCTORS for write in _writes(function)]
    loops_over = frozenset(_attribute_of_self(source, function) for function in walk.functions for source in _loops(function))
    nodes = [node for function in walk.functions for node in ast.walk(function)]
    has_set = any(map(_makes_set, nodes)) or any(isinstance(used.value, (set, frozenset)) for used in walk.used)
    is_covered = walk.is_whole and all(_is_covered(used, home) for used in walk.used)
    return Hazards(
        writes=frozenset(write.attribute for write in writes),
        fills=frozenset((write.attribute, write.function) for write in writes if write.fills),
        uses=_uses(nodes) if walk.has_source and not any(_called(node) in ("getattr", "setattr", "vars") for node in nodes) else None,
        is_setter=_is_setter(walk.functions[0], writes) if walk.functions else None,
        looks_outside=not is_covered or (has_set and "" in loops_over) or any(_called(node) in OUTSIDE_METHODS for node in nodes),
        loops_over=loops_over,
    )


def _is_covered(used: Used, home: type) -> bool:
    """Returns whether a name means the same wherever the fingerprint is the same."""
    value = used.value
    if not used.exists:
        return used.name not in OUTSIDE_BUILTINS and hasattr(builtins, used.name)
    if used.is_changed:
        return False
    if isinstance(value, (logging.Logger, Command, property, staticmethod, classmethod)):
        return True
    if isinstance(value, PLAIN_DATA):
        return used.has_source
    if isinstance(value, ModuleType):
        module = value.__name__
    elif callable(value):
        module = getattr(value, "__module__", None) or ""
    else:  # an instance, such as a pattern or the parsed arguments
        return used.has_source and type(value).__module__ in ("re", "datetime")
    return module.lstrip("_").partition(".")[0] in PURE_MODULES or is_own(module, home)


def _called(node: ast.AST) -> str:
    """Returns the name of the function or method that a node calls, or ""."""
    return getattr(node.func, "id", getattr(node.func, "attr", "")) if isinstance(node, ast.Call) else ""


def _makes_set(node: ast.AST) -> bool:
    if isinstance(node, ast.BinOp):
        return bool({_called(node.left), _called(node.right)} & {"keys", "items"})
    return isinstance(node, (ast.Set, ast.SetComp)) or _called(node) in ("set", "frozenset")


def _loops(node: ast.AST) -> Iterator[ast.AST]:
    """Yields what some code takes in its own order, unless that is plainly no set."""
    sources: list[ast.expr] = []
    if isinstance(node, (ast.For, ast.comprehension)):
        sources = [node.iter]
    elif isinstance(node, (ast.Starred, ast.FormattedValue)):
        sources = [node.value]
    elif isinstance(node, ast.Call) and (_called(node) in KEEPING_ORDER or any(keyword.arg == "key" for keyword in node.keywords)):
        sources = node.args
    elif _called(node) in IGNORING_ORDER or isinstance(node, ast.SetComp):
        return
    for source in sources:
        is_ordered = isinstance(source, (ast.List, ast.Tuple, ast.Constant, ast.ListComp, ast.GeneratorExp))
        if not is_ordered and _called(source) not in ORDERED:
            yield source
    for child in ast.iter_child_nodes(node):
        yield from _loops(child)


def _parameters(function: ast.FunctionDef) -> list[str]:
    return [parameter.arg for parameter in function.args.posonlyargs + function.args.args]


def _attribute_of_self(node: ast.AST, function: ast.FunctionDef) -> str:
    return node.attr if isinstance(node, ast.Attribute) and [getattr(node.value, "id", "")] == _parameters(function)[:1] else ""


def _uses(nodes: list[ast.AST]) -> frozenset[str]:
    emptied: list[ast.AST] = []
    for node in nodes:
        if isinstance(node, ast.Assign) and _is_blank(node.value):
            emptied += node.targets
        if isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Del):
            emptied.append(node.value)
        if isinstance(node, ast.Attribute) and node.attr in ("clear", "pop", "discard"):
            emptied.append(node.value)
    skipped = set(map(id, emptied))
    return frozenset(node.attr for node in nodes if isinstance(node, ast.Attribute) and id(node) not in skipped)


def _is_setter(function: ast.FunctionDef, writes: list[Write]) -> bool:
    results = [node.value for node in ast.walk(function) if isinstance(node, (ast.Return, ast.Yield, ast.YieldFrom)) and node.value]
    answers = not all(isinstance(result, ast.Constant) for result in results) or len(set(map(ast.dump, results))) > 1
    stores = [write.stores_argument for write in writes if write.fills]
    return not answers or (bool(stores) and all(stores))


def _writes(function: ast.FunctionDef) -> Iterator[Write]:
    parameters = _parameters(function)
    parts = _parts_of_self(function)
    values = {id(target): node.value for node in ast.walk(function) if isinstance(node, ast.Assign) for target in node.targets}
    for node in ast.walk(function):
        value = values.get(id(node))
        if isinstance(node, (ast.Attribute, ast.Subscript)) and not isinstance(node.ctx, ast.Load):
            changed: ast.AST = node
            fills = isinstance(node.ctx, ast.Store) and not (isinstance(node, ast.Attribute) and _is_blank(value))
        elif isinstance(node, ast.Call) and _called(node) in CHANGING_FUNCTIONS and node.args:
            changed = node.args[0]
            fills = True
        elif isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) and node.func.attr in CHANGING_METHODS:
            changed = node.func.value
            fills = node.func.attr in FILLING_METHODS
        else:
            continue
        attribute = _attribute_behind(changed, parts)
        if attribute is not None:
            yield Write(attribute, function.name, fills, isinstance(value, ast.Name) and value.id in parameters)


def _is_blank(value: ast.AST | None) -> bool:
    """Returns whether a value is None, 0 or an empty container."""
    if isinstance(value, ast.Call):
        return isinstance(value.func, ast.Name) and not value.args
    if isinstance(value, ast.Constant):
        return repr(value.value) in ("None", "0")
    return (isinstance(value, ast.Dict) and not value.keys) or (isinstance(value, ast.List) and not value.elts)


def _parts_of_self(function: ast.FunctionDef) -> dict[str, str]:
    """Returns the variables that may refer to a part of the state, each with its attribute."""
    parts = dict.fromkeys(_parameters(function)[:1], SELF)
    for node in ast.walk(function):
        if isinstance(node, ast.Assign) and (attribute := _attribute_behind(node.value, parts)) is not None:
            parts.update((target.id, attribute) for target in node.targets if isinstance(target, ast.Name))
        elif isinstance(node, (ast.For, ast.comprehension)) and names_in(node.iter) & parts.keys():
            parts.update(dict.fromkeys(names_in(node.target), ""))
    return parts


def _attribute_behind(node: ast.AST, parts: dict[str, str]) -> str | None:
    """Returns "items" for `self.items[key].get(name)`, and None for what is no part of the state."""
    attribute = ""
    while not isinstance(node, ast.Name):
        if isinstance(node, ast.Call) and _called(node) in PASSING_ON:
            node = node.func
        elif isinstance(node, ast.Attribute):
            attribute = node.attr
            node = node.value
        elif isinstance(node, ast.Subscript) and not (isinstance(node.slice, ast.Slice) and isinstance(node.ctx, ast.Load)):
            node = node.value
        else:
            return None
    if node.id not in parts:
        return None
    return attribute if parts[node.id] == SELF else parts[node.id]
