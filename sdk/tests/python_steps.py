"""Cases of python.test.ts about steps, waits, children and budgets."""

import asyncio
import contextlib
import dataclasses
import inspect
import os
import signal
import subprocess
import sys
import threading
import time
from contextvars import ContextVar
from datetime import date, timedelta
from pathlib import Path
from typing import Any, Callable

from python_cases import client, equal, running, token, until
from quorate import AsyncClient, AsyncWorker, Context, Fatal, Paused, Record, Step, Worker

AT_ONCE = {"baseMs": 0, "factor": 1, "maxMs": 0}


def names_of(task: str) -> list[str]:
    return [step["name"] for step in client.steps(task)["items"]]


def until_waiting(task: str, name: str) -> None:
    until(lambda: client.steps(task).get("wait", {}).get("name") == name)


def charge_and_die() -> None:
    worker = Worker(name="dying")

    @worker.on("dying")
    def order(task: Record, ctx: Context) -> None:
        ctx.step("charge", lambda step: step.key)
        ctx.save({"page": 7})
        os.kill(os.getpid(), signal.SIGKILL)

    worker.run()


def test_the_saved_step_of_a_killed_worker_does_not_run_again() -> None:
    task = client.task(client.submit("dying", backoff=AT_ONCE).id)
    equal(subprocess.run([sys.executable, "-B", __file__, "charge_and_die"]).returncode, -signal.SIGKILL)
    worker = Worker(name="dying", token=token("work").token)
    client.request("DELETE", "/v1/agents/dying")
    worker.on("dying")(lambda task, ctx: [ctx.step("charge", lambda: "again"), ctx.saved])
    with running(worker):
        equal(client.wait(task.id).result, [f"{task.id}/{task.created_index}/0/charge", {"page": 7}])


def test_the_example_of_the_guide_to_steps_checks_its_payload() -> None:
    worker = Worker(name="guided")
    guide = (Path(__file__).parents[2] / "docs/guide/steps.md").read_text("utf-8")
    exec(guide.split("```python")[1].split("```")[0], {"worker": worker})
    right, wrong = client.submit("order", {"cents": "500"}), client.submit("order", {})
    client.signal(right.id, "packed")
    with running(worker):
        assert client.wait(right.id).result.startswith(f"500 cents as {right.id}/")
        dead = client.wait(wrong.id)
    equal((dead.error, dead.attempt), ("payload: KeyError: 'cents'", 1))


def test_waits_free_the_only_slot_and_cost_no_attempt_even_if_they_are_caught() -> None:
    worker, seen = Worker(name="waiting", capabilities=["person"]), set()
    worker.on("question")(lambda task, ctx: f"{task.payload} Here.")
    worker.on("doubling")(lambda task, ctx: 2 * task.payload)

    @worker.on("waiting")
    def wait(task: Record, ctx: Context) -> Any:
        seen.add(repr(ctx.step("draw", lambda: (2.0, time.time()))))
        try:
            ctx.sleep("nap", timedelta(milliseconds=1))
        except Paused:
            return "too early"
        late, parcel = ctx.wait_for("late", timeout="1ms"), ctx.wait_for("parcel", ["packed", "lost"])
        ctx.spawn("both", ({"type": "doubling", "payload": n, "max_attempts": 1} for n in (1, 2)))
        ctx.spawn("race", [{"type": "unwanted"}, {"type": "doubling", "payload": 3}])
        ends = ctx.join("all", "both") + ctx.join("first", "race", first=True)
        return [late, parcel.name, parcel.value, [end.result for end in ends], ctx.ask("help", "Where?")]

    task = client.submit("waiting", max_attempts=1)
    with running(worker):
        until_waiting(task.id, "parcel")
        client.signal(task.id, "lost", {"code": 1})
        equal(client.wait(task.id).result, [None, "lost", {"code": 1}, [2, 4, 6], "Where? Here."])
    equal(len(seen), 1)


def test_a_wait_lets_the_steps_of_other_threads_and_coroutines_finish() -> None:
    worker, runs = AsyncWorker(name="parallel"), []

    @worker.on("gathering")
    async def gather(task: Record, ctx: Context) -> Any:
        async def slow(step: Step) -> str:
            runs.append(step.name)
            await ctx.save("within")
            return await asyncio.sleep(0.2, step.name)

        return [*await asyncio.gather(ctx.step("a", slow), ctx.step("b", slow), ctx.sleep("nap", 0)), ctx.saved]

    @worker.on("threading")
    def fork(task: Record, ctx: Context) -> None:
        def slow() -> None:
            runs.append("c")
            time.sleep(0.2)

        threading.Thread(target=ctx.step, args=("c", slow)).start()
        until(lambda: "c" in runs)
        ctx.sleep("nap", 0)

    async def main() -> None:
        work = asyncio.create_task(worker.run())
        async with AsyncClient() as other:
            equal((await other.wait((await other.submit("gathering")).id)).result, ["a", "b", None, "within"])
            task = await other.wait((await other.submit("threading")).id)
            equal(len((await other.steps(task.id))["items"]), 2)
        worker.stop()
        await work

    asyncio.run(main())
    equal(runs, ["a", "b", "c"])


def test_only_a_Fatal_of_a_step_is_saved_and_a_retry_from_it_has_a_new_key() -> None:
    worker, keys = Worker(name="declining"), []

    def decline(step: Step) -> None:
        keys.append(step.key.split("/", 2)[2])
        raise Fatal("declined")

    @worker.on("declining")
    def order(task: Record, ctx: Context) -> None:
        with contextlib.suppress(Fatal):
            ctx.step("charge", decline)
        with contextlib.suppress(BaseException):
            ctx.step("divide", lambda: 1 / 0)

    task = client.submit("declining", max_attempts=2, backoff=AT_ONCE)
    with running(worker):
        dead = client.wait(task.id)
        equal((dead.error, dead.attempt), ("ZeroDivisionError('division by zero')", 2))
        client.retry(task.id, from_step="charge")
        client.wait(task.id)
    equal(keys, ["0/charge", "1/charge"])


def test_a_misuse_of_steps_kills_the_task_at_once() -> None:
    misuses: dict[str, Callable[[Context], Any]] = {
        "step a occurs twice": lambda ctx: [ctx.step("a", time.time) for _ in "12"],
        "must be one line": lambda ctx: ctx.step("a\nb", time.time),
        "its attempts are 0": lambda ctx: ctx.step("a", time.time, attempts=0),
        "step b is inside step a": lambda ctx: ctx.step("a", lambda: ctx.sleep("b", 1)),
        "step a can't be saved: Object of type set": lambda ctx: ctx.step("a", lambda: {1}),
        "step a can't be saved: the value has": lambda ctx: ctx.step("a", lambda: "x" * 2_000_000),
        "up to 365 days": lambda ctx: ctx.sleep("a", "366d"),
        "its time is 'soon'": lambda ctx: ctx.sleep("a", "soon"),
        "no spawn has that name": lambda ctx: ctx.join("a", "b"),
        "tasks.0.type": lambda ctx: ctx.spawn("a", [{}]),
    }
    worker = Worker(name="misusing")
    worker.on("misusing")(lambda task, ctx: misuses[task.payload](ctx))
    with running(worker):
        for error in misuses:
            dead = client.wait(client.submit("misusing", error).id)
            assert error in dead.error and dead.attempt == 1, dead


def test_a_budget_stops_a_handler_before_its_next_step() -> None:
    worker = Worker(name="spending")
    worker.on("spending")(lambda task, ctx: [ctx.step(name, lambda step: step.spend(usd=1)) for name in "abc"])
    task = client.submit("spending", budget={"usd": 2}, max_attempts=1)
    with running(worker):
        until(lambda: client.task(task.id).state == "blocked")
        equal(names_of(task.id), ["a", "b"])
        client.set_budget(task.id, {"usd": 10})
        ended = client.wait(task.id)
    equal((ended.state, ended.charged), ("succeeded", {"usd": 3}))


def end_of(type: str, handler: Callable[[Record, Context], Any], retries: int = 0) -> Record:
    """Runs one task with one attempt, at a worker whose token can't read other tasks."""
    worker = Worker(name=type, concurrency=8, token=token("work", "submit").token)
    worker.on(type)(handler)
    worker.on("repeating")(lambda task, ctx: "x" * task.payload)
    task = client.submit(type, max_attempts=1)
    with running(worker):
        for _ in range(retries):
            client.retry(client.wait(task.id).id)
        return client.wait(task.id)


def test_a_join_has_all_results() -> None:
    sizes = [40_000] * 10

    def join(task: Record, ctx: Context) -> Any:
        ctx.spawn("all", [{"type": "repeating", "payload": size} for size in sizes])
        return [len(child.result) for child in ctx.join("ends", "all")]

    equal(end_of("joining", join).result, sizes)


def test_a_worker_reads_a_long_input_without_the_scope_read() -> None:
    worker = Worker(name="following", token=token("work").token)
    worker.on("leading")(lambda task, ctx: "x" * 70_000)
    worker.on("following")(lambda task, ctx: len(task.after[0]["result"]))
    task = client.submit("following", after=[client.submit("leading").id], max_attempts=1)
    with running(worker):
        equal(client.wait(task.id).result, 70_000)


def test_a_replay_has_the_same_winner_values_and_errors() -> None:
    runs = []

    class Declined(Fatal):
        def __init__(self) -> None:
            super().__init__("no funds")
            self.code, self.card, self.lock = 402, {"last": (4, 2)}, threading.Lock()

    def decline() -> None:
        raise Declined

    async def race(task: Record, ctx: Context) -> None:
        decided = asyncio.Event()
        calls = [ctx.step("slow", decided.wait), ctx.step("Be quick", lambda step: step.key.split("/")[3])]
        won, lost = await asyncio.wait([asyncio.ensure_future(call) for call in calls], return_when="FIRST_COMPLETED")
        decided.set()
        await asyncio.gather(*lost)
        value = await ctx.step("value", lambda: {"b": 1e16, 10: -0.0, "9": 1e21})
        try:
            await ctx.step("pay", decline)
        except Fatal as error:
            runs.append(repr([[each.result() for each in won], value, error, vars(error)]))
        await ctx.sleep("nap", 0)

    end_of("racing", race)
    fields = {"name": "Declined", "code": 402, "card": {"last": [4, 2]}}
    equal(runs, 2 * [repr([["Be%20quick"], {"9": 1e21, "10": 0, "b": 10**16}, Fatal("no funds"), fields])])


def test_the_last_error_of_a_step_with_attempts_can_be_caught() -> None:
    attempts = []

    def pay(step: Step) -> None:
        attempts.append(step.attempt)
        raise ConnectionError("503")

    def plain(task: Record, ctx: Context) -> Any:
        with contextlib.suppress(Fatal):
            ctx.step("pay", pay, attempts=3, backoff="1ms")
        ctx.sleep("nap", 0)
        ctx.step("hang", lambda step: until(lambda: step.cancelled), timeout="10ms")

    async def awaiting(task: Record, ctx: Context) -> Any:
        await ctx.step("hang", asyncio.Event().wait, attempts=2, backoff=0, timeout="10ms")

    for handler in (plain, awaiting):
        equal(end_of(handler.__name__, handler).error, "TimeoutError('step hang timed out after 10 ms')")
    equal(attempts, [1, 2, 3])


def test_a_step_beside_two_fatal_ones_is_saved_and_a_retry_runs_both_again() -> None:
    runs = []

    async def gather(task: Record, ctx: Context) -> Any:
        has_failed = asyncio.Event()

        async def call(step: Step) -> str:
            runs.append(step.name)
            if step.name == "c":
                await has_failed.wait()
            elif runs.count(step.name) == 1:
                raise Fatal("no key")
            return await asyncio.sleep(0.05, step.name)

        try:
            return await asyncio.gather(*(ctx.step(name, call) for name in "abc"))
        finally:
            has_failed.set()

    equal((end_of("mending", gather, retries=1).result, runs), (list("abc"), list("abcab")))


def test_a_handler_saves_nothing_after_it_has_caught_the_end_of_its_run() -> None:
    async def skip(task: Record, ctx: Context) -> None:
        await asyncio.gather(ctx.step("a", lambda: 1 / 0), return_exceptions=True)
        await ctx.save("beyond a")

    dead = end_of("skipping", skip)
    equal((dead.state, client.steps(dead.id).get("saved")), ("dead", None))


def test_a_clean_up_task_runs_after_a_cancel() -> None:
    worker, undone = Worker(name="booking"), []
    worker.on("unbooking")(lambda task, ctx: undone.append(task.payload))

    @worker.on("booking")
    def book(task: Record, ctx: Context) -> None:
        for name in ("flight", "hotel"):
            ctx.on_cancel(name, {"type": "unbooking", "payload": name})
        ctx.on_cancel("hotel", None)
        try:
            ctx.sleep("nap", "1d")
        finally:
            ctx.on_cancel("flight", None)

    task = client.submit("booking")
    with running(worker):
        until_waiting(task.id, "nap")
        client.cancel(task.id)
        until(lambda: bool(undone))
    equal(undone, ["flight"])


def test_the_function_of_a_step_may_have_annotations_that_only_a_type_checker_knows() -> None:
    scope: dict[str, Any] = {}
    # Before 3.14, such an annotation needs quotes.
    annotation = "Unknown" if sys.version_info >= (3, 14) else "'Unknown'"
    exec(f"def call(step: {annotation}): return step.name", scope)
    equal(end_of("annotated", lambda task, ctx: ctx.step("a", scope["call"])).result, "a")


def test_a_forgotten_await_kills_the_task() -> None:
    paid: list[int] = []
    slips: dict[str, Callable[[Context], Any]] = {
        "ask('if', …)": lambda ctx: paid.append(1) if ctx.ask("if", "Pay?") else None,
        "ask('unless', …)": lambda ctx: paid.append(1) if ctx.ask("unless", "Pay?") != "no" else None,
        "wait_for('a', …)": lambda ctx: ctx.wait_for("a"),
        "sleep('a', …)": lambda ctx: ctx.sleep("a", 1),
        "save(…)": lambda ctx: ctx.save(1),
        "step('task', …)": lambda ctx: asyncio.create_task(ctx.step("task", lambda: asyncio.sleep(0.5))),
    }
    worker = Worker(name="forgetting", concurrency=6)

    @worker.on("forgetting")
    async def forget(task: Record, ctx: Context) -> None:
        slips[task.payload](ctx)
        await asyncio.sleep(0.01)

    tasks = {call: client.submit("forgetting", call) for call in slips}
    with running(worker):
        for call, task in tasks.items():
            dead = client.wait(task.id)
            assert dead.error.endswith(f"await ctx.{call}") and dead.attempt == 1, dead
    equal(paid, [])


def test_the_losers_of_a_race_are_awaited_enough() -> None:
    async def race(task: Record, ctx: Context) -> Any:
        late = asyncio.create_task(ctx.step("late", asyncio.Event().wait))
        await asyncio.sleep(0.01)
        await asyncio.wait([late], timeout=0.01)

        async def in_line(call: Any) -> Any:
            await asyncio.Event().wait()
            return await call

        calls = [ctx.step("slow", asyncio.Event().wait), ctx.step("quick", lambda: 1), in_line(ctx.step("last", int))]
        assert inspect.iscoroutine(calls[0])
        return await next(iter(asyncio.as_completed(calls)))

    equal(end_of("losing", race).result, 1)


def test_a_call_that_the_handler_cancels_is_not_forgotten() -> None:
    async def hedge(task: Record, ctx: Context) -> Any:
        begun = asyncio.create_task(ctx.step("begun", asyncio.Event().wait))
        found = await ctx.step("cache", lambda: 1)
        planned = asyncio.create_task(ctx.step("planned", int))
        begun.cancel()
        planned.cancel()
        return found

    equal(end_of("hedging", hedge).result, 1)


def test_a_dataclass_and_a_model_become_json() -> None:
    class Model:
        """Has the method of Pydantic, which these cases can't import."""

        def model_dump_json(self) -> str:
            return '{"cents": 5}'

    @dataclasses.dataclass
    class Bill:
        due: date
        items: list[Model]

    bill, plain = Bill(date(2027, 1, 4), [Model()]), {"due": "2027-01-04", "items": [{"cents": 5}]}
    equal(end_of("billing", lambda task, ctx: [bill, ctx.step("a", lambda: bill)["due"]]).result, [plain, plain["due"]])


def test_a_value_that_json_lacks_kills_its_task_and_names_its_field() -> None:
    class Model:
        def model_dump(self) -> dict[str, float]:
            return {"mean": float("nan")}

        def model_dump_json(self) -> str:
            return '{"mean": null}'

    with_set = end_of("with-set", lambda task, ctx: {"rows": [{1}]})
    with_nan = end_of("with-nan", lambda task, ctx: {"rows": [Model()]})
    equal(["result.rows.0" in each.error for each in (with_set, with_nan)], [True, True])


def test_handlers_see_the_context_variables_of_run() -> None:
    tenant: ContextVar[str] = ContextVar("tenant")

    def plain(task: Record, ctx: Context) -> str:
        seen = tenant.get()
        tenant.set("changed")
        return seen

    async def awaiting(task: Record, ctx: Context) -> str:
        return plain(task, ctx)

    for worker in (Worker(name="tenant-1"), AsyncWorker(name="tenant-2")):
        tenant.set(worker.name)
        for handler in (plain, awaiting):
            worker.on(f"{worker.name}-{handler.__name__}")(handler)
        tasks = [client.submit(f"{worker.name}-{name}", max_attempts=1) for name in ("plain", "awaiting", "plain")]

        def stop_after(worker: Worker = worker, tasks: list[Record] = tasks) -> None:
            for task in tasks:
                client.wait(task.id)
            worker.stop()

        threading.Thread(target=stop_after).start()
        asyncio.run(worker.run()) if isinstance(worker, AsyncWorker) else worker.run()
        equal([client.task(task.id).result for task in tasks], 3 * [worker.name])


if __name__ == "__main__":
    globals()[sys.argv[1]]()
