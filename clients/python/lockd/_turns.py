"""The queue inside the process: of all tickets that take turns for one name, only the first asks the servers.

A ticket with a limited wait has a place of its own at the servers. If it got its turn with most of its wait spent, it
would give up at the end of their queue, as would each one after it, and the process would never be served.
"""

from __future__ import annotations

from collections import OrderedDict

from ._ticket import Ticket

MAX_OWN_PLACES = 64  # for one name; further tickets take turns


class Turns:
    def __init__(self) -> None:
        self._queues: dict[str, OrderedDict[Ticket, None]] = {}
        self._own_places: dict[str, set[Ticket]] = {}

    def join(self, ticket: Ticket) -> bool:
        """Returns whether the ticket may ask the servers at once."""
        if ticket.request.wait is not None:
            own = self._own_places.setdefault(ticket.request.name, set())
            if len(own) < MAX_OWN_PLACES:
                own.add(ticket)
                return True
        queue = self._queues.setdefault(ticket.request.name, OrderedDict())
        queue[ticket] = None
        return len(queue) == 1

    def first(self, ticket: Ticket) -> Ticket:
        """Returns the ticket that asks the servers on behalf of this one, which may be the same."""
        queue = self._queues.get(ticket.request.name)
        return next(iter(queue)) if queue and ticket in queue else ticket

    def behind(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets on whose behalf this one asks."""
        queue = list(self._queues.get(ticket.request.name, ()))
        return queue[1:] if queue and queue[0] is ticket else []

    def leave(self, ticket: Ticket) -> Ticket | None:
        """Returns the ticket to which the turn passes, if it does."""
        if own := self._own_places.get(ticket.request.name):
            own.discard(ticket)
            if not own:
                del self._own_places[ticket.request.name]
        queue = self._queues.get(ticket.request.name)
        if not queue or ticket not in queue:
            return None
        had_turn = next(iter(queue)) is ticket
        del queue[ticket]
        if not queue:
            del self._queues[ticket.request.name]
        return next(iter(queue), None) if had_turn else None
