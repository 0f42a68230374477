"""Hands the stored messages of a worker's agent to its handler."""

from __future__ import annotations

import time
from typing import Callable

from ._encoding import _path, _target
from ._errors import QuorateError
from ._nodes import _Nodes
from ._reports import _log
from ._timing import _ANSWER, _LOOK, _POLL, _now, _pause
from ._typed_records import Message

_LONGEST_PAUSE = 30.0


class _MessageReader:
    """Handles one message at a time, and marks each as read once its handler has returned."""

    def __init__(self, nodes: _Nodes, agent: str, is_stopping: Callable[[], bool]) -> None:
        self._nodes = nodes
        self._path = _path("agents", agent, "/messages")
        self._is_stopping = is_stopping
        self.is_handling = False
        # The message that the handler is done with, until the cluster has marked it.
        self._unmarked: int | None = None

    def read(self, handle: Callable[[Message], object]) -> None:
        """Returns when the worker stops. Raises QuorateError if the cluster refuses the token."""
        failures = 0
        while not self._is_stopping():
            try:
                self._mark()
                box = self._nodes.ask("GET", _target(self._path, _POLL, limit=1), None, _POLL + _ANSWER)
                for message in box["items"]:
                    failures = 0 if self._has_handled(handle, Message(message)) else failures + 1
                self._rest(failures and min(0.125 * 2.0 ** min(failures, 8), _LONGEST_PAUSE))
            except QuorateError as error:
                # The worker registers again by itself.
                if not error.is_temporary and error.code != "unknown_agent":
                    raise
                self._rest(_pause(3))

    def _has_handled(self, handle: Callable[[Message], object], message: Message) -> bool:
        self.is_handling = True
        try:
            if self._is_stopping():
                return False
            try:
                handle(message)
            except Exception:
                _log.exception("the handler of message %d failed, and will get it again", message.number)
                return False
            self._unmarked = message.number
            self._mark()
            return True
        finally:
            self.is_handling = False

    def _mark(self) -> None:
        if self._unmarked is not None:
            self._nodes.ask("POST", f"{self._path}/read", {"upTo": self._unmarked})
            self._unmarked = None

    def _rest(self, seconds: float) -> None:
        end = _now() + seconds
        while _now() < end and not self._is_stopping():
            time.sleep(_LOOK)
