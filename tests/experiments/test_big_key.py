"""Migrating a large key blocks the clients of both servers."""

import pytest

from redislab.experiments.big_key import ServerPair
from redislab.labs.single import SingleLab
from tests.servers import WORLDS

# In a simulation, commands take no time.
REAL_TIME_WORLDS = [world for world in WORLDS if world != "sim"]


@pytest.mark.integration
@pytest.mark.parametrize("world", REAL_TIME_WORLDS)
def test_large_key_migration_blocks_clients_of_both_servers(world):
    # Large enough that a migration takes longer than the interval between two pings.
    elements = 200_000 if world == "redis" else 20_000
    with ServerPair(world, own_process=True) as pair:
        for kind in ("list", "sorted set"):
            # On a busy machine, the pinging thread may not be scheduled during a short migration.
            for _ in range(4):
                found = pair.move(kind, elements, times=3)
                assert found.payload > elements
                assert found.target > 0
                if found.source > found.took / 4:
                    break
            # The source is blocked from the start of serialization until the target replies.
            assert found.source > found.took / 4
            assert found.world == world


def test_sim_world_is_rejected():
    with pytest.raises(ValueError, match="commands take no time"):
        ServerPair("sim")


@pytest.mark.integration
def test_first_server_is_closed_if_the_second_fails_to_start(monkeypatch):
    labs = []

    class LabThatStartsOnce(SingleLab):
        def __init__(self, world, **options):
            if labs:
                raise OSError("no port is left")
            super().__init__(world, **options)
            labs.append(self)

    monkeypatch.setattr("redislab.experiments.big_key.SingleLab", LabThatStartsOnce)
    with pytest.raises(OSError, match="no port is left"):
        ServerPair("live")
    assert labs[0].closed
