"""Browser tests of the site's usability: laptop and phone layouts, keyboard use, both themes."""

from itertools import product

import pytest

from book.tools.lessons import lessons, pages
from tests.book.conftest import LAPTOP_SIZE, PHONE_SIZE, ROOT
from tests.tiers import sweep

pytestmark = [pytest.mark.site, pytest.mark.browser]

PAGES = [f"{page}.html" for page in pages(ROOT)]
LESSONS = [f"{lesson.name}.html" for lesson in lessons(ROOT)]
TIMED_LESSONS = [f"{lesson.name}.html" for lesson in lessons(ROOT) if lesson.minutes is not None]
SAMPLE_LESSON = "notebooks/03-sentinel/automatic-failover.html"
CHART_LESSON = "notebooks/05-sharding/consistent-hashing.html"  # the sample has no plotly chart
FIRST_LESSON = "notebooks/01-measure/meet-redis.html"  # its first two frames have the same time
PAGE_HEIGHT_MAX = 20_000  # a lesson's height in laptop pixels; more is too long for one sitting
DEVICES = {"laptop": (LAPTOP_SIZE, ("light", "dark")), "phone": (PHONE_SIZE, ("dark", "light"))}


@pytest.mark.parametrize(
    ("page", "device"),
    sweep(
        product([*PAGES, "index.html", "search.html", "genindex.html"], DEVICES),
        always=[(SAMPLE_LESSON, "laptop"), (CHART_LESSON, "phone"), ("book/welcome.html", "phone")],
    ),
)
def test_a_page_can_be_read_in_both_themes(reader, page, device):
    """Open the page in a preselected theme, then switch to the other with the theme button."""
    size, themes = DEVICES[device]
    reader.open(page, size, themes[0])
    initial_colors = reader.run(CHART_FONT_COLORS_SCRIPT)
    for theme in themes:
        reader.turn_to(theme)
        assert reader.run("return document.documentElement.scrollWidth") <= size[0]
        if page in TIMED_LESSONS and size == LAPTOP_SIZE:
            assert reader.run("return document.documentElement.scrollHeight") <= PAGE_HEIGHT_MAX
        assert reader.run(MISSIZED_CHARTS_SCRIPT) == [], theme
        assert reader.run(LOW_CONTRAST_SCRIPT) == [], theme
    assert all(
        color != before
        for color, before in zip(reader.run(CHART_FONT_COLORS_SCRIPT), initial_colors, strict=True)
    )
    assert reader.run(UNLABELED_CONTROLS_SCRIPT) == []
    assert reader.browser_errors() == []


CHART_FONT_COLORS_SCRIPT = """
return [...document.querySelectorAll(".lab-chart")].map((box) =>
  box.querySelector(".main-svg") && box.querySelector(".js-plotly-plot").layout.font.color);
"""
"""Returns the font color of every chart, or null for a chart that is not drawn."""

MISSIZED_CHARTS_SCRIPT = """
return [...document.querySelectorAll(".lab-chart")].filter((box) => box.offsetParent)
  .map((box) => [box, box.querySelector(".main-svg").getBoundingClientRect()])
  .filter(([box, drawn]) => drawn.width > box.clientWidth + 1
    || Math.abs(drawn.height - box.clientHeight) > 2)
  .map(([box, drawn]) => [box.clientWidth, box.clientHeight, drawn.width, drawn.height]);
"""
"""Returns the charts that do not fit their boxes. On a phone, boxes grow to hold the legend."""

LOW_CONTRAST_SCRIPT = """
const parse = (text) => (text.match(/[\\d.]+/g) ?? []).map(Number);
const light = ([r, g, b]) => [r, g, b].map((c) => c / 255)
  .map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4))
  .reduce((sum, c, at) => sum + c * [0.2126, 0.7152, 0.0722][at], 0);
function ground(element) {
  for (let at = element; at; at = at.parentElement) {
    const color = parse(getComputedStyle(at).backgroundColor);
    if (color.length === 3 || color[3] > 0.9) return color;
  }
  return [255, 255, 255];
}
const faint = [];
for (const element of document.querySelectorAll(
  ".bd-article p, .bd-article li, .bd-article td, .bd-article th, .bd-article h1,"
  + ".bd-article h2, .bd-article h3, .bd-article pre span, .bd-article a, .bd-article code")) {
  const words = [...element.childNodes].some((node) => node.nodeType === 3 && node.data.trim());
  if (!words || !element.offsetParent || element.closest(".redislab-view, .lab-chart")) continue;
  const style = getComputedStyle(element);
  const [a, b] = [light(parse(style.color)), light(ground(element))].sort((x, y) => y - x);
  const ratio = (a + 0.05) / (b + 0.05);
  const what = `${element.tagName} ${element.textContent.slice(0, 40)}`;
  if (ratio < 4.5) faint.push(`${ratio.toFixed(1)} ${what}`);
}
return faint;
"""
"""Returns the text whose contrast ratio is below the 4.5 that WCAG requires."""

UNLABELED_CONTROLS_SCRIPT = """
const named = (e) => (e.getAttribute("aria-label") || e.title || e.textContent || "").trim()
  || [...(e.labels ?? [])].some((label) => label.textContent.trim())
  || e.getAttribute("placeholder") || e.querySelector("img[alt]:not([alt=''])");
return [...document.querySelectorAll("button, a[href], input, select, summary")]
  .filter((e) => e.type !== "hidden" && e.offsetParent && !named(e))
  .map((e) => e.outerHTML.slice(0, 120));
"""
"""Returns the controls that have no accessible name for screen readers."""


@pytest.mark.parametrize("page", sweep(LESSONS, always=[SAMPLE_LESSON, FIRST_LESSON]))
def test_predictions_uncover_their_outputs_and_replays_can_be_played(reader, page):
    reader.open(page)
    check_outputs_that_reveal_a_prediction_are_covered_until_it_is_made(reader)
    check_replays_play_pause_change_speed_and_seek(reader)


def check_replays_play_pause_change_speed_and_seek(reader):
    reader.run("document.querySelectorAll('.lab-cover button').forEach((one) => one.click())")
    # Solutions are collapsed, and some contain a replay.
    reader.run("document.querySelectorAll('article details').forEach((one) => { one.open = true })")
    views = reader.run(
        "return [...document.querySelectorAll('.redislab-view .rl-player')]"
        ".filter((bar) => !bar.hidden).map((bar) => bar.parentElement)"
    )
    assert views or not reader.run("return document.querySelector('.redislab-view .rl-player')")
    for view in views:
        # A view that asks for a prediction plays only after the prediction is submitted.
        reader.run(
            "const form = [...arguments[0].querySelectorAll('form')]"
            ".find((one) => !one.hidden && one.querySelector('select[required]'));"
            "if (!form) return;"
            "form.querySelectorAll('select').forEach((one) => { one.selectedIndex = 1 });"
            "form.querySelector('.rl-commit').click()",
            view,
        )
        # Seek to the beginning by keyboard: focus the slider and press Home.
        slider = reader.run("return arguments[0].querySelector('.rl-slider')", view)
        reader.run("arguments[0].scrollIntoView({block: 'center'})", view)
        reader.run("arguments[0].focus()", slider)
        slider.send_keys("\ue011")  # Home
        position_script = "return Number(arguments[0].querySelector('.rl-slider').value)"
        assert reader.run(position_script, view) == 0
        # Step forward and back by keyboard.
        slider.send_keys("\ue014")  # right arrow
        stepped = reader.run(position_script, view)
        assert stepped > 0
        slider.send_keys("\ue012")  # left arrow
        assert reader.run(position_script, view) == 0
        # Play at the highest speed, and pause unless the replay has already ended.
        reader.run(
            "const speed = arguments[0].querySelector('.rl-speed select');"
            "speed.selectedIndex = speed.options.length - 1;"
            "speed.dispatchEvent(new Event('change'))",
            view,
        )
        play = reader.run("return arguments[0].querySelector('.rl-play')", view)
        click_once_settled(play)
        reader.run("window.shown = arguments[0]", view)
        if reader.run("return window.shown.hidden || window.shown.dataset.alive === 'starting'"):
            # A still picture has nothing to replay, so Play starts its lab.
            assert float(slider.get_attribute("max")) < 0.1
            live_slider = "window.shown.parentElement.querySelector('.lab-living .rl-slider')"
            reader.wait(f"return {live_slider}?.max > 1", 120)
            continue
        reader.wait("return Number(window.shown.querySelector('.rl-slider').value) > 0")
        pausing = play.get_attribute("aria-label").startswith("Pause")
        if pausing:
            click_once_settled(play)
        reader.wait("return window.shown.querySelector('.rl-play').ariaLabel.startsWith('Play')")
    assert reader.browser_errors() == []


def click_once_settled(button):
    """Click a button, which moves while the picture above it changes its height."""
    from selenium.common import ElementClickInterceptedException
    from selenium.webdriver.support.wait import WebDriverWait

    wait = WebDriverWait(button, 10, ignored_exceptions=[ElementClickInterceptedException])
    wait.until(lambda each: each.click() is None)


def check_outputs_that_reveal_a_prediction_are_covered_until_it_is_made(reader):
    covers = "return [...document.querySelectorAll('.lab-cover')].length"
    first = reader.run(covers)
    assert first > 0
    hidden = (
        "return [...document.querySelectorAll('.lab-waits > :not(.lab-cover)')]"
        ".every((one) => getComputedStyle(one).visibility === 'hidden')"
    )
    assert reader.run(hidden)
    # Submit the first prediction by keyboard: the first choice, or a number.
    # If two questions come in a row, the covers belong to the second.
    question_cell = reader.run(
        "const cells = [...document.querySelectorAll('.cell.tag_asks, .cell.tag_waits')];"
        "return cells[cells.findIndex((one) => one.classList.contains('tag_waits')) - 1]"
    )
    field = reader.run("return arguments[0].querySelector('input')", question_cell)
    reader.run("arguments[0].scrollIntoView({block: 'center'}); arguments[0].focus()", field)
    field.send_keys(" " if field.get_attribute("type") == "radio" else "33")
    commit = reader.run("return arguments[0].querySelector('.rl-commit')", question_cell)
    commit.send_keys("\ue007")  # Enter
    reader.wait(f"return (() => {{ {covers} }})() < {first}")
    assert (
        reader.run(
            "return [...document.querySelectorAll('.rl-kind-check .rl-verdict')]"
            ".filter((one) => one.textContent.includes('You said')).length"
        )
        == 1
    )
    # Give up on the last question: its check reveals the answer, and its covers disappear.
    rest = reader.run(covers)
    reader.run(
        "[...document.querySelectorAll('.rl-verdict button')].at(-1).click();"
        "document.querySelectorAll('.lab-cover button').forEach((one) => one.click())"
    )
    assert reader.run(covers) == 0
    assert rest < first
    assert "The answer:" in reader.run(
        "return [...document.querySelectorAll('.rl-verdict')].at(-1).textContent"
    )
    assert reader.browser_errors() == []


def test_phone_menu_opens_and_navigates_to_a_lesson(reader):
    reader.open(PAGES[0], PHONE_SIZE)
    toggle = reader.run("return document.querySelector('.primary-toggle')")
    toggle.click()
    reader.wait(
        "return document.querySelector('.bd-sidebar-primary, #pst-primary-sidebar-modal')"
        ".getBoundingClientRect().left >= 0"
    )
    reader.run("document.querySelector('.bd-links summary').click()")
    link = reader.wait(
        "return [...document.querySelectorAll('.bd-links a')].find((a) => a.checkVisibility()"
        f" && a.href.endsWith('{LESSONS[0]}'))"
    )
    reader.run("arguments[0].click()", link)
    reader.wait(f"return location.pathname.endsWith('{LESSONS[0]}')")
    assert reader.run("return document.querySelector('h1').textContent")


def test_the_search_finds_a_word_of_the_glossary(reader):
    reader.open("search.html?q=throughput")
    reader.wait("return document.querySelectorAll('#search-results li').length > 0")
    # The excerpts show the text around each match, not the page's table of contents.
    reader.wait("return document.querySelectorAll('#search-results .context').length > 3")
    excerpts = reader.run("return document.querySelector('#search-results').innerText")
    assert "Contents" not in excerpts
    assert reader.browser_errors() == []


def test_the_theme_button_changes_the_theme(reader):
    reader.open(PAGES[0], LAPTOP_SIZE, "light")
    modes = set()
    for _ in range(3):
        reader.turn()
        modes.add(reader.run("return document.documentElement.dataset.mode"))
    assert modes == {"auto", "dark", "light"}
