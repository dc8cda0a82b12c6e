"""Rewind, fork, export and import a lab's run: `ScenarioWatch` replays it, and `Forks` shows that.

A view with forks can return to any moment of the run, which it reproduces from the seed and the
recorded actions, and continue from there in a new lab with the same history. The reader can export
the run as a scenario or a program (the buttons under the drawing, static/scenario-tools.js), and
import a scenario.
"""

from __future__ import annotations

import math
import re
import warnings
from collections.abc import Callable, Mapping
from threading import Event as Flag
from typing import TYPE_CHECKING, Any, ClassVar, cast
from weakref import WeakSet

from redislab.i18n import tr, tr_noop
from redislab.labs.core import registry
from redislab.labs.core.refusals import refusal, translated_refusal
from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.options import IgnoredOptionWarning
from redislab.labs.scenarios.scenario import Scenario
from redislab.server.configuration.file import ConfigError
from redislab.views.core.errors import describe
from redislab.views.core.fault_menu import LINK_ACTIONS, NODE_ACTIONS, SERVER_ACTIONS, record_faults
from redislab.views.core.recording import Frame, Json, Recorder, Recording
from redislab.views.core.traffic import Traffic
from redislab.views.core.watch import SAMPLE_SECONDS, SAMPLES_MAX, LabWatch
from redislab.worlds.base import WorldError

if TYPE_CHECKING:
    from redislab.labs.replication.lab import ReplicationLab
    from redislab.views.core.lab_view import LabView


SLOW_MOTION_STEP_SECONDS_MAX = 0.2  # a playback step at twice the normal speed
IMPORT_SECONDS_MAX = 24 * 3600  # no control answers while an imported scenario is played
_UNSAVABLE_RUN_MESSAGE = tr_noop("This run is too large or too unusual to be saved or repeated.")
# Validation errors quote the file's values as Python spells them.
_JSON_LITERALS = {"None": "null", "True": "true", "False": "false"}
_PYTHON_LITERAL = re.compile(rf"\b({'|'.join(_JSON_LITERALS)})\b")


def first_poll(scenario: Scenario) -> float | None:
    """Return the time of the first poll that records a frame. A fork has none before it forked."""
    return next((each.at for each in scenario.actions if each.do == "look"), None)


class ScenarioWatch[AnyLab: Lab](LabWatch):
    """A watch that can replay a recorded scenario up to any moment.

    Attributes:
        traffic: The messages that the drawing shows.
    """

    lab: AnyLab
    traffic: Traffic
    menu_actions: ClassVar[tuple[str, ...]] = (*NODE_ACTIONS, *SERVER_ACTIONS, *LINK_ACTIONS)
    _added_poll_seconds = 0.0  # between the polls that a replay has added; 0 if it has not
    _added_poll_at = -math.inf

    def run_for(self, seconds: float) -> None:
        """Advance time, recording frames along the way."""
        self.advance_time(seconds)

    def tick(self, seconds: float, run: Callable[[float], object] | None = None) -> None:
        """Advance by one playback step. At low speeds, decisive messages run in slow motion."""
        is_slow = seconds <= SLOW_MOTION_STEP_SECONDS_MAX
        super().tick(self._slowed(seconds) if is_slow else seconds, run)

    def _slowed(self, seconds: float) -> float:
        return self.traffic.pace(seconds)

    def _make_recorder(self, kind: str, title: str, frames_max: int, **meta: Json) -> Recorder:
        """Return a recorder for the frames of `add`, whose recording includes the scenario."""
        return Recorder(
            kind,
            title,
            now=lambda: self.lab.now,
            sample=dict,
            meta={"world": self.lab.world, **meta},
            late_meta=self.export_scenario,
            frames_max=frames_max,
        )

    def add(self, recorder: Recorder, frame: Frame) -> None:
        """Add a frame with the active faults, and the lab's events, to a recording."""
        state = {**frame.state, **record_faults(self.lab, recorder)}
        super().add(recorder, Frame(frame.time, state))

    def set_meta(self, **meta: Json) -> None:
        """Update the data that applies to the whole recording."""
        self.recorder.set_meta(**meta)

    def replay_until(
        self, scenario: Scenario, until: float | None = None, seen: Recording | None = None
    ) -> None:
        """Replay a scenario on the lab, which must be in its initial state.

        Args:
            scenario: The scenario to replay.
            until: The time to stop at, in seconds of the lab's clock; None means the end.
            seen: A recording of that run. Without it, frames are sampled during the replay, which
                is slower. The same goes for the rest of the run if the recording ends before
                the scenario's first poll.
        """
        ends = scenario.seconds if until is None else min(until, scenario.seconds)
        if seen is None:
            every = max(SAMPLE_SECONDS, (ends - self.lab.now) / SAMPLES_MAX)
            scenario = scenario.before(ends)
            if first_poll(scenario) is None:
                scenario = scenario.with_polls(self.lab.now, every)
                self._added_poll_seconds = every
        else:
            polled_from = first_poll(scenario)
            if polled_from is None or not seen.frames or seen.frames[-1].time >= polled_from:
                scenario = scenario.without_polls()
            scenario = scenario.before(ends)
            recorder = self.recorder_of(seen.kind)
            recorder.prefill(seen, ends)
            if recorder.last is not None:
                self.restore_state(recorder.last.state)
        scenario.replay_on(self.lab, ends, lambda action, _: self.replay_action(action))
        self.sample()
        last = self.recorder_of("").last
        if first_poll(scenario) is not None and last is not None:
            self.restore_state(last.state)  # buttons continue from it, such as with the next key

    def replay_action(self, action: Action) -> None:
        """Replay a recorded action; a "look" action records a frame."""
        if action.do == "look":
            (self._sample_if_due if self._added_poll_seconds else self.sample)()
        elif action.do == "write_for" and self._added_poll_seconds:  # it blocks the added polls
            cast("ReplicationLab", self.lab).write_for(
                **action.options, on_step=self._sample_if_due
            )
        else:
            if action.do in {"kill", "pause"} and self._added_poll_seconds:
                self.sample()  # the picture keeps a silent node's last known state
            action.apply(self.lab)

    def _sample_if_due(self) -> None:
        """Record a frame, unless the last one is recent, as after an action that took a while."""
        if self.lab.now - self._added_poll_at >= self._added_poll_seconds / 2:
            self._added_poll_at = self.lab.now
            self.sample()

    def restore_state(self, state: Mapping[str, Json]) -> None:
        """Restore the last known state of unresponsive nodes from the last frame."""

    def export_scenario(self) -> Mapping[str, Json]:
        """Return the run so far as a scenario and as code; empty if it cannot be serialized."""
        try:
            scenario = self.lab.scenario()
        except ValueError:  # the lab's arguments cannot be represented in JSON
            return {}
        return {"scenario": scenario.to_json(), "code": scenario.code()}


class Forks:
    """The labs that continue a view's run from an earlier moment, or play an imported scenario.

    Args:
        view: The view, whose watch is a `ScenarioWatch`. It switches to each new lab.
        closed: Set when the view is closed.

    Attributes:
        original_lab: The lab that the view began with.
    """

    MESSAGES = frozenset({"fork", "scenario", "load"})

    def __init__(self, view: LabView[Any], closed: Flag) -> None:
        self._view = view
        self._closed = closed
        self.original_lab = view.lab
        self._labs: WeakSet[Lab] = WeakSet()

    def close(self) -> None:
        """Close all forks if the original lab is closed."""
        if self.original_lab.closed:
            for lab in list(self._labs):
                lab.close()

    def fork(self, time: float | None = None) -> None:
        """Continue from a moment in a new lab; see `LabView.fork`."""
        self._require_sim_world()
        try:
            before = self._view.lab.scenario()
        except ValueError as error:
            refusal(error, tr(_UNSAVABLE_RUN_MESSAGE))
            raise
        self.replay(before, before.seconds if time is None else time, self._view.recording)
        self._view.show_message(tr("The lab continues from the moment that you chose."))

    def load(self, scenario: Scenario | str | bytes) -> None:
        """Replay a scenario to its end in a new lab; see `LabView.load`."""
        self._require_sim_world()
        self.replay(Internals(self._view.lab).read_scenario(scenario), None)
        self._view.show_message(
            tr(
                "Imported a scenario of {time:.2f} s. The controls now act on it.",
                time=self._view.lab.now,
            )
        )

    def replay(
        self,
        scenario: Scenario,
        until: float | None,
        seen: Recording | None = None,
        before_showing: Callable[[Any], None] | None = None,
    ) -> None:
        """Replay a scenario in a new lab, and show that; see `ScenarioWatch.replay_until`."""
        with registry.untracked():
            lab = scenario.start("sim")
        watch = type(self._watch).of(lab)
        try:
            watch.replay_until(scenario, until, seen)
            if before_showing:
                before_showing(watch)
        except BaseException:
            lab.close()
            raise
        self._labs.add(lab)
        Internals(self.original_lab).adopt(lab)
        self._view.switch_watch(watch, watch.recorder_of(self._view.kind))

    def receive(self, message: dict[str, Any]) -> None:
        """Handle one of `MESSAGES`: fork, export or import."""
        kind = message.get("type")
        if kind == "fork":
            self._run_tool_action(
                tr("Fork from here"), lambda: self._view.fork(float(message["time"]))
            )
        elif kind == "scenario":
            run = self._watch.export_scenario()
            self._view.send({"type": "scenario", **run})
            if not run:
                self._view.show_message(tr(_UNSAVABLE_RUN_MESSAGE))
        else:
            self._run_tool_action(tr("Import scenario"), lambda: self._import(str(message["text"])))

    @property
    def _watch(self) -> ScenarioWatch[Any]:
        return cast("ScenarioWatch[Any]", self._view.watch)

    def _require_sim_world(self) -> None:
        if self._closed.is_set():
            raise translated_refusal(
                RuntimeError, tr_noop("this view is closed: run its cell again")
            )
        if self._view.lab.world != "sim":
            error = WorldError(
                f"a run in the world {self._view.lab.world!r} cannot be repeated: use 'sim'"
            )
            raise refusal(error, tr("A run in real time cannot be repeated."))

    def _run_tool_action(self, label: str, action: Callable[[], object]) -> None:
        """Run the action of a button under the drawing, and show any error there."""
        try:
            action()
        except Exception as error:
            self._view.show_message(tr("{label}: {text}", label=label, text=describe(error)))

    def _import(self, text: str) -> None:
        """Load a reader's file, which may contain anything."""
        self._require_sim_world()
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", IgnoredOptionWarning)  # a view has no stderr
                scenario = Internals(self._view.lab).read_scenario(text)
        except ValueError as error:
            reason = tr("The file cannot be used: {problem}", problem=_problem_with_file(error))
            raise refusal(error, reason) from None
        if scenario.seconds > IMPORT_SECONDS_MAX:
            raise translated_refusal(
                ValueError, tr_noop("This scenario is longer than a day, too long to play here.")
            )
        try:
            self._view.load(scenario)
        except Exception as error:  # options of actions are checked only by the lab's own methods
            reason = tr_noop(
                "This scenario cannot be played: a setting or an action does not fit its lab"
            )
            if isinstance(error, ConfigError):
                reason = tr_noop(
                    "This scenario cannot be played: Redis rejects its configuration: {problem}"
                )
            raise translated_refusal(ValueError, reason, problem=error) from error


def _problem_with_file(error: ValueError) -> str:
    """Reword a validation error in terms of the JSON file."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, TypeError):  # whose message is Python's own
            return tr("a setting has a value of the wrong type")
        cause = cause.__context__
    return _PYTHON_LITERAL.sub(lambda found: _JSON_LITERALS[found[0]], str(error))
