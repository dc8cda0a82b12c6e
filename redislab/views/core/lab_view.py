"""`LabView`, the base class of the views whose reader injects faults into a running lab.

It joins the parts that they share: a watch (`watch.py`), the clock (`timed.py`), the prompt
(`prompt.py`), the menus of nodes and links (`fault_menu.py`) and forks (`scenarios.py`). A subclass
picks its controls in `rows`, from the rows and buttons here and from its own.
"""

from collections.abc import Mapping, Sequence
from threading import Event as Flag
from threading import Thread
from typing import Any, ClassVar, Self, cast

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.lab import Lab
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core import fault_menu
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.prompt import Prompt, owns_its_servers
from redislab.views.core.recording import Json, Recorder, Recording
from redislab.views.core.repairs import REPAIR, Damage, damage_of, repair
from redislab.views.core.scenarios import Forks, ScenarioWatch
from redislab.views.core.timed import Playback
from redislab.views.core.watch import LabWatch
from redislab.views.core.writers import writer_controls
from redislab.worlds.any_thread import any_thread
from redislab.worlds.base import CLIENT


class LabView[AnyLab: Lab](View):
    """A view of a `LabWatch`, whose nodes and links the reader can break and repair.

    In `live` and `redis`, a thread samples a frame every quarter of a second until `close`. In
    `sim`, where time is frozen between cells, frames are sampled as time is advanced.

    Args:
        watch: The watch that records the lab and performs the reader's actions.
        recorder: The recorder to show; None means the watch's.
        steps_time: Whether time advances only on request; None means that it does in `sim`.

    Attributes:
        watch_class: The class of the watch that records this view's frames.
        kind: The kind of recording to show, if the watch records several kinds; otherwise "".
        hint: The line under the controls, if any, marked with `tr_noop`.
    """

    watch_class: ClassVar[type[Any]]
    kind = ""
    hint: ClassVar[str] = ""
    _prompt: Prompt
    _prompt_class: ClassVar[type[Prompt]] = Prompt
    _may_fork = True  # it also takes a `ScenarioWatch`
    _may_repair = True  # unless repairing the lab is the reader's task

    def __init__(
        self, watch: LabWatch, recorder: Recorder | None = None, *, steps_time: bool | None = None
    ) -> None:
        super().__init__(recorder or watch.recorder_of(self.kind))
        self.watch = watch
        self._closed = Flag()
        self._steps_time = watch.lab.world == "sim" if steps_time is None else steps_time
        self.cell_thread_only = self._steps_time
        self._prompt = self._prompt_class(self, lambda: self.watch.lab, self._node_choices)
        self._playback = Playback(
            self, has_outcome=lambda: self._has_outcome, steps_time=self._steps_time
        )
        can_fork = self._may_fork and isinstance(watch, ScenarioWatch)
        self._forks = Forks(self, self._closed) if can_fork else None
        if self.recorder.last is None or not watch.lab.closed:  # else show what was recorded
            watch.sample()
        if not self._steps_time:
            Thread(
                target=watch.keep_sampling, args=[self._closed], name="redislab-view", daemon=True
            ).start()

    @classmethod
    @any_thread()
    def of(cls, lab: Lab) -> Self:
        """Return a view of a lab."""
        make: Any = cls
        view: Self = make(cls.watch_class.of(lab))
        return view

    @classmethod
    def from_replay(
        cls, lab: Lab, run: Scenario, time: float | None = None, recording: Recording | None = None
    ) -> Self:
        """Replay a scenario on a fresh lab up to a given time, and return the lab's view.

        Args:
            lab: A lab created by `run.start`.
            run: The scenario to replay.
            time: The time to stop at, in seconds of the lab's clock; None means the end.
            recording: A recording of the run, whose frames the view starts with.
        """
        cls.watch_class.of(lab).replay_until(run, time, recording)
        return cls.of(lab)

    @property
    def lab(self) -> AnyLab:
        """The lab being shown: the original one, or the latest fork."""
        return cast("AnyLab", self.watch.lab)

    @property
    def is_over(self) -> bool:
        """Whether the view or its lab was closed."""
        return self._closed.is_set() or self.watch.lab.closed

    @property
    def _has_outcome(self) -> bool:
        """Whether the view's game, if it is one, has ended, which pauses playback once."""
        return False

    def close(self) -> None:
        """Stop sampling frames, and close all forks if the original lab is closed."""
        self.hold()
        self._closed.set()
        self.publish()
        super().close()
        if self._forks:
            self._forks.close()

    def refresh(self) -> None:
        """Sample a frame and update the selectors after a cell, which may have changed the lab."""
        if not self.is_over:
            self.watch.sample()
            self.update_choices()

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step."""
        self.watch.tick(seconds)

    def before_action(self) -> None:
        """Reopen a lab that is closed, if that is possible."""
        if self.watch.lab.closed:
            self.reopen()

    def reopen(self) -> None:
        """Fork the closed lab, so that the buttons still work after the lesson's last cell.

        Raises:
            RuntimeError: The view cannot fork, the run was in real time, or the view is closed.
        """
        if not self._forks or self.lab.world != "sim" or self._closed.is_set():
            raise translated_refusal(RuntimeError, tr_noop("the lab is closed; run its cell again"))
        self.fork()
        self.show_message(tr("The lab was closed. This is a new one with the same past."))

    def fork(self, time: float | None = None) -> AnyLab:
        """Rewind to a moment and continue from there in a new lab with the same history.

        The previously shown lab is left unchanged, because cells may still use it.

        Args:
            time: The moment, in seconds of the lab's clock; None means now.

        Raises:
            TypeError: This kind of view has no forks.
            WorldError: The world is not `sim`, so the run cannot be repeated.
        """
        self._require_forks().fork(time)
        return self.lab

    def load(self, scenario: Scenario | str | bytes) -> AnyLab:
        """Replay a scenario to its end and show the new lab, leaving the previous lab unchanged.

        Args:
            scenario: A scenario, or its JSON.

        Raises:
            TypeError: This kind of view has no forks.
            ValueError: The scenario is not valid for this kind of lab; a one-line message says why.
            WorldError: The world is not `sim`, so the replay would take real time.
        """
        self._require_forks().load(scenario)
        return self.lab

    def _require_forks(self) -> Forks:
        if not self._forks:
            raise TypeError(f"{type(self).__name__} cannot fork or load a scenario")
        return self._forks

    def switch_watch(self, watch: LabWatch, recorder: Recorder) -> None:
        """Switch the view and its buttons to another lab's watch and recorder."""
        self.hold()
        self.watch = watch
        self.show(recorder)
        self.update_choices()

    # -- controls --------------------------------------------------------------------------------

    def controls(self) -> list[Any]:
        """Return the rows of buttons, or none if the view is closed."""
        return [] if self._closed.is_set() else super().controls()

    def node_row(self) -> list[Control]:
        """Return a node selector and the buttons that act on the selected node."""
        return [self.node_choice(), *self._node_buttons()]

    def node_choice(self) -> Control:
        """Return the selector whose value is `node`."""
        return Control("choice", tr_noop("node"), options=self._node_choices())

    def link_row(self) -> list[Control]:
        """Return a link selector and the buttons that act on links."""
        return [
            Control("choice", tr_noop("link"), options=self._link_choices()),
            self.button(
                tr_noop("cut"),
                lambda: self.watch.cut(*self.link),
                tr("Block all traffic until you heal the link"),
            ),
            self.button(
                tr_noop("drop"),
                lambda: self.watch.drop(*self.link),
                tr("Lose the data in flight and reset the connections; new ones work"),
                caption=tr("Drop connections"),
            ),
            self.button(
                tr_noop("heal all"),
                self._heal,
                tr("Undo every cut and delay"),
                caption=tr("Heal all links"),
            ),
        ]

    def run_buttons(self) -> list[Control]:
        """Return the buttons that advance time by one and by ten seconds."""
        return [
            self.button(
                tr_noop("run 1 s"),
                lambda: self._run(1.0),
                tr("Jump one second ahead"),
                caption=tr("Skip 1 s"),
            ),
            self.button(
                tr_noop("run 10 s"),
                lambda: self._run(10.0),
                tr("Jump ten seconds ahead"),
                caption=tr("Skip 10 s"),
            ),
        ]

    def writer_buttons(self, find_hint: str) -> list[Control]:
        """Return the buttons that start a client and find lost writes (tooltip: `find_hint`).

        They need a `WriterWatch`.
        """
        return writer_controls(self, find_hint)

    def _node_buttons(self) -> list[Control]:
        """Return the buttons that kill, restart, freeze and resume a node."""

        def button(name: str, action: str) -> Control:
            def act() -> None:
                fault_menu.act_on_node(self.watch, self.node, action)

            item = fault_menu.MENU_ACTIONS[action].item
            caption = "" if action == "restart" else tr(item.label)
            return self.button(name, act, tr(item.hint), caption=caption)

        return [
            button("kill -9", "kill"),
            button(tr_noop("restart"), "restart"),
            button(tr_noop("pause"), "pause"),
            button(tr_noop("resume"), "resume"),
        ]

    def _run(self, seconds: float) -> None:
        """Advance the lab's clock, for the buttons that pass time."""
        self.watch.advance_time(seconds)

    def _heal(self) -> None:
        """Undo all network cuts and delays."""
        self.watch.heal()

    @property
    def node(self) -> str:
        """The selected node."""
        return str(self.panel["node"].value)

    @property
    def link(self) -> tuple[str, str]:
        """The two hosts of the selected link."""
        a, b = str(self.panel["link"].value).split(" - ")
        return a, b

    def update_choices(self) -> None:
        """Update the node and link selectors, keeping each selection if it still exists."""
        for name, options in (("node", self._node_choices()), ("link", self._link_choices())):
            if name in self.panel:
                self.panel[name].set_options(options)
        self._prompt.publish()

    def _node_choices(self) -> list[str]:
        lab = self.watch.lab
        return lab.roles.named() if owns_its_servers(lab) else list(lab.nodes)

    def _link_choices(self) -> list[str]:
        names = self._node_choices()
        links = [f"{a} - {b}" for at, a in enumerate(names) for b in names[at + 1 :]]
        return links + [f"client - {name}" for name in names]

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Apply a recording's featured controls, suggested commands, and selected node and link."""
        super().restore_controls(meta)
        for target in meta.get("controls", {}).get("selected", ()):
            self._select(str(target))

    # -- commands from the drawing ---------------------------------------------------------------

    @property
    def _actions(self) -> tuple[str, ...]:
        """What the menus offer. Servers that the lab did not start are never harmed."""
        return self.watch.menu_actions if owns_its_servers(self.watch.lab) else ()

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        abilities: dict[str, Json] = super()._abilities(live=live) | {
            "actions": [*self._actions],
            "real_time": not self._steps_time,
            "menu": fault_menu.describe(self._actions),
        }
        if not live:  # a live view has them in its panel
            fields = [name for name in ("node", "link") if name in self.panel]
            abilities["selected"] = [self.panel[name].value for name in fields]
        if self._forks:
            abilities["forks"] = live and self.lab.world == "sim"
        if self.hint:
            abilities["hint"] = tr(self.hint)
        if live and self.next_step() == REPAIR and self._damage().is_total:
            abilities["hint"] = tr("No server is running, so nothing will recover by itself.")
        return abilities

    def next_step(self) -> str:
        """Also offer the repair whenever no server is left."""
        return REPAIR if self._damage().is_total else super().next_step()

    def _way_out(self, available: Sequence[str]) -> str:
        damage = self._damage()
        return REPAIR if damage.nodes or (damage and not available) else super()._way_out(available)

    def _control_state(self) -> object:
        return super()._control_state(), self._damage().nodes

    def _damage(self) -> Damage:
        can_repair = self._may_repair and "restart" in self._actions and not self.watch.lab.closed
        return damage_of(self.watch.lab) if can_repair else Damage()

    def _repair(self) -> None:
        if not self._damage():
            raise translated_refusal(ValueError, tr_noop("There is nothing to repair."))
        repair(self.watch)
        self.update_choices()

    def _handle_command(self, command: dict[str, Any]) -> None:
        if command.get("type") == "act" and command.get("action") == REPAIR:
            self.run_action(tr_noop("Repair the lab"), self._repair)
        elif command.get("type") == "act":
            target, action = str(command.get("target")), str(command.get("action"))
            self.run_action(target, lambda: self._act(target, action))
        else:
            super()._handle_command(command)

    def receive(self, message: dict[str, Any]) -> None:
        """Handle a time step or a fork, or select the node or link that the reader clicked."""
        if message.get("type") == "step":
            super().receive(message)
        elif self._forks and message.get("type") in Forks.MESSAGES:
            self._forks.receive(message)
        else:
            self._select(str(message.get("target", "")))

    def _enter(self, node: str, line: str) -> None:
        self.watch.enter(self._prompt, node, line)

    def _act(self, target: str, action: str) -> None:
        """Perform an action from the menu of a node, or of a link given as "a - b"."""
        if action not in self._actions:
            raise translated_refusal(ValueError, tr_noop("This lab does not offer that action."))
        a, _, b = target.partition(" - ")
        is_for_node = action not in fault_menu.LINK_ACTIONS
        if is_for_node and target in self.watch.lab.nodes:
            fault_menu.act_on_node(self.watch, target, action)
        elif is_for_node or not self._has_link(a, b):
            raise translated_refusal(ValueError, tr_noop("The lab has no such node or link."))
        else:
            fault_menu.act_on_link(self.watch, a, b, action)
        self.update_choices()  # a restart brings a removed node back
        self._select(target)

    def _has_link(self, a: str, b: str) -> bool:
        return a != b and {a, b} <= {CLIENT, *self.watch.lab.backend.hosts}

    def _select(self, target: str) -> None:
        """Select a node or a link in the controls, if they offer it."""
        field = "link" if " - " in target else "node"
        reversed_target = " - ".join(reversed(target.split(" - ")))
        for chosen in (target, reversed_target):
            if field in self.panel and chosen in self.panel[field].values:
                self.panel[field].value = chosen
