"""Tell the grader when a notebook gets at a solution.

Solutions, verdicts and hidden numbers raise an audit event, which only the grader's process for a
notebook listens to (`runner/access.py`). The methods that a sheet asks students to call use them
too, but return nothing of them while it is graded, so they run `undisclosed`.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

EVENT = "redislab.sheets.disclosure"
"""The name of the audit event. Its argument says what was disclosed, for the instructor."""

_IS_UNDISCLOSED: ContextVar[bool] = ContextVar("is_undisclosed", default=False)


def disclose(what: str) -> None:
    """Report that the caller gets something that gives an answer away, such as "a solution"."""
    if not _IS_UNDISCLOSED.get():
        sys.audit(EVENT, what)


@contextmanager
def undisclosed() -> Iterator[None]:
    """Report nothing in a block that keeps what it learns to itself."""
    token = _IS_UNDISCLOSED.set(True)
    try:
        yield
    finally:
        _IS_UNDISCLOSED.reset(token)
