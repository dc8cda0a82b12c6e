"""Tests for the Sentinel widget's playback, fork, export and import controls."""

import asyncio
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from redislab import ReplicationLab, SentinelLab
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.errors import UNEXPECTED_ERROR_MESSAGE
from redislab.views.core.static_html import page_html
from redislab.views.core.timed import SPEEDS, TICK_SECONDS
from tests.servers import WORLDS

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}


def controls(view):
    """Return a view's widgets by label, and the error line under them."""
    *rows, status = view.controls()
    return {each.description: each for row in rows for each in row.children}, status


def request_step(view, turn=None):
    """Request a time step, as the drawing does."""
    view.receive({"type": "step", "turn": view.greeting()["turn"] if turn is None else turn})


def capture_messages(view):
    """Return a list that collects the messages that the view shows under its drawing."""
    messages = []
    view.show_message = messages.append
    return messages


def expect_refused(lab, text, words):
    """Assert that a lab's view rejects an import with a one-line error and stays unchanged."""
    view = lab.view()
    messages = capture_messages(view)
    before = view.recording.to_json()
    view.receive({"type": "load", "text": text})
    assert len(messages) == 1
    assert messages[0].startswith("Import scenario: ")
    assert words in messages[0]
    assert "\n" not in messages[0]
    assert view.lab is lab
    assert view.recording.to_json() == before


@pytest.fixture(scope="module")
def played_view():
    """The view of a run in which the master dies while a client writes, and is restarted."""
    with SentinelLab(seed=7, **FAST_FAILOVER) as lab:
        view = lab.view()
        watch = view.watch
        watch.start_writer()
        watch.run_for(2)
        watch.cut("redis-1", "redis-3")
        watch.kill("redis-1")
        watch.run_for(6)
        watch.restart("redis-1")
        watch.heal()
        watch.run_for(1)
        watch.find_lost()
        yield view


@pytest.mark.parametrize("make", [SentinelLab, ReplicationLab])
def test_playback_advances_time_one_requested_step_at_a_time(make):
    with make(seed=7) as lab:
        view = lab.view()
        widgets, status = controls(view)
        began = lab.now
        request_step(view, 1)
        assert lab.now == began
        widgets["play time"].click()
        for speed in SPEEDS:
            widgets["speed"].value = speed
            before, frames = lab.now, len(view.recording.frames)
            request_step(view)
            # A busy machine may cut a long step short.
            assert speed * TICK_SECONDS / 4 - 1e-9 <= lab.now - before <= speed * TICK_SECONDS + 0.1
            assert len(view.recording.frames) - frames <= 4
        turn = view.greeting()["turn"]
        request_step(view)
        at = lab.now
        request_step(view, turn)
        request_step(view, "x")
        assert lab.now == at
        assert widgets["play time"].description == "pause time"
        widgets["play time"].click()
        assert view.greeting() == {"type": "clock", "turn": None}
        request_step(view, turn + 1)
        assert lab.now == at
        with pytest.raises(ValueError, match=r"the speed must be one of 0\.1, 0\.25, 0\.5, 1, 2"):
            view.play(3.0)
        view.play()
        assert status.value == ""
    request_step(view)
    assert view.greeting()["turn"] is None
    with pytest.raises(RuntimeError, match="cannot let time run"):
        view.play()


def test_failed_step_pauses_playback_and_shows_an_error(caplog):
    with SentinelLab(**FAST_FAILOVER) as lab:
        view = lab.view()
        _, status = controls(view)
        view.play()
        view.pass_time = lambda _seconds: lab.kill("redis-9")
        request_step(view)
        assert view.greeting()["turn"] is None
        assert UNEXPECTED_ERROR_MESSAGE in status.value
        assert "no node 'redis-9'" in caplog.text
        assert 'role="alert"' in status.value


@pytest.mark.end_to_end
def test_fork_continues_from_the_slider_time(played_view):
    with SentinelLab.from_scenario(played_view.watch.lab.scenario()) as lab:
        view = lab.view()
        widgets, _ = controls(view)
        messages = capture_messages(view)
        before = view.recording
        kill = next(event for event in lab.events if event.kind == "kill")
        view.receive({"type": "fork", "time": kill.time + 0.5})
        fork = view.lab
        assert messages == ["The lab continues from the moment that you chose."]
        assert fork is not lab
        assert fork.now == pytest.approx(kill.time + 0.5, abs=0.01)
        until = view.recording.events[-1].time
        assert view.recording.events == tuple(e for e in before.events if e.time <= until)
        assert "kill" in [event.kind for event in view.recording.events]
        # The buttons act on the fork, and the original lab is unchanged.
        then = lab.now
        widgets["restart"].click()
        widgets["run 10 s"].click()
        assert fork.backend.state("redis-1") == "running"
        assert view.recording.frames[-1].state["master"] == "redis-1"
        assert lab.now == then
        assert lab.master.name != "redis-1"
        view.receive({"type": "fork", "time": -5})
        assert view.lab is not fork
        assert len(view.recording.frames) == 1
    assert view.lab.closed
    assert fork.closed


@pytest.mark.end_to_end
def test_exported_scenario_is_imported_with_identical_frames(played_view):
    exported = played_view.recording.meta["scenario"]
    assert Scenario.from_json(exported) == played_view.lab.scenario().until(
        json.loads(exported)["seconds"]
    )
    with SentinelLab(replicas=1, sentinels=1, quorum=1, **FAST_FAILOVER) as lab:
        view = lab.view()
        widgets, _ = controls(view)
        assert len(widgets["node"].options) == 3
        view.load(exported)
        assert list(widgets["node"].options) == list(played_view.lab.nodes)
        assert view.recording.events == played_view.recording.events
        before = [frame for frame in played_view.recording.frames if frame.time > 4]
        same = {frame.time: frame for frame in view.recording.frames}
        assert [same.get(frame.time) for frame in before] == before
        assert view.recording.meta["writes"] == played_view.recording.meta["writes"]


@pytest.mark.end_to_end
def test_scenario_without_look_actions_still_gets_frames():
    text = json.dumps({"version": 1, "seed": 3, "seconds": 12, "setup": FAST_FAILOVER, "actions": [
        {"at": 4, "do": "write", "rate": 5}, {"at": 5, "do": "kill", "a": "redis-1"}]})  # fmt: skip
    with SentinelLab(**FAST_FAILOVER) as lab:
        view = lab.view()
        view.load(text)
        times = [frame.time for frame in view.recording.frames]
        assert len(times) > 20
        assert times[0] < 4
        assert times[-1] == pytest.approx(12, abs=0.01)
        assert view.recording.frames[-1].state["master"] != "redis-1"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("{", "invalid JSON"),
        ('{"version": 9}', "unsupported scenario version 9"),
        (
            '{"version": 1, "actions": [{"at": 1, "do": "kill", "a": "moon"}]}',
            "kill: unknown name 'moon'",
        ),
        ('{"version": 1, "setup": {"config": {"nonsense": "1"}}}', "nonsense"),
    ],
)
def test_invalid_import_shows_a_one_line_error_and_changes_nothing(text, words):
    with SentinelLab(**FAST_FAILOVER) as lab:
        expect_refused(lab, text, words)


def test_simulation_is_accessed_only_from_the_cell_thread():
    """JupyterLab delivers widget messages in a separate thread while a cell runs."""
    lab = SentinelLab(**FAST_FAILOVER)
    view = lab.view()
    thread_ids = []

    def deliver(handler, *arguments):
        # It blocks, as a running cell does. A loop that awaited a slow thread would get a warning.
        with ThreadPoolExecutor(1) as pool:
            pool.submit(handler, *arguments).result()

    async def use_view_in_notebook():
        assert view.widget is not None
        buttons, status = controls(view)
        run = view.pass_time
        view.pass_time = lambda seconds: (thread_ids.append(threading.get_ident()), run(seconds))
        deliver(buttons["play time"].click)
        await asyncio.sleep(0)
        for _ in range(3):
            step = {"type": "step", "turn": view.greeting()["turn"]}
            deliver(view._replay._on_message, None, step, [])
            lab.run_for(0.1)
            await asyncio.sleep(0)
        deliver(buttons["kill -9"].click)
        await asyncio.sleep(0)
        assert status.value == ""

    with lab:
        asyncio.run(use_view_in_notebook())
        assert thread_ids == [threading.get_ident()] * 3
        assert lab.backend.state("redis-1") == "killed"


@pytest.mark.parametrize("world", WORLDS)
def test_real_time_worlds_have_no_playback_fork_or_import(world):
    with SentinelLab(world=world, replicas=1, sentinels=1, quorum=1, **FAST_FAILOVER) as lab:
        view = lab.view()
        widgets, status = controls(view)
        messages = capture_messages(view)
        shown = {"play time", "speed"} & widgets.keys()
        assert len(shown) == (2 if world == "sim" else 0)
        widgets["drop"].click()
        assert status.value == ""
        view.receive({"type": "fork", "time": 1.0})
        view.receive({"type": "load", "text": '{"version": 1}'})
        words = (
            ("The lab continues", "Imported")
            if world == "sim"
            else ("Fork from here: A run in real",) * 2
        )
        assert messages[0].startswith(words[0])
        assert words[1].replace("Fork from here", "Import scenario") in messages[1]
        assert view.recording.meta["world"] == world
        assert "drop" in [each.do for each in lab.scenario().actions]
        view.close()


@pytest.mark.browser
def test_page_exports_the_scenario_as_a_file_and_as_code(show, played_view, tmp_path):
    from selenium.webdriver.common.by import By
    from selenium.webdriver.common.keys import Keys
    from selenium.webdriver.support.ui import WebDriverWait

    meta = played_view.recording.meta
    for width, dark in ((390, True), (1280, False)):
        driver = show(page_html(played_view.recording), width=width, dark=dark)
        assert driver.execute_script("return document.documentElement.scrollWidth") <= width
        driver.find_element(By.CSS_SELECTOR, ".rl-more-button").click()
        bar = driver.find_element(By.CSS_SELECTOR, ".rl-tools")
        names = [each.text for each in bar.find_elements(By.TAG_NAME, "button")]
        assert names == ["Export scenario", "Copy as code"]
    wait = WebDriverWait(driver, 10)
    driver.execute_cdp_cmd(
        "Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)}
    )
    export, copy = bar.find_elements(By.TAG_NAME, "button")
    driver.execute_script("arguments[0].focus()", export)
    driver.switch_to.active_element.send_keys(Keys.ENTER)
    path = tmp_path / "scenario.json"
    wait.until(lambda _: path.exists() and path.read_text() == meta["scenario"])
    assert driver.find_element(By.CSS_SELECTOR, ".rl-said").text == "Saved as scenario.json."
    driver.switch_to.active_element.send_keys(Keys.TAB)
    assert driver.switch_to.active_element == copy
    copy.send_keys(Keys.SPACE)
    wait.until(lambda _: "Copied" in driver.find_element(By.CSS_SELECTOR, ".rl-said").text)
    driver.execute_script("document.body.append(document.createElement('textarea'))")
    field = driver.find_element(By.TAG_NAME, "textarea")
    field.send_keys(Keys.CONTROL + "v")
    assert field.get_attribute("value") == meta["code"]
