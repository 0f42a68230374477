"""Cases of python.test.ts about watches, `touch` and the registry."""

import asyncio
import logging
import sys
import threading
from collections.abc import Iterator
from typing import Any

from python_cable import Cable
from python_cases import ENDPOINTS, BriskWorker, client, equal, refusal, running, token, until
from quorate import AsyncClient, Client, Record, Worker


def test_watches_follow_a_key_a_prefix_and_a_lock() -> None:
    client.put("app/a", "1")
    key, prefix, lock = client.watch("app/b"), client.watch_prefix("app/"), client.watch_lock("watched")
    equal((next(key), next(prefix).value, next(lock).holders), (None, "1", []))
    client.put("apple", "other")
    written = {"key": "app/b", "value": "2", "version": client.put("app/b", "2").version}
    equal((next(key), next(prefix)), (written, {**written, "deleted": False}))
    client.delete("app/b")
    equal((next(key), next(prefix)), (None, {"key": "app/b", "deleted": True}))
    with client.lock("watched", value="leader"):
        equal(next(lock).holders[0]["value"], "leader")
    equal(next(lock).holders, [])
    for watch in (key, prefix, lock):
        watch.close()
    until(lambda: threading.active_count() == 1)
    equal(refusal(next, Client(token=token("read", keys="own/").token).watch_prefix("app/")), "forbidden")


def test_watches_say_when_they_are_stale_and_catch_up_before_they_are_current() -> None:
    client.put("stale/a", "1")
    cable, stop = Cable(ENDPOINTS[0]), threading.Event()
    own = Client(cable.url, learn_voters=False)
    logs: dict[str, list[str]] = {"key": [], "warned": [], "async": []}

    class Warnings(logging.Handler):
        def emit(self, record: logging.LogRecord) -> None:
            logs["warned"].append("stale" if "may be stale" in record.getMessage() else "current")

    def follow(log: list[str], watch: Iterator[Any]) -> None:
        for change in watch:
            log.append(change.value)

    async def follow_async(log: list[str]) -> None:
        async def on_stale() -> None:
            log.append("stale")

        twin = AsyncClient(cable.url, learn_voters=False)
        async for change in twin.watch_prefix("stale/", on_stale=on_stale, on_current=lambda: log.append("current")):
            log.append(change.value)
            if change.value == "3":
                return

    def expect(*told: str) -> None:
        until(lambda: all(len(log) >= len(told) for log in logs.values()))
        equal(logs, dict.fromkeys(logs, list(told)))

    logging.getLogger("quorate").addHandler(Warnings())
    tell = logs["key"].append
    key = own.watch("stale/a", on_stale=lambda: tell("stale"), on_current=lambda: tell("current"), stop=stop)
    threads = [
        threading.Thread(target=follow, args=[logs["key"], key], daemon=True),
        threading.Thread(target=follow, args=[logs["warned"], own.watch_prefix("stale/", stop=stop)], daemon=True),
        threading.Thread(target=asyncio.run, args=[follow_async(logs["async"])], daemon=True),
    ]
    for thread in threads:
        thread.start()
    expect("1")
    cable.is_cut = True
    client.put("stale/a", "2")
    expect("1", "stale")
    cable.is_cut = False
    expect("1", "stale", "2", "current")
    client.put("stale/a", "3")
    expect("1", "stale", "2", "current", "3")
    stop.set()
    until(lambda: not any(thread.is_alive() for thread in threads))


def test_a_touch_renews_only_its_version() -> None:
    version = client.put("touched", "", ttl_ms=600_000).version
    equal(client.touch("touched", if_version=version).version, version)
    equal(refusal(client.touch, "touched", if_version=version + 1), "version_mismatch")
    equal(refusal(client.touch, "untouched"), "not_found")


def test_agents_are_found_by_labels_and_values_and_get_their_own_tasks() -> None:
    def found(**query: Any) -> list[str]:
        return [agent.id for agent in client.agents(all=["boxed"], **query)]

    one = BriskWorker(name="box-1", capabilities=["boxed", "gpu"], labels={"zone": "eu"})
    two = Worker(name="box-2", capabilities=["boxed"])
    one.on("boxed")(lambda task, ctx: "one")
    two.on("boxed")(lambda task, ctx: "two")
    one.publish({"gpu_state": "free", "disk": "full"})
    with running(one):
        task: Record = client.submit("boxed", to="box-2")
        until(lambda: found(where={"zone": "eu", "gpu_state": "free"}) == ["box-1"])
        one.publish({"disk": None})
        until(lambda: not found(where={"disk": "full"}))
        # The worker publishes again what the cluster lacks.
        equal(client.publish("box-1", {"gpu_state": None, "note": "hi"}), {"note": "hi"})
        until(lambda: found(where={"gpu_state": "free", "note": "hi"}))
        with running(two):
            equal(client.wait(task.id).result, "two")
            equal((found(none=["gpu"]), found(any=["gpu", "tpu"])), (["box-2"], ["box-1"]))
            equal(client.task(client.rerun(task.id).id).to, "box-2")
    for wrong in ({"a b": "1"}, {"long": "😀" * 65}, {f"v{n}": "1" for n in range(16)}):
        try:
            one.publish(wrong)
        except ValueError:
            continue
        raise AssertionError(wrong)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
