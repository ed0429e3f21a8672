"""For an overloaded lock whose callers have limits: the first in its queue is always about to give up.

If it gave up by its own timer, its grant would be on the way, and the lock would serve almost nobody. So the servers
end the wait earlier, by a round trip and a small reserve. The caller still gets Busy only at its limit.
"""

import math

from .._members import Members
from .ticket import NO_ID, Ticket


def limit_wait(ticket: Ticket, now: float, members: Members) -> float:
    """Returns after how many seconds the servers are to end the wait, and notes when the ticket's place lapses."""
    if not ticket.request.wait or ticket.id == NO_ID or (ticket.place.is_queued and not ticket.request.names):
        return math.inf
    left, round_trip = ticket.wait.limit_at - now, members.round_trip
    reserve = min(2 * round_trip, 0.1) + 0.01  # for delays
    wait = left - min(round_trip + reserve, left / 4)
    ticket.place.lapses_at = min(ticket.place.lapses_at, now + wait - round_trip)
    return wait
