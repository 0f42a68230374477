"""Saves and replays the steps of a run."""

from __future__ import annotations

import asyncio
import contextlib
import math
import re
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Coroutine, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, NoReturn
from urllib.parse import quote

from ._awaits import _REACTION_TURNS, _Call, _StepOrder
from ._concurrency import _for_caller, _is_in_loop, _until
from ._encoding import _json_body, _path, _text
from ._errors import Fatal, Paused, QuorateError, Retry, WorkerUnavailableError
from ._records import Record, _fields
from ._reports import _logged_report_of, _report_of
from ._saved_values import _after_json, _details_of, _fatal_if_invalid, _saved_error
from ._step_function import Step, _call, _call_within, _enclosing, _RetryPolicy
from ._timing import _LOOK, _now, _pause, _wait_ms

if TYPE_CHECKING:
    from ._context import Context

_NAME = r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]{1,256}"
_NAME_RULE = "one line of 1 to 256 characters"
# Time for which a step waits for room in the cluster.
_ROOM = 60.0
# Time for which a handler's own error waits for its open steps. The error may be its timeout for one that hangs.
_OPEN_STEPS = 5.0


class _Steps:
    """The steps of one run. A call returns what is saved under its name, or ends the run.

    So no handler takes a branch that its next run would not take. The coroutines suspend only in an event loop, so they
    serve plain handlers too.
    """

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        # The verb and the body with which the run ends, whatever its handler does from now on.
        self.report: tuple[str, dict[str, Any]] | None = None
        self._saved: dict[str, dict[str, Any]] = {}
        self._names: set[str] = set()
        # Steps and checkpoints from their start to their save.
        self._open = 0
        self._checkpoints = 0
        # The cluster's answer to the newest save.
        self._next = "continue"
        # The failed attempts of the steps that are not saved yet.
        self._failures: dict[str, int] = {}
        # The number of saved steps, and one more than the highest position that the handler has got.
        self._count = self._seen = 0
        self._has_failed_step = False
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
    def is_writing(self) -> bool:
        return self._writing.locked()

    @property
    def _has_failed(self) -> bool:
        """True if the run ends for another reason than a wait."""
        return self.report is not None and self.report[0] != "wait"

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
        return watched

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
        if ctx._task.get("steps") or ctx._task.get("hasCheckpoint"):
            answer = self._insist("GET", _path("tasks", ctx._task.id, f"/steps?fence={ctx.fence}"))
            for position, step in enumerate(answer["items"]):
                if step["kind"] == "join" and step["value"]:
                    step["value"] = [self._whole(step["name"], child) for child in step["value"]]
                self._saved[step["name"]] = {**step, "position": position}
                self._has_failed_step |= "error" in step
            self._failures = {retry["name"]: retry["attempts"] for retry in answer.get("retries", ())}
            self._count, ctx.saved = len(self._saved), answer.get("saved")
            if ctx.cancelled:
                raise Paused

    def close(self) -> None:
        self._writer.shutdown(wait=False)

    def read_input(self, other: str) -> Record:
        """The outcome of a child or predecessor."""
        rest = f"/inputs/{quote(other, safe='')}?fence={self._ctx.fence}"
        return self._insist("GET", _path("tasks", self._ctx._task.id, rest))

    def _whole(self, join: str, child: dict[str, Any]) -> dict[str, Any]:
        if not child.pop("omitted", False):
            return child
        try:
            found = self.read_input(child["id"])
        except QuorateError as error:
            raise Retry(f"step {join} lacks the outcome of its child {child['id']}: {error.detail}") from error
        if child["state"] == "succeeded":
            return {**child, "result": found.get("result")}
        return {**child, "error": found.get("error", child["state"])}

    async def after_error(self, error: BaseException) -> None:
        """Saves the open steps before the handler's error is reported, because a retry would repeat them."""
        is_saved = isinstance(error, Fatal) and self._has_failed_step and not self._is_unwinding
        if not isinstance(error, Exception) or not (is_saved or (self._open and not self.report)):
            return
        with contextlib.suppress(Paused):
            self._pause(*_logged_report_of(error, self._ctx))
        await _until(lambda: self._ctx.cancelled, math.inf if self._has_failed_step else _OPEN_STEPS)
        self._ctx._stop("paused")

    async def step(self, name: str, run: Callable[..., Any], options: Callable[[], _RetryPolicy]) -> Any:
        return await self._once(name, "run", partial(self._run, name, run, options))

    async def on_cancel(self, name: str, task: dict[str, Any] | None) -> None:
        async def write() -> dict[str, Any]:
            # A `finally` block must not withdraw the clean-up that the cancel calls for.
            if task is None and self._ctx.cancelled:
                self._pause("release", {})
            with _fatal_if_invalid(f"step {name}"):
                body = None if task is None else _fields(**task)
            return {**await self._write(f"step {name}", "cleanup", self._seen, name=name, task=body), "value": None}

        await self._once(f"{name}:withdrawn" if task is None else name, "cleanup", write)

    async def save(self, value: Any, stay: bool) -> None:
        async with self._opened():
            # The handler may have caught the end of its run, and moved its checkpoint beyond an unsaved step.
            if self._is_unwinding and self._has_failed and self._enclosing_step() is None:
                raise Paused
            with self._ctx._lock:
                seq = self._checkpoints = self._checkpoints + 1
            value = _after_json("the checkpoint", value)
            await self._write("the checkpoint", "checkpoint", value=value, seq=seq, stay=stay)
            self._ctx.saved = value
            # The step around it is paid for, so that is saved first.
            if self._next != "continue" and self._enclosing_step() is None:
                self._pause("release", {})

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
                bodies = [_fields(**task) for task in tasks]
            fields = {"name": name, "tasks": bodies, "detached": detached}
            saved = await self._write(f"step {name}", "children", self._seen, **fields)
            return {**saved, "value": saved.ids}

        ids: list[str] = await self._once(name, "spawn", submit)
        return ids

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
        def begin() -> NoReturn:
            with _fatal_if_invalid(f"step {name}"):
                body = {"name": name, **terms()}
            self._pause("wait", body)

        return await self._once(name, kind, begin)

    async def _once(self, name: str, kind: str, make: Callable[[], Awaitable[dict[str, Any]]]) -> Any:
        """The value that is saved under the name. If there is none, `make` saves one."""
        if outer := self._enclosing_step():
            raise Fatal(f"step {name} is inside step {outer}; call it before or after that one")
        async with self._opened():
            step = self._take(name, kind)
            if step is None:
                if self._is_unwinding:
                    raise Paused
                # A wait or a clean-up task costs nothing, so it may always begin.
                if kind in ("run", "spawn") and (self.report or not self._may_go_on):
                    self._pause("release", {})
                step = await make()
            if _is_in_loop():
                loop = asyncio.get_running_loop()
                await self._orders.setdefault(loop, _StepOrder(loop)).turn_of(step["position"])
            with self._ctx._lock:
                self._seen = max(self._seen, step["position"] + 1)
        if "error" in step:
            raise _saved_error(step["error"], step["value"])
        return step["value"]

    def _take(self, name: str, kind: str) -> dict[str, Any] | None:
        """Uses up the name, and returns its saved step."""
        if not isinstance(name, str) or not re.fullmatch(_NAME, name):
            raise Fatal(f"the name of a step must be {_NAME_RULE}: {name!r}")
        with self._ctx._lock:
            if name in self._names:
                raise Fatal(f"step {name} occurs twice in one run; in a loop, add a number to its name")
            self._names.add(name)
        saved = self._saved.get(name)
        if saved is not None and saved["kind"] != kind:
            raise Fatal(f"step {name} was saved as a {saved['kind']}, and is now a {kind}; give it a new name")
        return saved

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
        for _ in range(_REACTION_TURNS if self._has_failed_step and _is_in_loop() else 0):
            await asyncio.sleep(0)
        end = await self._attempt_all(name, run, policy)
        saved = await self._write(f"step {name}", "steps", seen, name=name, ms=round(1000 * (_now() - began)), **end)
        return {**saved, **end}

    async def _attempt_all(self, name: str, run: Callable[..., Any], policy: _RetryPolicy) -> dict[str, Any]:
        """Returns the outcome to save, or raises an error that fails the attempt of the task."""
        attempt = self._failures.get(name, 0)
        while True:
            await _until(lambda: not self._may_go_on, attempt and policy.pause_after(attempt))
            if not self._may_go_on:
                self._pause("release", {})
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

    async def _write(self, what: str, verb: str, seen: int | None = None, **fields: Any) -> Record:
        """A write with `seen` adds a step. Its answer has the `position` of that step."""
        send = partial(self._send, what, verb, seen, fields)
        try:
            # The effect has happened, so the write goes on if its caller is cancelled.
            return await asyncio.shield(asyncio.wrap_future(self._writer.submit(send))) if _is_in_loop() else send()
        except QuorateError as error:
            raise (Retry if error.is_temporary else Fatal)(f"{what} can't be saved: {error.detail}") from error

    def _send(self, what: str, verb: str, seen: int | None, fields: dict[str, Any]) -> Record:
        ctx = self._ctx
        with self._writing:
            news = _fields(usage=ctx._news.get("usage"), seen=seen if self._has_failed_step else None)
            with _fatal_if_invalid(what):
                data = _json_body({"fence": ctx.fence, **fields, **news})
            answer = self._insist("POST", _path("tasks", ctx._task.id, f"/{verb}"), data)
            if seen is not None:
                answer["position"], self._count = self._count, self._count + 1
                self._has_failed_step |= "error" in fields
            self._next = answer.next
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
                if not error.is_temporary or ctx._is_reported or (error.status == 429 and _now() >= room_ends):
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
                self._pause(*_logged_report_of(error, ctx))
            finally:
                with ctx._lock:
                    self._open -= 1
        except Paused:
            # The other calls of this turn are heard first.
            if _is_in_loop():
                await asyncio.sleep(0)
            # asyncio would cancel the other open steps as the handler unwinds. Threads go on by themselves.
            while _is_in_loop() and not ctx.cancelled and not ctx._has_returned:
                await asyncio.sleep(_LOOK)
            self._is_unwinding = True
            raise

    def _pause(self, verb: str, body: dict[str, Any]) -> NoReturn:
        """Of several reasons, a failure outranks a wait, and a wait a plain release."""
        with self._ctx._lock:
            first, before = self.report or ("release", {})
            # The loser of a race may outlast its handler.
            if self._ctx._has_returned:
                raise Paused
            if first == verb == "wait":
                both = f"the waits {before['name']} and {body['name']} are open at once"
                self.report = _report_of(Fatal(f"{both}; call one after the other, or give wait_for or join a list"))
            elif not before or (first == "wait" and body):
                self.report = verb, body
        raise Paused


def _names(given: str | Sequence[str]) -> list[str]:
    names = [given] if isinstance(given, str) else list(given)
    if not all(isinstance(name, str) and re.fullmatch(_NAME, name) for name in names):
        raise ValueError(f"each of {names} must be {_NAME_RULE}")
    return names
