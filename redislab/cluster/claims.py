"""Who owns a slot when two say so.

Each master claims its slots in every message, with the epoch of its configuration. A claim wins
over an older one, and over none. So a replica that was elected in its master's place, or a node
that a slot was moved to, needs nobody's consent: its epoch is the greatest, and the news spread
with the pings. Follows `clusterUpdateSlotsConfigWith`, `clusterHandleConfigEpochCollision` and
`clusterBumpConfigEpochWithoutConsensus` in `src/cluster.c` of Redis 7.0.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from redislab.cluster import slots
from redislab.cluster.model import Todo
from redislab.wire.bus import Kind, Message, Update

if TYPE_CHECKING:
    from redislab.cluster.membership import Membership
    from redislab.cluster.model import Cluster, Member


@dataclass(frozen=True, slots=True)
class Verdict:
    """What a claim changes.

    Attributes:
        won: the slots that change hands.
        lost_by_us: those of them that this node, or its master, has had.
        kept: slots that the claimant has already, and claims again.
        dropped: slots that it has and does not claim any more.
    """

    won: int
    lost_by_us: int
    kept: int
    dropped: int


def judge(cluster: Cluster, claimant: Member, epoch: int, claimed: int) -> Verdict:
    """Who owns what, now that a master claims these slots with this epoch.

    A slot that is being imported here stays as it is: whoever moves it closes it, too.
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
    return Verdict(won, lost, claimed & claimant.slots, claimant.slots & ~claimed)


def take(membership: Membership, claimant: Member, epoch: int, claimed: int) -> None:
    """Believe a claim as far as it goes, and do what follows for this node."""
    cluster, host = membership.cluster, membership.host
    myself, ours = cluster.myself, cluster.my_master
    if claimant is myself:
        host.log.warning("Discarding UPDATE message about myself.")
        return
    verdict = judge(cluster, claimant, epoch, claimed)
    cluster.unclaimed = (cluster.unclaimed | verdict.dropped) & ~(verdict.kept | verdict.won)
    lost = verdict.lost_by_us if ours is myself else 0
    with_keys = [slot for slot in slots.numbers(lost) if host.count_keys(slot)]
    if verdict.won:
        membership.release(verdict.won)
        slots.give(cluster, claimant, verdict.won)
        membership.want(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)
    is_left_with_none = bool(verdict.lost_by_us) and not ours.slots
    is_whole_shard = claimed == verdict.lost_by_us
    if is_left_with_none and (host.config.cluster_allow_replica_migration or is_whole_shard):
        # We were replaced, or our master was: the one who has the slots now has the data.
        _reconfigure(membership, claimant)
        return
    master = myself.master
    if master is not None and master.master is not None and master.master is not myself:
        host.log.warning(
            "I'm a sub-replica! Reconfiguring myself as a replica of grandmaster "
            f"{master.master.name}"
        )
        membership.follow(master.master)
        membership.want(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)
        return
    for slot in with_keys:
        host.delete_keys(slot)


def _reconfigure(membership: Membership, master: Member) -> None:
    """Follow who has our slots now."""
    membership.host.log.warning(
        f"Configuration change detected. Reconfiguring myself as a replica of {master.name}"
    )
    membership.follow(master)
    membership.want(Todo.SAVE | Todo.UPDATE_STATE | Todo.SYNC)


def correct(membership: Membership, sender: Member, epoch: int, claimed: int) -> None:
    """Tell a member that claims slots with an old configuration whose they are now."""
    cluster = membership.cluster
    owner = newer_owner(cluster, claimed & ~sender.slots, epoch)
    if owner is None:
        return
    membership.host.log.verbose(
        f"Node {sender.name} has old slots configuration, sending an UPDATE message about "
        f"{owner.name}"
    )
    body = Update(owner.name, owner.config_epoch, owner.slots & ~cluster.unclaimed)
    update = Message(Kind.UPDATE, membership.header(), update=body)
    membership.links.send(sender.link, update)


def newer_owner(cluster: Cluster, claimed: int, epoch: int) -> Member | None:
    """Who has the first of these slots that belongs to somebody with a greater epoch than this."""
    claimed &= ~cluster.unclaimed
    owners = [
        each
        for each in cluster.members.values()
        if each.config_epoch > epoch and each.slots & claimed
    ]
    return min(owners, key=lambda each: slots.lowest(each.slots & claimed), default=None)


def settle_collision(membership: Membership, sender: Member) -> None:
    """Two masters have the same epoch: the one with the smaller name takes a new one."""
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


def raise_epoch(membership: Membership) -> bool:
    """Take a new epoch without asking anybody, unless this node has the greatest already.

    Returns:
        Whether there is a new one.
    """
    cluster = membership.cluster
    myself = cluster.myself
    if myself.config_epoch and myself.config_epoch == cluster.greatest_epoch():
        return False
    cluster.current_epoch += 1
    myself.config_epoch = cluster.current_epoch
    membership.want(Todo.SAVE | Todo.SYNC)
    membership.host.log.warning(f"New configEpoch set to {myself.config_epoch}")
    return True
