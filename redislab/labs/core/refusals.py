"""Mark an exception as a lab's refusal of an action, with a message to show in the lab's widget.

The exception keeps its type and its message, which are for programmers and may name methods:

```python
raise refusal(LookupError("no node is the master"), "No master is running. Restart it first.")
```

Views show the user-facing message (`redislab.views.core.errors`), and treat an unmarked exception
as a bug.
"""

from __future__ import annotations

from typing import TypeVar

E = TypeVar("E", bound=BaseException)

_REASON_ATTRIBUTE = "_redislab_reason"


def refusal(error: E, reason: str = "") -> E:
    """Mark an exception as expected, and return it.

    Args:
        error: The exception that callers get.
        reason: The message that views show. Defaults to the exception's own message.
    """
    setattr(error, _REASON_ATTRIBUTE, reason or str(error))
    return error


def reason_of(error: BaseException) -> str | None:
    """Return the user-facing message of a refusal, or None if the exception is not marked."""
    reason: str | None = getattr(error, _REASON_ATTRIBUTE, None)
    return reason
