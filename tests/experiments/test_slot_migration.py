"""The slot migration comparison: its saved results, and a short run on a real server."""

import pytest

from redislab.experiments.slot_migration import (
    ATOMIC_METHOD,
    SLOT_BY_SLOT_METHOD,
    MigrationComparison,
    measure,
    supports_atomic_migration,
)
from redislab.worlds.base import WorldError
from redislab.worlds.programs import Server, server_here
from tests.prerequisites import needs

SAVED_RESULTS = "notebooks/04-cluster/two-ways-to-move.json"


def test_saved_results_round_trip_and_describe_their_method(tmp_path):
    comparison = MigrationComparison.read(SAVED_RESULTS)
    assert [move.way for move in comparison.moves] == [SLOT_BY_SLOT_METHOD, ATOMIC_METHOD]
    for word in (comparison.server, comparison.date, comparison.machine, "1,000 slots"):
        assert word in comparison.method
    assert "achieved 62 (slot by slot) and 28 (as a whole)" in comparison.method
    saved_file = tmp_path / "again.json"
    saved_file.write_text(comparison.to_json())
    assert MigrationComparison.read(saved_file) == comparison
    saved_file.write_text('{"server": "Valkey"}')
    with pytest.raises(ValueError, match=r"again\.json has no slot migration results"):
        MigrationComparison.read(saved_file)


@pytest.mark.redis
def test_measurement_needs_valkey_9():
    assert supports_atomic_migration(Server("Valkey", (9, 1, 2), (7, 2, 4)))
    assert not supports_atomic_migration(Server("Valkey", (8, 1, 8), (7, 2, 4)))
    assert not supports_atomic_migration(Server("Redis", (7, 0, 15), (7, 0, 15)))
    assert not supports_atomic_migration(None)
    needs("redis-server")
    server = server_here()
    if not supports_atomic_migration(server):
        with pytest.raises(WorldError, match=f"{server} has no CLUSTER MIGRATESLOTS"):
            measure()
        return
    comparison = measure(slots=20, keys=500, members=1000)
    assert [move.errors for move in comparison.moves] == [0, 0]
    assert all(move.writes and move.longest_wait > 0 for move in comparison.moves)
