"""Exercise sheet grading: the JSON messages between a student's code and the grader."""

import json
from collections.abc import Callable
from numbers import Integral, Real
from typing import Any, BinaryIO

from redislab.i18n import tr, tr_noop, trc

LINE_MAX = 8_000_000
"""The maximum length of a message line, in bytes."""

ENDLESS_LOOP_MESSAGE = tr_noop("it seems to be in an endless loop, and was stopped")
"""The start of every English message about an exceeded running-time limit."""

Message = dict[str, Any]

PERIODS = ".\u3002"
"""The characters that end a sentence, for `str.rstrip`."""


class ChannelError(Exception):
    """The other process is gone, or sent something that is not a message."""


class LimitExceededError(BaseException):
    """Stops a student's function that does not finish. `except Exception` does not catch it."""


class GraderError(Exception):
    """The grader or its lab failed, so nothing is known about the answer."""


class JsonChannel:
    """One end of a JSON-lines connection between two processes.

    Args:
        reader: The stream that the other process writes to.
        writer: The stream that the other process reads from.
    """

    def __init__(self, reader: BinaryIO, writer: BinaryIO) -> None:
        self._reader = reader
        self._writer = writer

    def send(self, **message: Any) -> None:
        """Send a message.

        Raises:
            ChannelError: The other process is gone.
        """
        try:
            self._writer.write(json.dumps(message).encode() + b"\n")
            self._writer.flush()
        except (OSError, ValueError) as failure:
            raise ChannelError(str(failure)) from failure

    def receive(self) -> Message:
        """Wait for the next message.

        Raises:
            ChannelError: The other process is gone, or did not send a message.
        """
        try:
            message = json.loads(self._reader.readline(LINE_MAX))
        except (OSError, ValueError, RecursionError) as failure:
            raise ChannelError(str(failure)) from failure
        if not isinstance(message, dict):
            raise ChannelError("not a message")
        return message


def _reject_value(value: Any) -> Any:
    """Raise TypeError for a value that cannot be sent to the lab."""
    raise TypeError(
        tr("the lab takes numbers, text, bytes and lists, not {kind}", kind=type(value).__name__)
    )


def pack(value: Any, describe: Callable[[Any], Message] = _reject_value) -> Any:
    """Convert a value to what JSON can hold; `describe` converts anything that is not data."""
    if value is None or isinstance(value, bool | str):
        return value
    if isinstance(value, Real):
        return int(value) if isinstance(value, Integral) else float(value)
    if isinstance(value, bytes | bytearray | memoryview):
        return {"bytes": bytes(value).decode("latin-1")}
    if isinstance(value, tuple | list | set | frozenset):
        return [pack(each, describe) for each in value]
    if isinstance(value, dict):
        return {"pairs": [[pack(k, describe), pack(v, describe)] for k, v in value.items()]}
    return describe(value)


def unpack(value: Any, stand_in: Callable[[Message], Any] = _reject_value) -> Any:
    """Reverse `pack`; `stand_in` builds an object from its description."""
    if isinstance(value, list):
        return [unpack(each, stand_in) for each in value]
    if isinstance(value, dict):
        if "bytes" in value:
            return str(value["bytes"]).encode("latin-1")
        if "pairs" in value:
            return {unpack(k, stand_in): unpack(v, stand_in) for k, v in value["pairs"]}
        return stand_in(value)
    return value


def describe_error(failure: BaseException) -> str:
    """Describe an exception in one line."""
    text = " ".join(str(failure).split())[:300]
    if isinstance(failure, LimitExceededError | GraderError):
        return text
    return f"{type(failure).__name__}: {text}".removesuffix(": ")


def describe_cpu_limit(seconds: float) -> str:
    """Say that code was stopped for computing too long, in either process."""
    return tr(
        "it seems to be in an endless loop, and was stopped after more than {seconds:g} seconds"
        " of computing",
        seconds=seconds,
    )


def describe_missing(feature: str) -> str:
    """Say that a cell depends on something that only Jupyter has, in either process."""
    return tr("it needs {feature}, which the grader does not have", feature=feature)


def describe_function_failure(failure: BaseException) -> str:
    """Return the sentence that tells a student how their function failed."""
    return tr("Your function failed: {problem}.", problem=str(failure).rstrip(PERIODS))


def as_sentence(clause: str) -> str:
    """End a clause with the period of the current language."""
    return trc("end of a sentence", "{clause}.", clause=clause)
