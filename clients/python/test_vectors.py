"""Runs ../vectors.json in one thread, with the clocks and the network replaced."""
import io
import json
import pathlib
import types
import unittest
from unittest import mock

import lockd

ERRORS = {"lost": lockd.Lost, "busy": lockd.Busy, "refused": lockd.Error, "unavailable": lockd.Unavailable}


class EndOfScript(Exception):
    pass


class Script:
    """Is the client's clock and its HTTP connection."""

    def __init__(self, test, vector):
        self.test, self.vector = test, vector
        self.now = self.slept = self.set_back = 0
        self.lock = lockd.lock("a", ttl=vector["ttl"] / 1000, wait=0 if vector["noWait"] else None, urls="m0,m1,m2")
        self.lock._ended.wait = self.wait
        self.time = types.SimpleNamespace(
            CLOCK_BOOTTIME="boot", CLOCK_MONOTONIC="steady",
            clock_gettime=lambda clock: (self.now - (0 if clock == "boot" else self.slept)) / 1000,
            monotonic=lambda: (self.now - self.slept) / 1000, time=lambda: (self.now - self.set_back) / 1000)

    def wait(self, seconds):
        self.now += round(seconds * 1000)
        return self.lock._ended.is_set()

    def connect(self, host, timeout):
        self.member, self.timeout = int(host[1:]), timeout * 1000
        return self

    def request(self, method, path, body, headers):
        self.answer = {"/v1/hold": self.hold, "/v1/unhold": self.unhold}[path](json.loads(body))

    def getresponse(self):
        status, body = self.answer["status"], self.answer.get("body", {})
        if not status:
            raise TimeoutError()
        response = io.StringIO(body if isinstance(body, str) else json.dumps(body))
        response.status = status
        return response

    def close(self):
        pass

    def hold(self, request):
        if not self.vector["holds"]:
            raise EndOfScript()
        step = self.vector["holds"].pop(0)
        self.test.assertEqual((request["ttl"] * 1000, request["noWait"]), (self.vector["ttl"], self.vector["noWait"]))
        self.test.assertEqual(step["send"], dict(at=self.now, member=self.member, ticket=request["ticket"],
                                                 token=request["token"], timeout=self.timeout, held=self.lock.held))
        for look in step.get("meanwhile", []):
            self.now, self.slept, self.set_back = look["at"], look.get("slept", 0), look.get("setBack", 0)
            self.test.assertEqual(self.lock.held, look["held"], look)
        self.now = step["answer"]["at"]
        return step["answer"]

    def unhold(self, request):
        step = self.vector["unholds"].pop(0)
        self.test.assertEqual((self.member, request["ticket"], self.lock.held), (step["member"], step["ticket"], False))
        return step

    def run_thread(self, target, **_):
        try:
            target()
        except EndOfScript:
            self.test.assertEqual(self.vector["outcome"], "held", "a call too many")
        return mock.Mock()


class Vectors(unittest.TestCase):
    def test_vectors(self):
        for vector in json.loads((pathlib.Path(__file__).resolve().parents[1] / "vectors.json").read_text()):
            script = Script(self, vector)
            with self.subTest(vector["name"]), mock.patch("lockd.time", script.time), \
                    mock.patch("http.client.HTTPConnection", script.connect), \
                    mock.patch("threading.Thread", script.run_thread):
                self.check(script.lock, vector)

    def check(self, lock, vector):
        error = None
        try:
            with lock:
                self.assertEqual(lock.held, vector["outcome"] == "held")
        except lockd.Error as raised:
            error = raised
        self.assertIs(error and type(error), ERRORS.get(vector["outcome"]))
        self.assertEqual((str(lock.token), vector["holds"], vector["unholds"]), (vector["token"], [], []))
        for word in vector["says"]:
            self.assertIn(word, str(error))
