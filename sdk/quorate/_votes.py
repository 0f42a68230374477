"""A question for the voters, and the check that a certificate answers it."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

from ._certificates import _epochs_of, _sha256, _verified
from ._encoding import _json_text
from ._errors import QuorateError
from ._records import _fields
from ._typed_records import VoteDecision

# By so much the clocks of the members and the caller may differ.
_CLOCK_SKEW = 2.0


class _Vote:
    """Raises TypeError or ValueError for a payload, a genesis or a chain that is not valid."""

    def __init__(
        self,
        subject: str,
        kind: str,
        payload: Any,
        options: Sequence[str],
        genesis: str | None,
        chain: str | None,
        **terms: int | None,
    ) -> None:
        if isinstance(options, str) or (genesis is None and chain is not None):
            raise ValueError("a vote needs a list as its options, and a genesis with its chain")
        text = payload if isinstance(payload, str) else _json_text(payload, separators=(",", ":"))
        self.body = _fields(subject=subject, kind=kind, payload=text, options=list(options), **terms)
        self._epochs = None if genesis is None else _epochs_of(genesis, chain)

    def decision_in(self, ended: dict[str, Any], must_be_current: bool) -> VoteDecision:
        """With a genesis, only the certificate counts. Raises `bad_certificate`."""
        if self._epochs is None:
            return VoteDecision(ended)
        try:
            certificate = _verified(ended["certificate"], self._epochs)
            at = ended.get("item", 0)
            item = certificate["items"][at]
            self._check_terms(certificate, item)
            if must_be_current and item["result"] == "decided":
                _check_currency(certificate, len(self._epochs) - 1)
        except (ValueError, TypeError, LookupError) as error:
            detail = f"the certificate for {self.body['subject']} is not valid: {error}"
            raise QuorateError("bad_certificate", detail, 403) from error
        id = certificate["id"] if len(certificate["items"]) == 1 else f"{certificate['id']}.{at}"
        outcome = item["option"] if item["result"] == "decided" else item["reason"]
        return VoteDecision(id=id, state=item["result"], outcome=outcome, certificate=certificate)

    def _check_terms(self, certificate: dict[str, Any], item: dict[str, Any]) -> None:
        body = self.body
        asked = [body["subject"], _sha256(body["payload"].encode()).hex(), body["kind"], sorted(body["options"])]
        signed = [item["subject"], item["payloadDigest"], certificate["kind"], sorted(certificate["options"])]
        if signed != asked or certificate["minSupport"] != body.get("minSupport", certificate["quorum"]):
            raise ValueError("it is about another vote")


def _check_currency(certificate: dict[str, Any], newest_epoch: int) -> None:
    if time.time() > certificate["notAfterMs"] / 1000 + _CLOCK_SKEW:
        raise ValueError("it has expired")
    # At most one member leaves with each epoch. So of the last but one, enough members are still in the cluster.
    if certificate["epoch"] < newest_epoch - 1:
        raise ValueError(f"its members are those of epoch {certificate['epoch']}; the newest is {newest_epoch}")
