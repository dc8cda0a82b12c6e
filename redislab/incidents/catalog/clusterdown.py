"""A lost zone held most of a cluster's masters, so no replica can be elected."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

from redislab.i18n import join_list, join_sentences, tr, tr_label, tr_noop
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
BAN_SECONDS = 62  # CLUSTER FORGET bans a node for a minute


class Clusterdown(Incident):
    """Only TAKEOVER promotes a replica without a majority, and it doesn't compare offsets."""

    file_format = 2
    name = "clusterdown"
    title = tr_noop("CLUSTERDOWN after a zone is lost")
    briefing = tr_noop(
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
        zones = tr(
            "Zone a has {a}, zone b has {b}, and zone c has {c}.",
            a=join_list(self.zone_a),
            b=join_list([self.survivor, self.replicas[1]]),
            c=join_list(sorted(SHARDS[node] for node in lost)),
        )
        self.briefing = join_sentences([tr_label(self.briefing), zones])
        return lab

    def strike(self, game: Game) -> None:
        """Let a replica miss a burst of orders, and then lose the zone."""
        game.note(
            tr(
                "The network in zone a begins to fail: {stale} can't reach {master}.",
                stale=self.stale,
                master=self.master,
            )
        )
        game.lab.cut(self.master, self.stale)
        game.call(self.stale, "CLIENT", "KILL", "TYPE", "master")
        numbers = range(self.random.randint(90, 150))
        game.note(tr("A wholesale customer places {count} orders.", count=len(numbers)))
        game.shop.store({f"order:wholesale-{n}": self.random.randbytes(6).hex() for n in numbers})
        game.run_for(self.random.randint(2, 4))
        self.missed = self._count_orders(game, self.fresh) - self._count_orders(game, self.stale)
        game.note(tr("Zone a loses power."))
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
            tr(
                "{node} neither serves slots nor replicates, so the cluster has one node less.",
                node=node,
            )
            for node in game.lab.nodes
            if node not in {*self.zone_a, *masters} and game.info(node).get("role") != "slave"
        ]
        if len(masters) < MASTERS:
            costs.append(tr("With fewer than three masters, no replica can be elected."))
        return costs

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr(
                "Every shard still has a node. Who has to agree before a replica takes over? Count"
                " them in CLUSTER NODES on {survivor}.",
                survivor=self.survivor,
            ),
            tr(
                "CLUSTER FAILOVER has an option that needs no votes. It also skips the ranking that"
                " lets the replica with the most data go first."
            ),
            tr(
                "Compare slave_repl_offset in INFO replication on {replicas}. Then send CLUSTER"
                " FAILOVER TAKEOVER to the best replica of each lost master.",
                replicas=join_list(self.replicas),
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
                tr(
                    "Two of the three masters are suspected (fail?). Declaring them failed takes a"
                    " majority of the masters, and so does an election."
                ),
            ),
            Clue(
                self.stale,
                "INFO replication",
                offset,
                tr(
                    "This is how far {stale} got in the replication stream of {master}.",
                    stale=self.stale,
                    master=self.master,
                ),
            ),
            Clue(
                self.fresh, "INFO replication", offset, tr("{node} got further.", node=self.fresh)
            ),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "Two of the three masters, {masters}, were in zone a. Their replicas survived, but"
            " only masters vote, and {survivor} is no majority, so no replica could be elected."
            " With one master in each zone, the cluster would have recovered by itself. It also"
            " mattered which replica replaced {master}: {stale} had lost its link first, and"
            " lacked about {missed} orders that {fresh} had. Once zone a is back, give each zone"
            " one master again, or the next lost zone can do the same.",
            masters=join_list(self.zone_a[:2]),
            survivor=self.survivor,
            master=self.master,
            stale=self.stale,
            missed=self.missed,
            fresh=self.fresh,
        )

    @drill
    def zone_returns(self, game: Game) -> None:
        """Zone a comes back, and its nodes must rejoin as replicas."""
        cluster = game.lab.topology()
        has_forgotten = any(x.sights and {*self.zone_a} - {*x.sights} for x in cluster.members)
        if has_forgotten and game.lab.server.version >= (7, 2):
            game.run_for(BAN_SECONDS)  # these servers gossip the ban, which undoes a CLUSTER MEET
        for node in self.zone_a:
            game.hosts.bring_back(node)
        # CLUSTER FORGET of a lost node is fair, and the operator would introduce it again.
        forgotten = set()
        for member in cluster.members:
            for node in map(game.lab.find, self.zone_a):
                if member.node.name in cluster.claims() and node.name not in member.sights:
                    game.call(member.node.name, "CLUSTER", "MEET", node.host, node.port)
                    forgotten.add(node.name)
        for name in sorted(forgotten):
            game.note(tr("{node} was forgotten, so CLUSTER MEET introduces it again.", node=name))
        if not game.wait_until(lambda: not self._out_of_sync(game), SETTLE_SECONDS_MAX):
            first = self._out_of_sync(game)[0]
            raise DrillError(tr("{node} has not become a replica in sync.", node=first))

    @drill
    def master_crashes(self, game: Game) -> None:
        """A master crashes, and the cluster must replace it without help."""
        masters = [master.name for master in game.lab.masters]
        if not masters:
            raise DrillError(tr("No master serves slots."))
        master = self.random.choice(masters)
        replicas = game.lab.replicas_of(master)
        game.note(tr("{master} crashes.", master=master))
        game.hosts.kill(master)
        if not game.wait_until(
            lambda: any(game.info(x).get("role") == "master" for x in replicas),
            SETTLE_SECONDS_MAX,
        ):
            raise DrillError(tr("No replica has taken over from {master}.", master=master))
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
