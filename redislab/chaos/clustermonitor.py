"""Chaos testing: check the writes, deletions and elections of simulated Cluster nodes.

- A master accepts writes only for slots that it serves or imports, and no new key for a slot that
  it is migrating. It accepts no writes once it has been cut off from the majority of masters for
  longer than the node timeout allows, during a manual failover, or in the 2 s after it starts.
- A master deletes a key only if MIGRATE has delivered that key to another node, or if it has lost
  the slot to a claim with a greater epoch.
- No node lets an older claim take a slot from a newer one.
- A node is marked as failed only on the reports of a majority of masters.
- A replica starts an election only if its master has failed and its data is recent, or in a manual
  failover. It waits one second for each sibling that has more data, and in a manual failover until
  it has the whole stream. It wins only with the votes of a majority of masters.
- Only a master with slots votes, and only in an epoch that the candidate requested. It does not
  vote for a stale configuration, or for a second replica of the same master within two node
  timeouts.

The rules are restated here so that the checks do not trust the code under test.
"""

import re

from redislab.chaos.checks import Failure
from redislab.chaos.keytracking import Removal
from redislab.chaos.monitor import Monitor
from redislab.cluster.model import Cluster, Member
from redislab.cluster.node import ClusterNode
from redislab.cluster.slots import key_slot, lowest
from redislab.labs.cluster.lab import ClusterLab
from redislab.worlds.base import LogLine

_ELECTION_DELAYED_LOG = re.compile(r"Start of election delayed for (\d+) milliseconds")
_ELECTION_STARTED_LOG = re.compile(r"Starting a failover election for epoch (\d+)")
_VOTE_GRANTED_LOG = re.compile(r"Failover auth granted to (\w{40}) for epoch (\d+)")
_MARKED_FAILING_LOG = re.compile(r"Marking node (\w{40}) as failing")
_PAUSED_OFFSET_LOG = re.compile(r"replication offset for paused master manual failover: (\d+)")
_ELECTION_DELAY_MS, _RANK_DELAY_MS = 500, 1000
# Slightly less than Redis's 5 s and 2 s, because its timers start just before we observe them.
_MANUAL_FAILOVER_SECONDS, _WRITABLE_DELAY_SECONDS = 4.9, 1.8
# A source deletes a key as soon as it runs and has the reply, which a slow link delays.
_MIGRATE_REPLY_SECONDS = 0.5
# A master pings after half a timeout and suspects after a full one. The remainder allows for its
# timer, a drifting clock, and messages still in flight on a slow link.
_MINORITY_TIMEOUTS, _MINORITY_SLACK_SECONDS = 2.0, 3.5


class ClusterMonitor(Monitor):
    """Monitors the nodes of one cluster.

    Attributes:
        moved: The slots whose migration has ever been started, as a bit set.
    """

    def __init__(self, lab: ClusterLab, failures: list[Failure]) -> None:
        self.moved = 0
        # Per node: its process, its marks of unclaimed slots, and each master's slots and epoch.
        self._views: dict[str, tuple[ClusterNode, int, dict[Member, tuple[int, int]]]] = {}
        self._minority_since: dict[str, float] = {}
        self._attempts: dict[str, list[int]] = {}  # each node ID's election epochs
        # Claimed slots and config epoch
        self._requests: dict[tuple[str, int], tuple[int, int]] = {}
        self._votes: dict[str, set[tuple[int, str]]] = {}  # for each node ID: epoch and voter
        self._voted_at: dict[tuple[ClusterNode, str], float] = {}  # by voter and failed master
        self._paused_at: dict[str, int] = {}  # the offset that each replica has to reach
        self._handovers: dict[ClusterNode, float] = {}  # when each master paused writes
        self._were_replicas: set[ClusterNode] = set()
        super().__init__(lab, failures)

    def check_nodes(self) -> None:
        """Check the current state of all nodes."""
        super().check_nodes()
        nodes = self.servers()
        cuts = set(self.lab.cuts)
        for name, node in nodes.items():
            self._check_view(name, node)
            if node.cluster.myself.is_replica:
                self._were_replicas.add(node)
            if self._is_in_minority(name, node, cuts):
                self._minority_since.setdefault(name, self.lab.now)
            else:
                self._minority_since.pop(name, None)
        for name in self._minority_since.keys() - nodes.keys():
            del self._minority_since[name]

    # -- writes ----------------------------------------------------------------------------------

    def _check_write(self, name: str, node: ClusterNode, key: bytes) -> None:
        cluster, slot, accepts = node.cluster, key_slot(key), f"accepts {key.decode()}"
        if cluster.owners[slot] is not cluster.myself:
            if slot not in cluster.importing:
                self.fail(name, "slot", f"{accepts} in slot {slot}, which it does not serve")
        elif slot in cluster.migrating and key not in self.key_checker.records[name].copies:
            self.fail(name, "slot", f"{accepts}, a new key in slot {slot}, which it is migrating")
        minority_seconds = self.lab.now - self._minority_since.get(name, self.lab.now)
        if minority_seconds > _MINORITY_TIMEOUTS * _node_timeout_s(node) + _MINORITY_SLACK_SECONDS:
            self.fail(name, "minority", f"{accepts} after {minority_seconds:.1f} s in a minority")
        if (
            node not in self._were_replicas
            and 0 <= node.clock() - node.started < _WRITABLE_DELAY_SECONDS
        ):
            self.fail(name, "start", f"{accepts} before it can know whether it was replaced")
        if 0 <= node.clock() - self._handovers.get(node, float("inf")) < _MANUAL_FAILOVER_SECONDS:
            self.fail(name, "handover", f"{accepts} during a manual failover")

    def _is_in_minority(self, name: str, node: ClusterNode, cuts: set[tuple[str, str]]) -> bool:
        """Whether a master that runs on time is cut off from most masters, even via gossip."""
        if not node.cluster.myself.is_master or not self._is_awake(name, node):
            return False
        if node.clock() < self.key_checker.records[name].clock:
            return False
        reachable = [name]
        others = [each for each in self.lab.nodes if self.lab.backend.state(each) == "running"]
        for near in reachable:
            reachable += [far for far in others if far not in reachable and (far, near) not in cuts]
        voters = _voters(node.cluster)
        reached = sum(
            each is node.cluster.myself or self._names.get(each.port) in reachable
            for each in voters
        )
        return reached <= len(voters) // 2

    # -- deletions -------------------------------------------------------------------------------

    def _deletion_cause(self, name: str, node: ClusterNode, key: bytes) -> Removal | None:
        account = self.key_checker.records[name]
        copy = account.copies.get(key)
        if copy is not None and copy.sent_to is not None:
            target, uptime = copy.sent_to
            if target.removal is None or account.uptime - uptime <= _MIGRATE_REPLY_SECONDS:
                return Removal("migrated", target.node)
        return self._claim_on(name, node, key)

    def _claim_on(self, name: str, node: ClusterNode, key: bytes) -> Removal | None:
        """Return the other master's slot claim that lets this one delete a key, if any."""
        cluster, slot = node.cluster, key_slot(key)
        owner = cluster.owners[slot]
        if owner is None or owner is cluster.myself or slot in cluster.importing:
            return None
        claimant = self._names[owner.port]
        if owner.config_epoch <= cluster.myself.config_epoch:
            _, unclaimed, _ = self._views.get(name, (node, 0, {}))
            return (
                Removal("stale claim", claimant) if (unclaimed & self.moved) >> slot & 1 else None
            )
        if cluster.migrating.get(slot) is owner:
            return None  # the migration was finalized while the source still had this key
        return Removal("claimed", claimant, self.key_checker.records[claimant].last.place[0])

    def _deletion_problem(self, name: str, node: ClusterNode, key: bytes) -> str:
        cluster, slot = node.cluster, key_slot(key)
        if slot in cluster.migrating or slot in cluster.importing:
            return ", which MIGRATE has not delivered"
        if cluster.owners[slot] is not cluster.myself:
            return " for a claim that is not newer than its own"
        return ""

    def _was_moved(self, key: bytes) -> bool:
        """Whether a migration of the key's slot has ever been started."""
        return bool(self.moved >> key_slot(key) & 1)

    def _is_stranded(self, name: str, key: bytes) -> bool:
        """Whether a key's slot belongs to another shard, in this node's view."""
        cluster = self._world.running(name).cluster
        return cluster.owners[key_slot(key)] is not cluster.my_master

    # -- claims ----------------------------------------------------------------------------------

    def _check_view(self, name: str, node: ClusterNode) -> None:
        """Check that no slot has gone to an older claim since the last check.

        SETSLOT needs no epoch, so migrated slots are left to the deletion check.
        """
        cluster = node.cluster
        view = {each: (each.slots, each.config_epoch) for each in _voters(cluster)}
        process, unclaimed, before = self._views.get(name, (node, 0, view))
        self._views[name] = (node, cluster.unclaimed, view)
        if process is not node or before == view:
            return
        for old, (slots, epoch) in before.items():
            if not old.is_master and old is not cluster.myself:
                continue  # it has given up its slots
            for new in view:
                taken = slots & new.slots & ~self.moved & ~unclaimed
                if taken and new is not old and new.config_epoch < epoch:
                    message = f"lets a claim of epoch {new.config_epoch} take slot {lowest(taken)}"
                    self.fail(name, "claim", f"{message} from one of epoch {epoch}")

    # -- elections -------------------------------------------------------------------------------

    def _on_log_line(self, name: str, line: LogLine) -> None:
        super()._on_log_line(name, line)
        node, text = self._world.running(name), line.text
        if node is None:
            return
        if found := _ELECTION_DELAYED_LOG.search(text):
            self._check_delay(name, node, int(found[1]))
        elif found := _ELECTION_STARTED_LOG.search(text):
            self._check_candidate(name, node, int(found[1]))
        elif found := _VOTE_GRANTED_LOG.search(text):
            self._check_vote(name, node, found[1], int(found[2]))
        elif "Failover election won" in text:
            self._check_win(name, node.cluster)
        elif found := _MARKED_FAILING_LOG.search(text):
            self._check_failing(name, node.cluster, node.cluster.members[found[1]])
        else:
            self._track_manual_failover(name, node, text)

    def _check_delay(self, name: str, node: ClusterNode, delay_ms: int) -> None:
        """Check that a replica delays its election as long as its rank requires."""
        cluster, offset = node.cluster, node.stream_offset()
        master = cluster.myself.master
        if cluster.manual_failover.deadline or master is None:
            return
        ahead = sum(each is not cluster.myself and each.offset > offset for each in master.replicas)
        if delay_ms < _ELECTION_DELAY_MS + ahead * _RANK_DELAY_MS:
            message = (
                f"starts an election after {delay_ms} ms, although {ahead} replicas rank higher"
            )
            self.fail(name, "rank", message)

    def _check_candidate(self, name: str, node: ClusterNode, epoch: int) -> None:
        """Check that a replica runs for election only with a failed master and recent data."""
        cluster, config = node.cluster, node.config
        master = cluster.my_master
        self._attempts.setdefault(cluster.myself.name, [0]).append(epoch)
        self._requests[cluster.myself.name, epoch] = (master.slots, master.config_epoch)
        if cluster.manual_failover.deadline:
            return
        if not master.has_failed:
            self.fail(
                name, "stands", f"runs for election in epoch {epoch}, but its master has not failed"
            )
        factor, silence = config.cluster_replica_validity_factor, node.master_silence_ms() / 1000
        if factor and silence > config.repl_ping_replica_period + (factor + 1) * _node_timeout_s(
            node
        ):
            self.fail(name, "stands", f"runs for election in epoch {epoch} with stale data")

    def _check_vote(self, name: str, node: ClusterNode, candidate: str, epoch: int) -> None:
        """Record a failover vote, and check that both voter and candidate are eligible."""
        cluster = node.cluster
        self._votes.setdefault(candidate, set()).add((epoch, name))
        member = cluster.members[candidate]
        votes = f"votes for {self._names[member.port]} in epoch {epoch}"
        if cluster.myself not in _voters(cluster):
            self.fail(name, "voter", f"{votes}, but is not a master with slots")
        if epoch not in self._attempts.get(candidate, ()):
            self.fail(name, "epoch", f"{votes}, in which that node is not a candidate")
        slots, config_epoch = self._requests.get((candidate, epoch), (0, 0))
        claimed = slots & ~cluster.unclaimed
        if any(
            each.slots & claimed and each.config_epoch > config_epoch for each in _voters(cluster)
        ):
            self.fail(name, "stale", f"{votes}, whose configuration is stale")
        if member.master is None:
            self.fail(name, "candidate", f"{votes}, which it does not know as a replica")
            return
        about = (node, member.master.name)
        waited = node.clock() - self._voted_at.get(about, float("-inf"))
        self._voted_at[about] = node.clock()
        if waited < 2 * _node_timeout_s(node) - 0.01:
            self.fail(name, "again", f"{votes}, {waited:.1f} s after voting to replace its master")

    def _check_win(self, name: str, cluster: Cluster) -> None:
        """Check that an election's winner has the votes of a majority of the masters."""
        # Redis also counts late votes for the previous attempt that arrive before the next begins.
        *_, previous, epoch = [0, *self._attempts.get(cluster.myself.name, [0])]
        cast = self._votes.pop(cluster.myself.name, set())
        votes, voters = sum(each >= previous for each, _ in cast), len(_voters(cluster))
        if votes <= voters // 2:
            self.fail(name, "majority", f"wins epoch {epoch} with {votes} of {voters} votes")

    def _check_failing(self, name: str, cluster: Cluster, member: Member) -> None:
        """Check that a member is marked FAIL only after reports from a majority of masters."""
        reports = len(member.reports) + cluster.myself.is_master
        # The node recounts the masters only at the end of an event loop iteration.
        voters = min(len(_voters(cluster)), cluster.size)
        if reports <= voters // 2:
            message = (
                f"marks {self._names[member.port]} as failed with {reports} of {voters} reports"
            )
            self.fail(name, "failing", message)

    def _track_manual_failover(self, name: str, node: ClusterNode, text: str) -> None:
        if "Manual failover requested by replica" in text:
            self._handovers[node] = node.clock()
        elif "Reconfiguring myself" in text or "Manual failover timed out" in text:
            self._handovers.pop(node, None)
        elif found := _PAUSED_OFFSET_LOG.search(text):
            self._paused_at[name] = int(found[1])
        elif "All master replication stream processed" in text:
            missing = self._paused_at.get(name, 0) - node.replication.history.offset
            if missing > 0:
                message = f"starts a manual failover {missing} bytes behind its master"
                self.fail(name, "handover", message)


def _voters(cluster: Cluster) -> list[Member]:
    """Return the masters that serve slots, which are the nodes that may vote."""
    return [each for each in cluster.members.values() if each.slots and each.is_master]


def _node_timeout_s(node: ClusterNode) -> float:
    return node.membership.timeout / 1000
