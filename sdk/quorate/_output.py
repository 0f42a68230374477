"""Buffers an attempt's output."""

from __future__ import annotations

_MAX_OUTPUT_BYTES = 64 * 1024
_MAX_OUTPUT_HEAD_BYTES = 4 * 1024 * 1024
_LAST_WORDS_BYTES = 256


class _Output:
    """The output of an attempt that no node has taken, as far as it is of the first 4 MiB or the last 64 KiB."""

    def __init__(self) -> None:
        self._head, self._head_offset = bytearray(), 0
        self._tail, self._end = bytearray(), 0
        # The end of all output so far.
        self._last_words = bytearray()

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
        self._last_words += data
        del self._last_words[: _character_at(self._last_words, len(self._last_words) - _LAST_WORDS_BYTES)]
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

    def repeat_last_words(self) -> None:
        """If the node that took them has crashed, they tell another one how much output readers lack."""
        self._tail = self._tail or self._last_words[:]

    def drop_head(self) -> None:
        self._head.clear()


def _character_at(data: bytearray, at: int) -> int:
    """The first position from this one on that is not within a character of UTF-8."""
    while 0 < at < len(data) and data[at] & 0xC0 == 0x80:
        at += 1
    return max(0, at)
