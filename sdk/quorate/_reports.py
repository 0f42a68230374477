"""Turns a handler's error into the report of its attempt."""

from __future__ import annotations

import contextlib
import logging
import math
import traceback
from typing import TYPE_CHECKING, Any

from ._encoding import _text
from ._errors import Fatal, Retry, WorkerUnavailableError
from ._records import _fields

if TYPE_CHECKING:
    from ._context import Context

_log = logging.getLogger("quorate")
_MAX_REST = 31 * 86400
# Errors that a handler raises on purpose.
_MEANT = (Fatal, Retry, WorkerUnavailableError)


def _logged_report_of(error: BaseException, ctx: Context) -> tuple[str, dict[str, Any]]:
    if not isinstance(error, _MEANT) and ctx._why is None:
        _log.error("attempt %d of task %s failed", ctx.attempt, ctx._task.id, exc_info=error)
    return _report_of(error)


def _report_of(error: BaseException) -> tuple[str, dict[str, Any]]:
    """The verb and the body that report the error of a handler."""
    text, stack = type(error).__name__, None
    with contextlib.suppress(Exception):
        text = str(error) if isinstance(error, _MEANT) and error.args else repr(error)
        stack = _text("".join(traceback.format_exception(type(error), error, error.__traceback__)).rstrip(), 8192)
    if isinstance(error, WorkerUnavailableError):
        _log.warning("the worker rests: %s", text)
        reason, scope = _text(text, 256) or "unavailable", getattr(error, "scope", None)
        return "release", {"rest": _fields(reason=reason, for_ms=_rest_ms(error), scope=scope)}
    return "fail", _fields(error=_text(text, 4096), stack=stack, retryable=not isinstance(error, Fatal))


def _rest_ms(error: WorkerUnavailableError) -> int | None:
    """A time that has passed, or is no number, is as good as none."""
    with contextlib.suppress(AttributeError, TypeError, ValueError):
        if (seconds := float(error.retry_after or 0)) > 0:
            return math.ceil(1000 * min(seconds, _MAX_REST))
    return None
