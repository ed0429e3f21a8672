"""Packs the tickets that are ready into calls."""

from __future__ import annotations

import enum
import math
from collections import OrderedDict
from collections.abc import Iterator

from ._members import Member, Members
from ._protocol import (
    HINT_VERSION,
    MAX_HINT_BYTES,
    MAX_ITEM_BYTES,
    MAX_ITEMS,
    Call,
    Sent,
    encode_batch,
    encode_hints,
    encode_item,
    encode_single,
)
from ._ticket import NO_ID, Phase, Ticket
from ._turns import Queue

FALLBACK = 60.0  # for how long `/v1/hold` is used after a refusal of `/v2/hold`, or shapes are kept apart
MAX_REPLACED = 4  # waiting calls that have been replaced, and have not returned yet
MAX_SILENCE = 3.5  # of a member at which calls wait, before a probe; at the default TTL they return sooner


class Lane(enum.IntEnum):
    """Each kind of work has its own calls, so that none can starve another."""

    RENEW = enum.auto()
    RELEASE = enum.auto()  # of locks that callers have held, for which the next holder waits
    END = enum.auto()  # of all other tickets
    ASK = enum.auto()
    OPEN = enum.auto()
    WAIT = enum.auto()
    PROBE = enum.auto()  # repeats an item of a waiting call, to find out whether its member is alive


# The calls that a lane may have in flight to one member. What comes meanwhile goes into the next call together.
BATCH_SLOTS = {Lane.RENEW: 4, Lane.RELEASE: 2, Lane.END: 2, Lane.ASK: 2, Lane.OPEN: 2, Lane.WAIT: 256}
# A call of `/v1/hold` that asks for a lock may wait for it, and must not keep others from asking. Each call has
# a socket, though, and renewals need some too: the sum is below the usual limit of 1,024 open files.
SINGLE_SLOTS = {Lane.RENEW: 16, Lane.RELEASE: 16, Lane.END: 16, Lane.ASK: 384, Lane.OPEN: 16, Lane.WAIT: 384}
MIN_SLOTS = min(MAX_REPLACED, *BATCH_SLOTS.values())
ASKING_LANES = Lane.ASK, Lane.WAIT
URGENT_LANES = Lane.RENEW, Lane.RELEASE, Lane.END


class HoldCall(Call):
    def __init__(
        self,
        member: Member,
        lane: Lane,
        tickets: list[Ticket],
        hints: dict[Ticket, str],
        batch: bool,
        now: float,
        timeout: float,
    ) -> None:
        self.is_prompt = batch and lane is not Lane.WAIT  # the server never makes it wait for a lock
        path, body = encode_batch(tickets, hints, wait=not self.is_prompt) if batch else encode_single(tickets[0])
        super().__init__(member, path, body, now, timeout)
        self.lane = lane
        self.batch = batch
        self.has_hints = bool(hints)
        self.replaced = False
        self.items = [Sent(ticket, ticket.id, ticket.phase) for ticket in tickets]

    def tickets(self) -> Iterator[Ticket]:
        """Yields the tickets that still depend on this call. It is lazy, because the end of one may end others."""
        return (sent.ticket for sent in self.items if sent.ticket.call is self)


class Outbox:
    def __init__(self, members: Members) -> None:
        self.version = 0  # of the cluster, by the latest response
        self.wake_at = math.inf  # no probe is due before this
        self._members = members
        self._ready: dict[Lane, OrderedDict[Ticket, None]] = {lane: OrderedDict() for lane in BATCH_SLOTS}
        self._parked: dict[Ticket, None] = {}  # are ready to ask, but an earlier waiter of their name has no place yet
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
        self._ready[Lane.ASK].update(self._parked)
        self._parked.clear()

    def keep_shapes_apart(self, now: float) -> None:
        """Gives seats, shared locks and sets calls of their own, or a stream of them could spoil every call."""
        self._apart_until = now + FALLBACK

    def add(self, ticket: Ticket, lane: Lane | None = None) -> None:
        ticket.lane = lane or _lane(ticket)
        self._ready[ticket.lane][ticket] = None

    def remove(self, ticket: Ticket) -> None:
        if ticket.call:
            ticket.call = None
        elif ticket.lane:
            self._ready[ticket.lane].pop(ticket, None)
            self._parked.pop(ticket, None)

    def ask_again(self, unplaced: Ticket) -> None:
        """Repeats a ticket that has waited at once, because no answer to that call says that it has a place."""
        if isinstance(unplaced.call, HoldCall) and unplaced.call.lane is Lane.WAIT:
            unplaced.call = None
            self.add(unplaced)

    def unpark(self, queue: Queue) -> None:
        """Lets the next waiter of a name ask, after an earlier one has got its place or has left."""
        if self._parked and (first := queue.next_to_ask()) and first in self._parked:
            self._ready[Lane.ASK][first] = self._parked.pop(first)

    def finish(self, call: HoldCall) -> None:
        self._in_flight[call.lane].remove(call)
        if call.lane is Lane.PROBE:
            self.wake_at = -math.inf

    def evacuate(self, member: Member, now: float) -> Iterator[Ticket]:
        """Takes the tickets from the calls at a member that has failed. A request for a ticket is not repeatable.

        With no other member to go to, prompt calls stay: each failure would repeat the others, without any pause.
        """
        can_move = member is not self._members.current
        for call in [call for calls in self._in_flight.values() for call in calls]:
            if call.member is member and call.batch and (can_move or call.lane is Lane.WAIT):
                if call.lane is Lane.WAIT:
                    self._replace(call, now)
                for ticket in call.tickets():
                    if ticket.id != NO_ID:
                        ticket.call = None
                        yield ticket
                if not any(call.tickets()):
                    call.replaced = True  # or its failure would move the repeats again, without any pause

    def calls(self, now: float) -> list[Call]:
        calls: list[Call] = []
        for lane, ready in self._ready.items():
            while ready and self._has_slot(lane, now):
                if call := self._batch(lane, now) if self.batches(now) else self._single(lane, now):
                    calls.append(call)
        return calls + self._probes(now) if now >= self.wake_at else calls

    def _probes(self, now: float) -> list[Call]:
        """Returns a probe if one is due and none is in flight, and otherwise says when to look again."""
        self.wake_at = math.inf
        waiting = [call for call in self._waiting_calls() if any(call.tickets())]
        if waiting and not self._in_flight[Lane.PROBE]:
            call = min(waiting, key=_probe_time)
            if now >= _probe_time(call):
                return [self._new_call(call.member, Lane.PROBE, [next(call.tickets())], now, batch=True)]
            self.wake_at = _probe_time(call)
        return []

    def _has_slot(self, lane: Lane, now: float) -> bool:
        if len(self._in_flight[lane]) < MIN_SLOTS:
            return True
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

    def _batch(self, lane: Lane, now: float) -> HoldCall | None:
        ready, space = self._ready[lane], MAX_ITEM_BYTES
        tickets: list[Ticket] = []
        for ticket in self._next_up(lane):
            apart = now < self._apart_until and tickets and has_shape(tickets[0]) != has_shape(ticket)
            if apart or len(tickets) == MAX_ITEMS or (size := _size(ticket)) > space:
                break
            del (ready if ticket in ready else self._parked)[ticket]
            tickets.append(ticket)
            space -= size
        if lane is Lane.WAIT:
            tickets += self._take_over(MAX_ITEMS - len(tickets), space, now)
        elif lane is Lane.ASK and len(tickets) == 1 and self._nobody_waits() and self._can_wait_at_once(tickets[0]):
            lane = Lane.WAIT  # saves a call if the lock is taken
        return self._start(lane, tickets, now, batch=True) if tickets else None

    def _next_up(self, lane: Lane) -> Iterator[Ticket]:
        """Yields the tickets that one call may carry, in their order, and parks the others. The caller removes each."""
        ready = self._ready[lane]
        while ready:
            ticket = next(iter(ready))
            if lane is not Lane.ASK or not ticket.queue or ticket not in ticket.queue.unplaced:
                yield ticket
                continue
            for each in ticket.queue.unplaced:
                self.ask_again(each)
                if each not in ready and each not in self._parked:
                    break
                yield each
            if ticket in ready:
                self._parked[ticket] = ready.pop(ticket)

    def _can_wait_at_once(self, ticket: Ticket) -> bool:
        """A limited wait needs an answer, to tell Busy from Unavailable, and so does a later waiter, to keep the order.

        So do waiters that get no place of their own. A failure calls for the shorter timeout.
        """
        if ticket.request.wait is not None or ticket.stalled_at != math.inf or ticket.is_behind or ticket.denial:
            return False
        return not ticket.queue or len(ticket.queue.unplaced) <= 1 < ticket.queue.places

    def _nobody_waits(self) -> bool:
        return not (self._in_flight[Lane.WAIT] or self._ready[Lane.WAIT])

    def _take_over(self, count: int, space: int, now: float) -> list[Ticket]:
        """Returns the tickets of a waiting call that fit into a new one. The server then ends the old call."""
        for call in self._waiting_calls():
            tickets = list(call.tickets())
            if 0 < len(tickets) <= count and sum(map(_size, tickets)) <= space:
                self._replace(call, now)
                return tickets
        return []

    def _waiting_calls(self) -> list[HoldCall]:
        return [call for call in self._in_flight[Lane.WAIT] if call.batch and not call.replaced]

    def _replace(self, call: HoldCall, now: float) -> None:
        call.replaced = True
        call.deadline = min(call.deadline, now + self._members.timeout)

    def _start(self, lane: Lane, tickets: list[Ticket], now: float, *, batch: bool) -> HoldCall:
        call = self._new_call(self._members.current, lane, tickets, now, batch=batch)
        asks = lane in ASKING_LANES
        for ticket in tickets:
            ticket.call, ticket.asked = call, ticket.asked or asks
        return call

    def _new_call(self, member: Member, lane: Lane, tickets: list[Ticket], now: float, *, batch: bool) -> HoldCall:
        urgent = lane in URGENT_LANES
        timeout = min([ticket.request.patience for ticket in tickets]) / (4 if urgent else 2)
        if batch and lane is not Lane.WAIT:
            timeout = min(timeout, self._members.timeout)
        hints = {}
        if batch and not urgent and self.version >= HINT_VERSION:
            hints = {ticket: hint for ticket in tickets if (hint := self._hint(ticket, now))}
        call = HoldCall(member, lane, tickets, hints, batch, now, timeout)
        self._in_flight[lane].append(call)
        if lane is Lane.WAIT:
            self.wake_at = min(self.wake_at, now + MAX_SILENCE)
        return call

    def _hint(self, ticket: Ticket, now: float) -> str:
        if ticket.token or not ticket.queue:
            return ""
        wait = math.inf
        if ticket.request.wait and ticket.id != NO_ID and (ticket.request.names or not ticket.queued):
            # The servers end the wait early, so that a grant at the last moment still reaches the caller in time.
            left, round_trip = ticket.wait_ends - now, self._members.round_trip
            wait = left - min(3 * round_trip + 0.01, left / 4)
            ticket.place_ends = min(ticket.place_ends, now + wait - round_trip)
        return encode_hints(wait, yields=ticket.queue.first() is not ticket)


def has_shape(ticket: Ticket) -> bool:
    """Returns whether the ticket's item has seats, is shared, or is a set."""
    return ticket.phase is not Phase.ENDING and bool(ticket.request.shape_option)


def _lane(ticket: Ticket) -> Lane:
    if ticket.phase is Phase.HELD:
        return Lane.RENEW
    if ticket.phase is not Phase.WAITING:
        return Lane.RELEASE if ticket.accepted else Lane.END
    if ticket.id == NO_ID:
        return Lane.OPEN
    return Lane.WAIT if ticket.queued and not ticket.is_behind else Lane.ASK


def _size(ticket: Ticket) -> int:
    return len(ticket.item or encode_item(ticket)) + MAX_HINT_BYTES + 1


def _probe_time(call: HoldCall) -> float:
    return max(call.sent, call.member.heard_at) + MAX_SILENCE
