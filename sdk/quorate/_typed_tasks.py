"""Submits the tasks of a definition, and awaits their results."""

from __future__ import annotations

import contextlib
import math
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Generic

from ._definitions import TaskDefinition, _Payload, _Returned
from ._errors import QuorateError, TaskFailedError
from ._records import Record
from ._shapes import _Mismatch

if TYPE_CHECKING:
    from ._async_client import AsyncClient
    from ._client import Client


class TypedTasks(Generic[_Payload, _Returned]):
    """The tasks of one definition. A payload or a result that doesn't fit raises `invalid_argument`."""

    def __init__(self, client: Client, definition: TaskDefinition[_Payload, _Returned]) -> None:
        self._client = client
        self._definition = definition

    def submit(self, payload: _Payload, **fields: Any) -> Record:
        """Like Client.submit. `fields` replace the defaults of the definition."""
        return self._client._submit(_checked_body(self._definition, payload, fields))

    def result(self, id: str, timeout: float = math.inf) -> _Returned:
        """Waits for the task's result. Raises TaskFailedError if the task doesn't succeed."""
        return _result_of(self._definition, self._client.wait(id, timeout))

    def run(self, payload: _Payload, **fields: Any) -> _Returned:
        """Submits a task, and waits for its result."""
        return self.result(self.submit(payload, **fields).id)


class AsyncTypedTasks(Generic[_Payload, _Returned]):
    """TypedTasks for asyncio. A cancellation ends the wait, and doesn't cancel the task."""

    def __init__(self, client: AsyncClient, definition: TaskDefinition[_Payload, _Returned]) -> None:
        self._client = client
        self._definition = definition

    async def submit(self, payload: _Payload, **fields: Any) -> Record:
        return await self._client._submit(_checked_body(self._definition, payload, fields))

    async def result(self, id: str, timeout: float = math.inf) -> _Returned:
        return _result_of(self._definition, await self._client.wait(id, timeout))

    async def run(self, payload: _Payload, **fields: Any) -> _Returned:
        return await self.result((await self.submit(payload, **fields)).id)


@contextlib.contextmanager
def _refusing_mismatches() -> Iterator[None]:
    try:
        yield
    except _Mismatch as flaw:
        raise QuorateError("invalid_argument", str(flaw), 400) from None


def _checked_body(definition: TaskDefinition[Any, Any], payload: Any, fields: dict[str, Any]) -> dict[str, Any]:
    with _refusing_mismatches():
        return definition._body_of(payload, fields)


def _result_of(definition: TaskDefinition[Any, _Returned], task: Record) -> _Returned:
    if task.state != "succeeded":
        error = task.get("error") if task.state == "dead" else None
        raise TaskFailedError(error or f"task {task.id} is {task.state}", task.id, task.state)
    with _refusing_mismatches():
        result: _Returned = definition._result_in(task.get("result"))
    return result
