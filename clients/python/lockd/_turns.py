"""Bounds the places that the callers of one client take in the servers' queue for one name.

The servers decide the order. Each caller needs a place of its own there: one that waited in the process first would
reach the end of their queue with most of its time spent. So callers wait here only beyond MAX_PLACES, or after the
client has met a limit or a quota.

A set shares its bound only with equal sets: if it kept a place of one name while it waited for another, it could
deadlock with a caller that holds the other.
"""

from __future__ import annotations

from collections import OrderedDict

from ._ranks import Ranks
from ._ticket import Ticket

MAX_PLACES = 1000
MAX_SINGLE_PLACES = 64  # with `/v1/hold`, for which each place takes a socket


class Queue:
    """The waiters of one name, in their order: first those that ask the servers, then those behind them."""

    def __init__(self) -> None:
        self.asking: OrderedDict[Ticket, None] = OrderedDict()
        self.behind: OrderedDict[Ticket, None] = OrderedDict()
        self.ranks = Ranks()
        self.places = MAX_PLACES  # halved at a limit, and one more after each wait that has had a place


class Turns:
    def __init__(self) -> None:
        self._queues: dict[str | frozenset[str], Queue] = {}
        self._crowded: OrderedDict[Queue, None] = OrderedDict()  # those in which several tickets ask

    def join(self, ticket: Ticket) -> bool:
        """Returns whether the ticket may ask the servers at once."""
        queue = self._queues.setdefault(_key(ticket), Queue())
        queue.behind[ticket] = None
        return bool(self._admit(queue))

    def first(self, ticket: Ticket) -> Ticket:
        """Returns a ticket that asks the servers on behalf of this one, which may be the same."""
        queue = self._queues.get(_key(ticket))
        return next(iter(queue.asking)) if queue and ticket in queue.behind else ticket

    def behind(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets on whose behalf this one asks."""
        queue = self._queues.get(_key(ticket))
        return list(queue.behind) if queue and ticket is next(iter(queue.asking)) else []

    def ranks(self, ticket: Ticket) -> Ranks:
        """Is for a ticket that has joined, and has not left."""
        return self._queues[_key(ticket)].ranks

    def leave(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets that may ask the servers now."""
        key = _key(ticket)
        if not (queue := self._queues.get(key)):
            return []
        if ticket in queue.asking:
            del queue.asking[ticket]
            queue.places = min(queue.places + 1, MAX_PLACES)
        queue.behind.pop(ticket, None)
        successors = self._admit(queue)
        if not queue.asking:
            del self._queues[key]
        return successors

    def halve(self, ticket: Ticket, *, above: int = 1) -> list[Ticket]:
        """If the ticket's name has more places than `above`, takes the newer half, and returns their tickets."""
        queue = self._queues.get(_key(ticket))
        return self._shrink(queue, len(queue.asking) // 2) if queue and len(queue.asking) > above else []

    def spare_one(self) -> list[Ticket]:
        """Takes the newest place of any name that has several, and returns the ticket that had it."""
        queue = next(iter(self._crowded), None)
        return self._shrink(queue, len(queue.asking) - 1) if queue else []

    def _shrink(self, queue: Queue, places: int) -> list[Ticket]:
        queue.places = places
        displaced = [queue.asking.popitem()[0] for _ in range(len(queue.asking) - places)]
        for ticket in displaced:
            queue.behind[ticket] = None
            queue.behind.move_to_end(ticket, last=False)
        self._note_crowding(queue)
        return displaced

    def _admit(self, queue: Queue) -> list[Ticket]:
        admitted = []
        while queue.behind and len(queue.asking) < queue.places:
            ticket, _ = queue.behind.popitem(last=False)
            queue.asking[ticket] = None
            admitted.append(ticket)
        self._note_crowding(queue)
        return admitted

    def _note_crowding(self, queue: Queue) -> None:
        if len(queue.asking) > 1:
            self._crowded[queue] = None
        else:
            self._crowded.pop(queue, None)


def _key(ticket: Ticket) -> str | frozenset[str]:
    request = ticket.request
    return frozenset(request.names) if len(request.names) > 1 else request.name
