"""The Sentinel view's controls for containers."""

import pytest

from redislab import SentinelLab
from redislab.views.core.links import Link
from redislab.views.topologies.sentinel_containers import EMPTIED_SECONDS
from tests.views.link_samples import facts, opened

pytestmark = pytest.mark.end_to_end


def press(view, label):
    """Press a button, and return the error that the view shows."""
    view.take({"type": "press", "control": label})
    return view.panel.last_error[1]


def test_only_a_lab_with_containers_has_the_controls():
    with SentinelLab() as plain, SentinelLab(containers="ips") as lab:
        assert "slow down DNS" not in plain.view().panel
        assert "never ask DNS" in press(lab.view(), "slow down DNS")


@pytest.mark.parametrize("keep_volume", [True, False])
def test_master_is_rescheduled_as_the_checkbox_says(keep_volume):
    with SentinelLab(containers="names") as lab:
        lab.cli("SET a 1")
        lab.cli("SAVE")
        view = lab.view()
        view.panel["keep the volume"].value = keep_volume
        before = lab.backend.network.resolve("redis-1")
        assert press(view, "reschedule the master") == ""
        assert lab.backend.network.resolve("redis-1") != before
        assert lab.snapshot().master.keys == keep_volume
        assert ("emptied" in view.recorder.last.state) != keep_volume


def test_only_a_replica_that_has_copied_the_empty_master_is_shown_as_wiped_and_not_for_long():
    with SentinelLab(containers="names") as lab:
        lab.cli("SET a 1")
        lab.run_for(0.1)
        view = lab.view()
        lab.cut("redis-1", "redis-3")
        assert press(view, "reschedule the master") == ""
        view.watch.run_for(EMPTIED_SECONDS - 1)
        state = view.recorder.last.state
        empty = {each["name"] for each in state["nodes"] if not each["keys"]}
        assert set(state["emptied"]) == empty == {"redis-1", "redis-2"}
        view.watch.run_for(2)
        assert "emptied" not in view.recorder.last.state


def test_dns_is_slowed_down_once_and_a_link_repeats_it():
    with SentinelLab(containers="names") as lab:
        view = lab.view()
        assert press(view, "repair DNS") == "DNS isn't slow."
        assert press(view, "reschedule this node") == ""
        assert press(view, "slow down DNS") == ""
        assert press(view, "slow down DNS") == "DNS is already slow."
        assert press(view, "repair DNS") == ""
        view.watch.run_for(4)
        assert all(each["tilt"] for each in view.recording.frames[-1].state["sentinels"])
        with opened(Link.of(view.recording).fragment()) as linked:
            assert facts(linked) | {"time": 0} == facts(view) | {"time": 0}


def test_the_master_can_be_killed_while_the_sentinels_wait_for_dns():
    with SentinelLab(containers="names") as lab:
        view = lab.view()
        assert not press(view, "slow down DNS")
        view.watch.kill_master()
        assert lab.roles.is_dead("redis-1")
