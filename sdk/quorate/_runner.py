"""Runs the attempts of a worker in its slots."""

from __future__ import annotations

import asyncio
import math
import threading
import time
from collections import deque
from contextvars import copy_context
from typing import Any, Callable, Literal

from ._concurrency import _Threads
from ._context import Context
from ._nodes import _Nodes
from ._prefetch import _MAX_SLOT_WAIT, _PREFETCH, _Prefetch
from ._reporter import _Reporter
from ._reports import _log
from ._timing import _LOOK, _PATIENCE, _now

# The verb and the body of the request that ends an attempt.
_Report = tuple[str, dict[str, Any]]
# How long a handler runs before a renewal starts its task in the log. Quicker tasks never need that entry.
_QUICK = 0.05
# After a replay in vain, other tasks get this multiple of its time, but no more than the limit in seconds.
_REPLAY_PAUSE, _MAX_REPLAY_PAUSE = 20, 2.0
# A worker whose slots are empty for so long, and for longer than the replay took, has no other tasks.
_IDLE = 0.02


class _Attempt:
    """A task from its arrival until it leaves its slot.

    It is `waiting` for a slot, `starting` until its lease is certain, and `running` in the slot's thread, which then
    is `ending` it. If the handler is not quick, the attempt is `watched` by a second thread, which also ends it.
    """

    def __init__(self, ctx: Context) -> None:
        self.ctx = ctx
        self.phase: Literal["waiting", "starting", "running", "watched", "ending"] = "waiting"
        # When it arrived, and later when it got its slot.
        self.since = _now()
        self.began: float | None = None
        self.outcome: _Report | None = None
        # Only a watched attempt has this.
        self.returned: threading.Event | None = None


class _Runner:
    """Owns the slots, and the line of tasks that wait for one.

    A quick task costs no request and no thread of its own: the claim has brought its lease, its result joins a list,
    and the slot's thread goes on with the next task.
    """

    def __init__(self, nodes: _Nodes, concurrency: int, handle: Callable[[Context], _Report]) -> None:
        self._nodes = nodes
        self._concurrency = concurrency
        self._handle = handle
        self._threads = _Threads()
        self._prefetch = _Prefetch()
        self.reporter = _Reporter(nodes, concurrency, self._forget)
        self._lock = threading.Lock()
        # All that are not reported. By fence, because a task may come again while its earlier attempt is still ending.
        self.held: dict[int, Context] = {}
        self._line: deque[_Attempt] = deque()
        self._slots: set[_Attempt] = set()
        self._last_freed = -math.inf
        self.has_room = threading.Event()
        self._needs_watch = threading.Event()
        # False once no further handler may begin.
        self.may_begin = True
        # When a worker that stops gives up on its handlers.
        self.patience_ends = math.inf

    @property
    def load(self) -> float:
        return len(self._slots) / self._concurrency

    def room(self, may_prefetch: bool) -> int:
        """The number of tasks to claim; 0 or less if the worker has enough."""
        with self._lock:
            slow_since = _now() - _PREFETCH
            slow = sum(attempt.since < slow_since for attempt in self._slots)
            ahead = self._prefetch.ahead(self._concurrency - slow) if may_prefetch else 0
            # Few large claims cost less than many small ones.
            if len(self._line) > ahead // 2:
                return 0
            return self._concurrency + ahead - len(self._slots) - len(self._line)

    def take(self, claimed: list[Context]) -> None:
        with self._lock:
            self.held.update({ctx.fence: ctx for ctx in claimed})
            self._line.extend(map(_Attempt, claimed))
        self._needs_watch.set()
        self._fill_slots()

    def keep_watch(self) -> None:
        """Returns the tasks that wait in vain, and gives slow handlers a thread that renews their leases."""
        while self._needs_watch.wait() and not self.reporter.has_ended:
            time.sleep(_QUICK / 2)
            self._give_back(_now() - _MAX_SLOT_WAIT if self.may_begin else math.inf)
            with self._lock:
                slow = [each for each in self._slots if each.phase == "running" and _now() >= each.since + _QUICK]
                for attempt in slow:
                    attempt.phase = "watched"
                    attempt.returned = threading.Event()
                is_calm = not self._line and all(each.phase in ("watched", "ending") for each in self._slots)
                if is_calm and not self.reporter.has_ended:
                    self._needs_watch.clear()
            for attempt in slow:
                self._threads.start(self._watch, attempt)

    def stop_all(self, why: str) -> None:
        for ctx in list(self.held.values()):
            ctx._stop(why)

    def end(self) -> None:
        self.reporter.end()
        with self._lock:
            self._needs_watch.set()
        self._threads.close()

    def _give_back(self, arrived_before: float) -> None:
        untouched = []
        with self._lock:
            while self._line and self._line[0].since < arrived_before:
                untouched.append(self._line.popleft().ctx)
        if untouched:
            self.reporter.give_back(untouched)
            self.has_room.set()

    def _next(self) -> _Attempt | None:
        """Gives a free slot to the first task in line."""
        with self._lock:
            if not (self._line and self.may_begin and len(self._slots) < self._concurrency):
                return None
            attempt = self._line.popleft()
            attempt.phase = "starting"
            attempt.since = _now()
            self._slots.add(attempt)
            return attempt

    def _fill_slots(self) -> None:
        while attempt := self._next():
            self._threads.start(self._work, attempt)

    def _work(self, attempt: _Attempt | None) -> None:
        while attempt:
            self._run(attempt)
            attempt = self._next()

    def _run(self, attempt: _Attempt) -> None:
        ctx = attempt.ctx
        # The answer to the claim may be so late that another agent has the task by now.
        if ctx._is_due():
            while not ctx.cancelled and not ctx._renew(self._nodes):
                time.sleep(_LOOK)
        if not self.may_begin:
            ctx._stop("released")
        if not ctx.cancelled:
            attempt.began = ctx._looked = _now()
            attempt.phase = "running"
            attempt.outcome = copy_context().run(self._handle, ctx)
            # The next handler of this thread must not find a loop that this one has closed.
            asyncio.set_event_loop(None)
            ctx._steps.end_replay()
            while ctx._steps.is_finishing and not ctx.cancelled:
                time.sleep(_LOOK)
            ctx._has_returned = True
        with self._lock:
            if attempt.returned is not None:
                attempt.returned.set()
                return
            attempt.phase = "ending"
        self._end(attempt)

    def _watch(self, attempt: _Attempt) -> None:
        """Renews the lease while the handler runs, and ends the attempt, if need be without its handler."""
        ctx, returned = attempt.ctx, attempt.returned
        assert returned is not None
        ctx._must_renew |= not ctx._has_started
        while not returned.is_set() and not ctx.cancelled:
            if ctx._is_due():
                ctx._renew(self._nodes)
            returned.wait(_LOOK)
        end = _now() + _PATIENCE
        while not returned.is_set() and _now() < min(end, self.patience_ends):
            # Otherwise the key of a cancelled task would go to the next one while its handler runs.
            if ctx._why in ("cancelled", "paused") and ctx._is_due():
                ctx._renew(self._nodes)
            returned.wait(_LOOK)
        self._end(attempt)
        if not returned.is_set():
            _log.warning("the handler of task %s ignores ctx.cancelled, and loses its slot", ctx._task.id)
        self._fill_slots()

    def _end(self, attempt: _Attempt) -> None:
        ctx = attempt.ctx
        verb, body = _report_of_attempt(attempt)
        try:
            with self._lock:
                self._prefetch.on_report(verb, body)
            if self._prefetch.is_suspended:
                self._give_back(math.inf)
            if ctx._hold_ms:
                ctx._outlast_outage(self._nodes, lambda: self.reporter.has_ended)
            ctx._send_last_output(self._nodes)
            if verb == "suspend" and not ctx._steps.has_written:
                self._let_others_run(attempt)
            self.reporter.report(ctx, verb, body)
        finally:
            self._free_slot(attempt)

    def _let_others_run(self, attempt: _Attempt) -> None:
        """Delays the suspension of a task whose run has only replayed its steps, while the worker has other tasks.

        A woken task keeps its turn, so it overtakes its pending children. It would be replayed after each of them.
        """
        freed = _now()
        replay = freed - attempt.since
        end = freed + min(_REPLAY_PAUSE * replay, _MAX_REPLAY_PAUSE)
        # The link and the node that slow down a claim have slowed down the replay too.
        idle = max(_IDLE, replay)
        self._free_slot(attempt)
        self._fill_slots()
        while self.may_begin and _now() < end and (self._slots or _now() < self._last_freed + idle):
            if attempt.ctx._is_due() and not attempt.ctx._renew(self._nodes):
                return
            time.sleep(_IDLE / 4)

    def _free_slot(self, attempt: _Attempt) -> None:
        with self._lock:
            if attempt not in self._slots:
                return
            self._slots.remove(attempt)
            self._last_freed = _now()
            if attempt.began is not None:
                self._prefetch.on_slot_freed(self._last_freed - attempt.since)
        if not self.has_room.is_set():
            self.has_room.set()

    def _forget(self, ctx: Context) -> None:
        ctx._is_reported = True
        ctx._steps.close()
        del self.held[ctx.fence]


def _report_of_attempt(attempt: _Attempt) -> _Report:
    ctx = attempt.ctx
    if ctx._has_outcome and (report := ctx._steps.report or attempt.outcome):
        return report
    if ctx._why == "cancelled":
        return "fail", {"error": "cancelled", "retryable": False}
    if ctx._why == "timed out":
        return "fail", {"error": "the attempt timed out"}
    return "release", {"begun": attempt.began is not None}
