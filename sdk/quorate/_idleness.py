"""Tells whether the tasks of an async handler only wait for the cluster and for each other.

asyncio has no public view of what a task waits for. Where this module can't tell, a task counts as busy.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable
from types import FrameType
from typing import Any

from ._awaits import _Relay

# The modules whose coroutines wait for other tasks, and never for the world.
_PASSIVE = ("asyncio.tasks", "asyncio.taskgroups", "asyncio.locks", "asyncio.queues")


def _are_idle(tasks: Iterable[asyncio.Future[Any]], waiters: Collection[object]) -> bool:
    """`waiters` are the tasks that are in a wait of the cluster."""
    unseen = list(tasks)
    seen = set(unseen)
    while unseen:
        each = unseen.pop()
        awaited = () if each.done() or each in waiters else _awaited_by(each)
        if awaited is None:
            return False
        unseen += [other for other in awaited if other not in seen]
        seen.update(awaited)
    return True


def _awaited_by(future: asyncio.Future[Any]) -> Collection[asyncio.Future[Any]] | None:
    """None if it may do something of its own, such as a request or a sleep."""
    if not isinstance(future, asyncio.Task):
        # The future of `gather` has children.
        return getattr(future, "_children", None)
    awaited = getattr(future, "_fut_waiter", None)
    if awaited is None or awaited.done():
        return None
    if isinstance(awaited, asyncio.Task) or hasattr(awaited, "_children"):
        return [awaited]
    frame = _innermost_frame(future)
    if frame is None or frame.f_globals.get("__name__") not in _PASSIVE or frame.f_code.co_name == "sleep":
        return None
    # These are the variables of `wait`, `wait_for` and `as_completed`, and the tasks of a group or an iterator.
    known = frame.f_locals
    groups = [known.get("fs"), [known.get("fut")] if frame.f_code.co_name == "wait_for" else None, known.get("todo")]
    groups += [getattr(known.get("self"), name, None) for name in ("_tasks", "_todo")]
    return [each for group in groups for each in group or () if asyncio.isfuture(each)]


def _innermost_frame(task: asyncio.Task[Any]) -> FrameType | None:
    frame = None
    coroutine: Any = task.get_coro()
    while True:
        while isinstance(coroutine, _Relay):
            coroutine = coroutine._inner
        if getattr(coroutine, "cr_frame", None) is None:
            return frame
        frame, coroutine = coroutine.cr_frame, coroutine.cr_await
