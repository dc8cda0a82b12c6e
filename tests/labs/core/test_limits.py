"""Labs reject excessive sizes, rates and run times before they do any work."""

import inspect
import math
import pkgutil
from annotationlib import Format
from importlib import import_module

import pytest

import redislab
from redislab import ClusterLab, ReplicationLab, RingLab, SingleLab, StackLab
from redislab.experiments.gossip.real import BusLab
from redislab.labs.core import limits
from redislab.labs.lab import Lab
from tests.conventions.source_files import ROOT

HUGE_NUMBER = 10**9


def lab_classes():
    for module in pkgutil.walk_packages(redislab.__path__, "redislab."):
        if not module.name.startswith(("redislab.labs.", "redislab.experiments.")):
            continue
        for found in vars(import_module(module.name)).values():
            is_lab = inspect.isclass(found) and issubclass(found, Lab)
            if is_lab and found.__module__ == module.name and not inspect.isabstract(found):
                yield found


LAB_CLASSES = list(lab_classes())
SIM_LAB_CLASSES = [each for each in LAB_CLASSES if each is not BusLab]


def numeric_parameters(function, kind):
    """Return the names of a function's parameters annotated with the type name `kind`."""
    parameters = inspect.signature(function, annotation_format=Format.STRING).parameters.values()
    return [each.name for each in parameters if kind in str(each.annotation).split(" | ")]


@pytest.fixture
def forbid_node_starts(monkeypatch):
    monkeypatch.setattr(Lab, "_start", lambda *_: pytest.fail("a node was started"))


@pytest.mark.parametrize("make", LAB_CLASSES)
@pytest.mark.usefixtures("forbid_node_starts")
def test_every_number_of_every_lab_has_a_limit(make):
    names = [*numeric_parameters(make, "int"), *numeric_parameters(make, "float")]
    names.remove("seed")
    assert names
    for name in names:
        for value in (HUGE_NUMBER, math.inf, math.nan, -1):
            with pytest.raises(ValueError, match=name):
                make(**{name: value})


@pytest.mark.parametrize(
    ("make", "sizes", "message"),
    [
        (ClusterLab, {"masters": 50, "replicas": 50}, r"nodes \(2,550\).*at most 120"),
        pytest.param(
            ClusterLab,
            {"masters": 11, "replicas": 10, "world": "live"},
            r"too many nodes \(121\)",
            marks=pytest.mark.integration,
        ),
        (StackLab, {"shards": 50, "replicas": 50}, r"nodes \(2,555\).*at most 500"),
        (StackLab, {"shards": 50, "sentinels": 50}, "use fewer Sentinels"),
    ],
)
@pytest.mark.usefixtures("forbid_node_starts")
def test_total_node_and_sentinel_counts_are_limited(make, sizes, message):
    with pytest.raises(ValueError, match=message):
        make(**sizes)


def test_a_lab_cannot_grow_beyond_its_limit(monkeypatch):
    monkeypatch.setattr("redislab.labs.cluster.lab.MAX_CLUSTER_NODES", 3)
    monkeypatch.setattr(Lab._check_node_limit, "__defaults__", (3,))
    with ClusterLab(replicas=0) as cluster, ReplicationLab() as replicas, RingLab(shards=2) as ring:
        for grow in (
            cluster.add_master,
            lambda: cluster.add_replica("redis-1"),
            replicas.add_replica,
            ring.add_shard,
        ):
            with pytest.raises(ValueError, match=r"too many nodes \(4\)"):
                grow()
        assert [len(lab.nodes) for lab in (cluster, replicas, ring)] == [3, 3, 3]
        assert cluster.client().set("a", 1)


DURATION_PARAMETERS = {
    "seconds",
    "timeout",
    "moment",
    "every",
    "step",
    "jitter",
    "wait_s",
    "silence_s",
}
NON_DURATION_FLOAT_PARAMETERS = {
    "rate",
    "unsynced_fraction",
    "zipf",
    "threshold",
    "bytes_per_second",
    "at",
    "since",
    "until",
}
# The lab does not run through these durations, so any finite value returns at once.
UNLIMITED_DURATIONS = {
    *("after.seconds", "delay.seconds", "delay.jitter", "jump.seconds", "run.timeout"),
    *("exchange.wait_s", "reshard.timeout", "wait_until.every", "write_for.step"),
}


async def noop():
    pass


def valid_arguments(lab, method):
    node = next(iter(lab.nodes))
    known = {
        "a": "client", "b": node, "node": node, "target": node, "slots": 0, "data": b"PING\r\n",
        "seconds": 0, "timeout": 1, "bytes_per_second": 1, "moment": 0,
        "action": lambda: None, "condition": lambda _: True,
    }  # fmt: skip
    parameters = inspect.signature(method).parameters
    arguments = {name: value for name, value in known.items() if name in parameters}
    return arguments | ({"coroutine": noop()} if "coroutine" in parameters else {})


@pytest.mark.parametrize("make", SIM_LAB_CLASSES)
def test_every_duration_parameter_is_validated(make, record_property):
    checked = 0
    with make() as lab:
        for name, function in inspect.getmembers(make, inspect.isfunction):
            spans = set() if name[0] == "_" else set(numeric_parameters(function, "float"))
            assert spans <= DURATION_PARAMETERS | NON_DURATION_FLOAT_PARAMETERS, (
                f"is this a duration of {name}?"
            )
            for span in sorted(spans & DURATION_PARAMETERS):
                refused = [math.nan, math.inf, 1e9]
                if f"{name}.{span}" in UNLIMITED_DURATIONS:
                    refused.remove(1e9)
                if name == "run":  # here, infinity means no timeout
                    refused.remove(math.inf)
                for value in refused:
                    method, before = getattr(lab, name), lab.now
                    with pytest.raises(ValueError, match=r"nan|inf|1000000000|9999\d+"):
                        method(**valid_arguments(lab, method) | {span: value})
                    assert lab.now == before
                checked += 1
    record_property("spans", checked)
    assert checked >= 10


def test_the_limit_itself_and_distant_timeouts_are_accepted():
    with SingleLab() as lab:
        lab.after(1e9, lab.kill)
        assert lab.run(noop(), timeout=1e9) is lab.run(noop(), timeout=math.inf) is None
        assert lab.exchange(b"PING\r\n", wait_s=1e9) == b"+PONG\r\n"
        lab.kill()
        lab.run_for(limits.MAX_RUN_SECONDS)
        lab.run_until(lab.now + 1000)
        lab.run_until(-math.inf)
        assert round(lab.now) == limits.MAX_RUN_SECONDS + 1000
        with pytest.raises(TimeoutError):
            lab.wait_until(lambda _: False, 0.1, every=0)


@pytest.mark.integration
def test_a_live_lab_has_the_same_limit():
    with SingleLab("live") as lab, pytest.raises(ValueError, match="30 days"):
        lab.run_for(1e9)


def test_excessive_rates_sizes_and_request_counts_are_rejected():
    with ReplicationLab(replicas=0) as lab, RingLab(shards=1) as ring:
        for call in (
            lambda: lab.write_for(1, 1e15),
            lambda: lab.write_for(1, math.inf),
            lambda: lab.write_for(1, 100, value_bytes=HUGE_NUMBER),
            lambda: lab.write_for(1, 100, step=1e-9),
            lambda: lab.write_for(0, 100, step=0),
            lambda: lab.measure(duration_s=1e9),
            lambda: lab.measure(requests=HUGE_NUMBER),
            lambda: lab.measure(requests=1000, rate=1e-6),
            lambda: lab.measure(clients=HUGE_NUMBER),
            lambda: lab.measure(pipeline=HUGE_NUMBER),
            lambda: lab.drift("client", 1e9),
            lambda: ring.load(keys=HUGE_NUMBER),
        ):
            with pytest.raises(ValueError, match=r"at most|must be between 0 and \d"):
                call()
        with pytest.raises(RuntimeError, match="requests must be between 0 and 100,000,000"):
            lab.benchmark("-n", str(HUGE_NUMBER))


def test_the_book_states_every_limit():
    page = (ROOT / "book" / "use-the-package.md").read_text(encoding="utf-8")
    for name, value in vars(limits).items():
        if name.startswith("MAX_"):
            assert f"{value:,.0f}" in page, name
