"""The stored forms of states and commands.

A state that JSON keeps unchanged is a JSON object with the attributes, byte for byte as every release writes it. Any other state
is an array of TYPED and the form of `_typed`. A call with such arguments has NEEDS_TYPES after the method's name.
"""
from __future__ import annotations

import json
from typing import Any, NamedTuple

from . import _json
from ._classes import Classes

TYPED = "edgeraft-typed-1"
NEEDS_TYPES = " (with arguments that need a newer edgeraft module)"


class Call(NamedTuple):
    """A command that calls a method."""

    name: str
    fields: dict[str, Any]


class Codec:
    """Encodes and decodes the values of one program."""

    def __init__(self, classes: Classes) -> None:
        self._classes = classes

    def encode_state(self, state: dict[str, Any]) -> bytes:
        """Returns the stored form of a state. Raises TypeError if the state would not come back as it is."""
        try:
            _json.check(state, shared=False)
        except TypeError:
            return _json.dump([TYPED, self.typed(state)])
        return _json.dump(state)

    def decode_state(self, data: bytes) -> dict[str, Any]:
        """Returns the attributes in a stored state. Raises ValueError. For valid JSON, its reason begins with "it"."""
        state = json.loads(data)
        if isinstance(state, list) and len(state) == 2 and state[0] == TYPED:
            state = self.untyped(state[1])
        if not isinstance(state, dict):
            raise ValueError("it is not of a Python object")  # noqa: TRY004 - the data is wrong, not an argument
        return state

    def encode_call(self, name: str, args: tuple[Any, ...], kwargs: dict[str, Any]) -> bytes:
        """Returns the entry for a call. Raises TypeError if an argument would not arrive as it is."""
        call: dict[str, Any] = {"call": name, "args": list(args), **({"kwargs": kwargs} if kwargs else {})}
        try:
            _json.check(call, shared=True)
        except TypeError:
            call = {"call": name + NEEDS_TYPES, "typed": self.typed([list(args), kwargs])}
        return _json.dump(call)

    def arguments(self, call: Call) -> tuple[list[Any], dict[str, Any]]:
        """Returns the arguments of a call. Raises ValueError.

        The state may keep plain arguments, which are not copied. So each run of a command needs a newly parsed call.
        """
        if "typed" not in call.fields:
            return list(call.fields.get("args", [])), dict(call.fields.get("kwargs", {}))
        try:
            args, kwargs = self.untyped(call.fields["typed"])
            return list(args), dict(kwargs)
        except TypeError as error:
            raise ValueError(f"it has no list of arguments: {error}") from error

    def typed(self, value: Any, *, skip_defaults: bool = False) -> Any:
        """Returns the typed form of a value. Raises TypeError."""
        # The import waits until here, because a small device is slow to import the modules of those types.
        from ._typed import Writer

        try:
            return Writer(self._classes, skip_defaults=skip_defaults).write(value)
        except (TypeError, MemoryError):
            raise
        except Exception as error:  # A program's to_edgeraft may raise anything.
            raise TypeError(f"a conversion raised {error!r}") from error

    def untyped(self, node: Any) -> Any:
        """Undoes `typed`. Raises ValueError."""
        from ._typed import Reader

        try:
            return Reader(self._classes).read(node)
        except (ValueError, MemoryError):
            raise
        except Exception as error:  # A program's classes may raise anything, and so may data that no module has written.
            raise ValueError(f"it does not fit the classes of this program: {error!r}") from error


def parse_call(data: bytes) -> Call | None:
    """Returns the call in a command, or None for bytes that every program skips."""
    try:
        fields = json.loads(data)
        name = str(fields["call"])
        list(fields.get("args", []))
        dict(fields.get("kwargs", {}))
    except (TypeError, ValueError, KeyError, RecursionError):
        return None
    return Call(name.removesuffix(NEEDS_TYPES), fields)
