"""Browser tests of running, editing, stopping and resetting the cells of a lesson's page.

Loading the page and starting Python take longer than most checks, so a test has several.
"""

import json
from pathlib import Path

import pytest
from selenium.webdriver.common.action_chains import ActionChains
from selenium.webdriver.common.keys import Keys

from book.tools.lessons import lessons
from book.tools.website.splits import splits
from tests.book.conftest import LAPTOP_SIZE, ROOT
from tests.tiers import sweep
from tests.website.lesson_page import LessonPage
from tests.website.unsaved_work import check_unsaved_work_says_so

pytestmark = [pytest.mark.browser, pytest.mark.timeout(300)]

LESSON = "notebooks/04-cluster/slots-and-redirection"
STORAGE_KEY = f"redislab:/:{LESSON}"
GET_CELL_CODE = "GET city"  # identifies the cell that sends a GET to each node
OLD_RELEASE_STORAGE_FILE = Path(__file__).with_name("storage-c9c7d44.json")
UNSPLIT_STORAGE_FILE = Path(__file__).with_name("storage-1bdae3a8.json")
SPLITS = {split["to"]: split for split in splits(ROOT)}


@pytest.fixture
def page(reader, labs):
    reader.open(f"{LESSON}.html")
    return LessonPage(reader.browser)


def open_with_storage(reader, stored):
    """Open the lesson in a browser that has stored this JSON text for it."""
    reader.browser.set_window_size(*LAPTOP_SIZE)
    reader.browser.get(f"{reader.address}/_static/edition.js")  # any file will do
    reader.run("localStorage.setItem(...arguments)", STORAGE_KEY, stored)
    reader.browser.get(f"{reader.address}/{LESSON}.html")
    return LessonPage(reader.browser)


def count_elements(page, cell, selector):
    script = "return cells[arguments[0]].querySelectorAll(arguments[1]).length"
    return page.run(script, cell, selector)


def test_the_buttons_of_a_cell_cover_none_of_its_code(reader, labs):
    reader.open("notebooks/02-replication/persistence.html", size=(700, 900))
    cells = LessonPage(reader.browser).run("""
        return cells.filter((cell) => button(cell, 'Edit')?.checkVisibility()).map((cell) => {
          const [pre, range] = [cell.querySelector('.cell_input pre'), new Range()];
          const run = button(cell, 'Run').getBoundingClientRect();
          range.selectNodeContents(pre);
          const reaching = [...range.getClientRects()].filter(({right}) => right > run.left);
          const bottom = Math.max(0, ...reaching.map((box) => box.bottom));
          return {code: pre.textContent, is_covered: bottom > run.top};
        });
    """)
    assert max(len(cell["code"].splitlines()[-1]) for cell in cells) > 72
    assert [cell["code"] for cell in cells if cell["is_covered"]] == []


def test_an_edited_cell_runs_after_those_above_it_and_survives_a_reload(page, reader):
    cell = page.find(GET_CELL_CODE)
    published = page.cells()[cell]
    page.press(cell, "Edit")
    page.wait("return document.activeElement.classList.contains('cm-content')")
    keys = ActionChains(page.browser).key_down(Keys.CONTROL).send_keys(Keys.END)
    keys.key_up(Keys.CONTROL).send_keys("\nprint(node.name, 'is the ', 6 // 2, 'rd')").perform()
    assert "comes from the original code" in page.cells()[cell]["stale"]
    keys.key_down(Keys.CONTROL).send_keys(Keys.ENTER).key_up(Keys.CONTROL).perform()
    ran = page.finish(cell)
    assert "MOVED 11479" in ran["text"]
    assert "redis-3 is the  3 rd" in ran["text"]
    assert not ran["stale"]

    # Completion uses the variables that are currently defined.
    ActionChains(page.browser).send_keys("\nlab.parti", Keys.TAB).perform()
    names = "document.querySelector('.cm-tooltip-autocomplete')?.textContent"
    page.wait(f"return {names}?.includes('partition')")
    # The editor ignores Enter right after the list appears, but it accepts a click.
    page.browser.find_element("css selector", ".cm-tooltip-autocomplete li").click()
    page.wait("return document.querySelector('.cm-content').textContent.includes('partition')")
    ActionChains(page.browser).send_keys("('nobody')").perform()
    failed = page.run_cell(cell)
    assert "nobody" in failed["error"]
    assert failed["text"] == ran["text"]
    assert "comes from an earlier edit" in failed["stale"]

    page = page.reload()
    restored = page.cells()[cell]
    assert "partition" in restored["code"]
    assert restored["text"] == published["text"]
    assert "comes from the original code" in restored["stale"]
    page.press(cell, "Reset")
    assert page.cells()[cell] == published
    assert page.reload().cells()[cell] == published
    assert reader.browser_errors() == []


def test_errors_are_marked_and_leave_the_outputs_in_place(page, reader):
    check_errors_are_marked_in_published_and_new_output(page)
    check_failing_cell_keeps_its_output_or_its_live_view(page)
    assert reader.browser_errors() == []
    check_hidden_cell_follows_an_edit_above_it_and_explains_its_failure(page)


def check_errors_are_marked_in_published_and_new_output(page):
    cell = page.find(GET_CELL_CODE)
    colors = """return [...cells[arguments[0]].querySelectorAll(arguments[1])]
      .map((one) => getComputedStyle(one).color)"""
    [error_color] = set(page.run(colors, cell, ".lab-error-line"))
    page.edit(cell, "import sys\nprint('OK\\n(error) ERR no')\nprint('careful', file=sys.stderr)")
    page.run_cell(cell)
    assert page.run(colors, cell, ".lab-error-line, [data-stream=stderr] pre") == [error_color] * 2
    assert page.run(colors, cell, "[data-stream=stdout] pre") != [error_color]
    page.press(cell, "Reset")


def check_failing_cell_keeps_its_output_or_its_live_view(page):
    cell = page.find(GET_CELL_CODE)
    published = page.cells()[cell]
    code, live = published["code"], ".cell_output .lab-living"
    with_view = f"{code}\ndisplay(lab.view())"
    failing = f"{code}\nprint('so far')\n1 / 0"

    page.edit(cell, failing)
    failed = page.run_cell(cell)
    assert "so far\nZeroDivisionError" in failed["report"]
    assert failed["html"] == published["html"]

    page.edit(cell, with_view)
    assert not page.run_cell(cell)["report"]
    assert count_elements(page, cell, live) == 1

    page.edit(cell, failing)
    assert "ZeroDivisionError" in page.run_cell(cell)["error"]
    clock = "cells[arguments[0]].querySelector('.lab-living .rl-clock').textContent"
    before = page.run(f"return {clock}", cell)
    page.run(
        "cells[arguments[0]].querySelector('[data-control=\"run 1 s\"]').click()",
        cell,
    )
    page.wait(f"return {clock} !== arguments[1]", cell, before)

    page.press(cell, "Reset")
    reset = page.cells()[cell]
    assert (reset["code"], reset["report"], reset["stale"]) == (code, "", "")
    assert reset["html"] == published["html"]


def check_hidden_cell_follows_an_edit_above_it_and_explains_its_failure(page):
    cell = page.find("MSET {")
    published = page.cells()
    assert published[cell + 1]["hidden"]
    page.edit(cell, "print('nothing that the check needs')")
    assert page.run_cell(cell)["error"] == ""
    failed = page.cells()[cell + 1]
    assert "behind the scenes" in failed["error"]
    assert "NameError" in failed["error"]
    assert page.browser.find_element("css selector", ".lab-error").is_displayed()
    assert failed["html"] == published[cell + 1]["html"]
    assert "line " not in failed["error"]
    assert failed["stale"]
    page.press(cell, "Reset")
    assert (page.cells()[cell + 1]["error"], page.cells()[cell + 1]["stale"]) == ("", "")

    says_stale = "return cells[arguments[0]].querySelector('.lab-stale').checkVisibility()"
    page.edit(cell, f"{published[cell]['code']}\n# edited")
    assert not page.run(says_stale, cell + 1)  # its question is unanswered
    page.run("cells[arguments[0]].querySelector('.rl-verdict button').click()", cell + 1)  # give up
    assert page.run(says_stale, cell + 1)
    page.press(cell, "Reset")
    has_tick = "return cells[arguments[0]].innerText.includes('✓')"
    assert page.run(has_tick, cell + 1)
    page.edit(cell, published[cell]["code"].replace("{user7}:name", "{user8}:name", 1))
    stale = page.cells()[cell + 1]
    assert stale["stale"]
    assert not page.run(has_tick, cell + 1)
    page.run_cell(cell)
    assert (page.cells()[cell + 1]["error"], page.cells()[cell + 1]["stale"]) == ("", "")
    assert page.cells()[cell + 1]["html"] != stale["html"]


def test_cells_and_answers_run_with_what_an_earlier_edition_has_stored(page, reader):
    parameters, starter = page.cells()[0], page.cells()[page.first_answer_index()]["code"]
    assert parameters["hidden"]
    code = {parameters["code"]: "1 / 0", "answer reading-from-a-replica": "answer = 42"}
    page.run("localStorage.setItem(...arguments)", STORAGE_KEY, json.dumps({"code": code}))
    page = page.reload()
    check_cells_print_the_same_in_any_order_and_an_edit_of_hidden_code_is_not_run(page)
    check_answer_from_an_edition_without_checks_can_get_the_starter_code(page, starter)
    check_error_in_an_answer_replaces_the_earlier_result(page, starter)
    check_cell_that_runs_again_leaves_no_view_behind(page)
    assert reader.browser_errors() == []
    check_code_that_needs_a_real_machine_shows_only_a_notice_and_input_is_refused(page)
    check_solved_exercise_survives_a_reload_until_it_is_reset(page)


def check_solved_exercise_survives_a_reload_until_it_is_reset(page):
    cell = page.first_answer_index()
    visible = "return cells[arguments[0]].innerText"
    page.edit(cell, 'check_replica_read(["READONLY", "GET city"])')
    assert page.run_cell(cell)["outcome"] == "right"
    assert "Solved." not in page.run(visible, cell)
    page = page.reload()
    assert "Solved." in page.run(visible, cell)
    assert "Your turn." not in page.run(visible, cell)
    page.press(cell, "Reset")
    assert "Solved." not in page.run(visible, cell)
    assert "Your turn." in page.run(visible, cell)
    assert page.run("return JSON.parse(localStorage[arguments[0]]).solved", STORAGE_KEY) == {}


def check_cells_print_the_same_in_any_order_and_an_edit_of_hidden_code_is_not_run(page):
    assert page.run("return document.querySelector('.lab-orphans pre').textContent") == "1 / 0"
    published = page.cells()
    printing = [at for at, cell in enumerate(published) if cell["text"] and not cell["hidden"]]
    for cell in (printing[2], printing[0], printing[0], printing[1]):
        ran = page.run_cell(cell)
        assert (ran["error"], ran["text"]) == ("", published[cell]["text"])
        assert count_elements(page, cell, "[data-stream]")
    assert [cell["error"] for cell in page.cells() if cell["error"]] == []


def check_answer_from_an_edition_without_checks_can_get_the_starter_code(page, starter):
    cell = page.first_answer_index()
    assert page.cells()[cell]["code"] == "answer = 42"
    page.browser.find_element("css selector", ".lab-unchecked button").send_keys(Keys.ENTER)
    assert page.cells()[cell]["code"] == f"answer = 42\n\n{starter}"
    assert not page.browser.find_element("css selector", ".lab-unchecked").is_displayed()
    checked = page.run_cell(cell)
    assert (checked["outcome"], checked["error"]) == ("not answered", "")


def check_error_in_an_answer_replaces_the_earlier_result(page, starter):
    cell = page.first_answer_index()
    page.edit(cell, f"{starter}\n# first try")
    page.run_cell(cell)
    page.edit(cell, f"{starter}\nx = \u201ca\u201d")
    visible = "return cells[arguments[0]].innerText"
    assert "Check it again" in page.run(visible, cell)
    page.run_cell(cell)
    assert "Use straight quotes" in page.run(visible, cell)
    assert "Check it again" not in page.run(visible, cell)
    feedback = page.run("return cells[arguments[0]].querySelector('.lab-feedback')", cell)
    assert not feedback.is_displayed()


def check_code_that_needs_a_real_machine_shows_only_a_notice_and_input_is_refused(page):
    cell = page.first_answer_index()
    for code in (
        "from redislab import SingleLab\nSingleLab('live')",
        "from redislab import SingleLab\nSingleLab('redis')",
        "from redislab import SingleLab\nSingleLab('live', own_process=True)",
        "import subprocess\nsubprocess.run(['redis-cli'])",
        "import socket\nsocket.create_server(('127.0.0.1', 0))",
        "import threading\nthreading.Thread(target=print).start()",
    ):
        page.edit(cell, code)
        ran = page.run_cell(cell)
        assert ran["report"] == ran["needs_machine"] != "", code
    page.edit(cell, "input('name?')")
    assert "cannot ask for input" in page.run_cell(cell)["error"]


VIEW_CELL_CODE = """from book.alive import host
runs = globals().get('runs', 0) + 1
print('run', runs, 'finds', len(host._channels))
from redislab import SingleLab
SingleLab('sim').view()"""


def check_cell_that_runs_again_leaves_no_view_behind(page):
    cell = page.first_answer_index()
    page.edit(cell, VIEW_CELL_CODE)
    page.run_cell(cell)
    others = int(page.cells()[cell]["text"].split()[3])  # views of the answer's dependencies
    # The previous run's view is closed once the next run has succeeded.
    for _ in range(2):
        assert page.run_cell(cell)["text"].startswith(f"run 1 finds {others + 1}")
        assert count_elements(page, cell, ".lab-living .rl-stage svg")


def test_endless_cell_can_be_stopped_and_a_lab_says_that_it_has_to_wait(page):
    check_endless_output_is_capped_and_can_be_stopped(page)
    check_resumed_lab_survives_running_later_cells_and_reports_when_blocked(page)


def check_endless_output_is_capped_and_can_be_stopped(page):
    view_cell = page.find("opening_view(")
    page.run_cell(page.find(GET_CELL_CODE))
    assert count_elements(page, view_cell, ".lab-living") == 1
    cell = page.first_answer_index()
    page.edit(cell, "while True: print('x')")
    page.press(cell, "Check")
    page.wait("return cells[arguments[0]].textContent.includes('at most 1,000 lines')", cell)
    assert page.run("return cells[arguments[0]].offsetHeight", cell) < 1000
    page.press(cell, "Stop")
    assert page.finish(cell)["error"] == "You stopped this cell."
    # The live view stopped with the Python worker, so its recording is shown again.
    assert count_elements(page, view_cell, ".lab-living") == 0
    assert count_elements(page, view_cell, ".rl-stage") == 1

    page.edit(cell, "print(seed, 'again')")
    assert page.run_cell(cell)["text"].endswith(" again\n")


def check_resumed_lab_survives_running_later_cells_and_reports_when_blocked(page):
    view_cell = page.find("opening_view(")
    page.wait("return cells[arguments[0]].querySelector('.lab-alive button')", view_cell).send_keys(
        Keys.ENTER
    )
    lab = page.wait("return document.querySelector('[hidden] + .lab-living')")
    cell = page.find(GET_CELL_CODE)
    page.edit(cell, "print('waiting')\nwhile True: pass")
    page.press(cell, "Run")
    page.wait("return cells[arguments[0]].querySelector('[data-stream]')", cell)
    assert lab.is_displayed()
    page.run("arguments[0].querySelector('.rl-featured button').click()", lab)
    message = page.run("return arguments[0].querySelector('.rl-complaint').textContent", lab)
    assert message.startswith("A cell is running.")


@pytest.mark.usefixtures("labs")
def test_edits_survive_a_removed_cell_a_second_tab_and_a_refusing_storage(reader, tmp_path):
    stored = json.dumps({"code": {"code_of_an_older_edition()": "<b>my work</b>"}})
    page = open_with_storage(reader, stored)
    shown = page.run("return document.querySelector('.lab-orphans pre').textContent")
    assert shown == "<b>my work</b>"
    page.browser.find_element("css selector", ".lab-orphans summary").send_keys(Keys.ENTER)
    page.browser.find_element("css selector", ".lab-orphans button").send_keys(Keys.ENTER)
    page.browser.switch_to.alert.accept()

    browser, address = page.browser, page.browser.current_url
    first_tab = browser.current_window_handle
    browser.switch_to.new_window("tab")
    browser.get(address)
    LessonPage(browser).edit(page.first_answer_index(), "from_the_second_tab")
    browser.close()
    browser.switch_to.window(first_tab)
    page.wait("return document.querySelector('.lab-draft')?.textContent === 'from_the_second_tab'")
    page.edit(page.find(GET_CELL_CODE), "from_the_first_tab")
    codes = [cell["code"] for cell in page.reload().cells()]
    assert {"from_the_first_tab", "from_the_second_tab"} <= set(codes)
    assert page.run("return document.querySelector('.lab-orphans')") is None

    for refusal in ("blocked", "full"):
        check_unsaved_work_says_so(reader, LESSON, "", refusal, tmp_path / refusal)


@pytest.mark.translated
@pytest.mark.usefixtures("labs")
@pytest.mark.exhaustive
@pytest.mark.parametrize("refusal", ["blocked", "full"])
def test_unsaved_work_says_so_in_chinese(reader, refusal, tmp_path):
    check_unsaved_work_says_so(reader, LESSON, "zh/", refusal, tmp_path)


@pytest.mark.usefixtures("labs")
def test_progress_and_edits_of_the_released_site_survive(reader):
    """The file is what a browser stored for this lesson on the site of commit c9c7d44."""
    text = OLD_RELEASE_STORAGE_FILE.read_text(encoding="utf-8")
    old = json.loads(text)
    page = open_with_storage(reader, text)
    assert len(old["code"]) == 2
    orphans = "return [...document.querySelectorAll('.lab-orphans pre')].map((e) => e.textContent)"
    shown = {cell["code"] for cell in page.cells()} | set(page.run(orphans))
    assert set(old["code"].values()) <= shown
    assert page.cells()[page.first_answer_index()]["code"] == "answer = 42"
    page.wait("return document.querySelectorAll('.rl-locked').length === 1")
    assert page.run("return document.querySelector('.current .lab-mark-read')")

    page.edit(page.find("crc_hqx"), "new = 1")
    new = json.loads(page.run("return localStorage.getItem(arguments[0])", STORAGE_KEY))
    assert new["code"].items() > old["code"].items()
    # A reworded question gets a second entry, and the old one stays.
    assert new["answers"].items() >= old["answers"].items()
    for field in ("answers", "shown", "uncovered"):
        assert set(new[field]) >= set(old[field]) != set()
    assert new["read"] is old["read"] is True


@pytest.mark.usefixtures("labs")
@pytest.mark.parametrize("name", sweep(SPLITS, always=["notebooks/03-sentinel/passwords"]))
def test_old_link_and_stored_work_follow_a_split(reader, name):
    """The file is what a browser stored on the site of commit 1bdae3a8, with everything done."""
    split, key = SPLITS[name], f"redislab:/:{SPLITS[name]['from']}"
    old = json.loads(UNSPLIT_STORAGE_FILE.read_text(encoding="utf-8"))[key]
    reader.browser.get(f"{reader.address}/_static/edition.js")  # any file will do
    reader.run("localStorage.setItem(...arguments)", key, json.dumps(old))
    anchor = split["anchors"][-1]
    reader.browser.get(f"{reader.address}/{split['from']}.html#{anchor}")
    reader.wait(f"return location.href.endsWith('/{name}.html#{anchor}')")
    count = "return document.querySelectorAll(arguments[0]).length"
    edits, answered = [], 0
    for lesson in (each for each in lessons(ROOT) if each.name in (name, split["from"])):
        reader.browser.get(f"{reader.address}/{lesson.name}.html")
        page = LessonPage(reader.browser)
        edits += [cell["code"] for cell in page.cells() if cell["code"] in old["code"].values()]
        answered += page.run(count, ".rl-locked")
        assert page.run(count, ".lab-solved:not([hidden])") == lesson.exercises
        assert page.run(count, ".lab-orphans") == 0
        assert page.run(count, "a.current .lab-mark-read") == 1
        label = page.run("return document.querySelector('.bd-links a.current').textContent")
        assert ("(optional)" in label) == lesson.optional
    assert sorted(edits) == sorted(old["code"].values())
    assert answered == len(old["answers"])
