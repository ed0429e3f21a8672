"""For programs whose event loop or thread is blocked: each grant that nobody takes would cost other machines a TTL.

A grant is renewed while it is offered. If its caller has not taken it within its TTL (45 s at most), it is given back,
and so are the places and the untaken grants of that whole loop. When the loop runs again, its callers queue anew in
their order, and see no error unless their limits have passed.
"""

import logging
import math

from . import order
from .context import Context
from .ticket import Ticket


def withdraw_loop(context: Context, ticket: Ticket, why: str) -> None:
    """Takes a ticket whose grant was taken back. Its caller was woken, and calls `resume` or `release` when it runs."""
    context.log(logging.WARNING, f"{ticket} is given back: {why}; its caller will ask again if it ever runs")
    _withdraw(context, ticket)
    withdraw_all(context, [each for each in context.tickets if each.caller.loop == ticket.caller.loop])


def withdraw_all(context: Context, tickets: list[Ticket]) -> None:
    for ticket in reversed(tickets):  # so that none asks in the place of another
        if ticket.phase == "waiting" or ticket.take_back():
            _withdraw(context, ticket)


def _withdraw(context: Context, ticket: Ticket) -> None:
    context.blocked_loops.add(ticket.caller.loop)
    order.suspend(context, ticket, "withdraw")
    ticket.outage.began, ticket.outage.limit = math.inf, ""
    context.expiries.set(ticket, ticket.wait.limit_at)
    context.sends.set(ticket, context.now + ticket.request.patience)


def resume(context: Context, loop: int) -> None:
    if loop in context.blocked_loops:
        context.blocked_loops.remove(loop)
        for ticket in [each for each in context.tickets if each.phase == "withdrawn" and each.caller.loop == loop]:
            if context.now < ticket.wait.limit_at:
                ticket.move("resume")
                context.sends.cancel(ticket)
                order.join(context, ticket)
