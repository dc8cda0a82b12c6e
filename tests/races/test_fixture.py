"""The fixture `find_race` lets no failing or unfinished search pass silently."""

import pytest

from tests.conventions.source_files import ROOT

pytestmark = pytest.mark.integration

TESTS = """
import asyncio

import pytest
import redis


@pytest.fixture
def client(redis_url):
    with redis.Redis.from_url(redis_url) as made:
        yield made


@pytest.fixture
def actors(client):
    return [lambda: client.incr("n")] * 2


def test_race(find_race, actors):
    find_race(*actors, check=lambda counts: counts == [1, 2], order="b3-a3")


def test_expected_race(find_race, actors):
    assert not find_race(*actors, check=lambda: False, order="b3-a3", raises=False).passed


def test_unfinished(find_race, actors):
    find_race(*actors, check=lambda: True, max_orders=1)


def test_erased_data(find_race, actors, client):
    client.set("n", 5)
    find_race(*actors, check=lambda: True, order="b3-a3")


def test_async_race(find_race_async, actors):
    with pytest.raises(AssertionError, match="1 of 1 order failed"):
        asyncio.run(find_race_async(*actors, check=lambda: False, order="b3-a3"))
"""


def test_a_failing_order_and_an_incomplete_search_fail_the_test(pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    pytester.makepyfile(TESTS)
    run = pytester.runpytest_subprocess("-p", "redislab.testing", "--redislab-topology=single")
    run.assert_outcomes(failed=3, passed=2)
    run.stdout.fnmatch_lines(['E*To replay it, pass order="b3-a3".', "*it reached max_orders=1*"])
    run.stdout.fnmatch_lines(["*InconclusiveSearchWarning*", "*write them in `setup`."])
