"""The client asks the servers to pass over its waiters if it hangs up, and queues again if it was alive."""

import re

import pytest

from test_support import Bench, host, items, taken, waits


def test_all_calls_for_waiters_have_one_number_and_another_client_has_another(bench):
    first, behind = bench.acquire(), bench.acquire()
    served = bench.serve(taken)
    assert ["client" in item for item in served] == ["ticket" in item for item in served]
    number = served[-1]["client"]
    assert re.fullmatch("[1-9][0-9]{0,18}", number)
    bench.now = 3.5
    renewal, probe = ([(item["ticket"], item["client"]) for item in items(call)] for call in bench.calls())
    assert (renewal, probe) == ([(behind.id, number)], [(first.id, number)])
    assert items(Bench().enqueue()[1])[0]["client"] != number


@pytest.mark.parametrize(("wait", "calls"), [(None, 1), (0, 0)])
def test_holders_and_tries_get_no_number(bench, wait, calls):
    ticket = bench.acquire(wait=wait)
    served = bench.serve(lambda _: {})
    bench.now = 4
    served += bench.serve(lambda _: {})
    bench.release(ticket)
    served += bench.serve(lambda _: {})
    assert (len(served), sum("client" in item for item in served)) == (4, calls)


def test_a_caller_that_was_passed_over_ends_its_ticket_and_queues_again_without_the_number(bench):
    first, second = bench.acquire(wait=5), bench.acquire()
    bench.serve(taken)
    before, bench.now = {first.id, second.id}, 0.3
    bench.answer(bench.flying[0], "LOST")
    served = bench.serve(taken)
    assert {item["ticket"] for item in served if "action" in item} == before
    asked = [item for item in served if "ticket" in item and "name" in item]
    assert [(item["ticket"], "client" in item) for item in asked[:2]] == [(first.id, False), (second.id, True)]
    assert asked[0]["waitMs"] == 4690
    bench.answer(bench.flying[0], "HELD")
    assert first.accepted


def test_a_call_that_the_client_hangs_up_is_soon_followed_by_one_with_the_number(bench):
    _, call = bench.enqueue()
    assert waits(call)
    bench.time_out(call)
    assert items(bench.next_call()) == items(call) and bench.now == call.deadline + 0.1


def test_a_waiting_call_at_a_member_that_seems_silent_is_not_hung_up_early(bench):
    _, call = bench.enqueue(ttl=60)
    deadline = call.deadline
    bench.time_out(bench.next_call())
    assert (host(bench.call()), call.deadline) == ("m1", deadline)
