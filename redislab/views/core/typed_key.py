"""The key that the reader last named at a view's prompt, and the replies to reading it.

Both come from the prompt's transcript, which a replay rebuilds, so a fork or a link follows the
same key.
"""

from collections.abc import Sequence
from dataclasses import dataclass

from redislab.labs.prompt.sessions import CliEntry, request_words
from redislab.views.core.followed_keys import shown_value
from redislab.views.core.recording import Json
from redislab.wire.requests import split_words

_READS = frozenset({b"GET", b"TTL", b"PTTL", b"EXISTS"})
_WRITES = frozenset(
    b"SET SETEX SETNX GETSET GETDEL APPEND INCR INCRBY DECR DECRBY DEL UNLINK EXPIRE PEXPIRE"
    b" PERSIST".split()
)


@dataclass(frozen=True)
class TypedKey:
    """A key that was named at the prompt.

    Attributes:
        name: The key.
        reads: For each node that was sent a GET of it, the reply as a copy of `followed_keys.py`.
            That is None if there is no value to show, or the key has been written since.
    """

    name: str
    reads: dict[str, Json]


def typed_key(entries: Sequence[CliEntry]) -> TypedKey | None:
    """Return the latest key of a transcript; None without one, or after a SELECT."""
    commands = [(words, x) for x in entries if len(words := request_words(x.line)) > 1]
    if any(words[0].upper() == b"SELECT" for words, _ in commands):
        return None  # only database 0 is followed
    named = [
        (words[0].upper(), words[1].decode(errors="replace"), entry)
        for words, entry in commands
        if words[0].upper() in _READS | _WRITES and not entry.failed
    ]
    if not named or "\N{REPLACEMENT CHARACTER}" in (name := named[-1][1]):
        return None
    reads: dict[str, Json] = {}
    for command, key, entry in named:
        if key == name and command in _WRITES:
            reads = dict.fromkeys(reads)
        elif key == name and command == b"GET":
            reads[entry.node] = _copy_in(entry.reply or "")
    return TypedKey(name, reads)


def _copy_in(reply: str) -> Json:
    if reply == "(nil)":
        return {"value": None}
    words = split_words(reply.encode()) if reply.startswith('"') else None
    return {"value": shown_value(words[0].decode(errors="replace"))} if words else None
