"""Tests for the proxy lab's widget: its frames, its buttons, and the rendered page."""

from collections import Counter

import pytest

from redislab import RingLab
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html, recording_html
from redislab.views.core.traffic import Row
from redislab.views.topologies.proxy import ProxyView
from tests.tiers import sweep


@pytest.fixture(scope="module")
def run():
    """A run in which a shard dies and comes back, and a link is cut and healed."""
    with RingLab(seed=3, hash="md5", proxies=2) as lab:
        view = lab.view()
        assert isinstance(view, ProxyView)
        load = lab.load(rate=200, keys=1000, clients=4)
        watch = view.watch
        watch.run_for(2)
        watch.kill("redis-2")
        watch.run_for(3)
        watch.restart("redis-2")
        watch.run_for(3)
        watch.cut("proxy-1", "redis-1")
        watch.run_for(1)
        cut = watch.recorder.last
        watch.heal()
        watch.run_for(3)
        load.stop()
        watch.sample()
        return view.recording, load.errors, len(load.answered), cut


def frame_at(recording, time):
    return [frame for frame in recording.frames if frame.time <= time][-1].state


def find_by_name(listed, name):
    (found,) = [each for each in listed if each["name"] == name]
    return found


@pytest.mark.end_to_end
def test_request_rates_add_up_and_shift_while_a_shard_is_ejected(run):
    recording, *_ = run
    before, dead = frame_at(recording, 2.0), frame_at(recording, 3.6)
    assert find_by_name(before["proxies"], "proxy-1")["rate"] == pytest.approx(200, rel=0.1)
    assert find_by_name(before["proxies"], "proxy-2")["rate"] == 0
    assert sum(each["rate"] for each in before["shards"]) == pytest.approx(200, rel=0.1)
    assert find_by_name(before["shards"], "redis-2")["rate"] > 20
    shard = find_by_name(dead["shards"], "redis-2")
    assert (shard["state"], shard["ejected"], shard["keys"]) == ("killed", ["proxy-1"], 0)
    assert shard["rate"] == 0
    assert sum(each["rate"] for each in dead["shards"]) == pytest.approx(200, rel=0.1)
    after = recording.frames[-1].state
    assert find_by_name(after["shards"], "redis-2")["ejected"] == []
    assert find_by_name(after["shards"], "redis-2")["rate"] > 20


@pytest.mark.end_to_end
def test_client_outcomes_are_counted_exactly_once(run):
    recording, errors, answered, cut = run
    last = recording.frames[-1].state
    assert (last["answered"], last["failed"]) == (answered, sum(errors.values()))
    (load,) = recording.meta["loads"]
    assert load["name"] == "set-1"
    buckets = load["buckets"]
    assert sum(count for _, count, *_ in buckets) == answered
    error_counts = dict.fromkeys(recording.meta["errors"], 0)
    for _, _, failed, _ in buckets:
        for error, count in failed:
            error_counts[recording.meta["errors"][error]] += count
    assert error_counts == errors
    assert "Connection timed out" in errors
    assert ["proxy-1", "redis-1"] in cut.state["cuts"]
    kinds = [event.kind for event in recording.events]
    assert kinds.count("eject") == kinds.count("return") >= 2


def test_buttons_control_nodes_links_and_a_client():
    with RingLab(seed=3, hash="md5") as lab:
        view = lab.view()
        rows = view.controls()
        buttons = {one.description: one for row in rows[:3] for one in row.children}
        assert buttons["node"].options == ("redis-1", "redis-2", "redis-3", "proxy-1")
        # There is no link between two shards, which never talk to each other.
        assert buttons["link"].options == (
            *(f"proxy-1 - redis-{number}" for number in (1, 2, 3)),
            "client - proxy-1",
        )
        buttons["start a client"].click()
        buttons["run 1 s"].click()
        (load,) = lab.loads
        assert len(load.answered) == pytest.approx(50, abs=3)
        view.receive({"type": "pick", "target": "redis-2 - proxy-1"})
        assert view.link == ("proxy-1", "redis-2")
        view.receive({"type": "pick", "target": "client - proxy-1"})
        buttons["cut"].click()
        assert lab.cuts == (("client", "proxy-1"), ("proxy-1", "client"))
        buttons["heal all"].click()
        view.receive({"type": "pick", "target": "proxy-1"})
        buttons["kill -9"].click()
        buttons["run 1 s"].click()
        state = view.recording.frames[-1].state
        assert state["proxies"][0]["state"] == "killed"
        assert state["failed"] > 0
        assert rows[-1].value == ""
        view.close()
        lab.close()
        for button in ("kill -9", "run 1 s", "play time", "start a client"):
            buttons[button].click()
            message = f"<b>{button}</b>: The lab is closed; run its cell again"
            assert message in rows[-1].value
        assert view.recording.frames[-1].state == state


@pytest.mark.end_to_end
def test_recording_is_small_and_self_contained(run):
    recording, errors, answered, _ = run
    restored = Recording.from_json(recording.to_json())
    assert restored.frames[-1].state == Recording.from_json(restored.to_json()).frames[-1].state
    page = recording_html(restored)
    assert f"The clients saw {answered:,} answers and {sum(errors.values())} errors" in page
    assert "Connection timed out" in page
    assert len(recording.to_json()) < 100_000


def messages_of(recording):
    pages = [rows for key, rows in recording.meta.items() if key.startswith("traffic")]
    return [Row(*row) for rows in pages for row in rows]


@pytest.mark.end_to_end
def test_each_drawn_request_travels_to_its_keys_shard_and_back():
    with RingLab(seed=3, hash="md5") as lab:
        view = lab.view()
        lab.load("get", rate=200, keys=1000, clients=4)
        view.watch.run_for(4.1)
        trips = {}
        for row in messages_of(view.recording):
            trips.setdefault(row.time, []).append(row)
        assert len(trips) >= 10
        for trip in list(trips.values())[:-1]:  # the last may be in flight
            shard = lab.shard_of(trip[0].text.split()[1])
            assert [(row.hop, row.source, row.target, row.label) for row in trip] == [
                (0, "client", "proxy-1", ""),
                (1, "proxy-1", shard, ""),
                (2, shard, "proxy-1", ""),
                (3, "proxy-1", "client", "miss"),
            ]


@pytest.mark.end_to_end
def test_a_dead_shard_refuses_the_request_that_tests_it(run):
    rows = messages_of(run[0])
    refused = [row for row in rows if row.fate == "refused"]
    assert {(row.source, row.target) for row in refused} == {("proxy-1", "redis-2")}
    errors = {row.label for row in rows if row.category == "error"}
    assert {"Connection refused", "Connection timed out"} <= errors


@pytest.mark.parametrize("distribution", ["ketama", "modula"])
def test_shares_predict_where_keys_go(distribution):
    with RingLab(hash="md5", weights=[1, 1, 2], distribution=distribution) as lab:
        owners = [lab.shard_of(f"key:{n}") for n in range(10_000)]
        shards = lab.view().recording.frames[-1].state["shards"]
        assert sum(round(100 * shard["share"]) for shard in shards) == 100
        for shard in shards:
            assert shard["share"] == pytest.approx(owners.count(shard["name"]) / 10_000, abs=0.015)


def test_lost_writes_are_those_stranded_on_other_shards():
    with RingLab(seed=3, hash="md5", config={"appendonly": "yes"}) as lab:
        watch = lab.view().watch
        writer = watch.start_load()
        watch.run_for(1)
        assert watch.recorder.last.state["unavailable"] == ["restart dead shards", "heal all"]
        watch.kill_shard()
        (dead,) = [each.name for each in lab.shards if lab.roles.is_dead(each.name)]
        watch.run_for(3)
        state = watch.recorder.last.state
        assert (state["result"]["lost"], state["unavailable"]) == (None, ["heal all"])
        watch.restart_shards()
        watch.run_for(4)
        keys = [each.key for each in writer.answered if each.shard == dead]
        stranded = sum(lab.client(x).exists(*keys) for x in lab.shards if x.name != dead)
        state = watch.recorder.last.state
        assert state["result"]["lost"] == stranded > 20
        drawn = Counter()
        for span in watch.recorder.meta["writes"]:
            drawn[span["outcome"]] += span["count"]
        assert drawn["lost"] == stranded
        assert drawn["failed"] == state["writes"]["failed"] == len(writer.failed) > 0
        assert drawn["acknowledged"] + stranded == state["writes"]["acknowledged"]


def test_rewritten_keys_get_no_count_of_lost_writes(run):
    assert {frame.state.get("result", {}).get("lost") for frame in run[0].frames} == {None}


def test_a_fork_keeps_the_request_rates_until_it_has_measured_its_own():
    with RingLab(seed=3, hash="md5") as lab:
        view = lab.view()
        view.watch.start_load()
        view.watch.run_for(2)
        view.fork(1.6)
        view.watch.run_for(0.01)
        assert view.recorder.last.state["proxies"][0]["rate"] == pytest.approx(50, abs=3)


def text_at(driver, recording, time, selector):
    """Move the player to a lab time, and return the text of an element."""
    driver.execute_script(
        "const s = document.querySelector('.rl-slider'); s.value = arguments[0];"
        "s.dispatchEvent(new Event('input'))",
        time - recording.frames[0].time,
    )
    return driver.find_element("css selector", selector).get_attribute("textContent")


OVERLAPPING_TEXTS_JS = """
const boxes = [...document.querySelectorAll(".rl-net-node text, .rl-strip text")]
  .map((text) => [text.textContent, text.getBoundingClientRect()]);
return boxes.flatMap(([one, a], at) => boxes.slice(at + 1)
  .filter(([, b]) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 1
    && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 4)
  .map(([other]) => [one, other]));
"""


@pytest.mark.browser
@pytest.mark.parametrize("width", sweep([390, 540, 900], always=[390, 900]))
def test_page_shows_ejections_cuts_and_client_errors(run, show, width):
    recording, errors, answered, _ = run
    driver = show(page_html(recording), width=width, dark=width == 390)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= width

    def text(time, selector):
        return text_at(driver, recording, time, selector)

    assert "Its share is" in text(1, ".rl-net-node[data-name='redis-2']")
    assert text(3.6, ".rl-net-caption").startswith("proxy-1 has ejected redis-2")
    assert text(3.6, "[data-name='redis-2'] .rl-net-status") == "retry in 0.4 s"
    assert "Its share is" not in text(3.6, ".rl-net-node[data-name='redis-2']")
    assert driver.execute_script(OVERLAPPING_TEXTS_JS) == []
    link = driver.find_element("css selector", "[data-name='proxy-1 - redis-1']")
    assert link.get_attribute("data-state") == "up"
    text(8.6, ".rl-net")
    assert link.get_attribute("data-state") == "cut"
    failed = sum(errors.values())
    assert "is back on the ring" in text(99, ".rl-net-caption")
    totals = f"{answered:,} writes acknowledged{failed} refusedlost: not checked"
    assert totals in text(99, ".rl-tally")
    assert "Connection timed out" in text(99, ".rl-strip")


@pytest.fixture(scope="module")
def resized_run():
    """A run in which one shard is added and another removed while a client reads."""
    with RingLab(seed=3, hash="md5") as lab:
        view = lab.view()
        watch = view.watch
        writer = lab.client()
        for n in range(300):
            writer.set(f"key:{n}", n)
        lab.load("cache", rate=200, keys=300, clients=2)
        watch.run_for(2)
        watch.add_shard()
        added = lab.now
        watch.run_for(4)
        watch.remove_shard("redis-1")
        removed = lab.now
        watch.run_for(2)
        return view.recording, added, removed


def miss_rate(recording, since, until):
    """Return the share of replies that were cache misses in a time interval."""
    (load,) = recording.meta["loads"]
    found = [each for each in load["buckets"] if since <= each[0] * 0.25 < until]
    return sum(each[3] for each in found) / sum(each[1] for each in found)


@pytest.mark.end_to_end
def test_hit_rate_drops_when_shards_change_and_then_recovers(resized_run):
    recording, added, removed = resized_run
    assert miss_rate(recording, added - 1, added - 0.25) == 0
    assert 0.1 < miss_rate(recording, added + 0.25, added + 1) < 0.4
    assert miss_rate(recording, removed - 1, removed - 0.5) < 0.1
    assert miss_rate(recording, removed + 0.25, removed + 1) > 0.1
    before, between, last = (
        frame_at(recording, added - 0.5),
        frame_at(recording, removed - 0.5),
        recording.frames[-1].state,
    )
    assert len(before["shards"]) == 3
    assert [each["name"] for each in between["shards"]] == [f"redis-{n}" for n in range(1, 5)]
    assert [each["name"] for each in last["shards"]] == [f"redis-{n}" for n in range(2, 5)]
    # Keys stay on their previous owners.
    keys_on_old_shards = sum(
        find_by_name(between["shards"], f"redis-{n}")["keys"] for n in range(1, 4)
    )
    assert keys_on_old_shards == 300 < sum(each["keys"] for each in between["shards"])
    assert last["missed"] == sum(each[3] for each in recording.meta["loads"][0]["buckets"])
    kinds = [event.kind for event in recording.events]
    assert (kinds.count("reload"), kinds[-1]) == (2, "stop")
    assert f"{last['missed']} of the answers were cache misses" in recording_html(recording)


def test_a_shard_can_be_added_and_removed_by_buttons():
    with RingLab(seed=3, hash="md5") as lab:
        view = lab.view()
        rows = view.controls()
        buttons = {one.description: one for row in rows[:3] for one in row.children}
        buttons["client"].value = "cache"
        buttons["start a client"].click()
        assert lab.loads[0].kind == "cache"
        buttons["node"].value = "redis-3"
        buttons["add a shard"].click()
        assert buttons["node"].options == (*(f"redis-{n}" for n in range(1, 5)), "proxy-1")
        assert buttons["node"].value == "redis-3"
        assert "proxy-1 - redis-4" in {*buttons["link"].options} | {
            " - ".join(reversed(each.split(" - "))) for each in buttons["link"].options
        }
        buttons["remove this shard"].click()
        assert [each.name for each in lab.shards] == ["redis-1", "redis-2", "redis-4"]
        assert "redis-3" not in buttons["node"].options
        view.receive({"type": "pick", "target": "proxy-1"})
        buttons["remove this shard"].click()
        assert "proxy-1 is not a shard" in rows[-1].value
        # The error stays visible while time runs.
        buttons["play time"].click()
        for turn in range(1, 3):
            view.receive({"type": "step", "turn": turn})
        assert "proxy-1 is not a shard" in rows[-1].value
        # A cell can also add a shard.
        lab.add_shard()
        view.refresh()
        assert "redis-5" in buttons["node"].options
        view.close()


@pytest.mark.browser
def test_page_shows_the_new_shard_and_the_cache_misses(resized_run, show):
    recording, added, _ = resized_run
    driver = show(page_html(recording), width=390)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= 390

    before, after = (text_at(driver, recording, added + at, ".rl-net") for at in (-0.5, 1))
    assert "100% hits" in before
    assert "redis-4" not in before
    assert "redis-4" in after
    assert "% hits" in after
    assert "100% hits" not in after
    assert "redis-4 was added" in text_at(driver, recording, added + 1, ".rl-net-caption")
