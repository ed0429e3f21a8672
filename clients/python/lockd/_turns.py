"""The queue inside the process: of all tickets that wait for one name, only the first asks the servers."""

from __future__ import annotations

from collections import OrderedDict

from ._ticket import Ticket


class Turns:
    def __init__(self) -> None:
        self._queues: dict[str, OrderedDict[Ticket, None]] = {}

    def join(self, ticket: Ticket) -> bool:
        """Returns whether the ticket has the turn at once."""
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
        queue = self._queues.get(ticket.request.name)
        if not queue or ticket not in queue:
            return None
        had_turn = next(iter(queue)) is ticket
        del queue[ticket]
        if not queue:
            del self._queues[ticket.request.name]
        return next(iter(queue), None) if had_turn else None
