"""A driver for a lock on Redis with one flaw, or with none: python3 wrong.py FLAW URL"""

import contextlib
import json
import sys
import threading
import time
import uuid

import redis  # type: ignore

flaw, server = sys.argv[1], redis.Redis.from_url(sys.argv[2])
prefix = uuid.uuid4().hex if flaw == "local" else ""
name, owner, unlocked = "", "", threading.Event()

TAKE = "return redis.call('SET', KEYS[1], ARGV[1], 'NX', unpack(ARGV, 2)) and redis.call('INCR', KEYS[2])"
IF_OWNER = "return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call(ARGV[2], KEYS[1], unpack(ARGV, 3))"


def take(ttl: int) -> int:
    """Returns a token, or 0."""
    # The locks are durable, but the server's run_id changes when it restarts.
    counter = server.info()["run_id"] if flaw == "restarting-counter" else "tokens"
    if flaw == "late-token":
        return int(server.incr(counter)) if server.set(name, owner, nx=True, px=ttl) else 0
    expiry = () if flaw in ("no-expiry", "late-expiry") else ("PX", ttl)
    token = server.eval(TAKE, 2, name, counter, owner, *expiry)
    if token and flaw == "late-expiry":
        server.eval(IF_OWNER, 1, name, owner, "PEXPIRE", ttl)
    return int(token or 0)


def renew(name: str, owner: str, ttl: int, unlocked: threading.Event) -> None:
    while flaw not in ("no-expiry", "no-renewal") and not unlocked.wait(ttl / 3000):
        with contextlib.suppress(redis.RedisError):
            server.eval(IF_OWNER, 1, name, owner, "PEXPIRE", ttl)


def owns() -> bool:
    return bool(server.get(name) == owner.encode())


for line in sys.stdin:
    request = json.loads(line)
    answer: dict[str, object] = {}
    try:
        if request["op"] == "lock":
            name, owner, unlocked = prefix + request["name"], uuid.uuid4().hex, threading.Event()
            while not (token := take(request["ttl_ms"])):
                time.sleep(0.1)
            threading.Thread(target=renew, args=(name, owner, request["ttl_ms"], unlocked), daemon=True).start()
            answer = {"token": str(token)}
        elif request["op"] in ("held", "use"):
            time.sleep(request.get("busy_ms", 0) / 1000)
            answer = {"held": owns()}
        else:
            unlocked.set()
            if flaw == "release-by-name" or flaw == "release-after-check" and owns():
                server.delete(name)
            else:
                server.eval(IF_OWNER, 1, name, owner, "DEL")
    except redis.RedisError as error:
        answer = {"error": repr(error)}
    print(json.dumps(answer), flush=True)
