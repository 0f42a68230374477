"""Verifies the certificate of a vote, from the founders of its cluster on (docs/internals/votes.md)."""

from __future__ import annotations

import base64
import hashlib
import json
from dataclasses import dataclass
from functools import lru_cache
from typing import Any

from ._signatures import _is_signed_by, _key_in

_NO_CONSENSUS = {254: "split", 255: "expired"}
# A lost disk begins an epoch with the same members. So many of these need no chain.
_MAX_RENEWALS = 100


class _ByteReader:
    """Reads little-endian numbers, and contents after their lengths. Raises ValueError at the end."""

    def __init__(self, data: bytes) -> None:
        self.data = data
        self.at = 0

    def fixed(self, length: int) -> bytes:
        self.at += length
        if self.at > len(self.data):
            raise ValueError("it is cut off")
        return self.data[self.at - length : self.at]

    def number(self, width: int) -> int:
        return int.from_bytes(self.fixed(width), "little")

    def sized(self, width: int = 2) -> bytes:
        return self.fixed(self.number(width))

    def text(self) -> str:
        return self.sized().decode()


def _sha256(*parts: bytes) -> bytes:
    return hashlib.sha256(b"".join(parts)).digest()


def _sized_text(text: str) -> bytes:
    return len(text.encode()).to_bytes(2, "little") + text.encode()


@dataclass(frozen=True)
class _Epoch:
    """The voters at one time."""

    cluster: str
    number: int
    members: tuple[str, ...]
    previous: bytes | None

    @property
    def digest(self) -> bytes:
        head = b"\1" + _sized_text(self.cluster) + self.number.to_bytes(4, "little")
        members = [_sized_text(member) + _key_in(member) for member in self.members]
        tail = (b"\0" if self.previous is None else b"\1" + self.previous) + (1).to_bytes(4, "little")
        return _sha256(b"quorate/bft/v1/configuration", head, len(members).to_bytes(2, "little"), *members, tail)

    @property
    def tolerated(self) -> int:
        return (len(self.members) - 1) // 3

    @property
    def quorum(self) -> int:
        return (len(self.members) + self.tolerated + 2) // 2

    def followed_by(self, members: tuple[str, ...]) -> _Epoch:
        return _Epoch(self.cluster, self.number + 1, tuple(sorted(set(members))), self.digest)


@lru_cache(maxsize=8)
def _epochs_of(genesis: str, chain: str | None) -> tuple[_Epoch, ...]:
    """The founders, and each later epoch that those before it have approved. Raises ValueError."""
    try:
        founding = json.loads(genesis)
        voters = {member["nodeId"] for member in founding["members"] if member.get("voter", True)}
        epochs = [_Epoch(founding["clusterId"], 0, tuple(sorted(voters)), None)]
    except (ValueError, TypeError, KeyError, AttributeError) as error:
        raise ValueError("the genesis is not the text of a genesis.json") from error
    try:
        for link in json.loads(chain)["links"] if chain is not None else ():
            epochs.append(_linked(epochs[-1], link))
    except (ValueError, TypeError, KeyError) as error:
        raise ValueError(f"the chain is not valid at epoch {len(epochs)}: {error}") from error
    return tuple(epochs)


def _linked(before: _Epoch, link: dict[str, Any]) -> _Epoch:
    reader = _ByteReader(base64.b64decode(link["configuration"]))
    reader.fixed(1)
    reader.text()
    reader.number(4)
    after = before.followed_by(tuple((reader.text(), reader.fixed(32))[0] for _ in range(reader.number(2))))
    added = [member for member in after.members if member not in before.members]
    removed = [member for member in before.members if member not in after.members]
    if link["certificate"] is None or len(removed) > 1:
        raise ValueError("no certificate proves its members")
    change = {"cluster": after.cluster, "epoch": after.number, "previous": before.digest.hex()}
    lists = {"members": after.members, "added": added, "removed": removed}
    payload = json.dumps({**change, **lists, **({} if after.tolerated else {"force": True})}, separators=(",", ":"))
    kind, subject = (
        ("evict", f"evict:{removed[0]}") if removed and not added else ("membership", f"epoch:{after.number}")
    )
    approval = {"subject": subject, "payloadDigest": _sha256(payload.encode()).hex(), "option": "approve"}
    proved = _proved_by(base64.b64decode(link["certificate"]), before)
    items = [item for item in proved["items"] if item["subject"] == subject]
    if proved["kind"] != kind or not items or any(item != {**approval, "result": "decided"} for item in items):
        raise ValueError("its certificate doesn't approve this change")
    return after


def _verified(document: dict[str, Any], epochs: tuple[_Epoch, ...]) -> dict[str, Any]:
    """The certificate, with the terms and the outcomes that a quorum has signed. Raises ValueError."""
    epoch = epochs[min(document["epoch"], len(epochs) - 1)]
    while epoch.number < min(document["epoch"], len(epochs) + _MAX_RENEWALS):
        epoch = epoch.followed_by(epoch.members)
    return {**document, **_proved_by(base64.b64decode(document["certificate"]), epoch)}


def _proved_by(data: bytes, epoch: _Epoch) -> dict[str, Any]:
    reader = _ByteReader(data)
    if reader.fixed(5) != b"QCRT\1":
        raise ValueError("it is no certificate")
    cluster, number, configuration = reader.text(), reader.number(4), reader.fixed(32)
    proposal_id, outcome = reader.fixed(32), reader.sized()
    attestation = data[5 : reader.at]
    if cluster != epoch.cluster:
        raise ValueError(f"it is from cluster {cluster}; expected {epoch.cluster}")
    if (number, configuration, reader.number(2)) != (epoch.number, epoch.digest, len(epoch.members)):
        raise ValueError(f"the members of its epoch {number} are not known; pass a current chain")
    if epoch.tolerated == 0:
        raise ValueError(f"the cluster has {len(epoch.members)} members; 4 are required to tolerate a Byzantine member")
    bitmap = reader.number((len(epoch.members) + 7) // 8)
    signers = [member for place, member in enumerate(epoch.members) if bitmap >> place & 1]
    for member in signers:
        if not _has_attested(member, attestation, reader):
            raise ValueError(f"the signature of {member} is invalid")
    if len(signers) < epoch.quorum:
        raise ValueError(f"{len(signers)} valid signatures; {epoch.quorum} required")
    proposal = reader.sized(4)[:-64]
    if _sha256(b"prop", proposal) != proposal_id:
        raise ValueError("the signatures are for another proposal")
    known = {"id": proposal_id.hex(), "cluster": cluster, "epoch": number, "quorum": epoch.quorum, "signers": signers}
    return {**known, **_terms_in(_ByteReader(proposal), outcome)}


def _has_attested(member: str, attestation: bytes, reader: _ByteReader) -> bool:
    """A member signs the root of a Merkle tree, and the certificate has the path from its leaf."""
    depth, index = reader.number(1), reader.number(1)
    node = _sha256(bytes([0, 3, index]), attestation)
    for height in range(depth):
        sibling = reader.fixed(32)
        node = _sha256(b"\1", sibling, node) if index >> height & 1 else _sha256(b"\1", node, sibling)
    return _is_signed_by(member, b"quorate/bft/v1/batch" + node, reader.fixed(64))


def _terms_in(proposal: _ByteReader, outcome: bytes) -> dict[str, Any]:
    """A quorum has signed these bytes, so they are well formed."""
    proposal.fixed(1)
    proposal.text()
    proposal.number(4)
    kind = proposal.text()
    items = [{"subject": proposal.text(), "payloadDigest": proposal.fixed(32).hex()} for _ in range(proposal.number(2))]
    options = [proposal.text() for _ in range(proposal.number(1))]
    min_support = proposal.number(2)
    # The proposer, its number of the proposal, and the time to vote.
    proposal.fixed(2 + 8 + 4)
    for item, choice in zip(items, outcome):
        if choice in _NO_CONSENSUS:
            item.update(result="no_consensus", reason=_NO_CONSENSUS[choice])
        else:
            item.update(result="decided", option=options[choice])
    return {
        "kind": kind,
        "items": items,
        "options": options,
        "minSupport": min_support,
        "notAfterMs": proposal.number(8),
    }
