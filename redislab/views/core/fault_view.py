"""`FaultView`, the base class of the views whose reader injects faults into a running lab.

It has what the single-server view and the multi-node views share: the menus of nodes and links,
the buttons that send signals and skip time, and sampling in real time.
"""

from __future__ import annotations

from abc import abstractmethod
from contextlib import suppress
from threading import Event as Flag
from typing import Any, ClassVar

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.views.core.controls import Control
from redislab.views.core.fault_menu import MENU_ACTIONS, describe
from redislab.views.core.prompt import owns_its_servers
from redislab.views.core.prompt_view import PromptView
from redislab.views.core.recording import Json, Recorder
from redislab.views.core.timed import TimedView
from redislab.worlds.base import CLIENT

SAMPLE_SECONDS = 0.25  # between two frames while time passes
# The lab's own methods. Watches have them too, and scripts store their names.
_OWN_FAULTS = [each.fault for each in MENU_ACTIONS.values() if not each.fault.is_composite]
NODE_ACTIONS = tuple(each.name for each in _OWN_FAULTS if each.target == "node")
LINK_ACTIONS = tuple(each.name for each in _OWN_FAULTS if each.target == "link")
# The methods of `lab.faults`, and their ends.
SERVER_ACTIONS = tuple(name for name, each in MENU_ACTIONS.items() if each.fault.is_composite)


class FaultView(PromptView, TimedView):
    """A view of a lab whose nodes and links the reader can break and repair.

    Args:
        watch: Records the frames: it has a `lab`, and the methods `sample` and `do`.
        recorder: The recorder to show.
        steps_time: Whether time advances only on request.
    """

    _link_actions: tuple[str, ...] = LINK_ACTIONS
    _server_actions: ClassVar[tuple[str, ...]] = ()  # only for views that replay a scenario

    def __init__(self, watch: Any, recorder: Recorder, *, steps_time: bool) -> None:
        super().__init__(recorder, steps_time=steps_time)
        self.watch = watch
        self._closed = Flag()

    @abstractmethod
    def _button_target(self) -> str:
        """Return the name of the node that the buttons act on."""

    @abstractmethod
    def _act_on_node(self, node: str, action: str) -> None:
        """Perform one of `NODE_ACTIONS`, which has been validated."""

    @abstractmethod
    def _act_on_link(self, a: str, b: str, action: str) -> None:
        """Perform one of the link actions, which has been validated."""

    @abstractmethod
    def _run(self, seconds: float) -> None:
        """Advance the lab's clock, for the buttons that skip time."""

    def close(self) -> None:
        """Stop sampling frames; the recording stays displayed."""
        self.hold()
        self._closed.set()
        self.publish()
        super().close()

    def refresh(self) -> None:
        """Sample a frame after a cell, which may have changed the lab directly."""
        if not self.is_over:
            self.watch.sample()

    @property
    def is_over(self) -> bool:
        """Whether the view or its lab was closed."""
        return self._closed.is_set() or self.watch.lab.closed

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

    def _node_buttons(self) -> list[Control]:
        """Return the buttons that kill, restart, freeze and resume a node."""

        def button(name: str, action: str) -> Control:
            def act() -> None:
                self._check_and_act(self._button_target(), action)

            item = MENU_ACTIONS[action].item
            caption = "" if action == "restart" else tr(item.label)
            return self.button(name, act, tr(item.hint), caption=caption)

        return [
            button("kill -9", "kill"),
            button(tr_noop("restart"), "restart"),
            button(tr_noop("pause"), "pause"),
            button(tr_noop("resume"), "resume"),
        ]

    @property
    def _actions(self) -> tuple[str, ...]:
        """What the menus offer. Servers that the lab did not start are never harmed."""
        offered = (*NODE_ACTIONS, *self._server_actions, *self._link_actions)
        return offered if owns_its_servers(self.watch.lab) else ()

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        own: dict[str, Json] = {"actions": [*self._actions], "real_time": not self._steps_time}
        return super()._abilities(live=live) | own | {"menu": describe(self._actions)}

    def receive(self, message: dict[str, Any]) -> None:
        """Handle a time step; raise ValueError for any other message."""
        if message.get("type") == "step":
            self.take_step(message.get("turn"))
        else:
            super().receive(message)

    def _handle_command(self, command: dict[str, Any]) -> None:
        if command.get("type") == "act":
            target, action = str(command.get("target")), str(command.get("action"))
            self.run_action(target, lambda: self._act(target, action))
        else:
            super()._handle_command(command)

    def _act(self, target: str, action: str) -> None:
        """Perform an action from the menu of a node, or of a link given as "a - b"."""
        if action not in self._actions:
            raise translated_refusal(ValueError, tr_noop("This lab does not offer that action."))
        a, _, b = target.partition(" - ")
        is_for_node = action not in LINK_ACTIONS
        if is_for_node and target in self.watch.lab.nodes:
            self._check_and_act(target, action)
        elif is_for_node or not self._has_link(a, b):
            raise translated_refusal(ValueError, tr_noop("The lab has no such node or link."))
        else:
            self._act_on_link(a, b, action)

    def _has_link(self, a: str, b: str) -> bool:
        return a != b and {a, b} <= {CLIENT, *self.watch.lab.backend.hosts}

    def _check_and_act(self, node: str, action: str) -> None:
        """Perform an action on a node, if the node's state allows it."""
        chosen, lab = MENU_ACTIONS[action], self.watch.lab
        chosen.check(lab, node)
        if chosen.fault.is_composite:
            self.watch.do(lambda: chosen.apply(lab, node))
        else:
            self._act_on_node(node, action)

    def _keep_sampling(self) -> None:
        """Record frames periodically until the view or the lab is closed."""
        while not self._closed.wait(SAMPLE_SECONDS) and not self.watch.lab.closed:
            with suppress(Exception):  # the lab was closed between two frames
                self.watch.sample()
