"""Mark an exception as a lab's refusal of an action, with a message to show in the lab's widget.

The exception keeps its type and its message, which are for programmers and may name methods:

```python
raise refusal(LookupError("no node is the master"), tr("No master is running. Restart it first."))
```

Views show the user-facing message (`redislab.views.core.errors`), and treat an unmarked exception
as a bug. Only the user-facing message is translated.
"""

from redislab.i18n import tr

_REASON_ATTRIBUTE = "_redislab_reason"


def refusal[E: BaseException](error: E, reason: str = "") -> E:
    """Mark an exception as expected, and return it.

    Args:
        error: The exception that callers get.
        reason: The message that views show. Defaults to the exception's own message.
    """
    setattr(error, _REASON_ATTRIBUTE, reason or str(error))
    return error


def translated_refusal[E: BaseException](kind: type[E], message: str, /, **values: object) -> E:
    """Return a refusal whose own message is English, and which views show translated.

    Args:
        kind: The class of the exception.
        message: A text that is marked with `tr_noop`.
        values: The values of its placeholders.
    """
    return refusal(kind(message.format_map(values)), tr(message, **values))


def reason_of(error: BaseException) -> str | None:
    """Return the user-facing message of a refusal, or None if the exception is not marked."""
    reason: str | None = getattr(error, _REASON_ATTRIBUTE, None)
    return reason
