"""The changes of a transaction."""

from __future__ import annotations

from typing import TypedDict

from ._records import _camel


class _NamedKey(TypedDict):
    key: str


class KeyChange(_NamedKey, total=False):
    """A part of a transaction. It writes `value`, or deletes the key, or only checks `if_version`."""

    value: str
    delete: bool
    if_version: int


def _body_of_change(change: KeyChange) -> dict[str, object]:
    """A `value` of None stays, so that the node refuses it. Without it, the write would silently become a check."""
    return {_camel(name): given for name, given in change.items() if given is not None or name != "if_version"}
