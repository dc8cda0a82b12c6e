"""Chaos testing: compare the outcomes of the same faults in two worlds, such as `sim` and `redis`.

In `sim` a seed has exactly one history. Real programs have a different one each time, because the
machine decides who votes first and how far each replica has read when the master dies. So a
difference is reported but is not a failure, whereas a violated invariant is a failure in either
world.
"""

from dataclasses import dataclass

from redislab.chaos.run import Report, plural


@dataclass(frozen=True, slots=True)
class Outcome:
    """The parts of a run's result that can be compared between worlds.

    Attributes:
        failed: Whether an invariant was violated.
        masters: The successive masters.
        elections: The number of elections won.
        losses: The causes of lost acknowledged writes.
    """

    failed: bool
    masters: tuple[str, ...]
    elections: int
    losses: frozenset[str]

    @classmethod
    def of(cls, report: Report) -> Outcome:
        """Return the outcome of a report."""
        return cls(
            not report.is_good,
            tuple(term.node for term in report.reigns),
            report.failovers,
            frozenset(each.reason for each in report.lost),
        )


@dataclass(frozen=True, slots=True)
class Comparison:
    """Two runs of one schedule.

    Attributes:
        one, other: The reports of the two runs.
    """

    one: Report
    other: Report

    @property
    def differences(self) -> list[str]:
        """Descriptions of the differences between the two outcomes."""
        mine, theirs = Outcome.of(self.one), Outcome.of(self.other)
        pairs = (
            ("result", _verdict(mine), _verdict(theirs)),
            ("masters", ", ".join(mine.masters), ", ".join(theirs.masters)),
            ("elections won", str(mine.elections), str(theirs.elections)),
            ("loss causes", _loss_causes(mine), _loss_causes(theirs)),
        )
        return [f"{aspect}: {one} / {other}" for aspect, one, other in pairs if one != other]

    def lines(self) -> list[str]:
        """Return the comparison as lines of text, with the first world's values first."""
        one, other = self.one, self.other
        verdict = "; ".join(self.differences)
        figures = (
            f"acknowledged {_format_acknowledged_share(one)} / {_format_acknowledged_share(other)}",
            f"lost {len(one.lost)} / {len(other.lost)}",
            f"recovery time {_format_recovery_time(one)} / {_format_recovery_time(other)}",
        )
        return [
            f"  {one.world} / {other.world}: {'differ in ' + verdict if verdict else 'match'}",
            f"    {', '.join(figures)}",
        ]


def summary(comparisons: list[Comparison]) -> str:
    """Return a one-line summary of several comparisons."""
    worlds = comparisons[0].one.world, comparisons[0].other.world
    failed = [
        f"{sum(not report.is_good for report in reports)} failed in {world}"
        for world, reports in zip(
            worlds,
            ([each.one for each in comparisons], [each.other for each in comparisons]),
            strict=True,
        )
    ]
    alike = sum(not each.differences for each in comparisons)
    schedules = plural(len(comparisons), "schedule")
    return f"{schedules} in two worlds: {alike} matched; {', '.join(failed)}"


def _verdict(outcome: Outcome) -> str:
    """Return "passed" or "failed"."""
    return "failed" if outcome.failed else "passed"


def _loss_causes(outcome: Outcome) -> str:
    return ", ".join(sorted(outcome.losses)) or "none"


def _format_acknowledged_share(report: Report) -> str:
    return f"{report.acknowledged / report.writes:.1%}" if report.writes else "n/a"


def _format_recovery_time(report: Report) -> str:
    return "never" if report.settled_s is None else f"{report.settled_s:.1f} s"
