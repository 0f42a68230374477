"""Checks the signatures of nodes, such as that on a list of members."""

from __future__ import annotations

import base64
import hashlib
import json
from functools import partial
from typing import Any

# The check of an Ed25519 signature (RFC 8032, section 5.1), which the standard library lacks. It handles no secret.
_PRIME = 2**255 - 19
_ORDER = 2**252 + 27742317777372353535851937790883648493
_CURVE = -121665 * pow(121666, -1, _PRIME) % _PRIME
_BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"


def _point_in(data: bytes) -> tuple[int, ...]:
    """Returns the extended coordinates x, y, z and t of an encoded point."""
    sign, y = divmod(int.from_bytes(data, "little"), 2**255)
    square = (y * y - 1) * pow(_CURVE * y * y + 1, -1, _PRIME) % _PRIME
    root = pow(square, (_PRIME + 3) // 8, _PRIME)
    other = root * pow(2, (_PRIME - 1) // 4, _PRIME) % _PRIME
    for x in (root, -root % _PRIME, other, -other % _PRIME):
        if y < _PRIME and x * x % _PRIME == square and x % 2 == sign:
            return x, y, 1, x * y
    raise ValueError("not a point of the curve")


def _point_sum(p: tuple[int, ...], q: tuple[int, ...]) -> tuple[int, ...]:
    a, b = (p[1] - p[0]) * (q[1] - q[0]), (p[1] + p[0]) * (q[1] + q[0])
    c, d = 2 * _CURVE * p[3] * q[3], 2 * p[2] * q[2]
    e, f, g, h = (value % _PRIME for value in (b - a, d - c, d + c, b + a))
    return e * f % _PRIME, g * h % _PRIME, f * g % _PRIME, e * h % _PRIME


def _multiple(factor: int, point: tuple[int, ...]) -> tuple[int, ...]:
    result: tuple[int, ...] = (0, 1, 1, 0)
    for bit in f"{factor:b}":
        result = _point_sum(result, result)
        if bit == "1":
            result = _point_sum(result, point)
    return result


def _key_in(node: str) -> bytes:
    """A node's id is a prefix and its public key, in base 58."""
    number: int = sum(_BASE58.index(digit) * 58**place for place, digit in enumerate(reversed(node)))
    return (number & ((1 << 256) - 1)).to_bytes(32, "big")


def _is_signed_by(node: str, message: bytes, signature: bytes) -> bool:
    """Raises ValueError for a malformed id or signature."""
    if len(node) != 52 or len(signature) != 64:
        return False
    key = _key_in(node)
    factor = int.from_bytes(signature[32:], "little")
    digest = int.from_bytes(hashlib.sha512(signature[:32] + key + message).digest(), "little")
    p = _multiple(factor, _point_in(b"\x58" + 31 * b"\x66"))
    q = _point_sum(_point_in(signature[:32]), _multiple(digest % _ORDER, _point_in(key)))
    return factor < _ORDER and all((p[axis] * q[2] - q[axis] * p[2]) % _PRIME == 0 for axis in (0, 1))


def _is_signed_list(answer: dict[str, Any], nonce: str) -> bool:
    text = partial(json.dumps, ensure_ascii=False, separators=(",", ":"))
    members = [
        [
            *(member[field] for field in ("nodeId", "name", "http", "peer")),
            sorted(member.get("labels", {}).items(), key=lambda label: label[0].encode("utf-16-be")),
            member.get("spare", False),
            member["voter"],
        ]
        for member in sorted(answer["roster"]["members"], key=lambda member: member["nodeId"])
    ]
    message = text(["quorate/roster/v1", answer["clusterId"], nonce, answer["roster"]["index"], text(members)])
    return _is_signed_by(answer["by"], message.encode(), base64.b64decode(answer["signature"]))
