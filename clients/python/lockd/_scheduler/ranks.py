"""For many callers of one lock: those that can't be next, because another of the client is ahead, only renew.

If they were in the waiting call, every grant would end that call and send them again.
"""

from .ticket import Ticket


class Ranks:
    """The waiters of one name that are in the servers' queue, in their order, except readers, who enter together."""

    def __init__(self) -> None:
        self._tickets: dict[Ticket, None] = {}

    def add(self, ticket: Ticket) -> None:
        if not ticket.request.shared:
            ticket.place.is_behind = len(self._tickets) >= (ticket.request.seats or 1)
            self._tickets[ticket] = None

    def remove(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets that may be granted next, and could not before."""
        if ticket not in self._tickets:
            return []
        del self._tickets[ticket]
        ticket.place.is_behind = False
        advanced = []
        for rank, each in enumerate(self._tickets):
            if rank >= (each.request.seats or 1):
                break
            if each.place.is_behind:
                each.place.is_behind = False
                advanced.append(each)
        return advanced
