"""A backup job never deletes its copies, so the master's disk has no room for a snapshot."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

from redislab.i18n import tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.services import Service
from redislab.labs.replication.lab import ReplicationLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName

SNAPSHOT, ARCHIVE = "dump.rdb", "archive.tar"
SAVE_SECONDS, BACKUP_SECONDS, LOSS_SECONDS_MAX = 10, 60, 60
DRILL_BACKUPS = 40
SETTINGS = {"keep": ("all", "30", "3"), "destination": ("local", "object-storage")}


class Misconf(Incident):
    """A snapshot is written beside the previous one, so it fails before the disk is quite full."""

    file_format = 2
    name = "misconf"
    title = tr_noop("Every write fails with MISCONF")
    briefing = tr_noop(
        "The shop keeps its orders on redis.internal, a master with a replica. A crash of the"
        " master may cost a minute of orders, but no more, and the backup job has to keep running."
        " Last year's orders are in an archive, of which there is only one copy."
    )
    lesson = "notebooks/02-replication/persistence"
    reports = (
        Report("Peatio issue 754", "https://github.com/openware/peatio/issues/754"),
        Report(
            "Nextcloud snap issue 1925",
            "https://github.com/nextcloud-snap/nextcloud-snap/issues/1925",
        ),
    )

    def build(self, world: WorldName) -> ReplicationLab:
        """Return a master and a replica that take snapshots."""
        config = {"save": f"{SAVE_SECONDS} 1"}
        lab = ReplicationLab(world, replicas=1, seed=self.seed, config=config)
        self.master, self.replica = self.random.sample(list(lab.nodes), 2)
        self.copies = self.random.randint(11, 16)
        self.number = self.random.randint(100, 800)  # of the latest backup
        self.complete: set[str] = set()
        self.earlier: set[str] = set()  # the backups from before tonight
        self._have_aged_out = False
        return lab

    def prepare(self, game: Game) -> None:
        """Give the nodes their roles, and add the backup job."""
        master, game.hosts.dns = game.lab.nodes[self.master], self.master
        game.call(self.master, "REPLICAOF", "NO", "ONE")
        game.call(self.replica, "REPLICAOF", master.host, master.port)
        for node in game.lab.nodes:
            game.call(node, "CONFIG", "REWRITE")
        game.shop.product_bytes = self.random.randrange(1000, 1400, 2)
        self.job = game.hosts.add(Service(game.lab, "backup", lambda _: self._work(game), SETTINGS))

    def strike(self, game: Game) -> None:
        """Fill the master's disk, up to half the size of a snapshot."""
        self._wait_for_snapshot(game, self.master)
        self.snapshot_bytes = game.hosts.file_sizes(self.master)[SNAPSHOT]
        game.hosts.write_file(self.master, ARCHIVE, bytes(self.snapshot_bytes * 7 // 2))
        for _ in range(self.copies - 1):
            self._back_up(game, is_logged=False)
        self.earlier = {*self.complete, f"backup-{self.number + 1:04}.rdb"}
        size = game.hosts.used_bytes(self.master) + self.snapshot_bytes * 3 // 2
        for node in game.lab.nodes:
            game.hosts.limit_disk(node, size)
        game.note(
            tr("The backup job adds one more copy of the snapshot on {master}.", master=self.master)
        )
        self.job.start()

    def costs(self, game: Game) -> list[str]:
        """Report what was deleted, and what no longer protects the orders."""
        master, costs = game.hosts.dns, []
        if ARCHIVE not in game.hosts.file_sizes(self.master):
            costs.append(tr("{archive} was the only copy of last year's orders.", archive=ARCHIVE))
        files = [path for node in game.lab.nodes for path in game.hosts.file_sizes(node)]
        if not self.complete & {*files, "object-storage"}:
            costs.append(tr("There is no complete backup at the moment."))
        if not self._have_aged_out and self.earlier.isdisjoint(files):
            costs.append(
                tr("Every earlier backup was deleted, so no earlier state can be restored.")
            )
        if not game.call(master, "CONFIG", "GET", "save")[1]:
            costs.append(tr("The master takes no snapshots, so the backups get no new orders."))
        if not any(game.info(x).get("master_link_status") == "up" for x in game.lab.nodes):
            costs.append(tr("No replica is in sync, so there is one copy of the data less."))
        return costs

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr("Read the whole error in `log shop`. Where does it tell you to look?"),
            tr(
                "A snapshot is written beside the previous one. Try `df {master}` and `ls`.",
                master=self.master,
            ),
            tr("Deleting files helps until they are back. Look at `conf backup`."),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        node = self.master
        return [
            Clue(
                node, "INFO persistence", "bgsave_status:err", tr("The last snapshot has failed.")
            ),
            Clue(
                "ops", f"log {node}", "No space left|File too large", tr("It could not be written.")
            ),
            Clue(
                "ops", f"df {node}", r"(9\d|100)% full", tr("What is free is less than a snapshot.")
            ),
            Clue("ops", f"ls {node}", r"^ +[\d,]+  backup-", tr("Backups take most of the disk.")),
            Clue("ops", "conf backup", "keep all", tr("The backup job never deletes a copy.")),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "The backup job kept all its copies on the disk of {master}, {copies} by tonight."
            " Redis writes a snapshot, here {size} kB, to a new file before it replaces the old"
            " one, and there was room for only half of it. After a failed snapshot, Redis refuses"
            " writes rather than accept data that it can't save.",
            master=self.master,
            copies=self.copies,
            size=self.snapshot_bytes // 1000,
        )

    @drill
    def more_backups(self, game: Game) -> None:
        """The backup job runs 40 times, with a restart halfway."""
        if not self.job.is_running:
            raise DrillError(tr("The backup job is stopped, but it has to keep running."))
        for _ in range(2):
            if not game.wait_until(lambda: self._has_snapshot(game), LOSS_SECONDS_MAX):
                raise DrillError(
                    tr("{node} has no dump.rdb, so nothing is backed up.", node=game.hosts.dns)
                )
            game.lab.run(self._catch_up(game))
            game.hosts.restart(self.job.name)
        game.run_for(SAVE_SECONDS + 2)

    @drill
    def crash(self, game: Game) -> None:
        """The master gets a minute to save its orders. Then it crashes, and starts again."""
        master, orders = game.hosts.dns, list(game.shop.records.copy())
        owed = set(orders) - set(game.shop.missing(orders))
        game.run_for(2)  # a snapshot that is under way lacks the latest orders
        self._wait_for_snapshot(game, master)
        game.hosts.kill(master)
        game.hosts.start(master)
        game.run_for(SAVE_SECONDS + 2)
        if len(lost := game.shop.missing(sorted(owed))) > self.losses_tolerated:
            raise DrillError(
                tr("It came back without {lost:,} orders from before that minute.", lost=len(lost))
            )

    @fix
    def keep_fewer_backups(self, game: Game) -> None:
        """Make the backup job keep three copies. Writes resume with the next good snapshot."""
        game.run("ops", "conf backup set keep 3")
        game.run("ops", "restart backup")

    @fix
    def back_up_elsewhere(self, game: Game) -> None:
        """Send the backups to object storage, and delete the oldest copies on the master."""
        game.run("ops", "conf backup set destination object-storage")
        game.run("ops", "restart backup")
        for path in sorted(self.earlier)[:4]:
            game.run("ops", f"rm {self.master} {path}")
        game.run(self.master, "BGSAVE")

    @shortcut
    def ignore_the_error(self, game: Game) -> None:
        """`stop-writes-on-bgsave-error no` ends the errors, but a crash loses every new order."""
        game.run(self.master, "CONFIG SET stop-writes-on-bgsave-error no")

    @shortcut
    def only_delete_backups(self, game: Game) -> None:
        """Deleting backups is a good first step, but the job fills the disk again."""
        game.run("ops", f"rm {self.master} backup-*")

    @shortcut
    def delete_the_largest_file(self, game: Game) -> None:
        """Deleting the largest file makes room for a few minutes, and destroys the archive."""
        game.run("ops", f"rm {self.master} {ARCHIVE}")

    @shortcut
    def restart_the_master(self, game: Game) -> None:
        """A master that can't save has to be killed. It loses orders, and its replica follows."""
        game.run("ops", f"restart {self.master}")
        self.keep_fewer_backups(game)

    def _has_snapshot(self, game: Game) -> bool:
        return SNAPSHOT in game.hosts.file_sizes(game.hosts.dns)

    def _wait_for_snapshot(self, game: Game, node: str) -> None:
        since = game.call(node, "LASTSAVE")
        game.wait_until(lambda: game.call(node, "LASTSAVE") != since, LOSS_SECONDS_MAX)

    async def _work(self, game: Game) -> None:
        while True:
            self._back_up(game)
            await asyncio.sleep(BACKUP_SECONDS)

    async def _catch_up(self, game: Game) -> None:
        """Run on the lab's loop, so that these backups can't overlap with the job's own."""
        for _ in range(DRILL_BACKUPS // 2):
            self._back_up(game)

    def _back_up(self, game: Game, *, is_logged: bool = True) -> None:
        node, settings = game.hosts.dns, self.job.settings
        files = game.lab.backend.files(node)
        self.number += 1
        name = f"backup-{self.number:04}.rdb"
        if SNAPSHOT not in files:
            result = f"{node} has no {SNAPSHOT} to copy"
        elif settings["destination"] != "local":
            self.complete.add(settings["destination"])
            result = f"uploaded {name} to object storage"
        else:
            if settings["keep"] != "all":
                copies = sorted(path for path in files if path.startswith("backup-"))
                expired = copies[: 1 - int(settings["keep"])]
                for path in expired:
                    game.lab.backend.remove_file(node, path)
                if earlier := self.earlier.intersection(copies):
                    self._have_aged_out = earlier.issubset(expired)
            result = f"can't write {name} on {node}: No space left on device"
            if game.hosts.write_file(node, name, files[SNAPSHOT]):
                self.complete.add(name)
                result = f"wrote {name} on {node}"
        if is_logged:
            self.job.log(result)
