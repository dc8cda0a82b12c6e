"""Work around a race in the parser of early Python 3.11 releases, such as Debian 12's.

Threads share one depth counter there, so `ast.parse` can fail while another thread parses:
https://github.com/python/cpython/issues/106905. A lock around our own calls would not prevent it,
because libraries parse too: `packaging` does for each requirement with a marker.
"""

from collections.abc import Callable
from functools import wraps

ATTEMPTS = 3


def retry_on_parser_race[**P, T](step: Callable[P, T]) -> Callable[P, T]:
    """Decorate an idempotent build step that runs beside other threads."""

    @wraps(step)
    def run(*args: P.args, **kwargs: P.kwargs) -> T:
        for _ in range(ATTEMPTS - 1):
            try:
                return step(*args, **kwargs)
            except SystemError as error:
                if "AST constructor recursion depth mismatch" not in str(error):
                    raise
        return step(*args, **kwargs)

    return run
