"""For clusters that are older than the client: a call that is refused as a whole is repeated in a form they know."""

from .._protocol import Failure
from . import callers, releases
from .context import Context
from .dispatcher import HoldCall, has_shape


def adapt(context: Context, call: HoldCall, failure: Failure) -> bool:
    """Repeats a refused call in an older form. Returns whether that has left none of its tickets."""
    if not failure.is_final or failure.unauthenticated or not call.batch or call.lane == "probe":
        return False  # `/v1/hold` needs the same credential
    context.dispatcher.version = 0  # an older cluster may have got the address
    if call.hints_version:
        for ticket in call.tickets():
            context.dispatcher.submit(ticket)
    elif failure.is_unknown_shape and any(sent.ticket.request.shape_option for sent in call.items):
        context.dispatcher.keep_shapes_apart(context.now)
        for ticket in call.tickets():
            if not has_shape(ticket):
                context.dispatcher.submit(ticket)
            elif ticket.phase == "waiting":
                callers.give_up(context, ticket, failure.as_error(call.member, ticket.request.shape_option))
    else:
        context.dispatcher.fall_back(context.now)
        for ticket in call.tickets():
            if ticket.phase == "spare":
                releases.forget(context, ticket)
            elif not ticket.request.batch_option:
                context.dispatcher.submit(ticket)
    return not any(call.tickets())
