"""A lesson widget on Cluster gossip: pings between nodes, and each node's latest pongs.

`GossipView` advances a `Bus` (`experiments/gossip/model.py`, the model that the charts also use).
Each frame records the messages sent and, for each pair of nodes, the age of the last known pong:
whether it was received directly or learned through gossip, whether the other node is known at all,
and whether it is suspected (`fail?`) or marked as failed (`fail`). Frames do not depend on their
source, so the CLUSTER NODES replies of real nodes can be drawn the same way.
"""

from collections import deque
from collections.abc import Mapping
from math import isinf
from typing import Any

from redislab.cluster.timing import CRON_HZ
from redislab.experiments.gossip.analysis import DEFAULT_TIMEOUT, max_messages_per_node
from redislab.experiments.gossip.model import (
    Bus,
    BusEvent,
    Node,
    SentMessage,
    add_node,
    make_bus,
    run,
    silence,
    step,
    wake,
)
from redislab.i18n import tr, tr_label, tr_noop, trc
from redislab.i18n.names import unknown_name
from redislab.i18n.records import tr_record
from redislab.labs.core.refusals import translated_refusal
from redislab.views.core.controls import Control
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Json, Recorder, Recording
from redislab.views.core.script import Script, replay_script, scripted
from redislab.views.core.timed import TICK_SECONDS, Playback
from redislab.views.lessons.gossip_prompt import GossipPrompt, name_of
from redislab.worlds import progress

NODES_MIN, NODES_MAX = 3, 16
NODE_TIMEOUT_CHOICES = (1.0, 2.0, 5.0, DEFAULT_TIMEOUT)
TITLE = tr_noop("Gossip between cluster nodes")
FRAME_SECONDS = 0.2
FRAMES_MAX = 150  # some 150 kB with a dozen nodes, besides the frames at changes
TRUST_GOSSIP_LABEL = tr_noop("believe gossip (Redis 4)")
RATE_SECONDS = 1.0  # the window over which the message rate is measured

LETTER_MEANINGS = {
    "-": "itself",
    ".": "not known",
    "p": "received a PONG",
    "g": "learned through gossip",
    "s": "fail?",
    "x": "fail",
}
"""The meaning of each letter in a frame's `letter_rows` field."""


class GossipView(View):
    """An interactive model of cluster gossip, in which the reader can add and silence nodes.

    Nodes are named n1, n2 and so on. At the prompt, each reports what it knows about the others.

    Args:
        nodes: The initial number of nodes.
        timeout: Their `cluster-node-timeout`, in seconds.
        trusts: Whether a gossip entry counts as a pong, as it does since Redis 4.0.
        seed: The random seed.
        title: The title, also used by screen readers.

    Attributes:
        bus: The current state of the cluster model.
        script: The log of the steps performed on the view so far.

    Raises:
        ValueError: There are too few or too many nodes to draw, or the timeout is not positive.
    """

    _joined_at: float | None  # of the newest node, until all know it
    featured = ("add a node", TRUST_GOSSIP_LABEL, "new cluster")
    cell_thread_only = True
    _prompt: GossipPrompt

    def __init__(
        self,
        nodes: int = 12,
        timeout: float = 5.0,
        *,
        trusts: bool = True,
        seed: int = 0,
        title: str = TITLE,
    ) -> None:
        self._title = title
        self._seed = seed
        self._pending_ticks = 0.0  # tenths of a second requested but not yet simulated
        init_args = {
            "nodes": nodes,
            "timeout": timeout,
            "trusts": trusts,
            "seed": seed,
            "title": title,
        }
        self.script = Script(lambda: self.now, init_args)
        super().__init__(self._start_cluster(nodes, timeout, trusts=trusts))
        self._playback = Playback(self)

    @classmethod
    def from_script(cls, script_data: Mapping[str, Any], time: float) -> GossipView:
        """Return the view that results from replaying a script up to a time in seconds."""
        view = cls(**script_data["made"])
        replay_script(view, script_data, time)
        return view

    def advance_to(self, time: float) -> None:
        """Advance the model's clock to a given time."""
        if time - self.now > 1 / (2 * CRON_HZ):
            self.run_for(time - self.now)

    # -- what a reader does ----------------------------------------------------------------------

    def run_for(self, seconds: float) -> None:
        """Advance time, recording a frame every fifth of a second."""
        ticks = round(seconds * CRON_HZ)
        ticks_per_frame = round(FRAME_SECONDS * CRON_HZ)
        for done in range(1, ticks + 1):
            self._tick()
            progress.report_clock(self.now)
            if done % ticks_per_frame == 0 or done == ticks:
                self.recorder.sample()

    @scripted
    def add(self) -> str:
        """Add a node, introduce it to one existing node, and return its name.

        Raises:
            ValueError: No more nodes can be drawn, or all nodes are silent.
        """
        # The largest initial cluster still has room for one more node.
        if len(self.bus.nodes) > NODES_MAX:
            raise translated_refusal(
                ValueError,
                tr_noop("the picture is full at {count} nodes"),
                count=len(self.bus.nodes),
            )
        talking = [node.number for node in self.bus.nodes if node.number not in self.bus.silent]
        if not talking:
            raise translated_refusal(
                ValueError, tr_noop("all nodes are frozen, so none could meet a new node")
            )
        seed_node = talking[0]
        new = name_of(add_node(self.bus, seed_node))
        most = max_messages_per_node(len(self.bus.nodes), self.bus.timeout)
        self.recorder.set_meta(names=self.names, most=most)
        self._joined_at = self.now
        self._record_action(
            new, "joins", tr("introduced to {node} by MEET", node=name_of(seed_node))
        )
        return new

    @scripted
    def silence(self, name: str) -> None:
        """Stop a node from sending messages; raise ValueError if there is no such node."""
        number = self._node_index(name)
        if number not in self.bus.silent:
            silence(self.bus, number)
            self._record_action(name, "freezes")

    @scripted
    def wake(self, name: str) -> None:
        """Let a silenced node send again; raise ValueError if there is no such node."""
        number = self._node_index(name)
        if number in self.bus.silent:
            wake(self.bus, number)
            self._record_action(name, "resumes")

    @scripted
    def trust(self, *, others: bool) -> None:
        """Set whether gossip entries count as pongs; before Redis 4.0 they did not."""
        if self.bus.trust_gossip != others:
            self.bus.trust_gossip = others
            self._record_action(tr("all nodes"), "trust gossip" if others else "ignore gossip")

    def restart(self, nodes: int, timeout: float) -> None:
        """Start over with a new cluster; raise ValueError for invalid parameters."""
        self.hold()
        init_args = {
            **self.script.init_args,
            "nodes": nodes,
            "timeout": timeout,
            "trusts": self.bus.trust_gossip,
        }
        self.script = Script(lambda: self.now, init_args)
        self.show(self._start_cluster(nodes, timeout, trusts=self.bus.trust_gossip))
        self._sync_controls()

    @property
    def names(self) -> list[Json]:
        """The names of the nodes."""
        return [name_of(node.number) for node in self.bus.nodes]

    @property
    def now(self) -> float:
        """Seconds since the view began."""
        return self.bus.now - self._start_time

    # -- in a notebook ---------------------------------------------------------------------------

    @property
    def is_over(self) -> bool:
        """Always False, because the model has no lab that could be closed."""
        return False

    def pass_time(self, seconds: float) -> None:
        """Advance by a short time, carrying any remainder below 0.1 s over to the next call."""
        self._pending_ticks += seconds * CRON_HZ
        ticks, self._pending_ticks = divmod(self._pending_ticks + 1e-9, 1)
        if ticks:
            self.run_for(ticks / CRON_HZ)

    def rows(self) -> list[list[Control]]:
        """Return the controls for the cluster, its nodes, and time."""
        timeouts = [
            (f"{one:g} s", one) for one in sorted({*NODE_TIMEOUT_CHOICES, self.bus.timeout})
        ]
        return [
            [
                Control(
                    "number",
                    tr_noop("nodes"),
                    value=self.bus.masters,
                    minimum=NODES_MIN,
                    maximum=NODES_MAX,
                    width="190px",
                ),
                Control(
                    "choice",
                    tr_noop("timeout"),
                    options=timeouts,
                    value=self.bus.timeout,
                    width="190px",
                ),
                self.button(
                    tr_noop("new cluster"), self._restart, tr("Start over with these settings")
                ),
                Control(
                    "check",
                    TRUST_GOSSIP_LABEL,
                    self._apply_trust_setting,
                    caption=tr("Count gossip as a PONG (Redis 4.0+)"),
                    value=self.bus.trust_gossip,
                ),
            ],
            [
                self.button(
                    tr_noop("add a node"), self.add, tr("Introduce a new node with CLUSTER MEET")
                ),
                Control("choice", tr_noop("node"), options=map(str, self.names), width="190px"),
                self.button(
                    tr_noop("silence"),
                    self._silence,
                    tr("Stop the node from sending"),
                    caption=tr("Freeze"),
                ),
                self.button(
                    tr_noop("wake"), self._wake, tr("Let the node send again"), caption=tr("Resume")
                ),
            ],
            [
                *self.time_controls(),
                self.button(
                    tr_noop("step"),
                    lambda: self.run_for(TICK_SECONDS),
                    tr("Advance by 0.1 seconds"),
                ),
            ],
        ]

    def receive(self, message: dict[str, Any]) -> None:
        """Handle a time step, a click on a node, or a choice from the node's menu."""
        if message.get("type") == "step":
            self.take_step(message.get("turn"))
        elif message.get("target") in self.names:
            self.panel["node"].value = message["target"]
            actions = {"pause": self._silence, "resume": self._wake}
            if action := actions.get(str(message.get("action"))):
                self.run_action(message["target"], action)

    def _abilities(self, *, live: bool) -> dict[str, Json]:
        return {**super()._abilities(live=live), "actions": ["pause", "resume"]}

    @property
    def _selected_node(self) -> str:
        return str(self.panel["node"].value)

    def _silence(self) -> None:
        node = self._selected_node
        if self._node_index(node) in self.bus.silent:
            raise translated_refusal(ValueError, tr_noop("{node} is already frozen."), node=node)
        self.silence(node)

    def _wake(self) -> None:
        node = self._selected_node
        if self._node_index(node) not in self.bus.silent:
            raise translated_refusal(ValueError, tr_noop("{node} is not frozen."), node=node)
        self.wake(node)

    def _apply_trust_setting(self) -> None:
        self.trust(others=self.panel[TRUST_GOSSIP_LABEL].value)

    def _restart(self) -> None:
        self.restart(self.panel["nodes"].value, self.panel["timeout"].value)

    def _sync_controls(self) -> None:
        """Update the node field and the prompt after nodes have come or changed their state."""
        self.panel["node"].set_options(map(str, self.names))
        running = [name_of(x.number) for x in self.bus.nodes if x.number not in self.bus.silent]
        if running:  # a frozen node wouldn't reply to a suggested command
            self._prompt.suggest(
                (node if node in running else running[0], line)
                for node, line in self._prompt.suggestions
            )
        self._prompt.answer_waiting()

    # -- internals -------------------------------------------------------------------------------

    def _start_cluster(self, nodes: int, timeout: float, *, trusts: bool) -> Recorder:
        if not NODES_MIN <= nodes <= NODES_MAX:
            raise ValueError(f"{NODES_MIN} to {NODES_MAX} nodes can be drawn, not {nodes}")
        if timeout <= 0:
            raise ValueError(f"the timeout must be above zero, not {timeout:g} s")
        self.bus = make_bus(nodes, timeout, seed=self._seed, trust_gossip=trusts)
        self._prompt = GossipPrompt(self, self.bus)
        run(self.bus, timeout)
        self.bus.sent = []
        self._start_time = self.bus.now
        self._pending_ticks = 0.0
        self._events_seen = len(self.bus.events)
        self._joined_at = None
        self._spread_seconds: float | None = None  # how long that took
        self._recent: deque[tuple[float, int]] = deque()
        recorder = Recorder(
            "gossip",
            tr_label(self._title),
            now=lambda: self.now,
            sample=self._sample,
            meta={
                "names": self.names,
                "founders": nodes,
                "timeout": timeout,
                "most": max_messages_per_node(nodes, timeout),
            },
            late_meta=lambda: {"scenario": self.script.to_json()},
            frames_max=FRAMES_MAX,
        )
        recorder.sample()
        return recorder

    def _tick(self) -> None:
        """Run one cron tick on all nodes and record the resulting events."""
        before = self.bus.pings + self.bus.pongs
        step(self.bus)
        self._recent.append((self.now, self.bus.pings + self.bus.pongs - before))
        while self._recent[0][0] <= self.now - RATE_SECONDS + 1e-6:
            self._recent.popleft()
        if self._joined_at is not None and self._is_newest_known():
            self._spread_seconds = round(self.now - self._joined_at, 1)
            self._joined_at = None
        for event in self.bus.events[self._events_seen :]:
            # A FAIL is broadcast, so record only the node that decided it, not those that adopt it.
            # Also skip a new node's discovery of the existing nodes.
            adopted = event.kind == "fail" and event.node != event.source
            is_new = event.kind == "hears" and event.node > event.about
            if not (adopted or is_new):
                self.recorder.note(
                    name_of(event.node), *_describe_event(event), time=event.time - self._start_time
                )
        self._events_seen = len(self.bus.events)

    def _is_newest_known(self) -> bool:
        nodes, silent = self.bus.nodes, self.bus.silent
        running = [node for node in nodes[:-1] if node.number not in silent]
        return bool(running) and all(node.knows[len(nodes) - 1] for node in running)

    def _record_action(self, node: str, kind: str, detail: str = "") -> None:
        """Record an action of the reader as an event and a frame."""
        self._spread_seconds = None
        self._events_seen = len(self.bus.events)
        self.recorder.note(node, kind, detail)
        self.recorder.sample()
        self._sync_controls()

    def _node_index(self, name: str) -> int:
        if name not in self.names:
            raise ValueError(unknown_name("node", name, map(str, self.names)))
        return self.names.index(name)

    def _sample(self) -> Mapping[str, Json]:
        bus, sent = self.bus, self.bus.sent or []
        state = frame_of(bus, sent)
        # Measure over the last second, or over less at the start.
        seconds = len(self._recent) / CRON_HZ
        count = sum(number for _, number in self._recent)
        state["rate"] = round(count / len(bus.nodes) / seconds, 2) if seconds else None
        if self._spread_seconds is not None:
            state["spread"] = self._spread_seconds
        if len(bus.nodes) > NODES_MAX or len(bus.silent) == len(bus.nodes):
            state["unavailable"] = ["add a node"]
        bus.sent = []
        return state


def frame_of(bus: Bus, sent: list[SentMessage]) -> dict[str, Json]:
    """Return the frame state: what all nodes know, and the messages sent since the last frame.

    `ages` has a row per node, with the tenths of a second since its last known pong from each other
    node, or -1 if there is none. `letter_rows` has a letter from `LETTER_MEANINGS` for each pair.
    """
    ages: list[Json] = [
        [_pong_age_tenths(bus, node, about) for about in range(len(bus.nodes))]
        for node in bus.nodes
    ]
    letters: list[Json] = [
        "".join(_status_letter(node, about) for about in range(len(bus.nodes)))
        for node in bus.nodes
    ]
    messages: list[Json] = [
        [one.sender, one.receiver, one.reason[0], int(one.answered)] for one in sent
    ]
    silent: list[Json] = [*bus.silent]
    return {
        "ages": ages,
        "how": letters,
        "sent": messages,
        "silent": silent,
        "trusts": bus.trust_gossip,
    }


def _pong_age_tenths(bus: Bus, node: Node, about: int) -> int:
    pong = node.pongs[about]
    return -1 if isinf(pong) else max(0, round((bus.now - pong) * 10))


def _status_letter(node: Node, about: int) -> str:
    if about == node.number:
        return "-"
    if not node.knows[about]:
        return "."
    if about in node.failed:
        return "x"
    if about in node.suspects:
        return "s"
    return "p" if node.source[about] == node.number else "g"


def _describe_event(event: BusEvent) -> tuple[str, str]:
    """Return an event's kind, which is an identifier, and a detail that says how it came about."""
    other = name_of(event.about)
    if event.kind == "hears":
        by = (
            ""
            if event.source == event.node
            else tr("gossip from {node}", node=name_of(event.source))
        )
        return tr_record("learns about {node}", node=other), by
    details = {
        "fail?": tr("no PONG for a whole timeout"),
        "fail": tr("a majority agrees, so it broadcasts FAIL"),
        "well": tr("the node answers again"),
    }
    # "fail?" and "fail" are flags of CLUSTER NODES, so they aren't translated.
    is_well = event.kind == "well"
    kind = tr_record("{node}: well", node=other) if is_well else f"{other}: {event.kind}"
    return kind, details[event.kind]


@fallback_for("gossip")
def _gossip_fallback(recording: Recording) -> str:
    """Return a table of the last pong ages between all nodes in the final frame."""
    nothing = f"<p>{tr('Nothing was recorded.')}</p>"
    if not recording.frames:
        return nothing
    names, state = recording.meta["names"], recording.frames[-1].state
    ages, letter_rows = state["ages"], state["how"]
    if not (isinstance(names, list) and isinstance(ages, list) and isinstance(letter_rows, list)):
        return nothing
    rows = []
    for name, node_ages, letters in zip(names, ages, letter_rows, strict=False):
        if isinstance(node_ages, list) and isinstance(letters, str):
            cells = [
                _pong_age_cell(age, letter) for age, letter in zip(node_ages, letters, strict=True)
            ]
            rows.append([str(name), *cells])
    head = (tr("node"), *map(str, names))
    caption = tr(
        "Seconds since each node (row) had news of each other node (column), "
        "in brackets if it learned that through gossip."
    )
    return f"<p>{caption}</p>" + table_html(head, rows, numbers=range(1, len(head)))


def _pong_age_cell(age: Json, letter: str) -> str:
    if letter in "-.sx":
        return {"-": "", ".": trc("gossip", "not known")}.get(letter, LETTER_MEANINGS[letter])
    seconds = f"{age / 10:.1f}" if isinstance(age, int) and age >= 0 else tr("none yet")
    return f"({seconds})" if letter == "g" else seconds
