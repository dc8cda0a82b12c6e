"""Run the proxy chaos test of `tests/ring/chaos.py` with a few fixed seeds.

Faults may make requests fail, but must violate none of that module's checks on replies and key
placement. The same seed must give the same run.
"""

import pytest

from tests.ring.chaos import run
from tests.tiers import sweep

pytestmark = pytest.mark.end_to_end

RUN_SECONDS = 40.0


@pytest.mark.parametrize("seed", sweep([1, 2, 5, 8], always=[1]))
def test_replies_and_key_placement_stay_correct_under_faults(seed: int) -> None:
    report = run(seed, RUN_SECONDS)
    assert report.violations == []
    # The faults had an effect: there were errors, but most requests still succeeded.
    assert 0 < sum(report.errors.values()) < report.requests / 2
    assert report.requests > 2000
    assert report.checked > 1000


def test_same_seed_gives_same_run() -> None:
    assert run(3, 15.0) == run(3, 15.0)
