"""The observer, and the README's examples of it."""

import asyncio
import contextvars
import pathlib
import pickle
import queue
import re
import threading
import time

import pytest

import lockd
from lockd._reactor import current_reactor
from test_support import HANG, run_program

REQUEST = contextvars.ContextVar("request")


def in_block(lock, work):
    with lock:
        work()


def by_hand(lock, work):
    lock.acquire()
    work()
    try:
        lock.release()
    finally:
        lock.release()


def in_task(lock, work):
    async def main():
        async with lock:
            work()
        await lock.release_async()

    asyncio.run(main())


def as_decorator(lock, work):
    lock(work)()


each_way = pytest.mark.parametrize("hold", [in_block, by_hand, in_task, as_decorator])


def outcomes(seen):
    return [f"{each.kind} {each.outcome}" for each in seen]


@each_way
def test_a_wait_and_a_hold_are_observed_by_the_caller(client, name, hold):
    seen, circumstances = [], []

    def observe(observation):
        seen.append(observation)
        circumstances.append((REQUEST.get(), threading.get_ident(), bool(client.holder(name))))

    REQUEST.set(name)
    with lockd.Client(observer=observe) as observed:
        hold(observed.lock(name), lambda: None)
        hold(observed.lock_all([name + "2", name]), lambda: None)
    assert outcomes(seen) == ["wait granted", "hold released"] * 2
    assert [(each.name, each.names) for each in seen] == [(name, (name,))] * 2 + [(name + "2", (name + "2", name))] * 2
    assert circumstances == [(name, threading.get_ident(), held) for held in (True, False)] * 2


@each_way
def test_busy_lost_and_failed(client, name, hold):
    seen, before = [], time.time()
    observed = lockd.Client(observer=seen.append)
    with observed.lock(name), pytest.raises(lockd.Busy):
        hold(observed.lock(name, wait=0.1), pytest.fail)
    _, busy, held = seen
    assert before <= held.start <= busy.start <= time.time() - 0.09 and 0.09 <= busy.duration <= held.duration < HANG
    with pytest.raises(lockd.Lost):
        hold(observed.lock(name), observed.close)
    with pytest.raises(RuntimeError, match="closed"):
        hold(observed.lock(name), pytest.fail)
    assert outcomes(seen[1:]) == ["wait busy", "hold released", "wait granted", "hold lost", "wait failed"]


def test_a_cancelled_wait(client, name):
    seen = []
    with client.lock(name), lockd.Client(observer=seen.append) as observed, pytest.raises(asyncio.TimeoutError):
        asyncio.run(asyncio.wait_for(observed.lock(name).acquire_async(), 0.01))
    assert outcomes(seen) == ["wait canceled"]


@each_way
def test_an_exception_is_logged(client, name, hold, caplog):
    with lockd.Client(observer=lambda _: 1 / 0) as observed:
        hold(observed.lock(name), lambda: None)
    assert caplog.text.count("the observer has raised") == 2


@each_way
@pytest.mark.parametrize("kind", ["wait", "hold"])
@pytest.mark.parametrize("interruption", [KeyboardInterrupt, asyncio.CancelledError])
def test_an_interrupted_observer_leaves_no_lock_behind(client, name, hold, kind, interruption):
    seen = []

    def observe(observation):
        seen.append(observation)
        if observation.kind == kind:
            raise interruption

    with lockd.Client(observer=observe) as observed:
        with pytest.raises(interruption):
            hold(observed.lock(name), lambda: None)
        assert client.holder(name) is None
    assert outcomes(seen) == ["wait granted", "hold released"]


@pytest.mark.parametrize("hold", [in_block, in_task])
def test_a_lock_is_renewed_while_the_observer_blocks_past_its_ttl(client, name, hold, caplog):
    def observe(observation):
        if observation.kind == "wait":
            with pytest.raises(lockd.Busy):
                client.lock(name, wait=4).acquire()

    with lockd.Client(observer=observe) as observed:
        hold(observed.lock(name, ttl=3), lambda: None)
    assert "the observer has raised" not in caplog.text  # or it might not have blocked at all


def test_a_finalizer_does_not_run_the_observer_on_the_background_thread(member):
    def work():
        with lockd.Client(observer=lambda _: elsewhere.put(current_reactor().can_answer())).lock("a"):
            yield

    elsewhere, generator = queue.Queue(), work()
    next(generator)
    current_reactor()._post(generator.close)
    assert elsewhere.get(timeout=HANG) and elsewhere.get(timeout=HANG)


def test_a_forked_child_does_not_report_the_hold_of_its_parent(member):
    output = run_program("""
        with lockd.Client(observer=lambda seen: print(seen.outcome, flush=True)).lock("a") as lock:
            if os.fork() == 0:
                lock.release()
                os._exit(0)
            os.wait()
    """)
    assert output.count("released") == 1


def test_a_pickled_client_keeps_its_observer(member, capsys):
    with pickle.loads(pickle.dumps(lockd.Client(observer=print))) as copy, copy.lock("a"):
        assert "granted" in capsys.readouterr().out


@pytest.mark.parametrize("observer", [0, asyncio.sleep])
def test_a_wrong_observer_raises_at_once(observer):
    with pytest.raises(TypeError, match="observer"):
        lockd.Client(observer=observer)


def example(library):
    """Runs the README's example for the library without a usable environment, and then asks for its client."""
    readme, variables = pathlib.Path(__file__).with_name("README.md").read_text(), {}
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LOCKD_URLS", "ftp://at-import")
        exec(re.search(f"```py\n([^`]*from {library} .*?)```", readme, re.DOTALL)[1], variables)  # noqa: S102
    return variables["locks"]()


def test_the_example_for_prometheus(member):
    registry = pytest.importorskip("prometheus_client").REGISTRY
    with example("prometheus_client") as client, client.lock("app/video/17"):
        labels = {"kind": "wait", "outcome": "granted", "prefix": "app/video"}
        assert registry.get_sample_value("lockd_client_seconds_count", labels) == 1


def test_the_example_for_opentelemetry(member):
    sdk = pytest.importorskip("opentelemetry.sdk.trace")
    spans, provider, processor = [], sdk.TracerProvider(), sdk.SpanProcessor()
    processor.on_end = spans.append
    provider.add_span_processor(processor)
    pytest.importorskip("opentelemetry.trace").set_tracer_provider(provider)
    with example("opentelemetry") as client, provider.get_tracer("app").start_as_current_span("request"):
        client.lock("a").acquire().release()
    wait, hold, request = spans
    assert (wait.name, hold.name) == ("lockd.wait", "lockd.hold") and wait.parent == hold.parent == request.context
    assert request.start_time < wait.start_time < hold.end_time < request.end_time
