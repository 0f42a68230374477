"""One run's copy of the saved steps and open waits of its task."""

from __future__ import annotations

import threading
from collections.abc import Iterable
from concurrent.futures import Future
from typing import Any, Optional

# A saved step with its `position`, or None if the run ends first.
_Outcome = Optional[dict[str, Any]]


class _Logbook:
    """A leading part of the saved steps, and the waits that are open after it. Any thread may use it.

    While a wait is open, the cluster adds steps by itself, so only a read tells their positions.
    """

    def __init__(self) -> None:
        self.steps: dict[str, dict[str, Any]] = {}
        # The kinds of the steps that they will become, by name.
        self.open_waits: dict[str, str] = {}
        self.has_failed_step = False
        self._expected: dict[str, Future[_Outcome]] = {}
        self._lock = threading.RLock()

    def kind_of(self, name: str) -> str | None:
        with self._lock:
            return self.steps[name]["kind"] if name in self.steps else self.open_waits.get(name)

    def outcome_of(self, name: str) -> Future[_Outcome]:
        """These futures end in the order of the logbook."""
        outcome: Future[_Outcome] = Future()
        outcome.set_running_or_notify_cancel()
        with self._lock:
            if name in self.steps:
                outcome.set_result(self.steps[name])
            else:
                self._expected[name] = outcome
        return outcome

    def add(self, steps: Iterable[dict[str, Any]]) -> None:
        """Takes steps from a known position on."""
        with self._lock:
            for step in steps:
                placed = self.steps.setdefault(step["name"], {**step, "position": len(self.steps)})
                self.open_waits.pop(step["name"], None)
                self.has_failed_step |= "error" in step
                if outcome := self._expected.pop(step["name"], None):
                    outcome.set_result(placed)

    def abandon(self, name: str, error: BaseException | None = None) -> None:
        """Ends the future of a step that this run won't get."""
        with self._lock:
            if outcome := self._expected.pop(name, None):
                outcome.set_result(None) if error is None else outcome.set_exception(error)
