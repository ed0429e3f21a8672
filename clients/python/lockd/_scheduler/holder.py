"""Offers a grant to its caller, and renews its lease, so that a caller keeps its lock however long its work takes."""

from .._protocol import Call
from . import blocked_loops, callers, grabs
from .context import Context
from .explanations import lease_ran_out
from .items import Answer
from .ticket import Ticket


def grant(context: Context, ticket: Ticket, call: Call, answer: Answer) -> None:
    ticket.move("grant")
    for name in ticket.request.names or (ticket.request.name,):
        context.holders.setdefault(name, set()).add(ticket)
    _extend(context, ticket, call, answer)
    if ticket.request.grab_ttl:
        grabs.start_detach(context, ticket)
        _set_expiry(context, ticket)
    else:
        offer(context, ticket)


def offer(context: Context, ticket: Ticket) -> None:
    ticket.detach, ticket.offer_ends = None, context.now + ticket.request.patience
    _set_expiry(context, ticket)
    ticket.offer.append(True)
    ticket.caller.wake()


def _extend(context: Context, ticket: Ticket, call: Call, answer: Answer) -> None:
    ticket.deadline = call.sent + answer.lease
    context.renewals.set(ticket, call.sent + answer.next)


def _set_expiry(context: Context, ticket: Ticket) -> None:
    context.expiries.set(ticket, ticket.deadline if ticket.accepted else min(ticket.deadline, ticket.offer_ends))


def renew_due(context: Context) -> None:
    horizon = context.now
    while ticket := context.renewals.pop(horizon):
        if horizon == context.now:
            horizon += ticket.request.ttl / 12  # those that are nearly due go along
        callers.send(context, ticket)


def answered(context: Context, ticket: Ticket, call: Call, answer: Answer) -> None:
    if answer.state != "HELD" or answer.token != ticket.token:
        ticket.revocation, ticket.revoked_name = answer.revocation, answer.revoked_name
        _lose(context, ticket, answer.message or "the servers say that it has expired, or was released by force")
    elif not ticket.is_valid(context.now):
        _lose(context, ticket, "its lease ran out before the answer to its renewal arrived")
    else:
        _extend(context, ticket, call, answer)
        _set_expiry(context, ticket)


def time_out(context: Context, ticket: Ticket) -> None:
    """Handles the end of the lease, or of the offer."""
    if ticket.lost or context.now >= ticket.deadline:
        _lose(context, ticket, lease_ran_out(context, ticket))
    elif callers.end_if_abandoned(context, ticket):
        return
    elif ticket.detach:
        grabs.ask_again(context, ticket, context.members.problems(ticket.outage.failures))
    elif ticket.take_back():
        blocked_loops.withdraw_loop(context, ticket, "its caller has not taken the grant")
    else:
        context.expiries.set(ticket, ticket.deadline)


def _lose(context: Context, ticket: Ticket, why: str) -> None:
    if ticket.left and (ticket.offer or ticket.detach or not ticket.lost):  # it was released in time
        callers.release(context, ticket)
    elif ticket.detach:
        grabs.ask_again(context, ticket, why)
    elif ticket.take_back():
        blocked_loops.withdraw_loop(context, ticket, why)
    elif not callers.hand_over(context, ticket):
        callers.report_loss(context, ticket, why)
