"""Benchmark what the fixture `redis_url` adds to a test, by running pytest on a small project."""

import json
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from itertools import batched
from pathlib import Path
from statistics import median

from benchmarks.rows import Plan, Row
from redislab import server_here

SETUP_SECONDS_MAX = 0.3
RESET_MS_MAX = 10.0
FAILOVER_SECONDS_MAX = 3.0
HEALTHY_TESTS = 60
KEPT_KEYS_RATIO_MAX = 1.1
CLASSES_PER_ROUND = 20

# A failover takes longer at some points of Sentinel's one-second cycles, so the tests wait first.
TESTS = """
import time

import pytest
import redis


@pytest.mark.parametrize("wait", [n * 2 / {count} for n in range({count})])
def test_failover(redis_url, failover, record_property, wait):
    with redis.Redis.from_url(redis_url) as client:
        client.set("key", "value")
        time.sleep(wait)
        began = time.perf_counter()
        failover()
        assert client.getset("key", "new") == b"value"
        record_property("failover", time.perf_counter() - began)
"""
TESTS_WITHOUT_FAULTS = """
import pytest
import redis


@pytest.fixture(scope="module")
def client(redis_url):
    with redis.Redis.from_url(redis_url) as client:
        yield client


@pytest.mark.parametrize("repeat", range({count}))
def test_healthy(client, repeat):
    assert client.incr("key") == 1
"""
# Every other class runs without the plugin's module that looks for the keys of wider fixtures.
TESTS_IN_CLASSES = """
import pytest
import redis

from redislab.testing import wider_fixtures


class Base:
    @pytest.fixture(scope="class")
    @classmethod
    def client(cls, redis_url):
        with redis.Redis.from_url(redis_url) as client:
            yield client

    @pytest.mark.parametrize("repeat", range({tests}))
    def test_healthy(self, client, repeat, pytestconfig):
        assert client.incr("key") == 1
        plugins = pytestconfig.pluginmanager
        if repeat == {tests} - 1 and plugins.is_registered(wider_fixtures):
            plugins.unregister(wider_fixtures)
        elif repeat == {tests} - 1:
            plugins.register(wider_fixtures)


globals().update({{f"Test{{n}}": type(f"Test{{n}}", (Base,), {{}}) for n in range({classes})}})
"""
TESTS_PER_CLASS = 5
CONFTEST = """
import json

seconds = {"setup": [], "teardown": [], "failover": []}


def pytest_runtest_logreport(report):
    if report.when == "call":
        seconds["failover"].append(dict(report.user_properties).get("failover"))
    else:
        seconds[report.when].append(report.duration)


def pytest_sessionfinish():
    with open("seconds.json", "w") as file:
        json.dump(seconds, file)
"""


def fixture_rows(plan: Plan) -> Iterator[Row]:
    """Measure the time between two tests, without faults and with them, and a failover."""
    for world in ("live", "redis") if server_here() else ("live",):
        resets = between_tests(run_tests(world, TESTS_WITHOUT_FAULTS.format(count=HEALTHY_TESTS)))
        detail = f"the median of {len(resets)}; the slowest {1000 * max(resets):.1f} ms"
        what = f"a reset after a test without faults, {world}"
        yield Row(what, 1000 * median(resets), RESET_MS_MAX, "at most", "ms", detail)
        yield kept_keys_row(world, plan)
        seconds = run_tests(world, TESTS.format(count=2 * plan.rounds))
        between = between_tests(seconds)
        detail = f"median {median(between):.2f} s; the first test {seconds['setup'][0]:.2f} s"
        yield Row(f"a clean lab, {world}", max(between), SETUP_SECONDS_MAX, "at most", "s", detail)
        failovers = seconds["failover"]
        detail = f"median {median(failovers):.2f} s"
        what = f"failover() and the next write, {world}"
        yield Row(what, max(failovers), FAILOVER_SECONDS_MAX, "at most", "s", detail)


def kept_keys_row(world: str, plan: Plan) -> Row:
    """Compare classes whose fixture writes no key, with and without the search for such keys."""
    tests = TESTS_IN_CLASSES.format(tests=TESTS_PER_CLASS, classes=CLASSES_PER_ROUND * plan.rounds)
    seconds = run_tests(world, tests)
    # Without the tests themselves, in which the module is switched on and off.
    each_test = map(sum, zip(seconds["setup"], seconds["teardown"], strict=True))
    each_class = list(map(sum, batched(each_test, TESTS_PER_CLASS, strict=True)))
    on, off = median(each_class[::2]), median(each_class[1::2])
    detail = f"{1000 * on:.1f} ms against {1000 * off:.1f} ms to set up {TESTS_PER_CLASS} tests"
    what = f"Looking for fixtures' keys against not looking, `{world}`"
    return Row(what, on / off, KEPT_KEYS_RATIO_MAX, "at most", "x", detail)


def between_tests(seconds: dict[str, list[float]]) -> list[float]:
    """Return the time from the end of each test to the start of the next, with pytest's own."""
    return list(map(sum, zip(seconds["teardown"], seconds["setup"][1:], strict=False)))


def run_tests(world: str, tests: str) -> dict[str, list[float]]:
    """Run a file of tests, and return the durations of their phases."""
    with tempfile.TemporaryDirectory(prefix="redislab-fixtures-") as name:
        folder = Path(name)
        (folder / "test_it.py").write_text(tests, encoding="utf-8")
        (folder / "conftest.py").write_text(CONFTEST, encoding="utf-8")
        command = [sys.executable, "-m", "pytest", "-p", "redislab.testing"]
        command.append("--disable-plugin-autoload")
        command.append(f"--redislab-world={world}")
        subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, check=True)
        seconds: dict[str, list[float]] = json.loads((folder / "seconds.json").read_bytes())
    return seconds
