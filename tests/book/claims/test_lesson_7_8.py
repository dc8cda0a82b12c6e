"""Lesson 7.8's tests, taken from its notebook, fail and pass as its text says."""

import ast
import inspect
import re

import pytest
from redis import RedisError

from book.tools.solutions import read_notebook
from redislab import ClusterLab, SingleLab
from redislab.caching import Application, Database, StaleAtMost, Workload, find_stale_read
from redislab.caching.strategies import strategy, write_then_delete
from redislab.testing.notebook import run_pytest
from tests.conventions.source_files import ROOT
from tests.notebooks.definitions import lesson_code, load_definitions, parse_definitions
from tests.notebooks.test_exercises import Page
from tests.tiers import sweep

LESSON = "07-caching/test-your-code"


def definitions():
    """Run the visible cells' definitions in order, and yield the names after each."""
    page = Page()  # keeps each cell's source, which pytest needs to explain an assertion
    for source in lesson_code(LESSON, solutions=False):
        page.run(ast.unparse(parse_definitions(source)))
        yield page.cells.names


def solution(name):
    """Return a function of a solution, with only the definitions of its own cell."""
    shown = lesson_code(LESSON, solutions=False)
    (source,) = (x for x in lesson_code(LESSON) if x not in shown and f"def {name}(" in x)
    return load_definitions([source])[name]


def first_with(name, steps):
    return next(names for names in steps if name in names)


@pytest.mark.redis
def test_real_redis_loses_the_delete_that_fakeredis_keeps_and_a_ttl_bounds_it():
    steps, real = definitions(), "--redislab-world=redis"
    names = first_with("test_failover", steps)
    broken = run_pytest(names["test_new_price_is_visible"], names["test_failover"], real)
    assert broken.passed == ("test_new_price_is_visible",)
    assert broken.failed == {"test_failover": "assert '10' == '12'"}

    names = first_with("test_partition", steps)
    fixed = run_pytest(names["test_failover"], names["test_partition"], real)
    assert fixed.passed == ("test_failover",)
    assert fixed.failed["test_partition"].startswith("TimeoutError")
    assert int(fixed.output.partition("The user waited ")[2].split()[0]) > 1


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    "world",
    [
        "sim",
        pytest.param("redis", marks=pytest.mark.redis),
    ],
)
def test_the_failover_test_rejects_a_ttl_that_is_one_second_too_long(world):
    names = first_with("test_partition", definitions())
    promised = inspect.getsource(names["get_price"])
    assert run_pytest(names["test_failover"]).passed
    exec(promised.replace("ex=4", "ex=6"), names)
    run = run_pytest(names["test_failover"], f"--redislab-world={world}")
    assert run.failed == {"test_failover": "assert '10' == '12'"}


@pytest.mark.end_to_end
def test_the_cold_cache_fails_with_the_seeds_that_the_text_names():
    test = first_with("test_cold_cache", definitions())["test_cold_cache"]
    run = run_pytest(test, "--redislab-seeds=7")
    assert list(run.failed) == ["test_cold_cache[seed5]", "test_cold_cache[seed6]"]
    assert len(run.passed) == 5


@pytest.mark.end_to_end
@pytest.mark.parametrize("seeds", sweep([10, 100]))
def test_every_ttl_of_a_price_keeps_the_promise_of_five_seconds(seeds):
    cells = read_notebook(ROOT / "notebooks/07-caching/test-your-code.ipynb").cells
    ttls = re.findall(r"price, ex=(\d+)", "\n".join(cell.source for cell in cells))
    assert len(ttls) == 3
    functions = strategy("cache-aside", max(map(int, ttls)))
    find_stale_read(*functions, expect=StaleAtMost(5), seeds=seeds, max_pause=0.9).raise_if_failed()


@pytest.mark.parametrize("seed", sweep(range(3)))
def test_calm_get_fails_no_request_when_rows_are_updated(seed):
    with SingleLab(seed=seed) as lab:
        traffic = Workload(rate=100, keys=10, writes=0.05)
        database = Database(workers=2, latency=0.1)
        app = Application(
            lab, solution("calm_get"), write_then_delete, workload=traffic, database=database
        )
        app.warm()
        assert not app.run(10).failures


def test_safe_price_survives_a_dead_cluster_whose_error_is_no_redis_error():
    with ClusterLab() as lab, lab.clock():
        client = lab.client(decode_responses=True)
        for node in lab.nodes:
            lab.kill(node)
        with pytest.raises(Exception, match="Cluster") as raised:
            client.get("tea")
        assert not isinstance(raised.value, RedisError)
        assert solution("safe_price")(client, {"tea": "10"}, "tea") == "10"
