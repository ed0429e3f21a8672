"""What 1,000 processes that have waited for a minute cost the servers: python3 idle_waiters.py LOCKD TTL

A client with its own connections stands for each process. The three members run in one process of `lockd dev`.
It needs Linux, and the Python client on PYTHONPATH.
"""

import asyncio
import json
import os
import resource
import subprocess
import sys

import lockd

WAITERS, WAITED, SECONDS = 1000, 60, 30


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
    await asyncio.sleep(WAITED)
    before = cpu_seconds(servers)
    await asyncio.sleep(SECONDS)
    used = cpu_seconds(servers) - before
    assert holder.held and not any(waiter.done() for waiter in waiters)
    holder.release()
    print(f"the members use {used / SECONDS:.1%} of one processor")


resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
with subprocess.Popen([sys.argv[1], "dev", "--base-port", "27400", "--output", "json"], stdout=subprocess.PIPE) as dev:
    try:
        assert dev.stdout
        asyncio.run(measure(dev.pid, json.loads(dev.stdout.readline())["http"], float(sys.argv[2])))
    finally:
        dev.terminate()
