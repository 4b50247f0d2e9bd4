"""Gives the queue of a task its options and its mode, as the TypeScript SDK does.

A worker sets them at each start. A submitter only creates a queue that is missing, so it cannot undo a deploy.
"""

import asyncio
import math
from contextlib import suppress
from typing import Any

from ._errors import QueenError
from ._http import Http, log, segment
from ._task import Task

GROUP = "tasks"
_DEFAULTS = frozendict[str, Any](preset="jobs", leaseTime=30)
_CHECK_SECONDS = 5


async def create(http: Http, queue: str, options: dict[str, Any], is_ordered: bool) -> None:
    if await _queue(http, queue, 0) is not None:
        return
    named = {name: value for name, value in options.items() if value is not None}
    try:
        await http.call("POST /configure", {"queue": queue, "options": {**_DEFAULTS, **named}})
        if not is_ordered:
            await http.call(f"PUT /task-queues/{segment(queue)}", {"ordered": False, "expectedVersion": 0})
    except QueenError as error:
        if error.status not in (403, 409):  # with 409, a worker was faster
            raise


async def refuse_if_ordered(http: Http, queue: str) -> None:
    """Only its definition knows the partition of a job, and `Default` would put that job out of order."""
    try:
        found = await _mode(http, queue, 0)
        # Until a worker has made the group, its mode may only be the default.
        if (found["mode"], found["state"]) == ("ordered", "active") and await http.call(
            f"GET /consumer-groups?queue={segment(queue)}&group={GROUP}"
        ):
            raise ValueError(
                f"the task {queue!r} is ordered: pass partition= as its definition gives it, or else 'Default'"
            )
    except QueenError as error:
        if error.status not in (403, 404):
            raise


async def adopt(http: Http, task: Task) -> int:
    """Returns the seconds of a lease."""
    found = await _queue(http, task.name, math.inf)
    current, id = (found or {}).get("options", {}), None
    options = {**(_DEFAULTS if found is None else {}), **task.options, "durableSteps": False}
    if current and not current.get("preset"):
        options["preset"] = "jobs"
    try:
        id = (await http.call("POST /configure", {"queue": task.name, "options": options}, until=math.inf))["queueId"]
    except QueenError as error:
        if error.status != 403:
            raise
        log.warning("this worker may not configure the queue %r, so the options of that queue apply", task.name)
    http.spawn(_keep(http, task, id, await _adopt_mode(http, task, is_first=True)))
    return int(current.get("leaseTime") or _DEFAULTS["leaseTime"])


async def _keep(http: Http, task: Task, id: str | None, has_mode: bool) -> None:
    """After a deletion, a pop or a submit creates the queue again, without options."""
    while id or not has_mode:
        await asyncio.sleep(_CHECK_SECONDS)
        has_mode = has_mode or await _adopt_mode(http, task, is_first=False)
        with suppress(QueenError):
            if id and (await _queue(http, task.name, math.inf) or {}).get("id", id) != id:
                await adopt(http, task)
                return


async def _adopt_mode(http: Http, task: Task, is_first: bool) -> bool:
    """False if it calls for another try. Only the first one holds back deliveries until the running jobs have ended."""
    queue, mode, found = segment(task.name), "ordered" if task.is_ordered else "pop", {}
    with suppress(QueenError):
        found = await _mode(http, task.name, math.inf)
    if (found.get("mode"), found.get("state")) == (mode, "active"):
        return True
    if found.get("state") == "draining" and not is_first:
        return False
    # In pop mode, a drain would also wait for the jobs that are suspended.
    drain = is_first and not (task.is_ordered and found.get("inFlight", {}).get("waiting"))
    try:
        body = {"ordered": task.is_ordered, "drain": drain}
        return mode == str((await http.call(f"PUT /task-queues/{queue}", body, until=math.inf, expect="mode"))["mode"])
    except QueenError as error:
        log.warning("the group %r of the queue %r needs the mode %r: %s", GROUP, task.name, mode, error)
        return error.status != 409


async def _mode(http: Http, queue: str, until: float) -> Any:
    return await http.call(f"GET /consumer-groups/{GROUP}/queues/{segment(queue)}/mode", until=until, expect="mode")


async def _queue(http: Http, queue: str, until: float) -> dict[str, Any] | None:
    """None if the queue is missing, and empty if the caller may not read it."""
    # A follower may not have the queue yet. The depth costs more, but is linearizable.
    for suffix, member in (("?limit=1", "options"), ("/depth", "")):
        try:
            return dict(await http.call(f"GET /resources/queues/{segment(queue)}{suffix}", until=until, expect=member))
        except QueenError as error:
            if error.status == 403:
                return {}
            if error.status != 404:
                raise
    return None
