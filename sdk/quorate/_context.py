"""An attempt of a task, as its handler sees it, and its lease."""

from __future__ import annotations

import math
import re
import threading
import time
from collections.abc import Coroutine, Iterable, Sequence
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, overload
from urllib.parse import quote

from ._definitions import TaskDefinition, _Given, _Payload, _Returned
from ._encoding import _path, _text
from ._errors import QuorateError, _RefusedFileError
from ._nodes import _Nodes
from ._output import _Output
from ._patience import _DRIFT, _STOP, _patient_interval
from ._prompts import _rendered
from ._records import Record, _fields
from ._step_function import _RetryPolicy
from ._steps import _Steps
from ._timing import _ANSWER, _LOOK, _MIN_PAUSE, _PATIENCE, _REPORT, _now, _pause, _seconds_of, _wait_ms
from ._typed_records import VoteDecision
from ._votes import _Vote

_MAX_ATTACHED_BYTES = 8 * 1024 * 1024
# Time for a node to take a file.
_TRANSFER = 60.0


class Context:
    """One attempt of a task.

    `fence` rises with every assignment. Pass it to the systems that the task writes to, so that they can refuse an
    earlier holder. `traceparent`, `tracestate`, `baggage` and `correlation` may be None.

    A handler always starts at its top, and a step or wait whose name is saved returns its value at once. Once only
    waits are open, they raise `Paused`. An `async def` handler awaits these calls, or its task is dead. It may combine
    them like any coroutines. `saved` is the checkpoint, or None.
    """

    def __init__(
        self, claimed: dict[str, Any], ttl: float, nodes: _Nodes | None = None, hold_ms: int | None = None
    ) -> None:
        self.fence: int = claimed["fence"]
        self.attempt: int = claimed["attempt"]
        self.traceparent: str | None = claimed.get("traceparent")
        self.tracestate: str | None = claimed.get("tracestate")
        self.baggage: str | None = claimed.get("baggage")
        self.correlation: str | None = claimed.get("correlation")
        self.saved: Any = None
        self._task = Record({"id": claimed["taskId"], "queue": "default", "after": [], **claimed})
        if "prompt" in claimed:
            self._task["prompt"] = _rendered(claimed["prompt"], claimed["payload"])
        self._lease: float = claimed["leaseMs"] / 1000
        # The cluster takes all tasks of an agent that is silent for its ttl.
        self._ttl, self._safe = ttl, min(self._lease, ttl)
        # Set if the agent is patient.
        self._hold_ms = hold_ms
        # True if the node is crowded, and no one follows the output.
        self._is_unhurried = False
        self._lease_ends, self._renewed, self._must_renew = _now() + self._safe, -math.inf, False
        # True once the log has the attempt as running, so that a crash counts.
        self._has_started = False
        # When the lease of the running handler was last checked, and when its process woke from a long pause.
        self._looked: float | None = None
        self._woke: float | None = None
        self._times_out: float = _now() + claimed.get("attemptTimeoutMs", math.inf) / 1000
        self._lock = threading.RLock()
        self._why: str | None = None
        self._has_returned = self._is_reported = False
        self._on_stop: Callable[[], object] = lambda: None
        self._news: dict[str, Any] = {}
        self._output, self._has_news = _Output(), False
        self._nodes = nodes
        self._steps = _Steps(self)

    @property
    def cancelled(self) -> bool:
        """True after a cancel, a timeout, a lost lease, a wait, or a stop of the worker. The result is then ignored."""
        # Looks at the clock itself, because a process that was frozen runs its handlers before it renews anything.
        # The result of a patient worker is offered after any outage, and the cluster decides by its fence.
        if self._has_lapsed() and not (self._hold_ms and self._has_returned):
            self._stop("lost")
        if _now() >= self._times_out and not self._has_returned:
            self._stop("timed out")
        if self._steps.has_paused:
            self._stop("paused")
        return self._why is not None

    def step(
        self,
        name: str,
        run: Callable[..., Any],
        *,
        attempts: int | None = None,
        backoff: float | str | timedelta | None = None,
        timeout: float | str | timedelta | None = None,
    ) -> Any:
        """Calls `run`, with a `Step` if it needs an argument, and returns its value once that is saved as JSON.

        `Fatal` is saved too, and raised in each run. Any other exception ends the attempt, and can't be caught.
        With `attempts` or `timeout`, the last exception is saved like a `Fatal`. `backoff` is the pause after the first
        failure, by default 1 s. It doubles up to a minute.
        """
        options = partial(_RetryPolicy, attempts, backoff, timeout)
        return self._steps.begin("step", name, self._steps.step(name, run, options))

    @overload
    def call(
        self, name: str, task: TaskDefinition[_Payload, _Returned], payload: _Given[_Payload], **fields: Any
    ) -> _Returned: ...

    @overload
    def call(self, name: str, task: str, payload: Any = None, **fields: Any) -> Any: ...

    def call(self, name: str, task: str | TaskDefinition[Any, Any], payload: Any = None, **fields: Any) -> Any:
        """Starts a child of this definition or type, waits for it, and returns its checked result.

        `fields` are those of `Client.submit`. If the child doesn't succeed, each run raises `TaskFailedError`.
        """
        return self._steps.begin("call", name, self._steps.call(name, task, payload, fields))

    def vote(
        self,
        name: str,
        *,
        subject: str,
        kind: str = "decision",
        payload: Any = "",
        options: Sequence[str] = ("approve", "reject"),
        min_support: int | None = None,
        open_for: float | str | timedelta | None = None,
        valid_ms: int | None = None,
        genesis: str | None = None,
        chain: str | None = None,
    ) -> VoteDecision:
        """Asks the voters once, and waits for the end of their vote. They have `open_for`, by default a day.

        Check `outcome`: a rejection is an end too. With `genesis`, it verifies the certificate as `Client.decide` does.
        """

        def vote() -> _Vote:
            timeout_ms = None if open_for is None else _wait_ms(open_for)
            terms = {"min_support": min_support, "timeout_ms": timeout_ms, "valid_ms": valid_ms}
            return _Vote(subject, kind, payload, options, genesis, chain, **terms)

        decision: VoteDecision = self._steps.begin("vote", name, self._steps.vote(name, vote))
        return decision

    def on_cancel(self, name: str, task: dict[str, Any] | None) -> Any:
        """Saves a task that the cluster submits once if this task is cancelled or expires. None withdraws it."""
        return self._steps.begin("on_cancel", name, self._steps.on_cancel(name, task))

    def save(self, value: Any, *, stay: bool = False) -> Any:
        """Replaces the task's one checkpoint. With `stay`, the task prefers this agent after a wait or a restart."""
        return self._steps.begin("save", None, self._steps.save(value, stay))

    def wait_for(
        self, name: str, signals: str | Sequence[str] | None = None, *, timeout: float | str | timedelta | None = None
    ) -> Any:
        """Returns `name` and `value` of the oldest such signal, by default the step's own. None after the timeout."""
        names = name if signals is None else signals
        return self._steps.begin("wait_for", name, self._steps.wait_for(name, names, timeout))

    def ask(self, name: str, question: str) -> Any:
        """Returns a person's answer. Raises `Fatal` if the question is cancelled."""
        return self._steps.begin("ask", name, self._steps.ask(name, question))

    def spawn(self, name: str, tasks: Iterable[dict[str, Any]], *, detached: bool = False) -> Any:
        """Submits all children or none, and returns their ids. Unless `detached`, they end with their parent.

        The `type` of a child may be a definition.
        """
        return self._steps.begin("spawn", name, self._steps.spawn(name, tasks, detached))

    def join(self, name: str, spawns: str | Sequence[str], *, first: bool = False) -> Any:
        """Returns `id`, `state`, and `result` or `error` for each child of these spawns, once all have ended.

        With `first`, the list has only the first success, if there is one, and the others are cancelled.
        """
        return self._steps.begin("join", name, self._steps.join(name, spawns, first))

    def sleep(self, name: str | float | None = None, seconds: float | str | timedelta | None = None) -> Any:
        """With a name it is a wait, which holds no slot: `ctx.sleep("cool-off", "1h")`.

        With seconds alone it blocks, but no longer than until `cancelled`, and returns True after the whole time.
        """
        if isinstance(name, str):
            return self._steps.begin("sleep", name, self._steps.sleep(name, seconds))
        end = _now() + _seconds_of(seconds if name is None else name)
        while not self.cancelled and _now() < end:
            time.sleep(max(0.0, min(_LOOK, end - _now())))
        return not self.cancelled

    def progress(self, fraction: float, note: str | None = None) -> None:
        """Reports progress from 0 to 1. The cluster has it within a second or so."""
        if abs(fraction) <= 1e9:
            self._tell(progress=float(fraction), note=None if note is None else _text(note, 4096))

    def usage(self, **totals: float) -> None:
        """Reports what this attempt has used so far, in total, for the budget of its queue: `ctx.usage(usd=0.1)`."""
        usage = {**self._news.get("usage", {}), **{unit: float(amount) for unit, amount in totals.items()}}
        are_valid = (re.fullmatch(r"[A-Za-z][\w.-]{0,31}", unit, re.A) and 0 <= usage[unit] <= 1e9 for unit in usage)
        if len(usage) > 4 or not all(are_valid):
            raise ValueError(f"usage {usage} is not valid; it may have 4 units, each with an amount from 0 to 1e9")
        self._tell(usage=usage)

    def output(self, text: str) -> None:
        """Adds to the attempt's output. The history keeps its first 4 MiB and its last 64 KiB.

        A replay doesn't repeat what earlier runs have written outside their steps.
        """
        with self._lock:
            self._steps.output(text)

    def _write_output(self, text: str) -> None:
        self._output.write(text.encode(errors="replace"))

    def attach(self, name: str, content: bytes | str) -> Record:
        """Keeps a file of up to 8 MiB with this attempt, and returns once it is durable. Text is written as UTF-8.

        It blocks, so an `async def` handler calls it through `asyncio.to_thread`.
        """
        data = content.encode() if isinstance(content, str) else bytes(memoryview(content))
        if len(data) > _MAX_ATTACHED_BYTES:
            raise _RefusedFileError("too_large", f"file {name} has {len(data)} bytes; the limit is 8 MiB", 413)
        if self._nodes is None:
            raise RuntimeError("only the context that a worker has made can attach files")
        path = _path("tasks", self._task.id, f"/files/{quote(name, safe='')}?fence={self.fence}")
        end, failures = math.inf if self._hold_ms else _now() + _REPORT, 0
        while True:
            try:
                return self._nodes.ask("PUT", path, data, _TRANSFER)
            except QuorateError as error:
                if error.code in ("too_large", "invalid_argument"):
                    raise _RefusedFileError(error.code, error.detail, error.status, error.data) from error
                failures += 1
                if not error.is_temporary or _now() >= end or not self.sleep(_pause(failures)):
                    raise

    @property
    def _has_outcome(self) -> bool:
        """False after a stop from outside, which replaces whatever the handler has come to."""
        return self._why in (None, "paused")

    def _has_lapsed(self) -> bool:
        """After a pause of this process the cluster is asked first, because it may have stood still too."""
        with self._lock:
            now = _now()
            if self._looked is not None:
                if self._woke is None and now - self._looked >= self._safe / 2:
                    self._woke = now
                if now - self._looked >= _MIN_PAUSE:
                    self._times_out += now - self._looked
                self._looked = now
            return now >= self._lease_ends and (self._woke is None or now >= self._woke + _ANSWER)

    def _tell(self, **news: Any) -> None:
        with self._lock:
            self._news, self._has_news = {**self._news, **news}, True

    def _stop(self, why: str) -> None:
        with self._lock:
            # The thread that reports the result may still wait for a renewal.
            if why == "released" and self._has_returned:
                return
            is_first, self._why = self._why is None, self._why or why
        # A handler that has paused is unwinding, and a cancel would break into its `finally`.
        if is_first and why != "paused":
            self._on_stop()

    def _on_receipt(self, leased: float) -> None:
        """The cluster has confirmed the lease after this time. Until a renewal is due, the handler needs none."""
        # Only a renewal brings the long lease of a patient agent.
        if self._hold_ms or self._task["mustBegin"]:
            return
        self._renewed = leased
        if not self._is_due():
            self._lease_ends = leased + self._certain_for(self._task["leaseMs"])

    def _renew(self, nodes: _Nodes) -> bool:
        """Returns False if it has to be tried again. Each renewal repeats the progress, for a new leader."""
        with self._lock:
            offset, output = self._output.piece()
            self._has_news, self._must_renew = False, self._output.is_behind
            body = _fields(
                fence=self.fence, **self._news, output={"text": output.decode(), "offset": offset} if output else None
            )
        sent = _now()
        try:
            timeout = max(min(self._safe / 3, _ANSWER), 0.1)
            answer = nodes.ask("POST", _path("tasks", self._task.id, "/heartbeat"), body, timeout)
        except QuorateError as error:
            self._must_renew = error.is_temporary
            if not error.is_temporary:
                self._renewed = sent
                self._stop("lost")
            return not error.is_temporary
        with self._lock:
            self._output.drop_before(offset + len(output))
        # Counted from when it was sent, and shortened, so the handler stops first even if the leader's clock is fast.
        self._renewed, self._lease_ends = sent, sent + self._certain_for(answer.lease_ms)
        with self._lock:
            if _now() < sent + self._safe / 2:
                self._woke = None
        self._has_started = True
        self._is_unhurried = answer.get("unhurried", False)
        if answer.cancel_requested:
            self._stop("cancelled")
        return True

    def _certain_for(self, lease_ms: int) -> float:
        if self._hold_ms is None:
            return min(0.9 * lease_ms / 1000, 0.8 * self._ttl)
        return min(
            (self._hold_ms / 1000 - _STOP) / _DRIFT, 0.9 * lease_ms / 1000 if lease_ms < self._hold_ms else math.inf
        )

    def _outlast_outage(self, nodes: _Nodes, has_ended: Callable[[], bool]) -> None:
        """Waits until finished steps are saved and a node takes output, because the report would shut both out."""
        failures = 0
        while not has_ended() and (self._steps.is_writing or (self._output and not self._renew(nodes))):
            failures += 1
            time.sleep(_pause(failures))

    def _send_last_output(self, nodes: _Nodes) -> None:
        """The report ends the fence under which output has to be sent. If time runs out, only the end is sent."""
        end = _now() + _PATIENCE
        kept = (None, "paused", "cancelled")
        while self._output.is_behind and self._why in kept and _now() < end and self._renew(nodes):
            pass
        with self._lock:
            self._output.drop_head()
            self._output.repeat_last_words()
        while self._output and not self._renew(nodes) and self._has_outcome and _now() < end:
            time.sleep(_LOOK)

    def _is_due(self) -> bool:
        is_awaited = self._output and (not self._is_unhurried or self._output.is_behind)
        pause = min(self._lease / 3, self._ttl / 4, 0.25 if is_awaited else 1.0 if self._has_news else math.inf)
        if self._hold_ms:
            pause = min(pause, _patient_interval(self._certain_for(self._hold_ms)))
        return self._must_renew or _now() - self._renewed >= pause


if TYPE_CHECKING:

    class AsyncContext(Context):
        """The type of `ctx` in an `async def` handler, which awaits its calls and votes."""

        @overload  # type: ignore[override]
        def call(
            self, name: str, task: TaskDefinition[_Payload, _Returned], payload: _Given[_Payload], **fields: Any
        ) -> Coroutine[Any, Any, _Returned]: ...

        @overload
        def call(self, name: str, task: str, payload: Any = None, **fields: Any) -> Coroutine[Any, Any, Any]: ...

        def call(self, name: str, task: Any, payload: Any = None, **fields: Any) -> Any: ...

        async def vote(  # type: ignore[override]
            self,
            name: str,
            *,
            subject: str,
            kind: str = "decision",
            payload: Any = "",
            options: Sequence[str] = ("approve", "reject"),
            min_support: int | None = None,
            open_for: float | str | timedelta | None = None,
            valid_ms: int | None = None,
            genesis: str | None = None,
            chain: str | None = None,
        ) -> VoteDecision: ...

else:
    AsyncContext = Context
