"""Lesson 7.7's tests, taken from its notebook, fail and pass as its text says."""

import ast
import inspect
import shutil

import nbformat
import pytest

from redislab.testing.notebook import run_pytest
from tests.conventions.source_files import ROOT
from tests.notebooks.test_exercises import Page


def definitions():
    """Run the visible cells' imports and functions in order, and yield the names after each."""
    notebook = nbformat.read(ROOT / "notebooks/07-caching/test-your-code.ipynb", as_version=4)
    page = Page()
    for cell in notebook.cells:
        if cell.cell_type == "code" and not cell.metadata.get("tags"):
            body = ast.parse(cell.source).body
            kept = (node for node in body if not isinstance(node, ast.Assign | ast.Expr))
            page.run("\n".join(map(ast.unparse, kept)))
            yield page.cells.names


def first_with(name, steps):
    return next(names for names in steps if name in names)


@pytest.mark.redis
def test_real_redis_loses_the_delete_that_fakeredis_keeps_and_a_ttl_bounds_it():
    if shutil.which("redis-server") is None:
        pytest.skip("redis-server is not installed (apt install redis-server)")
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


@pytest.mark.integration
@pytest.mark.parametrize(
    "world",
    [
        "sim",
        pytest.param("redis", marks=pytest.mark.redis),
    ],
)
def test_the_failover_test_rejects_a_ttl_that_is_one_second_too_long(world):
    if world == "redis" and shutil.which("redis-server") is None:
        pytest.skip("redis-server is not installed (apt install redis-server)")
    names = first_with("test_partition", definitions())
    promised = inspect.getsource(names["get_price"])
    assert run_pytest(names["test_failover"]).passed
    exec(promised.replace("ex=5", "ex=6"), names)
    run = run_pytest(names["test_failover"], f"--redislab-world={world}")
    assert run.failed == {"test_failover": "assert '10' == '12'"}


@pytest.mark.integration
def test_the_cold_cache_fails_with_the_seeds_that_the_text_names():
    test = first_with("test_cold_cache", definitions())["test_cold_cache"]
    run = run_pytest(test, "--redislab-seeds=7")
    assert list(run.failed) == ["test_cold_cache[seed5]", "test_cold_cache[seed6]"]
    assert len(run.passed) == 5
