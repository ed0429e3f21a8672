"""For locks that outlive their process: "Grab" in docs/reference/clients.md.

A grab waits like any other ticket. Its grant is offered only when the ticket is detached, and is renewed until then.
So whatever ends a wait also frees the lock, up to the moment at which the caller takes the offer.
"""

import math

from .._errors import Unavailable
from .._members import REFUSAL_PATIENCE, RETRY_PAUSE
from .._protocol import Failure, Response
from .._request import MAX_TRY_TIME
from . import callers, order
from .context import Context
from .detaches import DetachCall
from .dispatcher import HoldCall
from .items import decode_detach
from .ticket import Detach, Outage, Ticket

MAX_ATTEMPTS = 3  # grants that one grab tries to detach
DETACH_PATIENCE = 10.0  # for how long one attempt is retried while the ticket's renewals succeed
LEASE_SHARE = 0.99  # of a TTL, which allows for clock drift


def complete_check(context: Context, call: HoldCall, response: Response) -> None:
    """Lets the grabs in a detach of session 0 go on. Raises Failure if the response says nothing about the cluster."""
    try:
        decode_detach(response)
    except Failure as failure:
        if failure.status == 401 or not (failure.is_final or failure.status == 200):
            raise
        context.dispatcher.can_detach = failure.cause == "UNKNOWN_SESSION"
    call.member.heard_at = context.now
    for ticket in call.tickets():
        if not context.dispatcher.can_detach:
            _use_minimum_time(ticket)
        context.dispatcher.submit(ticket)


def _use_minimum_time(ticket: Ticket) -> None:
    """Is for clusters below version 12. The caller releases the ticket at once, and the minimum time keeps the lock."""
    ticket.request, ticket.item = ticket.request._replace(at_least=ticket.request.grab_ttl, grab_ttl=0), ""


def start_detach(context: Context, ticket: Ticket) -> None:
    """A grant at the last moment of a limited wait still gets the time for a failover."""
    ticket.wait.detaches += 1
    ticket.place.may_be_detached = True
    ticket.offer_ends = max(ticket.wait.limit_at, context.now + MAX_TRY_TIME)
    context.detaches.submit(ticket, Detach())


def complete_detach(context: Context, call: DetachCall, response: Response) -> bool:
    """Returns whether the ticket is detached now, and its grant is to be offered."""
    ticket = call.ticket
    context.detaches.in_flight.remove(call)
    if ticket.detach is not call.detach:
        return False
    try:
        decode_detach(response)
    except Failure as failure:
        _failed(context, call, failure)
        return False
    ticket.deadline = max(ticket.deadline, call.sent + ticket.request.ttl * LEASE_SHARE)
    if context.now >= ticket.deadline:
        ask_again(context, ticket, "the answer has arrived too late")
        return False
    return True


def _failed(context: Context, call: DetachCall, failure: Failure) -> None:
    ticket, detach = call.ticket, call.detach
    detach.failed_at = min(detach.failed_at, context.now)
    detach.refused_at = min(detach.refused_at, context.now) if failure.is_final else math.inf
    is_refused = context.now >= detach.refused_at + REFUSAL_PATIENCE
    is_blocked = failure.status in (404, 405, 501) or (failure.status == 403 and not failure.cause)
    if failure.cause in ("UNKNOWN_SESSION", "STALE_TOKEN"):
        ask_again(context, ticket, "it was lost or revoked")
    elif failure.cause == "UNSUPPORTED" or (is_refused and is_blocked):
        _fall_back(context, ticket)
    elif is_refused:
        ticket.take_back()
        callers.give_up(context, ticket, failure.as_error(call.member))
    elif context.now >= detach.failed_at + DETACH_PATIENCE:
        ask_again(context, ticket, f"{call.member.address}: {failure}")
    else:
        if context.now >= call.deadline:
            context.members.note_timeout(call.deadline - call.sent)
        context.members.blame(call.member, str(failure), context.now)
        context.detaches.paused_until = context.now + RETRY_PAUSE
        context.detaches.submit(ticket, detach)


def ask_again(context: Context, ticket: Ticket, why: str) -> None:
    """Has a grab whose grant could not be detached wait again.

    It keeps its ID. After an outage the servers may still count that as the holder, and a new one would find it busy.
    """
    _take_back(context, ticket)
    if ticket.wait.detaches < MAX_ATTEMPTS and context.now < ticket.wait.limit_at:
        order.join(context, ticket)
    else:
        callers.give_up(context, ticket, Unavailable(f"{ticket.request.title} could not be detached: {why}"))


def _fall_back(context: Context, ticket: Ticket) -> None:
    """Begins again with a minimum time. If it asked before the old ID has ended, it would find its own lock busy."""
    context.dispatcher.can_detach = False
    _take_back(context, ticket)
    discarded = order.discard_id(context, ticket)
    context.delays.cancel(discarded)  # or it would call `rejoin` after a second, even without an answer
    _use_minimum_time(ticket)
    place = ticket.place

    def rejoin() -> None:
        if ticket.phase == "waiting" and ticket.place is place:  # otherwise it has ended, or was withdrawn meanwhile
            ticket.wait.limit_at = max(ticket.wait.limit_at, context.now + context.members.timeout)
            order.join(context, ticket)

    discarded.listeners.append(rejoin)


def _take_back(context: Context, ticket: Ticket) -> None:
    ticket.take_back()
    ticket.outage, ticket.wait.was_busy = Outage(), False
    context.stop_calling(ticket)
    context.expiries.cancel(ticket)
