"""The typed form: everyday Python values as JSON.

An array is a tag and its parts, an object is a dict with text keys, and any other JSON value stands for itself. The tags are
stored, so they never change their meaning. A value of a program's class is stored with the name of the class; see `_classes`.

A mutable value that occurs twice is written once. Its later places have `["same", N]`, where N counts, from 0 and in the order of
their ends, the values that are written as an array or object. A `same`, the fields of an instance and a time zone do not count.
So the value is still one value after a load.
"""
from __future__ import annotations

import dataclasses
import json
import math
from base64 import b64decode, b64encode
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterable
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from enum import Flag
from fractions import Fraction
from functools import reduce
from operator import or_
from pathlib import PosixPath
from typing import Any, Callable
from uuid import UUID

from ._classes import Classes, form_of, name_of
from ._json import MAX_DEPTH

AS_TEXT: dict[type, tuple[str, Callable[[Any], str], Callable[[str], Any]]] = {
    float: ("float", repr, float),  # Only NaN and the infinities need this form.
    bytes: ("bytes", lambda value: b64encode(value).decode(), b64decode),
    bytearray: ("bytearray", lambda value: b64encode(value).decode(), lambda text: bytearray(b64decode(text))),
    Decimal: ("decimal", str, Decimal),
    Fraction: ("fraction", str, Fraction),
    UUID: ("uuid", str, UUID),
    PosixPath: ("path", str, PosixPath),
    date: ("date", date.isoformat, date.fromisoformat),
}
FROM_TEXT = {tag: parse for tag, _, parse in AS_TEXT.values()}
SEQUENCES: dict[type, str] = {list: "list", tuple: "tuple", set: "set", frozenset: "frozenset"}
MAPPINGS: dict[type, str] = {dict: "dict", OrderedDict: "ordereddict", Counter: "counter"}
CONTAINERS = {tag: kind for kind, tag in {**SEQUENCES, **MAPPINGS}.items()}
MUTABLE = {list, set, dict, OrderedDict, Counter, defaultdict, deque, bytearray}


class Writer:
    """Turns one value into JSON's types. Raises TypeError if the value would not come back as it is."""

    def __init__(self, classes: Classes, *, skip_defaults: bool = False) -> None:
        self._classes = classes
        self._skip_defaults = skip_defaults  # This flag leaves out what a mere lookup in a defaultdict adds.
        self._count = 0  # This many values have been written as an array or object.
        # Each mutable value that was written has its number here, by ID. The reference keeps other values from getting that ID.
        self._mutable: dict[int, tuple[int, object]] = {}
        self._depth = 0

    def write(self, value: Any) -> Any:
        kind = type(value)
        if kind in (str, int, bool) or value is None or (kind is float and math.isfinite(value)):
            return value
        if id(value) in self._mutable:
            return ["same", self._mutable[id(value)][0]]
        self._depth += 1
        if self._depth > MAX_DEPTH:
            raise TypeError(f"the value contains itself, or is nested more than {MAX_DEPTH} times")
        node = self._node(kind, value)
        self._depth -= 1
        if _is_mutable(kind):
            self._mutable[id(value)] = (self._count, value)
        self._count += 1
        return node

    def _node(self, kind: type, value: Any) -> Any:
        if kind is dict and all(type(key) is str for key in value):
            return self._fields(value)
        if kind in (set, frozenset):  # The order of a set differs between processes, but equal states need equal bytes.
            return [SEQUENCES[kind], *map(self.write, sorted(value, key=self._alone))]
        if kind in SEQUENCES:
            return [SEQUENCES[kind], *map(self.write, value)]
        if kind in MAPPINGS:
            return [MAPPINGS[kind], *self._pairs(value.items())]
        if kind in AS_TEXT:
            tag, to_text, _ = AS_TEXT[kind]
            return [tag, to_text(value)]
        if kind is deque:
            return ["deque", value.maxlen, *map(self.write, value)]
        if kind is defaultdict:
            return self._defaultdict(value)
        if kind in (datetime, time):
            return [kind.__name__, value.replace(tzinfo=None).isoformat(), value.fold, _write_zone(value.tzinfo)]
        if kind is timedelta:
            return ["timedelta", value.days, value.seconds, value.microseconds]
        return self._instance(kind, value)

    def _fields(self, fields: dict[str, Any]) -> dict[str, Any]:
        return {name: self.write(value) for name, value in fields.items()}

    def _pairs(self, pairs: Iterable[tuple[Any, Any]]) -> list[Any]:
        return [self.write(part) for pair in pairs for part in pair]

    def _alone(self, value: Any) -> str:
        """Returns a text by which a value can be sorted and compared. The numbering of shared values stays untouched."""
        if type(value) in (str, int):
            return ascii(value)
        writer = Writer(self._classes, skip_defaults=self._skip_defaults)
        writer._depth = self._depth
        return json.dumps(writer.write(value))

    def _defaultdict(self, value: defaultdict[Any, Any]) -> list[Any]:
        factory = value.default_factory
        name = factory and self._classes.name_factory(factory)
        if factory and not name:
            raise TypeError("a defaultdict has a function as its factory; give it to an attribute in __init__, and let it use no local variable")
        pairs = list(value.items())
        if factory and self._skip_defaults:
            default = self._alone(factory())
            pairs = [pair for pair in pairs if self._alone(pair[1]) != default]
        return ["defaultdict", name, *self._pairs(pairs)]

    def _instance(self, kind: type, value: Any) -> list[Any]:
        form = form_of(kind)
        name = name_of(kind)
        if not form:
            raise TypeError(f"a value of type {name} cannot be stored; make it a dataclass, or give it to_edgeraft and from_edgeraft")
        if self._classes.find(name) is not kind:
            raise TypeError(f"the name {name} would not lead back to its class; pass types=[{name}] to replicate, and give each class a name of its own")
        if form == "converted":
            return [form, name, self.write(value.to_edgeraft())]
        if form == "enum":
            return [form, name, _flag_names(value) if isinstance(value, Flag) else value.name]
        if form == "namedtuple":
            return [form, name, self._fields(value._asdict())]
        fields = {field.name: getattr(value, field.name) for field in dataclasses.fields(value) if hasattr(value, field.name)}
        return [form, name, self._fields({**fields, **getattr(value, "__dict__", {})})]


class Reader:
    """Undoes Writer. Raises ValueError if the program lacks something that the value needs."""

    def __init__(self, classes: Classes) -> None:
        self._classes = classes
        self._values: list[Any] = []  # A value's place in this list is the number that Writer gave it.

    def read(self, node: Any) -> Any:
        if type(node) is dict:
            value = self._fields(node)
        elif type(node) is not list:
            return node
        elif node[0] == "same":
            return self._values[node[1]]
        else:
            value = self._tagged(node[0], node[1:])
        self._values.append(value)
        return value

    def _tagged(self, tag: str, parts: list[Any]) -> Any:
        kind = CONTAINERS.get(tag)
        if kind:
            return kind(self._pairs(parts) if kind in MAPPINGS else map(self.read, parts))
        if tag in FROM_TEXT:
            return FROM_TEXT[tag](parts[0])
        if tag == "deque":
            return deque(map(self.read, parts[1:]), parts[0])
        if tag == "defaultdict":
            factory = parts[0] and self._classes.factory(parts[0])
            if parts[0] and not factory:
                raise ValueError(f"it has a defaultdict with the factory of {parts[0]}, which this program lacks")
            return defaultdict(factory, self._pairs(parts[1:]))
        if tag in ("datetime", "time"):
            naive: Any = datetime.fromisoformat(parts[0]) if tag == "datetime" else time.fromisoformat(parts[0])
            return naive.replace(fold=parts[1], tzinfo=_read_zone(parts[2]))
        if tag == "timedelta":
            return timedelta(*parts)
        if tag in ("converted", "enum", "namedtuple", "dataclass"):
            return self._instance(tag, *parts)
        raise ValueError(f"it has a {tag!r}, which needs a newer edgeraft module")

    def _fields(self, node: dict[str, Any]) -> dict[str, Any]:
        return {name: self.read(value) for name, value in node.items()}

    def _pairs(self, parts: list[Any]) -> dict[Any, Any]:
        values = [self.read(part) for part in parts]
        return dict(zip(values[::2], values[1::2]))

    def _instance(self, form: str, name: str, node: Any) -> Any:
        kind: Any = self._classes.find(name)
        if kind is None or form_of(kind) != form:
            raise ValueError(f"it has a value of the {form} class {name}, which this program lacks")
        if form == "converted":
            return kind.from_edgeraft(self.read(node))
        if form == "namedtuple":
            return kind(**self._fields(node))
        if form == "dataclass":
            return _build(kind, self._fields(node))
        if isinstance(node, list):
            return kind(reduce(or_, (_member(kind, part).value for part in node), 0))
        return _member(kind, node)


def _flag_names(flags: Flag) -> Any:
    """Returns the names of the members that are set, because `auto()` renumbers them after an edit. Other bits stay a number."""
    parts: list[Any] = []
    rest = flags.value
    for name, member in sorted(type(flags).__members__.items(), key=lambda item: bin(item[1].value).count("1")):
        if member.value & rest and not member.value & ~flags.value:
            parts.append(name)
            rest &= ~member.value
    if rest or not parts:
        parts.append(rest)
    return parts if len(parts) > 1 else parts[0]


def _member(kind: Any, node: str | int) -> Any:
    if isinstance(node, str) and node not in kind.__members__:
        raise ValueError(f"it has {name_of(kind)}.{node}, which this program lacks")
    return kind[node] if isinstance(node, str) else kind(node)


def _build(kind: Any, fields: dict[str, Any]) -> Any:
    """Makes a dataclass value without __init__, which has run once already. A field that the class has gained gets its default."""
    for field in dataclasses.fields(kind):
        if field.name in fields:
            continue
        if field.default_factory is not dataclasses.MISSING:
            fields[field.name] = field.default_factory()
        elif field.default is not dataclasses.MISSING:
            fields[field.name] = field.default
        elif field.init:
            raise ValueError(f"its {name_of(kind)} lacks the field {field.name}, so that needs a default")
    value = object.__new__(kind)
    for name, part in fields.items():
        object.__setattr__(value, name, part)
    return value


def _is_mutable(kind: Any) -> bool:
    """Returns whether it matters that two places have the same value, and not only equal ones."""
    if kind in MUTABLE:
        return True
    if kind in AS_TEXT or kind in SEQUENCES:
        return False
    form = form_of(kind)
    if form == "dataclass":
        return not kind.__dataclass_params__.frozen
    return form == "converted"


def _write_zone(zone: Any) -> Any:
    if zone is None:
        return None
    if type(zone) is timezone:
        return [zone.utcoffset(None).total_seconds(), *zone.__getinitargs__()[1:]]  # type: ignore[attr-defined]
    if type(zone).__name__ == "ZoneInfo" and zone.key:
        return zone.key
    raise TypeError(f"a time zone of type {type(zone).__name__} cannot be stored; use datetime.timezone or zoneinfo.ZoneInfo")


def _read_zone(node: Any) -> Any:
    if isinstance(node, str):
        from zoneinfo import ZoneInfo

        return ZoneInfo(node)
    return node and timezone(timedelta(seconds=node[0]), *node[1:])
