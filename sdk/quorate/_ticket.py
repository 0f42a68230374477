"""A client's place in the line of a lock."""

from __future__ import annotations

import math
import threading
import time
import uuid
from typing import Any, Callable

from ._concurrency import _start
from ._encoding import _target
from ._errors import QuorateError, _is_absence
from ._nodes import _Nodes
from ._timing import _ANSWER, _POLL, _SLICE, _now, _now_with_sleep

# Time for which a client tries to return a ticket that no work depends on. Its caller wants to go on.
_BRIEFLY = 1.0
# A holder asks for news of a break only after this time, so that a short hold costs no further request.
_FIRST_ASK = 0.1


class _Ticket:
    """Joins the line of a lock, and renews itself in a thread until it ends.

    It counts its time from when its last confirmed request was sent, so it never believes in more time than the leader
    has promised. Even if an outage of half its time to live begins just before a renewal, more than a quarter is left
    to find a node again: ttl / 10 + ttl / 2 + ttl / 4 < ttl - warning.
    """

    def __init__(self, nodes: _Nodes, lock_path: str, request: dict[str, Any]) -> None:
        self._nodes, self._request = nodes, request
        self._path = f"{lock_path}/tickets/{uuid.uuid4().hex}"
        self._ttl: float = request["ttlMs"] / 1000
        self._renew_every = self._ttl / 10
        self._retry_after = min(self._ttl / 20, 0.25)
        self._answer_within = min(max(self._ttl / 5, 0.4), _ANSWER)
        # The holder is told to stop this long before its lock can pass.
        self._warning = min(self._ttl / 8, 3.0)
        self._news = threading.Condition()
        # Held while the ticket joins the line, so that its return doesn't overtake it.
        self._joining = threading.Lock()
        self._may_exist = False
        # When the last confirmed request was sent. None until the ticket is in the line.
        self._confirmed: float | None = None
        self._fence: int | None = None
        self._ended_by: Exception | None = None

    def start(self, patience: float) -> None:
        """Joins the line. An outage is waited out for `patience` seconds."""
        _start(self._keep, patience)

    def await_turn(self, end: float) -> int | None:
        """Returns the fence. None at the time `end`, or if the ticket has expired meanwhile.

        A grant counts only while half of the ticket's time is left: the client may have been frozen or cut off.
        """
        self._await(lambda: self._confirmed is not None, math.inf)
        self._await(lambda: self._fence is not None, end)
        if self._fence is not None:
            self._await(self._is_fresh, _now() + self._ttl)
        if self._ended_by is None:
            return self._fence if self._is_fresh() else None
        if _is_expiry(self._ended_by):
            return None
        raise self._ended_by

    def why_unsafe(self) -> str | None:
        """Says why the holder must stop. It takes no mutex, so signal handlers and forked children may ask."""
        if self._ended_by is not None:
            return self._ended_by.detail if isinstance(self._ended_by, QuorateError) else repr(self._ended_by)
        return "it was not renewed in time" if self._age >= self._ttl - self._warning else None

    def give_back(self, patience: float = _BRIEFLY) -> None:
        """Releases the lock, or leaves its line. If no node confirms that in time, a thread goes on trying.

        The ticket would not expire meanwhile, because the cluster gives it its full time again after an outage.
        """
        self._end(QuorateError("aborted", "the ticket was returned"))
        if self._joining.acquire(timeout=_BRIEFLY):
            self._joining.release()
        self._return(_now() + min(patience, self._ttl))
        if self._may_exist:
            _start(self._return, math.inf)

    def _return(self, end: float) -> None:
        while self._may_exist and (left := end - _now()) > 0:
            try:
                self._nodes.ask("DELETE", self._path, None, min(left, self._answer_within))
                self._may_exist = False
            except QuorateError as error:
                if error.is_temporary:
                    time.sleep(self._retry_after)
                else:
                    self._may_exist = False

    @property
    def _age(self) -> float:
        return math.inf if self._confirmed is None else _now_with_sleep() - self._confirmed

    def _is_fresh(self) -> bool:
        return self._age <= self._ttl / 2

    def _keep(self, patience: float) -> None:
        try:
            with self._joining:
                self._join(_now() + patience)
            while self._ended_by is None:
                self._renew()
        except Exception as error:
            self._end(error)

    def _join(self, end: float) -> None:
        sent = _now_with_sleep()
        while self._ended_by is None:
            was_unsure, self._may_exist = self._may_exist, True
            try:
                return self._confirm(sent, self._nodes.ask("PUT", self._path, self._request))
            except QuorateError as error:
                self._may_exist = was_unsure or error._is_unsure
                # A full line is refused at once.
                if not error.is_temporary or error.status == 429 or _now() + self._retry_after >= end:
                    raise
            self._rest(self._retry_after)

    def _renew(self) -> None:
        """A holder listens between its renewals. A waiter's renewal stays open, to learn of its turn at once."""
        wait = min(self._renew_every, _POLL) if self._fence is None else 0
        if self._fence is not None:
            self._listen_for_loss()
        if self._ended_by is not None:
            return
        sent, target = _now_with_sleep(), _target(f"{self._path}/renew", wait)
        try:
            self._confirm(sent, self._nodes.ask("POST", target, None, wait + self._answer_within))
        except QuorateError as error:
            if not error.is_temporary:
                raise
            self._rest(self._retry_after)

    def _listen_for_loss(self) -> None:
        """Returns when a renewal is due. If the node refuses to tell of a loss, the renewal does."""
        pause = _FIRST_ASK
        while True:
            self._await(lambda: self._age >= self._renew_every, _now() + min(pause, self._renew_every - self._age))
            if self._ended_by is not None or (wait := min(self._renew_every - self._age, _POLL)) <= 0:
                return
            try:
                self._nodes.ask("GET", _target(self._path, wait), None, wait + self._answer_within)
                pause = _FIRST_ASK
            except QuorateError as error:
                if _is_absence(error) or error.code == "unauthorized":
                    raise
                pause = self._retry_after if error.is_temporary else math.inf

    def _confirm(self, sent: float, answer: dict[str, Any]) -> None:
        with self._news:
            self._confirmed = sent
            self._fence = answer.get("fence", self._fence)
            self._news.notify_all()

    def _end(self, why: Exception) -> None:
        with self._news:
            self._ended_by = self._ended_by or why
            self._news.notify_all()

    def _rest(self, seconds: float) -> None:
        self._await(lambda: False, _now() + seconds)

    def _await(self, is_met: Callable[[], bool], end: float) -> None:
        """Waits for a condition, the time `end`, or the end of the ticket."""
        with self._news:
            while self._ended_by is None and not is_met() and (left := end - _now()) > 0:
                self._news.wait(min(left, _SLICE))


def _is_expiry(error: Exception) -> bool:
    return isinstance(error, QuorateError) and error.code == "not_found"
