"""The clock, spans of time, and the times that several modules share."""

from __future__ import annotations

import math
import random
import re
import sys
import time
from datetime import timedelta
from typing import Any

_now = time.monotonic
_SECONDS_IN = {"ms": 0.001, "s": 1, "min": 60, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400}
_MAX_WAIT = 365 * 86400
# One long poll. A frozen node holds it, so a longer one would delay the move to another node.
_POLL = 5.0
# Time for a node to answer, beyond what it was asked to wait.
_ANSWER = 3.0
# Time for which a result is offered to nodes that fail with internal errors, unless the lease is longer.
_REPORT = 60.0
# Time for a handler to end after it was told to. Then its task is reported without it.
_PATIENCE = 10.0
# Time between two looks at a flag that a signal handler or the clock changes.
_LOOK = 0.05
# The longest part of a wait for another thread. Between two parts, Ctrl-C arrives also on Windows.
_SLICE = 0.25
# A longer time between two looks shows that the process was frozen. No time limit counts that.
_MIN_PAUSE = 3.0


def _now_with_sleep() -> float:
    """A monotonic clock that goes on while the machine sleeps, as the cluster's time does."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin" and hasattr(time, "CLOCK_MONOTONIC"):
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    return time.monotonic()


def _pause(failures: int) -> float:
    return min(0.05 * 2.0 ** min(failures, 5), 1.0) * random.uniform(0.5, 1.5)


def _seconds_of(span: Any) -> float:
    """Reads a number, a timedelta, or a text such as 1h30m."""
    if not isinstance(span, str):
        return span.total_seconds() if isinstance(span, timedelta) else float(span)
    part = rf"(\d+(?:\.\d+)?) *({'|'.join(_SECONDS_IN)}) *"
    if not re.fullmatch(f"({part})+", span):
        raise ValueError(f"its time is {span!r}; give seconds, or a text such as 90s or 3d")
    return sum(float(amount) * _SECONDS_IN[unit] for amount, unit in re.findall(part, span))


def _wait_ms(span: object) -> int:
    """A time that has passed is 0."""
    if span is not None and (seconds := _seconds_of(span)) <= _MAX_WAIT:
        return math.ceil(1000 * max(seconds, 0))
    raise ValueError(f"its time is {span}; give one of up to {_MAX_WAIT // 86400} days")
