"""Makes a boto3 client send a PUT exactly once, with headers that its version may have no parameters for.

botocore has no retry setting for a single call, and its older versions have no IfMatch. So the guard registers
handlers for the client's events. They act only on a call that has the parameter below, which no other caller passes.
A client without the handlers refuses that parameter, so it never sends the PUT without its condition.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

PARAMETER = "LockdFencePut"

# botocore raises these only while it connects. Its errors of TLS and of proxies may also come after the request.
_CONNECT_ERRORS = ("EndpointConnectionError", "ConnectTimeoutError")


@dataclass
class Put:
    """The value of PARAMETER: the headers to add, and what the handlers have seen of the request."""

    headers: Mapping[str, str]
    signed: bool = False  # an error before that has kept the request from being sent
    connect_failed: bool = False


class ErrorAnswer(Exception):
    """The store has answered the only attempt of a PUT with an error."""

    def __init__(self, response: Mapping[str, Any]) -> None:
        super().__init__()
        self.response = response


def register(client: Any) -> None:
    """Registers the handlers with a client, unless it has them already."""
    for event, handler in (
        ("before-parameter-build", _take_parameter),
        ("before-call", _add_headers),
        ("needs-retry", _prevent_retry),
    ):
        client.meta.events.register_first(f"{event}.s3.PutObject", handler, unique_id=f"lockd-fence-{event}")
    # The signer handles this event for the whole service, so a handler for PutObject alone would run before it.
    client.meta.events.register_last("request-created.s3", _note_signature, unique_id="lockd-fence-request-created")


def _take_parameter(params: dict[str, Any], context: dict[str, Any], **_: object) -> None:
    if PARAMETER in params:
        context[PARAMETER] = params.pop(PARAMETER)


def _add_headers(params: dict[str, Any], context: dict[str, Any], **_: object) -> None:
    if PARAMETER not in context:
        return
    given = {name.lower() for name in params["headers"]}  # by the user's own handlers
    params["headers"].update({name: value for name, value in context[PARAMETER].headers.items() if name not in given})
    # Not every server knows botocore's default checksum, or the chunked body that carries it.
    context.get("checksum", {}).pop("request_algorithm", None)


def _note_signature(request: Any, **_: object) -> None:
    if PARAMETER in request.context:
        request.context[PARAMETER].signed = True


def _prevent_retry(
    request_dict: dict[str, Any], response: Any, caught_exception: Exception | None, **_: object
) -> None:
    # Only an exception keeps the client's retry policy from running, and from spending the quota of its other calls.
    if PARAMETER not in request_dict["context"]:
        return
    if caught_exception is not None:
        request_dict["context"][PARAMETER].connect_failed = type(caught_exception).__name__ in _CONNECT_ERRORS
        raise caught_exception
    http, parsed = response
    if http.status_code >= 300:
        raise ErrorAnswer(parsed)
