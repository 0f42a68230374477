"""The values that a worker publishes about itself by gossip."""

from __future__ import annotations

import re
import threading
from collections.abc import Mapping
from typing import Callable

from ._errors import QuorateError
from ._reports import _log

_MAX_AGENT_VALUES, _MAX_TEXT_LENGTH = 16, 128
_VALUE_NAME = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,27}")


class _AgentValues:
    """Remembers a worker's values, because nodes keep them only in memory, and only for one registration.

    One thread sends them, so that no request overtakes another.
    """

    def __init__(self) -> None:
        self._news = threading.Condition()
        # None stays until a node has shown that the value is gone.
        self._wanted: dict[str, str | None] = {}
        self._unsent: set[str] = set()
        self._has_ended = False

    def change(self, changes: Mapping[str, str | None]) -> None:
        for name, text in changes.items():
            _check_agent_value(name, text)
        with self._news:
            wanted = {**self._wanted, **{name: text or None for name, text in changes.items()}}
            if (count := sum(text is not None for text in wanted.values())) > _MAX_AGENT_VALUES:
                raise ValueError(f"the agent would have {count} values; the limit is {_MAX_AGENT_VALUES}")
            self._wanted = wanted
            self._unsent.update(changes)
            self._news.notify()

    def compare(self, known: Mapping[str, str]) -> None:
        """Has the values sent again that differ from those of a node."""
        with self._news:
            needed = {*known, *self._unsent}
            self._wanted = {name: text for name, text in self._wanted.items() if text is not None or name in needed}
            self._unsent.update(name for name, text in self._wanted.items() if text != known.get(name))
            self._news.notify()

    def keep_sending(self, send: Callable[[dict[str, str | None]], object]) -> None:
        """Returns after `end`. After a refusal, the next `compare` leads to another try."""
        refusal = None
        while changes := self._next_changes():
            try:
                send(changes)
                refusal = None
            except QuorateError as error:
                if error.code not in (refusal, "unknown_agent", "stale_generation"):
                    _log.warning("the values %s are not published: %s", ", ".join(changes), error)
                refusal = error.code

    def end(self) -> None:
        with self._news:
            self._has_ended = True
            self._news.notify()

    def _next_changes(self) -> dict[str, str | None]:
        with self._news:
            self._news.wait_for(lambda: self._unsent or self._has_ended)
            # Removals go first, because they make room.
            names = sorted(self._unsent, key=lambda name: self._wanted[name] is not None)[: 2 * _MAX_AGENT_VALUES]
            self._unsent.difference_update(names)
            return {} if self._has_ended else {name: self._wanted[name] for name in names}


def _check_agent_value(name: str, text: str | None) -> None:
    if not _VALUE_NAME.fullmatch(name):
        rule = "use 1 to 28 letters, digits and ._-, beginning with a letter or digit"
        raise ValueError(f"{name[:64]!r} can't name a value; {rule}")
    if text is not None and not isinstance(text, str):
        raise TypeError(f"the value {name} must be text, or None to remove it")
    # A node counts units of UTF-16.
    if text is not None and (length := len(text.encode("utf-16-le")) // 2) > _MAX_TEXT_LENGTH:
        raise ValueError(f"the value {name} has {length} characters; the limit is {_MAX_TEXT_LENGTH}")
