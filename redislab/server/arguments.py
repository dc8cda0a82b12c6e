"""Argument parsers for server commands: integers, integers within bounds, and timeouts."""

from redislab.engine.arguments import parse_int
from redislab.engine.errors import CommandError


def integer_argument(text: bytes) -> int:
    """Parse a signed 64-bit integer; raise the standard error for anything else."""
    return parse_int(text)


def long_argument(text: bytes, minimum: int, maximum: int) -> int:
    """Parse an integer within a range; the error names the range (`getRangeLong...`)."""
    number = parse_int(text)
    if not minimum <= number <= maximum:
        raise CommandError(f"ERR value is out of range, value must between {minimum} and {maximum}")
    return number


def timeout_seconds(text: bytes) -> float:
    """Parse a relative timeout in milliseconds and return it in seconds."""
    number = parse_int(text, "ERR timeout is not an integer or out of range")
    if number < 0:
        raise CommandError("ERR timeout is negative")
    return number / 1000
