"""Tests for the Cluster gossip widget: its frames, its buttons, and the rendered page."""

import pytest

from redislab.experiments.gossip.analysis import warmed_up_bus
from redislab.views import GossipView
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html, recording_html
from redislab.views.lessons.gossip import NODES_MAX


def last_frame_state(view):
    return view.recording.frames[-1].state


def event_kinds(view):
    return [event.kind for event in view.recording.events]


def test_frame_has_the_pong_age_and_source_for_each_node_pair():
    view = GossipView(8, 4.0, seed=3)
    view.run_for(5)
    state = last_frame_state(view)
    for node, ages, letters in zip(view.bus.nodes, state["ages"], state["how"], strict=True):
        for other in range(8):
            if other == node.number:
                assert (ages[other], letters[other]) == (-1, "-")
                continue
            assert ages[other] == round((view.bus.now - node.pongs[other]) * 10)
            assert letters[other] == ("p" if node.source[other] == node.number else "g")
    assert view.now == pytest.approx(5)
    # Every sent message appears in some frame.
    sent = [one for frame in view.recording.frames for one in frame.state["sent"]]
    assert all(reason in "rd" and answered for _, _, reason, answered in sent)
    whole = warmed_up_bus(8, 4.0, seed=3)
    assert len(sent) == view.bus.pings - whole.pings


def test_distrusting_gossip_uses_only_direct_pongs_and_sends_more_messages():
    view = GossipView(12, 5.0)
    view.run_for(8)
    believing = [frame.state["rate"] for frame in view.recording.frames[1:]]
    assert "g" in "".join(last_frame_state(view)["how"])
    view.trust(others=False)
    view.run_for(3)
    mark = len(view.recording.frames)
    view.run_for(8)
    doubting = [frame.state["rate"] for frame in view.recording.frames[mark:]]
    assert "g" not in "".join(last_frame_state(view)["how"])
    assert sum(doubting) / len(doubting) > 1.1 * sum(believing) / len(believing)
    assert event_kinds(view) == ["ignore gossip"]


def test_new_node_is_discovered_and_silent_node_is_marked_failed():
    view = GossipView(6, 2.0)
    assert view.add() == "n7"
    assert [letters[6] for letters in last_frame_state(view)["how"]] == list("p.....-")
    view.run_for(10)
    discovery_events = [event for event in view.recording.events if event.kind == "learns about n7"]
    assert sorted(event.node for event in discovery_events) == ["n2", "n3", "n4", "n5", "n6"]
    assert view.recording.meta["names"][-1] == "n7"
    view.silence("n2")
    view.run_for(4.4)
    assert event_kinds(view).count("n2: fail?") >= 4
    # Only the node that decides FAIL gets an event; those that adopt it show in the frame.
    assert event_kinds(view).count("n2: fail") == 1
    assert [letters[1] for letters in last_frame_state(view)["how"]] == list("x-xxxxx")
    view.wake("n2")
    view.run_for(8)
    assert "x" not in "".join(last_frame_state(view)["how"])
    assert event_kinds(view).count("n2: well") == 6


def test_time_advances_in_whole_ticks_and_carries_the_remainder():
    view = GossipView(5, 2.0)
    view.play()
    for turn in range(1, 9):
        view.take_step(turn)
    assert view.now == pytest.approx(0.8)
    for _ in range(4):
        view.pass_time(0.025)
    assert view.now == pytest.approx(0.9)
    view.hold()
    view.take_step(9)
    assert view.now == pytest.approx(0.9)


def test_invalid_cluster_parameters_are_rejected():
    for invalid_call, message in (
        (lambda: GossipView(2), "3 to 16 nodes can be drawn, not 2"),
        (lambda: GossipView(17), "3 to 16 nodes can be drawn, not 17"),
        (lambda: GossipView(5, 0), "the timeout must be above zero, not 0 s"),
        (lambda: GossipView(5).silence("n9"), "no node 'n9'; available: n1, n2, n3, n4, n5"),
        (lambda: GossipView(5).restart(40, 1.0), "not 40"),
    ):
        with pytest.raises(ValueError, match=message):
            invalid_call()
    view = GossipView(NODES_MAX, 1.0)
    view.add()
    with pytest.raises(ValueError, match="the picture is full at 17 nodes"):
        view.add()
    view = GossipView(3, 1.0)
    for name in view.names:
        view.silence(name)
    with pytest.raises(ValueError, match="none could meet a new node"):
        view.add()


def test_buttons_perform_their_actions_and_report_errors():
    view = GossipView(4, 1.0)
    rows = view.controls()
    widgets = {one.description: one for row in rows[:3] for one in row.children}
    widgets["step"].click()
    assert view.now == pytest.approx(0.1)
    widgets["add a node"].click()
    assert widgets["node"].options == ("n1", "n2", "n3", "n4", "n5")
    view.receive({"type": "pick", "target": "n2"})
    widgets["silence"].click()
    assert last_frame_state(view)["silent"] == [1]
    widgets["wake"].click()
    assert last_frame_state(view)["silent"] == []
    widgets["believe gossip (Redis 4)"].value = False
    assert not view.bus.trust_gossip
    widgets["play time"].click()
    assert widgets["play time"].description == "pause time"
    widgets["nodes"].value = 9
    widgets["timeout"].value = 2.0
    widgets["new cluster"].click()
    assert len(last_frame_state(view)["how"]) == 9
    assert view.recording.meta["timeout"] == 2.0
    assert not view.bus.trust_gossip
    assert widgets["play time"].description == "play time"
    for _ in range(NODES_MAX - 9 + 2):
        widgets["add a node"].click()
    assert "The picture is full at 17 nodes" in rows[-1].value


def test_node_menu_freezes_and_resumes_a_node():
    view = GossipView(4, 1.0)
    for action, frozen in zip(view.describe_controls()["actions"], ([2], []), strict=True):
        view.take({"type": "act", "target": "n3", "action": action})
        assert last_frame_state(view)["silent"] == frozen
    view.take({"type": "act", "target": "n3", "action": "resume"})
    assert view.panel.last_error == ("n3", "n3 is not frozen.")


def test_largest_recording_is_small_and_self_contained():
    view = GossipView(NODES_MAX, 5.0)
    view.add()
    view.silence("n3")
    view.run_for(60)
    restored = Recording.from_json(view.recording.to_json())
    assert restored == Recording.from_json(restored.to_json())
    assert len(view.recording.to_json()) < 300_000
    page = recording_html(restored)
    assert "in brackets if it learned that through gossip" in page
    assert "<td class=rl-number style=text-align:right>fail</td>" in page


@pytest.mark.browser
def test_page_shows_each_nodes_knowledge_of_the_others(show):
    view = GossipView(6, 2.0)
    view.run_for(2)
    view.add()
    view.run_for(6)
    view.silence("n2")
    view.run_for(4.4)
    recording = view.recording
    driver = show(page_html(recording), width=390, dark=True)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= 390

    def seek(time):
        driver.execute_script(
            "const s = document.querySelector('.rl-slider'); s.value = arguments[0];"
            "s.dispatchEvent(new Event('input'))",
            time,
        )

    def aria_label():
        return driver.find_element("css selector", "svg[role=img]").get_attribute("aria-label")

    def titles():
        found = driver.find_elements("css selector", ".rl-stage svg title")
        return [one.get_attribute("textContent") for one in found]

    assert "FAIL was broadcast. 6 of 6 nodes have marked n2 as FAIL" in aria_label()
    assert "n3's view of n2: latest PONG" in " ".join(titles())
    seek(2.0)
    assert "1 of 6 nodes knows about n7" in aria_label()
    assert "n2 does not know n7" in titles()
    verdict = next(event for event in recording.events if event.kind == "n2: fail")
    seek(next(frame.time for frame in recording.frames if frame.time >= verdict.time))
    assert "A majority agreed about n2, so FAIL was broadcast" in aria_label()
    assert sum("FAIL (broadcast)" in one for one in titles()) == 5
    seek(0)
    assert aria_label().startswith("6 nodes, timeout 2 s, gossip is trusted.")


def test_reference_rate_follows_the_size_of_the_cluster():
    view = GossipView(3, 5.0)
    view.add()
    assert view.recording.meta["most"] == GossipView(4, 5.0).recording.meta["most"]
