"""What the process remembers of a cluster, so that it can reconnect while the resolver is slow or silent."""

from __future__ import annotations

import _socket
import functools
import math
from collections.abc import Callable
from typing import Any

from ._protocol import Failure, Response, decode_object
from ._settings import Address
from ._system import Task, now

BRIEF_WAIT = 0.05  # for a lookup, if the name has addresses from before
SLOW_LOOKUP = 0.9  # such a lookup may have met a timeout, which is at least a second
FRESH = 5.0  # for how long an answer is used without a confirmation
REFRESH = 60.0  # how often a client at work looks up all names, and asks for the cluster's identity
IDENTITY_RETRY = 3.0
MAX_DIRECTORIES = 64

_NO_SUCH_NAME = (_socket.EAI_NONAME, getattr(_socket, "EAI_NODATA", _socket.EAI_NONAME))

Target = tuple[int, Any]  # a family and a socket address


class Name:
    """The addresses of one member."""

    def __init__(self, address: Address) -> None:
        self._address = address
        self.is_literal = _is_literal(address.host)
        self.needs_dns = not self.is_literal and address.host != "localhost"
        self._answer: tuple[list[Target], float] = [], -math.inf  # one value, because the lookup's thread replaces it
        self._failed_at: dict[Target, float] = {}
        self._lookup: Task | None = None

    def look_up(self, wake: Callable[[], None]) -> Task:
        """Returns the lookup that is running, or else starts one."""
        if not (self._lookup and self._lookup.is_running()):
            self._lookup = Task(self._resolve, None if self.is_literal else wake)
        return self._lookup

    def targets(self) -> tuple[list[Target], bool]:
        """Returns the last addresses, with those that have failed at the end, and whether they are fresh."""
        targets, answered_at = self._answer
        return sorted(targets, key=lambda target: self._failed_at.get(target, -math.inf)), now() < answered_at + FRESH

    def demote(self, target: Target) -> None:
        self._failed_at = {each: at for each, at in self._failed_at.items() if each in self._answer[0]}
        self._failed_at[target] = now()

    def _resolve(self) -> None:
        began = now()
        try:
            # As bytes, the host needs no codec, whose import would take a mutex.
            found = _socket.getaddrinfo(self._address.host.encode(), self._address.port, 0, _socket.SOCK_STREAM)
        except _socket.gaierror as error:
            # glibc also says so if a search domain has timed out, and the name does not exist without it.
            if error.errno in _NO_SUCH_NAME and now() < began + SLOW_LOOKUP:
                self._answer = [], now()
            raise
        self._answer = [(each[0], each[4]) for each in found], now()


class Directory:
    """The names of a cluster's members, and its identity: the IDs and incarnations of those members."""

    def __init__(self, addresses: tuple[Address, ...]) -> None:
        self.names = {address: Name(address) for address in addresses}
        self.needs_dns = any(name.needs_dns for name in self.names.values())
        self.identity: frozenset[str] = frozenset()
        self._refreshed_at = self._asked_at = -math.inf

    def refresh(self, wake: Callable[[], None]) -> None:
        """Looks up all names if that is due, so that the other members are known before the present one fails."""
        if now() >= self._refreshed_at + REFRESH:
            self._refreshed_at = now()
            for name in self.names.values():
                if name.needs_dns:
                    name.look_up(wake)

    def claim_identity_call(self) -> bool:
        """Returns whether it is time to ask for the identity, which the caller then has to do."""
        if now() < self._asked_at + (REFRESH if self.identity else IDENTITY_RETRY):
            return False
        self._asked_at = now()
        return True


@functools.lru_cache(maxsize=MAX_DIRECTORIES)
def directory_of(addresses: tuple[Address, ...]) -> Directory:
    """Clients with the same addresses share a directory, and a forked child inherits it."""
    return Directory(addresses)


def decode_identity(status: Response) -> frozenset[str]:
    """Returns the identity in a response to `/v1/status`, which is empty if there is none."""
    try:
        members = decode_object(status)["members"]
        return frozenset(f"{each['id']}/{each['incarnation']}" for each in members if int(each["incarnation"]))
    except (Failure, LookupError, TypeError, ValueError):
        return frozenset()


def _is_literal(host: str) -> bool:
    try:
        _socket.inet_pton(_socket.AF_INET6 if ":" in host else _socket.AF_INET, host)
    except OSError:
        return False
    return True
