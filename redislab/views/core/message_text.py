"""Decode the bytes of a simulated message into a category and a line of text.

It understands RESP in both directions and the cluster bus. Passwords are redacted, and 40-digit
IDs are replaced by node names or shortened. `traffic.py` decides which messages to keep.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Literal, NamedTuple

from redislab.i18n import join_sentences, tr, tr_noop
from redislab.wire import bus
from redislab.wire.replies import Reply, ReplyParser
from redislab.wire.requests import ProtocolError, RequestParser

Category = Literal[
    "request",
    "ok",
    "error",
    "redirect",
    "replication",
    "ping",
    "gossip",
    "vote",
    "fail",
    "control",
    "invalidation",
]

BUS_SIGNATURE = b"RCmb"
TEXT_CHARS_MAX = 110
PARSED_BYTES_MAX = 16_384  # a longer segment is described by its beginning
_ID = re.compile(r"\b[0-9a-f]{40}\b")
_BEFORE_SECRET = re.compile(r"auth2?|masterauth|setuser|\S*pass(word)?", re.IGNORECASE)
_REDACTED = "(redacted)"
_HELLO_CHANNEL = "__sentinel__:hello"
# Connection setup and transaction brackets, which would only hide the command that matters.
_SKIPPED = frozenset({"AUTH", "HELLO", "CLIENT", "SUBSCRIBE", "SELECT", "MULTI", "EXEC"})
_HEARTBEATS = frozenset({"PING", "INFO", "REPLCONF", "ROLE"})
_BUS_TYPES: dict[int, tuple[Category, str]] = {
    bus.MessageType.MEET: ("control", "MEET"),
    bus.MessageType.FAIL: ("fail", "FAIL"),
    bus.MessageType.AUTH_REQUEST: ("vote", tr_noop("Vote for me")),
    bus.MessageType.AUTH_ACK: ("vote", tr_noop("Vote")),
    bus.MessageType.UPDATE: ("control", "UPDATE"),
    bus.MessageType.MFSTART: ("control", "MFSTART"),
}


class Decoded(NamedTuple):
    """What a message says.

    Attributes:
        category: The category, which determines the message's shape and color.
        text: The content, as redis-cli would show it.
        label: A few words to draw beside a decisive message; "" for routine traffic. It also
            identifies the message, so it stays English until `Traffic.record` translates it.
    """

    category: Category
    text: str
    label: str = ""


def decode_request(data: bytes, names: Mapping[str, str]) -> Decoded | None:
    """Decode the most significant command of a segment, or return None if it has none.

    Args:
        data: The segment's payload.
        names: The nodes' names, by ID and by "host port".
    """
    try:
        commands = RequestParser().feed(data[:PARSED_BYTES_MAX]) if data[:1] == b"*" else []
    except ProtocolError:
        return None
    found = (_decode_command([_text(word) for word in words], names) for words in commands[:8])
    shown = [each for each in found if each is not None]
    return max(shown, key=lambda each: (bool(each.label), each.category != "ping"), default=None)


def decode_reply(data: bytes, request: Decoded, names: Mapping[str, str]) -> Decoded | None:
    """Decode the reply to a request, or return None if it is not worth showing."""
    if request.category == "gossip":
        return None
    if data.startswith((b"+FULLRESYNC", b"+CONTINUE")):
        line = _text(data.partition(b"\r\n")[0][1:])
        return Decoded("replication", _line([line], names), line.split()[0])
    try:
        replies = ReplyParser().feed(data[:PARSED_BYTES_MAX])
    except ValueError:
        replies = []
    if not replies:
        return Decoded("ping" if request.category == "ping" else "ok", tr("(a long reply)"))
    errors = [each for each in replies if each.is_error]
    if errors:
        text = _text(errors[0].text or b"")
        code = text.partition(" ")[0]
        shown = code if _REDACTED in request.text else _line([text], names)  # errors quote input
        return Decoded("redirect" if code in {"MOVED", "ASK"} else "error", shown, code)
    if request.category in {"vote", "fail"}:
        return _decode_opinion(replies, request, names)
    if request.text.upper().startswith(("CONFIG GET", "ACL")):
        return Decoded("ok", _REDACTED)
    return Decoded("ping" if request.category == "ping" else "ok", _line(_words(replies[0]), names))


def decode_bus(data: bytes, names: Mapping[str, str]) -> Decoded | None:
    """Decode the first cluster bus message of a segment, or return None if it is incomplete."""
    size = int.from_bytes(data[4:8])
    if len(data) < max(size, 8):  # a slow link splits a message
        return None
    try:
        message = bus.decode(data[:size])
        kind = bus.MessageType(message.kind)
    except bus.BusError, bus.InvalidMessageError, ValueError:
        return None
    category, label = _BUS_TYPES.get(kind, ("gossip", ""))
    words = [kind.name, message.about, tr("(epoch {epoch})", epoch=message.header.current_epoch)]
    suspects = [each.name for each in message.gossip if each.flags & bus.Flag.PFAIL]
    if suspects and not label:
        category, label = "fail", "PFAIL"
        words.append(tr("suspects {nodes}", nodes=" ".join(sorted(suspects))))
    elif message.gossip:
        words.append(tr("gossip about {nodes}", nodes=" ".join(x.name for x in message.gossip)))
    return Decoded(category, _line([join_sentences(words)], names), label)


def _decode_command(words: Sequence[str], names: Mapping[str, str]) -> Decoded | None:
    name, *arguments = (word.upper() for word in words or [""])
    if not name or name in _SKIPPED:
        return None
    text = _line(_redact(words), names)
    if name in _HEARTBEATS:
        return Decoded("ping", text)
    if name == "PUBLISH" and _HELLO_CHANNEL in words[1:2]:
        return Decoded("gossip", _line(["PUBLISH", *words[1:]], names))
    if name == "SENTINEL" and arguments[:1] == ["IS-MASTER-DOWN-BY-ADDR"]:
        if words[-1] == "*":
            return Decoded("fail", text, tr_noop("Master down?"))
        return Decoded("vote", text, tr_noop("Vote for me"))
    if name in {"SLAVEOF", "REPLICAOF"}:
        target = " ".join(arguments)
        return Decoded("control", text, f"REPLICAOF {names.get(target, target)}")
    if name in {"PSYNC", "SYNC"}:
        return Decoded("control", text, name)
    if name == "RESTORE-ASKING":  # what MIGRATE sends; its payload is binary
        return Decoded("replication", _line([*words[:2], tr("(the value)")], names), "MIGRATE")
    return Decoded("request", text)


def _decode_opinion(
    replies: Sequence[Reply], request: Decoded, names: Mapping[str, str]
) -> Decoded | None:
    """Decode a Sentinel's answer to IS-MASTER-DOWN-BY-ADDR: [down, leader, epoch]."""
    answer = next((_words(each) for each in replies if len(each.items or ()) == 3), None)
    if answer is None:
        return None
    down, leader, epoch = answer
    opinion = tr("the master is down") if down == "1" else tr("the master is not down")
    if leader == "*":
        label = tr_noop("Yes") if down == "1" else tr_noop("No")
        return Decoded(
            "fail", tr("{reply} ({opinion})", reply=f"{down} * {epoch}", opinion=opinion), label
        )
    leader = _line([leader], names)
    text = tr(
        "{reply} ({opinion}; my vote in epoch {epoch} goes to {leader})",
        reply=f"{down} {leader} {epoch}",
        opinion=opinion,
        epoch=epoch,
        leader=leader,
    )
    label = tr_noop("Vote: yes") if request.text.endswith(leader) else tr_noop("Vote: no")
    return Decoded("vote", text, label)


def _words(reply: Reply) -> list[str]:
    """Flatten a reply. Of a Sentinel's report about a master, only the address and flags remain."""
    if reply.items is None:
        return ["(nil)" if reply.text is None else _text(reply.text).partition("\\r\\n")[0]]
    words = [word for item in reply.items[:12] for word in _words(item)]
    if words[:1] == ["name"] and "flags" in words[:-1]:
        return [f"{key}={words[words.index(key) + 1]}" for key in _REPORT_KEYS if key in words[:-1]]
    return words or ["(empty array)"]


_REPORT_KEYS = ("name", "ip", "port", "flags")


def _redact(words: Sequence[str]) -> Sequence[str]:
    """Replace everything after a word that introduces a password."""
    for index, word in enumerate(words[:-1]):
        if _BEFORE_SECRET.fullmatch(word):
            return [*words[: index + 1], _REDACTED]
    return words


def _text(data: bytes) -> str:
    """Return the beginning of a value as printable text."""
    return data[: 2 * TEXT_CHARS_MAX].decode("latin-1").encode("unicode_escape").decode("ascii")


def _line(words: Sequence[str], names: Mapping[str, str]) -> str:
    """Join words into one short line, with names or prefixes in place of IDs."""
    line = " ".join(word for word in words if word)
    line = _ID.sub(lambda found: names.get(found[0], f"{found[0][:6]}…"), line)
    return line if len(line) <= TEXT_CHARS_MAX else f"{line[: TEXT_CHARS_MAX - 1]}…"
