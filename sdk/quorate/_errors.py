"""The exceptions that callers catch and handlers raise."""

from __future__ import annotations

from typing import Any


class QuorateError(Exception):
    """A refused or unanswered request. `status` is 0 without an answer, and `data` is the whole answer.

    The code `outcome_unknown` says that a write may have taken effect.
    """

    def __init__(self, code: str, detail: str, status: int = 0, data: dict[str, Any] | None = None) -> None:
        super().__init__(code, detail)
        self.code, self.detail, self.status, self.data = code, detail, status, data or {}

    def __str__(self) -> str:
        return f"{self.code}: {self.detail}"

    @property
    def is_temporary(self) -> bool:
        """True if the error says nothing about the request itself."""
        # A proxy that has lost its nodes may answer with any status, such as 404.
        is_unanswered = self.code in ("unavailable", "outcome_unknown") and self.status != 413
        return is_unanswered or self.status >= 500 or self.status in (0, 408, 429) or self.code == "session_expired"

    @property
    def _is_unsure(self) -> bool:
        return self.code == "outcome_unknown" or self.status in (500, 504)


class NoResultError(QuorateError, AttributeError):
    """Raised for the `result` of a task that has not succeeded. `code` is its state, and `data` the task.

    It is an AttributeError too, so that `hasattr` and `getattr` with a default work.
    """


class Fatal(Exception):
    """Raised by a handler if another attempt would not help. The task is dead.

    A failed step raises a plain Fatal in each run. It has the attributes of the original error, whose class is `name`.
    """


class _RefusedFileError(QuorateError, Fatal):
    """Raised by `attach` for a file that no attempt may have."""


class TaskFailedError(Fatal):
    """Raised for a call whose task has not succeeded. `task` is its id, and `state` dead, cancelled or expired."""

    def __init__(self, message: str, task: str = "", state: str = "dead") -> None:
        super().__init__(message)
        self.task = task
        self.state = state


class Retry(Exception):
    """Raised by a handler to fail this attempt. Any other exception does the same, and is logged with its traceback."""


class WorkerUnavailableError(Exception):
    """Raised by a handler if no task could succeed at this worker for now, as at a usage limit.

    The task goes back without an attempt. The agent gets no task for `retry_after` seconds, which may be the text of
    a Retry-After header. Without a number, it rests for a time that doubles with each rest. All agents of its `account`
    rest with it. For a fault of this machine, such as a full disk, set `scope="agent"`.
    """

    def __init__(self, reason: str, retry_after: float | str | None = None, *, scope: str = "account") -> None:
        if scope not in ("account", "agent"):
            raise ValueError(f"the scope of a rest is account or agent, not {scope!r}")
        super().__init__(reason)
        self.reason, self.retry_after, self.scope = reason, retry_after, scope


class Paused(BaseException):
    """Ends a run of a handler at a wait, a failed step or a used-up budget. Catching it changes nothing."""


def _is_absence(error: QuorateError) -> bool:
    """True if the subject of a request doesn't exist. A route that the node doesn't know gets the same code."""
    return error.code == "not_found" and not error.detail.startswith("unknown path")
