"""`spread` and `spread_async` on the default client. They import asyncio only when they are called."""

from __future__ import annotations

import os
import ssl
import threading
from collections.abc import Awaitable, Callable, Sequence

from ._lock import Lock, _default_cluster
from ._settings import join_urls


def spread(
    group: str,
    parts: Sequence[str] | Callable[[], Sequence[str]],
    work: Callable[[str, Lock, threading.Event], object],
    *,
    stop: threading.Event | None = None,
    ttl: float = 10,
    urls: Sequence[str] = "",
    tls: ssl.SSLContext | None = None,
    credential_file: str | os.PathLike[str] | None = None,
) -> None:
    """Shares the parts evenly among the group's workers, and works on this worker's share until `stop` is set.

    `work(part, lock, stopped)` runs on a thread for each part, and must return when the event `stopped` is set. The
    part's lock is released only then. If `work` returns earlier, the worker keeps the part. The call outlives outages,
    and ends only after all calls of `work` have returned. `Lock` describes the other arguments.

    If `work` raises an Exception, the worker logs it, keeps the lock, and calls `work` again with backoff. At the
    fifth failure in a row, it releases the part, and lets the other workers go first.

    `parts` has up to 100,000 names, and a repeated one counts once. It may be a function, which is called on a thread
    at the start and then once in each TTL. That may return no parts, and a name that no lock can have is logged and
    skipped. After a later call has failed, the worker logs the error, and keeps its last list.

    Raises:
        Denied: the client has no right to take or to watch the group's locks.
        Error: the servers refuse the group's locks.
        Exception: the first call of the function `parts` has raised it, or has returned an invalid list.
        KeyboardInterrupt, SystemExit: `work` has raised it before it was told to stop, or `parts` has.
    """
    from ._spread_calls import spread_threads

    spread_threads(_default_cluster(join_urls(urls), tls, credential_file), "", group, parts, work, ttl, stop)


async def spread_async(
    group: str,
    parts: Sequence[str] | Callable[[], Sequence[str] | Awaitable[Sequence[str]]],
    work: Callable[[str, Lock], Awaitable[object]],
    *,
    ttl: float = 10,
    urls: Sequence[str] = "",
    tls: ssl.SSLContext | None = None,
    credential_file: str | os.PathLike[str] | None = None,
) -> None:
    """Is `spread` for asyncio, and runs until it is cancelled. `work(part, lock)` is stopped by cancelling its task.

    `parts` may also be a coroutine function. The worker warns when the event loop is blocked for longer than a TTL.
    """
    from ._spread_calls import spread_tasks

    await spread_tasks(_default_cluster(join_urls(urls), tls, credential_file), "", group, parts, work, ttl)
