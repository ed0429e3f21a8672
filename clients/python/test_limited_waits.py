"""What the client tells the servers about a wait, and when it reports a lock as busy."""

import pytest

import lockd
from test_support import host, items, taken, waits

QUOTA = {"state": "DEFERRED", "code": "QUOTA", "message": "the quota", "nextMs": 100}


def hints(call):
    return [{key: item[key] for key in item.keys() & {"waitMs", "yields"}} for item in items(call)]


def answer_after(bench, seconds, *states, **fields):
    call = bench.call()
    bench.now += seconds
    bench.answer(call, *states, **fields)
    return call


def outcome(bench, ticket):
    """Lets time pass, without answers, until the wait ends."""
    while not ticket.error:
        bench.now = max(bench.now, bench.scheduler.wake_at())
        bench.calls()
    return type(ticket.error)


# Hints.


@pytest.mark.parametrize(
    ("wait", "round_trip", "expected"),
    [(1, 0, {"waitMs": 990}), (1, 0.04, {"waitMs": 890}), (0.5, 0.2, {"waitMs": 225}), (0, 0, {}), (86401, 0, {})],
    ids=str,
)
def test_the_servers_are_asked_to_end_a_wait_before_its_limit(bench, wait, round_trip, expected):
    bench.acquire(wait=wait)
    assert hints(answer_after(bench, round_trip)) == [{}]
    assert hints(bench.call()) == [expected]


def test_a_wait_at_a_far_member_ends_little_more_than_a_round_trip_early(bench):
    bench.acquire(wait=2.3)
    answer_after(bench, 0.3)  # one round trip to connect, and one for the call
    assert hints(bench.call()) == [{"waitMs": 1740}]


def test_probes_do_not_widen_the_margin(bench):
    bench.enqueue("old", ttl=600)
    for _ in range(5):
        probe = bench.next_call()
        bench.now += 0.25
        bench.answer(probe, "WAITING")
    bench.acquire(wait=2)
    bench.answer(bench.call())
    assert hints(bench.call()) == [{"waitMs": 1990}]


def test_one_slow_call_does_not_widen_the_margin(bench):
    bench.acquire(wait=2)
    answer_after(bench, 0.9, "DEFERRED")
    bench.answer(bench.next_call())
    assert hints(bench.call()) == [{"waitMs": 990}]


@pytest.mark.parametrize(("shape", "expected"), [({}, {}), ({"names": ["a", "b"]}, {"waitMs": 990})], ids=str)
def test_only_a_set_repeats_its_limit_in_the_queue(bench, shape, expected):
    bench.acquire(wait=1, **shape)
    bench.serve(taken)
    assert hints(bench.flying[0]) == [expected]


def test_hints_fit_into_a_full_call(bench):
    for _ in range(256):
        bench.acquire(wait=86400, value="v" * 180)
    assert all(len(call.body) <= 65536 for call in bench.settle())


# The end of a wait.


def test_after_the_verdict_the_ticket_ends_at_once_and_the_wait_at_its_limit(bench):
    ticket, call = bench.enqueue(wait=1)
    bench.now, ended = 0.99, ticket.id
    bench.answer(call, "BUSY")
    assert bench.serve(taken) == [{"ticket": ended, "action": "RELEASE"}] and not ticket.caller.woken
    assert (outcome(bench, ticket), bench.now, ticket.caller.woken) == (lockd.Busy, 1, True)


def test_a_wait_that_the_client_ends_is_cancelled(bench):
    ticket, _ = bench.enqueue(wait=1)
    bench.now = 1
    assert items(bench.call()) == [{"ticket": ticket.id, "action": "CANCEL"}]


def test_the_next_waiter_is_in_the_waiting_call_before_the_servers_end_the_first_wait(bench):
    first, second, _ = bench.acquire(wait=1), bench.acquire(wait=2), bench.acquire(wait=2)
    answer_after(bench, 0.02)
    answer_after(bench, 0.02, "WAITING", nextMs=3000)
    bench.call()
    bench.answer(bench.next_call(), "WAITING")  # a probe
    call = bench.next_call()
    assert waits(call) and {item["ticket"] for item in items(call)} == {first.id, second.id}
    assert bench.now == pytest.approx(0.95)
    ended = first.id
    bench.answer(call, "HELD", "WAITING")  # the verdict for the first is still on its way
    assert second.accepted and items(bench.calls()[0]) == [{"ticket": ended, "action": "CANCEL"}]


# Quotas.


def test_further_waiters_of_a_name_yield_until_they_are_the_oldest(bench):
    first, _ = bench.enqueue("a", wait=1)
    bench.acquire("a")
    bench.acquire("b")
    assert hints(answer_after(bench, 0)) == [{"yields": True}, {}]
    bench.release(first)
    assert not any("yields" in item for item in bench.serve(taken))


def test_a_caller_that_has_yielded_to_a_queued_one_is_busy(bench):
    bench.enqueue(wait=5)
    ticket = bench.acquire(wait=1)
    bench.serve(lambda item: QUOTA if "yields" in item else taken(item))
    assert outcome(bench, ticket) is lockd.Busy


@pytest.mark.parametrize("sent_already", [True, False])
def test_callers_that_have_yielded_to_one_without_a_limit_are_busy(bench, sent_already):
    bench.acquire()
    opening = bench.call()
    if sent_already:  # into a waiting call, which does not say that it is queued
        bench.answer(opening)
        assert waits(bench.call())
    ticket = bench.acquire(wait=1)
    bench.answer(bench.call(), "DEFERRED", code="QUOTA")
    if not sent_already:
        bench.answer(opening)
    later = bench.acquire(wait=1)
    bench.serve(taken)
    assert (outcome(bench, ticket), outcome(bench, later)) == (lockd.Busy, lockd.Busy)


def test_the_callers_of_a_name_whose_oldest_is_refused_report_the_quota(bench):
    bench.hold()
    bench.acquire()
    ticket = bench.acquire(wait=0.05)
    bench.serve(lambda _: QUOTA)
    assert outcome(bench, ticket) is lockd.Unavailable
    assert str(ticket.error) == "lockd refuses the lock 'a' for now: the quota"


# Evidence.


@pytest.mark.parametrize(("shape", "answers"), [({}, 1), ({"names": ["a", "b"]}, 2)], ids=str)
def test_a_wait_that_ends_between_two_round_trips_is_not_busy(bench, shape, answers):
    ticket = bench.acquire(wait=0.5, **shape)
    for _ in range(answers):
        bench.answer(bench.call(), "WAITING")
    assert not waits(bench.call()) and outcome(bench, ticket) is lockd.Unavailable


@pytest.mark.parametrize(
    ("held", "wanted", "expected"),
    [
        ({}, {}, lockd.Busy),
        ({"names": ["b", "a"]}, {"shared": True}, lockd.Busy),
        ({"shared": True}, {"shared": True}, lockd.Unavailable),
        ({"name": "b"}, {}, lockd.Unavailable),
    ],
    ids=str,
)
def test_a_holder_in_the_same_client_is_evidence(bench, held, wanted, expected):
    bench.hold(**held)
    ticket = bench.acquire(wait=0.5, **wanted)
    assert outcome(bench, ticket) is expected


def test_a_queued_caller_of_the_same_client_is_evidence(bench):
    bench.enqueue(wait=5)
    assert outcome(bench, bench.acquire(wait=0.5)) is lockd.Busy


def test_a_caller_that_has_waited_in_the_process_inherits_the_evidence(bench):
    bench.enqueue(wait=1)
    ticket = bench.acquire(wait=1.01)
    bench.serve(lambda item: QUOTA if "yields" in item else taken(item))
    assert outcome(bench, ticket) is lockd.Busy


# Silent members.


@pytest.mark.parametrize("shape", [{}, {"seats": 2}, {"shared": True}, {"at_least": 60}], ids=str)
def test_a_short_wait_leaves_a_silent_member_in_time_for_its_grant(bench, shape):
    ticket, _ = bench.enqueue(wait=4, **shape)
    bench.time_out(bench.next_call())
    bench.settle()
    assert ticket.accepted and bench.now == 3


@pytest.mark.parametrize(
    ("limits", "expected"), [([0.5], 0.25), ([6], 3), ([8], 3.5), ([None], 3.5), ([None, 4], 2)], ids=str
)
def test_a_probe_comes_after_half_the_shortest_wait_if_that_is_sooner(bench, limits, expected):
    for wait in limits:
        bench.acquire(ttl=600, wait=wait)
    bench.serve(taken)
    assert bench.next_call().sent == expected


def test_a_short_wait_causes_no_probe_while_the_member_answers_or_after_its_end(bench):
    bench.enqueue(ttl=600)
    short, _ = bench.enqueue("b", wait=2)
    bench.now = 0.9
    bench.hold("c", ttl=600)
    bench.now = 1.5
    assert bench.calls() == []
    bench.release(short)
    bench.settle()
    assert bench.next_call().sent == 5


@pytest.mark.parametrize("wait", [0.5, 1, 2, 4, 30])
@pytest.mark.parametrize(("is_confirmed", "expected"), [(True, lockd.Busy), (False, lockd.Unavailable)])
def test_a_wait_that_the_client_ends_is_busy_only_if_the_member_still_answers(bench, wait, is_confirmed, expected):
    ticket, _ = bench.enqueue(ttl=600, wait=wait)
    outcome(bench, ticket)
    if is_confirmed:
        bench.answer(bench.flying[-1])
    else:
        bench.now += 1
        bench.calls()
    assert ticket.caller.woken and type(ticket.error) is expected


@pytest.mark.parametrize("wait", [1, 2.1])  # the probe fails after the limit, or just before it
def test_a_cancellation_at_another_member_does_not_show_that_the_lock_was_taken(bench, wait):
    ticket, _ = bench.enqueue(wait=wait)
    probe = bench.next_call()
    if wait < probe.deadline:
        outcome(bench, ticket)
    bench.time_out(probe)
    outcome(bench, ticket)
    bench.calls()
    assert (host(bench.flying[-1]), items(bench.flying[-1])[0]["action"]) == ("m1", "CANCEL")
    bench.answer(bench.flying[-1])
    assert ticket.caller.woken and type(ticket.error) is lockd.Unavailable


def test_a_caller_that_has_had_no_answer_is_not_busy_by_the_old_news_of_another(bench):
    bench.enqueue(wait=5)
    bench.now = 1
    assert outcome(bench, bench.acquire(wait=0.5)) is lockd.Unavailable


@pytest.mark.parametrize("wait", [0, 2])
@pytest.mark.parametrize(("shape", "holders"), [({}, 1), ({"seats": 2}, 2)], ids=str)
def test_a_lock_that_the_client_holds_is_busy_although_all_members_fail(bench, shape, holders, wait):
    for _ in range(holders):
        bench.hold(**shape)
    ticket = bench.acquire(wait=wait, **shape)
    bench.fail_until(lambda: ticket.error)
    assert type(ticket.error) is lockd.Busy
