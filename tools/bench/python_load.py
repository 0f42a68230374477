"""The workers and the submitters of `npm run bench -- python`. The arguments name a function below, and its own."""

from __future__ import annotations

import asyncio
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, Callable

from quorate import AsyncClient, AsyncWorker, Client, Worker

THREADS = 16
# Tasks before each measurement.
WARM_UP = 200
Load = Callable[[list[dict[str, Any]]], list[Any]]


def double(payload: dict[str, Any]) -> int:
    return 2 * payload["number"]


def quorate_worker(kind: str, slots: str) -> None:
    async def handle(task: Any, _ctx: Any) -> int:
        return double(task.payload)

    if kind == "Worker":
        worker = Worker(concurrency=int(slots))
        worker.on("double")(lambda task, _ctx: double(task.payload))
        worker.run()
    else:
        twin = AsyncWorker(concurrency=int(slots))
        twin.on("double")(handle)
        asyncio.run(twin.run())


def quorate_loads() -> dict[str, Load]:
    client = Client()

    def run(payload: Any) -> Any:
        return client.wait(client.submit("double", payload).id).result

    async def gather(payloads: list[Any]) -> list[Any]:
        async with AsyncClient() as twin:

            async def run_later(payload: Any) -> Any:
                return (await twin.wait((await twin.submit("double", payload)).id)).result

            return await asyncio.gather(*map(run_later, payloads))

    def results(tasks: list[Any]) -> list[Any]:
        return [client.wait(task.id).result for task in tasks]

    return {
        "list": lambda payloads: results(client.submit_all({"type": "double", "payload": each} for each in payloads)),
        "loop": lambda payloads: results([client.submit("double", each) for each in payloads]),
        "threads": lambda payloads: results(in_threads(partial(client.submit, "double"), payloads)),
        "callers": lambda payloads: in_threads(run, payloads),
        "asyncio": lambda payloads: asyncio.run(gather(payloads)),
        "lone": lambda payloads: [run(each) for each in payloads],
    }


def celery_task() -> Any:
    from celery import Celery

    app = Celery(broker=os.environ["REDIS_URL"], backend=os.environ["REDIS_URL"])
    # With the default of 4 tasks for each slot, a pool of threads pauses whenever it has used them up.
    app.conf.update(task_acks_late=True, worker_prefetch_multiplier=64)
    return app.task(name="double")(double)


def celery_worker(pool: str, slots: str) -> None:
    quiet = ["--loglevel=ERROR", "--without-gossip", "--without-mingle", "--without-heartbeat"]
    celery_task().app.worker_main(["--quiet", "worker", f"--pool={pool}", f"--concurrency={slots}", *quiet])


def celery_loads() -> dict[str, Load]:
    from celery import group

    task = celery_task()

    def results(ids: list[str]) -> list[Any]:
        """By their ids, because a thread must not use the connection of another one."""
        return [task.AsyncResult(id).get() for id in ids]

    def loop(payloads: list[Any]) -> list[Any]:
        return [sent.get() for sent in [task.delay(each) for each in payloads]]

    return {
        "list": lambda payloads: group(task.s(each) for each in payloads).apply_async().get(),
        "loop": loop,
        "threads": lambda payloads: results(in_threads(lambda each: task.delay(each).id, payloads)),
        "callers": lambda payloads: in_threads(lambda each: task.delay(each).get(), payloads),
        # Celery has no client for asyncio. Its loop also has all tasks open at once.
        "asyncio": loop,
        "lone": lambda payloads: [task.delay(each).get() for each in payloads],
    }


def in_threads(run: Callable[[Any], Any], payloads: list[Any]) -> list[Any]:
    with ThreadPoolExecutor(THREADS) as pool:
        return list(pool.map(run, payloads))


def submit(system: str, name: str, count: str) -> None:
    """Prints the tasks a second, from the first submission until the submitter has the last result."""
    load = (quorate_loads() if system == "quorate" else celery_loads())[name]
    payloads = [{"number": number, "text": "x" * 100} for number in range(int(count))]
    load(payloads[:WARM_UP])
    began = time.perf_counter()
    results = load(payloads)
    seconds = time.perf_counter() - began
    if results != [double(each) for each in payloads]:
        sys.exit("a result is wrong")
    print(len(payloads) / seconds)


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
