"""Orders and bounds the places that the callers of one client take in the servers' queue for one name.

Each caller needs a place of its own there: one that waited in the process first would reach the end of their queue
with most of its time spent. So callers wait here only beyond MAX_PLACES, or after the client has met a limit or a
quota.

The places must be in the order of the calls. The servers execute the items of a call in their order, so a ticket asks
for its place only when each earlier one has a place, or is before it in the same call. If a ticket loses its place,
the later ones give theirs back.

A set shares its bound only with equal sets: if it kept a place of one name while it waited for another, it could
deadlock with a caller that holds the other.
"""

from __future__ import annotations

from collections import OrderedDict
from itertools import dropwhile, takewhile

from ._ranks import Ranks
from ._ticket import NO_ID, Ticket

MAX_PLACES = 1000
MAX_SINGLE_PLACES = 64  # with `/v1/hold`, for which each place takes a socket


class Queue:
    """The waiters of one name, in their order: first those that ask the servers, then those behind them."""

    def __init__(self, key: str | frozenset[str]) -> None:
        self.key = key
        self.asking: OrderedDict[Ticket, None] = OrderedDict()
        self.unplaced: OrderedDict[Ticket, None] = OrderedDict()  # the last of `asking`: not known to have a place
        self.behind: OrderedDict[Ticket, None] = OrderedDict()
        self.ranks = Ranks()
        self.places = MAX_PLACES  # halved at a limit, and one more after each wait that has had a place

    def first(self) -> Ticket:
        return next(iter(self.asking))

    def next_to_ask(self) -> Ticket | None:
        return next(iter(self.unplaced), None)

    def rivals_ahead(self, ticket: Ticket) -> list[Ticket]:
        """Returns the earlier waiters that can't hold the lock together with a ticket that asks the servers."""
        if ticket is self.first():
            return []
        ahead = takewhile(lambda each: each is not ticket, self.asking)
        return [each for each in ahead if each.request.excludes(ticket.request)]

    def overtakes(self, ticket: Ticket, granted: bool, now: float) -> bool:
        """Returns whether the ticket has got its place, or its grant, before an earlier one whose wait is not over."""
        if ticket.id != NO_ID and ticket in self.unplaced and ticket is not self.next_to_ask():
            return True
        return granted and any(now < rival.place_ends for rival in self.rivals_ahead(ticket))

    def held_up_by(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets that can't get a place before this one gets or leaves its own."""
        if ticket is self.next_to_ask():
            return [*self.unplaced, *self.behind][1:]
        return list(self.behind) if ticket is self.first() else []

    def unplace(self, ticket: Ticket) -> list[Ticket]:
        """Notes that a ticket and the later ones need new places. Returns the later ones that ask the servers."""
        tail = list(dropwhile(lambda each: each is not ticket, self.asking))
        for each in tail:
            self.unplaced[each] = None
            self.unplaced.move_to_end(each)
        return tail[1:]


class Turns:
    def __init__(self) -> None:
        self._queues: dict[str | frozenset[str], Queue] = {}
        self._crowded: OrderedDict[Queue, None] = OrderedDict()  # those in which several tickets ask

    def join(self, ticket: Ticket) -> bool:
        """Returns whether the ticket may ask the servers at once."""
        request = ticket.request
        key: str | frozenset[str] = frozenset(request.names) if len(request.names) > 1 else request.name
        queue = ticket.queue = self._queues.get(key) or self._queues.setdefault(key, Queue(key))
        queue.behind[ticket] = None
        return bool(self._admit(queue))

    def leave(self, ticket: Ticket, queue: Queue) -> list[Ticket]:
        """Returns the tickets that may ask the servers now."""
        ticket.queue = None
        if ticket in queue.asking:
            del queue.asking[ticket]
            queue.unplaced.pop(ticket, None)
            queue.places = min(queue.places + 1, MAX_PLACES)
        queue.behind.pop(ticket, None)
        successors = self._admit(queue)
        if not queue.asking:
            del self._queues[queue.key]
        return successors

    def halve(self, queue: Queue | None, *, above: int = 1) -> list[Ticket]:
        """If the queue has more places than `above`, takes the newer half, and returns their tickets."""
        return self._shrink(queue, len(queue.asking) // 2) if queue and len(queue.asking) > above else []

    def spare_one(self) -> list[Ticket]:
        """Takes the newest place of any name that has several, and returns the ticket that had it."""
        queue = next(iter(self._crowded), None)
        return self._shrink(queue, len(queue.asking) - 1) if queue else []

    def _shrink(self, queue: Queue, places: int) -> list[Ticket]:
        queue.places = places
        displaced = [queue.asking.popitem()[0] for _ in range(len(queue.asking) - places)]
        for ticket in displaced:
            queue.unplaced.pop(ticket, None)
            queue.behind[ticket] = None
            queue.behind.move_to_end(ticket, last=False)
        self._note_crowding(queue)
        return displaced

    def _admit(self, queue: Queue) -> list[Ticket]:
        admitted = []
        while queue.behind and len(queue.asking) < queue.places:
            ticket, _ = queue.behind.popitem(last=False)
            queue.asking[ticket] = queue.unplaced[ticket] = None
            admitted.append(ticket)
        self._note_crowding(queue)
        return admitted

    def _note_crowding(self, queue: Queue) -> None:
        if len(queue.asking) > 1:
            self._crowded[queue] = None
        else:
            self._crowded.pop(queue, None)
