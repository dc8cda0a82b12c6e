"""The predicted outcome of a partition, at the limits of quorum, majority and replicas."""

import pytest

from redislab.views.lessons.partition_rules import Rules, Side, expected_answers


@pytest.mark.parametrize(
    ("sentinels", "replicas", "rules", "answers"),
    [
        ((1, 2), (0, 1), Rules(3, 2), ["side B", "side B", "side B", "both"]),
        ((2, 2), (0, 1), Rules(4, 2), ["both", "neither", "neither", "side A"]),
        ((1, 2), (0, 1), Rules(3, 3), ["neither", "side B", "neither", "side A"]),
        ((1, 2), (1, 0), Rules(3, 2), ["side B", "side B", "neither", "side A"]),
        ((1, 2), (1, 1), Rules(3, 2, 1), ["side B", "side B", "side B", "side A"]),
        ((1, 2), (0, 2), Rules(3, 2, 1), ["side B"] * 4),
    ],
)
def test_outcome_when_the_master_is_on_side_a(sentinels, replicas, rules, answers):
    a, b = (Side(sentinels[at], replicas[at], has_master=not at, has_client=True) for at in (0, 1))
    assert list(expected_answers(a, b, rules).values()) == answers
