"""One request and its response on an open connection."""

from __future__ import annotations

import http.client
import io
import re
import socket
from typing import NamedTuple
from urllib.parse import SplitResult

_MAX_LINE_BYTES = 65536
_MAX_HEADER_LINES = 100
_REQUEST_LINE = re.compile(r"[!-~]+ [!-~]+ HTTP/1\.1")
_STATUS_LINE = re.compile(rb"HTTP/1\.([01]) +(\d{3})\b")


class _Response(NamedTuple):
    status: int
    # By their names in lower case.
    headers: dict[str, str]
    body: bytes
    will_close: bool = True


def _request_bytes(url: SplitResult, method: str, path: str, headers: dict[str, str], data: bytes | None) -> bytes:
    """Raises ValueError for a text that would break the request's form."""
    first = f"{method} {url.path.rstrip('/')}{path} HTTP/1.1"
    if not _REQUEST_LINE.fullmatch(first):
        raise ValueError(f"{method!r} and {path!r} must be printable ASCII without spaces; percent-encode the path")
    host = url.netloc if url.netloc.isascii() else url.netloc.encode("idna").decode()
    lines = [f"Host: {host}", "Accept-Encoding: identity", *(f"{name}: {value}" for name, value in headers.items())]
    if not "".join(lines).isprintable():
        raise ValueError("a header, such as the idempotency key, must be one line of printable characters")
    if data is not None or method in ("POST", "PUT"):
        lines.append(f"Content-Length: {len(data or b'')}")
    return "\r\n".join([first, *lines, "\r\n"]).encode("latin-1") + (data or b"")


def _exchange(connection: socket.socket, request: bytes) -> _Response:
    """Raises OSError or HTTPException.

    `http.client` sends a request in two packets, and reads headers with the parser of emails. That takes longer than
    all the rest of a small request.
    """
    connection.sendall(request)
    with connection.makefile("rb") as stream:
        status = 100
        while status < 200:
            if not (line := stream.readline(_MAX_LINE_BYTES)):
                raise http.client.RemoteDisconnected("it has closed the connection without a response")
            if not (found := _STATUS_LINE.match(line)):
                raise http.client.BadStatusLine(repr(line[:80]))
            status = int(found[2])
            headers = _read_headers(stream)
        will_close = found is None or found[1] == b"0" or "close" in headers.get("connection", "").lower()
        if status in (204, 304) or request.startswith(b"HEAD "):
            return _Response(status, headers, b"", will_close)
        if "chunked" in headers.get("transfer-encoding", "").lower():
            return _Response(status, headers, _read_chunks(stream), will_close)
        if "content-length" in headers:
            return _Response(status, headers, _read_bytes(stream, headers["content-length"], 10), will_close)
        return _Response(status, headers, stream.read())


def _read_headers(stream: io.BufferedReader) -> dict[str, str]:
    headers: dict[str, str] = {}
    for _ in range(_MAX_HEADER_LINES):
        line = stream.readline(_MAX_LINE_BYTES).decode("latin-1")
        if line in ("\r\n", "\n"):
            return headers
        if not line.endswith("\n"):
            break
        name, _colon, value = line.partition(":")
        headers[name.lower()] = value.strip()
    raise http.client.HTTPException("its headers are cut off, or too long")


def _read_chunks(stream: io.BufferedReader) -> bytes:
    chunks = []
    while chunk := _read_bytes(stream, stream.readline(_MAX_LINE_BYTES).decode("latin-1").partition(";")[0], 16):
        chunks.append(chunk)
        stream.readline(_MAX_LINE_BYTES)
    _read_headers(stream)
    return b"".join(chunks)


def _read_bytes(stream: io.BufferedReader, length: str, base: int) -> bytes:
    try:
        count = int(length, base)
    except ValueError:
        count = -1
    if not 0 <= count < 2**31:
        raise http.client.HTTPException(f"{length[:80]!r} is not the length of a response")
    if len(data := stream.read(count)) < count:
        raise http.client.IncompleteRead(data, count - len(data))
    return data
