"""Resolve conflicting slot claims by config epoch.

Each master claims its slots in every message, together with its config epoch. A claim wins if the
slot is unassigned or its owner has a lower epoch. So a promoted replica, or a node that has
imported a slot, needs no further agreement: it has the highest epoch, and the pings spread the
change. Follows `clusterUpdateSlotsConfigWith`, `clusterHandleConfigEpochCollision` and
`clusterBumpConfigEpochWithoutConsensus` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.cluster import slots
from redislab.cluster.model import Todo
from redislab.wire.bus import Message, MessageType, Update

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Cluster, Member


@dataclass(frozen=True, slots=True)
class ClaimResult:
    """The effect of a slot claim, as slot bitmaps.

    Attributes:
        won: The slots that move to the claimant.
        lost_by_us: Those of them that belonged to this node or its master.
        kept: The slots that the claimant already has and claims again.
        dropped: The slots that the claimant has but no longer claims.
    """

    won: int
    lost_by_us: int
    kept: int
    dropped: int


def evaluate(cluster: Cluster, claimant: Member, epoch: int, claimed: int) -> ClaimResult:
    """Compute the effect of a master claiming these slots with this config epoch.

    A slot that this node is importing is left alone; the tool that migrates it also assigns it.
    """
    kept_by_others = 0
    for owner in cluster.members.values():
        if owner.slots and owner.config_epoch >= epoch:
            kept_by_others |= owner.slots
    kept_by_others &= ~cluster.unclaimed
    for slot in cluster.importing:
        kept_by_others |= 1 << slot
    won = claimed & ~claimant.slots & ~kept_by_others
    lost = won & cluster.my_master.slots
    return ClaimResult(won, lost, claimed & claimant.slots, claimant.slots & ~claimed)


def apply_claim(membership: Membership, claimant: Member, epoch: int, claimed: int) -> None:
    """Update slot ownership from a claim, and reconfigure this node if it lost slots."""
    cluster, host = membership.cluster, membership.host
    myself, my_master = cluster.myself, cluster.my_master
    if claimant is myself:
        host.log.warning("Discarding UPDATE message about myself.")
        return
    result = evaluate(cluster, claimant, epoch, claimed)
    cluster.unclaimed = (cluster.unclaimed | result.dropped) & ~(result.kept | result.won)
    lost = result.lost_by_us if my_master is myself else 0
    with_keys = [slot for slot in slots.iter_slots(lost) if host.count_keys(slot)]
    if result.won:
        membership.unassign_slots(result.won)
        slots.assign(cluster, claimant, result.won)
        membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)
    is_left_with_none = bool(result.lost_by_us) and not my_master.slots
    is_whole_shard = claimed == result.lost_by_us
    if is_left_with_none and (host.config.cluster_allow_replica_migration or is_whole_shard):
        # This node or its master was replaced, and the new owner of the slots has the data.
        _reconfigure(membership, claimant)
        return
    master = myself.master
    if master is not None and master.master is not None and master.master is not myself:
        host.log.warning(
            "I'm a sub-replica! Reconfiguring myself as a replica of grandmaster "
            f"{master.master.name}"
        )
        membership.follow(master.master)
        membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)
        return
    for slot in with_keys:
        host.delete_keys(slot)


def _reconfigure(membership: Membership, master: Member) -> None:
    """Become a replica of the master that took over this shard's slots."""
    membership.host.log.warning(
        f"Configuration change detected. Reconfiguring myself as a replica of {master.name}"
    )
    membership.follow(master)
    membership.do_before_sleep(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)


def send_update_if_stale(membership: Membership, sender: Member, epoch: int, claimed: int) -> None:
    """Send an UPDATE with the current owner to a member whose slot claim is stale."""
    cluster = membership.cluster
    owner = newer_owner(cluster, claimed & ~sender.slots, epoch)
    if owner is None:
        return
    membership.host.log.verbose(
        f"Node {sender.name} has old slots configuration, sending an UPDATE message about "
        f"{owner.name}"
    )
    body = Update(owner.name, owner.config_epoch, owner.slots & ~cluster.unclaimed)
    update = Message(MessageType.UPDATE, membership.header(), update=body)
    membership.links.send(sender.link, update)


def newer_owner(cluster: Cluster, claimed: int, epoch: int) -> Member | None:
    """Return the owner of the lowest claimed slot that is held with a higher epoch, if any."""
    claimed &= ~cluster.unclaimed
    owners = [
        each
        for each in cluster.members.values()
        if each.config_epoch > epoch and each.slots & claimed
    ]
    return min(owners, key=lambda each: slots.lowest(each.slots & claimed), default=None)


def handle_epoch_collision(membership: Membership, sender: Member) -> None:
    """Resolve equal config epochs of two masters: the smaller node ID takes a new epoch."""
    cluster = membership.cluster
    myself = cluster.myself
    if (
        sender.config_epoch != myself.config_epoch
        or not (sender.is_master and myself.is_master)
        or sender.name <= myself.name
    ):
        return
    cluster.current_epoch += 1
    myself.config_epoch = cluster.current_epoch
    membership.host.save_nodes(sync=True)
    membership.host.log.verbose(
        f"WARNING: configEpoch collision with node {sender.name}. configEpoch set to "
        f"{myself.config_epoch}"
    )


def bump_epoch(membership: Membership) -> bool:
    """Take a new config epoch without consensus, unless this node already has the highest.

    Returns:
        Whether the epoch changed.
    """
    cluster = membership.cluster
    myself = cluster.myself
    if myself.config_epoch and myself.config_epoch == cluster.greatest_epoch():
        return False
    cluster.current_epoch += 1
    myself.config_epoch = cluster.current_epoch
    membership.do_before_sleep(Todo.SAVE | Todo.SYNC)
    membership.host.log.warning(f"New configEpoch set to {myself.config_epoch}")
    return True
