"""Runs the code of tasks apart from the worker's loop, so that code which blocks does not stop renewals."""

import asyncio
import contextvars
import ctypes
import inspect
import threading
import time
from collections.abc import Awaitable, Callable
from contextlib import suppress
from queue import SimpleQueue
from typing import Any

from ._errors import NonRetryableError, Stopped
from ._task import UNPLACED, Context, Task, traced
from ._values import encode, plain

type Outcome = bytes | BaseException


def start_loop() -> asyncio.AbstractEventLoop:
    """An event loop in a thread that does not keep the process alive. `stop()` also closes it."""
    loop = asyncio.new_event_loop()

    def run() -> None:
        with asyncio.Runner(loop_factory=lambda: loop) as runner:
            runner.get_loop().run_forever()

    threading.Thread(target=run, name="queen-ts", daemon=True).start()
    return loop


def post(loop: asyncio.AbstractEventLoop, callback: Callable[..., object], *args: object) -> None:
    with suppress(RuntimeError):  # the loop is closed
        loop.call_soon_threadsafe(callback, *args, context=contextvars.Context())


class Threads:
    """Unlike those of `ThreadPoolExecutor`, a thread that hangs does not keep the process alive."""

    def __init__(self) -> None:
        self._calls: SimpleQueue[Callable[[], None] | None] = SimpleQueue()
        self._count = self.busy = 0

    def run(self, call: Callable[[], None]) -> None:
        if self.busy > self._count:
            threading.Thread(target=self._serve, name="queen-ts-task", daemon=True).start()
            self._count += 1
        self._calls.put(call)

    def _serve(self) -> None:
        while call := self._calls.get():
            contextvars.Context().run(call)

    def close(self) -> None:
        for _ in range(self._count):
            self._calls.put(None)


class Attempt:
    """One call of a task: an `async def` on the loop `home`, and any other function in a thread."""

    def __init__(self, task: Task, message: dict[str, Any], home: asyncio.AbstractEventLoop, threads: Threads) -> None:
        self.context = Context(message)
        self.outcome = asyncio.Future[Outcome]()
        self._task, self._message, self._home = task, message, home
        self.started_at: float | None = None
        self._running: asyncio.Task[None] | None = None
        self._thread: int | None = None
        self._thread_lock = threading.Lock()
        if inspect.iscoroutinefunction(task.run) or inspect.iscoroutinefunction(type(task.run).__call__):
            post(home, self._start)
        else:
            threads.busy += 1
            self.outcome.add_done_callback(lambda _: setattr(threads, "busy", threads.busy - 1))
            threads.run(self._call)

    def stop(self, reason: str) -> None:
        """Cancels a coroutine. A thread is only told, because an exception at any line can skip its cleanup."""
        if self.context.stopped is None:
            self.context.stopped = reason
            self.context._stopping.set()
            post(self._home, lambda: self._running and self._running.cancel())

    def interrupt(self) -> None:
        """The last resort: `Stopped` is raised in the thread as soon as it runs Python code."""
        with self._thread_lock:
            if self._thread is not None:
                ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(self._thread), ctypes.py_object(Stopped))

    def _invoke(self) -> Any:
        self.context.check()
        self.started_at = time.monotonic()
        if self._task.is_ordered and UNPLACED in self._message.get("headers", ()):
            raise NonRetryableError(f"the task {self._task.name!r} is ordered: submit this job with its partition")
        arguments = (self._task.parse(self._message["data"]), self.context)
        return self._task.run(*arguments[: len(self._task.parameters)])

    def _call(self) -> None:
        try:
            with traced(self._task.name, self._message):
                try:
                    self._thread = threading.get_ident()
                    result = self._invoke()
                finally:
                    with self._thread_lock:  # or an interrupt could reach the thread's next job
                        self._thread = None
                if inspect.isawaitable(result):  # of an `async def` behind a plain decorator
                    post(self._home, self._start, result)
                else:
                    self._end(_encode_result(result))
        except BaseException as error:
            self._end(error)

    def _start(self, result: Awaitable[Any] | None = None) -> None:
        self._running = asyncio.Task(self._await(result), eager_start=True)

    async def _await(self, result: Awaitable[Any] | None) -> None:
        try:
            with traced(self._task.name, self._message):
                self.context.check()
                self._end(_encode_result(await (self._invoke() if result is None else result)))
        except BaseException as error:
            self._end(error)

    def _end(self, outcome: Outcome) -> None:
        post(self.outcome.get_loop(), self.outcome.set_result, outcome)


def _encode_result(result: object) -> bytes:
    try:
        return encode(plain(result, "result"))
    except (TypeError, ValueError) as error:  # another attempt would repeat the work, and return the same
        raise NonRetryableError(f"the result cannot be stored: {error}", "invalid_payload") from None
