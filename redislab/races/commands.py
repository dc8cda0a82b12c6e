"""Classify and format the commands that an actor sends."""

import re
from collections.abc import Sequence

from redislab.wire.clitext import quote
from redislab.wire.replies import BULK, Reply
from redislab.worlds.real.endpoint import Command

# These touch no key, and whether a client sends them depends on the age of its connection.
_HOUSEKEEPING = frozenset(
    {"HELLO", "AUTH", "SELECT", "CLIENT", "PING", "INFO", "COMMAND", "SCRIPT", "QUIT"}
    | {"READONLY", "READWRITE", "CLUSTER"}
)
_BLOCKING = frozenset(
    {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX", "BZMPOP"}
    | {"XREAD", "XREADGROUP"}
)
_PUBLISHING = frozenset({"PUBLISH", "SPUBLISH"})
_SCRIPTS = frozenset({"EVAL", "EVALSHA", "EVAL_RO", "EVALSHA_RO"})
# Clients split a pipeline into writes of a few kilobytes; redis-py does so at 6000 bytes.
_LARGE_PIPELINE_BYTES = 2000
_NUMBER = re.compile(rb"[-(]?[0-9.]+")
_WORD_BYTES = 40
_REPLY_ITEMS = 6

Shape = tuple[str, ...]
Request = tuple[tuple[bytes, ...], ...]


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


def reaches_subscriber(command: Command) -> bool:
    """Return whether a command published a message that a subscriber received."""
    reply = command.reply
    return (
        command.name in _PUBLISHING
        and reply is not None
        and (reply.text or b"").lstrip(b"0").isdigit()
    )


def request_of(commands: Sequence[Command]) -> Request:
    """Return a round trip without what may differ from one poll to the next: tokens and numbers."""

    def words_of(command: Command) -> tuple[bytes, ...]:
        if command.name in _SCRIPTS or _is_set_nx(command):
            return (b"", *_target(command))
        rest = (b"0" if _NUMBER.fullmatch(word) else word for word in command.words[2:])
        return (*_target(command), *rest)

    return tuple(map(words_of, commands))


def is_polling(commands: Sequence[Command], history: Sequence[Sequence[Command]]) -> bool:
    """Return whether an actor only asks again, given the commands of its earlier round trips.

    That is so if it retries a `SET NX` that failed, or if the same request got the same replies the
    last two times. A second `GET` may just be a double check.
    """
    replies = _replies_to(request_of(commands), history)
    is_retry = len(commands) == 1 and _is_set_nx(commands[0])
    if replies and is_retry and all(each and each.is_null for each in replies[-1]):
        return True
    return len(replies) > 1 and replies[-1] == replies[-2]


def false_polls(history: Sequence[Sequence[Command]]) -> set[Request]:
    """Return the requests that only looked like polls, given all round trips of a finished actor.

    It wasn't waiting for another actor if it went on although none of their replies had changed.
    """
    polls = {request_of(each) for at, each in enumerate(history) if is_polling(each, history[:at])}
    replies = (_replies_to(each, history) for each in polls)
    return polls if all(each[-1] == each[-2] for each in replies) else set()


def may_end_poll(commands: Sequence[Command], poll: Sequence[Command]) -> bool:
    """Return whether commands name a key that is being polled, and aren't such a poll."""
    keys = {_target(each)[-1] for each in poll}
    return request_of(commands) != request_of(poll) and any(keys & {*x.words} for x in commands)


def format_command(command: Command) -> str:
    """Return a command and its reply on one line, with long values cut."""
    words = [command.name, *map(_format_word, command.words[1:])]
    if command.name in _SCRIPTS:
        words[1:2] = [word[:8] if "SHA" in command.name else word for word in words[1:2]]
    reply = "(no reply)" if command.reply is None else _format_reply(command.reply)
    return f"{' '.join(words)} -> {reply}"


def _target(command: Command) -> list[bytes]:
    """Return a command up to its first key."""
    return command.words[: 4 if command.name in _SCRIPTS else 2]


def _is_set_nx(command: Command) -> bool:
    return command.name == "SET" and b"NX" in map(bytes.upper, command.words[3:])


def _replies_to(request: Request, history: Sequence[Sequence[Command]]) -> list[list[Reply | None]]:
    return [[each.reply for each in past] for past in history if request_of(past) == request]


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
