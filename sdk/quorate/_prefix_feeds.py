"""Follows the keys of a prefix from mark to mark (docs/reference/watches.md)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from ._encoding import _target
from ._errors import QuorateError
from ._feeds import _PROOF_EVERY, _Feed, _LongPolls, _Proof, _Reader
from ._records import Record
from ._typed_records import KeyRecord, KeyUpdate


class _PrefixView:
    """The keys of a prefix in one cell, as a watcher has been told them. It never stands between two marks."""

    def __init__(self) -> None:
        # Of the keys that existed at the last mark.
        self._versions: dict[str, int] = {}
        # Of their values. A cluster that was founded again may have another value under a version.
        self._hashes: dict[str, int] = {}
        # The newest change of each key since the last mark.
        self._pending: dict[str, dict[str, Any]] = {}
        # A listing has all keys, so the others were deleted.
        self._is_listing = False

    def take(self, page: Record) -> list[KeyUpdate] | None:
        """If the page has a mark, returns what has changed since the last one, in the order of the versions."""
        if page.reset:
            self._pending.clear()
            self._is_listing = True
        self._pending.update((change["key"], change) for change in page.changes)
        if "mark" not in page:
            return None
        changes = sorted(self._pending.values(), key=lambda change: change["version"])
        if self._is_listing:
            # Their versions are not known. They come last, so that no key goes before the pointer to it has moved.
            changes += [{"key": key, "deleted": True} for key in self._versions if key not in self._pending]
        self._pending.clear()
        self._is_listing = False
        return [update for change in changes for update in self._apply(change)]

    def _apply(self, change: dict[str, Any]) -> Iterator[KeyUpdate]:
        key = change["key"]
        if change.get("deleted"):
            self._hashes.pop(key, None)
            if self._versions.pop(key, None) is not None:
                yield KeyUpdate(key=key, deleted=True)
        elif change["version"] != self._versions.get(key) or hash(change["value"]) != self._hashes[key]:
            self._versions[key] = change["version"]
            self._hashes[key] = hash(change["value"])
            yield KeyUpdate(change, deleted=False)


def _prefix_feeds(reader: _Reader, prefix: str) -> list[_Feed[KeyUpdate]]:
    """One feed for each cell. It has the first mark, and then those with changes."""
    if reader.read("/v1/status").get("cell") is None:
        return [_marks(reader, prefix, None)]
    return [_marks(reader, prefix, cell) for cell in range(reader.read("/v1/cells").of)]


def _marks(reader: _Reader, prefix: str, cell: int | None) -> _Feed[KeyUpdate]:
    view = _PrefixView()
    polls = _LongPolls(reader)
    query: dict[str, Any] = {"prefix": prefix, "cell": cell}
    is_first = True
    while True:
        page, proof = polls.next(_target("/v1/watch", **query), _target("/v1/watch", _PROOF_EVERY, **query))
        if page is None:
            raise QuorateError("not_found", "the endpoint doesn't serve /v1/watch", 404)
        query["cursor"] = page.cursor
        if (updates := view.take(page)) is None:
            continue
        if updates or is_first:
            is_first = False
            yield updates
        # Only a mark is a proof: before it, the watcher lacks changes.
        yield proof


def _whole_feeds(reader: _Reader, prefix: str) -> list[_Feed[dict[str, KeyRecord]]]:
    """The entire prefix once each cell has had a mark, and again after each change."""
    feeds = _prefix_feeds(reader, prefix)
    by_cell: dict[int, dict[str, KeyUpdate]] = {}

    def whole_after(cell: int, updates: Iterator[KeyUpdate]) -> Iterator[dict[str, KeyRecord]]:
        """A generator, so that it runs when the watch takes it. The threads of the cells would overtake each other."""
        keys = by_cell.setdefault(cell, {})
        for update in updates:
            if update.pop("deleted"):
                del keys[update["key"]]
            else:
                keys[update["key"]] = update
        if len(by_cell) == len(feeds):
            joined = {key: record for each in by_cell.values() for key, record in each.items()}
            yield {key: KeyRecord(joined[key]) for key in sorted(joined)}

    def wholes(cell: int) -> _Feed[dict[str, KeyRecord]]:
        for item in feeds[cell]:
            yield item if isinstance(item, _Proof) else whole_after(cell, iter(item))

    return [wholes(cell) for cell in range(len(feeds))]
