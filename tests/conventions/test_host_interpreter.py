"""redislab is a guest in its user's interpreter: a closed lab leaves it as it was."""

import ast
import builtins
import copyreg
import datetime as dt
import gc
import inspect
import itertools
import random
import re
import sched
import signal
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from importlib import import_module
from importlib.util import find_spec
from time import monotonic

import pytest
from redis.exceptions import ClusterDownError

import redislab
from redislab.attached.backends import Backend
from redislab.attached.base import AttachedLab
from redislab.caching import Application, ApplicationError, Arrival, watchdog
from redislab.labs.lab import Lab
from redislab.worlds import clock
from redislab.worlds.base import NodeSpec
from redislab.worlds.sim import blocking
from tests.conventions.source_files import project_files, relative_name, syntax_tree
from tests.waiting import until

# -- what a lab leaves behind --------------------------------------------------------------------

FAST_SYNC = {"repl-diskless-sync-delay": "0"}
# For each attached lab, the live lab that provides its servers, and the node to attach to.
DEPLOYMENTS = {
    "AttachedServer": ("SingleLab", {}, None),
    "AttachedReplicas": ("ReplicationLab", {"replicas": 1, "config": FAST_SYNC}, None),
    "AttachedSentinels": (
        "SentinelLab",
        {"replicas": 1, "sentinels": 1, "quorum": 1},
        "sentinel-1",
    ),
    "AttachedCluster": ("ClusterLab", {"masters": 1, "replicas": 0}, None),
}


def subclasses(base):
    return {each for child in base.__subclasses__() for each in (child, *subclasses(child))}


def lab_cases():
    """Yield each class of lab that a user can get, in `sim` if it runs there."""
    for path in project_files(".py", under="redislab"):
        if re.search(
            r"^class \w+\(.*(Lab|Attached)", path.read_text(encoding="utf-8"), re.MULTILINE
        ):
            import_module(relative_name(path).removesuffix(".py").replace("/", "."))
    classes = subclasses(Lab) | subclasses(AttachedLab)
    for kind in sorted(classes, key=lambda each: each.__name__):
        children = [
            each for each in kind.__subclasses__() if each.__module__.startswith("redislab.")
        ]
        is_base = inspect.isabstract(kind) or any(
            not issubclass(each, Backend) for each in children
        )
        if is_base or issubclass(kind, Backend) or not kind.__module__.startswith("redislab."):
            continue  # a backend runs inside an attached lab
        if issubclass(kind, AttachedLab):
            yield pytest.param(kind, "attached", id=kind.__name__)
        elif "world" in inspect.signature(kind).parameters:
            yield pytest.param(kind, "sim", id=kind.__name__)
        else:
            yield pytest.param(kind, None, id=kind.__name__, marks=pytest.mark.redis)
    yield pytest.param(redislab.SingleLab, "live", id="SingleLab-live")
    yield pytest.param(redislab.SingleLab, "redis", id="SingleLab-redis", marks=pytest.mark.redis)


LAB_CASES = list(lab_cases())
REDIS_PY_MODULES = [
    f"redis{flavor}.{name}"
    for flavor in ("", ".asyncio")
    for name in ("client", "cluster", "connection", "lock", "keyspace_notifications")
    if find_spec(f"redis{flavor}.{name}")
]


def identities(names):
    return {name: id(value) for name, value in names.items()}


def interpreter_state():
    """Return the process-wide settings that a library could change."""
    timers = [getattr(signal, name, None) for name in ("ITIMER_VIRTUAL", "ITIMER_PROF")]
    patchable = (time, dt, dt.datetime, dt.date, builtins, sys.modules[__name__])
    classes = [
        each
        for name in REDIS_PY_MODULES
        for each in vars(import_module(name)).values()
        if isinstance(each, type) and each.__module__ == name
    ]
    return {
        "redis-py": {
            (each, name): method
            for each in classes
            for name, method in vars(each).items()
            if inspect.isfunction(method)
        },
        "collector": (gc.isenabled(), gc.get_threshold(), list(gc.callbacks)),
        "signals": {number: signal.getsignal(number) for number in signal.valid_signals()},
        "timers": [signal.getitimer(each) for each in timers if each is not None],
        "tracing": (sys.gettrace(), sys.getprofile(), threading.gettrace(), threading.getprofile()),
        "monitoring": hasattr(sys, "monitoring") and list(map(sys.monitoring.get_tool, range(6))),
        "hooks": (sys.get_asyncgen_hooks(), sys.excepthook, sys.unraisablehook),
        "limits": (sys.getrecursionlimit(), sys.getswitchinterval()),
        "pickling": copyreg.dispatch_table.get(type(len)),
        "scheduler": sched.scheduler.__init__.__defaults__,
        "random": random.getstate(),
        **{repr(each): identities(vars(each)) for each in patchable},
    }


@pytest.fixture(autouse=True)
def no_other_simulation():
    """Forget the labs that other tests keep open, which would hide a wrapper that stays."""
    others = list(blocking._users)
    for each in others:
        blocking.uninstall(each)
    blocking.uninstall(no_other_simulation)  # in case the others have been collected
    yield
    for each in others:
        blocking.install(each)


@pytest.fixture
def frozen_object():
    """Return an object that the host program has hidden from the garbage collector."""
    was_frozen, hidden = gc.get_freeze_count() > 0, []
    gc.freeze()
    yield hidden
    if not was_frozen:
        gc.unfreeze()


async def get(cache, db, key):
    with suppress(ClusterDownError):  # a BusLab assigns no slots
        await cache.set(key, f"{monotonic()} {dt.datetime.now(dt.UTC)}")
    return await db.read(key)


def start_lab(stack, kind, world):
    """Return a lab, and the lab that owns its servers."""
    if world != "attached":
        lab = stack.enter_context(kind(world) if world else kind(1))
        return lab, lab
    name, options, node = DEPLOYMENTS[kind.__name__]
    owner = stack.enter_context(getattr(redislab, name)("live", **options))
    host, port = owner.backend.direct(owner.find(node).name)
    lab = stack.enter_context(redislab.attach(f"redis://{host}:{port}", drills=True))
    assert type(lab) is kind
    return lab, owner


def wait_for(lab, condition):
    deadline = lab.now + 30
    while not condition():
        assert lab.now < deadline
        lab.run_for(0.02)


def save_and_leave_a_replica_loading(lab):
    """Run BGSAVE with many keys, and return while a replica is halfway through loading them."""
    world = lab.backend
    master = world.start(NodeSpec("source", FAST_SYNC | {"enable-debug-command": "yes"}))
    client = world.client(master.name, "client")
    client.execute_command("DEBUG", "POPULATE", 10_001)
    client.bgsave()
    wait_for(lab, lambda: not client.info("persistence")["rdb_bgsave_in_progress"])
    client.flushall()
    client.mset({str(key): random.Random(key).randbytes(2000) for key in range(500)})
    client.config_set("rdb-key-save-delay", 5000)
    config = {"replicaof": f"{master.host} {master.port}", "repl-diskless-load": "swapdb"}
    replica = world.start(NodeSpec("loading", config))
    wait_for(lab, lambda: "Loading RDB produced by" in world.log(replica.name))
    assert "Finished with success" not in world.log(replica.name)


@pytest.mark.parametrize(("kind", "world"), LAB_CASES)
def test_closed_lab_leaves_the_interpreter_as_it_was(kind, world, frozen_object):
    before, threads = interpreter_state(), set(threading.enumerate())
    made_later = []
    with ExitStack() as stack:
        lab, owner = start_lab(stack, kind, world)
        cache = lab.async_client(lab.find()) if kind is redislab.CacheLab else None
        app = Application(lab, get, cache=cache)  # only the lab closes it
        assert not app.play([Arrival(0, "get", "product:1")]).failures
        with owner.clock():
            time.sleep(0.01)
            save_and_leave_a_replica_loading(owner)
            assert gc.isenabled()
    assert interpreter_state() == before
    collectable = set(map(id, gc.get_objects()))
    assert (id(frozen_object) in collectable, id(made_later) in collectable) == (False, True)
    until(lambda: set(threading.enumerate()) <= threads, lambda: str(threading.enumerate()))


@pytest.mark.parametrize("signal_while_tracing_begins", [False, True])
def test_interrupted_loop_leaves_the_interpreter_as_it_was(
    monkeypatch, signal_while_tracing_begins
):
    signals = [signal.SIGVTALRM] * signal_while_tracing_begins

    def settrace(function, original=sys.settrace):
        original(function)
        if function and signals:
            signal.raise_signal(signals.pop())

    async def swallows(cache, db, key):  # catching the error makes the watchdog trace its lines
        while True:
            with suppress(BaseException):
                while True:
                    key += ""

    monkeypatch.setattr(watchdog, "SPIN_SECONDS", 0.1)
    monkeypatch.setattr(sys, "settrace", settrace)
    before = interpreter_state()
    with redislab.SingleLab() as lab, pytest.raises(ApplicationError, match="never finishes"):
        Application(lab, swallows).run(1)
    assert not signals
    assert interpreter_state() == before


def test_labs_that_close_in_any_order_leave_the_interpreter_as_it_was():
    before = interpreter_state()
    first, second = redislab.SingleLab(), redislab.SingleLab()
    first.client().ping()
    client = second.client()
    first.close()
    assert client.lock("a", timeout=3600).acquire()
    assert client.lock("a", sleep=600).acquire()
    assert second.now >= 3600
    second.close()
    assert interpreter_state() == before


def test_applications_in_two_threads_leave_the_interpreter_as_it_was():
    first_began, second_began, first_ended = (threading.Event() for _ in range(3))

    def run(began, awaited):
        async def overlap(cache, db, key):
            began.set()
            assert awaited.wait(60)
            return await db.read(key)

        with redislab.SingleLab() as lab:
            return Application(lab, overlap).play([Arrival(0, "get", "product:1")]).failures

    before = interpreter_state()
    with ThreadPoolExecutor(2) as pool:
        first = pool.submit(run, first_began, second_began)
        assert first_began.wait(60)
        second = pool.submit(run, second_began, first_ended)
        assert not first.result()
        first_ended.set()
        assert not second.result()
    assert interpreter_state() == before


@pytest.mark.parametrize(
    ("module", "name"), [(clock, "_replace"), (watchdog, "_set_timer")], ids=["clock", "timer"]
)
def test_ctrl_c_while_patching_or_restoring_leaves_the_interpreter_as_it_was(
    monkeypatch, module, name
):
    original, before = getattr(module, name), interpreter_state()
    for interrupted_call in itertools.count():
        calls = itertools.count()

        def interrupt(*args, calls=calls, interrupted_call=interrupted_call):
            if next(calls) == interrupted_call:
                raise KeyboardInterrupt
            return original(*args)

        with redislab.SingleLab() as lab, monkeypatch.context() as patch:
            app = Application(lab, get)
            patch.setattr(module, name, interrupt)
            with suppress(KeyboardInterrupt):
                app.advance(0.01)
                break
        assert interpreter_state() == before
    assert interrupted_call >= 2


def test_every_exported_lab_is_found():
    exported = {getattr(redislab, name) for name in redislab.__all__ if name.endswith("Lab")}
    assert exported <= {case.values[0] for case in LAB_CASES}


# -- what the source may call --------------------------------------------------------------------

DEDICATED_SERVERS = {"server/gc_tuning.py", "ring/proxy/main.py"}
# Each restricted name, with the files that may use it.
RESTRICTED_NAMES = {
    "ctypes": set(),
    "gc.get_referents": set(),
    "gc.get_referrers": set(),
    "gc.unfreeze": set(),
    "sys._current_frames": set(),
    "sys.setprofile": set(),
    "threading.setprofile": set(),
    "threading.settrace": set(),
    "gc.disable": DEDICATED_SERVERS,
    "gc.freeze": DEDICATED_SERVERS,
    # The grader counts the steps of a student's code, in a process of its own.
    "dis": {"sheets/bridge/standins.py"},
    "sys.settrace": {
        "caching/watchdog.py",
        "sheets/bridge/standins.py",
        "sheets/bridge/application_standins.py",
    },
}


def dotted_names(tree):
    """Yield the modules that code imports, and the members of modules that it uses."""
    for node in ast.walk(tree):
        match node:
            case ast.Import(names=names):
                yield from (each.name.partition(".")[0] for each in names)
            case ast.ImportFrom(module=str(module), names=names):
                yield module.partition(".")[0]
                yield from (f"{module}.{each.name}" for each in names)
            case ast.Attribute(value=ast.Name(id=module), attr=member):
                yield f"{module}.{member}"


def test_only_listed_files_use_the_calls_that_alter_the_interpreter():
    last_words = "|".join(name.rpartition(".")[2] for name in RESTRICTED_NAMES)
    found = []
    for path in project_files(".py", under="redislab"):
        file = relative_name(path).removeprefix("redislab/")
        if re.search(rf"\b({last_words})\b", path.read_text(encoding="utf-8")):  # parsing is slow
            used = RESTRICTED_NAMES.keys() & dotted_names(syntax_tree(path))
            found += [(file, name) for name in used if file not in RESTRICTED_NAMES[name]]
    assert not found
