"""Cases of python.test.ts about definitions, calls, waits that combine, followers, messages, queues and events."""

import asyncio
import dataclasses
import sys
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from datetime import date
from typing import Any, Callable, Literal, Optional, TypedDict

from python_cases import client, equal, refusal, running, token, until
from quorate import (
    AsyncClient,
    AsyncContext,
    AsyncWorker,
    Context,
    Fatal,
    Message,
    QuorateError,
    Record,
    Task,
    TaskFailedError,
    TaskUpdate,
    Worker,
    define_task,
)


class Service(TypedDict):
    service: str


@dataclasses.dataclass
class Finding:
    service: str
    since: date
    level: Literal["warn", "error"] = "warn"
    shares: Optional[list[float]] = None


SINCE = date(2027, 1, 4)


def text_of(updates: Iterable[TaskUpdate]) -> str:
    return "".join(each.text if each.kind == "output" else "<gap>" if each.kind == "gap" else "" for each in updates)


def team(name: str, handler: Callable[[Record, Any], Any], concurrency: int = 1) -> Worker:
    """A worker for the handler, and for children that return their payload, or fail without one."""
    worker = Worker(name=name, concurrency=concurrency, token=token("work", "submit").token)
    worker.on(name)(handler)

    @worker.on(f"{name}-echo")
    def echo(task: Record, ctx: Context) -> Any:
        if task.payload is None:
            raise Fatal("nothing to echo")
        return task.payload

    return worker


def result_of(name: str, handler: Callable[[Record, Any], Any], concurrency: int = 1) -> Any:
    with running(team(name, handler, concurrency)):
        return client.wait(client.submit(name, max_attempts=1).id).result


def test_a_call_has_the_types_and_the_defaults_of_its_definition_and_a_follower_sees_it_once() -> None:
    read = define_task("read-logs", payload=Service, result=Finding, requires=["logs"], max_attempts=7)
    plan = define_task("plan", payload=list[str], result=list[Finding])
    worker = Worker(name="planning", capabilities=["logs"])

    @worker.on(read)
    def reading(task: Task[Service], ctx: Context) -> Finding:
        ctx.output(f"reads {task.payload['service']}; ")
        return Finding(task.payload["service"], SINCE, shares=[1])

    @worker.on(plan)
    def planning(task: Task[list[str]], ctx: Context) -> list[Finding]:
        findings = []
        for service in task.payload:
            ctx.output(f"asks {service}; ")
            findings.append(ctx.call(f"logs of {service}", read, {"service": service}))
        ctx.output(f"since {findings[0].since.year}")
        return findings

    id = client.task(plan).submit(["cart", "search"]).id
    with running(worker):
        updates = list(client.follow(id))
    equal(text_of(updates), "asks cart; reads cart; asks search; reads search; since 2027")
    equal(client.task(plan).result(id), [Finding(each, SINCE, shares=[1.0]) for each in ("cart", "search")])
    child = client.task(next(each.task for each in updates if each.get("name") == "logs of cart"))
    equal((child.max_attempts, child.requires), (7, ["logs"]))
    equal(refusal(list, client.follow("no-such-task")), "unknown_task")


def test_a_wrong_payload_or_result_names_its_field() -> None:
    read = define_task("wrong", payload=Service, result=Finding)
    worker = Worker(name="wrong")
    # Strict mypy refuses a needless `ignore`, so each of these lines is a check that the mistake doesn't compile.
    worker.on(read)(lambda task, ctx: {"service": "cart", "since": 1})  # type: ignore[arg-type]

    @worker.on("misspelling")
    def misspell(task: Task[None], ctx: Context) -> Finding | None:
        ctx.call("logs", read, {"servcie": "cart"})  # type: ignore[arg-type]
        return ctx.call("a wider type takes the result", read, {"service": "cart"})

    try:
        raise AssertionError(client.task(read).run({"servcie": "cart"}))  # type: ignore[typeddict-item, typeddict-unknown-key]
    except QuorateError as error:
        equal(str(error), "invalid_argument: payload.service is missing; the fields are: servcie")
    with running(worker):
        tasks = [("wrong", {"service": 1}), ("wrong", {"service": "cart"}), ("misspelling", None)]
        ends = [client.wait(client.submit(type, payload).id) for type, payload in tasks]
    errors = ["payload.service: expected str", "result.since: ", "step logs can't be saved: payload.service is missing"]
    equal([(end.error[: len(error)], end.attempt) for end, error in zip(ends, errors)], [(each, 1) for each in errors])


def test_gather_takes_more_calls_than_one_request_and_repeats_no_output() -> None:
    async def gather(task: Record, ctx: AsyncContext) -> Any:
        async def ask(number: int) -> Any:
            answer = await ctx.call(f"call {number}", "fan-echo", number)
            ctx.output(f"{number};")
            return answer

        failing = ctx.call("failing", "fan-echo")
        *answers, error, _ = await asyncio.gather(
            *map(ask, range(260)), failing, ctx.sleep("nap", 0), return_exceptions=True
        )
        assert isinstance(error, TaskFailedError), error
        return [task.id, answers, str(error), error.state, client.task(error.task).state]

    id, *rest = result_of("fan", gather, concurrency=16)
    equal(rest, [list(range(260)), "nothing to echo", "dead", "dead"])
    equal(sorted(text_of(client.follow(id)).split(";")), sorted(["", *map(str, range(260))]))


def test_a_race_has_the_same_winner_in_each_run_and_its_loser_holds_nothing_up() -> None:
    winners = []

    async def race(task: Record, ctx: AsyncContext) -> Any:
        calls = {
            "never": ctx.sleep("never", "1d"),
            "late": ctx.wait_for("late"),
            "echo": ctx.call("echo", "race-echo", 1),
        }
        names = {asyncio.ensure_future(call): name for name, call in calls.items()}
        won, _ = await asyncio.wait(names, return_when=asyncio.FIRST_COMPLETED)
        winners.append([names[each] for each in won])
        # This is no step, and only the losers are open meanwhile.
        await asyncio.sleep(0.3)
        await ctx.step("signal", lambda: client.signal(task.id, "late"))
        await ctx.sleep("nap", 0.2)
        return "done"

    equal(result_of("race", race), "done")
    assert len(winners) > 1 and all(each == ["echo"] for each in winners), winners


def test_a_wait_that_ends_during_a_step_reaches_the_running_handler() -> None:
    async def overlap(task: Record, ctx: AsyncContext) -> Any:
        answered = asyncio.Event()

        async def ask() -> Any:
            answer = await ctx.call("echo", "overlap-echo", "x" * 100_000)
            answered.set()
            return len(answer)

        return await asyncio.gather(ctx.step("listen", answered.wait), ask())

    equal(result_of("overlap", overlap, concurrency=2), [True, 100_000])


def test_calls_combine_in_threads_and_in_a_task_group() -> None:
    def in_threads(task: Record, ctx: Context) -> Any:
        with ThreadPoolExecutor(4) as threads:
            return list(threads.map(lambda number: ctx.call(f"call {number}", "threads-echo", number), range(6)))

    async def in_group(task: Record, ctx: AsyncContext) -> Any:
        async with getattr(asyncio, "TaskGroup")() as group:  # noqa: B009
            calls = [group.create_task(ctx.call(f"call {number}", "group-echo", number)) for number in range(6)]
        return [call.result() for call in calls]

    equal(result_of("threads", in_threads), list(range(6)))
    if sys.version_info >= (3, 11):
        equal(result_of("group", in_group), list(range(6)))


def test_more_waits_than_the_limit_kill_the_task_before_any_begins() -> None:
    async def flood(task: Record, ctx: AsyncContext) -> None:
        await asyncio.gather(*(ctx.call(f"call {number}", "flood-echo", number) for number in range(1001)))

    with running(team("flood", flood)):
        dead = client.wait(client.submit("flood").id)
    assert "step call 1000 exceeds the limit of 1000" in dead.error and dead.attempt == 1, dead
    equal(list(client.tasks(type="flood-echo")), [])


def test_the_async_client_and_worker_run_and_follow_a_definition() -> None:
    double = define_task("double", payload=int, result=int)
    twice = define_task("twice", payload=int, result=int)
    worker = AsyncWorker(name="doubling")
    worker.on(double)(lambda task, ctx: 2 * task.payload)

    @worker.on(twice)
    async def both(task: Task[int], ctx: AsyncContext) -> int:
        ctx.output("begins")
        return sum(await asyncio.gather(ctx.call("a", double, task.payload), ctx.call("b", double, 1)))

    async def main() -> None:
        work = asyncio.create_task(worker.run())
        async with AsyncClient() as other:
            equal(await other.task(twice).run(20, id="twice-1"), 42)
            equal(text_of([update async for update in other.follow("twice-1")]), "begins")
            await other.cancel((await other.submit("unwanted", id="unwanted-1")).id)
            [error] = await asyncio.gather(other.task(twice).result("unwanted-1"), return_exceptions=True)
            equal((type(error), str(error)), (TaskFailedError, "task unwanted-1 is cancelled"))
        worker.stop()
        await work

    asyncio.run(main())


def test_messages_come_in_order_and_again_after_an_exception() -> None:
    worker, texts = Worker(name="listening"), []

    @worker.on_message
    async def listen(message: Message) -> None:
        texts.append(message.text)
        if len(texts) == 2:
            raise RuntimeError("busy")

    with running(worker):
        until(lambda: refusal(client.messages, "listening") != "unknown_agent")
        for text in "abc":
            equal(client.send_message(text, agent="listening").recipients, ["listening"])
        until(lambda: len(texts) == 4 and not client.messages("listening"))
    equal(texts, list("abbc"))


def test_queues_and_schedules_are_set_in_snake_case_and_events_tell_it() -> None:
    before = client.request("GET", "/v1/status").commit_index
    budget = {"input_tokens": {"limit": 100}, "per_ms": 60_000}
    client.set_queue("narrow", max_running=2, task={"max_attempts": 9}, budget=budget)
    queue = client.set_queue("narrow", max_running=None)
    equal((queue.get("maxRunning"), queue.task["maxAttempts"], queue.budget["perMs"]), (None, 9, 60_000))
    equal(queue.budget["input_tokens"]["limit"], 100)
    client.set_schedule("nightly", "0 3 * * *", {"type": define_task("sweep", max_attempts=4)})
    equal((client.pause_schedule("nightly").paused, client.schedule("nightly").task["maxAttempts"]), (True, 4))
    equal([each.name for each in client.schedules()], ["nightly"])
    client.delete_schedule("nightly")
    client.delete_queue("narrow")

    changes = (event.change for event in client.events(["queue"], after=before) if event.queue == "narrow")
    equal([next(changes) for _ in range(3)], ["set", "set", "deleted"])


if __name__ == "__main__":
    globals()[sys.argv[1]]()
