"""Makes the calls that detach the tickets of grabs. No batch takes them, so each ticket needs a call of its own."""

from __future__ import annotations

import math
from collections import deque

from .._members import Member, Members
from .._protocol import Call
from .._queries import MAX_TIMEOUT
from .items import encode_detach
from .ticket import Detach, Ticket

SLOTS = 16


class DetachCall(Call):
    def __init__(self, member: Member, ticket: Ticket, detach: Detach, now: float, timeout: float) -> None:
        super().__init__(member, *encode_detach(ticket.id, ticket.request.grab_ttl), now, timeout)
        self.ticket = ticket
        self.detach = detach


class Detaches:
    def __init__(self, members: Members) -> None:
        self.in_flight: set[DetachCall] = set()
        self.paused_until = -math.inf
        self._members = members
        self._ready: deque[tuple[Ticket, Detach]] = deque()

    def submit(self, ticket: Ticket, detach: Detach) -> None:
        """The call is made unless the ticket has given up that attempt by then."""
        ticket.detach = detach
        self._ready.append((ticket, detach))

    def wake_at(self) -> float:
        return self.paused_until if self._ready and len(self.in_flight) < SLOTS else math.inf

    def calls(self, now: float) -> list[DetachCall]:
        calls = []
        while now >= self.wake_at():
            ticket, detach = self._ready.popleft()
            if ticket.detach is detach:
                timeout = min(self._members.timeout, MAX_TIMEOUT)
                calls.append(DetachCall(self._members.current, ticket, detach, now, timeout))
                self.in_flight.add(calls[-1])
        return calls
