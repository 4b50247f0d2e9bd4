"""The client for asyncio."""

import asyncio
import math
import os
import re
import ssl
import uuid
from collections.abc import Callable, Sequence
from typing import Any, Self
from urllib.parse import urlsplit

from ._errors import NonRetryableError, QueenError
from ._http import Batcher, Http, Settings
from ._queues import GROUP, declare
from ._task import UNPLACED, Task, trace_headers
from ._values import Duration, encode, identifier, plain, seconds, whole
from ._waits import Waits
from ._worker import Worker


class _Session:
    """What a client has for each event loop that uses it."""

    def __init__(self, settings: Settings) -> None:
        self.http = Http(settings)
        self.submits = Batcher(self.http, "POST /jobs", b'{"jobs":[%s]}', "jobs")
        self.waits = Waits(self.http)
        self._created: dict[str, asyncio.Task[Any]] = {}

    async def create(self, queue: str, **body: Any) -> None:
        """Creates a missing queue, once for all callers."""
        work = self._created.get(queue)
        if not work or (work.done() and (work.cancelled() or work.exception())):
            self._created[queue] = work = self.http.spawn(declare(self.http, queue, ifMissing=True, **body))
        if not work.done():
            await asyncio.wait([work])
            if work.cancelled():
                raise QueenError("the client was closed", "closed")
            work.result()


def _debounce(given: dict[str, Any]) -> tuple[dict[str, int], Callable[[Any], str | int]]:
    is_known = isinstance(given, dict) and {"key", "wait"} <= given.keys() <= {"key", "wait", "at_most"}
    if not is_known or not callable(given["key"]):
        raise TypeError('debounce must be like {"key": lambda input: …, "wait": "2s", "at_most": "1m"}')
    wait = seconds("the wait of debounce", given["wait"], 0.001)
    waiting = {"waitMs": math.ceil(wait * 1000)}
    if given.get("at_most") is not None:
        waiting["atMostMs"] = math.ceil(seconds("at_most of debounce", given["at_most"], wait) * 1000)
    return waiting, given["key"]


class Tasks:
    """The settings and the tasks of a client. It connects at its first call."""

    def __init__(
        self,
        url: str | Sequence[str] | None = None,
        *,
        token: str | Callable[[], str] | None = None,
        tls: ssl.SSLContext | None = None,
        timeout: Duration = 30,
    ) -> None:
        """`url` names one node or several. `timeout` is for how long a call is repeated without an answer."""
        url = os.environ.get("QUEEN_URL", "http://localhost:6632") if url is None else url
        urls = tuple(it.strip().rstrip("/") for it in (url.split(",") if isinstance(url, str) else url))
        for it in map(urlsplit, urls or ("",)):
            if (
                it.scheme not in ("http", "https")
                or not it.hostname
                or it.port == 0
                or it.username
                or it.query
                or it.fragment
            ):
                raise ValueError("url must be like http://localhost:6632, without a user or a query")
        token = (os.environ.get("QUEEN_TOKEN") or None) if token is None else token
        if not (token is None or callable(token) or re.fullmatch(r"\s*[!-~]+\s*", token)):
            raise ValueError("token must be a text of printable ASCII without spaces, or a function that returns one")
        if tls is not None and not (isinstance(tls, ssl.SSLContext) and all(it.startswith("https") for it in urls)):
            raise ValueError("tls must be an ssl.SSLContext, and needs https URLs")
        self._settings = Settings(urls, token, tls, seconds("timeout", timeout, 0.001))
        self._tasks: dict[str, Task] = {}
        self._sessions: dict[asyncio.AbstractEventLoop, _Session] = {}

    def task[F: Callable[..., Any]](
        self,
        name: str,
        *,
        retries: int | None = None,
        backoff: Duration | list[Duration] | None = None,
        timeout: Duration | None = None,
        deadline: Duration | None = None,
        keep: Duration | None = None,
        partition: Callable[[Any], str | int] | None = None,
        ordered: bool | None = None,
        debounce: dict[str, Any] | None = None,
    ) -> Callable[[F], F]:
        """Registers a function as a task, and leaves it as it is."""
        if not isinstance(name, str) or not name:
            raise TypeError("a task needs a name, as in @queen.task('fraud')")
        if partition is not None and not callable(partition):
            raise TypeError("partition must be a function of the input")
        waits = backoff if isinstance(backoff, list) or backoff is None else [backoff]
        options = {
            "retryLimit": None if retries is None else whole("retries", retries, 0),
            "backoffMs": waits and [round(seconds("backoff", it, 0, 7) * 1000) for it in waits],
            "backoffJitterPercent": waits and 0,
            "jobDeadlineSeconds": None if deadline is None else math.ceil(seconds("deadline", deadline, 0.001)),
            "jobKeepSeconds": None if keep is None else math.ceil(seconds("keep", keep, 0.001)),
        }
        limit = None if timeout is None else seconds("timeout", timeout, 0.001, 7)
        waiting, key_of = (None, None) if debounce is None else _debounce(debounce)
        is_ordered = partition is not None if ordered is None else ordered

        def register(run: F) -> F:
            task = Task(name, run, options, limit, partition, is_ordered, waiting, key_of)
            known = self._tasks.get(name)
            if known and _origin(known.run) != _origin(run):  # a notebook may run a cell again
                raise ValueError(f"two functions are registered as the task {name!r}")
            _ = task.parameters
            self._tasks[name] = task
            return run

        return register

    def _start_worker(self, concurrency: int, home: asyncio.AbstractEventLoop) -> Worker:
        if not (tasks := list(self._tasks.values())):
            raise ValueError("work() needs a task: register one with @queen.task(name)")
        _ = [task.adapter for task in tasks]  # a wrong annotation shows now
        return Worker(self._settings, tasks, whole("concurrency", concurrency, 1), home)


class AsyncQueen(Tasks):
    """Runs and submits tasks. Concurrent calls share requests. Any event loop may use it, also after a fork."""

    @property
    def _session(self) -> _Session:
        if (loop := asyncio.get_running_loop()) not in self._sessions:
            for closed in [it for it in list(self._sessions) if it.is_closed()]:
                self._sessions.pop(closed, None)
            self._sessions[loop] = _Session(self._settings)
        return self._sessions[loop]

    async def submit(
        self,
        task: str,
        input: object = None,
        *,
        id: str | int | None = None,
        partition: str | int | None = None,
        delay: Duration | None = None,
        key: str | int | None = None,
    ) -> AsyncJob:
        """Returns when the job is stored. A repeat with its `id` returns that job."""
        known, payload = self._tasks.get(task := identifier("task", task)), plain(input, "input")
        try:
            parsed = known.parse(payload) if known else payload
        except NonRetryableError as error:
            raise ValueError(str(error)) from None
        if known and known.partition and partition is None:
            partition = identifier("the task's partition", known.partition(parsed))
        if known and known.is_ordered and partition is None:
            partition = "Default"
        if known and known.debounce_key:
            if key is not None or delay is not None:
                raise ValueError(f"the task {task!r} has debounce, so its jobs take no key or delay")
            key = identifier("the task's debounce key", known.debounce_key(parsed))
        optional: dict[str, Any] = {
            "key": None if key is None else identifier("key", key),
            "deadlineSeconds": known.options["jobDeadlineSeconds"] if known else None,
            "partition": None if partition is None else identifier("partition", partition),
            "delayMs": None if delay is None else math.ceil(seconds("delay", delay) * 1000),
            "headers": trace_headers() or None,
        }
        if known and (waiting := known.debounce):
            optional |= {"followUp": True, "delayMs": waiting["waitMs"], "maxDelayMs": waiting.get("atMostMs")}
        job_id = uuid.uuid4().hex if id is None else _job_id(id)
        job = {"queue": task, "group": GROUP, "id": job_id, "payload": payload}
        job |= {name: value for name, value in optional.items() if value is not None}
        session, is_unplaced = self._session, not known and partition is None
        if not is_unplaced:
            await session.create(task, ordered=not known or known.is_ordered, options=known.options if known else {})
        answer = await session.submits.send(encode(job | {"ifIndependent": True} if is_unplaced else job), keyed=False)
        if is_unplaced and answer.get("code") == "queue_not_found":  # the first worker decides
            answer = await session.submits.send(
                encode(job | {"headers": trace_headers() | {UNPLACED: "1"}}), keyed=False
            )
        if "error" in answer:
            raise QueenError(answer["error"], answer["code"], body=answer)
        return AsyncJob(self, answer["id"])

    def job(self, id: str | int) -> AsyncJob:
        return AsyncJob(self, _job_id(id))

    async def work(self, concurrency: int = 10) -> None:
        """Runs the tasks until SIGTERM, SIGINT or its cancellation, and then lets the running jobs finish."""
        worker = self._start_worker(concurrency, asyncio.get_running_loop())
        with worker.signals():
            ended = asyncio.wrap_future(worker.ended)
            try:
                await asyncio.shield(ended)
            except asyncio.CancelledError:
                worker.drain()
                await ended
                raise

    async def close(self) -> None:
        """Closes the connections of this event loop. Calls that are under way fail."""
        if session := self._sessions.pop(asyncio.get_running_loop(), None):
            await session.http.close()

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class AsyncJob:
    def __init__(self, queen: AsyncQueen, id: str) -> None:
        self._queen, self.id = queen, id

    async def result(self, timeout: Duration | None = None) -> Any:
        """Raises `QueenError` if the job ends without a result. After a `TimeoutError` the job goes on."""
        try:
            async with asyncio.timeout(None if timeout is None else seconds("timeout", timeout, 0.001)):
                end = await self._queen._session.waits.end(self.id)
        except TimeoutError:
            raise TimeoutError(f"no result of the job {self.id} within the timeout of {timeout}") from None
        if end.get("unreadable"):
            end = await self.status()  # raises the reason
        if end["state"] == "completed" and not end.get("resultLost"):
            return end.get("result")
        is_late = end["state"] == "cancelled" and end.get("deadlinePassed")
        code = "job_result_lost" if end.get("resultLost") else "job_deadline" if is_late else f"job_{end['state']}"
        raise QueenError(
            end.get("error") or f"the job {'has passed its deadline' if is_late else f'is {end["state"]}'}",
            code,
            body=end,
        )

    async def status(self) -> dict[str, Any]:
        """The job's record, with `state`, `attempts` and `progress`."""
        return dict(await self._queen._session.http.call(f"GET /jobs/{self.id}", expect="state"))

    async def cancel(self) -> bool:
        """False if the job had ended."""
        route = f"POST /jobs/{self.id}/cancel"
        return bool((await self._queen._session.http.call(route, keyed=True, expect="cancelled"))["cancelled"])

    async def send_event(self, name: str, data: object = None, *, id: str | None = None) -> None:
        """For a step of a TypeScript task that waits for `name`. An event with an `id` counts once."""
        body = {"name": identifier("name", name), "data": plain(data, "data")}
        body |= {} if id is None else {"id": identifier("id", id)}
        await self._queen._session.http.call(f"POST /jobs/{self.id}/events", body, keyed=True, expect="state")


def _job_id(id: str | int) -> str:
    if not re.fullmatch(r"[\w-]{1,64}", text := identifier("id", id), re.ASCII) or text in ("counts", "read"):
        raise ValueError(f"id must have 1 to 64 letters, digits, '_' and '-', and not be 'counts' or 'read': {id!r}")
    return text


def _origin(run: object) -> object:
    return getattr(run, "__module__", None), getattr(run, "__qualname__", run)
