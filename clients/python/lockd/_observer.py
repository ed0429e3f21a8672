"""Times the wait and the hold of a lock for its client's observer."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal

from ._errors import Busy, Error
from ._log import logger
from ._reactor import current_reactor
from ._system import now, start_thread

Kind = Literal["wait", "hold"]
Outcome = Literal["granted", "busy", "canceled", "failed", "released", "lost"]


@dataclass(frozen=True)
class Observation:
    """A wait or a hold that has ended.

    Attributes:
        kind: "wait" or "hold".
        name: the lock's name, or the first name of a set.
        names: all names.
        outcome: "granted", "busy", "canceled" or "failed" for a wait, and "released" or "lost" for a hold.
        start: when it began, in seconds since the epoch.
        duration: in seconds. A hold ends when the caller begins the release.
    """

    kind: Kind
    name: str
    names: tuple[str, ...]
    outcome: Outcome
    start: float
    duration: float


class Stopwatch:
    """Reports a wait and its hold once each, however often and on however many threads they are ended."""

    def __init__(self, observer: Callable[[Observation], object], names: tuple[str, ...]) -> None:
        self._observer = observer
        self._names = names
        self._running: dict[Kind, tuple[float, float]] = {"wait": (time.time(), now())}

    def grant(self) -> None:
        granted_at = now()
        self._running["hold"] = time.time(), granted_at
        self._report("wait", "granted", granted_at)

    def fail(self, error: BaseException) -> None:
        if isinstance(error, Busy):
            self._report("wait", "busy", now())
        else:  # any other exception than the client's has interrupted the wait, as that of a signal handler does
            self._report("wait", "failed" if isinstance(error, (Error, RuntimeError)) else "canceled", now())

    def release(self, left_at: float, *, lost: bool) -> None:
        self._report("hold", "lost" if lost else "released", left_at)

    def _report(self, kind: Kind, outcome: Outcome, ended_at: float) -> None:
        if not (running := self._running.pop(kind, None)):
            return
        start, began_at = running
        observation = Observation(kind, self._names[0], self._names, outcome, start, ended_at - began_at)
        if current_reactor().can_answer():
            self._call(observation)
        else:  # the garbage collector may end a block on the thread that renews the leases
            with contextlib.suppress(RuntimeError):  # the interpreter is shutting down
                start_thread(self._call, observation)

    def _call(self, observation: Observation) -> None:
        try:
            self._observer(observation)
        except Exception:
            logger.exception("the observer has raised an exception")
