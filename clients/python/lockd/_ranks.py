"""Finds the waiters that can't be granted their lock yet, because one of the same client is ahead of them.

Those only renew their tickets. If they were in the waiting call, every grant would end that call and send them again.
"""

from __future__ import annotations

from ._ticket import Ticket


class Ranks:
    """The waiters of one name that are in the servers' queue, in their order, except readers, who enter together."""

    def __init__(self) -> None:
        self._tickets: dict[Ticket, None] = {}

    def add(self, ticket: Ticket) -> None:
        if not ticket.request.shared:
            ticket.is_behind = len(self._tickets) >= _holders(ticket)
            self._tickets[ticket] = None

    def remove(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets that may be granted next, and could not before."""
        if ticket not in self._tickets:
            return []
        del self._tickets[ticket]
        ticket.is_behind = False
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
