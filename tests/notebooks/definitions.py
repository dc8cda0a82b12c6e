"""Load a lesson's imports, constants, functions and classes, without running its experiments."""

import ast

from book.tools.solutions import SOLUTION_TAG, read_notebook
from tests.conventions.source_files import ROOT

_DEFINITIONS = ast.Import | ast.ImportFrom | ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef


def lesson_code(lesson, *, solutions=True):
    """Return the untagged code cells and the solutions of a lesson, such as "07-caching/locks"."""
    wanted = ([], [SOLUTION_TAG]) if solutions else ([],)
    return [
        cell.source
        for cell in read_notebook(ROOT / f"notebooks/{lesson}.ipynb").cells
        if cell.cell_type == "code" and cell.metadata.get("tags", []) in wanted
    ]


def load_definitions(sources, *, instances_of=None, names=None):
    """Run the sources' definitions in `names`, or in a new namespace, and return it."""
    names = {"__name__": "lesson"} if names is None else names
    for source in sources:
        exec(compile(parse_definitions(source, instances_of), "lesson", "exec"), names)
    return names


def parse_definitions(source, instances_of=None):
    """Return a module of the definitions, including `name = Class(...)` for the named class."""

    def is_definition(node):
        if not isinstance(node, ast.Assign):
            return isinstance(node, _DEFINITIONS)
        called = isinstance(node.value, ast.Call) and ast.unparse(node.value.func)
        return ast.unparse(node.targets[0]).isupper() or called == instances_of

    return ast.Module(list(filter(is_definition, ast.parse(source).body)), [])
