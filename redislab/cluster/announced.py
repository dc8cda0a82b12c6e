"""The address, hostname and no-failover flag that a node announces to the cluster.

They come from configuration directives that can change at runtime, and the next ping carries the
new value. Follows `deriveAnnouncedPorts` and the functions around it in `src/cluster.c` of
Redis 7.0.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.cluster.membership import BUS_PORT_OFFSET
from redislab.cluster.model import Todo
from redislab.wire.bus import Flag

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.server.configuration.config import Config


_MAX_HOST_BYTES = 45  # the size of the field in a bus message


def client_port(config: Config) -> int:
    """Return the client port from which the bus port is derived."""
    return config.tls_port if config.tls_cluster else config.port


def bus_port(config: Config) -> int:
    """Return the port on which the node listens for the cluster bus."""
    return config.cluster_port or client_port(config) + BUS_PORT_OFFSET


def track_config(membership: Membership) -> None:
    """Set the announced values from the config, and update them whenever it changes."""
    config = membership.host.config
    _update_ports(membership)
    _update_flags(membership)
    _update_hostname(membership)
    if config.cluster_announce_ip:
        _update_ip(membership)
    for call, names in _DIRECTIVES_BY_UPDATER.items():
        for name in names:
            config.on_change(name, lambda call=call: call(membership))  # type: ignore[misc]


def _update_address(membership: Membership) -> None:
    """Update the address in bus messages; a new `port` does not change the node's own entry."""
    config = membership.host.config
    port, plain_port = client_port(config), config.port if config.tls_cluster else 0
    if config.tls_cluster and config.cluster_announce_tls_port:
        port, plain_port = config.cluster_announce_tls_port, config.cluster_announce_port
    elif config.cluster_announce_port:
        port = config.cluster_announce_port
    announced_bus_port = config.cluster_announce_bus_port or bus_port(config) & 0xFFFF
    host = (config.cluster_announce_ip or "")[:_MAX_HOST_BYTES]
    host = membership.host.environment.canonical_host(host)
    membership.address = host, port, announced_bus_port, plain_port


def _update_ports(membership: Membership) -> None:
    _update_address(membership)
    myself = membership.cluster.myself
    _, myself.port, myself.bus_port, myself.plain_port = membership.address


def _update_ip(membership: Membership) -> None:
    """Apply `cluster-announce-ip`; if unset, the next bus message reveals the node's address."""
    _update_address(membership)
    membership.cluster.myself.host = membership.address[0]


def _update_hostname(membership: Membership) -> None:
    hostname = membership.host.config.cluster_announce_hostname
    membership.cluster.myself.hostname = hostname or ""


def _update_flags(membership: Membership) -> None:
    myself, before = membership.cluster.myself, membership.cluster.myself.flags
    myself.flags &= ~Flag.NOFAILOVER
    if membership.host.config.cluster_replica_no_failover:
        myself.flags |= Flag.NOFAILOVER
    if myself.flags != before:
        membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE)


_DIRECTIVES_BY_UPDATER = {
    _update_address: ("port", "tls-port", "tls-cluster"),
    _update_ports: (
        "cluster-announce-port",
        "cluster-announce-tls-port",
        "cluster-announce-bus-port",
    ),
    _update_ip: ("cluster-announce-ip",),
    _update_hostname: ("cluster-announce-hostname",),
    _update_flags: ("cluster-replica-no-failover",),
}
