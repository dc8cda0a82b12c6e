"""What the checkers of this chapter share, whose answers are coroutines.

`exercise` also names a forgotten `await`. Such a call never reaches Redis, so a checker sees only a
symptom, such as a lock that has expired.
"""

import functools
import gc
import inspect
import linecache
import sys
import warnings
from collections.abc import Callable, Iterable
from dataclasses import replace

from redislab import views
from redislab.caching import Application
from redislab.caching.wording import WRONG_VALUE
from redislab.i18n import join_sentences, tr
from redislab.views import Feedback

_ORIGIN_DEPTH = 5  # from redis-py's `execute_command` up to its caller


def exercise[**Arguments](checker: Callable[Arguments, str]) -> Callable[Arguments, Feedback]:
    """Like `redislab.views.exercise`, but a wrong answer first hears of a call that never ran."""
    check = views.exercise(checker)

    @functools.wraps(check)
    def check_answer(*args: Arguments.args, **kwargs: Arguments.kwargs) -> Feedback:
        depth = sys.get_coroutine_origin_tracking_depth()
        with warnings.catch_warnings(record=True) as caught:
            warnings.filterwarnings("always", "coroutine .* was never awaited")
            sys.set_coroutine_origin_tracking_depth(_ORIGIN_DEPTH)
            try:
                feedback = check(*args, **kwargs)
                if feedback.outcome == "wrong":
                    gc.collect()  # Python warns when it frees the coroutine
            finally:
                sys.set_coroutine_origin_tracking_depth(depth)
        hint = ""
        for each in caught:
            found = _forgotten_await(each.source, (*args, *kwargs.values()))
            hint = hint or found
            if not found or feedback.outcome != "wrong":
                warnings.showwarning(each.message, each.category, each.filename, each.lineno)
        if feedback.outcome != "wrong":
            return feedback
        return replace(feedback, message=join_sentences([hint, feedback.message]))

    return check_answer


def require_right_values(app: Application) -> None:
    """Require that no read so far has returned a wrong value, even where it was allowed to fail."""
    for request in app.requests:
        if request.failure and request.failure.problem == WRONG_VALUE:
            views.require(False, tr("{failure}.", failure=request.failure))


def _forgotten_await(coroutine: object, answers: Iterable[object]) -> str:
    """Say where an answer made a coroutine that never ran, or return "" if none did."""
    codes = [each.__code__ for each in answers if inspect.isfunction(each)]
    functions = {(code.co_filename, code.co_name) for code in codes}
    for filename, line, function in getattr(coroutine, "cr_origin", None) or ():
        if (filename, function) in functions:
            source = linecache.getline(filename, line).strip()
            if source.startswith("await "):  # the call was canceled, or is inside a helper
                return ""
            return tr(
                "A call in line {line} of {function}() never ran. Is an `await` missing?",
                line=line,
                function=function,
            )
    return ""
