"""Define a reader's function again, as the start of another application process would.

Of the function's cell, only the definitions and assignments that it depends on run again, so
nothing else in the cell is repeated. Values from other cells and from closures stay the same.
"""

import ast
import inspect
import linecache
from collections.abc import Callable
from typing import Any


def after_restart(function: Callable[..., Any]) -> Callable[..., Any]:
    """Return a copy of a function whose global values and defaults have been computed again.

    A callable that has no global name, or isn't a plain function, is returned as it is.

    Raises:
        Exception: Whatever the reader's statements raise when they run without the others.
    """
    plain = inspect.unwrap(function)
    if not inspect.isfunction(plain):
        return function
    code, names = plain.__code__, dict(plain.__globals__)
    cell = ast.parse("".join(linecache.getlines(code.co_filename)))
    own = {name for name, value in names.items() if value is function}
    statements = _dependencies(cell.body, own)
    exec(compile(ast.Module(statements, []), code.co_filename, "exec"), names)  # noqa: S102
    return next((names[name] for name in sorted(own) if names[name] is not function), function)


def _dependencies(cell: list[ast.stmt], needed: set[str]) -> list[ast.stmt]:
    """Return the statements that define some names, or seed a generator, with all they need."""
    chosen = [each for each in cell if _is_seeding(each) or _defined_by(each) & needed]
    used = {name for each in chosen for name in _names_in(each) - _locals_of(each)}
    return chosen if used <= needed else _dependencies(cell, needed | used)


def _is_seeding(statement: ast.stmt) -> bool:
    match statement:
        case ast.Expr(ast.Call(ast.Name("seed") | ast.Attribute(_, "seed"))):
            return True
    return False


def _defined_by(statement: ast.stmt) -> set[str]:
    match statement:
        case ast.FunctionDef(name):
            return {name}
        case ast.Assign(targets):
            return {name for each in targets for name in _names_in(each)}
        case ast.AnnAssign(target):
            return _names_in(target)
    return set()


def _locals_of(statement: ast.stmt) -> set[str]:
    nodes = list(ast.walk(statement)) if isinstance(statement, ast.FunctionDef) else []
    variables = (node for node in nodes if isinstance(node, ast.Name))
    assigned = {each.id for each in variables if isinstance(each.ctx, ast.Store)}
    parameters = {node.arg for node in nodes if isinstance(node, ast.arg)}
    signatures = (node for node in nodes if isinstance(node, ast.arguments))
    return (assigned | parameters).difference(*map(_names_in, signatures))  # as in `salt=salt`


def _names_in(tree: ast.AST) -> set[str]:
    return {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)}
