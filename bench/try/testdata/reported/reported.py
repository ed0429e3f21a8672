"""A driver of chaos try for the locks in locks.py: reported.py NAME redis://host:port, or reported.py --list."""

from __future__ import annotations

import json
import sys
import time

import redis  # type: ignore
from locks import WRONG, Sound


def main(args: list[str]) -> None:
    kinds = {"sound": Sound, **WRONG}
    if args == ["--list"]:
        print("\n".join(WRONG))
        return
    if len(args) != 2 or args[0] not in kinds:
        sys.exit(__doc__)

    lock: Sound | None = None
    for line in sys.stdin:
        request = json.loads(line)
        answer: dict[str, object] = {}
        try:
            if request["op"] == "lock":
                if lock is None or (lock.name, lock.ttl_ms) != (request["name"], request["ttl_ms"]):
                    lock = kinds[args[0]](args[1], request["name"], request["ttl_ms"])
                token = lock.lock(request.get("wait", True))
                answer = {"token": str(token)} if token else {"held": False}
            elif request["op"] in ("held", "use"):
                time.sleep(request.get("busy_ms", 0) / 1000)
                answer = {"held": lock is not None and lock.held()}
            elif request["op"] == "unlock" and lock:
                lock.unlock()
        except redis.RedisError as error:
            answer = {"error": repr(error)}
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
