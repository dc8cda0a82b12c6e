"""Word the error of a wait that timed out: one line on what it waited for, and a note."""

import ast
import linecache
from collections.abc import Callable
from typing import Any


def timed_out(message: str, snapshot: object) -> TimeoutError:
    """Return an error whose traceback shows the last snapshot, and whose message stays short."""
    error = TimeoutError(message)
    error.add_note(f"last seen: {snapshot}")
    return error


def describe_condition(condition: Callable[[Any], object]) -> str:
    """Return a function's name or a lambda's expression, or "" if that is unknown."""
    code = getattr(condition, "__code__", None)
    if code is None:
        return ""
    if code.co_name != "<lambda>":
        return str(code.co_name)
    try:
        tree = ast.parse("".join(linecache.getlines(code.co_filename)))
    except SyntaxError:  # a cell with a magic
        return ""
    lambdas = (node for node in ast.walk(tree) if isinstance(node, ast.Lambda))
    found = [node for node in lambdas if node.lineno == code.co_firstlineno]
    return ast.unparse(found[0].body) if len(found) == 1 else ""
