"""Orders the steps of an async handler, and notices a missing `await`."""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Coroutine, Generator
from typing import Any, Callable, NoReturn

from ._concurrency import _is_in_loop
from ._errors import Fatal

# Turns of an event loop in which a handler reacts to one step. Each level of nested tasks takes about three.
_REACTION_TURNS = 48


class _StepOrder:
    """Hands the outcomes of steps to the tasks of one event loop, in the order in which they were saved.

    The handler has reacted to one outcome before it gets the next, so `asyncio.wait` has the same winner in all runs.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._waiting: list[tuple[int, asyncio.Future[None]]] = []

    def turn_of(self, position: int) -> asyncio.Future[None]:
        if not self._waiting:
            self._loop.call_soon(self._hand_out, _REACTION_TURNS)
        turn = self._loop.create_future()
        heapq.heappush(self._waiting, (position, turn))
        return turn

    def _hand_out(self, after_turns: int) -> None:
        # The handler has reacted if the loop has nothing else to run. Only asyncio's own loops show that.
        if not getattr(self._loop, "_ready", True):
            after_turns = 0
        if after_turns == 0:
            _, turn = heapq.heappop(self._waiting)
            if not turn.cancelled():
                turn.set_result(None)
        if self._waiting:
            self._loop.call_soon(self._hand_out, after_turns - 1 if after_turns else _REACTION_TURNS)


class _Relay(Coroutine[Any, Any, Any]):
    """A coroutine that runs another one, and calls `on_turn` whenever that has run."""

    def __init__(self, inner: Coroutine[Any, Any, Any], on_turn: Callable[[], None]) -> None:
        self._inner, self._on_turn = inner, on_turn
        self.has_begun = False

    def _resume(self, how: Callable[..., Any], *args: Any) -> Any:
        self.has_begun = True
        try:
            return how(*args)
        finally:
            self._on_turn()

    def send(self, value: Any) -> Any:
        return self._resume(self._inner.send, value)

    def throw(self, *error: Any) -> Any:
        return self._resume(self._inner.throw, *error)

    def close(self) -> None:
        self.has_begun = True
        self._inner.close()

    def __next__(self) -> Any:
        return self.send(None)

    def __await__(self) -> Generator[Any, None, Any]:
        return self  # type: ignore[return-value]


class _Call(_Relay):
    """A call of `Context` in an event loop. Taking it for its value raises `Fatal`, which names the missing `await`."""

    def __init__(self, text: str, inner: Coroutine[Any, Any, Any], on_turn: Callable[[], None]) -> None:
        super().__init__(inner, on_turn)
        self._text, self._caller = text, asyncio.current_task()
        # The task that runs the call, if that is not its caller's, as after `create_task`.
        self._runner: asyncio.Task[Any] | None = None

    def send(self, value: Any) -> Any:
        if not self.has_begun and (task := asyncio.current_task()) is not self._caller:
            self._runner = task
        return super().send(value)

    @property
    def is_awaited(self) -> bool:
        """True at the moments in which something waits for it. `asyncio.wait` leaves no trace on a race's loser."""
        runner = self._runner
        if runner is None or runner.done():
            return self.has_begun
        # asyncio has no public view of a task's waiters.
        return bool(getattr(runner, "_callbacks", True))

    @property
    def is_held(self) -> bool:
        """True if another task has the call in a variable, as while it waits for a semaphore."""
        if self.has_begun or not _is_in_loop():
            return False
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            coroutine: Any = task.get_coro()
            while frame := getattr(coroutine, "cr_frame", None):
                if any(value is self for value in frame.f_locals.values()):
                    return True
                coroutine = coroutine.cr_await
        return False

    @property
    def is_cancelled(self) -> bool:
        """True if the handler has cancelled the task of this call, which has yet to notice that."""
        for task in asyncio.all_tasks() if _is_in_loop() else ():
            if task is self._runner or task.get_coro() is self:
                # Before Python 3.11, asyncio has no public view of that.
                awaited = getattr(task, "_fut_waiter", None)
                is_asked = getattr(task, "cancelling", bool)() or getattr(task, "_must_cancel", False)
                return bool(is_asked or (awaited is not None and awaited.cancelled()))
        return False

    def refuse(self, *_: object) -> NoReturn:
        raise Fatal(f"{self._text} is never awaited; in an async handler, write: await {self._text}")

    __bool__ = __getitem__ = __contains__ = refuse
    __hash__ = _Relay.__hash__

    def __eq__(self, other: object) -> bool:
        return self.refuse() if isinstance(other, (str, int, float, list, dict)) else self is other

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """Libraries ask `inspect.iscoroutine` whether to await a value."""
        return type(self._inner)

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("cr_", "__")):
            return getattr(self._inner, name)
        raise AttributeError(f"{self._text} has no {name} without await")

    def __repr__(self) -> str:
        return self._text
