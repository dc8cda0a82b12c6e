"""The cluster view's buttons that kill a master, find a key, and continue a rolling restart."""

import pytest

from redislab import ClusterLab
from redislab.views.resume import resume_recording
from redislab.views.topologies.cluster import ClusterWatch
from redislab.views.topologies.cluster_actions import FIND_BUTTON, KILL_BUTTON, ROLL_BUTTON
from tests.views.monkey import Monkey

pytestmark = [pytest.mark.end_to_end, pytest.mark.node]


@pytest.fixture
def view():
    with ClusterLab(seed=1, node_timeout_ms=1000) as lab:
        view = lab.view()
        view.watch.start_writer(rate=5)
        yield view


def press(view, control):
    """Press a button, and return its refusals, which the frame must have announced."""
    is_unavailable = control in view.recorder.last.state["unavailable"]
    refusals = Monkey(view, 0).send(type="press", control=control)
    assert bool(refusals) == is_unavailable
    return refusals


def test_only_a_master_with_a_working_replica_is_killed(view):
    view.watch.cut("redis-1", "redis-4")
    view.watch.kill("redis-5")
    assert press(view, KILL_BUTTON) == []
    assert view.lab.backend.state("redis-3") == "killed"
    assert "No master has a working replica" in press(view, KILL_BUTTON)[0]


def test_each_lookup_names_another_key_until_something_else_happens(view, captions):
    reader = Monkey(view, 0, captions)
    for key in ("user:1", "user:2"):
        assert press(view, FIND_BUTTON) == []
        assert reader.check_caption().startswith(f"The key {key} hashes to slot")
    resumed = resume_recording(view.recording)
    with resumed.lab:
        assert "user:2" in captions.read(resumed)[0]
    view.take({"type": "cli", "node": "redis-2", "line": "SET city Paris"})
    assert "slot 11479. redis-2 doesn't own" in reader.check_caption()
    view.watch.kill("redis-4")
    assert "city" not in reader.check_caption()
    view.watch.kill("redis-1")
    assert "needs a cluster that is up" in press(view, FIND_BUTTON)[0]


def test_rolling_restart_waits_for_each_replica_and_loses_nothing(view):
    steps = []
    for _ in range(100):
        label = view.panel[ROLL_BUTTON].label
        if not press(view, ROLL_BUTTON):
            steps.append(label)
        view.watch.run_for(0.25)
        if len(steps) == 9:
            break
    assert steps == [
        step
        for master, replica in ((1, 4), (2, 5), (3, 6))
        for step in (
            f"Restart redis-{replica}",
            f"Promote redis-{replica}",
            f"Restart redis-{master}",
        )
    ]
    view.watch.run_for(2.5)
    assert press(view, ROLL_BUTTON)
    assert view.panel[ROLL_BUTTON].label == "Rolling restart"
    assert view.recorder.last.state["result"]["lost"] == 0


def restarted_in(view):
    return [name for name, old in view.recorder.last.state["old_run_ids"].items() if old is None]


@pytest.mark.parametrize("world", ["sim", "live"])
def test_a_node_counts_as_restarted_once_it_reports_another_run_id(world):
    with ClusterLab(world, replicas=0, seed=1, ready=False) as lab:
        ClusterWatch.of(lab).marks_restarts = True
        view = lab.view()
        for name, old in view.recorder.last.state["old_run_ids"].items():
            assert lab.client(name).info("server")["run_id"].startswith(old)
        view.watch.kill("redis-2")
        assert restarted_in(view) == []
        view.watch.restart("redis-2")
        view.watch.kill("redis-2")
        assert restarted_in(view) == ["redis-2"]


def test_a_resumed_lab_remembers_the_old_run_id_of_a_node_that_is_down(view):
    assert "old_run_ids" not in view.recorder.last.state
    view.watch.marks_restarts = True
    view.watch.sample()
    view.watch.kill("redis-5")
    resumed = resume_recording(view.recording)
    with resumed.lab:
        resumed.watch.restart("redis-5")
        assert restarted_in(resumed) == ["redis-5"]
