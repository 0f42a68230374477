"""The times with which a patient worker outlasts an outage."""

from __future__ import annotations

import math
from datetime import timedelta
from typing import Any

from ._timing import _seconds_of

# The times of a patient worker: its longest patience, and the time to reach a node after an outage.
_MAX_PATIENCE, _RECONNECT = 12 * 3600, 4.0
# It stops a handler this long before the cluster may move the task, by a clock that may be faster by this factor.
_STOP, _DRIFT = 2.5, 1.02
# An agent's default time to live. Only a longer hold keeps a silent agent from being marked down.
_TTL_MS = 10_000


def _patient_interval(certain: float) -> float:
    return min(max(certain / 26, 1.0), 5.0)


def _hold_ms_of(patience: float | str | timedelta, registration: dict[str, Any]) -> int | None:
    """The time for which the cluster keeps the tasks of a patient agent after a renewal. A given ttl_ms wins."""
    seconds = _seconds_of(patience)
    if not 0 <= seconds <= _MAX_PATIENCE:
        raise ValueError(f"patience is {patience!r}; it must be from 0 to {_MAX_PATIENCE} seconds")
    if seconds == 0:
        return None
    if "group" in registration or registration.get("soft"):
        raise ValueError("a soft agent or the member of a group can't have patience; raise its ttl_ms")
    if "ttlMs" in registration:
        return registration["ttlMs"] if registration["ttlMs"] > _TTL_MS else None
    hold = (seconds + _RECONNECT + 2 * _patient_interval(seconds)) * _DRIFT + _STOP
    return max(_TTL_MS + 1, math.ceil(1000 * hold))
