"""Runs ../vectors.json against the scheduler, with both versions of the protocol, and ../vectors-shapes.json."""

import json
import pathlib
import sys

import pytest

import lockd
from lockd import _system
from lockd._scheduler import dispatcher
from test_support import Bench, host, items

VECTORS = json.loads((pathlib.Path(__file__).resolve().parents[1] / "vectors.json").read_text())
SHAPES = json.loads((pathlib.Path(__file__).resolve().parents[1] / "vectors-shapes.json").read_text())
ERRORS = {"busy": lockd.Busy, "denied": lockd.Denied, "refused": lockd.Error, "unavailable": lockd.Unavailable}

# In version 2 these statuses mean that version 1 is to be used. test_scheduler.py covers that.
V1_ONLY = {400, 403, 404, 501}


class Script:
    """Plays a vector. The clock is the one that counts during a suspension, so `slept` and `setBack` don't matter."""

    def __init__(self, vector):
        self.vector, self.bench, self.moves = vector, Bench(), 0
        self.asks = vector.get("asks", {"name": "a"})
        self.ticket = self.bench.acquire(ttl=vector["ttl"] / 1000, wait=0 if vector["noWait"] else None, **self.asks)

    def held(self):
        return self.ticket.accepted and self.ticket.is_valid(self.bench.now)

    def play(self):
        for step in self.vector["holds"]:
            call = self.next_call()
            self.check_hold(call, step["send"])
            for look in step.get("meanwhile", []):
                self.bench.now = look["at"] / 1000
                assert self.held() == look["held"], look
            self.bench.now = step["answer"]["at"] / 1000
            self.respond(call, step["answer"]["status"], step["answer"]["body"])
        self.repeat_denial(self.vector["holds"][-1]["answer"])
        self.leave()
        self.check_outcome()

    def repeat_denial(self, answer):
        while self.vector["outcome"] == "denied" and not self.ticket.error:
            self.respond(self.next_call(), answer["status"], answer["body"])
            self.moves += answer["status"] != 200

    def leave(self):
        if self.ticket.accepted:
            if self.vector["outcome"] == "lost":
                assert self.bench.next_calls() == []
            assert self.held() == (self.vector["outcome"] == "held")
            self.bench.release(self.ticket)
        for step in self.vector["unholds"]:
            call = self.bench.next_call()
            member = f"m{(step['member'] + self.moves) % 3}"
            assert (host(call), self.released(call), self.held()) == (member, step["ticket"], False)
            self.respond(call, step["status"], step.get("body", {"state": "RELEASED", "ticket": step["ticket"]}))
        assert self.bench.next_calls() == []

    def check_outcome(self):
        error = self.ticket.error
        assert self.ticket.caller.woken and (error and type(error)) is ERRORS.get(self.vector["outcome"])
        assert str(self.ticket.token) == self.vector["token"]
        assert self.ticket.seat == self.vector.get("seat", 0)
        assert list(map(str, self.ticket.tokens)) == self.vector.get("tokens", [])
        assert len(self.ticket.caller.losses) == (self.vector["outcome"] == "lost")
        assert all(word in str(error or self.ticket.caller.losses) for word in self.vector["says"])


class V1Script(Script):
    def next_call(self):
        call = self.bench.next_call()
        if call.path == "/v2/hold":
            self.bench.respond(call, 404, "404 page not found")
            call = self.bench.call()
        return call

    def check_hold(self, call, expected):
        body = json.loads(call.body)
        assert (call.path, body["ttl"] * 1000, body["noWait"]) == (
            "/v1/hold",
            self.vector["ttl"],
            self.vector["noWait"],
        )
        assert expected == {
            "at": round(call.sent * 1000),
            "member": int(host(call)[1:]),
            "ticket": body["ticket"],
            "token": body["token"],
            "timeout": round((call.deadline - call.sent) * 1000),
            "held": self.held(),
        }

    def released(self, call):
        assert call.path == "/v1/unhold"
        return json.loads(call.body)["ticket"]

    def respond(self, call, status, body):
        self.bench.respond(call, status, body)


class V2Script(Script):
    def next_call(self):
        return self.bench.next_call()

    def check_hold(self, call, expected):
        (item,) = items(call)
        assert {key: item[key] for key in item.keys() & {"name", "names", "seats", "shared"}} == self.asks
        assert (item["ttlMs"], item.get("noWait", False)) == (self.vector["ttl"], self.vector["noWait"])
        assert (item.get("ticket", "0"), item.get("token", "0")) == (expected["ticket"], expected["token"])
        assert (round(call.sent * 1000), host(call)) == (expected["at"], f"m{expected['member']}")
        assert round((call.deadline - call.sent) * 1000) <= expected["timeout"]
        assert self.held() == expected["held"]

    def released(self, call):
        (item,) = items(call)
        may_be_granted = self.vector["outcome"] in ("denied", "refused", "unavailable")
        assert item["action"] == ("CANCEL" if may_be_granted else "RELEASE")
        return item["ticket"]

    def respond(self, call, status, body):
        self.bench.respond(call, status, {"tickets": [body]} if status == 200 and isinstance(body, dict) else body)


def applies_to_v2(vector):
    return not V1_ONLY & {step["answer"]["status"] for step in vector["holds"]}


@pytest.mark.parametrize("vector", VECTORS, ids=lambda vector: vector["name"])
def test_v1(vector, monkeypatch):
    monkeypatch.setattr(dispatcher, "FALLBACK", float("inf"))
    V1Script(vector).play()


@pytest.mark.parametrize("vector", [*filter(applies_to_v2, VECTORS), *SHAPES], ids=lambda vector: vector["name"])
def test_v2(vector):
    V2Script(vector).play()


@pytest.mark.skipif(sys.platform != "linux", reason="the clock has this name on Linux only")
def test_the_clock_counts_while_the_machine_is_suspended():
    assert (_system.now.func, _system.now.args) == (_system.time.clock_gettime, (_system.time.CLOCK_BOOTTIME,))
