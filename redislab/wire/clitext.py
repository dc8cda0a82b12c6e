"""Format replies as redis-cli does on a terminal (`cliFormatReplyTTY` in Redis 7.0).

Follows `src/redis-cli.c`.
"""

from collections.abc import Sequence

from redislab.wire import replies
from redislab.wire.replies import Reply

_ESCAPES = {0x5C: "\\\\", 0x22: '\\"', 10: "\\n", 13: "\\r", 9: "\\t", 7: "\\a", 8: "\\b"}
_EMPTY_AGGREGATE_TEXTS = {
    "*": "(empty array)",
    "%": "(empty hash)",
    "~": "(empty set)",
    ">": "(empty push)",
}
# The character after an item's number in a set or a map; other aggregates use ")".
_INDEX_SEPARATORS = {"~": "~", "%": "#"}

# Commands whose reply is a human-readable report, which is printed raw.
_RAW_COMMANDS = frozenset(
    {
        "info",
        "lolwut",
        "debug htstats",
        "debug htstats-key",
        "debug client-eviction",
        "memory malloc-stats",
        "memory doctor",
        "cluster nodes",
        "cluster info",
        "client list",
        "client info",
        "latency graph",
        "latency doctor",
    }
)


def format_reply(reply: Reply, argv: Sequence[bytes] = ()) -> str:
    """Return what redis-cli prints for a reply, without the final newline.

    Args:
        reply: The reply.
        argv: The request, which determines whether text is quoted or printed raw.
    """
    words = [word.decode("utf-8", "replace").lower() for word in argv[:2]]
    raw = " ".join(words[:1]) in _RAW_COMMANDS or " ".join(words) in _RAW_COMMANDS
    if raw and reply.text is not None and reply.kind != replies.ERROR:
        return _strip_format(reply).decode("utf-8", "replace").replace("\r\n", "\n").rstrip("\n")
    return _format(reply, "").rstrip("\n")


def format_raw(reply: Reply) -> str:
    """Return what `redis-cli --raw` prints for a reply, without the final newline."""
    if reply.items is not None:
        texts = [format_raw(item) for item in reply.items]
        if reply.kind == replies.MAP:
            texts = [f"{key} {value}" for key, value in zip(texts[::2], texts[1::2], strict=True)]
        return "\n".join(texts)
    if reply.kind == replies.BOOLEAN:
        return format_reply(reply)
    text = _strip_format(reply).decode("utf-8", "replace").replace("\r\n", "\n")
    return f"{text}\n" if reply.is_error else text


def quote(data: bytes) -> str:
    r"""Return bytes in double quotes, with `\xHH` for unprintable ones."""
    return '"' + "".join(_escape(byte) for byte in data) + '"'


def _escape(byte: int) -> str:
    if byte in _ESCAPES:
        return _ESCAPES[byte]
    return chr(byte) if 32 <= byte < 127 else f"\\x{byte:02x}"


def _strip_format(reply: Reply) -> bytes:
    """Return a reply's text, without the `txt:` prefix of a verbatim string."""
    text = reply.text or b""
    return text[4:] if reply.kind == replies.VERBATIM else text


def _format(reply: Reply, prefix: str) -> str:
    """Format a reply as redis-cli does, indenting continuation lines with `prefix`."""
    if reply.items is not None:
        return _format_items(reply, reply.items, prefix)
    if reply.text is None:
        return "(nil)\n"
    text = _strip_format(reply)
    shown = text.decode("utf-8", "replace")
    match reply.kind:
        case replies.BULK:
            return quote(text) + "\n"
        case replies.ERROR | replies.BULK_ERROR:
            return f"(error) {shown}\n"
        case replies.INTEGER:
            return f"(integer) {shown}\n"
        case replies.DOUBLE:
            return f"(double) {shown}\n"
        case replies.BOOLEAN:
            return "(true)\n" if text == b"t" else "(false)\n"
        case _:
            return shown + "\n"


def _is_multiline(reply: Reply) -> bool:
    """Return whether a reply spans several lines, and so starts on its own line."""
    if not reply.items:
        return False
    single = 2 if reply.kind == replies.MAP else 1
    return len(reply.items) > single or _is_multiline(reply.items[-1])


def _format_items(reply: Reply, items: tuple[Reply, ...], prefix: str) -> str:
    """Format an aggregate reply as numbered lines, with `key => value` for a map."""
    if not items:
        return _EMPTY_AGGREGATE_TEXTS[reply.kind] + "\n"
    is_map = reply.kind == replies.MAP
    count = len(items) // 2 if is_map else len(items)
    width = len(str(count))
    inner = prefix + " " * (width + 2)
    separator = _INDEX_SEPARATORS.get(reply.kind, ")")
    lines = []
    step = 2 if is_map else 1
    for number, start in enumerate(range(0, len(items), step), 1):
        lead = "" if start == 0 else prefix
        entry = f"{lead}{number:>{width}}{separator} " + _format(items[start], inner)
        if is_map:
            value = items[start + 1]
            entry = entry[:-1] + " => "
            if _is_multiline(value):
                entry += "\n" + inner
            entry += _format(value, inner)
        lines.append(entry)
    return "".join(lines)
