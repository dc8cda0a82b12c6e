"""What the views have in common whose time a reader lets run: buttons, and the steps of a clock.

In `sim` time stands still between cells, unless the reader lets it run. Then the drawing in the
reader's browser is what drives it: ten times a second it asks for a step, and the kernel answers
when it has taken it. So time runs only while somebody looks, at most as fast as the kernel can
follow, and between two steps the kernel does whatever else there is to do, cells first.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any

from redislab.labs.refusals import refusal
from redislab.views.controls import Control
from redislab.views.display import View
from redislab.views.recording import Recorder

SPEEDS = (0.25, 0.5, 1.0, 2.0, 5.0, 10.0, 30.0, 60.0)  # seconds of the lab a second of the reader's
PLAY = "play time"
TICK_SECONDS = 0.1  # of the reader's time, between two steps; redislab-view.js has it too


class TimedView(View, ABC):
    """A view with rows of buttons, and with time that its reader may let run.

    Args:
        recorder: of what is shown.
        steps_time: whether time passes only when it is told to.
    """

    def __init__(self, recorder: Recorder, *, steps_time: bool) -> None:
        super().__init__(recorder)
        self._steps_time = self.in_cells_only = steps_time
        self._turn: int | None = None  # the number of the next step; None while time stands still
        self._turns = 0

    @property
    @abstractmethod
    def is_over(self) -> bool:
        """Whether nothing more can happen: what is shown was closed."""

    @abstractmethod
    def pass_time(self, seconds: float) -> None:
        """Let a short time pass."""

    def open_at(self, time: float) -> None:
        """Let a page open on what was recorded at this time; seconds of the lab's clock."""
        frames = self.recording.frames
        before = [at for at, frame in enumerate(frames) if frame.time <= time]
        self.recorder.set_meta(open=before[-1] if before else 0)

    def time_controls(self) -> list[Control]:
        """Let time run or stand still, and how fast; none where it goes by itself."""
        if not self._steps_time:
            return []
        speeds = [(f"{speed:g}\N{MULTIPLICATION SIGN}", speed) for speed in SPEEDS]
        return [
            Control("button", PLAY, self._play_or_pause, hint="let time run while you look"),
            Control("choice", "speed", options=speeds, value=1.0, width="170px"),
        ]

    def play(self, speed: float | None = None) -> None:
        """Let time run while somebody looks.

        Args:
            speed: seconds of the lab in one of the reader's, one of `SPEEDS`; None is as it was.

        Raises:
            ValueError: there is no such speed.
            RuntimeError: time is not in this view's hands.
        """
        if not self._steps_time or self.is_over:
            error = RuntimeError("this view cannot let time run: its lab is closed or in real time")
            raise refusal(error)
        if speed is not None and speed not in SPEEDS:
            raise ValueError(f"there are the speeds {', '.join(f'{each:g}' for each in SPEEDS)}")
        if speed is not None and "speed" in self.panel:
            self.panel["speed"].value = speed
        self._turns += 1
        self._set_turn(self._turns)

    def hold(self) -> None:
        """Let time stand still."""
        if self._turn is not None:
            self._set_turn(None)

    def greeting(self) -> dict[str, Any]:
        """Whether time runs, and which step is asked for next."""
        return {"type": "clock", "turn": self._turn}

    def _set_turn(self, turn: int | None) -> None:
        self._turn = turn
        if PLAY in self.panel:
            self.panel[PLAY].label = PLAY if turn is None else "pause time"
        self.send(self.greeting())

    def _play_or_pause(self) -> None:
        # Like a step, it leaves what the last button has said.
        self.act(PLAY, self.play if self._turn is None else self.hold, clears=False)

    def take_step(self, turn: object) -> None:
        """A drawing asks for a step; of several that are open, the first one is heard."""
        if self._turn is None or turn != self._turn:
            return
        if self.is_over:
            self.hold()
            return
        speed = float(self.panel["speed"].value) if "speed" in self.panel else 1.0
        # A step that goes well leaves what the last button has said.
        if not self.act(PLAY, lambda: self.pass_time(speed * TICK_SECONDS), clears=False):
            self.hold()
            return
        self._turns += 1
        self._set_turn(self._turns)
