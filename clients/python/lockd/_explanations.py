"""Says why a wait has ended without the lock, and why a renewal or a release has not been confirmed."""

from __future__ import annotations

from ._errors import Busy, Denied, Error, Unavailable
from ._members import DENIAL_PATIENCE, DENIAL_PAUSE, Members
from ._ticket import Ticket


def why_not(ticket: Ticket, members: Members, now: float, *, is_held_here: bool) -> Error:
    """Returns the error of a waiter. Busy needs evidence: an answer of the servers, or a holder in the same client."""
    first = ticket.queue.first() if ticket.queue else ticket  # later waiters may have had no call of their own
    title = ticket.request.title
    for each in ticket, first:
        if each.denial and now <= each.denied_at + DENIAL_PATIENCE + DENIAL_PAUSE:
            return Denied(*each.denial.args)
    if limit := _limit(first) or ("" if first.contended else _limit(ticket)):
        return Unavailable(f"lockd refuses {title} for now: {limit}")
    is_taken = ticket.contended or first.contended or is_held_here
    if is_taken and ticket.request.wait != 0 and not members.all_failed(first.since):
        return busy(ticket)
    if ticket.withdrawn:
        return Unavailable(f"the wait for {title} has ended while its caller's thread or event loop stood still")
    return Unavailable(f"no lockd server answers: {members.problems(first.since)}")


def busy(ticket: Ticket) -> Busy:
    return Busy(f"{ticket.request.title} is busy")


def obstacle(ticket: Ticket, members: Members) -> str:
    """Returns what has kept a renewal or a release from being confirmed."""
    if ticket.limit:
        return ticket.limit
    if ticket.call or members.failures > ticket.since:
        return members.problems(ticket.since)
    return "this process was paused, or its GIL was held, for too long"


def _limit(ticket: Ticket) -> str:
    return ticket.limit or ("" if ticket.queued else ticket.restarted_for)
