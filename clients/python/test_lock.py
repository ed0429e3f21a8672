"""What the vectors can't show: threads, tasks, processes and sockets."""
import asyncio
import http.server
import json
import os
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import unittest
from unittest import mock

import lockd

HANG = 60  # seconds after which a wait counts as a failure


class Member(http.server.BaseHTTPRequestHandler):
    """Answers each hold that has a ticket with its server's state."""

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        state = "WAITING" if request["ticket"] == "0" else self.server.state
        if self.path == "/v1/unhold":
            self.server.unheld.set()
        elif request["ticket"] != "0":
            self.server.asked.set()
        answer = dict(state=state, ticket="7", token="35" if state == "HELD" else "0", leaseMs=600_000, nextMs=10)
        if state == "FULL" and self.path == "/v1/hold":
            return self.wfile.write(b'HTTP/1.0 429 Too Many Requests\r\n\r\n{"message": "too many"}')
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(answer).encode())


class Locks(unittest.IsolatedAsyncioTestCase):
    def serve(self, state, tls=None):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Member)
        server.state, server.asked, server.unheld = state, threading.Event(), threading.Event()
        server.url = f"127.0.0.1:{server.server_port}"
        server.handle_error = lambda *_: None  # a client may exit in the middle of a call
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        return server

    async def test_renews_while_the_loop_is_blocked(self):
        server = self.serve("HELD")
        async with lockd.lock("a", urls=server.url) as lock:
            server.asked.clear()
            self.assertTrue(server.asked.wait(HANG) and lock.held)
        self.assertTrue(server.unheld.is_set() and not lock.held)
        self.assertRaises(RuntimeError, lock.__enter__)

    async def test_a_task_that_is_cancelled_again_and_again_ends_its_ticket(self):
        async def work(lock):
            async with lock:
                await asyncio.Event().wait()
        for state in "WAITING", "HELD":
            server = self.serve(state)
            task = asyncio.create_task(work(lock := lockd.lock("a", urls=server.url)))
            await asyncio.to_thread(server.asked.wait, HANG)
            while task.cancel():
                await asyncio.sleep(0)
            self.assertTrue(task.cancelled() and not lock.held and server.unheld.wait(HANG))

    def test_a_limit_is_reported_as_a_limit(self):
        with self.assertRaisesRegex(lockd.Unavailable, "refuses the lock 'a' for now: too many$"):
            lockd.lock("a", urls=self.serve("FULL").url, ttl=1).__enter__()

    async def test_a_loss_is_raised_but_hides_no_other_error(self):
        for expected in lockd.Lost, KeyError:
            server = self.serve("HELD")
            with self.assertRaises(expected):
                async with lockd.lock("a", urls=server.url) as lock:
                    server.state = "LOST"
                    lock._ended.wait(HANG)
                    if expected is KeyError:
                        raise KeyError()

    def test_a_bounded_wait_leaves_the_queue(self):
        server = self.serve("WAITING")
        with mock.patch("concurrent.futures.wait", lambda *_: server.asked.wait(HANG)):
            self.assertRaises(lockd.Busy, lockd.lock("a", urls=server.url, wait=5).__enter__)
        self.assertTrue(server.unheld.is_set())

    async def test_a_bounded_wait_names_silent_servers(self):
        with socket.create_server(("127.0.0.1", 0)) as silent:
            url = f"127.0.0.1:{silent.getsockname()[1]}"
            with self.assertRaisesRegex(lockd.Unavailable, f"{url}: no answer yet"):
                lockd.lock("a", urls=url, ttl=45, wait=0.001).__enter__()
            with self.assertRaisesRegex(lockd.Unavailable, f"{url}: no answer yet"):
                await lockd.lock("a", urls=url, ttl=45, wait=0.001).__aenter__()

    def test_a_child_releases_nothing_and_a_holder_can_exit(self):
        server = self.serve("HELD")
        program = f"""import lockd, os, sys
lock = lockd.lock("a", urls="{server.url}").__enter__()
if os.fork() == 0:
    assert not lock.held
    sys.exit(lock.__exit__(None))
assert os.wait()[1] == 0 and lock.held"""
        subprocess.run([sys.executable, "-c", program], cwd=os.path.dirname(__file__), check=True, timeout=HANG)
        self.assertFalse(server.unheld.is_set())

    def test_tls(self):
        with tempfile.NamedTemporaryFile() as key, tempfile.NamedTemporaryFile() as cert:
            command = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -addext subjectAltName=IP:127.0.0.1"
            subprocess.run([*command.split(), "-keyout", key.name, "-out", cert.name], check=True, capture_output=True)
            theirs, ours = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cafile=cert.name)
            theirs.load_cert_chain(cert.name, key.name)
        with lockd.lock("a", urls=self.serve("HELD", theirs).url, tls=ours) as lock:
            self.assertEqual(lock.token, 35)

    def test_arguments(self):
        with mock.patch.dict(os.environ, LOCKD_URLS=" a:1 , https://b:2,\r\n"):
            self.assertEqual(lockd.lock("a")._urls, ["http://a:1", "https://b:2"])
            self.assertEqual(lockd.lock("a", urls=["c:3"])._urls, ["http://c:3"])
        with mock.patch.dict(os.environ, LOCKD_URLS=" "):
            self.assertEqual(lockd.lock("a")._urls, [f"http://127.0.0.1:{port}" for port in (7402, 7412, 7422)])
        for bad in {"ttl": 0}, {"ttl": float("nan")}, {"wait": -1}, {"urls": ","}:
            self.assertRaises(ValueError, lockd.lock, "a", **bad)
