"""A driver of chaos try for redis-py's Lock: python3 redis_lock.py redis://127.0.0.1:6379"""

import json
import sys
import time

import redis  # type: ignore

server = redis.Redis.from_url(sys.argv[1])
lock = None

for line in sys.stdin:
    request = json.loads(line)
    answer: dict[str, object] = {}
    try:
        if request["op"] == "lock":
            lock = server.lock(request["name"], timeout=request["ttl_ms"] / 1000)
            answer = {"held": lock.acquire()}
        elif request["op"] in ("held", "use"):
            time.sleep(request.get("busy_ms", 0) / 1000)
            answer = {"held": lock is not None and lock.owned()}
        elif request["op"] == "unlock" and lock:
            lock.release()
    except redis.RedisError as error:
        answer = {"error": repr(error)}
    print(json.dumps(answer), flush=True)
