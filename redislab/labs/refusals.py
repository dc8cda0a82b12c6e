"""Mark an exception as an expected refusal, with a sentence for someone who presses buttons.

A refusal keeps its type and its message, which are written for programmers and may name methods:

```python
raise refusal(LookupError("no node is the master"), "No master is running. Restart it first.")
```

Views show the sentence (`redislab.views.errors`), and treat an unmarked exception as a bug.
"""

from __future__ import annotations

from typing import TypeVar

E = TypeVar("E", bound=BaseException)

_ATTRIBUTE = "_redislab_reason"


def refusal(error: E, reason: str = "") -> E:
    """Mark an exception as expected, and return it.

    Args:
        error: The exception that callers get.
        reason: What a reader is shown. Leave it out if the exception's own message suits them.
    """
    setattr(error, _ATTRIBUTE, reason or str(error))
    return error


def reason_of(error: BaseException) -> str | None:
    """Return what a reader is shown for a refusal, or None if the exception is not marked."""
    reason: str | None = getattr(error, _ATTRIBUTE, None)
    return reason
