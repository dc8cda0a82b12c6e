"""The data classes for command specs, key specs, arguments and documentation.

They follow the Redis 7.0 command tables (`src/commands/*.json`) as COMMAND INFO and COMMAND DOCS
report them, and use the same field names.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property

# The order in which Redis lists the categories of a command.
CATEGORIES = (
    "@keyspace",
    "@read",
    "@write",
    "@set",
    "@sortedset",
    "@list",
    "@hash",
    "@string",
    "@bitmap",
    "@hyperloglog",
    "@geo",
    "@stream",
    "@pubsub",
    "@admin",
    "@fast",
    "@slow",
    "@blocking",
    "@dangerous",
    "@connection",
    "@transaction",
    "@scripting",
)


@dataclass(frozen=True, slots=True)
class KeySpec:
    """The location of keys in a command's arguments, and how the keys are accessed.

    Attributes:
        begin: How to find the first key: "index", "keyword" or "unknown".
        index: The position of the first key, for "index".
        keyword: The word before the first key, for "keyword".
        start_from: Where the keyword search starts; a negative value counts from the end and
            searches backward.
        find: How to find the rest: "range", "keynum" (a count, then the keys) or "unknown".
        last_key: For "range", the last key relative to the first; negative counts from the end.
        step: The distance from one key to the next.
        limit: For "range" with a negative `last_key`: 2 means the first half of the remainder.
        flags: RO, RW, OW or RM, plus operation flags such as access and insert.
    """

    begin: str
    index: int
    keyword: str
    start_from: int
    find: str
    last_key: int
    step: int
    limit: int
    flags: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Argument:
    """One argument of a command, as COMMAND DOCS describes it; `arguments` nest."""

    name: str
    type: str
    key_spec_index: int | None
    token: str | None
    since: str | None
    deprecated_since: str | None
    flags: tuple[str, ...]
    arguments: tuple[Argument, ...]


@dataclass(frozen=True, slots=True, eq=False)  # compared by identity: specs are cache keys
class CommandSpec:
    """The command metadata that every call needs, plus the unparsed documentation.

    Attributes:
        name: The lowercase name; a subcommand includes its container, as in b"config|get".
        arity: The number of arguments including the name; negative means "at least".
        flags: The flags, in the order of COMMAND INFO.
        first_key: The position of the first key; 0 if there is none or it must be searched for.
        last_key: The position of the last key; negative counts from the end.
        step: The distance between keys.
        group: The command group, such as "string" or "sorted-set".
        own_categories: The ACL categories not implied by the flags.
        key_specs: The locations of the keys.
        subcommands: The full names of a container's subcommands.
        source: The rest of the record, parsed by `details` and `arguments`.
    """

    name: bytes
    arity: int
    flags: tuple[str, ...]
    first_key: int
    last_key: int
    step: int
    group: str
    own_categories: tuple[str, ...]
    key_specs: tuple[KeySpec, ...]
    subcommands: tuple[bytes, ...]
    source: str

    @property
    def categories(self) -> tuple[str, ...]:
        """All ACL categories, such as `@read`, in the order that Redis lists them."""
        flags = self.flags
        known = set(self.own_categories)
        if "write" in flags:
            known.add("@write")
        if "readonly" in flags and "@scripting" not in known:
            known.add("@read")
        if "admin" in flags:
            known |= {"@admin", "@dangerous"}
        if "pubsub" in flags:
            known.add("@pubsub")
        if "blocking" in flags:
            known.add("@blocking")
        known.add("@fast" if "fast" in flags else "@slow")
        return tuple(category for category in CATEGORIES if category in known)

    def matches_arity(self, argc: int) -> bool:
        """Return whether `argc` arguments, including the command name, satisfy the arity."""
        return argc == self.arity if self.arity >= 0 else argc >= -self.arity


class Catalog(Mapping[bytes, CommandSpec]):
    """A read-only mapping of full command names to specs, for one kind of node."""

    def __init__(self, specs: dict[bytes, CommandSpec]) -> None:
        self._specs = specs

    def __getitem__(self, name: bytes) -> CommandSpec:
        return self._specs[name]

    def __iter__(self) -> Iterator[bytes]:
        return iter(self._specs)

    def __len__(self) -> int:
        return len(self._specs)

    @cached_property
    def by_category(self) -> dict[str, list[bytes]]:
        """The full command names in each ACL category, including subcommands."""
        found: dict[str, list[bytes]] = {category: [] for category in CATEGORIES}
        for name, spec in self._specs.items():
            for category in spec.categories:
                found[category].append(name)
        return found

    @cached_property
    def containers_first(self) -> tuple[bytes, ...]:
        """All full names, each container before its subcommands."""
        return tuple(
            full
            for name, spec in self._specs.items()
            if b"|" not in name
            for full in (name, *spec.subcommands)
        )


@dataclass(frozen=True, slots=True)
class CommandDocs:
    """A command's documentation and its tips for clients and proxies.

    Attributes:
        summary: A one-sentence description.
        since: The version that introduced the command.
        complexity: The time complexity, such as "O(1)"; None if unknown.
        tips: Hints for clients, such as "nondeterministic_output".
        deprecated_since: The version that deprecated the command.
        replaced_by: The recommended replacement.
        system: Whether the command is internal.
        history: (version, change) pairs.
        notes: Notes on key specs, by index.
        grammar: The arguments in the notation of `arguments.py`; empty if there are none.
    """

    summary: str
    since: str
    complexity: str | None
    tips: tuple[str, ...]
    deprecated_since: str | None
    replaced_by: str | None
    system: bool
    history: tuple[tuple[str, str], ...]
    notes: dict[int, str]
    grammar: str
