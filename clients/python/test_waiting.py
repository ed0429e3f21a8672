"""Who gets a place in the servers' queue, and what callers do at a limit, in an outage and after a denial."""

import asyncio
import contextlib
import pathlib
import re

import pytest

import lockd
from lockd._scheduler.line import MAX_PLACES
from test_support import host, items, waits

SHAPES = {"exclusive": {}, "seats": {"seats": 2}, "readers": {"shared": True}}
SET = {"names": ["b", "a"]}
QUOTA = {"code": "QUOTA", "message": "the quota", "nextMs": 1000}
EXPIRED = {"message": "expired", "details": [{"denial": "UNAUTHENTICATED"}]}


# Places.


async def count_served(name, shape, new_client):
    """Three workers hold the lock for 100 ms at a time. Requests come 20 times a second, each with 2 s to live."""

    async def work():
        async with lockd.Client() as client:
            while True:
                async with client.lock(name):
                    await asyncio.sleep(0.1)

    async def use():
        async with new_client() as client, client.lock(name, **shape):
            return True

    workers, requests = [asyncio.ensure_future(work()) for _ in range(3)], []
    for _ in range(100):
        await asyncio.sleep(0.05)
        requests.append(asyncio.ensure_future(asyncio.wait_for(use(), 2)))
    outcomes = await asyncio.gather(*requests, return_exceptions=True)
    for worker in workers:
        worker.cancel()
    await asyncio.wait(workers)
    return outcomes.count(True)


@pytest.mark.parametrize("shape", SHAPES)
def test_callers_with_deadlines_lose_nothing_by_sharing_a_client(client, name, shape):
    @contextlib.asynccontextmanager
    async def the_shared_one():
        yield client

    async def compare():
        runs = (count_served(f"{name}/{i}", SHAPES[shape], new) for i, new in enumerate([the_shared_one, lockd.Client]))
        return await asyncio.gather(*runs)

    shared, separate = asyncio.run(compare())
    print(f"{shape}: {shared} of 100 are served with one client, and {separate} with a client each")
    assert shared >= 0.9 * separate > 0


def serve(bench, decide):
    """Answers the calls that are due, each item with the fields that `decide` returns for it. Returns the items."""
    served = []
    while calls := bench.calls():
        for call in calls:
            answers = [bench.answer_for(item, **decide(item)) for item in items(call)]
            bench.respond(call, 200, {"tickets": answers})
            served += items(call)
    return served


class Quota:
    """Servers at which every lock is taken, and which allow the client a number of tickets."""

    def __init__(self, tickets):
        self.room = tickets

    def __call__(self, item):
        if "action" in item:
            self.room += 1
            return {}
        if "ticket" in item:
            return {"state": "WAITING", "nextMs": 3000} if item["name"] == "a" else {}
        if not self.room:
            return {"state": "DEFERRED", **QUOTA}
        self.room -= 1
        return {}


def test_each_caller_has_a_place_up_to_a_bound_and_later_ones_follow_in_order(bench):
    tickets = [bench.acquire(**SHAPES[shape]) for shape in list(SHAPES) * 400]
    serve(bench, Quota(10_000))
    assert [ticket.place.is_queued for ticket in tickets] == [True] * MAX_PLACES + [False] * 200
    bench.release(tickets[7])
    serve(bench, Quota(10_000))
    assert [ticket.place.is_queued for ticket in tickets[MAX_PLACES:]] == [True] + [False] * 199


def test_the_newest_callers_leave_room_at_a_quota_and_return_in_their_order(bench):
    tickets, quota = [bench.acquire(at_least=5) for _ in range(100)], Quota(10)
    serve(bench, quota)
    bench.now += 1
    assert {item.get("action") for item in serve(bench, quota)} == {None, "CANCEL"}
    assert [ticket.place.is_queued for ticket in tickets] == [True] * 6 + [False] * 94 and quota.room == 4
    bench.release(tickets[0])  # places must grow without a grant, too, or callers with deadlines could starve
    serve(bench, quota)
    assert [ticket.place.is_queued for ticket in tickets[1:]] == [True] * 7 + [False] * 92


def test_the_waiters_of_one_name_leave_room_for_another_name(bench):
    quota = Quota(10)
    waiters = [bench.acquire("a") for _ in range(10)]
    serve(bench, quota)
    other = bench.acquire("b")
    serve(bench, quota)
    bench.now += 1
    serve(bench, quota)
    assert other.accepted and sum(ticket.place.is_queued for ticket in waiters) == 9


def ids(call, *, waiting=True):
    assert waits(call) == waiting
    return sorted(item["ticket"] for item in items(call))


@pytest.mark.parametrize(("shape", "next_up"), [({}, 1), ({"seats": 2}, 2), ({"shared": True}, 5), (SET, 1)], ids=str)
def test_only_those_who_may_be_next_are_in_the_waiting_call_and_the_others_renew(bench, shape, next_up):
    tickets = [bench.acquire(**shape) for _ in range(5)]
    bench.answer(bench.call())
    call = bench.call()
    bench.answer(call, "WAITING", nextMs=3000)
    call, in_order = bench.call(), [ticket.id for ticket in tickets]
    assert ids(call) == in_order[:next_up]
    bench.answer(call, "HELD", *["WAITING"] * (next_up - 1))
    assert ids(bench.call()) == in_order[1 : next_up + 1]
    if behind := in_order[next_up + 1 :]:
        assert (ids(bench.next_call(), waiting=False), bench.now) == (behind, 3)


def test_a_wait_that_ends_in_the_process_says_why(bench):
    for _ in range(MAX_PLACES):
        bench.acquire()
    serve(bench, Quota(MAX_PLACES))
    busy, unavailable = bench.acquire(wait=1), bench.acquire(wait=5)
    bench.fail_until(lambda: unavailable.error)
    assert (type(busy.error), type(unavailable.error)) == (lockd.Busy, lockd.Unavailable)


def test_an_outage_fails_all_callers_of_a_name_together(bench):
    tickets = [bench.acquire() for _ in range(3 * MAX_PLACES)]
    bench.fail_until(bench.scheduler.is_idle)
    assert bench.now < 11 and all(isinstance(ticket.error, lockd.Unavailable) for ticket in tickets)


# Sets.


def defer_second_name(item):
    return {"state": "DEFERRED", **QUOTA} if "ticket" in item and "action" not in item else {}


def test_a_set_gives_its_names_back_at_a_quota_and_begins_again(bench):
    ticket = bench.acquire(**SET)
    assert serve(bench, defer_second_name)[-1]["action"] == "CANCEL"
    bench.now += 0.5
    assert "ticket" not in items(bench.settle()[0])[0] and ticket.accepted


@pytest.mark.parametrize(("wait", "seconds"), [(None, 10), (0, 5), (3, 3)])
def test_a_set_that_never_fits_fails_with_the_reason(bench, wait, seconds):
    *_, ticket = (bench.acquire(wait=wait, **SET) for _ in range(10))
    while not ticket.error:
        bench.now += 0.01
        serve(bench, defer_second_name)
    assert type(ticket.error) is lockd.Unavailable and "the quota" in str(ticket.error)
    assert seconds <= bench.now < seconds + 1


# Trying once.


def test_a_try_fails_after_five_seconds_of_errors_and_ends_its_ticket(bench):
    ticket = bench.acquire(ttl=45, wait=0, at_least=60)
    bench.answer(bench.call(), ticket="7")
    bench.fail_until(lambda: ticket.error, 503, {"message": "no leader"})
    assert type(ticket.error) is lockd.Unavailable and "no leader" in str(ticket.error) and 5 <= bench.now < 5.2
    assert items(bench.call()) == [{"ticket": "7", "action": "CANCEL"}]


def test_a_try_whose_member_falls_silent_fails_after_ten_seconds_and_is_not_busy(bench):
    ticket = bench.acquire(ttl=45, wait=0)
    bench.answer(bench.call())
    bench.call()
    bench.next_calls()
    assert (type(ticket.error), bench.now) == (lockd.Unavailable, 10)


def test_a_try_outlasts_a_failover_and_a_slow_link(bench):
    ticket = bench.acquire(ttl=45, wait=0, **SET)
    bench.fail_until(lambda: bench.now > 4)
    for state in "WAITING", "WAITING", "WAITING", "HELD":
        call = bench.next_call()
        bench.now += 4
        bench.answer(call, state)
    assert ticket.accepted


# Denials.


def test_a_waiter_keeps_its_place_at_another_member_if_one_refuses_its_credential(bench):
    ticket, call = bench.enqueue()
    bench.respond(call, 401, EXPIRED)
    again = bench.next_call()
    assert (host(again), items(again), ticket.error) == ("m1", items(call), None)


def test_a_member_that_is_behind_fails_no_waiter_during_an_election(bench):
    ticket = bench.acquire()
    while bench.now < 5:
        call = bench.next_call()
        bench.respond(call, *((401, EXPIRED) if host(call) == "m0" else (503, "")))
    assert not ticket.error


def test_a_right_that_comes_a_moment_late_costs_no_request(bench):
    ticket = bench.acquire()
    while bench.now < 1.5:
        bench.answer(bench.next_call(), "INVALID", code="DENIED")
    bench.now += 0.2
    bench.settle()
    assert ticket.accepted


@pytest.mark.parametrize(("wait", "seconds"), [(None, 2), (0, 2), (0.5, 0.5)])
def test_a_lasting_denial_is_reported_within_two_seconds(bench, wait, seconds):
    ticket = bench.acquire(wait=wait)
    bench.fail_until(lambda: ticket.error, 401, EXPIRED)
    assert type(ticket.error) is lockd.Denied and "expired" in str(ticket.error)
    assert seconds <= bench.now < seconds + 0.3


# Web frameworks.


def test_the_service_of_the_readme_serves_more_requests_than_its_pool_has_threads(client):
    pytest.importorskip("fastapi", "0.121")
    httpx, service = pytest.importorskip("httpx"), {}
    readme = pathlib.Path(__file__).with_name("README.md").read_text()
    exec(re.search(r"```py\n(.*?)```", readme, re.DOTALL)[1], service)  # noqa: S102 - the project's own example

    async def post_all():
        async with httpx.AsyncClient(transport=httpx.ASGITransport(service["app"]), base_url="http://test") as caller:
            return await asyncio.gather(*(caller.post("/videos/17") for _ in range(100)))

    assert {response.json() for response in asyncio.run(post_all())} == {"encoded"}
