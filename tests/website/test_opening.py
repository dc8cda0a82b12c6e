"""Every opening lab begins with few controls and tells its story, and "Explore" brings the rest."""

# ruff: noqa: T201

import pytest

from book.tools.lessons import lessons
from tests.book.conftest import ROOT
from tests.website.visitor import WELCOME_PAGE, Visitor

pytestmark = [
    pytest.mark.site,
    pytest.mark.browser(newcomer=True, autoplay=True),
    pytest.mark.usefixtures("labs"),
]

CONTROLS_MAX = 8
FIRST_LESSON = "notebooks/01-measure/meet-redis.html"
FORMS = {"notebooks/06-choosing/which-mode"}  # whose fields are the picture
WITH_PROMPT = {"build-a-cluster", "on-call"}  # besides those that ask for it in `meta.opening`
WAITING = {"on-call"}  # a game

HELPERS_SCRIPT = r"""
addEventListener('redislab:drawn', ({target, detail}) => { target.view = detail.view; });
window.nextFrames = async () => {
  for (const _ of [1, 2, 3]) await new Promise(requestAnimationFrame);
};
window.shown = (selector, within = lab) => [...within.querySelectorAll(selector)]
  .filter((each) => each.checkVisibility({visibilityProperty: true}));
// What is drawn in the picture doesn't count, nor does a prompt that the story is about.
window.controls = () => shown('button, select, input')
  .filter((each) => !each.closest('.rl-talk, .rl-cli'))
  .map((each) => each.ariaLabel ?? each.textContent);
window.missing = (names) => names.filter((name) => /^[A-Z][a-z]/.test(name)
  && !shown('button, label, .rl-field > span').some((each) => each.textContent === name));

// Draw a page's opening lab and its paragraphs in this page, which is far cheaper than loading it.
window.openLab = async (address, module) => {
  const page = new DOMParser().parseFromString(await (await fetch(address)).text(), 'text/html');
  const holder = page.querySelector('.redislab-view').closest('.cell, [data-acts]');
  if (holder.matches('section section *')) throw new Error('no lab before the first heading');
  const section = document.querySelector('.bd-article > section');
  section.replaceChildren(...holder.parentElement.querySelectorAll(':scope > :not(section)'));
  localStorage.clear();
  await (await import(module)).mountAll(holder);
  window.lab = holder.querySelector('.redislab-view');
  lab.scrollIntoView({behavior: 'instant'});
  await nextFrames();
  return lab.view.player;
};
"""

LOOK_SCRIPT = r"""
const player = await openLab(...arguments);
const {meta} = player.recording;
const isStill = !player.playing && player.index === (meta.open ?? player.index);
// A paragraph that mentions "Explore" may name what is behind it.
const paragraphs = shown(':scope > p', lab.closest('section'))
  .filter((each) => !/Explore/.test(each.textContent));
let unnamed = missing(paragraphs.flatMap((each) => shown('em', each)).map((em) => em.textContent)
  .filter((words) => !words.endsWith('.')));
const hasPrompt = shown('.rl-cli').length > 0;
const unquoted = new Set();
const words = [...paragraphs, ...shown('.rl-hint')].map((each) => each.textContent).join();
if (/\bprompt\b|type commands/.test(words) && !hasPrompt) unquoted.add('the prompt');
let most = controls();
for (const at of player.story.keys()) {
  player.showStep(at);
  const text = shown('.rl-caption, .rl-hint').map((each) => each.textContent).join();
  const quoted = [...text.matchAll(/“(.+?)”/g)].map(([, name]) => name);
  for (const name of missing(quoted)) unquoted.add(name);
  if (controls().length > most.length) most = controls();
}
unnamed = missing(unnamed); // an action may wait for the end of the story
player.seek(0);
const slider = lab.querySelector('.rl-slider').getBoundingClientRect();
const isTime = (text) => text.matches('.rl-tick') || /^[\d.]+ s$/.test(text.textContent);
const axes = shown('svg').filter((svg) => shown('text', svg).filter(isTime).length > 1)
  .map((svg) => svg.getBoundingClientRect())
  .map(({top, bottom}) => top < slider.top + 16 && slider.top + 16 < bottom);
const simple = controls();
findButton('Explore', lab).click();
return {
  isStill: Boolean(isStill), hidden: [...unnamed, ...unquoted], most, axes, simple, hasPrompt,
  asksForPrompt: Boolean(meta.opening?.prompt),
  clock: lab.querySelector('.rl-clock').textContent,
  explored: controls(),
};
"""

PLAYS_SCRIPT = """
const player = await openLab(...arguments);
return player.playing && player.stepIndex === 0;
"""

FOLLOW_LINK_SCRIPT = """
await openLab(arguments[0], arguments[1]);
return arguments[2].map((name) => {
  const passage = lab.closest('section').appendChild(document.createElement('p'));
  passage.innerHTML = `<a href="#opening-lab">the lab</a> <em>${name}</em>`;
  passage.firstChild.click();
  return [missing([name]), lab.closest('.cell').dataset.opening];
});
"""


def test_every_opening_lab_begins_simple_and_tells_its_story(chromium, address):
    page = Visitor(chromium, address)
    page.on_each_page(HELPERS_SCRIPT)
    page.open(FIRST_LESSON)
    check_story_plays_once_and_only_in_sight(page)
    check_first_lesson_shows_no_unexplained_terms(page)
    check_choice_is_remembered_and_can_be_undone(page)

    module = f"{address}/_static/redislab/redislab-view.js"
    names = [lesson.name for lesson in lessons(ROOT) if lesson.name not in FORMS]
    pages = {name.split("/")[-1]: f"{address}/{name}.html" for name in names}
    pages["welcome"] = f"{address}/{WELCOME_PAGE}"
    waiting = {name for name, url in pages.items() if not page.run(PLAYS_SCRIPT, url, module)}
    requests = page.run("return performance.getEntriesByType('resource').map(({name}) => name)")
    assert [url for url in requests if "/alive/" in url] == [f"{address}/alive/alive.json"]

    reduce = {"name": "prefers-reduced-motion", "value": "reduce"}
    chromium.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [reduce]})
    labs = {name: page.run(LOOK_SCRIPT, url, module) for name, url in pages.items()}
    problems = {name: found for name, lab in labs.items() if (found := [*problems_of(name, lab)])}
    print(*(f"{name}: {found}" for name, found in problems.items()), sep="\n")
    print(f"{len(labs) - len(problems)} of {len(labs)} opening labs begin simple")
    assert waiting == WAITING
    assert problems == {}

    named = ["Strategy", "Take over"]
    shown = page.run(FOLLOW_LINK_SCRIPT, pages["cache-aside"], module, named)
    assert shown == [[[], "simple"], [[], "explored"]]


def problems_of(name, lab):
    if len(lab["most"]) > CONTROLS_MAX:
        yield f"too many controls: {lab['most']}"
    if lab["hidden"]:
        yield f"a text names what is hidden: {lab['hidden']}"
    if lab["hasPrompt"] != (name in WITH_PROMPT or lab["asksForPrompt"]):
        yield "the prompt is hidden although it is needed, or the reverse"
    if lab["axes"] != [True]:
        yield f"not one time axis with the slider on it: {lab['axes']}"
    if not lab["clock"].startswith(("0.0 s", "0 s", "step 1 ")):
        yield f"the clock starts at {lab['clock']}"
    if not lab["isStill"]:
        yield "it doesn't show its still frame, despite reduced motion"
    if not {*lab["simple"], "Speed"} <= set(lab["explored"]):
        yield f"Explore leaves only {lab['explored']}"


def check_story_plays_once_and_only_in_sight(page):
    page.run("window.lab = document.querySelector('.redislab-view')")
    scroll = "scrollTo({top: arguments[0], behavior: 'instant'}); await nextFrames();"
    is_playing = "return lab.view.player.playing"
    page.wait(is_playing)
    assert [page.run(scroll + is_playing, top) for top in (3000, 0)] == [False, True]
    page.run("lab.view.player.setSpeed(60)")
    page.wait("const {playing, index, last} = lab.view.player; return !playing && index === last")
    assert [page.run(scroll + is_playing, top) for top in (3000, 0)] == [False, False]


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
        assert [term for term in ("p99", "cache-aside", "GET") if term in text] == []
        assert ("Flush the cache" in text) == (seconds > 0)


def check_choice_is_remembered_and_can_be_undone(page):
    for is_explored in (True, False):
        page.press("Explore")
        assert ("p99" in shown_text(page)) == is_explored
        page.go(FIRST_LESSON)
        page.wait_until_drawn()
        assert ("p99" in shown_text(page)) == is_explored
