"""Classify and format the commands that an actor sends."""

from __future__ import annotations

from collections.abc import Sequence

from redislab.deployment.endpoint import Command
from redislab.wire.clitext import quote
from redislab.wire.replies import BULK, Reply

# These touch no key, and whether a client sends them depends on the age of its connection.
_HOUSEKEEPING = frozenset(
    {"HELLO", "AUTH", "SELECT", "CLIENT", "PING", "INFO", "COMMAND", "SCRIPT", "QUIT"}
    | {"READONLY", "READWRITE", "CLUSTER"}
)
_BLOCKING = frozenset(
    {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}
    | {"XREAD", "XREADGROUP"}
)
_SCRIPTS = frozenset({"EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"})
# Clients split a pipeline into writes of a few kilobytes; redis-py does so at 6000 bytes.
_LARGE_PIPELINE_BYTES = 2000
_WORD_BYTES = 40
_REPLY_ITEMS = 6

Shape = tuple[str, ...]


def is_housekeeping(command: Command) -> bool:
    """Return whether a command only sets up or checks a connection."""
    return command.name in _HOUSEKEEPING


def may_block(command: Command) -> bool:
    """Return whether the server may keep a command waiting until another client writes."""
    return command.name in _BLOCKING


def may_continue(commands: Sequence[Command]) -> bool:
    """Return whether commands look like the first part of a pipeline: large, or an open `MULTI`."""
    names = [each.name for each in commands]
    size = sum(len(word) for each in commands for word in each.words)
    is_open = names.count("MULTI") > names.count("EXEC")
    return len(commands) > 1 and (is_open or size > _LARGE_PIPELINE_BYTES)


def lacks_script(command: Command) -> bool:
    """Return whether the reply is `NOSCRIPT`, after which a client loads the script and retries."""
    reply = command.reply
    return reply is not None and reply.is_error and (reply.text or b"").startswith(b"NOSCRIPT")


def shape_of(commands: Sequence[Command]) -> Shape:
    """Return what stays the same from run to run: the names, as arguments may be random tokens."""
    return tuple("EVAL" if each.name in _SCRIPTS else each.name for each in commands)


def is_polling(commands: Sequence[Command], history: Sequence[Sequence[Command]]) -> bool:
    """Return whether an actor only asks again, given the commands of its earlier round trips.

    That is so if it retries a `SET NX` that failed, or if the same commands on the same keys got
    the same replies the last two times. A second `GET` may just be a double check.
    """
    replies = [[x.reply for x in past] for past in history if _targets(past) == _targets(commands)]
    if replies and shape_of(commands) == ("SET",) and all(x and x.is_null for x in replies[-1]):
        return True
    return len(replies) > 1 and replies[-1] == replies[-2]


def may_end_poll(commands: Sequence[Command], poll: Sequence[Command]) -> bool:
    """Return whether commands name a key that is being polled, and aren't such a poll."""
    keys = {target[-1] for target in _targets(poll)}
    return _targets(commands) != _targets(poll) and any(keys & {*x.words} for x in commands)


def format_command(command: Command) -> str:
    """Return a command and its reply on one line, with long values cut."""
    words = [command.name, *map(_format_word, command.words[1:])]
    if command.name in _SCRIPTS:
        words[1:2] = [word[:8] if "SHA" in command.name else word for word in words[1:2]]
    reply = "(no reply)" if command.reply is None else _format_reply(command.reply)
    return f"{' '.join(words)} -> {reply}"


def _targets(commands: Sequence[Command]) -> list[list[bytes]]:
    """Return each command up to its first key."""
    return [each.words[: 4 if each.name in _SCRIPTS else 2] for each in commands]


def _format_word(word: bytes) -> str:
    quoted = _quoted(word)
    return quoted[1:-1] if word and b" " not in word and "\\" not in quoted else quoted


def _quoted(data: bytes) -> str:
    return quote(data if len(data) <= _WORD_BYTES else data[:_WORD_BYTES] + b"...")


def _format_reply(reply: Reply) -> str:
    if reply.items is not None:
        items = [_format_reply(item) for item in reply.items[:_REPLY_ITEMS]]
        return f"[{', '.join(items)}{', ...' if len(reply.items) > _REPLY_ITEMS else ''}]"
    if reply.text is None:
        return "(nil)"
    if reply.kind == BULK:
        return _quoted(reply.text)
    return ("(error) " if reply.is_error else "") + reply.text.decode(errors="replace")
