"""Reads what a watch follows: changes, among proofs that no change is missing (docs/reference/watches.md)."""

from __future__ import annotations

import contextlib
import itertools
import json
import threading
from collections.abc import Iterator
from typing import Any

from ._encoding import _path, _target
from ._errors import QuorateError, _explaining_old_node, _is_absence
from ._nodes import _Nodes
from ._records import Record
from ._timing import _ANSWER, _pause

# A healthy cluster gives a proof this often. A stream that is silent for the second time is left.
_PROOF_EVERY, _PROOF_SILENCE = 2.0, 5.0


class _Proof:
    """Says that all changes of its feed, up to this moment, have come before it."""


class _Reader:
    """Linearizable reads, which are repeated until the cluster answers or the watch has ended."""

    def __init__(self, nodes: _Nodes) -> None:
        self.nodes = nodes
        self.ended = threading.Event()

    def read(self, target: str, long_poll: str | None = None) -> Record:
        """Tries `long_poll` once. After a failure it doesn't wait, because the proof is overdue."""
        failures = 0
        while True:
            try:
                if long_poll is not None and failures == 0:
                    return self.nodes.ask("GET", long_poll, None, _PROOF_EVERY + _ANSWER)
                return self.nodes.ask("GET", target)
            except QuorateError as error:
                if not error.is_temporary:
                    raise
            self.rest(_pause(failures))
            failures += 1

    def find(self, target: str, long_poll: str | None = None) -> Record | None:
        try:
            return self.read(target, long_poll)
        except QuorateError as error:
            if _is_absence(error):
                return None
            raise

    def rest(self, seconds: float) -> None:
        if self.ended.wait(seconds):
            raise QuorateError("aborted", "the watch has ended")


def _key_feed(reader: _Reader, path: str) -> Iterator[Record | _Proof | None]:
    """What a path answers, now and after each change of its version. None while it doesn't exist."""
    shown: int | None = None
    while True:
        found = reader.find(path, None if shown is None else _target(path, _PROOF_EVERY, index=shown))
        version = 0 if found is None else found.version
        if version != shown:
            yield found
        shown = version
        yield _Proof()


def _lock_feed(reader: _Reader, path: str) -> Iterator[Record | _Proof]:
    with _explaining_old_node("a lock"):
        # A free lock has a record too.
        yield from (each for each in _key_feed(reader, path) if each is not None)


def _prefix_feeds(reader: _Reader, prefix: str) -> list[Iterator[Record | _Proof]]:
    """One feed for each cell."""
    if reader.read("/v1/status").get("cell") is None:
        return [iter(_PrefixFeed(reader, prefix, None))]
    return [iter(_PrefixFeed(reader, prefix, cell)) for cell in range(reader.read("/v1/cells").of)]


class _PrefixFeed:
    """The keys of a prefix in one cell. It lists them, and follows their events. If those end, it begins again."""

    def __init__(self, reader: _Reader, prefix: str, cell: int | None) -> None:
        self._reader, self._prefix, self._cell = reader, prefix, cell
        # Of the reported keys that still exist.
        self._versions: dict[str, int] = {}

    def __iter__(self) -> Iterator[Record | _Proof]:
        for turn in itertools.count():
            index = self._reader.read(_target("/v1/status", cell=self._cell)).applied_index
            found = self._list()
            for key in {**found, **self._versions}:
                yield from self._if_changed(key, found.get(key))
            yield _Proof()
            try:
                yield from self._follow(index, turn)
            except QuorateError as error:
                # A node of release 1.2.0 gives no proofs among its events. There, each list is the proof.
                if not error.is_temporary and error.code != "invalid_argument":
                    raise
                if error.status != 0:
                    self._reader.rest(_PROOF_EVERY)
            self._reader.rest(_pause(2))

    def _list(self) -> dict[str, Any]:
        found: dict[str, Any] = {}
        cursor = None
        while True:
            page = self._reader.read(_target("/v1/kv", prefix=self._prefix, limit=1000, cursor=cursor, cell=self._cell))
            found.update((each["key"], each) for each in page["items"])
            if (cursor := page.get("cursor")) is None:
                return found

    def _follow(self, index: int, turn: int) -> Iterator[Record | _Proof]:
        target = _target("/v1/events", kinds="key", proofs=True, cell=self._cell, **{"from": index})
        with contextlib.closing(self._reader.nodes.lines(target, _PROOF_SILENCE, self._endpoint(turn))) as lines:
            for event in (json.loads(line[5:]) for line in lines if line.startswith(b"data:")):
                if event["kind"] == "current":
                    yield _Proof()
                elif event["kind"] == "gap":
                    return
                elif self._is_news(key := event["key"], event["index"]):
                    found = self._reader.find(_path("kv", key)) if "version" in event else None
                    yield from self._if_changed(key, found)

    def _endpoint(self, turn: int) -> str | None:
        """Only the nodes of a cell have its events. Each turn takes the next one."""
        if self._cell is None:
            return None
        endpoints: list[str] = self._reader.read("/v1/cells").endpoints[self._cell]
        if not endpoints:
            raise QuorateError("unavailable", f"no node of cell {self._cell} is known", 503)
        return endpoints[turn % len(endpoints)]

    def _is_news(self, key: str, index: int) -> bool:
        """A read may have been ahead of the event."""
        return key.startswith(self._prefix) and index > self._versions.get(key, 0)

    def _if_changed(self, key: str, found: dict[str, Any] | None) -> Iterator[Record]:
        if found is None:
            if self._versions.pop(key, None) is not None:
                yield Record(key=key, deleted=True)
        elif found["version"] != self._versions.get(key):
            self._versions[key] = found["version"]
            yield Record(found, deleted=False)
