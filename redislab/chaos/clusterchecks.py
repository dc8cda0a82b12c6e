"""Redis Cluster invariants that must hold under any faults, checked at every step in `sim`.

- An epoch has one election winner, and a master votes once per epoch, even across a restart.
- Epochs never decrease while a node runs. Its last vote epoch also survives a restart.
- No two masters have the same config epoch, so a slot has one owner per epoch.
- A master has no keys in a slot that it neither serves nor imports.

Three exceptions follow from how Redis Cluster works. First, a node that receives a slot bumps its
epoch without consensus (`clusterBumpConfigEpochWithoutConsensus` in `src/cluster.c` of Redis 7.0),
so another node may get the same epoch. That is allowed only if one of the two got it this way, and
is noted if both claim the same slot. Second, an elected replica keeps whatever keys it has: those
of a slot that was migrating, or those of its former master if it has just changed shards. That is
also noted. Third, winning an epoch does not use up the winner's vote in it (only
`clusterSendFailoverAuthIfNeeded` sets `lastVoteEpoch`), so the winner can complete the majority for
a replica of another shard. A second winner is a note, not a failure, only if the first winner cast
that vote.
"""

import re
from collections.abc import Iterable
from itertools import combinations
from typing import NamedTuple

from redislab.chaos.checks import Failure
from redislab.cluster.model import Cluster
from redislab.cluster.slots import iter_slots, lowest
from redislab.worlds.base import LogLine

_ELECTION_WON_LOG = re.compile(r"configEpoch set to (\d+) after successful failover")
_NEW_CONFIG_EPOCH_LOG = re.compile(r"New configEpoch set to (\d+)")
_VOTE_GRANTED_LOG = re.compile(r"Failover auth granted to (\w{40}) for epoch (\d+)")


class NodeObservation(NamedTuple):
    """The observed state of a cluster node at one moment.

    Attributes:
        name: The node's name.
        is_master: Whether it considers itself a master.
        epoch: Its current epoch.
        config_epoch: The config epoch of its slots.
        vote_epoch: The epoch of its last vote.
        slots: The slots that it serves, as a bit set; none for a replica.
    """

    name: str
    is_master: bool
    epoch: int
    config_epoch: int
    vote_epoch: int
    slots: int


def observe_node(name: str, cluster: Cluster) -> NodeObservation:
    """Return an observation of a node's cluster state."""
    myself = cluster.myself
    return NodeObservation(
        name,
        myself.is_master,
        cluster.current_epoch,
        myself.config_epoch,
        cluster.last_vote_epoch,
        myself.slots if myself.is_master else 0,
    )


class ClusterChecks:
    """Checks the cluster invariants against the history observed so far.

    Attributes:
        failures: The violations found.
        notes: Occurrences of known flaws.
        winners: The winner of each epoch that had an election.
    """

    def __init__(self) -> None:
        self.failures: list[Failure] = []
        self.notes: list[Failure] = []
        self.winners: dict[int, str] = {}
        self._votes: dict[tuple[str, int], str] = {}
        self._seen: dict[str, NodeObservation] = {}
        self._ended: dict[str, None] = {}
        self._elected: dict[str, int] = {}  # the epoch of each win since the last check
        self._bumped: set[tuple[str, int]] = set()  # (node, epoch) taken without consensus
        self._shared: set[int] = set()  # epochs whose winner has voted for a second one
        self._reported_collisions: dict[tuple[int, str, str], None] = {}
        self._reported_strays: dict[tuple[str, int], None] = {}

    def on_log_line(self, name: str, line: LogLine) -> None:
        """Process a node's log line, checking election wins and votes."""
        if won := _ELECTION_WON_LOG.search(line.text):
            self._elected[name] = int(won[1])
            first = self.winners.setdefault(int(won[1]), name)
            description = f"{name} is elected in epoch {won[1]}, which {first} already won"
            if first != name and int(won[1]) in self._shared:
                known = (
                    f"as Redis 7.0 allows in different shards, "
                    f"{description}, with the vote of {first}"
                )
                self.notes.append(Failure(line.time, known))
            elif first != name:
                self._fail(line.time, description)
        elif taken := _NEW_CONFIG_EPOCH_LOG.search(line.text):
            self._bumped.add((name, int(taken[1])))
        elif voted := _VOTE_GRANTED_LOG.search(line.text):
            if self.winners.get(int(voted[2])) == name:
                self._shared.add(int(voted[2]))
            first = self._votes.setdefault((name, int(voted[2])), voted[1])
            if first != voted[1]:
                message = (
                    f"{name} votes for {voted[1]} in epoch {voted[2]} after voting for {first}"
                )
                self._fail(line.time, message)

    def on_exit(self, name: str) -> None:
        """Record that a node has exited and will restart with only its files."""
        self._ended[name] = None

    def check_states(
        self, time: float, observations: Iterable[NodeObservation]
    ) -> list[tuple[NodeObservation, int]]:
        """Check the nodes' current states against their previous ones.

        Returns:
            Each node that has gained slots, with those slots as a bit set.
        """
        now = {each.name: each for each in observations}
        fresh = [each for name, each in now.items() if self._seen.get(name) != each]
        gained = []
        for each in fresh:
            before = self._seen.get(each.name)
            self._seen[each.name] = each
            if before is not None:
                self._check_transition(time, before, each)
            slots = each.slots & ~(before.slots if before is not None else 0)
            if slots:
                gained.append((each, slots))
        if fresh:
            self._check_unique_epochs(time, [each for each in now.values() if each.slots])
        return gained

    def _check_transition(
        self, time: float, before: NodeObservation, after: NodeObservation
    ) -> None:
        """Check that a node's epochs have not decreased between two observations."""
        ended = self._ended.pop(after.name, self) is None
        must_not_decrease = {"vote_epoch": True, "epoch": not ended}
        must_not_decrease["config_epoch"] = not ended and before.is_master and after.is_master
        for field_name, must_be_kept in must_not_decrease.items():
            earlier, later = getattr(before, field_name), getattr(after, field_name)
            if must_be_kept and later < earlier:
                self._fail(
                    time, f"the {field_name} of {after.name} goes back from {earlier} to {later}"
                )
        # A master with a colliding epoch bumps it, which only a verbose log would show.
        had = self._elected.pop(after.name, before.config_epoch if before.is_master else None)
        if had is not None and after.config_epoch > had:
            self._bumped.add((after.name, after.config_epoch))

    def _check_unique_epochs(self, time: float, masters: list[NodeObservation]) -> None:
        """Check that an epoch has one master, and that a slot has one owner per epoch."""
        for one, other in combinations(masters, 2):
            epoch, both = one.config_epoch, one.slots & other.slots
            key = (epoch, one.name, other.name)
            if epoch != other.config_epoch or key in self._reported_collisions:
                continue
            is_excused = not self._bumped.isdisjoint({(one.name, epoch), (other.name, epoch)})
            if (is_excused or epoch in self._shared) and not both:
                continue
            self._reported_collisions[key] = None
            predicate = f"serve slot {lowest(both)} in" if both else "have"
            failure = Failure(time, f"{one.name} and {other.name} both {predicate} epoch {epoch}")
            (self.notes if is_excused else self.failures).append(failure)

    def check_keys(
        self, time: float, master: NodeObservation, used: int, importing: int, *, inherited: int
    ) -> None:
        """Check that a master has keys only in slots that it serves or imports.

        Args:
            time: The lab's time.
            master: The master.
            used: The slots in which it has keys, as a bit set.
            importing: The slots that it is importing.
            inherited: The slots in which it had keys when it was elected.
        """
        stray = used & ~master.slots & ~importing
        for slot in iter_slots(stray):
            if (master.name, slot) in self._reported_strays:
                continue
            self._reported_strays[master.name, slot] = None
            message = f"{master.name} has keys in slot {slot}, which it does not serve"
            if inherited >> slot & 1:
                self.notes.append(Failure(time, message))
            else:
                self._fail(time, message)

    def _fail(self, time: float, message: str) -> None:
        """Record a violated invariant."""
        self.failures.append(Failure(time, message))
