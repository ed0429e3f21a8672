"""The caller's side of one ticket."""

from __future__ import annotations

import contextlib
import contextvars
import functools
from collections.abc import Callable
from typing import TypeVar

from ._block import watch_block
from ._errors import Error, Lost
from ._log import logger
from ._reactor import Cluster, current_reactor
from ._request import Request
from ._scheduler.ticket import Caller, Ticket
from ._system import now, start_thread
from ._waiters import Waiter, blocking_waiter, task_waiter

E = TypeVar("E", bound=Error)


class Claim(Caller):
    def __init__(
        self, cluster: Cluster, request: Request, waiter: Waiter, on_lost: Callable[[Lost], object] | None
    ) -> None:
        self._reactor = current_reactor()
        self._cluster = cluster
        self._waiter = waiter
        self._on_lost = functools.partial(contextvars.copy_context().run, on_lost) if on_lost else None
        self._asked_at = self._answered_at = now()
        self._is_handed_over = False
        self._block: Callable[[], object] | None = None
        self.loop = waiter.loop_key or id(self)
        self.ticket = Ticket(request, self)

    @property
    def held(self) -> bool:
        return self.ticket.accepted and self.is_ours() and self.ticket.is_valid(now())

    @property
    def is_held_without_block(self) -> bool:
        """Whether only a call of `release` can end the lock."""
        return not (self.ticket.left or self._block or self._is_handed_over) and self.held

    def bind_to_block(self, manager: object) -> None:
        """If a `with` statement is entering the manager, the ticket ends with its block at the latest."""
        self._block = watch_block(manager, lambda _: self.leave())

    def start(self) -> None:
        if not self._reactor.can_answer():
            raise RuntimeError("a lock can't be acquired in a finalizer, or while the interpreter shuts down")
        self._cluster.refresh_credential()
        self._reactor.post(self._cluster, lambda scheduler, time: scheduler.acquire(self.ticket, time))

    def accept(self) -> int:
        """Returns the token after the wait, or raises the reason why there is none.

        Returns 0 if the caller has been delayed for so long that the grant is gone. It must call `resume` then.
        """
        self._answered_at = now()
        if error := self.ticket.error:
            self.ticket.left, self._block = True, None
            raise self._label(error)
        if self._answered_at >= self.ticket.deadline or not self.ticket.take():
            return 0
        self.ticket.accepted = True
        logger.debug("acquired %s", self.ticket)
        return self.ticket.token

    def resume(self, waiter: Waiter) -> None:
        self._waiter = waiter
        self._reactor.post(self._cluster, lambda scheduler, time: scheduler.resume(self.ticket, time))

    def hand_over(self) -> None:
        """Has the detached ticket of a grab forgotten. `leave` can still free its lock."""
        self._is_handed_over = True
        self._reactor.post(self._cluster, lambda scheduler, time: scheduler.hand_over(self.ticket, time))

    def leave(self, waiter: Waiter | None = None) -> None:
        """Starts the end of the ticket. It does not block, and is safe to repeat and to interrupt."""
        if self.is_ours():
            self.ticket.is_valid(now())  # decides whether the lock has lasted until now
            self.ticket.left = True
            done = functools.partial(self._reactor.wake_last, waiter) if waiter else None
            self._reactor.post(self._cluster, lambda scheduler, time: scheduler.release(self.ticket, done, time))
        self._block = None

    def leave_and_wait(self) -> None:
        if self.is_ours() and self._reactor.can_answer():
            waiter = blocking_waiter()
            self.leave(waiter)
            waiter.wait()
        else:
            self.leave()

    async def leave_and_wait_async(self) -> None:
        try:
            waiter = task_waiter()
        except RuntimeError:  # the garbage collector is closing the coroutine
            self.leave()
            return
        self.leave(waiter)
        if self.is_ours():
            await waiter.wait_for_cleanup()

    def raise_if_lost(self) -> None:
        if self.ticket.accepted and self.is_ours():
            if self.ticket.lost:
                raise self._label(self.ticket.loss_error())
            logger.debug("released %s", self.ticket)

    def is_ours(self) -> bool:
        """A forked child leaves the lock to its parent."""
        return self._reactor is current_reactor()

    def _label(self, error: E) -> E:
        error.lock_name, error.waited = self.ticket.request.name, self._answered_at - self._asked_at
        return error

    # For the background thread.

    def wake(self) -> None:
        self._reactor.wake_last(self._waiter)

    def is_gone(self) -> bool:
        if block := self._block:
            return block() is None or self._waiter.is_closed()
        return not self.ticket.accepted and self._waiter.is_closed()

    def report_loss(self, error: Lost) -> None:
        if not self._on_lost:
            return
        callback = functools.partial(self._call_back, error)
        with contextlib.suppress(RuntimeError):  # the caller's loop is closed
            self._waiter.dispatch(callback)
            return
        try:
            start_thread(callback)
        except RuntimeError as cause:
            self._reactor.warn(f"on_lost can't be called ({cause}): {error}")

    def _call_back(self, error: Lost) -> None:
        try:
            if self._on_lost and self.ticket.accepted:
                self._on_lost(self._label(error))
        except Exception:
            logger.exception("on_lost has raised an exception")
