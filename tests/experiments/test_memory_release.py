"""Resident memory drops when all keys are deleted, but not when only most of them are."""

import pytest

from redislab.experiments import memory_release
from tests.prerequisites import needs


@pytest.mark.redis
def test_resident_memory_drops_only_after_all_keys_are_deleted():
    needs("redis-server")
    for empty, full, thinned, flushed in (
        memory_release.measure_memory_release(keys=50_000),
        memory_release.RECORDED_STEPS,
    ):
        data = full.resident_mb - empty.resident_mb
        assert thinned.used_mb < full.used_mb / 2
        assert thinned.resident_mb > full.resident_mb - data / 4
        assert flushed.resident_mb < full.resident_mb - data / 4


def test_saved_results_are_returned_without_a_real_server(monkeypatch):
    monkeypatch.setattr(memory_release, "server_here", lambda: None)
    assert memory_release.measure_memory_release() == memory_release.RECORDED_STEPS
