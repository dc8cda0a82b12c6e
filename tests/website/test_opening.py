"""Every opening lab begins with few controls, and "Explore" brings the rest."""

# ruff: noqa: T201

import pytest

from book.tools.lessons import lessons
from tests.book.conftest import ROOT
from tests.website.visitor import Visitor

pytestmark = [
    pytest.mark.site,
    pytest.mark.browser(newcomer=True),
    pytest.mark.usefixtures("labs"),
]

CONTROLS_MAX = 8
FIRST_LESSON = "notebooks/01-measure/meet-redis.html"
FORMS = {"notebooks/06-choosing/which-mode"}  # whose fields are the picture

# What is drawn in the picture doesn't count, nor does a prompt that the story is about.
CONTROLS_SCRIPT = """
const controls = '.redislab-view :is(button, select, input)';
window.controlsIn = (cell) => [...cell.querySelectorAll(controls)]
  .filter((each) => each.checkVisibility() && !each.closest('.rl-talk, .rl-cli'))
  .map((each) => each.ariaLabel ?? each.textContent);
"""

# Draw a lesson's opening lab in this page, which is far cheaper than loading the lesson.
OPEN_LAB_SCRIPT = """
const text = await (await fetch(arguments[0])).text();
const lesson = new DOMParser().parseFromString(text, 'text/html');
const cell = lesson.querySelector('.redislab-view').closest('.cell');
if (cell.matches('section section *')) throw new Error('there is no lab before the first heading');
document.querySelector('.cell:has(.redislab-view)').replaceWith(cell);
localStorage.clear();
await (await import(arguments[1])).mountAll(cell);
await new Promise(requestAnimationFrame);
const look = () => [controlsIn(cell), Boolean(cell.querySelector('.rl-cli')?.checkVisibility())];
const simple = look();
findButton('Explore', cell)?.click();
return [simple, look()];
"""


def test_every_opening_lab_begins_with_few_controls(chromium, address):
    page = Visitor(chromium, address)
    page.on_each_page(CONTROLS_SCRIPT)
    page.open(FIRST_LESSON)
    check_first_lesson_shows_no_unexplained_terms(page)
    check_choice_is_remembered_and_can_be_undone(page)

    module = f"{address}/_static/redislab/redislab-view.js"
    names = [lesson.name for lesson in lessons(ROOT) if lesson.name not in FORMS]
    labs = {name: page.run(OPEN_LAB_SCRIPT, f"{address}/{name}.html", module) for name in names}
    crowded = {name: shown for name, ((shown, _), _) in labs.items() if len(shown) > CONTROLS_MAX}
    print(f"{len(labs) - len(crowded)} of {len(labs)} opening labs have few controls")
    assert crowded == {}
    for name, ((simple, _), (explored, _)) in labs.items():
        assert set(simple) - set(explored) == {"Explore"}, name
        assert {"Speed", "Simple view"} <= set(explored), name
    with_prompt = [name.split("/")[-1] for name, ((_, prompt), _) in labs.items() if prompt]
    assert with_prompt == ["build-a-cluster", "on-call"]


def shown_text(page):
    return page.run("return document.querySelector('.redislab-view').innerText")


def check_first_lesson_shows_no_unexplained_terms(page):
    for seconds in (0, 1000):
        page.run(
            "const slider = document.querySelector('.rl-slider');"
            "slider.value = arguments[0]; slider.dispatchEvent(new Event('input'))",
            seconds,
        )
        text = shown_text(page)
        assert ("not in use" in text) == (seconds == 0)
        assert [term for term in ("p99", "cache-aside", "Skip ahead", "GET") if term in text] == []
    assert "Flush the cache" in text


def check_choice_is_remembered_and_can_be_undone(page):
    for label, is_explored in (("Explore", True), ("Simple view", False)):
        page.press(label)
        assert ("p99" in shown_text(page)) == is_explored
        page.go(FIRST_LESSON)
        page.wait_until_drawn()
        assert ("p99" in shown_text(page)) == is_explored
