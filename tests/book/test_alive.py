"""Browser tests of in-page labs: the welcome lab, resuming a recording, and offline use."""

import json
import threading

import pytest

from book.tools.lessons import lessons
from book.tools.serve import open_server
from tests.book.conftest import LAPTOP, PHONE, ROOT, Reader
from tests.patience import PATIENCE

pytestmark = [pytest.mark.site, pytest.mark.browser, pytest.mark.xdist_group("site")]

FIRST, LESSON = "book/welcome.html", "notebooks/03-sentinel/automatic-failover.html"
REPLICAS = "notebooks/02-replication/read-write-split.html"
RING = "notebooks/05-sharding/consistent-hashing.html"
START_SECONDS = 60
ENTER = "\ue007"


@pytest.fixture(scope="module")
def labs(site):
    """Return the content of alive.json, or skip if the site was built without labs."""
    about = json.loads((site / "alive" / "alive.json").read_text(encoding="utf-8"))
    if not about:
        pytest.skip("the website was built without labs: node, npm or the network was missing")
    return about


def take_over(reader):
    """Resume the page's first recording as a live lab, by keyboard, and wait for the lab."""
    reader.wait("return document.querySelector('.lab-alive button')")
    button = reader.run("return document.querySelector('.lab-alive button')")
    reader.run("arguments[0].scrollIntoView({block: 'center'})", button)
    button.send_keys(ENTER)
    reader.wait("return document.querySelector('.lab-living .rl-stage svg')", START_SECONDS)


def press(reader, label):
    """Click a button of the running lab."""
    reader.run(
        "[...document.querySelectorAll('.lab-controls button')]"
        ".find((one) => one.textContent === arguments[0]).click()",
        label,
    )


def shows(reader, words):
    """Wait until the lab's drawing contains this text."""
    script = "return document.querySelector('.lab-living .rl-stage').textContent.includes('{}')"
    reader.wait(script.format(words), START_SECONDS)


@pytest.mark.parametrize("size", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_the_first_thing_that_a_visitor_does_is_to_kill_a_master(reader, labs, size):
    reader.open(FIRST, size)
    assert reader.run("return document.querySelector('.lab-living')") is None
    take_over(reader)
    shows(reader, "redis-1 is killed")
    shows(reader, "redis-3 is the new master")
    press(reader, "start what was killed")
    shows(reader, "two replicas copy every write")
    assert reader.run("return document.documentElement.scrollWidth") <= size[0]
    assert reader.complaints() == []


def test_a_reader_takes_a_run_over_in_its_middle_and_does_otherwise(reader, labs):
    reader.open(LESSON)
    last, middle = (
        reader.run(SLIDE + BOXES, ".redislab-view[data-alive]", share) for share in (1, 0.5)
    )
    assert any("killed" in box for box in middle)
    take_over(reader)
    assert reader.run(BOXES, ".lab-living") == middle
    # In the recording a replica is promoted; here the old master restarts before that.
    press(reader, "restart")
    press(reader, "run 10 s")
    shows(reader, "+sdown")
    assert master_in(reader.run(BOXES, ".lab-living")) == "redis-1" != master_in(last)
    assert reader.complaints() == []


@pytest.mark.parametrize("size", [LAPTOP, PHONE], ids=["laptop", "phone"])
def test_taking_over_and_going_back_keep_the_scroll_position(reader, labs, size):
    reader.open(LESSON, size)
    reader.wait("return document.querySelector('.lab-alive button')")
    button = reader.run("return document.querySelector('.lab-alive button')")
    reader.run("arguments[0].scrollIntoView({block: 'end', behavior: 'instant'})", button)
    before = reader.run(PLACE, "[data-alive]")
    button.click()
    reader.wait("return document.querySelector('[data-alive]').hidden", START_SECONDS)
    assert reader.run(PLACE, ".lab-living") == pytest.approx(before, abs=1)
    controls = reader.run("return document.querySelector('.lab-controls').getBoundingClientRect()")
    assert 0 < controls["top"] < controls["bottom"] <= size[1] + 1

    back = reader.run("return document.querySelector('.lab-living > .lab-alive button')")
    reader.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", back)
    before = reader.run(PLACE, ".lab-living")
    back.click()
    assert reader.run(PLACE, "[data-alive]") == pytest.approx(before, abs=1)
    assert reader.complaints() == []


PLACE = """
const stage = document.querySelector(`${arguments[0]} .rl-stage`);
const frame = () => new Promise(requestAnimationFrame);
return frame().then(frame).then(() => [scrollY, stage.getBoundingClientRect().top]);
"""
"""Returns the scroll offset and the drawing's position, after the browser has done layout."""


def test_time_runs_on_when_the_master_of_replicas_is_killed(reader, labs):
    reader.open(REPLICAS)
    take_over(reader)
    press(reader, "kill -9")
    press(reader, "play time")
    reader.wait(f"return {ANSWER}.startsWith('writes: No master is running')", START_SECONDS)
    frames = "Number(document.querySelector('.lab-living .rl-slider').max)"
    reader.wait(f"return {frames} > {reader.run(f'return {frames}')} + 3", START_SECONDS)
    press(reader, "kill -9")
    reader.wait(f"return {ANSWER}.startsWith('kill -9: redis-6379 is not running')")
    assert reader.complaints() == []


def test_a_number_field_answers_in_a_sentence_and_returns_to_its_value(reader, labs):
    reader.open(RING)
    take_over(reader)
    field = reader.run("return document.querySelector('.lab-controls [type=number]')")
    reader.run("arguments[0].value = 1.5; arguments[0].dispatchEvent(new Event('change'))", field)
    assert reader.wait(f"return {ANSWER}") == 'The field "weight" takes a whole number.'
    assert field.get_property("value") == "1"
    press(reader, "add")
    assert reader.run(f"return {ANSWER}") == ""
    assert reader.complaints() == []


ANSWER = "document.querySelector('.lab-complaint').textContent"

SLIDE = """
const slider = document.querySelector(`${arguments[0]} .rl-slider`);
slider.value = slider.max * arguments[1];
slider.dispatchEvent(new Event("input"));
"""
"""Seeks a recording to a fraction of its duration."""

BOXES = """
return [...document.querySelectorAll(`${arguments[0]} .rl-stage g`)].map((one) => one.textContent)
  .filter((text) => /^(redis|sentinel)-/.test(text));
"""
"""Returns the text of each node in the drawing."""


def master_in(boxes):
    """Return the name of the server that is drawn as the master."""
    return next(box[:7] for box in boxes if box[7:].startswith("master"))


@pytest.mark.slow
@pytest.mark.xdist_group("browser")  # several Pyodides at once starve each other
@pytest.mark.timeout(600)
@pytest.mark.turns(20)
@pytest.mark.parametrize("page", [f"{lesson.name}.html" for lesson in lessons(ROOT)])
def test_every_recording_of_a_run_comes_alive(reader, site, labs, page):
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
        said = reader.run("return window.shown.querySelector('.lab-alive span').textContent")
        assert reader.run("return window.shown.hidden"), said
    assert reader.complaints() == []


RUN = """
import hashlib
from redislab import SentinelLab
with SentinelLab(seed=7, down_after_ms=1000) as lab:
    lab.writer(rate=20)
    lab.run_for(1)
    lab.kill(lab.master)
    lab.run_for(4)
    print(len(lab.journal), hashlib.sha256(lab.journal.to_json().encode()).hexdigest())
"""

ASK = """
(async () => {
const [source, done] = arguments;
const base = new URL("../alive/", location.href);
const about = await (await fetch(new URL("alive.json", base))).json();
const page = await import(new URL(about.page, base));
page.begin(about, base.href);
let text = "";
const charts = new URL(about.files.charts, base).href;
page.ask({ do: "run", view: "cells", cell: 1, source, charts }, (message) => {
  if (message.type === "output") text += message.text;
  if (message.type === "done" || message.type === "failed") done(text);
});
})()
"""


def test_a_seed_has_one_history_in_python_and_in_the_page(reader, labs, capsys):
    exec(RUN, {})
    here = capsys.readouterr().out
    reader.open("book/about.html")
    reader.browser.set_script_timeout(START_SECONDS * PATIENCE)
    assert reader.browser.execute_async_script(ASK, RUN) == here


def test_labs_run_without_a_network_once_one_has_run(chromium, site, labs):
    with open_server(site, 0) as server:
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        reader = Reader(chromium, f"http://127.0.0.1:{server.server_port}")
        reader.open(FIRST)
        take_over(reader)
        reader.wait("return window.redislabKept", START_SECONDS)
        server.shutdown()
        thread.join()
    chromium.refresh()
    assert reader.run("return document.querySelector('.lab-living')") is None
    take_over(reader)
    shows(reader, "redis-1 is killed")
