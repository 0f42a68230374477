"""Cases of python.test.ts about many tasks: lists of submissions, reports and results, and tasks ahead."""

import asyncio
import contextvars
import json
import sys
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Optional, Union

from python_cases import client, equal, refusal, running, token, until
from quorate import AsyncClient, AsyncContext, AsyncWorker, Client, Context, QuorateError, Record, Worker

Meddler = Callable[[str, Any], object]


def requests_of(user: Union[Client, Worker], meddle: Optional[Meddler] = None) -> Counter[str]:
    """Counts the requests by the last part of their paths. `meddle` gets each path and body first."""
    ask, counts = user._nodes.ask, Counter[str]()

    def counting(method: str, path: str, body: Any = None, *rest: Any) -> Record:
        counts[f"{method} {path.split('?')[0].split('/')[-1]}"] += 1
        if meddle:
            meddle(path, json.loads(body) if isinstance(body, bytes) else body)
        return ask(method, path, body, *rest)

    user._nodes.ask = counting  # type: ignore[method-assign, assignment]
    return counts


def submitted(type: str, payloads: Any, **fields: Any) -> list[str]:
    return [task.id for task in client.submit_all({"type": type, "payload": each, **fields} for each in payloads)]


def test_quick_tasks_share_their_requests_and_threads_and_not_their_context_variables() -> None:
    worker, threads, seen = Worker(name="quick", concurrency=4), set(), contextvars.ContextVar("seen", default=0)
    counts = requests_of(worker)

    @worker.on("quick")
    def handle(task: Record, ctx: Context) -> int:
        threads.add(threading.current_thread())
        seen.set(seen.get() + task.payload)
        return seen.get()

    ids = submitted("quick", range(1200))
    with running(worker):
        equal([client.wait(id).result for id in ids], list(range(1200)))
    assert sum(counts.values()) < 600 and len(threads) < 100, (counts, len(threads))


def test_a_bad_result_harms_no_other_of_its_list() -> None:
    worker, is_open = Worker(name="mixed", concurrency=8), threading.Event()
    requests_of(worker, lambda path, _: path == "/v1/tasks/complete" and is_open.wait())
    results = {"huge": 2**70 + 1, "set": {1}, "surrogate": "\ud800", "misfit": "text"}
    payloads, runs = [*range(10), *results, *range(10)], []

    @worker.on("mixed")
    def handle(task: Record, ctx: Context) -> Any:
        runs.append(task.id)
        return results.get(task.payload, task.payload)

    ids = submitted("mixed", payloads, answer_schema={"type": "integer"})
    with running(worker):
        until(lambda: len(runs) >= len(ids))
        is_open.set()
        ends = [client.wait(id) for id in ids]
    dead = [task.payload for task in ends if task.state != "succeeded"]
    equal(dead, ["huge", "set", "surrogate", "misfit"])
    equal(sorted(runs), sorted(ids))


def test_a_slow_handler_holds_back_neither_results_nor_the_tasks_ahead() -> None:
    first, second, is_over = Worker(name="hoard-1"), Worker(name="hoard-2"), threading.Event()
    has_begun = threading.Event()

    def handle(task: Record, ctx: Context) -> None:
        if task.payload == "slow":
            has_begun.set()
            is_over.wait()

    first.on("hoard")(handle)
    second.on("hoard")(handle)
    ids = submitted("hoard", [*range(50), "slow", *range(50)])
    with running(first):
        has_begun.wait()
        for id in ids[:50]:
            equal(client.wait(id, 30).state, "succeeded")
        until(lambda: client.request("GET", "/v1/agents/hoard-1").load == 1)
        until(lambda: client.task(ids[50]).state == "running")
        with running(second):
            equal({(task.agent, task.attempt) for task in map(client.wait, ids[51:])}, {("hoard-2", 1)})
        is_over.set()


def test_a_last_attempt_is_in_the_log_before_its_handler_begins() -> None:
    worker, states = Worker(name="last"), []
    worker.on("last")(lambda task, ctx: states.append(ctx._has_started and client.task(task.id).state))
    with running(worker):
        for id in submitted("last", range(5), max_attempts=1):
            client.wait(id)
    equal(states, 5 * ["running"])


def test_the_task_of_a_late_answer_does_not_begin_after_its_lease() -> None:
    worker, fences, late = Worker(name="late"), [], list[int]()
    worker.on("late")(lambda task, ctx: fences.append(ctx.fence))
    ask = worker._nodes.ask

    def delay_first_tasks(method: str, path: str, *rest: Any) -> Record:
        answer = ask(method, path, *rest)
        if path.endswith("/claims") and answer["items"] and not late:
            late.append(answer["items"][0]["fence"])
            until(lambda: client.task(answer["items"][0]["taskId"]).state == "pending")
        return answer

    worker._nodes.ask = delay_first_tasks  # type: ignore[method-assign, assignment]
    with running(worker):
        task = client.wait(client.submit("late", lease_ms=2000, max_attempts=20).id)
    assert task.fence in fences and late[0] not in fences, (fences, late)


def test_a_worker_that_stops_returns_its_tasks_ahead_without_an_attempt() -> None:
    worker = Worker(name="leaving")
    worker.on("leaving")(lambda task, ctx: worker.stop() if task.payload == 20 else None)
    ids = submitted("leaving", range(100))
    worker.run()
    states = Counter((task.state, task.attempt) for task in map(client.task, ids))
    equal(set(states), {("succeeded", 1), ("pending", 0)})
    assert states["succeeded", 1] <= 21, states


def test_a_worker_and_a_client_do_without_the_lists_at_a_node_of_the_last_release() -> None:
    def refuse_news(path: str, body: Any) -> None:
        if path in ("/v1/tasks/complete", "/v1/tasks/release", "/v1/tasks/results"):
            raise QuorateError("method_not_allowed", "POST is not allowed", 405)
        if path.endswith("/claims") and "start" in body:
            raise QuorateError("invalid_argument", "body start: unknown field", 400, {"path": "start"})

    worker, own = Worker(name="former", concurrency=2), Client()
    worker.on("former")(lambda task, ctx: task.payload)
    requests_of(worker, refuse_news)
    counts = requests_of(own, refuse_news)
    tasks = own.submit_all({"type": "former", "payload": number} for number in range(20))
    with running(worker):
        equal([own.wait(task.id).result for task in tasks], list(range(20)))
    equal(counts["POST results"], 1)


def test_a_planner_is_not_replayed_after_each_of_its_children() -> None:
    worker, runs = Worker(name="planner", token=token("work", "submit").token), []
    # A distant node.
    requests_of(worker, lambda path, body: time.sleep(0.05))
    # Too slow to be prefetched in numbers.
    worker.on("planned")(lambda task, ctx: ctx.sleep(0.03) and task.payload)

    @worker.on("planner")
    async def plan(task: Record, ctx: AsyncContext) -> int:
        runs.append(ctx.fence)
        return sum(await asyncio.gather(*(ctx.call(f"part {number}", "planned", number) for number in range(100))))

    with running(worker):
        equal(client.wait(client.submit("planner").id).result, 4950)
    assert len(runs) < 40, len(runs)


def test_a_list_of_any_size_is_submitted_once_also_after_an_unknown_outcome() -> None:
    tasks = [{"type": "long", "queue": "long", "payload": "x" * 200_000} for _ in range(6)]
    tasks += [{"type": "long", "queue": "long"} for _ in range(1100)]
    client.set_queue("long")
    hasty = Client(timeout=3)
    ask = hasty._nodes.ask

    def lose_answers_to_last_part(*request: Any) -> Record:
        if len((answer := ask(*request))["items"]) == 101:
            raise QuorateError("outcome_unknown", "no answer")
        return answer

    hasty._nodes.ask = lose_answers_to_last_part  # type: ignore[method-assign, assignment]
    try:
        raise AssertionError(len(hasty.submit_all(tasks)))
    except QuorateError as error:
        equal(error.code, "outcome_unknown")
        items = client.submit_all(tasks, resume=error)
    equal((len({item.id for item in items}), client.queue("long").waiting), (1106, 1106))


def test_a_flaw_in_a_later_part_of_a_list_does_not_hide_the_submitted_tasks() -> None:
    tasks: list[dict[str, Any]] = [{"type": "flawed", "payload": "x" * 200_000} for _ in range(6)]
    items = client.submit_all([*tasks, {"type": "flawed", "id": "flawed", "priority": 99}])
    equal([item.get("state") or item.code for item in items], 5 * ["pending"] + 2 * ["invalid_argument"])
    equal((items[-1].id, len(list(client.tasks(type="flawed")))), ("flawed", 5))


def test_submissions_at_the_same_time_share_requests_and_keep_their_own_answers() -> None:
    own = AsyncClient()
    counts = requests_of(own._client)
    client.submit("joined", "first", id="joined")

    async def submit(number: int) -> Any:
        try:
            odd: dict[int, dict[str, Any]] = {150: {"priority": 99}, 290: {"id": "joined"}}
            task = await own.submit("joined", number, **odd.get(number, {}))
        except QuorateError as error:
            return error.code, error.status
        return task.id

    async def submit_all() -> list[Any]:
        return await asyncio.gather(*map(submit, range(300)))

    answers = asyncio.run(submit_all())
    payloads = {task.id: task.payload for task in client.tasks(type="joined")}
    expected: list[Any] = list(range(300))
    expected[150] = "invalid_argument", 400
    expected[290] = "id_conflict", 409
    equal([payloads.get(answer, answer) for answer in answers], expected)
    equal(len(payloads), 299)
    counts.clear()
    with ThreadPoolExecutor(32) as pool:
        equal(len({task.id for task in pool.map(own._client.submit, 320 * ["joined"])}), 320)
    assert counts["POST tasks"] < 320, counts


def test_waits_read_ahead_only_what_has_succeeded_and_is_not_erased() -> None:
    own, worker = Client(), AsyncWorker(name="ahead", concurrency=4)
    failures = {5}

    @worker.on("ahead")
    async def handle(task: Record, ctx: AsyncContext) -> int:
        if task.payload in failures:
            raise ValueError
        return int(task.payload)

    tasks = own.submit_all({"type": "ahead", "payload": number, "max_attempts": 1} for number in range(100))
    work = threading.Thread(target=lambda: asyncio.run(worker.run()))
    work.start()
    records = [client.wait(task.id) for task in tasks]
    counts = requests_of(own)
    equal([own.wait(task.id) for task in tasks[:5]], records[:5])
    failures.clear()
    client.retry(tasks[5].id)
    own.erase(tasks[6].id)
    equal(own.wait(tasks[5].id).result, 5)
    equal(refusal(own.wait, tasks[6].id), "unknown_task")
    equal([own.wait(task.id) for task in tasks[7:]], records[7:])
    assert sum(counts.values()) < 40, counts
    worker.stop()
    work.join()


if __name__ == "__main__":
    globals()[sys.argv[1]]()
