"""`Config`: a node's settings, read from redis.conf and changed by CONFIG SET.

Follows `src/config.c` of Redis 7.0. `directives.py` lists the directives, `value_types.py` parses
their values, `file.py` parses files and the command line, `rewrite.py` rewrites a file, and
`commands.py` has the commands.
"""

import os
import posixpath
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import ClassVar, NamedTuple, Self

from redislab.engine.glob import compiled
from redislab.server.command_specs import COMMANDS, Catalog
from redislab.server.configuration.directives import ALL_DIRECTIVES, DIRECTIVES, Directive
from redislab.server.configuration.file import (
    USAGE,
    ConfigError,
    ConfigParser,
    SentinelLine,
    StartupExit,
    handle_special_options,
    options_as_lines,
    plain_lines,
    read_file,
)
from redislab.server.configuration.value_types import (
    BufferLimit,
    ConfigValueError,
    to_text,
)
from redislab.server.configuration.values import Settings

__all__ = [
    "BufferLimit",
    "Config",
    "ConfigError",
    "ConfigValueError",
    "ListenAddress",
    "StartupExit",
    "StillLoadingError",
]

HZ_MIN, HZ_MAX = 1, 500
BACKLOG_MIN = 16 * 1024  # bytes


class StillLoadingError(Exception):
    """A directive cannot be changed while the dataset is loading."""


class ListenAddress(NamedTuple):
    """An address to listen on; if it is not required, it may be unavailable on this machine."""

    host: str
    required: bool


class Config(Settings):
    """All settings of one node, as typed attributes: `config.maxclients`, `config.maxmemory`.

    Attributes:
        commands: The command catalog that `user` and `rename-command` refer to.
        usage: The text that --help prints.
        file: The absolute path of the configuration file, or empty.
        given: The names of the explicitly set directives, as an ordered set.
        renamed_commands: New names by lowercase original name; empty for a disabled command.
        users: The validated arguments of each `user` line, starting with the username.
        unbuilt_lines: Accepted but unimplemented lines that are not directives, such as
            `loadmodule`.
        notes: Warnings collected during parsing, to be logged with role C.
    """

    commands: ClassVar[Catalog] = COMMANDS
    usage: ClassVar[str] = USAGE

    def __init__(self, *, directory: str = "") -> None:
        for directive in ALL_DIRECTIVES:
            self.__dict__[directive.attribute] = directive.default
        self.dir = directory or str(Path.cwd())
        self.file = ""
        self.given: dict[str, None] = {}
        self.renamed_commands: dict[bytes, bytes] = {}
        self.users: list[list[bytes]] = []
        self.unbuilt_lines: dict[str, None] = {}
        self.notes: list[str] = []
        self._listeners: dict[str, list[Callable[[], None]]] = {}

    @classmethod
    def from_args(
        cls, argv: Sequence[str], *, stdin: Callable[[], bytes] | None = None, directory: str = ""
    ) -> Self:
        """Parse a redis-server command line, without the program name.

        Args:
            argv: `[file] [--directive value ...] [-]`.
            stdin: Reads all of standard input; called if `argv` requests it.
            directory: The base for relative paths; defaults to the working directory.

        Raises:
            ConfigError: The configuration is invalid; the error carries the text to print.
            StartupExit: The first argument is --help or a similar option.
        """
        handle_special_options(argv, cls.usage)
        config = cls(directory=directory)
        rest = list(argv)
        text = b""
        if rest and not rest[0].startswith("-"):
            config.file = config.absolute(rest.pop(0))
            text = read_file(config.file, config.dir)
        if stdin is not None and (rest[:1] == ["-"] or rest[-1:] == ["-"]):
            config.notes.append("Reading config from stdin")
            text += plain_lines(stdin())
        ConfigParser(config).read(text + b"\n" + options_as_lines(rest))
        return config

    @classmethod
    def from_text(cls, text: bytes, *, file: str = "", directory: str = "") -> Self:
        """Parse the content of a configuration file.

        Args:
            text: The file content.
            file: The file's path, for CONFIG REWRITE.
            directory: The base for relative paths; defaults to the working directory.

        Raises:
            ConfigError: A line is invalid; the error carries the text to print.
        """
        config = cls(directory=directory)
        config.file = config.absolute(file) if file else ""
        ConfigParser(config).read(plain_lines(text))
        return config

    # -- values ----------------------------------------------------------------------------------

    def value(self, name: str) -> object:
        """Return a directive's value, by name or alias."""
        return self.__dict__[DIRECTIVES[name].attribute]

    def show(self, name: str) -> bytes:
        """Format a directive's value for CONFIG GET."""
        directive = DIRECTIVES[name]
        return directive.kind.show(self.__dict__[directive.attribute])

    def matching(self, patterns: Iterable[bytes]) -> dict[bytes, bytes]:
        """Return names and values for CONFIG GET; hidden directives need their exact name."""
        found: dict[bytes, bytes] = {}
        seen: set[str] = set()
        for pattern in patterns:
            if not any(c in pattern for c in b"[*?"):
                name = to_text(pattern).lower()
                if name in DIRECTIVES and name not in seen:
                    seen.add(name)
                    found[pattern] = self.show(name)
                continue
            match = compiled(pattern, ignore_case=True).fullmatch
            for name, directive in DIRECTIVES.items():
                if name not in seen and not directive.hidden and match(name.encode()):
                    seen.add(name)
                    found[name.encode()] = self.show(name)
        return found

    def absolute(self, path: str) -> str:
        """Resolve a path relative to `dir` and normalize it."""
        # A simulated disk uses POSIX paths on every platform.
        if self.dir.startswith("/"):
            return posixpath.normpath(posixpath.join(self.dir, path))
        return os.path.normpath(Path(self.dir, path))

    def store(self, directive: Directive, value: object) -> None:
        """Set a value without validation or callbacks."""
        self.__dict__[directive.attribute] = value

    def add_sentinel_line(self, line: SentinelLine) -> None:
        """Handle a `sentinel ...` line, which only a Sentinel's configuration accepts.

        Raises:
            RefusedError: The line is rejected, with Redis's error message.
        """
        raise ConfigValueError("sentinel directive while not in sentinel mode")

    def clamp(self) -> None:
        """Clamp values that Redis accepts from a wider range than it supports."""
        self.hz = min(max(self.hz, HZ_MIN), HZ_MAX)

    # -- changes ---------------------------------------------------------------------------------

    def on_change(self, name: str, callback: Callable[[], None]) -> None:
        """Register a callback that runs after CONFIG SET changes a directive.

        The callback may raise `ConfigValueError` with Redis's error message. All changes of that
        CONFIG SET are then rolled back, and the callbacks run again.
        """
        self._listeners.setdefault(DIRECTIVES[name].name, []).append(callback)

    def change(
        self, pairs: Sequence[tuple[str, bytes]], *, local: bool = True, loading: bool = False
    ) -> list[str]:
        """Set directives atomically, as CONFIG SET does.

        Args:
            pairs: (name, value) pairs, with names as the client spelled them.
            local: Whether the client is on this machine.
            loading: Whether the node is loading its dataset.

        Returns:
            The names of the directives that changed.

        Raises:
            StillLoadingError: A directive cannot be changed during loading.
            RefusedError: The change is rejected; the message is the error reply without `ERR`.
        """
        chosen = self._resolve_directives([name for name, _ in pairs], local=local, loading=loading)
        before = {d.name: self.value(d.name) for _, d in chosen}
        for (name, directive), (_, raw) in zip(chosen, pairs, strict=True):
            words = (raw.split(b" ") if raw else []) if directive.kind.multi else [raw]
            try:
                value = directive.kind.parse(words, self.value(directive.name), first=None)
            except ConfigValueError as refused:
                self._restore(before)
                raise _config_set_error(name, str(refused)) from None
            self.store(directive, value)
        changed = [name for name in before if self.value(name) != before[name]]
        for number, name in enumerate(changed):
            try:
                self._apply(name)
            except ConfigValueError as refused:
                self._restore(before)
                self.clamp()
                for applied in changed[:number]:
                    self._apply(applied)
                raise _config_set_error(name, str(refused)) from None
        return changed

    def values(self, names: Sequence[str]) -> dict[str, object]:
        """Return the current values of the known directives among `names`, for `roll_back`."""
        known = [DIRECTIVES[name.lower()] for name in names if name.lower() in DIRECTIVES]
        return {directive.name: self.value(directive.name) for directive in known}

    def roll_back(self, before: Mapping[str, object], name: str, reason: str) -> ConfigValueError:
        """Roll back a CONFIG SET whose new values failed to take effect.

        Args:
            before: The previous values.
            name: The failing directive.
            reason: Redis's error message.

        Returns:
            The error for CONFIG SET to reply with.
        """
        changed = [each for each, value in before.items() if self.value(each) != value]
        self._restore(before)
        for each in changed:
            self._apply(each)
        return _config_set_error(name, reason)

    def _resolve_directives(
        self, names: Sequence[str], *, local: bool, loading: bool
    ) -> list[tuple[str, Directive]]:
        """Look up the named directives and check that they may be set.

        Raises:
            StillLoadingError: A directive cannot be set during loading.
            RefusedError: A directive is unknown, immutable, protected or repeated.
        """
        chosen: list[tuple[str, Directive]] = []
        for name in names:
            directive = DIRECTIVES.get(name.lower())
            if directive is None:
                raise ConfigValueError(
                    f"Unknown option or number of arguments for CONFIG SET - '{name}'"
                )
            if directive.immutable:
                raise _config_set_error(name, "can't set immutable config")
            allowed = self.enable_protected_configs
            if directive.protected and allowed != "yes" and not (allowed == "local" and local):
                raise _config_set_error(name, "can't set protected config")
            if directive.deny_loading and loading:
                raise StillLoadingError
            if name.lower() in [known for known, _ in chosen]:
                raise _config_set_error(name, "duplicate parameter")
            chosen.append((name.lower(), directive))
        return chosen

    def _restore(self, before: Mapping[str, object]) -> None:
        """Put back earlier directive values, without running callbacks."""
        for name, value in before.items():
            self.store(DIRECTIVES[name], value)

    def _apply(self, name: str) -> None:
        """Clamp a changed directive and run its callbacks."""
        self.clamp()
        if name == "repl-backlog-size":
            self.repl_backlog_size = max(self.repl_backlog_size, BACKLOG_MIN)
        elif name == "watchdog-period" and self.watchdog_period:
            self.watchdog_period = max(self.watchdog_period, 2 * (1000 // self.hz))
        for callback in self._listeners.get(name, ()):
            callback()

    # -- used at startup ------------- -----------------------------------------------------------

    @property
    def listen_addresses(self) -> list[ListenAddress]:
        """The `bind` addresses as asyncio hosts; `*` means all interfaces."""
        found: list[ListenAddress] = []
        for address in self.bind:
            required = not address.startswith("-")
            host = address.removeprefix("-")
            plain = {"*": "0.0.0.0", "::*": "::"}.get(host, host)
            found.append(ListenAddress(plain, required))
        return found

    def unimplemented(self) -> list[str]:
        """Return the names of the configured directives that are not implemented."""
        names = [
            name
            for name in self.given
            if DIRECTIVES[name].unimplemented and self.value(name) != DIRECTIVES[name].default
        ]
        return names + list(self.unbuilt_lines)

    def warnings(self) -> list[str]:
        """Return a startup warning for each configured directive that has no effect."""
        return [no_effect_warning(name) for name in self.unimplemented()]


def no_effect_warning(name: str) -> str:
    """Return the warning for a directive that is accepted but not implemented."""
    return f"WARNING: '{name}' is accepted but has no effect: it is not built yet in redislab."


def _config_set_error(name: str, reason: str) -> ConfigValueError:
    return ConfigValueError(f"CONFIG SET failed (possibly related to argument '{name}') - {reason}")
