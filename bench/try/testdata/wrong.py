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
lock, unlocked = None, threading.Event()


def renew(lock: redis.lock.Lock, unlocked: threading.Event) -> None:
    while lock.timeout and flaw != "no-renewal" and not unlocked.wait(lock.timeout / 3):
        with contextlib.suppress(redis.RedisError):
            lock.reacquire()


for line in sys.stdin:
    request = json.loads(line)
    answer: dict[str, object] = {}
    try:
        if request["op"] == "lock":
            ttl = None if flaw == "no-expiry" else request["ttl_ms"] / 1000
            lock, unlocked = server.lock(prefix + request["name"], ttl, thread_local=False), threading.Event()
            lock.acquire()
            threading.Thread(target=renew, args=(lock, unlocked), daemon=True).start()
            # The locks are durable, but the server's run_id changes when it restarts.
            counter = server.info()["run_id"] if flaw == "restarting-counter" else "tokens"
            answer = {"token": str(server.incr(counter))}
        elif request["op"] in ("held", "use"):
            time.sleep(request.get("busy_ms", 0) / 1000)
            answer = {"held": lock is not None and lock.owned()}
        elif lock:
            unlocked.set()
            if flaw == "release-by-name":
                server.delete(lock.name)
            else:
                lock.release()
    except redis.RedisError as error:
        answer = {"error": repr(error)}
    print(json.dumps(answer), flush=True)
