"""What a lock takes from its caller and tells it: names from arguments, context variables, and fields of errors."""

import asyncio
import contextvars
import pickle
import queue

import pytest

import lockd
from test_support import HANG

REQUEST = contextvars.ContextVar("request")


def test_a_decorator_makes_the_name_from_the_arguments(client):
    def work(self, to):
        return lockd.current_lock().names

    async def work_async(self, to):
        return (await client.holder_async(f"{self}/{to}")).token == lockd.current_lock().token

    for source in lockd, client:
        lock = source.lock(lambda self, to: f"{self}/{to}")
        assert (lock(work)("a", 1), lock(work)(self="b", to=2)) == (("a/1",), ("b/2",))
        assert asyncio.run(lock(work_async)("c", to=3))
        assert source.lock_all(lambda self, to: [self, to])(work)("e", "d") == ("e", "d")
        assert source.lock("a/{to}")(work)("a", 1) == ("a/{to}",)


def test_mistakes_with_a_function_for_the_name(member):
    with pytest.raises(TypeError, match="decorator"):
        lockd.lock(str).acquire()
    with pytest.raises(TypeError, match="not async"):
        lockd.lock(asyncio.sleep)
    with pytest.raises(ValueError, match="ttl"):
        lockd.lock(str, ttl=0)
    for lock in lockd.lock(int), lockd.lock_all(str):
        with pytest.raises(TypeError, match="name"):
            lock(pytest.fail)("17")


def test_errors_have_the_name_and_the_time_waited(client, name):
    with client.lock(name), pytest.raises(lockd.Busy) as busy:
        client.lock(name, wait=0.1).acquire()
    with pytest.raises(lockd.Lost) as lost, client.lock_all([name, "a"]):
        client.close()
    for error, minimum in (busy.value, 0.09), (lost.value, 0):
        copy = pickle.loads(pickle.dumps(error))
        assert copy.lock_name == name and minimum < copy.waited < HANG
    assert (lockd.Busy().lock_name, lockd.Busy().waited) == (None, None)


@pytest.mark.parametrize("in_task", [False, True])
def test_on_lost_has_the_context_of_the_caller(client, name, in_task):
    async def main():
        seen = queue.Queue()
        lock = client.lock(name, on_lost=lambda error: seen.put((REQUEST.get(None), error.lock_name)))
        REQUEST.set(17)
        await (lock.acquire_async() if in_task else asyncio.to_thread(lock.acquire))
        await client.close_async()
        return await asyncio.to_thread(seen.get, timeout=HANG)

    assert asyncio.run(main()) == (17, name)
