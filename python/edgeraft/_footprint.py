"""The footprint of a method: the attributes that its source writes and uses.

`_reads` checks a read that may write at each call, however large the state is. The footprints of the commands tell a cache from
data. The analysis goes by names, so it can miss a write. Such a write is found only by a comparison of the state.
"""
from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import NamedTuple

from ._commands import Command
from ._source import CONSTRUCTORS, Source, Walk, names_in

FILLING_METHODS = {"update", "append", "extend", "add", "insert", "setdefault"}
CHANGING_METHODS = FILLING_METHODS | {"pop", "popitem", "remove", "discard", "clear", "sort", "reverse", "appendleft", "popleft", "move_to_end"}
CHANGING_FUNCTIONS = {"heappush", "heappop", "heapify", "insort", "shuffle", "setattr"}  # These functions change their first argument.
PASSING_ON = CHANGING_METHODS | {"get"}  # The result of these methods may be a part of the value that they are called on.
SELF = "."  # This mark stands for the object itself, in place of an attribute.


class Write(NamedTuple):
    attribute: str  # This attribute of self is changed. The name is "" if it is unknown.
    function: str
    fills: bool  # The write does more than empty or reset the attribute.
    stores_argument: bool


class Footprint(NamedTuple):
    writes: frozenset[str]  # The method may change these attributes.
    fills: frozenset[tuple[str, str]]  # Each pair has an attribute that is not just emptied or reset, and the function that fills it.
    # The method names these attributes, of any value, other than to empty them. None means that its code is not all known.
    uses: frozenset[str] | None
    is_setter: bool | None  # The method always returns the same, or only stores its arguments. None means that it has no source.


def footprint_of(object_class: type, member: object, version: int, sources: dict[str, Source]) -> Footprint:
    """Returns the footprint of a member of a class, including the program's code that the member uses."""
    walk = Walk(object_class, version if isinstance(member, Command) else 0, sources)  # A read cannot run a command.
    walk.code(member)
    writes = [write for function in walk.functions if function.name not in CONSTRUCTORS for write in _writes(function)]
    nodes = [node for function in walk.functions for node in ast.walk(function)]
    return Footprint(
        writes=frozenset(write.attribute for write in writes),
        fills=frozenset((write.attribute, write.function) for write in writes if write.fills),
        uses=_uses(nodes) if walk.has_source and not any(_called(node) in ("getattr", "setattr", "vars") for node in nodes) else None,
        is_setter=_is_setter(walk.functions[0], writes) if walk.functions else None,
    )


def _called(node: ast.AST) -> str:
    """Returns the name of the function or method that a node calls, or ""."""
    return getattr(node.func, "id", getattr(node.func, "attr", "")) if isinstance(node, ast.Call) else ""


def _parameters(function: ast.FunctionDef) -> list[str]:
    return [parameter.arg for parameter in function.args.posonlyargs + function.args.args]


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
