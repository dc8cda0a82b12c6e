"""The parser for redis.conf and the command line.

Follows `main` in `src/server.c` and `loadServerConfig` in `src/config.c` of Redis 7.0. Command-line
options become lines appended after the file and standard input, and the last line for a directive
wins. An invalid line exits the program with Redis's error report.
"""

from __future__ import annotations

import glob
import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from redislab.server.access.users import (
    UNKNOWN_COMMAND,
    RuleError,
    User,
    has_spaces,
    merge_selectors,
)
from redislab.server.configuration.directives import DIRECTIVES, OBSOLETE_DIRECTIVES
from redislab.server.configuration.rewrite import SIGNATURE
from redislab.server.configuration.value_types import (
    WRONG_ARITY_ERROR,
    ConfigValueError,
    c_string,
    to_bytes,
    to_text,
)
from redislab.server.files import open_text
from redislab.server.names import VERSION
from redislab.wire.clitext import quote
from redislab.wire.plaintext import (
    NOT_UTF8,
    TextError,
    check_utf8,
    find_smart_quotes,
    is_utf8,
    normalize_text,
)
from redislab.wire.requests import split_words

if TYPE_CHECKING:
    from redislab.server.configuration.config import Config

_BAD_DIRECTIVE = "Bad directive or wrong number of arguments"
_DUPLICATE_USER = "Duplicate user found. A user can only be defined once in config files"
_ACLS_FAILED = "Critical error while loading ACLs. Exiting."
_INCLUDE_DEPTH_MAX = 64
_WINDOWS_PATH = re.compile(rb'"[A-Za-z]:\\[^\\"]')
_BACKSLASH_HINT = (
    "A backslash starts an escape in double quotes: write C:/folder, or remove the quotes"
)

USAGE = """Usage: redislab server [/path/to/redis.conf] [options] [-]
       redislab server - (read the configuration from standard input)
       redislab server -v or --version
       redislab server -h or --help
       redislab server --test-memory <megabytes>
       redislab server --check-system

An option is a redis.conf directive prefixed with two hyphens, followed by its
values:
       redislab server (default configuration, listening on loopback only)
       redislab server --port 7777
       redislab server --port 7777 --save 900 1 --maxmemory 100mb
       redislab server /etc/myredis.conf --loglevel verbose
       echo 'maxmemory 128mb' | redislab server -

Common directives:
       --requirepass secret         require this password from clients
       --replicaof 127.0.0.1 6379   replicate from this master
       --appendonly yes             log every write to the append-only file
       --save ""                    disable RDB snapshots
       --maxmemory-policy allkeys-lru
       --bind "* -::*"              listen on all interfaces, not only loopback

Try it, in another terminal:
       redis-cli -p 7777 set greeting hello
       redis-cli -p 7777 config get '*'        all directives and their values

`redislab server sentinel.conf --sentinel` runs a Sentinel, as
`redislab sentinel` does.
"""


class StartupExit(Exception):  # noqa: N818 - not every exit is an error
    """Raised to exit the program before a node starts.

    Attributes:
        code: The exit code.
        stdout, stderr: The text to print on each stream, including newlines.
        log: Newline-separated warnings for the log, or empty.
    """

    def __init__(self, code: int, *, stdout: str = "", stderr: str = "", log: str = "") -> None:
        super().__init__(stderr or log or stdout)
        self.code = code
        self.stdout = stdout
        self.stderr = stderr
        self.log = log


class ConfigError(StartupExit):
    """The configuration is invalid; `stderr` or `log` holds Redis's error message."""


def handle_special_options(argv: Sequence[str], usage: str = USAGE) -> None:
    """Handle --version, --help (printing `usage`), --test-memory and --check-system.

    Raises:
        StartupExit: One of them is the first argument, or --help is the last.
    """
    first = argv[0] if argv else ""
    if argv[-1:] == ["--help"] and not "".join(argv[-2:-1]).startswith("--"):
        first = "--help"  # not the value of the preceding option
    if first in {"-v", "--version"}:
        line = f"Redis server v={VERSION} sha=00000000:0 malloc=python bits=64 build=redislab\n"
        raise StartupExit(0, stdout=line)
    if first in {"-h", "--help"}:
        # Redis exits with an error and prints to standard error, which a pager does not read.
        raise StartupExit(0, stdout=usage)
    if first == "--test-memory":
        if len(argv) != 2:
            message = (
                "Please specify the amount of memory to test in megabytes.\n"
                "Example: redislab server --test-memory 4096\n\n"
            )
        else:
            message = "redislab cannot test memory from Python; redis-server --test-memory can.\n"
        raise StartupExit(1, stderr=message)
    if first == "--check-system":
        line = "Nothing to check: redislab neither forks nor allocates huge pages.\n"
        raise StartupExit(0, stdout=line)


def options_as_lines(argv: Sequence[str]) -> bytes:
    """Convert command-line options to the equivalent redis.conf lines.

    An argument starting with `--` begins a new line once the previous line has a value. `--save`
    and `--sentinel` may appear without a value.
    """
    text = b""
    has_value = True
    for at, word in enumerate(argv):
        if word == "-" and at in {0, len(argv) - 1}:
            continue  # standard input
        raw = to_bytes(word)
        if not (has_value and word.startswith("--")):
            text += quote(raw).encode() + b" "
            has_value = True
            continue
        text += (b"\n" if text else b"") + raw[2:] + b" "
        has_value = len(split_words(raw) or ()) != 1
        if has_value or word.lower() not in {"--save", "--sentinel"}:
            continue
        last = at == len(argv) - 1
        if last or argv[at + 1].startswith("--"):
            text += b'""' if word.lower() == "--save" else b""
            has_value = not last
    return text


def read_file(path: str, directory: str) -> bytes:
    """Return the content of a file, or of all files matching a glob pattern, concatenated.

    Raises:
        ConfigError: A file cannot be opened.
    """
    absolute = os.path.join(directory, path)  # noqa: PTH118 - a pattern, not yet a path
    names = sorted(glob.glob(absolute)) if any(c in path for c in "*?[") else [absolute]  # noqa: PTH207
    content = b""
    for name in names:
        try:
            content += plain_lines(Path(name).read_bytes())
        except OSError as failure:
            shown = path if name == absolute else name
            raise ConfigError(
                1, log=f"Fatal error, can't open config file '{shown}': {failure.strerror}"
            ) from None
    return content


def plain_lines(text: bytes) -> bytes:
    """Normalize a configuration's spaces and line endings.

    Raises:
        ConfigError: A setting is not UTF-8, and the file isn't one that a server has rewritten.
    """
    try:
        text = normalize_text(text)
        if SIGNATURE not in text:
            check_utf8(re.sub(rb"(?m)^[ \t]*#.*", b"", text))
    except TextError as error:
        raise fatal(str(error), error.line) from None
    return text


class SentinelLine(NamedTuple):
    """A `sentinel ...` line: its line number, full text, and the arguments after `sentinel`."""

    number: int
    line: bytes
    words: tuple[bytes, ...]


class ConfigParser:
    """A parser that applies configuration text to a `Config`."""

    def __init__(self, config: Config) -> None:
        self.config = config
        self.depth = 0  # the nesting depth of includes
        # Whether `save` lines accumulate. As in Redis, they stop doing so after an include.
        self.accumulates_save = True
        self.user_error = ""  # the log message for the first invalid user

    def read(self, text: bytes) -> None:
        """Parse and apply configuration lines.

        Raises:
            ConfigError: A line is invalid; the error carries Redis's report.
        """
        self.accumulates_save = True
        for number, raw in enumerate(text.split(b"\n"), 1):
            line = raw.strip(b" \t\r\n")
            if not line or line.startswith(b"#"):
                continue
            try:
                self._check_characters(line, number)
                self._read_line(line, number)
            except ConfigValueError as refused:
                hint = f"\n{_BACKSLASH_HINT}" if _WINDOWS_PATH.search(line) else ""
                raise fatal(f"{refused}{hint}", number, line) from None
            if _WINDOWS_PATH.search(line):
                self.config.notes.append(
                    f"WARNING: line {number} of the configuration: {_BACKSLASH_HINT}"
                )
        self.accumulates_save = False
        try:
            self._validate()
        except ConfigValueError as refused:
            raise fatal(str(refused)) from None

    def _check_characters(self, line: bytes, number: int) -> None:
        """Reject typographic quotes, and warn about text that is not UTF-8."""
        if line.isascii():
            return
        quotes = find_smart_quotes(line)
        if quotes is not None:
            raise ConfigValueError(f'{quotes.reason}: write "{quotes.value}"')
        if not is_utf8(line):
            self.config.notes.append(f"WARNING: line {number} of the configuration {NOT_UTF8}")

    def _read_line(self, line: bytes, number: int) -> None:
        words = split_words(line)
        if words is None:
            raise ConfigValueError("Unbalanced quotes in configuration line")
        if not words:
            return
        name = to_text(words[0]).lower()
        directive = DIRECTIVES.get(name)
        if directive is None:
            self._read_other(name, words, line, number)
            return
        values = words[1:]
        if directive.kind.multi and len(values) == 1 and values[0]:
            values = split_words(values[0]) or []
        if not directive.kind.multi and len(values) != 1:
            raise ConfigValueError(WRONG_ARITY_ERROR)
        first = directive.name not in self.config.given if self.accumulates_save else None
        value = directive.kind.parse(values, self.config.value(directive.name), first=first)
        self.config.given[directive.name] = None
        self.config.store(directive, value)

    def _read_other(self, name: str, words: list[bytes], line: bytes, number: int) -> None:
        """Handle a line that is not a setting, such as `include` or `user`."""
        config = self.config
        if name in OBSOLETE_DIRECTIVES and len(words) == 2:
            return
        if name == "include" and len(words) == 2:
            self._include(to_text(c_string(words[1])))
        elif name == "rename-command" and len(words) == 3:
            self._rename(words[1].lower(), words[2])
        elif name == "user" and len(words) >= 2:
            self._read_user(words)
        elif name == "loadmodule" and len(words) >= 2:
            config.unbuilt_lines[name] = None
        elif "." in name:
            if len(words) < 2:
                raise ConfigValueError("Module config specified without value")
            config.unbuilt_lines[name] = None
        elif name == "sentinel":
            if len(words) > 1:
                config.add_sentinel_line(SentinelLine(number, line, tuple(words[1:])))
        else:
            raise ConfigValueError(_BAD_DIRECTIVE)

    def _include(self, path: str) -> None:
        if self.depth == _INCLUDE_DEPTH_MAX:
            raise ConfigValueError(
                f"Includes are nested more than {_INCLUDE_DEPTH_MAX} levels deep"
            )
        self.depth += 1
        self.read(read_file(path, self.config.dir))
        self.depth -= 1

    def _rename(self, name: bytes, target: bytes) -> None:
        """Record a command's new name; an empty name disables the command."""
        renamed = self.config.renamed_commands
        known = set(self.config.commands)
        taken = (known - set(renamed)) | {new.lower() for new in renamed.values()}
        if b"|" in name or name not in taken:
            raise ConfigValueError("No such command in rename-command")
        taken.discard(name)
        if target and target.lower() in taken:
            raise ConfigValueError("Target command name already exists")
        original = next((old for old, new in renamed.items() if new.lower() == name), name)
        renamed[original] = target

    def _read_user(self, words: list[bytes]) -> None:
        """Validate a user's rules and store them in `config.users` for the node to apply.

        As in Redis, a name with a space or a rule with an unknown command is not a line error: it
        exits the program after the whole configuration has been read.
        """
        name = words[1]
        if any(name == known for known, *_ in self.config.users):
            raise _user_declaration_error(name, _DUPLICATE_USER)
        rules, unclosed = merge_selectors(words[2:])
        if unclosed is not None:
            # Redis reports an unrelated reason here, from the last error.
            raise _user_declaration_error(
                name, f"Unmatched parenthesis in selector '{to_text(unclosed)}'"
            )
        if has_spaces(name):
            self._record_user_error("Spaces not allowed in ACL usernames")
        user = User(name, catalog=self.config.commands)
        for at, rule in enumerate(rules):
            try:
                user.apply(rule)
            except RuleError as error:
                if str(error) != UNKNOWN_COMMAND:
                    # Redis shows the argument two positions before the invalid rule.
                    raise _user_declaration_error(words[at], str(error)) from None
                self._record_user_error(
                    f"Error loading ACL rule '{to_text(rule)}' for the user named "
                    f"'{to_text(name)}': {error}"
                )
        self.config.users.append([name, *rules])

    def _record_user_error(self, reason: str) -> None:
        self.user_error = self.user_error or f"{reason}\n{_ACLS_FAILED}"

    def _validate(self) -> None:
        """Run the checks that apply after a whole text has been parsed."""
        config = self.config
        if config.logfile:
            try:
                open_text(Path(config.dir, config.logfile), "a").close()
            except OSError as failure:
                raise ConfigValueError(f"Can't open the log file: {failure.strerror}") from None
        if config.cluster_enabled and config.replicaof:
            raise ConfigValueError("replicaof directive not allowed in cluster mode")
        config.clamp()
        # Users combined with an ACL file get a different error, whatever their rules
        # (`access/file.py`).
        if self.user_error and not self.depth and not config.aclfile:
            raise ConfigError(1, log=self.user_error)


def _user_declaration_error(shown: bytes, reason: str) -> ConfigValueError:
    return ConfigValueError(f"Error in user declaration '{to_text(shown)}': {reason}")


def fatal(message: str, number: int = 0, line: bytes = b"") -> ConfigError:
    """Return a ConfigError with Redis's report for an invalid line."""
    report = f"\n*** FATAL CONFIG FILE ERROR (Redis {VERSION}) ***\n"
    if number:
        report += f"Reading the configuration file, at line {number}\n>>> '{to_text(line)}'\n"
    return ConfigError(1, stderr=f"{report}{message}\n")
