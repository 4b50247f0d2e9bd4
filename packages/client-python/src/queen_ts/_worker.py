"""Pops jobs for free slots, keeps their leases, and acks them. It has a thread and connections of its own."""

import asyncio
import math
import os
import signal
import threading
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from typing import Any

from ._errors import NonRetryableError, PauseKeyError, QueenError, clean, describe
from ._http import ITEMS_MAX, Batcher, Http, Settings, log, segment
from ._queues import GROUP, Keeper
from ._runner import Attempt, Outcome, Threads, post, start_loop
from ._task import Task
from ._values import encode
from ._waits import Waits

_TICK = 0.5  # a shorter attempt makes no request of its own
_FRESH = 0.25  # for so long after its pop, a job starts without asking whether it was cancelled
_POLL_SECONDS = 20
_GRACE_SECONDS = 30  # for the code to end by itself after its timeout
_CLEANUP_SECONDS = 5  # after its interrupt
_REFUSAL_SECONDS = 60  # a refusal may pass, such as one of a token while keys rotate


@dataclass
class _Lease:
    """What runs in one slot: a message, or in an ordered group those of one partition."""

    messages: list[dict[str, Any]]
    popped_at: float
    attempt: Attempt | None = None
    is_lost: bool = False


class Worker:
    def __init__(
        self, settings: Settings, tasks: list[Task], concurrency: int, home: asyncio.AbstractEventLoop
    ) -> None:
        self._tasks, self._concurrency, self._home = tasks, concurrency, home
        self._http, self._threads = Http(settings), Threads()
        self._waits = Waits(self._http)
        self._keepers = {task.name: Keeper(self._http, task) for task in tasks}
        envelope = b'{"consumerGroup":"%s","acknowledgments":[%%s]}' % GROUP.encode()
        self._acks = Batcher(self._http, "POST /ack/batch", envelope, None)
        self._slots, self._stopping = asyncio.Semaphore(concurrency), asyncio.Event()
        self._held: set[asyncio.Task[None]] = set()
        self._stuck: set[asyncio.Future[Outcome]] = set()
        self._error: BaseException | None = None
        self._loop = start_loop()
        self.ended = asyncio.run_coroutine_threadsafe(self._run(), self._loop)
        """Cancelling it gives up the running jobs."""
        self.ended.add_done_callback(lambda _: post(self._loop, self._loop.stop))

    def drain(self) -> None:
        post(self._loop, self._stopping.set)

    @contextmanager
    def signals(self) -> Iterator[None]:
        """The first signal drains, and also reaches the application's handler. A second one has its usual effect."""
        numbers = (signal.SIGTERM, signal.SIGINT) if threading.current_thread() is threading.main_thread() else ()
        before = {it: signal.getsignal(it) for it in numbers}

        def restore() -> None:
            for number, handler in before.items():
                if signal.getsignal(number) is on_signal:
                    signal.signal(number, handler)

        def on_signal(number: int, frame: Any) -> None:
            restore()
            self.drain()
            if callable(handler := before[signal.Signals(number)]) and handler is not signal.default_int_handler:
                handler(number, frame)

        if hasattr(os, "register_at_fork"):  # or a task could not terminate a process that it has forked
            os.register_at_fork(after_in_child=restore)
        for number, handler in before.items():
            if handler not in (None, signal.SIG_IGN):
                signal.signal(number, on_signal)
        try:
            yield
        finally:
            restore()
            self.ended.cancel()

    async def _run(self) -> None:
        polls = [self._http.spawn(self._poll(task)) for task in self._tasks]
        try:
            for poll in polls:
                poll.add_done_callback(self._on_end)
            await self._stopping.wait()
            await asyncio.wait(polls, timeout=_FRESH)  # jobs that are on their way are given back
            for poll in polls:
                poll.cancel()
            while self._held:
                await asyncio.wait(self._held)
        finally:
            self._threads.close()
            await self._http.close()
        if self._error:
            raise self._error

    def _on_end(self, work: asyncio.Task[None]) -> None:
        self._held.discard(work)
        if not work.cancelled() and (error := work.exception()):
            self._error = self._error or error
            self._stopping.set()

    async def _poll(self, task: Task) -> None:
        lease_seconds = await self._keepers[task.name].adopt()
        is_idle, refusals_end = False, 0.0
        while not self._stopping.is_set():
            free = 0
            while free == 0 or (free < ITEMS_MAX and not self._slots.locked()):
                await self._slots.acquire()
                free += 1
            # Tasks with work take turns at the slots. One without work waits for it, and holds none meanwhile.
            reserved = 0 if is_idle else free
            self._release(free - reserved)
            query = f"consumerGroup={GROUP}&subscriptionMode=all&leaseSeconds={lease_seconds}&batch={free}"
            query += f"&partitions={free}&attemptId={uuid.uuid4().hex}"
            query += f"&wait=true&timeout={_POLL_SECONDS * 1000}" if is_idle else ""
            data = {}
            try:
                if not self._stopping.is_set():
                    route = f"GET /pop/queue/{segment(task.name)}?{query}"
                    data = await self._http.call(route, until=math.inf, wait=_POLL_SECONDS * is_idle, expect="messages")
                refusals_end = math.inf
            except QueenError as error:
                refusals_end = min(refusals_end, time.monotonic() + _REFUSAL_SECONDS)
                if time.monotonic() > refusals_end:
                    raise
                log.error("the pop of %r was refused: %s", task.name, error)
                await asyncio.sleep(1)
            leases: dict[str, _Lease] = {}
            for message in (messages := data.get("messages", ())):
                key = message.get("receipt") or message["partitionId"]
                leases.setdefault(key, _Lease([], time.monotonic())).messages.append(message)
            self._release(reserved - len(leases))
            for lease in leases.values():
                self._held.add(work := self._http.spawn(self._hold(task, lease, lease_seconds, not is_idle)))
                work.add_done_callback(self._on_end)
            await asyncio.sleep(0)  # they take their slots
            is_idle = len(messages) < free and not (messages and self._slots.locked())

    def _release(self, count: int) -> None:
        for _ in range(count):
            self._slots.release()

    async def _hold(self, task: Task, lease: _Lease, seconds: int, has_slot: bool) -> None:
        renewal = self._http.spawn(self._renew(lease, seconds))
        try:
            if not has_slot:
                with suppress(TimeoutError):  # another task has taken the slots, so another worker gets the job
                    async with asyncio.timeout(_FRESH):
                        has_slot = await self._slots.acquire()
            for message in lease.messages:
                is_cancelled = has_slot and await self._is_cancelled(lease, message)
                if not has_slot or lease.is_lost or self._stopping.is_set():
                    await self._ack(message, {"status": "retry"})
                    break
                if is_cancelled:
                    goes_on = await self._ack(message, {"status": "completed"})
                else:
                    lease.attempt = Attempt(task, message, self._home, self._threads)
                    goes_on = await self._finish(task, message, lease.attempt)
                if not goes_on:
                    break
        finally:
            renewal.cancel()
            if (attempt := lease.attempt) and not attempt.outcome.done():
                attempt.stop("lease_lost")
                self._stuck.add(attempt.outcome)
                attempt.outcome.add_done_callback(self._stuck.discard)
                attempt.outcome.add_done_callback(lambda _: self._slots.release())
            else:
                self._release(has_slot)
        if len(self._stuck) >= self._concurrency:
            raise QueenError(
                "every slot is held by code that has ignored its timeout: restart the process", "tasks_stuck"
            )

    async def _is_cancelled(self, lease: _Lease, message: dict[str, Any]) -> bool:
        if "jobId" in message and time.monotonic() - lease.popped_at > _FRESH:
            with suppress(QueenError):
                return bool(
                    (await self._http.call(f"GET /jobs/{message['jobId']}", expect="state"))["state"] == "cancelled"
                )
        return False

    async def _renew(self, lease: _Lease, seconds: int) -> None:
        while not lease.is_lost:
            await asyncio.sleep(seconds / 3)
            route = f"POST /lease/{segment(lease.messages[0]['leaseId'])}/extend"
            try:
                data = await self._http.call(route, {"seconds": seconds}, until=math.inf, expect="success")
                lease.is_lost = not data["success"]
            except QueenError as error:
                log.error("a lease was not renewed: %s", error)
        if lease.attempt:
            lease.attempt.stop("lease_lost")

    async def _outcome(self, task: Task, message: dict[str, Any], attempt: Attempt) -> Outcome:
        watch = self._loop.call_later(
            _TICK, lambda: helpers.extend(map(self._http.spawn, self._watchers(message, attempt)))
        )
        helpers: list[asyncio.Task[None]] = []
        try:
            await asyncio.wait([attempt.outcome], timeout=task.timeout)
            if task.timeout and attempt.started_at and not attempt.outcome.done():  # it may have started late
                await asyncio.wait([attempt.outcome], timeout=attempt.started_at + task.timeout - time.monotonic())
            if attempt.outcome.done():
                return attempt.outcome.result()
            attempt.stop("timeout")
            # The lease is kept, so that no retry runs beside code that is about to end.
            if not (await asyncio.wait([attempt.outcome], timeout=_GRACE_SECONDS))[0]:
                attempt.interrupt()
                await asyncio.wait([attempt.outcome], timeout=_CLEANUP_SECONDS)
            return TimeoutError(f"the attempt has passed its timeout of {task.timeout:g} s")
        finally:
            watch.cancel()
            for helper in helpers:
                helper.cancel()

    def _watchers(self, message: dict[str, Any], attempt: Attempt) -> list[Any]:
        async def cancellation() -> None:
            while True:
                with suppress(QueenError):
                    if (await self._waits.end(message["jobId"]))["state"] == "cancelled":
                        attempt.stop("job_cancelled")
                    return
                await asyncio.sleep(5)

        async def progress() -> None:
            sent = None
            while True:
                if (text := attempt.context._progress) != sent:
                    body = _extend({"leaseId": message["leaseId"]}, progress=(sent := text))
                    try:
                        await self._http.call(f"POST /jobs/{message['jobId']}/progress", body)
                    except QueenError as error:
                        log.warning("the progress of the job %s was not stored: %s", message["jobId"], error)
                await asyncio.sleep(_TICK)

        return [cancellation(), progress()] if "jobId" in message else []

    async def _finish(self, task: Task, message: dict[str, Any], attempt: Attempt) -> bool:
        """Awaits an attempt, and acks it. False if the lease has ended with that."""
        outcome, context = await self._outcome(task, message, attempt), attempt.context
        progress = context._progress if "jobId" in message else None
        if context.stopped == "job_cancelled":
            return await self._ack(message, {"status": "completed"})
        if isinstance(outcome, bytes):
            result = outcome if "jobId" in message else None
            try:
                return await self._ack(message, {"status": "completed"}, result=result, progress=progress)
            except QueenError as error:
                outcome = NonRetryableError(f"the result cannot be stored: {error}", error.code)
        if context.stopped == "lease_lost":
            log.warning("the job %s of %r was stopped, because its lease is lost", context.id, task.name)
            return await self._ack(message, {"status": "retry"})
        if attempt.started_at is None:  # other code has blocked its event loop
            return await self._ack(message, {"status": "retry"})
        if isinstance(outcome, PauseKeyError):
            delay_ms = math.ceil(outcome.seconds * 1000)
            await self._pause(task, context.partition, {"durationMs": delay_ms, "reason": clean(outcome.message, 256)})
            return await self._ack(message, {"status": "retry", "delayMs": delay_ms}, progress=progress)
        log.error("the job %s of %r has failed", context.id, task.name, exc_info=outcome)
        status = "dlq" if isinstance(outcome, NonRetryableError) else "failed"
        return await self._ack(message, {"status": status, "error": describe(outcome)}, progress=progress)

    async def _pause(self, task: Task, partition: str, pause: dict[str, Any]) -> None:
        for action in ("pause-key", "pause"):
            route = (
                f"POST /consumer-groups/{GROUP}/queues/{segment(task.name)}/partitions/{segment(partition)}/{action}"
            )
            try:
                await self._http.call(route, pause)
                return
            except QueenError as error:
                if error.code != "pool_not_found":
                    return log.error("the key was not paused, so only this job waits: %s", error)

    async def _ack(self, message: dict[str, Any], fields: dict[str, Any], **members: bytes | None) -> bool:
        """True if the lease goes on. Raises only if a result is refused."""
        text = _extend(
            {name: message[name] for name in ("transactionId", "partitionId", "leaseId")} | fields, **members
        )
        is_completion, refusals = fields["status"] == "completed", 0
        while True:
            try:
                answer = await self._acks.send(text, keyed=not is_completion)
                if answer.get("code") == "too_much":
                    continue
                if not answer["success"]:
                    log.warning("the ack of %s was rejected: %s", message["transactionId"], answer["error"])
                return is_completion and bool(answer["success"])
            except QueenError as error:
                if members.get("result") and (error.status == 413 or (error.status == 400 and error.body)):
                    raise
                log.error("the ack of %s has failed: %s", message["transactionId"], error)
                if self._stopping.is_set() or (refusals := refusals + bool(error.body)) > _REFUSAL_SECONDS:
                    return False
                await asyncio.sleep(1)


def _extend(fields: dict[str, Any], **members: bytes | None) -> bytes:
    """An object with further members, which are JSON already."""
    more = b"".join(b',"%s":%s' % (name.encode(), text) for name, text in members.items() if text is not None)
    return encode(fields)[:-1] + more + b"}"
