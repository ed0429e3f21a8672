"""How the background thread wakes a caller: a thread, a greenlet, or a task of asyncio or trio.

No waiter has a timeout. The background thread keeps all times, so the clock of an event loop may be mocked.
"""

from __future__ import annotations

import abc
import contextlib
import importlib
import sys
import weakref
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from ._system import new_lock, start_thread

if TYPE_CHECKING:
    import asyncio


class Waiter(abc.ABC):
    """Is made by the caller, for one wait. Any thread may use the methods of this base class."""

    loop_key = 0  # identifies the caller's event loop while the waiter lives; 0 for a thread

    @abc.abstractmethod
    def wake(self) -> None:
        """Ends the wait. It is idempotent, and never raises."""

    @abc.abstractmethod
    def dispatch(self, function: Callable[[], None]) -> None:
        """Has the function run where the caller expects callbacks, or raises RuntimeError."""

    def is_closed(self) -> bool:
        """Returns whether the caller's event loop will never run again."""
        return False


class ThreadWaiter(Waiter):
    def __init__(self) -> None:
        self._woken = new_lock(locked=True)

    def wait(self) -> None:
        self._woken.acquire()

    def wake(self) -> None:
        if self._woken.locked():
            self._woken.release()

    def dispatch(self, function: Callable[[], None]) -> None:
        start_thread(function)


class GeventWaiter(Waiter):
    def __init__(self, gevent: Any) -> None:
        self._spawn = gevent.spawn
        self._loop = gevent.get_hub().loop
        self.loop_key = id(self._loop)
        self._woken = importlib.import_module("gevent.event").Event()

    def wait(self) -> None:
        # A hub without an active watcher would take the wait for a deadlock.
        with contextlib.closing(self._loop.async_()) as watcher:
            watcher.start(lambda: None)
            self._woken.wait()

    def wake(self) -> None:
        with contextlib.suppress(RuntimeError):
            self._call_soon(self._woken.set)

    def dispatch(self, function: Callable[[], None]) -> None:
        self._call_soon(self._spawn, function)

    def _call_soon(self, *call: object) -> None:
        try:
            self._loop.run_callback_threadsafe(*call)
        except Exception as error:  # the type depends on gevent's backend
            raise RuntimeError("the hub of gevent was destroyed") from error


class AsyncioWaiter(Waiter):
    """After its wait it does not keep the loop alive: a loop that the program has dropped counts as closed."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = weakref.ref(loop)
        self.loop_key = id(self._loop)  # all plain weak references to a loop are one object
        self._woken: asyncio.Future[None] | None = loop.create_future()

    async def wait(self) -> None:
        try:
            if self._woken:
                await self._woken
        finally:
            self._woken = None

    wait_for_cleanup = wait

    def wake(self) -> None:
        self.wake_together([self])

    def wake_together(self, waiters: list[AsyncioWaiter]) -> None:
        """Wakes tasks of this waiter's event loop with one system call."""

        def set_all() -> None:
            try:
                for waiter in waiters:
                    waiter._set()
            except BaseException:  # from a signal handler; the other tasks must not wait for ever
                self.wake_together(waiters)
                raise

        try:
            self.dispatch(set_all)
        except RuntimeError:
            return  # the loop is closed

    def dispatch(self, function: Callable[[], None]) -> None:
        if not (loop := self._loop()):
            raise RuntimeError("the event loop is gone")
        loop.call_soon_threadsafe(function)

    def is_closed(self) -> bool:
        loop = self._loop()
        return loop is None or loop.is_closed()

    def _set(self) -> None:
        if self._woken and not self._woken.done():
            self._woken.set_result(None)


class TrioWaiter(Waiter):
    def __init__(self, trio: Any) -> None:
        self._trio = trio
        self._token = trio.lowlevel.current_trio_token()
        self.loop_key = id(self._token)
        self._woken = trio.Event()

    async def wait(self) -> None:
        await self._woken.wait()

    async def wait_for_cleanup(self) -> None:
        with self._trio.CancelScope(shield=True):  # in a cancelled scope, every other wait ends at once
            await self._woken.wait()

    def wake(self) -> None:
        with contextlib.suppress(RuntimeError):
            self.dispatch(self._woken.set)

    def dispatch(self, function: Callable[[], None]) -> None:
        self._token.run_sync_soon(function)


def wake_all(waiters: list[Waiter]) -> None:
    by_loop: dict[int, list[AsyncioWaiter]] = {}
    for waiter in waiters:
        if isinstance(waiter, AsyncioWaiter):
            by_loop.setdefault(waiter.loop_key, []).append(waiter)
        else:
            waiter.wake()
    for together in by_loop.values():
        together[0].wake_together(together)


def blocking_waiter() -> ThreadWaiter | GeventWaiter:
    gevent = sys.modules.get("gevent")
    if gevent and hasattr(gevent, "get_hub"):  # another thread may be in the middle of importing it
        current, monkey = gevent.getcurrent(), sys.modules.get("gevent.monkey")
        cooperative = isinstance(current, gevent.Greenlet) or (monkey and monkey.is_anything_patched())
        if cooperative and not isinstance(current, gevent.hub.Hub):
            return GeventWaiter(gevent)
    return ThreadWaiter()


def task_waiter() -> AsyncioWaiter | TrioWaiter:
    """Looks only at the libraries that the program has imported."""
    try:
        if (library := sys.modules.get("asyncio")) and library.current_task():
            return AsyncioWaiter(library.get_running_loop())
    except RuntimeError:
        pass  # no loop of asyncio is running
    if library := sys.modules.get("trio"):
        with contextlib.suppress(RuntimeError):
            return TrioWaiter(library)
    raise RuntimeError("the async methods of lockd must run in a task of asyncio or trio")
