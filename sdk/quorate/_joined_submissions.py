"""Sends the tasks that several threads submit at the same time in one request."""

from __future__ import annotations

import math
import os
import threading
import time
import uuid
from functools import partial
from typing import Any, Callable

from ._bulk import _BulkSubmission
from ._encoding import _json_body
from ._errors import QuorateError
from ._nodes import _Nodes
from ._records import Record
from ._timing import _SLICE, _now

# How long after its start a request keeps the next one waiting.
_JOIN = 0.05
# Time for the threads of a list that has ended to come back with their next tasks.
_RETURN = 0.001


class _Group:
    """The tasks of one request. The thread of the first one sends it."""

    def __init__(self) -> None:
        self.sender = threading.get_ident()
        self.texts: list[bytes] = []
        self.sent = self.ended = -math.inf
        # The answers, the error for all, or None if none of the tasks was created.
        self.outcome: list[Record] | QuorateError | None = None
        self.has_ended = threading.Event()


class _JoinedSubmissions:
    """A task leaves at once, or with all others that come while a request is under way.

    A task that a list has refused is submitted alone, so it gets its own error and harms no other.
    """

    def __init__(self, nodes: _Nodes, repeat: Callable[..., Any]) -> None:
        self._nodes = nodes
        self._repeat = repeat
        self._reset()

    def _reset(self) -> None:
        self._pid = os.getpid()
        # A signal's handler may submit too.
        self._lock = threading.RLock()
        self._gathering: _Group | None = None
        self._latest: _Group | None = None

    def submit(self, task: dict[str, Any]) -> Record:
        text = _json_body(task)
        # The other threads don't exist after a fork.
        if self._pid != os.getpid():
            self._reset()
        with self._lock:
            group = self._gathering
            if group is None or group.sender == threading.get_ident():
                group = self._gathering = _Group()
            at = len(group.texts)
            group.texts.append(text)
        if at == 0 and (answer := self._send(group)):
            return answer
        while not group.has_ended.wait(_SLICE):
            pass
        if isinstance(error := group.outcome, QuorateError):
            raise QuorateError(error.code, error.detail, error.status)
        item = group.outcome[at] if isinstance(group.outcome, list) else Record()
        # Only the answer to a single task has all of a task that was submitted before.
        if "state" not in item or ("created" in item and "id" in task):
            return self._send_alone(text)
        return Record(id=item["id"], state=item["state"], index=item["index"])

    def _send(self, group: _Group) -> Record | None:
        """Returns the answer if the group has only one task."""
        try:
            try:
                if before := self._latest:
                    before.has_ended.wait(before.sent + _JOIN - _now())
                    if len(before.texts) > 1:
                        time.sleep(max(0, before.ended + _RETURN - _now()))
            finally:
                with self._lock:
                    group.sent = _now()
                    self._latest = group
                    if self._gathering is group:
                        self._gathering = None
            if len(group.texts) == 1:
                return self._send_alone(group.texts[0])
            group.outcome = QuorateError("outcome_unknown", "the thread that sent the request was interrupted")
            try:
                group.outcome = _BulkSubmission(self._nodes, self._repeat, group.texts, uuid.uuid4().hex, False).run()
            except QuorateError as error:
                group.outcome = error if error.is_temporary else None
            return None
        finally:
            group.ended = _now()
            group.has_ended.set()

    def _send_alone(self, text: bytes) -> Record:
        answer: Record = self._repeat(partial(self._nodes.ask, "POST", "/v1/tasks", text), uuid.uuid4().hex, True)
        return answer
