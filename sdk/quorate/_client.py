"""The client."""

from __future__ import annotations

import json
import math
import ssl
import threading
import time
import uuid
from collections.abc import Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from datetime import datetime, timedelta
from functools import partial
from itertools import accumulate
from typing import Any, Callable, Literal, TypeVar, overload
from urllib.parse import quote

from ._bulk import _BulkSubmission
from ._definitions import TaskDefinition, _Payload, _Returned, _submission_of
from ._encoding import _MAX_BODY_BYTES, _MAX_LISTED, _json_body, _json_length, _json_text, _path, _target
from ._errors import QuorateError, _is_absence
from ._joined_submissions import _JoinedSubmissions
from ._keys import KeyChange, _body_of_change
from ._locks import HeldLock, _condition_of, _lock_path, _LockBlock
from ._nodes import _Nodes
from ._read_ahead import _ReadAhead
from ._records import Record, _camel, _fields
from ._timing import _ANSWER, _POLL, _now, _pause
from ._typed_records import (
    AgentRecord,
    KeyLifetime,
    KeyRecord,
    KeyUpdate,
    KeyWrite,
    LockRecord,
    Message,
    TaskUpdate,
    VoteDecision,
    _lock_of,
)
from ._typed_tasks import TypedTasks
from ._votes import _Vote
from ._watches import _event_watch, _family_watch, _key_watch, _Listener, _lock_watch, _prefix_watch

_FINAL = ("succeeded", "dead", "cancelled", "expired")
_RERUN_FIELDS = (
    *("type", "payload", "requires", "swarm", "queue", "priority", "maxAttempts", "leaseMs", "backoff", "title", "key"),
    *("attemptTimeoutMs", "labels", "after", "afterFailure", "approval", "inOrder", "correlation", "baggage", "budget"),
    *("prompt", "answerSchema", "to"),
    *("race", "agree", "agreeOn"),
)
_MAX_PAYLOAD_LENGTH = 256 * 1024
# The most for a write that is not repeated. A socket takes no infinite timeout.
_LONGEST_ANSWER = 86400.0
# Longest time between two looks at a batch.
_BATCH_LOOK = 0.25
_T = TypeVar("_T")


class Client:
    """Submits and follows tasks, reads and writes keys, takes locks, and holds votes. Threads may share it.

    A request that fails for now is repeated, at the other nodes too, for `timeout` seconds. A write takes effect once.
    The defaults are those of the command line: the QUORATE_ variables, then the current context, or that of `context`.
    If all endpoints fail, the client asks the other voters, unless `learn_voters` is False.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        timeout: float = 15.0,
        tls: ssl.SSLContext | None = None,
        context: str | None = None,
        learn_voters: bool | None = None,
    ) -> None:
        self._nodes = _Nodes(endpoints, token, tls, context, learn_voters)
        self._timeout = timeout
        self._submissions = _JoinedSubmissions(self._nodes, self._repeat)
        self._read_ahead = _ReadAhead(self._nodes)

    def request(self, method: str, path: str, body: Any = None, *, wait: float = 0, **query: Any) -> Record:
        """Any request of /openapi.json that answers with JSON. `wait` is the parameter of that name."""
        target = _target(path, wait, **query)
        key = uuid.uuid4().hex if method in ("POST", "PUT") else None
        return self._repeat(partial(self._nodes.ask, method, target, body), key, method != "GET", wait)

    def _repeat(self, ask: Callable[[float, Any], _T], key: str | None, is_write: bool, wait: float = 0) -> _T:
        end, failures, is_unsure = _now() + wait + self._timeout, 0, False
        # A write without a key can't go on at another node, so its node gets all the time.
        answer = min(self._timeout, _LONGEST_ANSWER) if is_write and key is None else _ANSWER
        while True:
            try:
                return ask(wait + max(min(answer, end - _now()), 0.1), key)
            except QuorateError as error:
                if not error.is_temporary:
                    raise
                is_unsure |= is_write and error._is_unsure
                pause = error.data.get("retryAfter", 1) if error.status == 429 else _pause(failures)
                if _now() + pause >= end or (is_unsure and key is None):
                    if is_unsure:
                        raise QuorateError("outcome_unknown", error.detail, error.status, error.data) from error
                    raise
            failures += 1
            time.sleep(pause)

    def submit(self, type: str, payload: Any = None, **fields: Any) -> Record:
        """Returns `id` and `state`. Takes the fields of POST /v1/tasks, such as requires, to and max_attempts."""
        return self._submit(_fields(type=type, payload=payload, **fields))

    def _submit(self, body: dict[str, Any]) -> Record:
        task = self._submissions.submit(body)
        self._read_ahead.on_submitted([task["id"]])
        return task

    def submit_all(
        self, tasks: Iterable[dict[str, Any]], *, idempotency_key: str | None = None, resume: QuorateError | None = None
    ) -> list[Record]:
        """Submits any number of tasks in few requests. A refused one has a `code` in the answer, and no `state`.

        After the error `outcome_unknown`, any of them may exist. The same call with that error as `resume` submits the
        rest. It raises `outcome_unknown` again rather than call a task refused that the first call may still create.
        """
        body = [_fields(**task) for task in tasks]
        if resume is not None and not (body and "idempotencyKey" in resume.data):
            raise ValueError("resume needs an error of submit_all, and the same tasks; an iterator may be used up")
        key = resume.data["idempotencyKey"] if resume else idempotency_key or uuid.uuid4().hex
        # A queue may have taken a later task. A repeat would hide that it has overtaken those before it.
        waits_for_room = not any(task.get("inOrder") for task in body)
        bulk = _BulkSubmission(self._nodes, self._repeat, [_json_body(task) for task in body], key, waits_for_room)
        if resume is not None:
            bulk.resume(resume)
        items = bulk.run()
        self._read_ahead.on_submitted(item["id"] for item in items if "state" in item)
        return items

    @overload
    def task(self, id: str, *, wait: float = 0) -> Record: ...

    @overload
    def task(self, id: TaskDefinition[_Payload, _Returned]) -> TypedTasks[_Payload, _Returned]: ...

    def task(self, id: str | TaskDefinition[Any, Any], *, wait: float = 0) -> Record | TypedTasks[Any, Any]:
        """Returns the task with this id. For a definition, returns an object with `submit`, `result` and `run`."""
        if isinstance(id, TaskDefinition):
            return TypedTasks(self, id)
        return self.request("GET", _path("tasks", id), wait=wait)

    def tasks(self, **query: Any) -> Iterator[Record]:
        """Yields tasks in the order of their submission. Takes the parameters of GET /v1/tasks, such as state."""
        return self._items("/v1/tasks", **query)

    def follow(self, id: str, *, stop: threading.Event | None = None) -> Generator[TaskUpdate, None, None]:
        """Yields the changes of state, the progress and the output of a task and all its descendants, once each.

        It begins with the task's beginning, outlasts any outage, and ends with the task or when `stop` is set.
        """
        return _family_watch(self._nodes, id).changes(stop)

    def events(
        self,
        kinds: Sequence[str] = (),
        *,
        after: int | Sequence[int] = 0,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
        stop: threading.Event | None = None,
    ) -> Generator[Record, None, None]:
        """Yields the cluster's events after a log index, by default all that the node still has. It is a `watch`."""
        return _event_watch(self._nodes, kinds, after, on_stale, on_current).changes(stop)

    def wait(self, id: str, timeout: float = math.inf) -> Record:
        """Returns the task when it has ended, in whatever state. Raises TimeoutError after `timeout` seconds."""
        end = _now() + timeout
        while not _has_ended(task := self._poll(id, end), end):
            pass
        return task

    def _poll(self, id: str, end: float) -> Record:
        return self._read_ahead.take(id) or self.task(id, wait=min(_POLL, end - _now()))

    def output(self, id: str, *, attempt: int | None = None, attempt_fence: int | None = None) -> Record:
        """Returns the `text` of an attempt, by default the newest. If a part is not kept, `earlier` has the rest.

        For the output from before its waits, pass each of its `earlier_runs` as `attempt_fence`.
        """
        return self.request("GET", _path("tasks", id, "/output"), attempt=attempt, attemptFence=attempt_fence)

    def file(self, id: str, name: str, *, attempt: int | None = None) -> bytes:
        """Returns an attached file, by default of the newest attempt that has one with this name."""
        path = _path("tasks", id, f"/files/{quote(name, safe='')}")
        return bytes(self.request("GET", path, attempt=attempt).content)

    def cancel(self, id: str) -> Record:
        return self.request("DELETE", _path("tasks", id))

    def retry(self, id: str, *, from_step: str | None = None) -> Record:
        """Requeues a task that has failed. With `from_step`, it forgets that step and all later ones."""
        return self.request("POST", _path("tasks", id, "/retry"), None if from_step is None else {"from": from_step})

    def signal(self, id: str, name: str, value: Any = None) -> Record:
        """Sends a signal to an unfinished task, which keeps it until it waits for it."""
        return self.request("POST", _path("tasks", id, f"/signals/{quote(name, safe='')}"), {"value": value})

    def steps(self, id: str) -> Record:
        """Returns the saved steps as `["items"]`, with `saved`, `waits`, `signals` and `children`."""
        return self.request("GET", _path("tasks", id, "/steps"))

    def approve(self, id: str, *, by: str | None = None, reason: str | None = None) -> Record:
        """Approves a task that waits for a person. `by` and `reason` go into its history."""
        return self.request("POST", _path("tasks", id, "/gates/approval"), _fields(open=True, by=by, reason=reason))

    def reject(self, id: str, *, by: str | None = None, reason: str | None = None) -> Record:
        """Refuses the approval, which cancels the task."""
        return self.request("POST", _path("tasks", id, "/gates/approval"), _fields(open=False, by=by, reason=reason))

    def set_budget(self, id: str, budget: dict[str, float]) -> Record:
        """Changes the budget of a task and its children, for example to `{"usd": 10}`."""
        return self.request("PUT", _path("tasks", id, "/budget"), {"budget": budget})

    def rerun(self, id: str, **fields: Any) -> Record:
        """Submits a copy of a task, also of an archived one, with a new id. `fields` replace its own."""
        task = self.task(id)
        copy = {name: task[name] for name in _RERUN_FIELDS if name in task}
        if "deadlineAt" in task and "retriedIndex" not in task:
            created, deadline = (datetime.fromisoformat(text[:-1]) for text in (task.created_at, task.deadline_at))
            copy["deadlineMs"] = round(1000 * (deadline - created).total_seconds())
        return self.request("POST", "/v1/tasks", {**copy, **_fields(**fields)})

    def agents(
        self,
        *,
        all: Sequence[str] | None = None,
        any: Sequence[str] | None = None,
        none: Sequence[str] | None = None,
        where: Mapping[str, str] | None = None,
        swarm: str | None = None,
        status: str | None = None,
    ) -> Iterator[AgentRecord]:
        """Yields the agents that have all capabilities of `all`, at least one of `any`, and none of `none`.

        Each item of `where` must match a label or a published value. Read an agent's values as `agent["values"]`.
        """
        pairs = dict(where) if where else None
        found = self._items("/v1/agents", all=all, any=any, none=none, where=pairs, swarm=swarm, status=status)
        return (AgentRecord(each) for each in found)

    def publish(self, agent: str, values: Mapping[str, str | None], *, generation: int | None = None) -> dict[str, str]:
        """Publishes small values of an agent by gossip, without a leader. None removes one. Returns all that it has."""
        body = _fields(values=dict(values), generation=generation)
        return dict(self.request("POST", _path("agents", agent, "/values"), body)["values"])

    def wake(self, agent: str) -> Record:
        """Ends the rest of an agent, and that of its whole account."""
        return self.request("POST", _path("agents", agent, "/wake"))

    def send_message(
        self,
        text: str,
        *,
        agent: str | None = None,
        swarm: str | None = None,
        sender: str | None = None,
        task: str | None = None,
    ) -> Record:
        """Sends a message to an agent or a swarm. It waits until it is read. Returns `number` and `recipients`.

        `sender` is the agent that speaks, and `task` the task that the message is about.
        """
        if (agent is None) == (swarm is None):
            raise ValueError("a message goes either to an agent or to a swarm")
        path = _path("agents" if swarm is None else "swarms", agent or swarm or "", "/messages")
        return self.request("POST", path, _fields(text=text, task=task, **{"from": sender}))

    def messages(self, agent: str, *, wait: float = 0) -> list[Message]:
        """Returns the unread messages, the oldest first. If there is none, it waits up to `wait` seconds for one."""
        return [Message(each) for each in self.request("GET", _path("agents", agent, "/messages"), wait=wait)["items"]]

    def read_messages(self, agent: str, up_to: int) -> Record:
        """Marks the messages up to this number as read, which removes them."""
        return self.request("POST", _path("agents", agent, "/messages/read"), {"upTo": up_to})

    def decide(
        self,
        subject: str,
        *,
        genesis: str,
        kind: str = "decision",
        payload: Any = "",
        options: Sequence[str] = ("approve", "reject"),
        min_support: int | None = None,
        timeout_ms: int | None = None,
        valid_ms: int | None = None,
        chain: str | None = None,
        idempotency_key: str | None = None,
    ) -> VoteDecision:
        """Opens a vote, waits for its end, and verifies its certificate. Check `outcome`: a rejection is an end too.

        `genesis` is the text of the cluster's genesis.json, from a source that you trust. The voters have `timeout_ms`,
        by default 5 s. Calls with the same `idempotency_key` get the same vote. A bad proof raises `bad_certificate`.
        """
        if genesis is None:
            raise TypeError("decide needs the text of genesis.json, from a source that you trust")
        terms = {"min_support": min_support, "timeout_ms": timeout_ms, "valid_ms": valid_ms}
        vote = _Vote(subject, kind, payload, options, genesis, chain, **terms)
        key = idempotency_key or uuid.uuid4().hex
        found = self._repeat(partial(self._nodes.ask, "POST", "/v1/votes", vote.body), key, True)
        path = _path("votes", found.id)
        while "certificate" not in found:
            try:
                found = self.request("GET", path, wait=_POLL)
            except QuorateError as error:
                if not error.is_temporary:
                    detail = f"vote {found.id} was opened, but its end can't be read: {error.detail}"
                    raise QuorateError("outcome_unknown", detail, error.status, error.data) from error
                time.sleep(_pause(3))
        return vote.decision_in(found, must_be_current=True)

    def queues(self) -> Iterator[Record]:
        return self._items("/v1/queues")

    def queue(self, name: str) -> Record:
        """Returns its settings, with `waiting` and `running`."""
        return self.request("GET", _path("queues", name))

    def queue_stats(self, name: str) -> Record:
        """Returns the queue's work in the last hour."""
        return self.request("GET", _path("queues", name, "/stats"))

    def set_queue(self, name: str, **settings: Any) -> Record:
        """Creates the queue, or changes the named settings, such as max_running and paused. None resets one."""
        return self.request("PUT", _path("queues", name), _queue_settings(settings))

    def delete_queue(self, name: str) -> Record:
        return self.request("DELETE", _path("queues", name))

    def schedules(self) -> Iterator[Record]:
        return self._items("/v1/schedules")

    def schedule(self, name: str) -> Record:
        return self.request("GET", _path("schedules", name))

    def set_schedule(
        self,
        name: str,
        cron: str,
        task: dict[str, Any],
        *,
        tz: str | None = None,
        overlap: Literal["skip", "queue"] | None = None,
        missed: Literal["last", "all", "none"] | None = None,
    ) -> Record:
        """Creates or replaces the whole schedule. `task` has the fields of `submit`; its type may be a definition."""
        body = _fields(cron=cron, task=_submission_of(task), tz=tz, overlap=overlap, missed=missed)
        return self.request("PUT", _path("schedules", name), body)

    def pause_schedule(self, name: str) -> Record:
        """Its dates make no task until it is resumed, and are not made up for."""
        return self.request("POST", _path("schedules", name, "/pause"), {})

    def resume_schedule(self, name: str) -> Record:
        return self.request("POST", _path("schedules", name, "/resume"), {})

    def delete_schedule(self, name: str) -> Record:
        return self.request("DELETE", _path("schedules", name))

    def submit_batch(
        self, id: str, type: str, payloads: Iterable[Any], batch_budget: dict[str, float] | None = None, **fields: Any
    ) -> Record:
        """Submits a task for each payload, and returns the batch. It waits while the queue is full.

        A repeat submits only what is missing, or raises `id_conflict` if earlier rows differ.
        `batch_budget` is the limit for all rows together, and `budget` the limit for each row.
        """
        texts = [_json_text(row) for row in payloads]
        rows, sizes = [json.loads(text) for text in texts], [len(text.encode()) for text in texts]
        if not rows:
            raise ValueError("a batch needs payloads")
        for number, (text, size) in enumerate(zip(texts, sizes), 1):
            if size > _MAX_PAYLOAD_LENGTH and (length := _json_length(text)) > _MAX_PAYLOAD_LENGTH:
                excess = f"has {length} characters of JSON; the limit is {_MAX_PAYLOAD_LENGTH}"
                raise QuorateError("too_large", f"the payload of row {number} {excess}", 413)
        is_table = all(isinstance(row, dict) for row in rows)
        columns = list(dict.fromkeys(str(name) for row in rows for name in row)) if is_table else []
        body = {"task": _fields(type=type, **fields), "columns": columns, "total": len(rows)}
        if batch_budget is not None:
            body["budget"] = batch_budget
        sent = 0
        while True:
            fitting = sum(size <= _MAX_BODY_BYTES // 2 for size in accumulate(sizes[sent : sent + _MAX_LISTED]))
            body["payloads"] = rows[sent : sent + max(1, fitting)]
            try:
                answer = self.request("POST", _path("batches", id, "/rows"), body, wait=1)
            except QuorateError as error:
                if error.status != 429:
                    raise
                time.sleep(_BATCH_LOOK)
                continue
            sent, body["cursor"] = sent + answer.created + answer.existed, answer.cursor
            if sent == len(rows):
                return Record(answer.batch)

    def batch(self, id: str) -> Record:
        """Returns its `state`, `counts` and `usage`."""
        return self.request("GET", _path("batches", id))

    def wait_batch(self, id: str, timeout: float = math.inf) -> Record:
        """Returns the batch when all its rows have ended. Raises TimeoutError after `timeout` seconds."""
        start = _now()
        while not _has_ended(batch := self.batch(id), start + timeout, "batch"):
            time.sleep(_batch_pause(start))
        return batch

    def results(self, batch: str, *, state: str | None = None) -> Iterator[Record]:
        """Yields the rows of a batch in their order. One that the history lacks has the state `missing`."""
        return self._items(_path("batches", batch, "/rows"), state=state)

    def retry_batch(self, id: str, *, states: Sequence[str] | None = None, from_step: str | None = None) -> Record:
        """Requeues the dead and expired rows, or those in `states`. Returns `changed` and `refused`.

        With `from_step`, these rows and the waiting rows forget that step and all later steps.
        """
        return self._change_rows(_path("batches", id, "/retry"), states=states, **{"from": from_step})

    def cancel_batch(self, id: str) -> Record:
        return self._change_rows(_path("batches", id, "/cancel"))

    def _change_rows(self, path: str, **body: Any) -> Record:
        changed, refused, cursor = 0, [], None
        while True:
            page = self.request("POST", path, _fields(**body, cursor=cursor))
            changed, cursor = changed + page.changed, page.get("cursor")
            refused += page.refused
            if cursor is None:
                return Record(changed=changed, refused=refused)

    def history(self, **query: Any) -> Iterator[Record]:
        """Yields ended tasks, the newest first. Takes the parameters of GET /v1/history, such as state and full.

        `since` and `until` may be datetimes, and `label` a dict. If the history has gaps, it raises `unavailable` after
        the last task, with `data["gaps"]`.
        """
        return self._items("/v1/history", **query)

    def history_stats(self, **query: Any) -> Record:
        """Returns counts and usage as `total`, and with `by` as `groups`. `gaps` and `missing_cells` say what lacks."""
        stats = Record(total=Record(), gaps=[], missingCells=[])
        groups: dict[str, Record] = {}
        for page in self._pages("/v1/history/stats", **query):
            _add_up(stats, {name: page[name] for name in stats if name in page})
            for group in page.groups:
                _add_up(groups.setdefault(group["key"], Record()), group)
        return Record(stats, groups=list(groups.values()))

    def task_history(self, id: str) -> Record:
        """Returns all `ends`, `attempts` and `files` of this id."""
        return self.request("GET", _path("history/tasks", id))

    def erase(self, *ids: str) -> Record:
        """Erases up to 1000 ended tasks for good: all, or none."""
        for id in ids:
            self._read_ahead.forget(id)
        return self.request("POST", "/v1/history/erase", {"ids": ids})

    def _pages(self, path: str, **query: Any) -> Iterator[Record]:
        while True:
            yield (page := self.request("GET", path, **query))
            if "cursor" not in page:
                return
            query["cursor"] = page.cursor

    def _items(self, path: str, **query: Any) -> Iterator[Record]:
        lacking: dict[str, list[Any]] = {"gaps": [], "missingCells": []}
        for page in self._pages(path, **{"limit": 1000, **query}):
            yield from map(Record, page["items"])
            _add_up(lacking, {name: page.get(name, []) for name in lacking})
        if any(lacking.values()):
            raise QuorateError("unavailable", f"the list may lack items: {json.dumps(lacking)}", 503, lacking)

    def get(self, key: str) -> KeyRecord | None:
        """Returns `value` and `version`, or None if there is no such key."""
        try:
            return KeyRecord(self.request("GET", _path("kv", key)))
        except QuorateError as error:
            if _is_absence(error):
                return None
            raise

    def put(
        self,
        key: str,
        value: str,
        *,
        if_version: int | None = None,
        ttl_ms: int | None = None,
        if_held: HeldLock | tuple[str, int] | None = None,
    ) -> KeyWrite:
        """Returns `version`. With `if_version=0`, writes only if there is no such key. With `ttl_ms`, it expires.

        With `if_held`, a lock or its name and fence, it raises `lock_lost` for a former holder, and writes nothing.
        """
        options = _fields(if_version=if_version, ttl_ms=ttl_ms, if_held=_condition_of(if_held))
        return KeyWrite(self.request("PUT", _path("kv", key), {"value": value, **options}))

    def touch(self, key: str, *, if_version: int | None = None) -> KeyLifetime:
        """Gives a key its full time to live again. Raises `not_found` if it has expired, or `version_mismatch`."""
        return KeyLifetime(self.request("POST", "/v1/touch", _fields(key=key, if_version=if_version)))

    def delete(self, key: str, *, if_version: int | None = None) -> Record:
        """To delete a key under a lock's fence, use `txn`."""
        return self.request("DELETE", _path("kv", key), if_version=if_version)

    def txn(self, changes: Iterable[KeyChange], *, if_held: HeldLock | tuple[str, int] | None = None) -> KeyWrite:
        """Writes, deletes and checks up to 128 keys, all or none. Returns the `version` of all written keys.

        If a version differs, it raises `version_mismatch`, whose `data` has the `key` and its `version`.
        `if_held` is that of `put`.
        """
        body = _fields(changes=[_body_of_change(change) for change in changes], if_held=_condition_of(if_held))
        answer = self.request("POST", "/v1/txn", body)
        return KeyWrite(answer, version=answer["index"])

    def watch(
        self,
        key: str,
        *,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
        stop: threading.Event | None = None,
    ) -> Generator[KeyRecord | None, None, None]:
        """Yields a key now and after each change, or None while it doesn't exist. Quick changes may arrive as one.

        After 10 s without a proof that it is current, a watch calls `on_stale`, or else logs a warning. It goes on,
        and calls `on_current` once it has yielded what it had missed. To end it, leave the loop or set `stop`.
        """
        return _key_watch(self._nodes, key, on_stale, on_current).changes(stop)

    @overload
    def watch_prefix(
        self,
        prefix: str,
        *,
        whole: Literal[False] = False,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
        stop: threading.Event | None = None,
    ) -> Generator[KeyUpdate, None, None]: ...

    @overload
    def watch_prefix(
        self,
        prefix: str,
        *,
        whole: Literal[True],
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
        stop: threading.Event | None = None,
    ) -> Generator[dict[str, KeyRecord], None, None]: ...

    def watch_prefix(
        self,
        prefix: str,
        *,
        whole: bool = False,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
        stop: threading.Event | None = None,
    ) -> Generator[KeyUpdate | dict[str, KeyRecord], None, None]:
        """Like `watch`, for all keys with a prefix. Their changes come in the order of their versions.

        With `whole`, each item is a dict of all these keys. It never shows a part of a transaction.
        """
        return _prefix_watch(self._nodes, prefix, whole, on_stale, on_current).changes(stop)

    def lock(
        self,
        name: str,
        *,
        slots: int = 1,
        wait: float | str | timedelta = math.inf,
        ttl: float | str | timedelta = 30,
        value: str | None = None,
        owner: str | None = None,
    ) -> AbstractContextManager[HeldLock, None]:
        """Holds a lock for the time of a `with` block. Waiters get it in the order of their arrival.

        Entering raises `lock_busy` after `wait` seconds; 0 only tries. A thread renews the lock, which passes on `ttl`
        seconds after its last renewal. `lock.lost` becomes True before that, and leaving then raises `lock_lost`.
        `slots` is the number of holders at a time. Readers of the lock see `value` and `owner`.
        """
        return _LockBlock(self._nodes, self._timeout, name, slots, wait, ttl, value, owner)

    def get_lock(self, name: str) -> LockRecord:
        """Returns the `holders` and `waiters` of a lock. A free lock has none."""
        return _lock_of(self.request("GET", _lock_path(name)))

    def break_lock(self, name: str) -> Record:
        """Ends the present holders of a lock, and refuses their fences. It needs the scope `admin`.

        Returns them as `broken`. The lock passes on when they have stopped, or after `graceMs` even if they still work.
        """
        return self.request("POST", f"{_lock_path(name)}/break")

    def watch_lock(
        self,
        name: str,
        *,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
        stop: threading.Event | None = None,
    ) -> Generator[LockRecord, None, None]:
        """Like `watch`, for the holders and waiters of a lock."""
        return _lock_watch(self._nodes, name, on_stale, on_current).changes(stop)

    def close(self) -> None:
        self._nodes.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _add_up(sums: dict[str, Any], more: dict[str, Any]) -> None:
    """Adds the numbers of one page to those of the earlier ones, at any depth, and joins their lists."""
    for name, value in more.items():
        if isinstance(value, dict):
            _add_up(sums.setdefault(name, {}), value)
        elif isinstance(value, list):
            sums[name] += [each for each in value if each not in sums[name]]
        else:
            sums[name] = value if isinstance(value, str) else round(sums.get(name, 0) + value, 6)


def _queue_settings(settings: Mapping[str, Any], is_budget: bool = False) -> dict[str, Any]:
    """Spells the settings as the API does, at any depth. The units of a budget are the user's own names."""
    spelt = {name: name if is_budget and name != "per_ms" else _camel(name) for name in settings}
    return {
        spelt[name]: _queue_settings(value, name == "budget") if isinstance(value, Mapping) else value
        for name, value in settings.items()
    }


def _batch_pause(start: float) -> float:
    """The pause adds at most about half to the time since the start, so a short batch ends soon."""
    return min(_BATCH_LOOK, 0.005 + (_now() - start) / 2)


def _has_ended(task: Record, end: float, kind: str = "task") -> bool:
    has_ended = task.state in (*_FINAL, "ended")
    if not has_ended and _now() >= end:
        raise TimeoutError(f"{kind} {task.id} is still {task.state}")
    return has_ended
