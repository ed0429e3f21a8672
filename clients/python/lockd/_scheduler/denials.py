"""For clusters with access rules: members learn new rules at different moments, so a denial is retried for 2 s."""

from .._errors import Error
from .._members import DENIAL_PATIENCE, DENIAL_PAUSE
from . import callers
from .context import Context
from .ticket import Ticket


def deny(context: Context, ticket: Ticket, error: Error) -> None:
    since = ticket.wait.denial[0] if ticket.wait.denial else context.now
    ticket.wait.denial, ticket.place.is_queued = (since, error), False
    if context.now >= since + DENIAL_PATIENCE:
        callers.give_up(context, ticket, error)
    else:
        callers.send_at(context, ticket, context.now + DENIAL_PAUSE)
