"""Writes values as the paths, queries and bodies of requests."""

from __future__ import annotations

import dataclasses
import json
import math
import uuid
from collections.abc import Awaitable, Iterator
from datetime import date, datetime
from datetime import time as time_of_day
from decimal import Decimal
from enum import Enum
from functools import partial
from itertools import islice
from pathlib import PurePath
from typing import Any
from urllib.parse import quote, urlencode

from ._errors import QuorateError
from ._records import _fields

_MAX_BODY_BYTES = 1024 * 1024
# The most tasks in one request.
_MAX_LISTED = 1000


def _path(kind: str, name: str, rest: str = "") -> str:
    return f"/v1/{kind}/{quote(name, safe='')}{rest}"


def _target(path: str, /, wait: float = 0, **query: Any) -> str:
    """A path with its query. `wait` is in seconds."""
    query = {name: _parameter(value) for name, value in query.items()}
    query = _fields(**query, wait=f"{math.ceil(1000 * wait)}ms" if wait > 0 else None)
    return f"{path}?{urlencode(query, doseq=True, quote_via=quote)}" if query else path


def _text(value: object, most: int) -> str:
    """Cuts the middle out of a long text, and says so. A node counts units of UTF-16, and refuses lone surrogates."""
    text = str(value)
    units = text.encode("utf-16-le", "replace")
    if len(units) <= 2 * most:
        return units.decode("utf-16-le")
    mark = f" [… cut from {len(text)} characters …] "
    kept = (most - len(mark)) // 2 * 2
    return mark.join(part.decode("utf-16-le", "ignore") for part in (units[:kept], units[-kept:]))


def _parameter(value: object) -> object:
    """A value as a query has it. A dict becomes a list of pairs, each of which repeats the parameter."""
    if isinstance(value, dict):
        return [f"{name}={each}" for name, each in value.items()]
    if isinstance(value, datetime):
        return round(1000 * value.timestamp())
    if isinstance(value, bool):
        return json.dumps(value)
    return ",".join(map(str, value)) if isinstance(value, (list, tuple, set)) else value


def _refuse_infinite(value: object) -> None:
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"the model has the number {value}, which JSON lacks")
    if isinstance(value, (dict, list, tuple, set, frozenset)):
        for each in value.values() if isinstance(value, dict) else value:
            _refuse_infinite(each)


def _plain(value: Any) -> Any:
    """The JSON form of a value that `json` doesn't know. A set has none, because its order differs between runs."""
    if not isinstance(value, type):
        if hasattr(type(value), "model_dump_json"):
            # Pydantic writes null for NaN and infinity.
            if hasattr(value, "model_dump"):
                _refuse_infinite(value.model_dump())
            return json.loads(value.model_dump_json())
        # Pydantic 1
        if hasattr(type(value), "__fields__") and hasattr(type(value), "json"):
            return json.loads(value.json())
        if dataclasses.is_dataclass(value):
            return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, (date, time_of_day)):
        return value.isoformat()
    if isinstance(value, (Decimal, PurePath, uuid.UUID)):
        return str(value)
    if isinstance(value, Awaitable):
        raise TypeError(f"{value!r} lacks an await")
    raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")


_dumps = partial(json.dumps, ensure_ascii=False, allow_nan=False, default=_plain)


def _json_text(value: Any, separators: tuple[str, str] | None = None) -> str:
    """Raises TypeError or ValueError for a value that JSON can't carry, and names its field."""
    try:
        return _dumps(value, separators=separators)
    except (TypeError, ValueError) as error:
        path = ".".join(islice(_path_to_flaw(value), 12))
        if not path:
            raise
        kind = TypeError if isinstance(error, TypeError) else ValueError
        raise kind(f"{error} (in the field {path})") from error


def _path_to_flaw(value: Any) -> Iterator[str]:
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        value = _plain(value)
    fields = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, (list, tuple)) else ()
    for name, each in fields:
        try:
            _dumps(each)
        except (TypeError, ValueError):
            yield str(name)
            yield from _path_to_flaw(each)
            return


def _json_body(body: Any) -> bytes:
    data = _json_text(body).encode()
    # A node reads no more than this, and counts an escape of six bytes as one.
    if len(data) > 6 * (_MAX_BODY_BYTES + 16 * 1024):
        raise QuorateError("too_large", f"the request is {len(data) // 1024} KiB; the limit is 1024 KiB", 413)
    return data


def _node_number(text: str) -> float:
    """A number with a fraction or an exponent, as a node writes it: 2.0 is 2."""
    return int(Decimal(text)) if float(text).is_integer() and abs(float(text)) < 1e21 else float(text)


def _json_length(text: str) -> int:
    """The length that a node counts for this JSON: in units of UTF-16, without spaces and needless escapes."""
    return len(_dumps(json.loads(text, parse_float=_node_number), separators=(",", ":")).encode("utf-16-le")) // 2
