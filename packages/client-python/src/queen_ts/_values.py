"""Reads durations, and turns values into JSON without changing them."""

import json
import math
import re
import time
from datetime import timedelta
from decimal import Decimal
from email.utils import mktime_tz, parsedate_tz
from typing import Any

type Duration = float | str | timedelta
"""A number is seconds. A text has units, such as `250ms` or `1h30m`."""

_UNITS = frozendict(ms=0.001, s=1, m=60, h=3600, d=86400)
_PART = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|s|m|h|d)\s*")


def seconds(name: str, value: Duration, least: float = 0, days: int = 3650) -> float:
    total = math.nan
    if isinstance(value, timedelta):
        total = value.total_seconds()
    elif isinstance(value, str) and value and not _PART.sub("", value):
        total = sum(float(count) * _UNITS[unit] for count, unit in _PART.findall(value))
    elif isinstance(value, int | float) and not isinstance(value, bool):
        total = value
    if not least <= total <= days * 86400:
        raise ValueError(
            f"{name} must be seconds, a timedelta or a text like '30s', from {least} s to {days} days: {value!r}"
        )
    return total


def retry_after(header: str | None) -> float:
    """The seconds that a `Retry-After` header asks for, or 0 if it is missing or unreadable."""
    try:
        date = parsedate_tz(header or "")
        return max(0, mktime_tz(date) - time.time() if date else float(header or 0))
    except ValueError, OverflowError:
        return 0


def whole(name: str, value: int, least: int) -> int:
    if type(value) is not int or value < least:
        raise ValueError(f"{name} must be a whole number from {least}: {value!r}")
    return value


def identifier(name: str, value: str | int) -> str:
    if isinstance(value, bool) or not isinstance(value, str | int) or value == "":
        raise ValueError(f"{name} must be a text that is not empty, or an integer: {value!r}")
    return value if isinstance(value, str) else str(int(value))


def plain(value: object, path: str) -> Any:
    """A copy of JSON's own types. Raises `TypeError` or `ValueError` for a value that JSON would change."""
    try:
        return _plain(value, path)
    except RecursionError:
        raise ValueError(f"{path} contains itself, or is nested too deeply") from None


def _plain(value: Any, path: str) -> Any:
    if value is None or isinstance(value, str | int):
        return value
    if isinstance(value, float):
        if not math.isfinite(value):
            raise ValueError(f"{path} is {value}, which JSON cannot hold: use None or a text")
        return value
    if isinstance(value, list):
        return [_plain(item, f"{path}[{i}]") for i, item in enumerate(value)]
    if isinstance(value, dict | frozendict):
        for key in value:
            if not isinstance(key, str):
                raise TypeError(f"{path} has the key {key!r}, and JSON has only texts as keys")
        return {key: _plain(item, f"{path}.{key}") for key, item in value.items()}
    if hasattr(type(value), "model_dump_json"):
        copy = dict(
            value.model_validate_json(
                value.model_dump_json(by_alias=False, round_trip=True), by_alias=False, by_name=True
            )
        )
        if changed := [name for name, field in value if copy.get(name) != field]:
            raise ValueError(
                f"{path}.{changed[0]} would be changed by JSON: pass model_dump(mode='json') to accept that"
            )
        return _plain(json.loads(value.model_dump_json(by_alias=True)), path)
    raise TypeError(
        f"{path} is a {type(value).__name__}, which JSON cannot hold: use a dict, list, text, number or Pydantic model"
    )


def encode(value: object) -> bytes:
    """Raises `ValueError` for a lone surrogate, and for an integer with more digits than Python reads."""
    return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def decode(body: bytes) -> Any:
    try:
        return json.loads(body)
    except ValueError:
        # One integer that is too long for int() must not make a whole batch unreadable.
        return json.loads(body, parse_int=lambda text: int(text) if len(text) <= 4300 else Decimal(text))
