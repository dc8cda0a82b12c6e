"""Browser tests of in-page labs: the welcome lab, resuming a recording, and offline use."""

import json
import threading

import pytest
from selenium.webdriver import Keys

from book.tools.lessons import lessons
from book.tools.serve import open_server
from tests.book.conftest import LAPTOP_SIZE, PHONE_SIZE, ROOT, Reader
from tests.lessons.openings import opening_recording, taken_over
from tests.prerequisites import skip_or_fail
from tests.tiers import sweep
from tests.waiting import TIMEOUT_SCALE
from tests.website.lesson_page import LessonPage
from tests.website.visitor import Visitor

pytestmark = [pytest.mark.site, pytest.mark.browser]

WELCOME_PAGE, FAILOVER_LESSON = "book/welcome.html", "notebooks/03-sentinel/automatic-failover.html"
REPLICATION_LESSON = "notebooks/02-replication/read-write-split.html"
SPLIT_BRAIN_LESSON = "notebooks/03-sentinel/how-sentinels-agree.html"
RING_LESSON = "notebooks/05-sharding/consistent-hashing.html"
LAB_START_TIMEOUT_SECONDS = 60
ENTER_KEY = "\ue007"


@pytest.fixture(scope="module")
def labs(site):
    """Return the content of alive.json, or skip if the site was built without labs."""
    index = json.loads((site / "alive" / "alive.json").read_text(encoding="utf-8"))
    if not index:
        skip_or_fail("the website was built without labs: node, npm or the network was missing")
    return index


def take_over(reader):
    """Resume the page's first recording as a live lab, by keyboard, and wait for the lab."""
    reader.wait("return document.querySelector('.lab-alive button')")
    button = reader.run("return document.querySelector('.lab-alive button')")
    reader.run("arguments[0].scrollIntoView({block: 'center'})", button)
    button.send_keys(ENTER_KEY)
    reader.wait(
        "return document.querySelector('.lab-living .rl-stage svg')", LAB_START_TIMEOUT_SECONDS
    )


def press(reader, label):
    """Click the running lab's button with this name."""
    reader.run(
        "[...document.querySelectorAll('.lab-living [data-control]')]"
        ".find((one) => one.dataset.control === arguments[0]).click()",
        label,
    )


def wait_for_drawing_text(reader, text):
    """Wait until the lab's drawing contains this text."""
    script = "return document.querySelector('.lab-living .rl-stage').textContent.includes('{}')"
    reader.wait(script.format(text), LAB_START_TIMEOUT_SECONDS)


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    "size",
    [LAPTOP_SIZE, PHONE_SIZE],
    ids=["laptop", "phone"],
)
def test_welcome_lab_kills_the_master_and_fails_over(reader, labs, size):
    reader.open(WELCOME_PAGE, size)
    assert reader.run("return document.querySelector('.lab-living')") is None
    take_over(reader)
    # A slow machine can miss a passing caption, so these wait for states that last.
    wait_for_drawing_text(reader, "redis-1: killed")
    wait_for_drawing_text(reader, "Every acknowledged write is still there")
    wait_for_drawing_text(reader, "redis-3: master")
    press(reader, "start what was killed")
    wait_for_drawing_text(reader, "redis-1: replica")
    assert reader.run("return document.documentElement.scrollWidth") <= size[0]
    assert reader.browser_errors() == []


@pytest.mark.parametrize("size", sweep([[*PHONE_SIZE], [*LAPTOP_SIZE]]))
def test_recording_resumed_midway_can_take_a_different_course(reader, labs, size):
    reader.open(FAILOVER_LESSON, size)
    reader.wait("return document.querySelector('.lab-alive button')")
    last, middle = (
        reader.run(SEEK_SCRIPT + NODE_LABELS_SCRIPT, ".redislab-view[data-alive]", share)
        for share in (1, 0.3)
    )
    assert any("killed" in box for box in middle)
    check_switching_to_the_lab_keeps_the_scroll_position(reader, size)
    assert reader.run(NODE_LABELS_SCRIPT, ".lab-living") == middle
    # In the recording a replica is promoted; here the old master restarts before that.
    press(reader, "restart")
    press(reader, "run 10 s")
    reader.wait("return document.querySelector('.lab-living .rl-slider').max > 10", 60)
    assert master_in(reader.run(NODE_LABELS_SCRIPT, ".lab-living")) == "redis-1" != master_in(last)
    check_switching_to_the_recording_keeps_the_scroll_position(reader)
    assert reader.browser_errors() == []


@pytest.mark.browser(newcomer=True)
def test_healing_a_split_brain_shows_the_lost_writes_without_another_click(chromium, address, labs):
    page = Visitor(chromium, address)
    page.open(SPLIT_BRAIN_LESSON)
    page.wait("return document.querySelector('.redislab-view[data-alive]')")
    chromium.find_element("css selector", ".rl-slider").send_keys(Keys.END)
    tally = "return document.querySelector(arguments[0] + ' .rl-tally').textContent"  # in Explore
    assert "lost: not known yet" in chromium.execute_script(tally, "[data-alive]")
    chromium.find_element("css selector", "[data-control='heal all']").click()
    verdict = "return document.querySelector('.lab-living .rl-caption[data-verdict=bad]')"
    caption = page.wait(verdict, 2 * LAB_START_TIMEOUT_SECONDS).text

    recording = opening_recording(SPLIT_BRAIN_LESSON.removesuffix(".html"))
    with taken_over(recording, recording.frames[-1]) as view:
        view.watch.heal()
        view.lab.run_for(30)
        lost = len(view.lab.writers[0].missing())
    assert f"{lost} acknowledged writes were lost" in caption
    assert f"{lost} lost" in chromium.execute_script(tally, ".lab-living")
    assert page.browser_errors() == []


def check_switching_to_the_lab_keeps_the_scroll_position(reader, size):
    button = reader.run("return document.querySelector('.lab-alive button')")
    reader.run("arguments[0].scrollIntoView({block: 'end', behavior: 'instant'})", button)
    before = reader.run(SCROLL_POSITION_SCRIPT, "[data-alive]")
    button.click()
    reader.wait("return document.querySelector('[data-alive]').hidden", LAB_START_TIMEOUT_SECONDS)
    assert reader.run(SCROLL_POSITION_SCRIPT, ".lab-living") == pytest.approx(before, abs=1)
    back = reader.run("return document.querySelector('.lab-living .lab-alive button')")
    controls = reader.run("return arguments[0].getBoundingClientRect()", back)
    assert 0 < controls["top"] < controls["bottom"] <= size[1] + 1


def check_switching_to_the_recording_keeps_the_scroll_position(reader):
    back = reader.run("return document.querySelector('.lab-living .lab-alive button')")
    reader.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", back)
    before = reader.run(SCROLL_POSITION_SCRIPT, ".lab-living")
    back.click()
    assert reader.run(SCROLL_POSITION_SCRIPT, "[data-alive]") == pytest.approx(before, abs=1)


SCROLL_POSITION_SCRIPT = """
const stage = document.querySelector(`${arguments[0]} .rl-stage`);
const frame = () => new Promise(requestAnimationFrame);
return frame().then(frame).then(() => [scrollY, stage.getBoundingClientRect().top]);
"""
"""Returns the scroll offset and the drawing's position, after the browser has done layout."""


@pytest.mark.exhaustive
def test_replication_lab_keeps_running_after_its_master_is_killed(reader, labs):
    reader.open(REPLICATION_LESSON)
    take_over(reader)
    press(reader, "kill -9")
    reader.wait(
        f"return {ERROR_TEXT_EXPRESSION}.startsWith('Writes: No master is running')",
        LAB_START_TIMEOUT_SECONDS,
    )
    frames = "Number(document.querySelector('.lab-living .rl-slider').max)"
    reader.wait(
        f"return {frames} > {reader.run(f'return {frames}')} + 3", LAB_START_TIMEOUT_SECONDS
    )
    press(reader, "kill -9")
    reader.wait(f"return {ERROR_TEXT_EXPRESSION}.startsWith('Kill: redis-6379 is not running')")
    assert reader.browser_errors() == []


def test_ring_gets_a_node_and_a_chart_follows_an_edited_cell(reader, labs, capsys):
    reader.open(RING_LESSON)
    take_over(reader)
    check_invalid_number_field_shows_an_error_and_reverts(reader)
    check_added_node_is_drawn(reader)
    check_same_seed_gives_the_same_journal_in_cpython_and_in_the_browser(reader, capsys)
    check_chart_follows_an_edit(LessonPage(reader.browser))
    assert reader.browser_errors() == []


def check_invalid_number_field_shows_an_error_and_reverts(reader):
    field = reader.run("return document.querySelector('.lab-living [type=number]')")
    reader.run("arguments[0].value = 1.5; arguments[0].dispatchEvent(new Event('change'))", field)
    assert (
        reader.wait(f"return {ERROR_TEXT_EXPRESSION}") == 'The field "weight" takes a whole number.'
    )
    assert field.get_property("value") == "1"


def check_added_node_is_drawn(reader):
    field = reader.run("return document.querySelector('.lab-living .rl-controls [type=text]')")
    field.clear()
    field.send_keys("newcomer", Keys.TAB)
    press(reader, "add")
    wait_for_drawing_text(reader, "newcomer")
    assert reader.run(f"return {ERROR_TEXT_EXPRESSION}") == ""


def check_chart_follows_an_edit(page):
    """Make every read a miss, so that the lesson's chart of hit rates falls to zero."""
    cell, chart = page.find("def read_page"), page.find("hit_rate_chart(reads")
    best_hit_rate = (
        "cells[arguments[0]].scrollIntoView({behavior: 'instant'});"
        "const traces = cells[arguments[0]].querySelector('.js-plotly-plot')?.data;"
        "return traces && [Math.max(...traces[0].y)]"
    )
    assert page.wait(best_hit_rate, chart) > [0]
    page.edit(cell, page.cells()[cell]["code"].replace("return True", "return False"))
    assert page.cells()[chart]["stale"]
    page.run("cells[arguments[0]].querySelector('.lab-update button').click()", chart)
    page.wait("return cells[arguments[0]].querySelector('.lab-update').hidden", chart)
    assert not page.cells()[chart]["stale"]
    assert page.wait(best_hit_rate, chart) == [0]


ERROR_TEXT_EXPRESSION = "document.querySelector('.lab-living .rl-complaint').textContent"

SEEK_SCRIPT = """
const slider = document.querySelector(`${arguments[0]} .rl-slider`);
slider.value = slider.max * arguments[1];
slider.dispatchEvent(new Event("input"));
"""
"""Seeks a recording to a fraction of its duration."""

NODE_LABELS_SCRIPT = """
return [...document.querySelectorAll(`${arguments[0]} .rl-net-node`)]
  .map((node) => [...node.querySelectorAll("text")].map((text) => text.textContent).join(""))
  .filter((text) => /^(redis|sentinel)-/.test(text));
"""
"""Returns the text of each node in the drawing."""


def master_in(boxes):
    """Return the name of the server that is drawn as the master."""
    return next(box[:7] for box in boxes if box[7:].startswith("master"))


@pytest.mark.exhaustive
@pytest.mark.timeout(600)
@pytest.mark.parametrize("page", [f"{lesson.name}.html" for lesson in lessons(ROOT)])
def test_every_recording_can_be_resumed_as_a_live_lab(reader, site, labs, page):
    reader.open(page)
    reader.run("document.querySelectorAll('.lab-cover button').forEach((one) => one.click())")
    reader.run("document.querySelectorAll('article details').forEach((one) => { one.open = true })")
    if '"scenario":"' in (site / page).read_text(encoding="utf-8"):
        # All recordings are marked at once
        reader.wait("return document.querySelector('[data-alive]')")
    for view in reader.run("return [...document.querySelectorAll('[data-alive]')]"):
        reader.run("window.shown = arguments[0]", view)
        reader.run("window.shown.querySelector('.lab-alive button').click()")
        reader.wait("return !window.shown.querySelector('.lab-alive button').disabled", 120)
        status = reader.run("return window.shown.querySelector('.lab-alive-note').textContent")
        assert reader.run("return window.shown.hidden"), status
    assert reader.browser_errors() == []


JOURNAL_DIGEST_PROGRAM = """
import hashlib
from redislab import SentinelLab
with SentinelLab(seed=7, down_after_ms=1000) as lab:
    lab.writer(rate=20)
    lab.run_for(1)
    lab.kill(lab.master)
    lab.run_for(4)
    print(len(lab.journal), hashlib.sha256(lab.journal.to_json().encode()).hexdigest())
"""

RUN_CELL_SCRIPT = """
(async () => {
const [source, done] = arguments;
const about = await redislabLabs.whatThereIs();
const page = await redislabLabs.load(about);
let text = "";
const charts = new URL(about.files.charts, redislabLabs.address).href;
page.ask({ do: "run", view: "cells", cell: 1, source, charts }, (message) => {
  if (message.type === "output") text += message.text;
  if (message.type === "done" || message.type === "failed") done(text);
});
})()
"""


def check_same_seed_gives_the_same_journal_in_cpython_and_in_the_browser(reader, capsys):
    exec(JOURNAL_DIGEST_PROGRAM, {})
    expected = capsys.readouterr().out
    reader.browser.set_script_timeout(LAB_START_TIMEOUT_SECONDS * TIMEOUT_SCALE)
    assert reader.browser.execute_async_script(RUN_CELL_SCRIPT, JOURNAL_DIGEST_PROGRAM) == expected


def check_take_over_through_a_nodes_menu_keeps_the_focus_on_that_node(reader):
    reader.wait("return document.querySelector('.lab-alive button')")
    reader.wait("return document.querySelector('[data-act=crash] [data-name=sentinel-2]')")
    reader.run("document.querySelector('.rl-pick[data-name=sentinel-2]').focus()")
    for _ in ("open the menu", "choose Kill"):
        reader.browser.switch_to.active_element.send_keys(ENTER_KEY)
    reader.wait("return document.activeElement.closest('.lab-living')", LAB_START_TIMEOUT_SECONDS)
    assert reader.run("return document.activeElement.dataset.name") == "sentinel-2"


def test_lab_starts_from_a_nodes_menu_and_then_works_offline(chromium, site, labs):
    with open_server(site, 0) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        reader = Reader(chromium, f"http://127.0.0.1:{server.server_port}")
        reader.open(WELCOME_PAGE)
        assert warm_state(reader) == "no"
        check_take_over_through_a_nodes_menu_keeps_the_focus_on_that_node(reader)
        reader.wait("return window.redislabKept", LAB_START_TIMEOUT_SECONDS)
        check_python_does_not_start_unasked_with_save_data_or_without_a_file(reader, labs)
        server.shutdown()
        thread.join()
    chromium.refresh()
    assert reader.run("return document.querySelector('.lab-living')") is None
    assert warm_state(reader) == "yes"
    take_over(reader)
    wait_for_drawing_text(reader, "redis-1: killed")


def warm_state(reader):
    """Return whether the page has started Python by itself, once that is settled."""
    script = "return document.querySelector('[data-warm=yes], [data-warm=no]')?.dataset.warm"
    return reader.wait(script, LAB_START_TIMEOUT_SECONDS)


def check_python_does_not_start_unasked_with_save_data_or_without_a_file(reader, labs):
    source = "Object.defineProperty(NetworkInformation.prototype, 'saveData', {get: () => true})"
    command = reader.browser.execute_cdp_cmd
    added = command("Page.addScriptToEvaluateOnNewDocument", {"source": source})
    reader.browser.refresh()
    assert warm_state(reader) == "no"
    command("Page.removeScriptToEvaluateOnNewDocument", added)

    file = f"{reader.address}/alive/{labs['files']['wasm']}"
    cache = "caches.open(`redislab-visited ${location.origin}/`)"
    assert reader.run(f"return {cache}.then((cache) => cache.delete(arguments[0]))", file)
    reader.browser.refresh()
    assert warm_state(reader) == "no"
    assert reader.run("return redislabOffline.store([arguments[0]])", file)
