"""Logging for the background thread, which must not wait for a handler or for its mutex."""

from __future__ import annotations

import contextlib
import logging

from ._system import Worker

logger = logging.getLogger("lockd")

MAX_BACKLOG = 4096


class Log:
    """Hands messages to the logger on another thread. While a handler is stuck, it drops what exceeds the backlog."""

    def __init__(self) -> None:
        self._worker: Worker[tuple[int, str, BaseException | None]] = Worker(self._emit)

    def write(self, level: int, message: str, error: BaseException | None = None) -> None:
        if self._worker.inbox.qsize() < MAX_BACKLOG:
            with contextlib.suppress(RuntimeError):  # no thread can be started: the message stays in the inbox
                self._worker.post((level, message, error))

    def flush(self, timeout: float) -> None:
        if self._worker.serving.acquire(timeout=timeout):
            try:
                self._emit()
            finally:
                self._worker.serving.release()

    def _emit(self) -> None:
        while not self._worker.inbox.empty():
            level, message, error = self._worker.inbox.get()
            logger.log(level, message, exc_info=error)
