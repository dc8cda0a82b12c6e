"""Every lesson runs to its end in a browser, prints what Jupyter prints, and checks answers.

The reference is a run by a real kernel with CPython in the world `sim`. REDISLAB_BROWSER=firefox
runs the lessons in Firefox instead of Chromium; that needs `geckodriver` on the PATH.
"""

import json
import os
import re

import nbformat
import papermill
import pytest
import yaml
from bs4 import BeautifulSoup

from book.tools.lessons import lessons, pages
from book.tools.notebooks.outputs import make_static
from book.tools.running import engine
from tests.book.conftest import ROOT
from tests.tiers import sweep
from tests.website.lesson_page import LessonPage
from tests.website.other_browsers import start_firefox

LESSONS = lessons(ROOT)
# One lesson of each kind: published from `live`, with the planner's form, and with pytest.
IN_CI = {"first-server", "which-mode", "test-your-code"}
RERUN_IN_CI = "first-server"
# A lesson, and whether its cells and its checkers run a second time, after edits.
CI_CASES = [(each, each.path.stem == RERUN_IN_CI) for each in LESSONS if each.path.stem in IN_CI]
CASES = [(each, True) for each in LESSONS] + [
    (each, False) for each, reruns in CI_CASES if not reruns
]
MISTAKES_FOLDER = ROOT / "tests" / "notebooks" / "mistakes"
NEEDS_MACHINE_TAG = "needs-machine"

# A page replaces each recording's data with its drawing, so collect the recordings as they are
# drawn. Also collect the progress texts, and remember which outputs were there before the run.
OBSERVE_SCRIPT = """
window.progress = new Set();
new MutationObserver((changes) => {
  for (const { target } of changes) progress.add(target.textContent);
}).observe(cells[arguments[0]].querySelector('.lab-cell-bar span'), { childList: true });
window.published = new Set(document.querySelectorAll('.cell_output > *'));
window.recordings = new Map();
document.addEventListener('redislab:drawn', ({ target, detail: { recording } }) => {
  recordings.set(target, recording);
});
"""

READ_OUTPUTS_SCRIPT = """
return cells.filter((cell) => !cell.matches('.lab-answer')).map((cell) =>
  [...cell.querySelectorAll('.cell_output > :not(.lab-cover)')].flatMap((node) => {
    if (published.has(node)) return [['published', '']];
    if (node.querySelector(':scope > .lab-note')) return [];
    if (node.matches('.stream')) return [['text', node.textContent]];
    const view = node.querySelector('.redislab-view');
    if (node.matches('.lab-cell-view')) {
      return [['view', node.querySelector('.rl-stage') ? '' : 'not drawn']];
    }
    if (view) return [['recording', JSON.stringify(recordings.get(view) ?? 'not drawn')]];
    const chart = node.querySelector('.lab-chart');
    if (chart) return [['chart', chart.dataset.drawn ? chart.ariaLabel : 'not drawn']];
    return [['html', node.textContent]];
  }));
"""


@pytest.fixture
def firefox():
    with start_firefox() as browser:
        yield browser


@pytest.fixture
def open_lesson(request, address, labs):
    def open_lesson(name):
        if os.environ.get("REDISLAB_BROWSER") == "firefox":
            browser = request.getfixturevalue("firefox")
            browser.get(f"{address}/{name}.html")
            return LessonPage(browser), list
        reader = request.getfixturevalue("reader")
        reader.open(f"{name}.html")
        return LessonPage(reader.browser), reader.browser_errors

    return open_lesson


def cell_tags(cell):
    return cell.metadata.get("tags", [])


def code_cells(notebook):
    return [cell for cell in notebook.cells if cell.cell_type == "code"]


def reference_run(lesson, site, folder, processors):
    """Return the page's notebook with the outputs of a Jupyter kernel in the world `sim`."""
    notebook = nbformat.read(site.parent / "source" / f"{lesson.name}.ipynb", as_version=4)
    settings = [cell for cell in notebook.cells if "parameters" in " ".join(cell_tags(cell))]
    if re.findall(r'(?m)^world = "(\w+)"', "\n".join(c.source for c in settings))[-1] == "sim":
        return notebook
    # A browser may count the processors of this machine differently; that's input, like the seed.
    settings[-1].source += f'\nworld = "sim"\nimport os\nos.cpu_count = lambda: {processors}'
    for cell in code_cells(notebook):
        if NEEDS_MACHINE_TAG in cell_tags(cell):
            cell.source = "pass"
    notebook.metadata["kernelspec"] = {"name": "python3", "display_name": "", "language": "python"}
    nbformat.write(notebook, folder / "lesson.ipynb")
    executed = papermill.execute_notebook(
        folder / "lesson.ipynb",
        None,
        kernel_name="python3",
        engine_name=engine.ENGINE_NAME,
        progress_bar=False,
        start_timeout=120,
        execution_timeout=300,
        folder=lesson.path.parent,
        variables={**os.environ, "IPYTHONDIR": str(folder)},
    )
    make_static(executed, lesson.name)
    return executed


def outputs_of(cell):
    """Return the outputs of a notebook's cell in the form of READ_OUTPUTS_SCRIPT."""
    found = []
    for output in cell.outputs:
        if output.output_type == "stream":
            found.append(["text", output.text])
        elif "text/html" not in output.data:
            found.append(["text", output.data["text/plain"] + "\n"])
        else:
            page = BeautifulSoup(output.data["text/html"], "html.parser")
            if chart := page.select_one(".lab-chart"):
                found.append(["chart", chart["aria-label"]])
            elif view := page.select_one(".redislab-view > script[type='application/json']"):
                found.append(["recording", view.text])
            else:
                found.append(["html", page.text])
    return found


def comparable(outputs):
    """Normalize outputs: join adjacent text, and ignore views except questions and verdicts."""
    found = []
    for kind, content in outputs:
        if kind == "recording":
            recording = json.loads(content)
            is_text = recording["kind"] in {"predict", "check"}
            found.append([kind, recording["meta"]] if is_text else ["view", ""])
        elif kind == "text" and found and found[-1][0] == "text":
            found[-1][1] += content
        else:
            found.append([kind, content])
    return found


def test_the_site_has_every_lesson_of_the_table_of_contents(site):
    listed = {page for page in pages(ROOT) if page.startswith("notebooks/")}
    with_cells = {
        page.relative_to(site).with_suffix("").as_posix()
        for page in site.glob("notebooks/**/*.html")
        if 'class="cell_output' in page.read_text(encoding="utf-8")
    }
    assert listed
    assert {lesson.name for lesson in LESSONS} == listed == with_cells


def test_lessons_that_ci_runs_exist():
    assert {lesson.path.stem for lesson in LESSONS} >= IN_CI >= {RERUN_IN_CI}


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    ("lesson", "reruns"),
    sweep(CASES, always=CI_CASES),
    ids=lambda value: getattr(value, "name", "twice" if value else "once"),
)
def test_every_cell_runs_and_prints_what_cpython_prints(
    lesson, reruns, site, open_lesson, tmp_path
):
    page, errors = open_lesson(lesson.name)
    before = page.cells()
    # Nothing can run a hidden cell at the very end, so it must have no output to update.
    last = max(index for index, cell in enumerate(before) if not cell["hidden"])
    assert not any(cell["html"] for cell in before[last + 1 :])
    page.run(OBSERVE_SCRIPT, last)
    page.run_cell(last)

    cells = [cell for cell in page.cells()[: last + 1] if not cell["answer"]]
    assert [(cell["code"], cell["error"]) for cell in cells if cell["error"]] == []
    assert cells[-1]["status"] == ""
    assert [cell["outcome"] for cell in cells if cell["solution"]] == ["right"] * lesson.exercises
    progress = page.run("return [...progress]")
    assert f"Running cell {len(cells)} of {len(cells)}" in progress

    shown = page.run(READ_OUTPUTS_SCRIPT)[: len(cells)]
    processors = page.run("return navigator.hardwareConcurrency")
    reference = code_cells(reference_run(lesson, site, tmp_path, processors))
    expected = [cell for cell in reference[: last + 1] if "exercise" not in cell_tags(cell)]
    published = [cell for cell in before[: last + 1] if not cell["answer"]]
    differences = []
    for cell, outputs, reference_cell, old in zip(cells, shown, expected, published, strict=True):
        if NEEDS_MACHINE_TAG in cell_tags(reference_cell):
            assert "needs real ports or programs" in cell["needs_machine"], cell["code"]
            assert all(kind == "published" for kind, _ in outputs), cell["code"]
            assert (cell["text"], bool(cell["html"])) == (old["text"], bool(old["html"]))
            continue
        assert not cell["needs_machine"], (
            f"this cell lacks the tag {NEEDS_MACHINE_TAG}: {cell['code']}"
        )
        in_page, in_jupyter = comparable(outputs), comparable(outputs_of(reference_cell))
        if in_page != in_jupyter:
            differences.append(f"{cell['code']}\npage:    {in_page}\nJupyter: {in_jupyter}")
    assert not differences, "\n\n".join(differences)
    if reruns:
        check_added_comments_change_no_output(page, last)
        check_exercises(page, lesson)
    assert errors() == []


def check_added_comments_change_no_output(page, last):
    """Edit the first cell and the last, which has just run, and run the last again."""
    outputs = [comparable(each) for each in page.run(READ_OUTPUTS_SCRIPT)]
    cells = page.cells()
    first = next(
        at for at, cell in enumerate(cells) if not (cell["hidden"] or cell["needs_machine"])
    )
    for index in (first, last):
        page.add_comment(index)
    expected = [
        at >= first and bool(cell["html"]) and not (cell["answer"] or cell["standalone"])
        for at, cell in enumerate(cells)
    ]
    assert [bool(cell["stale"]) for cell in page.cells()] == expected

    page.run(OBSERVE_SCRIPT, last)
    page.run_cell(last)
    assert [comparable(each) for each in page.run(READ_OUTPUTS_SCRIPT)] == outputs
    rerun = [cell for cell in page.cells() if not cell["needs_machine"]]
    assert [cell["code"] for cell in rerun if cell["stale"] or cell["error"]] == []


def check_exercises(page, lesson):
    """Check each exercise's starter code, a typical mistake and the solution, as a reader does."""
    cells = page.cells()
    answers = [index for index, cell in enumerate(cells) if cell["answer"]]
    assert len(answers) == lesson.exercises
    mistakes = yaml.safe_load((MISTAKES_FOLDER / f"{lesson.path.stem}.yml").read_text("utf-8"))
    for number, answer in enumerate(answers, start=1):
        assert cells[answer]["outcome"] == "not answered"
        mistake, solution = mistakes[number][0]["code"], cells[answer + 1]["code"]
        for code, outcome in ((mistake, "wrong"), (solution, "right")):
            page.edit(answer, code)
            checked = page.run_cell(answer)
            assert (checked["outcome"], checked["error"], checked["stale"]) == (outcome, "", ""), (
                code
            )
