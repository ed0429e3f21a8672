"""The queues inside the process: of all tickets that wait for one name, only the first few ask the servers.

Tickets without a limit share one place at the servers. Those with a limited wait have many. With only one, each would
get its turn with most of its wait spent and give up at the end of the servers' queue, and none would ever be served.
"""

from __future__ import annotations

from collections import OrderedDict

from ._ticket import Ticket

MAX_OWN_PLACES = 64  # for the limited waits of one name


class Queue:
    def __init__(self) -> None:
        self.asking: OrderedDict[Ticket, None] = OrderedDict()
        self.behind: OrderedDict[Ticket, None] = OrderedDict()


class Turns:
    def __init__(self) -> None:
        self._queues: dict[tuple[str, int], Queue] = {}  # by the name, and the number of places

    def join(self, ticket: Ticket) -> bool:
        """Returns whether the ticket may ask the servers at once."""
        key = _, places = _key(ticket)
        queue = self._queues.setdefault(key, Queue())
        asks = len(queue.asking) < places
        (queue.asking if asks else queue.behind)[ticket] = None
        return asks

    def first(self, ticket: Ticket) -> Ticket:
        """Returns a ticket that asks the servers on behalf of this one, which may be the same."""
        queue = self._queues.get(_key(ticket))
        return next(iter(queue.asking)) if queue and ticket in queue.behind else ticket

    def behind(self, ticket: Ticket) -> list[Ticket]:
        """Returns the tickets on whose behalf this one asks."""
        queue = self._queues.get(_key(ticket))
        return list(queue.behind) if queue and ticket in queue.asking else []

    def leave(self, ticket: Ticket) -> Ticket | None:
        """Returns the ticket to which the turn passes, if it does."""
        key = _key(ticket)
        if not (queue := self._queues.get(key)):
            return None
        if ticket not in queue.asking:
            queue.behind.pop(ticket, None)
            return None
        del queue.asking[ticket]
        if queue.behind:
            successor, _ = queue.behind.popitem(last=False)
            queue.asking[successor] = None
            return successor
        if not queue.asking:
            del self._queues[key]
        return None


def _key(ticket: Ticket) -> tuple[str, int]:
    return ticket.request.name, 1 if ticket.request.wait is None else MAX_OWN_PLACES
