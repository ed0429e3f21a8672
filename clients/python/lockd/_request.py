"""What a caller asks for. It is checked on the caller's side, so that a mistake never reaches a shared call."""

from __future__ import annotations

import functools
import inspect
import logging
import math
import numbers
import os
import re
import socket
import sys
from collections.abc import Sequence
from typing import Any, NamedTuple

from ._errors import InvalidText

DAY = 86400
MAX_AT_MOST = 30 * DAY
MAX_PATIENCE = 45
MAX_TRY_TIME = 5  # enough for a failover
MAX_SEATS = 10_000
MAX_SET = 16
UNNAMED = "<function>"  # stands for the name that a decorator's function will make for each call

_CONTROL = re.compile("[\x00-\x1f\x7f-\x9f]")


class Request(NamedTuple):
    """Times are seconds."""

    name: str
    ttl: float
    wait: float | None
    at_least: float
    owner: str
    value: str
    at_most: float | None = None
    seats: int = 0
    shared: bool = False
    names: tuple[str, ...] = ()  # of a set, whose first is `name`
    grab_ttl: float = 0  # the TTL with which the ticket is detached after its grant, or 0 if it is not to be
    log_level: int = logging.WARNING  # of a loss, and of a grant that is given back

    @property
    def title(self) -> str:
        """What messages call the lock or the set."""
        return f"the set of locks {list(self.names)!r}" if self.names else f"the lock {self.name!r}"

    @property
    def patience(self) -> float:
        """The TTL as far as timeouts depend on it (rule 6 of docs/reference/clients.md)."""
        return min(self.ttl, MAX_PATIENCE)

    @property
    def retry_time(self) -> float:
        """For how long the request is retried while all members fail, or defer it."""
        return min(self.ttl, MAX_TRY_TIME) if self.wait == 0 else self.patience

    def excludes(self, other: Request) -> bool:
        """Returns whether the two can certainly not hold one name together."""
        return not ((self.seats or self.shared) and (other.seats or other.shared))


def make_request(
    name: str,
    ttl: float,
    wait: float | None,
    at_least: float,
    owner: str,
    value: str,
    at_most: float | None = None,
    seats: int | None = None,
    shared: bool = False,
) -> Request:
    if wait is not None:
        wait = _seconds("wait", int(wait) if isinstance(wait, bool) else wait, 0, math.inf)
    return Request(
        check_name(name),
        _seconds("ttl", ttl, 1, DAY),
        wait,
        _seconds("at_least", at_least, 0, DAY),
        check_owner(owner) or _default_owner(os.getpid()),
        "" if value is None or value == "" else _text("value", value, 4096),
        None if at_most is None else _seconds("at_most", at_most, max(at_least, 0.001), MAX_AT_MOST),
        *_shape(seats, shared),
    )


def make_set_request(names: tuple[str, ...], ttl: float, wait: float | None, owner: str, value: str) -> Request:
    """Takes the result of `check_names`."""
    return make_request(names[0], ttl, wait, 0, owner, value)._replace(names=names)


def rename(request: Request, given: Any) -> Request:
    """Returns the request with the name, or for a set the names, that a decorator's function has made."""
    if not request.names:
        return request._replace(name=check_name(given))
    names = check_names(given)
    return request._replace(name=names[0], names=names)


def check_callback(what: str, given: object) -> None:
    if not callable(given) or inspect.iscoroutinefunction(given):
        raise TypeError(f"{what} must be a function that is not async, not {given!r}")


def check_names(names: Sequence[str]) -> tuple[str, ...]:
    """Returns a copy. A str would be a set of letters, and the tokens of an unordered collection would be mixed up."""
    if isinstance(names, (str, bytes)) or not isinstance(names, Sequence):
        raise TypeError(f"names must be a list or a tuple of names, not {type(names).__name__}")
    if not 1 <= len(names) <= MAX_SET:
        raise ValueError(f"names must have 1 to {MAX_SET} names, not {len(names)}")
    checked = tuple(map(check_name, names))
    for name in checked:
        if checked.count(name) > 1:
            raise ValueError(f"names has {name!r} more than once")
    return checked


def check_name(name: str) -> str:
    if not _printable("name", name):
        raise InvalidText("name must not be empty")
    return name


def check_owner(owner: str | None) -> str:
    return "" if owner is None or owner == "" else _printable("owner", owner)


def check_watch(prefix: str, cursor: str) -> tuple[str, str]:
    return _printable("prefix", prefix), _printable("cursor", cursor)


@functools.lru_cache(maxsize=1)
def _default_owner(pid: int) -> str:
    return f"{socket.gethostname()}:{pid}"


def _shape(seats: object, shared: object) -> tuple[int, bool]:
    if not isinstance(shared, bool):
        raise TypeError(f"shared must be a bool, not {type(shared).__name__}")
    if seats is None:
        return 0, shared
    if isinstance(seats, bool) or not isinstance(seats, (int, numbers.Integral)):
        raise TypeError(f"seats must be an int, not {type(seats).__name__}")
    if not 1 <= int(seats) <= MAX_SEATS:
        raise ValueError(f"seats must be 1 to {MAX_SEATS}, not {seats!r}")
    if shared:
        raise ValueError("seats and shared exclude each other: a shared lock has no limit of holders")
    return int(seats), False


def _seconds(what: str, seconds: object, minimum: float, maximum: float) -> float:
    if isinstance(seconds, bool) or not isinstance(seconds, (int, float, numbers.Real)):
        raise TypeError(f"{what} must be a number of seconds, not {type(seconds).__name__}")
    if seconds < minimum or not seconds <= min(maximum, sys.float_info.max):  # NaN fails the second comparison
        bounds = f"{minimum} to {maximum} seconds" if maximum < math.inf else "None, or finite and not negative"
        raise ValueError(f"{what} must be {bounds}, not {seconds!r}")
    return float(seconds)


def _printable(what: str, text: str) -> str:
    if _CONTROL.search(_text(what, text, 255)):
        raise InvalidText(f"{what} must not contain control characters: {text!r}")
    return text


def _text(what: str, text: str, maximum: int) -> str:
    if not isinstance(text, str):
        raise TypeError(f"{what} must be a str, not {type(text).__name__}")
    try:
        size = len(text.encode())
    except UnicodeEncodeError as error:
        raise InvalidText(f"{what} has a lone surrogate at index {error.start}") from None
    if size > maximum:
        raise InvalidText(f"{what} has {size} bytes of UTF-8, and the limit is {maximum}")
    return text
