"""Turn an exception into a plain sentence for the error line of a lab's widget.

These exceptions are expected: one that a lab raises to reject an invalid action (marked by
`redislab.labs.core.refusals`), a `WorldError`, an error reply from Redis, and a server that cannot
be reached. Anything else is a bug in this package. The reader gets `UNEXPECTED_ERROR_MESSAGE` for
it, and the traceback goes to this module's logger.
"""

import logging
import re

from redislab.i18n import ENGLISH, current_language, tr, tr_noop
from redislab.i18n.spacing import columns
from redislab.labs.core.refusals import reason_of, translated_refusal
from redislab.labs.lab import Lab
from redislab.worlds.base import WorldError

UNEXPECTED_ERROR_MESSAGE = tr_noop(
    "The lab ran into a bug of its own. Start it again, and please report what you did."
)

_WIDE_STOPS = ("\N{IDEOGRAPHIC FULL STOP}", "\uff1f", "\uff01")  # a period, "?" and "!"
_log = logging.getLogger(__name__)
# What redis-py puts before the reply to a command of a pipeline.
_PIPELINE_PREFIX = re.compile(r"Command # \d+ \(.*?\) of pipeline caused error: ", re.DOTALL)
_CLASS_AND_MESSAGE = re.compile(r"(\w*(?:Error|Exception)): ?(.*)", re.DOTALL)
# redis-py replaces the first word of these replies with a class of its own.
_REPLY_CODES = {
    "BusyLoadingError": "LOADING",
    "MasterDownError": "MASTERDOWN",
    "NoPermissionError": "NOPERM",
    "OutOfMemoryError": "OOM",
    "ReadOnlyError": "READONLY",
}


def describe(error: BaseException) -> str:
    """Return the sentence for a reader, and log the traceback if the exception is a bug."""
    text = explain(error)
    if text is None:
        _log.error("unexpected exception in a view", exc_info=error)
    return text or tr(UNEXPECTED_ERROR_MESSAGE)


def explain(error: BaseException) -> str | None:
    """Return the sentence for an expected exception, or None for a bug."""
    reason = reason_of(error)
    if reason is not None:
        return _sentence(reason)
    if isinstance(error, WorldError):
        return _sentence(str(error))

    import redis  # views without a lab start faster without it

    code = getattr(error, "status_code", None)  # redis-py moves it out of the message
    if isinstance(error, redis.ResponseError) or (isinstance(error, redis.RedisError) and code):
        reply = " ".join(_PIPELINE_PREFIX.sub("", str(error)).split())
        if code and not reply.startswith(f"{code} "):  # it leaves some codes in the message too
            reply = f"{code} {reply}"
        return tr("Redis replies: {reply}", reply=f"(error) {reply}")
    if isinstance(error, redis.TimeoutError):
        return tr("The server did not answer in time. It may be paused or cut off.")
    if isinstance(error, redis.ConnectionError | ConnectionError):
        return tr("The server cannot be reached. It may be down or cut off.")
    return None


def without_class_name(failure: str) -> str:
    """Reword a client's record of a failed request, "TimeoutError: ...", for a drawing."""
    named = _CLASS_AND_MESSAGE.fullmatch(failure)
    if named is None:
        return failure
    name, message = named.groups()
    if name in _REPLY_CODES:
        return f"{_REPLY_CODES[name]} {message}"
    # Sentinel's client appends the representations of its connections and their exceptions.
    message = message.partition(" : ")[0]
    return message or ("timed out" if "Timeout" in name else "connection lost")


def require_open(lab: Lab) -> None:
    """Raise a refusal if a lab is closed, as it is after the last cell of a lesson."""
    if lab.closed:
        raise translated_refusal(RuntimeError, tr_noop("the lab is closed; run its cell again"))


def _sentence(text: str) -> str:
    """Add a capital and a period. A first word such as `redis-6379` or `n4` keeps its spelling."""
    text = " ".join(text.split())
    if current_language() != ENGLISH and columns(text) > len(text):  # a script without capitals
        return text if text.endswith(_WIDE_STOPS) else text + _WIDE_STOPS[0]
    if re.match(r"[a-z]+[ ,]", text):
        text = text[0].upper() + text[1:]
    return text if text.endswith((".", "?", "!")) else f"{text}."
