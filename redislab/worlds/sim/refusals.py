"""Errors for code that a simulation can't run correctly, which a fallback must not hide."""

from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from traceback import walk_tb
from types import CodeType

from redislab.worlds.base import NeedsLiveError

# A retry loop can be refused without end, and each error holds on to its frames.
_KEPT_MAX = 100


class Refusals:
    """A simulation's refusals, kept because a library or its thread may swallow them."""

    def __init__(self) -> None:
        self._errors: deque[NeedsLiveError] = deque(maxlen=_KEPT_MAX)

    def add(self, error: NeedsLiveError | str) -> NeedsLiveError:
        """Keep an error, and return it for the caller to raise."""
        kept = NeedsLiveError(error) if isinstance(error, str) else error
        self._errors.append(kept)
        return kept

    def raise_swallowed(self, caller: CodeType | None, failure: BaseException | None) -> None:
        """Raise the first error that has not reached `caller`, and forget all of them.

        Args:
            caller: The function whose block is ending. It may handle an error on purpose.
            failure: The exception that ends the block, if any. It gets a note instead.
        """
        swallowed = [error for error in list(self._errors) if not _has_reached(error, caller)]
        self._errors.clear()
        if not swallowed or isinstance(failure, NeedsLiveError):
            return
        message = f"other code has caught this error: {swallowed[0]}"
        if failure is None:
            raise NeedsLiveError(message) from swallowed[0]
        failure.add_note(message)

    @contextmanager
    def raised_at_end(self, caller: CodeType | None) -> Iterator[None]:
        """Call `raise_swallowed` when this block ends."""
        try:
            yield
        except BaseException as failure:
            self.raise_swallowed(caller, failure)
            raise
        self.raise_swallowed(caller, None)


def _has_reached(error: BaseException, caller: CodeType | None) -> bool:
    """Return whether an error got to `caller`, or to the top of a script or of an earlier cell."""
    return any(
        frame.f_code is caller
        or (frame.f_code.co_name, frame.f_globals.get("__name__")) == ("<module>", "__main__")
        for frame, _ in walk_tb(error.__traceback__)
    )
