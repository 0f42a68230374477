"""Cases of python.test.ts about locks."""

import asyncio
import os
import signal
import sys
import threading
import time
from typing import Any

from python_cable import Cable
from python_cases import ENDPOINTS, client, equal, refusal, token, until
from quorate import AsyncClient, Client, QuorateError


def owners(name: str, part: str = "waiters") -> list[str]:
    return [each["owner"] for each in client.get_lock(name)[part]]


def take(own: Client, name: str, **options: Any) -> int:
    with own.lock(name, **options) as lock:
        return lock.fence


def test_waiters_get_a_lock_in_order_and_a_former_holder_writes_nothing() -> None:
    fences: dict[str, int] = {}

    def wait_as(owner: str) -> None:
        with client.lock("order/ü", owner=owner) as lock:
            fences[owner] = lock.fence

    with client.lock("order/ü", value="here") as first:
        for count, owner in enumerate("abc", 1):
            threading.Thread(target=wait_as, args=[owner]).start()
            until(lambda count=count: len(owners("order/ü")) == count)
        equal([refusal(take, client, "order/ü", wait=wait) for wait in (0, "200ms")], ["lock_busy"] * 2)
        equal(refusal(take, client, "order/ü", slots=2), "invalid_argument")
        equal(refusal(take, Client(token=token("read").token), "order/ü"), "forbidden")
        equal([(each["fence"], each["value"]) for each in client.get_lock("order/ü").holders], [(first.fence, "here")])
        client.put("ordered", "1", if_held=first)
        client.txn([{"key": "ordered", "value": "2"}], if_held=(first.name, first.fence))
    until(lambda: len(fences) == 3)
    assert first.lost and first.fence < fences["a"] < fences["b"] < fences["c"], fences
    equal(refusal(client.put, "ordered", "3", if_held=first), "lock_lost")
    equal(refusal(client.txn, [{"key": "ordered", "delete": True}], if_held=first), "lock_lost")
    equal(until(lambda: client.get("ordered")).value, "2")


def test_a_holder_that_is_cut_off_is_told_before_its_lock_passes() -> None:
    cable = Cable(ENDPOINTS[0])

    def hold() -> None:
        with Client(cable.url, learn_voters=False).lock("cut", ttl=4) as lock:
            cable.is_cut = True
            with client.lock("cut"):
                equal((lock.lost, lock.sleep(3600)), (True, False))

    try:
        raise AssertionError(hold())  # type: ignore[func-returns-value]
    except QuorateError as error:
        equal((error.code, error.__cause__), ("lock_lost", None))


def test_a_lost_ticket_is_returned_once_the_cluster_answers_again() -> None:
    cable = Cable(ENDPOINTS[0])
    with Client(cable.url, learn_voters=False, timeout=1).lock("returned", ttl=3600):
        cable.is_cut = True
    equal(len(owners("returned", "holders")), 1)
    cable.is_cut = False
    until(lambda: not owners("returned", "holders"))


def test_a_holder_is_told_of_a_break_long_before_its_next_renewal() -> None:
    def hold() -> None:
        with client.lock("broken", ttl=86400) as lock:
            equal(refusal(Client(token=token("work").token).break_lock, "broken"), "forbidden")
            equal([each["fence"] for each in client.break_lock("broken").broken], [lock.fence])
            assert not lock.sleep(30)

    equal(refusal(hold), "lock_lost")


def test_a_holder_outlasts_a_silent_node_and_an_outage_of_half_its_ttl() -> None:
    cables = [Cable(endpoint) for endpoint in ENDPOINTS[:2]]
    with Client([cable.url for cable in cables], learn_voters=False).lock("lasting", ttl=12) as lock:
        cables[0].is_cut = cables[1].is_cut = True
        time.sleep(6)
        cables[1].is_cut = False
        assert lock.sleep(7)
        client.put("lasting", "", if_held=lock)


def test_a_waiter_whose_ticket_has_expired_joins_again() -> None:
    cable = Cable(ENDPOINTS[0])
    waiter = threading.Thread(target=lambda: fences.append(take(Client(cable.url, learn_voters=False), "late", ttl=3)))
    fences: list[int] = []
    with client.lock("late"):
        waiter.start()
        until(lambda: owners("late"))
        cable.is_cut = True
        until(lambda: not owners("late"))
        cable.is_cut = False
        until(lambda: owners("late"))
    until(lambda: fences)


def test_asyncio_cancels_a_block_that_has_lost_its_lock_and_a_cancelled_task_leaves() -> None:
    cable = Cable(ENDPOINTS[0])

    async def hold(own: AsyncClient, owner: str) -> None:
        async with own.lock("async", owner=owner, ttl=3600):
            await asyncio.sleep(3600)

    async def main() -> None:
        async with AsyncClient() as own:
            holder = asyncio.ensure_future(hold(own, "holder"))
            await asyncio.to_thread(until, lambda: owners("async", "holders"))
            waiter = asyncio.ensure_future(hold(own, "waiter"))
            await asyncio.to_thread(until, lambda: owners("async"))
            for task in (waiter, holder):
                task.cancel()
                await asyncio.wait([task])
                assert task.cancelled()
            until(lambda: (owners("async", "holders"), owners("async")) == ([], []))
        try:
            async with AsyncClient(cable.url, learn_voters=False).lock("async", ttl=4):
                cable.is_cut = True
                await asyncio.sleep(3600)
        except QuorateError as error:
            equal(error.code, "lock_lost")
        else:
            raise AssertionError("the loss was not raised")
        # No cancellation is left over.
        await asyncio.sleep(0.1)

    asyncio.run(main())


def test_Ctrl_C_leaves_the_line_and_a_forked_child_releases_nothing() -> None:
    def interrupt() -> None:
        until(lambda: owners("family"))
        os.kill(os.getpid(), signal.SIGINT)

    signal.signal(signal.SIGINT, signal.default_int_handler)
    with client.lock("family") as lock:
        if (child := os.fork()) == 0:
            sys.exit(0)
        equal(os.waitpid(child, 0)[1], 0)
        threading.Thread(target=interrupt).start()
        try:
            raise AssertionError(take(client, "family", ttl=3600))
        except KeyboardInterrupt:
            until(lambda: not owners("family"))
        client.put("family", "", if_held=lock)


if __name__ == "__main__":
    globals()[sys.argv[1]]()
