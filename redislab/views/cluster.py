"""The view of a cluster: who serves which slots, who seems to be down, what a client believes.

`ClusterWatch` is the logic: it takes snapshots of a `ClusterLab`, turns them into frames of a
recording, and does what the buttons do, all through the lab; so it works wherever the lab does and
on real Redis. On top is the map of all 16,384 slots, under it the same map as the first client that
writes has it: where the two part, the client is about to be told MOVED. Below are the masters, each
with its replicas. `ClusterView` puts it into a notebook, with buttons.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, replace
from typing import Any

import redis

from redislab.labs.cluster import ClusterLab
from redislab.labs.clusterstate import ClusterSnapshot, Member, Share, in_shares
from redislab.labs.refusals import refusal
from redislab.labs.writer import Lost
from redislab.views.controls import Control
from redislab.views.fallback import cell_text, fallback_for, table_html
from redislab.views.recording import Frame, Json, Recorder, Recording
from redislab.views.writers import WriterView, WriterWatch

FRAMES_MAX = 240
SLOTS_AT_ONCE = 1000  # that the button moves, as the classic exercise does


@dataclass(frozen=True)
class ClusterNodeState:
    """One node in one frame.

    Attributes:
        name: its name in the lab.
        state: what the lab did to it: "running", "paused", "killed" ..., or "silent". An attached
            lab also has "not followed" and "not reached", for nodes that only their peers describe.
        role: "master" or "replica".
        master: whom it follows; "" for a master.
        slots: how many it serves.
        epoch: of its slots.
        keys: that it has; None if it was not asked.
        ok: whether it takes the cluster to be up.
        suspected_by: who takes it to be down, and is alone with that (PFAIL).
        failed_by: who takes it to have failed (FAIL).
        on_their_way: how many slots are leaving it or coming to it.
    """

    name: str
    state: str
    role: str = ""
    master: str = ""
    slots: int = 0
    epoch: int = 0
    keys: int | None = 0
    ok: bool = False
    suspected_by: tuple[str, ...] = ()
    failed_by: tuple[str, ...] = ()
    on_their_way: int = 0


def cluster_states(
    snapshot: ClusterSnapshot, before: Mapping[str, ClusterNodeState]
) -> tuple[ClusterNodeState, ...]:
    """The nodes of a snapshot; `before` tells what those said last that do not answer now."""
    return tuple(_state(each, snapshot, before.get(each.node.name)) for each in snapshot.members)


def _state(
    member: Member, snapshot: ClusterSnapshot, before: ClusterNodeState | None
) -> ClusterNodeState:
    node, own = member.node, member.self_sight
    seen = {
        each.node.name: sight
        for each in snapshot.members
        if each is not member and (sight := each.sights.get(node.name)) is not None
    }
    opinions: dict[str, Any] = {
        "suspected_by": tuple(name for name, sight in seen.items() if sight.suspected),
        "failed_by": tuple(name for name, sight in seen.items() if sight.failed),
    }
    state = "silent" if node.state == "running" else node.state
    if own is None:
        return replace(before or ClusterNodeState(node.name, state), state=state, **opinions)
    return ClusterNodeState(
        name=node.name,
        state=node.state if node.up else state,
        role="replica" if own.master else "master",
        master=own.master,
        slots=own.count,
        epoch=own.epoch,
        keys=node.keys if node.up else None,
        ok=bool(member.ok),
        on_their_way=len(own.migrating) + len(own.importing),
        **opinions,
    )


class ClusterWatch(WriterWatch[ClusterLab]):
    """Watches a lab and does what the buttons of its view say.

    Args:
        lab: which one.
    """

    def __init__(self, lab: ClusterLab) -> None:
        super().__init__(lab)
        self._nodes: dict[str, ClusterNodeState] = {}
        self._lost: int | None = None  # until somebody looks
        self.recorder = Recorder(
            "cluster",
            "A cluster: who serves which slots",
            now=lambda: self.lab.now,
            sample=dict,
            meta={"world": lab.world},
            late_meta=self.run_to_take_along,
            frames_max=FRAMES_MAX,
        )

    def sample(self) -> None:
        """Record a frame now."""
        with self._lock:
            snapshot = self.lab.glance()
            nodes = cluster_states(snapshot, self._nodes)
            self._nodes = {each.name: each for each in nodes}
            state: dict[str, Json] = {
                "nodes": [asdict(each) for each in nodes],
                "shares": _rows(snapshot.shares()),
                "moving": [list(move) for move in snapshot.moving()],
                "client": self._client(),
                "cuts": [list(pair) for pair in snapshot.cuts],
                "delays": [list(delay) for delay in snapshot.delays],
            }
            self.add(self.recorder, Frame(snapshot.time, state))

    def remember(self, state: Mapping[str, Json]) -> None:
        """Know again what nodes have said that do not answer now, from the last frame."""
        told: Any = state
        self._nodes = {each["name"]: ClusterNodeState(**each) for each in told["nodes"]}
        self._lost = told["client"]["lost"] if told["client"] else None

    def _client(self) -> Json:
        """What the first client that writes believes, and what became of all writes."""
        if not self.lab.writers:
            return None
        told = [writer.told for writer in self.lab.writers]
        return {
            "table": _rows(in_shares(self.lab.writers[0].table)),
            "acknowledged": sum(len(writer.acknowledged) for writer in self.lab.writers),
            "failed": sum(len(writer.failed) for writer in self.lab.writers),
            "lost": self._lost,
            "moved": sum(each.moved for each in told),
            "asked": sum(each.asked for each in told),
        }

    def failover(self, replica: str) -> None:
        """CLUSTER FAILOVER; raises what `ClusterLab.failover` raises."""
        self.do(lambda: self.lab.failover(replica))

    def reshard(self, target: str, slots: int = SLOTS_AT_ONCE) -> None:
        """Move slots of all other masters to a node; raises what `ClusterLab.reshard` raises."""
        self.do(lambda: self.lab.reshard(target, slots))

    def find_lost(self) -> list[Lost]:
        """Which acknowledged writes the cluster does not have.

        Raises:
            redis.RedisError: a slot is not served.
        """
        lost = [each for writer in self.lab.writers for each in writer.lost()]
        self._lost = len(lost)
        self.sample()
        return lost


def _rows(shares: Sequence[Share]) -> Json:
    return [list(share) for share in shares]


class ClusterView(WriterView[ClusterLab]):
    """The map of slots, and the nodes that serve them."""

    watch: ClusterWatch
    watched_by = ClusterWatch

    def rows(self) -> list[list[Control]]:
        """Controls for a node, for a link, for time, for slots and clients."""
        return [
            self.node_row(),
            self.link_row(),
            [*self.time_controls(), *self.run_buttons()],
            [
                self.button("failover", self._failover, "CLUSTER FAILOVER, at the chosen replica"),
                self.button(
                    f"give it {SLOTS_AT_ONCE:,} slots", self._reshard, "to the chosen master"
                ),
                *self.writer_buttons("ask for every acknowledged one"),
            ],
        ]

    def _failover(self) -> None:
        if self.lab.place.state(self.node) != "running":
            raise refusal(ValueError(f"{self.node} is not running. Restart or resume it first."))
        try:
            self.watch.failover(self.node)
        except redis.ResponseError as error:
            # The lab adds advice for programmers to the reply, which it keeps as the cause.
            raise error.__cause__ or error from None

    def _reshard(self) -> None:
        self.watch.reshard(self.node)


@fallback_for("cluster")
def _cluster_fallback(recording: Recording) -> str:
    if not recording.frames:
        return "<p>Nothing was recorded.</p>"
    state = recording.frames[-1].state
    names = ("name", "state", "role", "master", "slots", "epoch", "keys")
    nodes = state["nodes"] if isinstance(state["nodes"], list | tuple) else []
    rows = [[cell_text(each[name]) for name in names] for each in nodes if isinstance(each, dict)]
    client = state["client"]
    said = ""
    if isinstance(client, dict):
        lost = "" if client["lost"] is None else f", {cell_text(client['lost'])} found lost"
        said = (
            f"<p>Writes: {cell_text(client['acknowledged'])} acknowledged,"
            f" {cell_text(client['failed'])} failed{lost}."
            f" Told MOVED {cell_text(client['moved'])} times.</p>"
        )
    head = ("node", "state", "role", "follows", "slots", "epoch", "keys")
    return said + table_html(head, rows, numbers=(4, 5, 6))
