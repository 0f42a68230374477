"""Holds a lock for the time of a `with` block."""

from __future__ import annotations

import asyncio
import os
import socket
import sys
import time
from datetime import timedelta

from ._concurrency import _in_thread
from ._encoding import _path
from ._errors import QuorateError
from ._nodes import _Nodes
from ._records import _fields
from ._ticket import _Ticket
from ._timing import _LOOK, _now, _seconds_of

_MIN_LOCK_TTL, _MAX_LOCK_TTL = 1, 86400
_MAX_OWNER_LENGTH = 128


class HeldLock:
    """A grant of a lock. Pass it as `if_held` to a write, or give its `fence` to the resource that the lock protects.

    The fence is higher than that of every earlier holder.
    """

    def __init__(self, name: str, fence: int, ticket: _Ticket) -> None:
        self.name, self.fence = name, fence
        self._ticket = ticket
        self._why: str | None = None

    @property
    def lost(self) -> bool:
        """Becomes True before the lock can pass to another client, and stays so. Stop the work then."""
        # Looks at the clock itself, because a process that was frozen may run its work before it renews anything.
        if self._why is None and (why := self._ticket.why_unsafe()) is not None:
            self._why = why
        return self._why is not None

    def sleep(self, seconds: float | str | timedelta) -> bool:
        """Blocks, but no longer than until `lost`. Returns True after the whole time."""
        end = _now() + _seconds_of(seconds)
        while not self.lost and _now() < end:
            time.sleep(max(0.0, min(_LOOK, end - _now())))
        return not self.lost


class _LockBlock:
    """One use of a lock: the wait for it, and its release. `Client.lock` has the promises."""

    def __init__(
        self,
        nodes: _Nodes,
        timeout: float,
        name: str,
        slots: int,
        wait: float | str | timedelta,
        ttl: float | str | timedelta,
        value: str | None,
        owner: str | None,
    ) -> None:
        self._nodes, self._timeout, self._name = nodes, timeout, name
        self._path, self._wait = _lock_path(name), _seconds_of(wait)
        if not self._wait >= 0:
            raise ValueError(f"wait is {wait!r}; it must be 0 or more seconds")
        if not _MIN_LOCK_TTL <= _seconds_of(ttl) <= _MAX_LOCK_TTL:
            raise ValueError(f"ttl is {ttl!r}; it must be from {_MIN_LOCK_TTL} to {_MAX_LOCK_TTL} seconds")
        if owner is None:
            owner = f"{socket.gethostname()}:{os.getpid()}"[-_MAX_OWNER_LENGTH:]
        ttl_ms = round(1000 * _seconds_of(ttl))
        self._request = _fields(slots=slots, ttl_ms=ttl_ms, queue=self._wait > 0, value=value, owner=owner)
        self._ticket: _Ticket | None = None
        self._is_abandoned = False

    def __enter__(self) -> HeldLock:
        if self._ticket is not None:
            raise RuntimeError("call client.lock again for each `with` block")
        self._pid = os.getpid()
        try:
            self._held = self._acquire()
        except BaseException:
            self.abandon()
            raise
        return self._held

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        # A forked child has left the block. The ticket is its parent's.
        if self._pid != os.getpid():
            return
        if not self._held.lost:
            self._held._ticket.give_back(self._timeout)
            return
        self._held._ticket.give_back()
        # Ctrl-C, an exit and a cancellation go on as they are.
        if error is None or isinstance(error, Exception):
            raise QuorateError("lock_lost", f"the lock {self._name} was lost: {self._held._why}", 409) from error

    def abandon(self) -> None:
        """Leaves the line, or releases a lock whose block has not begun. Any thread may call it."""
        self._is_abandoned = True
        if self._ticket is not None:
            self._ticket.give_back()

    def _acquire(self) -> HeldLock:
        """A waiter whose ticket has expired, because it was frozen or cut off, joins the end of the line again."""
        end = _now() + self._wait
        # The first request fails in the usual time, because a wrong address would otherwise look like a long line.
        patience = self._timeout
        while True:
            ticket = self._ticket = _Ticket(self._nodes, self._path, self._request)
            if self._is_abandoned:
                raise QuorateError("aborted", "the caller has ended its wait for the lock")
            ticket.start(patience)
            if (fence := ticket.await_turn(end)) is not None:
                return HeldLock(self._name, fence, ticket)
            ticket.give_back()
            if _now() >= end:
                raise QuorateError("lock_busy", f"the wait for the lock {self._name} has ended", 409)
            patience = max(self._timeout, end - _now())


class _AsyncLockBlock:
    """The same for asyncio. It cancels the block when the lock is lost, as `asyncio.timeout` does at its time.

    Each wait has a thread of its own, because waiters could take all threads of a pool, and leave the holder none.
    """

    def __init__(self, block: _LockBlock) -> None:
        self._block = block
        self._has_cancelled = False

    async def __aenter__(self) -> HeldLock:
        try:
            held = await _in_thread(self._block.__enter__)
        except asyncio.CancelledError:
            await _in_thread(self._block.abandon)
            raise
        task = asyncio.current_task()
        assert task is not None, "a coroutine runs in a task"
        self._task = task
        self._earlier_cancels = task.cancelling() if sys.version_info >= (3, 11) else 0
        self._guard = asyncio.ensure_future(self._cancel_at_loss(held))
        return held

    async def __aexit__(self, _: object, error: BaseException | None, __: object) -> None:
        self._guard.cancel()
        if self._has_cancelled and self._withdraw_cancel() and isinstance(error, asyncio.CancelledError):
            error = None
        await _in_thread(self._block.__exit__, None, error, None)

    async def _cancel_at_loss(self, held: HeldLock) -> None:
        while not held.lost:
            await asyncio.sleep(_LOOK)
        self._has_cancelled = self._task.cancel()

    def _withdraw_cancel(self) -> bool:
        """False if another cancellation of the task is known."""
        if sys.version_info >= (3, 11):
            return self._task.uncancel() <= self._earlier_cancels
        return True


def _lock_path(name: str) -> str:
    if not name:
        raise ValueError("a lock needs a name")
    return _path("locks", name)


def _condition_of(if_held: HeldLock | tuple[str, int] | None) -> dict[str, object] | None:
    if if_held is None:
        return None
    if isinstance(if_held, HeldLock):
        return {"name": if_held.name, "fence": if_held.fence}
    if not isinstance(if_held, (tuple, list)) or len(if_held) != 2:
        raise TypeError(f"if_held is {if_held!r}; give a held lock, or a pair of its name and its fence")
    return {"name": if_held[0], "fence": if_held[1]}
