"""The controls that restart containers and slow down their DNS, in the Sentinel view."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from redislab.i18n import tr, tr_noop, trn
from redislab.labs.core.refusals import translated_refusal
from redislab.labs.sentinel.lab import SentinelLab
from redislab.labs.sentinel.snapshot import SentinelSnapshot
from redislab.views.core.controls import Control
from redislab.views.core.lab_view import LabView
from redislab.views.topologies.replication import NodeState
from redislab.views.topologies.sentinel_obstacles import is_cut

RESCHEDULE_MASTER_LABEL = tr_noop("reschedule the master")
KEEP_VOLUME_LABEL = tr_noop("keep the volume")
KEEP_CONFIG_LABEL = tr_noop("keep the config file")
AWAY_SECONDS = 2.0  # the buttons' hint states it
EMPTIED_SECONDS = 5.0  # for how long the picture points out a master that restarted empty
_SLOW_DNS = "faults.slow_dns"


@dataclass(frozen=True)
class ContainerControls:
    """The controls for the faults of an orchestrator.

    Attributes:
        view: The view of a lab with Sentinels.
    """

    view: LabView[Any]

    def rows(self) -> list[list[Control]]:
        """Return one row if the lab's nodes are containers, and otherwise none."""
        if not _has_containers(self.view.lab):
            return []
        button = self.view.button
        hint = tr("Kill it, and start it two seconds later at a new address")
        return [
            [
                button(RESCHEDULE_MASTER_LABEL, self._reschedule_master, hint),
                button(
                    tr_noop("reschedule this node"),
                    lambda: self.reschedule(self.view.node),
                    hint,
                    caption=tr("Reschedule the selected node"),
                ),
                Control("check", KEEP_VOLUME_LABEL, value=False),
                Control("check", KEEP_CONFIG_LABEL, value=False),
                button(
                    tr_noop("slow down DNS"),
                    self._slow_down_dns,
                    tr("Sentinels that use names stall for three seconds at a time"),
                ),
                button(tr_noop("repair DNS"), self._repair_dns, tr("Lookups are fast again")),
            ]
        ]

    def reschedule(self, node: str) -> None:
        """Kill a node, and start it again as the checkboxes say."""
        watch, lab = self.view.watch, self.view.lab
        kept = {
            "keep_volume": bool(self.view.panel[KEEP_VOLUME_LABEL].value),
            "keep_config": bool(self.view.panel[KEEP_CONFIG_LABEL].value),
        }
        if not lab.roles.is_dead(node):
            watch.kill(node)
            watch.advance_time(AWAY_SECONDS)
        watch.do(lambda: lab.faults.reschedule(node, **kept))

    def _reschedule_master(self) -> None:
        self.reschedule(master_name(self.view.lab))

    def _slow_down_dns(self) -> None:
        if self.view.lab.containers != "names":
            message = tr_noop("These Sentinels use IP addresses, so they never ask DNS.")
            raise translated_refusal(ValueError, message)
        if self._is_dns_slow():
            raise translated_refusal(ValueError, tr_noop("DNS is already slow."))
        self.view.watch.do(self.view.lab.faults.slow_dns)

    def _repair_dns(self) -> None:
        if not self._is_dns_slow():
            raise translated_refusal(ValueError, tr_noop("DNS isn't slow."))
        self.view.watch.do(lambda: self.view.lab.faults.end_matching(_SLOW_DNS, ""))

    def _is_dns_slow(self) -> bool:
        return any(name == _SLOW_DNS for name, _ in self.view.lab.faults.active)


def master_name(lab: SentinelLab) -> str:
    """Return the master, in containers even while slow DNS keeps the Sentinels from answering."""
    masters = lab.snapshot().masters if _has_containers(lab) else ()
    return masters[0] if len(masters) == 1 else lab.master.name


def wipe_note(lab: object, now: SentinelSnapshot) -> str:
    """Say so if replicas in containers are about to copy a master with fewer keys; otherwise ""."""
    master = now.master
    if not (_has_containers(lab) and master.role == "master"):
        return ""
    for each in now.followers:
        is_returning = each.master == master.name and each.link != "up"
        has_more = now.node(each.name).keys > master.keys
        if is_returning and has_more and not is_cut(now, each.name, master.name):
            return trn(
                "The other server has more keys, but it is about to copy the master.",
                "The other servers have more keys, but they are about to copy the master.",
                len(now.followers),
            )
    return ""


def emptied_servers(
    known: Mapping[str, tuple[str, float]],
    before: Mapping[str, NodeState],
    nodes: Sequence[NodeState],
    now: float,
) -> dict[str, tuple[str, float]]:
    """Return the masters that have just restarted without their keys, and the replicas they wiped.

    Args:
        known: The result for the previous frame.
        before: The servers in the previous frame, by name.
        nodes: The servers now.
        now: The lab's time.

    Returns:
        For each of them, its status in words, and the time of the restart.
    """
    found = {}
    running = [each for each in nodes if each.state == "running"]
    for each in (x for x in running if x.role == "master"):
        was = before.get(each.name, each)
        if was.state in {"killed", "crashed", "stopped"} and was.keys and not each.keys:
            found[each.name] = (tr("master, restarted empty"), now)
        elif each.name in known and now < known[each.name][1] + EMPTIED_SECONDS:
            found[each.name] = known[each.name]
    return found | {
        each.name: (tr("wiped by its master"), found[each.follows][1])
        for each in running
        if each.follows in found and each.link == "up"
        # A replica that is cut off still reports its old link as up.
        if each.name in known or before.get(each.name, each).link != "up"
    }


def _has_containers(lab: object) -> bool:
    return isinstance(lab, SentinelLab) and bool(lab.containers)
