"""Helpers for the arguments that name a lab's hosts: partition sides, and real servers."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from typing import TYPE_CHECKING, Any

from redislab.i18n.names import unknown_name
from redislab.worlds.base import NodeHandle, WorldError

if TYPE_CHECKING:
    from redislab.labs.lab import Lab, NodeRef

Side = NodeHandle | str | Iterable[NodeHandle | str]
"""One side of a partition: a host or several hosts."""
RealNodes = bool | Collection[int] | None
"""The nodes that run real programs: all, none, those at these indexes, or None for the default."""


def check_can_replicate(lab: Lab, node: NodeRef, master: NodeRef) -> None:
    """Raise WorldError if a server's version cannot replicate from the given master."""
    reason = replication_incompatibility(lab, node, master)
    if reason:
        raise WorldError(reason)


def replication_incompatibility(lab: Lab, node: NodeRef, master: NodeRef) -> str:
    """Return the reason why a server cannot replicate from a master, or "" if it can.

    redislab sends its data in the format of Redis 7.0, which older servers cannot read.
    """
    server, other = (lab.backend.server_of(str(each)) for each in (node, master))
    if server is None or other is None or not server.version < (7, 0) <= other.version:
        return ""
    return (
        f"{node} cannot replicate {master}: {server} cannot read the RDB format of Redis 7.0"
        " and later, which redislab uses. Use only real servers or only redislab servers"
    )


def partition_sides(
    hosts: Collection[str], sides: Iterable[Side], between: Side = ()
) -> list[Sequence[str]]:
    """Return the host names of each side of a partition, plus a side with all remaining hosts.

    Args:
        hosts: All hosts.
        sides: As for `Lab.partition`.
        between: As for `Lab.partition`.

    Raises:
        ValueError: A host does not exist or is on two sides.
    """
    named = [host_names(side) for side in sides]
    side_of: dict[str, int] = {}
    for number, side in enumerate([*named, host_names(between)]):
        for host in side:
            if host not in hosts:
                raise ValueError(unknown_name("host", host, hosts))
            if side_of.setdefault(host, number) != number:
                raise ValueError(f"{host} appears more than once in the partition")
    return [*named, [host for host in hosts if host not in side_of]]


def host_names(side: Side) -> list[str]:
    """Return the distinct host names of a side."""
    hosts = [side] if isinstance(side, str | NodeHandle) else side
    return list(dict.fromkeys(str(host) for host in hosts))


def is_real(selection: RealNodes, index: int) -> bool | None:
    """Return whether the node at an index runs a real program; None means the world's default.

    Raises:
        TypeError: The selection is not a bool, a collection of indexes, or None.
    """
    if selection is None or isinstance(selection, bool):
        return selection
    argument: Any = selection
    if isinstance(argument, str) or not isinstance(argument, Collection):
        raise TypeError(
            f"real must be True, False or a list of indexes such as [0], not {selection!r}"
        )
    return index in selection
