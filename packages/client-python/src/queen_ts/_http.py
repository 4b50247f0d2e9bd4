"""Sends requests to whichever node answers, and lets concurrent calls share one."""

import asyncio
import contextvars
import logging
import random
import ssl
import time
import uuid
from collections import deque
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from typing import Any, NamedTuple
from urllib.parse import quote

import httpx

from ._errors import QueenError
from ._values import decode, encode, retry_after

log = logging.getLogger("queen_ts")

ITEMS_MAX = 1000
_BATCH_BYTES = 1 << 20


@dataclass(frozen=True)
class Settings:
    urls: tuple[str, ...]
    token: str | Callable[[], str] | None = field(repr=False)
    tls: ssl.SSLContext | None
    timeout: float


class Unavailable(QueenError):
    """A failure that may pass. `body` is the wait that a response has asked for."""


def segment(name: str) -> str:
    return quote(name, safe="")


class Http:
    """The connections and background work of one event loop."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self._node = 0
        self._tasks: set[asyncio.Task[Any]] = set()
        tls = settings.tls or (any(url.startswith("https") for url in settings.urls) and ssl.create_default_context())
        # The bare transport is faster than a client. Cancelled requests can use up the slots of a limited pool.
        limits = httpx.Limits(max_connections=None, keepalive_expiry=4)
        self._transport = httpx.AsyncHTTPTransport(verify=tls, limits=limits)

    def spawn[T](self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Runs shared work outside the context of the caller that happened to start it."""
        task = asyncio.create_task(work, context=contextvars.Context())
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    async def close(self) -> None:
        await asyncio.sleep(0)  # work that has not begun would skip its cleanup
        for task in self._tasks:
            task.cancel()
        await asyncio.gather(*self._tasks, return_exceptions=True)
        await self._transport.aclose()

    async def call(self, route: str, body: Any = None, *, keyed: bool = False, until: float = 0, **options: Any) -> Any:
        """Repeats a request up to the time `until`, or for the client's timeout. A `keyed` write counts once."""
        until, key, failures = until or time.monotonic() + self.settings.timeout, uuid.uuid4().hex if keyed else "", 0
        while True:
            try:
                return await self.once(route, body, key=key, **options)
            except Unavailable as error:
                if time.monotonic() >= until:
                    raise QueenError(str(error), error.code, error.status) from error.__cause__
                await self.pause(error, failures := failures + 1, until - time.monotonic())

    async def pause(self, error: Unavailable, failures: int, most: float = 10) -> None:
        if failures % 20 == 1:
            log.warning("%s; trying again", error)
        backoff = min(0.025 * 2 ** min(failures, 8), 2) * random.uniform(0.5, 1)
        await asyncio.sleep(min(max(backoff, error.body or 0), most, 10))

    async def once(
        self, route: str, body: Any = None, *, key: str = "", wait: float = 0, expect: str | int = ""
    ) -> Any:
        """`route` is a method and a path. `expect` is a member of the broker's response, which a proxy's lacks."""
        (method, path), node, token = route.split(" "), self._node, self.settings.token
        url = self.settings.urls[node]
        headers = {"Content-Type": "application/json", "Queen-Strict": "true", "Queen-Accept-Late": "true"}
        if key:
            headers["Idempotency-Key"] = key
        content = body if body is None or isinstance(body, bytes) else encode(body)
        limit = min(self.settings.timeout, 10)
        timeouts = {"timeout": httpx.Timeout(limit + wait, connect=limit / 2).as_dict()}
        try:
            if token is not None:
                headers["Authorization"] = f"Bearer {(token() if callable(token) else token).strip()}"
            request = httpx.Request(
                method, f"{url}/api/v1{path}", headers=headers, content=content, extensions=timeouts
            )
            response = await self._transport.handle_async_request(request)
            text = await response.aread()
        except Exception as cause:
            self._node = (node + 1) % len(self.settings.urls)
            if "CERTIFICATE_VERIFY_FAILED" in str(cause):
                raise QueenError(f"{url} is not trusted: pass its CA in `tls`. {cause}", "tls") from cause
            raise Unavailable(f"no response from {url}: {cause!r}", "network") from cause
        status = response.status_code
        try:
            data = {} if status == 204 else decode(text)
            if status == 204 or (status < 300 and (expect == "" or data[expect] is not None)):
                return data
            message, code = data["error"], data.get("code", "")
        except ValueError, LookupError, TypeError:
            message, code = f"{url} answered {status}, and not as a broker: {text[:100]!r}", "bad_response"
        else:
            if status in (400, 401, 403, 404, 409, 422, 500, 507):
                raise QueenError(message, code, status, data)
        if status == 413:
            raise QueenError(message, code, status)
        self._node = (node + 1) % len(self.settings.urls)
        raise Unavailable(message, code, status, retry_after(response.headers.get("Retry-After")))


class _Item(NamedTuple):
    text: bytes
    keyed: bool
    until: float
    answer: asyncio.Future[Any]


class Batcher:
    """Sends items in order. Those that arrive during a request share the next one."""

    def __init__(self, http: Http, route: str, envelope: bytes, member: str | None) -> None:
        self._http, self._route, self._envelope, self._member = http, route, envelope, member
        self._items: deque[_Item] = deque()
        self._sender: asyncio.Task[None] | None = None

    async def send(self, text: bytes, keyed: bool) -> Any:
        until = time.monotonic() + self._http.settings.timeout
        self._items.append(item := _Item(text, keyed, until, asyncio.Future()))
        if self._sender is None or self._sender.done():
            self._sender = self._http.spawn(self._run())
        return await item.answer

    async def _run(self) -> None:
        batch: list[_Item] = []
        try:
            while self._items:
                batch, size = [], 0
                while self._items and len(batch) < ITEMS_MAX and size < _BATCH_BYTES:
                    batch.append(self._items.popleft())
                    size += len(batch[-1].text)
                await self._request(batch)
        finally:
            for item in (*batch, *self._items):
                settle(item.answer, QueenError("the client was closed", "closed"))

    async def _request(self, batch: list[_Item]) -> None:
        if not (batch := [item for item in batch if not item.answer.done()]):
            return
        body, keyed = self._envelope % b",".join(item.text for item in batch), any(item.keyed for item in batch)
        try:
            data = await self._http.call(self._route, body, keyed=keyed, until=batch[0].until, expect=self._member or 0)
            answers = data[self._member] if self._member else data
        except QueenError as error:
            if len(batch) > 1 and (error.status == 413 or (error.body and error.status in (400, 403, 507))):
                # One item can refuse the request, and must not take the others with it.
                await self._request(batch[: len(batch) // 2])
                return await self._request(batch[len(batch) // 2 :])
            answers = [error] * len(batch)
        for item, answer in zip(batch, answers, strict=True):
            settle(item.answer, answer)


def settle(future: asyncio.Future[Any], outcome: object) -> None:
    if future.done():
        return
    if isinstance(outcome, QueenError):
        future.set_exception(outcome)
    else:
        future.set_result(outcome)
