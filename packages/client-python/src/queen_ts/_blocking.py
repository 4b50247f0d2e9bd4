"""The blocking client. It runs the calls of the asyncio client on a loop in another thread."""

import asyncio
import os
from collections.abc import Callable, Coroutine
from functools import cache, cached_property, wraps
from typing import Any, Concatenate, Self

from ._client import AsyncJob, AsyncQueen, Tasks
from ._runner import post, start_loop

type _Method[**P, R] = Callable[Concatenate[Any, P], R]


@cache
def _loop(_pid: int) -> asyncio.AbstractEventLoop:
    """One for each process, because a fork copies no thread."""
    return start_loop()


def _blocking[**P, R, T](method: _Method[P, Coroutine[Any, Any, R]], convert: Callable[[R], T]) -> _Method[P, T]:
    @wraps(method)
    def call(self: Any, /, *args: P.args, **options: P.kwargs) -> T:
        future = asyncio.run_coroutine_threadsafe(method(self._async, *args, **options), _loop(os.getpid()))
        try:
            return convert(future.result())
        finally:
            future.cancel()  # after Ctrl-C

    return call


class Job:
    def __init__(self, job: AsyncJob) -> None:
        self._async, self.id = job, job.id

    result = _blocking(AsyncJob.result, lambda it: it)
    status = _blocking(AsyncJob.status, lambda it: it)
    cancel = _blocking(AsyncJob.cancel, bool)
    send_event = _blocking(AsyncJob.send_event, lambda _: None)


class Queen(Tasks):
    """Runs and submits tasks. Any thread may use it, also one with an event loop, and also after a fork."""

    @cached_property
    def _async(self) -> AsyncQueen:
        queen = AsyncQueen.__new__(AsyncQueen)
        queen._settings, queen._tasks, queen._sessions = self._settings, self._tasks, self._sessions
        return queen

    submit = _blocking(AsyncQueen.submit, Job)
    close = _blocking(AsyncQueen.close, lambda _: None)

    def job(self, id: str | int) -> Job:
        return Job(self._async.job(id))

    def work(self, concurrency: int = 10) -> None:
        """Runs the tasks until SIGTERM or SIGINT, and then lets the running jobs finish."""
        home = start_loop()
        try:
            worker = self._start_worker(concurrency, home)
            with worker.signals():
                worker.ended.result()
        finally:
            post(home, home.stop)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
