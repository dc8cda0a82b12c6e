"""Snapshots of a `SentinelLab`, and parsers for Sentinel replies and log lines."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from typing import Any

from redislab.i18n.records import tr_record
from redislab.labs.core.snapshot import NodeSnapshot
from redislab.labs.lab import NodeRef
from redislab.labs.replication.lab import ReplicaStatus
from redislab.worlds.base import Event, LogLine

_EVENT_LOG_LINE = re.compile(r"\d+:X [^*#]*[*#] ([+-][a-z-]+)(?: (.*))?")
_VOTE_LOG_LINE = re.compile(r"\d+:X [^*#]*[*#] ([0-9a-f]{40}) voted for (\S+) (.*)")


@dataclass(frozen=True, slots=True)
class SentinelStatus:
    """A Sentinel's state and its view of the master at a point in time.

    Attributes:
        name: The Sentinel's name in the lab.
        host: Its IP address.
        port: Its port.
        up: Whether it responded. If not, the fields after `state` have default values.
        state: Its process state.
        id: Its ID, 40 hexadecimal digits.
        master: The name of the node that it considers the master, or an address outside the lab.
        flags: The master's flags in SENTINEL MASTER: "master", "s_down", "o_down", ...
        config_epoch: The epoch of the failover that promoted that master.
        leader: The name of the Sentinel that it last voted for; empty for none.
        leader_epoch: The epoch of that vote.
        failover: The state of its own failover in SENTINEL MASTER; empty for none.
        replicas: The number of replicas that it knows.
        others: The number of other Sentinels that it knows.
        quorum: The number of Sentinels that have to agree that the master is down.
        tilt: Whether it is in TILT mode, where it distrusts its clock and does not act.
        down_after_ms: Its `down-after-milliseconds` for the master.
        failover_timeout_ms: Its `failover-timeout` for the master.
        unmonitored: Whether it replied that it doesn't monitor this master. Then `up` is false.
    """

    name: str
    host: str
    port: int
    up: bool
    state: str
    id: str = ""
    master: str = ""
    flags: tuple[str, ...] = ()
    config_epoch: int = 0
    leader: str = ""
    leader_epoch: int = 0
    failover: str = ""
    replicas: int = 0
    others: int = 0
    quorum: int = 0
    tilt: bool = False
    down_after_ms: int = 0
    failover_timeout_ms: int = 0
    unmonitored: bool = False

    @property
    def s_down(self) -> bool:
        """Whether this Sentinel considers the master subjectively down (SDOWN)."""
        return "s_down" in self.flags

    @property
    def o_down(self) -> bool:
        """Whether it knows that a quorum considers the master down (ODOWN)."""
        return "o_down" in self.flags


@dataclass(frozen=True, slots=True)
class SentinelSnapshot:
    """The state of a `SentinelLab` at a point in time.

    Attributes:
        time: The lab time, in seconds.
        nodes: All servers, in start order.
        followers: The status of each server that reports being a replica.
        sentinels: The status of each Sentinel.
        cuts: The active cuts, as (from, to).
        delays: The active delays, as (a, b, one-way seconds).
    """

    time: float
    nodes: tuple[NodeSnapshot, ...]
    followers: tuple[ReplicaStatus, ...]
    sentinels: tuple[SentinelStatus, ...]
    cuts: tuple[tuple[str, str], ...] = ()
    delays: tuple[tuple[str, str, float], ...] = ()

    @property
    def master_name(self) -> str:
        """The master that most responding Sentinels report; the higher epoch wins a tie."""
        answering = [each for each in self.sentinels if each.up]
        epochs = {each.master: each.config_epoch for each in answering}
        for each in answering:
            epochs[each.master] = max(epochs[each.master], each.config_epoch)
        votes = Counter(each.master for each in answering)
        return max(votes, key=lambda name: (votes[name], epochs[name]), default="")

    @property
    def master(self) -> NodeSnapshot:
        """The master that the Sentinels report, or a nameless placeholder if none responds."""
        master_name = self.master_name
        for each in self.nodes:
            if each.name == master_name:
                return each
        return NodeSnapshot("", "", 0, up=False, state="")

    @property
    def masters(self) -> tuple[str, ...]:
        """The servers that report being masters. More than one is a split brain."""
        return tuple(each.name for each in self.nodes if each.role == "master")

    @property
    def agreed(self) -> bool:
        """Whether every Sentinel responds, knows all the others, and reports the same master."""
        return (
            all(each.up and each.others == len(self.sentinels) - 1 for each in self.sentinels)
            and len({each.master for each in self.sentinels}) == 1
        )

    @property
    def settled(self) -> bool:
        """Whether the deployment is healthy and has converged.

        There is one master, which every Sentinel reports and none considers down. All other servers
        replicate from it over a working link, and all Sentinels know all nodes.
        """
        return (
            self.agreed
            and self.masters == (self.master_name,)
            and len(self.followers) == len(self.nodes) - 1
            and all(
                each.link == "up" and each.master == self.master_name for each in self.followers
            )
            and all(
                each.replicas == len(self.nodes) - 1
                and not (each.s_down or each.o_down or each.failover or each.tilt)
                for each in self.sentinels
            )
        )

    def node(self, name: NodeRef) -> NodeSnapshot:
        """Return a server's state by name or handle; raise KeyError if it is unknown."""
        for each in self.nodes:
            if each.name == str(name):
                return each
        raise KeyError(str(name))

    def sentinel(self, name: NodeRef) -> SentinelStatus:
        """Return a Sentinel's status by name or handle; raise KeyError if it is unknown."""
        for each in self.sentinels:
            if each.name == str(name):
                return each
        raise KeyError(str(name))

    def to_dict(self) -> dict[str, Any]:
        """Return the snapshot as JSON-serializable data."""
        return asdict(self)


def parse_sentinel_status(
    known: SentinelStatus,
    master: Mapping[str, Any],
    vote: Sequence[Any],
    info: Mapping[str, Any],
    names: Mapping[tuple[str, int], str],
    ids: Mapping[str, str],
) -> SentinelStatus:
    """Build a Sentinel's status from its replies.

    Args:
        known: The Sentinel's name, address, ID and process state.
        master: The reply to SENTINEL MASTER.
        vote: The reply to SENTINEL IS-MASTER-DOWN-BY-ADDR.
        info: The reply to INFO.
        names: The server names by address.
        ids: The Sentinel names by ID.
    """
    address = (str(master["ip"]), int(master["port"]))
    leader = str(vote[1])
    return SentinelStatus(
        known.name,
        known.host,
        known.port,
        up=True,
        state=known.state,
        id=known.id,
        master=names.get(address, f"{address[0]}:{address[1]}"),
        flags=tuple(str(master["flags"]).split(",")),
        config_epoch=int(master["config-epoch"]),
        leader="" if leader == "*" else ids.get(leader, leader),
        leader_epoch=int(vote[2]),
        failover=str(master.get("failover-state", "")),
        replicas=int(master["num-slaves"]),
        others=int(master["num-other-sentinels"]),
        quorum=int(master["quorum"]),
        tilt=bool(int(info.get("sentinel_tilt", 0))),
        down_after_ms=int(master.get("down-after-milliseconds", 0)),
        failover_timeout_ms=int(master.get("failover-timeout", 0)),
    )


def parse_sentinel_event(name: str, line: LogLine) -> Event | None:
    """Parse a Sentinel log line into an event such as "+sdown", or return None.

    A vote that the Sentinel received from another one becomes an event of kind "voted".
    """
    found = _EVENT_LOG_LINE.match(line.text)
    if found is not None:
        return Event(line.time, name, found[1], found[2] or "")
    found = _VOTE_LOG_LINE.match(line.text)
    if found is None:
        return None
    detail = tr_record(
        "{voter} for {leader} {epoch}", voter=found[1], leader=found[2], epoch=found[3]
    )
    return Event(line.time, name, "voted", detail)
