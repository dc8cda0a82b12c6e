"""The redis-cli prompt's keys, buttons and panes in Chromium."""

import pytest

from redislab.i18n import use_language
from tests.views.core import test_shell_browser
from tests.views.core.test_shell_browser import ENTER, MASTER, UP

pytestmark = pytest.mark.browser
open_view = test_shell_browser.open_view

TAB, CONTROL = "\ue004", "\ue009"
STREAM = "document.querySelector('.rl-cli-stream')"


@pytest.fixture
def page(open_view):
    page = open_view()
    page.find(".rl-cli input").click()
    return page


def typed(page):
    return page.find(".rl-cli input").get_property("value")


def test_a_stream_stops_by_key_and_by_button_and_clear_empties_the_screen(page):
    page.type("SUBSCRIBE news", ENTER, "PUBLISH news hello", ENTER)
    page.wait(f"{STREAM}?.innerText.includes('hello')")
    page.type(CONTROL + "c")
    page.wait(f"!{STREAM}")
    assert page.texts(".rl-cli-reply")[0].endswith('"hello"\n^C')
    page.type("MONITOR", ENTER, "clear", ENTER)
    page.wait(f"{STREAM} && document.querySelector('[role=log].rl-transcript').hidden")
    page.find(".rl-cli-stop").click()
    page.wait(f"!{STREAM}")


def test_tab_completes_and_then_moves_the_focus(page):
    field = page.find(".rl-cli input")
    page.type("conf", TAB, "re", TAB)
    assert page.texts(".rl-cli-choices") == ["RESETSTAT  REWRITE"]
    page.type("w", TAB)
    assert typed(page) == "config rewrite "
    for line, tabs in [("config rewrite ", 1), ("", 1), ("CLUSTER ", 2), ("nothing", 1)]:
        field.clear()
        field.send_keys(line, TAB * tabs)
        assert page.browser.switch_to.active_element != field
        assert typed(page) == line


def test_tab_completes_the_nodes_and_options_of_a_cluster_command(page):
    page.type(f"--cluster reshard {MASTER[:2]}", TAB)
    assert MASTER in page.texts(".rl-cli-choices")[0].split()
    page.type(" --cluster-sl", TAB)
    assert typed(page).endswith(" --cluster-slots ")


def test_keys_leave_a_composed_line_alone(page):
    page.type("PING", ENTER, "SET city ")
    composition = {"text": "とうきょう", "selectionStart": 5, "selectionEnd": 5}
    page.browser.execute_cdp_cmd("Input.imeSetComposition", composition)
    for key, text in [("ArrowUp", ""), ("Enter", "\r")]:
        event = {"type": "keyDown", "key": key, "text": text, "windowsVirtualKeyCode": 229}
        page.browser.execute_cdp_cmd("Input.dispatchKeyEvent", event)
        assert typed(page) == "SET city とうきょう"
    page.browser.execute_cdp_cmd("Input.insertText", {"text": "東京"})
    page.type(ENTER, UP)
    assert typed(page) == "SET city 東京"


def test_a_long_reply_can_be_expanded(page):
    page.type("INFO", ENTER)
    page.wait("document.querySelector('.rl-cli-reply')")
    log = page.find(".rl-transcript")
    height = log.size["height"]
    page.find(".rl-cli-expand").click()
    assert log.size["height"] > 3 * height
    assert log.get_property("scrollWidth") == log.get_property("clientWidth")


def test_the_log_is_one_click_away_at_the_prompt_and_in_the_menu(page):
    page.find("[aria-label='Log of this node']").click()
    page.open_menu("redis-6380")
    page.find(".rl-menu [data-action=log]").click()
    page.wait("document.querySelectorAll('.rl-cli-reply').length === 2")
    for text, node in zip(page.texts(".rl-cli-reply"), (MASTER, "redis-6380"), strict=True):
        assert text.splitlines()[0] == page.view.lab.log(node).splitlines()[0]


@pytest.mark.translated
def test_a_chinese_widget_is_translated_and_explains_escaped_text(open_view):
    with use_language("zh"):
        page = open_view()
        page.find(".rl-cli input").click()
        page.type("ECHO 张伟", ENTER)
        page.wait("document.querySelector('.rl-cli-note')?.innerText.includes('张伟')")
    assert page.texts(".rl-more-button") == ["探索"]
    assert page.find("[data-control=restart]").get_property("textContent") == "重启"
