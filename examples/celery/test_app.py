import time

import pytest
from app import app, buggy_like, db, fixed_like, ranking
from celery.contrib.testing.worker import start_worker

BUGGY = pytest.param(buggy_like, marks=pytest.mark.xfail(raises=AssertionError))


@pytest.fixture(autouse=True)
def worker():
    """Run a worker, which takes one task at a time from Redis."""
    db.execute("DELETE FROM likes")
    with start_worker(app, perform_ping_check=False, shutdown_timeout=60):
        yield


def wait_for(post):
    """Wait until a post is ranked. By then, the worker has also run all earlier tasks."""
    deadline = time.monotonic() + 30
    while post not in ranking():
        if time.monotonic() > deadline:
            raise TimeoutError(f"the worker did not rank {post!r}")
        time.sleep(0.02)


@pytest.mark.parametrize("like", [BUGGY, fixed_like])
def test_a_like_counts_once(like, lose_reply):
    with lose_reply("LPUSH"):  # Redis has queued the task, but Celery can't know and sends it again
        like("first")
    like("second")
    wait_for("second")
    assert ranking() == {"first": 1, "second": 1}, "a like was counted twice"


def test_the_fix_restores_a_score_that_the_cache_has_lost(cold_cache):
    fixed_like("first")
    wait_for("first")
    cold_cache()
    fixed_like("first")
    wait_for("first")
    assert ranking() == {"first": 2}
