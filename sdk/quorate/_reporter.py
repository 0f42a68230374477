"""Tells the cluster how a worker's attempts have ended."""

from __future__ import annotations

import json
import threading
import time
import uuid
from collections import deque
from typing import Any, Callable, NamedTuple

from ._concurrency import _Threads
from ._context import Context
from ._encoding import _MAX_LISTED, _json_text, _path, _text
from ._errors import QuorateError
from ._nodes import _NewFeature, _Nodes
from ._records import _fields
from ._reports import _log
from ._timing import _ANSWER, _REPORT, _now, _pause

# The text of results that wait for a list. Further ones keep their slots, so that a slow link slows the handlers down.
_MAX_WAITING_TEXT = 256 * 1024
# The fewest threads that send reports singly after their list has failed.
_SINGLE_SENDERS = 16
_UNTOUCHED = {"begun": False}


class _Listed(NamedTuple):
    ctx: Context
    # As an item of a list.
    text: bytes


class _Reporter:
    """Sends results, and returns untouched tasks, in lists. A list has all that has come during the one before.

    A list is only the first try. A report that it doesn't settle goes on alone, so it can harm no other.
    """

    def __init__(self, nodes: _Nodes, concurrency: int, on_reported: Callable[[Context], None]) -> None:
        self._nodes = nodes
        self._senders = max(concurrency, _SINGLE_SENDERS)
        self._on_reported = on_reported
        self._threads = _Threads()
        self._lists = _NewFeature()
        self._changed = threading.Condition(threading.Lock())
        self._waiting: dict[str, list[_Listed]] = {"release": [], "complete": []}
        self._waiting_bytes = 0
        # The reports that go on alone.
        self._unsettled = 0
        # The last attempts whose end no node has confirmed. They have begun, so they are no strays.
        self.unconfirmed: deque[int] = deque(maxlen=concurrency + 2 * _MAX_LISTED)
        self.has_ended = False

    def report(self, ctx: Context, verb: str, body: dict[str, Any]) -> None:
        """Returns at once if the report can wait for a list, and otherwise when it is done."""
        body = {"fence": ctx.fence, **body, **_fields(usage=ctx._news.get("usage"))}
        if verb != "complete" or not self._lists.is_offered or not self._add_result(ctx, body):
            try:
                self._send_alone(ctx, verb, body)
            finally:
                self._on_reported(ctx)

    def give_back(self, untouched: list[Context]) -> None:
        listed = [_listed(ctx, {"fence": ctx.fence, **_UNTOUCHED}) for ctx in untouched]
        with self._changed:
            self._waiting["release"] += listed
            self._changed.notify()

    def keep_sending(self) -> None:
        """Returns after `end`."""
        while True:
            with self._changed:
                self._changed.wait_for(lambda: self.has_ended or any(self._waiting.values()))
                if self.has_ended:
                    return
                waiting = self._waiting
                self._waiting = {verb: [] for verb in waiting}
                self._waiting_bytes = 0
            for verb, reports in waiting.items():
                for start in range(0, len(reports), _MAX_LISTED):
                    self._send_list(verb, reports[start : start + _MAX_LISTED])

    def end(self) -> None:
        with self._changed:
            self.has_ended = True
            self._changed.notify()
        self._threads.close()

    def _add_result(self, ctx: Context, body: dict[str, Any]) -> bool:
        try:
            listed = _listed(ctx, body)
        except Exception:
            return False
        with self._changed:
            if self._unsettled or self._waiting_bytes + len(listed.text) > _MAX_WAITING_TEXT:
                return False
            self._waiting["complete"].append(listed)
            self._waiting_bytes += len(listed.text)
            self._changed.notify()
        return True

    def _send_list(self, verb: str, reports: list[_Listed]) -> None:
        unsettled = reports
        try:
            if self._lists.is_offered:
                data = b"[%b]" % b",".join(report.text for report in reports)
                items = self._nodes.ask("POST", f"/v1/tasks/{verb}", data, _ANSWER)["items"]
                unsettled = [report for report, item in zip(reports, items) if "state" not in item]
                for report, item in zip(reports, items):
                    if "state" in item:
                        self._on_reported(report.ctx)
        except QuorateError as error:
            self._lists.is_refused_by(error)
        with self._changed:
            self._unsettled += len(unsettled)
        for sender in range(min(self._senders, len(unsettled))):
            self._threads.start(self._send_each, verb, unsettled[sender :: self._senders])

    def _send_each(self, verb: str, reports: list[_Listed]) -> None:
        for ctx, text in reports:
            body = json.loads(text)
            del body["id"]
            self._send_alone(ctx, verb, body)
            self._on_reported(ctx)
            with self._changed:
                self._unsettled -= 1

    def _send_alone(self, ctx: Context, verb: str, body: dict[str, Any]) -> None:
        path, key = _path("tasks", ctx._task.id, f"/{verb}"), uuid.uuid4().hex
        failing_since = _now()
        failures = 0
        while not self.has_ended:
            try:
                self._nodes.ask("POST", path, body, _ANSWER, key)
                return
            except QuorateError as error:
                if verb == "complete" and error.status in (400, 413) and not error.is_temporary:
                    return self._refuse(ctx, body, f"the result was rejected: {error.detail}")
                if verb == "wait" and error.code in ("invalid_argument", "step_conflict"):
                    return self._refuse(ctx, body, f"step {body['name']} can't be saved: {error.detail}")
                # After an outage of any length, the cluster may still hold the task for this worker.
                if ctx._hold_ms or error.status != 500:
                    failing_since = _now()
                if not error.is_temporary or _now() >= failing_since + max(_REPORT, ctx._lease):
                    # An untouched task has lost nothing: the cluster has taken it back, or will.
                    if body.get("begun", True):
                        _log.warning("attempt %d of task %s doesn't count: %s", ctx.attempt, ctx._task.id, error)
                        self.unconfirmed.append(ctx.fence)
                    return
            except Exception as error:
                return self._refuse(ctx, body, f"the result is not JSON: {error}")
            failures += 1
            time.sleep(_pause(failures))
            # A node whose disk is full takes no result, but keeps the task for this agent.
            if body.get("begun", True) and ctx._has_outcome and ctx._is_due():
                ctx._renew(self._nodes)

    def _refuse(self, ctx: Context, refused: dict[str, Any], why: str) -> None:
        """Other agents would run the task again, and their results would be refused too."""
        body = _fields(fence=ctx.fence, error=_text(why, 4096), retryable=False, usage=refused.get("usage"))
        self._send_alone(ctx, "fail", body)


def _listed(ctx: Context, body: dict[str, Any]) -> _Listed:
    """Encodes it at once, because a later handler may change the result's objects."""
    return _Listed(ctx, _json_text({"id": ctx._task["id"], **body}).encode())
