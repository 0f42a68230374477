"""Checks a JSON value against a type of Python, and converts it to that type."""

from __future__ import annotations

import dataclasses
import sys
import types
import typing
import uuid
from collections.abc import Mapping, Sequence
from datetime import date
from datetime import time as time_of_day
from decimal import Decimal
from enum import Enum
from pathlib import PurePath
from typing import Any, Literal, Union, get_args, get_origin, get_type_hints

_UNIONS = (Union, getattr(types, "UnionType", Union))
_QUALIFIERS = ("Required", "NotRequired", "ReadOnly", "Annotated", "Final")


class _Mismatch(ValueError):
    """Names the field that doesn't fit."""


def _shaped(kind: Any, value: Any, path: str) -> Any:
    """Returns the value as that type. Raises `_Mismatch`, or TypeError for a type that JSON can't carry."""
    origin, parts = get_origin(kind) or kind, get_args(kind)
    if kind in (Any, object):
        return value
    if hasattr(kind, "__supertype__") or hasattr(kind, "__value__"):
        return _shaped(getattr(kind, "__supertype__", None) or kind.__value__, value, path)
    if origin is typing.Annotated or getattr(origin, "_name", None) in _QUALIFIERS:
        return _shaped(parts[0], value, path)
    if origin in _UNIONS:
        return _as_one_of(parts, value, path)
    if origin is Literal:
        _expect(any(type(each) is type(value) and each == value for each in parts), f"one of {parts}", value, path)
        return value
    if kind in (None, type(None), str, bool, int, float):
        return _as_scalar(kind, value, path)
    if origin in (list, tuple, Sequence):
        return _as_sequence(origin, parts, value, path)
    if origin in (dict, Mapping):
        _expect(isinstance(value, dict), "an object", value, path)
        key_kind, item_kind = parts or (str, Any)
        names = {
            name: _converted(int, name, path) if key_kind is int else _shaped(key_kind, name, path) for name in value
        }
        return {names[name]: _shaped(item_kind, each, f"{path}.{name}") for name, each in value.items()}
    if isinstance(origin, type):
        return _as_class(origin, value, path)
    raise TypeError(f"{path} has the type {kind!r}, which can't be checked; use a TypedDict, a dataclass or a model")


def _expect(is_met: bool, wanted: str, value: Any, path: str) -> None:
    if not is_met:
        found = "null" if value is None else type(value).__name__
        raise _Mismatch(f"{path}: expected {wanted}, found {found}")


def _converted(convert: Any, value: Any, path: str) -> Any:
    try:
        return convert(value)
    except Exception as error:
        raise _Mismatch(f"{path}: {error}") from error


def _as_one_of(kinds: Sequence[Any], value: Any, path: str) -> Any:
    flaws = []
    for kind in kinds:
        try:
            return _shaped(kind, value, path)
        except _Mismatch as flaw:
            flaws.append(str(flaw))
    raise _Mismatch("; or ".join(flaws))


def _as_scalar(kind: Any, value: Any, path: str) -> Any:
    # JSON has one kind of number, so a node returns 2.0 as 2.
    if kind is float and type(value) is int:
        return float(value)
    wanted = type(None) if kind is None else kind
    _expect(type(value) is wanted, "null" if wanted is type(None) else wanted.__name__, value, path)
    return value


def _as_sequence(origin: Any, parts: Sequence[Any], value: Any, path: str) -> Any:
    _expect(isinstance(value, list), "a list", value, path)
    is_fixed = origin is tuple and bool(parts) and parts[-1] is not Ellipsis
    kinds = parts if is_fixed else len(value) * [parts[0] if parts else Any]
    _expect(len(kinds) == len(value), f"a list of {len(kinds)}", value, path)
    items = [_shaped(kind, each, f"{path}.{at}") for at, (kind, each) in enumerate(zip(kinds, value))]
    return tuple(items) if origin is tuple else items


def _as_class(kind: Any, value: Any, path: str) -> Any:
    # Pydantic 2, and then 1.
    for method in ("model_validate", "parse_obj"):
        if hasattr(kind, method):
            return _converted(getattr(kind, method), value, path)
    if hasattr(kind, "__required_keys__"):
        hints = _hints_of(kind)
        # With postponed annotations, the class itself doesn't see its `NotRequired`.
        required = [name for name in kind.__required_keys__ if not _is_optional(hints[name])]
        return {**_fields_in(hints, required, value, path), **{name: value[name] for name in value.keys() - hints}}
    if dataclasses.is_dataclass(kind):
        hints, missing = _hints_of(kind), dataclasses.MISSING
        own = [field for field in dataclasses.fields(kind) if field.init]
        required = [field.name for field in own if field.default is missing and field.default_factory is missing]
        given = _fields_in({field.name: hints[field.name] for field in own}, required, value, path)
        return _converted(lambda fields: typing.cast(Any, kind)(**fields), given, path)
    if issubclass(kind, (date, time_of_day)):
        # Before 3.11, Python doesn't read the Z that JavaScript writes.
        return _converted(lambda text: kind.fromisoformat(text.replace("Z", "+00:00")), value, path)
    if issubclass(kind, (Enum, Decimal, PurePath, uuid.UUID)):
        return _converted(kind, value, path)
    raise TypeError(f"{path} has the type {kind.__name__}, which JSON can't carry")


def _fields_in(kinds: Mapping[str, Any], required: Sequence[str], value: Any, path: str) -> dict[str, Any]:
    _expect(isinstance(value, dict), "an object", value, path)
    if lacking := sorted(name for name in required if name not in value):
        raise _Mismatch(f"{path}.{lacking[0]} is missing; the fields are: {', '.join(value) or 'none'}")
    return {name: _shaped(kind, value[name], f"{path}.{name}") for name, kind in kinds.items() if name in value}


def _hints_of(kind: Any) -> dict[str, Any]:
    return get_type_hints(kind, getattr(sys.modules.get(kind.__module__), "__dict__", None), include_extras=True)


def _is_optional(hint: Any) -> bool:
    return getattr(get_origin(hint), "_name", None) == "NotRequired"
