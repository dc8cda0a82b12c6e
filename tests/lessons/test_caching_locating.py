"""The checkers of exercises name the function and the line of a mistake."""

import asyncio
import cProfile
import sys

import pytest

from redislab import SingleLab
from redislab.lessons.caching._locating import call_and_locate, missing_await


def double(number):
    return 2 * number


def test_call_is_located_under_a_profiler():
    with SingleLab() as lab, cProfile.Profile():
        profiler = sys.getprofile()
        outcome = call_and_locate(lab, double, 21)
        assert sys.getprofile() is profiler
    assert outcome == (42, f"double() in line {double.__code__.co_firstlineno} returned 42")


def test_a_callable_without_source_is_named_without_a_line():
    with SingleLab() as lab:
        assert call_and_locate(lab, abs, -1) == (1, "abs() returned 1")
        with pytest.raises(TypeError, match=r"double\(\) in line \d+ must take 2 arguments"):
            call_and_locate(lab, double, 1, 2)


async def forgets(cache, db):
    await cache.get("a")
    return db.read("a")


async def awaits_later(cache, db, other):
    await asyncio.gather(db.read("a"), cache.get("a"))
    other.get("a")
    return cache.pipeline(), lambda: db.read("a")


def test_only_a_coroutine_that_nobody_can_await_is_a_mistake():
    line = forgets.__code__.co_firstlineno + 2
    assert missing_await(forgets) == (
        f'forgets() calls db.read without `await` in line {line} (`return db.read("a")`).'
    )
    assert missing_await(awaits_later) == missing_await(abs) == ""
