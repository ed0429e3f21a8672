"""The scenario "overload" of chaos cluster rules, for redis-py's Lock: python3 redis_overload.py

It starts a redis-server of its own.
"""

import subprocess
import tempfile
import threading
import time

import redis  # type: ignore

WORK, WAIT, FROM, WINDOW = 0.05, 1, 1.25, 6  # seconds


def count_served(socket: str, round_trip: float, rate: int) -> float:
    """Returns how many callers a second get the lock, once their number is steady."""

    class Distant(redis.Redis):  # type: ignore
        def execute_command(self, *command: object, **options: object) -> object:
            time.sleep(round_trip / 2)
            answer = super().execute_command(*command, **options)
            time.sleep(round_trip / 2)
            return answer

    def call() -> None:
        lock = server.lock("hot", timeout=60, blocking_timeout=WAIT)
        if lock.acquire():
            grants.append(time.monotonic() - began)
            time.sleep(WORK)
            lock.release()

    server, began = Distant(unix_socket_path=socket), time.monotonic()
    grants: list[float] = []
    callers = [threading.Thread(target=call) for _ in range(int((FROM + WINDOW) * rate))]
    for number, caller in enumerate(callers):
        time.sleep(max(0, began + number / rate - time.monotonic()))
        caller.start()
    for caller in callers:
        caller.join()
    return sum(FROM <= at < FROM + WINDOW for at in grants) / WINDOW


with tempfile.TemporaryDirectory() as folder:
    socket = f"{folder}/socket"
    command = ["redis-server", "--port", "0", "--unixsocket", socket, "--save", ""]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            next(line for line in process.stdout or () if "ready to accept" in line.lower())
            for round_trip in 0, 0.02:
                light, heavy = (count_served(socket, round_trip, rate) for rate in (20, 200))
                print(f"at {round_trip * 1000:.0f} ms: {light:.1f} callers a second of 20, and {heavy:.1f} of 200")
        finally:
            process.terminate()
