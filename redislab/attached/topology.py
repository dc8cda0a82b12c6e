"""The roles of the servers that a lab is attached to, and the events between two snapshots."""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from redislab.attached.directory import Node
from redislab.i18n.records import tr_record


@dataclass(frozen=True, slots=True)
class Member:
    """A node's role and health, as reported by the node or its peers.

    Attributes:
        role: "master", "replica" or "sentinel"; empty while it does not answer.
        follows: A replica's master: the node, or its address if it is not in the lab.
        trouble: "", "silent", or a flag from its peers: "fail?", "fail", "s_down", "o_down".
        slots: The number of cluster slots that it serves.
    """

    role: str = ""
    follows: Node | str | None = None
    trouble: str = ""
    slots: int = 0


Topology = Mapping[Node, Member]
"""All nodes of a deployment, masters first."""


def changes(before: Topology, now: Topology) -> list[tuple[Node, str, str]]:
    """Return the differences between two topologies as (node, kind, detail) events."""
    events = []
    for node, each in now.items():
        old = before.get(node)
        if old is None:
            events.append((node, "joined", f"{each.role}, {node.endpoint}"))
            continue
        if each.trouble != old.trouble:
            events.append((node, each.trouble or "back", ""))
        if each.role == "master" and old.follows is not None:
            detail = tr_record("in place of {address}", address=_master_address(old.follows))
            events.append((node, "promoted", detail))
        elif old.role == "master" and each.follows is not None:
            detail = tr_record("follows {address}", address=_master_address(each.follows))
            events.append((node, "demoted", detail))
        elif each.follows != old.follows and each.follows is not None:
            events.append((node, "follows", _master_address(each.follows)))
        if each.slots != old.slots:
            events.append((node, "slots", f"{old.slots:,} -> {each.slots:,}"))
    return events + [(node, "left", "") for node in before if node not in now]


def with_last_known_roles(before: Topology, now: Topology) -> Topology:
    """Return `now`, with the previous role of each node that is silent or no longer listed."""
    members = dict(now)
    for node, old in before.items():
        each = members.get(node)
        if each is None:
            members[node] = replace(old, trouble=old.trouble or "silent")
        elif not each.role:
            members[node] = replace(old, trouble=each.trouble)
    return members


def _master_address(master: Node | str) -> str:
    return master if isinstance(master, str) else str(master.endpoint)
