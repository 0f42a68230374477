"""Hands the changes of a watch to a program, and says when the watch is stale."""

from __future__ import annotations

import asyncio
import contextlib
import inspect
import queue
import threading
from collections.abc import AsyncGenerator, Generator, Iterable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, Callable, Generic

from ._concurrency import _start
from ._encoding import _path
from ._feeds import _Change, _Feed, _key_feed, _lock_feed, _Proof, _Reader
from ._locks import _lock_path
from ._nodes import _Nodes
from ._prefix_feeds import _prefix_feeds, _whole_feeds
from ._records import Record
from ._reports import _log
from ._streams import _event_feeds, _update_feed
from ._timing import _SLICE, _now_with_sleep
from ._typed_records import KeyRecord, LockRecord, TaskUpdate

_STALE_AFTER = 10.0
# A stale watch needs proofs that are younger than this. Otherwise it could be stale again a moment later.
_CURRENT_WITHIN = _STALE_AFTER / 2
_Listener = Callable[[], object]


class _Watch(Generic[_Change]):
    """Reads the feed of each cell in a thread, while the program iterates. The listeners run where the program does.

    The watch is stale while some feed has given no proof for 10 s. Only the time in which the program waits counts.
    """

    def __init__(
        self,
        nodes: _Nodes,
        name: str,
        open_feeds: Callable[[_Reader], Sequence[_Feed[_Change]]],
        on_stale: _Listener | None,
        on_current: _Listener | None,
    ) -> None:
        if not all(each is None or callable(each) for each in (on_stale, on_current)):
            raise TypeError("on_stale and on_current must be functions")
        if on_stale is None:
            stale = "the watch of %r may be stale: for %d s it has had no proof that it is current; see on_stale"
            on_stale = partial(_log.warning, stale, name, _STALE_AFTER)
            on_current = on_current or partial(_log.warning, "the watch of %r is current again", name)
        self._on_stale, self._on_current = on_stale, on_current
        self._reader, self._open_feeds = _Reader(nodes), open_feeds
        # Items with the number of their feed. The feeds wait for a slow program.
        self._items: queue.Queue[tuple[int, Iterable[_Change] | _Proof | Exception | None]] = queue.Queue(1)
        self._waited = 0.0
        # The value of `_waited` at each feed's last proof.
        self._proven = [0.0]
        self._is_stale = False
        # Only the feed of a task's updates ends.
        self._has_ended = False

    def changes(self, stop: threading.Event | None) -> Generator[_Change, None, None]:
        with self._reading():
            while not self._has_ended and (stop is None or not stop.is_set()):
                taken = self._take()
                self._tell()
                for change in taken:
                    yield change
                    if stop is not None and stop.is_set():
                        return

    async def async_changes(self) -> AsyncGenerator[_Change, None]:
        thread = ThreadPoolExecutor(1, "quorate")
        with self._reading(), contextlib.ExitStack() as ending:
            ending.callback(thread.shutdown, wait=False)
            while not self._has_ended:
                taken = await asyncio.get_running_loop().run_in_executor(thread, self._take)
                if inspect.isawaitable(told := self._tell()):
                    await told
                for change in taken:
                    yield change

    @contextlib.contextmanager
    def _reading(self) -> Iterator[None]:
        try:
            _start(self._open)
            yield
        finally:
            self._reader.ended.set()

    def _open(self) -> None:
        try:
            feeds = self._open_feeds(self._reader)
            self._proven = [0.0] * len(feeds)
            for number, feed in enumerate(feeds):
                _start(self._pass_on, number, feed)
        except Exception as error:
            self._offer(0, error)

    def _pass_on(self, number: int, feed: _Feed[_Change]) -> None:
        try:
            for item in feed:
                if not self._offer(number, item):
                    return
            self._offer(number, None)
        except Exception as error:
            self._offer(number, error)

    def _offer(self, number: int, item: Iterable[_Change] | _Proof | Exception | None) -> bool:
        """False if the watch has ended."""
        while not self._reader.ended.is_set():
            with contextlib.suppress(queue.Full):
                self._items.put((number, item), timeout=_SLICE)
                return True
        return False

    def _take(self) -> list[_Change]:
        """Waits a short time. Returns the changes of one answer, or none."""
        began = _now_with_sleep()
        try:
            number, item = self._items.get(timeout=_SLICE)
        except queue.Empty:
            return []
        finally:
            self._waited += _now_with_sleep() - began
        if isinstance(item, Exception):
            raise item
        if isinstance(item, _Proof):
            self._proven[number] = max(self._proven[number], self._waited - item.age)
            return []
        self._has_ended = item is None
        return list(item or ())

    def _tell(self) -> object:
        is_stale = self._waited - min(self._proven) >= (_CURRENT_WITHIN if self._is_stale else _STALE_AFTER)
        if is_stale == self._is_stale:
            return None
        self._is_stale = is_stale
        listener = self._on_stale if is_stale else self._on_current
        return listener() if listener is not None else None


def _key_watch(
    nodes: _Nodes, key: str, on_stale: _Listener | None, on_current: _Listener | None
) -> _Watch[KeyRecord | None]:
    if not key:
        raise ValueError("a watch needs a key; to follow all keys, call watch_prefix('')")
    if key.endswith("/"):
        raise ValueError(f"watch follows one key, and {key!r} ends like a prefix; call watch_prefix")
    return _Watch(nodes, key, lambda reader: [_key_feed(reader, _path("kv", key))], on_stale, on_current)


def _prefix_watch(
    nodes: _Nodes, prefix: str, whole: bool, on_stale: _Listener | None, on_current: _Listener | None
) -> _Watch[Any]:
    if whole:
        return _Watch(nodes, prefix, lambda reader: _whole_feeds(reader, prefix), on_stale, on_current)
    return _Watch(nodes, prefix, lambda reader: _prefix_feeds(reader, prefix), on_stale, on_current)


def _lock_watch(
    nodes: _Nodes, name: str, on_stale: _Listener | None, on_current: _Listener | None
) -> _Watch[LockRecord]:
    path = _lock_path(name)
    return _Watch(nodes, name, lambda reader: [_lock_feed(reader, path)], on_stale, on_current)


def _family_watch(nodes: _Nodes, id: str) -> _Watch[TaskUpdate]:
    """An update is never out of date, so an outage needs no warning."""
    return _Watch(nodes, id, lambda reader: [_update_feed(reader, id)], lambda: None, None)


def _event_watch(
    nodes: _Nodes,
    kinds: Sequence[str],
    after: int | Sequence[int],
    on_stale: _Listener | None,
    on_current: _Listener | None,
) -> _Watch[Record]:
    return _Watch(nodes, "events", lambda reader: _event_feeds(reader, kinds, after), on_stale, on_current)
