"""A worker and a client for haproxy.test.ts. Any error of a call ends the program."""

import threading

from quorate import Client, Context, Record, Worker

client = Client()
worker = Worker(name="python", capabilities=["python"])


@worker.on("*")
def work(task: Record, ctx: Context) -> str:
    client.put("began/python", "1")
    while client.get("go") is None:
        ctx.sleep(0.02)
    return "python"


running = threading.Thread(target=worker.run)
running.start()
try:
    for _ in range(2):
        done = client.wait(client.submit("job", requires=["python"]).id)
        print(done.result, done.attempt)
finally:
    worker.stop()
    running.join()
