"""The cluster view's voters, slot owners and suggestions follow the nodes' roles."""

import pytest

from redislab import ClusterLab
from redislab.lessons.cluster.slots_and_redirection import migration_view
from redislab.views.resume import resume_recording
from redislab.views.topologies.cluster_actions import ROLL_BUTTON
from redislab.views.topologies.cluster_suggestions import TOPICS
from tests.views.monkey import Monkey

pytestmark = [pytest.mark.end_to_end, pytest.mark.node]


@pytest.fixture
def view():
    with ClusterLab(seed=1, node_timeout_ms=1000) as lab:
        yield lab.view()


def suggested(view):
    return view._prompt.suggestions


def enter_suggestions(view):
    for node, line in list(suggested(view)):
        view.take({"type": "cli", "node": node, "line": line})
    view.watch.run_for(0.25)
    return [each["reply"] for each in view.describe_controls()["cli"]["transcript"]]


def test_dead_master_keeps_its_slots_and_vote_until_it_is_replaced(view, captions):
    view.watch.kill("redis-1")
    assert view.recorder.last.state["owners"][0] == [0, 5460, "redis-1"]
    view.watch.run_for(4)
    view.watch.kill("redis-4")
    state = view.recorder.last.state
    assert state["successors"] == {"redis-1": "redis-4"}
    assert state["voters"] == ["redis-2", "redis-3", "redis-4"]
    assert state["owners"][0] == [0, 5460, "redis-4"]
    assert "its shard has no node left" in Monkey(view, 0, captions).check_caption()
    for name in ("redis-2", "redis-3", "redis-5", "redis-6"):
        view.watch.kill(name)
    assert view.recorder.last.state["owners"] == state["owners"]
    assert Monkey(view, 0, captions).check_caption().startswith("None of the 3 masters")


def test_every_topic_suggests_only_running_nodes(view):
    for name in view.lab.nodes:
        view.watch.kill(name)
        for topic in TOPICS:
            view.guide(topic)
            assert all(view.lab.backend.state(node) == "running" for node, _ in suggested(view))


def test_suggestions_follow_a_switchover_in_a_resumed_lab(view):
    view.guide("redirects")
    resumed = resume_recording(view.recording)
    with resumed.lab:
        resumed.watch.failover("redis-6")
        resumed.watch.run_for(0.5)
        assert suggested(resumed)[-1] == ("redis-6", "SET city Paris")
        _, moved, written = enter_suggestions(resumed)
    assert "MOVED" in moved
    assert written == "OK"


@pytest.mark.parametrize("frame", ["first", "still", "last"])
def test_migration_suggestions_lead_to_ask(frame):
    recording = migration_view(0).recording
    index = {"first": 0, "still": recording.meta["open"], "last": -1}[frame]
    view = resume_recording(recording, recording.frames[index].time)
    with view.lab:
        for _ in range(1 if frame == "still" else 3):
            replies = enter_suggestions(view)
        assert [tick for *_, tick in view.describe_controls()["cli"]["offered"]] == [True] * 3
    assert replies[-3].startswith("(error) ASK")
    assert replies[-2:] == ["OK", '"1600"']


@pytest.mark.parametrize(
    ("closed", "other"), [("redis-3", "redis-1"), ("redis-1", "redis-3")], ids=["source", "target"]
)
def test_closing_a_half_migrated_slot_strands_the_moved_key(captions, closed, other):
    recording = migration_view(0).recording
    view = resume_recording(recording, recording.frames[recording.meta["open"]].time)
    stranded = "Clients can't reach {paris}:hotels, because it's on redis-1, while redis-3 owns"
    with view.lab:
        reader = Monkey(view, 0, captions)
        assert "can't reach" not in reader.check_caption()
        view.take({"type": "cli", "node": closed, "line": "CLUSTER SETSLOT 15310 STABLE"})
        view.take({"type": "cli", "node": "redis-3", "line": "GET {paris}:hotels"})
        assert view.recorder.last.state["closed_ends"] == [[15310, closed]]
        assert f"only on {other}, and a migration needs both ends. {stranded}" in (
            reader.check_caption()
        )
        view.take({"type": "cli", "node": other, "line": "CLUSTER SETSLOT 15310 STABLE"})
        assert reader.check_caption().startswith(stranded)


def test_old_master_is_not_restarted_while_a_client_uses_it(view):
    view.watch.start_writer(rate=5)
    for _ in range(60):
        if view.panel[ROLL_BUTTON].label == "Restart redis-1":
            break
        Monkey(view, 0).send(type="press", control=ROLL_BUTTON)
        view.watch.run_for(0.25)
    assert view.panel[ROLL_BUTTON].label == "Restart redis-1"
    assert "redis-1" not in view.lab.writers[0].slot_map.values()
