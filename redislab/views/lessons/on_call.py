"""The on-call game: recover a site against the clock, with only dashboards and a prompt.

`experiments/on_call.py` has the site and the operator's commands. Each frame holds both the alert
that the reader sees during the game and the picture that explains it. `static/kind-on-call.js`
shows the captions only once the recording has a debrief.
"""

import html
import json
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, ClassVar, Self, cast

from redislab.experiments.on_call import (
    OUTAGE_SECONDS,
    RECOVERED_SECONDS,
    RECOVERED_SHARE,
    Change,
    Site,
)
from redislab.i18n import join_sentences, tr, tr_noop
from redislab.labs.core.refusals import reason_of, translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.prompt.sessions import CliEntry, CliSessions, command_words
from redislab.labs.single import SingleLab
from redislab.views.caching.meter import WINDOW_SECONDS, Reading
from redislab.views.caching.nodes import POLL_SECONDS
from redislab.views.caching.watch import ApplicationWatch
from redislab.views.core.controls import Control
from redislab.views.core.fallback import fallback_for, line_chart_svg
from redislab.views.core.lab_view import LabView
from redislab.views.core.prompt import Prompt, only_reads
from redislab.views.core.recording import Json, Recording
from redislab.views.core.script import lab_of, replay_script, scripted
from redislab.views.lessons.on_call_debrief import debrief, find_cures

OPERATOR = "ops"
"""The name of the operator's prompt, beside the one for Redis."""
TIME_LIMIT_SECONDS = 180
QUIET_SECONDS = 4  # before the cache is lost
PAGE_SECONDS = 4  # from the cache's return until the reader is paged
_SERVED_WINDOW_SECONDS = 3
# Besides those of `only_reads`, these leave the site as it is, so the debrief doesn't list them.
_HARMLESS_COMMANDS = frozenset(
    {"", "?", "HELP", "KEYS", "MGET", "RANDOMKEY", "OBJECT", "MEMORY", "SLOWLOG", "LATENCY", "ECHO"}
    | {"COMMAND", "MONITOR", "HELLO", "AUTH", "SELECT", "MULTI", "DISCARD", "RESET", "QUIT"}
    | {"LOG", "SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"}
)
_HARMLESS_SUBCOMMANDS = {"CONFIG": {"GET", "HELP"}, "CLIENT": {"LIST", "INFO", "ID", "HELP"}}


class OnCallWatch(ApplicationWatch):
    """Stages the incident on a lab, records it, and judges the reader's attempt.

    Attributes:
        site: The site.
        paged_at: The lab time at which the game's clock started, or None before.
        outcome: "recovered", "out of time" or "gave up"; "" while the game is on.
    """

    title: ClassVar[str] = tr_noop("On call for a shop")
    kind: ClassVar[str] = "on-call"

    def __init__(self, lab: SingleLab) -> None:
        scenario = None
        with suppress(ValueError):  # the lab's arguments or traffic don't fit into JSON
            scenario = json.loads(lab.scenario().to_json())
        self.site = Site(lab)
        self.site.run(1)  # so that the first frame has figures
        self.paged_at: float | None = None
        self.outcome = ""
        self._ended_at = 0.0
        super().__init__(self.site.app)
        self._lab_scenario = scenario
        self.sample()
        self.run_for(QUIET_SECONDS)
        self.do(lab.kill)
        self.run_for(OUTAGE_SECONDS)
        self.do(self.site.restore_cache)
        self.run_for(PAGE_SECONDS)
        self.paged_at = lab.now
        self.sample()

    @scripted
    def operate(self, line: str) -> CliEntry:
        """Type a command at the operator's prompt, and return it with its output."""
        entry, changes_before = CliEntry(OPERATOR, line), len(self.site.changes)
        try:
            entry.reply = self.site.execute(line)
        except ValueError as error:
            entry.reply = f"Error: {reason_of(error) or error}"  # the prefix marks it as failed
        CliSessions.of(self.lab).transcript.append(entry)
        for change in self.site.changes[changes_before:]:
            self.mark("operator", str(change))
        return entry

    @scripted
    def give_up(self) -> None:
        """End the game, and show the debrief."""
        if self.outcome:
            raise translated_refusal(ValueError, tr_noop("The game is already over."))
        with self._lock:
            self._end("gave up")
        self.sample()

    def frame_state(self, reading: Reading) -> dict[str, Any]:
        """Judge the game, and add its clock and its alert to the frame."""
        if self.paged_at is not None and not self.outcome:
            if self.site.recovered_after is not None:
                self._end("recovered")
            elif self.lab.now - self.paged_at >= TIME_LIMIT_SECONDS:
                self._end("out of time")
        state = super().frame_state(reading)
        admitted = self.site.settings["admit"]
        if admitted < 100:
            reads = self.app.report(self.lab.now - WINDOW_SECONDS).reads
            refills = [not each.failure for each in reads if each.steps and not each.is_hit]
            state["caption"] = _throttled_caption(reading, admitted, refills)
            state["verdict"] = ""
        hit_rate = self.site.hit_rate(WINDOW_SECONDS)
        button = tr("list your commands") if self._elapsed() else tr("take the call")
        served = self._served(self.lab.now)
        return state | {
            "control_labels": {"take the call": button},
            # A request that the load balancer turns away says nothing about the cache.
            "hit_rate": None if hit_rate is None else round(hit_rate, 3),
            "status": tr("cache-aside")
            if admitted == 100
            else tr("admits {percent}%", percent=admitted),
            "nodes": [node | {"keys": self._key_count(node)} for node in state["nodes"]],
            "alert": self._alert(),
            "left": round(max(TIME_LIMIT_SECONDS - self._elapsed(), 0), 1),
            "served": round(served, 3),
            "goal": RECOVERED_SHARE,
            "is_firing": served < RECOVERED_SHARE,
        }

    def control_values(self) -> dict[str, Any]:
        """Return nothing, because the game has no fields."""
        return {}

    def _after_command(self, entry: CliEntry) -> None:
        """Add a command that may have changed Redis to the operator's changes."""
        command, subcommand = command_words(entry.line)
        # SHUTDOWN succeeds by closing the connection.
        has_failed = entry.failed and (command != "SHUTDOWN" or "(error)" in str(entry.reply))
        is_harmless = command in _HARMLESS_COMMANDS or only_reads(entry.line)
        if has_failed or is_harmless or subcommand in _HARMLESS_SUBCOMMANDS.get(command, ()):
            return
        target = "redis"
        if command in {"FLUSHALL", "FLUSHDB"} and entry.reply == "OK":
            target = "cache"
        elif Internals(self.lab).observer.is_paused(entry.node) and subcommand == "PAUSE":
            target = "pause"
        self.site.changes.append(Change(self.lab.now, "type", target, line=entry.line))
        self.mark("operator", str(self.site.changes[-1]))

    def _key_count(self, node: Mapping[str, Any]) -> int:
        """Return the number of keys; 0 while the latest poll is from before the crash."""
        back_at = self.site.cache_back_at
        is_outdated = back_at is not None and self.lab.now < back_at + 2 * POLL_SECONDS
        return 0 if is_outdated or node["state"] != "running" else int(node["keys"])

    def _elapsed(self) -> float:
        if self.paged_at is None:
            return 0.0
        return (self._ended_at if self.outcome else self.lab.now) - self.paged_at

    def _served(self, moment: float) -> float:
        return self.app.report(moment - _SERVED_WINDOW_SECONDS, moment).success_rate

    def _alert(self) -> str:
        """Return what the monitoring says, which is only symptoms."""
        if self.outcome == "recovered":
            return tr(
                "Resolved: you brought the site back in {seconds:.0f} seconds.",
                seconds=self._elapsed(),
            )
        if self.outcome:
            is_late = self.outcome == "out of time"
            return tr("Time is up.") if is_late else tr("You handed over the pager.")
        if self.lab.backend.state(self.lab.find().name) != "running":
            return tr("Redis is down.")
        if self.site.cache_back_at is None:
            return tr("3:07 a.m. All is quiet.")
        if self._served(self.lab.now) >= RECOVERED_SHARE:
            return tr("Enough users are served. Now it has to stay that way.")
        if not self._elapsed():
            return tr(
                "Redis is back up, but too many requests fail. Press “Take the call” to start the"
                " clock."
            )
        return tr(
            "Redis is back up, but too many requests fail. To clear the alert, serve {share:.0%} of"
            " all users for {seconds} seconds.",
            share=RECOVERED_SHARE,
            seconds=RECOVERED_SECONDS,
        )

    def _end(self, outcome: str) -> None:
        self.outcome, self._ended_at = outcome, self.lab.now
        report = self.app.report(self.site.cache_back_at)
        story = debrief(
            self.site.changes,
            self.paged_at or 0.0,
            self._ended_at,
            self._served,
            cures=find_cures(self.site.changes, report) if outcome == "recovered" else None,
            report=report,
        )
        self.recorder.set_meta(debrief=story | {"outcome": outcome, "headline": self._alert()})


class OnCallView(LabView[SingleLab]):
    """The on-call game. It opens with the incident under way, and its clock is the lab's.

    Args:
        lab: A new lab with one server, or the watch of a game.

    Attributes:
        watch: The watch of the current attempt.
    """

    watch: OnCallWatch
    featured = ("take the call", "give up", "try again")
    _may_repair = False
    hint = tr_noop("Type help at the ops prompt. The clock runs while the lab plays.")

    def __init__(self, lab: SingleLab | OnCallWatch) -> None:
        if not isinstance(lab, SingleLab | OnCallWatch):
            raise TypeError(f"the game needs a SingleLab, not {lab!r}")
        watch = lab if isinstance(lab, OnCallWatch) else OnCallWatch(lab)
        self._first_lab = watch.lab
        super().__init__(watch)
        self._prompt = _OperatorPrompt(self, lambda: self.watch.lab, self._node_choices)
        node = watch.lab.find()
        self.suggest((OPERATOR, "help"), (OPERATOR, "status"), (node, "DBSIZE"))

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> Self:
        """Return the game as it was at a time of the lab's clock, but not before the page."""
        watch = OnCallWatch(cast("SingleLab", lab_of(script_data)))
        replay_script(watch, script_data, min(time, script_data["until"]))
        return cls(watch)

    def rows(self) -> list[list[Control]]:
        """Return the buttons that begin and end an attempt. The prompt does everything else."""
        game = [
            self.button(
                tr_noop("take the call"),
                self._answer,
                tr("Start the clock, and list your commands"),
            ),
            self.button(tr_noop("give up"), self._give_up, tr("End the game, and see the debrief")),
            self.button(
                tr_noop("try again"), self._try_again, tr("The same incident on another night")
            ),
        ]
        return [game, [*self.run_buttons(), *self.time_controls()]] if self._steps_time else [game]

    def close(self) -> None:
        """Stop recording; the recording stays displayed."""
        super().close()
        self.watch.close()

    @property
    def _has_outcome(self) -> bool:
        return bool(self.watch.outcome)

    @property
    def _actions(self) -> tuple[str, ...]:
        return ()

    def _buttons_that_end_game(self) -> tuple[str, ...]:
        has_begun = self.watch.script.steps or self.watch.lab.now != self.watch.paged_at
        return ("give up", "try again") if has_begun and not self._has_outcome else ()

    def _node_choices(self) -> list[str]:
        return [OPERATOR, *self.watch.lab.nodes]

    def _enter(self, node: str, line: str) -> None:
        def send(target: str, text: str) -> CliEntry:
            return self.watch.operate(text) if target == OPERATOR else self.watch.cli(target, text)

        self._prompt.enter(node, line, send)

    def _answer(self) -> None:
        self._enter(OPERATOR, "help")

    def _give_up(self) -> None:
        self.watch.give_up()

    def _try_again(self) -> None:
        old = self.watch
        lab = SingleLab(old.lab.world, seed=old.lab.seed + 1)
        Internals(self._first_lab).adopt(lab)
        watch = OnCallWatch(lab)
        self.switch_watch(watch, watch.recorder)
        old.close()
        old.app.close()
        if old.lab is not self._first_lab:  # that one is the caller's to close
            old.lab.close()
        self._answer()


class _OperatorPrompt(Prompt):
    """A prompt that also offers the operator's commands, as if they were another node."""

    def _presentation(self, entry: CliEntry) -> dict[str, Json]:
        has_columns = entry.node == OPERATOR and entry.line.lower() in {"help", "?", "status"}
        return {"layout": "definitions"} if has_columns else super()._presentation(entry)

    def _prompts(self) -> dict[str, str]:
        return {name: f"{name}>" for name in self._nodes()}


def _throttled_caption(reading: Reading, admitted: float, refills: list[bool]) -> str:
    """Describe a throttled site, given whether each recent miss was answered."""
    database = reading.database
    wait = database.queued / database.capacity
    effect = ""
    if wait > reading.timeout:
        effect = tr(
            "Queries still wait {seconds:.1f} s, so their answers come too late to be cached.",
            seconds=wait,
        )
    elif refills and all(refills):
        effect = tr("Queries are answered in time, so each miss adds a key to the cache.")
    elif any(refills):
        effect = tr("Only some misses are answered in time and add a key to the cache.")
    limit = tr("The load balancer admits {percent}% of requests.", percent=admitted)
    return join_sentences([limit, effect if admitted else ""])


@fallback_for("on-call")
def _on_call_fallback(recording: Recording) -> str:
    frames: list[tuple[float, Any]] = [(frame.time, frame.state) for frame in recording.frames]
    failures = [(time, state["failure_rate"] or 0) for time, state in frames]
    top = max(share for _, share in failures)
    chart = line_chart_svg(
        failures,
        alt=tr(
            "The share of failed requests over {seconds:.0f} seconds, up to {share:.0%}",
            seconds=recording.seconds,
            share=top,
        ),
        low=f"{recording.seconds:.0f} s",
        high=tr("{share:.0%} of requests fail", share=top),
    )
    return f"<p>{html.escape(frames[-1][1]['alert'])}</p>{chart}"
