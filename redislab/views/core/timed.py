"""`Playback`, the clock of a view: play and pause, speed, and time steps.

In `sim`, time is frozen between cells unless the reader starts playback. The drawing in the
reader's browser then drives the clock: it requests a step ten times per second, and the kernel
replies once it has run the step. So time advances only while the view is open, and no faster than
the kernel can keep up. Between two steps the kernel handles its other work, cells first.
The drawing also holds its requests back while a caption is being read (`static/player.js`).
"""

from collections.abc import Callable
from typing import Any, Protocol

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.views.core.controls import Control, Panel

SPEEDS = (0.1, 0.25, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0)  # lab seconds per real second
PLAY_BUTTON_LABEL = tr_noop("play time")
TICK_SECONDS = 0.1  # real time between two steps; duplicated in redislab-view.js


class Playable(Protocol):
    """What `Playback` needs of a view. `View` has all but the first two."""

    @property
    def is_over(self) -> bool:
        """Whether the view or its subject was closed, so that time cannot advance."""

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step."""

    @property
    def panel(self) -> Panel:
        """The view's controls."""

    def run_action(self, label: str, action: Callable[[], object], *, clears: bool) -> bool:
        """Run an action, show any error, and return whether it succeeded."""

    def send(self, message: dict[str, Any]) -> None:
        """Send a message to all open front ends."""


class Playback:
    """A clock that the reader can play and pause.

    Args:
        view: The view whose controls and front ends show the clock.
        has_outcome: Returns whether the view's game has ended. Time can still advance after that.
        steps_time: Whether time advances only on request. Otherwise there is nothing to play.
    """

    def __init__(
        self,
        view: Playable,
        *,
        has_outcome: Callable[[], bool] = lambda: False,
        steps_time: bool = True,
    ) -> None:
        self._view = view
        self._has_outcome = has_outcome
        self._steps_time = steps_time
        self._turn: int | None = None  # the number of the next step; None while paused
        self._turns = 0

    def controls(self) -> list[Control]:
        """Return the play and speed controls, or none if the lab runs in real time."""
        if not self._steps_time:
            return []
        speeds = [(f"{speed:g}\N{MULTIPLICATION SIGN}", speed) for speed in SPEEDS]
        return [
            Control(
                "button",
                PLAY_BUTTON_LABEL,
                self._play_or_pause,
                hint=tr("let time run while you look"),
            ),
            Control("choice", tr_noop("speed"), options=speeds, value=1.0, width="170px"),
        ]

    def play(self, speed: float | None = None) -> None:
        """Start playback; see `View.play`."""
        if not self._steps_time or self._view.is_over:
            reason = tr_noop("this view cannot let time run: its lab is closed or in real time")
            raise translated_refusal(RuntimeError, reason)
        if speed is not None and speed not in SPEEDS:
            raise ValueError(
                f"the speed must be one of {', '.join(f'{each:g}' for each in SPEEDS)}"
            )
        if speed is not None and "speed" in self._view.panel:
            self._view.panel["speed"].value = speed
        self._turns += 1
        self._set_next_step(self._turns)

    def hold(self) -> None:
        """Pause playback."""
        if self._turn is not None:
            self._set_next_step(None)

    def message(self) -> dict[str, Any]:
        """Return the "clock" message: the number of the next step, or None while paused."""
        return {"type": "clock", "turn": self._turn}

    def switch(self, *, on: bool) -> None:
        """Start or stop playback. The player waits for an answer, even if nothing changes."""
        before = self._turn
        if on == (before is None):
            self._play_or_pause()
        if self._turn == before:
            self._view.send(self.message())

    def take_step(self, turn: object) -> None:
        """Run a requested step, and pause if it ends a game.

        Duplicate requests from other front ends are ignored.
        """
        if self._turn is None or turn != self._turn:
            return
        if self._view.is_over:
            self.hold()
            return
        speed = float(self._view.panel["speed"].value) if "speed" in self._view.panel else 1.0
        had_outcome = self._has_outcome()
        # A successful step keeps the last button's error.
        has_run = self._view.run_action(
            PLAY_BUTTON_LABEL, lambda: self._view.pass_time(speed * TICK_SECONDS), clears=False
        )
        if not has_run or (self._has_outcome() and not had_outcome):
            self.hold()
            return
        self._turns += 1
        self._set_next_step(self._turns)

    def _play_or_pause(self) -> None:
        # Like a step, this keeps the last button's error.
        self._view.run_action(
            PLAY_BUTTON_LABEL, self.play if self._turn is None else self.hold, clears=False
        )

    def _set_next_step(self, turn: int | None) -> None:
        """Set the next playback step (None pauses), and update the button and front ends."""
        self._turn = turn
        if PLAY_BUTTON_LABEL in self._view.panel:
            self._view.panel[PLAY_BUTTON_LABEL].label = (
                PLAY_BUTTON_LABEL if turn is None else tr_noop("pause time")
            )
        self._view.send(self.message())
