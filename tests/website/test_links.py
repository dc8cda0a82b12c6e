"""Links to runs on the built website: copied from a lesson, and opened in a browser."""

import html
import json
import re
from dataclasses import replace

import pytest

from redislab.views.core.experiment_view import ExperimentView
from redislab.views.core.links import Link
from redislab.views.resume import resume_recording
from tests.views.link_samples import assert_same_state, facts, lab_of, opened, packed
from tests.views.monkey import recordings_in
from tests.website.visitor import LAB_TIMEOUT_SECONDS, Visitor

pytestmark = pytest.mark.browser

LESSON = "notebooks/03-sentinel/automatic-failover.html"
REFUSE_CLIPBOARD = """
navigator.clipboard.writeText = () => Promise.reject(new Error("denied"));
document.execCommand = () => false;
"""
OPEN_WITHOUT_TIME = """
const { address, whatThereIs } = window.redislabLabs;
const { openRun } = await import(new URL((await whatThereIs()).run, address));
const run = { kind: "sentinel", scenario: '{"version": 1, "seconds": 86400}' };
const place = document.body.appendChild(document.createElement("div"));
return openRun(place, run, { secondsMax: 0.001 }).catch((error) => error.message);
"""


def is_real_time(recording):
    return recording.meta.get("controls", {}).get("real_time")


def copy_shown_link(visitor, lab):
    """Press "Copy link" in a browser that refuses the clipboard, and return the link it shows."""
    visitor.run(REFUSE_CLIPBOARD)
    closed = f"{lab} .rl-more-button[aria-expanded=false]"
    visitor.run("document.querySelector(arguments[0])?.click()", closed)
    visitor.run("document.querySelector(arguments[0]).click()", f"{lab} .rl-copy-link")
    visitor.wait_for_text("copy the link from here", f"{lab} .rl-status")
    return visitor.run("return document.activeElement.value")


@pytest.mark.site
def test_every_recorded_lab_has_a_link(site):
    pages = [*site.glob("notebooks/*/*.html"), *site.glob("book/*.html")]
    pattern = re.compile(r'class="redislab-view"[^>]* data-link="([^"]*)"')
    texts = [text for page in pages for text in pattern.findall(page.read_text("utf-8"))]
    offers = [json.loads(html.unescape(text)) for text in texts]
    assert len(offers) == len(list(recordings_in(site))) > 0
    assert [
        each for each in offers if "real servers" not in each.get("problem", "real servers")
    ] == []


@pytest.mark.exhaustive
@pytest.mark.site
def test_link_of_every_recorded_lab_opens_the_same_state(site):
    problems = []
    for name, recording in recordings_in(site):
        if is_real_time(recording):
            continue
        link, frames = Link.of(recording), recording.frames
        for frame in (frames[len(frames) // 2], frames[-1]):
            taken_over = resume_recording(recording, frame.time)
            try:
                with opened(replace(link, time=round(frame.time, 6)).fragment()) as view:
                    assert facts(view)["done"] == facts(taken_over)["done"]
                    assert facts(view)["nodes"] == facts(taken_over)["nodes"]
                    if frame is frames[-1] and not isinstance(view, ExperimentView):
                        assert_same_state(view.recording.frames, frame)
            except (AssertionError, ValueError) as error:
                problems.append(f"{name} at {frame.time} s: {error}")
            if lab_of(taken_over) is not None:
                lab_of(taken_over).close()
    assert not problems, "\n".join(problems)


@pytest.mark.site
@pytest.mark.usefixtures("labs")
def test_copied_link_opens_the_same_moment_and_a_damaged_one_says_so(chromium, address):
    visitor = Visitor(chromium, address)
    visitor.open(LESSON)
    end = "new KeyboardEvent('keydown', {key: 'End'})"
    visitor.run(f"document.querySelector('[data-link]').dispatchEvent({end})")
    caption = visitor.text("[data-link] .rl-caption")
    link = copy_shown_link(visitor, "[data-link]")
    page, _, fragment = link.removeprefix(f"{address}/").partition("#")

    visitor.go(f"{page}?embed#{fragment}")
    visitor.wait("return document.querySelector('#run-page[data-state=open]')", LAB_TIMEOUT_SECONDS)
    assert visitor.text(".rl-caption") == caption != ""
    assert "paused" in visitor.text(".rl-player")
    visible = (
        "return [...document.body.children].filter((e) => e.checkVisibility()).map((e) => e.id)"
    )
    assert visitor.run(visible) == ["run-page"]
    again = Link.parse(copy_shown_link(visitor, ".lab-living"))
    assert again.time == pytest.approx(Link.parse(link).time, abs=0.01)

    visitor.run("location.hash = arguments[0]", fragment[:-9])
    visitor.wait_for_text("The link is incomplete", "#run-page")
    assert visitor.text(".lab-living") == ""
    assert "no progress for 0.001 seconds" in visitor.run(OPEN_WITHOUT_TIME)
    assert visitor.browser_errors() == []


@pytest.mark.site
@pytest.mark.usefixtures("labs")
def test_long_replay_shows_its_progress_and_can_be_stopped(chromium, address):
    run = {"version": 1, "lab": "cluster", "seconds": 3600}
    visitor = Visitor(chromium, address)
    visitor.go(f"book/run.html#{packed({'kind': 'cluster', 'run': run}, '3600')}")
    status = "document.querySelector('.run-status')?.textContent"
    visitor.wait(f"return /Replaying the run: .*%/.test({status})", LAB_TIMEOUT_SECONDS)
    visitor.run("document.querySelector('.run-status button').click()")
    visitor.wait_for_text("You stopped it", "#run-page")
    assert visitor.browser_errors() == []
