"""Tests of the Sentinel widget and the failover state diagram: live, replayed and static."""

import pytest

from redislab import SentinelLab
from redislab.labs.core.writer import Write
from redislab.sentinel.failover import STATES
from redislab.views.core.fallback import fallback_html
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html
from redislab.views.core.writers import WriteSpan, write_spans
from redislab.views.diagrams.state_machines import failover, trace_failover
from redislab.worlds.base import Event
from tests.servers import WORLDS

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}
# The (state, outcome, next state) transitions of a Sentinel failover.
FAILOVER_EDGES = {
    (state.value, outcome.value, transition.target.value)
    for state, stage in STATES.items()
    for outcome, transition in stage.transitions.items()
}
# The diagram shortens one outcome, which nearly every state has.
DRAWN_EDGES = {
    (state, "superseded" if "SENTINEL RESET" in outcome else outcome, target)
    for state, outcome, target in FAILOVER_EDGES
}


def sentinel_state(frame, name):
    return next(each for each in frame.state["sentinels"] if each["name"] == name)


def replica_and_sentinel_names(lab):
    return [each.name for each in [*lab.servers[1:], *lab.sentinels]]


@pytest.fixture(scope="module")
def split_brain():
    """A run in which the master and its client are cut off, followed by a check for lost writes."""
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = lab.view()
        watch = view.watch
        writer = watch.start_writer()
        watch.run_for(2)
        for host in replica_and_sentinel_names(lab):
            watch.cut("redis-1", host)
        watch.run_for(5)
        watch.heal()
        watch.run_for(16)
        writer.stop()
        before = view.recording.frames[-1].state["writes"]
        lost = watch.find_lost()
        yield {
            "view": view.recording,
            "states": failover(lab).recording,
            "before": before,
            "lost": lost,
            "writer": writer,
        }


@pytest.mark.end_to_end
def test_view_shows_both_sides_of_a_split_brain(split_brain):
    frames = split_brain["view"].frames
    partitioned = [frame.state for frame in frames if frame.state["cuts"]]
    masters = [
        {n["name"] for n in state["nodes"] if n["role"] == "master"} for state in partitioned
    ]
    assert {"redis-1"} in masters
    assert max(masters, key=len) > {"redis-1"}
    sentinel_states = [each for state in partitioned for each in state["sentinels"]]
    assert any(each["s_down"] and each["o_down"] for each in sentinel_states)
    assert any(each["s_down"] and not each["o_down"] for each in sentinel_states)
    leading = {each["name"] for each in sentinel_states if each["failover"]}
    assert len(leading) == 1
    assert {each["leader"] for each in sentinel_states if each["leader"]} == leading
    last = frames[-1].state
    assert last["master"] != "redis-1"
    assert {each["master"] for each in last["sentinels"]} == {last["master"]}
    assert [each["follows"] for each in last["nodes"] if each["name"] != last["master"]] == [
        last["master"]
    ] * 2


@pytest.mark.end_to_end
def test_lost_writes_are_shown_without_being_asked_for(split_brain):
    writer, lost, before = split_brain["writer"], split_brain["lost"], split_brain["before"]
    after = split_brain["view"].frames[-1].state["writes"]
    assert lost
    assert before == {
        "acknowledged": len(writer.acknowledged) - len(lost),
        "failed": len(writer.failed),
        "lost": len(lost),
    }
    assert after["lost"] == len(lost)
    assert after["acknowledged"] == before["acknowledged"]
    drawn = [each for each in split_brain["view"].meta["writes"] if each["outcome"] == "lost"]
    assert sum(each["count"] for each in drawn) == len(lost)
    assert {each["detail"] for each in drawn} == {each.reason for each in lost}
    assert {each["node"] for each in drawn} == {"redis-1"}
    assert (
        Recording.from_json(split_brain["view"].to_json()).to_json()
        == split_brain["view"].to_json()
    )


def test_consecutive_writes_with_the_same_outcome_form_one_span():
    writes = [
        Write("w:0", 0, 0.0, 0.1, acknowledged=True, node="a"),
        Write("w:1", 1, 0.2, 0.3, acknowledged=True, node="a"),
        Write("w:2", 2, 0.4, 0.5, acknowledged=True, node="a"),
        Write("w:3", 3, 0.6, 1.6, error="TimeoutError: late"),
        Write("w:4", 4, 1.7, 1.8, acknowledged=True, node="b"),
        Write("w:5", 5, 4.0, 4.1, acknowledged=True, node="b"),
        Write("w:6", 6, 4.2),
    ]
    assert write_spans("w", writes, {"w:2": (9.0, "split brain")}) == [
        WriteSpan("w", 0.0, 0.3, "acknowledged", 2, "a"),
        WriteSpan("w", 0.4, 0.5, "lost", 1, "a", "split brain", 9.0),
        WriteSpan("w", 0.6, 1.6, "failed", 1, "", "TimeoutError: late"),
        WriteSpan("w", 1.7, 1.8, "acknowledged", 1, "b"),
        WriteSpan("w", 4.0, 4.1, "acknowledged", 1, "b"),
    ]


@pytest.mark.parametrize("world", WORLDS)
def test_view_reflects_faults_applied_to_sentinels_and_servers(world):
    with SentinelLab(world=world, seed=7, replicas=1, **FAST_FAILOVER) as lab:
        view = lab.view()
        assert lab.view().watch is view.watch
        watch = view.watch
        watch.pause("sentinel-3")
        paused = view.recording.frames[-1]
        watch.resume("sentinel-3")
        watch.kill("sentinel-2")
        killed = view.recording.frames[-1]
        watch.restart("sentinel-2")
        lab.wait_until(lambda now: now.agreed, timeout=30)
        watch.failover("sentinel-1")
        lab.wait_until(lambda now: now.master_name == "redis-2", timeout=60)
        watch.sample()
        view.close()
    assert sentinel_state(paused, "sentinel-3")["state"] == "paused"
    assert sentinel_state(paused, "sentinel-3")["master"] == "redis-1"
    assert sentinel_state(killed, "sentinel-2")["state"] == "killed"
    assert view.recording.frames[-1].state["master"] == "redis-2"
    kinds = [event.kind for event in view.recording.events]
    assert kinds.index("pause") < kinds.index("kill") < kinds.index("+promoted-slave")
    assert view.controls() == []


@pytest.mark.end_to_end
def test_buttons_perform_their_actions_and_report_errors():
    with SentinelLab(seed=7, replicas=1, **FAST_FAILOVER) as lab:
        view = lab.view()
        *rows, status = view.controls()
        buttons = {
            each.description: each
            for row in rows
            for each in row.children
            if hasattr(each, "click")
        }
        view.receive({"type": "pick", "target": "sentinel-1 - redis-1"})
        buttons["cut"].click()
        assert set(lab.cuts) == {("redis-1", "sentinel-1"), ("sentinel-1", "redis-1")}
        buttons["heal all"].click()
        assert not lab.cuts
        buttons["start a client"].click()
        buttons["run 1 s"].click()
        view.receive({"type": "pick", "target": "redis-1"})
        buttons["failover"].click()
        buttons["run 10 s"].click()
        assert lab.master.name == "redis-2"
        buttons["find lost writes"].click()
        assert status.value == ""
        view.receive({"type": "pick", "target": "redis-2"})
        buttons["kill -9"].click()
        buttons["find lost writes"].click()
        assert "find lost writes" in status.value
        buttons["restart"].click()
        state = view.recording.frames[-1].state
    # The old master has not been reconfigured yet, and the client keeps writing to it.
    assert sum(state["writes"].values()) > 200
    assert state["writes"]["lost"] > 100
    assert next(each for each in state["nodes"] if each["name"] == "redis-2")["state"] == "running"


@pytest.mark.end_to_end
def test_failover_diagram_matches_its_table_and_traces_a_run(split_brain):
    bare = failover().recording
    assert {tuple(edge) for edge in bare.meta["edges"]} == DRAWN_EDGES
    assert bare.meta["states"] == [state.value for state in STATES]
    assert bare.meta["says"] == {state.value: stage.does for state, stage in STATES.items()}
    steps = [frame.state for frame in split_brain["states"].frames]
    assert {(step["before"], step["answer"], step["state"]) for step in steps} <= DRAWN_EDGES
    assert [step["state"] for step in steps] == [*bare.meta["states"][1:], "none"]
    assert steps[-1]["detail"].startswith("+switch-master mymaster")
    assert split_brain["states"].title.startswith("How sentinel-")


@pytest.mark.parametrize(
    ("kinds", "states"),
    [
        (["+new-epoch", "+vote-for-leader", "+switch-master"], []),
        (["+try-failover", "-failover-abort-not-elected"], ["wait_start", "none"]),
        (["+try-failover", "+config-update-from", "+switch-master"], ["wait_start", "none"]),
        (["+try-failover", "+elected-leader", "kill"], ["wait_start", "select_slave", "none"]),
        (["+try-failover", "kill", "+try-failover"], ["wait_start", "none", "wait_start"]),
    ],
)
def test_aborted_failover_returns_to_state_none(kinds, states):
    events = [Event(float(at), "s", kind) for at, kind in enumerate(kinds)]
    unrelated = [Event(0.5, "other", "+try-failover")]
    assert [step.state for step in trace_failover([*events, *unrelated], "s")] == states


def test_timed_out_failover_still_completes():
    kinds = ["+try-failover", "+elected-leader", "+failover-state-select-slave", "+selected-slave"]
    kinds += ["+failover-state-send-slaveof-noone", "+failover-state-wait-promotion"]
    kinds += ["+promoted-slave", "+failover-end-for-timeout", "+failover-end", "+switch-master"]
    walk = trace_failover([Event(float(at), "s", kind) for at, kind in enumerate(kinds)], "s")
    assert [step.state for step in walk][-3:] == ["reconf_slaves", "update_config", "none"]
    assert {(step.before, step.answer, step.state) for step in walk} <= FAILOVER_EDGES


@pytest.mark.end_to_end
def test_fallback_has_tables(split_brain):
    page = fallback_html(split_brain["view"])
    assert f"{len(split_brain['lost'])} found lost" in page
    assert "<td>sentinel-3</td>" in page
    assert "<td>redis-3</td>" in page
    assert "elected" in fallback_html(split_brain["states"])


def aria_label(driver):
    return driver.find_element("css selector", "svg[role=img]").get_attribute("aria-label")


def text_of(driver, selector):
    return driver.find_element("css selector", selector).text


def seek(driver, time):
    driver.execute_script(
        "const s = document.querySelector('.rl-slider'); s.value = arguments[0];"
        "s.dispatchEvent(new Event('input'))",
        time,
    )


@pytest.mark.browser
@pytest.mark.parametrize("name", ["view", "states"])
def test_replay_describes_the_failover_and_fits_phone_and_desktop_widths(show, split_brain, name):
    for width, dark in ((360, False), (900, True)):
        driver = show(page_html(split_brain[name]), width=width, dark=dark)
        assert driver.execute_script("return document.documentElement.scrollWidth") <= width
        outside = driver.execute_script(
            "const box = document.querySelector('.redislab-view').getBoundingClientRect();"
            "return [...document.querySelectorAll('.rl-stage svg text')].filter((one) => {"
            "  const at = one.getBoundingClientRect();"
            "  return at.left < box.left - 1 || at.right > box.right + 1;"
            "}).map((one) => one.textContent)"
        )
        assert outside == []
    if name == "states":
        assert "→ none" in aria_label(driver)
        return
    lost = len(split_brain["lost"])
    assert f"{lost} acknowledged writes were lost" in text_of(driver, ".rl-caption")
    assert f"{lost} lost" in text_of(driver, ".rl-tally")
    seek(driver, 0)
    assert text_of(driver, ".rl-caption").startswith("redis-1 is the master, with 2 replicas.")
    frames = split_brain[name].frames
    cut_at = next(frame.time for frame in frames if frame.state["cuts"])
    seek(driver, cut_at - frames[0].time + 0.05)
    assert text_of(driver, ".rl-caption").startswith("The network is cut between redis-1")
    seek(driver, 6)
    assert "There are two masters" in text_of(driver, ".rl-caption")
    # The client still reaches every node, so the picture shows cut links instead of two sides.
    assert driver.find_elements("css selector", ".rl-net-side") == []
    assert driver.find_elements("css selector", ".rl-net-link[data-state=cut]:not(.rl-net-across)")
    assert "lost: not known yet" in text_of(driver, ".rl-tally")
    labels = [each.text for each in driver.find_elements("css selector", ".rl-strip text")]
    assert labels[:3] == ["cut", "declared down", "new master"]
