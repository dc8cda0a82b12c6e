"""A run in real time can go wrong, so every such cell has `expect` check what the text says of it.

The check may be in the cell, in a function of the package that it calls, or in a later cell of the
same section that shows the same run.
"""

import ast
from functools import cache

import pytest

from book.tools.lessons import lessons
from book.tools.solutions import read_notebook
from tests.conventions.source_files import ROOT

# By lesson, a piece of each cell whose outcome the text doesn't state, and why.
NO_STATED_OUTCOME = {
    "persistence": {"cost_table(world": "It measures a rate, and says that machines differ."},
    "manual-failover": {
        "bind_helpers(lambda": "It only defines helpers.",
        "def print_info(": "It only starts the lab, which waits for its replicas.",
        "time_table(recorded": "It measures a duration.",
    },
    "clients-and-passwords": {'kept_guess, "none"': "`compare_clients` has checked its run."},
    "limits-of-gossip": {
        "compare_with_model": "It measures a rate, and the text only asks about it.",
        "The model sends about": "It reports that rate, whatever it is.",
    },
    "which-mode": {"yours.needs(seconds=1)": "The text quotes none of its rates and sizes."},
}


def used_names(tree):
    nodes = list(ast.walk(tree))
    names = {node.id for node in nodes if isinstance(node, ast.Name)}
    return names | {node.attr for node in nodes if isinstance(node, ast.Attribute)}


def with_callers(names, trees):
    """Return these names and those of the functions in `trees` that lead to one of them."""
    kinds = ast.FunctionDef | ast.AsyncFunctionDef
    uses = [(x.name, used_names(x)) for tree in trees for x in tree.body if isinstance(x, kinds)]
    while more := {name for name, used in uses if used & names} - names:
        names = names | more
    return names


@cache
def parsed(path):
    return ast.parse(path.read_text(encoding="utf-8"))


def imported_modules(trees):
    """Yield the lesson's own modules: those that it imports, and their helpers."""
    waiting, seen = list(trees), set()
    while waiting:
        for node in ast.walk(waiting.pop()):
            module = node.module or "" if isinstance(node, ast.ImportFrom) else ""
            path = ROOT / f"{module.replace('.', '/')}.py"
            if module.startswith("redislab.lessons.") and path.exists() and path not in seen:
                seen.add(path)
                waiting.append(parsed(path))
                yield parsed(path)


def tree_of(cell):
    lines = cell.source.splitlines() if not cell.source.startswith("%%") else []
    return ast.parse("\n".join(line for line in lines if not line.startswith(("%", "!"))))


def real_time_cells(lesson):
    """Return the source of each cell that the build runs in real time, and whether it's checked."""
    cells = read_notebook(lesson.path).cells
    trees = {at: tree_of(cell) for at, cell in enumerate(cells) if cell.cell_type == "code"}
    checkers = with_callers({"expect"}, [*trees.values(), *imported_modules(trees.values())])

    def is_real_time(at):
        tags = set(cells[at].metadata.get("tags", []))
        if tags & {"parameters", "exercise", "hide-cell"}:
            return False
        uses_lab = bool(used_names(trees[at]) & {"lab", "world"})
        return "needs-machine" in tags or (lesson.world != "sim" and uses_lab)

    def is_checked(start):
        for at in range(start, len(cells)):
            if at in trees and used_names(trees[at]) & checkers:
                return True
            if at not in trees and "\n## " in f"\n{cells[at].source}":
                return False
        return False

    return [(cells[at].source, is_checked(at)) for at in trees if is_real_time(at)]


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.path.stem)
def test_every_real_time_cell_checks_the_outcome_that_the_text_states(lesson):
    unchecked = [source for source, is_checked in real_time_cells(lesson) if not is_checked]
    pieces = NO_STATED_OUTCOME.get(lesson.path.stem, {})
    assert [source for source in unchecked if not any(x in source for x in pieces)] == []
    assert [piece for piece in pieces if not any(piece in source for source in unchecked)] == []
