"""HTTP/1.1 on a non-blocking socket. Each step is a generator, which yields the event that it has to wait for."""

from __future__ import annotations

import _socket
import errno
import functools
import os
import re
import ssl
from collections.abc import Callable, Generator
from typing import Any, TypeVar

from ._protocol import Call, Response

T = TypeVar("T")
Steps = Generator[int, None, T]

READ, WRITE = 1, 4  # POLLIN and POLLOUT
MAX_HEAD = 64 * 1024
MAX_RESPONSE = 16 * 1024 * 1024

_NO_SIGPIPE = getattr(_socket, "MSG_NOSIGNAL", 0)  # a program may have restored that signal's default action
_STATUS = re.compile(rb"HTTP/1\.([01]) ([1-9]\d\d)\b")
_NEXT_CHUNK = re.compile(rb"\r\n([1-9a-fA-F][0-9a-fA-F]{0,7})\r\n")
_FRAMING = re.compile(rb"\r\n(content-length|transfer-encoding|connection):[ \t]*([^\r]*)")


class Connection:
    """Its methods raise OSError, or ValueError for what is not HTTP."""

    def __init__(self, family: int) -> None:
        self.socket = _socket.socket(family, _socket.SOCK_STREAM)  # gevent does not patch this class
        self.socket.setblocking(False)
        self.reusable = False
        self.received = 0  # bytes of the current response
        self._buffer = bytearray()
        self._tls: ssl.SSLObject | None = None
        self._chunk_left: int | None = None  # bytes of a stream's current chunk; None if it has no chunks

    def connect(self, address: Any) -> Steps[None]:
        self.socket.setsockopt(_socket.IPPROTO_TCP, _socket.TCP_NODELAY, 1)
        code = self.socket.connect_ex(address)
        if code in (errno.EINPROGRESS, errno.EWOULDBLOCK, errno.EINTR):
            yield WRITE
            code = self.socket.getsockopt(_socket.SOL_SOCKET, _socket.SO_ERROR)
        if code:
            raise OSError(code, os.strerror(code))

    def start_tls(self, context: ssl.SSLContext, host: str) -> Steps[None]:
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname=host)
        yield from self._run_tls(self._tls.do_handshake)

    def exchange(self, call: Call, credential: str) -> Steps[Response]:
        return (yield from self._read_body(*(yield from self._request(call, credential))))

    def open_stream(self, call: Call, credential: str) -> Steps[Response]:
        """If the status is 200, it leaves the body to `read_stream`."""
        status, persistent, headers = yield from self._request(call, credential)
        if status != 200:
            return (yield from self._read_body(status, persistent, headers))
        self._chunk_left = 0 if b"chunked" in headers.get(b"transfer-encoding", b"") else None
        return Response(status)

    def read_stream(self) -> Steps[Response]:
        """Returns the next piece of the body. Its end is an error."""
        self.received = 0
        if self._chunk_left == 0:
            line = (yield from self._read_until(b"\r\n")) or (yield from self._read_until(b"\r\n"))  # one ends a chunk
            self._chunk_left = _chunk_size(line)
            if self._chunk_left <= 0:
                raise ConnectionError("the server has ended the stream")
        while not self._buffer:
            yield from self._fill()
        piece = self._take(self._chunk_left or len(self._buffer))
        if self._chunk_left:
            self._chunk_left -= len(piece)
        return Response(200, piece + self._take_chunks())

    def _take_chunks(self) -> bytes:
        """Returns the chunks that have arrived already. With one small chunk for each read, a busy caller would lag."""
        pieces = []
        while self._chunk_left == 0 and (head := _NEXT_CHUNK.match(self._buffer)):
            size = _chunk_size(self._take(head.end()).strip())
            pieces.append(self._take(size))
            self._chunk_left = size - len(pieces[-1])
        return b"".join(pieces)

    def _request(self, call: Call, credential: str) -> Steps[tuple[int, bool, dict[bytes, bytes]]]:
        """Returns the status, whether the version keeps connections, and the headers that frame the body."""
        self.reusable, self.received = False, 0
        yield from self._send(_encode(call, credential))
        status = 100
        while status < 200:  # skips informational responses
            head = yield from self._read_until(b"\r\n\r\n")
            if not (line := _STATUS.match(head)):
                raise ValueError(f"the response is not HTTP: {head[:40]!r}")
            persistent, status = line[1] == b"1", int(line[2])
        return status, persistent, dict(_FRAMING.findall(head.lower()))

    def _read_body(self, status: int, persistent: bool, headers: dict[bytes, bytes]) -> Steps[Response]:
        if status in (204, 304):
            body = b""
        elif b"chunked" in headers.get(b"transfer-encoding", b""):
            body = yield from self._read_chunks()
        elif b"content-length" in headers:
            body = yield from self._read(int(headers[b"content-length"]))
        else:
            return Response(status, (yield from self._read_to_end()))
        self.reusable = persistent and b"close" not in headers.get(b"connection", b"") and not self._buffer
        return Response(status, body)

    def _read_chunks(self) -> Steps[bytes]:
        body = bytearray()
        while size := _chunk_size((yield from self._read_until(b"\r\n"))):
            body += yield from self._read(size)
            yield from self._read(2)
        while (yield from self._read_until(b"\r\n")):
            pass  # a trailer
        return bytes(body)

    def _read_until(self, delimiter: bytes) -> Steps[bytes]:
        while (end := self._buffer.find(delimiter)) < 0:
            if len(self._buffer) > MAX_HEAD:
                raise ValueError(f"the response has a header of more than {MAX_HEAD} bytes")
            yield from self._fill()
        return self._take(end + len(delimiter))[:end]

    def _read(self, size: int) -> Steps[bytes]:
        if not 0 <= size <= MAX_RESPONSE:
            raise ValueError(f"the response announces {size} bytes")
        while len(self._buffer) < size:
            yield from self._fill()
        return self._take(size)

    def _read_to_end(self) -> Steps[bytes]:
        while (yield from self._receive()):
            pass
        return self._take(len(self._buffer))

    def _take(self, size: int) -> bytes:
        data = bytes(self._buffer[:size])
        del self._buffer[:size]
        return data

    def _fill(self) -> Steps[None]:
        if not (yield from self._receive()):
            raise ConnectionError("the server has closed the connection")

    def _receive(self) -> Steps[bool]:
        """Adds to the buffer, and returns False at the end of the stream."""
        if self._tls:
            try:
                data = yield from self._run_tls(functools.partial(self._tls.read, 65536))
            except (ssl.SSLEOFError, ssl.SSLZeroReturnError):
                data = b""
        else:
            data = yield from self._receive_raw()
        self._buffer += data
        self.received += len(data)
        if self.received > MAX_RESPONSE:
            raise ValueError(f"the response has more than {MAX_RESPONSE} bytes")
        return bool(data)

    def _send(self, data: bytes) -> Steps[None]:
        if self._tls:
            self._tls.write(data)
            data = self._outgoing.read()
        return self._send_raw(data)

    def _run_tls(self, operation: Callable[[], T]) -> Steps[T]:
        while True:
            try:
                return operation()
            except ssl.SSLWantReadError:
                pass
            yield from self._send_raw(self._outgoing.read())
            if data := (yield from self._receive_raw()):
                self._incoming.write(data)
            else:
                self._incoming.write_eof()

    def _receive_raw(self) -> Steps[bytes]:
        while True:
            yield READ  # even if there is data, so that a fast sender can't keep the thread to itself
            try:
                return self.socket.recv(65536)
            except BlockingIOError:
                pass

    def _send_raw(self, data: bytes) -> Steps[None]:
        while data:
            try:
                data = data[self.socket.send(data, _NO_SIGPIPE) :]
            except BlockingIOError:
                yield WRITE


def _chunk_size(line: bytes) -> int:
    return int(line.partition(b";")[0], 16)


def _encode(call: Call, credential: str) -> bytes:
    address = call.member.address
    target = f"{address.prefix}{call.path} HTTP/1.1\r\nHost: {address.authority}\r\n"
    if credential:
        target += f"Authorization: Bearer {credential}\r\n"
    if not call.body:
        return f"GET {target}\r\n".encode()
    return (
        f"POST {target}Content-Type: application/json\r\nContent-Length: {len(call.body)}\r\n\r\n{call.body}".encode()
    )
