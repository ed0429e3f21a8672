"""Finds the waiters that can't be granted their lock yet, because one of the same client is ahead of them.

Those only renew their tickets. If they were in the waiting call, every grant would end that call and send them again.
"""

from __future__ import annotations

import bisect

from ._ticket import Ticket


class Ranks:
    """The waiters of one name whose places in the servers' queue are known, except readers, who enter together."""

    def __init__(self) -> None:
        self._places: list[int] = []
        self._tickets: list[Ticket] = []

    def add(self, ticket: Ticket, place: int) -> None:
        if not ticket.request.shared:
            index = bisect.bisect(self._places, place)
            self._places.insert(index, place)
            self._tickets.insert(index, ticket)
            ticket.place, ticket.is_behind = place, index >= _holders(ticket)

    def remove(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets that may be granted next, and could not before."""
        if not ticket.place:
            return []
        index = self._tickets.index(ticket, bisect.bisect_left(self._places, ticket.place))
        del self._places[index], self._tickets[index]
        ticket.place, ticket.is_behind = 0, False
        advanced = []
        for rank, each in enumerate(self._tickets):
            if rank >= _holders(each):
                break
            if each.is_behind:
                each.is_behind = False
                advanced.append(each)
        return advanced


def _holders(ticket: Ticket) -> int:
    return ticket.request.seats or 1
