"""Takes all tickets of one client through their lives, by the rules of docs/reference/clients.md.

The scheduler does no I/O and reads no clock. It is given commands, responses and the time, and says which calls to
make and when it wants to run again. A ticket that needs a call is in exactly one place: behind another in `Turns`, in
a timer, ready or parked in the `Outbox`, or in flight.
"""

from __future__ import annotations

import logging
import math
import random
from collections.abc import Callable, Sequence

from ._errors import Denied, Error, Unavailable
from ._explanations import busy, obstacle, why_not
from ._members import DENIAL_PATIENCE, DENIAL_PAUSE, RETRY_PAUSE, Member, Members
from ._outbox import HoldCall, Lane, Outbox, has_shape
from ._protocol import HINT_VERSION, ROOM_CODES, Answer, Call, Failure, Response, Sent, decode_batch, decode_single
from ._queries import Queries, Query
from ._request import MAX_PATIENCE, Request
from ._settings import Address
from ._spares import Spares, spare_lifetime
from ._ticket import NO_ID, Caller, Phase, Ticket
from ._timers import Timers
from ._turns import MAX_SINGLE_PLACES, Queue, Turns

MIN_WAIT = 0.05  # a shorter one would end before the servers could be asked
MAX_GIVE_UP_DELAY = 1.0  # how long a caller that has no lock waits for its ticket to end
MAX_RELEASE_TIME = 60.0
OVERDUE_PAUSE = 0.5  # between the tries of a release that all members have failed
MAX_DRAIN_TIME = 2.0
MAX_TRY_SILENCE = 10.0  # how long a request that does not wait for its lock waits for each answer
LOOKUP_PATIENCE = MAX_PATIENCE  # how long a waiter is retried while a lookup is pending, however short its TTL is
MAX_SET_PAUSE = 0.5  # before a set that has met a limit begins again
MIN_SET_ATTEMPTS = 10  # a set may have spent its patience in a queue, and not at the limit

NOBODY = Caller()


class Scheduler:
    def __init__(self, addresses: Sequence[Address], log: Callable[[int, str], None]) -> None:
        self.members = Members(addresses, log)
        self._log = log
        self._tickets: dict[Ticket, None] = {}  # all that have a call ahead, oldest first
        self._holders: dict[str, Ticket] = {}  # the latest of each name
        self._stuck_loops: set[int] = set()
        self._turns = Turns()
        self._outbox = Outbox(self.members)
        self._queries = Queries(self.members)
        self._spares = Spares()
        self._renewals: Timers[Ticket] = Timers()
        self._sends: Timers[Ticket] = Timers()  # all other calls
        self._expiries: Timers[Ticket] = Timers()  # when each phase ends, if no answer ends it
        self._delays: Timers[Ticket] = Timers()  # when a waiter's followers, or a release's listeners, stop waiting
        self._drains: list[tuple[float, Callable[[], None]]] = []
        self._random = random.Random()  # programs seed the module's generator alike on all machines
        self._closed = self._exiting = False

    # Commands.

    def acquire(self, ticket: Ticket, now: float) -> None:
        self._resume_loop(ticket.caller.loop, now)
        self._tickets[ticket] = None
        ticket.phase, ticket.wait_ends = Phase.WAITING, now + max(ticket.request.wait or math.inf, MIN_WAIT)
        if self._closed or ticket.left:
            self._revoke(ticket, "its client was closed" if self._closed else "it was released", now)
            return
        ticket.wants_spare = self._spares.note_use(ticket.request, now)
        self._join(ticket, now)

    def resume(self, ticket: Ticket, now: float) -> None:
        """Is for a caller that was woken, has found no grant to take, and waits again."""
        self._resume_loop(ticket.caller.loop, now)
        if ticket.error or ticket.is_offered:
            ticket.caller.wake()

    def release(self, ticket: Ticket, listener: Callable[[], None] | None, now: float) -> None:
        """Ends a ticket in any phase. It is idempotent."""
        if listener:
            ticket.listeners.append(listener)
        if ticket.phase is Phase.HELD and not self._take_back(ticket) and ticket.lost:
            self._expire(ticket, now)
        if ticket.phase is Phase.WAITING:
            self._revoke(ticket, "it was released", now)
        elif ticket.phase in (Phase.HELD, Phase.LOST):
            self._end(ticket, now)
        elif ticket.phase is not Phase.ENDING or ticket.overdue:
            _notify(ticket)
        if ticket.withdrawn and not ticket.caller.is_gone():
            self._resume_loop(ticket.caller.loop, now)

    def query(self, query: Query, now: float) -> None:
        self._queries.add(query, now)

    def close(self, listener: Callable[[], None], now: float) -> None:
        self._closed = True
        self._drain(listener, now)
        self._queries.abort(Error, "the query has ended: its client was closed")
        for ticket in reversed(list(self._tickets)):  # so that no turn passes
            if ticket.phase in (Phase.WAITING, Phase.HELD):
                self._revoke(ticket, "its client was closed", now)

    def exit(self, listener: Callable[[], None], now: float) -> None:
        """Withdraws the waiters, whose grants would block others for a TTL. Locks that are held stay held."""
        self._exiting = True
        self._drain(listener, now)
        self._withdraw_all(list(self._tickets), now)

    def _drain(self, listener: Callable[[], None], now: float) -> None:
        """Releases the spares, and calls the listener when no release is pending, or after MAX_DRAIN_TIME."""
        self._drains.append((now + MAX_DRAIN_TIME, listener))
        for ticket in list(self._tickets):
            if ticket.phase is Phase.SPARE:
                self._end(ticket, now)

    def abort(self, why: str) -> None:
        """Fails all callers after a crash. It relies on as little state as it can, and is the last call."""
        for ticket in self._tickets:
            if ticket.phase is Phase.HELD and not self._take_back(ticket):
                _report_loss(ticket, why)
            elif ticket.phase is Phase.WAITING:
                ticket.error = Unavailable(why)
            ticket.phase = Phase.LOST if ticket.phase is Phase.HELD else Phase.ENDED
            ticket.call = None
            ticket.caller.wake()
            _notify(ticket)
        for _, listener in self._drains:
            listener()
        self._queries.abort(Unavailable, why)

    # Time.

    def is_idle(self) -> bool:
        return not self._tickets and not self._drains and self._outbox.is_idle() and self._queries.is_idle()

    def wake_at(self) -> float:
        drain_at = self._drains[0][0] if self._drains else math.inf
        return min(self._earliest_timer(), self._outbox.wake_at, self._queries.wake_at(), drain_at)

    def calls(self, now: float) -> list[Call]:
        """Does what is due, and returns the calls to start. Each must be passed to `complete`, by its deadline."""
        if now >= self._earliest_timer():
            self._run_timers(now)
        if self._drains:
            self._finish_drains(now)
        return self._outbox.calls(now) + self._queries.calls(now)

    def _earliest_timer(self) -> float:
        return min(self._renewals.earliest, self._sends.earliest, self._expiries.earliest, self._delays.earliest)

    def _run_timers(self, now: float) -> None:
        while ticket := self._delays.pop(now):
            self._stop_waiting_for(ticket)
        while ticket := self._expiries.pop(now):
            self._expire(ticket, now)
        while ticket := self._sends.pop(now):
            self._send(ticket, now)
        horizon = now
        while ticket := self._renewals.pop(horizon):
            if horizon == now and self._outbox.batches(now):
                horizon += ticket.request.ttl / 12  # those that are nearly due go along
            self._send(ticket, now)

    def _expire(self, ticket: Ticket, now: float) -> None:
        if ticket.phase is Phase.WAITING:
            self._fail(ticket, self._why_not(ticket, now), now)
        elif ticket.phase is Phase.HELD and (ticket.lost or now >= ticket.deadline):
            self._lose(ticket, f"its lease ran out ({obstacle(ticket, self.members)})", now)
        elif ticket.phase is Phase.HELD:
            self._end_offer(ticket, now)
        elif ticket.phase is Phase.SPARE:
            self._end(ticket, now)
        else:
            self._warn_of_release(ticket, "giving up, so it is freed when its TTL has passed")
            self._forget(ticket)

    def _stop_waiting_for(self, ticket: Ticket) -> None:
        if ticket.phase is Phase.WAITING:  # the next waiter must be in the waiting call when the servers end this wait
            self._give_up_rank(ticket)
            self._hurry(ticket)
        else:
            _notify(ticket)

    def _finish_drains(self, now: float) -> None:
        pending = any(ticket.phase is Phase.ENDING for ticket in self._tickets)
        while self._drains and (not pending or now >= self._drains[0][0]):
            self._drains.pop(0)[1]()

    def _send(self, ticket: Ticket, now: float) -> None:
        if ticket.phase is not Phase.ENDING and self._end_if_abandoned(ticket, now):
            return
        if not ticket.withdrawn:
            self._outbox.add(ticket)
        elif self._exiting:  # the process is still there, so an exit handler may be waiting for this caller
            self._resume_loop(ticket.caller.loop, now)
        else:
            self._sends.set(ticket, now + ticket.request.patience)  # only to see whether its loop has been closed

    def _send_at(self, ticket: Ticket, at: float, now: float) -> None:
        if ticket.phase is Phase.HELD:
            self._renewals.set(ticket, at)
        elif at > now:
            self._sends.set(ticket, at)
        else:
            self._send(ticket, now)

    # Responses.

    def complete(self, call: Call, response: Response, now: float) -> None:
        if not isinstance(call, HoldCall):
            failures = call.member.failures
            self._queries.complete(call, response, now)
            if call.member.failures > failures:
                self._evacuate(call.member, now)
            return
        self._outbox.finish(call)
        try:
            if call.batch:
                answers, leader, self._outbox.version = decode_batch(response, call.items)
                self.members.follow(leader, now)
            else:
                answers = [decode_single(response, call.items[0])]
        except Failure as failure:
            if not call.replaced:
                self._on_failure(call, failure, now)
            return
        call.member.heard_at = now
        if call.is_prompt:
            self.members.note_duration(now - call.sent)
        for sent, answer in zip(call.items, answers):
            self._on_answer(call, sent, answer, now)

    def _on_failure(self, call: HoldCall, failure: Failure, now: float) -> None:
        is_refusal = failure.is_final and not failure.unauthenticated  # `/v1/hold` needs the same credential
        if is_refusal and call.batch and call.lane is not Lane.PROBE:
            self._outbox.version = 0  # an older cluster may have got the address
            if call.has_hints:
                for ticket in call.tickets():
                    ticket.call = None
                    self._outbox.add(ticket)
            elif failure.is_unknown_shape and any(sent.ticket.request.shape_option for sent in call.items):
                self._refuse_shapes(call, failure, now)
            else:
                self._fall_back(call, now)
            if not any(call.tickets()):
                return
        if call.is_prompt and now >= call.deadline:
            self.members.note_timeout(call.deadline - call.sent)
        self.members.blame(call.member, str(failure), now)
        for ticket in call.tickets():
            ticket.call = None
            if failure.status and not failure.is_denial:
                ticket.denial, ticket.denied_at = None, math.inf
            if ticket.phase is Phase.ENDING and failure.status == 401:
                # The servers are up, and keep the lock for its whole TTL unless a new credential comes.
                self._expiries.set(ticket, ticket.ending_since + ticket.request.ttl)
            if ticket.phase is Phase.WAITING and failure.is_denial:
                self._deny(ticket, failure.as_error(call.member, ""), now)
            elif ticket.phase is Phase.WAITING and failure.is_final:
                self._fail(ticket, failure.as_error(call.member, ticket.request.batch_option or "/v1/hold"), now)
            else:
                ticket.limit = str(failure) if failure.status == 429 else ticket.limit
                self._retry(ticket, self.members.all_failed(ticket.since), now + RETRY_PAUSE, now)
        self._evacuate(call.member, now)

    def _evacuate(self, member: Member, now: float) -> None:
        """Repeats elsewhere what is at a member that has failed, and might never tell of a grant."""
        for ticket in self._outbox.evacuate(member, now):
            self._retry(ticket, self.members.all_failed(ticket.since), now, now)

    def _refuse_shapes(self, call: HoldCall, failure: Failure, now: float) -> None:
        """Fails the requests for which an old server has refused a whole call, and sends the other tickets again."""
        self._outbox.keep_shapes_apart(now)
        for ticket in call.tickets():
            if not has_shape(ticket):
                ticket.call = None
                self._outbox.add(ticket)
            elif ticket.phase is Phase.WAITING:
                self._fail(ticket, failure.as_error(call.member, ticket.request.shape_option), now)

    def _fall_back(self, call: HoldCall, now: float) -> None:
        self._outbox.fall_back(now)
        for ticket in call.tickets():
            if ticket.phase is Phase.SPARE:
                self._forget(ticket)
            elif not ticket.request.batch_option:
                ticket.call = None
                self._outbox.add(ticket)

    def _retry(self, ticket: Ticket, everywhere: bool, at: float, now: float) -> None:
        """Handles a ticket whose call has achieved nothing. `everywhere` says that no other member would do better."""
        ticket.queued, ticket.stalled_at = False, min(ticket.stalled_at, now)
        if ticket.phase is Phase.SPARE:
            self._forget(ticket)
        elif ticket.phase is Phase.WAITING and everywhere and now >= ticket.stalled_at + self._retry_time(ticket):
            self._give_up(ticket, now)
        elif ticket.phase is Phase.ENDING and everywhere:
            if not ticket.overdue:
                ticket.overdue = True
                self._warn_of_release(ticket, "retrying in the background")
                _notify(ticket)
            self._send_at(ticket, now + OVERDUE_PAUSE, now)
        else:
            self._send_at(ticket, at, now)

    def _retry_time(self, ticket: Ticket) -> float:
        resolving = not ticket.limit and any(member.resolving for member in self.members.all)
        return LOOKUP_PATIENCE if resolving else ticket.request.retry_time

    def _on_answer(self, call: HoldCall, sent: Sent, answer: Answer, now: float) -> None:
        ticket = sent.ticket
        if ticket.call is call:
            ticket.call = None
        elif self._is_news(call, sent, answer):
            self._unschedule(ticket)
        else:
            if sent.id == NO_ID and answer.state == "WAITING":  # a new ticket, whose caller has left meanwhile
                self._keep_spare(self._new_spare(ticket.request), answer.id, now)
            return

        if not answer.denied:
            ticket.denial, ticket.denied_at = None, math.inf
        if answer.state == "DEFERRED":
            ticket.limit = answer.message or "a limit is reached"
            if ticket.phase is not Phase.WAITING or not self._yield_at_limit(ticket, answer.code, now):
                self._retry(ticket, True, max(call.sent + answer.next, now + RETRY_PAUSE), now)
            return
        ticket.since, ticket.stalled_at, ticket.limit = self.members.failures, math.inf, ""
        if ticket.phase is Phase.WAITING:
            self._answer_waiter(ticket, call, answer, now)
        elif ticket.phase is Phase.HELD:
            self._answer_holder(ticket, call, answer, now)
        elif answer.state == "WAITING":
            self._keep_spare(ticket, answer.id, now)
        else:
            if answer.denied:
                ticket.limit = answer.message
                self._warn_of_release(ticket, "it is freed when its TTL has passed")
            elif ticket.overdue and ticket.accepted:
                self._log(logging.INFO, f"{ticket.request.title} is released now")
            self._forget(ticket)

    def _is_news(self, call: HoldCall, sent: Sent, answer: Answer) -> bool:
        """News from a call that was repeated counts, or a stream of new waiters or failures could keep it away."""
        ticket = sent.ticket
        if ticket.phase is not sent.phase or not ticket.id == sent.id != NO_ID:
            return False
        return answer.state != "WAITING" or (call.lane is Lane.ASK and ticket.is_unplaced)

    def _answer_waiter(self, ticket: Ticket, call: HoldCall, answer: Answer, now: float) -> None:
        queue, tried_spare, ticket.tries_spare = ticket.queue, ticket.tries_spare, False
        if answer.denied and tried_spare:  # the spare may belong to an earlier identity
            self._start_over(ticket, now, now)
        elif answer.denied:
            self._deny(ticket, Denied(f"lockd refuses {ticket.request.title}: {answer.message}"), now)
        elif answer.code == "UNSUPPORTED" and call.has_hints and self._outbox.version < HINT_VERSION:
            self._send(ticket, now)
        elif answer.state == "INVALID":
            self._fail(ticket, Error(f"lockd refuses {ticket.request.title}: {answer.message}"), now)
        elif answer.state == "BUSY":
            self._turn_away(ticket, now)
        elif answer.state == "LOST":
            # Others wait for a revoked grant, or for the rest of a set, that the caller has never had.
            if not (answer.revocation or ticket.request.names):
                ticket.identify(NO_ID)
            self._start_over(ticket, call.sent + answer.next, now)
        elif queue and queue.overtakes(ticket, answer.state == "HELD", now) and self._is_ordered(call, now):
            self._start_over(ticket, call.sent + RETRY_PAUSE, now)  # the earlier waiter may be in a pause itself
        elif answer.state == "WAITING":
            self._keep_waiting(ticket, call, answer, now)
        else:
            ticket.identify(answer.id, answer.token)
            ticket.seat, ticket.tokens, ticket.queued = answer.seat, answer.tokens, False
            if now >= call.sent + answer.lease:
                self._send(ticket, now)
            elif not self._end_if_abandoned(ticket, now):
                self._grant(ticket, call, answer, now)

    def _turn_away(self, ticket: Ticket, now: float) -> None:
        ticket.contended, ticket.asked = True, False
        if ticket.request.wait:  # the servers have ended the wait early, and only the caller's limit may end it
            self._leave_queue(ticket, now)
        else:
            self._fail(ticket, busy(ticket), now)
            _notify(ticket)  # the ticket is in nobody's way, so its caller need not wait for its end

    def _answer_holder(self, ticket: Ticket, call: HoldCall, answer: Answer, now: float) -> None:
        if answer.state != "HELD" or answer.token != ticket.token:
            ticket.revocation, ticket.revoked_name = answer.revocation, answer.revoked_name
            self._lose(ticket, answer.message or "the servers say that it has expired, or was released by force", now)
        elif not ticket.is_valid(now):
            self._lose(ticket, "its lease ran out before the answer to its renewal arrived", now)
        else:
            self._extend(ticket, call, answer)

    def _keep_waiting(self, ticket: Ticket, call: HoldCall, answer: Answer, now: float) -> None:
        has_next_name = ticket.request.names and call.is_prompt and not answer.next
        ticket.queued = ticket.id != NO_ID and not has_next_name
        # `/v1/hold` is silent while a ticket is queued, so any answer has to do as evidence.
        ticket.contended = ticket.contended or ticket.queued or not call.batch
        if ticket.request.wait == 0:
            self._expiries.set(ticket, now + MAX_TRY_SILENCE)
        elif ticket.id != NO_ID and ticket.queue and ticket.is_unplaced:
            self._place(ticket, ticket.queue, call, now)
        ticket.identify(answer.id)
        due = call.sent + answer.next
        if ticket.is_behind:
            due -= due % (answer.next / 4 or 1)  # so that such tickets share their calls
        elif ticket.queued and call.is_prompt:
            due = now
        self._send_at(ticket, due, now)
        if not call.batch:
            self._displace(self._turns.halve(ticket.queue, above=MAX_SINGLE_PLACES), now)

    def _deny(self, ticket: Ticket, denial: Error, now: float) -> None:
        ticket.denial, ticket.denied_at, ticket.queued = denial, min(ticket.denied_at, now), False
        if now >= ticket.denied_at + DENIAL_PATIENCE:
            self._fail(ticket, denial, now)
        else:
            self._send_at(ticket, now + DENIAL_PAUSE, now)

    # Limits and quotas.

    def _yield_at_limit(self, ticket: Ticket, code: str, now: float) -> bool:
        """Gives back what may be in the way of a deferred waiter. Returns whether the waiter itself has given way."""
        if ticket.id == NO_ID:  # spares count towards the quota of sessions
            self._release_spares(now)
        if code not in ROOM_CODES:
            return False
        displaced = self._turns.halve(ticket.queue)
        if not displaced and code not in ("TOO_MANY_LOCKS", "TOO_MANY_WAITERS"):
            displaced = self._turns.spare_one()
        self._displace(displaced, now)
        if ticket in displaced:
            return True
        if len(ticket.request.names) > 1 and ticket.id != NO_ID:
            self._restart_set(ticket, now)
            return True
        return False

    def _displace(self, tickets: list[Ticket], now: float) -> None:
        for ticket in tickets:
            self._discard(ticket, now)
            if ticket.queue and (earlier := ticket.queue.next_to_ask()):
                self._outbox.ask_again(earlier)  # only its answer can show the displaced that the lock is busy

    def _restart_set(self, ticket: Ticket, now: float) -> None:
        """Sets that kept their first names at a limit would wait for each other for ever."""
        ticket.restarts, ticket.restarted_for = ticket.restarts + 1, ticket.limit
        ticket.first_restart = min(ticket.first_restart, now)
        if ticket.restarts >= MIN_SET_ATTEMPTS and now >= ticket.first_restart + ticket.request.retry_time:
            ticket.stalled_at = ticket.first_restart
            self._give_up(ticket, now)
        else:
            self._start_over(ticket, now + self._random.uniform(0, MAX_SET_PAUSE), now)

    # The order of a name's waiters.

    def _join(self, ticket: Ticket, now: float) -> None:
        ticket.started, ticket.since = now, self.members.failures
        if ticket.request.wait is not None:
            self._expiries.set(ticket, ticket.wait_ends if ticket.request.wait else now + MAX_TRY_SILENCE)
        if ticket.request.wait == 0 or self._turns.join(ticket):
            self._begin(ticket)

    def _begin(self, ticket: Ticket) -> None:
        if spare := self._spares.find(ticket.request):
            ticket.identify(spare.id)
            ticket.tries_spare = True
            self._forget(spare)
        self._outbox.add(ticket)

    def _is_ordered(self, call: HoldCall, now: float) -> bool:
        """Places have no order during a fallback, and calls of `/v1/hold` outlast its end."""
        return call.batch and self._outbox.batches(now)

    def _place(self, ticket: Ticket, queue: Queue, call: HoldCall, now: float) -> None:
        del queue.unplaced[ticket]
        self._outbox.unpark(queue)
        if self._is_ordered(call, now):
            queue.ranks.add(ticket)
        if ticket.place_ends < math.inf:
            self._delays.set(ticket, ticket.place_ends)

    def _start_over(self, ticket: Ticket, at: float, now: float) -> None:
        """Has a waiter begin again with a new ID, and the later waiters of its name queue after it."""
        for follower in reversed(ticket.queue.unplace(ticket) if ticket.queue else []):
            if follower.asked:
                self._discard(follower, now)
                self._outbox.add(follower)
        self._discard(ticket, now)
        self._send_at(ticket, at, now)

    def _leave_queue(self, ticket: Ticket, now: float) -> None:
        """Gives up a ticket's turn and its ID. Its caller goes on waiting."""
        self._discard(ticket, now)
        self._pass_turn(ticket)

    def _give_up_rank(self, ticket: Ticket) -> None:
        for successor in ticket.queue.ranks.remove(ticket) if ticket.queue else ():
            self._hurry(successor)

    def _hurry(self, ticket: Ticket) -> None:
        if ticket in self._sends:  # otherwise its next answer moves it into the waiting call
            self._sends.cancel(ticket)
            self._outbox.add(ticket)

    def _pass_turn(self, ticket: Ticket) -> None:
        if not (queue := ticket.queue):
            return
        self._give_up_rank(ticket)
        for successor in self._turns.leave(ticket, queue):
            successor.since, successor.limit = ticket.since, ticket.limit
            successor.contended = successor.contended or ticket.contended
            successor.stalled_at = max(ticket.stalled_at, successor.started)
            self._begin(successor)
        self._outbox.unpark(queue)

    # Changes of the phase.

    def _grant(self, ticket: Ticket, call: HoldCall, answer: Answer, now: float) -> None:
        for rival in ticket.queue.rivals_ahead(ticket) if ticket.queue else ():
            if now >= rival.place_ends:  # the servers have ended its wait, and it must not come back after this one
                self._leave_queue(rival, now)
        self._pass_turn(ticket)
        self._delays.cancel(ticket)
        ticket.phase, ticket.offer_ends = Phase.HELD, now + ticket.request.patience
        for name in ticket.request.names or (ticket.request.name,):
            self._holders[name] = ticket
        self._extend(ticket, call, answer)
        ticket.offer()
        ticket.caller.wake()

    def _extend(self, ticket: Ticket, call: Call, answer: Answer) -> None:
        ticket.deadline = call.sent + answer.lease
        self._expiries.set(ticket, ticket.deadline if ticket.accepted else min(ticket.deadline, ticket.offer_ends))
        self._renewals.set(ticket, call.sent + answer.next)

    def _give_up(self, ticket: Ticket, now: float) -> None:
        """Fails a waiter, and those behind it that have waited as long: each would take another timeout to find out."""
        for follower in reversed(ticket.queue.held_up_by(ticket) if ticket.queue else []):  # so that no turn passes
            if now >= max(ticket.stalled_at, follower.started) + follower.request.patience:
                self._fail(follower, self._why_not(ticket, now), now)
        self._fail(ticket, self._why_not(ticket, now), now)

    def _fail(self, ticket: Ticket, error: Error, now: float) -> None:
        ticket.error = error
        ticket.listeners.append(ticket.caller.wake)
        self._pass_turn(ticket)
        self._end(ticket, now)

    def _lose(self, ticket: Ticket, why: str, now: float) -> None:
        if ticket.left and (ticket.is_offered or not ticket.lost):  # it was released in time
            self.release(ticket, None, now)
            return
        if self._take_back(ticket):
            self._withdraw_loop(ticket, why, now)
            return
        # The ticket ends only when the caller leaves. If the servers still count it, its block is protected for longer.
        _report_loss(ticket, why)
        self._log(logging.WARNING, str(ticket.loss_error()))
        self._forget(ticket)
        ticket.phase = Phase.LOST

    def _end_if_abandoned(self, ticket: Ticket, now: float) -> bool:
        if ticket.left:  # the caller was interrupted before it could post its command, or is about to post it
            self.release(ticket, None, now)
        elif ticket.caller.is_gone():
            self._revoke(ticket, "its block can never end, for example because its event loop was closed", now)
        else:
            return False
        return True

    def _revoke(self, ticket: Ticket, why: str, now: float) -> None:
        if ticket.phase is Phase.WAITING or self._take_back(ticket):
            self._fail(ticket, Error(f"the wait for {ticket.request.title} has ended: {why}"), now)
            return
        self._lose(ticket, why, now)
        if ticket.phase is Phase.LOST:
            self._end(ticket, now)

    def _end(self, ticket: Ticket, now: float) -> None:
        if ticket.id == NO_ID:
            self._forget(ticket)
            return
        self._tickets[ticket] = None
        self._unschedule(ticket)
        ticket.phase, ticket.item, ticket.since, ticket.limit = Phase.ENDING, "", self.members.failures, ""
        ticket.ending_since = now
        self._outbox.add(ticket)
        self._expiries.set(ticket, now + min(ticket.request.ttl, MAX_RELEASE_TIME))
        if not ticket.accepted:
            self._delays.set(ticket, now + MAX_GIVE_UP_DELAY)
        if ticket.wants_spare and self._outbox.batches(now) and self._has_use_for_spares():
            self._outbox.add(self._new_spare(ticket.request), ticket.lane)  # in the same call

    def _discard(self, ticket: Ticket, now: float) -> None:
        """Ends the ticket's ID at the servers. Its caller goes on waiting, and no call is planned for it."""
        discarded = Ticket(ticket.request, NOBODY)
        discarded.id, discarded.asked = ticket.id, ticket.asked
        self._tickets[discarded] = None
        self._end(discarded, now)
        self._unschedule(ticket)
        self._delays.cancel(ticket)
        self._give_up_rank(ticket)
        ticket.identify(NO_ID)
        ticket.asked = ticket.queued = ticket.tries_spare = False
        ticket.place_ends = math.inf

    def _forget(self, ticket: Ticket) -> None:
        self._unschedule(ticket)
        self._expiries.cancel(ticket)
        self._delays.cancel(ticket)
        for name in ticket.request.names or (ticket.request.name,):
            if self._holders.get(name) is ticket:
                del self._holders[name]
        ticket.phase = Phase.ENDED
        _notify(ticket)
        del self._tickets[ticket]

    def _unschedule(self, ticket: Ticket) -> None:
        if ticket.phase is Phase.SPARE:
            self._spares.remove(ticket)
        self._outbox.remove(ticket)
        self._renewals.cancel(ticket)
        self._sends.cancel(ticket)

    # Callers that stand still.

    def _take_back(self, ticket: Ticket) -> bool:
        """Makes a holder a waiter again, unless its caller has taken the grant."""
        if not ticket.take():
            ticket.accepted = True  # the caller may be just about to say so
            return False
        ticket.phase, ticket.deadline, ticket.lost, ticket.revocation = Phase.WAITING, math.inf, False, None
        return True

    def _end_offer(self, ticket: Ticket, now: float) -> None:
        if self._end_if_abandoned(ticket, now):
            return
        if self._take_back(ticket):
            self._withdraw_loop(ticket, "its caller has not taken the grant", now)
        else:
            self._expiries.set(ticket, ticket.deadline)

    def _withdraw_loop(self, ticket: Ticket, why: str, now: float) -> None:
        """Withdraws a ticket that was taken back, and the waiters of its loop: each would cost others another TTL.

        The ticket's caller has been woken. So it will call `resume` or `release` when the loop runs again.
        """
        self._log(logging.WARNING, f"{ticket} is given back: {why}; its caller will ask again if it ever runs")
        self._withdraw(ticket, now)
        self._withdraw_all([each for each in self._tickets if each.caller.loop == ticket.caller.loop], now)

    def _withdraw_all(self, tickets: list[Ticket], now: float) -> None:
        for ticket in reversed(tickets):  # so that no turn passes
            asks = ticket.phase is Phase.WAITING and not ticket.withdrawn and (ticket.request.wait == 0 or ticket.queue)
            if asks or (ticket.phase is Phase.HELD and self._take_back(ticket)):
                self._withdraw(ticket, now)

    def _withdraw(self, ticket: Ticket, now: float) -> None:
        self._stuck_loops.add(ticket.caller.loop)
        self._leave_queue(ticket, now)
        ticket.withdrawn, ticket.stalled_at, ticket.limit = True, math.inf, ""
        self._expiries.set(ticket, ticket.wait_ends)
        self._sends.set(ticket, now + ticket.request.patience)

    def _resume_loop(self, loop: int, now: float) -> None:
        if loop in self._stuck_loops:
            self._stuck_loops.remove(loop)
            for ticket in [ticket for ticket in self._tickets if ticket.withdrawn and ticket.caller.loop == loop]:
                if now < ticket.wait_ends:
                    ticket.withdrawn = False
                    self._sends.cancel(ticket)
                    self._join(ticket, now)

    # Spares.

    def _has_use_for_spares(self) -> bool:
        return not (self._closed or self._drains or self._spares.is_full())

    def _release_spares(self, now: float) -> None:
        for spare in self._spares.all():
            self._end(spare, now)

    def _new_spare(self, like: Request) -> Ticket:
        spare = Ticket(Request(like.name, like.ttl, None, 0, like.owner, ""), NOBODY)
        spare.phase = Phase.SPARE
        self._tickets[spare] = None
        return spare

    def _keep_spare(self, spare: Ticket, id: str, now: float) -> None:
        spare.identify(id)
        if id != NO_ID and self._has_use_for_spares():
            self._spares.add(spare)
            self._expiries.set(spare, now + spare_lifetime(spare.request))
        else:
            self._end(spare, now)

    # Explanations.

    def _why_not(self, ticket: Ticket, now: float) -> Error:
        return why_not(ticket, self.members, now, is_held_here=self._is_held_here(ticket))

    def _is_held_here(self, ticket: Ticket) -> bool:
        holders = filter(None, map(self._holders.get, ticket.request.names or (ticket.request.name,)))
        return any(holder.phase is Phase.HELD and holder.request.excludes(ticket.request) for holder in holders)

    def _warn_of_release(self, ticket: Ticket, outlook: str) -> None:
        if ticket.accepted:
            message = f"{ticket.request.title} could not be released ({obstacle(ticket, self.members)}); {outlook}"
            self._log(logging.WARNING, message)


def _notify(ticket: Ticket) -> None:
    while ticket.listeners:
        ticket.listeners.pop()()


def _report_loss(ticket: Ticket, why: str) -> None:
    ticket.loss, ticket.lost = why, True
    ticket.caller.report_loss(ticket.loss_error())
