"""The cases of python.test.ts, which starts the daemons and runs each case in a process of its own."""

import ast
import asyncio
import contextlib
import http.server
import multiprocessing
import os
import signal
import socket
import subprocess
import sys
import threading
import time
import types

import quorate
from quorate import AsyncClient, AsyncWorker, Client, Fatal, QuorateError, Retry, Worker

ENDPOINTS = os.environ["QUORATE_ENDPOINTS"].split(",")
PIDS = [int(pid) for pid in os.environ["PIDS"].split(",")]
client = Client()


def until(probe):
    end = time.monotonic() + 40
    while not (found := probe()):
        assert time.monotonic() < end, "waited for 40 s"
        time.sleep(0.02)
    return found


def equal(found, expected):
    assert found == expected, f"{found!r} is not {expected!r}"


def refusal(call, *args, **fields):
    try:
        call(*args, **fields)
    except QuorateError as error:
        return error.code
    return "nothing was refused"


def until_removed(agent):
    """A worker that stops waits only a second for the answer to its removal."""
    until(lambda: refusal(client.request, "GET", f"/v1/agents/{agent}") == "unknown_agent")


def leader_url():
    return until(lambda: client.request("GET", "/v1/status").leader)["http"]


def token(*scopes, **narrowing):
    return client.request("POST", "/v1/tokens", {"scopes": scopes, **narrowing})


@contextlib.contextmanager
def running(worker, grace=5):
    """Yields a list that gets the code of the worker's refusal when it ends."""
    end = []
    thread = threading.Thread(target=lambda: end.append(refusal(worker.run, grace)), daemon=True)
    thread.start()
    yield end
    worker.stop()
    thread.join()


class BriskWorker(Worker):
    """Sends heartbeats often, without a short ttl that a stall would outlast."""

    def _register(self):
        super()._register()
        self._interval = 0.6


def waiting_worker(name, **options):
    """Its handler lists its contexts, and runs until it is told to end."""
    worker, begun = BriskWorker(name=name, **options), []
    worker.on(name)(lambda task, ctx: begun.append(ctx) or ctx.sleep(60))
    return worker, begun


def test_a_batch_goes_in_once_and_comes_back_from_the_history():
    rows = [{"zip": "00037"}, {"zip": "00074"}]
    fields = {"requires": ["no one"], "labels": {"a": "1", "b": "2"}, "deadline_ms": 600_000}
    client.submit_batch("zips", "zip", rows[:1], **fields)
    equal(client.submit_batch("zips", "zip", rows, **fields).submitted, 2)
    equal(refusal(client.submit_batch, "zips", "zip", rows[::-1], **fields), "id_conflict")
    equal(client.cancel_batch("zips").changed, 2)
    equal(client.wait_batch("zips").counts["cancelled"], 2)

    async def payloads():
        async with AsyncClient() as other:
            await other.wait_batch("zips")
            return [row.payload async for row in other.results("zips")]

    equal(asyncio.run(payloads()), rows)
    equal(sorted(end.payload["zip"] for end in client.history(label=fields["labels"], full=True)), ["00037", "00074"])
    stats = client.history_stats(batch="zips", by="type")
    equal([stats.total.cancelled, stats.groups[0].key, stats.gaps], [2, "zip", []])
    equal(len(client.task_history("zips-1").ends), 1)
    copy = client.task(client.rerun("zips-1").id)
    equal([copy.payload, "deadlineAt" in copy], [rows[0], True])
    client.erase("zips-1")
    equal(client.retry_batch("zips", states=["cancelled"]).changed, 1)
    equal([row.state for row in client.results("zips")], ["missing", "pending"])


def test_has_the_syntax_of_Python_3_9():
    with open(quorate.__file__, encoding="utf-8") as file:
        ast.parse(file.read(), feature_version=(3, 9))


def test_the_client_writes_keys_and_tells_refusals_apart():
    key = "a/b c?ü#%"
    version = client.put(key, "😀", if_version=0).version
    equal(client.get(key), {"key": key, "value": "😀", "version": version})
    equal(refusal(client.put, key, "x", if_version=0), "version_mismatch")
    client.delete(key, if_version=version)
    equal(client.get(key), None)
    equal(refusal(client.submit, "x", max_atempts=1), "invalid_argument")
    equal(refusal(client.submit, "x", "x" * 2_000_000), "too_large")
    equal(refusal(Client(token="qt_none").task, "x"), "unauthorized")
    equal(refusal(Client(token=token("read").token).submit, "x"), "forbidden")
    equal(refusal(Client("127.0.0.1:1", timeout=0.1).submit, "x"), "unavailable")
    with contextlib.suppress(TimeoutError):
        raise AssertionError(client.wait(client.submit("unwanted").id, 0.05))


def test_a_token_that_no_header_can_carry_is_refused_and_not_shown():
    for text in ("qt_secret\nqt_other", "qt_secret…"):
        try:
            raise AssertionError(Client(token=text).get("key"))
        except ValueError as error:
            assert "qt_" not in repr(error), repr(error)


def test_an_odd_endpoint_is_refused_at_once_and_its_password_is_not_shown():
    for text in ("a..b", "x" * 70, "a b", "a/ü", "a:0", "[::1", "me:secret@a", "ftp://me:secret@a", "me:secret/x@a"):
        try:
            raise AssertionError(Client(text))
        except ValueError as error:
            assert "write it like" in str(error) and "secret" not in repr((error, error.__context__)), repr(error)
    Client("[::1]:7401,https://bücher.example/quorate/")


def test_an_endpoint_with_a_wrong_path_does_not_pass_for_a_missing_key():
    equal(refusal(Client(f"{ENDPOINTS[0]}/v1").get, "key"), "not_found")


def test_a_client_and_a_worker_pass_over_a_proxy_that_has_no_node():
    class Proxy(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("Content-Length", 0)))
            self.send_error(404)

        do_PUT = do_POST = do_GET

    proxy = http.server.HTTPServer(("127.0.0.1", 0), Proxy)
    threading.Thread(target=proxy.serve_forever, daemon=True).start()
    endpoints = [f"127.0.0.1:{proxy.server_port}", *ENDPOINTS]
    worker = Worker(endpoints, name="proxied")
    worker.on("proxied")(lambda task, ctx: "done")
    with running(worker):
        task = Client(endpoints).submit("proxied").id
        equal(Client(endpoints).wait(task, 20).result, "done")


def test_a_delete_waits_for_a_slow_node_because_it_is_not_repeated():
    patient, timeouts = Client(timeout=float("inf")), []
    ask = patient._nodes.ask

    def note_timeout(method, path, body, timeout, key):
        timeouts.append(timeout)
        return ask(method, path, body, timeout, key)

    version = patient.put("slow", "").version
    patient._nodes.ask = note_timeout
    patient.delete("slow", if_version=version)
    assert timeouts[0] > 30, timeouts


def test_a_proxy_that_has_no_node_neither_ends_a_worker_nor_rejects_a_result():
    worker = Worker(name="gated")
    worker.on("gated")(lambda task, ctx: "done")
    ask, answers = worker._nodes.ask, {"/claims": (404, b'{"code": 404}'), "/complete": (400, b"Bad Request")}

    def answer_once(method, path, *rest):
        if answer := answers.pop(path[path.rindex("/") :], None):
            response = types.SimpleNamespace(status=answer[0], getheader=lambda name, default: default)
            return quorate._answer_of(response, answer[1], "outcome_unknown")
        return ask(method, path, *rest)

    worker._nodes.ask = answer_once
    with running(worker):
        equal(client.wait(client.submit("gated").id, 20).state, "succeeded")


def read_own_key(number):
    return client.get(f"forked/{number}").value


def test_forked_processes_do_not_share_a_connection():
    for number in range(40):
        client.put(f"forked/{number}", str(number))
    with multiprocessing.get_context("fork").Pool(4) as pool:
        equal(pool.map(read_own_key, range(40), 1), [str(number) for number in range(40)])


def test_a_result_within_the_grace_counts_although_a_renewal_hangs():
    worker, hangs, is_over = Worker(name="graced"), threading.Event(), threading.Event()
    stop_all = worker._runner.stop_all
    worker._runner.stop_all = lambda why: (stop_all(why), is_over.set())

    @worker.on("graced")
    def handle(task, ctx):
        ctx._renew = lambda nodes: hangs.set() or is_over.wait()
        ctx._must_renew = True
        hangs.wait()
        return "paid"

    task = client.submit("graced").id
    with running(worker, 0.2):
        until(lambda: any(ctx._has_returned for ctx in list(worker._runner.held.values())))
    equal(client.task(task).get("result"), "paid")


def test_a_cancelled_handler_that_hangs_loses_its_slot():
    quorate._PATIENCE = 0.1
    worker, hangs, is_over = Worker(name="stuck"), threading.Event(), threading.Event()
    worker.on("stuck")(lambda task, ctx: task.payload or hangs.set() or is_over.wait())

    first = client.submit("stuck").id
    with running(worker, 0.2):
        until(hangs.is_set)
        second = client.submit("stuck", "done").id
        client.cancel(first)
        equal(until(lambda: client.task(second).get("result")), "done")
        is_over.set()


def test_an_async_handler_is_cancelled_when_its_lease_ends_although_a_renewal_hangs():
    worker, is_cancelled = AsyncWorker(name="cut-off"), threading.Event()

    @worker.on("cut-off")
    async def handle(task, ctx):
        ctx._renew = lambda nodes: is_cancelled.wait()
        ctx._must_renew = True
        try:
            await asyncio.Event().wait()
        finally:
            is_cancelled.set()
            worker.stop()

    client.submit("cut-off", lease_ms=2000, max_attempts=20)
    asyncio.run(asyncio.wait_for(worker.run(0), 40))


def test_a_handler_is_stopped_at_eight_tenths_of_the_ttl_after_its_last_renewal_was_sent():
    now = 0.0
    quorate._now = lambda: now

    def answer_late(*_):
        nonlocal now
        now += 1
        return quorate.Record({"leaseMs": 60_000, "cancelRequested": False})

    ctx = quorate.Context({"taskId": "long", "fence": 1, "attempt": 1, "leaseMs": 60_000}, ttl=10)
    assert ctx._renew(types.SimpleNamespace(ask=answer_late))
    for now, is_stopped in ((7.99, False), (8.0, True)):
        equal(ctx.cancelled, is_stopped)


def test_an_async_handler_may_exit_change_its_task_or_raise_what_has_no_text():
    class Mute(Exception):
        def __repr__(self):
            raise ValueError

    worker = AsyncWorker(name="rough")

    @worker.on("rough")
    async def handle(task, ctx):
        if task.payload == "exit":
            sys.exit(2)
        if task.payload == "mute":
            raise Mute
        task.clear()

    async def run():
        work = asyncio.ensure_future(worker.run())
        ids = [client.submit("rough", payload, max_attempts=1).id for payload in ("exit", "mute", "clear")]
        ended = [await AsyncClient().wait(id, 20) for id in ids]
        worker.stop()
        await work
        return ended

    exited, mute, cleared = asyncio.run(run())
    assert "SystemExit(2)" in str(exited) and "Mute" in str(mute), (exited, mute)
    equal(cleared.state, "succeeded")


def test_a_write_whose_answer_is_lost_takes_effect_once():
    trap = socket.create_server(("127.0.0.1", 0))

    def pass_on_and_hang_up():
        while True:
            with (
                trap.accept()[0] as near,
                socket.create_connection(("127.0.0.1", int(ENDPOINTS[0].split(":")[2]))) as far,
            ):
                request = near.recv(65536)
                while not request.endswith(b"}") and not request.startswith(b"DELETE"):
                    request += near.recv(65536)
                far.sendall(request)
                far.recv(65536)

    threading.Thread(target=pass_on_and_hang_up, daemon=True).start()
    endpoints = [f"127.0.0.1:{trap.getsockname()[1]}", ENDPOINTS[1]]
    task = Client(endpoints).submit("once")
    equal([each["id"] for each in client.request("GET", "/v1/tasks", type="once")["items"]], [task.id])
    client.put("gone", "x")
    equal(refusal(Client(endpoints).delete, "gone"), "outcome_unknown")


def spoil(nodes, suffix, change):
    """Passes the first answer with items to a request for that path through `change`."""
    ask, left = nodes.ask, [None]

    def spoiled(method, path, *rest):
        answer = ask(method, path, *rest)
        if path.endswith(suffix) and answer["items"] and left:
            left.pop()
            return change(answer)
        return answer

    nodes.ask = spoiled


def test_a_bulk_submission_that_is_cut_short_submits_each_task_once():
    def cut_short(answer):
        return {"items": [answer["items"][0], {"id": "?", "code": "outcome_unknown", "detail": "no leader"}]}

    tasks, patient, hasty = [{"type": "bulk"}] * 2, Client(), Client(timeout=0)
    spoil(patient._nodes, "/v1/tasks", cut_short)
    equal([item.state for item in patient.submit_all(tasks)], ["pending"] * 2)
    spoil(hasty._nodes, "/v1/tasks", cut_short)
    try:
        hasty.submit_all(tasks)
    except QuorateError as error:
        equal(error.code, "outcome_unknown")
        client.submit_all(tasks, resume=error)
    else:
        raise AssertionError("nothing was raised")
    equal(len(client.request("GET", "/v1/tasks", type="bulk")["items"]), 4)


def test_a_resumed_bulk_submission_calls_no_task_refused_that_may_still_be_created():
    client.request("PUT", "/v1/queues/doubt", {"maxWaiting": 1})
    tasks = [{"type": "doubt", "queue": "doubt"}] * 2
    unknown = QuorateError("outcome_unknown", "no answer", 503, {"idempotencyKey": "doubt"})
    equal(refusal(lambda: Client(timeout=3).submit_all(tasks, resume=unknown)), "outcome_unknown")
    equal(len(client.request("GET", "/v1/tasks", type="doubt")["items"]), 1)
    try:
        client.submit_all(iter([]), resume=unknown)
    except ValueError:
        return
    raise AssertionError("an iterator that is used up was taken")


def test_a_task_whose_claim_lost_its_answer_runs_long_before_its_lease_ends():
    worker = Worker(name="stray")
    worker.on("stray")(lambda task, ctx: "done")
    spoil(worker._nodes, "/claims", lambda _: {"items": []})
    with running(worker):
        equal(client.wait(client.submit("stray", lease_ms=600_000, max_attempts=1).id, 40).state, "succeeded")


def test_a_task_whose_result_no_node_took_is_not_returned_as_untouched():
    worker, runs = Worker(name="unheard"), []
    worker.on("unheard")(lambda task, ctx: runs.append(task.id))
    ask = worker._nodes.ask

    def refuse_results(method, path, *rest):
        if path.endswith("/complete"):
            raise QuorateError("forbidden", "not now", 403)
        return ask(method, path, *rest)

    worker._nodes.ask = refuse_results
    with running(worker):
        id = client.submit("unheard", lease_ms=600_000).id
        until(lambda: runs and not worker._runner.held)
        worker._release_strays()
        equal((client.task(id).state, runs), ("assigned", [id]))


def test_a_bulk_submission_waits_for_room_in_its_queue():
    client.request("PUT", "/v1/queues/slow", {"intake": {"count": 2, "perMs": 500}})
    items = Client(timeout=40).submit_all([{"type": "slow", "queue": "slow"}] * 4)
    equal([item.state for item in items], ["pending"] * 4)


def test_a_bulk_submission_waits_for_a_queue_that_is_full_from_the_start():
    client.request("PUT", "/v1/queues/full", {"maxWaiting": 1})
    first, patient = client.submit("full", queue="full"), Client(timeout=25)
    ask = patient._nodes.ask

    def make_room_after_a_refusal(*args):
        try:
            return ask(*args)
        except QuorateError:
            refusal(client.cancel, first.id)
            raise

    patient._nodes.ask = make_room_after_a_refusal
    equal(patient.submit_all([{"type": "full", "queue": "full"}])[0].state, "pending")


def test_a_full_queue_refuses_the_rest_of_an_ordered_bulk_submission_at_once():
    client.request("PUT", "/v1/queues/narrow", {"maxWaiting": 1})
    task = {"type": "narrow", "queue": "narrow", "key": "narrow", "in_order": True}
    patient, asked = Client(timeout=600), []

    # After a lost answer, `submit_all` rightly keeps trying. `request` gives it the node's answer in any case.
    def ask(method, path, body, *_):
        asked.append(path)
        equal(len(asked), 1)
        return client.request(method, path, body)

    patient._nodes.ask = ask
    items = patient.submit_all([task] * 2, idempotency_key="narrow")
    equal([item.get("code") for item in items], [None, "overloaded"])


def test_long_output_is_sent_as_its_first_4_mib_and_its_last_64_kib():
    output, sent = quorate._Output(), []
    for _ in range(50):
        output.write(("€" * 40_000).encode())
    while output:
        offset, piece = output.piece()
        output.drop_before(offset + len(piece))
        sent.append((offset, len(piece.decode())))
    equal(sum(3 * length for _, length in sent[:-1]), 4 * 1024 * 1024 + 2)
    equal(sent[-1], (6_000_000 - 65_535, 21_845))


def test_a_worker_reports_results_failures_progress_output_and_usage():
    worker = Worker(name="a-1", capabilities=["python"], concurrency=8, token=token("work", agents="a-*").token)
    parent = f"00-{'1' * 32}-{'2' * 16}-01"

    @worker.on("sum")
    def add(task, ctx):
        ctx.progress(0.5, "half")
        until(lambda: client.task(task.id).get("note") == "half")
        ctx.output("ü" * 40_000)
        ctx.output("end")
        ctx.attach("sum.bin", bytes(range(256)) * 5000)
        ctx.usage(usd=0.25)
        return {
            "sum": sum(task.payload),
            "before": task.after[0]["result"],
            "trace": ctx.traceparent,
            "context": [ctx.tracestate, ctx.baggage],
            "fence": ctx.fence,
        }

    @worker.on("flaky")
    def flaky(task, ctx):
        if ctx.attempt < 3:
            raise Retry("later") if ctx.attempt == 1 else KeyError("\ud800")
        return "third"

    @worker.on("bad")
    def bad(task, ctx):
        if task.payload == "fatal":
            raise Fatal("never")
        return {"set": {1}, "nan": float("nan"), "long": "x" * 300_000, "huge": "x" * 2_000_000}[task.payload]

    with running(worker):
        first = client.submit("flaky", backoff={"baseMs": 0, "factor": 1, "maxMs": 0})
        context = {"traceparent": parent, "tracestate": "v=1", "baggage": "k=v"}
        second = client.submit("sum", [1, 2], requires=["python"], after=[first.id], **context)
        bad_ones = client.submit_all({"type": "bad", "payload": how} for how in ["fatal", "set", "nan", "long", "huge"])
        done, dead = client.wait(second.id), [client.wait(each.id) for each in bad_ones]
    equal(done.result.pop("context"), ["v=1", "k=v"])
    equal(done.result.pop("trace")[:35], parent[:35])
    equal((done.result, done.usage), ({"sum": 3, "before": "third", "fence": done.fence}, {"usd": 0.25}))
    output = client.request("GET", f"/v1/tasks/{second.id}/output")
    equal((output.text[-4:], output.end), ("üend", 80_003))
    equal(client.output(second.id, attempt=1).text, "ü" * 40_000 + "end")
    equal(client.file(second.id, "sum.bin"), bytes(range(256)) * 5000)
    failed = client.request("GET", f"/v1/history/tasks/{first.id}").attempts[1]
    equal((failed["error"][:8], "in flaky" in failed["stack"]), ("KeyError", True))
    equal({(task.state, task.attempt) for task in dead}, {("dead", 1)})
    reasons = ["never"] + 2 * ["the result is not JSON"] + 2 * ["the result was rejected"]
    equal([task.error.split(":")[0] for task in dead], reasons)
    until_removed("a-1")


def test_a_handler_is_told_of_a_cancel_and_of_a_drain():
    worker, begun = waiting_worker("told")
    with running(worker):
        # Only the agent's heartbeat can bring the news before such a lease is renewed.
        cancelled, drained = (client.submit("told", lease_ms=3_600_000).id for _ in range(2))
        until(lambda: begun)
        client.cancel(cancelled)
        equal(client.wait(cancelled).state, "cancelled")
        until(lambda: len(begun) == 2)
        client.request("POST", "/v1/agents/told/drain", {"withinMs": 0})
        until(lambda: client.task(drained).state == "pending")
        equal([ctx.cancelled for ctx in begun], [True, True])
        equal(client.request("GET", "/v1/agents/told").status, "draining")


def test_a_cancelled_task_stays_held_beyond_its_lease_while_its_handler_cleans_up():
    worker, begun = Worker(name="tidy"), []

    @worker.on("tidy")
    def handle(task, ctx):
        begun.append(ctx)
        ctx.sleep(60)
        time.sleep(5)

    with running(worker):
        task = client.submit("tidy", lease_ms=3000).id
        until(lambda: begun)
        client.cancel(task)
        assert client.wait(task).history[-1].get("reason") != "lease_expired"


def test_a_worker_registers_again_but_yields_to_another_process_and_ends_without_its_token():
    worker, begun = waiting_worker("twice")
    with running(worker) as end:
        client.submit("twice", backoff={"baseMs": 0, "factor": 1, "maxMs": 0})
        until(lambda: begun)
        client.request("DELETE", "/v1/agents/twice")
        until(lambda: len(begun) == 2)
        assert begun[0].cancelled and begun[1].fence > begun[0].fence
        other = client.request("PUT", "/v1/agents/twice", {"capabilities": []})
        equal(until(lambda: end), ["stale_generation"])
        assert begun[1].cancelled
        equal(client.request("GET", "/v1/agents/twice").generation, other.generation)
    short = token("work")
    worker, begun = waiting_worker("revoked", token=short.token)
    with running(worker) as end:
        client.submit("revoked")
        until(lambda: begun)
        client.request("DELETE", f"/v1/tokens/{short.id}")
        equal(until(lambda: end), ["unauthorized"])


def test_a_frozen_worker_completes_nothing_and_SIGTERM_returns_its_task():
    program = """if True:
        from quorate import Worker
        worker = Worker(name="frozen")
        @worker.on("frozen")
        def handle(task, ctx):
            print(task.id, ctx.attempt, flush=True)
            ctx.sleep(60)
            return "too late"
        worker.run(grace=0)"""
    with subprocess.Popen([sys.executable, "-S", "-c", program], stdout=subprocess.PIPE, text=True) as process:
        try:
            # A stall may cost further attempts of so short a lease.
            no_pause = {"baseMs": 0, "factor": 1, "maxMs": 0}
            short = client.submit("frozen", lease_ms=1000, max_attempts=20, backoff=no_pause).id
            attempt = int(process.stdout.readline().split()[1])
            until(lambda: client.task(short).state == "running")
            process.send_signal(signal.SIGSTOP)
            lost = until(lambda: (found := client.task(short)).state == "pending" and found)
            equal(lost.history[-1]["reason"], "lease_expired")
            process.send_signal(signal.SIGCONT)
            assert int(process.stdout.readline().split()[1]) > attempt
            client.cancel(short)
            equal(client.wait(short).state, "cancelled")
            task = client.submit("frozen").id
            until(lambda: process.stdout.readline() == f"{task} 1\n")
            process.terminate()
            equal(process.wait(), 0)
        finally:
            process.kill()
    equal((client.task(task).state, client.task(task).attempt), ("pending", 0))


def test_a_task_whose_handler_blocks_loses_no_attempt_when_the_worker_stops_and_its_release_is_slow():
    worker, begun = Worker(name="deaf"), []
    report = worker._runner.reporter.report
    worker._runner.reporter.report = lambda *args: time.sleep(1.1) or report(*args)
    worker.on("deaf")(lambda task, ctx: begun.append(ctx) or time.sleep(60))
    with running(worker, grace=0):
        task = client.submit("deaf", max_attempts=1).id
        until(lambda: begun)
    equal((client.task(task).state, client.task(task).attempt), ("pending", 0))


def test_a_task_loses_no_attempt_when_the_event_loop_of_its_worker_ends():
    async def main():
        worker, begun = AsyncWorker(name="beside"), asyncio.Event()
        worker.on("beside")(lambda task, ctx: begin(begun))
        work = asyncio.ensure_future(worker.run())
        await begun.wait()
        return work

    async def begin(begun):
        begun.set()
        await asyncio.sleep(60)

    task = client.submit("beside", max_attempts=1).id
    asyncio.run(main())
    equal((client.task(task).state, client.task(task).attempt), ("pending", 0))


def test_a_handler_can_terminate_a_process_that_it_has_forked():
    worker, forking = Worker(name="forks"), multiprocessing.get_context("fork")

    @worker.on("forks")
    def fork(task, ctx):
        worker.stop()
        begun = forking.Event()
        child = forking.Process(target=lambda: begun.set() or time.sleep(10))
        child.start()
        begun.wait()
        child.terminate()
        child.join()
        return child.exitcode

    task = client.submit("forks").id
    worker.run(grace=30)
    equal(client.task(task).result, -signal.SIGTERM)


def test_the_twins_for_asyncio_cancel_a_handler_and_keep_the_lease_of_one_that_blocks():
    async def main():
        worker, begun, ended = AsyncWorker(name="async", concurrency=2, ttl_ms=5000), asyncio.Event(), asyncio.Event()

        @worker.on("endless")
        async def endless(task, ctx):
            begun.set()
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()

        @worker.on("blocking")
        async def blocking(task, ctx):
            return ctx.sleep(5.1)

        work = asyncio.ensure_future(worker.run())
        async with AsyncClient() as twin:
            task = await twin.submit("endless")
            await begun.wait()
            await twin.cancel(task.id)
            done = await twin.wait((await twin.submit("blocking", lease_ms=5000)).id)
            equal((done.result, done.attempt), (True, 1))
            equal(((await twin.wait(task.id)).state, ended.is_set()), ("cancelled", True))
        work.cancel()
        await asyncio.wait([work])
        until_removed("async")

    asyncio.run(main())


def test_no_task_is_lost_or_done_twice_when_the_leader_is_killed():
    leader = ENDPOINTS.index(leader_url())
    # All begin at the node that dies.
    endpoints, work, runs = ENDPOINTS[leader:] + ENDPOINTS[:leader], token("work").token, []
    workers = [Worker(endpoints, name=f"w-{n}", concurrency=3, token=work) for n in range(2)]

    def square(task, ctx):
        runs.append((task.payload, ctx.fence))
        if task.payload == 10:
            os.kill(PIDS[leader], signal.SIGKILL)
        return task.payload**2

    for worker in workers:
        worker.on("square")(square)
    with running(workers[0]), running(workers[1]), Client(endpoints, timeout=40) as own:
        follower = own.follow(own.submit("unsquared", id="unsquared").id)
        states = [next(follower).state]
        with own.lock("squares") as lock:
            ids = [own.submit("square", n, lease_ms=6000).id for n in range(40)]
            tasks = [own.wait(id) for id in ids]
            own.put("squares", "done", if_held=lock)
        own.cancel("unsquared")
        equal([*states, *(update.state for update in follower)], ["pending", "cancelled"])
    equal([task.get("result") for task in tasks], [n**2 for n in range(40)])
    equal(sorted(runs), [(task.payload, task.fence) for task in tasks])
    equal(len(client.request("GET", "/v1/tasks", type="square", limit=1000)["items"]), 40)
    assert leader_url() != ENDPOINTS[leader]


if __name__ == "__main__":
    globals()[sys.argv[1]]()
