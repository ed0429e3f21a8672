"""One sound lease lock, and twelve that each have a bug from a public report.

They are models written by a language model from the reports, not the libraries' code, and say nothing about the
libraries as they are today. Whatever the original store, each runs on one Redis server that loses nothing in a restart.
"""

from __future__ import annotations

import time
import uuid
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from threading import Event, Thread
from typing import Any

import redis  # type: ignore

POLL = 0.05
NETWORK = (redis.ConnectionError, redis.TimeoutError)

# Pieces of Lua. The key `extra` is for the subclasses.
NAMES = "local call, lock, tokens, extra = redis.call, unpack(KEYS) local owner, ttl = unpack(ARGV) "
IF_OWNER = "if call('get', lock) ~= owner then return 0 end "
IF_TAKEN = "if not call('set', lock, owner, 'nx', 'px', ttl) then return 0 end "
TOKEN = "return call('incr', tokens)"


@dataclass
class Grant:
    until: float
    owner: str = field(default_factory=lambda: uuid.uuid4().hex)
    over: Event = field(default_factory=Event)


class Sound:
    """A lease that is renewed in the background and counted from before each request. Once lost, it stays lost."""

    TAKE = IF_TAKEN + TOKEN
    RENEW = IF_OWNER + "return call('pexpire', lock, ttl)"
    RELEASE = IF_OWNER + "return call('del', lock)"

    def __init__(self, url: str, name: str, ttl_ms: int) -> None:
        self.url, self.name, self.ttl_ms = url, name, ttl_ms
        self.lease = ttl_ms / 1000 * 0.98  # A margin for the server's rounding.
        self.extra = f"{name}:extra"
        self.keys = (name, f"{name}:tokens", self.extra)
        self.server = self.connect(self.lease / 3)
        self.grant: Grant | None = None

    def lock(self, wait: bool) -> int:
        """Returns the fencing token, or 0 without the lock."""
        while True:
            grant = Grant(time.monotonic() + self.lease)
            with suppress(*NETWORK):
                token = self.take(grant)
                if token and self.live(grant):
                    self.grant = grant
                    self.start(grant)
                    return token
                if token:
                    self.release(grant)
                elif wait:
                    self.wait()
                    continue
            if not wait:
                return 0
            time.sleep(POLL)

    def held(self) -> bool:
        return self.grant is not None and self.live(self.grant)

    def unlock(self) -> None:
        grant, self.grant = self.grant, None
        if grant:
            with suppress(*NETWORK):  # The lease then runs out.
                self.release(grant)

    def connect(self, timeout: float | None) -> Any:
        return redis.Redis.from_url(self.url, socket_timeout=timeout, decode_responses=True)

    def run(self, script: str, owner: str) -> Any:
        return self.server.eval(NAMES + script, 3, *self.keys, owner, self.ttl_ms)

    def take(self, grant: Grant) -> int:
        return int(self.run(self.TAKE, grant.owner))

    def wait(self) -> None:
        time.sleep(POLL)

    def live(self, grant: Grant) -> bool:
        if time.monotonic() >= grant.until:
            grant.over.set()
        return not grant.over.is_set()

    def start(self, grant: Grant) -> None:
        Thread(target=self.keep, args=(grant,), daemon=True).start()

    def keep(self, grant: Grant) -> None:
        while not grant.over.wait(max(POLL, grant.until - self.lease * 2 / 3 - time.monotonic())):
            with suppress(redis.RedisError):
                if self.live(grant):
                    self.renew(grant)

    def renew(self, grant: Grant) -> None:
        before = time.monotonic()
        if self.run(self.RENEW, grant.owner):
            grant.until = before + self.lease
        else:
            grant.over.set()

    def release(self, grant: Grant) -> None:
        grant.over.set()
        self.run(self.RELEASE, grant.owner)


class OrphanInSession(Sound):
    """A request that seems to fail may have made an entry. Nobody removes it, and the client's heartbeat keeps it.

    https://github.com/samuel/go-zookeeper/pull/237
    """

    def __init__(self, url: str, name: str, ttl_ms: int) -> None:
        super().__init__(url, name, ttl_ms)
        self.unanswered: set[str] = set()
        Thread(target=self.heartbeat, daemon=True).start()

    def take(self, grant: Grant) -> int:
        try:
            return super().take(grant)
        except NETWORK:
            self.unanswered.add(grant.owner)
            raise

    def heartbeat(self) -> None:
        while True:
            time.sleep(self.lease / 3)
            with suppress(redis.RedisError):
                if self.unanswered and (owner := self.server.get(self.name)) in self.unanswered:
                    self.run(self.RENEW, owner)


class MissedWakeUp(Sound):
    """A refused waiter watches the holder's entry. If that has gone just before, it waits with nothing to wake it.

    https://github.com/apache/helix/pull/44
    """

    def wait(self) -> None:
        watched = self.server.get(self.name)
        if watched is None:
            Event().wait()
        while self.server.get(self.name) == watched:
            super().wait()


class LeaseFromFirstTry(Sound):
    """The client counts its lease from the first attempt. After a long wait it gets a lock that it will not renew.

    https://github.com/mike-marcacci/node-redlock/issues/296
    """

    def lock(self, wait: bool) -> int:
        self.began = time.monotonic()
        return super().lock(wait)

    def start(self, grant: Grant) -> None:
        grant.until = self.began + self.lease
        super().start(grant)


class StaleRenewer(Sound):
    """A renewal that meets an error stays registered, so this process starts none for its later grants of the lock.

    https://github.com/redisson/redisson/issues/2515
    """

    registered = False

    def renew(self, grant: Grant) -> None:
        try:
            super().renew(grant)
        except NETWORK:
            self.registered = True
            raise

    def start(self, grant: Grant) -> None:
        if not self.registered:
            super().start(grant)


class ResentReentry(Sound):
    """A request that timed out is sent again and counts as a re-entry. One unlock leaves the lock held and renewed.

    https://github.com/redisson/redisson/issues/7367
    """

    TAKE = (
        "if call('get', lock) == owner then call('incr', extra) call('pexpire', lock, ttl) "
        f"else {IF_TAKEN} call('set', extra, 1) end {TOKEN}"
    )
    RELEASE = IF_OWNER + "local depth = call('decr', extra) if depth == 0 then call('del', lock) end return depth"

    def take(self, grant: Grant) -> int:
        try:
            return super().take(grant)
        except redis.TimeoutError:
            return super().take(grant)

    def release(self, grant: Grant) -> None:
        depth = 0
        try:
            depth = self.run(self.RELEASE, grant.owner)
        finally:
            if depth == 0:
                grant.over.set()


class RenewalRevives(Sound):
    """Renewing an expired lock succeeds if it is free, so the holder never learns that another had it in between.

    https://github.com/leandromoreira/redlock-rb/issues/36
    """

    RENEW = "call('set', lock, owner, 'nx') " + Sound.RENEW

    def live(self, grant: Grant) -> bool:
        if time.monotonic() >= grant.until and not grant.over.is_set():
            with suppress(*NETWORK):
                self.renew(grant)
        return super().live(grant)


class ScriptsLoadedOnce(Sound):
    """Scripts are called by their hashes, and are not loaded again when a restarted server has forgotten them.

    https://github.com/leandromoreira/redlock-rb/issues/148
    """

    @cached_property
    def hashes(self) -> dict[str, str]:
        return {script: self.server.script_load(NAMES + script) for script in (self.TAKE, self.RENEW, self.RELEASE)}

    def run(self, script: str, owner: str) -> Any:
        return self.server.evalsha(self.hashes[script], 3, *self.keys, owner, self.ttl_ms)


class TrustsLateCheck(Sound):
    """The check asks the server who the owner is, and believes the answer even if it arrives after the lease's end.

    https://github.com/go-redsync/redsync/issues/72
    """

    @cached_property
    def patient(self) -> Any:
        return self.connect(self.lease * 4)

    def held(self) -> bool:
        return self.grant is not None and self.patient.get(self.name) == self.grant.owner


class ExpirySetLater(Sound):
    """The entry gets its expiry in a second request. If that is never made, the entry stays for good.

    https://github.com/lukas-krecan/ShedLock/issues/65
    """

    TAKE = "if call('setnx', lock, owner) == 0 then return 0 end " + TOKEN

    def take(self, grant: Grant) -> int:
        token = super().take(grant)
        if token:
            self.run(self.RENEW, grant.owner)
        return token


class RacingCleanup(Sound):
    """Waiters remove the record of an expired lock. The slower of two removes the one that the faster has just made.

    https://github.com/storj/edge/issues/557
    """

    TAKE = "if call('setnx', extra, owner) == 0 then return 0 end " + Sound.TAKE
    RELEASE = IF_OWNER + "return call('del', lock, extra)"

    def take(self, grant: Grant) -> int:
        lease, record = self.server.mget(self.name, self.extra)
        if record and not lease:
            self.server.delete(self.name, self.extra)
        return 0 if lease else super().take(grant)


class WaitInWrongUnit(Sound):
    """A waiter blocks until a release or for one lease, but gives milliseconds for seconds. It sleeps past an expiry.

    https://github.com/coleifer/walrus/pull/60
    """

    RELEASE = IF_OWNER + "call('del', lock, extra) return call('rpush', extra, 1)"

    @cached_property
    def patient(self) -> Any:
        return self.connect(None)

    def wait(self) -> None:
        self.patient.blpop(self.extra, self.ttl_ms)


class ReusedNumber(Sound):
    """An entry is released by its number, and numbers restart after a release. An expired holder can free a new entry.

    https://github.com/zk-ruby/zk/issues/34
    """

    TAKE = IF_TAKEN + "return {call('incr', tokens), call('incr', extra)}"
    RELEASE = "if call('get', extra) == owner then call('del', lock, extra) end"
    number = 0

    def take(self, grant: Grant) -> int:
        token, self.number = self.run(self.TAKE, grant.owner) or (0, 0)
        return int(token)

    def release(self, grant: Grant) -> None:
        grant.over.set()
        self.run(self.RELEASE, str(self.number))


WRONG: dict[str, type[Sound]] = {
    "go-zookeeper-237": OrphanInSession,
    "helix-44": MissedWakeUp,
    "node-redlock-296": LeaseFromFirstTry,
    "redisson-2515": StaleRenewer,
    "redisson-7367": ResentReentry,
    "redlock-rb-36": RenewalRevives,
    "redlock-rb-148": ScriptsLoadedOnce,
    "redsync-72": TrustsLateCheck,
    "shedlock-65": ExpirySetLater,
    "storj-edge-557": RacingCleanup,
    "walrus-60": WaitInWrongUnit,
    "zk-34": ReusedNumber,
}
