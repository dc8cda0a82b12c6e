"""Tests for manual failover: the fixed-address client, the lesson's widget, and its buttons."""

from itertools import count

import pytest
import redis

from redislab import ReplicationLab
from redislab.experiments.manual_failover import (
    longest_outage,
    outage_start,
    summarize_failover,
    wait_for_replication,
)
from redislab.labs.core.writer import Write
from redislab.labs.replication.writer import FixedWriter
from redislab.sheets.edition1.drill import failover_drill_question, offsets_of
from redislab.views import ManualFailoverView, ManualFailoverWatch
from redislab.views.core.fallback import fallback_html
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import page_html
from redislab.views.resume import resume_recording
from tests.servers import WORLDS
from tests.waiting import until

AOF_CONFIG = {"appendonly": "yes"}


def play_incident(watch, *, behind, promote, look):
    """Play one incident on three servers; return the INFO from `look` and the result."""
    incident = watch.begin(behind=behind, behind_seconds=1.0)
    watch.think(2)
    info = watch.look() if look else {}
    watch.think(1)
    watch.promote(promote)
    watch.point(promote)
    rest = [name for name in watch.lab.nodes if name not in {incident.master, promote}]
    watch.follow(rest[0], promote)
    watch.think(3)
    watch.restart(incident.master)
    watch.follow(incident.master, promote)
    watch.think(1)
    return info, watch.finish()


@pytest.fixture(scope="module")
def played():
    """Two simulated incidents: one promotes by offset, the other by link state."""
    with ReplicationLab("sim", replicas=2, seed=7, config=AOF_CONFIG) as lab:
        one, two, three = lab.nodes
        watch = ManualFailoverWatch(lab, boot_seconds=5)
        view = ManualFailoverView(watch)
        info, careful = play_incident(watch, behind=three, promote=two, look=True)
        _, hasty = play_incident(watch, behind=one, promote=one, look=False)
        yield {
            "view": view.recording,
            "info": info,
            "careful": careful,
            "hasty": hasty,
            "table": watch.scoreboard(),
        }


@pytest.mark.parametrize("world", WORLDS)
def test_fixed_address_client_resumes_writing_after_being_repointed(world):
    with ReplicationLab(world, replicas=1, seed=7) as lab:
        master, copy = lab.nodes.values()
        wait_for_replication(lab, master)
        writer = FixedWriter(lab, master, rate=50)
        lab.run_for(0.3)
        until(lambda: writer.acknowledged)
        began = lab.now
        lab.kill(master)
        # The writer may read the master's last reply after the kill.
        lab.wait_until(lambda _: writer.failures, timeout=20)
        dead = lab.now
        lab.run_for(0.2)
        writer.point_at(copy)
        lab.wait_until(lambda _: writer.failures["READONLY"] > 2, timeout=20)
        silent = lab.now - dead
        lab.promote(copy)
        lab.wait_until(lambda _: writer.writes[-1].acknowledged, timeout=20)
        writer.stop()
        run = summarize_failover(writer, master, began=began)
        written = len(writer.writes)
        lab.run_for(0.1)
    assert len(writer.writes) == written
    assert set(run.failures) <= {"connection refused", "connection broken", "READONLY"}
    assert run.failed > run.failures["READONLY"]
    assert run.acknowledged + run.failed in {written, written - 1}
    assert (run.master, run.heir) == (master.name, copy.name)
    # The last write may not have left the process when it died.
    last = [write.key for write in writer.acknowledged if write.node == master.name][-1:]
    assert list(run.lost) in ([], last)
    assert {write.node for write in writer.acknowledged} == {master.name, copy.name}
    assert silent <= run.downtime < silent + 20


def test_silence_lasts_until_the_next_acknowledged_write():
    writes = [
        Write("w:0", 0, 0.0, 0.1, acknowledged=True),
        Write("w:1", 1, 0.2, 0.3, acknowledged=True),
        Write("w:2", 2, 0.4, 0.9, error="timeout"),
    ]
    assert outage_start(writes) == 0.3
    assert longest_outage(writes, 2.0) == (0.3, 2.0)
    writes += [Write("w:3", 3, 2.1, 2.2, acknowledged=True), Write("w:4", 4, 2.3)]
    assert outage_start(writes) is None
    assert longest_outage(writes, 9.0) == (0.3, 2.2)
    assert longest_outage([], 9.0) == (9.0, 9.0)


@pytest.mark.end_to_end
def test_promoting_by_offset_loses_nothing_but_promoting_by_link_state_loses_writes(played):
    careful, hasty, info = played["careful"], played["hasty"], played["info"]
    by_link = {seen["link"]: seen for seen in info.values()}
    assert by_link["down"]["offset"] > by_link["up"]["offset"]
    assert careful.lost == ()
    assert len(hasty.lost) in {24, 25, 26}  # one second at 25 writes per second
    numbers = [int(key.split(":")[1]) for key in hasty.lost]
    assert numbers == list(range(numbers[0], numbers[0] + len(numbers)))
    assert careful.downtime == pytest.approx(3.2, abs=0.2)
    assert careful.seconds_to("look") == pytest.approx(2.2, abs=0.1)
    assert [step.what for step in careful.steps] == [
        "look", "promote", "point", "follow", "restart", "follow",
    ]  # fmt: skip
    with pytest.raises(LookupError, match="look"):
        hasty.seconds_to("look")
    assert [row[-1] for row in played["table"].rows] == [0, len(hasty.lost)]


@pytest.mark.end_to_end
def test_view_shows_offsets_from_the_last_look_and_final_counts(played):
    recording = played["view"]
    states = [frame.state for frame in recording.frames]
    first = [state for state in states if state["began"] == states[1]["began"]]
    dead = [state for state in first if state["silent"] is not None]
    assert dead[0]["nodes"][1]["seen"]["offset"] < dead[-1]["nodes"][1]["seen"]["offset"]
    assert max(state["failed"] for state in first) == played["careful"].failed
    last = states[-1]
    assert last["over"]
    assert last["lost"] == len(played["hasty"].lost)
    assert last["downtime"] == pytest.approx(played["hasty"].downtime, abs=0.001)
    assert [run["lost"] for run in recording.meta["runs"]] == [0, last["lost"]]
    kinds = [event.kind for event in recording.events]
    assert kinds.index("kill") < kinds.index("look") < kinds.index("promote")
    assert Recording.from_json(recording.to_json()).to_json() == recording.to_json()
    page = fallback_html(recording)
    assert f"{last['lost']} acknowledged and lost" in page
    assert "<td>redis-6380</td>" in page


def test_lost_writes_are_counted_and_explained_without_being_asked_for():
    with ReplicationLab(replicas=2, seed=7) as lab:
        *_, lagging = lab.nodes
        watch = ManualFailoverWatch(lab)
        writer = watch.begin(behind=lagging, behind_seconds=1.0).writer
        watch.promote(lagging)
        assert watch.recorder.last.state["missing"] is None
        watch.point(lagging)
        watch.think(0.5)
        state, lost = watch.recorder.last.state, len(writer.missing())
        assert state["missing"] == lost > 20
        assert state["causes"] == f"They hadn't reached {lagging} when it took over."
        watch.finish()
        watch.cli(lagging, "FLUSHALL")
        state = watch.recorder.last.state
        assert (state["lost"], state["missing"]) == (lost, len(writer.acknowledged))
        assert f"vanished when FLUSHALL was typed on {lagging}" in state["causes"]
        watch.kill(lagging)
        assert watch.recorder.last.state["missing"] is None


def test_command_is_retried_while_the_server_is_loading():
    # Microseconds per key, so that loading takes a while
    slowly = {**AOF_CONFIG, "key-load-delay": "1000"}
    with ReplicationLab("sim", replicas=1, seed=7, config=slowly) as lab:
        one, two = lab.nodes
        watch = ManualFailoverWatch(lab, boot_seconds=0)
        watch.begin(behind=two, behind_seconds=0.2)
        watch.promote(two)
        watch.point(two)
        watch.think(1)
        watch.restart(one)
        watch.follow(one, two)
        lab.wait_until(lambda now: now.node(one).info.get("loading") == 1, timeout=5, every=0.0005)
        with pytest.raises(redis.BusyLoadingError):
            lab.promote(one)
        watch.promote(one)
        assert lab.snapshot().node(one).role == "master"


def test_invalid_steps_are_rejected():
    with ReplicationLab("sim", replicas=2, seed=7, config=AOF_CONFIG) as lab:
        watch = ManualFailoverWatch(lab, boot_seconds=60)
        with pytest.raises(RuntimeError, match="no incident"):
            watch.look()
        watch.begin()
        with pytest.raises(RuntimeError, match="not over"):
            watch.begin()
        with pytest.raises(RuntimeError, match="60 s more"):
            watch.restart("redis-6379")
        with pytest.raises(LookupError, match="redis-9"):
            watch.promote("redis-9")
        assert [step.what for step in watch.incident.steps] == []


@pytest.mark.end_to_end
def test_buttons_advance_simulated_time_by_the_readers_thinking_time():
    reader_time = [100.0]
    with ReplicationLab("sim", replicas=2, seed=7, config=AOF_CONFIG) as lab:
        watch = ManualFailoverWatch(lab)
        view = ManualFailoverView(watch, clock=lambda: reader_time[0])
        *rows, status = view.controls()
        buttons = {
            each.description: each
            for row in rows
            for each in row.children
            if hasattr(each, "click")
        }
        buttons["let the master die"].click()
        fault = watch.incident.fault
        assert watch.recorder.last.state["silent"] == pytest.approx(fault, abs=0.1)
        reader_time[0] += 4
        buttons["look"].click()
        assert lab.now == pytest.approx(fault + 4.2, abs=0.1)  # includes FIRST_SECONDS
        view.receive({"type": "pick", "target": "redis-6380"})
        view.panel["its master"].value = "redis-6380"
        reader_time[0] += 2
        buttons["replicaof no one"].click()
        buttons["point the client at it"].click()
        assert watch.recorder.last.state["silent"] is None
        view.receive({"type": "pick", "target": "redis-6381"})
        buttons["replicaof its master"].click()
        view.receive({"type": "pick", "target": "redis-6379"})
        buttons["start it again"].click()
        assert "is still starting" in status.value
        reader_time[0] += 10
        buttons["start it again"].click()
        assert status.value == ""
        reader_time[0] += 1
        buttons["count the losses"].click()
        view.close()
        followers = {one.name: one.master for one in lab.snapshot().followers}
    run = watch.runs[0]
    assert run.downtime == pytest.approx(6.2, abs=0.2)
    assert run.heir == "redis-6380"
    assert followers == {"redis-6381": "redis-6380"}  # the old master was not reconfigured


def type_failover(view):
    """Fail over to the best replica at the prompt, with one click to repoint the client."""
    view.take({"type": "press", "control": "let the master die"})
    offsets = offsets_of(view.watch)
    other, best = sorted(offsets, key=offsets.get)
    address = view.watch.lab.nodes[best]
    for command in (
        {"type": "cli", "node": best, "line": "info replication"},
        {"type": "cli", "node": best, "line": "REPLICAOF NO"},  # an error is no step
        {"type": "cli", "node": best, "line": "replicaof no one"},
        {"type": "act", "target": best, "action": "point"},
        {"type": "cli", "node": other, "line": f"SLAVEOF {address.host} {address.port}"},
        {"type": "press", "control": "count the losses"},
    ):
        view.take(command)
        assert view.panel.last_error == ("", "")
    return best, other


def test_failover_typed_at_the_prompt_is_recorded_and_replayed():
    with ReplicationLab(replicas=2, seed=7, config=AOF_CONFIG) as lab:
        view = ManualFailoverView(ManualFailoverWatch(lab), clock=count().__next__)
        best, other = type_failover(view)
        resumed = resume_recording(view.recording.to_json())
    with resumed.watch.lab:
        assert len(resumed.describe_controls()["cli"]["transcript"]) == 4
    for (run,) in (view.watch.runs, resumed.watch.runs):
        assert [(step.what, step.node, step.detail) for step in run.steps] == [
            ("look", "", ""), ("promote", best, ""), ("point", best, ""), ("follow", other, best),
        ]  # fmt: skip
        assert (run.heir, run.lost) == (best, ())
        assert run.downtime == pytest.approx(4.0, abs=0.3)


@pytest.mark.end_to_end
def test_drill_typed_at_the_prompt_gets_full_marks():
    numbers = {"allowed": 30, "rate": 20, "_seed": 5}
    drill = failover_drill_question.stage(numbers)
    with drill.watch.lab:
        type_failover(drill)
    assert failover_drill_question.trial(numbers, drill.record).share == 1


def test_time_that_the_player_ran_is_not_charged_again():
    reader_time = [0.0]
    with ReplicationLab(replicas=2, seed=7, config=AOF_CONFIG) as lab:
        view = ManualFailoverView(ManualFailoverWatch(lab), clock=lambda: reader_time[0])
        view.take({"type": "press", "control": "let the master die"})
        before = lab.now
        view.pass_time(2)
        reader_time[0] += 3
        view.take({"type": "press", "control": "look"})
        assert lab.now - before == pytest.approx(3, abs=0.1)


@pytest.mark.end_to_end
def test_primary_button_takes_over_a_recording_at_its_start(played):
    recording = played["view"]
    view = resume_recording(recording, recording.frames[2].time)
    with view.watch.lab:
        view.take({"type": "press", "control": "let the master die"})
        assert view.panel.last_error == ("", "")
        assert view.watch.recorder.last.state["silent"] is not None
        view.take({"type": "press", "control": "let the master die"})
        assert "not over yet" in view.panel.last_error[1]


def text_of(driver, selector):
    return driver.find_element("css selector", selector).get_attribute("textContent")


def seek(driver, time):
    driver.execute_script(
        "const s = document.querySelector('.rl-slider'); s.value = arguments[0];"
        "s.dispatchEvent(new Event('input'))",
        time,
    )


@pytest.mark.browser
def test_replay_describes_the_incident_and_fits_phone_and_desktop_widths(show, played):
    lost = len(played["hasty"].lost)
    for width, dark in ((360, False), (900, True)):
        driver = show(page_html(played["view"]), width=width, dark=dark)
        assert driver.execute_script("return document.documentElement.scrollWidth") <= width
        outside = driver.execute_script(
            "const box = document.querySelector('.redislab-view').getBoundingClientRect();"
            "return [...document.querySelectorAll('.rl-stage svg text')].filter((one) => {"
            "  const at = one.getBoundingClientRect();"
            "  return at.left < box.left - 1 || at.right > box.right + 1;"
            "}).map((one) => one.textContent)"
        )
        assert outside == []
    seek(driver, played["view"].seconds + 1)
    caption = text_of(driver, ".rl-caption")
    assert f"got {played['hasty'].failed} errors. {lost} acknowledged writes are" in caption
    assert len(driver.find_elements("css selector", ".rl-stage tbody tr")) == 2
    seek(driver, 0.5)
    assert text_of(driver, ".rl-caption").startswith("The client writes to redis-6379")
    seek(driver, 3.5)
    assert text_of(driver, ".rl-caption").startswith("redis-6379 is down and every write fails")
    assert text_of(driver, "[data-name=redis-6379] .rl-net-status") == "killed"
    assert text_of(driver, "[data-name=redis-6380] .rl-net-status") == "replica"
    assert driver.find_elements("css selector", ".rl-stage tbody tr") == []
    seek(driver, 4.7)
    assert "offset" in text_of(driver, "[data-name=redis-6380] .rl-net-status")
    seek(driver, 6)
    assert text_of(driver, ".rl-caption").startswith("Writes succeed again after 3.2 s.")
    assert text_of(driver, "[data-name=redis-6380] .rl-net-status") == "master"
    labels = {each.text for each in driver.find_elements("css selector", ".rl-strip text")}
    assert {"cut", "kill", "investigate", "promote replica"} <= labels
