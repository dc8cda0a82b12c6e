"""A reshard dies halfway through a slot, whose keys are then on two masters."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

import redis

from redislab.cluster.slots import key_slot
from redislab.i18n import tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.labs.cluster.lab import ClusterLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.incidents.routes import Route
    from redislab.labs.core.arguments import WorldName

MASTERS = 3
# Against the shop's other ten. With less, five seconds could pass without a failure by chance.
HISTORY_WEIGHT = 3
MIGRATE_TIMEOUT_MS = 5000
AGREEMENT_SECONDS = 20


class SomeFail(Incident):
    """Single keys of an open slot are found through ASK, but a command on several gets TRYAGAIN."""

    file_format = 2
    name = "some-fail"
    title = tr_noop("Some requests fail, and the cluster says ok")
    briefing = tr_noop(
        "The shop keeps its orders in a Redis Cluster of three masters, each with an append-only"
        " file and without a replica. No order may be lost. The shop's code hasn't changed for"
        " weeks, and the operators' scheduled jobs must keep working."
    )
    losses_tolerated = 0
    lesson = "notebooks/04-cluster/maintenance"
    reports = (
        Report("Redis issue 1616", "https://github.com/redis/redis/issues/1616"),
        Report("Redis issue 4937", "https://github.com/redis/redis/issues/4937"),
    )

    def build(self, world: WorldName) -> ClusterLab:
        """Return three masters, and choose the customer whose slot will be open."""
        config = {"appendonly": "yes"}
        lab = ClusterLab(world, masters=MASTERS, replicas=0, seed=self.seed, config=config)
        self.tag = f"{{customer-{self.random.randint(100, 999)}}}"
        self.keys = [f"{self.tag}:order:{n + 1}" for n in range(2 * self.random.randint(15, 24))]
        self.slot = key_slot(self.tag.encode())
        self.source = lab.owner(self.slot).name
        self.target = self.random.choice([node for node in lab.nodes if node != self.source])
        return lab

    def prepare(self, game: Game) -> None:
        """Add a large customer, whose orders share a hash tag and are read together."""
        game.shop.store({key: self.random.randbytes(6).hex() for key in self.keys})
        game.shop.requests[self._read_history] = HISTORY_WEIGHT

    def strike(self, game: Game) -> None:
        """Open the slot, and migrate half of the customer's orders."""
        lab, target = game.lab, game.lab.nodes[self.target]
        game.note(
            tr(
                "A reshard begins to move slot {slot} from {source} to {target}.",
                slot=self.slot,
                source=self.source,
                target=self.target,
            )
        )
        game.call(self.target, "CLUSTER", "SETSLOT", self.slot, "IMPORTING", lab.id_of(self.source))
        game.call(self.source, "CLUSTER", "SETSLOT", self.slot, "MIGRATING", lab.id_of(self.target))
        moved = self.random.sample(self.keys, len(self.keys) // 2)
        options = (target.host, target.port, "", 0, MIGRATE_TIMEOUT_MS)
        game.call(self.source, "MIGRATE", *options, "KEYS", *moved)
        game.note(tr("The reshard's process dies after {moved} keys.", moved=len(moved)))

    def costs(self, game: Game) -> list[str]:
        """Report masters that were given up, and keys that no client can reach."""
        cluster = game.lab.topology()
        masters, owner = cluster.claims(), cluster.owner(self.slot)
        costs = [
            tr("{node} serves no slots, so the other masters carry its load.", node=node)
            for node in game.lab.nodes
            if node not in masters
        ]
        for node in masters:
            count = game.call(node, "CLUSTER", "COUNTKEYSINSLOT", self.slot)
            if count and node != owner and not cluster.migrations():
                costs.append(
                    tr(
                        "{node} holds keys of slot {slot} that no client can reach.",
                        node=node,
                        slot=self.slot,
                    )
                )
        return costs

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr("Which requests fail, and what do their keys have in common? Send one yourself."),
            tr(
                "`cluster_state:ok` means that every slot has an owner, not that the owner has all"
                " of the slot's keys. Try `--cluster check redis-1` at a node's prompt."
            ),
            tr(
                "CLUSTER COUNTKEYSINSLOT {slot} finds keys on two masters. MIGRATE the rest to"
                " the target, and only then close the slot with CLUSTER SETSLOT NODE. Don't rely on"
                " `--cluster fix`, which can delete keys on Redis 8 and Valkey 9.",
                slot=self.slot,
            ),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        return [
            Clue(
                "ops", "log shop", "MGET", tr("Only a command on several keys with one tag fails.")
            ),
            Clue(
                self.source,
                "INFO errorstats",
                "errorstat_(TRYAGAIN|ASK)",
                tr(
                    "{source} turns requests away, as a master does while it migrates a slot.",
                    source=self.source,
                ),
            ),
            Clue(
                self.source,
                f"--cluster check {self.source}",
                "(migrating|importing) state",
                tr("The slot is open on two masters. CLUSTER INFO doesn't show that."),
            ),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "A reshard died while it was moving slot {slot} from {source} to {target}, after"
            " {moved} of the {total} orders of {tag}. Clients still found each single key, through"
            " an ASK redirect if it had moved, but an MGET needs all of its keys on one node, so"
            " it got TRYAGAIN. Redis neither finishes nor cancels a migration by itself, and"
            " because the slot still had an owner, the cluster's state stayed ok.",
            slot=self.slot,
            source=self.source,
            target=self.target,
            moved=len(self.keys) // 2,
            total=len(self.keys),
            tag=self.tag,
        )

    @drill
    def next_reshard(self, game: Game) -> None:
        """The next reshard checks the cluster, as redis-cli does, and moves a slot."""
        masters = list(game.lab.topology().claims())
        if len(masters) < 2:
            raise DrillError(tr("There are no two masters to move a slot between."))
        if not game.wait_until(lambda: not _problem(game, masters[0]), AGREEMENT_SECONDS):
            raise DrillError(
                tr("It refuses to start: {problem}", problem=_problem(game, masters[0]))
            )
        try:
            owner = game.lab.owner(self.slot).name
            game.lab.reshard(next(node for node in masters if node != owner), [self.slot])
        except (LookupError, ValueError) as error:
            raise DrillError(tr("It refuses to start: {error}.", error=error)) from error

    @drill
    def crash_masters(self, game: Game) -> None:
        """Each master crashes, and starts again from its files."""
        for node in game.lab.topology().claims():
            game.hosts.kill(node)
            game.hosts.start(node)

    @fix
    def finish_by_hand(self, game: Game) -> None:
        """MIGRATE the remaining keys, and then send SETSLOT NODE to the target and the source."""
        self._migrate_the_rest(game)
        self._assign_slot(game, self.target, self.source)

    @fix
    def cluster_fix(self, game: Game) -> None:
        """`--cluster fix` works here, but avoid it: on Redis 8 and Valkey 9 it can delete keys."""
        game.run("redis-1", "--cluster fix redis-1")

    @shortcut
    def assign_without_keys(self, game: Game) -> None:
        """SETSLOT NODE on the target ends the errors, but the source deletes the keys it had."""
        self._assign_slot(game, self.target, self.source)

    @shortcut
    def declare_stable(self, game: Game) -> None:
        """SETSLOT STABLE ends the errors, but no client finds the keys that had already moved."""
        for node in (self.source, self.target):
            game.run(node, f"CLUSTER SETSLOT {self.slot} STABLE")

    @shortcut
    def leave_slot_open(self, game: Game) -> None:
        """MIGRATE alone ends the errors, but the open slot blocks the next reshard."""
        self._migrate_the_rest(game)

    async def _read_history(self, route: Route) -> None:
        try:
            await route.send("MGET", *self.keys)
        except redis.RedisError as error:
            raise redis.RedisError(f"MGET {self.keys[0]} ... {self.keys[-1]}: {error}") from error

    def _migrate_the_rest(self, game: Game) -> None:
        listed = game.run(self.source, f"CLUSTER GETKEYSINSLOT {self.slot} 100")
        keys, target = " ".join(re.findall(r'".+"', listed)), game.lab.nodes[self.target]
        options = f'{target.host} {target.port} "" 0 {MIGRATE_TIMEOUT_MS}'
        game.run(self.source, f"MIGRATE {options} KEYS {keys}")

    def _assign_slot(self, game: Game, *nodes: str) -> None:
        target_id = game.run(self.target, "CLUSTER MYID")
        for node in nodes:
            game.run(node, f"CLUSTER SETSLOT {self.slot} NODE {target_id}")


def _problem(game: Game, node: str) -> str:
    """Return the first complaint of `--cluster check`, or "" if it has none."""
    found = re.search(r"\[(?:ERR|WARNING)\] (.*)", game.lab.cli(f"--cluster check {node}", node))
    return found[1] if found else ""
