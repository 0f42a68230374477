"""The answers of nodes, and the spelling of their fields."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Any

from ._errors import NoResultError


class Record(dict[str, Any]):
    """An answer of a node: a dict whose fields are also attributes, such as `task.state` and `task.max_attempts`."""

    def __getattr__(self, name: str) -> Any:
        try:
            return self[_camel(name)]
        except KeyError:
            if name == "result" and "id" in self and self.get("state", "succeeded") != "succeeded":
                why = f": {self.error}" if "error" in self else ""
                raise NoResultError(self.state, f"task {self.id} has no result{why}", 409, self) from None
            raise AttributeError(f"there is no field {name}, only {', '.join(self)}") from None


@lru_cache(maxsize=1024)
def _camel(name: str) -> str:
    return re.sub(r"(?<=[a-z])_([a-z])", lambda found: found[1].upper(), name)


def _fields(**given: Any) -> dict[str, Any]:
    return {_camel(name): value for name, value in given.items() if value is not None}
