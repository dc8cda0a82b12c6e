"""Chaos testing: explain a lost write from the recorded history of its copies on each node.

A fault at about the same time is not enough to explain a loss. The cause is known only if a master
held the key, and the records of `keytracking.py` show one of these:

- asynchronous replication: the master resynchronized from the server that replaced it, or lost the
  key's slot to that server, which had never received the write.
- split brain: the same, but that server was already a master when the write was acknowledged.
- power failure, process crash: the master restarted before the key was saved to disk.
- moved slot: the key's slot was migrated without the key, which was on a third node. Either that
  node deleted the key when another master claimed the slot with a greater config epoch, or it was
  promoted from replica and still stores the key, in a slot that it does not serve.
- stale claim: the key's slot was migrated, and the master gave up the slot and its keys to a claim
  whose epoch was not greater than its own. Redis 7.0 allows that for a slot that is marked as
  unclaimed (see `ClusterRun._track_unclaimed` in `clusterrun.py`).

If any server dropped the key without a valid cause, the loss is reported as unexplained, even if
one of these happened later. The causes and their wording are those of `labs/core/lost_writes.py`.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace

from redislab.chaos.keytracking import Copy, KeyLossChecker
from redislab.labs.core.lost_writes import LostWrite
from redislab.server.replication.stream import Encoder

# The size of the SELECT that may precede a write in the replication stream. A replica that is only
# this far past the write's starting offset may have received the SELECT but not the write.
_SELECT_BYTES = len(Encoder().select(0))


@dataclass(frozen=True, slots=True)
class Evidence:
    """The records of a finished run, from which lost writes are explained.

    Attributes:
        key_checker: The record of every copy of every key.
        was_moved: Returns whether a key's slot was ever migrated.
        is_stranded: Returns whether a server holds a key whose slot it does not serve.
    """

    key_checker: KeyLossChecker
    was_moved: Callable[[bytes], bool]
    is_stranded: Callable[[str, bytes], bool]

    def explain(self, key: str, acknowledged: float, node: str = "") -> LostWrite:
        """Determine how a write was lost.

        Args:
            key: The key of the write.
            acknowledged: When it was acknowledged, in seconds of the lab's clock.
            node: The server that acknowledged it; empty if the client does not know, as behind a
                proxy.
        """
        raw_key = key.encode()
        copies = self.key_checker.copies.get(raw_key, [])
        writers = [each.node for each in copies if each.is_written and each.since <= acknowledged]
        lost = LostWrite(key, acknowledged, node or (writers or ["no server"])[-1], "unexplained")
        if not writers or any(each.removal and each.removal.cause == "dropped" for each in copies):
            return lost
        held = [each for each in copies if each.master_since is not None]
        # A master that serves the key has not lost it, even if clients cannot read it.
        if any(not each.removal and not self.is_stranded(each.node, raw_key) for each in held):
            return lost
        for copy in sorted(held, key=lambda each: each.master_since or 0.0, reverse=True):
            if (found := self._explain_by_copy(lost, copy, held)) is not None:
                return found
        return lost

    def _explain_by_copy(self, lost: LostWrite, copy: Copy, held: list[Copy]) -> LostWrite | None:
        """Explain the loss by the removal of one copy; return None if the write outlived it."""
        was_moved = self.was_moved(lost.key.encode())
        if copy.removal is None:
            is_inherited = (copy.master_since or 0.0) > copy.since
            return replace(lost, reason="moved slot") if was_moved and is_inherited else None
        cause, other, adopted = copy.removal
        if cause == "power failure" or cause == "process crash":  # noqa: PLR1714 - for mypy
            return lost.in_restart(copy.node, copy.until, cause)
        if cause == "stale claim":
            return replace(lost, reason=cause, successor=other, since=copy.until)
        if cause == "claimed" and was_moved:
            moved = replace(lost, reason="moved slot", successor=other, since=copy.until)
            had_it = any(each.node == other and each.until < copy.until for each in held)
            if not had_it:
                return moved
            # The key's earlier master may since have become this one's replica, and replaced it.
            lineage = self.key_checker.lineage(adopted)
            is_successor = any(each.parent == copy.history and each.fork for _, each in lineage)
            return self._failover(lost, copy, adopted) if is_successor and copy.position else None
        if cause in {"claimed", "resync"}:
            return self._failover(lost, copy, adopted)
        return None

    def _failover(self, lost: LostWrite, copy: Copy, adopted: str) -> LostWrite | None:
        """Classify a loss in a failover as split brain or asynchronous replication.

        `adopted` is the replication ID of the data that replaced `copy`. Returns None if that data
        had included the write, or if no other master is found in its replication history.
        """
        own = dict(self.key_checker.lineage(copy.history))
        adopted_lineage = list(self.key_checker.lineage(adopted))
        # An old master that was never demoted can win with an ancestor of the copy's history.
        branch = [each for name, each in adopted_lineage if name not in own] or [
            x for _, x in adopted_lineage[:1]
        ]
        if copy.position is not None:
            written_in, offset = copy.position
            forks = [each.fork or 0 for each in branch if each.parent == written_in]
            if max(forks, default=0) > offset + _SELECT_BYTES:
                return None
        for history in reversed(branch):
            if history.master_since is None or history.node == copy.node:
                continue
            return lost.in_failover(history.node, history.master_since)
        return None
