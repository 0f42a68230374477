"""Raises a counter again and again. raisers.ts has the protocol."""

import contextlib
import sys

from quorate import Client, HeldLock, QuorateError

counter, mode, ttl_ms = sys.argv[1:]
client = Client()


def raise_once(lock: HeldLock) -> None:
    """Never looks at `lock.lost`, like a program that is frozen just after such a look."""
    input(f"holds {lock.fence}\n")
    found = client.get(counter)
    assert found is not None
    input(f"read {found.value}\n")
    try:
        count = int(found.value.split()[0])
        client.put(counter, f"{count + 1} {lock.fence}", if_held=lock if mode == "fenced" else None)
        print("written", flush=True)
    except QuorateError as error:
        print("refused" if error.code == "lock_lost" else "unknown", flush=True)


while True:
    with contextlib.suppress(QuorateError), client.lock(counter, ttl=int(ttl_ms) / 1000) as held:
        raise_once(held)
