"""A task's definition, and what its code gets while it runs."""

import inspect
import json
import re
import sys
import threading
from annotationlib import Format
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import cached_property
from types import SimpleNamespace
from typing import Any, get_args, get_type_hints

lazy import pydantic
lazy from opentelemetry import context as otel_context
lazy from opentelemetry import propagate, trace

from ._errors import NonRetryableError, Stopped
from ._values import encode, plain

UNPLACED = "partition-unknown"
"""The header of a job whose submitter has not known whether its task is ordered."""


class Context:
    """One attempt at a job: the second parameter of a task. Any thread may use it."""

    def __init__(self, message: dict[str, Any]) -> None:
        self.id: str = message.get("jobId") or message["transactionId"]
        self.idempotency_key: str = message.get("headers", {}).get("queen-job-key", self.id)
        """The same in every attempt."""
        self.partition: str = message["partition"]
        self.attempt: int = message.get("deliveryAttempt", 1)
        self.stopped: str | None = None
        """Why the attempt should end: `job_cancelled`, `timeout` or `lease_lost`."""
        self._progress: bytes | None = None
        self._stopping = threading.Event()

    def check(self, wait: float = 0) -> None:
        """Raises `Stopped` if the attempt should end, now or within `wait` seconds, for which it blocks."""
        if self._stopping.wait(wait):
            raise Stopped(self.stopped)

    def progress(self, value: object) -> None:
        """Stores up to 1 KiB of JSON in the job's status, without waiting. It also does `check()`."""
        if len(text := encode(plain(value, "progress"))) > 1024:
            raise ValueError(f"progress has {len(text)} bytes, and may have 1024")
        self.check()
        self._progress = text


@dataclass(frozen=True)
class Task:
    name: str
    run: Callable[..., Any]
    options: dict[str, Any]
    """For the broker. None stands for the default."""
    timeout: float | None
    partition: Callable[[Any], str | int] | None
    is_ordered: bool
    debounce: dict[str, int] | None
    debounce_key: Callable[[Any], str | int] | None

    @cached_property
    def parameters(self) -> list[inspect.Parameter]:
        """That of the input, and that of the context if the code requires one or names its type."""
        signature = inspect.signature(self.run, annotation_format=Format.FORWARDREF)
        given = list(signature.parameters.values())
        used = given[:1] + [
            it
            for it in given[1:2]
            if it.kind < it.VAR_POSITIONAL and (it.default is it.empty or re.search(r"\bContext\b", str(it.annotation)))
        ]
        try:
            signature.bind(*range(len(used) or 1))
        except TypeError as error:
            raise TypeError(f"the task {self.name!r} must take (input) or (input, context): {error}") from None
        return used

    @cached_property
    def adapter(self) -> pydantic.TypeAdapter[Any] | None:
        """Read at the first use, because the model may be defined after the task."""
        owner = SimpleNamespace(__annotations__={"input": self.parameters[0].annotation})
        try:
            hint = get_type_hints(owner, getattr(inspect.unwrap(self.run), "__globals__", {}), include_extras=True)
        except NameError as error:
            raise TypeError(f"the input type of the task {self.name!r} must exist at run time: {error}") from None
        return pydantic.TypeAdapter(hint["input"]) if _is_pydantic(hint["input"]) else None

    def parse(self, data: object) -> Any:
        if self.adapter is None:
            return data
        try:
            return self.adapter.validate_json(json.dumps(data, default=str))
        except pydantic.ValidationError as error:
            faults = (f"{'.'.join(map(str, ('input', *it['loc'])))}: {it['msg']}" for it in error.errors())
            raise NonRetryableError("; ".join(faults), "invalid_payload") from None


def _is_pydantic(hint: Any, aliases: tuple[Any, ...] = ()) -> bool:
    if hasattr(hint, "__pydantic_validator__") or str(getattr(hint, "__module__", "")).startswith("pydantic"):
        return True
    if hasattr(hint, "__value__") and hint not in aliases and _is_pydantic(hint.__value__, (*aliases, hint)):
        return True
    return any(_is_pydantic(it, aliases) for it in get_args(hint))


def trace_headers() -> dict[str, str]:
    """The current trace context, if the application uses OpenTelemetry."""
    headers: dict[str, str] = {}
    if "opentelemetry.trace" in sys.modules:
        propagate.inject(headers)
    return {name: value for name, value in headers.items() if len(value) <= 2048}


@contextmanager
def traced(queue: str, message: dict[str, Any]) -> Iterator[None]:
    """Runs an attempt in a span that continues the trace of its submit."""
    if "opentelemetry.trace" not in sys.modules:
        yield
        return
    attributes = {
        "messaging.system": "queen",
        "messaging.operation.type": "process",
        "messaging.destination.name": queue,
    }
    token = otel_context.attach(propagate.extract(message.get("headers") or {}))
    try:
        tracer = trace.get_tracer("queen-ts")
        with tracer.start_as_current_span(f"process {queue}", kind=trace.SpanKind.CONSUMER, attributes=attributes):
            yield
    finally:
        otel_context.detach(token)
