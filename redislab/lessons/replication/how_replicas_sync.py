"""The checkers and figures of lesson 2.2, How Replicas Sync."""

from collections.abc import Callable, Iterable, Mapping
from random import Random

import redis

from redislab import ReplicationLab
from redislab.experiments.replica_outage import Outage, ResyncKind, outage, sent_to_replicas
from redislab.i18n import join_sentences, tr, trc
from redislab.labs import WorldName
from redislab.views import (
    BacklogView,
    Bar,
    Figure,
    Outcome,
    Slider,
    SpaceTimeView,
    StatesView,
    Table,
    TopologyView,
    exercise,
    expect,
    handshake,
    require,
    spacetime,
)

__all__ = [
    "backlog_figure",
    "check_long_outage",
    "check_one_snapshot",
    "check_shutdown",
    "compare_write_rates",
    "first_copy_view",
    "handshake_view",
    "opening_view",
    "outages_table",
    "prepare_resyncs",
    "record_outages",
]

_FRAME_SECONDS = 15
_WRITE_RATE = 6000  # bytes per second, so that the backlog lasts three minutes
_SHORT_TIMEOUT = {"repl-timeout": 5, "repl-ping-replica-period": 1}


def opening_view(seed: int) -> TopologyView | BacklogView:
    """Cut off two replicas, of which the backlog reaches back far enough for only one."""
    lab = ReplicationLab("sim", replicas=2, seed=seed)
    master, longer, shorter = lab.nodes.values()
    lab.write_for(1.0, 1_200_000, value_bytes=10_000)
    lab.wait_until(lambda state: state.in_sync, timeout=30)
    view = lab.view("backlog")
    for category in ("request", "replication", "ping"):
        view.watch.traffic.intervals[category] = 3 * _FRAME_SECONDS
    lab.run_for(5.0)
    view.watch.sample()
    for replica in (longer, shorter):
        lab.drop(master, replica)
        lab.cut(master, replica)
        lab.client().set("report", "x" * 10_000)  # so that it has missed something at once
        view.watch.sample()
        for _ in range(120 // _FRAME_SECONDS):
            lab.write_for(_FRAME_SECONDS, _WRITE_RATE, value_bytes=10_000, step=3.0)
            view.watch.sample()
    view.watch.heal()
    while not lab.snapshot().in_sync:
        lab.run_for(1.0)
    view.watch.sample()
    lab.run_for(8.5)  # any later, and the label of FULLRESYNC runs into the replica
    view.watch.sample()
    view.open_at(lab.now)  # with the master's answers on their way
    view.panel["writes"].value = _WRITE_RATE
    view.feature("cut off a replica", "heal all", "writes")
    view.recorder.set_meta(
        speed=10,
        flight_seconds=6,
        opening={"buttons": 2, "ring": False, "omit": ["routine", "legend"]},
    )
    view.suggest((master, "INFO replication"), (master, "CONFIG SET repl-backlog-size 4mb"))
    return view


def first_copy_view(seed: int) -> SpaceTimeView:
    """Show the messages with which a replica gets its first copy."""
    with ReplicationLab("sim", replicas=1, seed=seed) as lab:
        master, replica = lab.nodes.values()
        lab.client(master).set("city", "Paris")
        lab.run_for(2.2)
        view = spacetime(
            lab,
            hosts=["client", master, replica],
            events=False,
            title=tr("A replica gets its first copy, and then follows"),
        )
    view.narrate(
        {
            "": tr(
                "The replica, {replica}, connects to its master and introduces itself.",
                replica=replica.name,
            ),
            "PSYNC": tr("The replica asks for data with PSYNC, and admits that it has none."),
            "+FULLRESYNC": tr("The master announces a full resync, and sends a snapshot."),
            "SET": tr("From now on, the master answers each write and streams it to the replica."),
            "REPLCONF ACK": tr("Once a second, the replica reports how far it has got."),
        }
    )
    roles = {master.name: tr("master"), replica.name: tr("replica")}
    view.recorder.set_meta(open=7, roles={**roles})  # the handshake, up to PSYNC
    return view


def handshake_view(seed: int) -> StatesView:
    """Show the states that a replica goes through in its handshake."""
    with ReplicationLab("sim", replicas=1, seed=seed) as lab:
        _, replica = lab.nodes
        view = handshake(lab, replica)
    story = {
        "connecting": tr("The replica opens a connection to its master."),
        "receive-ping-reply": tr("It sends PING, to check that the master answers."),
        "receive-auth-reply": tr("It has no password to send, so it skips AUTH."),
        "receive-port-reply": tr("It tells the master which port it listens on."),
        "receive-ip-reply": tr("It has no other address to announce, so it skips this step too."),
        "receive-capa-reply": tr("It lists the replication features that it supports."),
        "receive-psync-reply": tr("It asks for the data with PSYNC."),
        "transfer": tr("The master announces a full resync, and sends a snapshot."),
        "connected": tr("The snapshot is loaded, and the replica follows the master's writes."),
    }
    view.recorder.set_meta(story={**story})
    return view


def prepare_resyncs(lab: ReplicationLab, client: redis.Redis, seed: int) -> Callable[[], int]:
    """Store 2 MB through a client of the master, and return the lesson's `resync_bytes`."""
    master, _ = lab.nodes.values()

    def sent_once_in_sync() -> int:
        lab.wait_until(lambda state: state.linked and state.in_sync, timeout=30)
        return sent_to_replicas(lab.snapshot(), master)

    random = Random(seed)
    pipeline = client.pipeline(transaction=False)
    for number in range(20_000):
        pipeline.set(f"user:{number:05d}", random.randbytes(50).hex())
    pipeline.execute()
    sent = sent_once_in_sync()

    def resync_bytes() -> int:
        """Make ten writes, and return the bytes sent to the replica since the last call."""
        nonlocal sent
        for _ in range(10):
            client.incr("visits")
        before, sent = sent, sent_once_in_sync()
        return sent - before

    return resync_bytes


def record_outages(seed: int) -> tuple[TopologyView | BacklogView, list[Outage]]:
    """Cut a replica off for 2, 12 and 30 seconds; return the backlog's view and the outages."""
    config = {"repl-backlog-size": "1mb", **_SHORT_TIMEOUT}
    lab = ReplicationLab("sim", replicas=1, seed=seed, config=config)
    lab.write_for(1.0, 2_000_000, value_bytes=1000)
    view = lab.view("backlog")
    view.watch.run_for(2.0, 50_000, value_bytes=1000)
    outages = []
    for seconds in (2, 12, 30):
        outages.append(outage(lab, seconds, 50_000, watch=view.watch, keys=10_000))
        view.watch.run_for(4.0)
    # The lesson's text describes these outcomes.
    expect([each.verdict for each in outages] == ["not noticed", "partial", "full"])
    view.open_at(view.recording.frames[0].time + 1.0)
    view.recorder.set_meta(speed=2)
    view.feature("run 10 s", "writes", "heal all")
    view.suggest(
        (lab.master, "CLIENT KILL TYPE replica"), (lab.master, "CONFIG SET repl-backlog-size 4mb")
    )
    return view, outages


def outages_table(outages: Iterable[Outage], names: Mapping[ResyncKind, str]) -> Table:
    """List what the replica missed in each outage, and the name of the resync that followed."""
    return Table(
        (tr("cut for (s)"), tr("missed (bytes)"), trc("of an outage", "outcome")),
        tuple((each.seconds, each.missed, names[each.verdict]) for each in outages),
        caption=tr("Three outages"),
    )


def backlog_figure() -> Figure:
    """Compare a backlog with what a replica misses, for each size and outage."""
    sizes = range(1, 14)
    newest = max(sizes)  # where the bars end

    def draw(size: int, seconds: int) -> Outcome:
        missed = 0.2 * (seconds + 1.5)
        gone = max(0, missed - size)
        cause = tr(
            "In {seconds} + 1.5 seconds, the replica misses {missed:.1f} MB.",
            seconds=seconds,
            missed=missed,
        )
        result = (
            tr(
                "The oldest {gone:.1f} MB have been overwritten, so it needs a full resync.",
                gone=gone,
            )
            if gone
            else tr("The backlog still has all of it, so a partial resync will do.")
        )
        return Outcome(
            join_sentences([cause, result]),
            Bar(tr("in the backlog"), size, f"{size} MB", "teal", start=newest - size),
            Bar(trc("writes", "missed"), missed, f"{missed:.1f} MB", start=newest - missed),
            Bar(trc("writes", "overwritten"), gone, f"{gone:.1f} MB", "red", start=newest - missed),
            good=not gone,
        )

    return Figure(
        tr("Does the backlog reach back far enough?"),
        draw,
        Slider("repl-backlog-size", sizes, start=4, unit="MB"),
        Slider(trc("of a replica's link", "outage"), range(10, 61, 5), start=30, unit="s"),
        unit=tr("MB of writes"),
        source=tr(
            "Computed with the formula, for W = 0.2 MB per second, r = 1.5 s and a repl-timeout "
            "of 5 s."
        ),
    )


def compare_write_rates(world: WorldName, seed: int, names: Mapping[ResyncKind, str]) -> None:
    """Print the name of the resync that follows the same outage at a low and a high write rate."""
    config = {"repl-backlog-size": "128kb", "repl-timeout": 2, "repl-ping-replica-period": 1}
    with ReplicationLab(world, replicas=1, seed=seed, config=config) as lab:
        print(tr("The server is {server}", server=lab.server))
        for rate, verdict in ((15_000, "partial"), (60_000, "full")):
            result = outage(lab, 4, rate)
            print(
                tr(
                    "{rate:6,} bytes per second: missed {missed:7,} bytes, got {resync}",
                    rate=rate,
                    missed=result.missed,
                    resync=names[result.verdict],
                )
            )
            expect(result.verdict == verdict)  # the lesson says that Redis follows its rule


@exercise
def check_shutdown(commands: Iterable[str]) -> str:
    """Check commands that stop a replica so that it gets a partial resync afterward."""
    require(not isinstance(commands, str), tr("Hand in a list of strings."))
    config = {"save": "", "repl-backlog-size": "16kb"}
    with ReplicationLab("sim", replicas=1, config=config) as trial:
        master, replica = trial.nodes.values()
        trial.write_for(1, 200_000, value_bytes=5000)
        trial.run_for(0.1)
        script = "".join(f"{command}\r\n" for command in commands)
        replies = trial.exchange(script.encode(), replica).decode()
        require("-ERR" not in replies, tr("The replica replied: {replies}", replies=replies))
        trial.run_for(0.3)
        require(not trial.snapshot().node(replica).up, tr("The replica is still running."))
        trial.cli("INCR visits", master)
        trial.cli("CONFIG RESETSTAT", master)
        trial.restart(replica)
        trial.run_for(3)
        require(
            not trial.client(master).info("stats")["sync_full"],
            tr(
                "The replica needed a full resync. Which file did it load at startup, and which "
                "replication ID and offset were in it?"
            ),
        )
    return tr("The replica loaded its snapshot and got a partial resync.")


@exercise
def check_one_snapshot(command: str) -> str:
    """Check a command that lets one snapshot serve three replicas that ask a second apart."""
    with ReplicationLab("sim", replicas=3) as trial:
        master, *replicas = trial.nodes.values()
        _configure_master(trial, command)
        for replica in replicas:
            trial.promote(replica)
        earlier = trial.log(master).count("Starting BGSAVE")
        for replica in replicas:
            trial.follow(replica, master)
            trial.run_for(1)
        deadline = trial.now + 58.5  # a minute after the first one asked
        while trial.now < deadline and not trial.snapshot().linked:
            trial.run_for(min(3, deadline - trial.now))
        require(trial.snapshot().linked, tr("After a minute, a replica is still waiting."))
        snapshots = trial.log(master).count("Starting BGSAVE") - earlier
    require(
        snapshots == 1,
        tr(
            "The master took {count} snapshots. A replica can't join a transfer that has already "
            "started.",
            count=snapshots,
        ),
    )
    return tr("One snapshot served all three replicas.")


@exercise
def check_long_outage(command: str) -> str:
    """Check a command that keeps the backlog for 65 minutes, which are played as seconds."""
    with ReplicationLab("sim", replicas=1, config=_SHORT_TIMEOUT) as trial:
        master, replica = trial.nodes.values()
        client = trial.client(master, decode_responses=True)
        _configure_master(trial, command)
        ttl = int(client.config_get("repl-backlog-ttl")["repl-backlog-ttl"] or 0)
        client.config_set("repl-backlog-ttl", ttl and max(1, ttl // 60))
        client.config_resetstat()
        trial.cut(master, replica)
        client.client_kill_filter(_type="replica")
        trial.run_for(65)
        active = client.info("replication")["repl_backlog_active"]
        client.config_set("repl-backlog-ttl", 0)  # reconnecting doesn't count
        trial.heal()
        trial.wait_until(lambda _: client.info()["connected_slaves"], timeout=60, every=1)
        require(
            not client.info("stats")["sync_full"],
            tr(
                "The replica needed a full resync. Before it returned, INFO on the master said "
                "repl_backlog_active:{active}.",
                active=active,
            ),
        )
    return tr("The replica got a partial resync.")


def _configure_master(trial: ReplicationLab, command: str) -> None:
    """Send the reader's command to the master, and end the check unless it replies OK."""
    reply = trial.cli(command, trial.master)
    require(reply == "OK", tr("The master replied: {reply}", reply=reply))
