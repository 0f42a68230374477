"""A client and a worker for Quorate. Needs Python 3.9 and nothing else.

    from quorate import Client, Worker

    worker = Worker(name="reviewer-1", capabilities=["python", "review"])

    @worker.on("review")
    def review(task, ctx):
        ctx.progress(0.5, "reading")
        return {"verdict": "fine"}

    worker.run()

Another program submits the work:

    client = Client()
    print(client.wait(client.submit("review", {"file": "a.py"}).id).result)

AsyncClient and AsyncWorker are the same for asyncio. Times are in seconds, unless a name ends in _ms.
"""

# SPDX-License-Identifier: Apache-2.0

from ._async_client import AsyncClient
from ._client import Client
from ._context import AsyncContext, Context
from ._definitions import Task, TaskDefinition, define_task
from ._errors import Fatal, NoResultError, Paused, QuorateError, Retry, TaskFailedError, WorkerUnavailableError
from ._handlers import Handler as Handler
from ._keys import KeyChange
from ._locks import HeldLock
from ._records import Record
from ._step_function import Step
from ._typed_records import (
    AgentRecord,
    KeyLifetime,
    KeyRecord,
    KeyUpdate,
    KeyWrite,
    LockHolderRecord,
    LockRecord,
    LockWaiterRecord,
    Message,
    TaskUpdate,
    VoteDecision,
)
from ._typed_tasks import AsyncTypedTasks, TypedTasks
from ._worker import AsyncWorker, Worker

__version__ = "2.0.0"

__all__ = [
    "AgentRecord",
    "AsyncClient",
    "AsyncContext",
    "AsyncTypedTasks",
    "AsyncWorker",
    "Client",
    "Context",
    "Fatal",
    "HeldLock",
    "KeyChange",
    "KeyLifetime",
    "KeyRecord",
    "KeyUpdate",
    "KeyWrite",
    "LockHolderRecord",
    "LockRecord",
    "LockWaiterRecord",
    "Message",
    "NoResultError",
    "Paused",
    "QuorateError",
    "Record",
    "Retry",
    "Step",
    "Task",
    "TaskDefinition",
    "TaskFailedError",
    "TaskUpdate",
    "TypedTasks",
    "VoteDecision",
    "Worker",
    "WorkerUnavailableError",
    "define_task",
]

# Pickles and tracebacks name a class by its module, and must not depend on the private modules.
for _exported in __all__:
    globals()[_exported].__module__ = __name__
