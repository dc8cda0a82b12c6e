"""Tests for the hash ring widget: key movement as nodes change, and the rendered page."""

from bisect import bisect_left
from types import SimpleNamespace

import pytest

from redislab.i18n import use_language
from redislab.ring.distributions import points_of
from redislab.ring.hashes import get_hash_function
from redislab.ring.ring import Ring
from redislab.views import RingView
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html, recording_html


def last_frame_state(view):
    return view.recording.frames[-1].state


def reference_owners(nodes, keys, points=1, hash_name="md5"):
    """Return each key's owner on an unweighted ring, using a naive reference implementation."""
    circle = sorted((at, node) for node in nodes for at in points_of(node.encode(), points))
    places = [at for at, _ in circle]
    find = get_hash_function(hash_name)
    return [
        circle[bisect_left(places, find(key.encode())) % len(circle)][1] for key in keys
    ]  # fmt: skip


def test_added_node_is_the_only_one_that_gains_keys():
    view = RingView("ABC", sample=2000, points_per_weight=20)
    keys = [f"key:{number}" for number in range(2000)]
    before, after = reference_owners("ABC", keys, 20), reference_owners("ABCD", keys, 20)
    step = view.add("D")
    moved = [new for old, new in zip(before, after, strict=True) if old != new]
    assert step.ring_moved == len(moved)
    assert set(moved) == {"D"}
    counted = {node["name"]: node["keys"] for node in last_frame_state(view)["nodes"]}
    assert counted == {node: after.count(node) for node in "ABCD"}
    assert counted["D"] == step.ring_moved
    assert last_frame_state(view)["moved"]["to"] == ["D"]
    # Under modulo, a key stays only if its hash has the same remainder mod 3 and mod 4: 3 of 12.
    values = [get_hash_function("md5")(key.encode()) for key in keys]
    assert step.modulo_moved == sum(value % 3 != value % 4 for value in values)
    assert 0.7 < step.modulo_moved / step.keys < 0.8


def test_removing_a_node_moves_only_its_own_keys():
    view = RingView(list("ABCD"), points_per_weight=3, keys=["one", "two", "three", "four", "five"])
    before = dict(
        zip(["one", "two", "three", "four", "five"], last_frame_state(view)["owners"], strict=True)
    )
    view.remove("B")
    state = last_frame_state(view)
    after = dict(zip(before, state["owners"], strict=True))
    moved = [at for at, key in enumerate(before) if before[key] == "B"]
    assert state["ring_moved"] == moved
    assert all(after[key] == before[key] for key in before if before[key] != "B")
    assert ["B", "B 3"] in state["before"]
    assert [node["name"] for node in state["nodes"]] == ["A", "C", "D"]


def test_weights_and_points_change_the_shares():
    view = RingView({"A": 1, "B": 3}, points_per_weight=160)
    state = last_frame_state(view)
    shares = {node["name"]: node["keys"] / 10_000 for node in state["nodes"]}
    assert [node["fair"] for node in state["nodes"]] == [0.25, 0.75]
    assert shares["A"] == pytest.approx(0.25, abs=0.05)
    assert [len(view.recording.meta["points"][f"{name}"]) for name in ("A 160", "B 480")] == [
        160,
        480,
    ]
    view.weigh("B", 1)
    assert last_frame_state(view)["nodes"][1]["keys"] == pytest.approx(5000, abs=700)
    step = view.set_points(1)
    assert step.modulo_moved == 0
    assert "1 point for" in step.what
    assert [row[0] for row in view.table.rows] == [each.what for each in view.steps]


def test_custom_ring_keeps_its_points_until_set_points_is_called():
    view = RingView(Ring.placed({"A": 0.25, "D": [0.0, 0.5]}, hash="md5"))
    assert view.recording.meta["points"] == {"A 1": [2**30], "D 2": [0, 2**31]}
    shares = {node["name"]: node["keys"] / 10_000 for node in last_frame_state(view)["nodes"]}
    assert shares == {"A": pytest.approx(0.25, abs=0.02), "D": pytest.approx(0.75, abs=0.02)}
    view.add("E")
    assert view.recording.meta["points"]["D 2"] == [0, 2**31]
    view.set_points(1)
    state = last_frame_state(view)
    assert state["before"] == [["A", "A 1"], ["D", "D 2"], ["E", "E 1"]]
    assert [node["points"] for node in state["nodes"]] == ["A 1'", "D 1", "E 1"]
    assert view.recording.meta["points"]["A 1'"] == list(points_of(b"A", 1))


def test_key_lookup_is_shown_and_does_not_count_as_a_step():
    view = RingView("ABC")
    assert view.find("user:7") == reference_owners("ABC", ["user:7"])[0]
    lookup = last_frame_state(view)["looked"]
    assert lookup["hash"] == get_hash_function("md5")(b"user:7")
    assert [lookup["point"]] == list(points_of(lookup["node"].encode(), 1))
    assert last_frame_state(view)["moved"] is None
    assert view.steps == []


def test_invalid_changes_are_rejected_and_change_nothing():
    view = RingView("A")
    frames = len(view.recording.frames)
    for invalid_call, message in (
        (lambda: view.add("A"), "'A' already exists"),
        (lambda: view.add("  "), "a node needs a name"),
        (lambda: view.add("x" * 65), "a name is limited to 64 characters, not 65"),
        (lambda: view.find(""), "a key needs at least one character"),
        (lambda: view.add("B", 0), "a weight must be an integer from 1 to 10, not 0"),
        (lambda: view.remove("A"), "A is the last node"),
        (lambda: view.remove("Z"), "no node 'Z'; available: A"),
        (lambda: view.set_points(0), "points per weight must be from 1 to 1000, not 0"),
        (lambda: RingView([]), "at least one node is required"),
        (lambda: RingView("AB", hash="sha1"), "sha1"),
    ):
        with pytest.raises(ValueError, match=message):
            invalid_call()
    assert list(view.ring.nodes) == ["A"]
    assert len(view.recording.frames) == frames


def test_buttons_perform_their_actions_and_report_errors():
    view = RingView("AB")
    rows = view.controls()
    widgets = {one.description: one for row in rows[:2] for one in row.children}
    widgets["add"].click()
    assert list(view.ring.nodes) == ["A", "B", "C"]
    assert widgets["node"].value == ""
    assert widgets["chosen"].options == ("A", "B", "C")
    widgets["chosen"].value = "A"
    widgets["remove"].click()
    assert list(view.ring.nodes) == ["B", "C"]
    widgets["weight"].value = 4
    widgets["chosen"].value = "C"
    widgets["weigh"].click()
    assert view.ring.weights["C"] == 4
    widgets["points"].value = 40
    assert view.ring.points_per_weight == 40
    widgets["find"].click()
    assert last_frame_state(view)["looked"]["key"] == "user:7"
    widgets["node"].value = "B"
    widgets["add"].click()
    assert "There is already a node" in rows[-1].value
    view.set_points(7)
    assert widgets["points"].value == 7


def test_queued_button_press_uses_the_field_values_at_press_time():
    view = RingView("AB")
    rows = view.controls()
    widgets = {one.description: one for row in rows[:2] for one in row.children}
    waiting = []
    view.call_in_cell_thread = waiting.append  # as while a cell runs
    for name in ("first", "second"):
        widgets["node"].value = name
        widgets["add"].click()
    for call in waiting:
        call()
    assert list(view.ring.nodes) == ["A", "B", "first", "second"]


def test_number_of_nodes_is_limited_to_64():
    view = RingView([f"n{number}" for number in range(63)], sample=100)
    view.add("last")
    with pytest.raises(ValueError, match="there is room for 64 nodes"):
        view.add("one more")


def test_recording_is_self_contained():
    view = RingView("ABC")
    view.add("D")
    restored = Recording.from_json(view.recording.to_json())
    assert restored == Recording.from_json(restored.to_json())
    page = recording_html(restored)
    assert "moved on the ring" in page
    assert f"{view.steps[0].ring_moved / 10_000:.1%}" in page


def test_modulo_is_not_compared_when_only_points_change():
    view = RingView("AB")
    view.set_points(8)
    assert last_frame_state(view)["moved"]["modulo"] is None
    assert view.table.rows[-1][-1] == "-"
    view.weigh("A", 2)
    assert last_frame_state(view)["moved"]["modulo"] > 0


@pytest.mark.browser
def test_page_shows_the_moved_keys(show):
    from selenium.webdriver.common.keys import Keys

    view = RingView("ABC", points_per_weight=2)
    step = view.add("D")
    view.find("user:7")
    driver = show(page_html(view.recording), width=390, dark=True)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= 390

    def aria_label():
        return driver.find_element("css selector", "svg[role=group]").get_attribute("aria-label")

    slider = driver.find_element("css selector", "input[type=range]")
    slider.send_keys(Keys.END)
    assert f"belongs to {last_frame_state(view)['looked']['node']}. Modulo" in aria_label()
    slider.send_keys(Keys.ARROW_LEFT)
    moved = f"D joins. The ring moves {step.ring_moved / 10_000:.1%} of the keys, all to D."
    assert moved in aria_label()
    legend = driver.find_element("css selector", ".rl-net-legend").text
    assert "24 example keys" in legend
    assert "measured on 10,000 keys" in legend
    note = driver.find_element("css selector", ".rl-caption[role=status]").text
    assert f"Modulo moves {step.modulo_moved / 10_000:.1%}" in note
    ringed = driver.find_elements("css selector", 'circle[style*="stroke: var(--rl-red)"] title')
    titles = [one.get_attribute("textContent") for one in ringed]
    state = view.recording.frames[1].state
    assert len([one for one in titles if ": hash " in one]) == len(state["ring_moved"])
    slider.send_keys(Keys.HOME)
    assert aria_label().startswith("A, B and C share the keys.")
    assert "A: 2 points" in aria_label()


def test_explicit_places_apply_while_each_node_has_one_point():
    quarters = {name: at / 4 for at, name in enumerate("ABCD")}
    view = RingView("ABCD", places=quarters)
    view.remove("B")
    view.remove("C")
    # D is at three quarters, and owns its own quarter plus those of B and C before it.
    shares = {node["name"]: node["keys"] / 10_000 for node in last_frame_state(view)["nodes"]}
    assert shares == {"A": pytest.approx(0.25, abs=0.02), "D": pytest.approx(0.75, abs=0.02)}
    view.set_points(2)
    assert sorted(view.recording.meta["points"]["D 2"]) == sorted(points_of(b"D", 2))
    view.set_points(1)
    assert [node["points"] for node in last_frame_state(view)["nodes"]] == ["A 1", "D 1"]
    view.add("Z")
    assert view.recording.meta["points"]["Z 1"] == list(points_of(b"Z", 1))
    with pytest.raises(ValueError, match=r"positions in \[0, 1\), not"):
        RingView("AB", places={"A": 1.0})


@pytest.mark.node
@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (lambda view: view.add("D"), "D joins."),
        (lambda view: view.remove("B"), "B leaves."),
        (lambda view: view.weigh("A", 3), "A now has a weight of 3."),
        (lambda view: view.set_points(1), "Each node now has 1 point."),
        (
            lambda view: (view.weigh("A", 2), view.set_points(4)),
            "Each unit of weight now has 4 points.",
        ),
    ],
)
@pytest.mark.translated
def test_caption_names_the_change_in_translated_and_older_recordings(captions, change, expected):
    with use_language("zh"):
        translated = RingView(sample=100)
        change(translated)
    view = RingView(sample=100)
    change(view)
    older = SimpleNamespace(recording=Recording.from_json(view.recording.to_json()))
    del last_frame_state(older)["moved"]["change"]
    for each in (view, translated, older):
        assert captions.read(each)[0].startswith(expected)
