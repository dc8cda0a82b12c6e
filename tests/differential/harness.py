"""Differential test harness: send scripted calls to a server, and write down its replies.

Each text file in `calls/` has one call per line, quoted as in redis-cli. A line that starts with
`# ` begins a case: the server is flushed and gets a new connection. A call can have prefixes:

| prefix | meaning |
| --- | --- |
| `~` | an aggregate whose order Redis leaves unspecified: compared in sorted order |
| `?` | the reply is random or depends on time: only the shape and types are compared |
| `@2`, `@3` | only run with that RESP version |
| `!` | a setup call: the replies are ignored |

Replies are compared including their RESP types, and error messages must match exactly. After you
change a call file, record real Redis's replies again (`tests/stored_replies.py`).
"""

from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

from redislab.wire.replies import Reply
from redislab.wire.requests import split_words
from tests.servers import Address, Wire

CALLS_FOLDER = Path(__file__).parent / "calls"
CALL_SHOWN_BYTES = 80


@dataclass(frozen=True)
class Call:
    """One line of a call file: a command and its comparison options."""

    line: int
    words: tuple[bytes, ...]
    unordered: bool = False
    shape_only: bool = False
    unchecked: bool = False
    protocol: int | None = None


@dataclass
class Case:
    """Calls that build on each other."""

    family: str
    name: str
    calls: list[Call] = field(default_factory=list)

    def __str__(self) -> str:
        return f"{self.family}: {self.name}"


def read_cases(folder: Path = CALLS_FOLDER) -> Iterator[Case]:
    """Yield every case from the call files in a folder."""
    for path in sorted(folder.glob("*.txt")):
        case = Case(path.stem, "start")
        for number, line in enumerate(path.read_bytes().splitlines(), 1):
            if line.startswith(b"# "):
                if case.calls:
                    yield case
                case = Case(path.stem, line[2:].decode())
            elif line.strip():
                case.calls.append(_read_call(path, number, line))
        if case.calls:
            yield case


def _read_call(path: Path, number: int, line: bytes) -> Call:
    marks = []
    while line[:1] in b"~?!@" and b" " in line:
        mark, line = line.split(b" ", 1)
        marks.append(mark)
    words = split_words(line)
    if not words:
        message = f"{path}:{number}: empty call or unbalanced quotes"
        raise ValueError(message)
    protocol = {b"@2": 2, b"@3": 3}
    return Call(
        number,
        tuple(words),
        unordered=b"~" in marks,
        shape_only=b"?" in marks,
        unchecked=b"!" in marks,
        protocol=next((protocol[mark] for mark in marks if mark in protocol), None),
    )


def transcript(case: Case, server: Address) -> list[str]:
    """Run a case in RESP2 and in RESP3, and return a line for each checked call with its reply.

    A call whose reply depends on the protocol has a line for each one, marked `@2` and `@3`.
    """
    by_protocol = {protocol: _replies(case, protocol, server) for protocol in (2, 3)}
    lines = []
    for call in case.calls:
        shown = b" ".join(call.words)[:CALL_SHOWN_BYTES].decode("utf-8", "backslashreplace")
        replies = {
            protocol: found[call] for protocol, found in by_protocol.items() if call in found
        }
        if len(replies) == 2 and replies[2] == replies[3]:
            lines.append(f"{shown} -> {replies[2]}")
        else:
            lines += [f"@{protocol} {shown} -> {reply}" for protocol, reply in replies.items()]
    return lines


def _replies(case: Case, protocol: int, server: Address) -> dict[Call, str]:
    with Wire(server, protocol) as wire:
        wire.call(b"FLUSHALL")
        wire.call(b"SCRIPT", b"FLUSH")  # FLUSHALL keeps the scripts of earlier cases
        calls = [call for call in case.calls if call.protocol in {None, protocol}]
        replies = {call: _comparable_reply(wire, call) for call in calls}
    return {call: reply for call, reply in replies.items() if not call.unchecked}


def _comparable_reply(wire: Wire, call: Call) -> str:
    """Send a call, and format the part of its reply that every server must match."""
    try:
        reply = wire.call(*call.words)
    except (OSError, ValueError) as broken:
        return f"{type(broken).__name__}: {broken}"
    if call.shape_only:
        return _show_shape(reply)
    return show_sorted(reply) if call.unordered else show(reply)


def _show_shape(reply: Reply) -> str:
    if reply.items is not None:
        return f"{reply.kind}[{', '.join(map(_show_shape, reply.items))}]"
    return show(reply) if reply.is_null or reply.is_error else f"{reply.kind}..."


def show_sorted(reply: Reply) -> str:
    """Format a reply whose order is unspecified."""
    if reply.items is None:
        return show(reply)
    items = [show_sorted(item) for item in reply.items]
    if reply.kind in "%|":
        items = [f"{key}: {value}" for key, value in zip(items[::2], items[1::2], strict=True)]
    return f"{reply.kind}[{', '.join(sorted(items))}]"


def show(reply: Reply | str) -> str:
    """Format a reply on one line."""
    if isinstance(reply, str):
        return reply
    if reply.items is not None:
        return f"{reply.kind}[{', '.join(show(item) for item in reply.items)}]"
    return f"{reply.kind}null" if reply.text is None else f"{reply.kind}{reply.text!r}"
