"""A proxy in front of real servers answers 404 or 501: once while it is reconfigured, or for ever."""

import contextlib
import re
import select
import socket
import socketserver
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import lockd
from test_support import HANG

CALLS = {"open": b"/v2/hold", "ask": b'"ticket":', "wait": b'"wait":true', "renew": b'"token":"[1-9]'}


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(self.server.member) as member:
            while True:
                source = select.select([self.request, member], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                if source is self.request and self.server.refuses(data):
                    return source.sendall(b"HTTP/1.1 %d No\r\nConnection: close\r\n\r\n" % self.server.status)
                (self.request if source is member else member).sendall(data)


class Proxy(socketserver.ThreadingTCPServer):
    """Answers the first request that matches `pattern` with `status`, and if that `lasts`, all the later ones too."""

    daemon_threads = True

    def __init__(self, url, status):
        super().__init__(("127.0.0.1", 0), Relay)
        self.member, self.status = ("127.0.0.1", int(url.rpartition(":")[2])), status
        self.pattern, self.lasts, self.refused = None, False, threading.Event()

    def refuses(self, request):
        if not (self.pattern and re.search(self.pattern, request)) or (self.refused.is_set() and not self.lasts):
            return False
        self.refused.set()
        return True


@pytest.fixture(params=[404, 501])
def proxy(request, cluster):
    with Proxy(cluster.urls[0], request.param) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def proxied(proxy):
    with lockd.Client(f"127.0.0.1:{proxy.server_address[1]}") as client:
        yield client


def take(client, name):
    with client.lock(name, wait=HANG):
        pass


@pytest.mark.parametrize("call", CALLS)
def test_a_stray_refusal_fails_no_waiter_and_no_holder(proxy, proxied, name, call):
    with ThreadPoolExecutor(5) as pool, proxied.lock(name, ttl=5):
        proxy.pattern = CALLS[call]
        waiters = [pool.submit(take, proxied, name) for _ in range(5)]
        assert proxy.refused.wait(HANG)
    assert [waiter.exception() for waiter in waiters] == [None] * 5


@pytest.mark.parametrize("proxy", [400, 403, 404, 408, 500, 501, 502, 503, 504], indirect=True)
def test_a_release_is_confirmed_in_spite_of_a_stray_error(proxy, proxied, client, name):
    with proxied.lock(name, ttl=600):
        proxy.pattern = b"RELEASE"
    assert proxy.refused.is_set() and client.holder(name) is None


def first_event(client, name):
    with client.watch(name) as watch:
        return next(watch)


def test_a_stray_refusal_fails_no_watch_query_or_release_by_token(proxy, proxied, name):
    token = proxied.grab(name, 600)
    for proxy.pattern, call in [
        (b"/v2/watch", lambda: first_event(proxied, name)),
        (b"/v1/locks", lambda: proxied.holder(name)),
        (b"/v1/locks", lambda: proxied.release(name, token)),
    ]:
        proxy.refused.clear()
        call()
        assert proxy.refused.is_set()


def test_a_refusal_that_lasts_names_its_cause(proxy, proxied, name):
    proxy.pattern, proxy.lasts = b"/v[12]/", True
    with ThreadPoolExecutor(3) as pool:
        calls = [pool.submit(call, proxied, name) for call in (take, first_event, lockd.Client.holder)]
    for call in calls:
        with pytest.raises(lockd.Error, match=f"answers {proxy.status}: check the URL, and that any proxy passes"):
            call.result()
