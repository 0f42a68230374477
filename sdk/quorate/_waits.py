"""Opens the waits of a run, reads their ends, and suspends the task when its handler has nothing else to do."""

from __future__ import annotations

import asyncio
import contextlib
import threading
import time
import weakref
from concurrent.futures import Future
from concurrent.futures import TimeoutError as FutureTimeout
from itertools import accumulate
from typing import TYPE_CHECKING, Any

from ._awaits import _REACTION_TURNS
from ._concurrency import _is_in_loop, _start
from ._encoding import _MAX_BODY_BYTES, _json_text
from ._errors import Fatal, Paused, QuorateError
from ._idleness import _are_idle
from ._logbook import _Outcome
from ._reports import _logged_report_of
from ._timing import _LOOK, _POLL, _now, _pause

if TYPE_CHECKING:
    from ._steps import _Steps

_MAX_STEPS = 1000
_MAX_WAITS_AT_ONCE = 256
# Time for which work outside steps keeps a task with open waits at its worker.
_OWN_WORK = 60.0
# The waits that one request can both open and suspend a task for.
_PLAIN_WAITS = ("sleep", "signal", "join")


class _Waits:
    """The waits that one run has called, until they have their outcomes. A thread serves them all.

    A waiter is the task of an event loop, or a thread.
    """

    def __init__(self, steps: _Steps) -> None:
        self._steps = steps
        self._ctx = steps._ctx
        self._logbook = steps.logbook
        self.waiters: dict[str, asyncio.Task[Any] | threading.Thread] = {}
        # The tasks that have made a call, or have carried one out.
        self.tasks: weakref.WeakSet[asyncio.Task[Any]] = weakref.WeakSet()
        # The kinds and the bodies of those that the cluster doesn't have yet, by name.
        self._unsent: dict[str, tuple[str, dict[str, Any]]] = {}
        self._changed = threading.Event()
        self._changed_at = 0.0
        # False once the cluster has refused several waits, as during an upgrade. One can still begin after the steps.
        self._may_open = True
        self._is_serving = self._is_reading = False
        self.has_begun = False

    def begin(self, name: str, kind: str, body: dict[str, Any] | None) -> Future[_Outcome]:
        """`body` is None for a wait that is open already."""
        outcome = self._logbook.outcome_of(name)
        with self._ctx._lock:
            self.waiters[name] = (asyncio.current_task() if _is_in_loop() else None) or threading.current_thread()
            self.has_begun = True
            if body is not None:
                self._unsent[name] = kind, body
            if not self._is_serving:
                self._is_serving = True
                _start(self._serve)
        self.notify()
        return outcome

    def forget(self, name: str) -> None:
        """The wait has its outcome, or its task was cancelled."""
        with self._ctx._lock:
            del self.waiters[name]
            self._unsent.pop(name, None)
        self.notify()

    def notify(self) -> None:
        self._changed_at = _now()
        self._changed.set()

    @property
    def _is_running(self) -> bool:
        return not (self._steps.report or self._ctx.cancelled or self._ctx._has_returned or self._ctx._is_reported)

    def _serve(self) -> None:
        while self._is_running:
            self._changed.clear()
            try:
                if not (self.waiters and self._advance()):
                    self._changed.wait(_LOOK)
            except Exception as error:
                with contextlib.suppress(Paused):
                    if self._is_running:
                        self._steps.pause(*_logged_report_of(error, self._ctx))
        with self._ctx._lock:
            self._is_serving = False
            for name in self.waiters:
                self._logbook.abandon(name)

    def _advance(self) -> bool:
        """Returns False if there is nothing to do for now."""
        changed_at = self._changed_at
        is_idle = self._is_idle()
        with self._ctx._lock:
            unsent = list(self._unsent.values())
            is_lone = len(unsent) == 1 and unsent[0][0] in _PLAIN_WAITS and not self._logbook.open_waits
            if is_lone and is_idle:
                terms = {name: value for name, value in unsent[0][1].items() if name != "seen"}
                return self._suspend(changed_at, "wait", terms)
        if unsent and (self._may_open or not is_lone):
            self._open(unsent, is_lone)
            return True
        if is_idle:
            # Ends may have gathered while the handler was replayed. They cost less in this run than in another one.
            size = len(self._logbook.steps)
            self._steps.read_news()
            return len(self._logbook.steps) > size or self._suspend(changed_at, "suspend", {"steps": size})
        if self._logbook.open_waits and not self._is_reading:
            self._is_reading = True
            _start(self._read_ends)
        return False

    def _suspend(self, changed_at: float, verb: str, body: dict[str, Any]) -> bool:
        with self._ctx._lock, contextlib.suppress(Paused):
            if self._changed_at == changed_at and self._is_waiting() and self._is_running:
                self._steps.pause(verb, body)
        return True

    def _is_waiting(self) -> bool:
        """True if no step runs, and no outcome is on its way to a waiter."""
        with self._ctx._lock:
            has_outcome = any(name in self._logbook.steps for name in self.waiters)
            return bool(self.waiters) and not has_outcome and not self._steps.is_at_work

    def _is_idle(self) -> bool:
        """Also lets the handler make the other calls of its turn, so that they share a request."""
        with self._ctx._lock:
            waiters = list(self.waiters.values())
        loops = {each.get_loop() for each in waiters if isinstance(each, asyncio.Task)}
        are_loops_idle = all([self._ask(loop) for loop in loops])
        # Nothing tells what the handler's other threads are about to call.
        if any(isinstance(each, threading.Thread) and each is not self._steps.thread for each in waiters):
            changed_at = self._changed_at
            time.sleep(_LOOK)
            return changed_at == self._changed_at and self._is_waiting()
        return self._is_waiting() and (are_loops_idle or _now() >= self._changed_at + _OWN_WORK)

    def _ask(self, loop: asyncio.AbstractEventLoop) -> bool:
        answer: Future[bool] = Future()

        def look(turns_left: int) -> None:
            if turns_left > 0:
                loop.call_soon(look, turns_left - 1)
                return
            with self._ctx._lock:
                tasks = [task for task in self.tasks if task.get_loop() is loop]
                waiters = set(self.waiters.values())
            main = self._steps.main
            answer.set_result(not (main and main.done()) and _are_idle(tasks, waiters))

        # The loop may have been closed.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(look, _REACTION_TURNS)
            while self._is_running and not loop.is_closed():
                with contextlib.suppress(FutureTimeout):
                    return answer.result(_LOOK)
        return False

    def _open(self, unsent: list[tuple[str, dict[str, Any]]], is_lone: bool) -> None:
        room = _MAX_STEPS - len(self._logbook.steps) - len(self._logbook.open_waits)
        # Before any of them begins, or their children would work for a dead task.
        if len(unsent) > room:
            limit = f"the limit of {_MAX_STEPS} steps and waits; divide the work among children"
            raise Fatal(f"step {unsent[max(room, 0)][1]['name']} exceeds {limit}")
        sizes = accumulate(len(_json_text(body).encode()) for _, body in unsent[:_MAX_WAITS_AT_ONCE])
        group = unsent[: max(1, sum(size <= _MAX_BODY_BYTES // 2 for size in sizes))]
        try:
            self._steps.open_waits(group)
        except Exception as error:
            cause = error.__cause__
            if not (is_lone and isinstance(cause, QuorateError) and cause.code in ("upgrade_unfinished", "not_found")):
                raise
            self._may_open = False
            return
        with self._ctx._lock:
            for _, body in group:
                self._unsent.pop(body["name"], None)

    def _read_ends(self) -> None:
        """One long poll, by which a handler that is at work learns of the end of a wait."""
        try:
            self._steps.read_news(_POLL)
        except Exception:
            # The next write, or the read before the suspension, meets a lasting error too.
            time.sleep(_pause(2))
        finally:
            self._is_reading = False
            self._changed.set()
