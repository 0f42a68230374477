"""The answers whose fields a type checker knows."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Literal

from ._records import Record


class _TypedRecord(Record):
    """A field that an answer lacks raises AttributeError. Read an optional one with `get`, by its name in the API."""

    if TYPE_CHECKING:
        # Hides the method from type checkers, so that they refuse a field that is not declared.
        __getattr__: None  # type: ignore[assignment, misc]


class KeyRecord(_TypedRecord):
    """A key. `ttl_ms` is optional."""

    key: str
    value: str
    version: int
    ttl_ms: int


class KeyUpdate(KeyRecord):
    """A change in a watched prefix. If `deleted` is True, the only other field is `key`."""

    deleted: bool


class KeyWrite(_TypedRecord):
    """The answer to a write. That of a transaction has no `key`."""

    key: str
    version: int
    index: int


class KeyLifetime(_TypedRecord):
    """The answer to a renewal."""

    key: str
    version: int
    expires_in_ms: int


class LockWaiterRecord(_TypedRecord):
    """`owner`, `value` and `token` are optional."""

    owner: str
    value: str
    token: str
    ttl_ms: int
    since: str


class LockHolderRecord(LockWaiterRecord):
    """`ended` ("broken" or "kept") and `kept_until` are optional."""

    fence: int
    ended: str
    kept_until: str


class LockRecord(_TypedRecord):
    """A lock. A free one has no `slots`."""

    name: str
    version: int
    slots: int
    holders: list[LockHolderRecord]
    waiters: list[LockWaiterRecord]


class AgentRecord(_TypedRecord):
    """An agent. Its published values are `agent["values"]`, because `values` is a method of each dict."""

    id: str
    generation: int
    capabilities: list[str]
    swarms: list[str]
    status: str
    node: str
    last_seen_ms: float | None
    heard_by: str | None
    concurrency: int
    weight: int
    labels: dict[str, str]
    ttl_ms: float
    reported: dict[str, Any]
    reported_ms: float | None
    # The other fields are optional.
    account: str
    breaker: dict[str, Any]
    cells: list[int]
    clocks: list[dict[str, Any]]
    drain_ends_at: str
    evidence: dict[str, Any]
    group: str
    hold_ms: float
    learned: list[dict[str, Any]]
    load: float
    missing_cells: list[dict[str, Any]]
    queues: list[str]
    repository: str
    rest: dict[str, Any]
    role: str
    soft: bool
    steps: bool


def _lock_of(answer: Mapping[str, Any]) -> LockRecord:
    holders = [LockHolderRecord(each) for each in answer["holders"]]
    return LockRecord(answer, holders=holders, waiters=[LockWaiterRecord(each) for each in answer["waiters"]])


class TaskUpdate(_TypedRecord):
    """News of one task of a family. Only a descendant has `parent` and `name`, which is that of its call."""

    task: str
    type: str
    kind: Literal["state", "progress", "output", "gap"]
    parent: str
    name: str
    # Of a `state`. The last three are optional.
    state: str
    index: int
    agent: str
    reason: str
    last: bool
    # Of a `progress`. `note` is optional.
    progress: float
    note: str
    # Of an `output`.
    text: str
    # Of a `gap`, if the amount is known.
    bytes: int


class Message(_TypedRecord):
    """A stored message. Its sender is `message["from"]`, because `from` is a keyword. `task` is optional."""

    number: int
    text: str
    at: str
    task: str


class VoteDecision(_TypedRecord):
    """The end of a vote. `outcome` is the option that won, or else "split" or "expired"."""

    id: str
    state: Literal["decided", "no_consensus"]
    outcome: str
    certificate: dict[str, Any]
