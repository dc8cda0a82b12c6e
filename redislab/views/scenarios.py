"""What the views of labs have in common that know what was done to them.

Such a view goes back: to any moment of the run, which is had again from seed and actions, and from
there on with a new lab of the same past. A reader takes the run along as a scenario or as a program
(the buttons under the drawing, static/scenario-tools.js), and brings a scenario back in.
"""

from __future__ import annotations

import re
import warnings
from collections.abc import Callable, Mapping
from typing import Any, Generic, TypeVar
from weakref import WeakSet

from redislab.labs import registry
from redislab.labs.refusals import refusal
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.options import IgnoredOptionWarning
from redislab.labs.scenarios.recorded import RecordedLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.server.configuration.file import ConfigError
from redislab.views.errors import describe
from redislab.views.labview import SAMPLE_SECONDS, SAMPLES_MAX, LabView, LabWatch
from redislab.views.recording import Json, Recorder, Recording
from redislab.worlds.base import WorldError

AnyLab = TypeVar("AnyLab", bound=RecordedLab)

IMPORT_SECONDS_MAX = 24 * 3600  # no control answers while an imported scenario is played
_NOT_SAVED = "This run is too large or too unusual to be saved or repeated."
# Validation errors quote the file's values as Python spells them.
_IN_JSON = {"None": "null", "True": "true", "False": "false"}
_CONSTANT = re.compile(rf"\b({'|'.join(_IN_JSON)})\b")


class Returning:
    """Watches a lab that knows what was done to it, and comes back to any moment of such a run.

    Attributes:
        lab: which one.
        recorder: of what is seen.
    """

    lab: Any
    recorder: Recorder

    def sample(self) -> None:
        """Record a frame now."""
        raise NotImplementedError

    def recorder_of(self, _kind: str) -> Recorder:
        """The recorder of a kind of recordings, where there are several."""
        return self.recorder

    def go_to(
        self, scenario: Scenario, until: float | None = None, seen: Recording | None = None
    ) -> None:
        """Bring the lab, which is at its beginning, as far as a scenario says.

        Args:
            scenario: what is done.
            until: to which moment, in seconds of the lab's clock; None is the end.
            seen: what was recorded of that run. Without it, frames are taken on the way, which
                takes longer.
        """
        ends = scenario.seconds if until is None else min(until, scenario.seconds)
        if seen is None:
            every = max(SAMPLE_SECONDS, (ends - self.lab.now) / SAMPLES_MAX)
            scenario = scenario.before(ends).with_looks(self.lab.now, every)
        else:
            scenario = scenario.without_looks().before(ends)
            recorder = self.recorder_of(seen.kind)
            recorder.go_on(seen, ends)
            if recorder.last is not None:
                self.remember(recorder.last.state)
        scenario.carry_out(self.lab, ends, lambda action, _: self.again(action))
        self.sample()

    def again(self, action: Action) -> None:
        """Do what was done, with a frame where the lab was looked at."""
        if action.do == "look":
            self.sample()
        else:
            action.apply(self.lab)

    def remember(self, state: Mapping[str, Json]) -> None:
        """Know again what nodes have said that do not answer now, from the last frame."""

    def run_to_take_along(self) -> Mapping[str, Json]:
        """The run so far as a scenario and as a program; empty if it cannot be told."""
        try:
            scenario = self.lab.scenario()
        except ValueError:  # of what the lab was made with, JSON has no words
            return {}
        return {"scenario": scenario.to_json(), "code": scenario.code()}


class ScenarioWatch(Returning, LabWatch, Generic[AnyLab]):
    """The same for a lab of several nodes."""

    lab: AnyLab

    def run_for(self, seconds: float) -> None:
        """Let time pass, recording as it does."""
        self.let_pass(seconds)


class ScenarioView(LabView, Generic[AnyLab]):
    """A view that goes back and forks there, and takes scenarios in."""

    watch: ScenarioWatch[AnyLab]

    kind = ""
    """Of its recording, where its watch takes pictures of several kinds."""

    def __init__(self, watch: ScenarioWatch[AnyLab]) -> None:
        super().__init__(watch, watch.recorder_of(self.kind))
        self._first = watch.lab
        self._forked: WeakSet[RecordedLab] = WeakSet()

    def close(self) -> None:
        """Take no more frames; what it has forked from a lab that is closed ends with it."""
        super().close()
        if self._first.closed:
            for lab in list(self._forked):
                lab.close()

    @property
    def lab(self) -> AnyLab:
        """The lab that it shows: the one that it was made for, or the latest fork."""
        return self.watch.lab

    def fork(self, time: float | None = None) -> AnyLab:
        """Go back to a moment, and on from there with a new lab that has the same past.

        The lab that was shown so far stays as it is, for the cells that know it.

        Args:
            time: in seconds of the lab's clock; None is now.

        Raises:
            WorldError: outside `sim`, where a run cannot be repeated.
        """
        self._check_sim()
        try:
            before = self.lab.scenario()
        except ValueError as error:
            refusal(error, _NOT_SAVED)
            raise
        self._play_out(before, before.seconds if time is None else time, self.recording)
        self.tell(f"Forked at {self.lab.now:.2f} s. The controls now act on the fork.")
        return self.lab

    def load(self, scenario: Scenario | str | bytes) -> AnyLab:
        """Show a scenario's lab, brought to the scenario's end; the lab shown so far stays.

        Args:
            scenario: as such, or as JSON.

        Raises:
            ValueError: it is no scenario of such a lab; the message says in a line what is wrong.
            WorldError: outside `sim`, where it would take as long as it took.
        """
        self._check_sim()
        self._play_out(self.lab.read_scenario(scenario), None)
        self.tell(f"Imported a scenario of {self.lab.now:.2f} s. The controls now act on it.")
        return self.lab

    def reopen(self) -> None:
        """Go on in a new lab with the same past, so the buttons work after the lesson's last cell.

        Raises:
            RuntimeError: the run was in real time, or the view is closed.
        """
        if self.lab.world != "sim" or self._closed.is_set():
            super().reopen()
        self.fork()
        self.tell("The lab was closed. This is a new one with the same past.")

    def _check_sim(self) -> None:
        if self._closed.is_set():
            raise refusal(RuntimeError("this view is closed: run its cell again"))
        if self.lab.world != "sim":
            error = WorldError(
                f"a run in the world {self.lab.world!r} cannot be repeated: use 'sim'"
            )
            raise refusal(error, "A run in real time cannot be repeated.")

    def _play_out(
        self, scenario: Scenario, until: float | None, seen: Recording | None = None
    ) -> None:
        with registry.apart():
            lab = scenario.start("sim")
        watch = type(self.watch).of(lab)
        try:
            watch.go_to(scenario, until, seen)
        except BaseException:
            lab.close()
            raise
        self._forked.add(lab)
        self._first.adopt(lab)
        self.go_on_with(watch, watch.recorder_of(self.kind))

    def receive(self, message: dict[str, Any]) -> None:
        """The reader wants to fork or to import, or what every view of a lab understands."""
        kind = message.get("type")
        if kind == "fork":
            self._take_along("Fork from here", lambda: self.fork(float(message["time"])))
        elif kind == "scenario":
            run = self.watch.run_to_take_along()
            self.send({"type": "scenario", **run})
            if not run:
                self.tell(_NOT_SAVED)
        elif kind == "load":
            self._take_along("Import scenario", lambda: self._import(str(message["text"])))
        else:
            super().receive(message)

    def _take_along(self, label: str, action: Callable[[], object]) -> None:
        """Do what a button under the drawing says, and tell there what went wrong."""
        try:
            action()
        except Exception as error:
            self.tell(f"{label}: {describe(error)}")

    def _import(self, text: str) -> None:
        """Load a reader's file, which may contain anything."""
        self._check_sim()
        try:
            with warnings.catch_warnings():
                warnings.simplefilter("ignore", IgnoredOptionWarning)  # a view has no stderr
                scenario = self.lab.read_scenario(text)
        except ValueError as error:
            raise refusal(error, f"The file cannot be used: {_problem_with_file(error)}") from None
        if scenario.seconds > IMPORT_SECONDS_MAX:
            raise refusal(ValueError("This scenario is longer than a day, too long to play here."))
        try:
            self.load(scenario)
        except Exception as error:  # options of actions are checked only by the lab's own methods
            why = "a setting or an action does not fit its lab"
            if isinstance(error, ConfigError):
                why = f"Redis rejects its configuration: {error}"
            raise refusal(ValueError(f"This scenario cannot be played: {why}")) from error


def _problem_with_file(error: ValueError) -> str:
    """Word a validation error in the terms of the JSON file."""
    cause: BaseException | None = error
    while cause is not None:
        if isinstance(cause, TypeError):  # whose message is Python's own
            return "a setting has a value of the wrong type"
        cause = cause.__context__
    return _CONSTANT.sub(lambda found: _IN_JSON[found[0]], str(error))
