"""ACL users, selectors and permission checks (`src/acl.c` of Redis 7.0).

A user has passwords and one or more selectors, the first of which is the root selector. A request
is allowed if a single selector allows the command and all its keys and channels. Rules are the
arguments of ACL SETUSER (`+get`, `~key:*`, `>password`); `User.apply` applies one, and
`User.describe` serializes them.
"""

from collections.abc import Sequence
from hashlib import sha256

from redislab.engine.glob import matches
from redislab.server.command_specs import CATEGORIES, COMMANDS, Catalog, CommandSpec
from redislab.server.command_specs.keys import find_keys, has_keys
from redislab.wire.requests import split_words

READ, WRITE = 1, 2
# Results of a permission check. If several selectors deny a request, the highest is reported.
ALLOWED, DENIED_COMMAND, DENIED_KEY, DENIED_CHANNEL, DENIED_AUTH = range(5)

_WRITE_FLAGS = frozenset({"insert", "delete", "update"})
# A command's channel arguments: the first position, whether all later arguments are channels too,
# and whether they are patterns.
_CHANNEL_ARGUMENTS = {
    b"publish": (1, False, False),
    b"spublish": (1, False, False),
    b"subscribe": (1, True, False),
    b"ssubscribe": (1, True, False),
    b"psubscribe": (1, True, True),
}
_HEX_DIGITS = frozenset(b"0123456789abcdef")

UNKNOWN_COMMAND = "Unknown command or category name in ACL"
# The error message for a malformed ACL rule.
SYNTAX = "Syntax error"
_PATTERN_AFTER_ALL_ERROR = (
    "Adding a pattern after the * pattern (or the '{0}' flag) is not valid and does not have any "
    "effect. Try '{1}' to start with an empty list of {2}"
)


class RuleError(Exception):
    """An invalid ACL rule, with Redis's error message."""


class Selector:
    """A set of permissions for commands, keys and channels.

    Attributes:
        catalog: All known commands.
        commands: The full names of the allowed commands.
        allows_future_commands: Whether commands added later are allowed too (`+@all`).
        first_args: For denied commands, the first arguments that are still allowed.
        patterns: Key patterns mapped to READ, WRITE or both; None means all keys.
        channels: Channel patterns; None means all channels.
    """

    def __init__(self, *, every_channel: bool = False, catalog: Catalog = COMMANDS) -> None:
        self.catalog = catalog
        self.commands: set[bytes] = set()
        self.allows_future_commands = False
        self.first_args: dict[bytes, list[bytes]] = {}
        self.patterns: dict[bytes, int] | None = {}
        self.channels: dict[bytes, None] | None = None if every_channel else {}

    @property
    def unrestricted(self) -> bool:
        """Whether the selector allows everything."""
        return (
            self.allows_future_commands
            and self.patterns is None
            and self.channels is None
            and len(self.commands) == len(self.catalog)
        )

    def copy(self) -> Selector:
        """Return a deep copy."""
        clone = Selector(catalog=self.catalog)
        clone.commands = self.commands.copy()
        clone.allows_future_commands = self.allows_future_commands
        clone.first_args = {name: list(words) for name, words in self.first_args.items()}
        clone.patterns = None if self.patterns is None else self.patterns.copy()
        clone.channels = None if self.channels is None else self.channels.copy()
        return clone

    # -- checks --- -----------------------------------------------------------------------------

    def check(self, spec: CommandSpec, args: Sequence[bytes]) -> tuple[int, int]:
        """Return ALLOWED or the reason for denial, and the offending argument's position."""
        if spec.name not in self.commands and "no_auth" not in spec.flags:
            words = self.first_args.get(spec.name)
            if words is None or len(args) < 2 or args[1].lower() not in words:
                return DENIED_COMMAND, 0
        if self.patterns is not None and has_keys(spec):
            for position, flags in find_keys(spec, args):
                if not self.allows_key(args[position], required_access(flags)):
                    return DENIED_KEY, position
        if self.channels is not None and spec.name in _CHANNEL_ARGUMENTS:
            first, many, is_pattern = _CHANNEL_ARGUMENTS[spec.name]
            for position in range(first, len(args) if many else first + 1):
                if not self.allows_channel(args[position], is_pattern=is_pattern):
                    return DENIED_CHANNEL, position
        return ALLOWED, 0

    def allows_key(self, key: bytes, access: int) -> bool:
        """Return whether a key allows this access: READ, WRITE, both, or 0 for its name only."""
        return self.patterns is None or any(
            allowed & access == access and matches(pattern, key)
            for pattern, allowed in self.patterns.items()
        )

    def allows_channel(self, channel: bytes, *, is_pattern: bool) -> bool:
        """Whether a channel may be used; a pattern of PSUBSCRIBE must be listed literally."""
        if self.channels is None:
            return True
        if is_pattern:
            return channel in self.channels
        return any(matches(pattern, channel) for pattern in self.channels)

    # -- rules ---------------------------------------------------------------------------------

    def apply(self, rule: bytes) -> None:
        """Apply one rule.

        Raises:
            RuleError: The rule is invalid.
        """
        lowered = rule.lower()
        if lowered in {b"allkeys", b"~*"}:
            self.patterns = None
        elif lowered == b"resetkeys":
            self.patterns = {}
        elif lowered in {b"allchannels", b"&*"}:
            self.channels = None
        elif lowered == b"resetchannels":
            self.channels = {}
        elif lowered in {b"allcommands", b"+@all"}:
            self.commands, self.allows_future_commands, self.first_args = (
                set(self.catalog),
                True,
                {},
            )
        elif lowered in {b"nocommands", b"-@all"}:
            self.commands, self.allows_future_commands, self.first_args = set(), False, {}
        elif rule[:1] in {b"~", b"%"}:
            self._add_keys(rule)
        elif rule[:1] == b"&":
            self._add_channels(rule[1:])
        elif rule[:2] in {b"+@", b"-@"}:
            self._allow_category(rule[2:], rule[:1] == b"+")
        elif rule[:1] == b"+" and b"|" in rule:
            self._allow_subcommand(lowered[1:])
        elif rule[:1] in {b"+", b"-"}:
            if lowered[1:] not in self.catalog:
                raise RuleError(UNKNOWN_COMMAND)
            self.allow(lowered[1:], rule[:1] == b"+")
        else:
            raise RuleError(SYNTAX)

    def allow(self, name: bytes, allowed: bool) -> None:
        """Allow or deny a command with its subcommands."""
        names = (name, *self.catalog[name].subcommands)
        self.first_args.pop(name, None)
        if allowed:
            self.commands.update(names)
        else:
            self.commands.difference_update(names)

    def _allow_category(self, name: bytes, allowed: bool) -> None:
        category = "@" + name.decode("latin-1").lower()
        if category not in CATEGORIES:
            raise RuleError(UNKNOWN_COMMAND)
        for command in self.catalog.by_category[category]:
            self.allow(command, allowed)

    def _allow_subcommand(self, name: bytes) -> None:
        """Apply `+container|subcommand` or `+command|first-argument`."""
        container, _, part = name.rpartition(b"|")
        spec = self.catalog.get(container)
        if spec is None:
            raise RuleError(UNKNOWN_COMMAND)
        if b"|" in container:
            raise RuleError("Allowing first-arg of a subcommand is not supported")
        if not part:
            raise RuleError(SYNTAX)
        if spec.subcommands:
            if name not in self.catalog:
                raise RuleError(UNKNOWN_COMMAND)
            self.allow(name, True)
        elif part not in self.first_args.setdefault(container, []):
            self.first_args[container].append(part)

    def _add_keys(self, rule: bytes) -> None:
        """Apply a key pattern rule, such as `~cache:*` or `%R~cache:*`."""
        if self.patterns is None:
            raise RuleError(_PATTERN_AFTER_ALL_ERROR.format("allkeys", "resetkeys", "patterns"))
        access, _, pattern = rule.partition(b"~")
        allowed = READ | WRITE
        if access:
            letters = access[1:].upper()
            if letters not in {b"R", b"W", b"RW", b"WR"}:
                raise RuleError(SYNTAX)  # a missing pattern is not an error, as in Redis
            allowed = (READ if b"R" in letters else 0) | (WRITE if b"W" in letters else 0)
        if has_spaces(pattern):
            raise RuleError(SYNTAX)
        self.patterns[pattern] = self.patterns.get(pattern, 0) | allowed

    def _add_channels(self, pattern: bytes) -> None:
        if self.channels is None:
            raise RuleError(
                _PATTERN_AFTER_ALL_ERROR.format("allchannels", "resetchannels", "channels")
            )
        if has_spaces(pattern):
            raise RuleError(SYNTAX)
        self.channels[pattern] = None

    # -- descriptions --------------------------------------------------------------------------

    def describe(self) -> bytes:
        """Serialize the selector's rules as one line."""
        keys = self.describe_keys()
        channels = self.describe_channels()
        if self.channels is not None:
            channels = b"resetchannels " + channels if channels else b"resetchannels"
        return b" ".join(part for part in (keys, channels, self.describe_commands()) if part)

    def describe_keys(self) -> bytes:
        """Serialize the key rules."""
        if self.patterns is None:
            return b"~*"
        prefixes = {READ: b"%R~", WRITE: b"%W~", READ | WRITE: b"~"}
        return b" ".join(prefixes[access] + pattern for pattern, access in self.patterns.items())

    def describe_channels(self) -> bytes:
        """Serialize the channel rules."""
        if self.channels is None:
            return b"&*"
        return b" ".join(b"&" + pattern for pattern in self.channels)

    def describe_commands(self) -> bytes:
        """Serialize the command rules: `+@all` or `-@all`, then categories, then commands.

        Categories are chosen greedily, fewest mismatches first, as long as they match more commands
        than they mismatch. Rules for individual commands correct the rest.
        """
        adding = not self.allows_future_commands
        rules = [b"-@all" if adding else b"+@all"]
        sign = b"+@" if adding else b"-@"
        described = Selector(catalog=self.catalog)
        described.apply(rules[0])
        target = self.commands if adding else set(self.catalog) - self.commands
        remaining = set(target)
        candidates = list(CATEGORIES)
        while True:
            best, fewest, most = "", len(self.catalog), 0
            for category in candidates:
                names = self.catalog.by_category[category]
                right = sum(name in remaining for name in names)
                wrong = len(names) - right
                if right > wrong and (wrong < fewest or (wrong == fewest and right > most)):
                    best, fewest, most = category, wrong, right
            if not best:
                break
            candidates.remove(best)
            rule = sign + best[1:].encode()
            described.apply(rule)
            for name in self.catalog.by_category[best]:
                remaining.discard(name)
                remaining.difference_update(self.catalog[name].subcommands)
            rules.append(rule)
        for name in self.catalog.containers_first:
            allowed = name in self.commands
            if allowed != (name in described.commands):
                rules.append((b"+" if allowed else b"-") + name)
                described.allow(name, allowed)
            if not allowed:
                rules += [b"+" + name + b"|" + word for word in self.first_args.get(name, ())]
        return b" ".join(rules)


class User:
    """An ACL user. Clients that have not authenticated use the one named `default`.

    Attributes:
        unrestricted: Whether the user may do everything, so permission checks can be skipped.
    """

    def __init__(
        self, name: bytes, *, every_channel: bool = False, catalog: Catalog = COMMANDS
    ) -> None:
        self.name = name
        self.catalog = catalog
        self.enabled = False
        self.no_password = False
        self.sanitize: bool | None = None
        self.passwords: dict[bytes, None] = {}
        self.every_channel = every_channel
        self.selectors = [Selector(every_channel=every_channel, catalog=catalog)]
        self.unrestricted = False

    @classmethod
    def default(cls, catalog: Catalog = COMMANDS) -> User:
        """Create the default user with its initial, unrestricted rules."""
        user = cls(b"default", catalog=catalog)
        for rule in (b"+@all", b"~*", b"&*", b"on", b"nopass"):
            user.apply(rule)
        return user

    @property
    def root(self) -> Selector:
        """The selector that rules without parentheses change."""
        return self.selectors[0]

    def copy_from(self, other: User) -> None:
        """Copy another user's flags, passwords and selectors."""
        self.enabled, self.no_password = other.enabled, other.no_password
        self.sanitize = other.sanitize
        self.passwords = other.passwords.copy()
        self.selectors = [selector.copy() for selector in other.selectors]
        self.unrestricted = other.unrestricted

    # -- checks --- -----------------------------------------------------------------------------

    def accepts(self, password: bytes) -> bool:
        """Return whether the user is enabled and the password is valid."""
        if not self.enabled:
            return False
        return self.no_password or hash_password(password) in self.passwords

    def check(self, spec: CommandSpec, args: Sequence[bytes]) -> tuple[int, int]:
        """Return ALLOWED or the reason for denial, and the offending argument's position."""
        worst = (DENIED_COMMAND, 0)
        for selector in self.selectors:
            verdict = selector.check(spec, args)
            if verdict[0] == ALLOWED:
                return verdict
            worst = max(worst, verdict)
        return worst

    def may_read_every_key(self, spec: CommandSpec) -> bool:
        """Return whether one selector allows both this command and reading all keys."""
        return any(
            spec.name in each.commands
            and (each.patterns is None or _can_read_all_keys(each.patterns))
            for each in self.selectors
        )

    # -- rules ---------------------------------------------------------------------------------

    def apply(self, rule: bytes) -> None:
        """Apply one rule of ACL SETUSER; an empty rule is ignored.

        Raises:
            RuleError: The rule is invalid.
        """
        lowered = rule.lower()
        if lowered in {b"on", b"off"}:
            self.enabled = lowered == b"on"
        elif lowered in {b"sanitize-payload", b"skip-sanitize-payload"}:
            self.sanitize = lowered == b"sanitize-payload"
        elif lowered in {b"nopass", b"resetpass"}:
            self.no_password = lowered == b"nopass"
            self.passwords.clear()
        elif rule[:1] in {b">", b"#"}:
            self.passwords[self._password_hash_of_rule(rule)] = None
            self.no_password = False
        elif rule[:1] in {b"<", b"!"}:
            if self.passwords.pop(self._password_hash_of_rule(rule), self) is self:
                raise RuleError(
                    "The password you are trying to remove from the user does not exist"
                )
        elif rule[:1] == b"(" and rule[-1:] == b")":
            selector = Selector(every_channel=self.every_channel, catalog=self.catalog)
            for inner in split_words(rule[1:-1]) or ():
                selector.apply(inner)
            self.selectors.append(selector)
        elif lowered == b"clearselectors":
            del self.selectors[1:]
        elif lowered == b"reset":
            self._reset()
        elif rule:
            self.root.apply(rule)
        self.unrestricted = self.selectors[0].unrestricted

    def _reset(self) -> None:
        """Apply the `reset` rule: disable the user and clear its passwords and selectors."""
        self.no_password = self.enabled = False
        self.sanitize = True
        self.passwords.clear()
        self.selectors = [Selector(every_channel=self.every_channel, catalog=self.catalog)]

    @staticmethod
    def _password_hash_of_rule(rule: bytes) -> bytes:
        if rule[:1] in {b">", b"<"}:
            return hash_password(rule[1:])
        if len(rule) != 65 or not _HEX_DIGITS.issuperset(rule[1:]):
            message = (
                "The password hash must be exactly 64 characters and contain only lowercase "
                "hexadecimal characters"
            )
            raise RuleError(message)
        return rule[1:]

    # -- descriptions --------------------------------------------------------------------------

    def flags(self) -> list[bytes]:
        """Return the user's flags as ACL GETUSER lists them."""
        flags = [b"on" if self.enabled else b"off"]
        if self.no_password:
            flags.append(b"nopass")
        if self.sanitize is not None:
            flags.append(b"sanitize-payload" if self.sanitize else b"skip-sanitize-payload")
        return flags

    def describe(self) -> bytes:
        """Serialize the user's rules as one line, as in the configuration file."""
        parts = [*self.flags(), *(b"#" + password for password in self.passwords)]
        parts.append(self.root.describe())
        parts += [b"(" + selector.describe() + b")" for selector in self.selectors[1:]]
        return b" ".join(parts)


def _can_read_all_keys(patterns: dict[bytes, int]) -> bool:
    return bool(patterns.get(b"*", 0) & READ)


def sort_refusal(user: User, spec: CommandSpec, args: Sequence[bytes]) -> str | None:
    """Return an error if SORT uses BY or GET patterns without read access to all keys."""
    if spec.name not in {b"sort", b"sort_ro"} or user.may_read_every_key(spec):
        return None
    words = iter(args[2:])
    for word in words:
        option = word.lower()
        if option in {b"by", b"get", b"store", b"limit"}:
            value = next(words, b"")
            if option == b"get" or (option == b"by" and b"*" in value):
                name = option.decode().upper()
                return f"ERR {name} option of SORT denied due to insufficient ACL permissions."
    return None


def merge_selectors(rules: Sequence[bytes]) -> tuple[list[bytes], bytes | None]:
    """Join parenthesized selectors that were split across several arguments.

    Returns:
        The rules, and the argument with an unclosed parenthesis or None.
    """
    merged: list[bytes] = []
    opened: list[bytes] = []
    for rule in rules:
        if opened or (rule[:1] == b"(" and rule[-1:] != b")"):
            opened.append(rule)
            if rule[-1:] == b")":
                merged.append(b" ".join(opened))
                opened = []
        else:
            merged.append(rule)
    return merged, opened[0] if opened else None


def required_access(flags: Sequence[str]) -> int:
    """Convert key spec flags to the READ and WRITE permissions they require."""
    return (READ if "access" in flags else 0) | (WRITE if _WRITE_FLAGS.intersection(flags) else 0)


def hash_password(password: bytes) -> bytes:
    """Return a password's SHA-256 hash in hexadecimal, as it is stored."""
    return sha256(password).hexdigest().encode()


def has_spaces(text: bytes) -> bool:
    """Return whether a name or pattern contains whitespace or a NUL byte."""
    return any(byte in b" \t\n\v\f\r\0" for byte in text)
