"""The client for asyncio."""

from __future__ import annotations

import asyncio
import math
import ssl
from collections.abc import AsyncGenerator, AsyncIterator, Coroutine, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractAsyncContextManager
from datetime import timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, Literal, Protocol, TypeVar, overload

from ._client import Client, _batch_pause, _has_ended
from ._definitions import TaskDefinition, _Payload, _Returned
from ._encoding import _path
from ._locks import HeldLock, _AsyncLockBlock, _LockBlock
from ._records import Record
from ._timing import _now
from ._typed_records import KeyRecord, KeyUpdate, LockRecord, TaskUpdate
from ._typed_tasks import AsyncTypedTasks
from ._watches import _event_watch, _family_watch, _key_watch, _Listener, _lock_watch, _prefix_watch

# Python 3.9 lacks these names. Type checkers bring their own `typing_extensions`.
if TYPE_CHECKING:
    from typing_extensions import Concatenate, ParamSpec

    _P = ParamSpec("_P")
    _R = TypeVar("_R", covariant=True)
    _Item = TypeVar("_Item", bound=Record)

    class _ClientMethod(Protocol[_P, _R]):
        __name__: str

        def __call__(_, self: Client, *args: _P.args, **fields: _P.kwargs) -> _R: ...


def _twin(method: _ClientMethod[_P, _R]) -> Callable[Concatenate[AsyncClient, _P], Coroutine[Any, Any, _R]]:
    async def call(self: AsyncClient, /, *args: _P.args, **fields: _P.kwargs) -> _R:
        job = partial(method, self._client, *args, **fields)
        return await asyncio.get_running_loop().run_in_executor(self._threads, job)

    call.__name__, call.__doc__ = method.__name__, method.__doc__
    return call


def _iterating_twin(
    method: _ClientMethod[_P, Iterator[_Item]],
) -> Callable[Concatenate[AsyncClient, _P], AsyncIterator[_Item]]:
    async def call(self: AsyncClient, /, *args: _P.args, **fields: _P.kwargs) -> AsyncIterator[_Item]:
        items = method(self._client, *args, **fields)
        while item := await asyncio.get_running_loop().run_in_executor(self._threads, next, items, None):
            yield item

    call.__name__, call.__doc__ = method.__name__, method.__doc__
    return call


class AsyncClient:
    """A Client for asyncio, with the same arguments. Up to 256 requests run at a time, each in a thread."""

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        timeout: float = 15.0,
        tls: ssl.SSLContext | None = None,
        context: str | None = None,
        learn_voters: bool | None = None,
    ) -> None:
        self._client = Client(
            endpoints, token=token, timeout=timeout, tls=tls, context=context, learn_voters=learn_voters
        )
        self._threads = ThreadPoolExecutor(256, "quorate")

    request = _twin(Client.request)
    _submit = _twin(Client._submit)
    _poll = _twin(Client._poll)
    submit = _twin(Client.submit)
    submit_all = _twin(Client.submit_all)
    tasks = _iterating_twin(Client.tasks)
    approve = _twin(Client.approve)
    reject = _twin(Client.reject)
    cancel = _twin(Client.cancel)
    retry = _twin(Client.retry)
    signal = _twin(Client.signal)
    steps = _twin(Client.steps)
    set_budget = _twin(Client.set_budget)
    output = _twin(Client.output)
    file = _twin(Client.file)
    submit_batch = _twin(Client.submit_batch)
    batch = _twin(Client.batch)
    retry_batch = _twin(Client.retry_batch)
    cancel_batch = _twin(Client.cancel_batch)
    rerun = _twin(Client.rerun)
    erase = _twin(Client.erase)
    task_history = _twin(Client.task_history)
    history_stats = _twin(Client.history_stats)
    results = _iterating_twin(Client.results)
    history = _iterating_twin(Client.history)
    agents = _iterating_twin(Client.agents)
    publish = _twin(Client.publish)
    wake = _twin(Client.wake)
    get = _twin(Client.get)
    put = _twin(Client.put)
    touch = _twin(Client.touch)
    delete = _twin(Client.delete)
    txn = _twin(Client.txn)
    get_lock = _twin(Client.get_lock)
    break_lock = _twin(Client.break_lock)
    send_message = _twin(Client.send_message)
    messages = _twin(Client.messages)
    read_messages = _twin(Client.read_messages)
    decide = _twin(Client.decide)
    queues = _iterating_twin(Client.queues)
    queue = _twin(Client.queue)
    queue_stats = _twin(Client.queue_stats)
    set_queue = _twin(Client.set_queue)
    delete_queue = _twin(Client.delete_queue)
    schedules = _iterating_twin(Client.schedules)
    schedule = _twin(Client.schedule)
    set_schedule = _twin(Client.set_schedule)
    pause_schedule = _twin(Client.pause_schedule)
    resume_schedule = _twin(Client.resume_schedule)
    delete_schedule = _twin(Client.delete_schedule)

    @overload
    def task(self, id: str, *, wait: float = 0) -> Coroutine[Any, Any, Record]: ...

    @overload
    def task(self, id: TaskDefinition[_Payload, _Returned]) -> AsyncTypedTasks[_Payload, _Returned]: ...

    def task(
        self, id: str | TaskDefinition[Any, Any], *, wait: float = 0
    ) -> Coroutine[Any, Any, Record] | AsyncTypedTasks[Any, Any]:
        """Like Client.task. For a definition, await the methods of its result: `await client.task(d).run(payload)`."""
        if isinstance(id, TaskDefinition):
            return AsyncTypedTasks(self, id)
        return self.request("GET", _path("tasks", id), wait=wait)

    def follow(self, id: str) -> AsyncGenerator[TaskUpdate, None]:
        return _family_watch(self._client._nodes, id).async_changes()

    def events(
        self,
        kinds: Sequence[str] = (),
        *,
        after: int | Sequence[int] = 0,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
    ) -> AsyncGenerator[Record, None]:
        return _event_watch(self._client._nodes, kinds, after, on_stale, on_current).async_changes()

    async def wait(self, id: str, timeout: float = math.inf) -> Record:
        """Returns the task when it has ended, in whatever state. Raises TimeoutError after `timeout` seconds."""
        end = _now() + timeout
        while not _has_ended(task := await self._poll(id, end), end):
            pass
        return task

    async def wait_batch(self, id: str, timeout: float = math.inf) -> Record:
        start = _now()
        while not _has_ended(batch := await self.batch(id), start + timeout, "batch"):
            await asyncio.sleep(_batch_pause(start))
        return batch

    def lock(
        self,
        name: str,
        *,
        slots: int = 1,
        wait: float | str | timedelta = math.inf,
        ttl: float | str | timedelta = 30,
        value: str | None = None,
        owner: str | None = None,
    ) -> AbstractAsyncContextManager[HeldLock, None]:
        """Like Client.lock, for `async with`. If the lock is lost, the block is cancelled, and raises `lock_lost`."""
        nodes, timeout = self._client._nodes, self._client._timeout
        return _AsyncLockBlock(_LockBlock(nodes, timeout, name, slots, wait, ttl, value, owner))

    def watch(
        self, key: str, *, on_stale: _Listener | None = None, on_current: _Listener | None = None
    ) -> AsyncGenerator[KeyRecord | None, None]:
        """Like Client.watch. The listeners run in the event loop, and may be async. A cancellation ends the watch."""
        return _key_watch(self._client._nodes, key, on_stale, on_current).async_changes()

    @overload
    def watch_prefix(
        self,
        prefix: str,
        *,
        whole: Literal[False] = False,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
    ) -> AsyncGenerator[KeyUpdate, None]: ...

    @overload
    def watch_prefix(
        self,
        prefix: str,
        *,
        whole: Literal[True],
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
    ) -> AsyncGenerator[dict[str, KeyRecord], None]: ...

    def watch_prefix(
        self,
        prefix: str,
        *,
        whole: bool = False,
        on_stale: _Listener | None = None,
        on_current: _Listener | None = None,
    ) -> AsyncGenerator[KeyUpdate | dict[str, KeyRecord], None]:
        return _prefix_watch(self._client._nodes, prefix, whole, on_stale, on_current).async_changes()

    def watch_lock(
        self, name: str, *, on_stale: _Listener | None = None, on_current: _Listener | None = None
    ) -> AsyncGenerator[LockRecord, None]:
        return _lock_watch(self._client._nodes, name, on_stale, on_current).async_changes()

    async def close(self) -> None:
        self._threads.shutdown(wait=False)
        self._client.close()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()
