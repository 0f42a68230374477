"""Wraps a user's handler."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import json
from collections.abc import Awaitable
from typing import Any, Callable

from ._awaits import _Relay
from ._concurrency import _without_exit
from ._context import Context
from ._definitions import Task, TaskDefinition
from ._encoding import _json_text
from ._errors import Fatal
from ._records import Record
from ._shapes import _Mismatch
from ._steps import _Steps
from ._timing import _now

Handler = Callable[[Record, Context], Any]


async def _with_awaits(handler: Awaitable[Any], steps: _Steps) -> Any:
    """Judges the calls at the moment of the return, before asyncio begins or cancels the tasks that are left."""
    steps.main = asyncio.current_task()
    steps.note_task()
    result = await _Relay(_without_exit(handler), steps.note_awaits)
    steps.demand_awaits()
    return result


async def _until_stopped(awaitable: Awaitable[Any], ctx: Context) -> Any:
    loop = asyncio.get_running_loop()
    running = asyncio.ensure_future(_with_awaits(awaitable, ctx._steps))
    if inspect.iscoroutine(awaitable):
        # If it is cancelled before its start, Python would warn that it was never awaited.
        running.add_done_callback(lambda _: awaitable.close())

    def cancel() -> None:
        # The loop may have been closed.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(running.cancel)

    async def watch() -> None:
        """The thread that renews the lease may still wait for a node when the lease ends."""
        while not running.done() and not ctx.cancelled:
            await asyncio.sleep(ctx._lease_ends - _now())

    ctx._on_stop = cancel
    if ctx.cancelled:
        running.cancel()
    watching = loop.create_task(watch())
    try:
        return await running
    except Exception as error:
        # `asyncio.run` would cancel the open steps.
        await ctx._steps.after_error(error)
        raise
    finally:
        watching.cancel()


def _with_checked_payload(check: Callable[[Any], Any], handler: Handler, task: Record, ctx: Context) -> Any:
    try:
        checked = check(task.payload)
    except Exception as error:
        raise Fatal(f"payload: {type(error).__name__}: {error}") from error
    # A function that only checks returns nothing.
    return handler(task if checked is None else Record(task, payload=checked), ctx)


def _with_definition(definition: TaskDefinition[Any, Any], handler: Handler, task: Record, ctx: Context) -> Any:
    """A payload or a result that doesn't fit would be the same in every attempt."""

    def checked(result: Any) -> Any:
        try:
            definition._result_in(json.loads(_json_text(result)))
        except (TypeError, ValueError) as error:
            raise Fatal(str(error) if isinstance(error, _Mismatch) else f"result: {error}") from error
        return result

    async def checked_later(returned: Awaitable[Any]) -> Any:
        return checked(await returned)

    try:
        payload = definition._payload_in(task.get("payload"))
    except (TypeError, ValueError) as error:
        raise Fatal(str(error)) from error
    returned = handler(Task(task, payload=payload), ctx)
    return checked_later(returned) if inspect.isawaitable(returned) else checked(returned)
