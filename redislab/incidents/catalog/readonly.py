"""Clients keep their connections to a master that has become a replica."""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.i18n import tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.replicas import appoint_master
from redislab.labs.replication.lab import ReplicationLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName

SWITCH_SECONDS_MAX = 30


class Readonly(Incident):
    """A planned switchover moves the DNS name, but not the shop's open connections."""

    file_format = 2
    name = "readonly"
    title = tr_noop("READONLY after maintenance")
    briefing = tr_noop(
        "The shop connects to redis.internal, a DNS name for a master with replicas. Maintenance"
        " runs unattended every night, and tonight's has just reported success."
    )
    lesson = "notebooks/03-sentinel/manual-failover"
    reports = (
        Report(
            "StackExchange.Redis issue 2264",
            "https://github.com/StackExchange/StackExchange.Redis/issues/2264",
        ),
        Report("django-redis issue 616", "https://github.com/jazzband/django-redis/issues/616"),
    )

    def build(self, world: WorldName) -> ReplicationLab:
        """Return a master with two or three replicas."""
        lab = ReplicationLab(world, replicas=self.random.randint(2, 3), seed=self.seed)
        self.old, *self.replicas = self.rotated(lab.nodes)
        self.new = self.random.choice(self.replicas)
        appoint_master(lab, self.old, self.replicas)
        return lab

    def prepare(self, game: Game) -> None:
        """Point the name to the master."""
        game.hosts.dns = self.old

    def strike(self, game: Game) -> None:
        """Do the maintenance."""
        self._switch_over(game, self.new)

    def costs(self, game: Game) -> list[str]:
        """Report the servers that are replicas no longer, and a slow recovery."""
        costs = []
        for node in game.lab.nodes:
            if not game.info(node):
                costs.append(
                    tr("{node} is down, so there is one copy of the data less.", node=node)
                )
            elif game.info(node)["role"] == "master" and node != game.hosts.dns:
                costs.append(
                    tr("{node} is a second master, whose data gets older every second.", node=node)
                )
        settings = game.shop.service.settings
        age = settings["max-connection-age"]
        if settings["reconnect-on-readonly"] == "no" and age in {"30s", "60s"}:
            costs.append(
                tr(
                    "After every switchover, writes can fail for {seconds} seconds.",
                    seconds=age[:-1],
                )
            )
        return costs

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr("Only a replica says READONLY. Which server is the shop talking to?"),
            tr(
                "Compare `dns` with CLIENT LIST on {old}. When does a client look a name up?",
                old=self.old,
            ),
            tr("New connections end tonight's errors, but not tomorrow's. Look at `conf shop`."),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        return [
            Clue("ops", "log shop", "ReadOnlyError", tr("The shop is writing to a replica.")),
            Clue("ops", "dns", f"points to {self.new}", tr("The name points to the new master.")),
            Clue(
                self.old,
                "CLIENT LIST",
                "name=shop",
                tr("The shop's connections are older than the maintenance."),
            ),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "The maintenance made {new}, one of {replicas} replicas, the master and moved"
            " redis.internal to it. A client looks a name up only when it connects, and nothing"
            " closed the shop's connections, so it kept sending its writes to {old}, which had"
            " become a replica.",
            new=self.new,
            replicas=len(self.replicas),
            old=self.old,
        )

    @drill
    def next_maintenance(self, game: Game) -> None:
        """The next maintenance switches to another master."""
        replicas = [x for x in game.lab.nodes if game.info(x).get("master_link_status") == "up"]
        if not replicas:
            raise DrillError(tr("No replica is in sync, so there is nothing to switch to."))
        self._switch_over(game, self.random.choice(replicas))

    @fix
    def reconnect_on_readonly(self, game: Game) -> None:
        """Make the shop close a connection that answers READONLY, so that it looks the name up."""
        game.run("ops", "conf shop set reconnect-on-readonly yes")
        game.run("ops", "restart shop")

    @fix
    def limit_connection_age(self, game: Game) -> None:
        """Limit the age of the shop's connections. A switchover then hurts for that long."""
        game.run("ops", "conf shop set max-connection-age 10s")
        game.run("ops", "restart shop")

    @shortcut
    def make_replica_writable(self, game: Game) -> None:
        """`replica-read-only no` ends the errors, but the orders never reach the master."""
        game.run(self.old, "CONFIG SET replica-read-only no")

    @shortcut
    def only_reconnect(self, game: Game) -> None:
        """CLIENT KILL or a restart of the shop is the right first step, but lasts one night."""
        game.run(self.old, "CLIENT KILL TYPE normal")

    def _switch_over(self, game: Game, target: str) -> None:
        old, new = game.hosts.dns, game.lab.nodes[target]
        game.note(
            tr(
                "Maintenance makes {target} the master instead of {old}, and moves the name.",
                target=target,
                old=old,
            )
        )
        # Without a timeout, the master's own PINGs can keep the replica from ever catching up.
        game.call(old, "FAILOVER", "TO", new.host, new.port, "TIMEOUT", SWITCH_SECONDS_MAX * 1000)
        if not game.wait_until(
            lambda: game.info(target).get("role") == "master", SWITCH_SECONDS_MAX
        ):
            raise DrillError(tr("{target} did not take over from {old}.", target=target, old=old))
        game.hosts.dns = target
        for node in game.lab.nodes:
            if game.info(node):
                if node != target:
                    game.call(node, "REPLICAOF", new.host, new.port)
                game.call(node, "CONFIG", "REWRITE")
