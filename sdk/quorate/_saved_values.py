"""The form in which the values and errors of steps are saved."""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Iterator
from typing import Any

from ._encoding import _json_length, _json_text, _node_number
from ._errors import Fatal

_MAX_VALUE_LENGTH = 256 * 1024
_MAX_DETAILS_LENGTH = 64 * 1024


def _details_of(error: Exception) -> dict[str, Any] | None:
    """The name and the attributes of an error. Only a Fatal keeps nested ones: others may hold credentials."""
    details: dict[str, Any] = {} if type(error) is Fatal else {"name": type(error).__name__}
    for name, value in vars(error).items():
        if name.startswith("_") or (isinstance(value, (dict, list, tuple)) and not isinstance(error, Fatal)):
            continue
        with contextlib.suppress(Fatal):
            # A node refuses an integer that doesn't fit into a float, and with it the whole step.
            text = json.dumps({**details, name: _after_json(name, value)})
            if _json_length(text) <= _MAX_DETAILS_LENGTH:
                details = json.loads(text, parse_int=lambda digits: int(digits) if abs(int(digits)) < 2**53 else digits)
    return details or None


def _saved_error(message: str, details: object) -> Fatal:
    """The error that the handler gets for a failed step. It is made from what is saved, also in the first run."""
    error = Fatal(message)
    vars(error).update({"name": "Fatal", **(details if isinstance(details, dict) else {})})
    return error


@contextlib.contextmanager
def _fatal_if_invalid(what: str) -> Iterator[None]:
    """An argument that is not valid would be the same in every attempt."""
    try:
        yield
    except (TypeError, ValueError, RecursionError) as error:
        raise Fatal(f"{what} can't be saved: {error}") from error


def _after_json(what: str, value: Any) -> Any:
    """The value as later runs get it: a tuple is a list, 2.0 is 2, and keys that are numbers come first, sorted."""

    def place(field: tuple[str, Any]) -> int:
        """A node orders the fields of an object as JavaScript does."""
        last = 2**32 - 1
        return min(int(field[0]), last) if re.fullmatch("0|[1-9][0-9]{0,9}", field[0]) else last

    with _fatal_if_invalid(what):
        text = _json_text(value, separators=(",", ":"))
        if (length := _json_length(text)) > _MAX_VALUE_LENGTH:
            raise ValueError(f"the value has {length} characters of JSON; the limit is {_MAX_VALUE_LENGTH}")
        return json.loads(text, parse_float=_node_number, object_pairs_hook=lambda each: dict(sorted(each, key=place)))
