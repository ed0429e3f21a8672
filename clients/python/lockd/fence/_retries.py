"""The pace and the limits of retries on S3."""

from __future__ import annotations

import random
import time
from collections.abc import Callable
from typing import TypeVar

from .. import Error
from ._errors import Conflict, StoreError
from ._failure import Failure, Kind

_T = TypeVar("_T")

_ATTEMPTS = 10  # of a request that collides with other writers, or gets no answer
_PATIENCE = 60.0  # the sum of waits, in seconds, after which a request is given up; the only limit for throttling
_FIRST_BACKOFF = 0.1
_MAXIMUM_BACKOFF = 3.0

_jitter = random.SystemRandom()  # leaves the sequence of a program that has seeded `random` alone


class Retries:
    """Paces the attempts of one request."""

    def __init__(self) -> None:
        self._failures = 0  # other than throttling
        self._waited = 0.0
        self._backoff = _FIRST_BACKOFF

    def wait(self, failure: Failure) -> bool:
        """Returns True when the next attempt is due, or False at once if there is to be none."""
        if not failure.throttled:
            self._failures += 1
        if self._failures >= _ATTEMPTS or self._waited >= _PATIENCE or failure.retry_after > _PATIENCE:
            return False
        if failure.kind is Kind.REFUSED and self._failures == 1:
            return True  # usually another holder was faster, which is no reason to wait
        delay = failure.retry_after + _jitter.uniform(self._backoff / 2, self._backoff)
        self._backoff = min(2 * self._backoff, _MAXIMUM_BACKOFF)
        self._waited += delay
        time.sleep(delay)
        return True

    def wait_or_raise(self, failure: Failure) -> None:
        """Is like wait for a request that changes no document, and raises if there is to be no further attempt."""
        if failure.final or not self.wait(failure):
            raise not_written(failure) from failure.__cause__

    def repeat(self, request: Callable[[], _T]) -> _T:
        """Repeats a request that changes no document until it succeeds."""
        while True:
            try:
                return request()
            except Failure as failure:
                self.wait_or_raise(failure)


def not_written(failure: Failure) -> Error:
    """Returns the user's error for a request that was given up, and has changed no document."""
    return Conflict(str(failure)) if failure.kind is Kind.REFUSED else StoreError(str(failure))
