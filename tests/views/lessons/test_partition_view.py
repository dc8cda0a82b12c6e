"""Tests of the network partition widget: its answers match the lab, and are hidden at first."""

import pytest

from redislab import SentinelLab
from redislab.views.core.fallback import fallback_html
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html
from redislab.views.lessons.partition import PartitionView
from redislab.views.lessons.partition_rules import (
    QUESTIONS,
    SIDE_CHOICES,
    Rules,
    Side,
    expected_answers,
)
from redislab.views.lessons.partition_watch import PartitionWatch
from redislab.views.resume import resume_recording
from redislab.views.topologies.sentinel_obstacles import retry_delay_end
from redislab.worlds.base import Event
from tests.servers import WORLDS

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}
MINORITY_SIDE = ["redis-1", "sentinel-1", "client-1"]
EVEN_SPLIT_SIDE = ["redis-1", "redis-2", "sentinel-1", "sentinel-2", "client-1"]


def answers_by_question(*given):
    return dict(zip(QUESTIONS, given, strict=True))


# -- the rules -------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("a", "b", "rules", "expected"),
    [
        # The master with few Sentinels: a split brain if a client writes there.
        (Side(1, 0, True, True), Side(2, 2, False, True), Rules(3, 2), "B B B both"),
        (Side(1, 0, True, False), Side(2, 2, False, True), Rules(3, 2), "B B B B"),
        (Side(1, 0, True, True), Side(2, 2, False, True), Rules(3, 2, 1), "B B B B"),
        # The new master has one replica less.
        (Side(1, 1, True, True), Side(2, 1, False, True), Rules(3, 2, 1), "B B B A"),
        # The master with most of them: nothing happens.
        (Side(2, 1, True, True), Side(1, 1, False, True), Rules(3, 2), "A A neither A"),
        # Enough to agree but too few to elect, and vice versa.
        (Side(3, 0, True, True), Side(2, 2, False, True), Rules(5, 2), "both A neither A"),
        (Side(2, 0, True, True), Side(3, 2, False, True), Rules(5, 4), "neither B neither A"),
        # No replica to promote; no Sentinel to ask.
        (Side(0, 2, True, False), Side(3, 0, False, True), Rules(3, 2), "B B neither neither"),
        (Side(2, 1, True, True), Side(2, 1, False, True), Rules(4, 2), "both neither neither A"),
    ],
)
def test_expected_outcome_follows_from_the_sides(a, b, rules, expected):
    words = {"A": "side A", "B": "side B"}
    assert expected_answers(a, b, rules) == answers_by_question(
        *(words.get(one, one) for one in expected.split())
    )
    back = {"side A": "side B", "side B": "side A"}
    assert expected_answers(b, a, rules) == {
        key: back.get(one, one) for key, one in expected_answers(a, b, rules).items()
    }


# -- the lab ---------------------------------------------------------------------------------------


@pytest.mark.end_to_end
@pytest.mark.parametrize("world", WORLDS)
def test_expected_outcome_matches_the_lab_for_a_minority_master(world):
    with SentinelLab(world=world, seed=7, **FAST_FAILOVER) as lab:
        watch = PartitionWatch(lab)
        watch.put("B", *watch.hosts)
        watch.put("A", *MINORITY_SIDE)
        watch.start_split()
        # After a split vote, the next election waits for twice the failover timeout.
        writer = watch.writers["client-2"]
        lab.wait_until(lambda _: {each.node for each in writer.acknowledged} - {"redis-1"}, 60)
        tried = watch.finish_split(2.0)
        assert (
            tried.foretold
            == tried.outcome
            == answers_by_question("side B", "side B", "side B", "both")
        )
        assert "NOQUORUM 1 usable Sentinels" in tried.said["A"]
        assert tried.said["B"].startswith("OK 2 usable Sentinels")
        assert len(set(lab.snapshot().masters)) == 2


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("quorum", "sentinels", "config", "side_a"),
    [
        (2, 3, {}, EVEN_SPLIT_SIDE),
        (2, 3, {}, ["redis-1", "redis-2", "redis-3"]),
        (2, 4, {}, EVEN_SPLIT_SIDE),
        (2, 5, {}, ["redis-2", "sentinel-1", "sentinel-2", "client-1", "client-2"]),
        (4, 5, {}, ["redis-1", "sentinel-1", "sentinel-2", "client-1"]),
        (2, 3, {"min-replicas-to-write": 1, "min-replicas-max-lag": 1}, MINORITY_SIDE),
        (2, 3, {"min-replicas-to-write": 1, "min-replicas-max-lag": 1}, ["redis-2", "client-2"]),
    ],
)
def test_expected_outcome_matches_the_lab_for_other_partitions(quorum, sentinels, config, side_a):
    with SentinelLab(
        seed=7, quorum=quorum, sentinels=sentinels, config=config, **FAST_FAILOVER
    ) as lab:
        watch = PartitionWatch(lab)
        watch.put("B", *watch.hosts)
        watch.put("A", *side_a)
        tried = watch.split()
        assert tried.outcome == tried.foretold


@pytest.mark.end_to_end
def test_consecutive_partitions_report_separate_losses():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        watch = PartitionWatch(lab)
        first = watch.split()
        watch.heal()
        watch.heal()  # which must not forget the losses
        watch.put("A", *EVEN_SPLIT_SIDE)
        second = watch.split()
        watch.heal()
        watch.stop()
        assert lab.snapshot().settled
        assert watch.rounds == [first, second]
        assert first.total
        assert any("split brain" in words for words in first.lost)
        assert all(" acknowledged by redis-1 at " in words for words in first.lost)
        assert not set(first.lost) & set(second.lost)
        assert second.outcome == second.foretold
        rounds = {frame.state["round"] for frame in watch.recorder.recording.frames}
        assert rounds == {1, 2}


@pytest.mark.parametrize(
    ("log", "expected"),
    [
        ([], 0),
        ([(1, "s1", "+try-failover"), (2, "s2", "+vote-for-leader")], 15),
        ([(1, "s1", "+try-failover"), (2, "s1", "+switch-master")], 0),
        ([(1, "s1", "+vote-for-leader"), (2, "s2", "+switch-master")], 14),
        ([(1, "removed", "+try-failover")], 0),
    ],
)
def test_only_an_attempt_without_a_switch_delays_the_next_one(log, expected):
    events = [Event(*each, "") for each in log]
    assert retry_delay_end(events, {"s1": 6000, "s2": 6000}) == expected


@pytest.mark.end_to_end
def test_failed_attempt_ends_with_its_partition():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        watch = PartitionWatch(lab)
        watch.put("B", *watch.hosts)
        watch.put("A", *lab.servers)
        watch.split()
        watch.heal()
        watch.put("B", *watch.hosts)
        watch.put("A", lab.master, "sentinel-1", "client-1")
        second = watch.split()
        assert second.outcome == second.foretold
        states = [frame.state for frame in watch.recorder.recording.frames]
        obstacles = [each["obstacle"] for each in states if each["cut"]]
        assert not [each for each in obstacles if "would accept" in each]


def test_invalid_moves_are_rejected_with_a_reason():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        watch = PartitionWatch(lab)
        with pytest.raises(ValueError, match="no side 'C'"):
            watch.put("C", "redis-1")
        with pytest.raises(ValueError, match="no host 'redis-9'; available: redis-1"):
            watch.put("A", "redis-9")
        with pytest.raises(ValueError, match="majority: one of side A, side B, both, neither"):
            watch.answer(quorum="both", majority="most")
        watch.answer(**answers_by_question("side B", "side B", "side B", "side B"))
        with pytest.raises(ValueError, match="already answered"):
            watch.answer(**answers_by_question("both", "both", "both", "both"))
        with pytest.raises(ValueError, match="cut the network now"):
            watch.put("A", "redis-2")
        watch.split(1.0)
        with pytest.raises(ValueError, match="cut already"):
            watch.split()
        with pytest.raises(ValueError, match="heal it before"):
            watch.put("A", "redis-2")
        watch.heal()
        assert watch.rounds[-1].lost == []


@pytest.mark.end_to_end
def test_controls_assign_sides_and_require_answers_before_the_cut():
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = PartitionView(lab)
        toggles, buttons, status = view.controls()
        by_name = {each.description: each for each in (*toggles.children, *buttons.children)}
        assert set(by_name) == {*view.watch.hosts, "cut", "heal", "play time", "speed"}
        by_name["sentinel-2"].value = "A"
        assert view.watch.rounds[-1].sides["sentinel-2"] == "A"
        by_name["cut"].click()
        assert "First answer" in status.value
        assert not lab.cuts
        view.receive(
            {"type": "commit", "answers": answers_by_question("side A", "side A", "both", "side A")}
        )
        by_name["sentinel-2"].value = "B"
        assert "cut the network now" in status.value
        assert by_name["sentinel-2"].value == "A"
        by_name["cut"].click()
        assert status.value == ""
        assert lab.cuts
        by_name["heal"].click()
        assert not lab.cuts
        (tried,) = view.recording.meta["rounds"]
        assert tried["answers"]["failover"] == "both"
        assert tried["foretold"] == tried["outcome"]
        by_name["redis-2"].value = "A"
        assert len(view.watch.rounds) == 2


@pytest.mark.end_to_end
def test_menus_and_prompt_are_replayed_and_playback_reaches_the_outcome(monkeypatch):
    monkeypatch.setattr("redislab.views.core.watch.TICK_WORK_SECONDS", float("inf"))
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = PartitionView(lab)
        for command in (
            {"type": "act", "target": "redis-2", "action": "move"},
            {"type": "act", "target": "sentinel-1", "action": "kill"},
            {"type": "commit", "answers": dict.fromkeys(QUESTIONS, "both")},
            {"type": "press", "control": "cut"},
            {"type": "cli", "node": "redis-1", "line": "SET typed 1"},
        ):
            view.take(command)
            assert view.panel.last_error == ("", "")
        (tried,) = view.watch.rounds
        assert (tried.sides["redis-2"], view.panel["redis-2"].value) == ("A", "A")
        for _ in range(10):
            assert tried.outcome is None
            view.pass_time(1.05)
            if view.watch.seconds_left is None:
                break
        assert tried.outcome["failover"] == "side B"
        resumed = resume_recording(view.recording.to_json())
        view.watch.heal()
        assert lab.backend.state("sentinel-1") == "running"
    with resumed.watch.lab as again:
        assert resumed.watch.rounds[0].outcome == tried.outcome
        assert again.backend.state("sentinel-1") == "killed"
        assert again.client("redis-1").get("typed") == b"1"
        assert len(again.writers) == 2


# -- on a page -------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def recording():
    """The recording of two partitions: a master in the minority, then an even split."""
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = PartitionView(lab)
        for side_a in (MINORITY_SIDE, EVEN_SPLIT_SIDE):
            view.watch.put("B", *view.watch.hosts)
            view.watch.put("A", *side_a)
            view.watch.split()
            view.watch.heal()
        view.open_at(0)
        return view.recording


@pytest.mark.end_to_end
def test_recording_round_trips_through_json_and_has_a_fallback(recording):
    assert Recording.from_json(recording.to_json()).to_json() == recording.to_json()
    page = fallback_html(recording)
    assert "Side A: redis-1, sentinel-1, client-1" in page
    assert f"Acknowledged writes lost: {recording.meta['rounds'][0]['total']}." in page


@pytest.mark.end_to_end
@pytest.mark.parametrize("number", [1, 2])
def test_takeover_at_the_start_of_a_round_has_the_sides_that_the_picture_shows(recording, number):
    first = next(frame for frame in recording.frames if frame.state["round"] == number)
    view = resume_recording(recording, first.time)
    with view.watch.lab:
        assert not view.watch.is_cut
        assert len(view.watch.rounds) == number
        assert view.watch.rounds[-1].sides == recording.meta["rounds"][number - 1]["sides"]


HOSTS_ON_SIDE_A = """
const side = document.querySelector('.rl-net-side').getBoundingClientRect();
return [...document.querySelectorAll('.rl-net-node')].filter((node) => {
  const {right, bottom} = node.querySelector('.rl-net-body').getBoundingClientRect();
  return right < side.right && bottom < side.bottom;
}).map((node) => node.dataset.name).sort();
"""


@pytest.mark.browser
def test_page_hides_the_outcome_until_the_reader_has_answered(show, recording):
    from selenium.webdriver.support.ui import WebDriverWait

    for width in (360, 900):
        driver = show(page_html(recording), width=width, dark=width == 360)

        def stage_text(driver=driver):
            return driver.find_element("css selector", ".rl-stage").text

        def wait_for_side_a(hosts, driver=driver):
            WebDriverWait(driver, 20).until(
                lambda _: driver.execute_script(HOSTS_ON_SIDE_A) == sorted(hosts)
            )

        wait_for_side_a(MINORITY_SIDE)
        driver.execute_script(
            "const s = document.querySelector('.rl-slider'); s.value = s.max;"
            "s.dispatchEvent(new Event('input'))"
        )
        assert "about to be cut" in stage_text()
        assert "evidence" not in stage_text()
        driver.find_element("css selector", ".rl-play").click()
        assert "Answer the questions first" in stage_text()
        driver.find_elements("css selector", ".rl-tabs button")[0].click()
        for select in driver.find_elements("css selector", ".rl-questions select"):
            select.send_keys(SIDE_CHOICES[1])
        driver.execute_script(
            "const s = document.querySelector('.rl-speed select'); s.value = 60;"
            "s.dispatchEvent(new Event('change'))"
        )
        driver.find_element("css selector", ".rl-commit").click()
        # Playback stops at the end of the partition, before the next one's questions.
        verdict = f"{recording.meta['rounds'][0]['total']} acknowledged writes were lost"
        WebDriverWait(driver, 20).until(
            lambda driver, verdict=verdict: (
                verdict in stage_text()
                and driver.find_element("css selector", ".rl-play").accessible_name
                == "Play (space)"
            )
        )
        marks = driver.find_elements("css selector", ".rl-questions .rl-right")
        assert len(marks) == 3  # all but the last: both sides take writes
        assert driver.execute_script("return document.documentElement.scrollWidth") <= width
        assert "Partition 1" in driver.find_element("css selector", "[aria-pressed=true]").text
        assert "evidence" in stage_text()
        driver.find_elements("css selector", ".rl-tabs button")[1].click()
        assert "evidence" not in stage_text()
        wait_for_side_a(EVEN_SPLIT_SIDE)
