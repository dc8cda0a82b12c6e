"""Find the keys that were read in the output of MONITOR.

```text
1700000000.123456 [0 127.0.0.1:50412] "MGET" "user:1" "user:2"
1700000000.123789 [0 lua] "get" "user:3"
```

A command counts if it reads values, once for each of its keys. Writes don't, because in cache-aside
they follow a miss that has been counted already. Nor do scripts: MONITOR lists their commands.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from functools import lru_cache

from redislab.caching.eviction.streams import TraceError, excerpt
from redislab.i18n import join_list, tr, tr_noop
from redislab.server.command_specs import COMMANDS, CommandSpec
from redislab.server.command_specs.keys import find_keys, has_keys

# The database, the command and its arguments. The protocol puts "+" in front of each line.
_COMMAND_LINE = re.compile(r'\s*\+?\d+\.\d+ \[(\d+) [^"]*\] "([^"\\]*(?:\\.[^"\\]*)*)"(.*)')
_ARGUMENT = re.compile(r' "([^"\\]*(?:\\.[^"\\]*)*)"')
# The usual line, in database 0 and without escapes: the command and its first argument.
_PLAIN_LINE = re.compile(r'\d++\.\d++ \[0 [^"]*+"(\w++)" "([^"\\]*+)"(?: "[^"\\]*+")*+\n')
# What redis-cli and a terminal print around the commands.
_CHATTER = re.compile(
    r"(?i)\s*(\+?OK|\^C.*|.*[>$#%] .*\bmonitor\b.*|\(\d+\.\d+s\)|\S*[>$#%]|"
    r"(Error: Server closed|Warning: Using a password).*)?\s*"
)
# Commands that look a key up without counting as a use of it.
_UNTOUCHING = frozenset({b"exists", b"type", b"ttl", b"pttl", b"expiretime", b"pexpiretime"})
_WRITES_THAT_READ = frozenset({b"getex", b"getdel"})
# Reads of later versions and of the JSON module, which our command table lacks.
_LATER_READS = frozenset({"hgetex", "hgetdel", "json.get", "json.mget"})
_CSV_ESCAPE = re.compile(r'\\(["\\])')
_NAMES_LISTED = 5


def is_monitor_output(lines: Iterable[str]) -> bool:
    """Return whether any of the lines is a command as MONITOR prints it."""
    return any(_COMMAND_LINE.match(_without_csv_quotes(line)) for line in lines)


def monitor_keys(lines: Iterable[str], notes: list[str]) -> Iterator[str]:
    """Yield the keys that were read, as MONITOR escapes them, and note what was skipped."""
    skipped: Counter[str] = Counter()
    unknown: Counter[str] = Counter()
    single_key_reads: set[str] = set()  # command names, as this trace spells them
    for number, line in enumerate(lines, 1):
        if (plain := _PLAIN_LINE.match(line)) and plain[1] in single_key_reads:
            yield plain[2]
            continue
        text = _without_csv_quotes(line)
        match = _COMMAND_LINE.match(text)
        if match is None and _CHATTER.fullmatch(text):
            continue
        try:
            if match is None:
                cause = tr_noop("{text} is not a line of MONITOR output")
                raise TraceError(cause, number, text=excerpt(line))  # noqa: TRY301
            database, name, rest = match.groups()
            keys = _keys_read(name, rest.rstrip(), number)
        except TraceError:
            if line.endswith("\n"):
                raise
            notes.append(
                tr("Skipped line {line}, the last one, because it is cut off.", line=number)
            )
            continue
        if not keys:
            (unknown if is_read(name) is None else skipped)[name[:40].upper()] += 1
        elif _has_single_key(_read_command(name)):
            single_key_reads.add(name)
        for key in keys:
            # MONITOR escapes tabs, so this prefix can't be part of a key.
            yield key if database == "0" else f"db{database}\t{key}"
    if skipped:
        notes.append(tr("Skipped commands that aren't reads: {counts}.", counts=tally(skipped)))
    if unknown:
        notes += [
            tr(
                "Skipped commands that are unknown, and may be reads: {counts}.",
                counts=tally(unknown),
            ),
            tr("To count those too, list the keys one per line, and use --format lines."),
        ]


def is_read(name: str) -> bool | None:
    """Return whether a Redis command reads values, or None if it is unknown."""
    if name.lower() in _LATER_READS or _read_command(name):
        return True
    return False if name.lower().encode(errors="replace") in COMMANDS else None


def tally(counts: Counter[str]) -> str:
    """Return the most common operations with their counts, for a note."""
    common = counts.most_common(_NAMES_LISTED)
    listed = [f"{count:,} {excerpt(name)[1:-1]}" for name, count in common]
    return join_list(listed + ["..."] * (len(counts) > _NAMES_LISTED), conjunction=False)


def _without_csv_quotes(line: str) -> str:
    """Undo the quoting of `redis-cli --csv`."""
    text = line.strip()
    return _CSV_ESCAPE.sub(r"\1", text[1:-1]) if text[:1] == text[-1:] == '"' else line


def _keys_read(name: str, rest: str, number: int) -> list[str]:
    """Return the keys that a command reads, given the quoted arguments after its name."""
    spec = _read_command(name)
    if spec is None and name.lower() not in _LATER_READS:
        return []
    arguments = _ARGUMENT.findall(rest)
    if sum(map(len, arguments)) + len(' ""') * len(arguments) != len(rest):
        raise TraceError(tr_noop("the quotes in {text} are unbalanced"), number, text=excerpt(rest))
    if spec is None:
        return arguments[:-1] if name.lower() == "json.mget" else arguments[:1]
    if not spec.matches_arity(len(arguments) + 1):
        cause = tr_noop("{command} has the wrong number of arguments")
        raise TraceError(cause, number, command=name.upper())
    if _has_single_key(spec):
        return arguments[:1]
    argv = [word.encode(errors="replace") for word in (name, *arguments)]
    return [arguments[position - 1] for position, _ in find_keys(spec, argv)]


def _has_single_key(spec: CommandSpec | None) -> bool:
    """Return whether a command's only key is its first argument."""
    if spec is None or "movablekeys" in spec.flags:
        return False
    return spec.first_key == spec.last_key == 1


@lru_cache(maxsize=1024)
def _read_command(name: str) -> CommandSpec | None:
    """Return the spec of a command that reads the values of keys, or None for any other."""
    spec = COMMANDS.get(name.lower().encode(errors="replace"))
    if spec is None or spec.name in _UNTOUCHING or not has_keys(spec):
        return None
    return spec if "@read" in spec.categories or spec.name in _WRITES_THAT_READ else None
