"""Checks of a lesson on a phone whose storage is full or blocked."""

import json

from tests.book.conftest import PHONE_SIZE
from tests.waiting import until
from tests.website.lesson_page import LessonPage

# It frees the theme's keys first, because writing the value that a key already has needs no room.
FILL_STORAGE = """
for (const key of ['mode', 'theme']) localStorage.removeItem(key);
for (let size = 2 ** 23; size >= 1; size /= 2) {
  try { localStorage.setItem(size, 'x'.repeat(size)); } catch {}
}
"""
BLOCK_STORAGE = """
for (const name of ['localStorage', 'sessionStorage']) {
  Object.defineProperty(window, name, {get() { throw new DOMException('', 'SecurityError'); }});
}
"""
REFUSALS = {"full": FILL_STORAGE, "blocked": BLOCK_STORAGE}
CAUSES = {
    "": {"full": "storage is full", "blocked": "blocks site storage"},
    "zh/": {"full": "存储空间已满", "blocked": "禁止了网站存储"},
}
MAY_LEAVE = "return dispatchEvent(new Event('beforeunload', {cancelable: true}))"
IS_ON_TOP = """
const {x, y, width, height} = arguments[0].getBoundingClientRect();
return arguments[0].contains(document.elementFromPoint(x + width / 2, y + height / 2));
"""


def check_unsaved_work_says_so(reader, lesson, edition, refusal, folder):
    """Edit a lesson's answer under a refusal, and rescue the edit with the notice's button."""
    command = reader.browser.execute_cdp_cmd
    width, height = PHONE_SIZE
    phone = {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": True}
    command("Emulation.setDeviceMetricsOverride", phone)
    command("Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(folder)})
    added = command("Page.addScriptToEvaluateOnNewDocument", {"source": REFUSALS[refusal]})
    reader.browser_errors()  # discard errors from earlier pages
    reader.browser.get(f"{reader.address}/{edition}{lesson}.html")
    command("Page.removeScriptToEvaluateOnNewDocument", added)
    page = LessonPage(reader.browser)
    assert page.run(MAY_LEAVE)
    _check_menu_and_search(page)

    cell = page.first_answer_index()
    label = "作答" if edition else "Write your answer"
    page.press(cell, label)
    code = f"answer = 1  # {'.' * 100}"
    page.edit(cell, code)
    notice = page.wait("return document.querySelector('.lab-unsaved')")
    button = notice.find_element("tag name", "button")
    assert CAUSES[edition][refusal] in notice.text
    assert button.text == ("保存进度" if edition else "Save progress")
    assert page.run(IS_ON_TOP, button)
    page.wait("return document.querySelector('.lab-end .lab-saved')")
    assert page.run("return document.querySelectorAll('.lab-saved:not([hidden])').length") == 0
    assert not page.run(MAY_LEAVE)

    button.click()
    file = folder / "redislab-progress.json"
    until(file.exists, "the file is downloaded")
    assert code in json.loads(file.read_text("utf-8"))["pages"][lesson]["code"].values()
    assert page.run(MAY_LEAVE)
    assert reader.browser_errors() == []


def _check_menu_and_search(page):
    for button, dialog in {
        ".primary-toggle": "#pst-primary-sidebar-modal",
        ".search-button__button": "#pst-search-dialog",
    }.items():
        buttons = page.browser.find_elements("css selector", button)
        next(each for each in buttons if each.is_displayed()).click()
        opened = page.wait("return document.querySelector(arguments[0])", f"{dialog}[open]")
        page.run("arguments[0].close()", opened)
