"""Tests of the lab on the book's first page: its two acts, their verdicts, and its picture."""

import html
import re
from functools import partial

import pytest

from redislab.views.core.fallback import fallback_html
from redislab.views.core.recording import Frame, Recording
from redislab.views.core.static_html import page_html, recording_html
from redislab.views.lessons.failover_demo import CUT_BUTTON_LABEL, record_failover, record_partition
from redislab.views.resume import resume_recording
from redislab.worlds.base import OBSERVER
from tests.waiting import until

pytestmark = pytest.mark.end_to_end


@pytest.fixture(scope="module")
def crash():
    return record_failover(seed=7)


@pytest.fixture(scope="module")
def partition():
    return record_partition(seed=7)


def captions_of(recording):
    return list(dict.fromkeys(frame.state["words"] for frame in recording.frames))


def assert_verdict_matches_data(view):
    """Compare the verdict's numbers with the master's keys, and return how many are missing."""
    lab = view.watch.lab
    state = view.recording.frames[-1].state
    writer = lab.writer_of("write-1")
    lost = lab.client(at=OBSERVER).mget([write.key for write in writer.acknowledged]).count(None)
    assert (f" {lost} acknowledged writes were lost" if lost else "still there") in state["words"]
    if not writer.failed:  # redis-py may move to the new master without an error
        assert state["words"].startswith("No write failed.")
        return lost
    outage = float(re.match(r"Writes failed for (\S+) s", state["words"])[1])
    assert outage == pytest.approx(writer.failed[-1].ended - writer.failed[0].sent, abs=0.11)
    return lost


def test_crash_tells_its_story_in_order(crash):
    old, new = crash.frames[0].state["master"], crash.frames[-1].state["master"]
    [kill] = crash.events
    assert (kill.node, kill.kind) == (old, "kill")
    expected = [
        "is the master", "is killed", "elect a leader", "promotes a replica",
        f"{new} is the new master", "Every acknowledged write is still there",
    ]  # fmt: skip
    assert all(part in words for part, words in zip(expected, captions_of(crash), strict=True))
    assert " 0 found lost" in fallback_html(crash)
    assert all(html.escape(words) in fallback_html(crash) for words in captions_of(crash))


def test_partition_tells_its_story_in_order(partition):
    expected = [
        "is the master", "is cut off", "elect a leader", "promotes a replica",
        "two masters", "has healed", "is a replica now", "writes were lost",
    ]  # fmt: skip
    assert all(part in words for part, words in zip(expected, captions_of(partition), strict=True))


def test_verdicts_match_the_data(crash, partition):
    assert assert_verdict_matches_data(resume_recording(crash)) == 0
    assert assert_verdict_matches_data(resume_recording(partition)) > 300


def test_live_second_act_starts_over_heals_itself_and_loses_writes(crash):
    view = resume_recording(crash)
    view.take({"type": "press", "control": CUT_BUTTON_LABEL})
    assert [event.kind for event in view.recording.events] == ["partition"]
    waiting_steps = 0
    for _ in range(400):
        state = view.recorder.last.state
        assert state["is_mid_story"] != state["verdict"]
        if state["verdict"]:
            break
        waiting_steps += "Watch its writes" in state["words"]
        view.pass_time(0.1)
    assert 0 < waiting_steps < 50
    assert assert_verdict_matches_data(view) > 300


@pytest.mark.parametrize(
    ("host", "words"), [("client", "the client is cut off"), ("sentinel-1", "A client writes")]
)
def test_a_later_cut_does_not_bring_back_the_failovers_caption(partition, host, words):
    view = resume_recording(partition)
    view.take({"type": "act", "target": f"{host} - {view.watch.master}", "action": "cut"})
    view.watch.run_for(0.5)
    assert words in view.recording.frames[-1].state["words"]


def test_demotion_is_narrated_before_the_client_has_found_the_new_master(partition):
    waiting = [each.time for each in partition.frames if "Watch its writes" in each.state["words"]]
    view = resume_recording(partition)
    view.take({"type": "fork", "time": waiting[-1]})
    for _ in range(40):
        view.lab.run_for(0.01)
        view.watch.sample()
    *_, before, after = captions_of(view.recording)
    assert "Watch its writes" in before
    assert "replaces its own data" in after


def test_acting_in_the_past_forks_from_there(crash):
    view = resume_recording(crash)
    assert view.describe_controls()["forks"]
    view.take({"type": "fork", "time": crash.events[0].time - 0.5})
    view.take({"type": "act", "target": "redis-2", "action": "kill"})
    assert [(event.node, event.kind) for event in view.recording.events] == [("redis-2", "kill")]
    assert view.lab.backend.state("redis-1") == "running"


def test_timers_expire_when_the_sentinels_log_sdown(partition):
    lab = resume_recording(partition).watch.lab
    logged = {e.node: e.time for e in reversed(lab.log_events()) if e.kind == "+sdown"}
    assert len(logged) == 3
    for name, time in logged.items():
        frame = [each for each in partition.frames if each.time < time][-1]
        since, seconds = frame.state["timers"][name]
        assert 0 <= time - (since + seconds) + 0.01 < 0.12  # a Sentinel checks ten times a second


def first_release(recording):
    """Return a recording with the frames that the first release wrote."""
    nodes = [{"name": "redis-1", "up": True, "follows": ""}]
    sentinels = [{"name": "sentinel-1", "does": "suspects"}]
    state = {"master": "redis-1", "nodes": nodes, "sentinels": sentinels, "words": "Old words"}
    state |= {"writes": True, "acknowledged": 3, "failed": 1}
    frames = tuple(Frame(frame.time, state) for frame in recording.frames)
    return Recording("failover", "Old", frames, meta={"scenario": recording.meta["scenario"]})


def test_recording_of_the_first_release_resumes(crash):
    view = resume_recording(first_release(crash), crash.events[0].time + 1)
    assert "is killed" in view.recording.frames[-1].state["words"]


def seek(driver, seconds):
    driver.execute_script(
        "const slider = document.querySelector('.rl-slider'); slider.value = arguments[0];"
        "slider.dispatchEvent(new Event('input'))",
        seconds,
    )


def rows_of(recording):
    return [row for key, page in recording.meta.items() if "traffic" in key for row in page]


@pytest.mark.browser
def test_recording_of_the_first_release_draws(show, crash):
    stage = show(page_html(first_release(crash))).find_element("css selector", ".rl-stage")
    assert all(part in stage.text for part in ("Old words", "master down?", "3 writes ack"))


@pytest.mark.browser
def test_vote_can_be_read_by_keyboard_and_nodes_persist(show, crash):
    driver = show(page_html(crash), width=390)
    node = driver.find_element("css selector", "[data-name='redis-1']")
    sent = min(row[0] for row in rows_of(crash) if row[3] == "vote")
    seek(driver, sent - crash.frames[0].time + 0.015)
    assert node.get_attribute("data-state") == "down"  # a rebuilt element would be stale
    driver.find_element("css selector", "[data-category=vote][tabindex='0']").send_keys("\n")
    card = driver.find_element("css selector", ".rl-net-card")
    assert "is-master-down-by-addr" in card.text
    nodes = [each.rect for each in driver.find_elements("css selector", ".rl-net-node")]
    assert card.rect["y"] >= max(each["y"] + each["height"] for each in nodes)


@pytest.mark.browser
def test_picture_fits_and_partition_has_the_client_on_the_old_masters_side(show, partition):
    lanes = 50  # px for the three servers' lanes, which a laptop's first screen has room for
    for width, height_max in ((900, 380 + lanes), (760, 380 + lanes), (390, 660)):
        driver = show(page_html(partition), width=width)
        seek(driver, 7)
        assert driver.find_element("css selector", ".rl-stage").size["height"] <= height_max
        driver.set_script_timeout(10)
        sides = driver.execute_async_script(
            """const done = arguments[0];
            const within = (side) => [...document.querySelectorAll('.rl-net-node')].filter((n) => {
              const a = n.getBoundingClientRect(), b = side.getBoundingClientRect();
              return a.left >= b.left && a.right <= b.right && a.top >= b.top - 1
                && a.bottom <= b.bottom + 1;
            }).map((node) => node.dataset.name);
            (function poll() {
              const sides = [...document.querySelectorAll('.rl-net-side')].map(within);
              if (sides[0].length === 2 && sides[1].length === 5) done(sides);
              else requestAnimationFrame(poll);
            })();"""
        )
        assert sorted(sides[0]) == ["client", "redis-1"]


@pytest.mark.browser
def test_verdict_offers_the_second_act_on_the_page(show, crash, partition):
    acts = (
        f'<div data-act="crash">{recording_html(crash)}</div>'
        f'<div data-act="partition" hidden>{recording_html(partition)}</div>'
    )
    driver = show(f'<!doctype html><meta charset="utf-8"><div>{acts}</div>')
    button = driver.find_element("css selector", "[data-act=crash] .rl-next-act")
    assert not button.is_displayed()
    seek(driver, 100)
    assert button.text == "Cut the network instead"
    button.click()
    driver.implicitly_wait(10)
    try:
        assert driver.find_element(
            "css selector", "[data-act=partition] .rl-net-side"
        ).is_displayed()
    finally:
        driver.implicitly_wait(0)
    assert not button.is_displayed()


@pytest.mark.browser
def test_slider_lies_on_the_band_of_writes(show, crash):
    for width in (900, 390):
        driver = show(page_html(crash), width=width)
        is_aligned = partial(
            driver.execute_script,
            """const [axis, slider] = ['svg > .rl-strip-track', '.rl-slider'].map(
              (name) => document.querySelector(name).getBoundingClientRect());
            return Math.abs(axis.left - slider.left - 14) < 1
              && Math.abs(slider.right - axis.right - 14) < 1
              && Math.abs(slider.top + slider.bottom - axis.top - axis.bottom) < 1""",
        )
        until(is_aligned)  # the axis moves once the slider has been laid out
        assert is_aligned()
