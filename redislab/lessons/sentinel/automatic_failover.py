"""The checkers and figures of lesson 3.2, Automatic Failover."""

from redislab import SentinelLab
from redislab.experiments.sentinel_tuning import sweep_failover_times
from redislab.i18n import tr
from redislab.views import Bar, Figure, Outcome, Slider, exercise, require

__all__ = ["check_never_promoted", "downtime_figure"]


def downtime_figure(seed: int) -> Figure:
    """Split a failover's downtime into its phases, for each timeout and fault."""
    killed, hangs = tr("is killed"), tr("hangs")

    def draw(timeout: float, fault: str) -> Outcome:
        (run,) = sweep_failover_times([round(1000 * timeout)], seeds=[seed], hangs=fault == hangs)
        # The lesson's text states these bounds.
        assert run.noticed - timeout < (1.2 if fault == hangs else 0.2)
        assert run.served - run.noticed < 2.5
        # Round first, so that the phases add up.
        noticed, elected, served = (round(at, 1) for at in (run.noticed, run.elected, run.served))
        phases = (
            (tr("detect"), 0.0, noticed, "amber"),
            (tr("agree and elect"), noticed, elected, "violet"),
            (tr("promote, reconnect"), elected, served, "teal"),
        )
        return Outcome(
            tr(
                "Writes fail for {served} s: {noticed} s until the first +sdown, and "
                "{failover:.1f} s for the failover itself.",
                served=served,
                noticed=noticed,
                failover=served - noticed,
            ),
            *(
                Bar(label, end - start, f"{end - start:.1f} s", color, start=start)
                for label, start, end, color in phases
            ),
        )

    return Figure(
        tr("Where does the downtime go?"),
        draw,
        Slider("down-after", [0.5, 2, 5, 10], start=5, unit="s"),
        Slider(tr("the master"), [killed, hangs]),
        unit="s",
        source=tr("Simulated, one failover for each setting."),
    )


@exercise
def check_never_promoted(command: str) -> str:
    """Check a command that keeps Sentinel from promoting redis-3."""
    with SentinelLab(sentinels=1, quorum=1, down_after_ms=1000) as trial:
        reply = trial.cli(command, "redis-3")
        require(not reply.startswith("(error)"), tr("redis-3 said: {reply}", reply=reply))
        trial.run_for(11)  # Sentinel polls INFO every ten seconds
        require(trial.snapshot().settled, tr("redis-3 stopped replicating."))
        trial.kill("redis-2")
        trial.kill("redis-1")
        trial.run_for(5)
        require(
            not trial.snapshot().masters,
            tr(
                "redis-3 answered {reply}. Then the master and redis-2 were killed, and Sentinel "
                "promoted redis-3 anyway.",
                reply=reply[:40],
            ),
        )
    return tr("With only redis-3 left, Sentinel refused to promote it.")
