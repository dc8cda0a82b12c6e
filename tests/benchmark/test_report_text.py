"""The reports' figures and layout for a known result, and the commands of the default tests."""

import pytest

from redislab import benchmark
from redislab.benchmark import report
from redislab.benchmark.cluster import slot_tag
from redislab.benchmark.histogram import Histogram
from redislab.benchmark.workload import default_tests
from redislab.cluster.slots import key_slot
from redislab.wire.requests import RequestParser

RESULT = benchmark.Result(
    benchmark.settings_for("SET", clients=5, rate=50),
    requests=100,
    duration_s=2.5,
    histogram=Histogram.from_counts({200: 10, 400: 80, 800: 6, 1600: 3, 3200: 1}),
    errors={"OOM": 2},
    unanswered=7,
)


def test_short_formats_have_the_columns_of_redis_benchmark():
    assert report.csv_7(RESULT) == '"SET","40.00","0.472","0.200","0.407","0.807","1.607","3.207"'
    assert report.quiet_7(RESULT) == "SET: 40.00 requests per second, p50=0.407 msec"


def test_full_report_describes_the_run():
    context = report.ReportContext((report.ServerConfig("60 1", "no"),))
    lines = [" ".join(line.split()) for line in report.report_7(RESULT, context).splitlines()]
    assert lines[:12] == [
        "====== SET ======",
        "100 requests completed in 2.50 seconds",
        "5 parallel clients",
        "3 bytes payload",
        "keep alive: 1",
        'host configuration "save": 60 1',
        'host configuration "appendonly": no',
        "multi-thread: no",
        "",
        "Latency by percentile distribution:",
        "0.000% <= 0.207 milliseconds (cumulative count 10)",
        "50.000% <= 0.407 milliseconds (cumulative count 90)",
    ]
    assert lines[-6:] == [
        "avg min p50 p95 p99 max",
        "0.472 0.200 0.407 0.807 1.607 3.207",
        "arrival rate: 50.00 requests per second",
        "latency is measured from each request's scheduled send time",
        "never answered: 7 requests",
        "errors: 2 OOM",
    ]


def test_summary_has_each_percentile():
    figures = {"throughput": 40, "mean_ms": 0.468, "min_ms": 0.2, "p50_ms": 0.4, "p95_ms": 0.8}
    figures |= {"p99_ms": 1.6, "p999_ms": 3.2, "max_ms": 3.2}
    assert RESULT.summary() == pytest.approx(figures, rel=0.002)


def test_default_tests_send_the_commands_of_redis_benchmark():
    tests = list(default_tests(["lrange_300", "zadd", "mset"], b"x", cluster=True))
    assert [b" ".join(RequestParser().feed(each.request)[0]) for each in tests] == [
        b"ZADD myzset:{tag} 0 element:__rand_int__",
        b"LPUSH mylist:{tag} x",
        b"LRANGE mylist:{tag} 0 299",
        b"MSET" + b" key:{tag}:__rand_int__ x" * 10,
    ]


@pytest.mark.parametrize("slot", [0, 5461, 16383])
def test_tag_hashes_to_its_slot(slot):
    assert key_slot(f"key:{slot_tag(slot)}:1".encode()) == slot
