"""Watches a prefix at a node before release 1.4.0."""

from __future__ import annotations

import contextlib
import itertools
import json
from collections.abc import Iterator, Mapping
from typing import Any

from ._encoding import _path, _target
from ._errors import QuorateError
from ._feeds import _PROOF_EVERY, _LongPolls, _Proof, _Reader
from ._records import Record
from ._timing import _now_with_sleep, _pause

# A stream that has missed two proofs is left.
_PROOF_SILENCE = 5.0


class _OlderNodePages:
    """The events of such a node have no values, so each changed key is read by itself.

    For a whole watch the prefix is listed again, because only that is one state.
    """

    def __init__(
        self, reader: _Reader, prefix: str, cell: int | None, versions: Mapping[str, int], is_whole: bool
    ) -> None:
        self._reader = reader
        self._prefix = prefix
        self._cell = cell
        self._versions = versions
        self._is_whole = is_whole
        self._turns = itertools.count()
        # An index before the last listing.
        self._listed = 0

    def until_reopened(self) -> Iterator[Record | _Proof]:
        """Lists the keys, and follows their events until those end, as when their node restarts for its upgrade."""
        began = _now_with_sleep()
        listing = self._listing()
        proof = _Proof(_now_with_sleep() - began)
        yield listing
        yield proof
        try:
            yield from self._follow()
        except QuorateError as error:
            # A node of release 1.2.0 gives no proofs among its events. There, each listing is the proof.
            if not error.is_temporary and error.code != "invalid_argument":
                raise
            if error.status != 0:
                self._reader.rest(_PROOF_EVERY)
        self._reader.rest(_pause(2))

    def _listing(self) -> Record:
        self._listed = self._reader.read(_target("/v1/status", cell=self._cell)).applied_index
        found: list[Any] = []
        cursor = None
        while True:
            page = self._reader.read(_target("/v1/kv", prefix=self._prefix, limit=1000, cursor=cursor, cell=self._cell))
            found += page["items"]
            if (cursor := page.get("cursor")) is None:
                return Record(reset=True, changes=found, mark=self._listed)
            if self._is_whole:
                detail = "a whole watch of 1000 keys or 4 MiB needs a node of release 1.4.0 or later"
                raise QuorateError("upgrade_unfinished", f"{detail}: upgrade every node", 409)

    def _follow(self) -> Iterator[Record | _Proof]:
        target = _target("/v1/events", kinds="key", proofs=True, cell=self._cell, **{"from": self._listed})
        with contextlib.closing(self._reader.nodes.lines(target, _PROOF_SILENCE, self._endpoint())) as lines:
            proven = _now_with_sleep()
            for event in (json.loads(line[5:]) for line in lines if line.startswith(b"data:")):
                # A proof that is read so late may have waited in a buffer.
                if event["kind"] == "gap" or _now_with_sleep() - proven > _PROOF_SILENCE:
                    return
                if event["kind"] == "current":
                    proven = _now_with_sleep()
                    yield _Proof()
                elif self._is_new(event["key"], event["index"]):
                    yield self._listing() if self._is_whole else self._page_after(event)

    def _page_after(self, event: dict[str, Any]) -> Record:
        found = _LongPolls(self._reader).next(_path("kv", event["key"]))[0] if "version" in event else None
        change = found or {"key": event["key"], "deleted": True, "version": event["index"]}
        return Record(reset=False, changes=[change], mark=event["index"])

    def _endpoint(self) -> str | None:
        """Only the nodes of a cell have its events. Each call takes the next one."""
        if self._cell is None:
            return None
        endpoints: list[str] = self._reader.read("/v1/cells").endpoints[self._cell]
        if not endpoints:
            raise QuorateError("unavailable", f"no node of cell {self._cell} is known", 503)
        return endpoints[next(self._turns) % len(endpoints)]

    def _is_new(self, key: str, index: int) -> bool:
        """A read may have been ahead of the event."""
        return key.startswith(self._prefix) and index > max(self._listed, self._versions.get(key, 0))
