"""Code that raises, hangs or returns nonsense is reported by function and line."""

import asyncio
import inspect
import queue
import re
import signal
import socket
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from redislab import SingleLab
from redislab.caching import Application, ApplicationError, Arrival, Workload, guard, watchdog
from tests.waiting import until


async def correct(cache, db, key):
    return await db.read(key)


async def raises(cache, db, key):
    return {}[key]  # here


async def exits(cache, db, key):
    sys.exit()  # here


async def cancels(cache, db, key):
    raise asyncio.CancelledError  # here


async def waits_forever(cache, db, key):
    await asyncio.Event().wait()  # here


async def blocks(cache, db, key):
    time.sleep(1000)  # noqa: ASYNC251 - here


async def returns_a_number(cache, db, key):
    if key:
        return 42  # here
    return None


async def returns_nothing(cache, db, key):
    await db.read(key)  # here


async def returns_another_row(cache, db, key):
    return await db.read("product:2")  # here


async def forgets_await(cache, db, key):
    return cache.get(key)  # here


async def recurses(cache, db, key):
    return await recurses(cache, db, key)  # here


async def spins(cache, db, key):
    while True:  # here
        try:  # here
            key += ""  # here
        except Exception:
            continue


async def spins_through_the_loop(cache, db, key):
    while True:  # noqa: ASYNC110 - here
        await asyncio.sleep(0)  # here


def count_up(number):
    while number:  # here
        number += 1  # here


async def spins_in_a_helper(cache, db, key):
    count_up(1)


async def swallows(cache, db, key):
    # fmt: off
    while True:
        try: count_up(1)  # noqa: E701, SIM105 - on one line, the loop jumps straight into the `try`
        except BaseException: pass  # noqa: E701
    # fmt: on


async def swallows_an_inner_loop(cache, db, key):
    while True:  # here
        try:  # here
            while True:  # here
                pass  # here
        except BaseException:
            continue


async def spins_in_a_library(cache, db, key):
    while True:  # here
        Workload(keys=2000).all_keys()  # here


HELPERS = {"count": count_up}


async def spins_in_a_stored_helper(cache, db, key):
    HELPERS["count"](1)


async def swallows_and_returns(cache, db, key):
    try:
        count_up(1)
    except BaseException:
        return await db.read(key)


def fibonacci(number):  # here
    return number if number < 2 else fibonacci(number - 1) + fibonacci(number - 2)  # here


async def recurses_for_ages(cache, db, key):
    fibonacci(100)


def marked_lines(function):
    lines, first = inspect.getsourcelines(function)
    return [first + index for index, line in enumerate(lines) if line.rstrip().endswith(" here")]


def assert_usable(app):
    app.deploy(correct)
    [read] = app.play([Arrival(0, "get", "product:1")]).requests
    assert read.value == "product:1 edit 0"
    assert app.lab.cli("PING") == "PONG"


@pytest.fixture(params=["sim", "live"])
def lab(request, monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)
    with SingleLab(request.param) as lab:
        yield lab


@pytest.fixture
def interruptible_lab(lab, monkeypatch):
    # The interrupt counts CPU time, so on a busy machine a live lab would be called stuck first.
    monkeypatch.setattr(guard, "_STUCK_SPINS", 400)
    return lab


@pytest.mark.parametrize(
    ("function", "words"),
    [
        (raises, "raised KeyError"),
        (exits, "raised SystemExit"),
        (cancels, "raised CancelledError"),
        (waits_forever, "timed out after 0.2 s"),
        (blocks, "use `await asyncio.sleep"),
        (returns_a_number, "got 42, but product:1 is 'product:1 edit 0'"),
        (returns_nothing, "got None"),
        (returns_another_row, "got 'product:2 edit 0'"),
        (forgets_await, "is an `await` missing?"),
        (recurses, "raised RecursionError"),
    ],
)
def test_failure_names_function_and_line(lab, function, words):
    timeout = 0.2 if function is waits_forever else 60
    app = Application(lab, function, workload=Workload(timeout=timeout))
    report = app.play([Arrival(0, "get", "product:1")])
    [(failure, _)] = report.causes
    assert (failure.function, [failure.line]) == (function.__name__, marked_lines(function))
    assert words in str(failure)
    assert f"{function.__name__}() " in repr(report)
    app.workload = Workload(timeout=60)
    assert_usable(app)


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("function", "culprit"),
    [
        (spins, spins),
        (spins_in_a_helper, count_up),
        (spins_through_the_loop, spins_through_the_loop),
        (swallows, count_up),
        (swallows_an_inner_loop, swallows_an_inner_loop),
        (spins_in_a_library, spins_in_a_library),
        (spins_in_a_stored_helper, count_up),
        (swallows_and_returns, count_up),
        (recurses_for_ages, fibonacci),
    ],
)
def test_endless_loop_is_interrupted(interruptible_lab, function, culprit):
    lab = interruptible_lab
    if function is spins_through_the_loop and lab.world == "live":
        app = Application(lab, function, workload=Workload(timeout=0.2))  # real time passes anyway
        message = str(app.play([Arrival(0, "get", "product:1")]).causes[0][0])
    else:
        app = Application(lab, function, workload=Workload(timeout=60))
        with pytest.raises(ApplicationError, match="never finishes") as caught:
            app.play([Arrival(at / 100, "get", "product:1") for at in range(50)])
        message = str(caught.value)
        assert message.startswith(str(app.requests[0].failure))
    assert message.startswith(f"{culprit.__name__}() ")
    assert any(f"line {line} " in message for line in marked_lines(culprit)), message
    app.workload = Workload(timeout=60)
    assert_usable(app)


def test_interrupted_code_still_cleans_up(interruptible_lab):
    lab = interruptible_lab
    lock, cleaned = threading.Lock(), []

    def clean():
        cleaned.append(True)

    async def get(cache, db, key):
        with lock:
            try:
                count_up(1)
            finally:
                clean()

    with pytest.raises(ApplicationError, match="never finishes"):
        Application(lab, get).play([Arrival(0, "get", "product:1")])
    assert cleaned
    assert not lock.locked()


@pytest.fixture(params=["lock", "event", "queue", "socket"])
def wait(request):
    """Return a call that blocks, and one that ends the wait."""
    lock, event, items = threading.Lock(), threading.Event(), queue.Queue()
    lock.acquire()
    near, far = socket.socketpair()
    with near, far:
        yield {
            "lock": (lock.acquire, lock.release),
            "event": (event.wait, event.set),
            "queue": (items.get, lambda: items.put(1)),
            "socket": (lambda: near.recv(1), far.close),
        }[request.param]


needs_signals = pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="needs signals")


def is_responsive(lab):
    try:
        return lab.run(asyncio.sleep(0, True))
    except ApplicationError:
        return False


@pytest.mark.integration
def test_blocked_live_lab_says_so_and_recovers(wait, monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.1)
    block, unblock = wait

    async def get(cache, db, key):
        block()
        return await db.read(key)

    with SingleLab("live") as lab:
        app = Application(lab, get)
        with pytest.raises(ApplicationError, match="a call that waits without `await`"):
            app.play([Arrival(0, "get", "product:1")] * 3)
        with pytest.raises(ApplicationError, match="stuck until it returns"):
            lab.run(asyncio.sleep(0))
        unblock()
        until(lambda: is_responsive(lab))
        assert not app.pending
        assert_usable(app)


@pytest.mark.parametrize("world", ["live", pytest.param("redis", marks=pytest.mark.redis)])
def test_blocked_lab_closes(world, monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)
    entered, release, threads = threading.Event(), threading.Event(), []

    async def get(cache, db, key):
        threads.append(threading.current_thread())
        entered.set()
        release.wait()

    with SingleLab(world) as lab:
        Application(lab, get).start()
        assert entered.wait(60)
    assert threads[0].is_alive()
    until(lambda: inspect.isbuiltin(time.sleep))
    release.set()
    threads[0].join(60)
    assert not threads[0].is_alive()


@needs_signals
def test_catastrophic_regular_expression_is_interrupted_in_a_simulation(monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)

    async def get(cache, db, key):
        re.match(r"(a+)+b", "a" * 100)  # here

    with SingleLab() as lab:
        app = Application(lab, get)
        with pytest.raises(ApplicationError, match=f"finishes in line {marked_lines(get)[0]} "):
            app.run(1)
        assert_usable(app)


def test_many_requests_at_one_instant_are_not_an_endless_loop(monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)

    async def get(cache, db, key):
        end = cpu_time() + 0.005
        while cpu_time() < end:
            pass
        return db.peek(key)

    cpu_time = time.process_time
    with SingleLab() as lab:
        assert not Application(lab, get).play([Arrival(0, "get", "product:1")] * 50).failures


def test_application_is_stopped_although_another_shares_its_code(interruptible_lab):
    first, second = (Application(interruptible_lab, spins) for _ in range(2))
    first.play([])
    with first._guard.simulating(), pytest.raises(ApplicationError, match="never finishes"):
        second.play([Arrival(0, "get", "product:1")])


def test_loop_is_interrupted_in_a_simulation_outside_the_main_thread(monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)

    def run():
        with SingleLab() as lab:
            Application(lab, spins).run(1)

    with ThreadPoolExecutor(1) as pool, pytest.raises(ApplicationError, match="never finishes"):
        pool.submit(run).result()


@needs_signals
def test_signal_handler_of_the_host_program_is_not_replaced():
    handlers = set()

    async def get(cache, db, key):
        handlers.add(signal.getsignal(signal.SIGVTALRM))

    before = signal.signal(signal.SIGVTALRM, print)
    try:
        with SingleLab() as lab:
            Application(lab, get).play([Arrival(0, "get", "product:1")])
        assert handlers == {signal.getsignal(signal.SIGVTALRM)} == {print}
    finally:
        signal.signal(signal.SIGVTALRM, before)


def test_forgotten_await_names_function_and_line():
    async def get(cache, db, key):
        cache.set(key, "value")  # here
        return await db.read(key)

    expected = rf"'SET in get\(\), line {marked_lines(get)[0]}' was never awaited"
    with SingleLab() as lab, pytest.warns(RuntimeWarning, match=expected):
        Application(lab, get).play([Arrival(0, "get", "product:1")])


def test_endless_loop_in_a_started_task_stops_the_traffic(monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.3)
    tasks = []

    async def get(cache, db, key):
        tasks.append(asyncio.create_task(spins_in_a_helper(cache, db, key)))
        return await db.read(key)

    with SingleLab() as lab:
        app = Application(lab, get)
        with pytest.raises(ApplicationError, match=r"count_up\(\) never finishes in line"):
            app.run(1)
        assert [type(task.exception()) for task in tasks] == [watchdog.EndlessLoopError]
        assert_usable(app)


def test_lab_closes_although_the_code_swallows_its_cancellation(lab):
    async def get(cache, db, key):
        while True:
            try:
                await asyncio.sleep(0.1)
            except BaseException:
                continue

    report = Application(lab, get, workload=Workload(rate=50, timeout=0.1)).run(1)
    lab.close()
    assert "timed out" in str(report.causes[0][0])


@pytest.mark.end_to_end
def test_traffic_that_keeps_yielding_and_swallows_everything_is_stopped(monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)

    async def get(cache, db, key):
        while True:
            try:
                await asyncio.sleep(0)
            except BaseException:
                continue

    with SingleLab() as lab:
        app = Application(lab, get)
        with pytest.raises(ApplicationError, match=r"get\(\) never finishes"):
            app.run(1)
        assert_usable(app)


def test_deploy_ends_calls_that_swallow_their_cancellation():
    attempts = []

    async def get(cache, db, key):
        while True:
            try:
                attempts.append(key)
                await asyncio.sleep(0.01)
            except BaseException:
                continue

    with SingleLab() as lab:
        app = Application(lab, get, workload=Workload(timeout=0.1))
        app.play([Arrival(0, "get", "product:1")])
        app.advance(1)
        app.deploy(correct)
        count = len(attempts)
        app.advance(1)
        assert len(attempts) == count


def test_update_that_saves_nothing_is_a_failure():
    async def update(cache, db, key, value):
        await cache.set(key, value)

    with SingleLab() as lab:
        report = Application(lab, correct, update).play([Arrival(0, "update", "product:1")])
    assert "update() returned without saving the value in line" in str(report.causes[0][0])


def test_error_in_a_background_task_is_reported():
    tasks = []

    async def refresh(db, key):
        await db.read(key)
        await db.read(key)
        raise KeyError(key)

    async def get(cache, db, key):
        tasks.append(asyncio.create_task(refresh(db, key)))
        return await db.read(key)

    with SingleLab() as lab:
        report = Application(lab, get).run(1)
    assert not report.failures
    assert str(report.causes[0][0]).startswith("refresh() raised KeyError in line")


def test_functions_of_the_wrong_form_are_refused():
    def blocking(cache, db, key):
        return None

    async def short(key):
        return None

    with SingleLab() as lab:
        with pytest.raises(TypeError, match=r"blocking\(\) in line \d+ must be a coroutine"):
            Application(lab, blocking)
        with pytest.raises(TypeError, match=r"write `async def update\(cache, db, key, value\)`"):
            Application(lab, correct, short)


def test_error_text_stays_text_in_html():
    async def get(cache, db, key):
        raise ValueError("<script>")

    with SingleLab() as lab:
        html = Application(lab, get).run(1)._repr_html_()
    assert "&lt;script&gt;" in html
    assert "<script>" not in html


def test_call_that_survives_its_interrupt_does_not_outlive_the_run(monkeypatch):
    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.15)
    rounds = []

    async def get(cache, db, key):
        while True:
            try:
                while not rounds:
                    len(rounds)
                await asyncio.sleep(0.01)  # so the run ends without a second interrupt
            except BaseException:
                rounds.append("caught")
            rounds.append("alive")

    with SingleLab() as lab:
        app = Application(lab, get)
        with pytest.raises(ApplicationError, match="never finishes"):
            app.run(1)
        count = len(rounds)
        app.advance(1)
        assert len(rounds) == count > 0
