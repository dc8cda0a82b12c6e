"""The debrief of a game. Apart from the incident's own texts, it only reports what was recorded."""

from __future__ import annotations

import re
from dataclasses import dataclass
from textwrap import fill, indent
from typing import TYPE_CHECKING

from redislab.i18n import join_sentences, tr, tr_label
from redislab.i18n.spacing import columns, wrap
from redislab.incidents.check import Verdict
from redislab.incidents.console import Output
from redislab.incidents.incident import Clue, Report
from redislab.incidents.monitor import shop_totals

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.prompt.sessions import CliEntry

_QUOTED_LINES_MAX = 3
_COLUMNS = 96


@dataclass(frozen=True)
class Moment:
    """An entry of a game's timeline.

    Attributes:
        time: The lab time, in seconds.
        kind: "story" for what the incident and its drills did, "alert", or "command".
        text: What happened, or the command with its prompt.
    """

    time: float
    kind: str
    text: str


@dataclass(frozen=True)
class Evidence:
    """A clue, with what its command printed when the player was paged.

    Attributes:
        clue: The command and its meaning.
        lines: The lines of the output that matter.
        seen_at: The lab time at which the player first got such a line from the same command at the
            same prompt, or None. Other commands may have shown the same fact.
    """

    clue: Clue
    lines: tuple[str, ...]
    seen_at: float | None


@dataclass(frozen=True)
class Debrief:
    """What happened in a game, and what the player could have seen.

    Attributes:
        verdict: How it ended.
        summary: Its duration and its damage, in a sentence or two.
        cause: What went wrong.
        evidence: What pointed to the cause.
        timeline: The story, the alerts and the player's commands, in order.
        paged_at: The lab time at which the game's clock started.
        fixes: Some ways to resolve the incident.
        shortcuts: Tempting moves that don't resolve it, or have a cost.
        lesson: The path of the lesson that explains the cause.
        reports: Public accounts of the same failure.
    """

    verdict: Verdict
    summary: str
    cause: str
    evidence: tuple[Evidence, ...]
    timeline: tuple[Moment, ...]
    paged_at: float
    fixes: tuple[str, ...]
    shortcuts: tuple[str, ...]
    lesson: str
    reports: tuple[Report, ...]

    def __str__(self) -> str:
        sections = {
            tr("The cause"): [_fill(self.cause)],
            tr("The evidence, when you were paged"): [
                self._describe(each) for each in self.evidence
            ],
            tr("Your run"): [f"{self._clock(x.time):>6}  {x.text}" for x in self.timeline],
            tr("Ways out"): [_fill(each) for each in self.fixes],
            tr("Tempting, but"): [_fill(each) for each in self.shortcuts],
            tr("Read on"): [
                self.lesson and tr("The lesson {path}.ipynb", path=self.lesson),
                *(f"{x.title}: {x.url}" for x in self.reports),
            ],
        }
        bodies = {title: "\n".join(filter(None, lines)) for title, lines in sections.items()}
        parts = [f"{title}\n{indent(body, '  ')}" for title, body in bodies.items() if body]
        return "\n\n".join([str(self.verdict), self.summary, *parts])

    def _describe(self, evidence: Evidence) -> str:
        clue, seen_at = evidence.clue, evidence.seen_at
        seen = (
            "" if seen_at is None else tr("You looked here at {time}.", time=self._clock(seen_at))
        )
        quoted = [*evidence.lines, _fill(join_sentences([clue.meaning, seen]))]
        return f"{clue.node}> {clue.line}\n" + indent("\n".join(quoted), "  ")

    def _clock(self, time: float) -> str:
        return clock_text(time - self.paged_at)


def clock_text(seconds: float) -> str:
    """Return seconds since the page as "m:ss", with a minus sign before it."""
    whole = round(seconds)
    return f"{'-' * (whole < 0)}{abs(whole) // 60}:{abs(whole) % 60:02}"


def matching_lines(clue: Clue, output: str) -> tuple[str, ...]:
    """Return the last lines of a command's output that a clue's pattern finds."""
    english = output.english if isinstance(output, Output) else output
    pairs = zip(output.splitlines(), english.splitlines(), strict=False)
    lines = [shown.strip() for shown, searched in pairs if re.search(clue.pattern, searched)]
    return tuple(lines[-_QUOTED_LINES_MAX:])


def _fill(text: str) -> str:
    if columns(text) == len(text):
        return fill(text, _COLUMNS)
    return "\n".join(line.rstrip() for line in wrap(text, _COLUMNS))


def _shows(entry: CliEntry, clue: Clue) -> bool:
    """Return whether a typed command is the clue's, and has printed what the clue looks for."""
    typed, wanted = entry.line.lower().split(), clue.line.lower().split()
    is_same = typed == wanted or typed[:1] == wanted[:1] == ["info"]
    asks_all_nodes = typed[:2] == wanted[:2] == ["--cluster", "check"]
    is_equivalent = asks_all_nodes or (entry.node == clue.node and is_same)
    return is_equivalent and bool(matching_lines(clue, entry.reply or ""))


def write_debrief(
    game: Game, verdict: Verdict, found: dict[Clue, tuple[str, ...]], ended_at: float
) -> Debrief:
    """Return the debrief of a game that has just ended.

    Args:
        game: The game.
        verdict: How it ended.
        found: The lines of each clue when the player was paged.
        ended_at: The lab time at which the player asked for the check, or gave up.
    """

    def seen_at(clue: Clue) -> float | None:
        return next((time for time, entry in game.commands if _shows(entry, clue)), None)

    incident = game.incident
    typed = [Moment(time, "command", f"{x.node}> {x.line}") for time, x in game.commands]
    totals = shop_totals([x for x in game.samples if game.paged_at < x.time <= ended_at])
    summary = tr(
        "You were on call for {duration}. In that time, {failed:,} of {requests:,} requests failed."
        " You took {taken} of {hints} hints.",
        duration=clock_text(ended_at - game.paged_at),
        failed=totals["failed"],
        requests=totals["failed"] + totals["served"],
        taken=game.hints_taken,
        hints=len(incident.hints()),
    )
    if game.closed_seconds:
        closed = tr(
            "The shop was stopped for {duration}, and the requests of that time aren't counted.",
            duration=clock_text(game.closed_seconds),
        )
        summary = join_sentences([summary, closed])
    return Debrief(
        verdict,
        summary,
        incident.cause(),
        tuple(Evidence(clue, lines, seen_at(clue)) for clue, lines in found.items() if lines),
        tuple(sorted([*game.moments, *typed], key=lambda each: each.time)),
        game.paged_at,
        tuple(each.text for each in incident.moves("fix")),
        tuple(each.text for each in incident.moves("shortcut")),
        incident.lesson,
        tuple(Report(tr_label(each.title), each.url) for each in incident.reports),
    )
