"""The result of a step, and the form in which an outcome records it.

The recorded text is the JSON `[VALUE]` or `{"raised":[MODULE, CLASS, ARGUMENTS, ATTRIBUTES]}`, in the form of `_typed`. In place
of more than MAX_RESULT_BYTES, it is `{"crc32":N}` of that JSON. It is empty if the result has no typed form.
"""
from __future__ import annotations

import contextlib
import copy
import json
import sys
import zlib
from collections.abc import ItemsView, Iterator, KeysView, ValuesView
from typing import Any, NamedTuple

from . import _json
from ._codec import Codec
from ._commands import refuse_direct_calls, replicated

MAX_RESULT_BYTES = 1024


class Result(NamedTuple):
    value: Any
    error: BaseException | None = None

    def copy(self) -> Result:
        return Result(detached(self.value), self.error)

    def unwrap(self) -> Any:
        """Returns the value, or raises the error."""
        if self.error is not None:
            raise self.error
        return self.value


def detached(value: Any) -> Any:
    """Returns a value that shares nothing with the state, which changes while the caller uses it."""
    copies: dict[int, Any] = {}
    value = copy.deepcopy(list(value) if isinstance(value, (Iterator, KeysView, ValuesView, ItemsView)) else value, copies)
    # A method may return self. The second command of `bank.add(1).add(2)` would then change only the copy.
    for original in replicated.intersection(copies):
        refuse_direct_calls(copies[original])
    return value


def detach_error(error: BaseException) -> BaseException:
    """Copies the values in an exception as far as possible, because they may be parts of the state that is about to be undone."""
    with contextlib.suppress(Exception):
        error.args, error.__dict__ = copy.deepcopy((error.args, vars(error)))
    return error


def record(codec: Codec, result: Result) -> str:
    """Returns the text that an outcome records for a result."""
    try:
        node = codec.typed(result.value if result.error is None else _parts_of(result.error))
        text = _json.dump([node] if result.error is None else {"raised": node}).decode()
    except (TypeError, RecursionError):
        return ""
    return text if len(text) <= MAX_RESULT_BYTES else f'{{"crc32":{zlib.crc32(text.encode())}}}'


def recall(codec: Codec, text: str) -> Result | None:
    """Undoes `record`. Returns None for a checksum, or if this program lacks a class. Nothing is imported."""
    try:
        node = json.loads(text)
        if isinstance(node, list):
            return Result(codec.untyped(node[0]))
        return Result(None, _error_of(*codec.untyped(node["raised"])))
    except (TypeError, ValueError, LookupError, RecursionError):
        return None


def _parts_of(error: BaseException) -> list[Any]:
    kind = type(error)
    arguments = _builtin_base(kind).__reduce__(error)[1]  # Unlike `args`, this has the file name of an OSError.
    return [kind.__module__, kind.__qualname__, list(arguments), vars(error)]


def _error_of(module: str, name: str, arguments: list[Any], attributes: dict[str, Any]) -> BaseException:
    """Builds a recorded exception. The __init__ of the program's class does not run, because it may have any parameters."""
    kind: Any = sys.modules[module]
    for part in name.split("."):
        kind = vars(kind)[part]
    if not issubclass(kind, BaseException):
        raise TypeError(f"{name} is no exception")
    base = _builtin_base(kind)
    error: BaseException = base.__new__(kind, *arguments)
    base.__init__(error, *arguments)
    vars(error).update(attributes)
    return error


def _builtin_base(kind: type) -> Any:
    return next(base for base in kind.__mro__ if base.__module__ == "builtins")
