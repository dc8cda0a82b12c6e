"""Chaos testing: observe the state of Sentinels while faults are injected.

In `sim` their state is read directly, which sends no messages and shows what no reply exposes. In
the real worlds it comes from their replies.
"""

from dataclasses import dataclass

from redislab.labs.sentinel.lab import SentinelLab
from redislab.sentinel.instances import current_address
from redislab.sentinel.model import Master, SentinelState


@dataclass(frozen=True, slots=True)
class SentinelObservation:
    """The observed state of a Sentinel at one moment.

    Attributes:
        name: The Sentinel's name.
        epoch: Its current epoch; -1 if that cannot be observed.
        config_epoch: The config epoch of the master that it names.
        leader_epoch: The epoch of its last vote; -1 if that cannot be observed.
        leader: The Sentinel that it voted for; empty for none.
        master: The address of the master that it names.
        leads: Whether it has a failover of its own in progress.
    """

    name: str
    epoch: int
    config_epoch: int
    leader_epoch: int
    leader: str
    master: str
    leads: bool = False


def query_sentinels(lab: SentinelLab) -> list[SentinelObservation]:
    """Return an observation of every Sentinel that answers."""
    now = lab.snapshot()
    addresses = {node.name: f"{node.host}:{node.port}" for node in lab.servers}
    return [
        SentinelObservation(
            each.name,
            -1,
            each.config_epoch,
            # The vote is queried for the master that the Sentinel named a moment ago. If it has
            # switched masters since, it knows nothing about the old one and replies 0.
            each.leader_epoch or -1,
            each.leader,
            # The leader of a failover reports the old address with the new epoch until it finishes.
            "" if each.failover else addresses.get(each.master, each.master),
            bool(each.failover),
        )
        for each in now.sentinels
        if each.up
    ]


def observe_sentinel(name: str, state: SentinelState, master: Master) -> SentinelObservation:
    """Return an observation of a Sentinel's internal state."""
    return SentinelObservation(
        name,
        state.current_epoch,
        master.config_epoch,
        master.leader_epoch,
        master.leader,
        str(current_address(master)),
        master.in_failover,
    )
