"""Every lesson on the first screen, as slides and on paper."""

import nbformat
import pytest
from selenium.webdriver.common.keys import Keys

from book.tools.lessons import lessons
from tests.book.conftest import PHONE_SIZE, ROOT
from tests.tiers import sweep
from tests.website.visitor import WELCOME_PAGE

pytestmark = pytest.mark.browser

LESSONS = lessons(ROOT)
# Two of the lessons with the tallest labs, and the one without a player.
CI_LESSONS = [x for x in LESSONS if x.path.stem in {"automatic-failover", "locks", "which-mode"}]
SMALL_LAPTOP_SIZE = (1280, 800)
SMALL_PHONE_SIZE = (390, 800)
LESSON_WITHOUT_PLAYER = "notebooks/06-choosing/which-mode"  # it opens with a form
HIDDEN_CODE_TAGS = {"parameters", "injected-parameters", "hide-input"}
CLUSTER_LESSON = "notebooks/04-cluster/slots-and-redirection.html"

# JavaScript that defines the global `visible`.
HELPERS_SCRIPT = """
window.visible = (selector) => [...document.querySelectorAll(selector)]
  .filter((element) => element.checkVisibility({visibilityProperty: true}));
"""

# Whether the opening lab shows all of this part without scrolling, with nothing on top of it.
ON_FIRST_SCREEN_SCRIPT = """
const part = visible('.redislab-view')[0].querySelector(arguments[0]);
const {left, right, top, bottom} = part.getBoundingClientRect();
return scrollY === 0 && top >= 0 && bottom <= innerHeight
  && part.contains(document.elementFromPoint((left + right) / 2, (top + bottom) / 2));
"""

# The height of each lab, without the panel of "Explore", plus that of the site's header.
LAB_HEIGHTS_SCRIPT = """
const header = document.querySelector('.bd-header-article').offsetHeight;
return [...document.querySelectorAll('.redislab-view:has(.rl-cli, .rl-featured > *)')]
  .map((lab) => [lab, lab.querySelector('.rl-more').offsetHeight])
  .map(([lab, panel]) => [lab.ariaLabel, header + lab.offsetHeight - panel]);
"""

# Press the right arrow key until the last slide, and return what each slide displays.
WALK_SLIDES_SCRIPT = """
const pictures = '.cell_output :is(.redislab-view, .lab-chart, .lab-timeline)';
const views = [...document.querySelectorAll(pictures)]
  .filter((view) => !view.closest('#exercises, details'));
const slides = [];
for (let counter; counter !== (counter = visible('.lab-slide-counter')[0].textContent);) {
  slides.push({
    counter,
    kind: document.documentElement.dataset.slide,
    views: views.flatMap((view, index) => (view.checkVisibility() ? [index] : [])),
    page: visible('.bd-links, .bd-toc, .lab-cell-bar, #exercises').length,
  });
  document.activeElement.dispatchEvent(
    new KeyboardEvent('keydown', {key: 'ArrowRight', bubbles: true}));
}
return [slides, views.length];
"""


def open_lesson(reader, page):
    reader.open(page, SMALL_LAPTOP_SIZE)
    reader.run(HELPERS_SCRIPT)
    reader.wait("return document.querySelector('.lab-cell-bar')")


def count_visible(reader, selector):
    return reader.run("return visible(arguments[0]).length", selector)


def press_key(reader, key):
    reader.browser.switch_to.active_element.send_keys(key)


def slide_number(reader):
    return int(reader.run("return visible('.lab-slide-counter')[0].textContent").split()[0])


@pytest.mark.parametrize(
    "lesson", sweep(LESSONS, always=CI_LESSONS), ids=lambda lesson: lesson.name
)
def test_lesson_works_on_screen_as_slides_and_on_paper(reader, site, labs, lesson):
    """One test, because loading the page takes longer than all of the checks."""
    open_lesson(reader, f"{lesson.name}.html")
    check_screen(
        reader, nbformat.read(site.parent / "source" / f"{lesson.name}.ipynb", as_version=4)
    )
    check_fit(reader, has_player=lesson.name != LESSON_WITHOUT_PLAYER)
    check_slides(reader)
    check_paper(reader)
    assert reader.browser_errors() == []


def test_welcome_page_offers_to_kill_the_master_on_the_first_screen(reader, labs):
    reader.open(WELCOME_PAGE, SMALL_LAPTOP_SIZE)
    reader.run(HELPERS_SCRIPT)
    reader.wait("return visible('.rl-primary')[0]?.textContent === 'Kill the master'")
    for size in (SMALL_LAPTOP_SIZE, SMALL_PHONE_SIZE):
        resize(reader, size)
        assert reader.run(ON_FIRST_SCREEN_SCRIPT, ".rl-play"), size
        assert reader.run(ON_FIRST_SCREEN_SCRIPT, ".rl-primary"), size


def check_screen(reader, notebook):
    tags = [set(c.metadata.get("tags", [])) for c in notebook.cells if c.cell_type == "code"]
    has_code = "return [...document.querySelectorAll('.cell')].map((cell) => cell.querySelector("
    shows_code = reader.run(has_code + "'.cell_input, .lab-cell-bar') !== null)")
    assert shows_code == [not each & HIDDEN_CODE_TAGS for each in tags]
    assert count_visible(reader, ".lab-hidden-code:not(:has(.cell_output))") == 0
    for selector in ("#exercises details", ".lab-solution"):
        assert count_visible(reader, selector) == sum("exercise" in each for each in tags)

    lab = reader.run("return visible('.cell_output')[0].getBoundingClientRect()")
    assert lab["width"] == reader.run("return visible('h1')[0].getBoundingClientRect().width")


def resize(reader, size):
    """Resize the window, and wait until the views have been drawn at their new width."""
    width, height = size
    reader.browser.execute_cdp_cmd(
        "Emulation.setDeviceMetricsOverride",
        {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False},
    )
    reader.wait(f"return innerWidth === {width}")
    reader.browser.execute_async_script(
        "requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(arguments[0])))"
    )
    # On a phone, the sidebars slide out of the window, and cover the page until they have left.
    reader.wait(
        "return [...document.querySelectorAll('.bd-sidebar-primary, .bd-sidebar-secondary')]"
        ".every((sidebar) => sidebar.getAnimations().length === 0)"
    )


def check_fit(reader, has_player):
    """Every lab fits in the window, and the opening one can be played without scrolling."""
    heights = reader.run(LAB_HEIGHTS_SCRIPT)
    assert [(lab, height) for lab, height in heights if height > SMALL_LAPTOP_SIZE[1]] == []
    has_part = "return visible('.redislab-view')[0].querySelector(arguments[0]) !== null"
    assert reader.run(has_part, ".rl-play") == has_player
    if not has_player:
        return
    assert reader.run(ON_FIRST_SCREEN_SCRIPT, ".rl-play")
    if reader.run(has_part, ".rl-cli"):
        assert heights
        assert reader.run(ON_FIRST_SCREEN_SCRIPT, ".rl-terminal form")
    resize(reader, PHONE_SIZE)
    assert reader.run(ON_FIRST_SCREEN_SCRIPT, ".rl-play"), "on a phone"
    resize(reader, SMALL_LAPTOP_SIZE)


def check_slides(reader):
    reader.browser.find_element("css selector", ".lab-present").click()
    assert count_visible(reader, "h1, .lab-question") == 2
    slides, view_count = reader.run(WALK_SLIDES_SCRIPT)
    total = len(slides)
    assert [slide["counter"] for slide in slides] == [f"{n + 1} / {total}" for n in range(total)]
    kinds = [slide["kind"] for slide in slides]
    assert (kinds[0], kinds[1], kinds[-1]) == ("title", "lab", "summary")
    assert kinds.count("prediction") >= 3
    assert sorted(view for slide in slides for view in slide["views"]) == list(range(view_count))
    assert not any(slide["page"] for slide in slides)
    press_key(reader, Keys.ESCAPE)
    reader.wait("return !document.fullscreenElement && visible('#exercises').length")


def check_paper(reader):
    reader.run("dispatchEvent(new Event('beforeprint'))")
    reader.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": "print"})
    controls = "button:not(.rl-byte), select, input[type=range], .lab-cover, .rl-events"
    assert reader.run("return visible(arguments[0]).map((e) => e.outerHTML)", controls) == []
    assert count_visible(reader, "h1") == 1
    exercises = reader.run("return document.querySelectorAll('#exercises > section').length")
    assert count_visible(reader, ".lab-solution .cell_input") == exercises > 0
    verdicts = reader.run("return visible('.rl-kind-check').map((one) => one.textContent)")
    assert len(verdicts) >= 3
    assert all("The answer:" in verdict for verdict in verdicts)
    reader.browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": ""})
    reader.run("dispatchEvent(new Event('afterprint'))")
    assert count_visible(reader, ".lab-solution .cell_input") == 0
    assert "The answer:" not in reader.run("return document.querySelector('article').innerText")


def test_a_lesson_that_is_printed_before_its_views_are_drawn_has_its_answers(reader):
    browser = reader.browser
    browser.execute_cdp_cmd("Network.enable", {})
    browser.execute_cdp_cmd("Network.setBlockedURLs", {"urls": ["*/redislab-view.js"]})
    browser.get(f"{reader.address}/{CLUSTER_LESSON}")
    reader.run(HELPERS_SCRIPT + "dispatchEvent(new Event('beforeprint'))")
    browser.execute_cdp_cmd("Emulation.setEmulatedMedia", {"media": "print"})
    answers = reader.run(
        """return [...document.querySelectorAll('.redislab-view > script')]
          .map((data) => [JSON.parse(data.textContent), data.parentElement.innerText])
          .filter(([{kind}]) => kind === 'check').map(([{meta}, text]) => [meta.shown, text])"""
    )
    assert len(answers) >= 3
    assert [answer for answer, printed in answers if answer not in printed] == []


def test_slides_keep_labs_and_predictions_working_and_return_to_the_page(reader, labs):
    open_lesson(reader, CLUSTER_LESSON)
    reader.run("scrollTo({top: 20, behavior: 'instant'})")
    reader.run("return visible('.lab-present')[0]").click()
    reader.wait("return document.fullscreenElement")
    press_key(reader, Keys.ARROW_LEFT)
    assert slide_number(reader) == 1

    reader.run("return visible('.lab-slide-controls button').at(-1)").click()
    slider = reader.run("return visible('.rl-slider')[0]")
    slider.send_keys(Keys.HOME, Keys.ARROW_RIGHT)
    assert float(slider.get_attribute("value")) > 0
    assert slide_number(reader) == 2
    press_key(reader, Keys.PAGE_DOWN)
    assert slide_number(reader) == 3

    reader.run("return visible('input[type=radio]')[0]").send_keys(Keys.ARROW_RIGHT)
    assert slide_number(reader) == 3
    reader.run("return visible('.rl-commit')[0]").click()
    press_key(reader, Keys.ARROW_RIGHT)
    assert "You said" in reader.run("return visible('.rl-verdict')[0].textContent")
    assert (count_visible(reader, ".lab-cover"), count_visible(reader, ".output.stream")) == (0, 1)

    reader.run("document.exitFullscreen()")  # what Escape does in a real window
    reader.wait("return document.activeElement.matches('.lab-present') && scrollY === 20")
    assert count_visible(reader, ".rl-locked") == 1
    assert reader.browser_errors() == []
