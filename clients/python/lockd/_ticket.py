"""The state of one request for a lock, from the caller's first step until the servers have forgotten it."""

from __future__ import annotations

import enum
import math
from collections.abc import Callable
from typing import TYPE_CHECKING

from ._errors import Error, Lost, Revoked
from ._events import Revocation
from ._request import Request

if TYPE_CHECKING:
    from ._outbox import Lane
    from ._turns import Queue

NO_ID = "0"


class Phase(enum.IntEnum):
    NEW = enum.auto()
    SPARE = enum.auto()  # has no caller: it is fetched in advance, and gives its ID to a later ticket
    WAITING = enum.auto()
    HELD = enum.auto()
    LOST = enum.auto()  # no call is made until the caller leaves: the end of a revoked ticket passes its lock on
    ENDING = enum.auto()
    ENDED = enum.auto()


class Caller:
    """What the scheduler knows of the code that wants a lock. The methods neither block nor raise."""

    loop = 0  # is equal for callers that stand still together, like the tasks of one event loop

    def wake(self) -> None:
        """The ticket has a grant to take, or an error."""

    def report_loss(self, error: Lost) -> None:
        """The lock is lost."""

    def is_gone(self) -> bool:
        """Returns whether the code that would release the lock can never run again."""
        return False


class Ticket:
    """Only the background thread writes to a ticket, except for three flags, and for `take`."""

    # The defaults are on the class, because most tickets change few of them.

    # The flags.
    accepted = False  # the grant has reached the caller
    left = False  # the caller has released the lock, or has given up its wait
    lost = False

    # What the caller reads.
    token = 0
    seat = 0
    tokens: tuple[int, ...] = ()  # of a set
    deadline = math.inf
    error: Error | None = None
    loss = "its lease ran out"
    revocation: Revocation | None = None
    revoked_name = ""  # which lock of a set
    withdrawn = False  # it asks for nothing until its caller's loop runs again

    phase = Phase.NEW
    id = NO_ID
    item = ""  # the JSON of the next call, kept for as long as it does not change
    queue: Queue | None = None  # while it has a turn there
    lane: Lane | None = None  # in which it was last ready
    call: object = None  # the latest call in flight that carries the ticket
    started = 0.0
    wait_ends = math.inf  # the caller's limit
    place_ends = math.inf  # from then on, the servers may have ended the wait before a call reaches them
    offer_ends = math.inf  # when a grant is taken back
    ending_since = math.inf
    wants_spare = False
    tries_spare = False  # its ID is that of a spare, and the servers have not answered it yet
    asked = False  # its ID may have a place or a grant
    queued = False  # the last call has found it in the servers' queue
    contended = False  # there is evidence that the lock was taken during the wait
    is_behind = False  # another waiter of the client will be granted the lock first
    since = 0  # Members.failures at the last answer
    stalled_at = math.inf  # the first failure since the last answer
    limit = ""  # the limit of the service that the last refusal has named
    denial: Error | None = None  # if the last answer was one
    denied_at = math.inf  # the first denial since another answer
    restarts = 0  # how often a set has given its names back at a limit
    restarted_for = ""  # that limit
    first_restart = math.inf
    overdue = False

    def __init__(self, request: Request, caller: Caller) -> None:
        self.request = request
        self.caller = caller
        self._offer: list[bool] = []  # has an element while a grant is neither taken nor taken back
        self.listeners: list[Callable[[], None]] = []  # are called when the end is confirmed or overdue

    def __str__(self) -> str:
        seat = f"seat {self.seat} of " if self.seat else ""
        tokens = f"tokens {list(self.tokens)}" if self.tokens else f"token {self.token}"
        return f"{seat}{self.request.title} with {tokens}"

    def is_valid(self, now: float) -> bool:
        """Returns whether the lock is neither lost nor left. Whoever sees the deadline pass makes the loss final."""
        if now >= self.deadline and not self.left:
            self.lost = True
        return not (self.lost or self.left)

    @property
    def is_unplaced(self) -> bool:
        return self.queue is not None and self in self.queue.unplaced

    @property
    def is_offered(self) -> bool:
        return bool(self._offer)

    def offer(self) -> None:
        self._offer.append(True)

    def take(self) -> bool:
        """Takes the grant that is offered. A pop is atomic, so either the caller gets it or the scheduler does."""
        try:
            return bool(self._offer) and self._offer.pop()
        except IndexError:
            return False

    def identify(self, id: str, token: int = 0) -> None:
        if id != self.id or token != self.token:
            self.id, self.token, self.item = id, token, ""

    def loss_error(self) -> Lost:
        lost = f"{self} was lost"
        if cause := self.revocation:
            subject = repr(self.revoked_name) if self.revoked_name else "it"
            return Revoked(
                f"{lost}: {subject} {_explain(cause)}", by=cause.by, reason=cause.reason, at_most=cause.at_most
            )
        return Lost(f"{lost}: {self.loss}")


def _explain(revocation: Revocation) -> str:
    if revocation.at_most:
        return f"was revoked after its maximum time of {revocation.at_most:.10g} s"
    by = f" by {revocation.by}" if revocation.by else ""
    return f"was revoked{by}: {revocation.reason}" if revocation.reason else f"was revoked{by}"
