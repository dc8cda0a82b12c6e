"""Slot maps are compressed into ranges without loss."""

from itertools import pairwise

from hypothesis import given
from hypothesis import strategies as st

from redislab.labs.cluster.snapshot import overlay_ranges, to_slot_ranges


@given(st.dictionaries(st.integers(0, 20), st.sampled_from("ab")))
def test_ranges_are_ordered_and_maximal_and_cover_exactly_the_owned_slots(owners):
    ranges = to_slot_ranges(owners)
    expanded = [(slot, name) for first, last, name in ranges for slot in range(first, last + 1)]
    assert expanded == sorted(owners.items())
    for (_, last, name), (first, _, next_name) in pairwise(ranges):
        assert first > last + 1 or name != next_name


@given(st.lists(st.tuples(st.integers(0, 30), st.integers(0, 9), st.sampled_from([*"ab", None]))))
def test_later_ranges_override_earlier_ones(drawn):
    layers = [(first, first + length, owner) for first, length, owner in drawn]
    owners = {slot: owner for first, last, owner in layers for slot in range(first, last + 1)}
    served = {slot: owner for slot, owner in owners.items() if owner}
    assert overlay_ranges(layers) == to_slot_ranges(served)
