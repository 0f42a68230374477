"""Cases of python.test.ts about watches, `touch` and the registry."""

import asyncio
import logging
import pickle
import re
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from typing import Any

from python_cable import Cable
from python_cases import ENDPOINTS, BriskWorker, client, equal, refusal, running, token, until
from quorate import AgentRecord, AsyncClient, Client, KeyRecord, LockHolderRecord, LockRecord, Record, Worker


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


def test_a_prefix_comes_in_the_order_of_its_versions() -> None:
    client.put("order/v3", "")
    client.put("order/current", "v3")
    watch = client.watch_prefix("order/")
    equal([next(watch).key, next(watch).key], ["order/v3", "order/current"])
    for part in range(16):
        client.txn({"key": f"order/{125 * part + at}", "value": ""} for at in range(125))
    equal([next(watch).key for _ in range(2000)], [f"order/{at}" for at in range(2000)])
    watch.close()


def test_a_whole_watch_shows_no_part_of_a_transaction() -> None:
    def values(keys: dict[str, KeyRecord]) -> list[tuple[str, str]]:
        return [(name, key.value) for name, key in keys.items()]

    async def first() -> dict[str, KeyRecord]:
        return await AsyncClient().watch_prefix("db/", whole=True).__anext__()

    watch = client.watch_prefix("db/", whole=True)
    equal(next(watch), {})
    version = client.txn([{"key": "db/password", "value": "new"}, {"key": "db/host", "value": "b"}]).version
    both = next(watch)
    client.delete("db/password")
    equal(next(watch), {"db/host": {"key": "db/host", "value": "b", "version": version}})
    equal(values(both), [("db/host", "b"), ("db/password", "new")])
    equal(values(asyncio.run(first())), [("db/host", "b")])
    watch.close()


def test_a_proof_that_has_waited_in_a_buffer_does_not_count() -> None:
    client.put("frozen/a", "1")
    cable = Cable(ENDPOINTS[0])
    program = """if True:
        import sys, quorate
        listeners = dict(on_stale=lambda: print("stale"), on_current=lambda: print("current"))
        for change in quorate.Client(sys.argv[1], learn_voters=False).watch_prefix("frozen/", **listeners):
            print(change.value)"""
    told: list[str] = []
    with subprocess.Popen([sys.executable, "-uc", program, cable.url], stdout=subprocess.PIPE, text=True) as watcher:
        threading.Thread(target=lambda: told.extend(line.strip() for line in watcher.stdout or [])).start()
        try:
            until(lambda: told)
            # Lets it begin its next poll. If it hasn't, it wakes up stale all the same.
            time.sleep(0.3)
            watcher.send_signal(signal.SIGSTOP)
            time.sleep(12.5)
            cable.is_cut = True
            client.put("frozen/a", "2")
            watcher.send_signal(signal.SIGCONT)
            until(lambda: len(told) >= 2)
            cable.is_cut = False
            until(lambda: len(told) >= 4)
        finally:
            watcher.kill()
    equal(told, ["1", "stale", "2", "current"])


def test_a_proof_that_is_about_to_expire_does_not_make_a_watch_current() -> None:
    program = """if True:
        import threading, quorate
        stale = threading.Event()
        def feed():
            stale.wait()
            yield quorate._Proof(age=9)
            yield ["old proof"]
            yield quorate._Proof(age=0)
            yield ["new proof"]
        watch = quorate._Watch(quorate.Client()._nodes, "w", lambda _: [feed()], stale.set, lambda: print("current"))
        changes = watch.changes(None)
        print(next(changes))
        print(next(changes))"""
    told = subprocess.check_output([sys.executable, "-c", program], text=True)
    equal(told.splitlines(), ["old proof", "current", "new proof"])


def test_typed_records_are_dicts_with_the_fields_of_the_api() -> None:
    def declared(record: type) -> set[str]:
        names = (name for each in record.__mro__ for name in vars(each).get("__annotations__", []))
        return {re.sub("_(.)", lambda found: found[1].upper(), name) for name in names}

    schemas = client.request("GET", "/openapi.json").components["schemas"]
    equal(declared(KeyRecord), set(schemas["Key"]["properties"]))
    equal(declared(LockRecord), set(schemas["Lock"]["properties"]))
    equal(declared(LockHolderRecord), set(schemas["Lock"]["properties"]["holders"]["items"]["properties"]))
    equal(declared(AgentRecord) | {"values"}, set(schemas["Agent"]["properties"]))
    with client.lock("typed", value="mine") as held:
        lock = client.get_lock("typed")
    equal((lock.holders[0].fence, lock["holders"][0]["value"]), (held.fence, "mine"))
    equal((isinstance(lock, Record), pickle.loads(pickle.dumps(lock))), (True, lock))


def misspelt_fields_do_not_pass_mypy(twin: AsyncClient) -> None:
    """Never called. mypy reports an `ignore` that is not needed."""
    print(next(client.watch_prefix("app/")).vaule)  # type: ignore[attr-defined]
    print(next(client.watch_prefix("app/", whole=True))["app/a"].vaule)  # type: ignore[attr-defined]
    print(client.put("app/a", "").verison)  # type: ignore[attr-defined]
    print(client.get_lock("a").holders[0].fnece)  # type: ignore[attr-defined]
    print(next(client.agents()).capabilites)  # type: ignore[attr-defined]

    async def of_twin() -> None:
        print([agent.capabilites async for agent in twin.agents()])  # type: ignore[attr-defined]
        print([key and key.vaule async for key in twin.watch("a")])  # type: ignore[attr-defined]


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
