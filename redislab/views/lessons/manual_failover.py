"""The manual failover view: servers, a client with a fixed address, and a running clock.

The reader performs the steps of `ManualFailoverWatch` with buttons, with the servers' menus, or by
typing commands at the prompt. In `live` and `redis` the clock is real time. In `sim`, pausing the
player gains nothing during an incident: the next step is charged the time that the reader took.
"""

import html
import time
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, cast

from redislab.i18n import tr, tr_noop
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.replication.lab import ReplicationLab
from redislab.views.core.controls import Control
from redislab.views.core.fallback import cell_text, fallback_for, table_html
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Json, Recording
from redislab.views.core.script import lab_of, replay_script
from redislab.views.lessons.manual_failover_steps import next_commands
from redislab.views.lessons.manual_failover_watch import (
    AFTER_STEP_SECONDS,
    QUIET_SECONDS,
    Incident,
    ManualFailoverWatch,
    scoreboard_head,
)
from redislab.views.topologies.node_rows import node_rows

__all__ = [
    "QUIET_SECONDS",
    "Incident",
    "ManualFailoverView",
    "ManualFailoverWatch",
]

THINK_SECONDS_MAX = 120.0  # in `sim`, the most time that a reader is charged for one step
STEP_ACTIONS = ("promote", "point", "follow")
"""The operator's steps in the menu of a server."""


class ManualFailoverView(LabView[ReplicationLab]):
    """A view of servers, a client and a clock, with a button for each failover step.

    Args:
        watch: The watch to display.
        clock: Returns the reader's real time in seconds; in `sim` each step is charged by it.

    Attributes:
        watch: The watch that records the lab and performs the failover steps.
    """

    watch: ManualFailoverWatch
    featured = ("let the master die", "look", "count the losses")
    _may_repair = False
    _is_guided = False
    hint = tr_noop(
        "Click a server to promote it or point the client at it, or type commands below."
    )

    def __init__(
        self, watch: ManualFailoverWatch, *, clock: Callable[[], float] = time.monotonic
    ) -> None:
        super().__init__(watch)
        self._clock = clock
        self._last_press_at = clock()
        self._played_seconds = 0.0  # of the lab's clock, since the last step
        self._is_just_staged = False

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> ManualFailoverView:
        """Return the view that results from replaying a script up to a time of the lab's clock."""
        watch = ManualFailoverWatch(
            cast("ReplicationLab", lab_of(script_data)), **script_data["made"]
        )
        replay_script(watch, script_data, time)
        view = cls(watch)
        view._is_just_staged = watch.in_incident and not watch.incidents[-1].steps
        return view

    def guide(self) -> None:
        """Keep suggesting the commands that the failover needs next, whichever server has died."""
        self._is_guided = True
        self._prompt.keep_suggesting(lambda frame: next_commands(self.lab, frame.state))
        self._controls_changed()

    def restore_controls(self, meta: Mapping[str, Any]) -> None:
        """Apply a recording's featured controls and suggestions, including those of `guide`."""
        super().restore_controls(meta)
        if meta.get("controls", {}).get("guided"):
            self.guide()

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        abilities = super()._abilities(live=live)
        return abilities | {"guided": True} if self._is_guided and not live else abilities

    def rows(self) -> list[list[Control]]:
        """Return the controls that start an incident and respond to it."""
        names = list(self.watch.lab.nodes)
        step = self._step
        return [
            [
                self.button(
                    tr_noop("let the master die"),
                    self._begin_incident,
                    tr("Start a run and its clock"),
                ),
                step(
                    tr_noop("look"),
                    self.watch.look,
                    tr("INFO replication on every server"),
                    tr("Look at offsets"),
                ),
                step(
                    tr_noop("count the losses"),
                    self.watch.finish,
                    tr("End the run and check every write"),
                ),
            ],
            [
                Control("choice", tr_noop("server"), options=names, width="14rem"),
                step("replicaof no one", self._promote, tr("Promote it"), "REPLICAOF NO ONE"),
                step(
                    tr_noop("point the client at it"),
                    self._point_client,
                    tr("Give the client its address"),
                ),
                step(
                    tr_noop("start it again"), self._restart, tr("Restart it and heal the network")
                ),
            ],
            [
                Control(
                    "choice", tr_noop("its master"), options=names, value=names[-1], width="14rem"
                ),
                step(
                    tr_noop("replicaof its master"),
                    self._follow_master,
                    tr("Make the selected server a replica of this master"),
                    tr("REPLICAOF its master"),
                ),
            ],
            self.time_controls(),
        ]

    @property
    def server(self) -> str:
        """The selected server, which the buttons act on."""
        return str(self.panel["server"].value)

    @property
    def master(self) -> str:
        """The server selected as the new master of `server`."""
        return str(self.panel["its master"].value)

    def receive(self, message: dict[str, Any]) -> None:
        """Select the server that the reader clicked in the drawing, or handle a time step."""
        super().receive(message)
        if message.get("target") in self.panel["server"].values:
            self.panel["server"].value = message["target"]

    def pass_time(self, seconds: float) -> None:
        """Advance time by one playback step, which the next step is not charged for again."""
        before = self.watch.lab.now
        super().pass_time(seconds)
        self._played_seconds += self.watch.lab.now - before

    @property
    def _actions(self) -> tuple[str, ...]:
        return (*STEP_ACTIONS, *super()._actions)

    def _act(self, target: str, action: str) -> None:
        watch = self.watch
        steps: dict[str, Callable[[], object]] = {
            "promote": lambda: watch.promote(target),
            "point": lambda: watch.point(target),
            "follow": lambda: watch.follow(target, self._new_master(target)),
            "restart": lambda: watch.restart(target),
        }
        if action in steps and target not in watch.lab.nodes:
            raise translated_refusal(ValueError, tr_noop("The lab has no such server."))
        if action == "restart" and not watch.in_incident:
            watch.restart_server(target)
        else:
            self._run_timed(steps.get(action, partial(super()._act, target, action)))

    def _new_master(self, replica: str) -> str:
        """Return the server that the operator promoted last, for another server to follow."""
        steps = self.watch.incidents[-1].steps if self.watch.in_incident else []
        promoted = [step.node for step in steps if step.what == "promote"]
        if not promoted:
            raise translated_refusal(
                ValueError, tr_noop("There is no new master yet. Promote a replica first.")
            )
        if promoted[-1] == replica:
            raise translated_refusal(
                ValueError,
                tr_noop("{server} is the new master. Choose another server."),
                server=replica,
            )
        return promoted[-1]

    def _enter(self, node: str, line: str) -> None:
        self._run_timed(partial(super()._enter, node, line))

    def _step(
        self, label: str, action: Callable[[], object], hint: str, caption: str = ""
    ) -> Control:
        """Return a button whose action is charged the reader's thinking time."""
        return self.button(label, lambda: self._run_timed(action), hint, caption=caption)

    def _promote(self) -> None:
        self.watch.promote(self.server)

    def _point_client(self) -> None:
        self.watch.point(self.server)

    def _restart(self) -> None:
        self.watch.restart(self.server)

    def _follow_master(self) -> None:
        self.watch.follow(self.server, self.master)

    def _begin_incident(self) -> None:
        # This button can take over a recording, whose replay has then killed the master already.
        is_staged, self._is_just_staged = self._is_just_staged, False
        if not is_staged:
            self.watch.begin()
        self._restart_stopwatch()

    def _restart_stopwatch(self) -> None:
        self._last_press_at, self._played_seconds = self._clock(), 0.0

    def _run_timed(self, action: Callable[[], object]) -> None:
        """Run an action after advancing the clock by the time the reader took.

        In `sim`, `AFTER_STEP_SECONDS` pass afterward so that the effect is visible. They are
        deducted from the next step.
        """
        took = self._clock() - self._last_press_at - self._played_seconds - AFTER_STEP_SECONDS
        in_sim = self.watch.lab.world == "sim"
        self._is_just_staged = False
        if in_sim and self.watch.in_incident:
            self.watch.think(min(max(took, 0.0), THINK_SECONDS_MAX))
        self._restart_stopwatch()
        action()
        if in_sim:
            self.watch.think(AFTER_STEP_SECONDS)
        self._restart_stopwatch()


@fallback_for("byhand")
def _manual_failover_fallback(recording: Recording) -> str:
    if not recording.frames:
        return f"<p>{tr('Nothing was recorded.')}</p>"
    state: dict[str, Any] = dict(recording.frames[-1].state)
    state["acknowledged"] += state["lost"]  # as the picture counts them
    if not state["over"]:
        missing = state.get("missing")
        state["lost"] = "?" if missing is None else missing
    summary = tr(
        "The client writes to {server}. Writes: {acknowledged} acknowledged, {failed} failed,"
        " {lost} acknowledged and lost. Downtime: {downtime} s.",
        server=state["client"] or tr("no server yet"),
        **{name: cell_text(state[name]) for name in ("acknowledged", "failed", "lost", "downtime")},
    )
    servers = node_rows(state["nodes"], ("name", "state", "role", "follows"))
    nodes = table_html((tr("server"), tr("state"), tr("role"), tr("follows")), servers)
    names = ("number", "heir", "downtime", "failed", "lost")
    rows = node_rows(recording.meta["runs"], names)
    runs = table_html(scoreboard_head(), rows, numbers=(0, 2, 3, 4))
    return f"<p>{html.escape(summary)}</p>{nodes}{runs}"
