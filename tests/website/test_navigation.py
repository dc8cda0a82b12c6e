"""The sidebar, the pages' titles and link previews, and links that were copied from a sentence."""

import re
from html import unescape

import pytest
from selenium.webdriver import ActionChains, Keys

from book.tools.editions import Edition
from book.tools.lessons import lessons, pages
from tests.book.conftest import ROOT
from tests.waiting import until

pytestmark = pytest.mark.site

MINOR_WORDS = re.compile(r"a|an|the|and|but|or|as|at|by|for|from|in|into|of|on|to|with|vs\.")
PROGRAMS = {"redis-benchmark", "redislab"}
VISIBLE_LINKS = """
    return [...document.querySelectorAll('.bd-links a')].filter((link) => link.checkVisibility())
      .map((link) => link.pathname.slice(1, -'.html'.length));
"""
IS_IN_VIEW = """
    const {left, top, width, height} = document.querySelector(arguments[0]).getBoundingClientRect();
    return Boolean(document.elementFromPoint(left + width / 2, top + height / 2)
      ?.closest(arguments[0]));
"""
SHORT_WINDOW_HEIGHT = 500

# Focus each control around the article. Return their number, and those that get no ring from it.
FOCUS_SCRIPT = """
document.head.append(Object.assign(document.createElement('style'), {textContent:
  '* { transition: none !important; } .dropdown-menu { display: block !important; }'}));
const rings = (control) => [control, ...control.children].flatMap((part) => {
  const {outlineStyle, outlineWidth, outlineColor, boxShadow} = getComputedStyle(part);
  return [outlineStyle === 'none' ? 'none' : `${outlineWidth} ${outlineColor}`, boxShadow];
}).filter((ring) => ring !== 'none' && !ring.startsWith('0px'));
const controls = [...document.querySelectorAll(':not(article *)')]
  .filter((each) => each.tabIndex >= 0 && each.checkVisibility({visibilityProperty: true}));
return [controls.length, controls.filter((control) => {
  document.activeElement.blur();
  const before = rings(control);
  control.focus({preventScroll: true});
  return rings(control).every((ring) => before.includes(ring));
}).map((control) => control.cloneNode().outerHTML)];
"""


def preview(path):
    tags = r'<meta (?:name|property)="(description|og:\w+)" content="([^"]*)"'
    return {name: unescape(text) for name, text in re.findall(tags, path.read_text("utf-8"))}


def test_every_title_is_in_title_case(site):
    wrong = []
    for page in pages(ROOT):
        words = preview(site / f"{page}.html")["og:title"].lstrip("0123456789. ").split()
        for at, word in enumerate(words):
            is_minor = 0 < at < len(words) - 1 and bool(MINOR_WORDS.fullmatch(word.lower()))
            if word not in PROGRAMS and word[0].islower() != is_minor:
                wrong.append((page, word))
    assert wrong == []


@pytest.mark.parametrize("language", ["en", pytest.param("zh", marks=pytest.mark.translated)])
def test_every_page_has_a_preview_of_its_own_in_its_language(site, language):
    edition = Edition(ROOT, language)
    folder = site / edition.path
    previews = {page: preview(folder / f"{page}.html") for page in pages(ROOT)}
    for page, tags in previews.items():
        assert tags["og:title"], page
        assert tags["description"] == tags["og:description"], page
        assert 10 <= len(tags["description"]) <= 200, page
        is_chinese = bool(re.search("[\u4e00-\u9fff]", tags["description"]))
        assert is_chinese == (language == "zh" and edition.has_translation(page)), page
    assert len({tags["description"] for tags in previews.values()}) == len(previews)
    assert preview(folder / "index.html") == previews["book/welcome"]


def test_a_lessons_preview_has_only_its_opening_question(site):
    for lesson in lessons(ROOT):
        path = site / f"{lesson.name}.html"
        question = re.search(r'(?s)<p class="lab-question">(.*?)</p>', path.read_text("utf-8"))[1]
        text = " ".join(unescape(re.sub(r"<[^>]*>", "", question)).split())
        assert text.startswith(preview(path)["description"]), lesson.name


@pytest.mark.browser
def test_sidebar_has_every_page_and_opens_only_the_current_part(reader):
    top = ["book/welcome", "book/playground", "book/incidents", "book/errors"]
    reader.open("book/what-can-go-wrong.html")
    visible = reader.run(VISIBLE_LINKS)
    assert visible[: len(top)] == top
    assert {"book/deploy-on-three-hosts", "book/what-can-go-wrong", "book/your-own-servers"} < set(
        visible
    )
    assert reader.run("return document.querySelectorAll('.bd-links [open]').length") == 1
    reader.run(
        "document.querySelectorAll('.bd-links :not([open]) > summary').forEach((x) => x.click())"
    )
    assert reader.run(VISIBLE_LINKS) == top + pages(ROOT)[1:]

    # Marks appear on lessons and their chapters, and move nothing.
    height = "return document.querySelector('.bd-links').offsetHeight"
    before = reader.run(height)
    reader.run(
        """for (const name of arguments[0])
          localStorage[`redislab:/:${name}`] = '{"read":true,"at":1}';
        dispatchEvent(new Event('storage'))""",
        [lesson.name for lesson in lessons(ROOT)[1:]],
    )
    marks = "return [...document.querySelectorAll('summary .lab-mark')].map((mark) => mark.title)"
    assert reader.run(marks) == ["begun"] + ["read"] * 7
    assert reader.run(height) == before

    ActionChains(reader.browser).send_keys(Keys.TAB).perform()  # a mouse user gets no rings
    count, without_ring = reader.run(FOCUS_SCRIPT)
    assert count > len(pages(ROOT))
    assert without_ring == []


@pytest.mark.browser
def test_menu_shows_the_current_page_and_its_button_suits_the_window(reader):
    menu, link = "document.querySelector('#pst-primary-sidebar')", ".bd-links a.current"
    state = f"""return [{menu}.checkVisibility({{visibilityProperty: true}}),
      Boolean(document.querySelector('dialog[open]'))]"""

    def press_button():
        reader.browser.find_element("css selector", ".bd-header-article .primary-toggle").click()

    reader.open("book/incidents.html", (960, SHORT_WINDOW_HEIGHT))
    assert reader.run(f"return {menu}.scrollTop") == 0
    reader.open("book/glossary.html", (960, SHORT_WINDOW_HEIGHT))
    assert reader.run(IS_IN_VIEW, link)
    offset = reader.run(f"return {menu}.scrollTop += 30")
    reader.open("book/appendix-ketama.html", (960, SHORT_WINDOW_HEIGHT))
    assert reader.run(f"return {menu}.scrollTop") == offset
    for is_shown in (False, True):
        press_button()
        until(lambda is_shown=is_shown: reader.run(state) == [is_shown, False])

    reader.open("book/glossary.html", (959, SHORT_WINDOW_HEIGHT))
    press_button()
    until(lambda: reader.run(IS_IN_VIEW, f"dialog[open] {link}"))


@pytest.mark.browser
def test_long_contents_have_a_scrollbar_and_follow_the_reader(reader):
    reader.open("book/errors.html#oom")
    assert reader.run(IS_IN_VIEW, ".bd-sidebar-secondary [href='#oom']")
    column = "document.querySelector('.bd-sidebar-secondary')"
    assert reader.run(f"return {column}.offsetWidth > {column}.clientWidth")
    link = ".bd-sidebar-secondary [href='#the-port-can-t-be-opened']"
    assert not reader.run(IS_IN_VIEW, link)
    reader.run("location.hash = 'the-port-can-t-be-opened'")
    until(lambda: reader.run(IS_IN_VIEW, link))


def test_next_leads_from_the_welcome_page_to_the_first_lesson(site):
    page = (site / "book/welcome.html").read_text(encoding="utf-8")
    assert re.findall(r'"right-next"\s+href="../(.*?).html"', page) == [lessons(ROOT)[0].name]


@pytest.mark.browser
def test_link_to_a_section_survives_the_rest_of_its_sentence(reader):
    for section, rest in {"readonly": "。然后", "timed-out": ").", "oom": "."}.items():
        reader.open(f"book/errors.html#{section}{rest}")
        assert reader.wait("return document.querySelector(':target')?.id") == section
