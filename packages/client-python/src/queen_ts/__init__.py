"""Runs and submits the tasks of Queen TS."""

from ._blocking import Job, Queen
from ._client import AsyncJob, AsyncQueen
from ._errors import NonRetryableError, PauseKeyError, QueenError, Stopped
from ._task import Context

__all__ = [
    "AsyncJob",
    "AsyncQueen",
    "Context",
    "Job",
    "NonRetryableError",
    "PauseKeyError",
    "Queen",
    "QueenError",
    "Stopped",
]
