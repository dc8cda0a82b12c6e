"""Tests of the proxy lab widget's controls to fork, export and import a run."""

import json

import pytest

from redislab import RingLab
from redislab.labs.prompt.sessions import CliSessions
from redislab.labs.scenarios.scenario import Scenario
from redislab.views.core.static_html import page_html
from tests.servers import WORLDS
from tests.tiers import sweep
from tests.views.core.test_shell import FrontEnd
from tests.views.topologies.test_sentinel_controls import capture_messages, controls, expect_refused

FAST_RING_OPTIONS = {"hash": "md5", "server_retry_timeout_ms": 600}


@pytest.fixture(scope="module")
def played_view():
    """The view of a run in which a shard dies under load and another shard is added."""
    with RingLab(seed=7, **FAST_RING_OPTIONS) as lab:
        view = lab.view()
        watch = view.watch
        watch.start_load()
        watch.run_for(1.5)
        watch.kill("redis-2")
        watch.run_for(2)
        watch.add_shard()
        watch.restart("redis-2")
        watch.run_for(1)
        yield view


def test_fork_continues_from_the_slider_time(played_view):
    with RingLab.from_scenario(played_view.lab.scenario()) as lab:
        view = lab.view()
        widgets, status = controls(view)
        messages = capture_messages(view)
        assert "redis-4" in widgets["node"].options
        kill = next(event for event in lab.events if event.kind == "kill")
        view.receive({"type": "fork", "time": kill.time + 0.5})
        fork = view.lab
        assert messages == ["The lab continues from the moment that you chose."]
        assert fork is not lab
        assert fork.now == pytest.approx(kill.time + 0.5, abs=0.01)
        until = view.recording.events[-1].time
        before = [each for each in played_view.recording.events if each.time <= until]
        assert list(view.recording.events) == before
        # The shard that was added later does not exist yet, and the buttons act on the fork.
        assert "redis-4" not in widgets["node"].options
        widgets["node"].value = "redis-2"
        widgets["remove this shard"].click()
        widgets["run 1 s"].click()
        assert status.value == ""
        assert [shard.name for shard in fork.shards] == ["redis-1", "redis-3"]
        assert [shard["name"] for shard in view.recording.frames[-1].state["shards"]] == [
            "redis-1", "redis-3",
        ]  # fmt: skip
        assert len(fork.loads[0].answered) > 100
        assert [shard.name for shard in lab.shards] == [f"redis-{n}" for n in range(1, 5)]
    assert fork.closed


def test_exported_scenario_is_imported_with_identical_frames(played_view):
    exported = played_view.recording.meta["scenario"]
    assert Scenario.from_json(exported) == played_view.lab.scenario().until(
        json.loads(exported)["seconds"]
    )
    with RingLab(shards=1, proxies=2) as lab:
        view = lab.view()
        widgets, _ = controls(view)
        view.load(exported)
        assert widgets["node"].options == (*(f"redis-{n}" for n in range(1, 5)), "proxy-1")
        assert view.recording.events == played_view.recording.events
        assert view.recording.frames == played_view.recording.frames
        assert view.recording.meta["loads"] == played_view.recording.meta["loads"]


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('{"version": 1}', "this scenario is for lab 'sentinel', not 'ring'"),
        (
            '{"version": 1, "lab": "ring", "actions": [{"at": 1, "do": "kill"}]}',
            "kill: unknown name ''",
        ),
        ('{"version": 1, "lab": "ring", "setup": {"hash": "sha1"}}', "sha1"),
    ],
)
def test_invalid_import_shows_a_one_line_error_and_changes_nothing(text, words):
    with RingLab(**FAST_RING_OPTIONS) as lab:
        expect_refused(lab, text, words)


@pytest.mark.parametrize("world", WORLDS[1:])
def test_fork_is_refused_in_real_time_worlds(world):
    with RingLab(world=world, **FAST_RING_OPTIONS) as lab:
        view = lab.view()
        messages = capture_messages(view)
        view.receive({"type": "fork", "time": 1.0})
        assert "cannot be repeated" in messages[0]
        assert view.lab is lab
        view.close()


@pytest.mark.browser
@pytest.mark.parametrize(("width", "dark"), sweep([(390, True), (1280, False)]))
def test_page_exports_the_scenario_as_a_file_and_as_code(show, played_view, tmp_path, width, dark):
    from selenium.webdriver.common.by import By
    from selenium.webdriver.support.ui import WebDriverWait

    driver = show(page_html(played_view.recording), width=width, dark=dark)
    assert driver.execute_script("return document.documentElement.scrollWidth") <= width
    driver.find_element(By.CSS_SELECTOR, ".rl-more-button").click()
    bar = driver.find_element(By.CSS_SELECTOR, ".rl-tools")
    export, copy = bar.find_elements(By.TAG_NAME, "button")
    assert (export.text, copy.text) == ("Export scenario", "Copy as code")
    driver.execute_cdp_cmd(
        "Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(tmp_path)}
    )
    export.click()
    path = tmp_path / "scenario.json"
    wait = WebDriverWait(driver, 10)
    wait.until(
        lambda _: path.exists() and path.read_text() == played_view.recording.meta["scenario"]
    )
    copy.click()
    wait.until(lambda _: "Copied" in driver.find_element(By.CSS_SELECTOR, ".rl-said").text)


@pytest.mark.parametrize("world", WORLDS)
def test_prompt_reaches_a_key_through_the_proxy_and_on_its_shard(world):
    with RingLab(world=world, **FAST_RING_OPTIONS) as lab:
        view = lab.view()
        page = FrontEnd(view)
        transcript = CliSessions.of(lab).transcript
        for node, line in [("proxy-1", "SET test redis"), (lab.shard_of("test"), "GET test")]:
            page.send(type="cli", node=node, line=line)
            lab.wait_until(lambda _: transcript[-1].reply, timeout=10)
        assert [entry.reply for entry in transcript] == ["OK", '"redis"']
        view.close()
