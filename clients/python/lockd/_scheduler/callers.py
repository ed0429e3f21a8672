"""Ends a caller's claim, and plans calls only for callers that are still there.

A caller that was interrupted, or whose event loop was closed, may never post its release. Its lock must not be renewed
for ever.
"""

from collections.abc import Callable

from .._errors import Busy, Error
from . import blocked_loops, order, releases
from .context import Context
from .explanations import explain_timeout, fell_silent, is_held_here, lease_ran_out
from .ticket import NO_ID, Ticket


def time_out(context: Context, ticket: Ticket) -> None:
    """Ends a wait at its limit.

    The lock may have been granted to this ticket long ago, in an answer that a silent member has never sent. So unless
    the servers or this client's other callers show that it is still taken, Busy needs a sign of life from the member.
    """
    error, member = explain_timeout(context, ticket), context.members.current
    is_certain = ticket.phase == "busy" or ticket in context.lines.of(ticket).behind or is_held_here(context, ticket)
    since = ticket.wait.began if ticket.id == NO_ID else context.now  # without an ID, there is no cancellation

    def confirm() -> None:
        if member.failed_at < since <= member.heard_at:
            ticket.error = error

    if isinstance(error, Busy) and not is_certain:
        give_up(context, ticket, fell_silent(ticket, member), confirm)
    else:
        give_up(context, ticket, error)


def give_up(context: Context, ticket: Ticket, error: Error, *before_waking: Callable[[], None]) -> None:
    """Ends a wait. The caller is woken when its ID has been released, or that takes too long."""
    ticket.error = error
    ticket.listeners += [ticket.caller.wake, *before_waking]  # the last is called first
    order.leave(context, ticket)
    releases.start(context, ticket, "give up")


def report_loss(context: Context, ticket: Ticket, why: str) -> None:
    """The ticket ends only when the caller leaves. If the servers still count it, its block is protected for longer."""
    ticket.report_loss(why)
    context.log(ticket.request.log_level, str(ticket.loss_error()))
    context.drop(ticket)


def release(context: Context, ticket: Ticket) -> None:
    was_withdrawn = ticket.phase == "withdrawn"
    if ticket.caller_waits or ticket.take_back():
        give_up(context, ticket, _interrupted(ticket, "it was released"))
    elif ticket.phase in ("holding", "lost", "handed over"):
        if ticket.phase == "holding" and ticket.lost:
            report_loss(context, ticket, lease_ran_out(context, ticket))
        releases.start(context, ticket)
    elif ticket.phase != "ending" or ticket.overdue:
        ticket.notify()
    if was_withdrawn and not ticket.caller.is_gone():
        blocked_loops.resume(context, ticket.caller.loop)


def interrupt(context: Context, ticket: Ticket, why: str) -> None:
    """Ends a wait or a hold without the caller's consent."""
    if ticket.caller_waits or ticket.take_back():
        give_up(context, ticket, _interrupted(ticket, why))
        return
    if hand_over(context, ticket):
        return
    if not ticket.left or ticket.lost:  # otherwise it was released in time; the caller sets `lost` before `left`
        report_loss(context, ticket, why)
    releases.start(context, ticket)


def hand_over(context: Context, ticket: Ticket) -> bool:
    """Forgets a ticket whose caller has taken the grant, if it is that of a grab. Returns whether it has done so."""
    if ticket.phase != "holding" or not ticket.request.grab_ttl or ticket.left:
        return False
    ticket.move("hand over")
    context.drop(ticket)
    return True


def _interrupted(ticket: Ticket, why: str) -> Error:
    return Error(f"the wait for {ticket.request.title} has ended: {why}")


def end_if_abandoned(context: Context, ticket: Ticket) -> bool:
    if ticket.left:  # the caller was interrupted before it could post its command, or is about to post it
        release(context, ticket)
    elif ticket.caller.is_gone():
        interrupt(context, ticket, "its block can never end, for example because its event loop was closed")
    else:
        return False
    return True


def send(context: Context, ticket: Ticket) -> None:
    if ticket.phase != "ending" and end_if_abandoned(context, ticket):
        return
    if ticket.phase != "withdrawn":
        context.dispatcher.submit(ticket)
    elif context.exiting:  # the process is still there, so an exit handler may be waiting for this caller
        blocked_loops.resume(context, ticket.caller.loop)
    else:
        context.sends.set(ticket, context.now + ticket.request.patience)  # only to see whether its loop was closed


def send_at(context: Context, ticket: Ticket, at: float) -> None:
    if ticket.phase == "holding":
        context.renewals.set(ticket, at)
    elif at > context.now:
        context.sends.set(ticket, at)
    else:
        send(context, ticket)
