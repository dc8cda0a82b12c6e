"""The elections, partitions and split brains behind the figures of the lesson on Sentinel."""

import pytest

from redislab.experiments.sentinel_agreement import (
    isolate_sentinels,
    measure_election,
    measure_split_brain,
)


def test_first_candidate_wins_every_vote_on_a_fast_network():
    election = measure_election(0.001, seed=7)
    assert list(election.candidates) == [election.winner]
    assert list(election.votes.values()) == [election.winner] * 3
    assert 1 < election.elected < 2


def test_vote_splits_when_all_ask_before_a_request_arrives():
    election = measure_election(0.15, seed=7)
    assert election.winner is None
    assert election.votes == {name: name for name in election.candidates}
    assert max(election.candidates.values()) - min(election.candidates.values()) < 0.15
    assert election.elected > 12  # twice the failover-timeout


@pytest.mark.parametrize(
    ("count", "quorum", "steps"),
    [
        (3, 4, ["+sdown"]),
        (2, 2, ["+sdown", "+odown"]),
        (3, 2, ["+sdown", "+odown", "+elected-leader"]),
    ],
)
def test_isolated_sentinels_need_a_quorum_and_then_a_majority(count, quorum, steps):
    logs = isolate_sentinels(count, quorum, seed=7)
    logged = set().union(*logs.values())
    assert len(logs) == count
    assert [kind for kind in ("+sdown", "+odown", "+elected-leader") if kind in logged] == steps


@pytest.mark.end_to_end
def test_min_replicas_to_write_turns_lost_writes_into_rejected_ones():
    unguarded, guarded = (measure_split_brain(count, 1, seconds=4, seed=7) for count in (0, 1))
    assert not unguarded.rejected
    assert max(unguarded.lost) > 4
    assert 1 <= max(guarded.lost) < 3.1
    assert max(guarded.lost) < min(guarded.rejected) < 4 < max(guarded.rejected)
