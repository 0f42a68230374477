"""Runs the same code in threads and in event loops."""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Awaitable, Coroutine
from concurrent.futures import Future
from contextvars import copy_context
from functools import partial
from queue import SimpleQueue
from typing import Any, Callable, TypeVar

from ._timing import _LOOK, _now

_Result = TypeVar("_Result")


def _is_in_loop() -> bool:
    try:
        return asyncio.get_running_loop().is_running()
    except RuntimeError:
        return False


def _for_caller(call: Coroutine[Any, Any, Any]) -> Any:
    """In an event loop, returns the call for its caller to await. Elsewhere, runs it and returns its value."""
    if _is_in_loop():
        return call
    try:
        call.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("a step suspends only in an event loop")


async def _until(is_met: Callable[[], bool], seconds: float) -> None:
    """Waits for a condition, up to a time. The time passes in slices, so a pause of the process uses up only one."""
    pause = 0.001
    while seconds > 0 and not is_met():
        began = _now()
        if _is_in_loop():
            await asyncio.sleep(min(pause, seconds))
        else:
            time.sleep(min(pause, seconds))
        seconds, pause = seconds - min(_now() - began, 5 * _LOOK), min(2 * pause, _LOOK)


async def _without_exit(awaitable: Awaitable[Any]) -> Any:
    """asyncio would end the whole loop for a SystemExit, such as that of argparse."""
    try:
        return await awaitable
    except SystemExit as error:
        raise RuntimeError(f"the handler raised {error!r}") from error


def _start(job: Callable[..., object], *args: Any) -> threading.Thread:
    """As a daemon, so that a handler that never ends doesn't keep the process. It inherits context variables."""
    thread = threading.Thread(target=copy_context().run, args=(job, *args), name="quorate", daemon=True)
    thread.start()
    return thread


class _Threads:
    """Threads that last. A job never waits: it gets a new thread if none is idle."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        # None ends a thread.
        self._jobs: SimpleQueue[Callable[[], object] | None] = SimpleQueue()
        self._idle = 0
        self._is_closed = False

    def start(self, job: Callable[..., object], *args: Any) -> None:
        with self._lock:
            if self._idle > 0:
                self._idle -= 1
                self._jobs.put(partial(job, *args))
                return
        _start(self._serve, [partial(job, *args)])

    def close(self) -> None:
        """Each thread ends after its job."""
        with self._lock:
            self._is_closed = True
            for _ in range(self._idle):
                self._jobs.put(None)
            self._idle = 0

    def _serve(self, first: list[Callable[[], object]]) -> None:
        """`first` is a list, because a thread keeps its arguments, and a job may hold a payload."""
        job: Callable[[], object] | None = first.pop()
        while job:
            job()
            job = None
            with self._lock:
                if self._is_closed:
                    return
                self._idle += 1
            job = self._jobs.get()


def _in_thread(job: Callable[..., _Result], *args: Any) -> Awaitable[_Result]:
    """Runs a job in a new thread. The job goes on if its caller is cancelled."""
    outcome: Future[_Result] = Future()
    outcome.set_running_or_notify_cancel()

    def run() -> None:
        try:
            outcome.set_result(job(*args))
        except Exception as error:
            outcome.set_exception(error)

    _start(run)
    return asyncio.wrap_future(outcome)
