"""Types of tasks, with the types of their payloads and results."""

from __future__ import annotations

import json
from typing import Any, Callable, Generic, NoReturn, TypeVar, Union, overload

from ._encoding import _json_text
from ._records import Record, _fields
from ._shapes import _shaped

_Payload = TypeVar("_Payload")
_Returned = TypeVar("_Returned")
_Returned_co = TypeVar("_Returned_co", covariant=True)
# A payload. The second part, which no value has, makes mypy take the type from the definition beside it. Otherwise it
# would refuse a dict that is written in place of a TypedDict.
_Given = Union[_Payload, Callable[[_Payload, NoReturn], NoReturn]]


class Task(Record, Generic[_Payload]):
    """A task as the handler of a definition gets it."""

    id: str
    type: str
    payload: _Payload


class TaskDefinition(Generic[_Payload, _Returned_co]):
    """A type of tasks, which `define_task` makes."""

    def __init__(self, type: str, payload: Any, result: Any, defaults: dict[str, Any]) -> None:
        self.type = type
        self._payload = payload
        self._result = result
        self._defaults = defaults

    def _body_of(self, payload: Any, options: dict[str, Any]) -> dict[str, Any]:
        """The submission. Raises TypeError or ValueError for a payload that doesn't fit."""
        self._payload_in(json.loads(_json_text(payload)))
        return {**_fields(**self._defaults), **_fields(type=self.type, payload=payload, **options)}

    def _payload_in(self, value: Any) -> Any:
        return _shaped(self._payload, value, "payload")

    def _result_in(self, value: Any) -> Any:
        return _shaped(self._result, value, "result")


@overload
def define_task(
    type: str, *, payload: type[_Payload], result: type[_Returned], **defaults: Any
) -> TaskDefinition[_Payload, _Returned]: ...


@overload
def define_task(type: str, *, payload: type[_Payload], **defaults: Any) -> TaskDefinition[_Payload, Any]: ...


@overload
def define_task(type: str, *, result: type[_Returned], **defaults: Any) -> TaskDefinition[Any, _Returned]: ...


@overload
def define_task(type: str, **defaults: Any) -> TaskDefinition[Any, Any]: ...


def define_task(type: str, *, payload: Any = Any, result: Any = Any, **defaults: Any) -> TaskDefinition[Any, Any]:
    """Describes a type of tasks for `worker.on`, `ctx.call` and `client.task`, which check its payloads and results.

    `payload` and `result` are types, such as a TypedDict, a dataclass, a model of Pydantic or `list[str]`. The other
    arguments, such as requires and max_attempts, are the defaults of each submission.
    """
    if not isinstance(type, str) or "id" in defaults:
        raise TypeError('a definition has the name of a type, and no id: define_task("review", payload=Review)')
    return TaskDefinition(type, payload, result, defaults)


def _definition_of(given: Any) -> TaskDefinition[Any, Any]:
    """The name of a type stands for a definition that checks nothing."""
    return given if isinstance(given, TaskDefinition) else TaskDefinition(given, Any, Any, {})


def _submission_of(task: dict[str, Any]) -> dict[str, Any]:
    """The body of a task whose `type` may be a definition."""
    options = {**task}
    return _definition_of(options.pop("type", None))._body_of(options.pop("payload", None), options)
