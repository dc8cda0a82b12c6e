"""Call a reader's function as a new Python process would, where none can be started.

A new process has what the reader's cell defined, and remembers nothing of other calls. A value that
the cell has already drawn at random stays the same; `caching/_restarts.py` draws it again.
"""

import builtins
import functools
import inspect
from collections import deque
from collections.abc import Callable
from typing import Any

from redislab.caching.process_state import StateCopier
from redislab.i18n import tr

_CALLS_KEPT = 50  # to find out, after a wrong answer, whether it relied on its memory


def new_process(function: Any, salt: int | None = None) -> Any:
    """Return a copy of a function or class with state of its own, and with a salt for `hash`."""
    copier = StateCopier(_globals_of(function))
    if salt is not None:
        copier.names.setdefault("hash", functools.partial(_salted_hash, salt))
    return copier.copy_with_globals(function)


def new_process_per_call[**Arguments](
    checker: Callable[Arguments, str],
) -> Callable[Arguments, str]:
    """Make a checker treat every call of an answer as that of another process.

    Put it below `exercise`, wherever the task speaks of other clients, a crash or a restart.
    """

    @functools.wraps(checker)
    def check(*args: Any, **kwargs: Any) -> str:
        calls: deque[Callable[[], bool]] = deque(maxlen=_CALLS_KEPT)
        had_state = False

        def on_call(has_used_state: Callable[[], bool]) -> None:
            nonlocal had_state
            # Look at the previous call now, because a lock in a set is gone again by the end.
            had_state = had_state or bool(calls and calls[-1]())
            calls.append(has_used_state)

        isolate = functools.partial(_forgetful, on_call=on_call)
        try:
            return checker(*map(isolate, args), **{key: isolate(kwargs[key]) for key in kwargs})
        except Exception as error:
            if had_state or any(has_used_state() for has_used_state in calls):
                error.add_note(
                    tr(
                        "Each call stands for another process, so calls share no Python variable "
                        "or lock. Keep what they must share in Redis."
                    )
                )
            raise

    return check


def _forgetful(answer: Any, on_call: Callable[[Callable[[], bool]], None]) -> Any:
    """Wrap a function so that each call runs a new copy, and passes on that copy's `watch`."""
    if not callable(answer):
        return answer

    @functools.wraps(answer, updated=())
    def call(*args: Any, **kwargs: Any) -> Any:
        # Not in the closure, from where a `Guard` would search all that the notebook can reach.
        copier = StateCopier(_globals_of(answer))
        function = copier.copy_with_globals(answer)
        on_call(copier.watch())
        return function(*args, **kwargs)

    # It returns the reader's own coroutine, whose frame tells the line at which a request waits.
    is_async = any(map(inspect.iscoroutinefunction, (answer, type(answer).__call__)))
    return inspect.markcoroutinefunction(call) if is_async else call


def _globals_of(function: Any) -> dict[str, Any]:
    if isinstance(function, functools.partial):
        function = function.func
    owner = function if isinstance(function, type) else type(function)
    methods = (member for base in owner.__mro__ for member in vars(base).values())
    candidates = (inspect.unwrap(function), *filter(inspect.isfunction, methods))
    return next((each.__globals__ for each in candidates if hasattr(each, "__globals__")), {})


def _salted_hash(salt: int, value: object) -> int:
    if isinstance(value, tuple):
        return builtins.hash(tuple(_salted_hash(salt, each) for each in value))
    return builtins.hash(value if isinstance(value, int | float) else (salt, value))
