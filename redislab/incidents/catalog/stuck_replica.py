"""The writes during a full sync overflow the replica's output buffer, so the sync starts over."""

from __future__ import annotations

import asyncio
from itertools import cycle
from typing import TYPE_CHECKING

import redis

from redislab.i18n import tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.replicas import (
    appoint_master,
    classic_full_sync,
    replica_symptoms,
    slow_down_snapshots,
)
from redislab.incidents.routes import open_route
from redislab.incidents.services import Service
from redislab.labs.replication.lab import ReplicationLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName

LIMIT = "client-output-buffer-limit"
SNAPSHOT_SECONDS = 10
OVERFLOW_SECONDS = 4
WRITES_PER_SECOND = 2
PRICE_LISTS = 4
SYNC_SECONDS_MAX = 45


class StuckReplica(Incident):
    """A limit that is ample for a replica in sync is too low for one that needs a snapshot."""

    file_format = 2
    name = "stuck-replica"
    title = tr_noop("The replica never finishes its sync")
    briefing = tr_noop(
        "The shop and an importer of price lists write to redis.internal, a master with two"
        " replicas. Both have to run around the clock, and any of the three servers may be the"
        " master tomorrow. One replica's machine has just been replaced. The data stands in for"
        " many gigabytes, so sizes are scaled down, and the game keeps rdb-key-save-delay set to"
        " make snapshots slow. You can't change that."
    )
    lesson = "notebooks/02-replication/how-replicas-sync"
    reports = (
        Report("Redis issue 2315", "https://github.com/redis/redis/issues/2315"),
        Report("Redis issue 11534", "https://github.com/redis/redis/issues/11534"),
    )

    def build(self, world: WorldName) -> ReplicationLab:
        """Return a master and two replicas, all with the same low limit."""
        self.limit_kb = self.random.choice([48, 64, 80, 96])
        self.kb_per_second = self.limit_kb // OVERFLOW_SECONDS
        config = {
            "appendonly": "yes",
            "save": "",
            "repl-backlog-size": "32kb",  # Redis ignores a limit below this size
            LIMIT: f"replica {self.limit_kb}kb 0 0",
            "repl-diskless-sync-delay": 2,
            **classic_full_sync(world),
        }
        lab = ReplicationLab(world, replicas=2, seed=self.seed, config=config)
        self.master, *replicas = self.rotated(lab.nodes)
        appoint_master(lab, self.master, replicas)
        self.stuck = self.random.choice(replicas)
        return lab

    def prepare(self, game: Game) -> None:
        """Point the name to the master, and start the importer."""
        game.hosts.dns = self.master
        route = open_route(game.lab, lambda: game.hosts.dns, "importer")
        prices = "0" * (self.kb_per_second * 1024 // WRITES_PER_SECOND)

        async def import_prices(service: Service) -> None:
            try:
                for number in cycle(range(PRICE_LISTS)):
                    try:
                        await route.send("SET", f"prices:{number}", prices)
                    except (redis.RedisError, OSError) as error:
                        self._is_importing = False
                        service.log(f"{type(error).__name__}: {error}")
                        await route.close()
                    else:
                        self._is_importing = True
                        service.log(f"importing {self.kb_per_second} KB per second")
                    await asyncio.sleep(1 / WRITES_PER_SECOND)
            finally:
                await route.close()

        game.hosts.add(Service(game.lab, "importer", import_prices)).start()

    def strike(self, game: Game) -> None:
        """Replace a replica's machine, and let its first attempts fail."""
        slow_down_snapshots(game, SNAPSHOT_SECONDS)
        self._replace_machine(game, self.stuck)
        game.run_for(SNAPSHOT_SECONDS)

    def symptoms(self, game: Game) -> list[str]:
        """Report the replicas that are not in sync."""
        return replica_symptoms(game)

    def costs(self, game: Game) -> list[str]:
        """Report an importer that is stopped or can't write."""
        if game.hosts.is_running("importer") and self._is_importing:
            return []
        return [tr("The importer isn't writing, so the shop's prices are out of date.")]

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr("Is it one slow sync, or many? Watch sync_full in INFO stats on the master."),
            tr(
                "The replica only sees its connection close. `log {master}` says who closed it.",
                master=self.master,
            ),
            tr(
                "The writes during a sync have to fit into the master's {limit} for replicas."
                " Raise it wherever it may matter, and so that it survives a restart.",
                limit=LIMIT,
            ),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        return [
            Clue(
                "ops",
                f"log {self.master}",
                "overcoming of output buffer limits",
                tr("The master itself disconnects the replica, because omem has reached a limit."),
            ),
            Clue(
                self.master,
                f"CONFIG GET {LIMIT}",
                f"slave {self.limit_kb * 1024} ",
                tr("A replica's buffer may hold {limit_kb} KB.", limit_kb=self.limit_kb),
            ),
            Clue("ops", "log importer", "KB per second", tr("That fills it in a few seconds.")),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "{stuck} came back empty and needed a full sync. While {master} writes the snapshot,"
            " which takes {snapshot_seconds} seconds, it keeps all new writes in the replica's"
            " output buffer. The importer writes {kb_per_second} KB per second, and {limit}"
            " allowed {limit_kb} KB. So the master closed the connection before the snapshot was"
            " done, and the replica started over, with the same result.",
            stuck=self.stuck,
            master=self.master,
            snapshot_seconds=SNAPSHOT_SECONDS,
            kb_per_second=self.kb_per_second,
            limit=LIMIT,
            limit_kb=self.limit_kb,
        )

    @drill
    def restart_and_rebuild(self, game: Game) -> None:
        """With the importer running, the master restarts and a replica's machine is replaced."""
        game.hosts.start("importer")
        game.hosts.restart(game.hosts.dns)
        self._rebuild(game, self.stuck if game.hosts.dns != self.stuck else self.master)
        if not self._is_importing:
            raise DrillError(tr("The importer can't write, so this sync proves nothing."))

    @drill
    def fail_over_and_rebuild(self, game: Game) -> None:
        """Each replica becomes the master in turn, and the old master's machine is replaced."""
        for new in [node for node in game.lab.nodes.values() if node.name != game.hosts.dns]:
            old, directive = game.hosts.dns, f"replicaof {new.host} {new.port}"
            game.hosts.stop(old)
            game.call(new, "REPLICAOF", "NO", "ONE")
            game.hosts.dns = new.name
            for node in game.lab.nodes:
                if node not in {old, new.name}:
                    game.call(node, "REPLICAOF", new.host, new.port)
            game.hosts.put_config(old, f"{game.hosts.config(old)}\n{directive}\n")
            self._rebuild(game, old)

    @fix
    def raise_the_limit(self, game: Game) -> None:
        """Raise `client-output-buffer-limit replica` on every server, and rewrite the files."""
        for node in game.lab.nodes:
            game.run(node, f'CONFIG SET {LIMIT} "replica 4mb 2mb 60"')
            game.run(node, "CONFIG REWRITE")

    @fix
    def enlarge_the_backlog(self, game: Game) -> None:
        """Raise `repl-backlog-size` everywhere. Since Redis 7, the limit is at least that size."""
        for node in game.lab.nodes:
            game.run("ops", f"conf {node} set repl-backlog-size 1mb")
            game.run(node, "CONFIG SET repl-backlog-size 1mb")

    @shortcut
    def restart_the_replica(self, game: Game) -> None:
        """Restarting the replica only starts the same sync once more."""
        game.run("ops", f"restart {self.stuck}")

    @shortcut
    def pause_the_importer(self, game: Game) -> None:
        """Stopping the importer gets this sync through, but not the next one."""
        game.run("ops", "stop importer")
        game.wait_until_quiet(SYNC_SECONDS_MAX)
        game.run("ops", "start importer")

    @shortcut
    def remove_the_limit(self, game: Game) -> None:
        """`replica 0 0 0` works, but then nothing protects the master from a stalled replica."""
        for node in game.lab.nodes:
            game.run(node, f'CONFIG SET {LIMIT} "replica 0 0 0"')
            game.run(node, "CONFIG REWRITE")

    def _replace_machine(self, game: Game, node: str) -> None:
        game.note(tr("{node} moves to a new machine, with an empty disk.", node=node))
        game.hosts.kill(node)
        game.run_for(2)  # a master that has just started gets its slow snapshots back
        game.lab.restart(node, wipe=True)

    def _rebuild(self, game: Game, node: str) -> None:
        self._replace_machine(game, node)
        if not game.wait_until_quiet(SYNC_SECONDS_MAX):
            raise DrillError(
                tr(
                    "{master} is the master. After {seconds} seconds: {alert}",
                    master=game.hosts.dns,
                    seconds=SYNC_SECONDS_MAX,
                    alert=game.alert,
                )
            )
