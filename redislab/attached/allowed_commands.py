"""Decide which commands a client under a key prefix may send.

A command must name its keys, or be one of the few in `WITHOUT_KEYS`. Everything else is refused, so
a command that a later Redis adds can't affect the whole server.
"""

from collections.abc import Iterable, Sequence

from redislab.worlds.base import WorldError

WITHOUT_KEYS = (
    *(b"ping", b"echo", b"time", b"wait"),
    *(b"multi", b"exec", b"discard", b"unwatch"),
    *(b"keys", b"scan"),  # their pattern gets the prefix
)

_STORED_SCRIPTS = (b"evalsha", b"evalsha_ro", b"fcall", b"fcall_ro")


def check_command(words: Sequence[bytes], flags: Iterable[str], *, has_keys: bool) -> None:
    """Raise WorldError unless a prefix before its keys confines a command.

    Args:
        words: The command, with its name in lowercase.
        flags: Its flags in the command table.
        has_keys: Whether any of the words are keys.
    """
    name = words[0]
    if name in _STORED_SCRIPTS:
        reason = "it runs stored code. Send the script with `eval`, not `register_script` or `lock`"
    elif "admin" in flags:
        reason = "it is for administrators"
    elif not has_keys and name not in WITHOUT_KEYS:
        allowed = b", ".join(WITHOUT_KEYS).decode().upper()
        reason = f"it names no key, and is not one of {allowed}"
    elif name in {b"move", b"migrate"} or (name == b"copy" and b"db" in _lowered(words[3:])):
        reason = "it writes to another database"
    elif name in {b"sort", b"sort_ro"} and _has_key_pattern(words):
        reason = "a pattern after BY or GET reads other keys"
    elif name.startswith(b"georadius") and _count_destinations(words) > 1:
        reason = "it has more than one destination"  # Redis reports the first, and writes the last
    else:
        return
    raise refusal(name.decode(errors="replace").upper(), reason)


def refusal(what: str, reason: str) -> WorldError:
    """Return the error for a command or a method that can't be confined."""
    return WorldError(
        f"{what} could reach beyond `lab.keys_prefix` on attached servers: {reason}."
        ' To reach real data, use `lab.client()` or set `lab.keys_prefix = ""`'
    )


def _has_key_pattern(words: Sequence[bytes]) -> bool:
    pairs = zip(_lowered(words[2:]), words[3:], strict=False)
    return any(option in {b"by", b"get"} and b"*" in value for option, value in pairs)


def _count_destinations(words: Sequence[bytes]) -> int:
    return sum(word in {b"store", b"storedist"} for word in _lowered(words[5:]))


def _lowered(words: Sequence[bytes]) -> list[bytes]:
    return [word.lower() for word in words]
