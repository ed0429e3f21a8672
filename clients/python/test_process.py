"""Signals, forks, exits and patched interpreters, each in a process of its own."""

import pickle
import re
import ssl
import sys

import pytest

import lockd
from test_support import run_program


@pytest.mark.parametrize("kind", ["sync", "async"])
def test_an_exception_at_any_instruction_leaves_no_lock_behind(client, name, kind):
    """Raises where a signal handler could, at one instruction after the other. The exception stays referenced."""
    output = run_program(f"""
        import itertools
        class Interrupt(BaseException): pass

        def interrupt_at(step):
            steps = itertools.count()
            def trace(frame, event, _):
                if not frame.f_globals["__name__"].startswith(("lockd", "__main__")):
                    return None
                if frame.f_code.co_name in ("set_all", "_set"):  # asyncio swallows what a callback raises
                    return None
                frame.f_trace_opcodes = True
                if event == "opcode" and next(steps) == step:
                    raise Interrupt
                return trace
            sys._getframe().f_trace_opcodes = True  # Python 3.12 needs this before settrace
            sys.settrace(trace)

        def run_sync(lock):
            with lock: pass

        async def run_async(lock):
            async with lock: pass

        kept, loop = [], asyncio.new_event_loop()
        for step in itertools.count():
            lock = lockd.lock({name!r}, ttl=600)
            work = (lambda: run_sync(lock)) if {kind == "sync"} else lambda: loop.run_until_complete(run_async(lock))
            try:
                interrupt_at(step)
                work()
                sys.settrace(None)
                break
            except Interrupt as error:
                kept.append(error)
            assert not lock.held, step
        lockd.lock({name!r}, wait=HANG).acquire().release()
        print(step)
    """)
    assert int(output.split()[-1]) > 200


def test_a_storm_of_signals_leaves_no_lock_behind(client, name):
    output = run_program(f"""
        import random
        class Limit(Exception): pass
        def strike(*_):
            if armed:
                raise Limit
        signal.signal(signal.SIGALRM, strike)
        armed, strikes = False, 0
        while strikes < 1000:
            try:
                try:
                    armed = True
                    signal.setitimer(signal.ITIMER_REAL, random.uniform(1e-6, 0.005), random.uniform(1e-4, 0.002))
                    while True:
                        with lockd.lock({name!r}, ttl=3): pass
                finally:
                    armed = False
            except Limit:
                strikes += 1
        signal.setitimer(signal.ITIMER_REAL, 0)
        with lockd.lock({name!r}, wait=HANG): print("free")
    """)
    assert output.endswith("free\n")


def test_a_finalizer_on_the_background_thread_releases_without_a_deadlock(client, name):
    output = run_program(f"""
        from lockd._reactor import current_reactor
        def work():
            with lockd.lock({name!r}, ttl=600): yield
        generator = work()
        next(generator)
        current_reactor()._post(generator.close)
        with lockd.lock({name!r}, wait=HANG): print("free")
    """)
    assert output == "free\n"


@pytest.mark.parametrize("fork", ["os.fork", "ctypes.PyDLL(None).fork"], ids=["with hooks", "in C"])
def test_a_child_has_nothing_of_its_parent(client, name, fork):
    output = run_program(f"""
        import ctypes
        sys.setswitchinterval(HANG)  # a fork in C would copy a request for the GIL from a thread that the child lacks
        with lockd.lock({name!r}, ttl=600) as held:
            for _ in range(3):  # leaves a spare
                lockd.lock("{name}/next", ttl=600).acquire().release()
            if {fork}() == 0:
                assert not held.held
                lockd.lock("{name}/next", ttl=600).acquire()
                held.release()
                os._exit(0)
            assert os.wait()[1] == 0 and lockd.Client().holder({name!r}).token == held.token
            try:
                lockd.lock("{name}/next", ttl=600, wait=0).acquire()
            except lockd.Busy:
                print("the child's")
    """)
    assert output.endswith("the child's\n")


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_a_child_closes_the_sockets_of_its_parent(client, name):
    output = run_program(f"""
        before = len(os.listdir("/proc/self/fd"))
        with lockd.lock({name!r}):
            if os.fork() == 0:
                print(len(os.listdir("/proc/self/fd")) - before)
                sys.exit()
            os.wait()
    """)
    assert output.endswith("0\n")


def test_an_exit_releases_spares_and_what_is_pending_but_nothing_that_is_held(member):
    output = run_program("""
        def work():
            with lockd.lock("held", ttl=600): yield
        generator = work()
        next(generator)
        for _ in range(2):
            lockd.lock("a").acquire().release()
    """)
    assert output == "" and list(member.events.queue).count("RELEASE") == 3


def test_waiters_keep_their_places_until_the_last_exit_handler_has_run(client, name):
    source = f"""
        import atexit, threading
        atexit.register(lambda: print(client.holder({name!r}).waiters))
        import lockd
        client = lockd.Client()
        threading.Thread(target=client.lock({name!r}, ttl=600).acquire, daemon=True).start()
        while not client.holder({name!r}).waiters: pass
    """
    with client.lock(name):
        assert run_program(source, prelude="") == "1\n"
        assert client.holder(name).waiters == 0


def test_a_child_of_multiprocessing_cleans_up_although_it_skips_atexit(client, name):
    output = run_program(
        f"""
        import multiprocessing
        def child():
            threading.Thread(target=client.lock({name!r}, ttl=600).acquire, daemon=True).start()
            while not client.holder({name!r}).waiters: pass
        with lockd.Client() as client, client.lock({name!r}):
            process = multiprocessing.get_context("fork").Process(target=child)
            process.start()
            process.join()
            print(process.exitcode, client.holder({name!r}).waiters)
    """,
        PYTHONWARNINGS="ignore",
    )
    assert output == "0 0\n"


def test_a_thread_that_outlives_the_function_of_such_a_child_keeps_its_place(client, name):
    output = run_program(f"""
        import multiprocessing
        def release_at_the_end(lock):
            threading.main_thread().join()
            print(client.holder({name!r}).waiters)
            lock.release()
        def child():
            threading.Thread(target=release_at_the_end, args=[client.lock({name!r}).acquire()]).start()
            threading.Thread(target=lambda: client.lock({name!r}).acquire().release()).start()
            while not client.holder({name!r}).waiters: pass
        client = lockd.Client()
        multiprocessing.get_context("fork").Process(target=child).start()
    """)
    assert output == "1\n"


def test_a_failed_release_is_logged_before_the_exit(member):
    member.frame = lambda body: (b"HTTP/1.0 %d X\r\n\r\n%s" % (503 if b"RELEASED" in body else 200, body), True)
    assert "the lock 'a' could not be released" in run_program("lockd.lock('a').acquire().release()")


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_many_locks_need_one_thread_and_few_descriptors(client, name):
    output = run_program(f"""
        import resource
        resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
        async def main():
            locks = await asyncio.gather(*(lockd.lock(f"{name}{{n}}").acquire_async() for n in range(2000)))
            print(len(os.listdir("/proc/self/task")), all(lock.held for lock in locks))
            return locks
        locks = asyncio.run(main())
    """)
    assert output == "2 True\n"


def test_descriptors_may_be_above_1023(client, name):
    output = run_program(f"""
        import resource
        resource.setrlimit(resource.RLIMIT_NOFILE, (2048, 2048))
        files = [os.open(os.devnull, os.O_RDONLY) for _ in range(1100)]
        with lockd.lock({name!r}) as lock: print(lock.held)
    """)
    assert output == "True\n"


def test_select_serves_where_there_is_no_poll(client, name):
    source = f"import select; del select.poll; lock = lockd.lock({name!r}).acquire(); print(lock.held)"
    assert run_program(source) == "True\n"


def test_an_idle_client_has_no_thread_and_starts_one_again(member):
    output = run_program("""
        from lockd import _network, _reactor
        _network.MAX_IDLE = 0.01
        for ttl in 10, 11:
            lockd.lock("a", ttl=ttl).acquire().release()
            with _reactor.current_reactor()._worker.serving: print("idle")
    """)
    assert output == "idle\n" * 2


def test_mocked_clocks_do_not_matter(client, name):
    pytest.importorskip("freezegun")
    output = run_program(f"""
        import freezegun, unittest.mock
        with freezegun.freeze_time("2000-01-01") as clock, unittest.mock.patch("time.clock_gettime", lambda _: 1e12):
            with lockd.lock({name!r}) as lock:
                clock.tick(3600)
                try:
                    lockd.lock({name!r}, wait=0.5).acquire()
                except lockd.Error:
                    print(lock.held)
    """)
    assert output == "True\n"


@pytest.mark.parametrize("patch", ["", "monkey.patch_all()"])
def test_greenlets_wait_without_blocking_each_other(client, name, patch):
    pytest.importorskip("gevent")
    output = run_program(f"""
        import gevent
        from gevent import monkey
        {patch}
        def work():
            with lockd.lock({name!r}) as lock:
                gevent.sleep(0)
                return lock.token
        print(len({{job.get() for job in [gevent.spawn(work) for _ in range(20)]}}))
    """)
    assert output.endswith("20\n")


def test_under_gevent_a_lock_is_renewed_during_a_call_that_blocks_the_hub(client, name):
    pytest.importorskip("gevent")
    output = run_program(f"""
        from gevent import monkey
        monkey.patch_all()
        with lockd.lock({name!r}, ttl=3) as lock:
            monkey.get_original("time", "sleep")(4)  # is the work, which outlasts the TTL
            print(lock.held)
    """)
    assert output.endswith("True\n")


def test_a_lock_that_is_dropped_while_held_is_renewed_with_a_warning_that_says_where_it_was_taken(member):
    output = run_program("""
        import logging, queue, logging.handlers
        records = queue.Queue()
        logging.getLogger("lockd").addHandler(logging.handlers.QueueHandler(records))
        lockd.lock("released").acquire().release()
        with lockd.lock("in-a-block"):
            gc.collect()
        kept = lockd.lock("kept").acquire()
        lockd.lock("dropped").acquire(); print("line", sys._getframe().f_lineno)
        print(records.get(timeout=HANG).getMessage(), records.qsize())
    """)
    line = output.split()[1]
    assert f"'dropped' with token 9, taken at <string>:{line}, was dropped without a release" in re.sub(
        r"token \d+", "token 9", output
    )
    assert output.endswith(" 0\n")


def test_a_used_client_is_pickled_as_its_settings(member):
    with lockd.Client(owner="ana") as client, client.lock("a") as held:
        with pickle.loads(pickle.dumps(client)) as copy:
            assert repr(copy) == repr(client) and copy._owner == "ana"
            copy.lock("b").acquire().release()
        assert held.held
    with pytest.raises(TypeError, match="lockd.Client with an ssl.SSLContext"):
        pickle.dumps(lockd.Client(tls=ssl.create_default_context()))
