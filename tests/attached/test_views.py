"""Views of attached labs do not draw an unpolled node as down, and offer nothing harmful."""

import pytest

from redislab import attach
from redislab.attached.labs import (
    AttachedCluster,
    AttachedReplicas,
    AttachedSentinels,
    AttachedServer,
)
from redislab.attached.rules import DrillsOffError
from redislab.caching import Application, Workload
from redislab.caching.strategies import strategy
from tests.attached.servers import write_some
from tests.views.conftest import browser, show  # noqa: F401
from tests.waiting import until

pytestmark = pytest.mark.redis

ATTACHED_LABS = {
    "single": AttachedServer,
    "replicated": AttachedReplicas,
    "watched": AttachedSentinels,
    "cluster": AttachedCluster,
}


def last_frame_state(lab):
    return lab.view().recording.frames[-1].state


def test_a_cluster_node_that_is_not_followed_keeps_its_role_and_slots(cluster):
    with attach(cluster.entry.url, follow=False) as lab:
        state = last_frame_state(lab)
    assert [share[:2] for share in state["shares"]] == [[0, 8191], [8192, 16383]]
    (other,) = (each for each in state["nodes"] if each["state"] != "running")
    shown = [other[name] for name in ("state", "role", "slots", "keys")]
    assert shown == ["not followed", "master", 8192, None]


def test_unpolled_servers_and_sentinels_are_shown_as_not_followed(watched):
    with attach(watched.entry.url, **watched.options, follow=False) as lab:
        state = last_frame_state(lab)
    assert [each["state"] for each in state["nodes"]] == ["not followed"] * 2
    assert [each["role"] for each in state["nodes"]] == ["master", "replica"]
    assert [each["state"] for each in state["sentinels"]] == ["running", "not followed"]


def test_an_application_needs_drills(deployment):
    refused = pytest.raises(DrillsOffError, match="sets and deletes")
    with attach(deployment.entry.url, **deployment.options) as lab, refused:
        Application(lab, *strategy("cache-aside"))


def test_an_application_sees_attached_servers_as_one_box_that_it_cannot_flush(deployment):
    with attach(deployment.entry.url, **deployment.options, drills=True) as lab:
        assert type(lab) is ATTACHED_LABS[deployment.kind]
        workload = Workload(rate=50, keys=1, prefix=lab.keys_prefix)
        with Application(lab, *strategy("cache-aside"), workload=workload) as app:
            view = app.view()
            until(lambda: view.recorder.last.state["nodes"][0]["hits"])
            (box,) = view.recorder.last.state["nodes"]
            assert (box["keys"], box["misses"] > 0) == (None, True)
            assert "flush the cache" not in view.panel
            assert view.describe_controls()["actions"] == []
            with pytest.raises(ValueError, match="never flushed"):
                view.watch.flush()
            view.take({"type": "cli", "node": lab.find().name, "line": "FLUSHALL"})
            assert "only inspects" in view.panel.last_error[1]
            view.close()
        assert lab.client().delete(*workload.all_keys()) == 1


def test_a_healthy_cluster_is_drawn_without_alarm(cluster, show):  # noqa: F811
    with attach(cluster.entry.url, follow=False) as lab:
        assert write_some(lab, 20).failed
        page = show(lab.view().html)
    text = page.execute_script("return document.querySelector('.rl-stage').textContent")
    assert "not followed" in text
    assert not [
        phrase for phrase in ("no answer", "nobody", "unknown", "out of date") if phrase in text
    ]
