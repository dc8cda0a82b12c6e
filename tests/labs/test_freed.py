"""Resident memory drops when all keys are deleted, but not when only most of them are."""

import pytest

from redislab.labs import freed
from redislab.worlds.programs import server_here


@pytest.mark.redis
def test_memory_is_given_back_by_the_page():
    if server_here() is None:
        pytest.skip("redis-server is not installed (apt install redis-server)")
    for empty, full, thinned, over in (freed.as_keys_go(keys=50_000), freed.RECORDED):
        data = full.resident_mb - empty.resident_mb
        assert thinned.used_mb < full.used_mb / 2
        assert thinned.resident_mb > full.resident_mb - data / 4
        assert over.resident_mb < full.resident_mb - data / 4


def test_without_a_server_the_figures_of_a_run_are_shown(monkeypatch):
    monkeypatch.setattr(freed, "server_here", lambda: None)
    assert freed.as_keys_go() == freed.RECORDED
