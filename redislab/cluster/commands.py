"""The CLUSTER subcommands for membership, replication and failover (not those for slots).

Follows `clusterCommand` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from ipaddress import ip_address
from typing import TYPE_CHECKING, cast

from redislab.cluster import (
    claims,
    election,
    failure_detection,
    gossip,
    manual_failover,
    nodesfile,
    slots,
)
from redislab.cluster.membership import BUS_PORT_OFFSET
from redislab.cluster.model import Todo
from redislab.engine.arguments import parse_int
from redislab.engine.errors import CommandError, error_arg, syntax_error
from redislab.engine.table import Handler, Reply
from redislab.server.help import help_reply
from redislab.server.persistence.disk import error_text
from redislab.wire.bus import Flag, MessageType
from redislab.wire.resp import OK, array, bulk, bulks, integer, map_, simple, verbatim

if TYPE_CHECKING:
    from redislab.cluster.links import Link
    from redislab.cluster.model import Cluster, Member
    from redislab.cluster.node import ClusterNode
    from redislab.server.clients.client import Client

_PORT_MAX = 65535


def node_of(c: Client) -> ClusterNode:
    """Return the client's node as a `ClusterNode`."""
    return cast("ClusterNode", c.node)  # no other node has these commands in its table


def member_named(cluster: Cluster, name: bytes, message: str = "ERR Unknown node {}") -> Member:
    """Look up a member by the node ID in a command argument.

    Raises:
        CommandError: The node ID is unknown.
    """
    member = cluster.members.get(name.decode("latin-1"))
    if member is None:
        raise CommandError(message.format(error_arg(name)))
    return member


# -- membership and status -------------------------------------------------------------------------


def meet(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER MEET ip port [bus-port]."""
    if len(args) > 5:
        raise _subcommand_syntax_error(args)
    membership = node_of(c).membership
    port = parse_int(args[3], f"ERR Invalid TCP base port specified: {error_arg(args[3])}")
    bus_port = port + BUS_PORT_OFFSET
    if len(args) == 5:
        bus_port = parse_int(args[4], f"ERR Invalid TCP bus port specified: {error_arg(args[4])}")
    host = c.node.environment.canonical_host(_normalize_ip(args[2]))
    if not host or not (0 < port <= _PORT_MAX and 0 < bus_port <= _PORT_MAX):
        raise CommandError(
            f"ERR Invalid node address specified: {error_arg(args[2])}:{error_arg(args[3])}"
        )
    if not gossip.is_handshake_in_progress(membership.cluster, host, port, bus_port):
        member = membership.make_member(Flag.HANDSHAKE | Flag.MEET)
        member.host, member.port, member.bus_port = host, port, bus_port
    return OK


def _normalize_ip(word: bytes) -> str:
    """Return an IP address as `inet_ntop` formats it; empty if invalid or it has a zone ID."""
    try:
        address = ip_address(word.decode("latin-1"))
    except ValueError:
        return ""
    if b"%" in word:
        return ""
    mapped = getattr(address, "ipv4_mapped", None)
    return str(address) if mapped is None else f"::ffff:{mapped}"


def _subcommand_syntax_error(args: Sequence[bytes]) -> CommandError:
    return CommandError(
        f"ERR unknown subcommand or wrong number of arguments for '{error_arg(args[1])}'. "
        "Try CLUSTER HELP."
    )


def my_id(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER MYID."""
    return bulk(node_of(c).cluster.myself.name.encode())


def nodes(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER NODES."""
    node = node_of(c)
    text = nodesfile.describe_all(node.cluster, plain=node.needs_plain_ports(c))
    return verbatim(text.encode("utf-8", "surrogateescape"), c.resp)


def replicas(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER REPLICAS node-id."""
    node = node_of(c)
    cluster, plain = node.cluster, node.needs_plain_ports(c)
    member = member_named(cluster, args[2])
    if member.is_replica:
        raise CommandError("ERR The specified node is not a master")
    lines = [nodesfile.describe(cluster, each, plain=plain) for each in member.replicas]
    return bulks([line.encode("utf-8", "surrogateescape") for line in lines])


def info(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER INFO."""
    cluster = node_of(c).cluster
    members = cluster.members.values()
    assigned = sum(each.slots.bit_count() for each in members)
    failed = sum(each.slots.bit_count() for each in members if each.has_failed)
    suspected = sum(each.slots.bit_count() for each in members if each.is_suspected)
    fields: list[tuple[str, object]] = [
        ("cluster_state", "ok" if cluster.is_ok else "fail"),
        ("cluster_slots_assigned", assigned),
        ("cluster_slots_ok", assigned - failed - suspected),
        ("cluster_slots_pfail", suspected),
        ("cluster_slots_fail", failed),
        ("cluster_known_nodes", len(cluster.members)),
        ("cluster_size", cluster.size),
        ("cluster_current_epoch", cluster.current_epoch),
        ("cluster_my_epoch", cluster.my_master.config_epoch),
    ]
    for direction, counts in (("sent", cluster.sent), ("received", cluster.received)):
        fields += [
            (f"cluster_stats_messages_{kind.label}_{direction}", counts[kind])
            for kind in MessageType
            if counts.get(kind)
        ]
        fields.append((f"cluster_stats_messages_{direction}", sum(counts.values())))
    fields.append(("total_cluster_links_buffer_limit_exceeded", cluster.dropped_links))
    return verbatim("".join(f"{name}:{value}\r\n" for name, value in fields).encode(), c.resp)


def links(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER LINKS."""
    members = node_of(c).cluster.members.values()
    all_links = [link for each in members for link in (each.link, each.inbound) if link is not None]
    return array([_describe_link(link, c.resp) for link in all_links])


def _describe_link(link: Link, resp: int) -> bytes:
    unsent = link.unsent_bytes
    name = link.member.name if link.member is not None else ""
    events = b"r" * (link.transport is not None) + b"w" * bool(unsent)
    fields = (
        (b"direction", bulk(b"from" if link.is_inbound else b"to")),
        (b"node", bulk(name.encode())),
        (b"create-time", integer(link.created)),
        (b"events", bulk(events)),
        (b"send-buffer-allocated", integer(unsent)),
        (b"send-buffer-used", integer(unsent)),
    )
    return map_([part for key, value in fields for part in (bulk(key), value)], resp)


def count_failure_reports(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER COUNT-FAILURE-REPORTS node-id."""
    membership = node_of(c).membership
    return integer(
        failure_detection.count_reports(membership, member_named(membership.cluster, args[2]))
    )


# -- membership changes and failover ---------------------------------------------------------------


def forget(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER FORGET node-id."""
    membership = node_of(c).membership
    myself = membership.cluster.myself
    member = member_named(membership.cluster, args[2])
    if member is myself:
        raise CommandError("ERR I tried hard but I can't forget myself...")
    if myself.is_replica and myself.master is member:
        raise CommandError("ERR Can't forget my master!")
    membership.forget(member)
    membership.do_before_sleep(Todo.UPDATE_STATE | Todo.SAVE)
    return OK


def replicate(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER REPLICATE node-id."""
    membership = node_of(c).membership
    myself = membership.cluster.myself
    member = member_named(membership.cluster, args[2])
    if member is myself:
        raise CommandError("ERR Can't replicate myself")
    if member.is_replica:
        raise CommandError("ERR I can only replicate a master, not a replica.")
    if myself.is_master and (myself.slots or len(c.engine.databases[0])):
        raise CommandError("ERR To set a master the node must be empty and without assigned slots.")
    membership.follow(member)
    membership.do_before_sleep(Todo.UPDATE_STATE | Todo.SAVE)
    return OK


def failover(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER FAILOVER [FORCE|TAKEOVER]."""
    if len(args) > 3:
        raise _subcommand_syntax_error(args)
    mode = args[2].lower() if len(args) == 3 else b""
    if len(args) == 3 and mode not in {b"force", b"takeover"}:
        raise syntax_error()
    membership = node_of(c).membership
    myself, log = membership.cluster.myself, membership.host.log
    master = myself.master
    if myself.is_master:
        raise CommandError("ERR You should send CLUSTER FAILOVER to a replica")
    if master is None:
        raise CommandError("ERR I'm a replica but my master is unknown to me")
    if not mode and (master.has_failed or master.link is None):
        raise CommandError("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE")
    manual_failover.begin(membership)
    if mode == b"takeover":
        log.warning("Taking over the master (user request).")
        claims.bump_epoch(membership)
        election.replace_master(membership)
    elif mode:
        log.warning("Forced failover user request accepted.")
        membership.cluster.manual_failover.can_start = True
    else:
        log.warning("Manual failover user request accepted.")
        manual_failover.send_mfstart(membership, master)
    return OK


def reset(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER RESET [HARD|SOFT]: forget all other nodes and release all slots."""
    if len(args) > 3:
        raise _subcommand_syntax_error(args)
    mode = args[2].lower() if len(args) == 3 else b"soft"
    if mode not in {b"soft", b"hard"}:
        raise syntax_error()
    node = node_of(c)
    membership, cluster, log = node.membership, node.cluster, node.log
    myself = cluster.myself
    if myself.is_master and len(c.db):
        raise CommandError("ERR CLUSTER RESET can't be called with master nodes containing keys")
    if myself.is_replica:
        membership.make_master(myself)
        node.stop_replicating()
        node.flush_data()
    slots.close_all(cluster)
    manual_failover.reset(membership)
    membership.unassign_slots(slots.ALL_SLOTS_MASK)
    for member in [each for each in cluster.members.values() if each is not myself]:
        membership.remove(member)
    if mode == b"hard":
        cluster.current_epoch = cluster.last_vote_epoch = myself.config_epoch = 0
        log.warning("configEpoch set to 0 via CLUSTER RESET HARD")
        membership.rename(myself, f"{node.random.getrandbits(160):040x}")
        log.notice(f"Node hard reset, now I'm {myself.name}")
    membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)
    return OK


def bump_epoch(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER BUMPEPOCH."""
    membership = node_of(c).membership
    word = "BUMPED" if claims.bump_epoch(membership) else "STILL"
    return simple(f"{word} {membership.cluster.myself.config_epoch}".encode())


def set_config_epoch(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER SET-CONFIG-EPOCH epoch: used by `redis-cli --cluster create` on new nodes."""
    membership = node_of(c).membership
    cluster = membership.cluster
    epoch = parse_int(args[2])
    if epoch < 0:
        raise CommandError(f"ERR Invalid config epoch specified: {epoch}")
    if len(cluster.members) > 1:
        raise CommandError(
            "ERR The user can assign a config epoch only when the node does not know any other "
            "node."
        )
    if cluster.myself.config_epoch:
        raise CommandError("ERR Node config epoch is already non-zero")
    cluster.myself.config_epoch = epoch
    cluster.current_epoch = max(cluster.current_epoch, epoch)
    membership.host.log.warning(f"configEpoch set to {epoch} via CLUSTER SET-CONFIG-EPOCH")
    membership.do_before_sleep(Todo.UPDATE_STATE | Todo.SAVE)
    return OK


def save_config(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER SAVECONFIG."""
    try:
        node_of(c).write_nodes(sync=True)
    except OSError as failure:
        raise CommandError(
            f"ERR error saving the cluster node config: {error_text(failure)}"
        ) from failure
    return OK


# -- per-connection commands -----------------------------------------------------------------------


def asking(c: Client, args: list[bytes]) -> Reply:
    """ASKING: allow the next command to use a slot that this node is importing."""
    if c.in_exec:
        node_of(c).guard.asking_active = True  # lasts until the end of the transaction
    elif not c.in_script:
        node_of(c).asking[c] = None
    return OK


def read_only(c: Client, args: list[bytes]) -> Reply:
    """READONLY: allow this client to read from a replica."""
    node_of(c).readonly_clients[c] = None
    return OK


def read_write(c: Client, args: list[bytes]) -> Reply:
    """READWRITE: undo READONLY."""
    node_of(c).readonly_clients.pop(c, None)
    return OK


def rejecting_handler(message: str) -> Callable[[Client, list[bytes]], Reply]:
    """Return a handler that rejects a command that is not available in cluster mode."""

    def handler(c: Client, args: list[bytes]) -> Reply:
        raise CommandError(message)

    return handler


_HELP = (
    ("ADDSLOTS <slot> [<slot> ...]", "Assign unassigned slots to this node."),
    ("ADDSLOTSRANGE <first> <last> [<first> <last> ...]", "Like ADDSLOTS, for slot ranges."),
    ("BUMPEPOCH", "Give this node a new configuration epoch."),
    ("COUNT-FAILURE-REPORTS <node-id>", "Count the failure reports about a node."),
    ("COUNTKEYSINSLOT <slot>", "Count this node's keys in a slot."),
    ("DELSLOTS <slot> [<slot> ...]", "Mark slots as unassigned in this node's slot map."),
    ("DELSLOTSRANGE <first> <last> [<first> <last> ...]", "Like DELSLOTS, for slot ranges."),
    ("FAILOVER [FORCE|TAKEOVER]", "Fail over to this replica."),
    ("FORGET <node-id>", "Remove a node from this node's node table."),
    ("GETKEYSINSLOT <slot> <count>", "List this node's keys in a slot."),
    ("FLUSHSLOTS", "Unassign all of this node's slots."),
    ("INFO", "Show the cluster's state and statistics."),
    ("KEYSLOT <key>", "Compute the hash slot of a key."),
    ("LINKS", "List this node's cluster bus connections."),
    ("MEET <ip> <port> [<bus-port>]", "Start a handshake with another node to join it."),
    ("MYID", "Show this node's ID."),
    ("NODES", "List all nodes known to this node."),
    ("REPLICAS <node-id>", "List the replicas of a master."),
    ("REPLICATE <node-id>", "Make this node a replica of the given master."),
    ("RESET [HARD|SOFT]", "Leave the cluster. HARD also generates a new node ID."),
    ("SAVECONFIG", "Write the cluster configuration file to disk."),
    ("SET-CONFIG-EPOCH <epoch>", "Set a new node's initial configuration epoch."),
    (
        "SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
        "Set a slot's migration state or owner.",
    ),
    ("SHARDS", "List masters and replicas with their slots."),
    ("SLOTS", "List slot ranges and the nodes that serve them."),
)


def help_(c: Client, args: list[bytes]) -> Reply:
    """CLUSTER HELP."""
    return help_reply("CLUSTER", _HELP)


HANDLERS: dict[bytes, Handler] = {
    b"cluster|bumpepoch": bump_epoch,
    b"cluster|count-failure-reports": count_failure_reports,
    b"cluster|failover": failover,
    b"cluster|forget": forget,
    b"cluster|help": help_,
    b"cluster|info": info,
    b"cluster|links": links,
    b"cluster|meet": meet,
    b"cluster|myid": my_id,
    b"cluster|nodes": nodes,
    b"cluster|replicas": replicas,
    b"cluster|replicate": replicate,
    b"cluster|reset": reset,
    b"cluster|saveconfig": save_config,
    b"cluster|set-config-epoch": set_config_epoch,
    b"cluster|slaves": replicas,
    b"asking": asking,
    b"readonly": read_only,
    b"readwrite": read_write,
    b"replicaof": rejecting_handler("ERR REPLICAOF not allowed in cluster mode."),
    b"slaveof": rejecting_handler("ERR REPLICAOF not allowed in cluster mode."),
    b"failover": rejecting_handler(
        "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead."
    ),
    b"move": rejecting_handler("ERR MOVE is not allowed in cluster mode"),
    b"swapdb": rejecting_handler("ERR SWAPDB is not allowed in cluster mode"),
}
