"""A Sentinel's state as plain data: itself, its masters, their replicas and other Sentinels.

This module makes no decisions and does no I/O. Times are integer Unix milliseconds on the
Sentinel's clock, with 0 for "never", as in `sentinelRedisInstance` and `instanceLink` of
`src/sentinel.c` of Redis 7.0. Dictionaries keep instances in discovery order, so that simulations
are deterministic.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from enum import Enum
from typing import NamedTuple

from redislab.sentinel.timing import (
    DEFAULT_DOWN_AFTER,
    DEFAULT_FAILOVER_TIMEOUT,
    DEFAULT_PARALLEL_SYNCS,
    DEFAULT_REPLICA_PRIORITY,
    Timing,
)


class Address(NamedTuple):
    """An instance's IP address or hostname, and its port."""

    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


class Role(Enum):
    """The role of an instance; the values are the words used in events."""

    MASTER = "master"
    REPLICA = "slave"
    SENTINEL = "sentinel"


class FailoverState(Enum):
    """The state of a failover; the values are those that SENTINEL MASTER reports."""

    NONE = "none"
    WAIT_START = "wait_start"
    SELECT_REPLICA = "select_slave"
    SEND_REPLICAOF_NOONE = "send_slaveof_noone"
    WAIT_PROMOTION = "wait_promotion"
    RECONF_REPLICAS = "reconf_slaves"
    UPDATE_CONFIG = "update_config"


class Reconf(Enum):
    """The progress of a replica's reconfiguration to a new master."""

    NONE = ""
    SENT = "reconf_sent"
    IN_PROGRESS = "reconf_inprog"
    DONE = "reconf_done"


@dataclass(slots=True, eq=False)
class Link:
    """The state of the connections to one process (`instanceLink`).

    When several masters are monitored by the same other Sentinel, their entries for it share one
    `Link`. A connection counts as open from the start of the attempt: commands sent before TCP has
    connected are queued and count as pending.

    Attributes:
        is_disconnected: Whether a required connection is missing.
        has_commands: Whether the command connection is open.
        has_pubsub: Whether the Pub/Sub connection is open; links to Sentinels have none.
        pending: The number of commands that await a reply.
        commands_since: When the command connection was opened.
        pubsub_since: When the Pub/Sub connection was opened.
        pubsub_last_activity: When the last Pub/Sub message arrived.
        last_available: When the last valid PING reply arrived.
        pending_ping_since: When the oldest unanswered PING was sent; 0 if there is none.
        ping_sent: When the last PING was sent.
        ping_answered: When the last PING reply of any kind arrived.
        last_reconnect: When the last connection attempt started.
        refcount: The number of instances that share the link.
    """

    is_disconnected: bool = True
    has_commands: bool = False
    has_pubsub: bool = False
    pending: int = 0
    commands_since: int = 0
    pubsub_since: int = 0
    pubsub_last_activity: int = 0
    last_available: int = 0
    pending_ping_since: int = 0
    ping_sent: int = 0
    ping_answered: int = 0
    last_reconnect: int = 0
    refcount: int = 1

    @classmethod
    def made_at(cls, now: int) -> Link:
        """Create the link of a new instance, with its timeouts starting now."""
        return cls(last_available=now, pending_ping_since=now, ping_answered=now)


@dataclass(slots=True, eq=False)
class Instance:
    """The fields common to monitored masters, replicas and Sentinels.

    Attributes:
        name: A master's configured name, a replica's address, or a Sentinel's ID once known.
        run_id: Its reported run ID; empty while unknown.
        down_after: The milliseconds without a reply after which it is subjectively down.
        s_down, s_down_since: Whether, and since when, it is subjectively down.
        info_time: When its last INFO reply arrived.
        info: The text of that reply, for SENTINEL INFO-CACHE.
        role_reported, role_reported_time: The role in its INFO, and since when it has had it.
        hello_sent: When a hello was last published to it.
        kill_sent: Whether SCRIPT KILL was sent because it replied -BUSY.
    """

    role: Role
    name: str
    address: Address
    link: Link
    run_id: str = ""
    down_after: int = DEFAULT_DOWN_AFTER
    s_down: bool = False
    s_down_since: int = 0
    info_time: int = 0
    info: bytes = b""
    role_reported: Role = Role.MASTER
    role_reported_time: int = 0
    hello_sent: int = 0
    kill_sent: bool = False


@dataclass(slots=True, eq=False)
class Replica(Instance):
    """A monitored replica.

    Attributes:
        master: The master that it should replicate from.
        master_link_down: The milliseconds that its master link has been down, from its INFO.
        priority: Its `replica-priority`; 0 means that it is never promoted.
        announced: Its `replica-announced`.
        master_host, master_port: Its actual master, from its INFO.
        master_link_up: Whether its master link is up, from its INFO.
        offset: Its replication offset.
        conf_changed: When its reported master last changed.
        is_promoted: Whether it was selected as the next master.
        reconf, reconf_sent: Its reconfiguration progress, and when SLAVEOF was sent.
        reconf_timed_out: Whether its reconfiguration timed out, so that it counts as done.
    """

    master: Master = field(kw_only=True)
    master_link_down: int = 0
    priority: int = DEFAULT_REPLICA_PRIORITY
    announced: bool = True
    master_host: str = ""
    master_port: int = 0
    master_link_up: bool = False
    offset: int = 0
    conf_changed: int = 0
    is_promoted: bool = False
    reconf: Reconf = Reconf.NONE
    reconf_sent: int = 0
    reconf_timed_out: bool = False


@dataclass(slots=True, eq=False)
class Peer(Instance):
    """Another Sentinel that monitors the same master.

    Attributes:
        master: The monitored master.
        last_hello_time: When its last hello arrived.
        master_down_reply_time: When it last replied to IS-MASTER-DOWN-BY-ADDR.
        master_down: Whether it reported the master as down.
        leader, leader_epoch: The Sentinel that it voted for, and the epoch of that vote.
    """

    master: Master = field(kw_only=True)
    last_hello_time: int = 0
    master_down_reply_time: int = 0
    master_down: bool = False
    leader: str = ""
    leader_epoch: int = 0


@dataclass(slots=True, eq=False)
class Master(Instance):
    """A monitored master.

    Attributes:
        config_epoch: The epoch of the failover that made it master.
        quorum: The number of Sentinels that must consider it down for ODOWN.
        o_down, o_down_since: Whether, and since when, it is objectively down.
        parallel_syncs: The number of replicas to reconfigure at the same time.
        failover_timeout: In milliseconds; `failover.py` explains what it limits.
        auth_user, auth_pass: The credentials for it and its replicas; empty for none.
        renamed_commands: Maps a lowercase command name to the name that its servers use.
        original_spelling: Maps a lowercase command name to its spelling in the config file.
        notification_script, client_reconfig_script: The event scripts; empty for none.
        reboot_down_after: `master-reboot-down-after-period`, in milliseconds.
        rebooted, rebooted_since: Whether, and since when, it has restarted without a PONG.
        leader, leader_epoch: This Sentinel's vote for the failover leader, and its epoch.
        state, state_since: The failover state, and when it was entered.
        failover_epoch: The epoch of the failover that this Sentinel started.
        failover_start: When this Sentinel last started a failover or voted for another; it makes no
            new attempt for twice `failover_timeout` after that.
        delay_logged: The `failover_start` for which the retry delay has been logged.
        is_forced: Whether SENTINEL FAILOVER started the failover.
        promoted: The replica selected for promotion.
    """

    config_epoch: int = 0
    quorum: int = 1
    o_down: bool = False
    o_down_since: int = 0
    parallel_syncs: int = DEFAULT_PARALLEL_SYNCS
    failover_timeout: int = DEFAULT_FAILOVER_TIMEOUT
    auth_user: str = ""
    auth_pass: str = ""
    renamed_commands: dict[str, str] = field(default_factory=dict)
    original_spelling: dict[str, str] = field(default_factory=dict)
    notification_script: str = ""
    client_reconfig_script: str = ""
    reboot_down_after: int = 0
    rebooted: bool = False
    rebooted_since: int = 0
    leader: str = ""
    leader_epoch: int = 0
    state: FailoverState = FailoverState.NONE
    state_since: int = 0
    failover_epoch: int = 0
    failover_start: int = 0
    delay_logged: int = 0
    is_forced: bool = False
    promoted: Replica | None = None
    replicas: dict[str, Replica] = field(default_factory=dict)
    peers: dict[str, Peer] = field(default_factory=dict)

    @property
    def in_failover(self) -> bool:
        """Whether this Sentinel has a failover in progress for the master."""
        return self.state is not FailoverState.NONE


@dataclass(slots=True)
class SentinelState:
    """The global state of a Sentinel (`struct sentinelState`).

    Attributes:
        my_id: Its ID, 40 hexadecimal digits, stored in the configuration file.
        current_epoch: The highest epoch that it has seen.
        masters: The monitored masters by name.
        tilt, tilt_since: Whether, and since when, it is in TILT mode and distrusts its clock.
        previous_time: When the timer last ran.
        announce_ip, announce_port: The address to announce; empty and 0 for the actual one.
        deny_scripts_reconfig: Whether SENTINEL SET is barred from changing scripts.
        auth_user, auth_pass: The credentials for other Sentinels.
        resolve_hostnames, announce_hostnames: Whether to accept, and to announce, hostnames.
        resolved: The cached IP address of each hostname.
        canonical_host: `Environment.canonical_host` of the Sentinel's node.
        crash_after_election, crash_after_promotion: The SENTINEL SIMULATE-FAILURE flags.
    """

    my_id: str = ""
    current_epoch: int = 0
    masters: dict[str, Master] = field(default_factory=dict)
    timing: Timing = field(default_factory=Timing)
    tilt: bool = False
    tilt_since: int = 0
    previous_time: int = 0
    announce_ip: str = ""
    announce_port: int = 0
    deny_scripts_reconfig: bool = True
    auth_user: str = ""
    auth_pass: str = ""
    resolve_hostnames: bool = False
    announce_hostnames: bool = False
    resolved: dict[str, str] = field(default_factory=dict)
    canonical_host: Callable[[str], str] = str
    crash_after_election: bool = False
    crash_after_promotion: bool = False


def master_of(instance: Instance) -> Master:
    """Return the master that an instance belongs to; for a master, the instance itself."""
    if isinstance(instance, Replica | Peer):
        return instance.master
    assert isinstance(instance, Master)
    return instance
