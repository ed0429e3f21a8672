"""Runs many calls at once on one thread, over connections that are kept."""

from __future__ import annotations

import _socket
import contextlib
import math
import socket
import ssl
from collections.abc import Callable, Collection
from typing import Any, NamedTuple

from ._credential import Credential, is_loopback
from ._http import READ, WRITE, Connection, Steps
from ._members import Member
from ._protocol import Call, Response, Stream
from ._settings import TLS, Address
from ._system import now, original, start_thread

MAX_KEPT = 32
MAX_IDLE = 30.0  # the servers close a connection after 2 minutes, and many proxies after 1
MAX_SLEEP = 86400.0  # poll overflows at 24 days
LOOKUP = 0  # the event for which an exchange waits while it has no socket


class Bell:
    """Ends a sleep from another thread. It is closed by its last reference, so nobody rings a recycled descriptor."""

    def __init__(self) -> None:
        self.rang = False
        self._ends: tuple[_socket.socket, ...] = ()
        self._ends = getattr(_socket, "socketpair", socket.socketpair)()
        for end in self._ends:
            end.setblocking(False)

    def fileno(self) -> int:
        return self._ends[0].fileno()

    def ring(self) -> None:
        with contextlib.suppress(BlockingIOError):  # it rings already
            self._ends[1].send(b"\0")

    def silence(self) -> None:
        if self.rang:
            with contextlib.suppress(BlockingIOError):
                self._ends[0].recv(4096)

    def close(self) -> None:
        for end in self._ends:
            end.close()

    __del__ = close


class Lookup:
    """What a new connection needs from the resolver and the disk, both of which may block."""

    def __init__(self, address: Address, tls: TLS | None, wake: Callable[[], None]) -> None:
        self.done = False
        self.error: Exception | None = None
        self.targets: list[Any] = []
        self.context: ssl.SSLContext | None = None
        if not address.secure and _is_literal(address.host):
            self._run(address, None, lambda: None)
        else:
            start_thread(self._run, address, tls if address.secure else None, wake)

    def _run(self, address: Address, tls: TLS | None, wake: Callable[[], None]) -> None:
        try:
            # As bytes, the host needs no codec, whose import would take a mutex.
            self.targets = _socket.getaddrinfo(address.host.encode(), address.port, 0, _socket.SOCK_STREAM)
            self.context = tls.context() if tls else None
        except Exception as error:  # noqa: BLE001 - each exchange that waits for the lookup fails with it
            self.error = error
        self.done = True
        wake()


class Reread:
    """Reads a credential's file on a thread of its own, because the disk may block."""

    def __init__(self, credential: Credential, wake: Callable[[], None]) -> None:
        self.done = False
        try:
            start_thread(self._run, credential, wake)
        except RuntimeError:  # no thread can be started, as while the interpreter exits
            self.done = True

    def _run(self, credential: Credential, wake: Callable[[], None]) -> None:
        try:
            credential.refresh(force=True)
        finally:
            self.done = True
            wake()


class Exchange:
    """A call in flight."""

    def __init__(self, call: Call, credential: Credential | None, finish: Callable[[Call, Response], None]) -> None:
        self.call = call
        self.credential = credential
        self.finish = finish
        self.failures = call.member.failures
        self.connection: Connection | None = None
        self.steps: Steps[Response]
        self.event = LOOKUP
        self.paused = False  # until `call.sent`

    def disconnect(self) -> None:
        if self.connection:
            self.connection.socket.close()
            self.connection = None


class Kept(NamedTuple):
    connection: Connection
    member: Member
    failures: int
    expiry: float


class Network:
    def __init__(self, wake: Callable[[], None]) -> None:
        self._wake = wake
        self._exchanges: dict[Exchange, None] = {}
        self._finished: list[tuple[Exchange, Response]] = []
        self._kept: list[Kept] = []  # oldest first
        self._lookups: dict[Member, Lookup] = {}
        self._rereads: dict[Credential, Reread] = {}
        self._streams: dict[Stream, Exchange] = {}  # those that are between two reads need no thread

    def is_idle(self) -> bool:
        return not (self._exchanges or self._finished or self._kept)

    def start(
        self, call: Call, tls: TLS | None, credential: Credential | None, finish: Callable[[Call, Response], None]
    ) -> None:
        """Starts a call. A later `run` passes its result to `finish`."""
        exchange = Exchange(call, credential, finish)
        exchange.steps = self._authenticate(exchange, tls, self._perform)
        self._exchanges[exchange] = None
        self._advance(exchange)

    def read(
        self, stream: Stream, tls: TLS | None, credential: Credential | None, finish: Callable[[Call, Response], None]
    ) -> None:
        """Is `start` for the head of a stream, and then for each piece. The stream is kept until `hang_up`."""
        exchange = self._streams.setdefault(stream, Exchange(stream, credential, finish))
        exchange.finish, exchange.steps = finish, self._read(exchange, stream, tls)
        self._exchanges[exchange] = None
        self._advance(exchange)

    def hang_up(self, stream: Stream | None) -> None:
        """Closes a stream. A read that is in flight fails at once."""
        if stream and (exchange := self._streams.pop(stream, None)):
            exchange.disconnect()
            self._exchanges.pop(exchange, None)
            exchange.steps.close()
            exchange.finish(stream, Response(0, problem="the stream was closed"))

    def hang_up_all(self, owner: object = None) -> None:
        """Closes the streams of one owner, or of all."""
        for stream in [stream for stream in self._streams if owner in (None, stream.owner)]:
            self.hang_up(stream)

    def sleep(self, bell: Bell, until: float) -> Collection[int]:
        """Sleeps until there is work for `run`, the bell rings, or the time is reached. Returns the ready sockets."""
        events = {bell.fileno(): READ}
        for exchange in self._exchanges:
            until = min(until, exchange.call.sent if exchange.paused else exchange.call.deadline)
            if exchange.connection:
                events[exchange.connection.socket.fileno()] = exchange.event
        if self._kept:
            until = min(until, self._kept[0].expiry)
        ready = _poll(events, 0 if self._finished else min(max(0, until - now()), MAX_SLEEP))
        bell.rang = bell.fileno() in ready
        return ready

    def run(self, ready: Collection[int]) -> None:
        time = now()
        for exchange in list(self._exchanges):
            if not exchange.connection or exchange.connection.socket.fileno() in ready:
                self._advance(exchange)
            if time >= exchange.call.deadline and exchange in self._exchanges:
                timeout = exchange.call.deadline - exchange.call.sent
                culprit = "" if exchange.connection else " from the resolver"
                self._end(exchange, Response(0, problem=f"no answer{culprit} within {timeout:.3g} s"))
        while self._kept and (time >= self._kept[0].expiry or len(self._kept) > MAX_KEPT):
            self._kept.pop(0).connection.socket.close()
        finished, self._finished = self._finished, []
        for exchange, response in finished:
            exchange.finish(exchange.call, response)

    def disconnect(self, members: Collection[Member]) -> None:
        """Closes the kept connections to these members."""
        for kept in [kept for kept in self._kept if kept.member in members]:
            self._kept.remove(kept)
            kept.connection.socket.close()

    def close(self) -> None:
        """Closes all sockets. It sends nothing, so in a forked child it leaves the parent's connections intact."""
        for exchange in (*self._exchanges, *self._streams.values()):
            exchange.disconnect()
        for kept in self._kept:
            kept.connection.socket.close()

    def _advance(self, exchange: Exchange) -> None:
        try:
            exchange.event = next(exchange.steps)
        except StopIteration as stop:
            self._end(exchange, stop.value)
        except Exception as error:  # noqa: BLE001 - whatever a peer or a user's TLS context causes fails only this call
            self._end(exchange, Response(0, problem=str(error) or repr(error)))

    def _end(self, exchange: Exchange, response: Response) -> None:
        if isinstance(exchange.call, Stream):
            if response.status != 200:
                exchange.disconnect()
        elif response.status and exchange.connection and exchange.connection.reusable:
            self._kept.append(Kept(exchange.connection, exchange.call.member, exchange.failures, now() + MAX_IDLE))
        else:
            exchange.disconnect()
        exchange.steps.close()
        del self._exchanges[exchange]
        self._finished.append((exchange, response))

    def _authenticate(
        self, exchange: Exchange, tls: TLS | None, request: Callable[[Exchange, TLS | None, str], Steps[Response]]
    ) -> Steps[Response]:
        """Makes the request with the credential. While that is refused, it tries a newer or an earlier one."""
        if not (credential := exchange.credential):
            return (yield from request(exchange, tls, ""))
        if credential.is_due():
            self._reread(credential)  # for later calls
        address = exchange.call.member.address
        refusals: dict[str, Response] = {}
        while untried := [each for each in credential.candidates(address) if each not in refusals]:
            sent = untried[0]
            response = yield from request(exchange, tls, sent)
            credential.note(address, sent, response.status)
            if response.status == 200:
                return response
            # A proxy's error page may quote the request, and errors quote that page.
            response = refusals[sent] = response._replace(body=response.body.replace(sent.encode(), b"[credential]"))
            if response.status != 401:
                return response
            exchange.disconnect()  # only an exchange without a socket can wait for a thread
            reread = self._reread(credential)
            while not reread.done:
                yield LOOKUP
        return refusals.get(credential.value, response)

    def _reread(self, credential: Credential) -> Reread:
        # Exchanges share a read in progress, so a disk that hangs costs one thread for each client.
        self._rereads = {key: reread for key, reread in self._rereads.items() if not reread.done}
        if credential not in self._rereads:
            self._rereads[credential] = Reread(credential, self._wake)
        return self._rereads[credential]

    def _perform(self, exchange: Exchange, tls: TLS | None, credential: str) -> Steps[Response]:
        if connection := self._take_kept(exchange.call.member):
            exchange.connection = connection
            try:
                return (yield from connection.exchange(exchange.call, credential))
            except OSError:
                if connection.received:
                    raise
            exchange.disconnect()  # the server may have closed it while it was idle, which is no fault
        connection = yield from self._connect(exchange, tls)
        return (yield from connection.exchange(exchange.call, credential))

    def _read(self, exchange: Exchange, stream: Stream, tls: TLS | None) -> Steps[Response]:
        if exchange.connection:
            return (yield from exchange.connection.read_stream())
        if stream.begun:
            raise ConnectionError("the connection was lost to a fork, or to a failure of the background thread")
        stream.begun = exchange.paused = True
        while now() < stream.sent:
            yield LOOKUP
        exchange.paused = False
        return (yield from self._authenticate(exchange, tls, self._open_stream))

    def _open_stream(self, exchange: Exchange, tls: TLS | None, credential: str) -> Steps[Response]:
        connection = yield from self._connect(exchange, tls)
        return (yield from connection.open_stream(exchange.call, credential))

    def _take_kept(self, member: Member) -> Connection | None:
        for index in reversed(range(len(self._kept))):
            if self._kept[index].member is member:
                kept = self._kept.pop(index)
                # After a failure, a new connection lets a balancer or a name with several addresses choose again.
                if kept.failures == member.failures:
                    return kept.connection
                kept.connection.socket.close()
        return None

    def _connect(self, exchange: Exchange, tls: TLS | None) -> Steps[Connection]:
        member = exchange.call.member
        lookup = yield from self._look_up(member, tls)
        if exchange.credential and not lookup.context and not all(is_loopback(each[4][0]) for each in lookup.targets):
            raise ConnectionError(f"{member.address.host} is not a loopback address, so the credential needs TLS")
        first = member.failures % len(lookup.targets)  # a silent target must not be the first for ever
        targets = lookup.targets[first:] + lookup.targets[:first]
        while True:
            family, *_, target = targets.pop(0)
            try:
                connection = exchange.connection = Connection(family)
                yield from connection.connect(target)
                break
            except OSError:
                exchange.disconnect()
                if not targets:
                    raise
        if lookup.context:
            yield from connection.start_tls(lookup.context, member.address.host)
        return connection

    def _look_up(self, member: Member, tls: TLS | None) -> Steps[Lookup]:
        # Exchanges share a lookup in progress, so a resolver that hangs costs one thread for each member.
        self._lookups = {member: lookup for member, lookup in self._lookups.items() if not lookup.done}
        if member not in self._lookups:
            self._lookups[member] = Lookup(member.address, tls, self._wake)
        lookup = self._lookups[member]
        while not lookup.done:
            yield LOOKUP
        if lookup.error:
            raise lookup.error
        return lookup


def _is_literal(host: str) -> bool:
    try:
        _socket.inet_pton(_socket.AF_INET6 if ":" in host else _socket.AF_INET, host)
    except OSError:
        return False
    return True


def _poll(events: dict[int, int], timeout: float) -> Collection[int]:
    if new_poll := original("select", "poll"):  # select can't take descriptors above 1023
        poll = new_poll()
        for descriptor, event in events.items():
            poll.register(descriptor, event)
        return dict(poll.poll(math.ceil(timeout * 1000)))
    readers, writers = ([fd for fd, event in events.items() if event == wanted] for wanted in (READ, WRITE))
    return {fd for ready in original("select", "select")(readers, writers, writers, timeout) for fd in ready}
