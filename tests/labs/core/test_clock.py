"""`lab.clock()` puts the user's own code on the lab's clock, and nothing else."""

# ruff: noqa: DTZ002, DTZ003, DTZ005, DTZ006, DTZ011, DTZ012 - naive datetimes are what users write

import asyncio
import datetime as dt
import multiprocessing
import pickle
import queue
import sched
import subprocess
import sys
import time
import types
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from datetime import date, datetime
from time import monotonic, sleep
from types import ModuleType
from unittest import mock

import pytest

from redislab import RingLab, SingleLab
from redislab.worlds.sim import DeadlockError
from redislab.worlds.sim.world import EPOCH

HOUR_SECONDS = 3600


@pytest.fixture
def lab():
    with SingleLab(config={"hz": 1}) as lab:
        yield lab


def program(client):
    """Run ordinary client code that is unaware of labs."""
    client.set("short", 1, px=100)
    client.set("long", 1)
    client.expireat("long", dt.datetime.now() + dt.timedelta(seconds=60))
    client.set("other", 1, exat=int(time.time()) + 60)
    began = monotonic()
    sleep(0.15)
    assert monotonic() - began >= 0.15
    return client.get("short"), 0 < client.ttl("long") <= 60, 0 < client.ttl("other") <= 60


@pytest.mark.parametrize("world", ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)])
def test_the_same_program_runs_in_every_world(world):
    with SingleLab(world) as lab, lab.clock():
        assert program(lab.client()) == (None, True, True)


def test_all_time_functions_return_lab_time(lab):
    with lab.clock():
        time.sleep(HOUR_SECONDS + 0.5)
        now = EPOCH + lab.now
        assert lab.now == pytest.approx(HOUR_SECONDS + 0.5, abs=0.01)
        assert time.time() == now
        assert time.monotonic() == time.perf_counter() == monotonic() == lab.now
        assert time.time_ns() == pytest.approx(now * 1e9, abs=2000)
        assert time.monotonic_ns() == time.perf_counter_ns() == round(lab.now * 1e9)
        assert (time.gmtime(), time.localtime()) == (time.gmtime(now), time.localtime(now))
        assert time.ctime() == time.asctime() == time.ctime(now)
        assert time.strftime("%c") == time.strftime("%c", time.localtime(now))
        assert time.gmtime(0).tm_year == 1970
        utc = datetime.fromtimestamp(now, dt.UTC)
        assert datetime.now(dt.UTC) == datetime.now(tz=dt.UTC) == utc
        assert datetime.utcnow() == utc.replace(tzinfo=None)
        assert datetime.now() == datetime.today() == datetime.fromtimestamp(now)
        assert date.today() == date.fromtimestamp(now)


def test_sleep_is_never_shorter_than_requested(lab):
    with lab.clock():
        for seconds in (0.1, 0.3, 1.3, 1e-9, 0.7, 0) * 20:
            began = time.time(), time.monotonic()
            time.sleep(seconds)
            assert min(time.time() - began[0], time.monotonic() - began[1]) >= seconds


def test_datetime_now_returns_the_standard_class(lab):
    with lab.clock():
        now = dt.datetime.now(dt.UTC)
        assert pickle.loads(pickle.dumps(now)) == now
    assert type(now) is dt.datetime


def test_datetime_classes_recognize_ordinary_values(lab):
    earlier = datetime(2020, 1, 1, tzinfo=dt.UTC)
    with lab.clock():
        assert isinstance(earlier, datetime)
        assert isinstance(earlier, dt.date)
        assert not isinstance(earlier.date(), datetime)
        assert issubclass(datetime, date)
        assert {type(earlier): "found"}[datetime] == "found"
        made = [datetime(2020, 1, 1, tzinfo=dt.UTC), datetime.fromisoformat("2020-01-01T00:00Z")]

        class Deadline(datetime):
            pass

        assert (type(Deadline.now()), Deadline.now(dt.UTC).year) == (Deadline, 2025)
        assert not isinstance(earlier, Deadline)
    assert [(type(each), each) for each in made] == [(datetime, earlier)] * 2


def test_datetime_that_a_function_imports_follows_the_lab_in_its_thread(lab):
    def timestamp():
        from datetime import datetime

        return pickle.loads(pickle.dumps(datetime.now())).timestamp()

    with lab.clock(), ThreadPoolExecutor(1) as pool:
        assert timestamp() == pytest.approx(EPOCH + lab.now, abs=1e-3)
        assert pool.submit(timestamp).result() > EPOCH + HOUR_SECONDS


def test_module_that_is_loaded_inside_the_block_gets_the_real_classes(lab):
    names, real = {"__name__": "loaded_late"}, datetime
    with lab.clock():
        exec("from datetime import datetime", names)
    assert names["datetime"] is real


def test_time_functions_can_be_pickled_in_any_thread(lab):
    stored = time.sleep
    with lab.clock(), ThreadPoolExecutor(1) as pool:
        functions = [stored, time.sleep, len]
        pickles = [pickle.dumps(functions), pool.submit(pickle.dumps, functions).result()]
    assert [pickle.loads(each) for each in pickles] == [[stored, stored, len]] * 2


def test_process_pool_accepts_a_time_function(lab):
    with lab.clock(), ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        assert pool.submit(time.time).result() > EPOCH + HOUR_SECONDS


@pytest.mark.parametrize(("folder", "has_lab_date"), [("src", True), ("site-packages", False)])
def test_names_that_another_module_has_imported(lab, tmp_path, monkeypatch, folder, has_lab_date):
    module = ModuleType(f"helper_in_{folder}")
    module.__file__ = str(tmp_path / folder / "helper.py")
    exec("from datetime import datetime\nfrom time import monotonic", vars(module))
    monkeypatch.setitem(sys.modules, module.__name__, module)
    for _ in range(2):
        with lab.clock():
            assert module.monotonic() == lab.now
            assert (module.datetime.now() == datetime.now()) == has_lab_date
        assert module.monotonic is time.monotonic
        assert module.datetime is datetime


def test_module_that_is_imported_inside_the_block_is_restored(lab, monkeypatch):
    module = ModuleType("imported_late")
    with lab.clock():
        monkeypatch.setitem(sys.modules, module.__name__, module)
        exec("from time import monotonic", vars(module))
        assert module.monotonic() == lab.now
    assert module.monotonic is time.monotonic


def test_time_functions_are_restored_after_an_exception(lab):
    before = dict(vars(time)), dict(vars(dt.datetime)), dict(vars(dt.date)), sleep
    with pytest.raises(ValueError, match="non-negative"), lab.clock():
        time.sleep(-1)
    assert (dict(vars(time)), dict(vars(dt.datetime)), dict(vars(dt.date)), sleep) == before


def test_specialized_bytecode_follows_the_clock_inside_and_after_the_block(lab):
    """The interpreter caches the lookup of a method that is called often."""

    def uses_lab_time():
        return {dt.datetime.now(dt.UTC).timestamp() < EPOCH + HOUR_SECONDS for _ in range(300)}

    assert uses_lab_time() == {False}
    with lab.clock():
        assert uses_lab_time() == {True}
        saved = time.time
    assert uses_lab_time() == {False}
    assert saved() > EPOCH + HOUR_SECONDS


def test_exec_globals_are_patched_too(lab):
    cell = {"lab": lab}
    exec("from time import sleep\nwith lab.clock():\n    sleep(1000)", cell)
    assert lab.now >= 1000
    assert cell["sleep"] is time.sleep


def test_other_threads_keep_the_real_clock(lab):
    def read_clocks():
        sleep(0.001)
        return time.time(), dt.datetime.now(dt.UTC).timestamp()

    began, virtual = time.time(), lab.now
    with lab.clock(), ThreadPoolExecutor(1) as pool:
        assert min(pool.submit(read_clocks).result()) >= began
    assert lab.now == virtual


def test_waits_in_the_operating_system_still_time_out(lab):
    with lab.clock():
        with pytest.raises(queue.Empty):
            queue.Queue().get(timeout=0.01)
        with pytest.raises(subprocess.TimeoutExpired):
            subprocess.run(
                [sys.executable, "-c", "import os; os.read(os.pipe()[0], 1)"],
                timeout=0.05,
                check=False,
            )
        asyncio.run(asyncio.sleep(0.01))


@pytest.mark.integration
def test_a_live_lab_in_the_same_thread_keeps_the_real_clock(lab):
    before = lab.now
    with lab.clock(), SingleLab("live") as live:
        client = live.client()
        client.set("job", "other", px=50)
        assert client.lock("job", sleep=0.01).acquire()
        live.run_for(0.01)
    assert lab.now == before


def test_clock_blocks_of_two_labs_can_nest(lab):
    with SingleLab() as other, lab.clock():
        with other.clock():
            sleep(10)
        sleep(100)
        assert (round(lab.now), round(other.now)) == (100, 10)


def test_busy_wait_on_the_clock_terminates(lab):
    with lab.clock():
        ends = time.time() + 0.2
        while time.time() < ends:
            pass
    assert 0.2 <= lab.now < 0.3


def test_coroutines_read_the_clock_but_cannot_block_it(lab, monkeypatch):
    monkeypatch.setattr("redislab.worlds.sim.clock.SPIN_READS_DEADLOCK", 5000)

    async def measure_sleep():
        began = time.time()
        await asyncio.sleep(5)
        return time.time() - began

    async def blocking_sleep():
        time.sleep(1)  # noqa: ASYNC251

    async def spin_on_clock():
        while time.time():
            pass

    with lab.clock():
        assert lab.run(measure_sleep()) == pytest.approx(5)
        with pytest.raises(RuntimeError, match=r"await asyncio\.sleep"):
            lab.run(blocking_sleep())
        with pytest.raises(DeadlockError, match=r"await asyncio\.sleep"):
            lab.run(spin_on_clock())


def test_clock_follows_the_drift_of_the_client_host(lab):
    lab.drift("client", 2)
    with lab.clock():
        began = time.time()
        sleep(10)
        assert (round(time.time() - began), round(lab.now)) == (10, 5)


def test_clock_block_does_not_change_the_journal():
    def run_and_get_history(*, on_clock):
        with RingLab(seed=3) as lab:
            lab.load(rate=20)
            if on_clock:
                with lab.clock():
                    lab.run_for(2)
            else:
                lab.run_for(2)
            return list(lab.journal.messages)

    assert run_and_get_history(on_clock=True) == run_and_get_history(on_clock=False)


def test_a_scenario_replays_a_program_that_slept(lab):
    client = lab.client()
    with lab.clock():
        client.set("a", 1, ex=1)
        sleep(1.3)
        client.set("a", 2, nx=True)
    with lab.fork() as forked:
        assert forked.client().get("a") == b"2"


def test_a_scheduler_runs_on_the_labs_clock():
    with SingleLab() as lab:
        client, seen = lab.client(), []
        with lab.clock():
            scheduler = sched.scheduler()
            client.set("a", 1, px=500)
            scheduler.enter(1, 1, lambda: seen.append(client.get("a")))
            scheduler.run()
    assert seen == [None]
    assert sched.scheduler().delayfunc is time.sleep


def test_nested_block_searches_only_the_modules_that_are_new(monkeypatch):
    late = types.ModuleType("loaded_late")
    late.datetime = real_datetime = sys.modules["datetime"].datetime
    with SingleLab(world="sim") as lab, lab.clock():
        monkeypatch.setitem(sys.modules, "loaded_late", late)
        spy = mock.patch("redislab.worlds.clock._is_installed", return_value=False)
        with spy as searched, lab.clock():
            assert late.datetime.now().year == 2025
        assert searched.call_count == 1
    assert late.datetime is real_datetime
