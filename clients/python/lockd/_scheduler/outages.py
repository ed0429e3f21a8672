"""Retries failed calls at the next member, so that callers ride out an election or the loss of a member.

When all members have failed, and the failures have lasted for a TTL or 45 s, whichever is shorter, a waiter gives up
with Unavailable, even before its limit. A caller that only tries allows 5 s. A holder retries until its lease runs out.

A member that serves no new connections, as behind a proxy at its limit, may still serve the one on which a call waits.
So an answer outweighs the failures before it.
"""

import math

from .._members import RETRY_PAUSE, Member
from .._protocol import Failure
from .._request import MAX_PATIENCE
from . import callers, refusals, releases
from .context import Context
from .dispatcher import HoldCall
from .explanations import explain_timeout
from .ticket import Ticket

OVERDUE_PAUSE = 0.5  # between the tries of a release that all members have failed
LOOKUP_PATIENCE = MAX_PATIENCE  # how long a waiter is retried while a lookup is pending, however short its TTL is


def failed(context: Context, call: HoldCall, failure: Failure) -> None:
    if call.is_prompt and context.now >= call.deadline:
        context.members.note_timeout(call.deadline - call.sent)
    context.members.blame(call.member, str(failure), context.now)
    for ticket in call.tickets():
        ticket.call = None
        if failure.status and not failure.is_final:
            ticket.wait.refusal = None
        if ticket.phase == "ending" and failure.status == 401:
            # The servers are up, and keep the lock for its whole TTL unless a new credential comes.
            context.expiries.set(ticket, ticket.expires_at)
        if ticket.phase == "waiting" and failure.is_final:
            refusals.refuse(context, ticket, failure.as_error(call.member))
        elif ticket.phase == "ending" and failure.status not in (0, 429) and ticket.outage.since == math.inf:
            # Behind a single proxy, one stray error would count as the failure of all members. The caller would go
            # on, and its process might exit before the lock is released.
            ticket.outage.since = context.now
            callers.send(context, ticket)
        else:
            ticket.outage.limit = str(failure) if failure.status == 429 else ticket.outage.limit
            retry(context, ticket, context.now + RETRY_PAUSE)
    evacuate(context, call.member)


def evacuate(context: Context, member: Member) -> None:
    """Repeats elsewhere what is at a member that has failed, and might never tell of a grant."""
    for ticket in context.dispatcher.evacuate(member):
        retry(context, ticket, context.now)


def come_back(context: Context, call: HoldCall) -> None:
    """Returns to a member that has answered a waiting call after it was left, unless the repeats were answered first.

    That call's connection may be the only one that works. The next waiting call would occupy it again, so the
    renewals go first, and the waiters ask after a pause.
    """
    waiters = [sent.ticket for sent in call.items if sent.ticket.phase == "waiting" and sent.ticket.id == sent.id]
    if not (stranded := [ticket for ticket in waiters if ticket.outage.since != math.inf]):
        return
    context.members.current = call.member
    for ticket in stranded:
        # The outage begins anew, so the ticket asks in a call that does not wait. The answer to that call shortens the
        # timeout, which the failures have doubled.
        ticket.outage.failures, ticket.outage.since, ticket.outage.limit = context.members.failures, context.now, ""
        context.stop_calling(ticket)
        callers.send_at(context, ticket, context.now + RETRY_PAUSE)
    context.dispatcher.repeat_renewals()
    context.dispatcher.disregard_abandoned_calls()


def retry(context: Context, ticket: Ticket, at: float, *, deferred: bool = False) -> None:
    """Handles a ticket whose call has achieved nothing."""
    outage = ticket.outage
    is_total = deferred or context.members.all_failed(outage.failures)  # no other member would do better
    ticket.place.is_queued, outage.since = False, min(outage.since, context.now)
    resolving = not outage.limit and any(member.resolving for member in context.members.all)
    retry_time = LOOKUP_PATIENCE if resolving else ticket.request.retry_time
    if ticket.phase == "spare":
        releases.forget(context, ticket)
    elif ticket.phase == "waiting" and is_total and context.now >= outage.since + retry_time:
        fail_line(context, ticket)
    elif ticket.phase == "ending" and is_total:
        if not ticket.overdue:
            ticket.overdue = True
            releases.warn(context, ticket, "retrying in the background")
            ticket.notify()
        callers.send_at(context, ticket, context.now + OVERDUE_PAUSE)
    else:
        callers.send_at(context, ticket, at)


def fail_line(context: Context, ticket: Ticket) -> None:
    """Fails a waiter, and those behind it that have waited as long: each would take another timeout to find out."""
    for follower in reversed(context.lines.of(ticket).held_up_by(ticket)):  # so that none asks in the place of another
        if context.now >= max(ticket.outage.since, follower.wait.began) + follower.request.patience:
            callers.give_up(context, follower, explain_timeout(context, ticket))
    callers.give_up(context, ticket, explain_timeout(context, ticket))
