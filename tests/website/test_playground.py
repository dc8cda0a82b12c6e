"""A visitor sets up a lab in the playground, changes it while it runs, and starts another."""

import pytest
from selenium.webdriver.support.ui import Select

pytestmark = [pytest.mark.site, pytest.mark.browser]

PHONE = (390, 800)
LAPTOP = (1280, 900)
LAB_SECONDS = 90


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
    find(reader, "#playground .lab-button-primary").click()
    wait_for_node(reader, "sentinel-4")
    reader.wait("return document.querySelector('#playground').dataset.state === 'running'")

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
def test_first_screen_has_the_setup_one_start_button_and_a_running_lab(reader):
    reader.open("book/playground.html", LAPTOP)
    wait_for_node(reader, "redis-1")
    for selector in ("#playground-setup", ".rl-net", '[data-control="kill the master"]'):
        box = reader.run(f"return document.querySelector('{selector}').getBoundingClientRect()")
        assert 0 < box["top"] < box["bottom"] < LAPTOP[1], selector
    assert reader.run("return document.querySelectorAll('#playground-setup button').length") == 1
    assert reader.run("return document.querySelector('.playground-status button')") is None
