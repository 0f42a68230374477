"""Calls the function of one step."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import sys
from concurrent.futures import Future
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Callable
from urllib.parse import quote

from ._concurrency import _for_caller, _is_in_loop, _start, _until, _without_exit
from ._timing import _wait_ms

if TYPE_CHECKING:
    from ._context import Context

_MAX_STEP_ATTEMPTS = 1000


class Step:
    """The argument of a step's function. A step runs again if its worker dies before the save, with the same `key`."""

    def __init__(self, ctx: Context, name: str, attempt: int = 1) -> None:
        self.name, self.attempt, self._ctx = name, attempt, ctx
        self._has_timed_out = False
        encoded = quote(name, safe=":@!*'()")
        self.key = f"{ctx._task.id}/{ctx._task.created_index}/{ctx._task.get('rewinds', 0)}/{encoded}"

    @property
    def cancelled(self) -> bool:
        """True after the step's timeout, and whenever `ctx.cancelled` is."""
        return self._has_timed_out or self._ctx.cancelled

    def spend(self, **amounts: float) -> None:
        """Adds to the attempt's usage, which is saved with the step: `step.spend(usd=0.02)`."""
        if any(amount < 0 for amount in amounts.values()):
            raise ValueError(f"usage {amounts} is not valid; no amount may be negative")
        with self._ctx._lock:
            before = self._ctx._news.get("usage", {})
            self._ctx.usage(**{unit: before.get(unit, 0) + float(amount) for unit, amount in amounts.items()})


# The step whose function is running.
_enclosing: ContextVar[Step | None] = ContextVar("quorate_step", default=None)


class _RetryPolicy:
    """The checked options of a step. Without any, `attempts` is None: an error then fails the attempt of the task."""

    def __init__(self, attempts: int | None, backoff: object, timeout: object) -> None:
        if attempts is None and backoff is not None:
            raise ValueError("its backoff needs attempts")
        if attempts is not None and not (isinstance(attempts, int) and 1 <= attempts <= _MAX_STEP_ATTEMPTS):
            raise ValueError(f"its attempts are {attempts!r}; give a whole number from 1 to {_MAX_STEP_ATTEMPTS}")
        self.attempts = attempts if timeout is None else attempts or 1
        self.timeout_ms = None if timeout is None else _wait_ms(timeout)
        if self.timeout_ms == 0:
            raise ValueError(f"its timeout is {timeout}; give at least 1 ms")
        self._first_pause = 1.0 if backoff is None else _wait_ms(backoff) / 1000

    def pause_after(self, failures: int) -> float:
        return min(self._first_pause * 2.0 ** (failures - 1), max(self._first_pause, 60))


async def _call(step: Step, run: Callable[..., Any]) -> Any:
    outside = _enclosing.set(step)
    try:
        value = run(step) if _needs_argument(run) else run()
        if not inspect.isawaitable(value):
            return value
        return await value if _is_in_loop() else asyncio.run(_without_exit(value))
    finally:
        _enclosing.reset(outside)


async def _call_within(timeout_ms: int, step: Step, run: Callable[..., Any]) -> Any:
    """After the timeout, cancels a coroutine. The function of a plain handler goes on in a thread of its own."""
    call: asyncio.Future[Any] | Future[Any]

    def in_thread() -> None:
        try:
            call.set_result(_for_caller(_call(step, run)))
        except BaseException as error:
            call.set_exception(error)

    if _is_in_loop():
        call = asyncio.ensure_future(_without_exit(_call(step, run)))
    else:
        call = Future()
        call.set_running_or_notify_cancel()
        _start(in_thread)
    try:
        await _until(call.done, timeout_ms / 1000)
        if call.done():
            return call.result()
        step._has_timed_out = True
        raise TimeoutError(f"step {step.name} timed out after {timeout_ms} ms")
    finally:
        call.cancel()


def _signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Python 3.14 would evaluate the annotations, whose names may be imported only under TYPE_CHECKING."""
    if sys.version_info >= (3, 14):
        from annotationlib import Format

        return inspect.signature(function, annotation_format=Format.STRING)
    return inspect.signature(function)


def _needs_argument(function: Callable[..., Any]) -> bool:
    # Some built-in functions, such as `time.time`, have no signature.
    with contextlib.suppress(ValueError):
        try:
            _signature_of(function).bind()
        except TypeError:
            return True
    return False
