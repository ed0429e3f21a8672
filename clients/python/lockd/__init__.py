"""Locks with fencing tokens: `with lockd.lock("video/17") as lock: encode(lock.token)`, or `async with`."""
import asyncio, contextlib, http.client, json, math, os, socket, ssl, sys, threading, time, urllib.parse
from concurrent import futures
from typing import Any, Optional, Sequence

class Error(Exception): """The servers refused the request. Also the base of the other errors."""
class Busy(Error): """The lock was not granted within the wait."""
class Lost(Error): """The lock was lost before its block ended."""
class Unavailable(Error): """No server answered, or the service has reached a limit."""

def _now() -> float:  # counts while the machine is suspended, which time.monotonic does only on Windows
    if sys.platform == "win32":
        return time.monotonic()
    return time.clock_gettime(getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC))

class Lock:
    """One grant, for one `with` or `async with`. Times are seconds; `wait=0` does not queue, None has no limit."""

    def __init__(self, name: str, *, ttl: float = 10, wait: Optional[float] = None, urls: Sequence[str] = "",
                 tls: Optional[ssl.SSLContext] = None, owner: str = "", value: str = "") -> None:
        urls = urls or os.getenv("LOCKD_URLS", "").strip() or "127.0.0.1:7402,127.0.0.1:7412,127.0.0.1:7422"
        urls = (urls if isinstance(urls, str) else ",".join(urls)).replace(",", " ").split()
        self._urls = [url if "://" in url else ("https://" if tls else "http://") + url for url in urls]
        if not (urls and 1 <= ttl <= 86400 and 0 <= (wait or 0) < math.inf):
            raise ValueError(f"need an address, a ttl of 1 to 86400 s, a finite wait >= 0: {urls=}, {ttl=}, {wait=}")
        self.name, self.token, self._ticket, self._deadline = name, 0, "0", 0.0
        self._wait, self._patience, self._tls, self._pid = wait or None, min(ttl, 45), tls, 0
        owner = owner or f"{socket.gethostname()}:{os.getpid()}"
        self._request = {"name": name, "ttl": ttl, "noWait": wait == 0, "owner": owner, "value": value}
        self._failures: dict[str, object] = {}  # by address, since the last answer
        self._limit = ""  # the limit that the last answer has named
        self._outcome: futures.Future[Optional[Error]] = futures.Future()  # the result of the wait; None means granted
        self._ended = threading.Event()

    @property
    def held(self) -> bool:
        """Whether this process holds the lock now. A lost lock stays lost."""
        if self.token and _now() >= self._deadline:
            self._ended.set()
        return self.token != 0 and self._pid == os.getpid() and not self._ended.is_set()

    def __enter__(self) -> "Lock":
        self._start()
        try:
            futures.wait([self._outcome], self._wait)
            return self._granted()
        except BaseException as error:
            self.__exit__(type(error))
            raise

    async def __aenter__(self) -> "Lock":
        self._start()
        try:
            await asyncio.wait([asyncio.wrap_future(self._outcome)], timeout=self._wait)
            return self._granted()
        except BaseException as error:
            await self.__aexit__(type(error))
            raise

    def __exit__(self, failed: object, *_: object) -> None:
        self._unhold(self._end() and not failed)

    async def __aexit__(self, failed: object, *_: object) -> None:
        await asyncio.shield(asyncio.get_running_loop().run_in_executor(None, self._unhold, self._end() and not failed))

    def _start(self) -> None:
        if self._pid:
            raise RuntimeError("call lockd.lock() anew for each block")
        self._pid = os.getpid()
        threading.Thread(target=self._hold, name=f"lockd {self.name}", daemon=True).start()

    def _granted(self) -> "Lock":
        if error := (self._outcome.result() if self._outcome.done() else self._why_not()):
            raise error
        return self

    def _why_not(self) -> Error:
        if self._limit:
            return Unavailable(f"lockd refuses the lock {self.name!r} for now: {self._limit}")
        if self._ticket != "0" and set(self._failures) != set(self._urls):
            return Busy(f"the lock {self.name!r} is busy")
        reasons = (f"{url}: {self._failures.get(url, 'no answer yet')}" for url in self._urls)
        return Unavailable("no lockd server answers: " + "; ".join(reasons))

    def _hold(self) -> None:  # waits and renews, by the rules of docs/clients.md
        token, due, give_up = "0", 0.0, math.inf
        while not self._ended.wait(max(0, due - _now())) and (self.held or not self.token):
            url, sent, request = self._urls[0], _now(), dict(self._request, ticket=self._ticket, token=token)
            status, answer = self._post(url, "hold", request, self._patience / (4 if self.token else 2))
            state = answer.get("state") if status == 200 else None
            if status in (200, 429):  # other members may be down meanwhile
                self._limit = answer.get("message", "HTTP 429") if status == 429 else ""
            if state not in ("WAITING", "HELD", "BUSY", "LOST"):
                self._urls = self._urls[1:] + [url]
                self._failures[url] = answer.get("message", state or f"HTTP {status}")
                due, give_up = _now() + 0.1, min(give_up, _now() + self._patience)
                if not self.token and (error := self._fatal(url, status, give_up)):
                    return self._outcome.set_result(error)
                continue
            self._failures, due, give_up = {}, sent + answer["nextMs"] / 1000, math.inf
            if self.token and (state == "LOST" or not self.held):
                return self._ended.set()
            if state == "BUSY":
                return self._outcome.set_result(self._why_not())
            self._ticket, token = ("0", "0") if state == "LOST" else (answer["ticket"], answer["token"])
            if state == "HELD":
                self._deadline = sent + answer["leaseMs"] / 1000
                if not self.token and _now() < self._deadline:
                    self.token = int(token)
                    self._outcome.set_result(None)

    def _fatal(self, url: str, status: int, give_up: float) -> Optional[Error]:
        if status in (404, 501):
            return Error(f"{url} has no call hold: upgrade every lockd server ({self._failures[url]})")
        if 400 <= status < 500 and status not in (408, 429):
            return Error(f"{url}: {self._failures[url]}")
        return self._why_not() if _now() >= give_up and set(self._failures) == set(self._urls) else None

    def _end(self) -> bool:  # marks the lock as not held, and returns whether it was already lost
        lost = not self.held
        self._ended.set()
        return lost

    def _unhold(self, lost: bool) -> None:
        if self._ticket == "0" or self._pid != os.getpid():  # a forked child leaves the lock to its parent
            return
        for url in self._urls:
            if self._post(url, "unhold", {"ticket": self._ticket}, self._patience / 4)[0] == 200:
                break
        if lost:
            raise Lost(f"the lock {self.name!r} with token {self.token} was lost before its block ended")

    def _post(self, url: str, call: str, request: object, timeout: float) -> tuple[int, dict[str, Any]]:
        status = 0
        try:
            to = urllib.parse.urlsplit(url)
            connection = (http.client.HTTPConnection(to.netloc, timeout=timeout) if to.scheme == "http"
                          else http.client.HTTPSConnection(to.netloc, timeout=timeout, context=self._tls))
            with contextlib.closing(connection):
                headers = {"Content-Type": "application/json"}
                connection.request("POST", f"{to.path.rstrip('/')}/v1/{call}", json.dumps(request), headers)
                with connection.getresponse() as response:
                    status = response.status
                    return status, dict(json.load(response))
        except (OSError, ValueError, TypeError, http.client.HTTPException) as error:
            return status, {"message": f"HTTP {status} without JSON" if status else repr(error)}

lock = Lock
