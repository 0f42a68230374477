"""A client and a worker for Quorate. Needs Python 3.9 and nothing else.

    from quorate import Client, Worker

    worker = Worker(name="reviewer-1", capabilities=["python", "review"])

    @worker.on("review")
    def review(task, ctx):
        ctx.progress(0.5, "reading")
        return {"verdict": "fine"}

    worker.run()

Another program submits the work:

    client = Client()
    print(client.wait(client.submit("review", {"file": "a.py"}).id).result)

AsyncClient and AsyncWorker are the same for asyncio. Times are in seconds, unless a name ends in _ms.
"""

# SPDX-License-Identifier: Apache-2.0

from __future__ import annotations

import asyncio
import base64
import contextlib
import dataclasses
import hashlib
import heapq
import http.client
import inspect
import json
import logging
import math
import os
import random
import re
import signal
import socket
import ssl
import sys
import threading
import time
import traceback
import unicodedata
import uuid
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Coroutine, Generator, Iterable, Iterator, Sequence
from concurrent.futures import CancelledError, Future, ThreadPoolExecutor
from contextvars import ContextVar, copy_context
from datetime import date, datetime, timedelta
from datetime import time as time_of_day
from decimal import Decimal
from enum import Enum
from errno import EHOSTUNREACH
from functools import partial
from itertools import accumulate
from pathlib import PurePath
from typing import Any, Callable, NoReturn
from urllib.parse import SplitResult, quote, urlencode, urlsplit

__all__ = [
    "AsyncClient",
    "AsyncWorker",
    "Client",
    "Context",
    "Fatal",
    "NoResultError",
    "Paused",
    "QuorateError",
    "Record",
    "Retry",
    "Step",
    "Worker",
    "WorkerUnavailableError",
]

_log = logging.getLogger("quorate")
_now = time.monotonic

_FINAL = ("succeeded", "dead", "cancelled", "expired")
# Codes of a task in a bulk submission that say nothing about the task itself, with their statuses.
_TEMPORARY = {
    "overloaded": 429,
    **dict.fromkeys(("no_quorum", "no_leader", "unavailable", "raft_divergence"), 503),
    **dict.fromkeys(("outcome_unknown", "timeout", "aborted", "session_expired", "internal"), 504),
}
_RERUN_FIELDS = (
    *("type", "payload", "requires", "swarm", "queue", "priority", "maxAttempts", "leaseMs", "backoff", "title", "key"),
    *("attemptTimeoutMs", "labels", "after", "afterFailure", "approval", "inOrder", "correlation", "baggage", "budget"),
    *("prompt", "answerSchema"),
    *("race", "agree", "agreeOn"),
)
_BUILT_IN_CAPABILITIES = ("quorate.steps", "quorate.prompts", "quorate.fields")
_NAME = r"[^\x00-\x1f\x7f-\x9f\ud800-\udfff]{1,256}"
_LOCAL_NETWORK = "; macOS may be blocking it: allow Python in System Settings > Privacy & Security > Local Network"
_NAME_RULE = "one line of 1 to 256 characters"
_SECONDS_IN = {"ms": 0.001, "s": 1, "min": 60, "m": 60, "h": 3600, "d": 86400, "w": 7 * 86400}
_MAX_CAPABILITIES = 64
_MAX_VALUE_LENGTH = 256 * 1024
_MAX_DETAILS_LENGTH = 64 * 1024
_MAX_STEP_ATTEMPTS = 1000
_MAX_WAIT = 365 * 86400
_MAX_BODY_BYTES = 1024 * 1024
_MAX_PAYLOAD_BYTES = 256 * 1024
_MAX_OUTPUT_BYTES = 64 * 1024
_MAX_OUTPUT_HEAD_BYTES = 4 * 1024 * 1024
_MAX_ATTACHED_BYTES = 8 * 1024 * 1024
_MAX_FILE_BYTES = 64 * 1024 * 1024
_MAX_REST = 31 * 86400
_MAX_IDLE_CONNECTIONS = 32
# One long poll. A frozen node holds it, so a longer one would delay the move to another node.
_POLL = 5.0
# Time for a node to answer, beyond what it was asked to wait.
_ANSWER = 3.0
# Time for a node to take a file.
_TRANSFER = 60.0
# The most for a write that is not repeated. A socket takes no infinite timeout.
_LONGEST_ANSWER = 86400.0
# Time for which a result is offered to a cluster that doesn't answer, unless the lease is longer.
_REPORT = 60.0
# The times of a patient worker: its longest patience, and the time to reach a node after an outage.
_MAX_PATIENCE, _RECONNECT = 12 * 3600, 4.0
# It stops a handler this long before the cluster may move the task, by a clock that may be faster by this factor.
_STOP, _DRIFT = 2.5, 1.02
# An agent's default time to live. Only a longer hold keeps a silent agent from being marked down.
_TTL_MS = 10_000
# Time for which a step waits for room in the cluster.
_ROOM = 60.0
# Time for a handler to end after it was told to. Then its task is reported without it.
_PATIENCE = 10.0
# Time for which a handler's own error waits for its open steps. The error may be its timeout for one that hangs.
_OPEN_STEPS = 5.0
# Turns of an event loop in which a handler reacts to one step. Each level of nested tasks takes about three.
_REACTION_TURNS = 48
# Time for which a worker that stops waits for the cluster to take its tasks back.
_LEAVE = 4.0
# Time in which one signal may arrive twice: from the terminal, and passed on by a program that has started this one.
_ECHO = 0.3
# Time between two looks at a flag that a signal handler or the clock changes.
_LOOK = 0.05
# A longer time between two looks shows that the process was frozen. No time limit counts that.
_MIN_PAUSE = 3.0
# The same for a batch.
_BATCH_LOOK = 0.25
# The pause between two looks at the list of voters, and the same while the cluster waits for its third machine.
_VOTERS_LOOK, _GROWING_LOOK = 3.0, 0.5
# Every so many looks, a client also asks a voter that it doesn't use.
_LOOKS_PER_CROSS_CHECK = 4
_LISTED_FIELDS = ("voters", "heirs", "members", "nodeAt")
# A node's time to send that list, and the same for a node that was silent for the previous program.
_LIST_ANSWER, _SILENT_ANSWER = 1.0, 0.2
_MAX_LIST_BYTES = 4 * 1024 * 1024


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


# Errors that a handler raises on purpose.
_MEANT = (Fatal, Retry, WorkerUnavailableError)


class Record(dict):
    """An answer of a node: a dict whose fields are also attributes, such as `task.state` and `task.max_attempts`."""

    def __getattr__(self, name: str) -> Any:
        try:
            return self[_camel(name)]
        except KeyError:
            if name == "result" and "id" in self and self.get("state", "succeeded") != "succeeded":
                why = f": {self.error}" if "error" in self else ""
                raise NoResultError(self.state, f"task {self.id} has no result{why}", 409, self) from None
            raise AttributeError(f"there is no field {name}, only {', '.join(self)}") from None


def _camel(name: str) -> str:
    return re.sub(r"(?<=[a-z])_([a-z])", lambda found: found[1].upper(), name)


def _fields(**given: Any) -> dict[str, Any]:
    return {_camel(name): value for name, value in given.items() if value is not None}


def _rendered(template: str, payload: Any) -> str:
    """Replaces each {{column}} by its cell, in one pass. If the template has no placeholder, the payload follows it."""
    placeholder, braces = re.compile(r"\{\{(?!\{)(.{0,500}?)\}\}", re.DOTALL), '"{{"'

    def as_typed(name: str) -> str:
        return " ".join(unicodedata.normalize("NFC", name).split())

    def as_text(cell: Any) -> str:
        if cell is None or isinstance(cell, str):
            return cell or ""
        return json.dumps(cell, ensure_ascii=False, separators=(",", ":"))

    cells = payload if isinstance(payload, dict) else {}
    typed = {"payload": payload, **{as_typed(name): cells[name] for name in reversed(cells)}, braces: "{{"}
    text = placeholder.sub(lambda found: as_text(cells.get(found[1], typed.get(as_typed(found[1])))), template)
    has_cells = any(name.strip() != braces for name in placeholder.findall(template))
    return text if has_cells or not as_text(payload) else f"{text}\n\n{as_text(payload)}"


def _path(kind: str, name: str, rest: str = "") -> str:
    return f"/v1/{kind}/{quote(name, safe='')}{rest}"


def _text(value: object, most: int) -> str:
    """Cuts the middle out of a long text, and says so. A node counts units of UTF-16, and refuses lone surrogates."""
    text = str(value)
    units = text.encode("utf-16-le", "replace")
    if len(units) <= 2 * most:
        return units.decode("utf-16-le")
    mark = f" [… cut from {len(text)} characters …] "
    kept = (most - len(mark)) // 2 * 2
    return mark.join(part.decode("utf-16-le", "ignore") for part in (units[:kept], units[-kept:]))


def _parameter(value: object) -> object:
    """A value as a query has it. A dict becomes a list of pairs, each of which repeats the parameter."""
    if isinstance(value, dict):
        return [f"{name}={each}" for name, each in value.items()]
    if isinstance(value, datetime):
        return round(1000 * value.timestamp())
    if isinstance(value, bool):
        return json.dumps(value)
    return ",".join(map(str, value)) if isinstance(value, (list, tuple, set)) else value


def _read_file(path: str, name: str) -> str:
    """Reads a file in UTF-8 or UTF-16. Tokens and PEM are ASCII, so no code page matters."""
    try:
        with open(path, "rb") as file:
            data = file.read(_MAX_FILE_BYTES + 1)
    except OSError as error:
        error.filename = name  # The path may hold a token by mistake.
        raise
    if len(data) > _MAX_FILE_BYTES:
        raise ValueError(f"the file {name} is larger than the limit of {_MAX_FILE_BYTES >> 20} MiB")
    return re.sub("\r\n?", "\n", data.decode(json.detect_encoding(data), "replace"))


def _setting(variable: str, path: str | None) -> str | None:
    """Reads the file that a variable names, or else the file of the context."""
    if os.environ.get(variable):
        return _read_file(os.environ[variable], f"${variable}")
    return _read_file(path, path) if path else None


def _tls_of(cluster: dict[str, Any]) -> ssl.SSLContext:
    ca = _setting("QUORATE_CA", cluster.get("ca"))
    # `ssl` takes only ASCII, and comments may have more. With no text at all, it would trust the system's certificates.
    tls = ssl.create_default_context(cadata=None if ca is None else ca.encode("ascii", "ignore").decode() + "\n")
    if cert := os.environ.get("QUORATE_CLIENT_CERT") or cluster.get("cert"):
        tls.load_cert_chain(cert, os.environ.get("QUORATE_CLIENT_KEY") or cluster.get("key"))
    return tls


def _pause(failures: int) -> float:
    return min(0.05 * 2 ** min(failures, 5), 1.0) * random.uniform(0.5, 1.5)


# Errors of JSON that is missing, or has another form than expected.
_UNUSABLE = (OSError, ValueError, LookupError, TypeError, AttributeError)


def _json_in(path: str) -> Any:
    return json.loads(_read_file(path, path))


def _choose_cluster(context: str | None) -> dict[str, Any]:
    """Chooses as the command line does. Returns the fields of a context, and the path of its voters as `memory`."""
    env = os.environ.get
    if context is None and env("QUORATE_ENDPOINTS"):
        return {"endpoints": env("QUORATE_ENDPOINTS")}
    settings = env("XDG_CONFIG_HOME") or env("APPDATA") or (env("HOME") and os.path.join(os.environ["HOME"], ".config"))
    folder = env("QUORATE_USER_DIR") or (settings and os.path.join(settings, "quorate"))
    path = os.path.join(folder, "contexts.json") if folder else ""
    try:
        known: Any = _json_in(path) if os.path.exists(path) else {"current": "dev", "clusters": {}}
        name = context or env("QUORATE_CONTEXT") or known["current"]
        if name != "dev" and name in known["clusters"]:
            cluster = known["clusters"][name]
            memory = os.path.join(os.path.dirname(path), "voters", quote(name, safe="!*'()") + ".json")
            return {**cluster, "endpoints": ",".join(cluster["endpoints"]), "memory": memory}
    except _UNUSABLE as error:
        raise ValueError(f"{path} is not valid: {error!r}; correct or remove the file") from error
    if name != "dev":
        raise ValueError(f"there is no context {name}; `quorate context list` shows them")
    with contextlib.suppress(*_UNUSABLE):
        members, token = _json_in(".quorate/dev/genesis.json")["members"], ".quorate/dev/admin.token"
        return {"endpoints": [each["http"] for each in members], "tokenFile": token if os.path.exists(token) else None}
    return {"endpoints": "http://127.0.0.1:7401"}


def _learns_voters() -> bool:
    text = os.environ.get("QUORATE_LEARN_VOTERS", "").strip().lower() or "true"
    if text not in ("true", "yes", "on", "1", "false", "no", "off", "0"):
        raise ValueError(f"QUORATE_LEARN_VOTERS is {text}; set it to true or false")
    return text in ("true", "yes", "on", "1")


def _url_of(text: str) -> SplitResult:
    """Refuses what `http.client` would refuse only at the first request, which may be the move to another node."""
    if "@" in text:
        raise ValueError("the URL of a node takes no user or password; write it like http://127.0.0.1:7401")
    with contextlib.suppress(ValueError):
        url = urlsplit(text if "://" in text else f"http://{text}")
        target = (url.hostname or "").encode("idna") + url.path.encode()
        if url.scheme in ("http", "https") and url.hostname and url.port != 0 and re.fullmatch(b"[!-~]+", target):
            return url
    raise ValueError(f"{text!r} is not a URL of a node; write it like http://127.0.0.1:7401")


# The check of an Ed25519 signature (RFC 8032, section 5.1), which the standard library lacks. It handles no secret.
_PRIME = 2**255 - 19
_ORDER = 2**252 + 27742317777372353535851937790883648493
_CURVE = -121665 * pow(121666, -1, _PRIME) % _PRIME
_BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"


def _point_in(data: bytes) -> tuple[int, ...]:
    """Returns the extended coordinates x, y, z and t of an encoded point."""
    sign, y = divmod(int.from_bytes(data, "little"), 2**255)
    square = (y * y - 1) * pow(_CURVE * y * y + 1, -1, _PRIME) % _PRIME
    root = pow(square, (_PRIME + 3) // 8, _PRIME)
    other = root * pow(2, (_PRIME - 1) // 4, _PRIME) % _PRIME
    for x in (root, -root % _PRIME, other, -other % _PRIME):
        if y < _PRIME and x * x % _PRIME == square and x % 2 == sign:
            return x, y, 1, x * y
    raise ValueError("not a point of the curve")


def _point_sum(p: tuple[int, ...], q: tuple[int, ...]) -> tuple[int, ...]:
    a, b = (p[1] - p[0]) * (q[1] - q[0]), (p[1] + p[0]) * (q[1] + q[0])
    c, d = 2 * _CURVE * p[3] * q[3], 2 * p[2] * q[2]
    e, f, g, h = (value % _PRIME for value in (b - a, d - c, d + c, b + a))
    return e * f % _PRIME, g * h % _PRIME, f * g % _PRIME, e * h % _PRIME


def _multiple(factor: int, point: tuple[int, ...]) -> tuple[int, ...]:
    result: tuple[int, ...] = (0, 1, 1, 0)
    for bit in f"{factor:b}":
        result = _point_sum(result, result)
        if bit == "1":
            result = _point_sum(result, point)
    return result


def _is_signed_by(node: str, message: bytes, signature: bytes) -> bool:
    """A node's id is a prefix and its public key, in base 58. Raises ValueError for a malformed id or signature."""
    if len(node) != 52 or len(signature) != 64:
        return False
    key = sum(_BASE58.index(digit) * 58**place for place, digit in enumerate(reversed(node))).to_bytes(39, "big")[-32:]
    factor = int.from_bytes(signature[32:], "little")
    digest = int.from_bytes(hashlib.sha512(signature[:32] + key + message).digest(), "little")
    p = _multiple(factor, _point_in(b"\x58" + 31 * b"\x66"))
    q = _point_sum(_point_in(signature[:32]), _multiple(digest % _ORDER, _point_in(key)))
    return factor < _ORDER and all((p[axis] * q[2] - q[axis] * p[2]) % _PRIME == 0 for axis in (0, 1))


def _is_signed_list(answer: dict[str, Any], nonce: str) -> bool:
    text = partial(json.dumps, ensure_ascii=False, separators=(",", ":"))
    members = [
        [
            *(member[field] for field in ("nodeId", "name", "http", "peer")),
            sorted(member.get("labels", {}).items(), key=lambda label: label[0].encode("utf-16-be")),
            member.get("spare", False),
            member["voter"],
        ]
        for member in sorted(answer["roster"]["members"], key=lambda member: member["nodeId"])
    ]
    message = text(["quorate/roster/v1", answer["clusterId"], nonce, answer["roster"]["index"], text(members)])
    return _is_signed_by(answer["by"], message.encode(), base64.b64decode(answer["signature"]))


def _connection_to(url: SplitResult, tls: ssl.SSLContext | None, timeout: float) -> http.client.HTTPConnection:
    if url.scheme == "https":
        return http.client.HTTPSConnection(url.netloc, timeout=timeout, context=tls)
    return http.client.HTTPConnection(url.netloc, timeout=timeout)


def _base_of(url: SplitResult) -> str:
    return url.geturl().rstrip("/")


def _is_loopback(url: SplitResult) -> bool:
    return re.fullmatch(r"127\.[\d.]+|::1|localhost", url.hostname or "") is not None


class _Voters:
    """Learns the voters from the cluster's signed list. It sends no token, and has no thread, so a program may fork."""

    def __init__(self, named: list[SplitResult], cluster: dict[str, Any], tls: ssl.SSLContext | None) -> None:
        self._named, self._cluster, self._tls = named, cluster, tls
        self._known: dict[str, Any] = {"clusterId": None, "index": 0, "voters": [], "answered": ""}
        self._known.update(heirs=[], members=[], nodeAt={})
        self._due = -math.inf
        self._looks = 0

    @property
    def given(self) -> list[SplitResult]:
        """The endpoints that get the token without a proof: all but those whose node has left the cluster."""
        known = self._known
        return [url for url in self._named if known["nodeAt"].get(_base_of(url)) in (None, *known["members"])]

    def first_node(self) -> SplitResult | None:
        """Returns a node of a context that answers, sooner than requests would find one."""
        reserve = self._reserve()
        order = [*self.given, *reversed(reserve)]
        if "memory" not in self._cluster or len(order) == 1:
            return None
        last = next((at for at, url in enumerate(order) if url.geturl() == self._known["answered"]), 0)
        limits = [_SILENT_ANSWER if at < last else _LIST_ANSWER for at in range(len(order))]
        return next((url for url, limit in zip(order, limits) if self._look(url, limit)), None)

    def refresh(self, url: SplitResult) -> None:
        """Reads the list of a node that has just answered, if that is due. It may not know of its own removal."""
        if _now() < self._due:
            return
        self._due = _now() + _VOTERS_LOOK
        self._looks += 1
        turn, rest = divmod(self._looks, _LOOKS_PER_CROSS_CHECK)
        if rest == 0 and (others := [other for other in self.given + self._reserve() if other != url]):
            self._look(others[turn % len(others)], _SILENT_ANSWER, is_used=False)
        self._look(url, _LIST_ANSWER)

    def lists(self, url: SplitResult) -> bool:
        return url in self.given or any(voter["url"] == _base_of(url) for voter in self._known["voters"])

    def stand_in(self) -> SplitResult | None:
        """Returns a voter that has just proved its key and its vote."""
        return next((url for url in self._reserve() if self._look(url, _LIST_ANSWER)), None)

    def is_proved(self, url: SplitResult, connection: http.client.HTTPConnection, is_used: bool = True) -> bool:
        """True if this connection may carry the token. Raises the errors of the connection.

        A given endpoint counts with any answer, because it may be a proxy. Once a node has signed there, only a signed
        list counts, because the node may have left and another program may have its port.
        """
        nonce = uuid.uuid4().hex
        connection.request("GET", f"{url.path.rstrip('/')}/v1/members/roster?nonce={nonce}")
        text = connection.getresponse().read(_MAX_LIST_BYTES)
        with contextlib.suppress(*_UNUSABLE, RecursionError):
            answer = json.loads(text)
            if _is_signed_list(answer, nonce) and (url in self.given or self._is_by_voter(answer)):
                self._learn(answer, url, url.geturl() if is_used else self._known["answered"])
                return url in self.given or url not in self._named
        return url in self._named and _base_of(url) not in self._known["nodeAt"]

    def _reserve(self) -> list[SplitResult]:
        """The voter that answered last comes last, so that searches take the voters in turn."""
        self._recall()
        is_secure, is_local = any(url.scheme == "https" for url in self._named), any(map(_is_loopback, self._named))
        urls = []
        for voter in self._known["voters"] + self._known["heirs"]:
            with contextlib.suppress(*_UNUSABLE):
                url = _url_of(voter["url"])
                if (url.scheme == "https" or not is_secure) and (is_local or not _is_loopback(url)):
                    urls.append(url)
        # A proxy may lead to another node by now, so the endpoints that were dropped are candidates too.
        urls = list(dict.fromkeys(urls + self._named))
        after = next((at + 1 for at, url in enumerate(urls) if url.geturl() == self._known["answered"]), 0)
        return [url for url in urls[after:] + urls[:after] if url not in self.given]

    def _look(self, url: SplitResult, timeout: float, is_used: bool = True) -> bool:
        try:
            with contextlib.closing(_connection_to(url, self._tls, timeout)) as connection:
                return self.is_proved(url, connection, is_used)
        except (OSError, http.client.HTTPException):
            return False

    def _is_by_voter(self, answer: dict[str, Any]) -> bool:
        known = self._known
        lists = (known["voters"] + known["heirs"], [each for each in answer["roster"]["members"] if each["voter"]])
        is_listed = all(any(voter["nodeId"] == answer["by"] for voter in voters) for voters in lists)
        return is_listed and answer["clusterId"] == known["clusterId"]

    def _learn(self, answer: dict[str, Any], url: SplitResult, answered: str) -> None:
        before, members = self._known, answer["roster"]["members"]
        located = {each["nodeId"]: {"nodeId": each["nodeId"], "url": each["http"].rstrip("/")} for each in members}
        voters = [located[each["nodeId"]] for each in members if each["voter"]]
        auto = [located[each["nodeId"]] for each in members if each.get("labels", {}).get("voting") == "auto"]
        self._due = _now() + (_GROWING_LOOK if len(voters) < 3 and auto else _VOTERS_LOOK)
        # With four voters, a promotion may need a certificate, which a join token doesn't give.
        heirs = [each for each in auto if len(voters) < 4 and each not in voters]
        known = {"index": answer["roster"]["index"], "voters": voters, "heirs": heirs, "members": list(located)}
        node_at: dict[str, str] = {}
        if before["clusterId"] == answer["clusterId"]:
            known = before if before["index"] > known["index"] else known
            node_at = {**{each["url"]: each["nodeId"] for each in before["voters"]}, **before["nodeAt"]}
        node_at.update({**{each["url"]: each["nodeId"] for each in known["voters"]}, _base_of(url): answer["by"]})
        node_at = {base: node_at[base] for base in map(_base_of, self._named) if base in node_at}
        self._known = {**known, "clusterId": answer["clusterId"], "answered": answered, "nodeAt": node_at}
        # The index alone rises with every write to the cluster.
        if "memory" in self._cluster and {**before, "index": known["index"]} != self._known:
            self._store(self._cluster["memory"])

    def _recall(self) -> None:
        """Takes the voters that other programs have stored for the context, unless it names another cluster by now."""
        with contextlib.suppress(*_UNUSABLE):
            stored = {"heirs": [], "members": [], "nodeAt": {}, **_json_in(self._cluster["memory"])}
            genesis = self._cluster.get("genesis")
            cluster_id = _json_in(genesis)["clusterId"] if genesis else self._known["clusterId"] or stored["clusterId"]
            is_same = stored["given"] == self._cluster["endpoints"] and stored["clusterId"] == cluster_id
            is_sound = all(type(stored[field]) is type(self._known[field]) for field in _LISTED_FIELDS)
            if is_same and is_sound and stored["index"] >= self._known["index"]:
                self._known = {field: stored[field] for field in self._known}

    def _store(self, path: str) -> None:
        draft = f"{path}.{uuid.uuid4().hex}"
        try:
            os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
            with open(draft, "w", encoding="utf-8") as file:
                print(json.dumps({"given": self._cluster["endpoints"], **self._known}), file=file, flush=True)
                os.fsync(file.fileno())
            os.replace(draft, path)
        except OSError:
            # The home folder may be read-only or full.
            with contextlib.suppress(OSError):
                os.remove(draft)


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

    def ask(self, method: str, path: str, body: Any = None, timeout: float = _ANSWER, key: str | None = None) -> Record:
        """Asks one node. After a temporary error, the next request goes to another."""
        data = body if body is None or isinstance(body, bytes) else _json_body(body)
        self._notice_fork()
        if self._at is None:
            with self._moving:
                self._at = self._at or (self._voters.first_node() if self._voters else None) or self._urls[0]
        url, headers = self._at, {**self._headers, **({"Idempotency-Key": key} if key else {})}
        answer = self._ask_at(url, method, partial(self._send, url, method, path, data, headers), timeout)
        self._failed = set() if url in self._given else set(self._given)
        if self._voters:
            self._voters.refresh(url)
            if not self._voters.lists(url):
                self._leave(url)
        return answer

    def _ask_at(self, url: SplitResult, method: str, send: Callable[..., Record], timeout: float) -> Record:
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
            connection = self._idle.pop() if self._idle and self._at == url and not is_new else None
        code = "unavailable"
        try:
            if connection is None:
                connection = _connection_to(url, self._tls, min(timeout, _ANSWER))
                connection.connect()
                # A connection that `http.client` opened again by itself would have proved nothing.
                connection.auto_open = 0
                if self._voters and url not in self._given and not self._voters.is_proved(url, connection):
                    raise http.client.HTTPException("it has not proved that it is a voter of the cluster")
                if connection.sock is None:
                    raise http.client.HTTPException("it has closed the connection after its proof")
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


def _plain(value: Any) -> Any:
    """The JSON form of a value that `json` doesn't know. A set has none, because its order differs between runs."""
    if not isinstance(value, type):
        if hasattr(type(value), "model_dump_json"):
            return json.loads(value.model_dump_json())
        # Pydantic 1
        if hasattr(type(value), "__fields__") and hasattr(type(value), "json"):
            return json.loads(value.json())
        if dataclasses.is_dataclass(value):
            return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Enum):
        return value.value
    if isinstance(value, (date, time_of_day)):
        return value.isoformat()
    if isinstance(value, (Decimal, PurePath, uuid.UUID)):
        return str(value)
    if isinstance(value, Awaitable):
        raise TypeError(f"{value!r} lacks an await")
    raise TypeError(f"Object of type {type(value).__name__} is not JSON serializable")


_json_text = partial(json.dumps, ensure_ascii=False, allow_nan=False, default=_plain)


def _json_body(body: Any) -> bytes:
    data = _json_text(body).encode()
    if len(data) > _MAX_BODY_BYTES:
        raise QuorateError("too_large", f"the request is {len(data) // 1024} KiB; the limit is 1024 KiB", 413)
    return data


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


class Client:
    """Submits tasks, and reads and writes keys. Threads may share it.

    A request that fails for now is repeated, at the other nodes too, for `timeout` seconds. A write takes effect once.
    The defaults are those of the command line: the QUORATE_ variables, then the current context, or that of `context`.
    If all endpoints fail, the client asks the other voters, unless `learn_voters` is False.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        token: str | None = None,
        timeout: float = 15.0,
        tls: ssl.SSLContext | None = None,
        context: str | None = None,
        learn_voters: bool | None = None,
    ) -> None:
        self._nodes = _Nodes(endpoints, token, tls, context, learn_voters)
        self._timeout = timeout

    def request(self, method: str, path: str, body: Any = None, *, wait: float = 0, **query: Any) -> Record:
        """Any request of /openapi.json that answers with JSON. `wait` is the parameter of that name."""
        query = {name: _parameter(value) for name, value in query.items()}
        query = _fields(**query, wait=f"{math.ceil(1000 * wait)}ms" if wait > 0 else None)
        target = f"{path}?{urlencode(query, doseq=True, quote_via=quote)}" if query else path
        key = uuid.uuid4().hex if method in ("POST", "PUT") else None
        return self._repeat(partial(self._nodes.ask, method, target, body), key, method != "GET", wait)

    def _repeat(self, ask: Callable[[float, Any], Any], key: str | None, is_write: bool, wait: float = 0) -> Any:
        end, failures, is_unsure = _now() + wait + self._timeout, 0, False
        # A write without a key can't go on at another node, so its node gets all the time.
        answer = min(self._timeout, _LONGEST_ANSWER) if is_write and key is None else _ANSWER
        while True:
            try:
                return ask(wait + max(min(answer, end - _now()), 0.1), key)
            except QuorateError as error:
                if not error.is_temporary:
                    raise
                is_unsure |= is_write and error._is_unsure
                pause = error.data.get("retryAfter", 1) if error.status == 429 else _pause(failures)
                if _now() + pause >= end or (is_unsure and key is None):
                    if is_unsure:
                        raise QuorateError("outcome_unknown", error.detail, error.status, error.data) from error
                    raise
            failures += 1
            time.sleep(pause)

    def submit(self, type: str, payload: Any = None, **fields: Any) -> Record:
        """Returns `id` and `state`. Takes the fields of POST /v1/tasks, such as requires, after and max_attempts."""
        return self.request("POST", "/v1/tasks", _fields(type=type, payload=payload, **fields))

    def submit_all(
        self, tasks: Iterable[dict[str, Any]], *, idempotency_key: str | None = None, resume: QuorateError | None = None
    ) -> list[Record]:
        """Submits up to 1000 tasks at once. A refused one has a `code` in the answer, and no `state`.

        After the error `outcome_unknown`, any of them may exist. The same call with that error as `resume` submits the
        rest. It raises `outcome_unknown` again rather than call a task refused that the first call may still create.
        """
        body = [_fields(**task) for task in tasks]
        if resume is not None and not (body and "idempotencyKey" in resume.data):
            raise ValueError("resume needs an error of submit_all, and the same tasks; an iterator may be used up")
        key = resume.data["idempotencyKey"] if resume else idempotency_key or uuid.uuid4().hex
        items: list[Record] = []
        is_unsure = resume is not None and resume.data.get("isUnsure", True)
        is_ordered = any(task.get("inOrder") for task in body)

        def ask(timeout: float, key: str) -> None:
            nonlocal is_unsure
            try:
                # With too little time, a last try would put a clear answer in doubt.
                answers = self._nodes.ask("POST", "/v1/tasks", body, _ANSWER if items else timeout, key)["items"]
                items[:] = [Record(old if "state" in old else new) for old, new in zip(items or answers, answers)]
                worst = max(items, key=_status_of, default=Record())
                # A queue may have taken a later task. A repeat would hide that it has overtaken those before it.
                if _status_of(worst) > (429 if is_ordered and not is_unsure else 0):
                    raise QuorateError(worst.code, worst.detail, _status_of(worst))
            except QuorateError as error:
                is_unsure |= error._is_unsure
                # A full queue asks for a pause that is longer than the whole call may take.
                if error.status == 429 and not is_ordered:
                    error.data["retryAfter"] = min(error.data.get("retryAfter", 2), 2)
                raise

        try:
            self._repeat(ask, key, True)
        except QuorateError as error:
            error.data.update(idempotencyKey=key, isUnsure=is_unsure)
            if is_unsure and (items or error.is_temporary):
                raise QuorateError("outcome_unknown", error.detail, error.status, error.data) from error
            if not items:
                raise
        return items

    def task(self, id: str, *, wait: float = 0) -> Record:
        return self.request("GET", _path("tasks", id), wait=wait)

    def wait(self, id: str, timeout: float = math.inf) -> Record:
        """Returns the task when it has ended, in whatever state. Raises TimeoutError after `timeout` seconds."""
        end = _now() + timeout
        while not _has_ended(task := self.task(id, wait=min(_POLL, end - _now())), end):
            pass
        return task

    def output(self, id: str, *, attempt: int | None = None, attempt_fence: int | None = None) -> Record:
        """Returns the `text` of an attempt, by default the newest. If a part is not kept, `earlier` has the rest.

        For the output from before its waits, pass each of its `earlier_runs` as `attempt_fence`.
        """
        return self.request("GET", _path("tasks", id, "/output"), attempt=attempt, attemptFence=attempt_fence)

    def file(self, id: str, name: str, *, attempt: int | None = None) -> bytes:
        """Returns an attached file, by default of the newest attempt that has one with this name."""
        return self.request("GET", _path("tasks", id, f"/files/{quote(name, safe='')}"), attempt=attempt).content

    def cancel(self, id: str) -> Record:
        return self.request("DELETE", _path("tasks", id))

    def retry(self, id: str, *, from_step: str | None = None) -> Record:
        """Requeues a task that has failed. With `from_step`, it forgets that step and all later ones."""
        return self.request("POST", _path("tasks", id, "/retry"), None if from_step is None else {"from": from_step})

    def signal(self, id: str, name: str, value: Any = None) -> Record:
        """Sends a signal to an unfinished task, which keeps it until it waits for it."""
        return self.request("POST", _path("tasks", id, f"/signals/{quote(name, safe='')}"), {"value": value})

    def steps(self, id: str) -> Record:
        """Returns the saved steps as `["items"]`, with `saved`, `wait`, `signals` and `children`."""
        return self.request("GET", _path("tasks", id, "/steps"))

    def set_budget(self, id: str, budget: dict[str, float]) -> Record:
        """Changes the budget of a task and its children, for example to `{"usd": 10}`."""
        return self.request("PUT", _path("tasks", id, "/budget"), {"budget": budget})

    def rerun(self, id: str, **fields: Any) -> Record:
        """Submits a copy of a task, also of an archived one, with a new id. `fields` replace its own."""
        task = self.task(id)
        copy = {name: task[name] for name in _RERUN_FIELDS if name in task}
        if "deadlineAt" in task and "retriedIndex" not in task:
            created, deadline = (datetime.fromisoformat(text[:-1]) for text in (task.created_at, task.deadline_at))
            copy["deadlineMs"] = round(1000 * (deadline - created).total_seconds())
        return self.request("POST", "/v1/tasks", {**copy, **_fields(**fields)})

    def wake(self, agent: str) -> Record:
        """Ends the rest of an agent, and that of its whole account."""
        return self.request("POST", _path("agents", agent, "/wake"))

    def submit_batch(
        self, id: str, type: str, payloads: Iterable[Any], batch_budget: dict[str, float] | None = None, **fields: Any
    ) -> Record:
        """Submits a task for each payload, and returns the batch. It waits while the queue is full.

        A repeat submits only what is missing, or raises `id_conflict` if earlier rows differ.
        `batch_budget` is the limit for all rows together, and `budget` the limit for each row.
        """
        texts = [_json_text(row) for row in payloads]
        rows, sizes = [json.loads(text) for text in texts], [len(text.encode()) for text in texts]
        if not rows or max(sizes) > _MAX_PAYLOAD_BYTES:
            raise ValueError(f"a batch needs payloads, each of at most {_MAX_PAYLOAD_BYTES // 1024} KiB")
        is_table = all(isinstance(row, dict) for row in rows)
        columns = list(dict.fromkeys(str(name) for row in rows for name in row)) if is_table else []
        body = {"task": _fields(type=type, **fields), "columns": columns, "total": len(rows)}
        if batch_budget is not None:
            body["budget"] = batch_budget
        sent = 0
        while True:
            fitting = sum(size <= _MAX_BODY_BYTES // 2 for size in accumulate(sizes[sent : sent + 1000]))
            body["payloads"] = rows[sent : sent + fitting]
            try:
                answer = self.request("POST", _path("batches", id, "/rows"), body, wait=1)
            except QuorateError as error:
                if error.status != 429:
                    raise
                time.sleep(_BATCH_LOOK)
                continue
            sent, body["cursor"] = sent + answer.created + answer.existed, answer.cursor
            if sent == len(rows):
                return Record(answer.batch)

    def batch(self, id: str) -> Record:
        """Returns its `state`, `counts` and `usage`."""
        return self.request("GET", _path("batches", id))

    def wait_batch(self, id: str, timeout: float = math.inf) -> Record:
        """Returns the batch when all its rows have ended. Raises TimeoutError after `timeout` seconds."""
        end = _now() + timeout
        while not _has_ended(batch := self.batch(id), end, "batch"):
            time.sleep(_BATCH_LOOK)
        return batch

    def results(self, batch: str, *, state: str | None = None) -> Iterator[Record]:
        """Yields the rows of a batch in their order. One that the history lacks has the state `missing`."""
        return self._items(_path("batches", batch, "/rows"), state=state)

    def retry_batch(self, id: str, *, states: Sequence[str] | None = None, from_step: str | None = None) -> Record:
        """Requeues the dead and expired rows, or those in `states`. Returns `changed` and `refused`.

        With `from_step`, these rows and the waiting rows forget that step and all later steps.
        """
        return self._change_rows(_path("batches", id, "/retry"), states=states, **{"from": from_step})

    def cancel_batch(self, id: str) -> Record:
        return self._change_rows(_path("batches", id, "/cancel"))

    def _change_rows(self, path: str, **body: Any) -> Record:
        changed, refused, cursor = 0, [], None
        while True:
            page = self.request("POST", path, _fields(**body, cursor=cursor))
            changed, cursor = changed + page.changed, page.get("cursor")
            refused += page.refused
            if cursor is None:
                return Record(changed=changed, refused=refused)

    def history(self, **query: Any) -> Iterator[Record]:
        """Yields ended tasks, the newest first. Takes the parameters of GET /v1/history, such as state and full.

        `since` and `until` may be datetimes, and `label` a dict. If the history has gaps, it raises `unavailable` after
        the last task, with `data["gaps"]`.
        """
        return self._items("/v1/history", **query)

    def history_stats(self, **query: Any) -> Record:
        """Returns counts and usage as `total`, and with `by` as `groups`. `gaps` and `missing_cells` say what lacks."""
        stats = Record(total=Record(), gaps=[], missingCells=[])
        groups: dict[str, Record] = {}
        for page in self._pages("/v1/history/stats", **query):
            _add_up(stats, {name: page[name] for name in stats if name in page})
            for group in page.groups:
                _add_up(groups.setdefault(group["key"], Record()), group)
        return Record(stats, groups=list(groups.values()))

    def task_history(self, id: str) -> Record:
        """Returns all `ends`, `attempts` and `files` of this id."""
        return self.request("GET", _path("history/tasks", id))

    def erase(self, *ids: str) -> Record:
        """Erases up to 1000 ended tasks for good: all, or none."""
        return self.request("POST", "/v1/history/erase", {"ids": ids})

    def _pages(self, path: str, **query: Any) -> Iterator[Record]:
        while True:
            yield (page := self.request("GET", path, **query))
            if "cursor" not in page:
                return
            query["cursor"] = page.cursor

    def _items(self, path: str, **query: Any) -> Iterator[Record]:
        lacking: dict[str, list[Any]] = {"gaps": [], "missingCells": []}
        for page in self._pages(path, **{"limit": 1000, **query}):
            yield from map(Record, page["items"])
            _add_up(lacking, {name: page.get(name, []) for name in lacking})
        if any(lacking.values()):
            raise QuorateError("unavailable", f"the list may lack items: {json.dumps(lacking)}", 503, lacking)

    def get(self, key: str) -> Record | None:
        """Returns `value` and `version`, or None if there is no such key."""
        try:
            return self.request("GET", _path("kv", key))
        except QuorateError as error:
            # An endpoint with a wrong path gets the same code.
            if error.code == "not_found" and not error.detail.startswith("unknown path"):
                return None
            raise

    def put(self, key: str, value: str, *, if_version: int | None = None, ttl_ms: int | None = None) -> Record:
        """Returns `version`. With `if_version=0`, writes only if there is no such key. With `ttl_ms`, it expires."""
        return self.request("PUT", _path("kv", key), {"value": value, **_fields(if_version=if_version, ttl_ms=ttl_ms)})

    def delete(self, key: str, *, if_version: int | None = None) -> Record:
        return self.request("DELETE", _path("kv", key), if_version=if_version)

    def close(self) -> None:
        self._nodes.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _add_up(sums: dict[str, Any], more: dict[str, Any]) -> None:
    """Adds the numbers of one page to those of the earlier ones, at any depth, and joins their lists."""
    for name, value in more.items():
        if isinstance(value, dict):
            _add_up(sums.setdefault(name, {}), value)
        elif isinstance(value, list):
            sums[name] += [each for each in value if each not in sums[name]]
        else:
            sums[name] = value if isinstance(value, str) else round(sums.get(name, 0) + value, 6)


def _status_of(item: Record) -> int:
    return _TEMPORARY.get(item.get("code", ""), 0)


def _has_ended(task: Record, end: float, kind: str = "task") -> bool:
    has_ended = task.state in (*_FINAL, "ended")
    if not has_ended and _now() >= end:
        raise TimeoutError(f"{kind} {task.id} is still {task.state}")
    return has_ended


def _twin(method: Callable[..., Any]) -> Callable[..., Awaitable[Any]]:
    async def call(self: AsyncClient, *args: Any, **fields: Any) -> Any:
        job = partial(method, self._client, *args, **fields)
        return await asyncio.get_running_loop().run_in_executor(self._threads, job)

    call.__name__, call.__doc__ = method.__name__, method.__doc__
    return call


def _iterating_twin(method: Callable[..., Iterator[Record]]) -> Callable[..., AsyncIterator[Record]]:
    async def call(self: AsyncClient, *args: Any, **fields: Any) -> AsyncIterator[Record]:
        items = method(self._client, *args, **fields)
        while item := await asyncio.get_running_loop().run_in_executor(self._threads, next, items, None):
            yield item

    call.__name__, call.__doc__ = method.__name__, method.__doc__
    return call


class AsyncClient:
    """A Client for asyncio, with the same arguments. Up to 256 requests run at a time, each in a thread."""

    def __init__(self, endpoints: str | Sequence[str] | None = None, **options: Any) -> None:
        self._client = Client(endpoints, **options)
        self._threads = ThreadPoolExecutor(256, "quorate")

    request, submit, submit_all = _twin(Client.request), _twin(Client.submit), _twin(Client.submit_all)
    task, cancel = _twin(Client.task), _twin(Client.cancel)
    retry, signal = _twin(Client.retry), _twin(Client.signal)
    steps, set_budget = _twin(Client.steps), _twin(Client.set_budget)
    output, file = _twin(Client.output), _twin(Client.file)
    submit_batch, batch = _twin(Client.submit_batch), _twin(Client.batch)
    retry_batch, cancel_batch = _twin(Client.retry_batch), _twin(Client.cancel_batch)
    rerun, erase = _twin(Client.rerun), _twin(Client.erase)
    task_history, history_stats = _twin(Client.task_history), _twin(Client.history_stats)
    results, history = _iterating_twin(Client.results), _iterating_twin(Client.history)
    get, put, delete = _twin(Client.get), _twin(Client.put), _twin(Client.delete)

    async def wait(self, id: str, timeout: float = math.inf) -> Record:
        """Returns the task when it has ended, in whatever state. Raises TimeoutError after `timeout` seconds."""
        end = _now() + timeout
        while not _has_ended(task := await self.task(id, wait=min(_POLL, end - _now())), end):
            pass
        return task

    async def wait_batch(self, id: str, timeout: float = math.inf) -> Record:
        end = _now() + timeout
        while not _has_ended(batch := await self.batch(id), end, "batch"):
            await asyncio.sleep(_BATCH_LOOK)
        return batch

    async def close(self) -> None:
        self._threads.shutdown(wait=False)
        self._client.close()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class _Output:
    """The output of an attempt that no node has taken, as far as it is of the first 4 MiB or the last 64 KiB."""

    def __init__(self) -> None:
        self._head, self._head_offset = bytearray(), 0
        self._tail, self._end = bytearray(), 0

    def __bool__(self) -> bool:
        return bool(self._head or self._tail)

    @property
    def is_behind(self) -> bool:
        """True if it needs more than one heartbeat."""
        return bool(self._head)

    def write(self, data: bytes) -> None:
        offset = self._end - len(self._tail)
        self._tail += data
        self._end += len(data)
        excess = _character_at(self._tail, len(self._tail) - _MAX_OUTPUT_BYTES)
        if not self._head:
            self._head_offset = offset
        self._head += self._tail[: min(excess, _character_at(self._tail, _MAX_OUTPUT_HEAD_BYTES - offset))]
        del self._tail[:excess]

    def piece(self) -> tuple[int, bytearray]:
        """The next bytes to send, with their offset."""
        if self._head:
            return self._head_offset, self._head[: _character_at(self._head, _MAX_OUTPUT_BYTES - 3)]
        return self._end - len(self._tail), self._tail[:]

    def drop_before(self, offset: int) -> None:
        del self._head[: max(0, offset - self._head_offset)]
        del self._tail[: max(0, offset - self._end + len(self._tail))]
        self._head_offset = max(self._head_offset, offset)

    def drop_head(self) -> None:
        self._head.clear()


def _character_at(data: bytearray, at: int) -> int:
    """The first position from this one on that is not within a character of UTF-8."""
    while 0 < at < len(data) and data[at] & 0xC0 == 0x80:
        at += 1
    return max(0, at)


class Context:
    """One attempt of a task.

    `fence` rises with every assignment. Pass it to the systems that the task writes to, so that they can refuse an
    earlier holder. `traceparent`, `baggage` and `correlation` may be None.

    A handler always starts at its top, and a step or wait whose name is saved returns its value at once. A wait without
    an outcome raises `Paused`. An `async def` handler awaits these calls, or its task is dead. `saved` is the
    checkpoint, or None.
    """

    def __init__(
        self, claimed: dict[str, Any], ttl: float, nodes: _Nodes | None = None, hold_ms: int | None = None
    ) -> None:
        self.fence: int = claimed["fence"]
        self.attempt: int = claimed["attempt"]
        self.traceparent: str | None = claimed.get("traceparent")
        self.baggage: str | None = claimed.get("baggage")
        self.correlation: str | None = claimed.get("correlation")
        self.saved: Any = None
        self._task = Record({"id": claimed["taskId"], "queue": "default", "after": [], **claimed})
        if "prompt" in claimed:
            self._task["prompt"] = _rendered(claimed["prompt"], claimed["payload"])
        self._lease: float = claimed["leaseMs"] / 1000
        # The cluster takes all tasks of an agent that is silent for its ttl.
        self._ttl, self._safe = ttl, min(self._lease, ttl)
        # Set if the agent is patient.
        self._hold_ms = hold_ms
        # True if the node is crowded, and no one follows the output.
        self._is_unhurried = False
        self._lease_ends, self._renewed, self._must_renew = _now() + self._safe, 0.0, False
        # When the lease of the running handler was last checked, and when its process woke from a long pause.
        self._looked: float | None = None
        self._woke: float | None = None
        self._times_out: float = _now() + claimed.get("attemptTimeoutMs", math.inf) / 1000
        self._lock = threading.RLock()
        self._why: str | None = None
        self._has_returned = self._is_reported = False
        self._on_stop: Callable[[], object] = lambda: None
        self._news: dict[str, Any] = {}
        self._output, self._has_news = _Output(), False
        self._nodes = nodes
        self._steps = _Steps(self)

    @property
    def cancelled(self) -> bool:
        """True after a cancel, a timeout, a lost lease, a wait, or a stop of the worker. The result is then ignored."""
        # Looks at the clock itself, because a process that was frozen runs its handlers before it renews anything.
        # The result of a patient worker is offered after any outage, and the cluster decides by its fence.
        if self._has_lapsed() and not (self._hold_ms and self._has_returned):
            self._stop("lost")
        if _now() >= self._times_out and not self._has_returned:
            self._stop("timed out")
        if self._steps.has_paused:
            self._stop("paused")
        return self._why is not None

    def step(
        self,
        name: str,
        run: Callable[..., Any],
        *,
        attempts: int | None = None,
        backoff: float | str | timedelta | None = None,
        timeout: float | str | timedelta | None = None,
    ) -> Any:
        """Calls `run`, with a `Step` if it needs an argument, and returns its value once that is saved as JSON.

        `Fatal` is saved too, and raised in each run. Any other exception ends the attempt, and can't be caught.
        With `attempts` or `timeout`, the last exception is saved like a `Fatal`. `backoff` is the pause after the first
        failure, by default 1 s. It doubles up to a minute.
        """
        options = partial(_RetryPolicy, attempts, backoff, timeout)
        return self._steps.begin("step", name, self._steps.step(name, run, options))

    def on_cancel(self, name: str, task: dict[str, Any] | None) -> Any:
        """Saves a task that the cluster submits once if this task is cancelled or expires. None withdraws it."""
        return self._steps.begin("on_cancel", name, self._steps.on_cancel(name, task))

    def save(self, value: Any, *, stay: bool = False) -> Any:
        """Replaces the task's one checkpoint. With `stay`, the task prefers this agent after a wait or a restart."""
        return self._steps.begin("save", None, self._steps.save(value, stay))

    def wait_for(
        self, name: str, signals: str | Sequence[str] | None = None, *, timeout: float | str | timedelta | None = None
    ) -> Any:
        """Returns `name` and `value` of the oldest such signal, by default the step's own. None after the timeout."""
        names = name if signals is None else signals
        return self._steps.begin("wait_for", name, self._steps.wait_for(name, names, timeout))

    def ask(self, name: str, question: str) -> Any:
        """Returns a person's answer. Raises `Fatal` if the question is cancelled."""
        return self._steps.begin("ask", name, self._steps.ask(name, question))

    def spawn(self, name: str, tasks: Iterable[dict[str, Any]], *, detached: bool = False) -> Any:
        """Submits all children or none, and returns their ids. Unless `detached`, they end with their parent."""
        return self._steps.begin("spawn", name, self._steps.spawn(name, tasks, detached))

    def join(self, name: str, spawns: str | Sequence[str], *, first: bool = False) -> Any:
        """Returns `id`, `state`, and `result` or `error` for each child of these spawns, once all have ended.

        With `first`, the list has only the first success, if there is one, and the others are cancelled.
        """
        return self._steps.begin("join", name, self._steps.join(name, spawns, first))

    def sleep(self, name: str | float | None = None, seconds: float | str | timedelta | None = None) -> Any:
        """With a name it is a wait, which holds no slot: `ctx.sleep("cool-off", "1h")`.

        With seconds alone it blocks, but no longer than until `cancelled`, and returns True after the whole time.
        """
        if isinstance(name, str):
            return self._steps.begin("sleep", name, self._steps.sleep(name, seconds))
        end = _now() + _seconds_of(seconds if name is None else name)
        while not self.cancelled and _now() < end:
            time.sleep(max(0.0, min(_LOOK, end - _now())))
        return not self.cancelled

    def progress(self, fraction: float, note: str | None = None) -> None:
        """Reports progress from 0 to 1. The cluster has it within a second or so."""
        if abs(fraction) <= 1e9:
            self._tell(progress=float(fraction), note=None if note is None else _text(note, 4096))

    def usage(self, **totals: float) -> None:
        """Reports what this attempt has used so far, in total, for the budget of its queue: `ctx.usage(usd=0.1)`."""
        usage = {**self._news.get("usage", {}), **{unit: float(amount) for unit, amount in totals.items()}}
        are_valid = (re.fullmatch(r"[A-Za-z][\w.-]{0,31}", unit, re.A) and 0 <= usage[unit] <= 1e9 for unit in usage)
        if len(usage) > 4 or not all(are_valid):
            raise ValueError(f"usage {usage} is not valid; it may have 4 units, each with an amount from 0 to 1e9")
        self._tell(usage=usage)

    def output(self, text: str) -> None:
        """Adds to the attempt's output. The history keeps its first 4 MiB and its last 64 KiB."""
        with self._lock:
            self._output.write(text.encode(errors="replace"))

    def attach(self, name: str, content: bytes | str) -> Record:
        """Keeps a file of up to 8 MiB with this attempt, and returns once it is durable. Text is written as UTF-8.

        It blocks, so an `async def` handler calls it through `asyncio.to_thread`.
        """
        data = content.encode() if isinstance(content, str) else bytes(memoryview(content))
        if len(data) > _MAX_ATTACHED_BYTES:
            raise QuorateError("too_large", f"file {name} has {len(data)} bytes; the limit is 8 MiB", 413)
        if self._nodes is None:
            raise RuntimeError("only the context that a worker has made can attach files")
        path = _path("tasks", self._task.id, f"/files/{quote(name, safe='')}?fence={self.fence}")
        end, failures = math.inf if self._hold_ms else _now() + _REPORT, 0
        while True:
            try:
                return self._nodes.ask("PUT", path, data, _TRANSFER)
            except QuorateError as error:
                failures += 1
                if not error.is_temporary or _now() >= end or not self.sleep(_pause(failures)):
                    raise

    @property
    def _has_outcome(self) -> bool:
        """False after a stop from outside, which replaces whatever the handler has come to."""
        return self._why in (None, "paused")

    def _has_lapsed(self) -> bool:
        """After a pause of this process the cluster is asked first, because it may have stood still too."""
        with self._lock:
            now = _now()
            if self._looked is not None:
                if self._woke is None and now - self._looked >= self._safe / 2:
                    self._woke = now
                if now - self._looked >= _MIN_PAUSE:
                    self._times_out += now - self._looked
                self._looked = now
            return now >= self._lease_ends and (self._woke is None or now >= self._woke + _ANSWER)

    def _tell(self, **news: Any) -> None:
        with self._lock:
            self._news, self._has_news = {**self._news, **news}, True

    def _stop(self, why: str) -> None:
        with self._lock:
            # The thread that reports the result may still wait for a renewal.
            if why == "released" and self._has_returned:
                return
            is_first, self._why = self._why is None, self._why or why
        # A handler that has paused is unwinding, and a cancel would break into its `finally`.
        if is_first and why != "paused":
            self._on_stop()

    def _renew(self, nodes: _Nodes) -> bool:
        """Returns False if it has to be tried again. Each renewal repeats the progress, for a new leader."""
        with self._lock:
            offset, output = self._output.piece()
            self._has_news, self._must_renew = False, self._output.is_behind
            body = _fields(
                fence=self.fence, **self._news, output={"text": output.decode(), "offset": offset} if output else None
            )
        sent = _now()
        try:
            timeout = max(min(self._safe / 3, _ANSWER), 0.1)
            answer = nodes.ask("POST", _path("tasks", self._task.id, "/heartbeat"), body, timeout)
        except QuorateError as error:
            self._must_renew = error.is_temporary
            if not error.is_temporary:
                self._renewed = sent
                self._stop("lost")
            return not error.is_temporary
        with self._lock:
            self._output.drop_before(offset + len(output))
        # Counted from when it was sent, and shortened, so the handler stops first even if the leader's clock is fast.
        self._renewed, self._lease_ends = sent, sent + self._certain_for(answer.lease_ms)
        with self._lock:
            if _now() < sent + self._safe / 2:
                self._woke = None
        self._is_unhurried = answer.get("unhurried", False)
        if answer.cancel_requested:
            self._stop("cancelled")
        return True

    def _certain_for(self, lease_ms: int) -> float:
        if self._hold_ms is None:
            return min(0.9 * lease_ms / 1000, 0.8 * self._ttl)
        return min(
            (self._hold_ms / 1000 - _STOP) / _DRIFT, 0.9 * lease_ms / 1000 if lease_ms < self._hold_ms else math.inf
        )

    def _outlast_outage(self, nodes: _Nodes, has_ended: Callable[[], bool]) -> None:
        """Waits until finished steps are saved and a node takes output, because the report would shut both out."""
        failures = 0
        while not has_ended() and (self._steps.is_writing or (self._output and not self._renew(nodes))):
            failures += 1
            time.sleep(_pause(failures))

    def _send_last_output(self, nodes: _Nodes) -> None:
        """The report ends the fence under which output has to be sent. If time runs out, only the end is sent."""
        end = _now() + _PATIENCE
        kept = (None, "paused", "cancelled")
        while self._output.is_behind and self._why in kept and _now() < end and self._renew(nodes):
            pass
        with self._lock:
            self._output.drop_head()
        while self._output and not self._renew(nodes) and self._has_outcome and _now() < end:
            time.sleep(_LOOK)

    def _is_due(self) -> bool:
        is_awaited = self._output and (not self._is_unhurried or self._output.is_behind)
        pause = min(self._lease / 3, self._ttl / 4, 0.25 if is_awaited else 1.0 if self._has_news else math.inf)
        if self._hold_ms:
            pause = min(pause, _patient_interval(self._certain_for(self._hold_ms)))
        return self._must_renew or _now() - self._renewed >= pause


class Step:
    """The argument of a step's function. A step runs again if its worker dies before the save, with the same `key`."""

    def __init__(self, ctx: Context, name: str, attempt: int = 1) -> None:
        self.name, self.attempt, self._ctx = name, attempt, ctx
        self._has_timed_out = False
        encoded = quote(name, safe=":@!*'()")
        self.key = f"{ctx._task.id}/{ctx._task.created_index}/{ctx._task.get('rewinds', 0)}/{encoded}"

    @property
    def cancelled(self) -> bool:
        """True after the step's timeout, and whenever `ctx.cancelled` is."""
        return self._has_timed_out or self._ctx.cancelled

    def spend(self, **amounts: float) -> None:
        """Adds to the attempt's usage, which is saved with the step: `step.spend(usd=0.02)`."""
        if any(amount < 0 for amount in amounts.values()):
            raise ValueError(f"usage {amounts} is not valid; no amount may be negative")
        with self._ctx._lock:
            before = self._ctx._news.get("usage", {})
            self._ctx.usage(**{unit: before.get(unit, 0) + float(amount) for unit, amount in amounts.items()})


# The step whose function is running.
_enclosing: ContextVar[Step | None] = ContextVar("quorate_step", default=None)


class _RetryPolicy:
    """The checked options of a step. Without any, `attempts` is None: an error then fails the attempt of the task."""

    def __init__(self, attempts: int | None, backoff: object, timeout: object) -> None:
        if attempts is None and backoff is not None:
            raise ValueError("its backoff needs attempts")
        if attempts is not None and not (isinstance(attempts, int) and 1 <= attempts <= _MAX_STEP_ATTEMPTS):
            raise ValueError(f"its attempts are {attempts!r}; give a whole number from 1 to {_MAX_STEP_ATTEMPTS}")
        self.attempts = attempts if timeout is None else attempts or 1
        self.timeout_ms = None if timeout is None else _wait_ms(timeout)
        if self.timeout_ms == 0:
            raise ValueError(f"its timeout is {timeout}; give at least 1 ms")
        self._first_pause = 1.0 if backoff is None else _wait_ms(backoff) / 1000

    def pause_after(self, failures: int) -> float:
        return min(self._first_pause * 2.0 ** (failures - 1), max(self._first_pause, 60))


class _StepOrder:
    """Hands the outcomes of steps to the tasks of one event loop, in the order in which they were saved.

    The handler has reacted to one outcome before it gets the next, so `asyncio.wait` has the same winner in all runs.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._waiting: list[tuple[int, asyncio.Future[None]]] = []

    def turn_of(self, position: int) -> asyncio.Future[None]:
        if not self._waiting:
            self._loop.call_soon(self._hand_out, _REACTION_TURNS)
        turn = self._loop.create_future()
        heapq.heappush(self._waiting, (position, turn))
        return turn

    def _hand_out(self, after_turns: int) -> None:
        if after_turns == 0:
            _, turn = heapq.heappop(self._waiting)
            if not turn.cancelled():
                turn.set_result(None)
        if self._waiting:
            self._loop.call_soon(self._hand_out, after_turns - 1 if after_turns else _REACTION_TURNS)


class _Relay(Coroutine[Any, Any, Any]):
    """A coroutine that runs another one, and calls `on_turn` whenever that has run."""

    def __init__(self, inner: Coroutine[Any, Any, Any], on_turn: Callable[[], None]) -> None:
        self._inner, self._on_turn = inner, on_turn
        self.has_begun = False

    def _resume(self, how: Callable[..., Any], *args: Any) -> Any:
        self.has_begun = True
        try:
            return how(*args)
        finally:
            self._on_turn()

    def send(self, value: Any) -> Any:
        return self._resume(self._inner.send, value)

    def throw(self, *error: Any) -> Any:
        return self._resume(self._inner.throw, *error)

    def close(self) -> None:
        self.has_begun = True
        self._inner.close()

    def __next__(self) -> Any:
        return self.send(None)

    def __await__(self) -> Generator[Any, None, Any]:
        return self  # type: ignore[return-value]


class _Call(_Relay):
    """A call of `Context` in an event loop. Taking it for its value raises `Fatal`, which names the missing `await`."""

    def __init__(self, text: str, inner: Coroutine[Any, Any, Any], on_turn: Callable[[], None]) -> None:
        super().__init__(inner, on_turn)
        self._text, self._caller = text, asyncio.current_task()
        # The task that runs the call, if that is not its caller's, as after `create_task`.
        self._runner: asyncio.Task[Any] | None = None

    def send(self, value: Any) -> Any:
        if not self.has_begun and (task := asyncio.current_task()) is not self._caller:
            self._runner = task
        return super().send(value)

    @property
    def is_awaited(self) -> bool:
        """True at the moments in which something waits for it. `asyncio.wait` leaves no trace on a race's loser."""
        runner = self._runner
        if runner is None or runner.done():
            return self.has_begun
        # asyncio has no public view of a task's waiters.
        return bool(getattr(runner, "_callbacks", True))

    @property
    def is_held(self) -> bool:
        """True if another task has the call in a variable, as while it waits for a semaphore."""
        if self.has_begun or not _is_in_loop():
            return False
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            coroutine: Any = task.get_coro()
            while frame := getattr(coroutine, "cr_frame", None):
                if any(value is self for value in frame.f_locals.values()):
                    return True
                coroutine = coroutine.cr_await
        return False

    @property
    def is_cancelled(self) -> bool:
        """True if the handler has cancelled the task of this call, which has yet to notice that."""
        for task in asyncio.all_tasks() if _is_in_loop() else ():
            if task is self._runner or task.get_coro() is self:
                # Before Python 3.11, asyncio has no public view of that.
                awaited = getattr(task, "_fut_waiter", None)
                is_asked = getattr(task, "cancelling", bool)() or getattr(task, "_must_cancel", False)
                return bool(is_asked or (awaited is not None and awaited.cancelled()))
        return False

    def refuse(self, *_: object) -> NoReturn:
        raise Fatal(f"{self._text} is never awaited; in an async handler, write: await {self._text}")

    __bool__ = __getitem__ = __contains__ = refuse
    __hash__ = _Relay.__hash__

    def __eq__(self, other: object) -> bool:
        return self.refuse() if isinstance(other, (str, int, float, list, dict)) else self is other

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """Libraries ask `inspect.iscoroutine` whether to await a value."""
        return type(self._inner)

    def __getattr__(self, name: str) -> Any:
        if name.startswith(("cr_", "__")):
            return getattr(self._inner, name)
        raise AttributeError(f"{self._text} has no {name} without await")

    def __repr__(self) -> str:
        return self._text


class _Steps:
    """The steps of one run. A call returns what is saved under its name, or ends the run.

    So no handler takes a branch that its next run would not take. The coroutines suspend only in an event loop, so they
    serve plain handlers too.
    """

    def __init__(self, ctx: Context) -> None:
        self._ctx = ctx
        # The verb and the body with which the run ends, whatever its handler does from now on.
        self.report: tuple[str, dict[str, Any]] | None = None
        self._saved: dict[str, dict[str, Any]] = {}
        self._names: set[str] = set()
        # Steps and checkpoints from their start to their save.
        self._open = 0
        self._checkpoints = 0
        # The cluster's answer to the newest save.
        self._next = "continue"
        # The failed attempts of the steps that are not saved yet.
        self._failures: dict[str, int] = {}
        # The number of saved steps, and one more than the highest position that the handler has got.
        self._count = self._seen = 0
        self._has_failed_step = False
        # True once the handler has got `Paused`. Its next run would not take the branches that it takes from then on.
        self._is_unwinding = False
        self._orders: dict[asyncio.AbstractEventLoop, _StepOrder] = {}
        # The calls in an event loop for which nothing has waited so far.
        self._unawaited: list[_Call] = []
        # Writes go one after the other, so that their positions are known. Those of an event loop need a thread.
        self._writing, self._writer = threading.Lock(), ThreadPoolExecutor(1, "quorate")

    @property
    def has_paused(self) -> bool:
        return self.report is not None and self._open == 0

    @property
    def is_writing(self) -> bool:
        return self._writing.locked()

    @property
    def _has_failed(self) -> bool:
        """True if the run ends for another reason than a wait."""
        return self.report is not None and self.report[0] != "wait"

    @property
    def _may_go_on(self) -> bool:
        """Whether an open step may begin an attempt."""
        return self._next == "continue" and not (self._has_failed or self._ctx._has_returned or self._ctx.cancelled)

    def begin(self, verb: str, name: str | None, call: Coroutine[Any, Any, Any]) -> Any:
        """In an event loop, returns the call for its caller to await. Elsewhere, runs it and returns its value."""
        if not _is_in_loop():
            return _for_caller(call)
        watched = _Call(f"ctx.{verb}(…)" if name is None else f"ctx.{verb}({name!r}, …)", call, self.note_awaits)
        with self._ctx._lock:
            self._unawaited.append(watched)
        return watched

    def note_awaits(self) -> None:
        with self._ctx._lock:
            self._unawaited = [call for call in self._unawaited if not call.is_awaited]

    def demand_awaits(self) -> None:
        """Raises `Fatal` if the handler, which returns now, has left a call behind."""
        self.note_awaits()
        for call in self._unawaited:
            # Once a step has ended, the other task may be the loser of a race.
            if not (call.is_cancelled or (self._seen and call.is_held)):
                call.refuse()

    def load(self) -> None:
        ctx = self._ctx
        if ctx._task.get("steps") or ctx._task.get("hasCheckpoint"):
            answer = self._insist("GET", _path("tasks", ctx._task.id, f"/steps?fence={ctx.fence}"))
            for position, step in enumerate(answer["items"]):
                if step["kind"] == "join" and step["value"]:
                    step["value"] = [self._whole(step["name"], child) for child in step["value"]]
                self._saved[step["name"]] = {**step, "position": position}
                self._has_failed_step |= "error" in step
            self._failures = {retry["name"]: retry["attempts"] for retry in answer.get("retries", ())}
            self._count, ctx.saved = len(self._saved), answer.get("saved")
            if ctx.cancelled:
                raise Paused

    def close(self) -> None:
        self._writer.shutdown(wait=False)

    def read_input(self, other: str) -> Record:
        """The outcome of a child or predecessor. A node before 1.2.0 shows it only to the scope `read`."""
        rest = f"/inputs/{quote(other, safe='')}?fence={self._ctx.fence}"
        try:
            return self._insist("GET", _path("tasks", self._ctx._task.id, rest))
        except QuorateError as error:
            if error.code != "not_found":
                raise
        return self._insist("GET", _path("tasks", other))

    def _whole(self, join: str, child: dict[str, Any]) -> dict[str, Any]:
        if not child.pop("omitted", False):
            return child
        try:
            found = self.read_input(child["id"])
        except QuorateError as error:
            raise Retry(f"step {join} lacks the outcome of its child {child['id']}: {error.detail}") from error
        if child["state"] == "succeeded":
            return {**child, "result": found.get("result")}
        return {**child, "error": found.get("error", child["state"])}

    async def after_error(self, error: BaseException) -> None:
        """Saves the open steps before the handler's error is reported, because a retry would repeat them."""
        is_saved = isinstance(error, Fatal) and self._has_failed_step and not self._is_unwinding
        if not isinstance(error, Exception) or not (is_saved or (self._open and not self.report)):
            return
        with contextlib.suppress(Paused):
            self._pause(*_logged_report_of(error, self._ctx))
        await _until(lambda: self._ctx.cancelled, math.inf if self._has_failed_step else _OPEN_STEPS)
        self._ctx._stop("paused")

    async def step(self, name: str, run: Callable[..., Any], options: Callable[[], _RetryPolicy]) -> Any:
        return await self._once(name, "run", partial(self._run, name, run, options))

    async def on_cancel(self, name: str, task: dict[str, Any] | None) -> None:
        async def write() -> dict[str, Any]:
            # A `finally` block must not withdraw the clean-up that the cancel calls for.
            if task is None and self._ctx.cancelled:
                self._pause("release", {})
            with _fatal_if_invalid(f"step {name}"):
                body = None if task is None else _fields(**task)
            return {**await self._write(f"step {name}", "cleanup", self._seen, name=name, task=body), "value": None}

        await self._once(f"{name}:withdrawn" if task is None else name, "cleanup", write)

    async def save(self, value: Any, stay: bool) -> None:
        async with self._opened():
            # The handler may have caught the end of its run, and moved its checkpoint beyond an unsaved step.
            if self._is_unwinding and self._has_failed and self._enclosing_step() is None:
                raise Paused
            with self._ctx._lock:
                seq = self._checkpoints = self._checkpoints + 1
            value = _after_json("the checkpoint", value)
            await self._write("the checkpoint", "checkpoint", value=value, seq=seq, stay=stay)
            self._ctx.saved = value
            # The step around it is paid for, so that is saved first.
            if self._next != "continue" and self._enclosing_step() is None:
                self._pause("release", {})

    async def sleep(self, name: str, seconds: object) -> None:
        await self._wait(name, "sleep", lambda: {"ms": _wait_ms(seconds)})

    async def wait_for(self, name: str, signals: str | Sequence[str], timeout: object) -> Record | None:
        def terms() -> dict[str, Any]:
            return _fields(signals=_names(signals), ms=None if timeout is None else _wait_ms(timeout))

        found = await self._wait(name, "signal", terms)
        return found and Record(found)

    async def spawn(self, name: str, tasks: Iterable[dict[str, Any]], detached: bool) -> list[str]:
        async def submit() -> dict[str, Any]:
            with _fatal_if_invalid(f"step {name}"):
                bodies = [_fields(**task) for task in tasks]
            fields = {"name": name, "tasks": bodies, "detached": detached}
            saved = await self._write(f"step {name}", "children", self._seen, **fields)
            return {**saved, "value": saved.ids}

        return await self._once(name, "spawn", submit)

    async def join(self, name: str, spawns: str | Sequence[str], first: bool) -> list[Record]:
        ends = await self._wait(name, "join", lambda: {"join": _names(spawns), "first": bool(first)})
        return [Record(end) for end in ends]

    async def ask(self, name: str, question: str) -> Any:
        async with self._opened():
            if not isinstance(question, str) or not question:
                raise Fatal("ask takes a name and a question")
        task = {"type": "question", "title": _text(question, 256), "payload": question, "requires": ["person"]}
        await self.spawn(name, [task], False)
        [answer] = await self.join(f"{name}:answer", name, False)
        if answer.state != "succeeded":
            advice = f"to ask again, retry the task with --from {name}"
            raise Fatal(f"step {name} got no answer: its question is {answer.state}; {advice}")
        return answer.result

    async def _wait(self, name: str, kind: str, terms: Callable[[], dict[str, Any]]) -> Any:
        def begin() -> NoReturn:
            with _fatal_if_invalid(f"step {name}"):
                body = {"name": name, **terms()}
            self._pause("wait", body)

        return await self._once(name, kind, begin)

    async def _once(self, name: str, kind: str, make: Callable[[], Awaitable[dict[str, Any]]]) -> Any:
        """The value that is saved under the name. If there is none, `make` saves one."""
        if outer := self._enclosing_step():
            raise Fatal(f"step {name} is inside step {outer}; call it before or after that one")
        async with self._opened():
            step = self._take(name, kind)
            if step is None:
                if self._is_unwinding:
                    raise Paused
                # A wait or a clean-up task costs nothing, so it may always begin.
                if kind in ("run", "spawn") and (self.report or not self._may_go_on):
                    self._pause("release", {})
                step = await make()
            if _is_in_loop():
                loop = asyncio.get_running_loop()
                await self._orders.setdefault(loop, _StepOrder(loop)).turn_of(step["position"])
            with self._ctx._lock:
                self._seen = max(self._seen, step["position"] + 1)
        if "error" in step:
            raise _saved_error(step["error"], step["value"])
        return step["value"]

    def _take(self, name: str, kind: str) -> dict[str, Any] | None:
        """Uses up the name, and returns its saved step."""
        if not isinstance(name, str) or not re.fullmatch(_NAME, name):
            raise Fatal(f"the name of a step must be {_NAME_RULE}: {name!r}")
        with self._ctx._lock:
            if name in self._names:
                raise Fatal(f"step {name} occurs twice in one run; in a loop, add a number to its name")
            self._names.add(name)
        saved = self._saved.get(name)
        if saved is not None and saved["kind"] != kind:
            raise Fatal(f"step {name} was saved as a {saved['kind']}, and is now a {kind}; give it a new name")
        return saved

    def _enclosing_step(self) -> str | None:
        step = _enclosing.get()
        return step.name if step is not None and step._ctx is self._ctx else None

    async def _run(self, name: str, run: Callable[..., Any], options: Callable[[], _RetryPolicy]) -> dict[str, Any]:
        if not callable(run):
            raise Fatal(f"step {name} needs a function: ctx.step(name, lambda step: …)")
        with _fatal_if_invalid(f"step {name}"):
            policy = options()
        began, seen = _now(), self._seen
        # A semaphore lets its next step in while the error of its last is still on its way out of the handler.
        for _ in range(_REACTION_TURNS if self._has_failed_step and _is_in_loop() else 0):
            await asyncio.sleep(0)
        end = await self._attempt_all(name, run, policy)
        saved = await self._write(f"step {name}", "steps", seen, name=name, ms=round(1000 * (_now() - began)), **end)
        return {**saved, **end}

    async def _attempt_all(self, name: str, run: Callable[..., Any], policy: _RetryPolicy) -> dict[str, Any]:
        """Returns the outcome to save, or raises an error that fails the attempt of the task."""
        attempt = self._failures.get(name, 0)
        while True:
            await _until(lambda: not self._may_go_on, attempt and policy.pause_after(attempt))
            if not self._may_go_on:
                self._pause("release", {})
            attempt += 1
            step = Step(self._ctx, name, attempt)
            try:
                value = await (_call_within(policy.timeout_ms, step, run) if policy.timeout_ms else _call(step, run))
            except Exception as error:
                attempts = attempt if isinstance(error, Fatal) else policy.attempts
                # After a stop, the error may only say that the step was interrupted.
                if attempts is None or self._ctx.cancelled or isinstance(error, WorkerUnavailableError):
                    raise
                text = _report_of(error)[1]["error"]
                if attempt >= attempts:
                    return {"error": text, "value": _details_of(error)}
                await self._write(f"step {name}", "step-failures", name=name, attempt=attempt, error=text)
            else:
                return {"value": _after_json(f"step {name}", value)}

    async def _write(self, what: str, verb: str, seen: int | None = None, **fields: Any) -> Record:
        """A write with `seen` adds a step. Its answer has the `position` of that step."""
        send = partial(self._send, what, verb, seen, fields)
        try:
            # The effect has happened, so the write goes on if its caller is cancelled.
            return await asyncio.shield(asyncio.wrap_future(self._writer.submit(send))) if _is_in_loop() else send()
        except QuorateError as error:
            raise (Retry if error.is_temporary else Fatal)(f"{what} can't be saved: {error.detail}") from error

    def _send(self, what: str, verb: str, seen: int | None, fields: dict[str, Any]) -> Record:
        ctx = self._ctx

        def post(**newer: Any) -> Record:
            with _fatal_if_invalid(what):
                data = _json_body({"fence": ctx.fence, **fields, **_fields(usage=ctx._news.get("usage"), **newer)})
            return self._insist("POST", _path("tasks", ctx._task.id, f"/{verb}"), data)

        with self._writing:
            try:
                answer = post(seen=seen) if self._has_failed_step else post()
            except QuorateError as error:
                # A cluster before state version 7 doesn't know `seen`.
                if not self._has_failed_step or error.code not in ("invalid_argument", "upgrade_unfinished"):
                    raise
                answer = post()
            if seen is not None:
                answer["position"], self._count = self._count, self._count + 1
                self._has_failed_step |= "error" in fields
            self._next = answer.next
        if answer.next == "cancel":
            ctx._stop("cancelled")
        return answer

    def _insist(self, method: str, path: str, body: bytes | None = None) -> Record:
        """Repeats a request for as long as the attempt lasts, because a step's effect has happened."""
        ctx, room_ends, failures = self._ctx, _now() + _ROOM, 0
        if ctx._nodes is None:
            raise RuntimeError("only the context that a worker has made has steps")
        while True:
            try:
                return ctx._nodes.ask(method, path, body)
            except QuorateError as error:
                if error.code == "stale_fence":
                    ctx._stop("lost")
                if not error.is_temporary or ctx._is_reported or (error.status == 429 and _now() >= room_ends):
                    raise
            failures += 1
            time.sleep(_pause(failures))

    @contextlib.asynccontextmanager
    async def _opened(self) -> AsyncIterator[None]:
        """Keeps the run from ending during a call. An error of the call ends it afterwards."""
        ctx = self._ctx
        with ctx._lock:
            self._open += 1
        try:
            try:
                if "steps" not in ctx._task:
                    raise Retry("steps need state version 6: upgrade every node, then run quorate upgrade finish")
                yield
            except Exception as error:
                if self._enclosing_step():
                    raise
                self._pause(*_logged_report_of(error, ctx))
            finally:
                with ctx._lock:
                    self._open -= 1
        except Paused:
            # The other calls of this turn are heard first.
            if _is_in_loop():
                await asyncio.sleep(0)
            # asyncio would cancel the other open steps as the handler unwinds. Threads go on by themselves.
            while _is_in_loop() and not ctx.cancelled and not ctx._has_returned:
                await asyncio.sleep(_LOOK)
            self._is_unwinding = True
            raise

    def _pause(self, verb: str, body: dict[str, Any]) -> NoReturn:
        """Of several reasons, a failure outranks a wait, and a wait a plain release."""
        with self._ctx._lock:
            first, before = self.report or ("release", {})
            # The loser of a race may outlast its handler.
            if self._ctx._has_returned:
                raise Paused
            if first == verb == "wait":
                both = f"the waits {before['name']} and {body['name']} are open at once"
                self.report = _report_of(Fatal(f"{both}; call one after the other, or give wait_for or join a list"))
            elif not before or (first == "wait" and body):
                self.report = verb, body
        raise Paused


def _is_in_loop() -> bool:
    try:
        return asyncio.get_running_loop().is_running()
    except RuntimeError:
        return False


def _for_caller(call: Coroutine[Any, Any, Any]) -> Any:
    """In an event loop, returns the call for its caller to await. Elsewhere, runs it and returns its value."""
    if _is_in_loop():
        return call
    try:
        call.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("a step suspends only in an event loop")


async def _until(is_met: Callable[[], bool], seconds: float) -> None:
    """Waits for a condition, up to a time. The time passes in slices, so a pause of the process uses up only one."""
    pause = 0.001
    while seconds > 0 and not is_met():
        began = _now()
        if _is_in_loop():
            await asyncio.sleep(min(pause, seconds))
        else:
            time.sleep(min(pause, seconds))
        seconds, pause = seconds - min(_now() - began, 5 * _LOOK), min(2 * pause, _LOOK)


async def _call(step: Step, run: Callable[..., Any]) -> Any:
    outside = _enclosing.set(step)
    try:
        value = run(step) if _needs_argument(run) else run()
        if not inspect.isawaitable(value):
            return value
        return await value if _is_in_loop() else asyncio.run(_without_exit(value))
    finally:
        _enclosing.reset(outside)


async def _call_within(timeout_ms: int, step: Step, run: Callable[..., Any]) -> Any:
    """After the timeout, cancels a coroutine. The function of a plain handler goes on in a thread of its own."""
    call: asyncio.Future[Any] | Future[Any]

    def in_thread() -> None:
        try:
            call.set_result(_for_caller(_call(step, run)))
        except BaseException as error:
            call.set_exception(error)

    if _is_in_loop():
        call = asyncio.ensure_future(_without_exit(_call(step, run)))
    else:
        call = Future()
        call.set_running_or_notify_cancel()
        _start(in_thread)
    try:
        await _until(call.done, timeout_ms / 1000)
        if call.done():
            return call.result()
        step._has_timed_out = True
        raise TimeoutError(f"step {step.name} timed out after {timeout_ms} ms")
    finally:
        call.cancel()


def _details_of(error: Exception) -> dict[str, Any] | None:
    """The name and the attributes of an error. Only a Fatal keeps nested ones: others may hold credentials."""
    details: dict[str, Any] = {} if type(error) is Fatal else {"name": type(error).__name__}
    for name, value in vars(error).items():
        if name.startswith("_") or (isinstance(value, (dict, list, tuple)) and not isinstance(error, Fatal)):
            continue
        with contextlib.suppress(Fatal):
            # A node refuses an integer that doesn't fit into a float, and with it the whole step.
            text = json.dumps({**details, name: _after_json(name, value)})
            if len(text) <= _MAX_DETAILS_LENGTH:
                details = json.loads(text, parse_int=lambda digits: int(digits) if abs(int(digits)) < 2**53 else digits)
    return details or None


def _saved_error(message: str, details: object) -> Fatal:
    """The error that the handler gets for a failed step. It is made from what is saved, also in the first run."""
    error = Fatal(message)
    vars(error).update({"name": "Fatal", **(details if isinstance(details, dict) else {})})
    return error


def _signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Python 3.14 would evaluate the annotations, whose names may be imported only under TYPE_CHECKING."""
    if sys.version_info >= (3, 14):
        from annotationlib import Format

        return inspect.signature(function, annotation_format=Format.STRING)
    return inspect.signature(function)


def _needs_argument(function: Callable[..., Any]) -> bool:
    # Some built-in functions, such as `time.time`, have no signature.
    with contextlib.suppress(ValueError):
        try:
            _signature_of(function).bind()
        except TypeError:
            return True
    return False


@contextlib.contextmanager
def _fatal_if_invalid(what: str) -> Iterator[None]:
    """An argument that is not valid would be the same in every attempt."""
    try:
        yield
    except (TypeError, ValueError, RecursionError) as error:
        raise Fatal(f"{what} can't be saved: {error}") from error


def _after_json(what: str, value: Any) -> Any:
    """The value as later runs get it: a tuple is a list, 2.0 is 2, and keys that are numbers come first, sorted."""

    def number(text: str) -> float:
        return int(Decimal(text)) if float(text).is_integer() and abs(float(text)) < 1e21 else float(text)

    def place(field: tuple[str, Any]) -> int:
        """A node orders the fields of an object as JavaScript does."""
        last = 2**32 - 1
        return min(int(field[0]), last) if re.fullmatch("0|[1-9][0-9]{0,9}", field[0]) else last

    with _fatal_if_invalid(what):
        text = _json_text(value, separators=(",", ":"))
        if (length := len(text.encode("utf-16-le")) // 2) > _MAX_VALUE_LENGTH:
            raise ValueError(f"the value has {length} characters of JSON; the limit is {_MAX_VALUE_LENGTH}")
        return json.loads(text, parse_float=number, object_pairs_hook=lambda fields: dict(sorted(fields, key=place)))


def _names(given: str | Sequence[str]) -> list[str]:
    names = [given] if isinstance(given, str) else list(given)
    if not all(isinstance(name, str) and re.fullmatch(_NAME, name) for name in names):
        raise ValueError(f"each of {names} must be {_NAME_RULE}")
    return names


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


Handler = Callable[[Record, Context], Any]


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


class Worker:
    """Registers an agent, claims tasks for its handlers and reports their results.

    Each handler runs in a thread of its own, and another one renews its lease. A task may run again, for example after
    a crash, but only one attempt can complete it. `registration` takes the other fields of PUT /v1/agents/{id}, such as
    account, queues, swarms, labels and ttl_ms. The worker logs to the logger `quorate`.

    `patience` is the longest outage that running handlers outlast, in seconds. The tasks of a lost worker move only a
    little after that time. Without it, handlers outlast about 5 s. A ttl_ms, or a task's own shorter lease, wins.
    """

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        name: str | None = None,
        capabilities: Sequence[str] = (),
        concurrency: int = 1,
        token: str | None = None,
        tls: ssl.SSLContext | None = None,
        patience: float | str | timedelta = 0,
        context: str | None = None,
        learn_voters: bool | None = None,
        **registration: Any,
    ) -> None:
        self.name = name or f"python-{re.sub(r'[^A-Za-z0-9-]', '', socket.gethostname())[:64]}-{os.getpid()}"
        self._nodes = _Nodes(endpoints, token, tls, context, learn_voters)
        self._concurrency = concurrency
        # An agent with all the capabilities that it may have does without the built-in ones.
        if isinstance(capabilities, (list, tuple)) and len(capabilities) < _MAX_CAPABILITIES:
            capabilities = list(dict.fromkeys([*capabilities, *_BUILT_IN_CAPABILITIES]))[:_MAX_CAPABILITIES]
        self._registration = _fields(capabilities=capabilities, concurrency=concurrency, **registration)
        self._registration.update(_fields(hold_ms=_hold_ms_of(patience, self._registration)))
        self._handlers: dict[str, Handler] = {}
        self._generation, self._interval = 0, 1.0
        # By fence, because a task may come again while its earlier attempt is still ending.
        self._held: dict[int, Context] = {}
        # The last attempts whose end no node has confirmed. They have begun, so they are no strays.
        self._unconfirmed: deque[int] = deque(maxlen=concurrency + 1024)
        self._slot_is_free, self._must_beat = threading.Event(), threading.Event()
        self._has_run = self._is_stopping = self._is_drained = self._has_ended = False
        self._drain_ends = self._grace_ends = self._signalled = math.inf
        self._error: Exception | None = None

    def on(self, type: str, *, payload: Callable[[Any], Any] | None = None) -> Callable[[Handler], Handler]:
        """Makes a function the handler of a type of tasks, or with "*" of all others. It returns the result.

        `payload` checks a payload and returns what the handler gets, like `Order.model_validate` of Pydantic. If it
        raises an exception, the task is dead.
        """
        if not isinstance(type, str):
            raise TypeError('name the type of the tasks: @worker.on("review")')
        if payload is not None and not callable(payload):
            raise TypeError("payload must be a function that checks a payload, and returns it")

        def add(handler: Handler) -> Handler:
            self._handlers[type] = handler if payload is None else partial(_with_checked_payload, payload, handler)
            return handler

        return add

    def run(self, grace: float = 5.0) -> None:
        """Works until `stop`, SIGTERM or Ctrl-C. Running tasks then have `grace` seconds, and the rest goes to others.

        Waits for a cluster that doesn't answer. Raises QuorateError if the cluster refuses the agent or its token, or
        if another process has taken its name. A second signal ends the grace.
        """
        with self._signals():
            self._work(grace)

    def stop(self) -> None:
        """Makes `run` return. Any thread and any handler may call it."""
        self._is_stopping = True

    @contextlib.contextmanager
    def _signals(self) -> Iterator[None]:
        """Leaves a signal alone if the program handles it itself."""
        is_main = threading.current_thread() is threading.main_thread()
        defaults = {signal.SIGTERM: signal.SIG_DFL, signal.SIGINT: signal.default_int_handler}
        taken = [number for number, default in defaults.items() if is_main and signal.getsignal(number) == default]

        def stop(*_: object) -> None:
            self._signalled = min(self._signalled, _now())
            if _now() > self._signalled + _ECHO:
                self._grace_ends = min(self._grace_ends, _now())
            self.stop()

        def restore_in_child() -> None:
            """Otherwise `multiprocessing` can't terminate a process that a handler has forked, and waits for it."""
            if signal.getsignal(signal.SIGTERM) is stop:
                signal.signal(signal.SIGTERM, signal.SIG_DFL)

        if taken and hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=restore_in_child)
        for number in taken:
            signal.signal(number, stop)
        try:
            yield
        finally:
            for number in taken:
                signal.signal(number, defaults[number])  # type: ignore[arg-type]

    def _work(self, grace: float) -> None:
        if self._has_run or not self._handlers:
            raise RuntimeError("a worker runs once" if self._has_run else 'add a handler first: @worker.on("TYPE")')
        self._has_run = True
        self._register()
        if self._generation == 0:
            return
        for loop in (self._beat, self._claim):
            _start(self._guarded, loop)
        try:
            while not self._is_stopping:
                if _now() >= self._drain_ends:
                    self._stop_tasks("released")
                time.sleep(_LOOK)
        finally:
            self._leave(0 if self._error else grace)
        if self._error:
            raise self._error

    def _guarded(self, loop: Callable[[], None]) -> None:
        try:
            loop()
        except Exception as error:
            if not self._is_stopping:
                self._error, self._is_stopping = error, True

    @property
    def _patience_ends(self) -> float:
        return self._grace_ends + 1

    def _leave(self, grace: float) -> None:
        self._is_stopping = True
        self._grace_ends = min(self._grace_ends, _now() + grace)
        self._try("POST", "/drain", {"generation": self._generation})
        while self._held and (looked := _now()) < self._grace_ends:
            time.sleep(_LOOK)
            if _now() - looked >= _MIN_PAUSE:
                self._grace_ends += _now() - looked
        self._stop_tasks("released")
        # A task that is still held when the agent is removed loses an attempt.
        while _now() < self._patience_ends + _LEAVE and not all(ctx._is_reported for ctx in list(self._held.values())):
            time.sleep(_LOOK)
        for ctx in list(self._held.values()):
            if ctx._has_returned and not ctx._is_reported:
                _log.warning("no node has confirmed the end of task %s, so it may run again", ctx._task.id)
        self._has_ended = True
        self._must_beat.set()
        # Requeues what is still held. If no node takes this, the cluster marks the agent down after its ttl.
        self._try("DELETE", f"?generation={self._generation}")
        self._nodes.close()

    def _try(self, method: str, rest: str, body: Any = None) -> None:
        with contextlib.suppress(QuorateError):
            self._nodes.ask(method, _path("agents", self.name, rest), body, 1.0)

    def _stop_tasks(self, why: str) -> None:
        for ctx in list(self._held.values()):
            ctx._stop(why)

    def _insist(self, method: str, rest: str, body: Any, timeout: float) -> Record | None:
        """Repeats a request of the agent, with one key, until it is accepted or refused. None if the worker stops."""
        key, failures = uuid.uuid4().hex, 0
        while not self._is_stopping:
            try:
                return self._nodes.ask(method, _path("agents", self.name, rest), body, timeout, key)
            except QuorateError as error:
                if not error.is_temporary:
                    raise
                if failures == 6:
                    _log.warning("agent %s waits for the cluster: %s", self.name, error)
                if rest == "/claims" and error._is_unsure:
                    self._release_strays()
            failures += 1
            time.sleep(_pause(failures))
        return None

    def _register(self) -> None:
        # With `resumes` the agent stays drained, and yields to a process that was started in place of this one.
        body = {**self._registration, **_fields(resumes=self._generation or None)}
        try:
            answer = self._insist("PUT", "", body, _ANSWER)
        except QuorateError as error:
            is_unknown = error.code == "invalid_argument" and "holdMs" in error.detail
            if (is_unknown or error.code == "upgrade_unfinished") and self._registration.pop("holdMs", None):
                _log.warning("agent %s runs without patience, which needs state version 7", self.name)
                self._register()
                return
            if error.code != "upgrade_unfinished":
                raise
            answer = self._insist("PUT", "", self._registration, _ANSWER)
        if answer is not None:
            self._generation, self._interval = answer.generation, answer.heartbeat_ms / 1000
            _log.info("agent %s registered, generation %d", self.name, self._generation)

    def _beat(self) -> None:
        """Sends twice as many heartbeats as it must, so that one may be lost. Only this thread registers again."""
        pause = self._interval / 2
        while True:
            self._must_beat.wait(pause)
            self._must_beat.clear()
            if self._has_ended:
                return
            load = len(self._held) / self._concurrency
            status = "draining" if self._is_stopping or self._is_drained else "busy" if load >= 1 else "available"
            body = {"generation": self._generation, "status": status, "load": load}
            pause = self._interval / 2
            try:
                self._obey(self._nodes.ask("POST", _path("agents", self.name, "/heartbeat"), body, min(pause, _ANSWER)))
            except QuorateError as error:
                if error.is_temporary:
                    pause = min(pause, 0.25)
                    continue
                self._stop_tasks("lost")
                if not _is_forgotten(error):
                    raise
                self._register_again()

    def _register_again(self) -> None:
        _log.warning("agent %s was marked down or removed, and has lost its tasks", self.name)
        try:
            self._register()
        except QuorateError as error:
            if error.code != "stale_generation":
                raise
            detail = f"another process has registered the agent {self.name}; give each a name of its own"
            raise QuorateError(error.code, detail, error.status, error.data) from None

    def _obey(self, answer: Record) -> None:
        # Some attempt of these tasks was cancelled. A renewal says whether it is this one.
        cancelled = {command["taskId"] for command in answer.commands if command["type"] == "cancel"}
        for ctx in list(self._held.values()):
            ctx._must_renew |= ctx._task.id in cancelled
        if "drain" in answer:
            self._is_drained, self._drain_ends = True, _now() + answer.drain.get("withinMs", math.inf) / 1000

    def _claim(self) -> None:
        looked = _now()
        while not self._is_stopping and not self._is_drained:
            if _now() - looked >= _POLL:
                self._release_strays()
                looked = _now()
            self._slot_is_free.clear()
            room, generation = self._concurrency - len(self._held), self._generation
            if room <= 0:
                self._slot_is_free.wait(1.0)
                continue
            types = None if "*" in self._handlers else list(self._handlers)
            body = _fields(generation=generation, max=min(room, 256), wait_ms=int(1000 * _POLL), types=types)
            try:
                answer = self._insist("POST", "/claims", body, _POLL + _ANSWER)
            except QuorateError as error:
                if not _is_forgotten(error):
                    raise
                self._must_beat.set()
                time.sleep(0.25)
                continue
            for claimed in answer["items"] if answer else ():
                if claimed["fence"] not in self._held:
                    ttl = self._registration.get("ttlMs", _TTL_MS) / 1000
                    hold_ms = self._registration.get("holdMs")
                    ctx = self._held[claimed["fence"]] = Context(claimed, ttl, self._nodes, hold_ms)
                    _start(self._hold, ctx)

    def _release_strays(self) -> None:
        """Returns the tasks of claims whose answer was lost with a node. They would take up slots for a whole lease."""
        known, query = {*list(self._held), *self._unconfirmed.copy()}, {"consistency": "local"}
        with contextlib.suppress(QuorateError):
            while True:
                page = self._nodes.ask("GET", _path("agents", self.name, f"/tasks?{urlencode(query)}"))
                for task in page["items"] if page.generation == self._generation else ():
                    if task["fence"] not in known:
                        body = {"fence": task["fence"], "begun": False}
                        self._nodes.ask("POST", _path("tasks", task["taskId"], "/release"), body)
                if "cursor" not in page:
                    return
                query["cursor"] = page.cursor

    def _hold(self, ctx: Context) -> None:
        """Renews the lease while the handler runs, and reports the end."""
        outcome: list[tuple[str, dict[str, Any]]] = []
        handler = None

        def handle() -> None:
            outcome.append(self._handle(ctx))
            # Steps in other threads are saved before a wait.
            while ctx._steps.report and not ctx.cancelled:
                time.sleep(_LOOK)
            ctx._has_returned = True

        try:
            if self._is_stopping:
                ctx._stop("released")
            # The answer to the claim may be so late that another agent has the task by now.
            while not ctx.cancelled and not ctx._renew(self._nodes):
                time.sleep(_LOOK)
            if not ctx.cancelled:
                ctx._looked = _now()
                handler = _start(handle)
                while handler.is_alive() and not ctx.cancelled:
                    if ctx._is_due():
                        ctx._renew(self._nodes)
                    handler.join(_LOOK)
                end = _now() + _PATIENCE
                while handler.is_alive() and _now() < min(end, self._patience_ends):
                    # Otherwise the key of a cancelled task would go to the next one while its handler runs.
                    if ctx._why in ("cancelled", "paused") and ctx._is_due():
                        ctx._renew(self._nodes)
                    handler.join(_LOOK)
            if ctx._has_outcome:
                verb, body = ctx._steps.report or outcome[0]
            elif ctx._why == "cancelled":
                verb, body = "fail", {"error": "cancelled", "retryable": False}
            elif ctx._why == "timed out":
                verb, body = "fail", {"error": "the attempt timed out"}
            else:
                verb, body = "release", {"begun": handler is not None}
            if ctx._hold_ms:
                ctx._outlast_outage(self._nodes, lambda: self._has_ended)
            ctx._send_last_output(self._nodes)
            self._report(ctx, verb, body)
        finally:
            ctx._is_reported = True
            ctx._steps.close()
            if handler is not None and handler.is_alive():
                _log.warning("the handler of task %s ignores ctx.cancelled, and takes up a slot", ctx._task.id)
                # Not beyond its timeout, because one handler that hangs could stop a whole list.
                handler.join(None if ctx._times_out == math.inf else max(0.0, ctx._times_out + 3 - _now()))
            del self._held[ctx.fence]
            self._slot_is_free.set()

    def _handle(self, ctx: Context) -> tuple[str, dict[str, Any]]:
        # A copy, because the handler may change it.
        task = Record(ctx._task)
        try:
            task["after"] = [self._with_result(before, ctx) for before in task.after]
            ctx._steps.load()
            result = self._handlers.get(task.type, self._handlers.get("*"))(task, ctx)  # type: ignore[misc]
            if inspect.isawaitable(result):
                return "complete", {"result": self._await(_until_stopped(result, ctx))}
            ctx._steps.demand_awaits()
            return "complete", {"result": result}
        except BaseException as error:
            # `asyncio.run` cancels all that still runs when its program ends.
            if self._is_stopping and isinstance(error, CancelledError):
                ctx._stop("released")
            _for_caller(ctx._steps.after_error(error))
            return ctx._steps.report or _logged_report_of(error, ctx)

    def _with_result(self, before: dict[str, Any], ctx: Context) -> dict[str, Any]:
        """Reads the result of a predecessor if it didn't fit into the claim. If that is refused, it stays `omitted`."""
        if not before.get("omitted"):
            return before
        try:
            result = ctx._steps.read_input(before["id"]).get("result")
        except QuorateError as error:
            if error.code != "forbidden":
                raise
            _log.warning("task %s lacks the result of %s: %s", ctx._task.id, before["id"], error)
            return before
        if ctx.cancelled:
            raise Paused
        return {"id": before["id"], "state": before["state"], "result": result}

    def _await(self, coroutine: Any) -> Any:
        return asyncio.run(coroutine)

    def _report(self, ctx: Context, verb: str, body: dict[str, Any]) -> None:
        path, key = _path("tasks", ctx._task.id, f"/{verb}"), uuid.uuid4().hex
        body = {"fence": ctx.fence, **body, **_fields(usage=ctx._news.get("usage"))}
        end, failures = math.inf if ctx._hold_ms else _now() + max(_REPORT, ctx._lease), 0
        while not self._has_ended:
            try:
                self._nodes.ask("POST", path, body, _ANSWER, key)
                return
            except QuorateError as error:
                if verb == "complete" and error.status in (400, 413) and not error.is_temporary:
                    return self._refuse(ctx, f"the result was rejected: {error.detail}")
                if verb == "wait" and error.code in ("invalid_argument", "step_conflict", "upgrade_unfinished"):
                    return self._refuse(ctx, f"step {body['name']} can't be saved: {error.detail}")
                if error.code in ("invalid_argument", "upgrade_unfinished") and body.keys() & {"stack", "rest"}:
                    return self._report(ctx, "fail", _plain_failure(body))
                if not error.is_temporary or _now() >= end:
                    _log.warning("attempt %d of task %s doesn't count: %s", ctx.attempt, ctx._task.id, error)
                    self._unconfirmed.append(ctx.fence)
                    return
            except Exception as error:
                return self._refuse(ctx, f"the result is not JSON: {error}")
            failures += 1
            time.sleep(_pause(failures))
            # A node whose disk is full takes no result, but keeps the task for this agent.
            if ctx._has_outcome and ctx._is_due():
                ctx._renew(self._nodes)

    def _refuse(self, ctx: Context, why: str) -> None:
        """Other agents would run the task again, and their results would be refused too."""
        self._report(ctx, "fail", {"error": _text(why, 4096), "retryable": False})


class AsyncWorker(Worker):
    """A Worker whose `async def` handlers run in the caller's event loop. They are cancelled with `ctx.cancelled`.

    Threads renew the leases, so a handler that blocks the loop loses none.
    """

    async def run(self, grace: float = 5.0) -> None:  # type: ignore[override]
        """Like Worker.run. If it is cancelled, the worker stops first."""
        self._loop = asyncio.get_running_loop()
        with self._signals(), ThreadPoolExecutor(1, "quorate") as thread:
            work = self._loop.run_in_executor(thread, copy_context().run, self._work, grace)
            try:
                await asyncio.shield(work)
            finally:
                self.stop()
                await work

    def _await(self, coroutine: Any) -> Any:
        return asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()


async def _without_exit(awaitable: Awaitable[Any]) -> Any:
    """asyncio would end the whole loop for a SystemExit, such as that of argparse."""
    try:
        return await awaitable
    except SystemExit as error:
        raise RuntimeError(f"the handler raised {error!r}") from error


async def _with_awaits(handler: Awaitable[Any], steps: _Steps) -> Any:
    """Judges the calls at the moment of the return, before asyncio begins or cancels the tasks that are left."""
    result = await _Relay(_without_exit(handler), steps.note_awaits)
    steps.demand_awaits()
    return result


async def _until_stopped(awaitable: Awaitable[Any], ctx: Context) -> Any:
    loop = asyncio.get_running_loop()
    running = asyncio.ensure_future(_with_awaits(awaitable, ctx._steps))
    if inspect.iscoroutine(awaitable):
        # If it is cancelled before its start, Python would warn that it was never awaited.
        running.add_done_callback(lambda _: awaitable.close())

    def cancel() -> None:
        # The loop may have been closed.
        with contextlib.suppress(RuntimeError):
            loop.call_soon_threadsafe(running.cancel)

    async def watch() -> None:
        """The thread that renews the lease may still wait for a node when the lease ends."""
        while not running.done() and not ctx.cancelled:
            await asyncio.sleep(ctx._lease_ends - _now())

    ctx._on_stop = cancel
    if ctx.cancelled:
        running.cancel()
    watching = loop.create_task(watch())
    try:
        return await running
    except Exception as error:
        # `asyncio.run` would cancel the open steps.
        await ctx._steps.after_error(error)
        raise
    finally:
        watching.cancel()


def _with_checked_payload(check: Callable[[Any], Any], handler: Handler, task: Record, ctx: Context) -> Any:
    try:
        checked = check(task.payload)
    except Exception as error:
        raise Fatal(f"payload: {type(error).__name__}: {error}") from error
    # A function that only checks returns nothing.
    return handler(task if checked is None else Record(task, payload=checked), ctx)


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


def _plain_failure(body: dict[str, Any]) -> dict[str, Any]:
    """A report for a cluster before state version 6, which knows neither stacks nor rests."""
    if "rest" in body:
        return {"error": body["rest"]["reason"]}
    return {"error": body["error"], "retryable": body["retryable"]}


def _is_forgotten(error: QuorateError) -> bool:
    return error.code in ("unknown_agent", "stale_generation")


def _start(job: Callable[..., object], *args: Any) -> threading.Thread:
    """As a daemon, so that a handler that never ends doesn't keep the process. It inherits context variables."""
    thread = threading.Thread(target=copy_context().run, args=(job, *args), name="quorate", daemon=True)
    thread.start()
    return thread
