"""An application sees the lab's clock, however its code reaches `time` or `datetime`."""

import sys
import threading
import time
from argparse import Namespace
from collections import ChainMap, OrderedDict, UserDict, defaultdict, deque
from contextvars import ContextVar
from datetime import datetime
from functools import partial
from operator import attrgetter, itemgetter
from types import MappingProxyType, ModuleType, SimpleNamespace
from typing import NamedTuple
from weakref import WeakValueDictionary

import pytest

from redislab import SingleLab
from redislab.caching import Application, ApplicationError, Workload

# A local cache whose entries live for one second, and a `get` that reaches it through `{local}`.
PROGRAM = """
import collections, datetime, functools, time
from datetime import datetime as moment
from time import monotonic
import clock_helper

def with_default(clock=time.monotonic): return clock()
def with_keyword(*, clock=time.monotonic): return clock()
def enclose(clock): return lambda: clock()
def with_import():
    from time import monotonic
    return monotonic()
def with_datetime_import():
    from datetime import datetime
    return datetime.now().timestamp()
class Slotted:
    __slots__ = ("clock", "unset")
    def __init__(self): self.clock = time.monotonic
slotted = Slotted()
stored_now = moment.now
enclosed, enclosed_now = enclose(time.monotonic), enclose(moment.now)
aware_now = functools.partial(moment.now, datetime.UTC)
called = functools.partial(lambda clock: clock(), time.monotonic)
readings = collections.defaultdict(time.monotonic)
table = {{"clocks": [time.monotonic]}}

class LocalCache:
    shared = staticmethod(time.monotonic)
    def __init__(self): self.rows, self.clock = {{}}, time.monotonic
    def get(self, key):
        row = self.rows.get(key)
        return row[0] if row and row[1] > {now} else None
    def put(self, key, value): self.rows[key] = value, {now} + 1

class Service:
    __slots__ = ("hidden", "__dict__")
    def __init__(self): self.local = self.hidden = LocalCache()
    async def get(self, cache, db, key):
        if (value := {local}.get(key)) is None:
            {local}.put(key, value := await db.read(key))
        return value

helpers = {{"local": LocalCache()}}
service = Service()
"""
HELPER = """
from datetime import datetime
from time import monotonic
def now(): return monotonic()
def timestamp(): return datetime.now().timestamp()
"""
QUERIES_IN_A_MINUTE = 57


@pytest.fixture
def load(monkeypatch):
    def load_module(name, source):
        module = ModuleType(name)
        monkeypatch.setitem(sys.modules, name, module)
        exec(source, vars(module))
        return module

    load_module("clock_helper", HELPER)
    return lambda now="time.monotonic()", local="self.local": load_module(
        "clock_program", PROGRAM.format(now=now, local=local)
    )


def count_queries(program, seconds):
    with SingleLab(seed=1) as lab:
        app = Application(lab, program.service.get, workload=Workload(rate=5, keys=1))
        report = app.run(seconds)
    assert not report.failures
    return len(report.queries)


@pytest.mark.parametrize("local", ["self.local", "self.hidden", "helpers['local']"])
@pytest.mark.parametrize("now", ["time.monotonic()", "clock_helper.now()"])
def test_local_cache_expires_on_the_labs_clock(load, now, local):
    assert count_queries(load(now, local), 60) == QUERIES_IN_A_MINUTE


@pytest.mark.parametrize(
    "now",
    [
        "monotonic()",
        "time.time()",
        "datetime.datetime.now().timestamp()",
        "moment.now().timestamp()",
        "clock_helper.timestamp()",
        "with_import()",
        "with_datetime_import()",
        "slotted.clock()",
        "stored_now().timestamp()",
        "enclosed_now().timestamp()",
        "with_default()",
        "with_keyword()",
        "enclosed()",
        "table['clocks'][0]()",
        "self.clock()",
        "self.shared()",
        "aware_now().timestamp()",
        "called()",
        "readings[object()]",
    ],
)
def test_each_way_to_read_the_time_gives_the_same_result(load, now):
    assert count_queries(load(now), 60) == QUERIES_IN_A_MINUTE


def test_stored_functions_are_restored(load):
    calls = "with_default(), enclosed(), table['clocks'][0](), self.clock(), slotted.clock()"
    calls += ", called(), readings[0]"
    program = load(f"max({calls}, stored_now().second, enclosed_now().second)")
    count_queries(program, 1)
    stored = [
        *program.with_default.__defaults__,
        program.enclosed.__closure__[0].cell_contents,
        *program.table["clocks"],
        program.service.local.clock,
        program.LocalCache.shared,
        program.monotonic,
        program.slotted.clock,
        *program.called.args,
        program.readings.default_factory,
    ]
    assert stored == [time.monotonic] * 9
    assert program.stored_now == program.enclosed_now.__closure__[0].cell_contents == datetime.now


@pytest.mark.parametrize("now", ["monotonic()", "moment.now().timestamp()"])
def test_wrapped_function_outside_any_module_sees_the_labs_clock(load, monkeypatch, now):
    program = load(now)
    monkeypatch.delitem(sys.modules, program.__name__)
    program.service.get = partial(program.service.get)
    assert count_queries(program, 60) == QUERIES_IN_A_MINUTE


def test_application_that_is_made_inside_a_clock_block_keeps_the_clock(load):
    program = load("stored_now().timestamp()")
    with SingleLab(seed=1) as lab:
        with lab.clock():
            app = Application(lab, program.service.get, workload=Workload(rate=5, keys=1))
        assert len(app.run(60).queries) == QUERIES_IN_A_MINUTE


def test_clock_applies_while_the_lab_lets_the_time_pass(load):
    with SingleLab(seed=1) as lab:
        app = Application(lab, load().service.get, workload=Workload(rate=5, keys=1))
        app.start()
        lab.run_for(60)
        assert len(app.report().queries) == QUERIES_IN_A_MINUTE


class Expiring:
    """A local cache for one value, which stores its clock as `cachetools.TTLCache` does."""

    def __init__(self, clock=time.monotonic):
        self.clock, self.value, self.until = clock, None, -1

    async def get(self, db, key):
        if self.until < self.clock():
            self.value, self.until = await db.read(key), self.clock() + 1
        return self.value


def test_local_cache_that_is_replaced_between_runs_gets_the_labs_clock():
    async def get(cache, db, key):
        return await local.get(db, key)

    local = Expiring()
    with SingleLab(seed=1) as lab:
        app = Application(lab, get, workload=Workload(rate=5, keys=1))
        for _ in range(2):
            local = Expiring()
            assert 40 < len(app.run(60).queries) <= 60


KEPT_ALIVE = Expiring()


def thread_local():
    local = threading.local()
    local.a = Expiring()
    return local


@pytest.mark.parametrize(
    ("store", "fetch"),
    [
        (lambda: OrderedDict(a=Expiring()), itemgetter("a")),
        (lambda: defaultdict(None, a=Expiring()), itemgetter("a")),
        (lambda: deque([Expiring()]), itemgetter(0)),
        (lambda: {Expiring()}, min),
        (lambda: ContextVar("local", default=Expiring()), ContextVar.get),  # noqa: B039
        (lambda: UserDict(a=Expiring()), itemgetter("a")),
        (lambda: ChainMap({"a": Expiring()}), itemgetter("a")),
        (lambda: MappingProxyType({"a": Expiring()}), itemgetter("a")),
        (lambda: type("Registry", (dict,), {})(a=Expiring()), itemgetter("a")),
        (lambda: WeakValueDictionary(a=KEPT_ALIVE), itemgetter("a")),
        (lambda: Namespace(a=Expiring()), attrgetter("a")),
        (lambda: SimpleNamespace(a=Expiring()), attrgetter("a")),
        (thread_local, attrgetter("a")),
    ],
)
def test_local_cache_in_a_standard_container_gets_the_labs_clock(store, fetch):
    container = store()

    async def get(cache, db, key):
        return await fetch(container).get(db, key)

    with SingleLab(seed=1) as lab:
        app = Application(lab, get, workload=Workload(rate=5, keys=1))
        assert 40 < len(app.run(60).queries) <= 60


def test_module_that_is_first_imported_during_a_run_gets_the_labs_clock(tmp_path, monkeypatch):
    (tmp_path / "late_helper.py").write_text(HELPER, encoding="utf-8")
    monkeypatch.syspath_prepend(tmp_path)
    years = set()

    async def get(cache, db, key):
        from late_helper import timestamp

        years.add(time.gmtime(timestamp() + 86_400).tm_year)
        return await db.read(key)

    with SingleLab(seed=1) as lab:
        Application(lab, get, workload=Workload(rate=5, keys=1)).run(2)
    assert years == {2025}
    assert sys.modules.pop("late_helper").datetime is datetime


class Settings(NamedTuple):
    clock: object


@pytest.mark.parametrize("kind", [tuple, frozenset, deque, Settings])
def test_clock_that_cannot_be_replaced_is_refused(kind):
    settings = getattr(kind, "_make", kind)([time.monotonic])

    async def get(cache, db, key):
        min(settings)()
        return await db.read(key)

    refused = pytest.raises(ApplicationError, match=f"in a {kind.__name__}, where")
    with SingleLab(seed=1) as lab, refused:
        Application(lab, get).run(0.1)
