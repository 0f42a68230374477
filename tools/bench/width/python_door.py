"""The features of `npm run bench -- width` in Python. It reads a run from each line, and prints its answers."""

from __future__ import annotations

import json
import sys
import threading
from itertools import islice
from typing import Any, Callable

from quorate import Client, Worker

Items = list[dict[str, str]]

door, genesis = sys.argv[1:]
client = Client()
worker = Worker(name=door)


def on_lines(feature: str, run: Callable[[Any, str, str], Any]) -> None:
    @worker.on(f"{door}-{feature}")
    def handle(task: Any, ctx: Any) -> str:
        return "\n".join(run(ctx, f"step-{at}", line) for at, line in enumerate(task.payload.split("\n")[:-1]))


worker.on(f"{door}-tasks")(lambda task, ctx: task.payload)
on_lines("steps", lambda ctx, name, line: ctx.step(name, lambda step: line))
on_lines("calls", lambda ctx, name, line: ctx.call(name, "echo", line))
on_lines("signals", lambda ctx, name, line: json.dumps(ctx.wait_for(name, "next")))


def write_and_read(key: str, value: str) -> Any:
    client.put(key, value)
    found = client.get(key)
    return found and found.value


def transact(key: str, value: str) -> Any:
    return client.txn([{"key": key, "value": value, "if_version": 0}, {"key": f"{key}-copy", "value": value}])


def has_fence(name: str, value: str) -> bool:
    with client.lock(name, value=value) as lock:
        return lock.fence > 0


def run_batch(name: str, items: Items) -> list[Any]:
    client.submit_batch(name, "echo", [each["text"] for each in items])
    client.wait_batch(name)
    return [row.result for row in client.results(name)]


RUNS: dict[str, Callable[[str, Items], Any]] = {
    "keys": lambda name, items: [write_and_read(each["id"], each["text"]) for each in items],
    "key-lists": lambda name, items: [
        key["value"] for key in client.request("GET", "/v1/kv", prefix=f"{name}-", limit=1000)["items"]
    ],
    "transactions": lambda name, items: [transact(each["id"], each["text"]) for each in items],
    "watches": lambda name, items: [key["value"] for key in islice(client.watch_prefix(f"{name}-"), len(items))],
    "locks": lambda name, items: [has_fence(name, each["text"]) for each in items],
    "submissions": lambda name, items: len(
        client.submit_all({"id": each["id"], "type": name, "payload": each["text"]} for each in items)
    ),
    "task-lists": lambda name, items: [task.id for task in client.tasks(correlation=name)],
    "batches": run_batch,
    "followers": lambda name, items: [update["text"] for update in client.follow(name) if update.kind == "output"],
    "votes": lambda name, items: [
        client.decide(each["id"], payload=each["text"], genesis=genesis).outcome for each in items
    ],
    "agents": lambda name, items: [agent.id for each in items for agent in client.agents(all=[each["id"]])],
    "messages": lambda name, items: [client.send_message(each["text"], agent=name) for each in items],
    "history": lambda name, items: [end.id for end in client.history(prefix=f"{name}-")],
    "schedules": lambda name, items: [
        client.set_schedule(each["id"], each["cron"], {"type": "echo", "payload": each["text"]}) for each in items
    ],
}

threading.Thread(target=worker.run, daemon=True).start()
print("ready", flush=True)
for line in sys.stdin:
    job = json.loads(line)
    print(json.dumps(RUNS[job["feature"]](job["name"], job["items"])), flush=True)
