"""Remove a key prefix from the replies that name keys.

This happens in redis-py's response callbacks, which pipelines and transactions use too.
"""

from collections.abc import Callable, Collection
from functools import partial
from typing import Any

Rename = Callable[[Any], Any]

SCRIPT_KEYS = "script_keys"
"""The option of a script's command that has its keys, with the prefix and as bytes."""


def rename_keys_in_replies(client: Any, rename: Rename) -> None:
    """Make a client apply `rename` to each key in a reply, before it parses the reply."""
    for command, convert in _CONVERTERS.items():
        parse = client.response_callbacks.get(command)
        client.set_response_callback(command, partial(_callback, convert, rename, parse))
    for command in ("EVAL", "EVAL_RO"):
        parse = client.response_callbacks.get(command)
        client.set_response_callback(command, partial(_script_callback, rename, parse))


def _callback(convert: Any, rename: Rename, parse: Any, reply: Any, /, **options: Any) -> Any:
    if reply and isinstance(reply, list | dict):  # not a timeout, or a transaction's QUEUED
        reply = convert(reply, rename)
    return parse(reply, **options) if parse else reply


def _script_callback(rename: Rename, parse: Any, reply: Any, /, **options: Any) -> Any:
    reply = _in_script_reply(reply, rename, options.pop(SCRIPT_KEYS, ()))
    return parse(reply, **options) if parse else reply


def _in_script_reply(reply: Any, rename: Rename, keys: Collection[bytes]) -> Any:
    """Rename whatever equals one of the script's keys, since its reply can have any shape."""
    inner = partial(_in_script_reply, rename=rename, keys=keys)
    if isinstance(reply, list):
        return [*map(inner, reply)]
    if isinstance(reply, dict):
        return {inner(key): inner(value) for key, value in reply.items()}
    is_key = isinstance(reply, str | bytes) and (
        (reply.encode() if isinstance(reply, str) else reply) in keys
    )
    return rename(reply) if is_key else reply


def _all(reply: Any, rename: Rename) -> Any:
    return [*map(rename, reply)]


def _first(reply: Any, rename: Rename) -> Any:
    return [rename(reply[0]), *reply[1:]]


def _page(reply: Any, rename: Rename) -> Any:
    cursor, keys = reply
    return [cursor, _all(keys, rename)]


def _streams(reply: Any, rename: Rename) -> Any:
    if isinstance(reply, dict):  # RESP3
        return {rename(key): entries for key, entries in reply.items()}
    return [_first(stream, rename) for stream in reply]


_CONVERTERS: dict[str, Callable[[Any, Rename], Any]] = {
    "KEYS": _all,
    "SCAN": _page,
    **dict.fromkeys(("BLPOP", "BRPOP", "LMPOP", "BLMPOP"), _first),
    **dict.fromkeys(("BZPOPMIN", "BZPOPMAX", "ZMPOP", "BZMPOP"), _first),
    **dict.fromkeys(("XREAD", "XREADGROUP"), _streams),
}
