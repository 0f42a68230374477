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
from collections import deque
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
from ._encoding import _path, _text
from ._errors import Paused, QuorateError
from ._handlers import Handler, _until_stopped, _with_checked_payload, _with_definition
from ._messages import _MessageReader
from ._nodes import _Nodes
from ._patience import _TTL_MS, _hold_ms_of
from ._records import Record, _fields
from ._reports import _log, _logged_report_of
from ._timing import _ANSWER, _LOOK, _MIN_PAUSE, _PATIENCE, _POLL, _REPORT, _now, _pause
from ._typed_records import Message

_BUILT_IN_CAPABILITIES = ("quorate.steps", "quorate.prompts", "quorate.fields", "quorate.no-broadcasts")
_MAX_CAPABILITIES = 64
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

    Each handler runs in a thread of its own, and another one renews its lease. A task may run again, for example after
    a crash, but only one attempt can complete it. `registration` takes the other fields of PUT /v1/agents/{id}, such as
    account, queues, swarms and ttl_ms. The worker logs to the logger `quorate`.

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
        self._concurrency = concurrency
        # An agent with all the capabilities that it may have does without the built-in ones.
        if isinstance(capabilities, (list, tuple)) and len(capabilities) < _MAX_CAPABILITIES:
            capabilities = list(dict.fromkeys([*capabilities, *_BUILT_IN_CAPABILITIES]))[:_MAX_CAPABILITIES]
        self._registration = _fields(capabilities=capabilities, concurrency=concurrency, **registration)
        self._registration.update(_fields(labels=None if labels is None else dict(labels)))
        self._registration.update(_fields(hold_ms=_hold_ms_of(patience, self._registration)))
        self._handlers: dict[str, Handler] = {}
        self._message_handler: Callable[[Message], object] | None = None
        self._messages = _MessageReader(self._nodes, self.name, lambda: self._is_stopping)
        self._values = _AgentValues()
        self._generation, self._interval = 0, 1.0
        # By fence, because a task may come again while its earlier attempt is still ending.
        self._held: dict[int, Context] = {}
        # The last attempts whose end no node has confirmed. They have begun, so they are no strays.
        self._unconfirmed: deque[int] = deque(maxlen=concurrency + 1024)
        self._slot_is_free, self._must_beat = threading.Event(), threading.Event()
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
        loops += [self._claim] if self._handlers else []
        loops += [partial(self._messages.read, self._handle_message)] if self._message_handler else []
        for loop in loops:
            _start(self._guarded, loop)
        try:
            while not self._is_stopping:
                if _now() >= self._drain_ends:
                    self._stop_tasks("released")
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
                self._error, self._is_stopping = error, True

    @property
    def _patience_ends(self) -> float:
        return self._grace_ends + 1

    def _leave(self, grace: float) -> None:
        self._is_stopping = True
        self._grace_ends = min(self._grace_ends, _now() + grace)
        self._try("POST", "/drain", {"generation": self._generation})
        while (self._held or self._messages.is_handling) and (looked := _now()) < self._grace_ends:
            time.sleep(_LOOK)
            if _now() - looked >= _MIN_PAUSE:
                self._grace_ends += _now() - looked
        self._stop_tasks("released")
        # A task that is still held when the agent is removed loses an attempt.
        while _now() < self._patience_ends + _LEAVE and not all(ctx._is_reported for ctx in list(self._held.values())):
            time.sleep(_LOOK)
        for ctx in list(self._held.values()):
            if ctx._has_returned and not ctx._is_reported:
                _log.warning("no node has confirmed the end of task %s, so it may run again", ctx._task.id)
        self._has_ended = True
        self._values.end()
        self._must_beat.set()
        # Requeues what is still held. If no node takes this, the cluster marks the agent down after its ttl.
        self._try("DELETE", f"?generation={self._generation}")
        self._nodes.close()

    def _try(self, method: str, rest: str, body: Any = None) -> None:
        with contextlib.suppress(QuorateError):
            self._nodes.ask(method, _path("agents", self.name, rest), body, 1.0)

    def _stop_tasks(self, why: str) -> None:
        for ctx in list(self._held.values()):
            ctx._stop(why)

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
            load = len(self._held) / self._concurrency
            status = "draining" if self._is_stopping or self._is_drained else "busy" if load >= 1 else "available"
            body = {"generation": self._generation, "status": status, "load": load}
            pause = self._interval / 2
            try:
                self._obey(self._nodes.ask("POST", _path("agents", self.name, "/heartbeat"), body, min(pause, _ANSWER)))
            except QuorateError as error:
                if error.is_temporary:
                    pause = min(pause, 0.25)
                    continue
                self._stop_tasks("lost")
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
        for ctx in list(self._held.values()):
            ctx._must_renew |= ctx._task.id in cancelled
        if "drain" in answer:
            self._is_drained, self._drain_ends = True, _now() + answer.drain.get("withinMs", math.inf) / 1000

    def _claim(self) -> None:
        looked = _now()
        while not self._is_stopping and not self._is_drained:
            if _now() - looked >= _POLL:
                self._release_strays()
                looked = _now()
            self._slot_is_free.clear()
            room, generation = self._concurrency - len(self._held), self._generation
            if room <= 0:
                self._slot_is_free.wait(1.0)
                continue
            types = None if "*" in self._handlers else list(self._handlers)
            body = _fields(generation=generation, max=min(room, 256), wait_ms=int(1000 * _POLL), types=types)
            try:
                answer = self._insist("POST", "/claims", body, _POLL + _ANSWER)
            except QuorateError as error:
                if not _is_forgotten(error):
                    raise
                self._must_beat.set()
                time.sleep(0.25)
                continue
            for claimed in answer["items"] if answer else ():
                if claimed["fence"] not in self._held:
                    ttl = self._registration.get("ttlMs", _TTL_MS) / 1000
                    hold_ms = self._registration.get("holdMs")
                    ctx = self._held[claimed["fence"]] = Context(claimed, ttl, self._nodes, hold_ms)
                    _start(self._hold, ctx)

    def _release_strays(self) -> None:
        """Returns the tasks of claims whose answer was lost with a node. They would take up slots for a whole lease."""
        known, query = {*list(self._held), *self._unconfirmed.copy()}, {"consistency": "local"}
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

    def _hold(self, ctx: Context) -> None:
        """Renews the lease while the handler runs, and reports the end."""
        outcome: list[tuple[str, dict[str, Any]]] = []
        handler = None

        def handle() -> None:
            outcome.append(self._handle(ctx))
            ctx._steps.end_replay()
            while ctx._steps.is_finishing and not ctx.cancelled:
                time.sleep(_LOOK)
            ctx._has_returned = True

        try:
            if self._is_stopping:
                ctx._stop("released")
            # The answer to the claim may be so late that another agent has the task by now.
            while not ctx.cancelled and not ctx._renew(self._nodes):
                time.sleep(_LOOK)
            if not ctx.cancelled:
                ctx._looked = _now()
                handler = _start(handle)
                while handler.is_alive() and not ctx.cancelled:
                    if ctx._is_due():
                        ctx._renew(self._nodes)
                    handler.join(_LOOK)
                end = _now() + _PATIENCE
                while handler.is_alive() and _now() < min(end, self._patience_ends):
                    # Otherwise the key of a cancelled task would go to the next one while its handler runs.
                    if ctx._why in ("cancelled", "paused") and ctx._is_due():
                        ctx._renew(self._nodes)
                    handler.join(_LOOK)
            if ctx._has_outcome:
                verb, body = ctx._steps.report or outcome[0]
            elif ctx._why == "cancelled":
                verb, body = "fail", {"error": "cancelled", "retryable": False}
            elif ctx._why == "timed out":
                verb, body = "fail", {"error": "the attempt timed out"}
            else:
                verb, body = "release", {"begun": handler is not None}
            if ctx._hold_ms:
                ctx._outlast_outage(self._nodes, lambda: self._has_ended)
            ctx._send_last_output(self._nodes)
            self._report(ctx, verb, body)
        finally:
            ctx._is_reported = True
            ctx._steps.close()
            if handler is not None and handler.is_alive():
                _log.warning("the handler of task %s ignores ctx.cancelled, and loses its slot", ctx._task.id)
            del self._held[ctx.fence]
            self._slot_is_free.set()

    def _handle(self, ctx: Context) -> tuple[str, dict[str, Any]]:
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

    def _report(self, ctx: Context, verb: str, body: dict[str, Any]) -> None:
        path, key = _path("tasks", ctx._task.id, f"/{verb}"), uuid.uuid4().hex
        body = {"fence": ctx.fence, **body, **_fields(usage=ctx._news.get("usage"))}
        failing_since = _now()
        failures = 0
        while not self._has_ended:
            try:
                self._nodes.ask("POST", path, body, _ANSWER, key)
                return
            except QuorateError as error:
                if verb == "complete" and error.status in (400, 413) and not error.is_temporary:
                    return self._refuse(ctx, f"the result was rejected: {error.detail}")
                if verb == "wait" and error.code in ("invalid_argument", "step_conflict"):
                    return self._refuse(ctx, f"step {body['name']} can't be saved: {error.detail}")
                # After an outage of any length, the cluster may still hold the task for this worker.
                if ctx._hold_ms or error.status != 500:
                    failing_since = _now()
                if not error.is_temporary or _now() >= failing_since + max(_REPORT, ctx._lease):
                    _log.warning("attempt %d of task %s doesn't count: %s", ctx.attempt, ctx._task.id, error)
                    self._unconfirmed.append(ctx.fence)
                    return
            except Exception as error:
                return self._refuse(ctx, f"the result is not JSON: {error}")
            failures += 1
            time.sleep(_pause(failures))
            # A node whose disk is full takes no result, but keeps the task for this agent.
            if ctx._has_outcome and ctx._is_due():
                ctx._renew(self._nodes)

    def _refuse(self, ctx: Context, why: str) -> None:
        """Other agents would run the task again, and their results would be refused too."""
        self._report(ctx, "fail", {"error": _text(why, 4096), "retryable": False})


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
