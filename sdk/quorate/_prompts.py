"""Renders a task's prompt."""

from __future__ import annotations

import json
import re
import unicodedata
from typing import Any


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
