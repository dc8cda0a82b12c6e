"""The cluster view's buttons that add and remove servers, and interrupt and repair a resharding."""

from contextlib import closing

import pytest

from redislab import ClusterLab
from redislab.cluster.slots import key_slot
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.links import link_offer
from redislab.views.resume import resume_link, resume_recording
from redislab.views.topologies.cluster import STEP_BUTTON
from redislab.worlds.base import OBSERVER
from tests.tiers import sweep
from tests.views.captions import CaptionReader
from tests.views.lab_facts import Facts
from tests.views.monkey import Monkey


@pytest.fixture
def view():
    """A view of three masters, with a client that writes and a new master that is selected."""
    with ClusterLab(replicas=0, node_timeout_ms=2000) as lab:
        view = lab.view()
        view.watch.start_writer()
        assert press(view, "add a server") == []
        view.watch.run_for(3)
        yield view


def wait_for_the_next_slot(lab):
    """Stop early in a slot's migration, so that a fault leaves it open on both nodes."""
    moved = lab.resharding.moved
    while lab.resharding.moved == moved:
        lab.run_for(0.0005)
    lab.run_for(0.002)


def press(view, control):
    """Press a button, and return the error messages."""
    return Monkey(view, 0).send(type="press", control=control)


def slot_counts(lab):
    return {name: mask.bit_count() for name, mask in lab.topology().claims().items()}


def unpolled_messages(lab):
    """Return all messages but the lab's own queries, which a refused action doesn't record."""
    return [x for x in lab.journal.messages if OBSERVER not in {x.source, x.target}]


@pytest.mark.end_to_end
def test_server_is_added_filled_with_an_interruption_drained_and_removed(view):
    lab, step = view.lab, view.panel[STEP_BUTTON]
    assert view.node == "redis-4"
    view.watch.start_reshard("redis-4", 60)
    view.watch.run_for(0.25)
    for label in ("Stop resharding", "Fix the open slot", "Resume resharding"):
        assert step.label == label
        if label.startswith("Fix"):
            assert "is still open" in press(view, "give it 1,000 slots")[0]
        assert press(view, STEP_BUTTON) == []
    view.watch.run_for(1)
    assert slot_counts(lab)["redis-4"] == 60
    assert "still serves slots" in press(view, "remove it")[0]
    assert press(view, "drain it") == []
    view.watch.run_for(2)
    assert press(view, "remove it") == []
    assert [each["name"] for each in view.recorder.last.state["nodes"]] == view.panel["node"].values
    assert view.panel["node"].values == ["redis-1", "redis-2", "redis-3"]
    assert (view.watch.find_lost(), lab.writers[0].failed) == ([], [])
    with Scenario.from_json(lab.scenario().to_json()).play() as replayed:
        assert unpolled_messages(replayed) == unpolled_messages(lab)


def test_main_button_starts_a_resharding_when_nothing_moves_and_frames_keep_its_label(view):
    assert view.panel[STEP_BUTTON].label == "Start resharding"
    assert press(view, STEP_BUTTON) == []
    assert (view.lab.resharding.state, view.lab.resharding.target) == ("running", "redis-4")
    assert view.panel[STEP_BUTTON].label == "Stop resharding"
    first, *_, last = (each.state["control_labels"][STEP_BUTTON] for each in view.recording.frames)
    assert (first, last) == ("Start resharding", "Stop resharding")


@pytest.mark.end_to_end
def test_recording_resumes_in_the_middle_of_a_resharding(view):
    assert press(view, "give it 1,000 slots") == []
    view.watch.run_for(0.5)
    frame = view.recording.frames[-2]
    resumed = resume_recording(view.recording.to_json(), frame.time)
    with resumed.lab:
        assert resumed.lab.resharding.state == "running"
        moved = frame.state["resharding"]["moved"]
        assert 0 < moved <= resumed.lab.resharding.moved <= moved + 1  # its own frame takes time


@pytest.mark.end_to_end
def test_link_opens_with_the_same_slot_left_open(view):
    assert press(view, "give it 1,000 slots") == []
    view.watch.run_for(0.25)
    assert press(view, STEP_BUTTON) == []
    opened = resume_link(link_offer(view.recording)["fragment"])
    with opened.lab:
        assert opened.lab.topology().migrations() == view.lab.topology().migrations() != ()
        assert opened.panel[STEP_BUTTON].label == "Fix the open slot"


def test_stop_button_also_interrupts_a_typed_reshard(view):
    line = "--cluster rebalance redis-1 --cluster-use-empty-masters"
    view.take({"type": "cli", "node": "redis-2", "line": line})
    view.watch.run_for(0.1)
    assert press(view, STEP_BUTTON) == []
    assert view.panel[STEP_BUTTON].label == "Fix the open slot"


@pytest.mark.end_to_end
@pytest.mark.node
def test_typed_reshard_has_one_caption_until_it_ends(view):
    target = view.lab.id_of("redis-4")
    line = f"--cluster reshard redis-1 --cluster-from all --cluster-to {target} --cluster-slots 30"
    with closing(CaptionReader()) as captions:
        view.take({"type": "cli", "node": "redis-2", "line": f"{line} --cluster-yes"})
        shown = []
        while not shown or "is moving" in shown[-1]:
            view.watch.run_for(0.007)
            shown.append(captions.read(view)[0])
    assert len(shown) > 5
    assert f"redis-4 now has {Facts(view).members['redis-4'].count} slots" in shown[-1]


@pytest.mark.end_to_end
@pytest.mark.node
@pytest.mark.parametrize("victim", sweep([None, "redis-1", "redis-4"], always=[None, "redis-1"]))
def test_captions_are_true_through_an_interruption(view, victim):
    with closing(CaptionReader()) as captions:
        reader = Monkey(view, 0, captions)
        assert "redis-4 is a master without slots" in reader.check_caption()
        view.watch.start_reshard("redis-4", 150)
        view.watch.run_for(0.25)
        assert "Resharding is moving" in reader.check_caption()
        if victim:
            wait_for_the_next_slot(view.lab)
            view.watch.kill(victim)
            view.watch.run_for(0.5)
            assert f"when redis-cli couldn't reach {victim}" in reader.check_caption()
            view.watch.restart(victim)
            view.watch.run_for(6)
        else:
            press(view, STEP_BUTTON)
        assert "is open between redis-1 and redis-4" in reader.check_caption()
        assert press(view, STEP_BUTTON) == []
        view.watch.run_for(0.25)
        assert f"after {Facts(view).members['redis-4'].count} of 150" in reader.check_caption()
        assert press(view, STEP_BUTTON) == []
        view.watch.run_for(2)
        assert "redis-4 now has 150 slots" in reader.check_caption()


@pytest.mark.end_to_end
@pytest.mark.node
def test_interrupted_slot_is_not_called_open_on_an_end_that_has_closed_it(view):
    with closing(CaptionReader()) as captions:
        view.watch.start_reshard("redis-4", 150)
        view.watch.run_for(0.25)
        press(view, STEP_BUTTON)
        ((slot, source, _),) = view.lab.topology().migrations()
        view.lab.cli(f"CLUSTER SETSLOT {slot} STABLE", source)
        view.watch.run_for(0.25)
        caption = Monkey(view, 0, captions).check_caption()
    assert "was stopped" in caption
    assert "is open only on redis-4" in caption


@pytest.mark.end_to_end
def test_buttons_say_why_redis_cli_would_refuse_and_start_no_server(view):
    view.watch.start_reshard("redis-4", 60)
    view.watch.run_for(0.25)
    assert "Slots are moving" in press(view, "add a server")[0]
    assert press(view, STEP_BUTTON) == []
    assert "Fix slot" in press(view, "add a server")[0]
    view.watch.kill("redis-4")
    for button in ("add a server", STEP_BUTTON):
        assert "No answer from redis-4" in press(view, button)[0]
    assert len(view.lab.nodes) == 4


@pytest.mark.end_to_end
def test_server_can_be_added_after_a_replica_has_replaced_a_dead_master():
    with ClusterLab(node_timeout_ms=1000) as lab:
        view = lab.view()
        view.watch.kill("redis-1")
        view.watch.run_for(5)
        assert press(view, "add a server") == []
        assert "192.0.2.1:6380" in lab.cli("CLUSTER NODES", "redis-7")


@pytest.mark.end_to_end
@pytest.mark.node
def test_server_outside_the_cluster_hides_neither_a_resharding_nor_lost_writes(view):
    view.lab.start_node()
    with closing(CaptionReader()) as captions:
        reader = Monkey(view, 0, captions)
        view.watch.start_reshard("redis-4", 60)
        view.watch.run_for(0.25)
        assert "Resharding is moving" in reader.check_caption()
        view.watch.run_for(1)
        assert "redis-5 still knows no other node" in reader.check_caption()
        view.watch.kill("redis-1")
        view.watch.restart("redis-1")
        view.watch.run_for(6)  # it reports cluster_state:fail at first
        assert (
            f" {len(view.lab.writers[0].missing())} acknowledged writes were lost"
            in reader.check_caption()
        )


@pytest.mark.parametrize("source_restarts", [False, True])
def test_migrated_keys_are_traced_to_a_restart_of_the_target_only_if_they_got_there(
    source_restarts,
):
    with ClusterLab(replicas=0) as lab:
        writer = lab.writer(rate=20)
        lab.run_for(0.5)
        writer.stop()
        write = next(each for each in writer.acknowledged if each.node == "redis-1")
        if source_restarts:
            lab.kill("redis-1")
            lab.restart("redis-1")
            lab.run_for(3)
        lab.reshard("redis-2", [key_slot(write.key.encode())])
        lab.kill("redis-2")
        lab.restart("redis-2")
        lab.run_for(3)
        causes = {each.key: each.successor for each in writer.lost()}
        assert causes[write.key] == ("" if source_restarts else "redis-2")
