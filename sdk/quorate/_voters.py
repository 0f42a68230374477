"""Learns which nodes may get the token."""

from __future__ import annotations

import contextlib
import http.client
import json
import math
import os
import ssl
import uuid
from typing import Any
from urllib.parse import SplitResult

from ._settings import _UNUSABLE, _is_loopback, _json_in, _url_of
from ._signatures import _is_signed_list
from ._timing import _now

# The pause between two looks at the list of voters, and the same while the cluster waits for its third machine.
_VOTERS_LOOK, _GROWING_LOOK = 3.0, 0.5
# Every so many looks, a client also asks a voter that it doesn't use.
_LOOKS_PER_CROSS_CHECK = 4
_LISTED_FIELDS = ("voters", "heirs", "members", "nodeAt")
# A node's time to send that list, and the same for a node that was silent for the previous program.
_LIST_ANSWER, _SILENT_ANSWER = 1.0, 0.2
_MAX_LIST_BYTES = 4 * 1024 * 1024


def _connection_to(url: SplitResult, tls: ssl.SSLContext | None, timeout: float) -> http.client.HTTPConnection:
    if url.scheme == "https":
        return http.client.HTTPSConnection(url.netloc, timeout=timeout, context=tls)
    return http.client.HTTPConnection(url.netloc, timeout=timeout)


def _base_of(url: SplitResult) -> str:
    return url.geturl().rstrip("/")


def _is_by_voter(answer: dict[str, Any]) -> bool:
    return any(each["voter"] and each["nodeId"] == answer["by"] for each in answer["roster"]["members"])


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
        return self._search(dict(zip(order, limits)))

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
        return self._search(dict.fromkeys(self._reserve(), _LIST_ANSWER))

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
            if _is_signed_list(answer, nonce) and (url in self.given or self._knows_signer(answer)):
                if url not in self.given and not _is_by_voter(answer):
                    self._learn(answer, None, self._known["answered"])
                    return False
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

    def _search(self, limits: dict[SplitResult, float]) -> SplitResult | None:
        """Returns the first node that proves itself within its time limit."""
        found = next((url for url, limit in limits.items() if self._look(url, limit)), None)
        if found is not None:
            return found
        # A node without a vote may have named a voter that is new, or has moved.
        return next((url for url in self._reserve() if url not in limits and self._look(url, _LIST_ANSWER)), None)

    def _look(self, url: SplitResult, timeout: float, is_used: bool = True) -> bool:
        try:
            with contextlib.closing(_connection_to(url, self._tls, timeout)) as connection:
                return self.is_proved(url, connection, is_used)
        except (OSError, http.client.HTTPException):
            return False

    def _knows_signer(self, answer: dict[str, Any]) -> bool:
        known = self._known
        is_listed = any(node["nodeId"] == answer["by"] for node in known["voters"] + known["heirs"])
        return is_listed and answer["clusterId"] == known["clusterId"]

    def _learn(self, answer: dict[str, Any], url: SplitResult | None, answered: str) -> None:
        """`url` is where the signer has proved that it may get the token; None if it has not."""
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
        node_at.update({each["url"]: each["nodeId"] for each in known["voters"]})
        if url is not None:
            node_at[_base_of(url)] = answer["by"]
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
