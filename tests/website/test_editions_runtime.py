"""The editions share one runtime and one browser storage, and each speaks its own language."""

import json
import re
from functools import partial
from pathlib import Path

import pytest
from selenium.webdriver.support.expected_conditions import alert_is_present
from selenium.webdriver.support.select import Select

from redislab.i18n import UNTRANSLATED_MARK
from redislab.i18n.messages import read_catalog
from tests.prerequisites import skip_or_fail
from tests.tiers import sweep
from tests.views.link_samples import packed
from tests.waiting import until
from tests.website.lesson_page import LessonPage
from tests.website.sheet_page import SheetPage
from tests.website.visitor import HOW_TO_RUN_PAGE, LAB_TIMEOUT_SECONDS, WELCOME_PAGE, Visitor

pytestmark = [
    pytest.mark.site,
    pytest.mark.browser,
    pytest.mark.translated,
    pytest.mark.timeout(300),
]

LESSON = "notebooks/04-cluster/slots-and-redirection"
OLD_RELEASE_STORAGE_FILE = Path(__file__).with_name("storage-c9c7d44.json")
HAN = re.compile("[\u4e00-\u9fff]")
FULL_WIDTH = {code: 0xFEE0 + code for code in b"0123456789."}
ALL_OF_IT = "All of it is here. It opens at the same address, also without a network."

# Chrome marks a key that an input method takes with `isComposing`, and Safari only with its code.
COMPOSING_KEYS_SCRIPT = """
const [target, keys] = arguments;
return [{isComposing: true}, {keyCode: 229}].flatMap((sign) => keys.map((key) => {
  const event = new KeyboardEvent("keydown", {...key, ...sign, bubbles: true, cancelable: true});
  target.dispatchEvent(event);
  return event.defaultPrevented;
}));
"""


@pytest.fixture(autouse=True)
def _chinese_edition(site, labs):
    if not (site / "zh" / "index.html").exists():
        skip_or_fail('the website has no Chinese edition: make site EDITIONS="en zh"')


def zh(text, context=""):
    """Return a script's text in Chinese, up to its first placeholder."""
    return read_catalog("zh", "javascript").get(text, context).partition("{")[0]


def assert_chinese(text):
    assert HAN.search(text), text
    assert UNTRANSLATED_MARK not in text


def take_over_in_chinese(visitor):
    """Start the welcome lab, and check the texts that only its worker can have made."""
    visitor.go(f"zh/{WELCOME_PAGE}")
    visitor.press(zh("Take over"))
    visitor.button(zh("Back to the recording"))
    for part in (".rl-title", ".rl-caption", '[data-control="kill the master"]'):
        assert_chinese(visitor.text(f".lab-living {part}"))


# -- the shared runtime --------------------------------------------------------------------------


def test_each_manifest_has_only_its_own_edition(site, labs):
    english, chinese = (
        json.loads((site / folder / "book.json").read_text(encoding="utf-8"))["files"]
        for folder in ("", "zh")
    )
    assert [name for name in english if name.startswith(("zh/", "alive/zh."))] == []
    shared = {name.removeprefix("../alive/") for name in chinese if name.startswith("../alive/")}
    assert "../assets/plotly.min.js" in chinese
    assert shared == {"alive.json", *labs["sizes"]} - {labs["sheetTemplates"]}
    assert not (site / "zh" / "alive").exists()
    assert not (site / "zh" / "offline.js").exists()


def test_saved_chinese_edition_runs_labs_offline(nginx, chromium):
    nginx.shorten(WELCOME_PAGE, HOW_TO_RUN_PAGE)
    visitor = Visitor(chromium, nginx.address())
    visitor.go(f"zh/{HOW_TO_RUN_PAGE}")
    visitor.press(zh("Keep the book on this device ({size})"))
    visitor.wait_for_text(zh(ALL_OF_IT), ".lab-keep")
    others = {name for name in nginx.downloads() if not name.startswith(("zh/", "alive/"))}
    assert others <= {"offline.js", "", "index.html", "assets/plotly.min.js"}
    scopes = "(await navigator.serviceWorker.getRegistrations()).map(({scope}) => scope)"
    assert visitor.run(f"return (async () => {scopes})()") == [f"{nginx.address()}/"]

    visitor.browser.get("about:blank")
    nginx.stop()
    visitor.clear_http_cache()
    visitor.browser_errors()
    take_over_in_chinese(visitor)
    assert visitor.browser_errors() == []

    visitor.run("document.querySelector('.lab-language').click()")  # English wasn't kept
    visitor.wait_for_text("离线", "body > [role=alert]")
    assert "/zh/" in visitor.browser.current_url


def test_english_reader_gets_no_translation_and_can_keep_both_editions(nginx, chromium):
    nginx.shorten(WELCOME_PAGE, HOW_TO_RUN_PAGE)
    visitor = Visitor(chromium, nginx.address())
    visitor.go(WELCOME_PAGE)
    visitor.kill_the_master()
    visitor.save_for_offline()
    assert [name for name in nginx.downloads() if name.startswith(("zh/", "alive/zh."))] == []
    visitor.go(f"zh/{HOW_TO_RUN_PAGE}")
    visitor.press(zh("Keep the book on this device ({size})"))
    visitor.wait_for_text(zh(ALL_OF_IT), ".lab-keep")

    visitor.browser.get("about:blank")
    nginx.stop()
    visitor.clear_http_cache()
    take_over_in_chinese(visitor)
    visitor.run("document.querySelector('.lab-language').click()")
    until(lambda: "/zh/" not in visitor.browser.current_url, "the language didn't change")
    visitor.kill_the_master()


# -- what a reader has done ----------------------------------------------------------------------


def open_lesson(reader, edition):
    """Open the lesson with the browser's storage as it is."""
    reader.browser.get(f"{reader.address}/{edition}{LESSON}.html")
    page = LessonPage(reader.browser)
    page.wait(
        "return [...document.querySelectorAll('.redislab-view')]"
        ".every((view) => view.querySelector('.rl-stage > *'))"
    )
    return page


def predictions(page):
    """Return each prediction's locked answer: the position of a choice, a number, or None."""
    return page.run("""
        return [...document.querySelectorAll('.rl-kind-predict .rl-stage form')].map((form) => {
          const inputs = [...form.querySelectorAll('input')];
          if (!form.matches('.rl-locked')) return null;
          return inputs.length > 1 ? inputs.findIndex(({checked}) => checked) : inputs[0].value;
        });
    """)


def test_work_carries_over_from_a_release_to_chinese_and_back_to_english(reader):
    reader.open(f"{LESSON}.html")
    stored = OLD_RELEASE_STORAGE_FILE.read_text(encoding="utf-8")
    reader.run("localStorage.setItem(...arguments)", f"redislab:/:{LESSON}", stored)
    page = open_lesson(reader, "zh/")
    orphans = "return [...document.querySelectorAll('.lab-orphans pre')].map((e) => e.textContent)"
    shown = {cell["code"] for cell in page.cells()} | set(page.run(orphans))
    assert set(json.loads(stored)["code"].values()) <= shown
    assert predictions(page) == [0, None, None, None]
    assert page.run("return [redislabShown.size, redislabUncovered.size]") == [2, 2]
    assert page.run("return document.querySelector('.current .lab-mark-read')")

    page.run(
        "const form = document.querySelectorAll('.rl-kind-predict .rl-stage form')[1];"
        "form.querySelector('input').value = arguments[0]; form.requestSubmit()",
        "10".translate(FULL_WIDTH),
    )
    translated = page.run(
        "return cells.findIndex((cell) => !cell.matches('.lab-answer, .tag_hide-cell')"
        " && cell.querySelector('.lab-english-source'))"
    )
    assert translated >= 0
    page.press(translated, zh("Edit"))
    twelve = "12.5".translate(FULL_WIDTH)
    page.edit(translated, f"size, name = {twelve}, '{twelve}'")
    edited = f"size, name = 12.5, '{twelve}'"
    assert page.cells()[translated]["code"] == edited
    editor = page.run("return cells[arguments[0]].querySelector('.cm-content')", translated)
    keys = [{"key": "Enter", "shiftKey": True}, {"key": "Enter", "ctrlKey": True}, {"key": "Tab"}]
    assert not any(page.run(COMPOSING_KEYS_SCRIPT, editor, keys))
    assert page.cells()[translated]["status"] == ""

    page = open_lesson(reader, "")
    assert page.cells()[translated]["code"] == edited
    assert predictions(page) == [0, "10", None, None]
    assert reader.browser_errors() == []


class ChineseSheetPage(SheetPage):
    """The exercise sheet page, whose buttons are still found by their English labels."""

    def open(self, page, *options):
        super().open(f"zh/{page}", *options)

    def finish(self):
        self.wait(f"return !findButton({zh('Stop')!r})", LAB_TIMEOUT_SECONDS)

    def press(self, label, within=None):
        super().press(zh(label), within)


def test_chinese_practice_sheet_is_checked_and_continues_on_the_english_page(reader, tmp_path):
    page = ChineseSheetPage(reader.browser, reader.address, tmp_path)
    Select(page.find(".sheet-start select")).select_by_value("1")
    page.press("Make a practice sheet")
    page.find(".sheet-badge")
    assert_chinese(page.text(".sheet-text"))
    page.write(page.answer_cell("received"), f"received = {'120'.translate(FULL_WIDTH)}字节")
    page.press("Check all")
    page.finish()
    assert_chinese(page.verdict("received"))
    assert page.count(".sheet-check[data-question=received] [data-sheet-state]") == 1
    assert zh("not answered", "check") in page.text(".sheet-summary li")
    assert zh("error", "check") not in page.text(".sheet-summary")

    page.press("Show the solution", page.answer_cell("received"))
    page.finish()
    solution = page.text("[data-question=received] .sheet-solution")
    assert_chinese(solution)

    cell = "[...document.querySelectorAll('.sheet-answer')][1]"
    distance = f"{cell}?.getBoundingClientRect().top - 120"
    page.wait(
        f"const top = {distance}; scrollBy({{top, behavior: 'instant'}}); return top ** 2 < 4"
    )
    page.run("document.querySelector('.lab-language').click()")
    page.wait(f"return !location.href.includes('/zh/') && Math.abs({distance}) < 10")
    assert page.code(page.answer_cell("received")) == "received = 120字节"
    assert page.text("[data-question=received] .sheet-solution") == solution
    assert page.count(".sheet-solution:not(:empty)") == 1
    assert "stay in the language" in page.text(".sheet .sheet-notice")
    assert page.browser_errors() == []


# -- links ---------------------------------------------------------------------------------------


@pytest.mark.parametrize("edition", sweep(["zh/", ""], always=["zh/"]))
def test_link_to_a_run_opens_in_the_language_of_the_page_and_a_switch_keeps_the_run(
    reader, edition
):
    run = {"kind": "sentinel", "run": {"version": 1, "lab": "sentinel", "seconds": 2}}
    reader.open(f"{edition}book/run.html#{packed(run)}")
    state = "return document.querySelector('#run-page').dataset.state"
    until(lambda: reader.run(state) in {"open", "failed"}, "no lab opened", LAB_TIMEOUT_SECONDS)
    assert reader.run(state) == "open"
    caption = reader.run("return document.querySelector('.rl-caption').textContent")
    assert bool(HAN.search(caption)) == bool(edition)
    field = reader.wait("return document.querySelector('.rl-cli input')")
    until(field.is_displayed)
    field.send_keys("PING carried\n")
    switch_and_wait_for(reader, "PING carried")
    assert reader.browser_errors() == []


def test_switch_takes_the_wins_an_incident_and_its_debrief_along(reader):
    reader.open("book/incidents.html")
    wins = json.dumps({"readonly": "resolved"})
    reader.run("localStorage.setItem('redislab:/:incidents-won', arguments[0])", wins)
    reader.browser.get(f"{reader.address}/zh/book/incidents.html#readonly")
    running = "return document.querySelector('#incident-page[data-state=running]')"
    reader.wait(running, LAB_TIMEOUT_SECONDS)
    find = partial(reader.browser.find_element, "css selector")
    assert_chinese(find(".incident-game .rl-title").get_attribute("textContent"))
    assert zh("✓ resolved") in find("[data-incident=readonly]").get_attribute("textContent")
    find(".rl-cli input").send_keys("restart\u3000nobody\n")
    reader.wait("return document.querySelector('.rl-cli-error')")
    assert "半角" not in find(".rl-transcript").text  # this prompt accepts any space

    assert find(".rl-cli-error").text.startswith("错误")

    may_unload = "return dispatchEvent(new Event('beforeunload', {cancelable: true}))"
    seed = re.search(r"种子\D*(\d+)", find(".rl-stage").text)[1]
    # Switching back while the other page still loads must not lose the game.
    reader.run("document.querySelector('.lab-language').click()")
    loading = "document.querySelector('#incident-page[data-state=loading]')"
    reader.wait(f"return !location.href.includes('/zh/') && {loading}")
    switch_and_wait_for(reader, "nobody")
    assert "/zh/" in reader.browser.current_url
    reader.wait(running)
    switch_and_wait_for(reader, "nobody")
    reader.wait(running)
    assert f"Seed {seed}." in find(".rl-stage").text
    assert reader.run(may_unload)
    find(".rl-cli input").send_keys("give up\n")
    switch_and_wait_for(reader, zh("Ways out"))
    reader.wait(running)
    assert reader.run("return redislabGames.all().size") == 1
    assert reader.browser_errors() == []

    reader.run("Storage.prototype.setItem = () => { throw new DOMException('full'); }")
    find(".lab-language").click()
    until(lambda: alert_is_present()(reader.browser)).dismiss()
    assert "/zh/" in reader.browser.current_url


def switch_and_wait_for(reader, text):
    path = reader.run("document.querySelector('.lab-language').click(); return location.pathname")
    reader.wait(
        f"return location.pathname !== {path!r}"
        f" && document.querySelector('.redislab-view')?.innerText.includes({text!r})",
        LAB_TIMEOUT_SECONDS,
    )


def test_byte_viewer_does_not_split_at_a_full_width_space_and_slides_leave_keys_to_an_ime(reader):
    reader.open("notebooks/01-measure/first-server.html")
    field = "document.querySelector('.rl-kind-wire .rl-form input')"
    reader.wait(f"return {field}")
    reader.run(f"{field}.value = arguments[0]; {field}.form.requestSubmit()", "SET\u3000a 1")
    values = reader.run(
        "return [...document.querySelector('.rl-talk').querySelectorAll('.rl-value')]"
        ".map((value) => value.textContent)"
    )
    assert values[-2:] == ["SET\u3000a", "1"]

    reader.run("scrollTo({top: 0, behavior: 'instant'})")
    reader.run("document.querySelector('.lab-present').click()")
    article = reader.run("return document.querySelector('article')")
    reader.run(COMPOSING_KEYS_SCRIPT, article, [{"key": "PageDown"}, {"key": "Escape"}])
    assert reader.run("return document.documentElement.dataset.slide") == "title"
