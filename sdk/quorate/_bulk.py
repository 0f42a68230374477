"""Submits a list of tasks of any length."""

from __future__ import annotations

import json
import uuid
from collections.abc import Iterator
from typing import Callable

from ._encoding import _MAX_BODY_BYTES, _MAX_LISTED
from ._errors import QuorateError
from ._nodes import _Nodes
from ._records import Record
from ._timing import _ANSWER

# Codes of a task in a bulk submission that say nothing about the task itself, with their statuses.
_TEMPORARY = {
    "overloaded": 429,
    **dict.fromkeys(("no_quorum", "no_leader", "unavailable", "raft_divergence"), 503),
    **dict.fromkeys(("outcome_unknown", "timeout", "aborted", "session_expired", "internal"), 504),
}


class _BulkSubmission:
    """Sends the tasks in parts that each fit into a request, one after the other. The same tasks give the same parts.

    Once a part is answered, an error could pass for the refusal of all. So only `outcome_unknown` is raised from then
    on, and any other error becomes the answer for each task that is left.
    """

    def __init__(
        self, nodes: _Nodes, repeat: Callable[..., None], texts: list[bytes], key: str, waits_for_room: bool
    ) -> None:
        """With `waits_for_room`, tasks that a queue has refused beside accepted ones are sent again."""
        self._nodes = nodes
        self._repeat = repeat
        self._texts = texts
        self._key = key
        self._waits_for_room = waits_for_room
        self._answered: list[Record] = []
        # True if the present part may have created tasks that its answer doesn't show.
        self._is_unsure = False

    def resume(self, error: QuorateError) -> None:
        self._answered = [Record(item) for item in error.data.get("answered", ())]
        self._is_unsure = error.data.get("isUnsure", True)

    def run(self) -> list[Record]:
        for part in _parts_of(self._texts[len(self._answered) :]):
            try:
                items = self._submit(b"[%b]" % b", ".join(part))
            except QuorateError as error:
                if self._is_unsure or not self._answered:
                    raise
                return self._with_rest_refused(error.code, error.detail)
            self._answered += items
            self._is_unsure = False
            # The cluster has had no room for a whole timeout, and later tasks would overtake these.
            if refused := next(filter(_status_of, items), None):
                return self._with_rest_refused(refused.code, refused.detail)
        return self._answered

    def _with_rest_refused(self, code: str, why: str) -> list[Record]:
        first = len(self._answered)
        refusal = {"code": code, "detail": f"the tasks from position {first} on were not submitted: {why}"}
        rest = map(json.loads, self._texts[first:])
        return self._answered + [Record({"id": task["id"]} if "id" in task else {}, **refusal) for task in rest]

    def _submit(self, body: bytes) -> list[Record]:
        first = len(self._answered)
        items: list[Record] = []

        def ask(timeout: float, key: str) -> None:
            try:
                # With too little time, a last try would put a clear answer in doubt.
                answers = self._nodes.ask("POST", "/v1/tasks", body, _ANSWER if items else timeout, key)["items"]
                items[:] = [Record(old if "state" in old else new) for old, new in zip(items or answers, answers)]
                worst = max(items, key=_status_of, default=Record())
                if _status_of(worst) > (0 if self._waits_for_room or self._is_unsure else 429):
                    raise QuorateError(worst.code, worst.detail, _status_of(worst))
            except QuorateError as error:
                self._is_unsure |= error._is_unsure
                # A full queue asks for a pause that is longer than the whole call may take.
                if error.status == 429 and self._waits_for_room:
                    error.data["retryAfter"] = min(error.data.get("retryAfter", 2), 2)
                raise

        try:
            self._repeat(ask, uuid.uuid5(uuid.NAMESPACE_OID, f"{self._key}/{first}").hex if first else self._key, True)
        except QuorateError as error:
            error.data.update(idempotencyKey=self._key, isUnsure=self._is_unsure, answered=self._answered)
            if self._is_unsure and (items or self._answered or error.is_temporary):
                raise QuorateError("outcome_unknown", error.detail, error.status, error.data) from error
            if not items:
                raise
        return items


def _parts_of(texts: list[bytes]) -> Iterator[list[bytes]]:
    part: list[bytes] = []
    size = 0
    for text in texts:
        # Each item has two more bytes: its separator, or the brackets.
        if part and (len(part) == _MAX_LISTED or size + len(text) + 2 > _MAX_BODY_BYTES):
            yield part
            part = []
            size = 0
        part.append(text)
        size += len(text) + 2
    yield part


def _status_of(item: Record) -> int:
    return _TEMPORARY.get(item.get("code", ""), 0)
