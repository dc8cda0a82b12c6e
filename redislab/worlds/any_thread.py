"""Mark the calls that any thread may make on a simulation; `sim/threads.py` reports the others.

Any thread may create or close a lab, and a notebook's kernel chooses the thread that calls a view.
"""

import threading
from collections.abc import Iterator
from contextlib import contextmanager

_thread = threading.local()  # not a context variable, which the tasks of a lab would inherit


@contextmanager
def any_thread() -> Iterator[None]:
    """Don't count this block, or a decorated function, as a thread's use of a simulation."""
    outer, _thread.is_exempt = is_exempt(), True
    try:
        yield
    finally:
        _thread.is_exempt = outer


def is_exempt() -> bool:
    """Return whether this thread is inside `any_thread`."""
    return getattr(_thread, "is_exempt", False)
