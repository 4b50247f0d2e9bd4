"""Tells the broker the definition of a task."""

import asyncio
import math
from contextlib import suppress
from typing import Any

from ._errors import QueenError
from ._http import Http, log, segment
from ._task import Task

GROUP = "tasks"
_CHECK_SECONDS = 5


async def declare(http: Http, queue: str, until: float = 0, **body: Any) -> Any:
    """Empty if the caller may not configure the queue."""
    try:
        return await http.call(f"PUT /task-queues/{segment(queue)}", body, until=until, expect="queueId")
    except QueenError as error:
        if error.status != 403:
            raise
        return {}


class Keeper:
    """Keeps the definition of a worker's task in the broker, which forgets that of a deleted queue otherwise."""

    def __init__(self, http: Http, task: Task) -> None:
        self._http, self._task = http, task
        self._found: dict[str, Any] = {}

    async def adopt(self) -> int:
        """Returns the seconds of a lease."""
        await self._declare(math.inf)
        if self._found:
            self._http.spawn(self._keep())
        else:
            log.warning("this worker may not configure the queue %r, so its options and mode apply", self._task.name)
        return int(self._found.get("leaseTime") or 30)

    async def _keep(self) -> None:
        while True:
            await asyncio.sleep(_CHECK_SECONDS)
            with suppress(QueenError):
                await self._declare(0)

    async def _declare(self, until: float) -> None:
        task, known = self._task, self._found
        body = {
            "ordered": task.is_ordered,
            "debounce": task.debounce,
            "options": {**task.options, "durableSteps": False},
        }
        body |= {"queueId": known["queueId"], "retryMode": not known["isSettled"]} if known else {}
        self._found = await declare(self._http, task.name, until, **body) or known
        if self._found.get("problem", known.get("problem")) != known.get("problem"):
            log.warning("%s", self._found["problem"])
