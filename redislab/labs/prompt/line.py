"""Parse a line for redis-cli: a bare command, or one with the program's name and options."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field

from redislab.i18n import tr
from redislab.wire.requests import split_words
from redislab.worlds.base import NodeHandle

_PROGRAM = re.compile(r"(?:\$\s+)?(?:\S*/)?(?:redis|valkey)-cli(?:\s+|$)")
_QUOTED = re.compile(r""""(?:\\.|[^"\\])*"|'[^']*'""")
_SHELL_OPERATOR = re.compile(r"(?:^|\s)(\||&&|>>?|<|\$\()")
_THIS_MACHINE = frozenset({"127.0.0.1", "localhost"})
_NUMBER_DIGITS_MAX = 9


class CliError(Exception):
    """A line can't be run; the message is what to print."""


@dataclass(slots=True)
class CliLine:
    """A parsed line.

    Attributes:
        command: The request for the server; empty if there is none.
        mode: Instead of a command, the options of a mode such as `--bigkeys`, with their values.
        host: The value of `-h`.
        port: The value of `-p`.
        db: The value of `-n`.
        user: The value of `--user`.
        password: The value of `-a`.
        raw: True for `--raw`, and False for `--no-raw`.
        follows_redirects: Whether the line has `-c`.
    """

    command: list[bytes] = field(default_factory=list)
    mode: list[bytes] = field(default_factory=list)
    host: str | None = None
    port: int | None = None
    db: int | None = None
    user: bytes | None = None
    password: bytes | None = None
    raw: bool | None = None
    follows_redirects: bool = False


def parse_line(text: str) -> CliLine:
    """Parse a line such as `GET a`, `--raw GET a` or `redis-cli -p 6380 --bigkeys`.

    Raises:
        CliError: A quote is not closed, an option has no valid value, or the line needs a shell.
    """
    text = text.strip()
    if program := _PROGRAM.match(text):
        text = text[program.end() :]
        if operator := _SHELL_OPERATOR.search(_QUOTED.sub("", text)):
            problem = tr(
                "there is no shell here; leave out {operator} and what follows it",
                operator=operator[1],
            )
            raise CliError(error_line(problem))
    words = split_words(text.encode())
    if words is None:
        raise CliError("Invalid argument(s)")
    line, rest = CliLine(), iter(words)
    for word in rest:
        if _take_option(line, word, rest):
            continue
        if not line.mode and not word.startswith(b"-"):
            line.command = [word, *rest]
        elif word == b"--pattern":  # its value may look like an option
            line.mode += [word, *_next_word(rest)]
        else:
            line.mode.append(word)
    return line


def error_line(problem: str) -> str:
    """Return what the prompt prints for a problem. Callers recognize the prefix in any language."""
    return f"Error: {problem}"


def find_node(line: CliLine, current: NodeHandle, nodes: Iterable[NodeHandle]) -> NodeHandle:
    """Return the node that a line's `-h` and `-p` name. The current node wins if it fits.

    A node's name counts as its host, and "localhost" stands for any host.

    Raises:
        CliError: No node has that address.
    """
    candidates = {node.name: node for node in (current, *nodes)}.values()
    host = None if line.host in _THIS_MACHINE else line.host
    for node in candidates:
        if host in {None, node.host, node.name} and line.port in {None, node.port}:
            return node
    known = ", ".join(f"{node.host}:{node.port}" for node in candidates)
    problem = tr(
        "no node has that address; leave out -h and -p, or use one of {known}", known=known
    )
    raise CliError(error_line(problem))


def _take_option(line: CliLine, word: bytes, rest: Iterator[bytes]) -> bool:
    """Store an option that applies to every mode, and return whether the word was one."""
    match word:
        case b"--raw" | b"--no-raw":
            line.raw = word == b"--raw"
        case b"-c":
            line.follows_redirects = True
        case b"-h":
            line.host = _value(word, rest).decode(errors="replace")
        case b"-p":
            line.port = _number(word, rest)
        case b"-n":
            line.db = _number(word, rest)
        case b"-a" | b"--pass":
            line.password = _value(word, rest)
        case b"--user":
            line.user = _value(word, rest)
        case _:
            return word == b"--no-auth-warning"
    return True


def _next_word(rest: Iterator[bytes]) -> list[bytes]:
    word = next(rest, None)
    return [] if word is None else [word]


def _value(option: bytes, rest: Iterator[bytes]) -> bytes:
    value = next(rest, None)
    if value is None:
        problem = tr("{option} needs a value; type help for the options", option=option.decode())
        raise CliError(error_line(problem))
    return value


def _number(option: bytes, rest: Iterator[bytes]) -> int:
    value = _value(option, rest)
    if not value.isdigit() or len(value) > _NUMBER_DIGITS_MAX:
        raise CliError(error_line(tr("{option} needs a number", option=option.decode())))
    return int(value)
