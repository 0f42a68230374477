"""Reads results ahead for a program that submits many tasks, and then waits for one after the other."""

from __future__ import annotations

import itertools
import math
import threading
from collections.abc import Iterable

from ._errors import QuorateError
from ._nodes import _NewFeature, _Nodes
from ._records import Record
from ._timing import _now

# The newest submissions that are remembered until something waits for them. Each takes about 250 bytes.
_MAX_UNAWAITED = 50_000
# The fewest and the most tasks of one read.
_MIN_READ, _MAX_READ = 4, 256
# Time for which a task that was read ahead is used.
_READ_IS_FRESH = 1.0


class _ReadAhead:
    """A wait for one of the client's own tasks also reads those that it has submitted next. Any thread may use it.

    It keeps only tasks that have succeeded, because no retry changes that state, and gives out each once.
    """

    def __init__(self, nodes: _Nodes) -> None:
        self._nodes = nodes
        self._route = _NewFeature()
        self._numbers = itertools.count()
        self._number_of: dict[str, int] = {}
        self._id_at: dict[int, str] = {}
        self._reading = threading.Lock()
        self._found: dict[str, Record] = {}
        self._read_at = -math.inf
        self._size = _MIN_READ

    def on_submitted(self, ids: Iterable[str]) -> None:
        for id in ids:
            self.forget(id)
            number = next(self._numbers)
            self._number_of[id] = number
            self._id_at[number] = id
            if oldest := self._id_at.pop(number - _MAX_UNAWAITED, None):
                self._number_of.pop(oldest, None)

    def forget(self, id: str) -> None:
        self._id_at.pop(self._number_of.pop(id, -1), None)
        self._found.pop(id, None)

    def take(self, id: str) -> Record | None:
        """Returns the task if it has succeeded. None says nothing about it."""
        task = self._found.pop(id, None) if _now() < self._read_at + _READ_IS_FRESH else None
        number = self._number_of.get(id)
        if task is None and number is not None and self._route.is_offered and self._reading.acquire(blocking=False):
            try:
                self._read_from(number)
            finally:
                self._reading.release()
            task = self._found.pop(id, None) if _now() < self._read_at + _READ_IS_FRESH else None
        self.forget(id)
        return task

    def _read_from(self, first: int) -> None:
        ids = list(filter(None, map(self._id_at.get, range(first, first + self._size))))
        if len(ids) < _MIN_READ:
            return
        sent = _now()
        try:
            items = self._nodes.ask("POST", "/v1/tasks/results", [{"id": id} for id in ids])["items"]
        except QuorateError as error:
            # The read of the task alone meets a lasting error too.
            self._route.is_refused_by(error)
            return
        is_wasted = len(self._found) > self._size // 8
        self._size = max(self._size // 2, 2 * _MIN_READ) if is_wasted else min(2 * self._size, _MAX_READ)
        self._found = {item["id"]: Record(item) for item in items if "state" in item}
        self._read_at = sent
