"""The workers, for threads and for asyncio."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import math
import os
import re
import signal
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Awaitable, Iterator, Mapping, Sequence
from concurrent.futures import CancelledError, ThreadPoolExecutor
from contextvars import copy_context
from datetime import timedelta
from functools import partial
from typing import Any, Callable, TypeVar, Union, overload
from urllib.parse import urlencode

from ._agent_values import _AgentValues
from ._concurrency import _for_caller, _start, _without_exit
from ._context import AsyncContext, Context
from ._definitions import Task, TaskDefinition, _Payload, _Returned
from ._encoding import _path
from ._errors import Paused, QuorateError
from ._handlers import Handler, _until_stopped, _with_checked_payload, _with_definition
from ._messages import _MessageReader
from ._nodes import _NewFeature, _Nodes
from ._patience import _TTL_MS, _hold_ms_of
from ._prefetch import _MAX_AHEAD
from ._records import Record, _fields
from ._reports import _log, _logged_report_of
from ._runner import _Report, _Runner
from ._timing import _ANSWER, _LOOK, _MIN_PAUSE, _POLL, _now, _now_with_sleep, _pause
from ._typed_records import Message

_BUILT_IN_CAPABILITIES = ("quorate.steps", "quorate.prompts", "quorate.fields", "quorate.no-broadcasts")
_MAX_CAPABILITIES = 64
_MAX_CLAIMED = 256
# The pause in which quick tasks gather for the next claim, as a multiple of a receipt's time, and at most in seconds.
_GATHER_RECEIPTS, _MAX_GATHER = 3, 0.02
# Time for which a worker that stops waits for the cluster to take its tasks back.
_LEAVE = 4.0
# Time in which one signal may arrive twice: from the terminal, and passed on by a program that has started this one.
_ECHO = 0.3
_H = TypeVar(
    "_H", bound=Union[Callable[[Task[Any], Context], Any], Callable[[Task[Any], AsyncContext], Awaitable[Any]]]
)
_MessageHandler = TypeVar("_MessageHandler", bound=Callable[[Message], object])
_TypedHandler = Union[
    Callable[[Task[_Payload], Context], Union[_Returned, Awaitable[_Returned]]],
    Callable[[Task[_Payload], AsyncContext], Awaitable[_Returned]],
]


class Worker:
    """Registers an agent, claims tasks for its handlers and reports their results.

    Handlers run in threads that the worker keeps, and other threads renew their leases. A task may run again, for
    example after a crash, but only one attempt can complete it. `registration` takes the other fields of
    PUT /v1/agents/{id}, such as account, queues, swarms and ttl_ms. The worker logs to the logger `quorate`.

    `patience` is the longest outage that running handlers outlast, in seconds. The tasks of a lost worker move only a
    little after that time. Without it, handlers outlast about 5 s. A ttl_ms, or a task's own shorter lease, wins.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        name: str | None = None,
        capabilities: Sequence[str] = (),
        labels: Mapping[str, str] | None = None,
        concurrency: int = 1,
        token: str | None = None,
        tls: ssl.SSLContext | None = None,
        patience: float | str | timedelta = 0,
        context: str | None = None,
        learn_voters: bool | None = None,
        **registration: Any,
    ) -> None:
        self.name = name or f"python-{re.sub(r'[^A-Za-z0-9-]', '', socket.gethostname())[:64]}-{os.getpid()}"
        self._nodes = _Nodes(endpoints, token, tls, context, learn_voters)
        # An agent with all the capabilities that it may have does without the built-in ones.
        if isinstance(capabilities, (list, tuple)) and len(capabilities) < _MAX_CAPABILITIES:
            capabilities = list(dict.fromkeys([*capabilities, *_BUILT_IN_CAPABILITIES]))[:_MAX_CAPABILITIES]
        self._registration = _fields(capabilities=capabilities, concurrency=concurrency, **registration)
        self._registration.setdefault("ahead", _MAX_AHEAD)
        self._registration.update(_fields(labels=None if labels is None else dict(labels)))
        self._registration.update(_fields(hold_ms=_hold_ms_of(patience, self._registration)))
        self._handlers: dict[str, Handler] = {}
        self._message_handler: Callable[[Message], object] | None = None
        self._messages = _MessageReader(self._nodes, self.name, lambda: self._is_stopping)
        self._values = _AgentValues()
        self._generation, self._interval = 0, 1.0
        self._runner = _Runner(self._nodes, concurrency, self._handle)
        self._unstarted_claims = _NewFeature("start")
        self._must_beat = threading.Event()
        self._has_run = self._is_stopping = self._is_drained = self._has_ended = False
        self._drain_ends = self._grace_ends = self._signalled = math.inf
        self._error: Exception | None = None

    @overload
    def on(self, type: str, *, payload: Callable[[Any], Any] | None = None) -> Callable[[_H], _H]: ...

    @overload
    def on(
        self, type: TaskDefinition[_Payload, _Returned]
    ) -> Callable[[_TypedHandler[_Payload, _Returned]], Callable[..., Any]]: ...

    def on(
        self, type: str | TaskDefinition[Any, Any], *, payload: Callable[[Any], Any] | None = None
    ) -> Callable[[Any], Any]:
        """Makes a function the handler of a definition, of a type of tasks, or with "*" of all others.

        The handler returns the result. `payload` checks a payload and returns what the handler gets, like
        `Order.model_validate` of Pydantic. If that check or a definition's fails, the task is dead.
        """
        if not isinstance(type, (str, TaskDefinition)):
            raise TypeError('name the type of the tasks: @worker.on("review")')
        if payload is not None and not (callable(payload) and isinstance(type, str)):
            raise TypeError("payload must be a function that checks a payload, and returns it; a definition needs none")

        def add(handler: Handler) -> Handler:
            if isinstance(type, TaskDefinition):
                self._handlers[type.type] = partial(_with_definition, type, handler)
            else:
                self._handlers[type] = handler if payload is None else partial(_with_checked_payload, payload, handler)
            return handler

        return add

    def on_message(self, handler: _MessageHandler) -> _MessageHandler:
        """Makes a function the handler of the agent's stored messages. Call it before `run`.

        The handler gets them one at a time and in order. A message is marked as read when the handler has returned. If
        the handler raises an exception or the process dies, the message comes again.
        """
        if not callable(handler) or self._has_run:
            raise TypeError("put @worker.on_message above a function, before the worker runs")
        self._message_handler = handler
        return handler

    def publish(self, values: Mapping[str, str | None]) -> None:
        """Publishes small values of the agent by gossip, such as `{"gpu": "free"}`. None removes one.

        It returns at once, and may be called before `run` or by any thread. The running worker sends the values, also
        without a leader, and again whenever the cluster lacks them. It logs a warning if a node refuses them.
        """
        self._values.change(values)

    def run(self, grace: float = 5.0) -> None:
        """Works until `stop`, SIGTERM or Ctrl-C. Running tasks then have `grace` seconds, and the rest goes to others.

        Waits for a cluster that doesn't answer. Raises QuorateError if the cluster refuses the agent or its token, or
        if another process has taken its name. A second signal ends the grace.
        """
        with self._signals():
            self._work(grace)

    def stop(self) -> None:
        """Makes `run` return. Any thread and any handler may call it."""
        self._is_stopping = True
        self._runner.may_begin = False

    @contextlib.contextmanager
    def _signals(self) -> Iterator[None]:
        """Leaves a signal alone if the program handles it itself."""
        is_main = threading.current_thread() is threading.main_thread()
        defaults = {signal.SIGTERM: signal.SIG_DFL, signal.SIGINT: signal.default_int_handler}
        taken = [number for number, default in defaults.items() if is_main and signal.getsignal(number) == default]

        def stop(*_: object) -> None:
            self._signalled = min(self._signalled, _now())
            if _now() > self._signalled + _ECHO:
                self._grace_ends = min(self._grace_ends, _now())
            self.stop()

        def restore_in_child() -> None:
            """Otherwise `multiprocessing` can't terminate a process that a handler has forked, and waits for it."""
            if signal.getsignal(signal.SIGTERM) is stop:
                signal.signal(signal.SIGTERM, signal.SIG_DFL)

        if taken and hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=restore_in_child)
        for number in taken:
            signal.signal(number, stop)
        try:
            yield
        finally:
            for number in taken:
                signal.signal(number, defaults[number])  # type: ignore[arg-type]

    def _work(self, grace: float) -> None:
        if self._has_run or not (self._handlers or self._message_handler):
            raise RuntimeError("a worker runs once" if self._has_run else 'add a handler first: @worker.on("TYPE")')
        self._has_run = True
        self._register()
        if self._generation == 0:
            return
        loops: list[Callable[[], None]] = [self._beat, partial(self._values.keep_sending, self._send_values)]
        loops += [self._claim, self._runner.keep_watch, self._runner.reporter.keep_sending] if self._handlers else []
        loops += [partial(self._messages.read, self._handle_message)] if self._message_handler else []
        for loop in loops:
            _start(self._guarded, loop)
        try:
            while not self._is_stopping:
                if _now() >= self._drain_ends:
                    self._runner.stop_all("released")
                time.sleep(_LOOK)
        finally:
            self._leave(0 if self._error else grace)
        if self._error:
            raise self._error

    def _guarded(self, loop: Callable[[], None]) -> None:
        try:
            loop()
        except Exception as error:
            if not self._is_stopping:
                self._error = error
                self.stop()

    def _leave(self, grace: float) -> None:
        runner = self._runner
        self.stop()
        self._grace_ends = min(self._grace_ends, _now() + grace)
        self._try("POST", "/drain", {"generation": self._generation})
        while (runner.held or self._messages.is_handling) and (looked := _now()) < self._grace_ends:
            time.sleep(_LOOK)
            if _now() - looked >= _MIN_PAUSE:
                self._grace_ends += _now() - looked
        runner.patience_ends = self._grace_ends + 1
        runner.stop_all("released")
        # A task that is still held when the agent is removed loses an attempt.
        while runner.held and _now() < runner.patience_ends + _LEAVE:
            time.sleep(_LOOK)
        for ctx in list(runner.held.values()):
            if ctx._has_returned:
                _log.warning("no node has confirmed the end of task %s, so it may run again", ctx._task.id)
        self._has_ended = True
        runner.end()
        self._values.end()
        self._must_beat.set()
        # Requeues what is still held. If no node takes this, the cluster marks the agent down after its ttl.
        self._try("DELETE", f"?generation={self._generation}")
        self._nodes.close()

    def _try(self, method: str, rest: str, body: Any = None) -> None:
        with contextlib.suppress(QuorateError):
            self._nodes.ask(method, _path("agents", self.name, rest), body, 1.0)

    def _insist(self, method: str, rest: str, body: Any, timeout: float) -> Record | None:
        """Repeats a request of the agent, with one key, until it is accepted or refused. None if the worker stops."""
        key, failures = uuid.uuid4().hex, 0
        while not self._is_stopping:
            try:
                return self._nodes.ask(method, _path("agents", self.name, rest), body, timeout, key)
            except QuorateError as error:
                if not error.is_temporary:
                    raise
                if failures == 6:
                    _log.warning("agent %s waits for the cluster: %s", self.name, error)
                if rest == "/claims" and error._is_unsure:
                    self._release_strays()
            failures += 1
            time.sleep(_pause(failures))
        return None

    def _register(self) -> None:
        # With `resumes` the agent stays drained, and yields to a process that was started in place of this one.
        body = {**self._registration, **_fields(resumes=self._generation or None)}
        answer = self._insist("PUT", "", body, _ANSWER)
        if answer is not None:
            self._generation, self._interval = answer.generation, answer.heartbeat_ms / 1000
            _log.info("agent %s registered, generation %d", self.name, self._generation)

    def _beat(self) -> None:
        """Sends twice as many heartbeats as it must, so that one may be lost. Only this thread registers again."""
        pause = self._interval / 2
        while True:
            self._must_beat.wait(pause)
            self._must_beat.clear()
            if self._has_ended:
                return
            load = self._runner.load
            status = "draining" if self._is_stopping or self._is_drained else "busy" if load >= 1 else "available"
            body = {"generation": self._generation, "status": status, "load": load}
            pause = self._interval / 2
            try:
                self._obey(self._nodes.ask("POST", _path("agents", self.name, "/heartbeat"), body, min(pause, _ANSWER)))
            except QuorateError as error:
                if error.is_temporary:
                    pause = min(pause, 0.25)
                    continue
                self._runner.stop_all("lost")
                if not _is_forgotten(error):
                    raise
                self._register_again()

    def _register_again(self) -> None:
        _log.warning("agent %s was marked down or removed, and has lost its tasks", self.name)
        try:
            self._register()
        except QuorateError as error:
            if error.code != "stale_generation":
                raise
            detail = f"another process has registered the agent {self.name}; give each a name of its own"
            raise QuorateError(error.code, detail, error.status, error.data) from None

    def _send_values(self, changes: dict[str, str | None]) -> None:
        self._insist("POST", "/values", {"generation": self._generation, "values": changes}, _ANSWER)

    def _obey(self, answer: Record) -> None:
        self._values.compare(answer.get("values", {}))
        # Some attempt of these tasks was cancelled. A renewal says whether it is this one.
        cancelled = {command["taskId"] for command in answer.commands if command["type"] == "cancel"}
        for ctx in list(self._runner.held.values()):
            ctx._must_renew |= ctx._task.id in cancelled
        if "drain" in answer:
            self._is_drained, self._drain_ends = True, _now() + answer.drain.get("withinMs", math.inf) / 1000
            self._runner.may_begin = False

    def _claim(self) -> None:
        looked = _now()
        while not self._is_stopping and not self._is_drained:
            if _now() - looked >= _POLL:
                self._release_strays()
                looked = _now()
            self._runner.has_room.clear()
            room = self._runner.room(may_prefetch=self._unstarted_claims.is_offered)
            if room <= 0:
                self._runner.has_room.wait(1.0)
                continue
            try:
                self._claim_up_to(min(room, _MAX_CLAIMED))
            except QuorateError as error:
                if _is_forgotten(error):
                    self._must_beat.set()
                    time.sleep(0.25)
                elif not self._unstarted_claims.is_refused_by(error):
                    raise

    def _claim_up_to(self, count: int) -> None:
        """The node answers once the log has the receipt of the tasks."""
        types = None if "*" in self._handlers else list(self._handlers)
        start = False if self._unstarted_claims.is_offered else None
        body = _fields(generation=self._generation, max=count, wait_ms=int(1000 * _POLL), types=types, start=start)
        sent = _now_with_sleep()
        answer = self._insist("POST", "/claims", body, _POLL + _ANSWER)
        if answer is None:
            return
        took = _now_with_sleep() - sent
        leased_after = answer.get("leasedAfterMs", -math.inf) / 1000
        # A tenth less, because the node's clock may be faster.
        leased = _now() - max(took - 0.9 * leased_after, 0)
        ttl = self._registration.get("ttlMs", _TTL_MS) / 1000
        new = [task for task in answer["items"] if task["fence"] not in self._runner.held]
        claimed = [Context(task, ttl, self._nodes, self._registration.get("holdMs")) for task in new]
        for ctx in claimed:
            ctx._on_receipt(leased)
        self._runner.take(claimed)
        # Quick tasks keep coming, a few at a time. Each claim costs three commits, however few it brings.
        if 1 < len(claimed) < count and count > self._registration["concurrency"]:
            time.sleep(min(_GATHER_RECEIPTS * max(took - leased_after, 0), _MAX_GATHER))

    def _release_strays(self) -> None:
        """Returns the tasks of claims whose answer was lost with a node. They would take up slots for a whole lease."""
        known = {*list(self._runner.held), *self._runner.reporter.unconfirmed.copy()}
        query = {"consistency": "local"}
        with contextlib.suppress(QuorateError):
            while True:
                page = self._nodes.ask("GET", _path("agents", self.name, f"/tasks?{urlencode(query)}"))
                for task in page["items"] if page.generation == self._generation else ():
                    if task["fence"] not in known:
                        body = {"fence": task["fence"], "begun": False}
                        self._nodes.ask("POST", _path("tasks", task["taskId"], "/release"), body)
                if "cursor" not in page:
                    return
                query["cursor"] = page.cursor

    def _handle(self, ctx: Context) -> _Report:
        # A copy, because the handler may change it.
        task = Record(ctx._task)
        try:
            task["after"] = [self._with_result(before, ctx) for before in task.after]
            ctx._steps.load()
            result = self._handlers.get(task.type, self._handlers.get("*"))(task, ctx)  # type: ignore[misc]
            if inspect.isawaitable(result):
                return "complete", {"result": self._await(_until_stopped(result, ctx))}
            ctx._steps.demand_awaits()
            return "complete", {"result": result}
        except BaseException as error:
            # `asyncio.run` cancels all that still runs when its program ends.
            if self._is_stopping and isinstance(error, CancelledError):
                ctx._stop("released")
            _for_caller(ctx._steps.after_error(error))
            return ctx._steps.report or _logged_report_of(error, ctx)

    def _handle_message(self, message: Message) -> None:
        if self._message_handler and inspect.isawaitable(returned := self._message_handler(message)):
            self._await(_without_exit(returned))

    def _with_result(self, before: dict[str, Any], ctx: Context) -> dict[str, Any]:
        """Reads the result of a predecessor if it didn't fit into the claim."""
        if not before.get("omitted"):
            return before
        result = ctx._steps.read_input(before["id"]).get("result")
        if ctx.cancelled:
            raise Paused
        return {"id": before["id"], "state": before["state"], "result": result}

    def _await(self, coroutine: Any) -> Any:
        return asyncio.run(coroutine)


class AsyncWorker(Worker):
    """A Worker whose `async def` handlers run in the caller's event loop. They are cancelled with `ctx.cancelled`.

    Threads renew the leases, so a handler that blocks the loop loses none.
    """

    async def run(self, grace: float = 5.0) -> None:  # type: ignore[override]
        """Like Worker.run. If it is cancelled, the worker stops first."""
        self._loop = asyncio.get_running_loop()
        with self._signals(), ThreadPoolExecutor(1, "quorate") as thread:
            work = self._loop.run_in_executor(thread, copy_context().run, self._work, grace)
            try:
                await asyncio.shield(work)
            finally:
                self.stop()
                await work

    def _await(self, coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()


def _is_forgotten(error: QuorateError) -> bool:
    return error.code in ("unknown_agent", "stale_generation")
