"""Cells of a lesson on its page: run in their order, changed, and still changed after a reload."""

import json

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys

from tests.book.conftest import address, chromium, reader, site

__all__ = ["address", "chromium", "reader", "site"]

PAGE = "notebooks/04-cluster/slots-and-redirection.html"
SECONDS = 60
ASKS = "GET city"  # the cell in which each node is asked for a key


@pytest.fixture
def lesson(reader, site):
    if not json.loads((site / "alive" / "alive.json").read_text(encoding="utf-8")):
        pytest.skip("the website was built without labs that run in a browser")
    reader.open(PAGE)
    reader.wait("return document.querySelector('.lab-cell-bar')")
    find(reader)
    return reader


def find(reader):
    reader.run(
        "window.cell = [...document.querySelectorAll('.cell')].find((one) =>"
        " one.querySelector('.cell_input')?.textContent.includes(arguments[0]));"
        "window.press = (words) => [...cell.querySelectorAll('.lab-cell-bar button')]"
        ".find((one) => one.textContent === words).click();"
        "cell.scrollIntoView({block: 'center'})",
        ASKS,
    )


def shown(reader):
    return reader.run("return cell.querySelector('.cell_output').textContent")


@pytest.mark.timeout(300)
def test_a_reader_changes_a_cell_and_runs_it_and_those_before_it(lesson):
    reader = lesson
    lesson.run("press('Edit')")
    reader.wait("return document.activeElement.classList.contains('cm-content')", SECONDS)
    keys = ActionChains(reader.browser).key_down(Keys.CONTROL).send_keys(Keys.END)
    keys.key_up(Keys.CONTROL).send_keys("\nprint(node.name, 'is the ', 6 // 2, 'rd')")
    keys.key_down(Keys.CONTROL).send_keys(Keys.ENTER).key_up(Keys.CONTROL).perform()
    reader.wait("return cell.querySelector('.cell_output').textContent.includes('is the')", SECONDS)
    reader.wait("return cell.querySelector('.lab-cell-bar button').textContent === 'Run'", SECONDS)
    assert "MOVED 11479" in shown(reader)
    assert "redis-3 is the  3 rd" in shown(reader)

    # Names are completed from what is there.
    ActionChains(reader.browser).send_keys("\nlab.parti", Keys.TAB).perform()
    names = "document.querySelector('.cm-tooltip-autocomplete')?.textContent"
    reader.wait(f"return {names}?.includes('partition')", SECONDS)
    # The editor takes no Enter in the moment in which the list comes; a mouse it does.
    reader.browser.find_element("css selector", ".cm-tooltip-autocomplete li").click()
    reader.wait("return cell.querySelector('.cm-content').textContent.includes('partition')")
    ActionChains(reader.browser).send_keys("('nobody')").perform()
    reader.run("press('Run')")
    reader.wait("return cell.querySelector('.lab-error')", SECONDS)
    assert "nobody" in reader.run("return cell.querySelector('.lab-error strong').textContent")

    # The reader comes back another day.
    reader.browser.refresh()
    reader.wait("return document.querySelector('.lab-cell-bar')")
    find(reader)
    assert "partition" in reader.run("return cell.querySelector('pre').textContent")
    assert reader.complaints() == []


@pytest.mark.timeout(300)
def test_a_cell_that_does_not_end_is_stopped(lesson):
    reader = lesson
    reader.run("document.querySelector('.lab-answer').scrollIntoView({block: 'center'})")
    reader.run(
        "window.cell = document.querySelector('.lab-answer');"
        "cell.querySelectorAll('.lab-cell-bar button')[1].click()"
    )
    reader.wait("return document.activeElement.classList.contains('cm-content')", SECONDS)
    ActionChains(reader.browser).send_keys("print('on and on')\nwhile True:\npass").perform()
    reader.run("press('Run')")
    reader.wait(
        "return cell.querySelector('.cell_output')?.textContent.includes('on and')", SECONDS
    )
    reader.run("press('Stop')")
    reader.wait("return cell.querySelector('.lab-error')", SECONDS)
    reader.wait("return cell.querySelector('.lab-cell-bar button').textContent === 'Run'", SECONDS)
    assert "stopped" in reader.run("return cell.querySelector('.lab-error').textContent")


VIEW = """import redislab_host
runs = globals().get('runs', 0) + 1
print('run', runs, 'finds', len(redislab_host._channels))
from redislab import SingleLab
SingleLab('sim').view()"""


@pytest.mark.timeout(300)
def test_a_cell_that_runs_again_leaves_no_view_behind(lesson):
    reader = lesson
    reader.run("window.cell = document.querySelector('.lab-answer'); press('Write your answer')")
    reader.wait("return document.activeElement.classList.contains('cm-content')", SECONDS)
    ActionChains(reader.browser).send_keys(VIEW).perform()
    # The view of the run before is closed once the next one has begun to show something.
    for words in ("run 1 finds 0", "run 2 finds 1", "run 3 finds 1"):
        reader.run("press('Run')")
        reader.wait(f"return cell.textContent.includes('{words}')", SECONDS)
        reader.wait("return cell.querySelector('.lab-living .rl-stage svg')", SECONDS)
        reader.wait("return cell.querySelector('.lab-cell-bar button').textContent === 'Run'")
    assert reader.complaints() == []
