"""Grading exercise sheet cells with magics, missing packages, duplicates and reused variables."""

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS, find_sheet
from redislab.sheets.grader import feedback, grading
from redislab.sheets.grader.grading import Task, grade_task
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Number
from redislab.sheets.roster.classlist import Student
from redislab.sheets.runner.answers import choose_answer
from redislab.sheets.runner.cellcode import assigned_names, code_in_prose, parse
from redislab.sheets.runner.sandbox import Limits, running
from redislab.sheets.submissions.submission import Submission, read

# In each, X ends up as 7. All run in one notebook, with a variable of their own for X.
MAGIC_CELLS = [
    "%%time\nX = 7",
    "\n# a comment\n%%time\n%matplotlib inline\nX = 7",
    "%%capture --no-stderr out\nX = 7\nprint(out.stdout)",
    "%%timeit -n 1 -r1 six = 6\nX = six + 1",
    "%time X = 7",
    "X = %time 3 + 4",
    "%time X = max(1,\n  7)",
    "%pip install -q 'plotly[express]>=5' # it's needed\nX = 7",
    "%pip install a \\\n  b\nX = 7",
    "pip install plotly\nX = 7",
    "!echo (it's\nX = 7",
    "files = !ls\nX = 7",
    "for _ in range(2):\n    !echo hello\n    %time X = 7",
    "len?\n?len\nstr.join??\nX = 7",
    "%load_ext redislab\n%config A.b = 'c'\nX = 7",
    "%ls\nX = (15\n% 8)",
    "%ls\nX = len('''\n!ab\n%c''')",
    "%ls\nX = 7 if 1 != 2 else 0  # why?",
    "display(1)\nX = 7",
    "from IPython.display import Markdown, display\ndisplay(Markdown('a'))\nX = 7",
    "import asyncio\nawait asyncio.sleep(0)\nX = await asyncio.sleep(0, 7)",
    "import absent.plot as plt, math\nfig, ax = plt.subplots()\nax.plot()\nX = math.isqrt(49)",
    "from absent import *\nX = 7",
    "def f():\n    import absent\n    absent.show()\n    return 7\nX = f()",
    "try:\n    import optional\n    X = 1\nexcept ImportError:\n    X = 7",
    "import subprocess\nsubprocess.run(['true'])\nX = 7",
    "get_ipython().run_cell_magic('time', '', 'X = 7\\n')",
    "get_ipython().run_line_magic('time', 'X = 7')\nget_ipython().system('ls')",
    "   X = 6\n   X += 1",
    ">>> X = 7",
    "from __future__ import annotations\ndef f(a: Undefined): return 7\nX = f(1)",
    "import sys\nX = 7 + ('IPython' in sys.modules)",
    ("%%writefile seven.txt\n7", "X = int(open('seven.txt').read())"),
    ("X = 7", "%%bash\nX=8"),
    (
        "from redislab import SingleLab\nlab = SingleLab()\nsix = 6\n%redis SET n $six",
        "%%redis\nINCR n",
        "X = int(lab.client().get('n'))",
    ),
]

# Code cells, Markdown cells, the value that counts, and words from the note.
ANSWER_SELECTION_CASES = [
    (["X = 1\nX += 6"], [], 7, ""),
    (["X = 7", "X = None  # a number"], [], 7, "reset"),
    (["X = 7\nX = None"], [], 7, "reset"),
    (["X = None", "X = 7"], [], 7, ""),
    (["X = 7", "X = 7"], [], 7, "same answer"),
    (["X = 1", "X = 7"], [], 7, "different answers"),
    (["X = 7", "X = 1"], [], 1, "different answers"),
    (["X = 1", "X = 7", "X = None"], [], 7, "reset"),
    (["X = 7", "for X in range(3): pass"], [], 7, "reused"),
    (["X = 1", "for X in [7]: pass"], [], 1, "reused"),
    (["X = 1", "for X in range(9):\n    if X == 7: break"], [], 7, "different answers"),
    (["X = None", "for X in range(8): pass"], [], 7, ""),
    (["X = 7", "X = [object()]"], [], 7, "reused"),
    (["X = 7", "from functools import partial as X"], [], 7, "reused"),
    (["X = 7", "del X"], [], 7, ""),
    (["X = 7", "1 / 0\nX = 1"], [], 7, ""),
    (["X = 7", "X = 1\nnot python at all"], [], 7, ""),
    (["1 / 0\nX = 7"], [], 7, "has an error"),
    (["X = 7\nbecause that's (my guess"], [], 7, "has an error"),
    ([], ["X = 7"], 7, "Markdown"),
    (["X = None"], ["I think it's this:\n\n```python\nsix = 6\nX = six + 1\n```"], 7, "Markdown"),
    (["X = 1"], ["X = 7"], 1, ""),
    ([], ["X = 7", "`X = 1`"], None, "none of them"),
]


def submission_of(cells, prose=(), sheet="1"):
    """Build a submission from code cells and Markdown cells."""
    return Submission(Path("x.ipynb"), tuple(cells), sheet, 1, "", "", tuple(prose))


@pytest.mark.end_to_end
def test_magics_and_missing_packages_do_not_cost_an_answer():
    cases = {
        f"v{n}": [case] if isinstance(case, str) else case for n, case in enumerate(MAGIC_CELLS)
    }
    cells = [cell.replace("X", name) for name, case in cases.items() for cell in case]
    with running(submission_of(cells), dict.fromkeys(cases, ""), Limits()) as sandbox:
        last = {name: [v.answer for v in values][-1:] for name, values in sandbox.values.items()}
    assert [cases[name] for name in cases if last[name] != [7]] == []


@given(st.text(st.sampled_from("%!?=\\\n '\"([)#xa@:"), max_size=30) | st.text(max_size=30))
def test_any_text_is_parsed_or_has_a_syntax_error(text):
    parsed = parse(text)
    assert all(statement.text for statement in parsed.statements)


def test_the_right_value_is_chosen_and_a_note_explains_it():
    cases = {f"v{n}": case for n, case in enumerate(ANSWER_SELECTION_CASES)}
    cells, prose = (
        [text.replace("X", name) for name, case in cases.items() for text in case[kind]]
        for kind in (0, 1)
    )
    with running(submission_of(cells, prose), dict.fromkeys(cases, ""), Limits()) as sandbox:
        sandbox.recover(list(cases))
    for name, (*source, value, words) in cases.items():
        chosen = choose_answer(name, Number("s"), sandbox.values[name], len(cells))
        assert (chosen.value and chosen.value.answer) == value, source
        assert words in chosen.note if words else not chosen.note, source


@pytest.mark.parametrize("name", SHEETS)
def test_sheet_prose_is_never_parsed_as_an_answer(name):
    work = read(notebooks.folder() / f"{SHEETS[name].file}.ipynb")
    statements = [each for text in work.prose for each in parse(code_in_prose(text)).statements]
    bound = {variable for each in statements for variable in assigned_names(each.node)}
    assert bound.isdisjoint(Sheet(name).questions)


SHEET = Sheet("2", edition=1)
# The correct answer to the sheet's question "basket".
BASKET_SOLUTION = SHEET.solved("basket").answer


def grade_of(*cells, limits=None):
    """Grade these cells as sheet 2; return the grade and its marks by question."""
    task = Task(submission_of(cells, sheet="2"), Student("1"), SHEET.seed)
    grade = grade_task(task, limits or Limits())
    return grade, {mark.question: mark for mark in grade.marks}


def correct_waiting_cell():
    """Return a cell that correctly answers the question "waiting"."""
    return f"waiting = {SHEET.solved('waiting').answer}"


@pytest.fixture(autouse=True)
def solve_once(monkeypatch):
    """Share the right answers among the tests, since solving is most of their work."""
    solved = Sheet.solved
    monkeypatch.setattr(Sheet, "solved", lambda _, name: solved(SHEET, name))


@pytest.mark.end_to_end
def test_duplicated_starter_and_answer_in_a_heading_still_earn_points(tmp_path):
    notebook = notebooks.for_student(find_sheet("2"), SHEET)
    answers = {notebooks.question_of(cell): cell for cell in notebook["cells"]}
    notebook["cells"].append(dict(answers["basket"]))
    notebooks.set_text(answers["basket"], BASKET_SOLUTION)
    answers["waiting"].update(cell_type="markdown", source=f"# {correct_waiting_cell()}")
    path = tmp_path / "sheet.ipynb"
    path.write_text(json.dumps(notebook), encoding="utf-8")
    grade = grade_task(Task(read(path), Student("1"), SHEET.seed), Limits())
    assert [m.question for m in grade.marks if m.points == m.possible] == ["waiting", "basket"]
    assert [note.text.partition(":")[0] for note in grade.notes] == [
        "Question 4 (waiting)",
        "Question 6 (basket)",
    ]


def test_overwriting_a_correct_answer_is_flagged_for_review():
    grade, marks = grade_of(correct_waiting_cell(), "waiting = 0\nwaiting += 1")
    assert marks["waiting"].points == 0
    assert (grade.notes[0].question, grade.notes[0].is_doubt) == ("waiting", True)


def test_function_still_works_after_its_module_name_is_rebound():
    basket = BASKET_SOLUTION.replace("master.wait(1, 1000)", "pause()")
    grade, marks = grade_of("import time\ndef pause():\n    time.sleep(0.2)", basket, "time = 3.5")
    assert marks["basket"].points == marks["basket"].possible
    assert "uses time" in grade.notes[0].text
    assert marks["basket"].answer.startswith("def pause():")


@pytest.mark.end_to_end
def test_an_endless_loop_that_ends_the_process_costs_only_its_question():
    code = "def basket(*_):\n    sum(range(10**15))  # <b>"
    grade, marks = grade_of(code, correct_waiting_cell(), limits=Limits(cell_seconds=0.5))
    assert grade.points == marks["waiting"].possible
    assert "endless loop" in marks["basket"].words
    assert grade.notes == ()
    page = feedback.page(grade)
    assert "sum(range(10**15))  # &lt;b&gt;" in page
    assert "master.wait(1, 1000)" in page


def test_defining_a_function_does_not_charge_the_cell_for_importing_redis():
    work = submission_of(["def f(): pass", "import sys\nx = 'redis' in sys.modules"])
    with running(work, {"f": "", "x": ""}, Limits()) as sandbox:
        assert sandbox.values["f"]
        assert sandbox.values["x"][-1].answer is False


@pytest.mark.integration
def test_a_cell_that_waits_forever_is_stopped():
    work = submission_of(["import time\ntime.sleep(10**6)", "x = 7"])
    with running(work, {"x": ""}, Limits(cell_seconds=0.2)) as sandbox:
        assert "after waiting" in sandbox.problems[0].text
        assert sandbox.values["x"][-1].answer == 7


@pytest.mark.parametrize("failure", ["raises", "computes"])
def test_a_failure_of_the_grader_is_flagged(monkeypatch, failure):
    judge = Sheet.judge

    def faulty_judge(sheet, name, answer):
        while name == "heir":
            assert failure == "computes"
        return judge(sheet, name, answer)

    monkeypatch.setattr(Sheet, "judge", faulty_judge)
    monkeypatch.setattr(grading, "JUDGE_SECONDS", 0.2)
    grade, marks = grade_of(
        "heir = 1", correct_waiting_cell(), "import absent\nbacklog = absent.f() + 1"
    )
    assert grade.points == marks["waiting"].possible
    assert "could not be graded" in marks["heir"].words
    assert not grade.is_repeatable, "the instructor may install the package"
    heir, backlog = grade.notes
    assert (heir.question, heir.is_doubt) == ("heir", True)
    assert (backlog.question, backlog.is_doubt) == ("backlog", True)
    assert "the package absent" in backlog.text


def exit_at_once():
    """Wrap `os._exit`, which coverage.py replaces with a function that cannot be pickled."""
    os._exit(1)


class WorkerKiller(str):
    """Ends the worker process that receives it."""

    __slots__ = ()

    def __reduce__(self):
        return exit_at_once, ()


@pytest.mark.integration
def test_workers_that_die_are_flagged_and_grading_ends():
    task = Task(submission_of([], sheet="2"), Student("1"), WorkerKiller())
    tasks = [task, replace(task, student=Student("2"))]
    grades = list(grading.grade(tasks, jobs=2, limits=Limits()))
    assert [each.student.id for each in grades] == ["1", "2"]
    assert all(each.notes[0].is_doubt and not each.is_repeatable for each in grades)
