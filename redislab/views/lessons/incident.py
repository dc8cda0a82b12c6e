"""The view in which an incident of `redislab.incidents` is played.

There is a frame for each of the game's samples and for each typed command. The buttons type at the
ops prompt too, so the incident's name, its seed and the commands are the whole script of a game.
Only the debrief names the cause, and it enters the recording when the game has ended.
"""

import math
import random
from collections.abc import Mapping
from typing import Any, Self

from redislab.i18n import tr, tr_noop
from redislab.incidents import Game, Incident, incidents
from redislab.incidents.console import COMMANDS
from redislab.incidents.game import OPS, TIME_LIMIT_SECONDS
from redislab.labs.core import registry
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.prompt.sessions import CliEntry
from redislab.views.core.controls import Control
from redislab.views.core.lab_view import LabView
from redislab.views.core.prompt import Prompt
from redislab.views.core.recording import TIME_DIGITS, Frame, Json, Recorder
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.core.watch import LabWatch
from redislab.views.lessons.incident_data import WINDOW_SAMPLES, dashboard, debrief_to_plain

SEEDS = 10_000
"""A random seed is below this. `book/alive/incidents.mjs` has the same number."""
_OPS_LAYOUTS = {"help": "definitions", "hint": "prose"}
_CHECK_HINT = tr_noop(
    "Check ends the game: it runs drills, such as a restart, to test if your repair lasts."
)


class IncidentWatch(LabWatch):
    """Records a game, and types the player's commands.

    Args:
        game: The game.
        is_own: Whether the game was made for this watch, which then closes it.

    Attributes:
        game: The game.
        script: The commands typed so far.
        recorder: The frames and the debrief.
    """

    def __init__(self, game: Game, *, is_own: bool) -> None:
        super().__init__(game.lab)
        incident = game.incident
        self.game = game
        self._is_own = is_own
        self.script = Script(lambda: self.lab.now, {"name": incident.name, "seed": incident.seed})
        self.recorder = Recorder(
            "incident",
            game.title,
            now=lambda: self.lab.now,
            sample=self._state,
            meta={
                "name": incident.name,
                "seed": incident.seed,
                "briefing": game.briefing,
                "origin": round(game.paged_at, TIME_DIGITS),
            },
            late_meta=self._scenario,
        )
        for count in range(2, len(game.samples)):
            self.recorder.add(self._earlier_frame(count))
        self._record()
        game.listeners.append(self._record)

    @scripted
    def type(self, node: str, line: str) -> CliEntry:
        """Type a command at a node's prompt or at "ops", and return it with its reply, if any."""
        with self._lock:
            entry = self.game.type(node, line)
            self._record()
        return entry

    def advance_to(self, moment: float) -> None:
        """Advance the lab's clock to a given time."""
        with self._lock:
            self.game.advance_to(moment)

    def step(self, seconds: float) -> None:
        """Let time pass. The game's samples add the frames."""
        self.advance_to(self.lab.now + seconds)

    def sample(self) -> None:
        """Catch up with real time, and with whatever a cell has done to the game."""
        with self._lock:
            self.advance_to(self.lab.now)
            last = self.recorder.last
            if last is None or last.state != self._state():
                self._record()

    def close(self) -> None:
        """Stop recording, and close the game unless it is the caller's."""
        with self._lock:
            if self._record in self.game.listeners:
                self.game.listeners.remove(self._record)
            if self._is_own:
                self.game.close()

    def _record(self) -> None:
        if self.game.debrief is not None and "debrief" not in self.recorder.meta:
            self.recorder.set_meta(debrief=debrief_to_plain(self.game.debrief))
        self.recorder.sample()

    def _state(self) -> dict[str, Json]:
        game = self.game
        if game.debrief is not None:
            phase = "over"
        else:
            phase = "on call" if game.ended_at is None else "checking"
        return dashboard(game.samples) | {
            "phase": phase,
            "alert": game.alert,
            "has_symptoms": bool(game.symptoms),
            "is_firing": game.is_firing,
            "drill": game.drill if phase == "checking" else "",
            "left": self._seconds_left(game.samples[-1].time),
            "services": [
                {"name": name, "is_running": each.is_running}
                for name, each in game.hosts.services.items()
            ],
        }

    def _earlier_frame(self, count: int) -> Frame:
        """Return the frame of the first `count` samples, whose alert nobody has recorded."""
        samples = self.game.samples[max(count - WINDOW_SAMPLES - 1, 0) : count]
        time = samples[-1].time
        if time <= self.game.paged_at:
            alert = tr("This is before you were paged.")
        else:
            alert = tr("This is before this view was opened.")
        state: dict[str, Json] = dashboard(samples) | {
            "phase": "earlier",
            "alert": alert,
            "left": self._seconds_left(time),
            "services": [{"name": name} for name in self.game.hosts.services],
        }
        return Frame(round(time, TIME_DIGITS), state)

    def _seconds_left(self, time: float) -> int:
        elapsed = min(time, self.game.ended_at or math.inf) - self.game.paged_at
        return max(TIME_LIMIT_SECONDS - max(round(elapsed), 0), 0)

    def _scenario(self) -> dict[str, Json]:
        """Return the script, if it is the whole story of a game that anybody can start."""
        incident = self.game.incident
        is_complete = self._is_own and len(self.script.steps) == len(self.game.commands)
        if not is_complete or incidents().get(incident.name) is not type(incident):
            return {}
        return {"scenario": self.script.to_json(until=self.lab.now)}


class IncidentView(LabView[Lab]):
    """An incident to play, with its alert, a dashboard, the prompts and, at the end, a debrief.

    The game's clock is the lab's, so it stands still while the lab is paused. *Copy link* works for
    the book's incidents, unless you pass a `Game` or send commands to it from your own code. A game
    in real time can't be paused, and its view drives it, so use only the view's prompt then.

    Args:
        incident: The name of one of the book's incidents, a subclass of `Incident`, or a `Game`,
            which stays yours to close.
        seed: Selects the nodes and the numbers; None picks one at random. A `Game` has its own.

    Attributes:
        watch: The watch of the current game.

    Raises:
        ValueError: There is no such incident, or a seed comes with a `Game`.
        TypeError: The incident or the seed is of another type.
    """

    watch: IncidentWatch
    _may_repair = False
    featured = ("status", "hint", "check", "run 10 s")
    hint = _CHECK_HINT

    def __init__(self, incident: str | type[Incident] | Game, seed: int | None = None) -> None:
        watch = IncidentWatch(_game_of(incident, seed), is_own=not isinstance(incident, Game))
        super().__init__(watch)
        self._prompt = _GamePrompt(self)
        self.suggest((OPS, "help"), (OPS, "status"))

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> Self:
        """Return the game as it was at a time of the lab's clock, but not before the page."""
        made = script_data["made"]
        view = cls(str(made["name"]), _checked_seed(made["seed"]))
        try:
            replay_script(view.watch, script_data, min(time, script_data.get("until", math.inf)))
        except BaseException:
            view.close()
            raise
        return view

    @property
    def game(self) -> Game:
        """The current game."""
        return self.watch.game

    def rows(self) -> list[list[Control]]:
        """Return the buttons that look around, end a game and begin another."""

        def command(line: str, hint: str, caption: str = "") -> Control:
            return self.button(line, lambda: self._type_while_on(line), hint, caption=caption)

        def another(label: str, offset: int, hint: str) -> Control:
            return self.button(label, lambda: self._start(self.game.incident.seed + offset), hint)

        rows = [
            [
                self.button(
                    "status",
                    lambda: self._enter(OPS, "status"),
                    tr("Type status at the ops prompt"),
                    caption=tr("Show the status"),
                ),
                command(tr_noop("check"), tr(_CHECK_HINT), tr("Check and end")),
                command(tr_noop("hint"), tr("Get the next hint. The debrief counts them.")),
                command(tr_noop("give up"), tr("End the game, and see the cause")),
            ],
            [
                another(
                    tr_noop("same game again"), 0, tr("Start over with the same nodes and numbers")
                ),
                another(tr_noop("new game"), 1, tr("Start this incident over with another seed")),
            ],
        ]
        return [*rows, [*self.run_buttons(), *self.time_controls()]] if self._steps_time else rows

    def close(self) -> None:
        """Stop recording, and close the game unless you passed it in. The recording stays."""
        super().close()
        self.watch.close()

    @property
    def _has_outcome(self) -> bool:
        return self.game.debrief is not None

    @property
    def _actions(self) -> tuple[str, ...]:
        return ()

    def _buttons_that_end_game(self) -> tuple[str, ...]:
        return () if self._has_outcome else ("give up", "same game again", "new game")

    def _node_choices(self) -> list[str]:
        return [OPS, *self.game.hosts.nodes]

    def _enter(self, node: str, line: str) -> None:
        self._prompt.enter(node, line, self.watch.type)

    def _type_while_on(self, line: str) -> None:
        if self.game.debrief is not None:
            message = tr_noop("The game is over. You can start another one under Explore.")
            raise translated_refusal(ValueError, message)
        self._enter(OPS, line)

    def _start(self, seed: int) -> None:
        old = self.watch
        with registry.untracked():  # no cell is running, and this view closes the game
            game = Game(type(old.game.incident), seed, old.lab.world)
        watch = IncidentWatch(game, is_own=True)
        self.switch_watch(watch, watch.recorder)
        old.close()


class _GamePrompt(Prompt):
    """A prompt that also offers "ops", as if it were another node."""

    def __init__(self, view: IncidentView) -> None:
        super().__init__(view, lambda: view.watch.lab, view._node_choices)
        self._game_view = view

    def to_plain(self, *, live: bool) -> dict[str, Json]:
        """Add the words that Tab completes at "ops": those that begin a line, and the names."""
        commands = dict.fromkeys(each.usage.split()[0] for each in COMMANDS)
        game = self._game_view.game
        names = [*game.hosts.nodes, *game.hosts.services]
        words: Json = {OPS: [" ".join(commands), " ".join(names)]}
        return super().to_plain(live=live) | {"words": words}

    def _presentation(self, entry: CliEntry) -> dict[str, Json]:
        layout = _OPS_LAYOUTS.get(entry.line.lower()) if entry.node == OPS else None
        return {"layout": layout} if layout else super()._presentation(entry)

    def _prompts(self) -> dict[str, str]:
        return {name: f"{name}>" for name in self._nodes()}


def _game_of(incident: object, seed: object) -> Game:
    if isinstance(incident, Game):
        if seed is not None:
            raise ValueError("a Game already has its seed")
        return incident
    if isinstance(incident, str) or (isinstance(incident, type) and issubclass(incident, Incident)):
        return Game(incident, random.randrange(SEEDS) if seed is None else _checked_seed(seed))
    raise TypeError(f"expected a name, a subclass of Incident or a Game, not {incident!r:.60}")


def _checked_seed(seed: object) -> int:
    if not isinstance(seed, int) or isinstance(seed, bool):
        message = tr_noop("the seed must be a whole number, not {seed!r:.60}")
        raise translated_refusal(TypeError, message, seed=seed)
    return seed
