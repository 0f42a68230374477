"""Keeps the output outside steps from being written again when a handler is replayed."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Callable


class _ReplayedOutput:
    """Holds output back during a replay. It drops that once a later call shows that an earlier run has come so far.

    The caller holds the lock of the context.
    """

    def __init__(self, write: Callable[[str], None]) -> None:
        self._write = write
        # None once the replay is over.
        self._held: list[str] | None = None
        # The steps and waits of earlier runs that the handler has yet to call.
        self._uncalled: set[str] = set()
        # The number of steps that the handler had got when it was last suspended.
        self._paused_after = -1
        self._seen = 0

    def begin(self, known: Iterable[str], paused_after: int | None) -> None:
        self._uncalled = set(known)
        self._paused_after = -1 if paused_after is None else paused_after
        self._held = [] if self._uncalled else None

    def write(self, text: str) -> None:
        if self._held is not None and (self._uncalled or self._seen <= self._paused_after):
            self._held.append(text)
        else:
            self._write(text)

    def on_call(self, name: str) -> None:
        if name not in self._uncalled:
            self.end()
        elif self._held is not None:
            self._held.clear()
        self._uncalled.discard(name)

    def on_outcome(self, position: int) -> None:
        self._drop_if_repeated()
        self._seen = max(self._seen, position + 1)
        if not self._uncalled and self._seen > self._paused_after:
            self.end()

    def on_suspended(self) -> None:
        self._drop_if_repeated()
        self.end()

    def end(self) -> None:
        held, self._held = self._held, None
        for text in held or ():
            self._write(text)

    def _drop_if_repeated(self) -> None:
        if self._held is not None and self._seen <= self._paused_after:
            self._held.clear()
