import time

import pytest
from app import app

BUGGY = pytest.param("buggy", marks=pytest.mark.xfail(raises=AssertionError))


@pytest.mark.parametrize("version", [BUGGY, "fixed"])
def test_the_page_loads_while_redis_hangs(version, freeze):
    with freeze():
        began = time.monotonic()
        response = app.test_client().get(f"/{version}/news")
        seconds = time.monotonic() - began
    assert response.status_code == 200
    assert seconds < 4, "the page waited for Redis"


@pytest.mark.parametrize("fault", ["partition", "crash", "full_memory"])
def test_the_fix_holds_under_other_faults(fault, redis_faults):
    with getattr(redis_faults, fault)():
        began = time.monotonic()
        assert app.test_client().get("/fixed/news").status_code == 200
        assert time.monotonic() - began < 4


@pytest.mark.parametrize("version", ["buggy", "fixed"])
def test_the_page_is_cached_while_redis_is_healthy(version):
    first, second = (app.test_client().get(f"/{version}/news") for _ in range(2))
    assert first.status_code == 200
    assert second.text == first.text
