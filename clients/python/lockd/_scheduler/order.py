"""Moves waiters into, through and out of their lines, so that the callers of one process are served in order."""

from . import releases
from .context import Context
from .ticket import NO_ID, Place, Ticket

MAX_TRY_SILENCE = 10.0  # how long a request that does not wait for its lock waits for each answer


def join(context: Context, ticket: Ticket) -> None:
    wait = ticket.request.wait
    ticket.wait.began, ticket.outage.failures = context.now, context.members.failures
    if wait is not None:
        context.expiries.set(ticket, ticket.wait.limit_at if wait else context.now + MAX_TRY_SILENCE)
    context.probes.add(ticket)
    if wait == 0 or context.lines.join(ticket):
        _ask(context, ticket)


def _ask(context: Context, ticket: Ticket) -> None:
    if ticket.id == NO_ID and (spare := context.spares.find(ticket.request)):
        context.spares.remove(spare)
        ticket.identify(spare.id)
        ticket.place.tries_spare = True
        releases.forget(context, spare)
    context.dispatcher.submit(ticket)


def leave(context: Context, ticket: Ticket) -> None:
    """Takes a ticket from its line. Those that may ask in its place inherit what it has found out."""
    line = context.lines.of(ticket)
    context.probes.remove(ticket)
    give_up_rank(context, ticket)
    for successor in context.lines.leave(ticket):
        successor.outage.failures, successor.outage.limit = ticket.outage.failures, ticket.outage.limit
        successor.outage.since = max(ticket.outage.since, successor.wait.began)
        successor.wait.was_busy |= ticket.wait.was_busy
        _ask(context, successor)
    context.dispatcher.reconsider(line)


def discard_id(context: Context, ticket: Ticket) -> Ticket:
    """Ends the ticket's ID at the servers, and returns the new ticket that does so.

    The caller goes on waiting, and no call is planned for it.
    """
    discarded = Ticket(ticket.request)
    discarded.id, discarded.place.has_asked = ticket.id, ticket.place.has_asked
    discarded.place.may_be_detached = ticket.place.may_be_detached
    releases.start(context, discarded)
    context.stop_calling(ticket)
    context.delays.cancel(ticket)
    give_up_rank(context, ticket)
    ticket.identify(NO_ID)
    ticket.place = Place()
    return discarded


def displace(context: Context, tickets: list[Ticket]) -> None:
    for ticket in tickets:
        discard_id(context, ticket)
        if earlier := context.lines.of(ticket).first_unplaced():
            context.dispatcher.hurry(earlier)  # only its answer can show the displaced that the lock is busy


def give_up_rank(context: Context, ticket: Ticket) -> None:
    for successor in context.lines.of(ticket).ranks.remove(ticket):
        advance(context, successor)


def advance(context: Context, ticket: Ticket) -> None:
    if ticket in context.sends:  # otherwise its next answer moves it into the waiting call
        context.sends.cancel(ticket)
        context.dispatcher.submit(ticket)


def suspend(context: Context, ticket: Ticket, event: str) -> None:
    """Gives up a ticket's ID and leaves its line, while its caller goes on waiting."""
    ticket.move(event)
    discard_id(context, ticket)
    leave(context, ticket)
