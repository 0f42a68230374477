"""The twin of library.ts. At SIGURG it reports like probe.ts."""

import gc
import json
import os
import signal
import sys
import threading
import tracemalloc
from collections.abc import Callable
from pathlib import Path

from quorate import Client, Worker

Work = Callable[[str], object]

client = Client()


def measure() -> None:
    gc.collect()
    found = {"bytes": tracemalloc.get_traced_memory()[0], "descriptors": len(list(Path("/proc/self/fd").iterdir()))}
    draft = Path(os.environ["PROBES"], f"{os.getpid()}.next")
    draft.write_text(json.dumps(found))
    draft.rename(draft.with_suffix(""))


def answer_probes() -> None:
    # A handler would not run if the signal came just before the main thread began to wait for its input.
    while True:
        signal.sigwait({signal.SIGURG})
        measure()


def worker() -> Work:
    own = Worker(name="python")
    own.on("python")(lambda _task, _ctx: "done")
    threading.Thread(target=own.run, daemon=True).start()
    return lambda _round: client.wait(client.submit("python").id)


def lock() -> Work:
    def hold(number: str) -> None:
        with client.lock(f"python-{number}"):
            pass

    return hold


def watch() -> Work:
    lasting = iter(client.watch_prefix("python/"))

    def change(number: str) -> None:
        client.put("python/key", number)
        next(lasting)
        for _ in client.watch("python/key"):
            break
        for _ in client.watch_prefix("python/"):
            break

    return change


tracemalloc.start()
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGURG})
threading.Thread(target=answer_probes, daemon=True).start()
work = {"worker": worker, "lock": lock, "watch": watch}[sys.argv[1]]()
for line in sys.stdin:
    work(line.strip())
    print("done", flush=True)
