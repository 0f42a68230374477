from pathlib import Path
from typing import TypedDict

import quorate


class Service(TypedDict):
    service: str


class Finding(Service):
    errors: int


read_logs = quorate.define_task("read-logs", payload=Service, result=Finding)
worker = quorate.Worker(name="python-reader", capabilities=["logs"])


@worker.on(read_logs)
def read(task: quorate.Task[Service], ctx: quorate.Context) -> Finding:
    service = task.payload["service"]
    errors = Path(f"logs/{service}.txt").read_text().count("ERROR")
    ctx.output(f"{service}: {errors} errors\n")
    return {"service": service, "errors": errors}


worker.run()
