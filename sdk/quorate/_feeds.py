"""Reads what a watch follows: changes, among proofs that no change is missing (docs/reference/watches.md)."""

from __future__ import annotations

import threading
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Callable, TypeVar, Union

from ._encoding import _target
from ._errors import QuorateError, _is_absence
from ._nodes import _Nodes
from ._records import Record
from ._timing import _ANSWER, _now_with_sleep, _pause
from ._typed_records import KeyRecord, LockRecord, _lock_of

# A healthy cluster gives a proof this often.
_PROOF_EVERY = 2.0
_Change = TypeVar("_Change")


@dataclass(frozen=True)
class _Proof:
    """Says that all changes of its feed, up to `age` seconds ago, have come before it."""

    age: float = 0.0


# The changes of one answer come together.
_Feed = Iterator[Union[Iterable[_Change], _Proof]]


class _Reader:
    """Linearizable reads, which are repeated until the cluster answers or the watch has ended."""

    def __init__(self, nodes: _Nodes) -> None:
        self.nodes = nodes
        self.ended = threading.Event()

    def read(self, target: str) -> Record:
        return self.persist(lambda _: self.nodes.ask("GET", target))

    def persist(self, ask: Callable[[int], _Change]) -> _Change:
        """`ask` gets the number of its failures."""
        failures = 0
        while True:
            try:
                return ask(failures)
            except QuorateError as error:
                if not error.is_temporary:
                    raise
            self.rest(_pause(failures))
            failures += 1

    def rest(self, seconds: float) -> None:
        if self.ended.wait(seconds):
            raise QuorateError("aborted", "the watch has ended")


class _LongPolls:
    """The long polls of one feed. An answer proves nothing about the time after its wait, however late it is read.

    It may have waited in a buffer while the process was frozen.
    """

    def __init__(self, reader: _Reader) -> None:
        self._reader = reader
        self._age = 0.0

    def next(self, target: str, long_poll: str | None = None) -> tuple[Record | None, _Proof]:
        """None if there is no such thing. After a failure or a late answer it doesn't wait: the proof is overdue."""

        def ask(failures: int) -> tuple[Record | None, _Proof]:
            is_overdue = failures > 0 or self._age > _PROOF_EVERY
            asked, wait = (target, 0.0) if long_poll is None or is_overdue else (long_poll, _PROOF_EVERY)
            due = _now_with_sleep() + wait
            try:
                found: Record | None = self._reader.nodes.ask("GET", asked, None, wait + _ANSWER)
            except QuorateError as error:
                if not _is_absence(error):
                    raise
                found = None
            self._age = max(0.0, _now_with_sleep() - due)
            return found, _Proof(self._age)

        return self._reader.persist(ask)


def _polled(reader: _Reader, path: str, shown_as: Callable[[Record | None], _Change]) -> _Feed[_Change]:
    """Yields what a path answers, now and after each change."""
    polls = _LongPolls(reader)
    shown: int | None = None
    shown_text = ""
    while True:
        found, proof = polls.next(path, None if shown is None else _target(path, _PROOF_EVERY, index=shown))
        shown = 0 if found is None else found.version
        # The version is not enough: a cluster that was founded again reuses versions.
        if (text := repr(found)) != shown_text:
            yield [shown_as(found)]
        shown_text = text
        yield proof


def _key_feed(reader: _Reader, path: str) -> _Feed[KeyRecord | None]:
    return _polled(reader, path, lambda found: None if found is None else KeyRecord(found))


def _lock_feed(reader: _Reader, path: str) -> _Feed[LockRecord]:
    # A free lock has a record too.
    yield from _polled(reader, path, lambda found: _lock_of(found or {}))
