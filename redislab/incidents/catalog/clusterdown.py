"""A lost zone held most of a cluster's masters, so no replica can be elected."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.labs.cluster.lab import ClusterLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName

SHARDS = {"redis-1": "redis-4", "redis-2": "redis-5", "redis-3": "redis-6"}
"""The masters, each with the replica that it starts with."""
MASTERS = 3
NODE_TIMEOUT_MS = 5000
SETTLE_SECONDS_MAX = 45


class Clusterdown(Incident):
    """Only TAKEOVER promotes a replica without a majority, and it doesn't compare offsets."""

    name = "clusterdown"
    title = "CLUSTERDOWN after a zone is lost"
    briefing = (
        "The shop keeps its orders in a Redis Cluster of three shards, in three zones. Zone a has"
        " lost power, and won't be back for hours. The shop can't wait that long, and needs every"
        " order that can still be saved."
    )
    lesson = "notebooks/04-cluster/failure-and-consistency"
    reports = (
        Report("Redis issue 3697", "https://github.com/redis/redis/issues/3697"),
        Report("Redis issue 2989", "https://github.com/redis/redis/issues/2989"),
    )

    def build(self, world: WorldName) -> ClusterLab:
        """Return three shards with a replica each, and a second one for a master in zone a."""
        lab = ClusterLab(world, masters=MASTERS, seed=self.seed, node_timeout_ms=NODE_TIMEOUT_MS)
        *lost, self.survivor = self.rotated(SHARDS)
        self.zone_a = [*sorted(lost), SHARDS[self.survivor]]
        self.master, self.other_master = self.random.sample(lost, 2)
        self.only_replica = SHARDS[self.other_master]
        self.replicas = (SHARDS[self.master], lab.add_replica(self.master).name)
        self.fresh, self.stale = self.random.sample(self.replicas, 2)
        self.briefing += (
            f" Zone a has {', '.join(self.zone_a[:2])} and {self.zone_a[2]}, zone b has"
            f" {self.survivor} and {self.replicas[1]}, and zone c has"
            f" {' and '.join(sorted(SHARDS[node] for node in lost))}."
        )
        return lab

    def strike(self, game: Game) -> None:
        """Let a replica miss a burst of orders, and then lose the zone."""
        game.note(f"The network in zone a begins to fail: {self.stale} can't reach {self.master}.")
        game.lab.cut(self.master, self.stale)
        game.call(self.stale, "CLIENT", "KILL", "TYPE", "master")
        numbers = range(self.random.randint(90, 150))
        game.note(f"A wholesale customer places {len(numbers)} orders.")
        game.shop.store({f"order:wholesale-{n}": self.random.randbytes(6).hex() for n in numbers})
        game.run_for(self.random.randint(2, 4))
        self.missed = self._count_orders(game, self.fresh) - self._count_orders(game, self.stale)
        game.note("Zone a loses power.")
        for node in self.zone_a:
            game.hosts.lose(node)
        game.lab.heal(self.master, self.stale)
        game.wait_until(
            lambda: game.info(self.survivor).get("cluster_state") == "fail", SETTLE_SECONDS_MAX
        )

    def costs(self, game: Game) -> list[str]:
        """Report surviving nodes that have no part in the cluster, and shards that were merged."""
        masters = game.lab.topology().claims()
        costs = [
            f"{node} neither serves slots nor replicates, so the cluster has one node less."
            for node in game.lab.nodes
            if node not in {*self.zone_a, *masters} and game.info(node).get("role") != "slave"
        ]
        if len(masters) < MASTERS:
            costs.append("With fewer than three masters, no replica can be elected.")
        return costs

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            (
                "Every shard still has a node. Who has to agree before a replica takes over? Count"
                f" them in CLUSTER NODES on {self.survivor}."
            ),
            (
                "CLUSTER FAILOVER has an option that needs no votes. It also skips the ranking that"
                " lets the replica with the most data go first."
            ),
            (
                f"Compare slave_repl_offset in INFO replication on {' and '.join(self.replicas)}."
                " Then send CLUSTER FAILOVER TAKEOVER to the best replica of each lost master."
            ),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        offset = "slave_repl_offset"
        return [
            Clue(
                self.survivor,
                "CLUSTER NODES",
                r"master,fail\?",
                "Two of the three masters are suspected (fail?). Declaring them failed takes a"
                " majority of the masters, and so does an election.",
            ),
            Clue(
                self.stale,
                "INFO replication",
                offset,
                f"This is how far {self.stale} got in the replication stream of {self.master}.",
            ),
            Clue(self.fresh, "INFO replication", offset, f"{self.fresh} got further."),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return (
            f"Two of the three masters, {' and '.join(self.zone_a[:2])}, were in zone a. Their"
            f" replicas survived, but only masters vote, and {self.survivor} is no majority, so"
            " no replica could be elected. With one master in each zone, the cluster would have"
            f" recovered by itself. It also mattered which replica replaced {self.master}:"
            f" {self.stale} had lost its link first, and lacked about {self.missed} orders that"
            f" {self.fresh} had. Once zone a is back, give each zone one master again, or the next"
            " lost zone can do the same."
        )

    @drill
    def zone_returns(self, game: Game) -> None:
        """Zone a comes back, and its nodes must rejoin as replicas."""
        cluster = game.lab.topology()
        for node in self.zone_a:
            game.hosts.bring_back(node)
        # CLUSTER FORGET of a lost node is fair, and the operator would introduce it again.
        for member in cluster.members:
            for node in map(game.lab.find, self.zone_a):
                if member.node.name in cluster.claims() and node.name not in member.sights:
                    game.call(member.node.name, "CLUSTER", "MEET", node.host, node.port)
        if not game.wait_until(lambda: not self._out_of_sync(game), SETTLE_SECONDS_MAX):
            raise DrillError(f"{self._out_of_sync(game)[0]} has not become a replica in sync.")

    @drill
    def master_crashes(self, game: Game) -> None:
        """A master crashes, and the cluster must replace it without help."""
        masters = [master.name for master in game.lab.masters]
        if not masters:
            raise DrillError("No master serves slots.")
        master = self.random.choice(masters)
        replicas = game.lab.replicas_of(master)
        game.note(f"{master} crashes.")
        game.hosts.kill(master)
        if not game.wait_until(
            lambda: any(game.info(x).get("role") == "master" for x in replicas), SETTLE_SECONDS_MAX
        ):
            raise DrillError(f"No replica has taken over from {master}.")
        game.hosts.start(master)

    @fix
    def take_over_both(self, game: Game) -> None:
        """Send CLUSTER FAILOVER TAKEOVER to each lost master's replica with the highest offset."""
        for node in (self._best_replica(game), self.only_replica):
            game.run(node, "CLUSTER FAILOVER TAKEOVER")

    @fix
    def take_over_then_vote(self, game: Game) -> None:
        """One TAKEOVER restores the majority, so the other shard can vote. FORCE hurries that."""
        best = self._best_replica(game)
        game.run(self.only_replica, "CLUSTER FAILOVER TAKEOVER")
        game.run_for(2)  # for the news to spread
        game.run(best, "CLUSTER FAILOVER FORCE")

    @shortcut
    def promote_stale_replica(self, game: Game) -> None:
        """TAKEOVER works on a replica that is behind, and the better one then copies its data."""
        for node in (self.stale, self.only_replica):
            game.run(node, "CLUSTER FAILOVER TAKEOVER")

    @shortcut
    def reset_replicas(self, game: Game) -> None:
        """CLUSTER RESET turns a replica into a master, but one without keys, slots or peers."""
        for node in (*self.replicas, self.only_replica):
            game.run(node, "CLUSTER RESET")

    @shortcut
    def cover_slots(self, game: Game) -> None:
        """`--cluster fix` can give the lost masters' slots to another, but without their keys."""
        options = "--cluster-fix-with-unreachable-masters --cluster-yes"
        game.run(self.survivor, f"--cluster fix {self.survivor} {options}")

    def _best_replica(self, game: Game) -> str:
        def offset(node: str) -> int:
            info = game.run(node, "INFO replication")
            return int(re.findall(r"slave_repl_offset:(\d+)", info)[0])

        return max(self.replicas, key=offset)

    def _count_orders(self, game: Game, node: str) -> int:
        return len(game.call(node, "KEYS", "order:*"))

    def _out_of_sync(self, game: Game) -> list[str]:
        return [node for node in self.zone_a if game.info(node).get("master_link_status") != "up"]
