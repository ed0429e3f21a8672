"""For a client that is closed, and a process that exits: pending releases get a short time to reach the servers."""

from collections.abc import Callable

from . import releases
from .context import Context

MAX_DRAIN_TIME = 2.0


def start(context: Context, listener: Callable[[], None]) -> None:
    """Releases the spares, and calls the listener when no release is pending, or after MAX_DRAIN_TIME."""
    context.drains.append((context.now + MAX_DRAIN_TIME, listener))
    for spare in [ticket for ticket in context.tickets if ticket.phase == "spare"]:
        releases.start(context, spare)


def finish_due(context: Context) -> None:
    pending = any(ticket.phase == "ending" for ticket in context.tickets)
    while context.drains and (not pending or context.now >= context.drains[0][0]):
        context.drains.pop(0)[1]()
