"""The strategies of lesson 7.4 and the outcomes that it claims, read from the notebook."""

import re
from functools import cache
from pathlib import Path

from book.tools.solutions import read_notebook
from redislab.caching.locks import FAULTS, LockStrategy
from tests.notebooks.definitions import lesson_code, load_definitions

NOTEBOOK = Path(__file__).parents[2] / "notebooks" / "07-caching" / "locks.ipynb"
VERDICTS = {"ok": "ok", "overlap": "two holders", "**lost**": "lost update"}


@cache
def definitions():
    return load_definitions(lesson_code("07-caching/locks"), instances_of="LockStrategy")


def shown_strategies():
    return {name: each for name, each in definitions().items() if isinstance(each, LockStrategy)}


def strategy(name):
    """Return a strategy of the lesson's table, or one built from an exercise's solution."""
    code = definitions()
    solutions = {
        "watchdog": LockStrategy(code["acquire"], code["release"], code["renew"]),
        "replicated": LockStrategy(code["acquire_replicated"], code["release"]),
        "strict_fence": LockStrategy(
            code["acquire_with_incr"], code["release"], None, code["claim"], code["fence"]
        ),
    }
    return (shown_strategies() | solutions)[name]


def table():
    """Return the lesson's table as {(strategy, fault): worst verdict}."""
    cells = read_notebook(NOTEBOOK).cells
    text = "\n".join(cell.source for cell in cells if cell.cell_type == "markdown")
    block = re.search(r"(?m)^\| strategy \|.*\n(\|.*\n)+", text)[0]
    head, _, *rows = [
        [cell.strip(" `") for cell in row.split("|")[1:-1]] for row in block.splitlines()
    ]
    assert set(head[1:]) == set(FAULTS) - {"none"}
    return {
        (name, fault): VERDICTS[word]
        for name, *words in rows
        for fault, word in zip(head[1:], words, strict=True)
    }


def claims():
    """Return the table, plus what the exercises' explanations say about their solutions."""
    return table() | {
        ("watchdog", "slow job"): "ok",
        ("watchdog", "pause"): "lost update",
        ("replicated", "failover"): "ok",
        ("strict_fence", "pause"): "two holders",
        ("strict_fence", "failover"): "two holders",
        ("strict_fence", "restart"): "two holders",
    }
