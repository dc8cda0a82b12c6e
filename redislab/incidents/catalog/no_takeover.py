"""Sentinels that were retired still count, so the others can't elect a leader."""

from __future__ import annotations

from typing import TYPE_CHECKING

from redislab.i18n import join_list, join_sentences, tr, tr_noop
from redislab.incidents.incident import Clue, DrillError, Incident, Report, drill, fix, shortcut
from redislab.incidents.sentinels import move_master, sentinel_costs
from redislab.labs.sentinel.lab import SentinelLab

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName

SERVICE = "mymaster"
SENTINELS, QUORUM = 3, 2
DOWN_AFTER_MS, FAILOVER_TIMEOUT_MS = 5_000, 30_000
TIMERS = f"down-after-milliseconds {DOWN_AFTER_MS} failover-timeout {FAILOVER_TIMEOUT_MS}"
DISCOVERY_SECONDS = 12  # a Sentinel asks the master for its replicas every ten seconds
TAKEOVER_SECONDS_MAX = 90


class NoTakeover(Incident):
    """The master's machine dies, and the Sentinels that are left are no majority."""

    file_format = 2
    name = "no-takeover"
    title = tr_noop("The master is dead, and nobody takes over")
    briefing = tr_noop(
        "The shop asks Sentinel for the master of mymaster. Three Sentinels are in service, with a"
        " quorum of 2, and the last failover test went well. A machine that is unreachable won't"
        " come back. The next failure must be handled without you."
    )
    lesson = "notebooks/03-sentinel/how-sentinels-agree"
    reports = (
        Report("Kubernetes issue 18193", "https://github.com/kubernetes/kubernetes/issues/18193"),
        Report(
            tr_noop("redis-operator issue 1883, on a SENTINEL RESET at the wrong time"),
            "https://github.com/OT-CONTAINER-KIT/redis-operator/issues/1883",
        ),
    )

    def build(self, world: WorldName) -> SentinelLab:
        """Return a master with two or three replicas, and the old and the new Sentinels."""
        self.known = SENTINELS + self.random.randint(3, 4)
        lab = SentinelLab(
            world,
            replicas=self.random.randint(2, 3),
            sentinels=self.known,
            quorum=QUORUM,
            down_after_ms=DOWN_AFTER_MS,
            failover_timeout_ms=FAILOVER_TIMEOUT_MS,
            parallel_syncs=2,
            service=SERVICE,
            seed=self.seed,
        )
        self.dead, *self.servers = self.rotated(map(str, lab.servers))
        if self.dead != lab.servers[0].name:
            move_master(lab, self.dead, self.servers, SERVICE, QUORUM, f"{TIMERS} parallel-syncs 2")
        self.sentinels = sorted(self.random.sample(list(map(str, lab.sentinels)), SENTINELS))
        self.retired = [x for x in map(str, lab.sentinels) if x not in self.sentinels]
        return lab

    def prepare(self, game: Game) -> None:
        """Retire the old Sentinels."""
        nodes = join_list(self.retired, conjunction=False)
        game.note(tr("Sentinel has moved to new machines. {nodes} are retired.", nodes=nodes))
        for node in self.retired:
            game.hosts.retire(node)

    def strike(self, game: Game) -> None:
        """Lose the master, and leave the Sentinels the time for a failover."""
        game.note(tr("The machine of the master, {dead}, dies.", dead=self.dead))
        game.hosts.lose(self.dead)
        game.wait_until(lambda: "not-elected" in "".join(map(game.lab.log, self.sentinels)), 40)
        self.candidate = max(self.sentinels, key=lambda x: "not-elected" in game.lab.log(x))

    def costs(self, game: Game) -> list[str]:
        """Report the Sentinels and the replicas that would be of no use in the next failure."""
        master = self._master(game)
        costs = sentinel_costs(game, self.sentinels, master, QUORUM)
        return costs + [
            tr(
                "{node} doesn't replicate {master}, so there is one copy less.",
                node=x,
                master=master,
            )
            for x in self.servers
            if master not in {x, self.dead} and not _follows(game, x, master)
        ]

    def hints(self) -> list[str]:
        """Return the hints."""
        return [
            tr(
                "Read the Sentinels' logs. Do they notice the failure? How far does the failover"
                " get?"
            ),
            tr(
                "Try SENTINEL CKQUORUM mymaster on {node}. A majority of how many?",
                node=self.sentinels[0],
            ),
            tr(
                "Get a master first: SENTINEL FAILOVER needs no election. Only then make each"
                " Sentinel forget the dead ones, because it relearns the replicas from the master."
            ),
            tr(
                "If the Sentinels know no good replica, promote one with REPLICAOF NO ONE, point"
                " the others to it, and run CONFIG REWRITE on each. Then use SENTINEL REMOVE and"
                " SENTINEL MONITOR."
            ),
        ]

    def clues(self) -> list[Clue]:
        """Return the evidence."""
        node = self.candidate
        return [
            Clue(
                "ops",
                f"log {node}",
                r"\+odown|not-elected",
                tr("The quorum agrees that the master is down, but the election fails."),
            ),
            Clue(
                node, "INFO sentinel", f"sentinels={self.known}", tr("It counts the retired ones.")
            ),
            Clue(node, f"SENTINEL CKQUORUM {SERVICE}", "NOQUORUM", tr("Three are no majority.")),
        ]

    def cause(self) -> str:
        """Return the cause."""
        return tr(
            "When {retired} were retired, nobody ran SENTINEL RESET, and a Sentinel never forgets"
            " another by itself. The quorum only decides that the master is down. The failover"
            " needs a leader with the votes of a majority of all known Sentinels, which was"
            " {majority} of {known}. Only {sentinels} were running, so nobody replaced {dead}.",
            retired=join_list(self.retired, conjunction=False),
            majority=self.known // 2 + 1,
            known=self.known,
            sentinels=SENTINELS,
            dead=self.dead,
        )

    @drill
    def next_failure(self, game: Game) -> None:
        """The new master's machine dies too."""
        game.run_for(DISCOVERY_SECONDS)
        master = self._master(game)
        if master == self.dead:
            raise DrillError(tr("The Sentinels aren't monitoring it."))
        if not any(_follows(game, node, master) for node in self.servers):
            raise DrillError(tr("{master} has no replica that could take over.", master=master))
        game.hosts.lose(master)
        if not game.wait_until(lambda: self._master(game) != master, TAKEOVER_SECONDS_MAX):
            failure = tr("Nobody took over in {seconds} s.", seconds=TAKEOVER_SECONDS_MAX)
            raise DrillError(join_sentences([failure, *_quorum_errors(game, self._running(game))]))

    @drill
    def restart_sentinels(self, game: Game) -> None:
        """The Sentinels restart, one after the other."""
        for node in self._running(game):
            game.hosts.restart(node)
            game.run_for(2)
            if game.info(node).get("master0", {}).get("sentinels", 0) > SENTINELS:
                raise DrillError(
                    tr("{node} still counts retired ones, so it can't win an election.", node=node)
                )
        if self._master(game) == self.dead:
            raise DrillError(tr("Their files don't name the master."))

    @fix
    def force_failover_then_reset(self, game: Game) -> None:
        """Run SENTINEL FAILOVER. Once it has ended, run SENTINEL RESET on each Sentinel in turn."""
        self.only_force_failover(game)
        for node in self.sentinels:
            game.run(node, f"SENTINEL RESET {SERVICE}")
            game.run_for(DISCOVERY_SECONDS)

    @fix
    def promote_by_hand(self, game: Game) -> None:
        """Promote the replica with the highest offset, and have the Sentinels monitor it anew."""
        master = max(self.servers, key=lambda node: game.info(node)["slave_repl_offset"])
        address = _address(game, master)
        for node in sorted(self.servers, key=lambda node: node != master):
            game.run(node, f"REPLICAOF {'NO ONE' if node == master else address}")
            game.run(node, "CONFIG REWRITE")
        for node in self.sentinels:
            game.run(node, f"SENTINEL REMOVE {SERVICE}")
            game.run(node, f"SENTINEL MONITOR {SERVICE} {address} {QUORUM}")
            game.run(node, f"SENTINEL SET {SERVICE} down-after-milliseconds {DOWN_AFTER_MS}")

    @shortcut
    def reset_now(self, game: Game) -> None:
        """With the master dead, SENTINEL RESET forgets the replicas too, so none is promoted."""
        for node in self.sentinels:
            game.run(node, f"SENTINEL RESET {SERVICE}")

    @shortcut
    def lower_quorum(self, game: Game) -> None:
        """A lower quorum changes nothing, because a leader still needs the majority."""
        for node in self.sentinels:
            game.run(node, f"SENTINEL SET {SERVICE} quorum 1")

    @shortcut
    def only_force_failover(self, game: Game) -> None:
        """SENTINEL FAILOVER is the right first step, but the next election fails like this one."""
        for node in self.sentinels * 15:  # a Sentinel refuses while it stands for election
            if game.run(node, f"SENTINEL FAILOVER {SERVICE}") == "OK":
                break
            game.run_for(0.3)
        game.run_for(DISCOVERY_SECONDS)

    def _running(self, game: Game) -> list[str]:
        return [node for node in self.sentinels if game.hosts.is_running(node)]

    def _master(self, game: Game) -> str:
        """Return the server that most Sentinels name, or the dead one if they name none."""
        named = [game.info(node).get("master0", {}).get("address") for node in self.sentinels]
        return max([self.dead, *self.servers], key=lambda x: named.count(_address(game, x, ":")))


def _quorum_errors(game: Game, sentinels: list[str]) -> list[str]:
    """Quote the Sentinels that can't win an election. Each counts the voters for itself."""
    by_reply: dict[str, list[str]] = {}
    for node in sentinels:
        reply = game.lab.cli(f"SENTINEL CKQUORUM {SERVICE}", node)
        if reply.startswith("(error)"):
            by_reply.setdefault(reply, []).append(node)
    return [
        tr("CKQUORUM on {nodes}: {reply}.", nodes=join_list(nodes), reply=reply.rstrip("."))
        for reply, nodes in by_reply.items()
    ]


def _address(game: Game, node: str, separator: str = " ") -> str:
    return f"{game.lab.nodes[node].host}{separator}{game.lab.nodes[node].port}"


def _follows(game: Game, node: str, master: str) -> bool:
    info = game.info(node)
    return f"{info.get('master_host')} {info.get('master_port')}" == _address(game, master)
