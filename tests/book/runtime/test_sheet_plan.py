"""What a sheet's page shows is what a run from the top gives, or it is stale."""

import asyncio
import json
import random

import pytest

from book.alive import host

CHECK = "print('verdict', a)"


class Sheet:
    """Sends the requests that sheet-runner.mjs sends, to the real handlers."""

    def __init__(self, messages, *codes, kind="scratch"):
        self._messages = messages
        kinds = ["setup", *[kind] * len(codes), "check"]
        self.cells = [
            {"code": code, "kind": kind, "isOwn": kind == "test", "hasFailed": False}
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
        done = self._ask("run", cell=index, source=self.cells[index]["code"])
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


@pytest.mark.parametrize(("kind", "seeds"), [("scratch", 60), ("test", 15)])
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
        fresh = open_sheet(*(cell["code"] for cell in sheet.cells[1:-1]))
        expected = [fresh.run_alone(index) for index in range(len(fresh.cells))]
        assert current == {index: expected[index] for index in current}, (seed, sheet.cells)
        compared += sum(map(bool, current.values()))
    assert compared > seeds / 2
