"""Key extraction: find the key arguments of a request and their access flags.

Follows COMMAND GETKEYS and GETKEYSANDFLAGS (`getKeysFromCommandWithSpecs` in `src/db.c` of Redis
7.0). Key specs cover most commands. If a spec is unknown, incomplete or has variable flags, a
command-specific function parses the arguments instead.
"""

from collections.abc import Callable, Sequence

from redislab.server.command_specs.model import CommandSpec, KeySpec
from redislab.wire.cnumbers import atoi

KeyUse = tuple[int, tuple[str, ...]]  # position in the request, flags of the key
_NO_FLAGS: tuple[str, ...] = ()


def has_keys(command_spec: CommandSpec) -> bool:
    """Return whether a command can take keys."""
    return command_spec.name in _KEY_EXTRACTORS or any(
        "not_key" not in spec.flags for spec in command_spec.key_specs
    )


def find_keys(command_spec: CommandSpec, argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the (position, flags) of each key in a request, in the same order as Redis.

    Args:
        command_spec: The spec of the command or subcommand.
        argv: The whole request; a subcommand is the second element.
    """
    specs = [spec for spec in command_spec.key_specs if "not_key" not in spec.flags]
    if specs and not any("variable_flags" in spec.flags for spec in specs):
        found = _by_specs(specs, argv)
        if found is not None:
            return found
    get_keys = _KEY_EXTRACTORS.get(command_spec.name)
    return get_keys(argv) if get_keys else []


def _by_specs(specs: list[KeySpec], argv: Sequence[bytes]) -> list[KeyUse] | None:
    """Find keys using key specs; return None if a spec does not match the request."""
    found: list[KeyUse] = []
    for spec in specs:
        if spec.begin == "unknown":
            return None
        first = spec.index if spec.begin == "index" else _after_keyword(spec, argv)
        if not first:
            continue
        if spec.find == "keynum":
            count = _number(argv[first]) if first < len(argv) else None
            if count is None or count < 0:
                return None
            first += 1
            last = first + count - 1
        elif spec.last_key >= 0:
            last = first + spec.last_key
        elif spec.limit:
            last = first + (len(argv) - first) // spec.limit + spec.last_key
        else:
            last = len(argv) + spec.last_key
        if last >= len(argv) or last < first:
            return None
        found += [(at, spec.flags) for at in range(first, last + 1, spec.step)]
        if "incomplete" in spec.flags:
            return None
    return found


def _after_keyword(spec: KeySpec, argv: Sequence[bytes]) -> int:
    """Return the position after a spec's keyword, or 0 if the keyword is absent."""
    positions = (
        range(spec.start_from, len(argv) - 1)
        if spec.start_from > 0
        else range(len(argv) + spec.start_from, 1, -1)
    )
    for at in positions:
        if not 1 <= at < len(argv):
            break
        if argv[at].upper() == spec.keyword.encode():
            return at + 1
    return 0


def _number(word: bytes) -> int | None:
    """Parse an integer strictly, like Redis: no spaces, plus sign or leading zero."""
    digits = word.removeprefix(b"-")
    plain = digits.isdigit() and digits.isascii() and (word == b"0" or digits[:1] != b"0")
    return int(word) if plain else None


def _numkeys_at(at: int) -> Callable[[Sequence[bytes]], list[KeyUse]]:
    """Return an extractor for the keys that follow a numkeys argument at position `at`."""

    def find_keys(argv: Sequence[bytes]) -> list[KeyUse]:
        count = atoi(argv[at])
        if not 1 <= count <= len(argv) - at - 1:
            return []
        return [(at + 1 + i, _NO_FLAGS) for i in range(count)]

    return find_keys


def _numkeys_with_destination(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the source keys and then the destination, for ZUNIONSTORE and similar commands."""
    found = _numkeys_at(2)(argv)
    return [*found, (1, _NO_FLAGS)] if found else []


def _sort_ro(_argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the only key of SORT_RO, its input."""
    return [(1, ("RO", "access"))]


def _sort(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the input key and the key of the last STORE that is not another option's value."""
    skip = {b"limit": 2, b"get": 1, b"by": 1}
    stored = 0
    at = 2
    while at < len(argv):
        word = argv[at].lower()
        if word == b"store" and at + 1 < len(argv):
            stored = at + 1
        at += skip.get(word, 0) + 1
    found: list[KeyUse] = [(1, ("RO", "access"))]
    return [*found, (stored, ("OW", "update"))] if stored else found


def _migrate(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the single key, or the keys after KEYS if the key argument is empty."""
    flags = ("RW", "access", "delete")
    skip = {b"auth": 1, b"auth2": 2}
    at = 6
    while at < len(argv):
        word = argv[at].lower()
        if word == b"keys":
            return [] if argv[3] else [(i, flags) for i in range(at + 1, len(argv))]
        at += skip.get(word, 0) + 1
    return [(3, flags)]


def _georadius(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the geo key and the key of the last STORE or STOREDIST."""
    stored = 0
    at = 5
    while at < len(argv):
        if argv[at].lower() in {b"store", b"storedist"} and at + 1 < len(argv):
            stored = at + 1
            at += 1
        at += 1
    return [(1, _NO_FLAGS), (stored, _NO_FLAGS)] if stored else [(1, _NO_FLAGS)]


def _xread(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the first half of the arguments after STREAMS."""
    skip = {b"block": 1, b"count": 1, b"group": 2, b"noack": 0}
    at = 1
    while at < len(argv) and argv[at].lower() in skip:
        at += skip[argv[at].lower()] + 1
    if at >= len(argv) or argv[at].lower() != b"streams":
        return []
    count, odd = divmod(len(argv) - at - 1, 2)
    return [] if odd else [(at + 1 + i, _NO_FLAGS) for i in range(count)]


def _set(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the key of SET, which is also read if GET is given."""
    if any(word.lower() == b"get" for word in argv[3:]):
        return [(1, ("RW", "access", "update"))]
    return [(1, ("OW", "update"))]


def _bitfield(argv: Sequence[bytes]) -> list[KeyUse]:
    """Return the key of BITFIELD, which is read-only if all operations are GET."""
    writes: list[KeyUse] = [(1, ("RW", "access", "update"))]
    at = 2
    while at < len(argv):
        word, remaining = argv[at].lower(), len(argv) - at - 1
        if word == b"get" and remaining >= 2:
            at += 3
        elif word == b"overflow" and remaining >= 1:
            at += 2
        else:
            return writes
    return [(1, ("RO", "access"))]


_KEY_EXTRACTORS: dict[bytes, Callable[[Sequence[bytes]], list[KeyUse]]] = {
    b"bitfield": _bitfield,
    b"blmpop": _numkeys_at(2),
    b"bzmpop": _numkeys_at(2),
    b"eval": _numkeys_at(2),
    b"eval_ro": _numkeys_at(2),
    b"evalsha": _numkeys_at(2),
    b"evalsha_ro": _numkeys_at(2),
    b"fcall": _numkeys_at(2),
    b"fcall_ro": _numkeys_at(2),
    b"georadius": _georadius,
    b"georadiusbymember": _georadius,
    b"lmpop": _numkeys_at(1),
    b"migrate": _migrate,
    b"set": _set,
    b"sintercard": _numkeys_at(1),
    b"sort": _sort,
    b"sort_ro": _sort_ro,
    b"xread": _xread,
    b"xreadgroup": _xread,
    b"zdiff": _numkeys_at(1),
    b"zdiffstore": _numkeys_with_destination,
    b"zinter": _numkeys_at(1),
    b"zintercard": _numkeys_at(1),
    b"zinterstore": _numkeys_with_destination,
    b"zmpop": _numkeys_at(1),
    b"zunion": _numkeys_at(1),
    b"zunionstore": _numkeys_with_destination,
}
