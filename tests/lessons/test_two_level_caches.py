"""The failure figures of lesson 7.10 draw their failure, and describe what they draw."""

from functools import partial

import pytest

from redislab.experiments.two_level import FAILURES, HeartbeatCopies, InvalidatedCopies
from redislab.experiments.two_level.copies import ExpiringCopies
from redislab.lessons.caching.two_level_caches import bound_figure, failure_figure, load_figure
from redislab.views import Bar

pytestmark = pytest.mark.end_to_end


@pytest.mark.parametrize("failure", FAILURES)
def test_price_changes_during_the_drawn_failure_and_staleness_is_that_of_the_drawn_reads(failure):
    figure = failure_figure(failure, InvalidatedCopies, HeartbeatCopies, seed=2)
    for outcome in figure.outcomes.values():
        _, fault, *_, changes, pubsub, tracking = outcome.marks
        changed, _ = changes.ticks[-1]
        assert isinstance(fault, Bar)
        assert fault.start < changed < fault.start + fault.value
        for via, row in (("pub/sub", pubsub), ("tracking", tracking)):
            longest = max((at - changed for at, color in row.ticks if color == "red"), default=0)
            text = f"{longest:.1f} s{' and growing' * (row.ticks[-1][1] == 'red')} with {via}"
            assert text in outcome.sentence


def test_figures_name_a_long_ttl_and_say_that_they_cannot_measure_its_load():
    expiring = partial(ExpiringCopies, 60)
    assert "too short" in load_figure(expiring, InvalidatedCopies, seed=1).outcomes[5,].sentence
    bar = bound_figure(expiring, InvalidatedCopies, seed=1).outcomes["none",].marks[1]
    assert (bar.label, bar.color) == ("TTL of 60 s", "red")
