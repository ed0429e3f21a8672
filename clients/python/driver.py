"""Speaks docs/chaos/driver.md for the Python client: python3 driver.py [--asyncio]"""

from __future__ import annotations

import argparse
import asyncio
import collections
import contextlib
import json
import sys
import threading
import time
from typing import Any

import lockd

Message = dict[str, Any]


class Driver:
    """Uses the blocking methods, and a thread for each caller. Nothing else runs on its event loop."""

    knows: tuple[str, ...] = ("seats", "shared", "names", "callers", "stalls")

    def __init__(self) -> None:
        self.client = lockd.Client()
        self.lock: lockd.Lock | None = None
        self.callers = 0
        self.outcomes: collections.deque[Message] = collections.deque()

    async def serve(self) -> None:
        requests = asyncio.StreamReader()
        threading.Thread(target=read_input, args=(asyncio.get_running_loop(), requests), daemon=True).start()
        async for line in requests:
            try:
                answer = await self.answer(json.loads(line))
            except Exception as error:  # noqa: BLE001 - the protocol reports every failure as an answer
                answer = failure(error)
            print(json.dumps(answer), flush=True)
        await self.answer({"op": "unlock"})

    async def answer(self, request: Message) -> Message:
        op = request["op"]
        if op == "lock" and not self.lock:
            lock = self.lock = await self.acquire(self.new_lock(request))
            return {"token": str(lock.token), "seat": lock.seat, "tokens": list(map(str, lock.tokens))}
        if op == "held":
            return {"held": self.lock.held} if self.lock else {"held": False, "knows": self.knows}
        if op == "use" and self.lock:
            end = time.monotonic() + request.get("busy_ms", 0) / 1000
            while time.monotonic() < end:
                pass  # competes with the renewals for the interpreter's lock
            return {"token": str(self.lock.token), "held": self.lock.held}
        if op == "outcomes":
            return {"outcomes": [self.outcomes.popleft() for _ in range(len(self.outcomes))]}
        await self.carry_out(op, request)
        return {}

    async def carry_out(self, op: str, request: Message) -> None:
        if op == "unlock":
            lock, self.lock = self.lock, None
            with contextlib.suppress(lockd.Lost):
                if lock:
                    await self.release(lock)
        elif op == "start":
            for _ in range(request["count"]):
                self.callers += 1
                self.start(self.callers, request)
        elif op == "close":
            await self.close()
        else:
            raise ValueError(f"can't do {op!r} {'with' if self.lock else 'without'} a lock")

    def new_lock(self, request: Message) -> lockd.Lock:
        ttl, wait = request["ttl_ms"] / 1000, None if request.get("wait", True) else 0
        if "wait_ms" in request:
            wait = request["wait_ms"] / 1000
        if "names" in request:
            return self.client.lock_all(request["names"], ttl=ttl, wait=wait)
        seats, shared = request.get("seats"), request.get("shared", False)
        return self.client.lock(request["name"], ttl=ttl, wait=wait, seats=seats, shared=shared)

    def report(self, caller: int, began: float, outcome: Message) -> None:
        self.outcomes.append({"caller": caller, "took_ms": (time.monotonic() - began) * 1000, **outcome})

    async def acquire(self, lock: lockd.Lock) -> lockd.Lock:
        return lock.acquire()

    async def release(self, lock: lockd.Lock) -> None:
        lock.release()

    async def close(self) -> None:
        self.client.close()

    def start(self, caller: int, request: Message) -> None:
        def call() -> None:
            began = time.monotonic()
            try:
                lock = self.new_lock(request).acquire()
            except Exception as error:  # noqa: BLE001 - it is the outcome
                return self.report(caller, began, failure(error))
            self.report(caller, began, {"token": str(lock.token)})
            time.sleep(request.get("work_ms", 0) / 1000)
            lock.release()

        threading.Thread(target=call, daemon=True).start()


class AsyncDriver(Driver):
    """Uses the async methods, and a task for each caller."""

    knows = (*Driver.knows, "cancel", "loop")

    def __init__(self) -> None:
        super().__init__()
        self.tasks: list[asyncio.Task[None]] = []
        self.waiting: set[int] = set()

    async def carry_out(self, op: str, request: Message) -> None:
        if op == "cancel":
            self.cancel(request["caller"])
        else:
            await super().carry_out(op, request)
            await asyncio.sleep(0)  # new tasks make their calls

    async def acquire(self, lock: lockd.Lock) -> lockd.Lock:
        return await lock.acquire_async()

    async def release(self, lock: lockd.Lock) -> None:
        await lock.release_async()

    async def close(self) -> None:
        await self.client.close_async()

    def cancel(self, caller: int) -> None:
        if caller in self.waiting:
            self.tasks[caller - 1].cancel()

    def start(self, caller: int, request: Message) -> None:
        async def call() -> None:
            began = time.monotonic()
            self.waiting.add(caller)
            if "deadline_ms" in request:  # as asyncio.timeout does, which Python 3.9 lacks
                asyncio.get_running_loop().call_later(request["deadline_ms"] / 1000, self.cancel, caller)
            try:
                lock = await self.new_lock(request).acquire_async()
            except (Exception, asyncio.CancelledError) as error:  # noqa: BLE001 - it is the outcome
                return self.report(caller, began, failure(error))
            finally:
                self.waiting.remove(caller)
            self.report(caller, began, {"token": str(lock.token)})
            await asyncio.sleep(request.get("work_ms", 0) / 1000)
            await lock.release_async()

        self.tasks.append(asyncio.create_task(call()))


def failure(error: BaseException) -> Message:
    if isinstance(error, lockd.Busy):
        return {"busy": True}
    if isinstance(error, asyncio.CancelledError):
        return {"cancelled": True}
    return {"error": repr(error)}


def read_input(loop: asyncio.AbstractEventLoop, requests: asyncio.StreamReader) -> None:
    """Runs on a thread, because an event loop can't wait for a file."""
    for line in sys.stdin.buffer:
        loop.call_soon_threadsafe(requests.feed_data, line)
    loop.call_soon_threadsafe(requests.feed_eof)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--asyncio", action="store_true", help="use the async methods")
    driver = AsyncDriver() if parser.parse_args().asyncio else Driver()
    asyncio.run(driver.serve())


if __name__ == "__main__":
    main()
