"""The callers of one client get a lock in the order of their calls, unless their event loop stands still."""

import random

import pytest

import lockd
from test_support import Bench, answer_item, items, taken, waits


def ids(call):
    return [item.get("ticket") for item in items(call)]


def cancelled(served):
    return {item["ticket"] for item in served if item.get("action") == "CANCEL"}


def test_a_burst_costs_two_round_trips(bench):
    tickets = [bench.acquire() for _ in range(200)]
    bench.answer(bench.call())
    assert ids(bench.call()) == [ticket.id for ticket in tickets]


def test_a_ticket_that_comes_early_waits_for_the_earlier_caller_but_other_names_do_not(bench):
    first, slow = bench.acquire(), bench.call()
    second, other = bench.acquire(), bench.acquire("b")
    bench.answer(bench.call())
    assert ids(bench.call()) == [other.id]
    bench.answer(slow)
    assert ids(bench.call()) == [first.id, second.id]


def test_the_rest_of_a_call_that_is_cut_follows_its_answer(bench):
    tickets = [bench.acquire() for _ in range(300)]
    for call in bench.calls():
        bench.answer(call)
    call = bench.call()
    bench.answer(call, "WAITING", nextMs=3000)
    assert ids(call) + ids(bench.calls()[0]) == [ticket.id for ticket in tickets]


def test_a_caller_that_has_waited_at_once_is_sent_again_before_the_next(bench):
    first, _ = bench.enqueue()
    second = bench.acquire()
    bench.answer(bench.call())
    call = bench.call()
    assert (ids(call), waits(call)) == ([first.id, second.id], False)


@pytest.mark.parametrize("first_state", ["LOST", "DEFERRED"])
@pytest.mark.parametrize("second_state", ["WAITING", "HELD"])
def test_what_a_later_caller_gets_before_an_earlier_one_is_given_back(bench, first_state, second_state):
    first, second = bench.acquire(seats=2), bench.acquire(seats=2)
    bench.answer(bench.call())
    ended = {first.id, second.id} if first_state == "LOST" else {second.id}
    bench.answer(bench.call(), first_state, second_state)
    bench.now += 0.1
    assert cancelled(bench.serve(taken)) == ended
    assert first.place.is_queued and second.place.is_queued and not second.accepted


def test_the_callers_after_one_that_loses_its_place_queue_again(bench):
    tickets = [bench.acquire() for _ in range(4)]
    bench.serve(taken)
    before = [ticket.id for ticket in tickets]
    bench.now = 3.333
    bench.answer(bench.calls()[0], "LOST", "WAITING", "WAITING")
    served = bench.serve(taken)
    assert cancelled(served) == set(before[1:]) and tickets[0].id == before[0]
    assert [item["ticket"] for item in served[-3:]] == [ticket.id for ticket in tickets[1:]]


def test_a_later_caller_gives_its_place_back_without_waiting_for_an_answer(bench):
    first, later = bench.acquire(), bench.acquire()
    bench.serve(taken)
    ended = {first.id, later.id}
    bench.answer(bench.flying[0], "LOST")
    assert cancelled(bench.serve(taken)) == ended


def test_a_grant_that_shows_an_earlier_caller_to_have_lost_its_place_is_given_back(bench):
    bench.acquire()
    later = bench.acquire()
    bench.serve(taken)
    early = later.id
    bench.now = 3.333
    bench.answer(bench.calls()[0], "HELD")
    assert cancelled(bench.serve(taken)) == {early} and not later.accepted


def test_a_later_caller_does_not_take_and_return_the_lock_in_a_loop_while_an_earlier_one_pauses(bench):
    bench.acquire()
    bench.acquire(shared=True)
    bench.serve(taken)
    bench.answer(bench.flying[0], "DEFERRED", "HELD", nextMs=1000)
    assert [item.get("action") for item in items(bench.call())] == ["CANCEL"]


def test_a_first_caller_does_not_wait_at_once_while_a_later_one_needs_its_answer(bench):
    bench.acquire()
    call = bench.call()
    bench.acquire()
    bench.call()
    bench.answer(call)
    assert not waits(bench.call())


def test_a_place_counts_although_its_call_was_repeated_elsewhere(bench):
    ticket = bench.acquire(wait=5)
    bench.answer(bench.call())
    slow = bench.call()
    bench.acquire("other")
    bench.respond(bench.call(), 429)
    bench.call()
    bench.answer(slow, "WAITING")
    assert ticket.place.is_queued


def test_an_outage_fails_the_callers_that_wait_for_an_earlier_one_with_it(bench):
    first, slow = bench.acquire(), bench.call()
    second = bench.acquire()
    bench.answer(bench.call())
    bench.respond(slow, 503)
    bench.fail_until(lambda: first.error)
    assert isinstance(second.error, lockd.Unavailable)


class Servers:
    """Queues for exclusive locks. Now and then a request is deferred, or a waiter's ticket is lost."""

    def __init__(self, rng):
        self.rng, self.issued, self.alive, self.queues = rng, 0, set(), {"a": [], "b": []}

    def end(self, ticket):
        self.alive.discard(ticket)
        self.queues = {name: [each for each in queue if each != ticket] for name, queue in self.queues.items()}

    def execute(self, item):
        ticket, queue = item.get("ticket"), self.queues.get(item.get("name"))
        if "action" in item or (ticket and "token" not in item and self.rng.random() < 0.03):
            self.end(ticket)
        if "action" in item:
            return answer_item(item, None, "")
        if ticket not in queue and self.rng.random() < 0.05:
            return {"state": "DEFERRED", "code": self.rng.choice(["QUOTA", "TOO_MANY_CALLS"])}
        if not ticket:
            self.issued += 1
            self.alive.add(str(self.issued))
            return answer_item(item, None, str(self.issued))
        if ticket not in self.alive:
            return answer_item(item, "LOST", "")
        if ticket not in queue:
            queue.append(ticket)
        return {**answer_item(item, "HELD" if queue[0] == ticket else "WAITING", ""), "nextMs": 100}


@pytest.mark.parametrize("seed", range(100))
def test_the_order_survives_failed_reordered_and_cut_calls_and_lost_tickets(seed, monkeypatch):
    rng, bench = random.Random(seed), Bench()
    monkeypatch.setattr("lockd._scheduler.items.MAX_ITEMS", rng.choice([2, 3, 256]))
    servers, unexecuted, answers, waiters, calls_left = Servers(rng), [], {}, [], 40
    while calls_left or waiters:
        event = rng.random()
        if event < 0.1 and calls_left:
            waiters.append(bench.acquire(rng.choice("aab"), ttl=45))
            calls_left -= 1
        elif event < 0.105 and waiters:
            bench.release(waiters.pop(rng.randrange(len(waiters))))
        elif event < 0.12 and bench.flying:  # the call may have been executed, and may still be
            bench.respond(rng.choice(bench.flying), rng.choice([0, 503]))
        elif event < 0.2:
            bench.now += 0.02
        elif event < 0.6 and unexecuted:
            call = unexecuted.pop(rng.randrange(len(unexecuted)))
            answers[call] = [servers.execute(item) for item in items(call)]
        elif answered := [call for call in bench.flying if call in answers]:
            call = rng.choice(answered)
            bench.respond(call, 200, {"tickets": answers[call]})
        for holder in [ticket for ticket in waiters if ticket.accepted]:
            assert holder is next(ticket for ticket in waiters if ticket.request.name == holder.request.name)
            waiters.remove(holder)
            bench.release(holder)
        unexecuted += bench.calls()
        assert bench.now < 45 and not any(ticket.error for ticket in waiters)


# Event loops that stand still.

LOOP = 1


def stand_still(bench, **arguments):
    """Returns waiters of one loop for a, a and b, when the first has not taken its grant for a TTL."""
    tickets = [bench.acquire(name, loop=LOOP, **arguments) for name in "aab"]
    tickets[0].caller.stuck = True
    bench.serve(taken)
    before = {ticket.id for ticket in tickets}
    bench.answer(bench.flying[0], "HELD", "WAITING")
    granted, served = bench.now, []
    while not cancelled(served):
        bench.now += 1
        served = bench.serve(lambda item: {} if item.get("token") else taken(item))
    assert (cancelled(served), bench.now) == (before, granted + tickets[0].request.patience)
    tickets[0].caller.stuck = False
    return tickets


@pytest.mark.parametrize("ttl", [10, 600])
def test_a_grant_that_is_not_taken_goes_back_with_all_waiters_of_its_loop(bench, ttl):
    first, *_ = stand_still(bench, ttl=ttl)
    assert not first.take() and not first.caller.losses and "has not taken the grant" in bench.log[-1]
    bench.now += 1000
    assert bench.calls() == []
    bench.hold("a")


def test_a_grant_that_is_taken_at_the_last_moment_stays(bench):
    ticket = bench.acquire()
    ticket.caller.stuck = True
    bench.settle()
    assert ticket.take()
    for bench.now in range(1, 30):
        bench.settle()
    assert ticket.is_valid(bench.now) and not bench.log


def test_a_lock_that_is_held_is_kept_when_its_loop_stands_still(bench):
    held = bench.hold("held", loop=LOOP)
    stand_still(bench)
    assert held.is_valid(bench.now)


@pytest.mark.parametrize("sign", ["resume", "new call", "cancellation"])
def test_waiters_queue_again_in_their_order_when_their_loop_runs(bench, sign):
    first, second, other = stand_still(bench)
    expected = [bench.acquire(), first, second]
    if sign == "resume":
        bench.scheduler.resume(first, bench.now)
    elif sign == "new call":
        expected.append(bench.acquire(loop=LOOP))
    else:
        bench.release(expected.pop(1))
    asked = [item["ticket"] for item in bench.serve(taken) if "ticket" in item and item.get("name") == "a"]
    assert list(dict.fromkeys(asked)) == [ticket.id for ticket in expected] and other.place.is_queued


@pytest.mark.parametrize(("resumed", "limit"), [(20, 30), (50, 51)])
def test_a_limit_goes_on_while_a_loop_stands_still_but_leaves_time_to_ask_again(bench, resumed, limit):
    first, _, other = stand_still(bench, wait=30)
    bench.now = resumed
    bench.calls()
    bench.scheduler.resume(first, bench.now)
    bench.serve(lambda item: {} if item.get("name") == "b" else taken(item))
    assert other.accepted
    while not first.error:
        bench.now = bench.scheduler.wake_at()
        bench.serve(taken)
    assert (type(first.error), bench.now) == (lockd.Busy, limit)


def test_a_caller_that_resumes_late_is_woken_for_the_grant_that_has_come_meanwhile(bench):
    ticket = bench.acquire()
    ticket.caller.stuck = True
    bench.settle()
    ticket.caller.stuck = False
    bench.scheduler.resume(ticket, bench.now)
    assert ticket.accepted


def test_the_waiters_of_a_loop_that_is_closed_at_last_are_forgotten(bench):
    tickets = stand_still(bench)
    for call in list(bench.flying):
        bench.answer(call, "LOST")
    for ticket in tickets:
        ticket.caller.gone = True
    assert bench.next_calls() == [] and bench.scheduler.is_idle()


@pytest.mark.parametrize("end", ["close", "release", "loss"])
def test_a_caller_cannot_take_a_grant_that_has_ended(bench, end):
    ticket = bench.acquire(at_least=60)
    ticket.caller.stuck = True
    bench.settle()
    granted = ticket.id
    if end == "close":
        bench.scheduler.close(lambda: None, bench.now)
    elif end == "release":
        bench.release(ticket)
    else:
        bench.answer(bench.next_call(), "LOST")
    assert not ticket.take() and cancelled(items(bench.call())) == {granted} and not ticket.caller.losses
