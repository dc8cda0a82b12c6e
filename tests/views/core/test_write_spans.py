"""How writes are grouped into the spans of a timeline, and when a loss counts as found."""

from redislab.labs.core.writer import Write
from redislab.views.core.writers import (
    RECENT_SPANS,
    LostWrites,
    WriteSpan,
    coarsen_spans,
    count_outcomes,
    write_spans,
)


def write(at, node="a"):
    return Write(f"k{at}", 0, at, at + 0.5, acknowledged=bool(node), node=node)


def test_span_ends_at_a_gap_or_at_another_server_or_outcome():
    writes = [write(0), write(1.5), write(3.25), write(4, "b"), write(5, "b"), write(6, "")]
    spans = write_spans("w", [*writes, Write("pending", 0, 7)], {"k5": (9, "split brain")})
    assert [(each.since, each.until, each.outcome, each.count) for each in spans] == [
        (0, 2, "acknowledged", 2),
        (3.25, 3.75, "acknowledged", 1),
        (4, 4.5, "acknowledged", 1),
        (5, 5.5, "lost", 1),
        (6, 6.5, "failed", 1),
    ]
    assert (spans[3].found, spans[3].detail) == (9, "split brain")


def test_coarser_spans_keep_the_totals_and_the_recent_detail():
    outcomes = ["failed", "acknowledged"] * 700
    spans = [WriteSpan("w", at, at + 1, each, 2, str(at)) for at, each in enumerate(outcomes)]
    coarse = coarsen_spans(spans)
    assert count_outcomes(coarse) == {"acknowledged": 1400, "failed": 1400, "lost": 0}
    assert coarse[200:] == spans[-RECENT_SPANS:]
    assert coarse[:2] == [
        WriteSpan("w", 1, 10, "acknowledged", 10),
        WriteSpan("w", 0, 9, "failed", 10),
    ]


def test_loss_keeps_the_time_of_the_check_that_first_found_it():
    lost = LostWrites()
    lost.record({"w": {"a": "x", "b": "x"}, "other": {"a": "x"}}, 1)
    lost.record({"w": {"b": "y", "c": "y"}}, 2)
    assert (lost.of("w"), lost.count, lost.checked_at) == ({"b": (1, "y"), "c": (2, "y")}, 3, 2)
