"""A ticket is one request for a lock, from the caller's first step until the servers have forgotten it."""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Literal, get_args

from .._errors import Error, Lost, Revoked
from .._events import Revocation
from .._request import Request

NO_ID = "0"

Phase = Literal[
    "new",
    "spare",  # has no caller: it is fetched in advance, and gives its ID to a later ticket
    "waiting",  # asks the servers for its lock, or waits for its line to let it ask
    "busy",  # has no ID and makes no call: the servers have ended its wait, and its caller's limit is near
    "withdrawn",  # has no ID and makes no call, because its caller's loop is blocked. Its limit has no effect
    "holding",  # is renewed. Its grant is only an offer until the caller takes it
    "lost",  # makes no call until its caller leaves, because a release might pass the lock on while the work runs
    "handed over",  # makes no call: it is detached, and its caller has the token of the grab
    "ending",  # its ID is being released at the servers. Without an ID it ends at once
    "ended",
]

# These are all changes of the phase. An event can't occur in a phase that its row leaves out.
TRANSITIONS: dict[str, dict[Phase, Phase]] = {
    "acquire": {"new": "waiting"},
    # The servers grant the lock, and the caller is woken to take it. While it is offered, the limit has no effect.
    "grant": {"waiting": "holding"},
    # The caller has not taken the grant in time, or never will. "withdraw" or "give up" follows at once.
    # A grab whose ticket could not be detached may also go on waiting.
    "take back": {"holding": "waiting"},
    "end early": {"waiting": "busy"},
    # A grant to the caller's loop was taken back because nobody took it, or the process exits.
    "withdraw": {"waiting": "withdrawn"},
    # The caller's loop runs again. The ticket queues anew, with a new ID.
    "resume": {"withdrawn": "waiting"},
    # The caller gets an error: its limit has come, it has left, its client is closed, or the servers fail or refuse.
    "give up": {"waiting": "ending", "busy": "ending", "withdrawn": "ending"},
    # The caller has taken the grant, and the lease runs out, the servers end it, or the client is closed.
    "lose": {"holding": "lost"},
    # The caller of a grab has taken the grant. If it is interrupted before it returns, "release" follows.
    "hand over": {"holding": "handed over"},
    # The caller leaves its block, or a spare is not needed. A new ticket takes over each ID that is discarded.
    "release": {"holding": "ending", "lost": "ending", "handed over": "ending", "spare": "ending", "new": "ending"},
    # The release is confirmed or given up. A spare has given its ID away, or its call has failed.
    "forget": {"ending": "ended", "spare": "ended"},
    "crash": dict.fromkeys(get_args(Phase), "ended"),
}


class Caller:
    """What the scheduler knows of the code that wants a lock. The methods neither block nor raise."""

    loop = 0  # is equal for callers that are blocked together, like the tasks of one event loop

    def wake(self) -> None:
        """The ticket has a grant to take, or an error."""

    def report_loss(self, error: Lost) -> None:
        """The lock is lost."""

    def is_gone(self) -> bool:
        """Returns whether the code that would release the lock can never run again."""
        return False


NOBODY = Caller()


class Wait:
    """The caller's wait. It goes on through the phases "waiting", "busy" and "withdrawn", whatever the ticket's ID."""

    began = 0.0  # when it has last joined its line
    limit_at = math.inf
    was_busy = False  # there is evidence that the lock was taken during the wait
    was_lost = False  # it has lost a place, so it is not passed over again: on a bad link it could starve
    refusal: tuple[float, Error] | None = None  # since when all answers have been refusals, and the last of them
    restarts = (math.inf, 0)  # since when and how often a set has given its names back at a limit
    restarted_for = ""  # that limit
    detaches = 0  # how many grants a grab has tried to detach


class Place:
    """What is known of the ticket's ID at the servers, from the phase "waiting" on. Each ID has its own record."""

    tries_spare = False  # the ID is that of a spare, and the servers have not answered it yet
    has_asked = False  # it may have a place or a grant
    may_be_detached = False  # a detach was started. Even one without an answer may have been executed
    is_queued = False  # the last call has found it in the servers' queue
    is_behind = False  # another waiter of the client will be granted the lock first
    lapses_at = math.inf  # from then on, the servers may have ended the wait before a call reaches them


class Outage:
    """The failures that a ticket has met since its last answer, in any phase."""

    failures = 0  # Members.failures at that answer
    since = math.inf  # the time of the first
    limit = ""  # the limit of the service that the last refusal has named


class Detach:
    """The attempt to detach one grant of a grab."""

    failed_at = math.inf  # the time of the first failure
    refused_at = math.inf  # since when all answers have been refusals


class Ticket:
    """Only the background thread writes to a ticket, except for the first three fields, and for `take`."""

    accepted = False  # the grant has reached the caller
    left = False  # the caller has released the lock, or has given up its wait
    lost = False

    id = NO_ID
    item = ""  # the JSON of the next call, kept for as long as it does not change
    call: object = None  # the latest call in flight that carries the ticket
    wants_spare = False  # a spare is fetched along with its release

    # "holding"
    token = 0
    seat = 0
    tokens: tuple[int, ...] = ()  # of a set
    deadline = math.inf
    offer_ends = math.inf  # when the grant is taken back
    detach: Detach | None = None  # while this is set, the grant of a grab is not offered yet

    # "lost"
    loss = "its lease ran out"
    revocation: Revocation | None = None
    revoked_name = ""  # which lock of a set

    # "ending" and "ended"
    error: Error | None = None  # why the caller gets no lock
    expires_at = math.inf  # at the servers
    overdue = False  # all members have failed its release

    def __init__(self, request: Request, caller: Caller = NOBODY, phase: Phase = "new") -> None:
        self.request, self.caller, self.phase = request, caller, phase
        self.wait, self.place, self.outage = Wait(), Place(), Outage()
        self.offer: list[bool] = []  # has an element while a grant is neither taken nor taken back
        self.listeners: list[Callable[[], None]] = []  # are called when the end is confirmed or overdue

    def __str__(self) -> str:
        seat = f"seat {self.seat} of " if self.seat else ""
        tokens = f"tokens {list(self.tokens)}" if self.tokens else f"token {self.token}"
        return f"{seat}{self.request.title} with {tokens}"

    def move(self, event: str) -> None:
        self.phase = TRANSITIONS[event][self.phase]

    @property
    def caller_waits(self) -> bool:
        return self.phase in ("waiting", "busy", "withdrawn")

    def is_valid(self, now: float) -> bool:
        """Returns whether the lock is neither lost nor left. Whoever sees the deadline pass makes the loss final."""
        if now >= self.deadline and not self.left:
            self.lost = True
        return not (self.lost or self.left)

    def take(self) -> bool:
        """Takes the grant that is offered. A pop is atomic, so either the caller gets it or the scheduler does."""
        try:
            return bool(self.offer) and self.offer.pop()
        except IndexError:
            return False

    def take_back(self) -> bool:
        """Returns true if the ticket has a grant that its caller has not taken, and now never will."""
        if self.detach or self.take():
            self.deadline, self.lost, self.revocation, self.detach = math.inf, False, None, None
            self.move("take back")
            return True
        if self.phase == "holding":
            self.accepted = True  # the caller may be just about to say so
        return False

    def identify(self, id: str, token: int = 0) -> None:
        if id != self.id or token != self.token:
            self.id, self.token, self.item = id, token, ""

    def notify(self) -> None:
        while self.listeners:
            self.listeners.pop()()

    def report_loss(self, why: str) -> None:
        self.loss, self.lost = why, True
        self.caller.report_loss(self.loss_error())
        self.move("lose")

    def loss_error(self) -> Lost:
        if not (cause := self.revocation):
            return Lost(f"{self} was lost: {self.loss}")
        if cause.at_most:
            how = f" after its maximum time of {cause.at_most:.10g} s"
        else:
            how = (f" by {cause.by}" if cause.by else "") + (f": {cause.reason}" if cause.reason else "")
        message = f"{self} was lost: {repr(self.revoked_name) if self.revoked_name else 'it'} was revoked{how}"
        return Revoked(message, by=cause.by, reason=cause.reason, at_most=cause.at_most)
