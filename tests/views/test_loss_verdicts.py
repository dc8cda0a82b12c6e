"""A view's verdict gives each lost write the cause that chaos testing finds in the same run.

The views read logs and events, as they can in every world. Chaos testing follows each key's copies.
"""

from contextlib import closing
from itertools import product

import pytest

from redislab.chaos.clusterrun import ClusterRun
from redislab.chaos.schedule import Action, ClusterSetup, Schedule, Setup
from redislab.chaos.sentinelrun import SentinelRun
from redislab.chaos.stackrun import StackRun
from redislab.labs.core.lost_writes import describe_losses
from tests.tiers import sweep
from tests.views.caption_claims import false_claims

pytestmark = [pytest.mark.end_to_end, pytest.mark.node]

CLIENT = {"writers": 1, "write_rate": 8.0}
LABS = {
    "sentinel": (SentinelRun, Setup(replicas=1, **CLIENT), "redis-2"),
    "stack": (StackRun, Setup(replicas=1, lab="stack", proxies=1, **CLIENT), "redis-2"),
    "cluster": (ClusterRun, ClusterSetup(**CLIENT), "redis-4"),
}
REASONS = ["asynchronous replication", "split brain", "power failure"]
# An isolated master of a cluster refuses writes before it is replaced.
CASES = [each for each in product(LABS, REASONS) if each != ("cluster", "split brain")]


def faults(reason, setup, replica):
    if reason == "empty restart":
        return [Action(3, "kill", "redis-1"), Action(3.1, "restart", "redis-1", wipe=True)]
    if reason == "power failure":
        return [Action(3.5, "power_off", "redis-1", kept=0.0), Action(3.6, "restart", "redis-1")]
    lag = Action(1, "cut", "redis-1", replica)
    if reason == "asynchronous replication":
        return [lag, Action(2.8, "kill", "redis-1")]
    return [lag, *(Action(1, "cut", "redis-1", name) for name in setup.sentinel_names)]


def report_and_caption(kind, reason, captions):
    """Run the faults, and return chaos testing's report and the view's checked verdict."""
    run_class, setup, replica = LABS[kind]
    with closing(run_class(Schedule(1, 9, setup, tuple(faults(reason, setup, replica))))) as run:
        report = run.run()
        with closing(run.lab.view()) as view:
            run.lab.run_for(0.1)
            view.watch.find_lost()
            caption, verdict = captions.read(view)
            assert verdict == "bad"
            assert not false_claims(view, caption, verdict)
    return report, caption


@pytest.mark.parametrize(("kind", "reason"), sweep(CASES, always=[("stack", "split brain")]))
def test_verdict_names_the_causes_that_chaos_testing_finds(captions, kind, reason):
    report, caption = report_and_caption(kind, reason, captions)
    assert report.lost_by(reason), report.line()
    assert caption.endswith(f". {describe_losses(report.lost)}")


@pytest.mark.parametrize("kind", sweep(["sentinel", "stack"]))
def test_both_blame_an_empty_restart_on_the_restarted_master(captions, kind):
    """Chaos testing requires an append-only file, so it reports this loss as a violation."""
    report, caption = report_and_caption(kind, "empty restart", captions)
    assert report.failures[0].what.startswith("redis-1 restarts without")
    assert f"{len(report.lost)} acknowledged writes were missing. They vanished" in caption
    assert "vanished when the master, redis-1, restarted" in caption
