"""Locks that outlive their process: one process grabs a lock, and another releases it by its name and token."""

from __future__ import annotations

import os
import ssl
import urllib.parse
from collections.abc import Sequence

from ._errors import Error, Lost, Unavailable
from ._lock import Lock, _default_cluster
from ._protocol import Call, Failure, Response, decode_object
from ._queries import Query
from ._reactor import Cluster, post_query
from ._request import DAY, _seconds, check_name, make_request
from ._settings import join_urls
from ._waiters import Waiter, blocking_waiter, task_waiter

# If a ticket had the grab's TTL from the start, a process that died while it was queued would block the lock for that
# long. So it gets that TTL only after its grant, when it is detached.
MAX_TICKET_TTL = 10


def grab(
    name: str,
    ttl: float,
    *,
    wait: float | None = 0,
    value: str = "",
    urls: Sequence[str] = "",
    tls: ssl.SSLContext | None = None,
    credential_file: str | os.PathLike[str] | None = None,
) -> int:
    """Is `Client.grab` on the default client. `Lock` describes the last three arguments."""
    cluster = _default_cluster(join_urls(urls), tls, credential_file)
    return lock_for_grab(cluster, "", name, ttl, wait, value)._grab()


async def grab_async(
    name: str,
    ttl: float,
    *,
    wait: float | None = 0,
    value: str = "",
    urls: Sequence[str] = "",
    tls: ssl.SSLContext | None = None,
    credential_file: str | os.PathLike[str] | None = None,
) -> int:
    """Is `grab` for asyncio and trio."""
    cluster = _default_cluster(join_urls(urls), tls, credential_file)
    return await lock_for_grab(cluster, "", name, ttl, wait, value)._grab_async()


def release(
    name: str,
    token: int,
    *,
    urls: Sequence[str] = "",
    tls: ssl.SSLContext | None = None,
    credential_file: str | os.PathLike[str] | None = None,
) -> None:
    """Is `Client.release` on the default client. `Lock` describes the last three arguments."""
    release_in(_default_cluster(join_urls(urls), tls, credential_file), name, token)


async def release_async(
    name: str,
    token: int,
    *,
    urls: Sequence[str] = "",
    tls: ssl.SSLContext | None = None,
    credential_file: str | os.PathLike[str] | None = None,
) -> None:
    """Is `release` for asyncio and trio."""
    await release_in_async(_default_cluster(join_urls(urls), tls, credential_file), name, token)


def lock_for_grab(cluster: Cluster, owner: str, name: str, ttl: float, wait: float | None, value: str) -> Lock:
    """Returns a lock whose ticket is detached for `ttl` seconds after its grant."""
    ttl = _seconds("ttl", ttl, 1, DAY)
    request = make_request(name, min(ttl, MAX_TICKET_TTL), wait, 0, owner, value)._replace(grab_ttl=ttl)
    return Lock._create(lambda: request, lambda: cluster, None, name)


def release_in(cluster: Cluster, name: str, token: int) -> None:
    waiter = blocking_waiter()
    query = post_query(cluster, Release(name, token, waiter))
    waiter.wait()
    query.result()


async def release_in_async(cluster: Cluster, name: str, token: int) -> None:
    waiter = task_waiter()
    query = post_query(cluster, Release(name, token, waiter))
    await waiter.wait()
    query.result()


class Release(Query):
    """A release by token. It is retried like a query, but must remember whether an attempt may have been executed."""

    def __init__(self, name: str, token: int, waiter: Waiter) -> None:
        super().__init__(check_name(name), waiter.wake)
        if isinstance(token, bool) or not isinstance(token, int):
            raise TypeError(f"token must be an int, not {type(token).__name__}")
        if not 0 < token < 2**64:
            raise ValueError(f"token must be 1 to 2**64 - 1, not {token}")
        self._token = token
        self._maybe_executed = False

    def request(self) -> tuple[str, str]:
        return f"/v1/locks/{urllib.parse.quote(self.name, safe='')}/release", f'{{"token":"{self._token:d}"}}'

    def decode(self, call: Call, response: Response) -> Error | None:
        try:
            if (body := decode_object(response)).get("status") != "OK":
                raise Failure(f"unexpected answer {body!r:.200}")
        except Failure as failure:
            is_unclear = failure.status != 0 and not failure.is_final and failure.cause in ("", "UNKNOWN")
            self._maybe_executed |= is_unclear or call.unanswered > 0
            if failure.cause != "STALE_TOKEN":
                raise
            return Lost(f"the lock {self.name!r} is not held with token {self._token}")
        return None

    def result(self) -> None:
        # The refusal of a retry must not claim that nothing was done: it may be the effect of the first attempt.
        if self.outcome and self._maybe_executed:
            self.outcome = Unavailable(f"the outcome is not known: an attempt may have been executed ({self.outcome})")
        super().result()
