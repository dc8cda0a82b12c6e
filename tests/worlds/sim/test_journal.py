"""What the journal keeps when it reaches its limits."""

import pytest

from redislab.worlds.sim.journal import Journal, Segment


def held_after(sizes, **limits):
    """Record messages of these sizes, and return how many the journal holds after each."""
    journal, counts = Journal(lambda: 0.0, **limits), []
    for size in sizes:
        journal.record_segment(Segment("a", "b", 1, "data", bytes(size)))
        counts.append(len(journal.messages))
    assert journal.messages_forgotten == len(sizes) - counts[-1]
    return counts


@pytest.mark.parametrize("limit", [{"messages_max": 10}, {"bytes_max": 100}], ids=str)
def test_full_journal_drops_a_tenth_and_fills_up_again(limit):
    assert held_after([10] * 14, **limit) == [*range(1, 11), 9, 10, 9, 10]


def test_message_above_the_limit_is_kept_until_the_next_one():
    assert held_after([10, 500, 10, 10], bytes_max=100) == [1, 1, 1, 2]
