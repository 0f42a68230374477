"""Decides how many tasks a worker holds beyond its slots."""

from __future__ import annotations

# A worker holds as many tasks ahead as its handlers will begin within this time.
_PREFETCH = 0.05
# A task that has waited for a slot for so long goes back, because another worker may be free.
_MAX_SLOT_WAIT = 0.2
_MAX_AHEAD = 1000
# Failures in a row after which the tasks ahead go back. The agent's breaker opens only once the log has them.
_MAX_FAILURES = 3


class _Prefetch:
    """Follows the same rules as the worker in TypeScript. The caller holds a lock."""

    def __init__(self) -> None:
        # The moving average of the time for which a task takes up a slot.
        self._slot_time: float | None = None
        self._failures_in_row = 0
        # The limit of the tasks ahead: the successes since the handlers last kept failing.
        self._credit = _MAX_AHEAD

    @property
    def is_suspended(self) -> bool:
        """True while handlers keep failing. Those that fail at once are quick, and would spoil all tasks ahead."""
        return self._credit == 0

    def ahead(self, quick_slots: int) -> int:
        # A task ahead of slow handlers would be returned each time, and be dead in the end.
        if self._slot_time is None or self._slot_time > _MAX_SLOT_WAIT:
            return 0
        return min(int(quick_slots * _PREFETCH / max(self._slot_time, 1e-5)), self._credit)

    def on_slot_freed(self, seconds: float) -> None:
        self._slot_time = seconds if self._slot_time is None else (7 * self._slot_time + seconds) / 8

    def on_report(self, verb: str, body: dict[str, object]) -> None:
        if verb == "complete":
            self._failures_in_row = 0
            self._credit = min(self._credit + 1, _MAX_AHEAD)
        elif verb == "fail" and body.get("retryable", True):
            self._failures_in_row += 1
            self._credit = 0 if self._failures_in_row >= _MAX_FAILURES else self._credit
        elif "rest" in body:
            self._credit = 0
