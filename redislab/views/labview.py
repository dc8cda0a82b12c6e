"""What the views of labs with several nodes have in common.

`LabWatch` is the logic: it takes frames of a lab while time passes, and does to nodes and links
what the buttons say, all through the lab. `LabView` puts a recorder of a watch into a notebook,
with the buttons for faults and, in `sim`, for time.

In `sim` time stands still between cells, unless the reader lets it run (`timed.py`).
"""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Callable
from contextlib import suppress
from threading import Event as Flag
from threading import RLock, Thread
from typing import Any, ClassVar, Literal, Self

from redislab.labs.network import NetworkLab
from redislab.labs.refusals import refusal
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.controls import Control
from redislab.views.recording import Frame, Recorder, Recording
from redislab.views.timed import TimedView

SAMPLE_SECONDS = 0.25  # between two frames while time passes
SAMPLES_MAX = 240  # of one `run_for`: a long wait is sampled more coarsely
TICK_SAMPLES_MAX = 4  # of one step
TICK_WORK_SECONDS = 0.25  # a step that takes longer is cut short

Signal = Literal["kill", "pause", "resume"]


def check_signal(lab: Any, node: str, action: Signal) -> None:
    """Raise a refusal if a signal would not change a node, so that its button gives an answer."""
    state = lab.place.state(node)
    if state not in {"running", "paused"}:
        raise refusal(ValueError(f'{node} is not running. Press "restart" to bring it back.'))
    if (action, state) == ("pause", "paused"):
        raise refusal(ValueError(f"{node} is already paused."))
    if (action, state) == ("resume", "running"):
        raise refusal(ValueError(f"{node} is not paused."))


class LabWatch(ABC):
    """Watches a lab and does what the buttons of its views say.

    Attributes:
        lab: which one.
    """

    def __init__(self, lab: NetworkLab) -> None:
        self.lab = lab
        self._lock = RLock()  # the thread that watches and the cell that acts both take frames

    @classmethod
    def of(cls, lab: Any) -> Self:
        """The one that takes the pictures for all views of a lab that show the same."""
        if cls.__name__ not in lab.beside:
            lab.beside[cls.__name__] = cls(lab)
        watch: Self = lab.beside[cls.__name__]
        return watch

    @abstractmethod
    def sample(self) -> None:
        """Record a frame now."""

    def kill(self, node: str) -> None:
        """`kill -9` a node."""
        self.do(lambda: self.lab.kill(node))

    def restart(self, node: str) -> None:
        """Start it again at the same address."""
        self.do(lambda: self.lab.restart(node))

    def pause(self, node: str) -> None:
        """Let its process stand still."""
        self.do(lambda: self.lab.pause(node))

    def resume(self, node: str) -> None:
        """Let it go on."""
        self.do(lambda: self.lab.resume(node))

    def cut(self, a: str, b: str) -> None:
        """Let nothing through between two hosts."""
        self.do(lambda: self.lab.cut(a, b))

    def delay(self, a: str, b: str, seconds: float) -> None:
        """Let everything between two hosts take longer."""
        self.do(lambda: self.lab.delay(a, b, seconds))

    def drop(self, a: str, b: str) -> None:
        """Lose what is under way between two hosts, and break their connections."""
        self.do(lambda: self.lab.drop(a, b))

    def heal(self) -> None:
        """Undo every cut and delay."""
        self.do(self.lab.heal)

    def tick(self, seconds: float, run: Callable[[float], object] | None = None) -> None:
        """Let a short time pass that the reader sees go by, in one to four steps of one length.

        Args:
            seconds: how long, on the lab's clock.
            run: lets time pass, with whatever is done meanwhile; None is `step`.
        """
        run = self.step if run is None else run
        began = time.perf_counter()
        steps = max(1, min(TICK_SAMPLES_MAX, round(seconds / SAMPLE_SECONDS)))
        for _ in range(steps):
            run(seconds / steps)
            self.sample()
            if time.perf_counter() - began > TICK_WORK_SECONDS:
                break

    def let_pass(self, seconds: float) -> None:
        """Let time pass on the lab's clock, recording as it does."""
        steps = max(1, min(SAMPLES_MAX, round(seconds / SAMPLE_SECONDS)))
        for _ in range(steps):
            self.step(seconds / steps)
            self.sample()

    def step(self, seconds: float) -> None:
        """Let time pass until the next frame."""
        self.lab.run_for(seconds)

    def do(self, action: Callable[[], object]) -> None:
        """Do something to the lab, with a frame before it and one after it."""
        self.sample()
        action()
        self.sample()

    def add(self, recorder: Recorder, frame: Frame) -> None:
        """Add a frame, and the lab's events, to a recording."""
        if self.lab.closed:  # while the frame was taken: who did not answer had ended with the lab
            return
        recorder.take_events(self.lab.events)
        last = recorder.last
        # In `sim` time stands still between cells but for the asking itself: nothing has changed.
        if last is None or last.state != frame.state or frame.time - last.time > SAMPLE_SECONDS / 2:
            recorder.add(frame)


class LabView(TimedView):
    """A view of a watch: its buttons, and the thread that keeps looking where time goes by itself.

    In `live` and `redis` a thread takes a frame every quarter of a second until `close`; in `sim`,
    where time stands still between cells, frames are taken as time is made to pass.
    """

    watched_by: ClassVar[type[Any]]
    """What takes its pictures."""

    def __init__(self, watch: LabWatch, recorder: Recorder) -> None:
        super().__init__(recorder, steps_time=watch.lab.world == "sim")
        self.watch = watch
        self._closed = Flag()
        if recorder.last is None or not watch.lab.closed:  # of that one, what was recorded
            watch.sample()
        if not self._steps_time:
            Thread(target=self._keep_sampling, name="redislab-view", daemon=True).start()

    @classmethod
    def of(cls, lab: Any) -> Self:
        """The view of a lab."""
        make: Any = cls
        view: Self = make(cls.watched_by.of(lab))
        return view

    @classmethod
    def revived(
        cls, lab: Any, run: Scenario, time: float | None = None, seen: Recording | None = None
    ) -> Self:
        """The view of a lab, at its beginning, that is brought to a moment of a run.

        Args:
            lab: made by `run.start`.
            run: what was done.
            time: in seconds of the lab's clock; None is the end.
            seen: what was recorded of it, which the view begins with.
        """
        cls.watched_by.of(lab).go_to(run, time, seen)
        return cls.of(lab)

    def close(self) -> None:
        """Take no more frames; what was recorded stays on show."""
        self.hold()
        self._closed.set()
        self.publish()
        super().close()

    def refresh(self) -> None:
        """Take a frame after a cell that did something to the lab itself."""
        if not self._closed.is_set() and not self.watch.lab.closed:
            self.watch.sample()
            self.offer()

    @property
    def is_over(self) -> bool:
        """Whether the view or its lab was closed."""
        return self._closed.is_set() or self.watch.lab.closed

    def controls(self) -> list[Any]:
        """The rows of buttons; none for a view that is closed."""
        return [] if self._closed.is_set() else super().controls()

    def before_action(self) -> None:
        """Reopen a lab that is closed, if that is possible."""
        if self.watch.lab.closed:
            self.reopen()

    def reopen(self) -> None:
        """Go on although the lab is closed.

        Raises:
            RuntimeError: nothing is left to go on with.
        """
        raise refusal(RuntimeError("the lab is closed; run its cell again"))

    def node_row(self) -> list[Control]:
        """A node to choose, and what can be done to it."""
        return [
            Control("choice", "node", options=self._nodes()),
            self.button("kill -9", lambda: self._signal("kill"), "kill the process"),
            self.button("restart", lambda: self.watch.restart(self.node), "start it again"),
            self.button("pause", lambda: self._signal("pause"), "SIGSTOP: it stands still"),
            self.button("resume", lambda: self._signal("resume"), "SIGCONT"),
        ]

    def _signal(self, action: Signal) -> None:
        check_signal(self.watch.lab, self.node, action)
        getattr(self.watch, action)(self.node)

    def link_row(self) -> list[Control]:
        """A link to choose, and what can be done to links."""
        return [
            Control("choice", "link", options=self._links()),
            self.button("cut", lambda: self.watch.cut(*self.link), "let nothing through"),
            self.button(
                "drop", lambda: self.watch.drop(*self.link), "lose what is under way, once"
            ),
            self.button("heal all", self._heal, "undo every cut and delay"),
        ]

    def run_buttons(self) -> list[Control]:
        """Let a second pass, or ten."""
        return [
            self.button("run 1 s", lambda: self._run(1.0), "let a second pass"),
            self.button("run 10 s", lambda: self._run(10.0), "let ten seconds pass"),
        ]

    def _run(self, seconds: float) -> None:
        self.watch.let_pass(seconds)

    def _heal(self) -> None:
        self.watch.heal()

    @property
    def node(self) -> str:
        """The node that is chosen."""
        return str(self.panel["node"].value)

    @property
    def link(self) -> tuple[str, str]:
        """The two hosts of the link that is chosen."""
        a, b = str(self.panel["link"].value).split(" - ")
        return a, b

    def go_on_with(self, watch: LabWatch, recorder: Recorder) -> None:
        """Show another lab from now on; the buttons are for that one."""
        self.hold()
        self.watch = watch
        self.show(recorder)
        self.offer()

    def offer(self) -> None:
        """Offer the nodes and links that there are now; what is chosen stays so if it is there."""
        for name, there in (("node", self._nodes()), ("link", self._links())):
            if name in self.panel:
                self.panel[name].offer(there)

    def _nodes(self) -> list[str]:
        return list(self.watch.lab.nodes)

    def _links(self) -> list[str]:
        names = self._nodes()
        links = [f"{a} - {b}" for at, a in enumerate(names) for b in names[at + 1 :]]
        return links + [f"client - {name}" for name in names]

    def pass_time(self, seconds: float) -> None:
        """Let a short time pass."""
        self.watch.tick(seconds)

    def receive(self, message: dict[str, Any]) -> None:
        """A step of time, or a node or a link that was pressed: the buttons are for it now."""
        if message.get("type") == "step":
            self.take_step(message.get("turn"))
            return
        target = str(message.get("target", ""))
        field = "link" if " - " in target else "node"
        back = " - ".join(reversed(target.split(" - ")))
        for chosen in (target, back):
            if field in self.panel and chosen in self.panel[field].values:
                self.panel[field].value = chosen

    def _keep_sampling(self) -> None:
        while not self._closed.wait(SAMPLE_SECONDS) and not self.watch.lab.closed:
            with suppress(Exception):  # the lab was closed between two frames
                self.watch.sample()
