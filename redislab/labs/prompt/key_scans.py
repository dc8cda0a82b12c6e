"""redis-cli's modes that scan the keyspace: `--bigkeys`, `--memkeys`, `--hotkeys` and `--scan`.

They send the same commands as redis-cli 7.0, and print the same text. redis-cli lists the types of
its summary in a random order; here the order is fixed.
"""

import math
from bisect import bisect_left
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import dataclass
from difflib import get_close_matches

from redislab import unmocked
from redislab.i18n import join_list, tr
from redislab.labs.prompt.line import CliError, error_line
from redislab.wire.clitext import quote
from redislab.wire.replies import ARRAY, INTEGER, Reply

Pipeline = Callable[[Sequence[Sequence[bytes]]], Awaitable[list[Reply]]]
"""Sends several requests at once, and returns their replies."""

HOT_KEYS_MAX = 16
_MODES = ("--bigkeys", "--memkeys", "--hotkeys", "--scan")
_TYPO_SIMILARITY = 0.8  # "--bigkey" is a misspelled mode, and "--csv" is not
_SCANS_PER_PAUSE = 100
_KEYS_PER_PROGRESS_LINE = 1_000_000
# The command that returns a key's size, and its unit.
_SIZES = {
    "string": (b"STRLEN", "bytes"),
    "list": (b"LLEN", "items"),
    "set": (b"SCARD", "members"),
    "hash": (b"HLEN", "fields"),
    "zset": (b"ZCARD", "members"),
    "stream": (b"XLEN", "entries"),
}


class KeyScanError(CliError):
    """The options are invalid, or the server refused a command; the message is what to print."""


@dataclass(frozen=True, slots=True)
class ScanOptions:
    """The options of one run.

    Attributes:
        mode: The flag that selects the mode, such as "--bigkeys".
        pattern: The pattern that keys must match (`--pattern`), or None for all keys.
        pause_s: The pause after every 100 SCAN commands, or after each with `--scan` (`-i`).
    """

    mode: str
    pattern: bytes | None = None
    pause_s: float = 0.0


def parse_options(words: Sequence[bytes]) -> ScanOptions:
    """Parse a mode's options, such as `--bigkeys -i 0.1`.

    Raises:
        KeyScanError: An option is unknown or lacks its value, or there is not exactly one mode.
    """
    modes, pattern, pause_s = [], None, 0.0
    rest = iter(words)
    for word in rest:
        option = word.decode(errors="replace")
        if option in _MODES:
            modes.append(option)
        elif option not in {"--pattern", "-i"}:
            raise KeyScanError(error_line(_unsupported(option)))
        elif (value := next(rest, None)) is None:
            raise KeyScanError(error_line(tr("{option} needs a value", option=option)))
        elif option == "--pattern":
            pattern = value
        else:
            pause_s = _parse_seconds(value)
    if len(modes) != 1:
        raise KeyScanError(error_line(_usage()))
    return ScanOptions(modes[0], pattern, pause_s)


async def scan_keys(pipeline: Pipeline, options: ScanOptions, *, raw: bool = False) -> str:
    """Run a mode, and return what redis-cli prints. With `raw`, `--scan` doesn't quote keys.

    Raises:
        KeyScanError: The server refused a command.
    """
    if options.mode == "--scan":
        found = [key async for keys in _batches(pipeline, options) for key in keys]
        lines = [key.decode(errors="replace") if raw else quote(key) for key in found]
    elif options.mode == "--hotkeys":
        lines = await _find_hot_keys(pipeline, options)
    else:
        lines = await _find_big_keys(pipeline, options)
    return "\n".join(lines)


@dataclass(slots=True)
class _TypeTotals:
    """What has been seen of one type."""

    unit: str
    count: int = 0
    total: int = 0
    biggest: int = 0
    biggest_key: str = ""


async def _find_big_keys(pipeline: Pipeline, options: ScanOptions) -> list[str]:
    in_bytes = options.mode == "--memkeys"
    types = {name: _TypeTotals("bytes" if in_bytes else unit) for name, (_, unit) in _SIZES.items()}
    total_keys, lines = await _count_keys(pipeline), _heading("biggest keys")
    sampled = name_bytes = 0
    async for keys in _batches(pipeline, options):
        progress = _progress(sampled, total_keys)
        for key, name, size in await _measure(pipeline, keys, in_bytes=in_bytes):
            totals = types.setdefault(name, _TypeTotals("bytes" if in_bytes else "?"))
            totals.count += 1
            totals.total += size
            sampled, name_bytes = sampled + 1, name_bytes + len(key)
            if size > totals.biggest:
                totals.biggest, totals.biggest_key = size, quote(key)
                found = f"'{quote(key)}' with {size} {totals.unit}"
                lines.append(f"{progress} Biggest {name:<6} found so far {found}")
            if sampled % _KEYS_PER_PROGRESS_LINE == 0:
                lines.append(f"{progress} Sampled {sampled} keys so far")
    average = name_bytes / max(sampled, 1)
    lines += _summary_heading(sampled)
    lines += [f"Total key length in bytes is {name_bytes} (avg len {average:.2f})", ""]
    lines += [
        f"Biggest {name:>6} found '{each.biggest_key}' has {each.biggest} {each.unit}"
        for name, each in types.items()
        if each.biggest_key
    ]
    lines.append("")
    for name, each in types.items():
        share, average = 100 * each.count / max(sampled, 1), each.total / max(each.count, 1)
        details = f"({share:05.2f}% of keys, avg size {average:.2f})"
        lines.append(f"{each.count} {name}s with {each.total} {each.unit} {details}")
    return lines


async def _measure(
    pipeline: Pipeline, keys: list[bytes], *, in_bytes: bool
) -> list[tuple[bytes, str, int]]:
    """Return the type and size of each key that still exists; an unknown size is 0."""
    names = {}
    for key, reply in zip(keys, await pipeline([[b"TYPE", key] for key in keys]), strict=True):
        if reply.is_error:
            raise KeyScanError(f"TYPE returned an error: {_text(reply)}")
        if _text(reply) != "none":
            names[key] = _text(reply)
    requests = {
        key: [b"MEMORY", b"USAGE", key] if in_bytes else [_SIZES[name][0], key]
        for key, name in names.items()
        if in_bytes or name in _SIZES
    }
    sizes = dict(zip(requests, map(_number, await pipeline(list(requests.values()))), strict=True))
    return [(key, name, sizes.get(key, 0)) for key, name in names.items()]


async def _find_hot_keys(pipeline: Pipeline, options: ScanOptions) -> list[str]:
    total_keys, lines = await _count_keys(pipeline), _heading("hot keys")
    hottest = [(0, "")] * HOT_KEYS_MAX  # (counter, key) in ascending order
    sampled = 0
    async for keys in _batches(pipeline, options):
        progress = _progress(sampled, total_keys)
        replies = await pipeline([[b"OBJECT", b"FREQ", key] for key in keys])
        for key, reply in zip(keys, replies, strict=True):
            if reply.is_error:
                raise KeyScanError(f"Error: {_text(reply)}")
            sampled, counter = sampled + 1, _number(reply)
            if sampled % _KEYS_PER_PROGRESS_LINE == 0:
                lines.append(f"{progress} Sampled {sampled} keys so far")
            if rank := bisect_left(hottest, (counter, "")):
                hottest.insert(rank, (counter, quote(key)))
                del hottest[0]
                found = f"'{quote(key)}' found so far with counter {counter}"
                lines.append(f"{progress} Hot key {found}")
    lines += _summary_heading(sampled)
    return lines + [
        f"hot key found with counter: {counter}\tkeyname: {name}"
        for counter, name in reversed(hottest)
        if counter
    ]


async def _batches(pipeline: Pipeline, options: ScanOptions) -> AsyncIterator[list[bytes]]:
    """Yield the keys of each SCAN reply, until the iteration is complete."""
    match = [] if options.pattern is None else [b"MATCH", options.pattern]
    cursor, scans = b"0", 0
    while cursor != b"0" or not scans:
        (reply,) = await pipeline([[b"SCAN", cursor, *match]])
        if reply.kind != ARRAY or reply.items is None or len(reply.items) != 2:
            raise KeyScanError(f"SCAN error: {_text(reply)}")
        cursor, scans = reply.items[0].text or b"0", scans + 1
        yield [each.text or b"" for each in reply.items[1].items or ()]
        if options.pause_s and (options.mode == "--scan" or scans % _SCANS_PER_PAUSE == 0):
            await unmocked.asyncio_sleep(options.pause_s)


async def _count_keys(pipeline: Pipeline) -> int:
    (reply,) = await pipeline([[b"DBSIZE"]])
    if reply.kind != INTEGER:
        raise KeyScanError(f"Couldn't determine DBSIZE: {_text(reply)}")
    return _number(reply)


def _heading(subject: str) -> list[str]:
    return [
        "",
        f"# Scanning the entire keyspace to find {subject} as well as",
        "# average sizes per key type.  You can use -i 0.1 to sleep 0.1 sec",
        "# per 100 SCAN commands (not usually needed).",
        "",
    ]


def _summary_heading(sampled: int) -> list[str]:
    return ["", "-------- summary -------", "", f"Sampled {sampled} keys in the keyspace!"]


def _progress(sampled: int, total: int) -> str:
    return f"[{100 * sampled / max(total, 1):05.2f}%]"


def _parse_seconds(word: bytes) -> float:
    try:
        seconds = float(word)
    except ValueError:
        seconds = math.nan
    if not 0 <= seconds < math.inf:
        problem = tr("-i needs a number of seconds, not {value}", value=quote(word))
        raise KeyScanError(error_line(problem))
    return seconds


def _unsupported(option: str) -> str:
    if get_close_matches(option, _MODES, cutoff=_TYPO_SIMILARITY):
        return tr(
            "{option} is not supported here; {usage}, or type help", option=option, usage=_usage()
        )
    return tr("{option} is not supported here; type help for the options that are", option=option)


def _usage() -> str:
    modes = join_list(_MODES, conjunction=False)
    return tr("use one of {modes}, optionally with --pattern PATTERN or -i SECONDS", modes=modes)


def _text(reply: Reply) -> str:
    return (reply.text or b"").decode(errors="replace")


def _number(reply: Reply) -> int:
    """Return an integer reply, or 0 for a key that was deleted or replaced meanwhile."""
    return int(reply.text or 0) if reply.kind == INTEGER else 0
