"""Saves and replays the steps of a run."""

from __future__ import annotations

import asyncio
import contextlib
import json
import math
import re
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Coroutine, Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, NoReturn
from urllib.parse import quote

from ._awaits import _REACTION_TURNS, _Call, _StepOrder
from ._concurrency import _for_caller, _is_in_loop, _until
from ._definitions import _definition_of, _submission_of
from ._encoding import _json_body, _json_text, _path, _target, _text
from ._errors import Fatal, Paused, QuorateError, Retry, TaskFailedError, WorkerUnavailableError
from ._logbook import _Logbook
from ._records import Record, _fields
from ._replayed_output import _ReplayedOutput
from ._reports import _logged_report_of, _report_of
from ._saved_values import _after_json, _details_of, _fatal_if_invalid, _saved_error
from ._step_function import Step, _call, _call_within, _enclosing, _RetryPolicy
from ._timing import _ANSWER, _LOOK, _now, _pause, _wait_ms
from ._typed_records import VoteDecision
from ._votes import _Vote
from ._waits import _Waits

if TYPE_CHECKING:
    from ._context import Context

_NAME = r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]{1,256}"
_NAME_RULE = "one line of 1 to 256 characters"
# Time for which a step waits for room in the cluster.
_ROOM = 60.0
# Time for which a handler's own error waits for its open steps. The error may be its timeout for one that hangs.
_OPEN_STEPS = 5.0
# The reports with which a task leaves its worker until a wait ends.
_SUSPENSIONS = ("wait", "suspend")


class _Steps:
    """The steps of one run. A call returns what is saved under its name, or ends the run.

    So no handler takes a branch that its next run would not take. The coroutines suspend only in an event loop, so they
    serve plain handlers too.
    """

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        # The verb and the body with which the run ends, whatever its handler does from now on.
        self.report: tuple[str, dict[str, Any]] | None = None
        self.logbook = _Logbook()
        # The handler's own thread, and its task if it is async.
        self.thread: threading.Thread | None = None
        self.main: asyncio.Task[Any] | None = None
        self._waits = _Waits(self)
        self._replay = _ReplayedOutput(ctx._write_output)
        self._names: set[str] = set()
        # Steps and checkpoints from their start to their save.
        self._open = 0
        self._checkpoints = 0
        self.has_written = False
        # The cluster's answer to the newest save.
        self._next = "continue"
        # The failed attempts of the steps that are not saved yet.
        self._failures: dict[str, int] = {}
        # One more than the highest position that the handler has got.
        self._seen = 0
        # True once the handler has got `Paused`. Its next run would not take the branches that it takes from then on.
        self._is_unwinding = False
        self._orders: dict[asyncio.AbstractEventLoop, _StepOrder] = {}
        # The calls in an event loop for which nothing has waited so far.
        self._unawaited: list[_Call] = []
        # Writes go one after the other, so that their positions are known. Those of an event loop need a thread.
        self._writing, self._writer = threading.Lock(), ThreadPoolExecutor(1, "quorate")

    @property
    def has_paused(self) -> bool:
        return self.report is not None and self._open == 0

    @property
    def is_at_work(self) -> bool:
        return self._open > 0

    @property
    def is_finishing(self) -> bool:
        """Steps in other threads are saved before a wait. One that has ended within the run has not waited for them."""
        return self.report is not None or (self.main is None and self._waits.has_begun and self.is_at_work)

    @property
    def is_writing(self) -> bool:
        return self._writing.locked()

    @property
    def _has_failed(self) -> bool:
        """True if the run ends for another reason than a wait."""
        return self.report is not None and self.report[0] not in _SUSPENSIONS

    @property
    def _may_go_on(self) -> bool:
        """Whether an open step may begin an attempt."""
        return self._next == "continue" and not (self._has_failed or self._ctx._has_returned or self._ctx.cancelled)

    def begin(self, verb: str, name: str | None, call: Coroutine[Any, Any, Any]) -> Any:
        """In an event loop, returns the call for its caller to await. Elsewhere, runs it and returns its value."""
        if not _is_in_loop():
            return _for_caller(call)
        watched = _Call(f"ctx.{verb}(…)" if name is None else f"ctx.{verb}({name!r}, …)", call, self.note_awaits)
        with self._ctx._lock:
            self._unawaited.append(watched)
        self.note_task()
        return watched

    def note_task(self) -> None:
        """The task is not suspended while the current task of the event loop has work of its own."""
        if _is_in_loop() and (task := asyncio.current_task()):
            with self._ctx._lock:
                self._waits.tasks.add(task)

    def output(self, text: str) -> None:
        if self._enclosing_step():
            self._ctx._write_output(text)
        else:
            self._replay.write(text)

    def end_replay(self) -> None:
        with self._ctx._lock:
            self._replay.end()

    def note_awaits(self) -> None:
        with self._ctx._lock:
            self._unawaited = [call for call in self._unawaited if not call.is_awaited]

    def demand_awaits(self) -> None:
        """Raises `Fatal` if the handler, which returns now, has left a call behind."""
        self.note_awaits()
        for call in self._unawaited:
            # Once a step has ended, the other task may be the loser of a race.
            if not (call.is_cancelled or (self._seen and call.is_held)):
                call.refuse()

    def load(self) -> None:
        ctx = self._ctx
        self.thread = threading.current_thread()
        if ctx._task.get("steps") or ctx._task.get("hasCheckpoint"):
            answer = self._insist("GET", _path("tasks", ctx._task.id, f"/steps?fence={ctx.fence}"))
            waits = {wait["name"]: wait["kind"].replace("race", "join") for wait in answer.get("waits", ())}
            self.logbook.open_waits.update(waits)
            self.logbook.add([self._with_results(step) for step in answer["items"]])
            self._replay.begin([*self.logbook.steps, *waits], answer.get("pausedAfter"))
            self._failures = {retry["name"]: retry["attempts"] for retry in answer.get("retries", ())}
            ctx.saved = answer.get("saved")
            if ctx.cancelled:
                raise Paused

    def read_news(self, wait: float = 0) -> None:
        """Adds the steps that the copy lacks. With `wait`, it asks once, and waits so long for the first."""
        steps = self._news(wait)
        with self._writing:
            self.logbook.add(steps)

    def _news(self, wait: float = 0) -> list[dict[str, Any]]:
        ctx = self._ctx
        query: dict[str, Any] = {"fence": ctx.fence, "from": len(self.logbook.steps)}
        target = _target(_path("tasks", ctx._task.id, "/steps"), wait, **query)
        answer = (
            ctx._nodes.ask("GET", target, None, wait + _ANSWER) if wait and ctx._nodes else self._insist("GET", target)
        )
        return [self._with_results(step) for step in answer["items"]]

    def _with_results(self, step: dict[str, Any]) -> dict[str, Any]:
        """Reads the results of children that didn't fit into the answer."""
        name, value = step["name"], step["value"]
        if step["kind"] == "join" and value:
            return {**step, "value": [self._whole(name, child["id"], child) for child in value]}
        return {**step, "value": self._whole(name, value["task"], value)} if step["kind"] == "call" else step

    def close(self) -> None:
        self._writer.shutdown(wait=False)

    def read_input(self, other: str) -> Record:
        """The outcome of a child or predecessor."""
        rest = f"/inputs/{quote(other, safe='')}?fence={self._ctx.fence}"
        return self._insist("GET", _path("tasks", self._ctx._task.id, rest))

    def _whole(self, step: str, id: str, child: dict[str, Any]) -> dict[str, Any]:
        if not child.pop("omitted", False):
            return child
        try:
            found = self.read_input(id)
        except QuorateError as error:
            raise Retry(f"step {step} lacks the outcome of its child {id}: {error.detail}") from error
        if child["state"] == "succeeded":
            return {**child, "result": found.get("result")}
        return {**child, "error": found.get("error", child["state"])}

    async def after_error(self, error: BaseException) -> None:
        """Saves the open steps before the handler's error is reported, because a retry would repeat them."""
        is_saved = isinstance(error, Fatal) and self.logbook.has_failed_step and not self._is_unwinding
        if not isinstance(error, Exception) or not (is_saved or (self._open and not self.report)):
            return
        with contextlib.suppress(Paused):
            self.pause(*_logged_report_of(error, self._ctx))
        await _until(lambda: self._ctx.cancelled, math.inf if self.logbook.has_failed_step else _OPEN_STEPS)
        self._ctx._stop("paused")

    async def step(self, name: str, run: Callable[..., Any], options: Callable[[], _RetryPolicy]) -> Any:
        return await self._once(name, "run", partial(self._run, name, run, options))

    async def on_cancel(self, name: str, task: dict[str, Any] | None) -> None:
        async def write() -> dict[str, Any]:
            # A `finally` block must not withdraw the clean-up that the cancel calls for.
            if task is None and self._ctx.cancelled:
                self.pause("release", {})
            with _fatal_if_invalid(f"step {name}"):
                body = None if task is None else _fields(**task)
            step = {"name": saved_as, "kind": "cleanup", "value": None}
            return await self._append("cleanup", step, self._seen, name=name, task=body)

        saved_as = f"{name}:withdrawn" if task is None else name
        await self._once(saved_as, "cleanup", write)

    async def save(self, value: Any, stay: bool) -> None:
        async with self._opened():
            # The handler may have caught the end of its run, and moved its checkpoint beyond an unsaved step.
            if self._is_unwinding and self._has_failed and self._enclosing_step() is None:
                raise Paused
            with self._ctx._lock:
                seq = self._checkpoints = self._checkpoints + 1
                self._replay.end()
            value = _after_json("the checkpoint", value)
            await self._write("the checkpoint", "checkpoint", value=value, seq=seq, stay=stay)
            self._ctx.saved = value
            # The step around it is paid for, so that is saved first.
            if self._next != "continue" and self._enclosing_step() is None:
                self.pause("release", {})

    async def sleep(self, name: str, seconds: object) -> None:
        await self._wait(name, "sleep", lambda: {"ms": _wait_ms(seconds)})

    async def wait_for(self, name: str, signals: str | Sequence[str], timeout: object) -> Record | None:
        def terms() -> dict[str, Any]:
            return _fields(signals=_names(signals), ms=None if timeout is None else _wait_ms(timeout))

        found = await self._wait(name, "signal", terms)
        return found and Record(found)

    async def spawn(self, name: str, tasks: Iterable[dict[str, Any]], detached: bool) -> list[str]:
        async def submit() -> dict[str, Any]:
            with _fatal_if_invalid(f"step {name}"):
                bodies = [_submission_of(task) for task in tasks]
            step = {"name": name, "kind": "spawn"}
            return await self._append("children", step, self._seen, name=name, tasks=bodies, detached=detached)

        ids: list[str] = await self._once(name, "spawn", submit)
        return ids

    async def call(self, name: str, task: Any, payload: Any, fields: dict[str, Any]) -> Any:
        definition = _definition_of(task)
        step = await self._outcome_of_wait(name, "call", lambda: {"call": definition._body_of(payload, fields)})
        if "error" in step:
            raise TaskFailedError(step["error"], step["value"]["task"], step["value"]["state"])
        try:
            return definition._result_in(step["value"].get("result"))
        except (TypeError, ValueError) as error:
            raise Fatal(f"step {name} has a wrong result: {error}") from error

    async def vote(self, name: str, make: Callable[[], _Vote]) -> VoteDecision:
        async with self._opened():
            with _fatal_if_invalid(f"step {name}"):
                vote = make()
        step = await self._outcome_of_wait(name, "vote", lambda: {"vote": vote.body})
        # A later step shows that the task has acted on the decision in its time.
        is_newest = step["position"] == len(self.logbook.steps) - 1 and not self.logbook.open_waits
        try:
            return vote.decision_in(step["value"], must_be_current=is_newest)
        except QuorateError as error:
            async with self._opened():
                raise Fatal(f"step {name}: {error.detail}") from error

    async def join(self, name: str, spawns: str | Sequence[str], first: bool) -> list[Record]:
        ends = await self._wait(name, "join", lambda: {"join": _names(spawns), "first": bool(first)})
        return [Record(end) for end in ends]

    async def ask(self, name: str, question: str) -> Any:
        async with self._opened():
            if not isinstance(question, str) or not question:
                raise Fatal("ask takes a name and a question")
        task = {"type": "question", "title": _text(question, 256), "payload": question, "requires": ["person"]}
        await self.spawn(name, [task], False)
        [answer] = await self.join(f"{name}:answer", name, False)
        if answer.state != "succeeded":
            advice = f"to ask again, retry the task with --from {name}"
            raise Fatal(f"step {name} got no answer: its question is {answer.state}; {advice}")
        return answer.result

    async def _wait(self, name: str, kind: str, terms: Callable[[], dict[str, Any]]) -> Any:
        return (await self._outcome_of_wait(name, kind, terms))["value"]

    async def _outcome_of_wait(self, name: str, kind: str, terms: Callable[[], dict[str, Any]]) -> dict[str, Any]:
        """The step that the wait becomes. Meanwhile the wait doesn't count as open work."""
        self._refuse_inside_step(name)
        async with self._opened():
            step = self._take(name, kind)
            if step is not None:
                return await self._in_turn(step)
            is_new = self.logbook.kind_of(name) is None
            # A wait that costs nothing may also begin after the budget is used up.
            if self.report or self._is_unwinding or (is_new and kind == "call" and not self._may_go_on):
                self.pause("release", {})
            with _fatal_if_invalid(f"step {name}"):
                # A copy, which the handler's later changes don't reach.
                body = json.loads(_json_text({"name": name, **terms()})) if is_new else None
            outcome = self._waits.begin(name, kind, body and {**body, "seen": self._seen})
        try:
            step = await _value_of(outcome)
            if step is None:
                await self._unwind_waiter()
            async with self._opened():
                return await self._in_turn(step)
        finally:
            self._waits.forget(name)

    async def _unwind_waiter(self) -> NoReturn:
        """If a task beside the handler's own got `Paused`, `asyncio.wait` would take it for the winner of a race."""
        await self._until_run_ends()
        main = self.main
        is_beside = main is not None and _is_in_loop() and asyncio.current_task() is not main
        if main is not None and is_beside and self._ctx._why == "paused" and not self._is_unwinding:
            if main not in self._waits.waiters.values():
                main.cancel()
        self._is_unwinding = True
        raise asyncio.CancelledError if is_beside else Paused

    async def _once(self, name: str, kind: str, make: Callable[[], Awaitable[dict[str, Any]]]) -> Any:
        """The value that is saved under the name. If there is none, `make` saves one."""
        self._refuse_inside_step(name)
        async with self._opened():
            step = self._take(name, kind)
            if step is None:
                if self._is_unwinding:
                    raise Paused
                # A clean-up task costs nothing, so it may always begin.
                if kind != "cleanup" and (self.report or not self._may_go_on):
                    self.pause("release", {})
                step = await make()
            await self._in_turn(step)
        if "error" in step:
            raise _saved_error(step["error"], step["value"])
        return step["value"]

    async def _in_turn(self, step: dict[str, Any]) -> dict[str, Any]:
        if _is_in_loop():
            loop = asyncio.get_running_loop()
            await self._orders.setdefault(loop, _StepOrder(loop)).turn_of(step["position"])
        with self._ctx._lock:
            self._seen = max(self._seen, step["position"] + 1)
            self._replay.on_outcome(step["position"])
        return step

    def _refuse_inside_step(self, name: str) -> None:
        if outer := self._enclosing_step():
            raise Fatal(f"step {name} is inside step {outer}; call it before or after that one")

    def _take(self, name: str, kind: str) -> dict[str, Any] | None:
        """Uses up the name, and returns its saved step."""
        if not isinstance(name, str) or not re.fullmatch(_NAME, name):
            raise Fatal(f"the name of a step must be {_NAME_RULE}: {name!r}")
        self.note_task()
        with self._ctx._lock:
            if name in self._names:
                raise Fatal(f"step {name} occurs twice in one run; in a loop, add a number to its name")
            self._names.add(name)
            self._replay.on_call(name)
        if (saved_kind := self.logbook.kind_of(name) or kind) != kind:
            raise Fatal(f"step {name} was saved as a {saved_kind}, and is now a {kind}; give it a new name")
        return self.logbook.steps.get(name)

    def _enclosing_step(self) -> str | None:
        step = _enclosing.get()
        return step.name if step is not None and step._ctx is self._ctx else None

    async def _run(self, name: str, run: Callable[..., Any], options: Callable[[], _RetryPolicy]) -> dict[str, Any]:
        if not callable(run):
            raise Fatal(f"step {name} needs a function: ctx.step(name, lambda step: …)")
        with _fatal_if_invalid(f"step {name}"):
            policy = options()
        began, seen = _now(), self._seen
        # A semaphore lets its next step in while the error of its last is still on its way out of the handler.
        for _ in range(_REACTION_TURNS if self.logbook.has_failed_step and _is_in_loop() else 0):
            await asyncio.sleep(0)
        end = await self._attempt_all(name, run, policy)
        ms = round(1000 * (_now() - began))
        return await self._append("steps", {"name": name, "kind": "run", **end}, seen, name=name, ms=ms, **end)

    async def _attempt_all(self, name: str, run: Callable[..., Any], policy: _RetryPolicy) -> dict[str, Any]:
        """Returns the outcome to save, or raises an error that fails the attempt of the task."""
        attempt = self._failures.get(name, 0)
        while True:
            await _until(lambda: not self._may_go_on, attempt and policy.pause_after(attempt))
            if not self._may_go_on:
                self.pause("release", {})
            attempt += 1
            step = Step(self._ctx, name, attempt)
            try:
                value = await (_call_within(policy.timeout_ms, step, run) if policy.timeout_ms else _call(step, run))
            except Exception as error:
                attempts = attempt if isinstance(error, Fatal) else policy.attempts
                # After a stop, the error may only say that the step was interrupted.
                if attempts is None or self._ctx.cancelled or isinstance(error, WorkerUnavailableError):
                    raise
                text = _report_of(error)[1]["error"]
                if attempt >= attempts:
                    return {"error": text, "value": _details_of(error)}
                await self._write(f"step {name}", "step-failures", name=name, attempt=attempt, error=text)
            else:
                return {"value": _after_json(f"step {name}", value)}

    async def _write(self, what: str, verb: str, **fields: Any) -> None:
        def send() -> None:
            with self._writing:
                self._send(what, verb, fields)

        # The effect has happened, so the write goes on if its caller is cancelled.
        await asyncio.shield(asyncio.wrap_future(self._writer.submit(send))) if _is_in_loop() else send()

    async def _append(self, verb: str, step: dict[str, Any], seen: int, /, **fields: Any) -> dict[str, Any]:
        """Saves a step, and returns it with its `position`."""
        name, logbook = step["name"], self.logbook

        def send() -> None:
            try:
                with self._writing:
                    has_rivals = bool(logbook.open_waits)
                    order = _fields(seen=seen if has_rivals or logbook.has_failed_step else None)
                    answer = self._send(f"step {name}", verb, {**fields, **order})
                    logbook.add(self._news() if has_rivals else ())
                    logbook.add([{"value": answer.get("ids"), **step}])
            except BaseException as error:
                logbook.abandon(name, error)

        outcome = logbook.outcome_of(name)
        self._writer.submit(send) if _is_in_loop() else send()
        saved: dict[str, Any] = await _value_of(outcome)
        return saved

    def open_waits(self, waits: Sequence[tuple[str, dict[str, Any]]]) -> None:
        """Takes their kinds and bodies."""
        bodies = [body for _, body in waits]
        first, last = bodies[0]["name"], bodies[-1]["name"]
        with self._writing:
            self._send(
                f"step {first}" if len(waits) == 1 else f"the steps {first} to {last}", "waits", {"waits": bodies}
            )
            self.logbook.open_waits.update({body["name"]: kind for kind, body in waits})

    def _send(self, what: str, verb: str, fields: dict[str, Any]) -> Record:
        """The caller holds `_writing`."""
        ctx = self._ctx
        try:
            with _fatal_if_invalid(what):
                data = _json_body({"fence": ctx.fence, **fields, **_fields(usage=ctx._news.get("usage"))})
            answer = self._insist("POST", _path("tasks", ctx._task.id, f"/{verb}"), data)
        except QuorateError as error:
            raise (Retry if _may_pass(error) else Fatal)(f"{what} can't be saved: {error.detail}") from error
        self._next = answer.next
        self.has_written = True
        if answer.next == "cancel":
            ctx._stop("cancelled")
        return answer

    def _insist(self, method: str, path: str, body: bytes | None = None) -> Record:
        """Repeats a request for as long as the attempt lasts, because a step's effect has happened."""
        ctx, room_ends, failures = self._ctx, _now() + _ROOM, 0
        if ctx._nodes is None:
            raise RuntimeError("only the context that a worker has made has steps")
        while True:
            try:
                return ctx._nodes.ask(method, path, body)
            except QuorateError as error:
                if error.code == "stale_fence":
                    ctx._stop("lost")
                if not _may_pass(error) or ctx._is_reported or (error.status == 429 and _now() >= room_ends):
                    raise
            failures += 1
            time.sleep(_pause(failures))

    @contextlib.asynccontextmanager
    async def _opened(self) -> AsyncIterator[None]:
        """Keeps the run from ending during a call. An error of the call ends it afterwards."""
        ctx = self._ctx
        with ctx._lock:
            self._open += 1
        try:
            try:
                yield
            except Exception as error:
                if self._enclosing_step():
                    raise
                self.pause(*_logged_report_of(error, ctx))
            finally:
                with ctx._lock:
                    self._open -= 1
                self._waits.notify()
        except Paused:
            await self._until_run_ends()
            self._is_unwinding = True
            raise

    async def _until_run_ends(self) -> None:
        # The other calls of this turn are heard first.
        if _is_in_loop():
            await asyncio.sleep(0)
        # asyncio would cancel the other open steps as the handler unwinds. Threads go on by themselves.
        while not self._ctx.cancelled and _is_in_loop() and not self._ctx._has_returned:
            await asyncio.sleep(_LOOK)

    def pause(self, verb: str, body: dict[str, Any]) -> NoReturn:
        """Ends the run. Of several reasons, a failure outranks a suspension, and a suspension a plain release."""
        with self._ctx._lock:
            first, before = self.report or ("release", {})
            # The loser of a race may outlast its handler.
            if not self._ctx._has_returned and (not before or (first in _SUSPENSIONS and body)):
                self.report = verb, body
                self._replay.on_suspended() if verb in _SUSPENSIONS else self._replay.end()
        self._waits.notify()
        raise Paused


async def _value_of(outcome: Future[Any]) -> Any:
    return await asyncio.wrap_future(outcome) if _is_in_loop() else outcome.result()


def _may_pass(error: QuorateError) -> bool:
    """A cluster that lacks the state version or the voters for a wait won't have them soon."""
    return error.is_temporary and error.code not in ("upgrade_unfinished", "byzantine_unavailable")


def _names(given: str | Sequence[str]) -> list[str]:
    names = [given] if isinstance(given, str) else list(given)
    if not all(isinstance(name, str) and re.fullmatch(_NAME, name) for name in names):
        raise ValueError(f"each of {names} must be {_NAME_RULE}")
    return names
