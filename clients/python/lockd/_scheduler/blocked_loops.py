"""For programs whose event loop or thread is blocked: other machines lose one TTL, and not one for each waiter.

The background thread renews a grant while it is offered. If the grant is not taken within a TTL or 45 s, whichever is
shorter, all places and untaken grants of that loop are given back. When one of its callers runs again, they all queue
anew in their order. Even one whose limit has passed gets the time to ask: its lock may be free.
"""

import math

from . import order
from .context import Context
from .ticket import Ticket


def withdraw_loop(context: Context, ticket: Ticket, why: str) -> None:
    """Withdraws a ticket that was taken back, and its loop. Its caller was woken, and will resume or release."""
    context.log(ticket.request.log_level, f"{ticket} is given back: {why}; its caller will ask again if it ever runs")
    _withdraw(context, ticket)
    withdraw_all(context, [each for each in context.tickets if each.caller.loop == ticket.caller.loop])


def withdraw_all(context: Context, tickets: list[Ticket]) -> None:
    for ticket in reversed(tickets):  # so that none asks in the place of another
        if ticket.phase == "waiting" or ticket.take_back():
            _withdraw(context, ticket)


def _withdraw(context: Context, ticket: Ticket) -> None:
    context.blocked_loops.add(ticket.caller.loop)
    order.suspend(context, ticket, "withdraw")
    ticket.outage.since, ticket.outage.limit = math.inf, ""
    context.expiries.cancel(ticket)
    context.sends.set(ticket, context.now + ticket.request.patience)


def resume(context: Context, loop: int) -> None:
    if loop in context.blocked_loops:
        context.blocked_loops.remove(loop)
        for ticket in [each for each in context.tickets if each.phase == "withdrawn" and each.caller.loop == loop]:
            ticket.move("resume")
            ticket.wait.limit_at = max(ticket.wait.limit_at, context.now + context.members.timeout)
            context.sends.cancel(ticket)
            order.join(context, ticket)
