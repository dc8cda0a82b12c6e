"""Script and function flags, and their effect on the command flags of EVAL and FCALL.

A script declares flags in its shebang, `#!lua flags=no-writes`, and a function when it is
registered (`src/script.c` and `evalExtractShebangFlags` in `src/eval.c` of Redis 7.0). A script
without a shebang has no declared flags (None), and its commands are checked one by one.
"""

from redislab.engine.errors import CommandError
from redislab.wire.requests import split_words

# A script's declared flags, or None if it has no shebang.
Flags = frozenset[str] | None

FLAGS = ("no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys")
# The command flags that are recomputed from a script's declared flags.
_DERIVED_COMMAND_FLAGS = frozenset({"stale", "denyoom", "write", "may_replicate"})


def read_shebang(body: bytes) -> tuple[Flags, bytes]:
    """Return a script's flags and its body without the shebang, preserving line numbers.

    Raises:
        CommandError: The shebang is invalid or has an unknown engine, option or flag.
    """
    if not body.startswith(b"#!"):
        return None, body
    line, newline, rest = body.partition(b"\n")
    if not newline:
        raise CommandError("ERR Invalid script shebang")
    words = split_words(line)
    if not words:
        raise CommandError("ERR Invalid engine in script shebang")
    if words[0] != b"#!lua":
        raise CommandError(f"ERR Unexpected engine in script shebang: {_text(words[0])}")
    flags: set[str] = set()
    for word in words[1:]:
        if not word.startswith(b"flags="):
            raise CommandError(f"ERR Unknown lua shebang option: {_text(word)}")
        listed = _text(word.removeprefix(b"flags="))
        for flag in listed.split(",") if listed else ():
            if flag not in FLAGS:
                raise CommandError(f"ERR Unexpected flag in script shebang: {flag}")
            flags.add(flag)
    return frozenset(flags), b"\n" + rest


def command_flags(flags: frozenset[str], declared: frozenset[str]) -> frozenset[str]:
    """Return the command flags of EVAL or FCALL for a script with declared flags."""
    result = set(flags - _DERIVED_COMMAND_FLAGS)
    if not declared & {"allow-oom", "no-writes"}:
        result.add("denyoom")
    if "no-writes" not in declared:
        result.add("write")
    if "allow-stale" in declared:
        result.add("stale")
    return frozenset(result)


def keys_and_arguments(args: list[bytes], count: int) -> tuple[list[bytes], list[bytes]]:
    """Split the arguments of EVAL or FCALL into keys and other arguments.

    Raises:
        CommandError: The key count is negative or too large.
    """
    if count > len(args) - 3:
        raise CommandError("ERR Number of keys can't be greater than number of args")
    if count < 0:
        raise CommandError("ERR Number of keys can't be negative")
    return args[3 : 3 + count], args[3 + count :]


def _text(word: bytes) -> str:
    """Decode bytes as UTF-8, preserving invalid bytes."""
    return word.decode("utf-8", "surrogateescape")
