"""Find the hidden cells whose output no edit of a lesson's code can change.

A question, or a figure of a formula, uses only what the lesson imports. The page never marks the
output of such a cell as stale (`book/static/cell-staleness.js`).
"""

import ast
import builtins
from collections.abc import Sequence
from typing import Any

from book.alive.syntax import to_python
from redislab.labs.cells.names import name_usage


def standalone_cells(cells: Sequence[Any]) -> list[Any]:
    """Return the hidden cells that read only built-ins, imports and such cells' predictions.

    `cells` are a lesson's code cells, in order. Any other variable counts as the reader's to
    change, even a constant.
    """
    constants = {*vars(builtins), "display"}
    found = []
    for cell in cells:
        try:
            tree = ast.parse(to_python(cell.source))
        except SyntaxError:  # such as a `%%redis` session, which uses a lab and binds no name
            continue
        usage = name_usage(tree)
        is_standalone = "hide-input" in cell.metadata.get("tags", []) and usage.read <= constants
        if is_standalone:
            found.append(cell)
        constants -= usage.bound | usage.assigned_by_functions
        for statement in tree.body:
            bound = name_usage(ast.Module([statement], [])).bound
            match statement:
                case ast.Import() | ast.ImportFrom():
                    constants |= bound
                case ast.Assign(value=ast.Call(func=ast.Name("predict"))) if is_standalone:
                    constants |= bound
                case _:
                    constants -= bound
    return found
