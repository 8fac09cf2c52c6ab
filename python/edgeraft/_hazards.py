"""What the source of a method shows about it. A wrong guess costs time, and never causes an error.

A read that may write is checked at each call, however large the state is. A command whose outcome may depend on
something that no fingerprint covers has that outcome sealed before its caller goes on.
"""
from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from numbers import Number
from typing import Any, NamedTuple

from ._fingerprint import CONSTRUCTORS, FILLING_METHODS, Walk, names_in
from ._meaning import is_cache

CHANGING_METHODS = FILLING_METHODS | {"pop", "popitem", "remove", "discard", "clear", "sort", "reverse", "appendleft", "popleft", "move_to_end"}
OUTSIDE_NAMES = {"open", "input", "id", "hash", "os", "sys", "environ", "getenv", "subprocess", "socket", "requests"}
OUTSIDE_METHODS = {"read_text", "read_bytes", "exists"}
PLAIN_DATA = (Number, str, bytes, dict, list, tuple, set, frozenset, type(None))
KEEPING_ORDER = {"list", "tuple", "iter", "enumerate", "zip", "map", "filter", "join", "extend", "deque", "str"}
IGNORING_ORDER = {"sorted", "set", "frozenset", "len", "any", "all"}


class Hazards(NamedTuple):
    writes: bool  # to the state, other than to a cache
    looks_outside: bool  # at files, the environment, a constant that may come from those, or the order of its own set
    loops_over: frozenset[str]  # the names of attributes; "" stands for a part of one, or for a local variable

    def is_fragile(self, state: dict[str, Any], encoded: bytes) -> bool:
        """Returns whether the same code may give another outcome in another process."""
        if self.looks_outside or ("" in self.loops_over and b'set",' in encoded):
            return True
        return any(isinstance(state.get(name), (set, frozenset)) for name in self.loops_over)


def hazards_of(home: type, name: str, version: int) -> Hazards:
    """Looks at a member of a class, and at the program's code that it uses. Version 0 leaves commands out."""
    walk = Walk(home, version, {})
    walk.code(inspect.getattr_static(home, name, None))
    loops = [source for function in walk.functions for source in _loops(function)]
    is_setting = any(isinstance(value, PLAIN_DATA) and _is_computed(node) for node, value in walk.constants)
    has_set = any(map(_makes_set, walk.functions)) or any(isinstance(value, (set, frozenset)) for _, value in walk.constants)
    may_loop_over_set = has_set and not all(map(_attribute_of_self, loops))
    return Hazards(
        writes=any(_writes(function) for function in walk.functions if function.name not in CONSTRUCTORS),
        looks_outside=is_setting or may_loop_over_set or any(map(_looks_outside, walk.functions)),
        loops_over=frozenset(map(_attribute_of_self, loops)),
    )


def _called(node: ast.AST) -> str:
    """Returns the name of the function or method that a node calls, or ""."""
    return getattr(node.func, "id", getattr(node.func, "attr", "")) if isinstance(node, ast.Call) else ""


def _looks_outside(function: ast.FunctionDef) -> bool:
    variables = {node.arg for node in ast.walk(function) if isinstance(node, ast.arg)}
    variables |= {node.id for node in ast.walk(function) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    return bool((names_in(function) - variables) & OUTSIDE_NAMES) or any(_called(node) in OUTSIDE_METHODS for node in ast.walk(function))


def _is_computed(assignment: ast.AST) -> bool:
    value = getattr(assignment, "value", None) or ast.Pass()
    return any(isinstance(node, (ast.Attribute, ast.Call)) for node in ast.walk(value))


def _makes_set(function: ast.FunctionDef) -> bool:
    return any(isinstance(node, (ast.Set, ast.SetComp)) or _called(node) in ("set", "frozenset") for node in ast.walk(function))


def _loops(node: ast.AST) -> Iterator[ast.AST]:
    """Yields what some code takes in its own order, unless that is plainly no set."""
    if _called(node) in IGNORING_ORDER or isinstance(node, ast.SetComp):
        return
    sources: list[ast.expr] = []
    if isinstance(node, (ast.For, ast.comprehension)):
        sources = [node.iter]
    elif isinstance(node, ast.Starred):
        sources = [node.value]
    elif isinstance(node, ast.Call) and _called(node) in KEEPING_ORDER:
        sources = node.args
    for source in sources:
        is_ordered = isinstance(source, (ast.List, ast.Tuple, ast.Constant, ast.ListComp, ast.GeneratorExp))
        if not is_ordered and _called(source) not in {"sorted", "range", "items", "keys", "values"} | KEEPING_ORDER:
            yield source
    for child in ast.iter_child_nodes(node):
        yield from _loops(child)


def _attribute_of_self(node: ast.AST) -> str:
    return node.attr if isinstance(node, ast.Attribute) and getattr(node.value, "id", "") == "self" else ""


def _writes(function: ast.FunctionDef) -> bool:
    parts = _parts_of_self(function)
    for node in ast.walk(function):
        is_stored = isinstance(node, (ast.Attribute, ast.Subscript)) and not isinstance(node.ctx, ast.Load)
        if is_stored or _called(node) in CHANGING_METHODS:
            root, attribute = _root(node)
            if root in parts and not is_cache(attribute):
                return True
    return False


def _parts_of_self(function: ast.FunctionDef) -> set[str]:
    """Returns the variables that may refer to a part of the state. A helper outside of a class may be given one."""
    parameters = [parameter.arg for parameter in function.args.posonlyargs + function.args.args]
    parts = set(parameters[:1])
    for node in ast.walk(function):
        if isinstance(node, ast.Assign) and _root(node.value)[0] in parts:
            parts.update(target.id for target in node.targets if isinstance(target, ast.Name))
        elif isinstance(node, (ast.For, ast.comprehension)) and names_in(node.iter) & parts:
            parts |= names_in(node.target)
    return parts


def _root(node: ast.AST) -> tuple[str, str]:
    """Returns "self" and "items" for `self.items[key].get(name)`."""
    attribute = ""
    while isinstance(node, (ast.Attribute, ast.Subscript, ast.Call)) and _called(node) != "copy":
        attribute = getattr(node, "attr", attribute)
        node = node.func if isinstance(node, ast.Call) else node.value
    return getattr(node, "id", ""), attribute
