"""The errors of calls, and those that a task raises or receives."""

import traceback
from typing import Any, Self

from ._values import Duration, retry_after, seconds


class QueenError(Exception):
    """A call was refused or got no answer, or a job did not complete. `body` is the response or the job's status."""

    def __init__(self, message: str, code: str = "", status: int | None = None, body: Any = None) -> None:
        super().__init__(message)
        self.code, self.status, self.body = code, status, body


class NonRetryableError(Exception):
    """Raised by a task, it fails the job at once."""

    def __init__(self, message: str = "", code: str | None = None) -> None:
        super().__init__(message)
        if code is not None:
            self.code = code


class PauseKeyError(Exception):
    """Raised by a task, it pauses the job's key in its pool, or else its partition. No failure is counted."""

    def __init__(self, delay: Duration, message: str = "the task asked for a pause") -> None:
        super().__init__(delay, message)
        self.seconds, self.message = seconds("delay", delay, 0.001, 7), message

    @classmethod
    def from_retry_after(cls, header: str | None) -> Self:
        """For any form of a `Retry-After` header, also a missing one. The pause lasts from a second to an hour."""
        return cls(min(max(retry_after(header), 1), 3600), "429")


class Stopped(BaseException):
    """Raised by `Context.check()`. Like `CancelledError`, it passes `except Exception`."""


def clean(text: str, length: int) -> str:
    """At most `length` UTF-16 units, as the broker counts, without lone surrogates."""
    return text.encode("utf-16-le", "replace")[: 2 * length].decode("utf-16-le", "ignore")


def describe(error: BaseException) -> str:
    """The `error` of an ack, from which a flow reads the name, the code and the message."""
    try:
        code, message = getattr(error, "code", None), str(error)
    except Exception:
        code, message = None, "the error has no readable message"
    is_code = isinstance(code, str) and code and not {"]", "\n"} & set(code)
    head = clean(f"{type(error).__name__}{f' [{code}]' if is_code else ''}: {message}", 2048)
    return clean(f"{head}\n--- stack ---\n{''.join(traceback.format_exception(error))[-2000:]}", 4096)
