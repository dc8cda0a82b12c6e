"""Find the line of a mistake that raises no exception, for the checkers of exercises."""

import ast
import inspect
import textwrap
from collections.abc import Callable
from typing import Any

from redislab.caching.guard import Guard
from redislab.i18n import tr
from redislab.labs.lab import Lab
from redislab.signatures import signature_of

# Coroutines of the cache, the database and asyncio that caching code calls.
_AWAITED_CALL = {
    "cache": {"get", "set", "setex", "setnx", "delete", "exists", "expire", "incr"},
    "db": {"read", "write"},
    "asyncio": {"sleep"},
}


def call_and_locate(lab: Lab, function: Callable[..., Any], *arguments: object) -> tuple[Any, str]:
    """Call a function, and return its result and words such as "f() in line 3 returned 1".

    If the lab is simulated, an endless loop is interrupted with an exception.

    Raises:
        TypeError: The function doesn't accept the arguments.
    """
    code = getattr(function, "__code__", None)
    place = f"{getattr(function, '__name__', 'function')}()"
    if code:
        place = tr("{function} in line {line}", function=place, line=code.co_firstlineno)
    try:
        signature_of(function).bind(*arguments)
    except TypeError:
        problem = tr("{function} must take {count} arguments", function=place, count=len(arguments))
        raise TypeError(problem) from None
    with Guard(lab, [function]).simulating():
        result = function(*arguments)
    return result, tr("{function} returned {value}", function=place, value=f"{result!r:.60}")


def missing_await(function: Callable[..., Any]) -> str:
    """Return a sentence about a call to `cache`, `db` or `asyncio` that lacks `await`, or ""."""
    try:
        lines, first = inspect.getsourcelines(function)
        tree = ast.parse(textwrap.dedent("".join(lines)))
    except OSError, TypeError, SyntaxError:
        return ""
    for parent in ast.walk(tree):
        if isinstance(parent, ast.Await | ast.Call | ast.Lambda):  # as in `create_task(db.read())`
            continue
        for node in ast.iter_child_nodes(parent):
            match node:
                case ast.Call(func=ast.Attribute(value=ast.Name(id=owner), attr=method)) if (
                    method in _AWAITED_CALL.get(owner, ())
                ):
                    return tr(
                        "{function}() calls {call} without `await` in line {line} (`{source}`).",
                        function=function.__name__,
                        call=f"{owner}.{method}",
                        line=first + node.lineno - 1,
                        source=lines[node.lineno - 1].strip(),
                    )
    return ""
