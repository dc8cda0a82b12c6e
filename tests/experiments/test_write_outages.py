"""The start of an ongoing outage and the summary of a manual failover, from hand-made writes."""

from types import SimpleNamespace

import pytest

from redislab.experiments.manual_failover import OperatorStep, outage_start, summarize_failover
from redislab.labs.core.writer import Write


def writes(outcomes):
    """Return one write per second: "+" is acknowledged, "-" has failed and "?" is pending."""
    return [
        Write(f"k{at}", at, at, None if each == "?" else at + 0.5, each == "+", error="timeout")
        for at, each in enumerate(outcomes)
    ]


@pytest.mark.parametrize(
    ("outcomes", "start"), [("?", None), ("+-+?", None), ("+-+--?", 2.5), ("--", 0)]
)
def test_outage_starts_with_the_last_acknowledgment(outcomes, start):
    assert outage_start(writes(outcomes)) == start


def test_summary_covers_the_completed_writes_since_a_time():
    sent = writes("+----+--++?")
    writer = SimpleNamespace(writes=sent, address="b", missing=lambda since: [sent[since]])
    steps = [OperatorStep(7, "look"), OperatorStep(9, "look")]
    result = summarize_failover(writer, "a", began=6, since=5, steps=steps)
    assert (result.downtime, result.acknowledged, result.failed) == (3, 3, 2)
    assert (result.lost, result.seconds_to("look")) == (("k5",), 1)
