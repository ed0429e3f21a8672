"""What the parts of one client's scheduler share.

A ticket that needs a call is in exactly one of these: behind others in its line, in a timer, or with the dispatcher.
"""

import random
from collections.abc import Callable

from .._members import Members
from .detaches import Detaches
from .dispatcher import Dispatcher
from .line import Lines
from .probes import Probes
from .spares import Spares
from .ticket import Ticket
from .timers import Timers


class Context:
    def __init__(self, members: Members, log: Callable[[int, str], None]) -> None:
        self.now = 0.0  # the time of the command, response or wake-up that is being handled
        self.members, self.log = members, log
        self.tickets: dict[Ticket, None] = {}  # all that have a call ahead, oldest first
        self.holders: dict[str, set[Ticket]] = {}  # by name, from their grants until they are dropped
        self.blocked_loops: set[int] = set()
        self.lines = Lines()
        self.dispatcher = Dispatcher(members, self.lines)
        self.probes = Probes(self.dispatcher)
        self.detaches = Detaches(members)
        self.spares = Spares()
        self.renewals: Timers[Ticket] = Timers()
        self.sends: Timers[Ticket] = Timers()  # all other calls
        self.expiries: Timers[Ticket] = Timers()  # when each phase ends, if no answer ends it
        self.delays: Timers[Ticket] = Timers()  # when a waiter's followers, or a release's listeners, stop waiting
        self.drains: list[tuple[float, Callable[[], None]]] = []  # until when each listener waits for the releases
        self.random = random.Random()  # programs seed the module's generator alike on all machines
        self.closed = self.exiting = False

    def stop_calling(self, ticket: Ticket) -> None:
        self.dispatcher.remove(ticket)
        self.renewals.cancel(ticket)
        self.sends.cancel(ticket)

    def drop(self, ticket: Ticket) -> None:
        """Removes a ticket that has no call ahead, and tells its listeners."""
        self.stop_calling(ticket)
        self.expiries.cancel(ticket)
        self.delays.cancel(ticket)
        for name in ticket.request.names or (ticket.request.name,):
            if holders := self.holders.get(name):
                holders.discard(ticket)
                if not holders:
                    del self.holders[name]
        ticket.notify()
        del self.tickets[ticket]
