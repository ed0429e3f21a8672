"""What 1,000 idle waiters cost, each with a client and connections of its own: python3 idle_waiters.py LOCKD TTL

It needs Linux, and the Python client on PYTHONPATH. The three members run in one process of `lockd dev`.
"""

import asyncio
import json
import os
import resource
import subprocess
import sys
import time

import lockd

WAITERS, SECONDS = 1000, 30


def cpu_seconds(pid: int) -> float:
    with open(f"/proc/{pid}/stat") as stat:
        user, system = stat.read().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


async def measure(servers: int, urls: list[str], ttl: float) -> None:
    holder = lockd.Client(urls).lock("idle").acquire()
    waiters = []
    for _ in range(WAITERS):
        waiters.append(asyncio.create_task(lockd.Client(urls).lock("idle", ttl=ttl).acquire_async()))
        await asyncio.sleep(0.005)
    await asyncio.sleep(5)
    before = cpu_seconds(servers), time.process_time()
    await asyncio.sleep(SECONDS)
    used = cpu_seconds(servers) - before[0], time.process_time() - before[1]
    assert holder.held and not any(waiter.done() for waiter in waiters)
    holder.release()
    print(f"of one processor, the members use {used[0] / SECONDS:.1%}, and all clients {used[1] / SECONDS:.1%}")


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
with subprocess.Popen([sys.argv[1], "dev", "--base-port", "27400", "--output", "json"], stdout=subprocess.PIPE) as dev:
    try:
        assert dev.stdout
        asyncio.run(measure(dev.pid, json.loads(dev.stdout.readline())["http"], float(sys.argv[2])))
    finally:
        dev.terminate()
