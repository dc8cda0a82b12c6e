"""The parser for the notation that the Redis command spec tables use for command arguments.

The notation resembles the syntax in the Redis documentation, plus what COMMAND DOCS needs:

| notation | meaning |
| --- | --- |
| `value` | a string argument with that name |
| `seconds:int` | another type: int, double, pattern, unix-time, pure-token |
| `key#0` | a key, described by the command's key spec 0; `name:pattern#1` for another type |
| `COUNT=count:int` | preceded by a token |
| `NX` | a pure token, named in lowercase; `'~'/approximately` if the name differs |
| `"yes/no"` | a quoted name that is not a plain word |
| `name<a | b>` | one of several |
| `name{a b}` | a block of several |
| `[a]` | optional |
| `a...` | one or more; `a...+` if the token is repeated as well |
| `a@6.2.0`, `a!2.8.12` | available since, deprecated since a version |
"""

import re
from functools import cache

from redislab.server.command_specs.loader import details
from redislab.server.command_specs.model import Argument, CommandSpec

_ARGUMENT_TYPE_NAMES = {
    "int": "integer",
    "double": "double",
    "pattern": "pattern",
    "unix-time": "unix-time",
    "pure-token": "pure-token",
}
# Matches one token of the notation: whitespace, a punctuation mark or an argument.
_LEXEME = re.compile(
    r"\s+|(?P<mark>\.\.\.\+?|[\[\]<>{}|])"
    r"|(?:(?P<token>[A-Z][A-Z0-9-]*)=)?"
    r"(?:(?P<alone>[A-Z][A-Z0-9-]*|'[^']*')(?:/(?P<alias>[a-z_]+))?"
    r'|(?P<name>[a-z][a-z0-9_-]*|"[^"]*")(?::(?P<type>[a-z-]+))?(?:\#(?P<spec>\d))?)'
    r"(?:@(?P<since>[\d.]*\d))?(?:!(?P<gone>[\d.]*\d))?"
)


@cache
def arguments(spec: CommandSpec) -> tuple[Argument, ...]:
    """Return a command's parsed arguments."""
    return parse(details(spec).grammar)


def parse(grammar: str) -> tuple[Argument, ...]:
    """Parse an argument list in this module's notation.

    Raises:
        ValueError: The text does not follow the notation.
    """
    lexemes: list[re.Match[str]] = []
    at = 0
    while at < len(grammar):
        match = _LEXEME.match(grammar, at)
        if not match:
            raise ValueError(f"cannot read arguments at: {grammar[at:]}")
        if not match[0].isspace():
            lexemes.append(match)
        at = match.end()
    parser = _Parser(lexemes)
    found = parser.sequence("end")
    if parser.at != len(lexemes):
        raise ValueError(f"unexpected {lexemes[parser.at][0]} in: {grammar}")
    return found


class _Parser:
    """A recursive descent parser; `at` is the index of the next lexeme."""

    def __init__(self, lexemes: list[re.Match[str]]) -> None:
        self.lexemes = lexemes
        self.at = 0

    def peek(self) -> str:
        """Return the next punctuation mark, "" for an argument, or "end" at the end."""
        return self.lexemes[self.at]["mark"] or "" if self.at < len(self.lexemes) else "end"

    def expect(self, mark: str) -> None:
        """Consume a punctuation mark; raise ValueError if something else comes next."""
        if self.peek() != mark:
            raise ValueError(f"expected {mark}, found {self.peek() or self.lexemes[self.at][0]}")
        self.at += 1

    def sequence(self, closing: str) -> tuple[Argument, ...]:
        """Parse arguments up to a closing mark or the end, skipping the bars of a choice."""
        found: list[Argument] = []
        while (mark := self.peek()) not in {closing, "end"}:
            if mark == "|" and closing == ">":
                self.at += 1
            found.append(self.argument())
        return tuple(found)

    def argument(self) -> Argument:
        """Parse one argument, with its optional brackets and repetition mark."""
        if self.peek() == "[":
            self.at += 1
            inner = self.single()
            self.expect("]")
            return self.repeated(inner, ("optional",))
        return self.repeated(self.single(), ())

    def repeated(self, argument: Argument, flags: tuple[str, ...]) -> Argument:
        """Consume a `...` mark, if any, and return the argument with its flags added."""
        mark = self.peek()
        if mark.startswith("..."):
            self.at += 1
            flags += ("multiple", "multiple_token") if mark == "...+" else ("multiple",)
        if not flags:
            return argument
        return _with_flags(argument, flags)

    def single(self) -> Argument:
        """Parse one token, value, choice or block, without brackets or repetition."""
        if self.peek():
            raise ValueError(f"expected an argument, found {self.peek()}")
        lexeme = self.lexemes[self.at]
        self.at += 1
        alone = lexeme["alone"]
        if alone is not None:
            token = alone.strip("'")
            return _argument(lexeme, lexeme["alias"] or token.lower(), "pure-token", token, ())
        name = lexeme["name"].strip('"')
        for opening, closing, kind in (("<", ">", "oneof"), ("{", "}", "block")):
            if self.peek() == opening:
                self.at += 1
                inner = self.sequence(closing)
                self.expect(closing)
                return _argument(lexeme, name, kind, lexeme["token"], inner)
        kind = (
            _ARGUMENT_TYPE_NAMES[lexeme["type"]]
            if lexeme["type"]
            else "key"
            if lexeme["spec"]
            else "string"
        )
        return _argument(lexeme, name, kind, lexeme["token"], ())


def _argument(
    lexeme: re.Match[str], name: str, kind: str, token: str | None, inner: tuple[Argument, ...]
) -> Argument:
    """Build an `Argument` without flags from a matched lexeme."""
    return Argument(
        name=name,
        type=kind,
        key_spec_index=int(lexeme["spec"]) if lexeme["spec"] else None,
        token=token,
        since=lexeme["since"],
        deprecated_since=lexeme["gone"],
        flags=(),
        arguments=inner,
    )


def _with_flags(argument: Argument, flags: tuple[str, ...]) -> Argument:
    return Argument(
        argument.name,
        argument.type,
        argument.key_spec_index,
        argument.token,
        argument.since,
        argument.deprecated_since,
        flags,
        argument.arguments,
    )
