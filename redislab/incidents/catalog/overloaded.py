"""Full syncs overload a master, whose configuration file makes a restart far worse."""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.i18n import join_sentences, tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.replicas import (
    ForkStalls,
    appoint_master,
    classic_full_sync,
    replica_symptoms,
    slow_down_snapshots,
)
from redislab.labs.core.snapshot import key_count
from redislab.labs.replication.lab import ReplicationLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.incidents.routes import Route
    from redislab.labs.core.arguments import WorldName

BACKLOG_KB = 16
TIMEOUT_SECONDS = 2
SNAPSHOT_SECONDS = 4
STALL_SECONDS = 5  # Redis can notice a timeout up to two seconds late
SESSION_BYTES = 4000
SETTLE_SECONDS = 60
RECENT_SAMPLES = 10
BAD_RESTARTS = {  # by whether the master is empty, and whether it is a replica
    (True, False): tr_noop("{node} came back empty."),
    (False, True): tr_noop("{node} came back as a replica."),
    (True, True): tr_noop("{node} came back empty and as a replica."),
}


class Overloaded(Incident):
    """Each full sync stalls the master for so long that the replicas give up and ask again."""

    file_format = 2
    name = "overloaded"
    title = tr_noop("The master is overloaded after a network blip")
    briefing = tr_noop(
        "The shop keeps its orders and sessions on redis.internal, a master that has been up for"
        " months. Its replicas are in other data centers. The links to them fail for about ten"
        " seconds now and then, which the shop must not notice. The runbook says to restart a"
        " server that hangs. The data stands in for many gigabytes, so sizes and timeouts are"
        " scaled down, and the game slows a server (with rdb-key-save-delay, and by suspending it)"
        " where that much data would."
    )
    lesson = "notebooks/02-replication/persistence"
    reports = (
        Report(
            tr_noop("Twilio's billing incident of July 18, 2013"),
            "https://www.twilio.com/blog/2013/07/"
            "billing-incident-post-mortem-breakdown-analysis-and-root-cause.html",
        ),
        Report(tr_noop("antirez: Twilio incident and Redis"), "https://antirez.com/news/60"),
    )

    def build(self, world: WorldName) -> ReplicationLab:
        """Return a master with two or three replicas, a small backlog and a short timeout."""
        config = {
            "save": "3600 1",
            "repl-backlog-size": f"{BACKLOG_KB}kb",
            "repl-timeout": TIMEOUT_SECONDS,
            "repl-ping-replica-period": 1,
            "repl-diskless-sync-delay": 3,
            **classic_full_sync(world),
        }
        count = self.random.randint(2, 3)
        lab = ReplicationLab(world, replicas=count, seed=self.seed, config=config)
        self.master, *self.replicas = self.rotated(lab.nodes)
        appoint_master(lab, self.master, self.replicas)
        self.former = lab.nodes[self.random.choice(self.replicas)]
        self.blip_seconds = self.random.randint(8, 12)
        return lab

    def prepare(self, game: Game) -> None:
        """Give the master a file that it was not started with, and the shop its sessions."""

        async def save_session(route: Route) -> None:
            await route.send("SET", "session:latest", "0" * SESSION_BYTES)

        game.hosts.dns = self.master
        game.shop.requests[save_session] = 10
        stale = f"appendonly yes\nreplicaof {self.former.host} {self.former.port}\n"
        game.hosts.put_config(self.master, stale + game.hosts.config(self.master))

    def strike(self, game: Game) -> None:
        """Interrupt the links, and let the first full sync fail."""
        game.call(self.master, "SAVE")
        slow_down_snapshots(game, SNAPSHOT_SECONDS)
        game.listeners.append(ForkStalls(game, STALL_SECONDS).update)
        self._blip(game)
        # So the page comes just after a stall, and the game sees which orders the master has.
        game.wait_until(lambda: not game.info(self.master), SETTLE_SECONDS)

    def symptoms(self, game: Game) -> list[str]:
        """Report a master that doesn't answer, and the replicas that are not in sync."""
        master, recent = game.hosts.dns, game.samples[-RECENT_SAMPLES:]
        missed = sum(not sample.nodes.get(master) for sample in recent)
        text = tr_noop("{master} missed {missed} of the last {total} health checks.")
        silence = tr(text, master=master, missed=missed, total=len(recent))
        return ([silence] if missed else []) + replica_symptoms(game)

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr(
                "The network is fine again. What do the replicas keep asking for, and why again?"
                " Read their logs and the master's."
            ),
            tr(
                "A replica gives up after repl-timeout, and it needs a full sync only if the"
                " backlog no longer has what it missed. CONFIG SET changes both without a restart."
            ),
            tr(
                "Before anything restarts {master}, compare `conf {master}` with its ROLE and with"
                " CONFIG GET appendonly. CONFIG REWRITE makes the file match.",
                master=self.master,
            ),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        log, conf = f"log {self.master}", f"conf {self.master}"
        return [
            Clue(
                "ops",
                log,
                "lack of backlog",
                tr("The replicas missed more than the backlog holds."),
            ),
            Clue(
                "ops",
                f"log {self.replicas[0]}",
                "Timeout receiving bulk data",
                tr("They give up on the full sync, and ask for another."),
            ),
            Clue(
                "ops", conf, "^(appendonly yes|replicaof )", tr("This is not how the master runs.")
            ),
            Clue("ops", f"ls {self.master}", r"dump\.rdb", tr("There is a snapshot, but no AOF.")),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "In {blip_seconds} seconds without a network, the replicas missed more than the"
            " {backlog_kb} KB of the backlog, so they all asked for a full sync. Starting one"
            " stalls {master} for {stall_seconds} seconds, as a fork can with a large dataset."
            " With repl-timeout {timeout_seconds}, the replicas gave up and asked again, over and"
            " over. The master's file held a second fault: with `appendonly yes` and no AOF, a"
            " restart ignores dump.rdb and comes back empty, and a leftover `replicaof` makes it a"
            " read-only replica of {former}.",
            blip_seconds=self.blip_seconds,
            backlog_kb=BACKLOG_KB,
            master=self.master,
            stall_seconds=STALL_SECONDS,
            timeout_seconds=TIMEOUT_SECONDS,
            former=self.former.name,
        )

    @drill
    def restart_all(self, game: Game) -> None:
        """The servers restart one after another, starting with the master."""
        master = game.hosts.dns
        keys = key_count(game.info(master))
        game.hosts.restart(master)
        game.run_for(1)
        game.wait_until(lambda: game.info(master).get("loading") == 0, SETTLE_SECONDS)
        is_empty = key_count(game.info(master)) < keys / 2
        if fault := BAD_RESTARTS.get((is_empty, game.info(master).get("role") == "slave")):
            raise DrillError(tr(fault, node=master))
        for node in game.lab.nodes:
            if node != master and game.wait_until_quiet(SETTLE_SECONDS):
                game.hosts.restart(node)

    @drill
    def next_blip(self, game: Game) -> None:
        """The links to the replicas fail again, and the shop must not notice."""
        first, syncs = len(game.samples), game.info(game.hosts.dns).get("sync_full")
        self._blip(game)
        game.wait_until_quiet(SETTLE_SECONDS)
        if failed := sum(sample.shop["failed"] for sample in game.samples[first:]):
            has_synced = game.info(game.hosts.dns).get("sync_full") != syncs
            harm = tr("{count} of its requests failed.", count=failed)
            reason = tr("The replicas needed a full sync again.") if has_synced else ""
            raise DrillError(join_sentences([harm, reason]))

    @drill
    def full_sync(self, game: Game) -> None:
        """A replica loses its disk, and has to get through a full sync."""
        node = self.random.choice([each for each in game.lab.nodes if each != game.hosts.dns])
        game.hosts.kill(node)
        game.lab.restart(node, wipe=True)

    @fix
    def tune_and_rewrite(self, game: Game) -> None:
        """Raise `repl-timeout` and `repl-backlog-size` live, then CONFIG REWRITE everywhere."""
        self._tune(game)
        for node in game.lab.nodes:
            game.run(node, "CONFIG REWRITE")

    @fix
    def shed_load_and_edit_files(self, game: Game) -> None:
        """Stop the replicas, turn the AOF on live, correct the files, and only then restart."""
        for node in self.replicas:
            game.run("ops", f"stop {node}")
        game.run(self.master, "CONFIG SET appendonly yes")
        game.run_for(2 * SNAPSHOT_SECONDS)
        game.run("ops", f"conf {self.master} delete replicaof")
        for node in game.lab.nodes:
            game.run("ops", f"conf {node} set repl-timeout 60")
            game.run("ops", f"conf {node} set repl-backlog-size 1mb")
            game.run("ops", f"restart {node}")

    @shortcut
    def restart_the_master(self, game: Game) -> None:
        """A restart brings the master back empty and read-only."""
        game.run("ops", f"restart {self.master}")

    @shortcut
    def restart_and_promote(self, game: Game) -> None:
        """REPLICAOF NO ONE after that restart ends the errors, and wipes the replicas too."""
        game.run("ops", f"restart {self.master}")
        game.run(self.master, "REPLICAOF NO ONE")
        self._tune(game)

    @shortcut
    def only_tune(self, game: Game) -> None:
        """CONFIG SET ends the overload, but the master's file still ruins its next restart."""
        self._tune(game)

    def _tune(self, game: Game) -> None:
        for node in game.lab.nodes:
            game.run(node, "CONFIG SET repl-timeout 60 repl-backlog-size 1mb")

    def _blip(self, game: Game) -> None:
        master = game.hosts.dns
        game.note(tr("The links between {master} and its replicas fail.", master=master))
        for node in game.lab.nodes:
            if node != master:
                game.lab.drop(master, node)
                game.lab.cut(master, node)
        game.run_for(self.blip_seconds)
        game.lab.heal()
        game.note(tr("The network is back."))
