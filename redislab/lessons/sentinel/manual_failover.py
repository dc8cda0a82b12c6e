"""The checkers and figures of lesson 3.1, Failing Over by Hand."""

from collections.abc import Callable, Iterable

from redislab import FixedWriter, ReplicationLab
from redislab.experiments.manual_failover import (
    ManualFailoverResult,
    summarize_failover,
    wait_for_replication,
)
from redislab.i18n import join_sentences, tr, trc
from redislab.labs.core.arguments import WorldName
from redislab.labs.lab import NodeRef
from redislab.views import (
    Bar,
    Figure,
    ManualFailoverView,
    ManualFailoverWatch,
    Outcome,
    Slider,
    Table,
    exercise,
    expect,
    require,
)
from redislab.worlds.base import NodeHandle

__all__ = [
    "bind_helpers",
    "budget_figure",
    "check_handover",
    "check_lasting_promotion",
    "check_safe_restart",
    "crash_master",
    "opening_view",
    "order_finder",
    "print_gaps",
    "print_outcome",
    "time_table",
]

_DAY_SECONDS = 86_400


def opening_view(seed: int) -> tuple[ManualFailoverView, ManualFailoverResult]:
    """Record an operator's failover, and return its view and its result."""
    lab = ReplicationLab("sim", replicas=2, seed=seed, config={"appendonly": "yes"})
    master, best, lagging = lab.nodes.values()
    operator = ManualFailoverWatch(lab, boot_seconds=8)
    incident = operator.begin(behind=lagging, behind_seconds=1.5)
    operator.think(4)  # until somebody notices
    operator.look()
    operator.think(2)  # reads, decides, types
    operator.promote(best)
    operator.think(1)
    operator.point(best)
    operator.think(1)
    operator.follow(lagging, best)
    operator.think(1)
    operator.restart(master)
    operator.think(1)
    operator.follow(master, best)
    operator.think(1)
    result = operator.finish()
    expect(round(result.downtime) == 7)  # as the lesson's text says
    view = ManualFailoverView(operator)
    view.guide()
    view.open_at(incident.steps[3].time + 0.9)  # the whole outage, with the old master still down
    view.recorder.set_meta(
        opening={
            "prompt": True,
            "buttons": 3,
            "omit": ["lanes", "counts", "routine", "legend"],
            "flags": ["kill", "investigate", "promote replica", "repoint client"],
        }
    )
    return view, result


def budget_figure() -> Figure:
    """Compare four failures a year with the downtime that each availability target allows."""
    budgets = {
        target: (1 - target / 100) * 365 * _DAY_SECONDS for target in (99, 99.9, 99.99, 99.999)
    }

    def draw(seconds: int) -> Outcome:
        yearly = 4 * seconds
        met = [target for target, budget in budgets.items() if yearly <= budget]
        total = tr("Four failures a year add up to {duration}.", duration=_duration(yearly))
        verdict = (
            tr("The highest target that you meet is {target}%.", target=max(met))
            if met
            else tr("You miss even 99%.")
        )
        return Outcome(
            join_sentences([total, verdict]),
            *(
                Bar(
                    tr("{target}% allows {duration}", target=target, duration=_duration(budget)),
                    100 * min(1, yearly / budget),
                    trc("budget", "{share:.1%} used", share=yearly / budget)
                    if target in met
                    else trc("budget", "missed"),
                    "teal" if target in met else "red",
                )
                for target, budget in budgets.items()
            ),
        )

    downtimes = [10, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 28_800, _DAY_SECONDS]
    return Figure(
        tr("How much of a year's downtime budget do you use?"),
        draw,
        Slider(tr("downtime per failure"), downtimes, start=600, unit=_duration),
        unit=tr("% of the budget"),
        source=tr("Computed for four failures a year."),
    )


def print_outcome(writer: FixedWriter, master: NodeRef, down_at: float) -> None:
    """Stop the writer, and print what the loss of its master cost it."""
    result = summarize_failover(writer, master, began=down_at)
    writer.stop()
    print(tr("Downtime: {seconds:.1f} s", seconds=result.downtime))
    print(
        tr(
            "Writes: {acknowledged} acknowledged, {failed} failed, {lost} lost",
            acknowledged=result.acknowledged,
            failed=result.failed,
            lost=len(result.lost),
        )
    )
    # The lesson says that the client writes again, and that nothing was lost.
    expect(any(write.node == result.heir for write in writer.acknowledged) and not result.lost)


def time_table(recorded: ManualFailoverResult, world: WorldName, seed: int) -> tuple[Table, float]:
    """Return a table of where a failover's downtime went, and the share that its actions took."""
    looked, pointed = recorded.seconds_to("look"), recorded.seconds_to("point")
    with ReplicationLab(world, replicas=1, seed=seed) as lab:
        _, standby = lab.nodes.values()
        writer = FixedWriter(lab, standby)
        began = lab.now
        lab.promote(standby)
        writer.point_at(standby)
        executing = lab.now - began
    table = Table(
        (tr("where the time went"), tr("milliseconds")),
        (
            (tr("noticing the failure"), f"{1000 * looked:,.0f}"),
            (tr("reading, deciding and typing"), f"{1000 * (pointed - looked):,.0f}"),
            (tr("executing both actions"), f"{1000 * executing:,.1f}"),
        ),
    )
    return table, executing / recorded.downtime


def crash_master(world: WorldName, seed: int) -> None:
    """Cut one replica off, kill the master, and print what each replica reports and lacks."""
    with ReplicationLab(world, replicas=2, seed=seed) as lab:
        master, linked, isolated = lab.nodes.values()
        wait_for_replication(lab, master)
        writer = FixedWriter(lab, master, rate=25)
        lab.run_for(0.5)
        lab.cut(master, isolated)
        lab.run_for(1.2)
        lab.kill(master)
        lab.wait_until(lambda state: state.follower(linked).link == "down", timeout=20)
        print(tr("Server: {server}", server=lab.server))
        gaps = {}
        for replica in lab.snapshot().followers:
            gaps[replica.link] = len(writer.missing(replica.name))
            print(
                tr(
                    "link {link:4} offset {offset:5,}: missing {missing} acknowledged orders",
                    link=replica.link,
                    offset=replica.offset,
                    missing=gaps[replica.link],
                )
            )
    # The lesson says that the replica whose link is up is the wrong choice.
    expect(gaps.keys() == {"down", "up"} and gaps["down"] < gaps["up"])


def bind_helpers(current_lab: Callable[[], ReplicationLab]) -> tuple[Callable[..., object], ...]:
    """Return the notebook's three helpers, which follow it from one lab to the next."""

    def print_info(node: NodeHandle, *fields: str) -> None:
        """Print some fields of a server's INFO replication on one line."""
        lines = current_lab().cli("INFO replication", node).splitlines()
        print(f"{node.name}:", *(line for line in lines if line.startswith(fields)), sep="  ")

    def failed_writes(writer: FixedWriter) -> dict[str, int]:
        """Return the number of failed writes, by error."""
        labels = {
            "connection refused": trc("failed write", "connection refused"),
            "connection broken": trc("failed write", "connection broken"),
            "timeout": trc("failed write", "timeout"),
        }
        return {labels.get(error, error): count for error, count in writer.failures.items()}

    def wait_for_sync(replica: NodeHandle, source: NodeHandle) -> None:
        """Run the lab until a replica's link to this master is up."""
        current_lab().wait_until(
            lambda state: (
                state.follower(replica).link == "up"
                and state.follower(replica).master == source.name
            ),
            timeout=20,
        )

    return print_info, failed_writes, wait_for_sync


def order_finder(
    current_writer: Callable[[], FixedWriter], master: NodeHandle
) -> Callable[[NodeHandle], list[str]]:
    """Return the notebook's `missing_orders`, which follows it from one writer to the next."""

    def missing_orders(node: NodeHandle) -> list[str]:
        """Return the keys that the old master acknowledged and a node lacks."""
        return [order.key for order in current_writer().missing(node) if order.node == master.name]

    return missing_orders


def print_gaps(
    missing_orders: Callable[[NodeHandle], list[str]], *replicas: NodeHandle
) -> list[int]:
    """Print and return the number of acknowledged orders that each replica lacks."""
    gaps = [len(missing_orders(replica)) for replica in replicas]
    for replica, gap in zip(replicas, gaps, strict=True):
        print(tr("{name} is missing {gap} acknowledged orders", name=replica.name, gap=gap))
    return gaps


@exercise
def check_handover(command: str) -> str:
    """Check a command that hands over to redis-6381, and gives up if that replica is stuck."""
    with ReplicationLab("sim", replicas=2) as trial:
        writer = FixedWriter(trial, "redis-6379", rate=25)
        trial.run_for(1.5)
        reply = trial.cli(command, "redis-6379")
        require(not reply.startswith("(error)"), tr("The master said: {reply}", reply=reply))
        trial.run_for(3)
        masters = [node.name for node in trial.snapshot().nodes if node.role == "master"]
        require(masters, tr("Now there's no master at all, because nothing promoted the replica."))
        require(
            masters == ["redis-6381"],
            tr("The master is {node}, but should be redis-6381.", node=masters[0]),
        )
        require(not writer.missing("redis-6381"), tr("Some writes were lost."))
    _check_handover_to_stuck_replica(command)
    return tr(
        "redis-6381 took over with all {total} acknowledged writes.", total=len(writer.acknowledged)
    )


@exercise
def check_safe_restart(conf_line: str) -> str:
    """Check a line of redis.conf with which a master keeps its writes through a crash."""
    directive, _, setting = " ".join(conf_line.split()).partition(" ")
    require(
        setting and directive.lower() != "config",
        tr("Write a directive and its value, as in redis.conf."),
    )
    config = {"save": '""', directive.lower(): setting}
    with ReplicationLab("sim", replicas=2, config=config) as trial:
        writer = FixedWriter(trial, "redis-6379", rate=25)
        trial.run_for(1.7)
        trial.kill("redis-6379")
        writer.stop()
        trial.run_for(0.5)
        trial.restart("redis-6379")
        trial.run_for(3)
        total, lost = len(writer.acknowledged), len(writer.missing("redis-6380"))
    require(total, tr("With that line, the master accepted no writes at all."))
    require(
        not lost,
        tr(
            "The master came back without {lost} of {total} acknowledged writes. The replicas "
            "resynced from it and lost them too.",
            lost=lost,
            total=total,
        ),
    )
    return tr("All {total} acknowledged writes survived the crash.", total=total)


@exercise
def check_lasting_promotion(steps: Iterable[str]) -> str:
    """Check commands that promote a replica, so that it is still a master after a restart."""
    require(not isinstance(steps, str), tr("Give a list of commands."))
    with ReplicationLab("sim", replicas=1) as trial:
        trial.kill("redis-6379")
        for command in steps:
            reply = trial.cli(command, "redis-6380")
            require(
                not reply.startswith("(error)"), tr("{label}: {text}", label=command, text=reply)
            )
        require(
            trial.snapshot().node("redis-6380").role == "master",
            tr("After your commands, the server isn't a master."),
        )
        trial.kill("redis-6380")
        trial.restart("redis-6380")
        trial.run_for(1)
        require(
            trial.snapshot().node("redis-6380").role == "master",
            tr(
                "The promotion worked, but after a restart the server is a replica of the dead "
                "master again. What does it read when it starts?"
            ),
        )
    return tr("The server was promoted, restarted, and is still the master.")


def _duration(seconds: float) -> str:
    """Format a time in the largest unit that fits."""
    for unit, size in ((trc("unit", "days"), _DAY_SECONDS), ("h", 3600), ("min", 60)):
        if seconds >= 1.5 * size:
            return f"{round(seconds / size, 1):g} {unit}"
    return f"{round(seconds, 1):g} s"


def _check_handover_to_stuck_replica(command: str) -> None:
    """Require that the master keeps its role, and resumes, if the target can't catch up."""
    with ReplicationLab("sim", replicas=2) as trial:
        trial.run_for(1.5)
        trial.cut("redis-6379", "redis-6381")
        trial.cli("SET city Paris", "redis-6379")
        trial.cli(command, "redis-6379")
        trial.run_for(31)
        require(
            trial.snapshot().node("redis-6379").role == "master",
            tr(
                "That works while the replica keeps up. But with its link cut, the master still "
                "stepped down for a replica that lacked an acknowledged write."
            ),
        )
        writer = FixedWriter(trial, "redis-6379", rate=25)
        trial.run_for(0.5)
        require(
            writer.acknowledged,
            tr(
                "That works while the replica keeps up. But with its link cut, writes were still "
                "paused after 30 seconds. When does the master stop waiting?"
            ),
        )
