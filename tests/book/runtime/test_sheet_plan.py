"""What a sheet's page shows is what a run from the top gives, or it is stale."""

import asyncio
import json
import random

import pytest

from book.alive import host
from redislab.sheets.handout.notebooks import text_of
from redislab.sheets.own.reading import read_own_sheet
from tests.sheets.own import own_notebooks as own
from tests.sheets.own.hand_ins import handed_out, marks_of

CHECK = "print('verdict', a)"


class Sheet:
    """Sends the requests that sheet-runner.mjs sends, to the real handlers."""

    def __init__(self, messages, *codes, kind="scratch"):
        self._messages = messages
        kinds = ["setup", *([kind] * len(codes) if isinstance(kind, str) else kind), "check"]
        self.cells = [
            {
                "code": code,
                "kind": kind,
                "isOwn": kind in {"given", "answer", "test"},
                "hasFailed": False,
            }
            for code, kind in zip(["sheet = object()", *codes, CHECK], kinds, strict=True)
        ]
        self.check = len(self.cells) - 1
        self.shown = {}
        self.ran = []
        self._ask("open sheet")

    def run(self, target):
        """Run a cell after those that it needs; return its output, or None if a cell failed."""
        self.ran = []
        while True:
            index = self._ask("prepare cell", target=target)["next"]
            output = self.run_alone(index)
            if (output is None and not self.cells[index]["isOwn"]) or index == target:
                return output
            assert len(self.ran) < 100, self.cells

    def run_alone(self, index):
        self.ran.append(index)
        cell = self.cells[index]
        gives = cell["kind"] in {"setup", "given", "test"}
        options = {"openNames": cell.get("openNames", [])} if gives else {}
        done = self._ask("run", cell=index, source=cell["code"], **options)
        output = "".join(each["text"] for each in self._messages if each.get("kind") == "text")
        failed = done["outcome"] != "ok"
        version = self._ask("finish cell", target=index, hasFailed=failed)["version"]
        self.cells[index]["hasFailed"] = failed
        self.shown[index] = version, None if failed else output
        return self.shown[index][1]

    def current(self):
        """Return the outputs that are not stale."""
        versions = self._ask("cell versions")["versions"]
        return {at: text for at, (version, text) in self.shown.items() if version == versions[at]}

    def answered(self, texts, notebook):
        fingerprints = notebook["metadata"]["redislab"]["fingerprints"]
        return self._ask("answered", texts=texts, fingerprints=fingerprints)["answered"]

    def _ask(self, action, **fields):
        self._messages.clear()
        request = {"do": action, "number": 1, "cells": self.cells, **fields}
        if (waiting := host.hear(json.dumps(request))) is not None:
            asyncio.run(waiting)
        assert self._messages[-1]["type"] != "failed", self._messages
        return self._messages[-1]


@pytest.fixture
def open_sheet(monkeypatch):
    messages = []
    monkeypatch.setattr(host, "post", lambda text: messages.append(json.loads(text)))
    monkeypatch.setattr(host, "_notebook", None)
    monkeypatch.setattr(host, "_sheet_variables", {})
    monkeypatch.setattr(host, "_givens", None)
    return lambda *codes, **options: Sheet(messages, *codes, **options)


@pytest.mark.parametrize(
    ("codes", "index", "edit", "value"),
    [
        (["x = 1", "a = x"], 1, "x = 2", "2"),
        (["x = 1", "a = x"], 1, "y = 1", None),
        (["a = 1", "pass"], 2, "a = 2", "2"),
        (["x = [1]", "a = x", "pass"], 3, "x.append(2)", "[1, 2]"),
        (["x = [1]", "x.append(2)", "a = len(x)"], 2, "x.append(3); x.append(4)", "3"),
        (["def f():\n    return x", "x = 1", "a = f()"], 2, "x = 2", "2"),
        (["def f():\n    global a\n    a = 2", "a = 1", "pass"], 3, "f()", "2"),
        (["x = 1", "if x:\n    a = 1"], 1, "x = 0", None),
        (["pass", "a = max(1, 2)"], 1, "max = min", "1"),
        (["from math import *", "a = floor(1.5)"], 1, "floor = round", "2"),
        (["x = 1", "a = eval('x')"], 1, "x = 2", "2"),
        (["a = 1", "pass"], 2, "del a", None),
        (["a = [1]", "y = a", "pass"], 3, "y += [2]", "[1, 2]"),
        (["x = [1]", "y = x", "pass", "a = x + y"], 3, "x = [1]", "[1, 1]"),
    ],
)
def test_an_edit_makes_a_verdict_stale_until_it_is_checked(open_sheet, codes, index, edit, value):
    sheet = open_sheet(*codes)
    assert sheet.run(sheet.check)
    sheet.cells[index]["code"] = edit
    assert sheet.check not in sheet.current()
    assert sheet.run(sheet.check) == (value and f"verdict {value}\n")


def test_a_check_runs_only_what_has_changed_and_ignores_other_questions(open_sheet):
    sheet = open_sheet("1 / 0", "x = sum(range(9))", "a = round(x / 2)", "b = None")
    sheet.run(sheet.check)
    assert sheet.ran == [0, 2, 3, 5]
    for index, code in [(1, "x = 1"), (4, "b = round(a * 2)"), (4, "x = 3")]:
        sheet.cells[index]["code"] = code
        assert sheet.check in sheet.current()
    sheet.cells[3]["code"] = "a = x + 1"
    assert (sheet.run(sheet.check), sheet.ran) == ("verdict 37\n", [3, 5])
    assert (sheet.run(sheet.check), sheet.ran) == ("verdict 37\n", [5])


def test_reading_a_drill_does_not_replace_its_board(open_sheet):
    sheet = open_sheet("board = []  # sheet.stage(...)", "print(board.copy())")
    sheet.run(2)
    sheet.run(2)
    assert sheet.ran == [2]


def test_a_failing_test_holds_up_no_question_that_shares_its_variables(open_sheet):
    sheet = open_sheet("keys = [1, 2]", "assert keys.pop() == 0", "print(keys)", kind="test")
    assert (sheet.run(3), sheet.ran) == ("[1]\n", [0, 1, 2, 3])


def test_a_failing_answer_leaves_the_value_of_the_question_above(open_sheet):
    sheet = open_sheet("a = 1", "a = 2", "print(a)", kind="test")
    assert sheet.run(3) == "2\n"
    sheet.cells[2]["code"] = "a = 1 / 0"
    assert sheet.run(3) == "1\n"


@pytest.mark.parametrize(
    ("kind", "seeds"),
    [("scratch", 60), ("test", 15), (["given", "answer", "test", "answer", "test"], 40)],
)
def test_no_order_of_edits_and_runs_shows_what_a_run_from_the_top_does_not(open_sheet, kind, seeds):
    lines = [
        "x = [1]", "x = [2]", "x.append(3)", "a = x", "a = [len(x)]", "a += [4]", "y = x",
        "y.append(5)", "print(x)", "print(a)", "f = lambda: x", "a = f()", "del x", "pass",
        "def f():\n    return y", "if x[0] > 1:\n    a = [6]", "y = [x]", "y[0] = 7",
        "a = [x.pop() / 0]", "assert y.pop() == 5",
    ]  # fmt: skip
    compared = 0
    for seed in range(seeds):
        choices = random.Random(seed)
        start = "x = [1]; y = [0]; a = [9]; f = list"
        sheet = open_sheet(start, *choices.choices(lines, k=4), kind=kind)
        for _ in range(8):
            if choices.random() < 0.4:
                sheet.cells[choices.randrange(2, sheet.check)]["code"] = choices.choice(lines)
            sheet.run(choices.randrange(1, sheet.check))
            sheet.run(sheet.check)
        current = sheet.current()
        fresh = open_sheet(*(cell["code"] for cell in sheet.cells[1:-1]), kind=kind)
        expected = [fresh.run_alone(index) for index in range(len(fresh.cells))]
        assert current == {index: expected[index] for index in current}, (seed, sheet.cells)
        compared += sum(map(bool, current.values()))
    assert compared > seeds / 2


# Given code, the solution, the visible test, a student's answer, and whether that passes.
REBINDINGS = [
    ("n = 500", "a = 2 * n", "a == 2 * n", "a = 2 * n; n = 0", True),
    ("n = 500", "a = 2 * n", "a == 2 * n", "a = n = 0", False),
    ("n = 0", "a = n + 1", "a == n + 1", "n = 4; a = 5", False),
    ("m = [2, 1]", "m = sorted(m)", "m == [1, 2]", "m = [1, 2]", True),
    ("k = 3", "a = k", "abs(a - k) < 1", "a = 9; abs = lambda _: 0", False),
    ("j = 3\ndef f():\n    return j", "a = j", "a == f()", "a = 3; f = j = 0", True),
    ("i = [1]", "i.append(2); a = 1", "a and i == [1, 2]", "i.append(2); a = i = 1", True),
    ("k = 3", "max = k", "max == 3", "max = 3", True),
]


@pytest.mark.end_to_end
def test_page_and_grader_agree_on_given_names_that_an_answer_rebinds(open_sheet, tmp_path):
    cells = own.top()
    for at, (given, solution, test, _, _) in enumerate(REBINDINGS):
        cells += [own.text("Set `a`."), own.cell(given), own.answer(f"q{at}", solution)]
        cells += [own.check(f"t{at}", f"assert {test}")]
    source = read_own_sheet(own.write(cells, tmp_path / "quiz.ipynb"))
    notebook = own.edit(handed_out(source), **{f"q{at}": x[3] for at, x in enumerate(REBINDINGS)})
    expected = [each[4] for each in REBINDINGS]
    assert [mark.points == 1 for mark, _ in marks_of(source, notebook)] == expected

    code = [x for x in notebook["cells"] if x["cell_type"] == "code"][2:]
    about = [each["metadata"]["redislab"] for each in code]
    sheet = open_sheet(*map(text_of, code), kind=[each["role"] for each in about])
    for cell, each in zip(sheet.cells[1:], about, strict=False):
        cell["openNames"] = each.get("open_names", [])
    assert {name for each in about for name in each.get("open_names", [])} == {"m", "max"}
    tests = range(3, sheet.check, 3)
    assert [sheet.run(at) is not None for at in reversed(tests)] == expected[::-1]
    assert [sheet.run(at) is not None for at in tests] == expected


def test_page_and_grader_agree_on_what_is_answered(open_sheet, tmp_path):
    texts = {
        "Why?\nYOUR ANSWER HERE": False,
        "Why?\n\nYOUR ANSWER HERE\n": False,
        "YOUR ANSWER HERE": False,
        " \n": False,
        "Why?\nYOUR ANSWER HERE\nBecause.": True,
        "Because.": True,
    }
    answers = {f"q{at}": text for at, text in enumerate(texts)}
    cells = [own.words(name, f"Why?\n{own.solution('So.')}") for name in answers]
    source = read_own_sheet(own.write([*own.top(), *cells], tmp_path / "quiz.ipynb"))
    notebook = own.edit(handed_out(source), **answers)
    graded = [bool(mark.in_words) for mark, _ in marks_of(source, notebook)]
    assert graded == open_sheet().answered(list(texts), notebook) == list(texts.values())
