"""Reads server-sent events: the events of the cluster, and the updates of a task's family."""

from __future__ import annotations

import contextlib
import http.client
import json
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any

from ._encoding import _path, _target
from ._errors import QuorateError, _is_absence
from ._feeds import _Feed, _Proof, _Reader
from ._nodes import _Nodes
from ._records import Record
from ._timing import _LOOK
from ._typed_records import TaskUpdate

# A node sends a proof or a comment every few seconds. A longer silence shows that it is frozen or gone.
_SILENCE = 8.0


def _stream(reader: _Reader, nodes: _Nodes, target: str) -> Iterator[dict[str, Any] | None]:
    """Yields the data of each event, and None for a comment. It resumes at another node after the last id."""
    headers: dict[str, str] = {}
    while True:
        with contextlib.closing(reader.persist(lambda _: nodes.open(target, headers, _SILENCE))) as response:
            if cluster := response.getheader("Quorate-Cluster"):
                headers["Quorate-Cluster"] = cluster
            # Events without an id would come again after a break, so they wait for the next id.
            held: list[dict[str, Any]] = []
            for fields in _blocks_in(response):
                held += [json.loads(fields["data"])] if "data" in fields else []
                if "id" in fields:
                    headers["Last-Event-ID"] = fields["id"]
                if "id" in fields or fields.get("event") == "current":
                    yield from held
                    held = []
                elif "" in fields:
                    yield None
        nodes.move_on()
        reader.rest(_LOOK)


def _blocks_in(response: http.client.HTTPResponse) -> Iterator[dict[str, str]]:
    """The fields of each whole event, until the connection ends. A comment has the name ""."""
    fields: dict[str, str] = {}
    with contextlib.suppress(OSError, http.client.HTTPException):
        for line in iter(response.readline, b""):
            if line == b"\n":
                yield fields
                fields = {}
            elif line.endswith(b"\n"):
                name, _, value = line[:-1].decode().partition(":")
                fields[name] = value.removeprefix(" ")


def _nodes_by_cell(reader: _Reader) -> list[_Nodes]:
    """No node forwards a stream, so each cell is asked at its own nodes."""
    try:
        cells = reader.read("/v1/cells")
    except QuorateError as error:
        if error.code != "not_found" or _is_absence(error):
            raise
        return [reader.nodes]
    return [reader.nodes.of_cell(endpoints) for endpoints in cells.endpoints]


def _update_feed(reader: _Reader, id: str) -> _Feed[TaskUpdate]:
    """Ends with the task."""
    read = partial(_updates_at, reader, _path("tasks", id, "/follow"))
    try:
        yield from read(reader.nodes)
    except QuorateError as error:
        if error.code != "wrong_cell":
            raise
        yield from read(_nodes_by_cell(reader)[error.data["cell"]])


def _updates_at(reader: _Reader, path: str, nodes: _Nodes) -> _Feed[TaskUpdate]:
    for update in _stream(reader, nodes, path):
        # A node sends a comment only after a linearizable read.
        yield _Proof() if update is None else [TaskUpdate(update)]
        if update is not None and update.get("last"):
            return


def _event_feeds(reader: _Reader, kinds: Sequence[str], after: int | Sequence[int]) -> list[_Feed[Record]]:
    cells = _nodes_by_cell(reader)
    indices = len(cells) * [0] if after == 0 else [after] if isinstance(after, int) else list(after)
    if len(indices) != len(cells):
        raise ValueError(f"each of the {len(cells)} cells counts its own log; give `after` an index for each")

    def feed(cell: int) -> _Feed[Record]:
        query: dict[str, Any] = {"from": indices[cell], "kinds": kinds or None, "proofs": True}
        mark = {"cell": cell} if len(cells) > 1 else {}
        for event in _stream(reader, cells[cell], _target("/v1/events", **query)):
            if event is not None:
                yield _Proof() if event["kind"] == "current" else [Record(event, **mark)]

    return [feed(cell) for cell in range(len(cells))]
