"""Every slider figure of the built lessons follows the keyboard and the mouse, and fits a phone."""

import json
import re

import pytest
from selenium.webdriver import ActionChains, Keys

from book.tools.lessons import lessons
from redislab.views import Bar, Figure, Outcome, Recording, Slider, recording_html
from tests.book.conftest import LAPTOP_SIZE, PHONE_SIZE, ROOT, Reader
from tests.tiers import sweep
from tests.views.test_sliders import LESSONS_WITH_FIGURES

pytestmark = pytest.mark.browser

SIZES = {"laptop": LAPTOP_SIZE, "phone": PHONE_SIZE}
RECORDING_TAG = '<script type="application/json">'
TOPOLOGY_WORDS = re.compile(
    r"\b(partition|rings?|ketama|quorum|replicas|Sentinels|nodes|proxy|migrating)\b", re.IGNORECASE
)
# These chart a quantity for up to hundreds of nodes.
TOO_LARGE_TO_DRAW = {
    "What fills a PING as the cluster grows?",
    "How fast does news spread in a bigger cluster?",
}

# Go through every position of a figure's sliders, and report what is on screen at each.
WALK_SCRIPT = """
const [figure] = arguments;
const inputs = [...figure.querySelectorAll('input')];
const box = (element) => element.getBoundingClientRect();
const isOutside = (one) => box(one).width
  && (box(one).left < box(figure).left || box(one).right > box(figure).right);
const overlap = (a, b) => Math.min(a.right, b.right) > Math.max(a.left, b.left)
  && Math.min(a.bottom, b.bottom) > Math.max(a.top, b.top);
function collisions() {
  const selector = '[data-role] > :is(text, circle), .rl-scale span span';
  const parts = [...figure.querySelectorAll(selector)];
  return parts.filter((one) => parts.some((other) => one.parentNode !== other.parentNode
    && overlap(box(one), box(other)))).map((one) => one.parentNode.textContent);
}
function walk([setting, ...rest]) {
  if (!setting) return [{
    sentence: figure.querySelector('.rl-sentence').textContent,
    picture: figure.querySelector('.rl-picture').innerHTML,
    outside: [...figure.querySelectorAll('*')].filter(isOutside).map((one) => one.outerHTML),
    sliders: inputs.map((one) => [box(one).left, box(one).top - box(figure).top, box(one).width]),
    height: box(figure).height,
    collisions: collisions(),
  }];
  const input = setting.querySelector('[type=range]');
  if (!input) return [...setting.querySelectorAll('label')].flatMap((button) => {
    button.click();
    return walk(rest);
  });
  return Array.from({ length: Number(input.max) + 1 }, (_, at) => {
    input.value = at;
    input.dispatchEvent(new Event('input'));
    return walk(rest);
  }).flat();
}
return walk([...figure.querySelector('.rl-settings').children]);
"""

BUTTONS_SCRIPT = """
return [...arguments[0].querySelector('.rl-settings').children].map((setting) =>
  [...setting.querySelectorAll('label:has([type=radio])')].map((one) => one.innerText));
"""

# The visible text and the height of each covered output that has a picture.
COVERS_SCRIPT = """
const picture = '.lab-chart, .lab-timeline, .rl-stage:not(.rl-kind-predict *, .rl-kind-check *)';
return [...document.querySelectorAll('.lab-waits')].filter((one) => one.querySelector(picture))
  .map((one) => [one.innerText.trim().replace(/\\s+/g, ' '), one.offsetHeight]);
"""


@pytest.fixture(scope="module")
def figures(site):
    """Return the recordings of each lesson's figures, from the built pages."""
    found = {}
    for lesson in lessons(ROOT):
        page = (site / f"{lesson.name}.html").read_text(encoding="utf-8")
        texts = [part.partition("</script>")[0] for part in page.split(RECORDING_TAG)[1:]]
        sliders = [text for text in texts if json.loads(text).get("kind") == "slider"]
        found[lesson.name] = [Recording.from_json(text) for text in sliders]
    return found


def crowded_scale(length):
    """Return a figure whose scale ends at this value, which a lesson might measure."""

    def draw(divisor):
        return Outcome(f"Divided by {divisor}.", Bar("wait", length / divisor))

    slider = Slider("divisor", [1, 2])
    return Figure(f"Up to {length}", draw, slider, unit="ms", source="Made up.").recording


@pytest.fixture
def open_figures(figures, chromium, tmp_path):
    """Return a function that opens all figures on one page, as a notebook's output has them."""
    recordings = [each for lesson in figures.values() for each in lesson]
    recordings += map(crowded_scale, (0.016, 120, 160, 1000, 8000, 20_000))
    page = tmp_path / "figures.html"
    head = (
        '<!doctype html><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
    )
    body = "".join(map(recording_html, recordings))
    # The margin is that of a lesson's page on a phone.
    page.write_text(f'{head}<body style="margin: 16px">{body}', encoding="utf-8")

    def open_page(size):
        metrics = {"width": size[0], "height": size[1], "deviceScaleFactor": 1, "mobile": False}
        chromium.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
        chromium.get(page.as_uri())
        drawn = "document.querySelectorAll('.rl-sentence:not(:empty)').length"
        Reader(chromium, "").wait(f"return {drawn} === {len(recordings)}")
        elements = chromium.find_elements("css selector", ".rl-kind-slider")
        return list(zip(elements, recordings, strict=True))

    return open_page


def test_each_lesson_outside_chapter_6_shows_a_figure(figures):
    assert [lesson.name for lesson in LESSONS_WITH_FIGURES if not figures[lesson.name]] == []


@pytest.mark.parametrize("size", sweep(SIZES, always=["phone"]))
def test_every_position_of_every_figure_is_drawn_in_place(open_figures, chromium, size):
    for element, recording in open_figures(SIZES[size]):
        seen, title = chromium.execute_script(WALK_SCRIPT, element), recording.title
        sentences = [outcome["sentence"] for outcome in recording.meta["outcomes"]]
        assert [each["sentence"] for each in seen] == sentences, title
        assert len(set(sentences)) > 1, title
        assert len({each["picture"] for each in seen}) > 1, title
        assert not any("NaN" in each["picture"] for each in seen), title
        assert [part for each in seen for part in each["outside"] + each["collisions"]] == [], title
        assert all(each["sliders"] == seen[0]["sliders"] for each in seen), title
        assert len({round(each["height"]) for each in seen}) == 1, title
        buttons = chromium.execute_script(BUTTONS_SCRIPT, element)
        for labels, slider in zip(buttons, recording.meta["sliders"], strict=True):
            assert labels == (slider["texts"] if slider["is_choice"] else []), title


def test_every_figure_that_speaks_of_a_topology_draws_it(figures):
    undrawn = set()
    for figure in (each for lesson in figures.values() for each in lesson):
        meta = figure.meta
        words = [figure.title, meta["source"], *(each["label"] for each in meta["sliders"])]
        kinds = [{mark["kind"] for mark in outcome["marks"]} for outcome in meta["outcomes"]]
        is_drawn = all(each & {"network", "circle"} for each in kinds)
        if TOPOLOGY_WORDS.search(" ".join(words)) and not is_drawn:
            undrawn.add(figure.title)
    assert undrawn == TOO_LARGE_TO_DRAW


@pytest.mark.parametrize("count", sweep([1, None], always=[1]))
def test_every_figure_follows_the_keyboard(open_figures, count):
    opened = open_figures(LAPTOP_SIZE)
    for is_choice in (False, True):
        alike = [each for each in opened if each[1].meta["sliders"][-1]["is_choice"] == is_choice]
        assert alike
        for element, recording in alike[:count]:
            for setting in element.find_elements("css selector", ".rl-settings > *"):
                control = setting.find_element("css selector", "input")
                control.send_keys(Keys.HOME if setting.tag_name == "label" else Keys.SPACE)
            control.send_keys(Keys.ARROW_RIGHT)
            meta, sentence = recording.meta, element.find_element("css selector", ".rl-sentence")
            assert sentence.get_attribute("textContent") == meta["outcomes"][1]["sentence"]
            if not is_choice:
                assert control.get_attribute("aria-valuetext") == meta["sliders"][-1]["texts"][1]


@pytest.mark.parametrize(
    "name",
    sweep(
        [each.name for each in lessons(ROOT)],
        always=["notebooks/05-sharding/limits-of-gossip", "notebooks/07-caching/locks"],
    ),
)
def test_covered_figure_takes_room_and_gives_nothing_away(reader, site, name):
    reader.open(f"{name}.html", PHONE_SIZE)
    covers = reader.run(COVERS_SCRIPT)
    assert len(covers) == (site / f"{name}.html").read_text(encoding="utf-8").count("tag_figure")
    for text, height in covers:
        assert text == "A figure appears here after your prediction. Uncover"
        assert height > 80


def test_figure_on_a_lesson_page_follows_a_drag_without_python_and_prints(reader, figures):
    name = "notebooks/05-sharding/consistent-hashing"
    reader.open(f"{name}.html")
    reader.run("document.querySelector('.lab-cover button')?.click()")
    figure = reader.browser.find_element("css selector", ".rl-kind-slider")
    reader.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", figure)
    sentence = figure.find_element("css selector", ".rl-sentence")
    for slider in figure.find_elements("css selector", "input"):
        drag = ActionChains(reader.browser, duration=0).click_and_hold(slider)
        drag.move_by_offset(slider.size["width"] // 2, 0).release().perform()
    outcomes = figures[name][0].meta["outcomes"]
    assert sentence.text == outcomes[-1]["sentence"]
    assert not reader.run(
        "return performance.getEntriesByType('resource').some((one) => /worker/.test(one.name))"
    )

    reader.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": "print"})
    assert sum(outcome["sentence"] in figure.text for outcome in outcomes) > 1
    assert reader.browser_errors() == []


def test_key_figure_follows_typing_without_python(reader):
    reader.open("notebooks/04-cluster/slots-and-redirection.html", PHONE_SIZE)
    figure = reader.browser.find_element("css selector", ".rl-kind-keyslot")
    field = figure.find_element("css selector", "input")
    field.clear()
    field.send_keys("city")
    assert "= 11479" in figure.text
    assert "redis-3" in figure.find_element("css selector", ".rl-key-owner").text
    tag = "<b>" + "x" * 60
    field.send_keys(f"{{{tag}}}")
    assert figure.find_element("css selector", "mark").text == tag
    stage = figure.find_element("css selector", ".rl-stage")
    assert stage.get_property("scrollWidth") == stage.get_property("clientWidth")
    assert not reader.run(
        "return performance.getEntriesByType('resource').some((one) => /worker/.test(one.name))"
    )
    assert reader.browser_errors() == []
