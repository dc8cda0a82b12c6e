"""The checkers and figures of lesson 4.3, When a Master Dies."""

from collections.abc import Mapping

from redislab import ClusterLab
from redislab.experiments.cluster_steps import failover_times
from redislab.i18n import join_sentences, tr, trc
from redislab.labs.cluster.writer import ClusterWriter
from redislab.lessons.cluster.common import require_no_lost_writes, run_until_replaced
from redislab.views import Bar, ClusterView, Figure, Outcome, Slider, exercise, require
from redislab.views.sliders import Color

__all__ = ["check_barrier", "check_cache", "check_switchover", "failover_figure", "opening_crash"]


def opening_crash(
    seed: int, gap_seconds: float = 0.5, *, one_shard: bool = False
) -> tuple[ClusterView, ClusterWriter]:
    """Record a master that loses its replica's link and then dies; return the view and the writer.

    The simulated lab stays open, because the lesson asks the writer for its lost writes later.
    With `one_shard`, the writer sends only that master's third of the writes.
    """
    stage = ClusterLab(seed=seed, node_timeout_ms=3000)
    # This hash tag belongs to a slot of redis-1.
    writer = stage.writer(rate=10, hash_tag="age") if one_shard else stage.writer(rate=30)
    stage.run_for(0.1)
    view = stage.view()
    view.watch.run_for(1)
    view.watch.cut("redis-1", "redis-4")
    view.watch.run_for(gap_seconds)
    view.watch.kill("redis-1")
    view.watch.run_for(2)
    run_until_replaced(view, "redis-1")
    view.watch.heal()
    view.watch.run_for(3)
    view.open_at(stage.now)  # the lost writes have been counted
    omit = ("slots", "routine", "legend", "lanes")
    view.recorder.set_meta(opening={"omit": omit, "flags": ["cut", "kill", "new master"]})
    view.feature("kill a master", "heal all")
    view.guide("failover")
    return view, writer


def failover_figure(seed: int) -> Figure:
    """Split a failover into its phases, for each node timeout."""

    def draw(timeout: int) -> Outcome:
        at = failover_times(timeout * 1000, seed=seed)
        phases: list[tuple[str, float, float, Color]] = [
            (tr("until the next ping"), 0, at.pinged, "gray"),
            (tr("no reply, so PFAIL"), at.pinged, at.suspected, "amber"),
            (tr("agreeing on FAIL"), at.suspected, at.failed, "violet"),
            (trc("phase", "election"), at.failed, at.elected, "teal"),
        ]
        return Outcome(
            tr(
                "The replica takes over {elected:.1f} s after the crash. It takes {failed:.1f} s "
                "to declare FAIL, and only {election:.1f} s for the election, which doesn't wait "
                "for the node timeout.",
                elected=at.elected,
                failed=at.failed,
                election=at.elected - at.failed,
            ),
            Bar(tr("its slots are down"), at.elected, f"{at.elected:.1f} s", "red"),
            *(
                Bar(label, end - start, f"{end - start:.1f} s", color, start=start)
                for label, start, end, color in phases
            ),
        )

    return Figure(
        tr("How long are a dead master's slots down?"),
        draw,
        Slider("cluster-node-timeout", [1, 3, 5, 10, 15], start=5, unit="s"),
        unit="s",
        source=tr(
            "Simulated, one crash for each setting. The first two phases are those of the master "
            "that noticed last."
        ),
    )


@exercise
def check_switchover(send: str, to: str) -> str:
    """Check a command that promotes a lagging replica without losing a write."""
    with ClusterLab() as trial:
        trial.delay("redis-1", "redis-4", 0.2)
        writer = trial.writer(rate=60)
        trial.run_for(0.5)
        reply = trial.cli(send, to)
        require("(error)" not in reply, tr("{node} answered: {reply}", node=to, reply=reply))
        trial.run_for(2)
        writer.stop()
        require(
            trial.topology().owner(0) == "redis-4",
            tr("redis-4 didn't take over the slots of redis-1."),
        )
        require_no_lost_writes(writer)
    return tr("redis-4 took over, and no acknowledged write was lost.")


@exercise
def check_cache(directives: Mapping[str, str]) -> str:
    """Check directives that keep two masters serving after the third has died."""
    with ClusterLab(replicas=0, node_timeout_ms=1000) as trial:
        for node in trial.nodes:
            for directive, value in directives.items():
                trial.client(node).config_set(directive, value)
            # Whatever the timeout is, we want to see what comes after it.
            trial.client(node).config_set("cluster-node-timeout", 1000)
        trial.kill("redis-3")
        trial.run_for(4)
        reply = trial.cli("SET user:1 Ann", "redis-2")
    problem = [tr("Once redis-3 was marked FAIL, a write to redis-2 got: {reply}.", reply=reply)]
    if "cluster-node-timeout" in directives:
        problem.append(tr("A longer node timeout only postpones the outage."))
    require(reply == "OK", join_sentences(problem))
    return tr("redis-3 is marked FAIL, and redis-2 still accepts writes.")


@exercise
def check_barrier(barrier: int | str) -> str:
    """Check the highest migration barrier that still lets a spare replica move."""
    with ClusterLab(node_timeout_ms=2000) as trial:
        trial.add_replica("redis-1")
        for node in trial.nodes:
            trial.client(node).config_set("cluster-migration-barrier", barrier)
        trial.kill("redis-5")
        trial.run_for(11)
        require(
            trial.replicas_of("redis-2"),
            tr(
                "redis-2 still has no replica. The barrier counts the replicas that stay behind, "
                "not those before the move."
            ),
        )
    require(int(barrier) == 1, tr("A replica moved, but a higher value works."))
    return tr("A spare replica of redis-1 moved to redis-2.")
