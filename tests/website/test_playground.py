"""A visitor sets up a lab in the playground, changes it while it runs, and starts another."""

import pytest
from selenium.webdriver.support.ui import Select

from tests.book.generated.test_playground import BY_TITLE
from tests.tiers import sweep

pytestmark = [pytest.mark.site, pytest.mark.browser]

PHONE = (390, 800)
LAPTOP = (1300, 800)
LAB_SECONDS = 90

# Return the selectors whose element is cut off or covered.
UNSEEN_SCRIPT = """
return arguments[0].filter((selector) => {
  const part = document.querySelector(selector);
  const {left, right, top, bottom} = part.getBoundingClientRect();
  return [top + 2, bottom - 2].some((y) =>
    !part.contains(document.elementFromPoint((left + right) / 2, y)));
});
"""
LABELS_SCRIPT = """
const fields = '#playground-app :is(label, [role=radiogroup]):not([hidden] *)';
return [...document.querySelectorAll(`${fields} > span:first-child`)]
  .map((label) => label.textContent.toLowerCase());
"""


def find(reader, selector):
    element = reader.browser.find_element("css selector", selector)
    reader.run("arguments[0].scrollIntoView({block: 'center', behavior: 'instant'})", element)
    return element


def wait_for_node(reader, name):
    return reader.wait(f"return document.querySelector('[data-name=\"{name}\"]')", LAB_SECONDS)


@pytest.mark.usefixtures("labs")
def test_set_up_change_and_start_over(reader):
    reader.open("book/playground.html", PHONE)
    wait_for_node(reader, "sentinel-3")  # without a click
    top = reader.run("return document.querySelector('.playground-lab').getBoundingClientRect().top")
    assert top < PHONE[1] / 2
    find(reader, "#playground-setup summary").click()
    Select(
        find(reader, '[data-topology]:not([hidden]) [data-path="setup/sentinels"]')
    ).select_by_value("4")
    down_after = '[data-control="down-after"] select'
    Select(find(reader, down_after)).select_by_visible_text("1 s")
    find(reader, ".rl-caption").click()
    find(reader, "#playground-app .lab-button-primary").click()
    reader.browser.switch_to.alert.accept()
    wait_for_node(reader, "sentinel-4")
    reader.wait("return document.querySelector('#playground-app').dataset.state === 'running'")
    assert Select(find(reader, down_after)).first_selected_option.text == "1 s"

    find(reader, '[data-control="add a replica"]').click()
    wait_for_node(reader, "redis-4")
    Select(find(reader, '[data-control="quorum"] select')).select_by_visible_text("5")
    find(reader, '[data-control="kill the master"]').click()
    reader.wait("return document.body.innerText.includes('It takes 5 Sentinels')", LAB_SECONDS)

    caches = ".playground-topologies button:nth-child(5)"
    find(reader, caches).click()
    assert "discards the current one" in reader.browser.switch_to.alert.text
    reader.browser.switch_to.alert.dismiss()
    assert wait_for_node(reader, "redis-4")
    find(reader, caches).click()
    reader.browser.switch_to.alert.accept()
    wait_for_node(reader, "cache-4")
    assert reader.run("return document.querySelectorAll('.redislab-view').length") == 1
    assert reader.run("return document.documentElement.scrollWidth") <= PHONE[0]
    assert reader.browser_errors() == []


@pytest.mark.usefixtures("labs")
@pytest.mark.parametrize("title", sweep(list(BY_TITLE), always=["Sentinel"]))
def test_first_screen_has_the_picture_the_prompt_and_each_setting_once(reader, title):
    reader.open("book/playground.html", LAPTOP)
    reader.wait("return document.querySelector('#playground-app[data-state]')")
    reader.browser.find_element("xpath", f"//button[.='{title}']").click()
    reader.wait("return document.querySelector('#playground-app[data-state=running]')", LAB_SECONDS)
    settings = [f'[data-control="{each.label}"]' for each in BY_TITLE[title].in_view]
    parts = [".rl-caption", ".rl-net", ".rl-primary", ".rl-terminal form", *settings]
    assert reader.run(UNSEEN_SCRIPT, [*parts, ".rl-play"]) == []
    reader.browser.find_element("css selector", ".rl-terminal input").send_keys("INFO all\n")
    reader.wait("return document.querySelector('.rl-cli-reply, .rl-cli-error')", LAB_SECONDS)
    assert reader.run(UNSEEN_SCRIPT, parts) == []
    labels = reader.run(LABELS_SCRIPT)
    assert {labels.count(each.label.lower()) for each in BY_TITLE[title].settings} == {1}
    assert reader.run("return document.querySelectorAll('#playground-setup button').length") == 1
    assert reader.run("return document.querySelector('.playground-status button')") is None
