"""Sends each request to a node that answers."""

from __future__ import annotations

import http.client
import json
import math
import os
import re
import ssl
import sys
import threading
from collections.abc import Sequence
from errno import EHOSTUNREACH
from functools import partial
from typing import Any, Callable, TypeVar
from urllib.parse import SplitResult

from ._encoding import _json_body
from ._errors import QuorateError
from ._records import Record
from ._settings import _choose_cluster, _learns_voters, _setting, _tls_of, _url_of
from ._timing import _ANSWER, _now
from ._voters import _connection_to, _Voters

_LOCAL_NETWORK = "; macOS may be blocking it: allow Python in System Settings > Privacy & Security > Local Network"
# As many as an AsyncClient has threads.
_MAX_IDLE_CONNECTIONS = 256
# Time after which a feature that a node lacks is tried again.
_UPGRADE_LOOK = 60.0
_Answer = TypeVar("_Answer")


class _NewFeature:
    """A route, or a field of a request, that a node of the last release lacks. The nodes may be upgraded any time."""

    def __init__(self, field: str | None = None) -> None:
        self._field = field
        self._lacks_until = -math.inf

    @property
    def is_offered(self) -> bool:
        return _now() >= self._lacks_until

    def is_refused_by(self, error: QuorateError) -> bool:
        """If so, the feature is not offered for a while."""
        if self._field is None:
            is_unknown = error.code == "method_not_allowed"
        else:
            is_unknown = error.code == "invalid_argument" and error.data.get("path") == self._field
        if is_unknown:
            self._lacks_until = _now() + _UPGRADE_LOOK
        return is_unknown


class _Nodes:
    """Kept connections to the nodes, for any number of threads. It stays with one node as long as that answers."""

    def __init__(
        self,
        endpoints: str | Sequence[str] | None,
        token: str | None,
        tls: ssl.SSLContext | None,
        context: str | None,
        learn_voters: bool | None,
    ) -> None:
        if endpoints and context is not None:
            raise ValueError("context and endpoints exclude each other; use one of them")
        cluster: dict[str, Any] = {"endpoints": endpoints} if endpoints else _choose_cluster(context)
        texts = cluster["endpoints"].split(",") if isinstance(cluster["endpoints"], str) else cluster["endpoints"]
        self._urls = list(dict.fromkeys(_url_of(text.strip()) for text in texts))
        token = token or os.environ.get("QUORATE_TOKEN") or _setting("QUORATE_TOKEN_FILE", cluster.get("tokenFile"))
        token = (token or "").strip()
        # `http.client` would quote it in its error.
        if not re.fullmatch("[ -~]*", token):
            raise ValueError("the token must be one line of printable ASCII; check where it was copied from")
        self._headers = {"Content-Type": "application/json", **({"Authorization": f"Bearer {token}"} if token else {})}
        if tls is None and any(url.scheme == "https" for url in self._urls):
            tls = _tls_of(cluster)
        self._tls = tls
        # An operator's token is for one node.
        learns = (_learns_voters() if learn_voters is None else learn_voters) and not token.startswith("qo_")
        self._voters = _Voters(self._urls, cluster, tls) if learns else None
        self._lock, self._moving = threading.Lock(), threading.Lock()
        # None until the first request.
        self._at: SplitResult | None = None
        self._failed: set[SplitResult] = set()
        self._idle: list[http.client.HTTPConnection] = []
        self._pid = os.getpid()

    @property
    def _given(self) -> list[SplitResult]:
        return self._voters.given if self._voters else self._urls

    def _notice_fork(self) -> None:
        """Processes that share a connection would read each other's answers."""
        if self._pid != os.getpid():
            self._idle, self._lock, self._moving, self._pid = [], threading.Lock(), threading.Lock(), os.getpid()

    def _node(self) -> SplitResult:
        self._notice_fork()
        if self._at is None:
            with self._moving:
                self._at = self._at or (self._voters.first_node() if self._voters else None) or self._urls[0]
        return self._at

    def ask(self, method: str, path: str, body: Any = None, timeout: float = _ANSWER, key: str | None = None) -> Record:
        """Asks one node. After a temporary error, the next request goes to another."""
        data = body if body is None or isinstance(body, bytes) else _json_body(body)
        url, headers = self._node(), {**self._headers, **({"Idempotency-Key": key} if key else {})}
        answer = self._ask_at(url, method, partial(self._send, url, method, path, data, headers), timeout)
        self._failed = set() if url in self._given else set(self._given)
        if self._voters:
            self._voters.refresh(url)
            if not self._voters.lists(url):
                self._leave(url)
        return answer

    def open(self, path: str, headers: dict[str, str], timeout: float) -> http.client.HTTPResponse:
        """Begins to read a stream at one node. Its connection ends with the response."""
        url = self._node()
        begin = partial(self._begin_stream, url, path, {**self._headers, **headers, "Connection": "close"})
        return self._ask_at(url, "GET", begin, timeout)

    def move_on(self) -> None:
        """The next request goes to another node."""
        self._leave(self._node())

    def of_cell(self, endpoints: Sequence[str]) -> _Nodes:
        """The nodes of another cell, with the same token. None without TLS gets a token that was meant for TLS."""
        is_secure = all(url.scheme == "https" for url in self._urls)
        usable = [url for url in endpoints if url.startswith("https:") or not is_secure]
        if not usable:
            raise QuorateError("wrong_cell", "no node of that cell has TLS", 421)
        other = _Nodes(usable, None, self._tls, None, False)
        # An operator's token is for one node.
        is_operator = self._headers.get("Authorization", "").startswith("Bearer qo_")
        other._headers = {} if is_operator else self._headers
        return other

    def _begin_stream(
        self, url: SplitResult, path: str, headers: dict[str, str], timeout: float, is_new: bool
    ) -> http.client.HTTPResponse:
        connection = _connection_to(url, self._tls, _ANSWER)
        try:
            self._connect(url, connection, needs_proof=url not in self._given)
            connection.sock.settimeout(timeout)
            connection.request("GET", url.path.rstrip("/") + path, None, headers)
            response = connection.getresponse()
            if response.status == 200:
                return response
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            connection.close()
            raise QuorateError("unavailable", f"no answer from {url.geturl()}: {error}") from error
        connection.close()
        _answer_of(response, text, "unavailable")
        raise QuorateError("unavailable", f"{url.geturl()} answers with no stream", response.status)

    def _ask_at(self, url: SplitResult, method: str, send: Callable[..., _Answer], timeout: float) -> _Answer:
        try:
            try:
                # This client never repeats a DELETE, so it doesn't risk a connection that the node has closed.
                return send(timeout, is_new=method == "DELETE")
            except QuorateError as error:
                # Only this node remembers its answer to a claim.
                if method == "DELETE" or not isinstance(error.__cause__, ConnectionError):
                    raise
                try:
                    return send(timeout, is_new=True)
                except QuorateError as again:
                    raise error if again.is_temporary else again from error.__cause__
        except QuorateError as error:
            if error.is_temporary and error.status != 429:
                self._leave(url)
            raise

    def _leave(self, url: SplitResult) -> None:
        """Moves to the next given node, or to another voter once all given ones have failed."""
        with self._moving:
            if self._at != url:
                return
            self._failed.add(url)
            stand_in = self._voters.stand_in() if self._voters and self._failed.issuperset(self._given) else None
            given = self._given
            # The given nodes get another turn after the voters, and at once if no voter answers.
            if stand_in in self._failed and given:
                stand_in, self._failed = None, set()
            after = given.index(url) + 1 if url in given else 0
            with self._lock:
                self._at = stand_in or (given[after % len(given)] if given else url)
                idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def close(self) -> None:
        self._notice_fork()
        with self._lock:
            idle, self._idle = self._idle, []
        for connection in idle:
            connection.close()

    def _connect(self, url: SplitResult, connection: http.client.HTTPConnection, needs_proof: bool) -> None:
        connection.connect()
        # A connection that `http.client` opened again by itself would have proved nothing.
        connection.auto_open = 0
        if self._voters and needs_proof and not self._voters.is_proved(url, connection):
            raise http.client.HTTPException("it has not proved that it is a voter of the cluster")
        if connection.sock is None:
            raise http.client.HTTPException("it has closed the connection after its proof")

    def _send(
        self,
        url: SplitResult,
        method: str,
        path: str,
        data: bytes | None,
        headers: dict[str, str],
        timeout: float,
        is_new: bool,
    ) -> Record:
        with self._lock:
            connection = self._idle.pop() if self._idle and self._at == url else None
        # The new one takes its place, or each DELETE would leave one more idle connection.
        if connection is not None and is_new:
            connection.close()
            connection = None
        code = "unavailable"
        try:
            if connection is None:
                connection = _connection_to(url, self._tls, min(timeout, _ANSWER))
                self._connect(url, connection, needs_proof=url not in self._given)
            code = "unavailable" if method == "GET" else "outcome_unknown"
            connection.sock.settimeout(timeout)
            connection.request(method, url.path.rstrip("/") + path, data, headers)
            response = connection.getresponse()
            text = response.read()
        except (OSError, http.client.HTTPException) as error:
            if connection is not None:
                connection.close()
            hint = _LOCAL_NETWORK if sys.platform == "darwin" and getattr(error, "errno", 0) == EHOSTUNREACH else ""
            raise QuorateError(code, f"no answer from {url.geturl()}: {error}{hint}") from error
        with self._lock:
            if self._at == url and not response.will_close and len(self._idle) < _MAX_IDLE_CONNECTIONS:
                self._idle.append(connection)
            else:
                connection.close()
        return _answer_of(response, text, code)


def _answer_of(response: http.client.HTTPResponse, text: bytes, unknown: str) -> Record:
    if response.status == 200 and response.getheader("Content-Disposition", "").startswith("attachment"):
        return Record(content=text)
    try:
        answer = json.loads(text)
    except ValueError:
        answer = None
    if not isinstance(answer, dict) or (response.status >= 300 and not isinstance(answer.get("code"), str)):
        raise QuorateError(unknown, f"the answer is not a node's: {response.status} {text[:80]!r}", response.status)
    if response.status < 300:
        return Record(answer)
    after = response.getheader("Retry-After", "")
    data = {**answer, "retryAfter": int(after)} if after.isdecimal() else answer
    raise QuorateError(answer["code"], answer.get("detail", ""), response.status, data)
