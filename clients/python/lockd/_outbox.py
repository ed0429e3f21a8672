"""Packs the tickets that are ready into calls."""

from __future__ import annotations

import enum
import math
from collections import OrderedDict

from ._members import Member, Members
from ._protocol import MAX_ITEM_BYTES, MAX_ITEMS, Call, Sent, encode_batch, encode_item, encode_single
from ._ticket import NO_ID, Phase, Ticket

FALLBACK = 60.0  # for how long `/v1/hold` is used after a refusal of `/v2/hold`, or shapes are kept apart
MAX_REPLACED = 4  # waiting calls that have been replaced, and have not returned yet


class Lane(enum.IntEnum):
    """Each kind of work has its own calls, so that none can starve another."""

    RENEW = enum.auto()
    END = enum.auto()  # releases, and the spares that come back with them
    ASK = enum.auto()
    OPEN = enum.auto()
    WAIT = enum.auto()


# The calls that a lane may have in flight to one member. What comes meanwhile goes into the next call together.
BATCH_SLOTS = {Lane.RENEW: 4, Lane.END: 2, Lane.ASK: 2, Lane.OPEN: 2, Lane.WAIT: 256}
# A call of `/v1/hold` that asks for a lock may wait for it, and must not keep others from asking. Each call has
# a socket, though, and renewals need some too: the sum is below the usual limit of 1,024 open files.
SINGLE_SLOTS = {Lane.RENEW: 16, Lane.END: 16, Lane.ASK: 384, Lane.OPEN: 16, Lane.WAIT: 384}


class HoldCall(Call):
    def __init__(
        self, member: Member, lane: Lane, tickets: list[Ticket], batch: bool, now: float, timeout: float
    ) -> None:
        path, body = encode_batch(tickets, wait=lane is Lane.WAIT) if batch else encode_single(tickets[0])
        super().__init__(member, path, body, now, timeout)
        self.lane = lane
        self.batch = batch
        self.replaced = False
        self.items = [Sent(ticket, ticket.id, ticket.phase) for ticket in tickets]

    @property
    def is_prompt(self) -> bool:
        """Whether the server never makes this call wait for a lock."""
        return self.batch and self.lane is not Lane.WAIT

    def tickets(self) -> list[Ticket]:
        """Returns the tickets that still depend on this call."""
        return [sent.ticket for sent in self.items if sent.ticket.call is self]


class Outbox:
    def __init__(self, members: Members) -> None:
        self._members = members
        self._ready: dict[Lane, OrderedDict[Ticket, None]] = {lane: OrderedDict() for lane in Lane}
        self._in_flight: dict[Lane, list[HoldCall]] = {lane: [] for lane in Lane}
        self._fallback_until = -math.inf
        self._apart_until = -math.inf

    def is_idle(self) -> bool:
        return not any(self._in_flight.values())

    def batches(self, now: float) -> bool:
        """Returns whether the servers are taken to know `/v2/hold`."""
        return now >= self._fallback_until

    def fall_back(self, now: float) -> None:
        self._fallback_until = now + FALLBACK

    def keep_shapes_apart(self, now: float) -> None:
        """Gives seats, shared locks and sets calls of their own, or a stream of them could spoil every call."""
        self._apart_until = now + FALLBACK

    def add(self, ticket: Ticket) -> None:
        self._ready[_lane(ticket)][ticket] = None

    def remove(self, ticket: Ticket) -> None:
        if ticket.call:
            ticket.call = None
            return
        for ready in self._ready.values():
            ready.pop(ticket, None)

    def finish(self, call: HoldCall) -> None:
        self._in_flight[call.lane].remove(call)

    def evacuate(self, member: Member, now: float) -> None:
        """Sends again the tickets that wait at a member which has failed, and might never tell of their grants."""
        for call in self._waiting_calls():
            if call.member is member:
                for ticket in self._replace(call, now):
                    ticket.call, ticket.queued = None, False
                    self.add(ticket)

    def calls(self, now: float) -> list[Call]:
        calls: list[Call] = []
        for lane, ready in self._ready.items():
            while ready and self._has_slot(lane, now):
                calls.append(self._batch(lane, now) if self.batches(now) else self._single(lane, now))
        return calls

    def _has_slot(self, lane: Lane, now: float) -> bool:
        # Calls that hang at a member which we have left take no slot.
        calls = [call for call in self._in_flight[lane] if call.member is self._members.current]
        if not self.batches(now):
            return len(calls) < SINGLE_SLOTS[lane]
        if lane is Lane.WAIT and sum(call.replaced for call in calls) >= MAX_REPLACED:
            return False
        # Nor do calls from the time of a fallback, which may be waiting for locks.
        return sum(call.batch for call in calls) < BATCH_SLOTS[lane]

    def _single(self, lane: Lane, now: float) -> HoldCall:
        ticket, _ = self._ready[lane].popitem(last=False)
        return self._start(lane, [ticket], now, batch=bool(ticket.request.batch_option))

    def _batch(self, lane: Lane, now: float) -> HoldCall:
        ready, space = self._ready[lane], MAX_ITEM_BYTES
        tickets: list[Ticket] = []
        while ready and len(tickets) < MAX_ITEMS and (size := _size(next(iter(ready)))) <= space:
            if now < self._apart_until and tickets and has_shape(tickets[0]) != has_shape(next(iter(ready))):
                break
            tickets.append(ready.popitem(last=False)[0])
            space -= size
        if lane is Lane.WAIT:
            tickets += self._take_over(MAX_ITEMS - len(tickets), space, now)
        elif lane is Lane.ASK and self._nobody_waits() and len(tickets) == 1 and _can_wait_at_once(tickets[0]):
            lane = Lane.WAIT  # saves a call if the lock is taken
            tickets[0].heard = True  # from here on, silence means that it is
        return self._start(lane, tickets, now, batch=True)

    def _nobody_waits(self) -> bool:
        return not (self._in_flight[Lane.WAIT] or self._ready[Lane.WAIT])

    def _take_over(self, count: int, space: int, now: float) -> list[Ticket]:
        """Returns the tickets of a waiting call that fit into a new one. The server then ends the old call."""
        for call in self._waiting_calls():
            tickets = call.tickets()
            if 0 < len(tickets) <= count and sum(map(_size, tickets)) <= space:
                return self._replace(call, now)
        return []

    def _waiting_calls(self) -> list[HoldCall]:
        return [call for call in self._in_flight[Lane.WAIT] if call.batch and not call.replaced]

    def _replace(self, call: HoldCall, now: float) -> list[Ticket]:
        call.replaced = True
        call.deadline = min(call.deadline, now + self._members.timeout)
        return call.tickets()

    def _start(self, lane: Lane, tickets: list[Ticket], now: float, *, batch: bool) -> HoldCall:
        timeout = min(ticket.request.patience for ticket in tickets) / (4 if lane in (Lane.RENEW, Lane.END) else 2)
        if batch and lane is not Lane.WAIT:
            timeout = min(timeout, self._members.timeout)
        call = HoldCall(self._members.current, lane, tickets, batch, now, timeout)
        for ticket in tickets:
            ticket.call, ticket.calls = call, ticket.calls + 1
        self._in_flight[lane].append(call)
        return call


def has_shape(ticket: Ticket) -> bool:
    """Returns whether the ticket's item has seats, is shared, or is a set."""
    return ticket.phase is not Phase.ENDING and bool(ticket.request.shape_option)


def _lane(ticket: Ticket) -> Lane:
    if ticket.phase is Phase.HELD:
        return Lane.RENEW
    if ticket.phase is not Phase.WAITING:
        return Lane.END
    if ticket.id == NO_ID:
        return Lane.OPEN
    return Lane.WAIT if ticket.queued and not ticket.is_behind else Lane.ASK


def _size(ticket: Ticket) -> int:
    return len(encode_item(ticket)) + 1


def _can_wait_at_once(ticket: Ticket) -> bool:
    """A limited wait needs an answer, to tell Busy from Unavailable. A failure calls for the shorter timeout."""
    return ticket.request.wait is None and ticket.stalled_at == math.inf and not (ticket.is_behind or ticket.denial)
