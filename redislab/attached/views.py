"""The notebook widgets that show a lab, adapted for existing servers (`redislab.attach`).

They draw the same diagrams as the widgets of `redislab.views`, without the destructive buttons.
Sampling the servers has a CPU budget: 10% of one CPU while the lab is writing and for 20 seconds
after a change, and 0.4% otherwise.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from functools import cached_property
from threading import Event as Flag
from typing import TYPE_CHECKING, Any, cast

from redislab.attached.captions import WriteRefusals, cluster_obstacle, sentinel_obstacle
from redislab.attached.directory import Node
from redislab.attached.world import refuse
from redislab.i18n import join_sentences, tr, tr_noop
from redislab.views.core.controls import Control
from redislab.views.core.lab_view import LabView
from redislab.views.core.recording import Frame, Json, Recorder
from redislab.views.core.watch import LabWatch
from redislab.views.core.writers import WriterWatch
from redislab.views.topologies.cluster import ClusterView, ClusterWatch
from redislab.views.topologies.replication import (
    BacklogView,
    NodeState,
    ReplicationWatch,
    TopologyView,
)
from redislab.views.topologies.sentinel import SentinelView, SentinelWatch
from redislab.views.topologies.server import ServerView, ServerWatch

if TYPE_CHECKING:
    from redislab.attached.base import AttachedLab
    from redislab.attached.labs import (
        AttachedCluster,
        AttachedReplicas,
        AttachedSentinels,
        AttachedServer,
    )
    from redislab.labs.lab import Lab
    from redislab.labs.single import SingleLab

# The interval at which a view checks whether a sample is due.
POLL_SECONDS = 0.25
IDLE_CPU_SHARE = 0.004
"""The fraction of a CPU that sampling may use while nothing changes."""
BUSY_CPU_SHARE = 0.1
"""The fraction of a CPU that sampling may use for `BUSY_SECONDS` after a change."""
# How long after a change a view keeps sampling at the higher rate.
BUSY_SECONDS = 20.0


def sample_interval(cost_s: float, quiet_s: float) -> float:
    """Return the seconds to wait after a sample.

    Args:
        cost_s: The CPU time that the sample took.
        quiet_s: The time since the last change.
    """
    return cost_s / (BUSY_CPU_SHARE if quiet_s < BUSY_SECONDS else IDLE_CPU_SHARE)


def keep_sampling(lab: AttachedLab, sample: Callable[[], None], closed: Flag) -> None:
    """Sample until the view or its lab is closed, within the CPU budget.

    Args:
        lab: The lab; its `changed` and `is_writing` signal activity.
        sample: Records one frame.
        closed: Set when the view is closed.
    """
    seen, due = lab.changed, 0.0
    last_activity = time.monotonic()  # opening the view counts as activity
    while not closed.wait(POLL_SECONDS) and not lab.closed:
        now = time.monotonic()
        if lab.changed != seen:
            seen, due = lab.changed, 0.0
            last_activity = now
        elif lab.is_writing:
            last_activity = now
        if now < due:
            continue
        began = time.thread_time()
        with suppress(Exception):  # the lab was closed meanwhile
            sample()
        due = now + sample_interval(time.thread_time() - began, now - last_activity)


def safe_rows(
    view: LabView[Any], failover: Callable[[], None] | None = None
) -> list[list[Control]]:
    """Return an attached lab's controls: a writer and, with drills, failover and pausing writes."""
    watch, lab = view.watch, view.lab
    clients = [_writer_button(view)]
    if isinstance(watch, WriterWatch):
        hint = tr("ask for every acknowledged one")
        clients.append(view.button(tr_noop("find lost writes"), watch.find_lost, hint))
    if not lab.drills:
        return [clients]
    drills = [
        view.node_choice(),
        view.button(
            tr_noop("pause writes"),
            lambda: lab.pause_writes(node=view.node),
            tr("CLIENT PAUSE, 5 seconds"),
        ),
    ]
    if failover:
        drills.append(view.button(tr_noop("failover"), failover, tr("as the servers offer it")))
    return [drills, clients]


def _writer_button(view: LabView[Any]) -> Control:
    hint = tr("one that writes, 10 times a second")
    return view.button(tr_noop("start a client"), view.lab.writer, hint)


def _as_faults(refusing: list[str], *sentences: str) -> dict[str, Json]:
    """Return a frame's `faults`, which begin its caption and mark the nodes that refuse writes."""
    caption = join_sentences(sentences)
    rows = [*((node, "") for node in refusing), ("", caption)]
    faults: list[Json] = [{"name": "observed", "node": x, "caption": text} for x, text in rows]
    return {"faults": faults} if caption else {}


class _ObservingWatch(LabWatch):
    """A sampler whose frames say when writes fail or a failover is impossible."""

    _may_be_attached = True

    def add(self, recorder: Recorder, frame: Frame) -> None:
        """Add a frame, with what its snapshot has shown."""
        # The Sentinel view has its own explanation of a failover that is stuck.
        faults = _as_faults(*self._refused, "" if frame.state.get("obstacle") else self._obstacle)
        super().add(recorder, Frame(frame.time, {**frame.state, **faults}))

    def keep_sampling(self, closed: Flag) -> None:
        """Record frames within the CPU budget."""
        keep_sampling(cast("AttachedLab", self.lab), self.sample, closed)

    @cached_property
    def _write_refusals(self) -> WriteRefusals:
        return WriteRefusals(cast("AttachedLab", self.lab)._backend.observer)

    def _take_snapshot(self) -> Any:
        now = super()._take_snapshot()
        self._refused, self._obstacle = self._write_refusals.update(now), self._find_obstacle(now)
        return now

    def _find_obstacle(self, now: Any) -> str:
        return ""


class _ServerWatch(ServerWatch):
    """A sampler of one attached server, with `write_keys` disabled."""

    _may_be_attached = True
    write_keys = refuse  # it would write keys outside the lab's prefix

    def __init__(self, lab: AttachedServer) -> None:
        self._write_refusals = WriteRefusals(lab._backend.observer)
        self._faults: dict[str, Json] = {}
        super().__init__(cast("SingleLab", lab))

    def keep_sampling(self, closed: Flag) -> None:
        """Record frames within the CPU budget."""
        keep_sampling(cast("AttachedLab", self.lab), self.sample, closed)

    def _fetch_info(self) -> Mapping[str, Any] | None:
        now = self.lab.snapshot()
        self._faults = _as_faults(*self._write_refusals.update(now))
        return now.node.info if now.node.up else None

    def _sample(self) -> dict[str, Json]:
        return super()._sample() | self._faults


class _ReplicasWatch(_ObservingWatch, ReplicationWatch):
    """A sampler of an attached master and its replicas, with `write_keys` disabled."""

    write_keys = refuse


class _SentinelWatch(_ObservingWatch, SentinelWatch):
    """A sampler of attached Sentinels and their servers, including unreachable ones."""

    def sample(self) -> None:
        """Record a frame, using the Sentinels' report for servers that are not polled."""
        lab = cast("AttachedSentinels", self.lab)
        with self._lock:
            for node, member in lab._watcher.topology.items():
                if node.problem and not node.is_sentinel:
                    master = member.follows.name if isinstance(member.follows, Node) else ""
                    self._nodes[node.name] = NodeState(node.name, "", member.role, follows=master)
        super().sample()

    def _find_obstacle(self, now: Any) -> str:
        lab = cast("AttachedSentinels", self.lab)
        return sentinel_obstacle(now, lab.service, lab._backend.observer)


class _ClusterWatch(_ObservingWatch, ClusterWatch):
    """A sampler of an attached cluster."""

    def _find_obstacle(self, now: Any) -> str:
        return cluster_obstacle(now)


class AttachedClusterView(ClusterView):
    """A view of an attached cluster's slot map and nodes."""

    watch_class = _ClusterWatch

    def rows(self) -> list[list[Control]]:
        """Return only the safe controls."""
        return safe_rows(self, self._failover)


class AttachedSentinelView(SentinelView):
    """A view of attached servers and Sentinels, with their events on a timeline."""

    watch_class = _SentinelWatch

    def rows(self) -> list[list[Control]]:
        """Return only the safe controls."""
        return safe_rows(self, self._failover)


class AttachedTopologyView(TopologyView):
    """A view of the replication topology and lag of attached servers."""

    watch_class = _ReplicasWatch

    def rows(self) -> list[list[Control]]:
        """Return only the safe controls."""
        return safe_rows(self)


class AttachedBacklogView(BacklogView):
    """A view of the replication backlog as a ring, with each server's offset."""

    watch_class = _ReplicasWatch

    def rows(self) -> list[list[Control]]:
        """Return only the safe controls."""
        return safe_rows(self)


class AttachedServerView(ServerView):
    """A view of one attached server's clients, keys, memory and throughput."""

    def rows(self) -> list[list[Control]]:
        """Return the controls: a button that starts a writer."""
        return [[_writer_button(self)]]


def server_view(lab: AttachedServer) -> ServerView:
    """Return the view of a single server."""
    return AttachedServerView(_ServerWatch(lab), background=True)


def replicas_view(lab: AttachedReplicas, kind: str) -> LabView[Any]:
    """Return a view of a master and its replicas; raise ValueError for an unknown kind."""
    kinds: dict[str, type[TopologyView]] = {
        "topology": AttachedTopologyView,
        "backlog": AttachedBacklogView,
    }
    if kind not in kinds:
        raise ValueError(f"unknown view {kind!r}; available: {', '.join(kinds)}")
    return kinds[kind].of(cast("Lab", lab))


def sentinels_view(lab: AttachedSentinels) -> SentinelView:
    """Return the view of servers behind Sentinels."""
    return AttachedSentinelView.of(cast("Lab", lab))


def cluster_view(lab: AttachedCluster) -> ClusterView:
    """Return the view of a cluster."""
    return AttachedClusterView.of(cast("Lab", lab))
