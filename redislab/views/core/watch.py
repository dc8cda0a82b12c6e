"""`LabWatch`, which samples a lab into frames as time passes, and performs the reader's actions.

It does both through the lab's methods, so it works in every world, and without a view.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from threading import Event as Flag
from threading import RLock
from typing import Any, ClassVar, Self

from redislab.labs.internals import Internals
from redislab.labs.lab import Lab
from redislab.views.core.fault_menu import LINK_ACTIONS, NODE_ACTIONS
from redislab.views.core.prompt import Prompt
from redislab.views.core.recording import Frame, Recorder
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import Event

SAMPLE_SECONDS = 0.25  # between two frames while time passes
SAMPLES_MAX = 240  # per `run_for`: a long wait is sampled more coarsely
TICK_SAMPLES_MAX = 4  # per playback step
TICK_WORK_SECONDS = 0.25  # a step that takes longer is cut short


class LabWatch(ABC):
    """Records frames of a lab and performs the actions of its views' buttons.

    Attributes:
        lab: The lab being watched.
        recorder: The recorder of the frames.
        menu_actions: The faults that the menus of nodes and links offer.
    """

    recorder: Recorder
    menu_actions: ClassVar[tuple[str, ...]] = (*NODE_ACTIONS, *LINK_ACTIONS)
    _samples_max = SAMPLES_MAX
    _may_be_attached = False  # most views have buttons that overwrite keys or stop servers

    def __init__(self, lab: Lab) -> None:
        if Internals(lab).is_attached and not self._may_be_attached:
            raise TypeError("this view could damage attached servers: use `lab.view()`")
        self.lab = lab
        self._is_playing = False
        self._lock = RLock()  # both the sampling thread and the cell thread record frames

    @classmethod
    @any_thread()
    def of(cls, lab: Lab) -> Self:
        """Return the lab's shared watch of this class, creating it on first use."""
        return Internals(lab).attachment(cls)

    @abstractmethod
    def sample(self) -> None:
        """Record a frame now."""

    def keep_sampling(self, closed: Flag) -> None:
        """Record frames in real time, until a view sets `closed` or the lab is closed."""
        while not closed.wait(SAMPLE_SECONDS) and not self.lab.closed:
            with suppress(Exception):  # the lab was closed between two frames
                self.sample()

    def recorder_of(self, _kind: str) -> Recorder:
        """Return the recorder for a kind of recording, for watches that have several."""
        return self.recorder

    def kill(self, node: str) -> None:
        """Kill a node with `kill -9`."""
        self.do(lambda: self.lab.kill(node))

    def restart(self, node: str) -> None:
        """Restart a node at the same address."""
        self.do(lambda: self.lab.restart(node))

    def pause(self, node: str) -> None:
        """Suspend a node's process."""
        self.do(lambda: self.lab.pause(node))

    def resume(self, node: str) -> None:
        """Resume a suspended node."""
        self.do(lambda: self.lab.resume(node))

    def cut(self, a: str, b: str) -> None:
        """Block all traffic between two hosts."""
        self.do(lambda: self.lab.cut(a, b))

    def delay(self, a: str, b: str, seconds: float) -> None:
        """Add latency between two hosts."""
        self.do(lambda: self.lab.delay(a, b, seconds))

    def drop(self, a: str, b: str) -> None:
        """Discard the data in flight between two hosts and break their connections."""
        self.do(lambda: self.lab.drop(a, b))

    def heal(self) -> None:
        """Undo every cut and delay."""
        self.do(self.lab.heal)

    def heal_link(self, a: str, b: str) -> None:
        """Undo the cuts and delays between two hosts."""
        self.do(lambda: self.lab.heal(a, b))

    def enter(self, prompt: Prompt, node: str, line: str) -> None:
        """Send a line from a view's prompt to a node."""
        self.do(lambda: prompt.enter(node, line))

    @any_thread()
    def tick(self, seconds: float, run: Callable[[float], object] | None = None) -> None:
        """Advance by one playback step, in one to four equal parts with a frame after each.

        Args:
            seconds: The duration, on the lab's clock.
            run: The function that advances time, with any workload; None means `step`.
        """
        run = self.step if run is None else run
        began = time.perf_counter()
        steps = max(1, min(TICK_SAMPLES_MAX, round(seconds / SAMPLE_SECONDS)))
        for _ in range(steps):
            run(seconds / steps)
            self._is_playing = True
            try:
                self.sample()
            finally:
                self._is_playing = False
            if time.perf_counter() - began > TICK_WORK_SECONDS:
                break

    @any_thread()
    def advance_time(self, seconds: float) -> None:
        """Advance the lab's clock, recording frames along the way."""
        steps = max(1, min(self._samples_max, round(seconds / SAMPLE_SECONDS)))
        for _ in range(steps):
            self.step(seconds / steps)
            self.sample()

    def step(self, seconds: float) -> None:
        """Advance time to the next frame."""
        self.lab.run_for(seconds)

    @any_thread()
    def do(self, action: Callable[[], object]) -> None:
        """Run an action on the lab, recording a frame before and after it."""
        self.sample()
        action()
        self.sample()

    def _take_snapshot(self) -> Any:
        """Return the lab's state for the next frame."""
        return Internals(self.lab).brief_snapshot()

    def _events(self) -> list[Event]:
        """Return the events for the recording's log, in time order."""
        return list(self.lab.events)

    def add(self, recorder: Recorder, frame: Frame) -> None:
        """Add a frame, and the lab's events, to a recording."""
        if self.lab.closed:  # closed while sampling, so unresponsive nodes are not real failures
            return
        recorder.sync_events(self._events())
        last = recorder.last
        # In `sim`, only the sampling itself advances time between cells; skip such unchanged
        # frames. During playback, the player needs every frame to move on.
        gap_min = 0.0 if self._is_playing else SAMPLE_SECONDS / 2
        if last is None or last.state != frame.state or frame.time - last.time > gap_min:
            recorder.add(frame)
