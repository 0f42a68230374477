"""Cases of python.test.ts about what reaches a handler, and how attempts and transactions end."""

import asyncio
import os
import signal
import sys
import tempfile

from python_cases import client, equal, refusal, running, token, until, waiting_worker
from quorate import AsyncClient, Client, Context, NoResultError, QuorateError, Record, Worker, WorkerUnavailableError


def test_the_result_of_a_dead_task_raises_its_error_and_the_traceback_is_kept() -> None:
    worker = Worker(name="raising")

    @worker.on("raising")
    def look_up(task: Record, ctx: Context) -> None:
        raise RuntimeError("😀" * 5000 + "the end") from KeyError("missing")

    with running(worker):
        dead = client.wait(client.submit("raising", max_attempts=1).id)
    try:
        raise AssertionError(dead.result)
    except NoResultError as error:
        assert error.code == "dead" and "cut from 5023 characters" in str(error) and "the end" in str(error), error
    assert "KeyError: 'missing'" in dead.stack and "in look_up" in dead.stack, dead.stack
    equal(getattr(dead, "result", "none"), "none")


def test_a_worker_at_a_usage_limit_rests_and_costs_no_attempt() -> None:
    limited, healthy = Worker(name="limited"), Worker(name="unlimited")
    healthy.on("limited")(lambda task, ctx: ctx.attempt)

    @limited.on("limited")
    def ask(task: Record, ctx: Context) -> None:
        raise WorkerUnavailableError("usage limit", retry_after=3600)

    task = client.submit("limited", max_attempts=1)
    with running(limited):
        until(lambda: len(client.task(task.id).history) > 1)
        equal(until(lambda: client.request("GET", "/v1/agents/limited").get("rest"))["reason"], "usage limit")
    with running(healthy):
        equal(client.wait(task.id).result, 1)


def test_a_limit_rests_the_account_until_it_is_woken_and_another_wins_the_race() -> None:
    limited, other = Worker(name="ours", capabilities=["ours"], account="team"), Worker(capabilities=["theirs"])
    other.on("raced")(lambda task, ctx: "won")

    @limited.on("raced")
    def ask(task: Record, ctx: Context) -> None:
        raise WorkerUnavailableError("usage limit", retry_after=3600)

    client.submit("raced", id="raced", race=["ours", "theirs"])
    with running(limited):
        until(lambda: refusal(client.request, "GET", "/v1/agents/ours") != "unknown_agent")
        equal(until(lambda: client.request("GET", "/v1/agents/ours").get("rest"))["account"], "team")
        with running(other):
            equal(client.wait("raced").winner, "raced.theirs")
        equal(client.wait("raced.ours").state, "cancelled")
        client.wake("ours")
        equal(client.request("GET", "/v1/agents/ours").get("rest"), None)


def test_an_attempt_that_hangs_is_stopped_and_counts() -> None:
    worker, begun = waiting_worker("hanging")
    with running(worker):
        dead = client.wait(client.submit("hanging", attempt_timeout_ms=1000, lease_ms=60_000, max_attempts=1).id)
        until(lambda: all(ctx.cancelled for ctx in begun))
    equal((dead.state, dead.attempt), ("dead", 1))


def test_a_worker_serves_its_queues_and_gets_large_results_of_predecessors() -> None:
    client.request("PUT", "/v1/queues/large", {})
    worker = Worker(name="large", queues=["large"], capabilities=["large"])
    worker.on("large")(lambda task, ctx: len(task.after[0]["result"]) if task.after else "x" * 100_000)
    other, first = client.submit("large"), client.submit("large", queue="large")
    with running(worker):
        equal(client.wait(client.submit("large", queue="large", after=[first.id]).id).result, 100_000)
        equal([agent["id"] for agent in client.request("GET", "/v1/agents", all=["large"])["items"]], ["large"])
    equal(client.task(other.id).state, "pending")


def test_a_second_signal_ends_the_grace() -> None:
    worker = Worker(name="impatient")

    @worker.on("impatient")
    def insist(task: Record, ctx: Context) -> None:
        while ctx.sleep(0.1):
            os.kill(os.getpid(), signal.SIGTERM)

    task = client.submit("impatient", max_attempts=1)
    worker.run(grace=3600)
    until(lambda: client.task(task.id).state == "pending")


def test_a_payload_that_would_change_is_refused() -> None:
    for payload in ({"user": 1234567824702058496}, {1: "a", "1": "b"}):
        equal(refusal(client.submit, "changing", payload), "invalid_argument")


def test_a_token_is_read_as_PowerShell_saves_it() -> None:
    text = token("read").token + "\r\n"
    for encoding in ("utf-8-sig", "utf-16"):
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(text.encode(encoding))
            os.environ["QUORATE_TOKEN_FILE"] = file.name
            equal(Client().get("no such key"), None)


def test_a_transaction_makes_all_its_changes_or_none() -> None:
    first = client.txn([{"key": "txn/a", "value": "1", "if_version": 0}, {"key": "txn/b", "value": ""}]).version
    try:
        raise AssertionError(client.txn([{"key": "txn/a", "value": "2"}, {"key": "txn/b", "if_version": 0}]))
    except QuorateError as error:
        equal((error.code, error.data["key"], error.data["version"]), ("version_mismatch", "txn/b", first))
    for wrong in ({"value": None, "if_version": first}, {"value": "2", "if_verison": 0}):
        equal(refusal(client.txn, [{"key": "txn/a", **wrong}]), "invalid_argument")
    equal(client.get("txn/a"), {"key": "txn/a", "value": "1", "version": first})

    async def delete() -> None:
        async with AsyncClient() as other:
            await other.txn([{"key": "txn/a", "delete": True}, {"key": "txn/b", "if_version": first}])

    asyncio.run(delete())
    equal((client.get("txn/a"), client.get("txn/b")), (None, {"key": "txn/b", "value": "", "version": first}))


if __name__ == "__main__":
    globals()[sys.argv[1]]()
