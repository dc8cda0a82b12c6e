"""A node's replication IDs and offsets, when it or its master is promoted."""

from random import Random

import pytest

from redislab.server.replication.history import History


@pytest.mark.parametrize("change", [lambda x: x.shift_id(Random(1)), lambda x: x.rename("new")])
def test_a_replica_that_has_caught_up_can_continue_under_the_old_id(change):
    history = History("old", offset=100)
    change(history)
    assert (history.second_id, history.second_offset) == ("old", 101)
    assert history.psync_refusal_reason("old", 101, "replica") is None
    assert history.psync_refusal_reason("old", 102, "replica") is not None
