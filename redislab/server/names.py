"""The Redis version that a node reports, and client name validation."""

from redislab.engine.errors import CommandError

VERSION = "7.0.15"  # the Redis version whose behavior is reproduced exactly


def check_name(name: bytes) -> None:
    """Validate a name for CLIENT SETNAME.

    Raises:
        CommandError: The name has a character that would break the CLIENT LIST format.
    """
    if any(not 33 <= byte <= 126 for byte in name):
        raise CommandError(
            "ERR Client names cannot contain spaces, newlines or special characters."
        )
