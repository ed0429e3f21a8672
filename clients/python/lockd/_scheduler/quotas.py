"""For teams at a quota, and clusters at a limit: the client gives back what it can spare, so that all are served.

Spares go first, and then the newer places of a line. A set gives back the names that it has, and begins again: sets
that kept them would wait for each other for ever.
"""

from . import order, outages, releases, waiter
from .context import Context
from .ticket import NO_ID, Ticket

# The codes of DEFERRED at which it helps to give back tickets: those of any name, or only those of the same.
CLIENT_LIMITS = "QUOTA", "MEMORY_LIMIT", "TOO_MANY_SESSIONS"
OTHER_LIMITS = "TOO_MANY_LOCKS", "TOO_MANY_WAITERS"
MAX_SET_PAUSE = 0.5  # before a set begins again
MIN_SET_ATTEMPTS = 10  # a set may have spent its patience in a queue, and not at the limit


def make_room(context: Context, ticket: Ticket, code: str) -> bool:
    """Gives back what may be in the way of a deferred waiter. Returns whether the waiter itself has given way."""
    if ticket.id == NO_ID:  # spares count towards the quota of sessions
        for spare in context.spares.all():
            releases.start(context, spare)
    if code not in CLIENT_LIMITS + OTHER_LIMITS:
        return False
    displaced = context.lines.halve(context.lines.of(ticket))
    if not displaced and code in CLIENT_LIMITS:
        displaced = context.lines.shrink_any()
    order.displace(context, displaced)
    if ticket in displaced:
        return True
    if len(ticket.request.names) > 1 and ticket.id != NO_ID:
        _restart_set(context, ticket)
        return True
    return False


def _restart_set(context: Context, ticket: Ticket) -> None:
    since, count = ticket.wait.restarts
    since, count = min(since, context.now), count + 1
    ticket.wait.restarts, ticket.wait.restarted_for = (since, count), ticket.outage.limit
    if count >= MIN_SET_ATTEMPTS and context.now >= since + ticket.request.retry_time:
        ticket.outage.since = since
        outages.fail_line(context, ticket)
    else:
        waiter.start_over(context, ticket, context.now + context.random.uniform(0, MAX_SET_PAUSE))
