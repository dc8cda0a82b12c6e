"""Chaos tests: faults in proxies and shards never lose, duplicate, swap or delay a reply."""

from __future__ import annotations

import pytest

from tests.ring.chaos import run

SECONDS = 40.0


@pytest.mark.turns(4)
@pytest.mark.parametrize("seed", [1, 2, 5, 8])
def test_everything_is_answered_and_every_key_is_where_it_belongs(seed: int) -> None:
    report = run(seed, SECONDS)
    assert report.wrong == []
    # The faults had an effect: there were errors, but most requests still succeeded.
    assert 0 < sum(report.errors.values()) < report.requests / 2
    assert report.requests > 2000
    assert report.checked > 1000


@pytest.mark.turns(4)
def test_a_seed_gives_the_same_run_again() -> None:
    assert run(3, 15.0) == run(3, 15.0)
