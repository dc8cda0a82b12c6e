"""Chaos testing: monitor the data servers of a lab in `sim`: what they store, delete and replicate.

The monitor reads the nodes' state directly and is called on each change of a key, so it sends no
messages and does not alter the history. It feeds `keytracking.py`, and checks replication:

- A replica executes no client's write, and deletes keys only on its master's command.
- A replica resumes a stream only where the master's history and its own are the same.
- The stream that a replica reads is never malformed.
- Over a healthy link, a replica does not stay behind. Otherwise a master that withholds its stream
  could pass any loss off as asynchronous replication.

`clustermonitor.py` adds the invariants of a cluster.
"""

import re
from functools import partial
from typing import Any, cast

from redislab.chaos.checks import Failure
from redislab.chaos.keytracking import KeyLossChecker, NodeKeys, Removal
from redislab.chaos.losses import Evidence
from redislab.chaos.schedule import REPL_TIMEOUT_S
from redislab.engine.keyspace import Keyspace
from redislab.labs.lab import Lab
from redislab.server.node import Node
from redislab.server.persistence.appendfile import State
from redislab.worlds.base import LogLine
from redislab.worlds.sim.world import SimWorld

# Log lines at which a server's role or history changes, which cannot wait for the next check.
_ROLE_CHANGE_LOG = re.compile(
    r"Setting secondary replication ID|Before turning into a replica|Connecting to MASTER"
    r"|Loading DB in memory|Master accepted a Partial Resynchronization"
    r"|Replication backlog created"
)
_FULL_RESYNC_LOG = "MASTER <-> REPLICA sync: Finished with success"
_PARTIAL_RESYNC_LOG = re.compile(r"Master replication ID changed to (\w{40})")
_MALFORMED_STREAM_LOG = re.compile(
    r"Protocol error \(|This replica is sending an error to its master"
)
# After a fault, TCP may wait this long to retransmit before the replica gives up on the link.
_LAG_SECONDS_MAX = REPL_TIMEOUT_S + 2.0


class Monitor:
    """Monitors the servers of one lab.

    Args:
        lab: A lab in `sim`.
        failures: The list to append violations to.

    Attributes:
        key_checker: The record of every copy of every key.
        evidence: Explains lost writes from that record.
    """

    def __init__(self, lab: Lab, failures: list[Failure]) -> None:
        self.lab = lab
        self._world = cast("SimWorld", lab.backend)
        self.failures = failures
        self.key_checker = KeyLossChecker(failures)
        self.evidence = Evidence(self.key_checker, self._was_moved, self._is_stranded)
        self._observed: dict[str, Node] = {}
        self._names = {each.port: each.name for each in lab.nodes.values()}
        self._behind: dict[str, tuple[float, str, int]] = {}  # since when, ID and target offset
        self._reported: set[tuple[str, str]] = set()
        self._world.log_watchers.append(self._on_log_line)
        self.check_nodes()

    def check_nodes(self) -> None:
        """Check the current state of all servers."""
        nodes = self.servers()
        self.key_checker.check_servers(
            self.lab.now, [self._node_keys(*each) for each in nodes.items()]
        )
        for name, node in nodes.items():
            self._check_lag(name, node, nodes)

    def servers(self) -> dict[str, Any]:
        """Return the running servers that have finished loading, by name."""
        return {
            name: node
            for name in self.lab.nodes
            if isinstance(node := self._world.running(name), Node)
            and node.config.appendonly
            and not node.persistence.loading.running
        }

    def fail(self, name: str, rule: str, message: str) -> None:
        """Report that a server violates a rule, once per server and rule."""
        if (name, rule) not in self._reported:
            self._reported.add((name, rule))
            self.failures.append(Failure(self.lab.now, f"{name} {message}"))

    # -- hooks for the cluster monitor -----------------------------------------------------------

    def _check_write(self, name: str, node: Any, key: bytes) -> None:
        """Check that a master may execute a client's write, which is not recorded yet."""

    def _deletion_cause(self, name: str, node: Any, key: bytes) -> Removal | None:
        """Return the valid cause for which a master has just deleted a key, if any."""
        return None

    def _claim_on(self, name: str, node: Any, key: bytes) -> Removal | None:
        """Return the claim on a key's slot that lets a master delete the key, if any."""
        return None

    def _was_moved(self, key: bytes) -> bool:
        """Whether a key's slot has been migrated; always False outside a cluster."""
        return False

    def _is_stranded(self, name: str, key: bytes) -> bool:
        """Whether a key's slot belongs to another shard; always False outside a cluster."""
        return False

    # -- keys ------------------------------------------------------------------------------------

    def _node_keys(self, name: str, node: Node) -> NodeKeys:
        """Return a server's keys and replication state, and subscribe to its key changes."""
        if self._observed.get(name) is not node:
            self._observed[name] = node
            node.engine.observers.append(partial(self._changed, name, node))
        history = node.replication.history
        return NodeKeys(
            name,
            node.environment.process_id,
            node.engine.databases[0].values,
            node.engine.dirty,
            (history.id, history.offset),
            node.replication.is_replica,
            node.persistence.aof.state is State.ON,
            partial(self._claim_on, name, node),
            node.persistence.aof.buffered,
            node.clock() if self._is_awake(name, node) else None,
        )

    def _is_awake(self, name: str, node: Node) -> bool:
        """Whether a server is running and not suspended."""
        return not node.asleep and self.lab.backend.state(name) == "running"

    def _changed(self, name: str, node: Node, database: Keyspace, event: bytes, key: bytes) -> None:
        """Record a change of a key, in the middle of the command that makes it."""
        if event == b"del":
            self._on_key_deleted(name, node, key)
        elif event in {b"set", b"restore"} and key in database.values:
            if node.engine.obeys_master:
                self.key_checker.add(self.lab.now, name, key, database.values[key])
            else:
                self._on_key_received(name, node, key, is_written=event == b"set")

    def _on_key_received(self, name: str, node: Node, key: bytes, *, is_written: bool) -> None:
        key_checker, replication = self.key_checker, node.replication
        if replication.is_replica:
            self.fail(name, "read-only", f"is a replica but accepts a write of {key.decode()}")
        elif is_written:
            self._check_write(name, node, key)
        copy = key_checker.add(self.lab.now, name, key, node.engine.databases[0].values[key])
        copy.is_written |= is_written
        if copy.position is None and replication.masterside.feed in node.propagation.sinks:
            copy.position = (replication.history.id, replication.history.offset)
        if not is_written:
            for other in key_checker.copies[key]:
                if other is not copy and other.removal is None:
                    other.sent_to = (copy, key_checker.records[other.node].uptime)

    def _on_key_deleted(self, name: str, node: Node, key: bytes) -> None:
        removal: Removal | None = Removal("replicated")
        if not node.engine.obeys_master:
            removal = None if node.replication.is_replica else self._deletion_cause(name, node, key)
        if removal is None:
            self.fail(
                name, "drop", f"drops {key.decode()}{self._deletion_problem(name, node, key)}"
            )
        self.key_checker.remove(self.lab.now, name, key, removal or Removal("dropped"))

    def _deletion_problem(self, name: str, node: Any, key: bytes) -> str:
        """Return a clause that says what is wrong with a deletion, or "" if there is no detail."""
        return ""

    # -- replication -----------------------------------------------------------------------------

    def _on_log_line(self, name: str, line: LogLine) -> None:
        text = line.text
        if _MALFORMED_STREAM_LOG.search(text):
            self.fail(name, "stream", "reads a malformed replication stream")
        elif resumed := _PARTIAL_RESYNC_LOG.search(text):
            self._check_resume(name, resumed[1])
        elif _FULL_RESYNC_LOG in text or _ROLE_CHANGE_LOG.search(text):
            # Check the other servers first, so that a master's history is known before its
            # replica's.
            nodes = sorted(self.servers().items(), key=lambda each: each[0] == name)
            seen = [self._node_keys(*each) for each in nodes]
            self.key_checker.check_servers(
                line.time, seen, resynced=name if _FULL_RESYNC_LOG in text else ""
            )

    def _check_resume(self, name: str, replication_id: str) -> None:
        """Check a partial resynchronization with a master that has another replication ID."""
        node = self._world.running(name)
        if node is None:
            return
        own, new = node.replication.history, self.key_checker.histories.get(replication_id)
        if new is None or new.parent != own.id or new.fork is None:
            self.fail(name, "resume", "resumes the stream of a history that is not its own")
        elif own.offset > new.fork:
            message = (
                f"resumes at offset {own.offset}, but {new.node} left that history at {new.fork}"
            )
            self.fail(name, "resume", message)

    def _check_lag(self, name: str, node: Node, nodes: dict[str, Any]) -> None:
        """Check that a replica on a healthy link catches up within `_LAG_SECONDS_MAX`."""
        side, own = node.replication.replicaside, node.replication.history
        master = self._names.get(side.master[1], "") if side.master and side.connected else ""
        behind = self._behind.pop(name, None)
        if master not in nodes or nodes[master].replication.history.id != own.id:
            return
        goal = nodes[master].replication.history.offset
        if own.offset >= goal or not self._is_healthy({name: node, master: nodes[master]}):
            return
        if behind is None or behind[1] != own.id or own.offset >= behind[2]:
            behind = (self.lab.now, own.id, goal)
        self._behind[name] = behind
        if self.lab.now - behind[0] > _LAG_SECONDS_MAX:
            message = f"is more than {_LAG_SECONDS_MAX:g} s behind {master} on a healthy link"
            self.fail(name, "lag", message)

    def _is_healthy(self, pair: dict[str, Node]) -> bool:
        """Whether two servers run on time, and nothing cuts or delays the link between them."""
        if any({a, b} == pair.keys() for a, b, *_ in (*self.lab.cuts, *self.lab.delays)):
            return False
        return all(
            self._is_awake(name, node) and node.clock() >= self.key_checker.records[name].clock
            for name, node in pair.items()
        )
