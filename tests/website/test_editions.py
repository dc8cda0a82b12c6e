"""The Chinese edition's pages: their text, their addresses and the language switch."""

import re

import pytest

from book.tools.editions import Edition, write_for_reader
from book.tools.lessons import lessons, pages, read_lesson
from redislab.i18n import UNTRANSLATED_MARK
from redislab.incidents.catalog import incidents
from tests.book.conftest import PHONE_SIZE, ROOT
from tests.tiers import sweep
from tests.website.english_text import OBSERVE_SCRIPT, STAYS_ENGLISH, english_in
from tests.website.lesson_page import RUN_SECONDS, LessonPage

pytestmark = pytest.mark.integration

CHINESE = Edition(ROOT, "zh")
TRANSLATED = [page for page in pages(ROOT) if CHINESE.has_translation(page)]
LESSONS = [lesson.name for lesson in lessons(ROOT)]
STAMPEDE = "notebooks/07-caching/stampede"
WITH_PROGRAM_OUTPUT = "notebooks/07-caching/test-your-code"


@pytest.mark.translated
def test_every_page_has_the_same_sections_and_links_to_its_other_edition(site):
    for page in pages(ROOT):
        files = [site / f"{page}.html", site / "zh" / f"{page}.html"]
        texts = [file.read_text(encoding="utf-8") for file in files]
        english, chinese = (re.findall(r'<section[^>]* id="([^"]*)"', text) for text in texts)
        assert chinese == english, page
        for file, text, other in zip(files, texts, files[::-1], strict=True):
            links = re.findall(r'hreflang="\w+"\s+href="([^"]*)"', text)
            assert {(file.parent / link).resolve() for link in links} == {other.resolve()}
        notice = "本页由模型翻译" if page in TRANSLATED else "本页只有英文版"
        assert notice in texts[1], page


@pytest.mark.translated
def test_every_lesson_can_be_downloaded_in_chinese(site):
    for lesson in LESSONS:
        notebook = (site / "zh" / "_sources" / f"{lesson}.ipynb").read_text(encoding="utf-8")
        assert r"set_language(\"zh\")  # 本页由模型翻译" in notebook
        assert "## 小结" in notebook


@pytest.mark.parametrize("page", sweep(TRANSLATED, always=[STAMPEDE, WITH_PROGRAM_OUTPUT]))
def test_page_shows_no_english_sentence_and_no_raw_markdown(reader, page):
    reader.open(f"zh/{page}.html", size=PHONE_SIZE)
    reader.run(OBSERVE_SCRIPT, STAYS_ENGLISH)
    assert english_in(reader.run("return [...seenTexts]"), "zh") == []
    assert reader.run("return document.documentElement.scrollWidth") <= PHONE_SIZE[0]
    assert reader.browser_errors() == []


def test_the_search_for_english_finds_some():
    texts = [
        "主节点 redis-1",
        "redis-7 ran out of ink.",
        "**注意：**锁",
        f"{UNTRANSLATED_MARK}It is odd.",
    ]
    assert english_in(texts, "zh") == ["**注意：**锁", "redis-7 ran out of ink."]


# Defines `workerIsIdle`. A worker answers in order, so a question about no code is a barrier.
BARRIER_SCRIPT = """
window.Worker = class extends Worker {
  constructor(...options) {
    super(...options);
    let answered;
    this.addEventListener("message", (event) => {
      if (!String(event.data).includes('"number":"barrier"')) return;
      event.stopImmediatePropagation();
      requestAnimationFrame(() => answered());
    });
    window.workerIsIdle = () => new Promise((resolve) => {
      answered = resolve;
      this.postMessage(JSON.stringify({ do: "needs", source: "", before: [], number: "barrier" }));
    });
  }
};
"""

# Presses or changes a control that hasn't had its turn, and returns its name, or null at the end.
PRESS_SCRIPT = """
const [leftOut, done] = arguments;
window.pressed ??= new Set();
const labs = [...document.querySelectorAll(".redislab-view")];
const idOf = (one) =>
  `${labs.indexOf(one.closest(".redislab-view"))} ${one.closest("[data-control]").dataset.control}`;
const control = [...document.querySelectorAll(
  ":is(.lab-living, .lab-cell-view) :is(button[data-control], [data-control] :is(select, input))",
)].find((one) => !one.disabled && one.dataset.control !== leftOut && !pressed.has(idOf(one)));
if (!control) return done(null);
const id = idOf(control);
pressed.add(id);
control.closest(".redislab-view").scrollIntoView({ behavior: "instant" });
if (control.matches("select, [type=range]")) {
  if (control.matches("select")) control.selectedIndex = control.length - 1;
  else control.stepUp();
  control.dispatchEvent(new Event("change", { bubbles: true }));
} else control.click();
workerIsIdle().then(workerIsIdle).then(() => done(id));
"""


@pytest.fixture
def watcher(reader, labs):
    """Return a reader whose pages can wait for their worker."""
    script = {"source": BARRIER_SCRIPT}
    reader.browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", script)
    reader.browser.set_script_timeout(RUN_SECONDS)
    return reader


def press_every_control(reader, except_for=None):
    """Use each control of the page's live labs once, and return their names."""
    return list(iter(lambda: reader.browser.execute_async_script(PRESS_SCRIPT, except_for), None))


LAB_PAGES = ["welcome.html", "playground.html", *(f"incidents.html#{name}" for name in incidents())]


@pytest.mark.timeout(900)
@pytest.mark.parametrize("page", sweep(LAB_PAGES, always=["welcome.html"]))
def test_lab_shows_no_english_sentence_after_its_controls_are_pressed(watcher, page):
    watcher.open(f"zh/book/{page}")
    watcher.run(OBSERVE_SCRIPT, STAYS_ENGLISH)
    if page == "welcome.html":
        watcher.run(
            "arguments[0].click()",
            watcher.wait("return document.querySelector('.lab-alive button')"),
        )
    watcher.wait("return document.querySelector('.lab-living [data-control]')", RUN_SECONDS)
    assert len(press_every_control(watcher)) >= 3
    assert english_in(watcher.run("return [...seenTexts]"), "zh") == []
    assert watcher.browser_errors() == []


# "run 10 s" repeats "run 1 s" for longer, which is half of this test's time with a cluster.
QUICK_CASE = ("notebooks/04-cluster/slots-and-redirection", "run 10 s")


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("lesson", "except_for"), sweep([QUICK_CASE, *((lesson, None) for lesson in LESSONS)])
)
@pytest.mark.translated
def test_lesson_runs_to_its_last_cell_and_its_labs_stay_in_chinese(watcher, lesson, except_for):
    watcher.open(f"zh/{lesson}.html")
    page = LessonPage(watcher.browser)
    watcher.run(OBSERVE_SCRIPT, STAYS_ENGLISH)
    last = max(index for index, cell in enumerate(page.cells()) if not cell["hidden"])
    page.press(last, "运行")
    page.wait("return button(cells[arguments[0]], '运行')", last, seconds=RUN_SECONDS)
    cells = [cell for cell in page.cells()[: last + 1] if not cell["answer"]]
    assert [(cell["code"], cell["error"]) for cell in cells if cell["error"]] == []
    outcomes = [cell["outcome"] for cell in cells if cell["solution"]]
    assert outcomes == ["right"] * read_lesson(ROOT, lesson).exercises
    press_every_control(watcher, except_for)
    assert english_in(watcher.run("return [...seenTexts]"), "zh") == []
    assert watcher.browser_errors() == []


def test_switch_keeps_the_section_that_is_being_read(reader):
    reader.open(f"{STAMPEDE}.html")
    for section, address in (("summary", f"/zh/{STAMPEDE}"), ("check-yourself", f"/{STAMPEDE}")):
        reader.run("dispatchEvent(new WheelEvent('wheel'))")
        reader.run("document.getElementById(arguments[0]).scrollIntoView()", section)
        reader.run("document.querySelector('.lab-language').click()")
        expected = f"{reader.address}{address}.html#{section}"
        reader.wait(f"return location.pathname === '{address}.html'")
        reader.wait_until_drawn()
        assert reader.browser.current_url == expected


@pytest.mark.parametrize("lesson", sweep(LESSONS, always=[STAMPEDE]))
def test_switch_keeps_the_paragraph_that_is_being_read(reader, lesson):
    top = """
        const all = [...document.querySelectorAll("section > p + p")].filter((p) => p.offsetHeight);
        const { top } = all[all.length >> 1].getBoundingClientRect();
    """
    reader.open(f"{lesson}.html")
    reader.wait(
        f"{top} scrollBy({{top: top - 120, behavior: 'instant'}}); return Math.abs(top - 120) < 2"
    )
    reader.run("document.querySelector('.lab-language').click()")
    reader.wait("return location.pathname.startsWith('/zh/') && document.readyState === 'complete'")
    reader.wait(f"{top} return Math.abs(top - 120) < 10")
    assert reader.browser_errors() == []


@pytest.mark.parametrize(
    ("anchor", "offset"),
    sweep(
        [("#a-bloom-filter", "bottom - 195"), ("#summary", "top - 900")],
        always=[("#summary", "top - 900")],
    ),
)
def test_switch_keeps_the_place_while_the_labs_above_it_are_drawn(reader, anchor, offset):
    distance = f"document.querySelector('{anchor}').getBoundingClientRect().{offset}"
    reader.open(f"zh/{STAMPEDE}.html", size=(1300, 1100))
    reader.wait(
        f"const top = {distance}; scrollBy({{top, behavior: 'instant'}}); return top ** 2 < 4"
    )
    reader.run("document.querySelector('.lab-language').click()")
    reader.wait("return !location.href.includes('/zh/') && document.readyState === 'complete'")
    reader.wait(
        "return [...document.querySelectorAll('.redislab-view')]"
        ".every((view) => view.querySelector('.rl-stage > *'))"
    )
    reader.wait(f"return Math.abs({distance}) < 200")
    assert reader.browser_errors() == []


@pytest.mark.parametrize("lesson", sweep(LESSONS, always=[STAMPEDE]))
def test_switch_keeps_the_place_in_an_open_solution_and_reveals_no_other(reader, lesson):
    solutions = "[...document.querySelectorAll('.lab-solution')]"
    distance = f"{solutions}[0].querySelector('.cell').getBoundingClientRect().top - 120"
    reader.open(f"zh/{lesson}.html", size=PHONE_SIZE)
    reader.run(f"{solutions}[0].querySelector('summary').click()")
    reader.wait(
        f"const top = {distance}; scrollBy({{top, behavior: 'instant'}}); return top ** 2 < 4"
    )
    reader.run("document.querySelector('.lab-language').click()")
    reader.wait("return !location.href.includes('/zh/') && document.readyState === 'complete'")
    assert reader.run(f"return {solutions}.map((one) => one.open)") == [True, False, False]
    reader.wait(f"return Math.abs({distance}) < 10")


def test_every_binder_link_opens_a_notebook_of_its_edition(site, tmp_path):
    write_for_reader(CHINESE, tmp_path / CHINESE.reader_folder)
    for lesson in LESSONS:
        for edition, root in (("", ROOT), ("zh", tmp_path)):
            page = (site / edition / f"{lesson}.html").read_text(encoding="utf-8")
            path = (Edition(ROOT, edition or "en").reader_folder / f"{lesson}.ipynb").as_posix()
            # A clone without an address has no links. `test_make_it_your_course.py` has them.
            expected = {path} if "source-repository-button" in page else set()
            assert set(re.findall(r'urlpath=lab/tree/([^"]*)', page)) == expected
            assert (root / path).is_file()
