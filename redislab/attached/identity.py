"""Verify that the server on a new connection is still the one that `attach` identified.

A tunnel or a DNS name can be repointed at any time, so an address proves nothing. An unchanged run
ID is proof. A new run ID may mean a restart, a failover or an unrelated server, and
`ServerFingerprint` holds the data that distinguishes them.
"""

from __future__ import annotations

import time
from collections.abc import Generator, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Literal

import redis

from redislab.wire.info import parse_info

if TYPE_CHECKING:
    from redislab.attached.directory import Endpoint, Node

DeploymentKind = Literal["servers", "sentinel", "cluster"]


class UnverifiedError(redis.ConnectionError):
    """A server answers, but could not be verified as the expected one."""


@dataclass(frozen=True, slots=True)
class ServerFingerprint:
    """The data recorded about the process that was last verified as a node.

    Attributes:
        kind: Its kind of deployment.
        info: Its INFO fields.
        alive_at: When it was last known to run, on the wall clock, which includes system sleep.
        first_offset: Its replication offset when the lab first saw its replication ID.
        needs_peer: Whether a successor is accepted only if a peer shares its replication ID.
    """

    kind: DeploymentKind
    info: Mapping[str, Any]
    alive_at: float
    first_offset: int
    needs_peer: bool

    def accepts(self, info: Mapping[str, Any]) -> bool:
        """Return whether an INFO is from this process or from a legitimate successor."""
        if info.get("run_id") == self.info.get("run_id"):
            return True
        if self.kind == "cluster":  # only the node ID counts, and INFO does not have it
            return False
        replication_id = self.info.get("master_replid")
        if replication_id and info.get("master_replid") == replication_id:
            return True
        return not self.needs_peer and (self._is_restart(info) or self._is_promotion(info))

    def _is_restart(self, info: Mapping[str, Any]) -> bool:
        """Detect a restart: the same port, and no overlap with the previous process's uptime."""
        if any(info.get(name) != self.info.get(name) for name in ("tcp_port", "redis_mode")):
            return False
        # The uptime is the difference of two times that were both cut to whole seconds.
        fraction = int(info.get("server_time_usec", 0)) % 1_000_000 / 1e6
        min_uptime = int(info.get("uptime_in_seconds", 0)) - 1 + fraction
        return min_uptime <= time.time() - self.alive_at

    def _is_promotion(self, info: Mapping[str, Any]) -> bool:
        """Detect a promoted replica. An old copy has the same second ID but split off earlier."""
        replication_id = self.info.get("master_replid")
        split_at = int(info.get("second_repl_offset", -1))
        return (
            bool(replication_id)
            and info.get("master_replid2") == replication_id
            and split_at > self.first_offset
        )


def verification(node: Node) -> Generator[tuple[str, ...], str]:
    """Yield the commands that verify an authenticated connection, and receive each reply's text.

    Raises:
        UnverifiedError: If it is a different server. The node gets a `problem` until it is verified
            again.
    """
    info = parse_info((yield ("INFO",)))
    known = node.evidence
    assert known is not None, "a node without a problem has been verified"
    if known.accepts(info):
        return
    # These two IDs are kept in a file, so they outlast a restart.
    if known.kind == "cluster" and info.get("cluster_enabled") == "1":
        if own_id((yield ("CLUSTER", "NODES"))) == node.id:
            return
    elif known.kind == "sentinel" and "sentinel_masters" in info:  # noqa: SIM102
        if node.id and (yield ("SENTINEL", "MYID")) == node.id:
            return
    node.problem = unrelated_reason(node.endpoint)
    raise UnverifiedError(f"{node.name} is unreachable: {node.problem}")


def verification_error(node: Node, reply: object) -> UnverifiedError:
    """Return the exception for a server that replies to a `verification` command with an error."""
    return UnverifiedError(f"cannot verify that {node.endpoint} is still {node.name}: {reply}")


def own_id(cluster_nodes: str) -> str:
    """Return the ID of the node that gave this reply to CLUSTER NODES, or an empty string."""
    rows = (line.split() for line in cluster_nodes.splitlines())
    return next((row[0] for row in rows if len(row) > 2 and "myself" in row[2].split(",")), "")


def unrelated_reason(endpoint: Endpoint) -> str:
    """Return the reason for not using an endpoint where another server answers."""
    return f"{endpoint} reaches an unrelated server from this machine"


def as_text(info: Mapping[str, Any]) -> dict[str, str]:
    """Undo redis-py's conversion of numbers, so that its INFO compares with a raw one."""
    return {name: str(value) for name, value in info.items()}
