"""Browser tests of exercise sheets: open a sheet, answer it, check it, and download it."""

import csv
import gzip
import json
import re
import shutil
import subprocess
import sys
from pathlib import Path

import nbformat
import pytest
from selenium.webdriver.common.keys import Keys
from selenium.webdriver.support.select import Select

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.cli import command
from redislab.sheets.handout import notebooks
from tests.book.conftest import ROOT
from tests.tiers import sweep
from tests.waiting import until
from tests.website.sheet_page import SHEET_PAGE, SheetPage
from tests.website.unsaved_work import FILL_STORAGE

pytestmark = [pytest.mark.browser, pytest.mark.timeout(600)]

COURSE_KEY = "5f0c1e7a9b3d4c62a8e4d7f1b09c36e5"
STUDENT_ID = "4711"
OWN_SHEET = ROOT / "examples/own-questions/week-5.ipynb"


@pytest.fixture
def page(chromium, address, labs, tmp_path_factory):
    """Open the sheet page, and check afterward that the browser logged no errors."""
    page = SheetPage(chromium, address, tmp_path_factory.mktemp("downloads"))
    yield page
    assert page.browser_errors() == []


def make_sheet(folder, name, *options):
    """Make a student's notebook as an instructor does."""
    key = folder.with_name("course.key")
    key.write_text(COURSE_KEY, encoding="utf-8")
    arguments = [
        "make",
        str(name),
        "--student",
        STUDENT_ID,
        "--key",
        str(key),
        "--out",
        str(folder),
        *options,
    ]
    assert command.main(arguments) == 0
    return folder / f"sheet-{Path(name).stem}-{STUDENT_ID}.ipynb"


def grade(folder, *options):
    """Grade a folder with the real command, and return the rows of its table by sheet."""
    table = folder.with_name("grades.csv")
    arguments = ["sheets", "grade", folder, "--key", COURSE_KEY, "--out", table, *options]
    subprocess.run([sys.executable, "-m", "redislab", *arguments], cwd=folder.parent, check=True)
    rows = csv.DictReader(table.read_text(encoding="utf-8-sig").splitlines())
    return {row["sheet"]: row for row in rows}


def read_notebook(path):
    return json.loads(path.read_text(encoding="utf-8"))


def edit_notebook(path, change):
    notebook = read_notebook(path)
    change(notebook)
    path.write_text(json.dumps(notebook), encoding="utf-8")
    return path


def cell_for(notebook, question):
    return next(cell for cell in notebook["cells"] if notebooks.question_of(cell) == question)


def sheet_of(path):
    """Return the `Sheet` that a notebook file's metadata identifies."""
    metadata = read_notebook(path)["metadata"]["redislab"]
    return Sheet(
        metadata["sheet"], **{name: metadata[name] for name in ("student", "seed", "edition")}
    )


def solve(page, sheet):
    """Enter the solution of every question, and expect its check to accept it."""
    source = notebooks.source(sheet.entry, sheet.edition)
    for name, question in sheet.questions.items():
        verdict = page.answer(name, notebooks.text_of(cell_for(source, name)))
        assert verdict.startswith(f"{name}: {'right' if question.learning else 'noted'}."), verdict


def without_answers(notebook):
    for cell in notebook["cells"]:
        if notebooks.question_of(cell):
            del cell["source"]
    return notebook


@pytest.mark.parametrize(
    ("name", "edition"),
    sweep(
        [*((name, entry.edition) for name, entry in SHEETS.items()), ("2", 1)],
        always=[("2", 1)],
    ),
)
def test_a_sheet_that_is_solved_on_the_page_gets_full_marks(page, tmp_path, name, edition):
    given = make_sheet(tmp_path, name, "--edition", str(edition))
    sheet = sheet_of(given)
    page.open_sheet(given)
    assert page.count(".sheet-text h3") == page.count(".sheet-answer") == len(sheet.questions)
    assert "pip install" not in page.text()
    solve(page, sheet)
    handed_in = page.download(given.name, tmp_path / "handed-in")

    nbformat.validate(read_notebook(handed_in))
    assert without_answers(read_notebook(handed_in)) == without_answers(read_notebook(given))
    row = grade(handed_in.parent)[name]
    points = sum(question.points for question in sheet.questions.values())
    assert (row["student"], row["points"]) == (STUDENT_ID, str(points)), row

    # The page gets this file and the website's. The fixture checks that it asks for no others.
    assert sheet.seed in page.storage()
    for text in (given.read_text("utf-8"), page.browser.page_source, page.storage()):
        assert COURSE_KEY not in text


def test_the_website_has_neither_the_key_nor_the_code_of_solutions(site, labs):
    files = [site / SHEET_PAGE, *(site / "alive").iterdir()]
    for path in files:
        content = path.read_bytes()
        content = gzip.decompress(content) if path.suffix == ".bin" else content
        assert COURSE_KEY.encode() not in content, path.name
    for edition in (labs, *labs["languages"].values()):
        templates = read_notebook(site / "alive" / edition["sheetTemplates"])
        assert [template["name"] for template in templates] == list(SHEETS)
        assert not re.search("SOLUTION|HIDDEN TESTS", json.dumps(templates))


def test_a_practice_sheet_is_marked_and_shows_solutions_for_its_own_numbers(page, tmp_path):
    seeds = set()
    for attempt in ("first", "second"):
        page.run("findButton('Close')?.click()")
        Select(page.find(".sheet-start select")).select_by_value("1")
        page.press("Make a practice sheet")
        page.wait_for_text("Practice", ".sheet-badge", seconds=120)
        path = page.download("sheet-1-practice.ipynb", tmp_path / attempt)
        seeds.add(sheet_of(path).seed)
    assert len(seeds) == 2
    sheet, notebook = sheet_of(path), read_notebook(path)
    nbformat.validate(notebook)
    assert "This is a practice sheet" in notebooks.text_of(notebook["cells"].pop(1))
    assert notebook == notebooks.for_student(sheet.entry, sheet)

    page.press("Show the solution", page.answer_cell("received"))
    page.finish()
    solution = sheet.question("received").form.show(sheet.solved("received").answer)
    assert solution in page.text("[data-question=received] .sheet-solution")

    page.press("Close")
    given = make_sheet(tmp_path, shutil.copy(OWN_SHEET, tmp_path))
    page.open_sheet(given)
    assert "Show the solution" not in page.text()
    check_instructors_own_sheet_is_solved_and_graded(page, given, tmp_path)


def check_instructors_own_sheet_is_solved_and_graded(page, given, tmp_path):
    assert "pip install" not in page.text()
    ours = Sheet("5", seed=read_notebook(given)["metadata"]["redislab"]["seed"])
    for name in ("remapped", "joined"):
        page.write(page.answer_cell(name), f"{name} = {ours.solved(name).answer}")
    cell, touch = page.answer_cell("expire"), "def touch(client, key):\n    return client."
    for call, result in [
        ("get(key)", "Visible test 1 failed."),
        ("getex(key, ex=idle_seconds)", "The visible tests pass"),
    ]:
        page.write(cell, touch + call)
        page.execute(cell)
        assert result in cell.text
    box = page.find(".sheet-words textarea")
    box.send_keys(Keys.CONTROL, "a")
    box.send_keys("Some/all log in again.")  # elsewhere, / opens the search
    states = page.check_all()
    assert list(states) == ["remapped", "joined", "expire", "sessions"]
    assert {*states.values()} <= {"noted", "right"}
    handed_in = page.download(given.name, tmp_path / "handed-in")

    nbformat.validate(read_notebook(handed_in))
    words = read_notebook(given)["cells"][-1] | {"source": ["Some/all log in again."]}
    assert read_notebook(handed_in)["cells"][-1] == words
    row = grade(handed_in.parent, "--sheet", tmp_path / OWN_SHEET.name)["week-5"]
    assert [row[f"question {number}"] for number in (1, 2, 3)] == ["2", "2", "3"], row
    assert "Question 4 (sessions): It is graded by hand" in row["notes"]


def test_answers_survive_a_reload_and_opening_the_file_again(page, tmp_path):
    given = make_sheet(tmp_path, "1")
    page.drop(given)
    page.write(page.add_scratch("received"), "half = 21")
    page.write(page.answer_cell("received"), "received = 2 * ")
    page.find(".cm-content", page.answer_cell("received")).send_keys("half")

    page.reload()
    cell = page.answer_cell("received")
    assert page.code(cell) == "received = 2 * half"
    page.find(".cm-content", cell).send_keys(Keys.CONTROL, Keys.ENTER)
    page.finish()
    assert re.match("received: (noted|wrong)\\.", page.verdict("received"))
    downloaded = page.download(given.name, tmp_path / "downloaded")
    nbformat.validate(read_notebook(downloaded))
    assert "half = 21" in map(notebooks.text_of, read_notebook(downloaded)["cells"])

    page.drop(make_sheet(tmp_path, "6"))
    page.wait_for_text("Exercise Sheet 6")
    page.drop(given)
    page.press("Keep this browser's answers")
    assert page.code(page.answer_cell("received")) == "received = 2 * half"
    page.drop(given)
    page.run("window.confirm = () => true")
    page.press("Replace them with the file")
    assert page.code(page.answer_cell("received")).startswith("received = None")
    page.press("Close")
    assert page.count(".sheet-saved li") == 2


def test_answers_are_safe_from_a_second_tab_and_a_full_storage(page, tmp_path):
    given = make_sheet(tmp_path, "1")
    page.open_sheet(given)
    check_second_tab_does_not_overwrite_newer_answers(page)
    check_full_storage_is_reported_and_the_download_still_works(page, given, tmp_path)


def check_second_tab_does_not_overwrite_newer_answers(page):
    # A frame shares the page's storage as a tab does, and needs no second Python.
    page.run("""
        const frame = document.body.appendChild(document.createElement('iframe'));
        const storage = frame.contentWindow.localStorage;
        const key = Object.keys(storage).find((one) => one.startsWith('redislab-sheet:'));
        storage.setItem(key, storage.getItem(key).replace('received = None', 'received = 12'));
        frame.remove();
    """)
    page.wait_for_text("received = 12", ".sheet-answer[data-question=received] .cm-content")


def check_full_storage_is_reported_and_the_download_still_works(page, given, tmp_path):
    page.run(FILL_STORAGE)
    code = f"received = 1  # {'.' * 100}"
    page.write(page.answer_cell("received"), code)
    assert "storage is full" in page.text(".lab-unsaved")
    assert "saved" not in page.text(".sheet-toolbar")
    downloaded = read_notebook(page.download(given.name, tmp_path / "downloaded"))
    assert cell_for(downloaded, "received")["source"] == [code]


def test_broken_answers_are_reported_and_affect_no_other_question(page, tmp_path):
    page.open_sheet(make_sheet(tmp_path, "1"))
    check_no_verdict_rests_on_values_that_the_notebook_no_longer_has(page)
    check_endless_loop_can_be_stopped_and_does_not_block_other_questions(page)


def check_endless_loop_can_be_stopped_and_does_not_block_other_questions(page):
    endless = "print('looping')\nwhile True:\n    request = None"
    cell = page.answer_cell("request")
    page.write(cell, endless)
    page.press("Run", cell)
    page.wait_for_text("looping", "[data-question=request] .cell_output", seconds=120)
    page.press("Stop")
    page.wait_for_text("Your answers are still here")
    assert page.code(cell) == endless
    assert re.match("received: (noted|wrong)\\.", page.answer("received", "received = 1"))


def check_no_verdict_rests_on_values_that_the_notebook_no_longer_has(page):
    scratch = page.add_scratch("received")
    page.write(scratch, "total = 1")
    assert page.answer("received", "received = total").startswith("received: ")
    verdict = page.find(".sheet-check[data-question=received] .cell_output")
    page.write(scratch, "total = [1]")
    until(lambda: not verdict.is_displayed(), "the stale verdict is displayed")
    page.execute(page.answer_cell("received"))
    assert verdict.text.startswith("received: wrong form")
    assert page.answer("received", "recieved = total").startswith("NameError")
    page.write(page.answer_cell("received"), "received = total")
    assert page.verdict("received") == ""
    page.write(scratch, "pass")
    page.write(page.answer_cell("memory"), "memory = [1]")
    states = page.check_all()
    assert [states[name] for name in ("request", "received", "memory")] == [
        "not answered", "error", "wrong form",
    ]  # fmt: skip


def test_the_sentinel_sheet_checks_its_drill_and_its_function(page, tmp_path):
    given = make_sheet(tmp_path, "3")
    page.open_sheet(given)
    check_drill_is_solved_with_its_buttons(page, given)
    check_endless_function_is_stopped_by_its_check(page)


def check_drill_is_solved_with_its_buttons(page, given):
    steps = [line.split()[1:] for line in sheet_of(given).solved("drill").answer.splitlines()]
    board, record = page.browser.find_elements("css selector", ".sheet-provided")
    page.execute(board)
    # Without the views' stylesheet, the drawing is black on black.
    color = "getComputedStyle(arguments[0].querySelector('svg')).getPropertyValue('--rl-panel')"
    until(lambda: page.run(f"return {color}", board), "the board has no colors")
    # All at once, because the drill's clock is the student's own, and this machine may be busy.
    page.run(
        """
        const [board, steps] = arguments;
        const labels = {promote: 'REPLICAOF NO', point: 'Point the', follow: 'REPLICAOF its'};
        findButton('Let the master die', board).click();
        for (const [step, ...servers] of steps) {
          servers.forEach((server, at) => {
            const select = board.querySelectorAll('.rl-field select')[at];
            select.selectedIndex = [...select.options].findIndex(({text}) => text === server);
            select.dispatchEvent(new Event('change'));
          });
          findButton({look: 'Look', ...labels}[step], board).click();
        }
        """,
        board,
        steps,
    )
    printed = page.execute(record)
    assert [line.split()[1:] for line in printed.strip().splitlines()] == steps
    assert page.answer("drill", f'drill = """\n{printed}"""').startswith("drill: right.")


def check_endless_function_is_stopped_by_its_check(page):
    code = "from time import sleep\ndef survivor(a, b, c):\n    while True:\n        sleep(30)"
    assert "endless loop" in page.answer("survivor", code)


def test_a_half_solved_file_without_metadata_keeps_its_answers(page, tmp_path):
    def resave(notebook):
        cell_for(notebook, "received")["source"] = "received = 7  # Grüße\r\n"
        notebook["metadata"] = {}
        for cell in notebook["cells"]:
            cell["metadata"] = {}

    path = edit_notebook(make_sheet(tmp_path, "1", "--edition", "1"), resave)
    path.write_text(json.dumps(read_notebook(path), ensure_ascii=False), encoding="utf-8-sig")
    page.open_sheet(path)
    cell = page.answer_cell("received")
    assert page.code(cell) == "received = 7  # Grüße\n"
    page.execute(cell)
    assert re.match("received: (noted|wrong)\\.", page.verdict("received"))


def test_invalid_file_is_rejected_with_the_reason(page, tmp_path):
    good = make_sheet(tmp_path, "1").read_bytes()
    notebook = json.loads(good)
    lesson = (ROOT / "notebooks/01-measure/first-server.ipynb").read_bytes()
    cases = [
        (b"%PDF-1.7\n\xe2\xe3", "is a PDF"),
        (b"PK\x03\x04\x14", "is a zip file"),
        (b"<!DOCTYPE html>", "is a web page"),
        (b"", "is empty"),
        (b"student,name\n", "is not a notebook"),
        (b'{"name": 1}', "is not a notebook"),
        (lesson, "is a lesson, not an exercise sheet"),
        (good[:3000].rstrip(b"} \n"), "is damaged: it ends too early"),
        (good.replace(b'",', b'"', 1), "is damaged: it is not valid JSON"),
        (good.replace(b"sheet = Sheet", b"pass  # "), "has lost the cell"),
        (good + b" " * 20_000_000, "is too large: it has 21 MB"),
        (notebook | {"cells": notebook["cells"] * 30}, "is too large: it has more than 500 cells"),
        (notebook | {"cells": [None]}, "is damaged: cell 1"),
        (notebook | {"cells": [{"cell_type": "code", "source": [1]}]}, "is damaged: cell 1"),
        (notebook | {"cells": 3}, "is damaged: it has no list of cells"),
        (notebook | {"nbformat": 3}, "is not in version 4"),
    ]
    for number, (content, cause) in enumerate(cases):
        path = tmp_path / f"wrong-{number}.ipynb"
        path.write_bytes(content if isinstance(content, bytes) else json.dumps(content).encode())
        page.choose(path)
        page.wait_for_text(f"{path.name} {cause}", ".sheet-notice", seconds=20)
    assert page.count(".sheet") == 0


def test_opening_a_file_runs_none_of_its_markup_or_code(page, tmp_path):
    script = "window.hasRun=1"
    image = f'<img src="{page.address}/missing.png" onerror="{script}">'
    pixel = "R0lGODlhAQABAIAAAAAAAP///ywAAAAAAQABAAACAUwAOw=="
    texts = [
        f"<script>{script}</script>",
        image,
        f"text <code>{image}</code> <kbd><a href='{page.address}/' id=redislabLabs x=",
        f"<svg onload='{script}'></svg><style>body {{display: none}}</style><iframe></iframe>",
        f"[a](javascript:{script}) [b](JaVa&#115;cript:{script}) <javascript:{script}>",
        f"[c][d] [e](data:text/html,x) ![f]({page.address}/missing.png)\n\n[d]: vbscript:x",
        f'```"><img src=x onerror={script}>\ncode\n```',
        ">" * 9000 + " deep",
        f"**bold** and [the book]({page.address}/)",
    ]

    def inject_payloads(notebook):
        answer = cell_for(notebook, "received")
        answer["outputs"] = [{"output_type": "display_data", "data": {"text/html": image}}]
        for cell in notebook["cells"]:
            if cell["cell_type"] == "code" and notebooks.question_of(cell):
                cell["source"] = "import sys; sys.has_run = True"
        notebook["cells"] += [
            {"cell_type": kind, "metadata": {}, "source": text}
            for kind in ("markdown", "raw")
            for text in texts
        ]
        source = "![attached](attachment:a.gif) ![page](attachment:b.html)"
        attachments = {"a.gif": {"image/gif": pixel}, "b.html": {"text/html": image}}
        notebook["cells"] += [
            {"cell_type": "markdown", "source": source, "attachments": attachments}
        ]

    page.open_sheet(edit_notebook(make_sheet(tmp_path, "1"), inject_payloads))
    page.wait_for_text("Python is ready", ".sheet-toolbar", seconds=120)
    assert page.count(".sheet :is(script, svg, style, iframe), .sheet-text [id]") == 0
    images = "[...document.querySelectorAll('.sheet img')].map((one) => [one.src, one.width])"
    assert page.run(f"return {images}") == [[f"data:image/gif;base64,{pixel}", 1]]
    links = page.run("return [...document.querySelectorAll('.sheet a')].map((one) => one.href)")
    assert links
    assert all(link.startswith(page.address) for link in links)
    assert texts[0] in page.text(".sheet")
    scratch = page.add_scratch("request")
    page.write(scratch, "import sys; hasattr(sys, 'has_run')")
    assert page.execute(scratch) == "False\n"
    assert page.run("return window.hasRun") is None
