"""Finds the cluster and its credentials in variables and the user's files."""

from __future__ import annotations

import codecs
import contextlib
import json
import os
import re
import ssl
from typing import Any
from urllib.parse import SplitResult, quote, urlsplit

_MAX_FILE_BYTES = 64 * 1024 * 1024
# Errors of JSON that is missing, or has another form than expected.
_UNUSABLE = (OSError, ValueError, LookupError, TypeError, AttributeError)


def _is_loopback(url: SplitResult) -> bool:
    return re.fullmatch(r"127\.[\d.]+|::1|localhost", url.hostname or "") is not None


def _read_file(path: str, name: str) -> str:
    """Reads a file in UTF-8, or with a byte-order mark."""
    try:
        with open(path, "rb") as file:
            data = file.read(_MAX_FILE_BYTES + 1)
    except OSError as error:
        error.filename = name  # The path may hold a token by mistake.
        raise
    if len(data) > _MAX_FILE_BYTES:
        raise ValueError(f"the file {name} is larger than the limit of {_MAX_FILE_BYTES >> 20} MiB")
    try:
        text = data.decode("utf-16" if data[:2] in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE) else "utf-8-sig")
    except UnicodeDecodeError as error:
        # The error itself has all bytes of the file, which may be a token.
        line = data.count(b"\n", 0, error.start) + 1
        raise ValueError(f"the file {name} has invalid bytes in line {line}; save it as UTF-8") from None
    return re.sub("\r\n?", "\n", text)


def _setting(variable: str, path: str | None) -> str | None:
    """Reads the file that a variable names, or else the file of the context."""
    if os.environ.get(variable):
        return _read_file(os.environ[variable], f"${variable}")
    return _read_file(path, path) if path else None


def _tls_of(cluster: dict[str, Any]) -> ssl.SSLContext:
    ca = _setting("QUORATE_CA", cluster.get("ca"))
    # `ssl` takes only ASCII, and comments may have more. With no text at all, it would trust the system's certificates.
    tls = ssl.create_default_context(cadata=None if ca is None else ca.encode("ascii", "ignore").decode() + "\n")
    if cert := os.environ.get("QUORATE_CLIENT_CERT") or cluster.get("cert"):
        tls.load_cert_chain(cert, os.environ.get("QUORATE_CLIENT_KEY") or cluster.get("key"))
    return tls


def _json_in(path: str) -> Any:
    return json.loads(_read_file(path, path))


def _choose_cluster(context: str | None) -> dict[str, Any]:
    """Chooses as the command line does. Returns the fields of a context, and the path of its voters as `memory`."""
    env = os.environ.get
    if context is None and env("QUORATE_ENDPOINTS"):
        return {"endpoints": env("QUORATE_ENDPOINTS")}
    settings = env("XDG_CONFIG_HOME") or env("APPDATA") or (env("HOME") and os.path.join(os.environ["HOME"], ".config"))
    folder = env("QUORATE_USER_DIR") or (settings and os.path.join(settings, "quorate"))
    path = os.path.join(folder, "contexts.json") if folder else ""
    try:
        known: Any = _json_in(path) if os.path.exists(path) else {"current": "dev", "clusters": {}}
        name = context or env("QUORATE_CONTEXT") or known["current"]
        if name != "dev" and name in known["clusters"]:
            cluster = known["clusters"][name]
            memory = os.path.join(os.path.dirname(path), "voters", quote(name, safe="!*'()") + ".json")
            return {**cluster, "endpoints": ",".join(cluster["endpoints"]), "memory": memory}
    except _UNUSABLE as error:
        raise ValueError(f"{path} is not valid: {error!r}; correct or remove the file") from error
    if name != "dev":
        raise ValueError(f"there is no context {name}; `quorate context list` shows them")
    with contextlib.suppress(*_UNUSABLE):
        members, token = _json_in(".quorate/dev/genesis.json")["members"], ".quorate/dev/admin.token"
        endpoints = [each["http"] for each in members]
        # Anybody may have created this directory, as in a cloned repository.
        if all(_is_loopback(urlsplit(url)) for url in endpoints):
            return {"endpoints": endpoints, "tokenFile": token if os.path.exists(token) else None}
    return {"endpoints": "http://127.0.0.1:7401"}


def _learns_voters() -> bool:
    text = os.environ.get("QUORATE_LEARN_VOTERS", "").strip().lower() or "true"
    if text not in ("true", "yes", "on", "1", "false", "no", "off", "0"):
        raise ValueError(f"QUORATE_LEARN_VOTERS is {text}; set it to true or false")
    return text in ("true", "yes", "on", "1")


def _url_of(text: str) -> SplitResult:
    """Refuses what `http.client` would refuse only at the first request, which may be the move to another node."""
    if "@" in text:
        raise ValueError("the URL of a node takes no user or password; write it like http://127.0.0.1:7401")
    with contextlib.suppress(ValueError):
        url = urlsplit(text if "://" in text else f"http://{text}")
        target = (url.hostname or "").encode("idna") + url.path.encode()
        if url.scheme in ("http", "https") and url.hostname and url.port != 0 and re.fullmatch(b"[!-~]+", target):
            return url
    raise ValueError(f"{text!r} is not a URL of a node; write it like http://127.0.0.1:7401")
