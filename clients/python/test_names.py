"""Slow, silent and changing name servers, and names with several addresses."""

import contextlib
import json
import socket
import ssl
import subprocess
import threading

import pytest

import lockd
from lockd import _http, _names, _network, _reactor
from lockd._settings import Address
from test_support import HANG, MockHandler, MockMember, run_program

TEMPORARY = socket.gaierror(socket.EAI_AGAIN, "try again")
NO_SUCH_NAME = socket.gaierror(socket.EAI_NONAME, "no such name")


class Resolver:
    """Answers from `hosts`, which has lists of servers, or errors. Lookups hang while `awake` is clear."""

    def __init__(self):
        self.hosts, self.asked, self.awake, self.skipped = {}, [], threading.Event(), 0
        self.awake.set()

    def __call__(self, host, *_):
        self.asked.append(host.decode())
        self.awake.wait()
        if isinstance(answer := self.hosts[host.decode()], Exception):
            raise answer
        return [(socket.AF_INET, 0, 0, "", server.server_address) for server in answer]

    def settle(self, client):
        """Waits for the client's lookups, and lets so much time pass that their answers are no longer fresh."""
        names = client._cluster.route.directory.names.values()
        until(lambda: not any(name._lookup.is_running() for name in names))
        self.skipped += _names.FRESH


class Handler(MockHandler):
    def do_GET(self):
        if self.path == "/v1/status":
            members = [{"id": "1", "incarnation": self.server.incarnation}]
            self.wfile.write(MockMember.frame(self.server, json.dumps({"members": members}).encode())[0])
        else:
            super().do_GET()


def until(condition):
    assert any(condition() or threading.Event().wait(0.01) for _ in range(HANG * 100))


def lock_once(client, **options):
    client.lock("a", **{"wait": HANG, **options}).acquire().release()


def close_after(body):
    return b"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body), True


def unavailable(_):
    return b"HTTP/1.1 503 No\r\nContent-Length: 2\r\n\r\n{}", False


@pytest.fixture
def resolver(monkeypatch):
    fake, now = Resolver(), _names.now
    monkeypatch.setattr("_socket.getaddrinfo", fake)
    monkeypatch.setattr("lockd._names.now", lambda: now() + fake.skipped)
    reactor = _reactor.current_reactor()
    earlier = set(reactor._busy)
    yield fake
    fake.awake.set()
    # A closed client retries a release for one TTL, and would find the next test's servers under the same names.
    until(lambda: set(reactor._busy) <= earlier)


@pytest.fixture
def serve(monkeypatch):
    """Starts a mock member that closes each connection after a call, except after `/v1/status`."""
    monkeypatch.setattr("socket.getfqdn", lambda _: "")
    with contextlib.ExitStack() as stack:

        def start(incarnation="7", tls=None):
            server = stack.enter_context(MockMember())
            server.RequestHandlerClass, server.incarnation, server.frame = Handler, incarnation, close_after
            if tls:
                server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
            threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
            stack.callback(server.shutdown)
            return server

        yield start


@pytest.fixture
def warm(resolver, serve):
    """A client that has used the member `a`, and its members `a` and `b`."""
    a, b = serve(), serve()
    resolver.hosts = {"a.test": [a], "b.test": [b]}
    with lockd.Client("a.test:1,b.test:1") as client:
        lock_once(client)
        until(lambda: client._cluster.route.directory.identity)
        resolver.settle(client)
        yield client, a, b


def test_an_answer_that_comes_after_its_caller_has_left_is_used(resolver, serve):
    resolver.hosts["a.test"] = [serve()]
    resolver.awake.clear()
    with lockd.Client("a.test:1") as client:
        with pytest.raises(lockd.Unavailable, match="a.test:1: no answer from the resolver"):
            lock_once(client, wait=0.1)
        with pytest.raises(lockd.Unavailable, match="no answer from the resolver for a.test within"):
            lock_once(client, wait=2.5)
        assert resolver.asked == ["a.test"]
        slow, resolver.awake = resolver.awake, threading.Event()
        slow.set()
        until(lambda: client._cluster.route.directory.names[client._cluster.addresses[0]].targets()[0])
        lock_once(client)


def test_a_waiter_outlasts_a_lookup_that_takes_longer_than_its_ttl(bench):
    for member in bench.scheduler.members.all:
        member.resolving = True
    ticket = bench.acquire(ttl=2)
    bench.fail_until(lambda: ticket.error, status=0)
    assert 45 <= bench.now < 46


@pytest.mark.parametrize("outage", ["silent", "failing"])
def test_a_holder_moves_to_a_member_that_it_has_never_called(warm, resolver, outage):
    client, a, b = warm
    if outage == "silent":
        resolver.awake.clear()
    resolver.hosts = dict.fromkeys(resolver.hosts, TEMPORARY)
    with client.lock("a", wait=HANG) as lock:
        a.frame = unavailable
        b.expect("renewed")
        assert lock.held


@pytest.mark.parametrize("incarnation", ["8", "0", None])
def test_another_cluster_at_a_remembered_address_gets_no_call(warm, resolver, incarnation):
    client, a, b = warm
    resolver.awake.clear()
    a.frame, b.incarnation = unavailable, incarnation
    with pytest.raises(lockd.Unavailable, match="b.test does not resolve, and this cluster is not at its last address"):
        lock_once(client, ttl=2)
    assert not b.paths


def test_a_fresh_answer_replaces_the_remembered_one(warm, resolver, serve):
    client, *_ = warm
    moved = serve(incarnation="8")
    resolver.hosts = {"a.test": [moved], "b.test": [moved]}
    until(lambda: lock_once(client) or moved.paths)
    resolver.hosts = dict.fromkeys(resolver.hosts, NO_SUCH_NAME)
    with pytest.raises(lockd.Unavailable, match="no such name"):
        until(lambda: lock_once(client, ttl=1))


def answer_during_dial(resolver, monkeypatch, old):
    """Lookups hang until `old` is dialled, which from now on drops packets."""
    ended = _network.Exchange.ended_dials

    def drop(exchange):
        dropped = [dial for dial, (target, _) in exchange.dials.items() if target[1] == old.server_address]
        if dropped:
            resolver.awake.set()
        return [dial for dial in ended(exchange) if dial not in dropped]

    resolver.awake.clear()
    monkeypatch.setattr(_network.Exchange, "ended_dials", drop)
    monkeypatch.setattr("lockd._members.MIN_TIMEOUT", HANG)


def test_an_answer_that_comes_during_the_dial_is_used_without_a_confirmation(warm, resolver, serve, monkeypatch):
    _, a, _ = warm
    resolver.hosts["a.test"] = [serve(incarnation="8")]
    answer_during_dial(resolver, monkeypatch, a)
    with lockd.Client("a.test:1,b.test:1") as client:
        assert client.holder("a") is None
        assert client._cluster.scheduler[1].members.failures == 0


def test_an_answer_that_repeats_the_addresses_during_the_dial_confirms_them(warm, resolver, monkeypatch):
    _, a, _ = warm
    a.incarnation, ended = "8", _network.Exchange.ended_dials

    def end_after_answer(exchange):
        resolver.awake.set()
        return ended(exchange) if exchange.name.targets()[1] else []

    resolver.awake.clear()
    monkeypatch.setattr(_network.Exchange, "ended_dials", end_after_answer)
    monkeypatch.setattr("lockd._members.MIN_TIMEOUT", HANG)
    with lockd.Client("a.test:1,b.test:1") as client:
        assert client.holder("a") is None
        assert client._cluster.scheduler[1].members.failures == 0


def test_an_answer_that_comes_during_the_dial_takes_no_credential_off_loopback(resolver, serve, monkeypatch, tmp_path):
    old, remote = serve(), serve()
    (file := tmp_path / "credential").write_text("secret" * 8)
    monkeypatch.setattr("lockd._names.FRESH", 10 * HANG)
    resolver.hosts["localhost"] = [old]
    with lockd.Client("localhost:1", credential_file=file) as client:
        client.holder("a")
        resolver.hosts["localhost"] = [remote]
        answer_during_dial(resolver, monkeypatch, old)
        monkeypatch.setattr("lockd._network.is_loopback", lambda _: not resolver.awake.is_set())
        with pytest.raises(lockd.Unavailable, match="not a loopback address"):
            lock_once(client, ttl=1)
    assert not remote.paths


@pytest.mark.parametrize(("seconds", "kept"), [(0, 0), (1, 1)])
def test_no_such_name_is_not_believed_after_a_timeout(resolver, serve, monkeypatch, seconds, kept):
    def deny(*_):
        resolver.skipped += seconds
        raise NO_SUCH_NAME

    monkeypatch.setattr("lockd._names.now", lambda: resolver.skipped)
    resolver.hosts["a.test"], name = [serve()], _names.Name(Address(False, "a.test", 1, ""))
    name.look_up(None)
    monkeypatch.setattr("_socket.getaddrinfo", deny)
    assert name.look_up(None).error is NO_SUCH_NAME
    assert len(name.targets()[0]) == kept


@pytest.mark.parametrize("verified", [True, False])
def test_tls_confirms_a_remembered_address_only_if_it_verifies_the_name(resolver, serve, tmp_path, verified):
    command = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -addext subjectAltName=DNS:a.test -keyout -"
    (pem := tmp_path / "a.pem").write_bytes(subprocess.run(command.split(), check=True, capture_output=True).stdout)
    theirs, ours = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.create_default_context(cafile=pem)
    theirs.load_cert_chain(pem)
    ours.check_hostname = verified
    resolver.hosts["a.test"] = [serve(incarnation=None, tls=theirs)]
    with lockd.Client("a.test:1", tls=ours) as client:
        lock_once(client)
        resolver.settle(client)
        resolver.hosts["a.test"] = TEMPORARY
        resolver.settle(client)
        with contextlib.nullcontext() if verified else pytest.raises(lockd.Unavailable, match="try again"):
            lock_once(client, ttl=2)


def test_a_silent_address_holds_up_no_other_and_a_slow_one_is_not_given_up(resolver, serve, monkeypatch):
    slow, refusing, dialled = serve(), serve(), []
    resolver.hosts["a.test"] = [slow, refusing]
    connect, ended = _http.Connection.connect, lockd._network.Exchange.ended_dials

    def refuse(connection, address):
        dialled.append(address)
        if address == refusing.server_address:
            raise ConnectionRefusedError
        return connect(connection, address)

    monkeypatch.setattr(_http.Connection, "connect", refuse)
    monkeypatch.setattr("lockd._network.Exchange.ended_dials", lambda self: ended(self) if len(dialled) > 1 else [])
    monkeypatch.setattr("lockd._members.MIN_TIMEOUT", HANG)
    with lockd.Client("a.test:1") as client:
        assert client.holder("a") is None
        assert client._cluster.scheduler[1].members.failures == 0


def test_a_dial_that_fails_demotes_its_own_address(resolver, serve, monkeypatch):
    first, second = resolver.hosts["a.test"] = serve(), serve()
    connect, demoted = _http.Connection.connect, []

    def fail_late(connection, address):
        yield from connect(connection, address)
        if address == first.server_address:
            raise ConnectionRefusedError

    def end_in_order(exchange):
        dialled = [target[1] for target, _ in exchange.dials.values()]
        return list(exchange.dials)[:1] if second.server_address in dialled else []

    monkeypatch.setattr(_http.Connection, "connect", fail_late)
    monkeypatch.setattr(_network.Exchange, "ended_dials", end_in_order)
    monkeypatch.setattr(_names.Name, "demote", lambda _, target: demoted.append(target[1]))
    monkeypatch.setattr("lockd._members.MIN_TIMEOUT", HANG)
    with lockd.Client("a.test:1") as client:
        client.holder("a")
    assert set(demoted) == {first.server_address}


def test_an_address_whose_server_fails_is_tried_last(resolver, serve, monkeypatch):
    monkeypatch.setattr("lockd._members.MIN_TIMEOUT", HANG)
    sick, healthy = resolver.hosts["a.test"] = serve(), serve()
    sick.frame = unavailable
    with lockd.Client("a.test:1") as client:
        lock_once(client)
    assert len(sick.paths) == 1 and healthy.paths


def test_a_pending_lookup_holds_up_neither_a_forked_child_nor_the_exit(member):
    source = f"""
        import _socket
        parent, resolve, asked = os.getpid(), _socket.getaddrinfo, threading.Event()
        def hang(_, *rest):
            if os.getpid() == parent:
                asked.set()
                threading.Event().wait()
            return resolve("127.0.0.1", *rest)
        _socket.getaddrinfo = hang
        client = lockd.Client("a.test:{member.server_port}")
        try:
            client.lock("a", wait=0.1).acquire()
        except lockd.Unavailable:
            asked.wait()
        if not os.fork():
            with client.lock("a", wait=HANG):
                os._exit(0)
        client.close()
        sys.exit(os.wait()[1] != 0)
    """
    run_program(source)
