"""What a failed request to S3 says about its effect, and about the next attempt."""

from __future__ import annotations

import enum
from collections.abc import Mapping
from email.utils import parsedate_to_datetime
from typing import Any

_THROTTLING_STATUSES = (408, 429, 503)
_THROTTLING_CODES = ("RequestTimeout", "SlowDown", "Throttling", "ThrottlingException", "RequestLimitExceeded")
# A server on a file system can't have both "a" and "a/b". It answers 409, but another attempt won't help.
_IMPOSSIBLE_KEY_CODES = ("ObjectParentIsFile", "ExistingObjectIsDirectory")


class Kind(enum.Enum):
    REFUSED = enum.auto()  # the condition does not hold; the write never takes effect
    REJECTED = enum.auto()  # the write never takes effect, for another reason
    DISCONNECTED = enum.auto()  # the connection has failed before a write or during a read; another attempt may succeed
    UNANSWERED = enum.auto()  # the write may have taken effect, or may do so later


class Failure(Exception):
    """A request that was not acknowledged. It never reaches the user."""

    def __init__(self, message: str, kind: Kind, response: Mapping[str, Any] | None = None) -> None:
        super().__init__(message)
        status, code = status_and_code(response or {})
        self.kind = kind
        self.throttled = status in _THROTTLING_STATUSES or code in _THROTTLING_CODES
        self.retry_after = _retry_after(headers_of(response or {}))

    @property
    def final(self) -> bool:
        """Whether the store has rejected the request for a reason that another attempt won't change."""
        return self.kind is Kind.REJECTED and not self.throttled


def kind_of_put(response: Mapping[str, Any]) -> Kind:
    """Classifies the error with which the store has answered the only attempt of a PUT."""
    status, code = status_and_code(response)
    if code in _IMPOSSIBLE_KEY_CODES:
        return Kind.REJECTED
    if status in (409, 412) or (status, code) == (404, "NoSuchKey"):
        return Kind.REFUSED
    if status == 501 or (400 <= status < 500 and status != 408):
        return Kind.REJECTED
    return Kind.UNANSWERED


def response_of(error: Exception) -> Mapping[str, Any]:
    """Returns the parsed answer in an error of botocore, which is empty if there was no answer."""
    response = getattr(error, "response", None)
    return response if isinstance(response, Mapping) else {}


def status_and_code(response: Mapping[str, Any]) -> tuple[int, str]:
    return response.get("ResponseMetadata", {}).get("HTTPStatusCode", 0), response.get("Error", {}).get("Code", "")


def headers_of(response: Mapping[str, Any]) -> dict[str, str]:
    """Returns the headers of an answer, with their names in lower case."""
    return dict(response.get("ResponseMetadata", {}).get("HTTPHeaders", {}))


def _retry_after(headers: Mapping[str, str]) -> float:
    """Returns the seconds that an answer asks to wait, or 0. A date is compared with the server's own."""
    value = headers.get("retry-after", "")
    if value.isdecimal():
        return float(value)
    try:
        return max(0.0, (parsedate_to_datetime(value) - parsedate_to_datetime(headers["date"])).total_seconds())
    except (KeyError, TypeError, ValueError):
        return 0.0
