"""Read and write `nodes.conf`, whose format is also that of CLUSTER NODES: one line per node.

`<name> <host>:<port>@<bus port>[,hostname] <flags> <master> <ping> <pong> <epoch> <link> <slots>`;
the file ends with a line for the epochs. Redis and redislab can each start from the other's file.
Follows `clusterGenNodeDescription`, `clusterLoadConfig` and `clusterSaveConfig` in `src/cluster.c`
of Redis 7.0.
"""

import re
from collections.abc import Callable
from functools import lru_cache

from redislab.cluster import slots
from redislab.cluster.membership import BUS_PORT_OFFSET
from redislab.cluster.model import Cluster, Member, attach, is_node_id
from redislab.wire.bus import SLOTS, Flag
from redislab.wire.cnumbers import atoi, strtoull
from redislab.wire.requests import split_words

FLAG_NAMES = {
    Flag.MYSELF: "myself",
    Flag.MASTER: "master",
    Flag.REPLICA: "slave",
    Flag.PFAIL: "fail?",
    Flag.FAIL: "fail",
    Flag.HANDSHAKE: "handshake",
    Flag.NOADDR: "noaddr",
    Flag.NOFAILOVER: "nofailover",
}
_FLAG_BY_NAME = {name: flag for flag, name in FLAG_NAMES.items()} | {"noflags": 0}
_FIELDS_BEFORE_SLOTS = 8
_MIGRATION_MARKER = re.compile(r"\[(\d+)-([<>])-([0-9a-z]{40})\]")


class CorruptError(Exception):
    """The `nodes.conf` file is invalid."""


# -- writing ---------------------------------------------------------------------------------------


def describe(cluster: Cluster, member: Member, *, plain: bool = False) -> str:
    """Return a node's line, without the newline; `plain` is as in `Member.port_for`."""
    address = f"{member.host}:{member.port_for(plain=plain)}@{member.bus_port}"
    if member.hostname:
        address += f",{member.hostname}"
    master = member.master if member.is_replica else None
    is_linked = member.link is not None or member is cluster.myself
    words = [
        member.name,
        address,
        _flag_names(member.flags),
        member.master.name if member.master is not None else "-",
        str(member.ping_sent),
        str(member.pong_received),
        str((master or member).config_epoch),
        "connected" if is_linked else "disconnected",
    ]
    if member.slots:
        words.append(_format_ranges(member.slots))
    if member is cluster.myself:
        open_slots = [(slot, f"[{slot}->-{to.name}]") for slot, to in cluster.migrating.items()]
        open_slots += [
            (slot, f"[{slot}-<-{source.name}]")
            for slot, source in cluster.importing.items()
            if slot not in cluster.migrating
        ]
        words += [text for _, text in sorted(open_slots)]
    return " ".join(words)


@lru_cache(maxsize=64)
def _flag_names(flags: int) -> str:
    return ",".join(name for flag, name in FLAG_NAMES.items() if flags & flag) or "noflags"


@lru_cache(maxsize=64)
def _format_ranges(slot_mask: int) -> str:
    return " ".join(
        str(first) if first == last else f"{first}-{last}"
        for first, last in slots.ranges(slot_mask)
    )


def describe_all(cluster: Cluster, *, without: int = 0, plain: bool = False) -> str:
    """Return the lines of all nodes, except those that have one of the `without` flags."""
    chosen = [each for each in cluster.members.values() if not each.flags & without]
    return "".join(f"{describe(cluster, each, plain=plain)}\n" for each in chosen)


def write(cluster: Cluster) -> bytes:
    """Serialize the cluster state as the contents of `nodes.conf`."""
    epochs = f"currentEpoch {cluster.current_epoch} lastVoteEpoch {cluster.last_vote_epoch}"
    text = f"{describe_all(cluster, without=Flag.HANDSHAKE)}vars {epochs}\n"
    return text.encode("utf-8", "surrogateescape")


# -- reading ---------------------------------------------------------------------------------------


def read(text: bytes, now: int, warn: Callable[[str], object] = lambda _line: None) -> Cluster:
    """Parse `nodes.conf` into a cluster state.

    Args:
        text: The contents of the file.
        now: The current Unix time in milliseconds, which replaces every time in the file.
        warn: Called with a log line for each item that is skipped.

    Raises:
        CorruptError: The file is malformed, or does not have exactly one `myself` node.
    """
    members: dict[str, Member] = {}
    epochs = {"currentepoch": 0, "lastvoteepoch": 0}
    lines = []
    for line in text.split(b"\n"):
        # A crash can leave a file padded with NUL bytes. For Redis, a line ends at the first one.
        words = split_words(line.partition(b"\0")[0])
        if words is None:
            raise CorruptError
        fields = [word.decode("utf-8", "surrogateescape") for word in words]
        if fields and fields[0].lower() == "vars":
            if len(fields) % 2 == 0:
                raise CorruptError
            for name, value in zip(fields[1::2], fields[2::2], strict=True):
                if name.lower() in epochs:
                    epochs[name.lower()] = strtoull(value)
                else:
                    warn(f"Skipping unknown cluster config variable '{name}'")
        elif fields:
            if len(fields) < _FIELDS_BEFORE_SLOTS:
                raise CorruptError
            _read_member(members, fields, now)
            lines.append(fields)
    own = [each for each in members.values() if each.flags & Flag.MYSELF]
    if len(own) != 1:
        raise CorruptError
    cluster = Cluster(own[0], members)
    taken = 0
    for fields in lines:
        slot_mask = 0
        for word in fields[_FIELDS_BEFORE_SLOTS:]:
            slot_mask |= _read_slots(cluster, word, now)
        if slot_mask & ~taken:
            slots.assign(cluster, members[fields[0]], slot_mask & ~taken)
        taken |= slot_mask
    cluster.last_vote_epoch = epochs["lastvoteepoch"]
    cluster.current_epoch = epochs["currentepoch"]
    cluster.current_epoch = cluster.greatest_epoch()
    return cluster


def _get_or_create_member(members: dict[str, Member], name: str, now: int) -> Member:
    """Return the member with this node ID, creating it on first mention."""
    if not is_node_id(name):
        raise CorruptError
    return members.setdefault(name, Member(name, 0, now))


def _read_member(members: dict[str, Member], fields: list[str], now: int) -> None:
    name, endpoint, flags, master, ping, pong, epoch, *_ = fields
    member = _get_or_create_member(members, name, now)
    address, _, member.hostname = endpoint.partition(",")
    member.host, colon, ports = address.rpartition(":")
    if not colon:
        raise CorruptError
    port, at, bus_port = ports.partition("@")
    # The bus has 16 bits for a port, and Redis sends whatever fits into them.
    member.port = atoi(port) & 0xFFFF
    member.bus_port = (atoi(bus_port) if at else member.port + BUS_PORT_OFFSET) & 0xFFFF
    for word in flags.split(","):
        flag = _FLAG_BY_NAME.get(word.lower())
        if flag is None:
            raise CorruptError
        member.flags |= flag
    if member.has_failed:
        member.failed_at = now
    if master != "-":
        attach(member, _get_or_create_member(members, master, now))
    member.ping_sent = now if atoi(ping) else 0
    member.pong_received = now if atoi(pong) else 0
    has_master = member.is_replica and member.master is not None
    member.config_epoch = 0 if has_master else strtoull(epoch)


def _read_slots(cluster: Cluster, word: str, now: int) -> int:
    """Parse a slot or range into a bitmap; record a migrating or importing slot and return 0."""
    open_slot = _MIGRATION_MARKER.fullmatch(word)
    if open_slot is not None:
        slot, other = atoi(open_slot[1]), _get_or_create_member(cluster.members, open_slot[3], now)
        if not 0 <= slot < SLOTS:
            raise CorruptError
        (cluster.migrating if open_slot[2] == ">" else cluster.importing)[slot] = other
        return 0
    first, dash, last = word.partition("-")
    begins, ends = atoi(first), atoi(last) if dash else atoi(first)
    if word.startswith("[") or not (0 <= begins < SLOTS and 0 <= ends < SLOTS):
        raise CorruptError
    return (1 << ends + 1) - (1 << begins) if begins <= ends else 0
