"""What the figures of lessons 1.1 and 1.3 show about the memory and the structure of a key."""

from itertools import pairwise

import pytest

from redislab import SingleLab
from redislab.lessons.measure import first_server, inside_a_key


@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_opening_draws_the_bytes_that_the_key_takes(world):
    view = first_server.opening_view()
    still = view.recording.frames[view.recording.meta["open"]].state
    with SingleLab(world) as lab:
        lab.client().set(still["label"], "hello")
        assert sum(size for _, size, _ in still["parts"]) == lab.client().memory_usage("greeting")


def test_growth_figure_names_the_encodings_and_the_cost_per_element():
    outcomes = inside_a_key.growth_figure().outcomes
    assert "listpack with 14 bytes per field" in outcomes[512,].sentence
    assert "hashtable with 64 bytes per field" in outcomes[513,].sentence


def test_skip_list_search_ends_on_every_score_within_a_few_steps():
    for (target,), outcome in inside_a_key.skip_list_figure().outcomes.items():
        (drawn,) = outcome.marks
        assert drawn.visited[0] == (0, 3)
        for (column, level), stop in pairwise(drawn.visited):
            ahead = [
                at for at, (_, top) in enumerate(drawn.members, 1) if at > column and top >= level
            ]
            fits = ahead and drawn.members[ahead[0] - 1][0] <= target
            assert stop == ((ahead[0], level) if fits else (column, level - 1))
        columns = dict.fromkeys(column for column, _ in drawn.visited if column)
        path = [drawn.members[column - 1][0] for column in columns]
        assert path == sorted(set(path))
        assert path[-1] == target
        assert len(path) <= 4
        assert f"at step {len(path)}." in outcome.sentence


def test_rehash_empties_one_bucket_per_lookup_and_keeps_every_key():
    for (lookups,), outcome in inside_a_key.rehash_figure().outcomes.items():
        old, new = ([x for x, color in row.boxes if color != "gray"] for row in outcome.marks)
        assert len(old) == 3 - lookups
        assert sorted(" ".join(old + new).split()) == list("abcde")
