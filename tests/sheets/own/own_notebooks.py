"""Test helpers that write an instructor's notebook, and a student's hand-in of it."""

import json
from pathlib import Path

from redislab.sheets.handout.notebooks import set_text, text_of


def cell(text, kind="code", **nbgrader):
    metadata = {"nbgrader": nbgrader} if nbgrader else {}
    return {"cell_type": kind, "metadata": metadata, "source": text}


def text(markdown):
    return cell(markdown, "markdown")


def answer(name, code):
    return cell(code, grade_id=name, solution=True)


def check(name, code, points=1):
    return cell(code, grade_id=name, grade=True, points=points)


def words(name, markdown, points=2):
    return cell(markdown, "markdown", grade_id=name, solution=True, grade=True, points=points)


def solution(code):
    return f"### BEGIN SOLUTION\n{code}\n### END SOLUTION"


def hidden(code):
    return f"### BEGIN HIDDEN TESTS\n{code}\n### END HIDDEN TESTS"


def top(include="", name="quiz"):
    code = f"from redislab.sheets import Sheet\n\nsheet = Sheet({name!r}, include={include!r})"
    return [text("# A <b>quiz</b>"), cell(code)]


def write(cells, path="quiz.ipynb"):
    Path(path).parent.mkdir(exist_ok=True)
    notebook = {"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 4}
    Path(path).write_text(json.dumps(notebook), "utf-8")
    return Path(path)


def own_cell(notebook, name):
    """Return the handed-out cell with this ID."""
    return next(
        x for x in notebook["cells"] if x["metadata"].get("redislab", {}).get("cell") == name
    )


def edit(notebook, **texts):
    """Write into cells of a handed-out sheet, by ID or by the name of an included question."""
    for name, new in texts.items():
        ours = [x for x in notebook["cells"] if text_of(x).startswith(f"{name} = None")]
        set_text(ours[0] if ours else own_cell(notebook, name), new)
    return notebook
