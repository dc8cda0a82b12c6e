"""Browser tests for the replication widgets in Debian's Chromium, at phone and desktop widths."""

from dataclasses import fields, replace

import pytest

from redislab import ReplicationLab
from redislab.experiments.durability import persistence_modes
from redislab.views.core.static_html import page_html
from redislab.views.diagrams.spacetime import spacetime
from redislab.views.diagrams.state_machines import handshake
from redislab.views.lessons.durability import DurabilityView
from redislab.views.lessons.stale_reads import StaleReadMeter
from redislab.views.topologies.replication import BacklogState
from tests.tiers import sweep

pytestmark = pytest.mark.browser


@pytest.fixture(scope="module")
def recordings():
    """The recordings of one run from every replication view."""
    config = {"repl-backlog-size": "16kb", "repl-timeout": "3", "repl-ping-replica-period": "1"}
    with ReplicationLab("sim", replicas=2, seed=3, config=config) as lab:
        master, first, second = lab.nodes
        view, ring = lab.view(), lab.view("backlog")
        watch = view.watch
        watch.run_for(1, 2_000)
        watch.cut(master, second)
        watch.run_for(6, 10_000)
        watch.pause(first)
        watch.heal()
        watch.resume(first)
        watch.run_for(3)
        by_view = {
            "topology": view.recording,
            "backlog": ring.recording,
            "spacetime": spacetime(lab, hosts=[master, first], until=1.5).recording,
            "states": handshake(lab, second).recording,
        }
        meter = StaleReadMeter(lab, seconds=1.0)
        meter.measure(0.1)
        everysec = persistence_modes()[3]
        plug = DurabilityView(everysec, "power failure", 5.9, rate=40, unsynced_fraction=0.0)
        return by_view | {"stale": meter.recording, "durability": plug.recording}


def aria_label(driver):
    return driver.find_element("css selector", "svg[role=img]").get_attribute("aria-label")


def caption(driver):
    return driver.find_element("css selector", ".rl-caption").text


def slider(driver):
    return driver.find_element("css selector", "input[type=range]")


def seek(driver, time):
    driver.execute_script(
        "const s = document.querySelector('.rl-slider'); s.value = arguments[0];"
        "s.dispatchEvent(new Event('input'))",
        time,
    )


def test_topology_shows_a_cut_before_and_after_it_is_detected(show, recordings):
    driver = show(page_html(recordings["topology"]))
    seek(driver, 0)
    assert "redis-6380: replica, follows redis-6379, link up, in sync" in aria_label(driver)
    seek(driver, 2.5)
    assert "redis-6381: replica, follows redis-6379, link cut, not noticed yet" in aria_label(
        driver
    )
    assert "bytes behind" in aria_label(driver)
    seek(driver, 6.5)
    assert "link cut," in aria_label(driver)
    assert "not noticed" not in aria_label(driver)
    seek(driver, 99)
    assert "redis-6381: replica, follows redis-6379, link up, in sync" in aria_label(driver)


def test_backlog_shows_when_partial_resync_is_no_longer_possible(show, recordings):
    driver = show(page_html(recordings["backlog"]))
    seek(driver, 2)
    assert "redis-6381 needs byte" in aria_label(driver)
    assert "partial resync possible" in aria_label(driver)
    seek(driver, 6.5)
    assert "needs a full resync" in aria_label(driver)
    seek(driver, 99)
    assert aria_label(driver).count(": connected") == 2


def test_spacetime_diagram_steps_through_messages(show, recordings):
    from selenium.webdriver.common.keys import Keys

    driver = show(page_html(recordings["spacetime"]))
    slider(driver).send_keys(Keys.HOME)
    assert "Step 1 of" in aria_label(driver)
    first = len(driver.find_elements("css selector", ".rl-timeline svg g"))
    slider(driver).send_keys(Keys.ARROW_RIGHT)
    slider(driver).send_keys(Keys.ARROW_RIGHT)
    assert "Step 3 of" in aria_label(driver)
    assert len(driver.find_elements("css selector", ".rl-timeline svg g")) == first + 2
    explanation = driver.find_element("css selector", ".rl-caption").text
    assert "redis-6380" in explanation
    assert "arrived after" in explanation


def test_handshake_diagram_shows_the_replicas_state_at_the_slider_time(show, recordings):
    driver = show(page_html(recordings["states"]))
    seek(driver, 7)
    assert "+FULLRESYNC" in aria_label(driver)
    assert "transfer" in driver.find_element("css selector", ".rl-caption").text
    seek(driver, 99)
    assert "→ connected" in aria_label(driver)


def test_stale_read_meter_shows_the_lag_and_the_expected_share(show, recordings):
    driver = show(page_html(recordings["stale"]))
    assert "With 100 ms of lag" in caption(driver)
    assert "reads from the replica were stale" in caption(driver)
    assert "the formula predicts 63%" in caption(driver)


def test_durability_view_shows_what_each_fault_would_lose(show, recordings):
    driver = show(page_html(recordings["durability"]))
    assert "A power failure now could lose the writes" in caption(driver)
    assert "kill -9" not in caption(driver)
    seek(driver, 99)
    assert "acknowledged writes didn't survive" in caption(driver)


@pytest.mark.parametrize("name", ["topology", "backlog"])
def test_picture_shows_the_stream_the_timeout_and_the_outcome(show, recordings, name):
    driver = show(page_html(recordings[name]))
    legend = set()
    for tenths in range(1, 20, 2):
        seek(driver, tenths / 10)
        legend.update(driver.find_element("css selector", ".rl-net-legend").text.split())
    assert {"request", "replication", "acknowledgment"} <= legend
    seek(driver, 2.5)
    assert "timeout in" in driver.find_element("css selector", "[data-name=redis-6381]").text
    assert "won't notice until repl-timeout" in caption(driver)
    seek(driver, 99)
    assert "redis-6381 has caught up" in caption(driver)
    assert "It needed a full resync" in caption(driver)


def test_backlog_draws_frames_without_the_topology(show, recordings):
    """Frames of the first release have only the fields of `BacklogState`."""
    names = [field.name for field in fields(BacklogState)]
    frames = tuple(
        replace(frame, state={name: frame.state[name] for name in names})
        for frame in recordings["backlog"].frames
    )
    driver = show(page_html(replace(recordings["backlog"], frames=frames, meta={})))
    seek(driver, 6.5)
    assert len(driver.find_elements("css selector", ".rl-net-node")) == 4
    assert "it will need a full resync" in caption(driver)


RECORDING_NAMES = ["topology", "backlog", "spacetime", "states", "stale", "durability"]


@pytest.mark.parametrize("name", RECORDING_NAMES)
@pytest.mark.parametrize("dark", sweep([True, False]))
def test_every_view_fits_a_phone_and_a_screen(show, recordings, name, dark):
    for width in (360, 900):
        driver = show(page_html(recordings[name]), width=width, dark=dark)
        assert driver.execute_script("return document.documentElement.scrollWidth") <= width
        outside = driver.execute_script(
            "const box = document.querySelector('.redislab-view').getBoundingClientRect();"
            "return [...document.querySelectorAll('.rl-stage svg text')].filter((one) => {"
            "  const at = one.getBoundingClientRect();"
            "  return at.left < box.left - 1 || at.right > box.right + 1;"
            "}).map((one) => one.textContent)"
        )
        assert outside == []


@pytest.mark.parametrize("width", sweep([390, 900]))
def test_handshake_labels_do_not_touch_the_lines(show, recordings, width):
    """No vertical line beside the boxes is closer than three pixels to a label."""
    driver = show(page_html(recordings["states"]), width=width)
    close = driver.execute_script(
        "const rails = [...document.querySelectorAll('.rl-stage svg path')].filter((one) =>"
        "  /^M[\\d.]+,[\\d.]+V[\\d.]+H/.test(one.getAttribute('d')));"
        "const edges = rails.flatMap((one) => {"
        "  const box = one.getBoundingClientRect();"
        "  const svg = one.ownerSVGElement.getBoundingClientRect();"
        "  const x = box.left - svg.left < svg.width / 3 ? box.left : box.right;"
        "  return [[x, box.top, box.bottom]];"
        "});"
        "return [...document.querySelectorAll('.rl-stage svg .rl-halo')].filter((one) => {"
        "  const at = one.getBoundingClientRect();"
        "  return edges.some(([x, top, bottom]) =>"
        "    at.bottom > top && at.top < bottom && at.left < x + 3 && at.right > x - 3);"
        "}).map((one) => one.textContent)"
    )
    assert close == []
