"""Cases of python-votes.test.ts, whose four nodes approve the kind `deploy` by themselves."""

import asyncio
import base64
import json
import os
import sys
from pathlib import Path
from typing import Any

from python_cases import client, equal, refusal, running
from quorate import AsyncContext, Client, Record, Worker

GENESIS = Path(os.environ["GENESIS"]).read_text("utf-8")


class Forger(Client):
    """Changes the certificate in the answers of nodes."""

    def __init__(self, forge: Any) -> None:
        super().__init__()
        ask = self._nodes.ask

        def forging(*args: Any) -> Record:
            answer = ask(*args)
            if "certificate" in answer:
                forge(answer["certificate"])
            return answer

        self._nodes.ask = forging  # type: ignore[method-assign, assignment]


def test_decide_verifies_the_certificate_and_one_key_has_one_vote() -> None:
    first, again = (
        client.decide("web", kind="deploy", payload={"ö": 1}, genesis=GENESIS, idempotency_key="web") for _ in "12"
    )
    equal((first.outcome, first.state, again.id), ("approve", "decided", first.id))
    equal(client.decide("ignored", timeout_ms=100, genesis=GENESIS).outcome, "expired")


def test_a_forged_certificate_is_refused() -> None:
    other = client.decide("other", kind="deploy", genesis=GENESIS).certificate
    strangers = json.dumps({**json.loads(GENESIS), "clusterId": "another"})

    def change_outcome(certificate: dict[str, Any]) -> None:
        data = bytearray(base64.b64decode(certificate["certificate"]))
        data[data.index(bytes.fromhex(certificate["id"])) + 34] = 1
        certificate["certificate"] = base64.b64encode(data).decode()

    forgers = [Forger(change_outcome), Forger(lambda certificate: certificate.update(other))]
    equal([refusal(each.decide, "web", kind="deploy", genesis=GENESIS) for each in forgers], 2 * ["bad_certificate"])
    equal(refusal(client.decide, "web", kind="deploy", genesis=strangers), "bad_certificate")
    misleading = Forger(lambda certificate: certificate["items"][0].update(result="decided", option="approve"))
    equal(misleading.decide("ignored", timeout_ms=100, genesis=GENESIS).outcome, "expired")


def test_a_vote_is_a_wait_beside_others() -> None:
    worker = Worker(name="asking")
    worker.on("forbidden")(lambda task, ctx: ctx.vote("force?", kind="force", subject="x"))

    @worker.on("asking")
    async def ask(task: Record, ctx: AsyncContext) -> Any:
        approved = ctx.vote("deploy?", kind="deploy", subject="web", payload={"version": 7}, genesis=GENESIS)
        decisions = await asyncio.gather(approved, ctx.vote("anyone?", subject="web", open_for="200ms"))
        await ctx.sleep("nap", 0)
        return [decision.outcome for decision in decisions]

    with running(worker):
        equal(client.wait(client.submit("asking").id).result, ["approve", "expired"])
        dead = client.wait(client.submit("forbidden").id)
    equal((dead.state, dead.attempt), ("dead", 1))


def test_new_voters_need_a_chain() -> None:
    chain = json.dumps(client.request("GET", "/v1/epoch"))
    uncertified = json.dumps({"links": [{**link, "certificate": None} for link in json.loads(chain)["links"]]})
    equal(client.decide("later", kind="deploy", genesis=GENESIS, chain=chain).outcome, "approve")
    equal(refusal(client.decide, "later", kind="deploy", genesis=GENESIS), "bad_certificate")
    try:
        raise AssertionError(client.decide("later", kind="deploy", genesis=GENESIS, chain=uncertified))
    except ValueError as error:
        assert "no certificate proves its members" in str(error), error


if __name__ == "__main__":
    globals()[sys.argv[1]]()
