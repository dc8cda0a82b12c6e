"""The figures of lesson 8.3 show each failure, and its fix."""

import pytest

from redislab import SentinelLab
from redislab.lessons.on_call import sentinel_in_containers as lesson

pytestmark = pytest.mark.end_to_end
SEED = 2


def failures(figure):
    return {position for position, outcome in figure.outcomes.items() if not outcome.good}


def test_opening_loses_writes_without_a_failover():
    view = lesson.opening_view(SEED)
    notes = [frame.state["discovery"] for frame in view.recording.frames]
    assert notes[0] == notes[-1] == ""
    assert any("about to copy the master" in note for note in notes)
    still = view.recording.frames[view.recording.meta["open"]].state
    assert {name: status for name, (status, _) in still["emptied"].items()} == {
        "redis-1": "master, restarted empty",
        "redis-2": "wiped by its master",
    }
    with view.watch.lab as lab:
        assert lab.writers[0].lost()
        assert [term.node for term in lab.master_history()] == ["redis-1"]


def test_only_a_quick_restart_loses_orders():
    assert failures(lesson.empty_master_figure(SEED)) == {
        (2, "no volume"),
        (2, "an older snapshot"),
    }


def test_only_a_script_that_goes_by_number_makes_a_second_master():
    figure = lesson.first_pod_figure(SEED, lambda _: "redis-1", lambda pod: pod.master)
    assert failures(figure) == {("by_number", 1), ("by_number", 4), ("by_number", 7)}


def test_every_reset_of_a_sentinel_blocks_the_failover():
    figure = lesson.ghosts_figure(SEED)
    assert failures(figure) == {(count, "is reset") for count in (1, 2, 3)}
    for (restarts, file), outcome in figure.outcomes.items():
        ghosts = [node for node in outcome.marks[0].nodes if node.name == "ghost"]
        assert len(ghosts) == (restarts if file == "is reset" else 0)


def test_names_or_a_password_protect_the_new_owner_of_an_address():
    figure = lesson.stale_address_figure(SEED)
    assert failures(figure) == {("no defense",)}
    assert len({outcome.sentence for outcome in figure.outcomes.values()}) == 3


def test_only_long_stalls_with_names_delay_the_failover():
    assert failures(lesson.slow_dns_figure(SEED)) == {(3, "names")}


def test_both_servers_need_their_published_address():
    figure = lesson.published_ports_figure()
    assert failures(figure) == {("nowhere",), ("for the master",)}
    network, *rows = figure.outcomes["nowhere",].marks
    unreached = [link.target.status for link in network.links if link.style == "broken"]
    assert [f"{ip}:6379" for ip in unreached] == [row.boxes[0][0] for row in rows]


def test_a_start_script_that_waits_forever_or_names_no_pod_is_reported():
    with SentinelLab(containers="names", replicas=0, sentinels=1, quorum=1) as lab:
        with pytest.raises(TimeoutError, match="start script of redis-1 still waits"):
            lesson.restart_pod(lab, "redis-1", lambda _: None)
        with pytest.raises(ValueError, match="a pod's name or None, not 'master'"):
            lesson.restart_pod(lab, "redis-1", lambda _: "master")
