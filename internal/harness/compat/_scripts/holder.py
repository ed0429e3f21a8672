"""Works under a lock as holder.go does: holder.py STOPPING URLS NAME TTL, with times in seconds."""

import sys
import time

import lockd


def monotonic() -> int:
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC)


def step(now: int) -> int:
    print(now, flush=True)
    time.sleep(0.005)
    return monotonic()


stopping, urls, name, ttl = sys.argv[1:]
with lockd.lock(name, ttl=float(ttl), urls=urls) as lock:
    now = monotonic()
    while lock.held:
        now = step(now)
    end = now + float(stopping) * 1e9
    while now < end:
        now = step(now)
