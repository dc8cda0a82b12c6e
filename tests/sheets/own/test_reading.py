"""An instructor's notebook is handed out without its secrets, or refused with the cell to fix."""

import json
import re
from pathlib import Path

import nbformat
import pytest

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.handout import notebooks, printing, stamps
from redislab.sheets.handout.source_check import check_cells
from redislab.sheets.own.reading import CELLS_MAX, read_own_sheet
from redislab.sheets.selection import Reference, select
from redislab.sheets.sheet import sheet_for
from tests.sheets.own.own_notebooks import (
    answer,
    cell,
    check,
    hidden,
    solution,
    text,
    top,
    words,
    write,
)

QUESTION = [
    text("## Set `double`"),
    answer("double", "double = 4"),
    check("test", "assert double == 4"),
]


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "typed",
    [
        "5.1 to 5.3, 7.5",
        "5.1-5.3 and 7.5.",
        "5.1\u20133;7.5@1",
        "\uff15.\uff11 到 5.3，7.5",
        "5.1@2 5.2@2 5.3@2 7.5",
        ["5.1 TO 5.3", 7.5],
    ],
)
def test_included_questions_are_read_as_people_type_them(typed):
    assert select("Week 5", typed).editions == (("remapped", "joined", "owner", "races"),)
    assert select("Week 5", typed).name == "week-5"


@pytest.mark.parametrize(
    ("name", "include", "message"),
    [
        ("quiz", "5.7", "questions 1 to 6"),
        ("quiz", "5.4 to 5.1", "questions 1 to 6"),
        ("quiz", "5.1 to 6.2", "include takes numbers"),
        ("quiz", "5", "include takes numbers"),
        ("quiz", "9.1", "unknown sheet"),
        ("quiz", "5.1@9", "no edition 9"),
        ("quiz", "3.2, F.4", "variable `partition`"),
        ("Cache", "", "name of our sheet 7"),
        ("?", "", "letters or digits"),
    ],
)
def test_impossible_selection_is_refused(name, include, message):
    with pytest.raises(ValueError, match=message):
        Sheet(name, include=include)


def test_every_question_can_be_included_alone_with_all_its_cells():
    count = 0
    for entry in SHEETS.values():
        for edition, names in enumerate(entry.editions, 1):
            original = [notebooks.text_of(x) for x in notebooks.source(entry, edition)["cells"]]
            found = set()
            for number, name in enumerate(names, 1):
                own = read_own_sheet(write(top(str(Reference(entry.name, number, edition)))))
                cells = notebooks.source(own)["cells"][4:]
                assert list(filter(None, map(notebooks.question_of, cells))) == [name]
                assert notebooks.text_of(cells[-1]).startswith(f'sheet.check("{name}"')
                texts = [notebooks.text_of(each) for each in cells]
                assert [x[:6] for x in texts if x.startswith("## ")] == ["## 1. "]
                found |= {x.replace("## 1. ", f"## {number}. ") for x in texts}
                assert own.origin(name) == entry.name
                count += 1
            start = next(at for at, each in enumerate(original) if "sheet = Sheet(" in each)
            assert found == set(original[start + 1 :])
    assert count == sum(len(names) for entry in SHEETS.values() for names in entry.editions) > 90


@pytest.mark.parametrize("language", ["en", "zh"])
def test_no_form_of_a_handout_has_a_secret(language):
    ran = {"outputs": [{"output_type": "stream", "name": "stdout", "text": "SECRET"}]}
    images = {"attachments": {"a.png": {"image/png": "SECRET"}, "b c.png": {"image/png": "seen"}}}
    cells = [
        *top("5.1, 7.5"),
        text("### Question 1: Two <!-- SECRET -->\n\n`<!-- code -->` ![](attachment:b%20c.png)")
        | images,
        cell("given = two = 1") | ran | {"metadata": {"note": "SECRET"}},
        answer("one", "def one():\n    ### BEGIN SOLUTION\n    'SECRET'\n    ### END SOLUTION")
        | ran,
        answer("two", "two = 'SECRET'"),
        check("both", f"assert one\n{hidden('assert two == `SECRET`')}".replace("`", "'"), 0.5)
        | ran,
        check("more", "# BEGIN HIDDEN TESTS \n'SECRET'\n# END HIDDEN TESTS", "1.5"),
        words("why", f"Because\n{solution('SECRET ![](attachment:a.png)')}") | images,
    ]
    own = read_own_sheet(write(cells))
    assert own.points() == {"remapped": 2, "races": 5, "one": 2, "why": 2}
    sheet = sheet_for(own, student="4711", seed="abc", language=language)
    notebook = notebooks.with_owner(notebooks.for_student(own, sheet), "Ada")
    nbformat.validate(notebook)
    assert len({each["id"] for each in notebook["cells"]}) == len(notebook["cells"])
    page = printing.page(own, sheet, notebook)
    for form in (notebooks.dumps(notebook), page):
        assert not re.search(r"SECRET|BEGIN|sheet\.grade|lease", form)
        assert all(
            x in form for x in ("3. Two", "4. why", "!-- code --", "seen", "    # YOUR CODE")
        )
    assert ("<em>2 points</em>" in page) == (language == "en")
    assert "<span>A &lt;b&gt;quiz" in page
    assert ("一致性" in page or "取模" in page) == (language == "zh")
    solved = notebooks.dumps(notebooks.for_instructor(own, sheet))
    assert "two = 'SECRET'" in solved
    assert "assert two" not in solved


@pytest.mark.parametrize(
    ("cells", "number", "message"),
    [
        ([cell(solution("x = 1"))], 3, "its nbgrader type must be"),
        ([text(solution("Because."))], 3, "its nbgrader type must be"),
        ([answer("a", hidden("x = 1"))], 3, '"Autograder tests"'),
        ([answer("a", "### BEGIN SOLUTION\nx = 1")], 3, 'without its "END SOLUTION"'),
        ([answer("a", "x = 1\n### END SOLUTION")], 3, 'without its "BEGIN SOLUTION"'),
        ([answer("a", "x = 1  # SOLUTION")], 3, "hides nothing"),
        ([QUESTION[1], check("t", hidden("1").replace("HIDDEN", "HIDEN"))], 4, "hides nothing"),
        ([QUESTION[1], check("t", hidden("1").lower())], 4, "hides nothing"),
        ([QUESTION[1], check("t", "### AUTOTEST double")], 4, "hides nothing"),
        ([cell("x = 1") | {"metadata": {"tags": ["solution"]}}], 3, "tagged as a solution"),
        ([cell("Why?", "markdown", grade_id="a", task=True, points=1)], 3, "can't be graded"),
        ([cell("Why?", "markdown", grade_id="a", solution=True)], 3, "is not code"),
        ([cell("x = (")], 3, "not valid Python"),
        ([QUESTION[1]], 3, "no .Autograder tests. cell follows"),
        ([QUESTION[2]], 3, "no .Autograded answer. cell is above"),
        ([*QUESTION, QUESTION[2]], 6, "same ID .* as cell 5"),
        ([words("2", "x")], 3, "needs a name"),
        ([words("a", "x", "two")], 3, "number of `points`"),
        ([words("a", "x", 1.5)], 3, "whole number"),
        ([words("Owner", "x")], 3, "as an included question does"),
        ([cell("for owner in 'ab':\n    pass")], 3, "answer to the included question 5.3@2"),
        ([cell("sheet = 1")], 3, "the sheet itself"),
        ([answer("a", "total = 1"), check("t", hidden("assert total"))], 4, "uses `total`"),
        ([answer("a", "import math"), check("t", "assert math.pi")], 4, "uses `math`"),
        (top()[1:], 3, "must come once"),
        ([text("## Why?"), text("Because."), *QUESTION], 3, '"Why.", but no answer cell'),
        ([*QUESTION, text("## Why?"), text("Because.")], 6, '"Why.", but no answer cell'),
        ([*QUESTION[:2], check("t", "with open('x'):\n    double == 4")], 5, "never fails"),
        ([*QUESTION[:2], check("t", "assert (double == 4, 'no')")], 5, "never fails"),
        ([*QUESTION[:2], check("t", hidden("n = 1")), cell("print(n)")], 6, "hidden tests set"),
        ([cell("n = 1"), text("{{n * 2}}"), *QUESTION], 4, "only a variable"),
        ([cell("from helpers import n"), *QUESTION], 3, "helpers.py"),
    ],
)
def test_mistake_is_refused_with_its_cell(cells, number, message):
    Path("helpers.py").touch()
    with pytest.raises(ValueError, match=f"quiz.ipynb: cell {number} .*{message}"):
        read_own_sheet(write([*top("5.3"), *cells]))


def tagged(source, *tags):
    return source | {"metadata": source["metadata"] | {"tags": tags}}


@pytest.mark.parametrize(
    "secret",
    [
        text("<details>\n<summary>Solution</summary>\n\n```python\nx = 4\n```\n\n</details>"),
        text("<details><summary>参考答案</summary>4</details>"),
        text("`x`? <DETAILS open><summary><b>Lösung</b></summary>4</DETAILS>"),
        text("<details><summary>Hint</summary>2</details> <details>4</details>"),
        cell("<details><summary>Why?</summary>Because.</details>", "raw"),
        text("```{dropdown} Answer\n4\n```"),
        text(":::{toggle}\n4\n:::"),
        text("````{solution} double\n4\n````"),
        text("```{admonition} Click\n:name: a\n:class: tip, dropdown\n4\n```"),
        words("a", f"{solution('4')}\n<details><summary>Solution</summary>4</details>"),
        tagged(text("It is 4."), "remove-cell"),
        *(tagged(cell("x = 4"), x) for x in ("remove_cell", "remove-input", "hide-cell")),
        cell("x = 4") | {"metadata": {"mystnb": {"remove_code_source": True}}},
    ],
)
def test_what_a_fold_or_a_tag_hides_is_not_handed_out(secret):
    with pytest.raises(ValueError, match=r"cell 6 .* students (would see|could open)"):
        read_own_sheet(write([*top(), *QUESTION, secret]))
    with pytest.raises(ValueError, match="cell 1 "):
        check_cells([secret], [], "ours.ipynb")


def test_hints_and_folds_that_give_nothing_away_are_accepted():
    cells = [
        text("<details>\n<summary><b>Hint 1</b></summary>Add.</details>"),
        text("<details><summary>提示</summary>加法</details>\n\n```{dropdown} Hint\nAdd.\n```"),
        text("`<details>`\n\n```html\n<details>\n```\n<!-- <details> -->\n\n:::{note}\nx\n:::"),
        tagged(cell("page = '<details>'"), "remove-output"),
        *QUESTION,
        tagged(check("unseen", hidden("assert double")), "remove-cell"),
        words("why", "<details><summary>Solution</summary>Because.</details>"),
    ]
    assert read_own_sheet(write([*top(), *cells])).points() == {"double": 2, "why": 2}


@pytest.mark.parametrize(
    ("cells", "message"),
    [
        (QUESTION, "needs a code cell"),
        (top(), "has no questions"),
        ([cell("sheet = Sheet('quiz')")], "cell 1 .* must look like"),
        ([cell("sheet = Sheet('quiz', include=names)")], "cell 1 .* must look like"),
        (top("5.9"), "cell 2 .* questions 1 to 6"),
        ([text("x")] * (CELLS_MAX + 1), "the limit is"),
    ],
)
def test_notebook_that_is_no_sheet_is_refused(cells, message):
    with pytest.raises(ValueError, match=message):
        read_own_sheet(write(cells))


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_saving_or_running_the_notebook_changes_no_question(encoding):
    cells = [*top("5.1"), *QUESTION, words("why", "Größe\nzwei")]
    stamp = stamps.stamped(read_own_sheet(write(cells)), "key").stamp
    saved = [x | {"source": x["source"].replace("\n", " \r\n"), "outputs": []} for x in cells]
    path = write([], "renamed (1).ipynb")
    path.write_text(json.dumps({"cells": [*saved, cell("")]}, ensure_ascii=False), encoding)
    assert stamps.changes(stamp, read_own_sheet(path), "key") == ([], True)


@pytest.mark.parametrize(
    ("include", "cells", "change"),
    [
        ("5.2", QUESTION, "question 1 (5.2@2) is new"),
        ("", QUESTION, "questions were removed"),
        ("5.1", [text("## Twice"), *QUESTION[1:]], "question 2 (double, cells 3 to 5) has"),
        ("5.1", [cell("given = 1"), *QUESTION], "question 2 (double, cells 3 to 6) is new"),
        ("5.1", [*QUESTION[:2], check("test", "assert double == 4", 2)], "question 2"),
        ("5.1", [*QUESTION[:2], check("test", hidden("assert double == 4"))], "question 2"),
        ("5.1", [QUESTION[0], answer("double", "double = 2 * 2"), QUESTION[2]], "question 2"),
    ],
)
def test_changed_question_is_named(include, cells, change):
    stamp = stamps.stamped(read_own_sheet(write([*top("5.1"), *QUESTION])), "key").stamp
    changed = read_own_sheet(write([*top(include), *cells]))
    (found,), has_same_numbers = stamps.changes(stamp, changed, "key")
    assert has_same_numbers == ("is new" not in change)
    assert found.startswith(change)
    assert stamps.is_genuine(stamp, changed, "key")
    assert not stamps.is_genuine(f"0{stamp}", changed, "key")
    assert not stamps.is_genuine(stamp, changed, "another key")
