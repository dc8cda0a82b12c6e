"""Migrating a large key blocks the clients of both servers."""

import pytest

from redislab.labs.bigkey import Pair
from redislab.labs.single import SingleLab
from tests.servers import WORLDS

# In a simulation, commands take no time.
REAL_TIME = [world for world in WORLDS if world != "sim"]


@pytest.mark.turns(2)
@pytest.mark.parametrize("world", REAL_TIME)
def test_clients_of_both_ends_wait_while_a_large_key_moves(world):
    # Large enough that a migration takes longer than the interval between two pings.
    elements = 200_000 if world == "redis" else 20_000
    with Pair(world, own_process=True) as pair:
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


def test_in_sim_nobody_waits():
    with pytest.raises(ValueError, match="no command takes time"):
        Pair("sim")


def test_nothing_is_left_when_the_second_server_does_not_come_up(monkeypatch):
    made = []

    class OnlyOne(SingleLab):
        def __init__(self, world, **options):
            if made:
                raise OSError("no port is left")
            super().__init__(world, **options)
            made.append(self)

    monkeypatch.setattr("redislab.labs.bigkey.SingleLab", OnlyOne)
    with pytest.raises(OSError, match="no port is left"):
        Pair("live")
    assert made[0].closed
