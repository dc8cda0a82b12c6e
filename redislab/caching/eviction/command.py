"""`redislab cache-size`: print the hit rate that each cache size would get on a trace."""

import argparse
import sys
import time
from collections.abc import Iterator, Sequence

from redislab.caching.eviction.curve import MissRatioCurve, miss_ratio_curve
from redislab.caching.eviction.policies import belady_hits, fifo_hits
from redislab.caching.eviction.streams import TraceError
from redislab.caching.eviction.trace import FORMATS, Trace, read_trace
from redislab.textfiles import encoding_name

_EPILOG = """\
A trace is MONITOR output, a key per line, a table (CSV, TSV and the like), a JSON
object per line, binary keys, or libCacheSim's oracleGeneral. It may be packed with
gzip, bz2, xz, zip, tar or zstd. Only reads count, if the trace says which they are.
Limits: 50 million requests, 10 million distinct keys, 4 GiB unpacked, 16 MiB per line.

examples:
  redis-cli MONITOR | head -n 1000000 > trace.txt
  redislab cache-size trace.txt --target 90 --bytes-per-key 350
  redislab cache-size requests.csv.gz --column url --sizes 1000 5000 --compare
"""


def main(argv: list[str]) -> int:
    """Run the command, and return 0, or 1 if the target is out of reach, or 2 for bad input."""
    options = _parser().parse_args(argv)
    progress = _Progress()
    try:
        trace = read_trace(
            sys.stdin.buffer if options.trace == "-" else options.trace,
            column=options.column,
            format=options.format,
            header=options.header,
            op_column=options.op_column,
            count_column=options.count_column,
            encoding=options.encoding,
            progress=lambda count: progress.show(f"reading: {count:,} requests"),
        )
        curve = miss_ratio_curve(
            trace, progress=lambda share: progress.show(f"computing the curve: {share:.0%}")
        )
        rows = list(_rows(trace, curve, options, progress))
    except (TraceError, OSError) as error:
        progress.clear()
        cause = getattr(error, "strerror", None) or error
        sys.stderr.write(f"redislab cache-size: {options.trace}: {cause}\n")
        return 2
    except KeyboardInterrupt:
        progress.clear()
        return 130
    progress.clear()
    encoding = sys.stdout.encoding or "utf-8"  # a key may have letters that the locale lacks
    description = str(trace).encode(encoding, "backslashreplace").decode(encoding)
    sys.stdout.write(f"{description}\n\n{_aligned(rows)}\n")
    if options.target is None:
        return 0
    try:
        size = curve.size_for(options.target / 100)
    except ValueError as error:
        sys.stderr.write(f"redislab cache-size: {error}\n")
        return 1
    memory = f" ({_memory(size * options.bytes_per_key)})" if options.bytes_per_key else ""
    sys.stdout.write(f"\nKeys needed for {options.target:g}% hits with LRU: {size:,}{memory}\n")
    return 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="redislab cache-size",
        description="Print the hit rate of an exact LRU cache of each size on a trace.",
        epilog=_EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("trace", help="the trace file, or - for standard input")
    add("--column", help="the name or number (from 1) of the key's column; a+b joins two")
    add(
        "--op-column",
        metavar="COLUMN",
        help="the column with get, set and so on, or none; op=0,1 names the reads",
    )
    add("--count-column", metavar="COLUMN", help="the column with requests per row, or none")
    add("--format", choices=FORMATS, default="auto", help="the format, if detection gets it wrong")
    add("--encoding", type=encoding_name, metavar="NAME", help="such as gbk, if the guess is wrong")
    add("--header", action=argparse.BooleanOptionalAction, help="whether row 1 names the columns")
    add("--sizes", nargs="+", type=_count, metavar="KEYS", help="the cache sizes to list")
    add("--target", type=_percentage, metavar="PERCENT", help="find the size for this hit rate")
    add("--bytes-per-key", type=_count, metavar="BYTES", help="also show memory; see MEMORY USAGE")
    add("--compare", action="store_true", help="add the hits of FIFO and of Belady's optimum")
    return parser


def _count(text: str) -> int:
    if not (text.isdecimal() and len(text) < 16 and int(text)):
        raise argparse.ArgumentTypeError(f"expected a whole number such as 5000, not {text!r}")
    return int(text)


def _percentage(text: str) -> float:
    try:
        percent = float(text.removesuffix("%"))
    except ValueError:
        percent = 0
    if not 1 < percent <= 100:  # 0.9 more likely means 90%
        raise argparse.ArgumentTypeError(f"expected a percentage such as 90, not {text!r}")
    return percent


def _rows(
    trace: Trace, curve: MissRatioCurve, options: argparse.Namespace, progress: _Progress
) -> Iterator[list[str]]:
    """Yield the table's headings, and then a row for each size."""
    others = {"FIFO hits": fifo_hits, "Belady hits": belady_hits} if options.compare else {}
    memory = ["memory"] if options.bytes_per_key else []
    yield ["keys", *memory, "hit rate", "miss ratio", "LRU hits", *others]
    for size in options.sizes or curve.round_sizes():
        progress.show(f"comparing policies at {size:,} keys")
        yield [
            f"{size:,}",
            *(_memory(size * options.bytes_per_key) for _ in memory),
            f"{curve.hit_rate(size):.2%}",
            f"{curve.miss_ratio(size):.2%}",
            f"{curve.hits(size):,}",
            *(f"{count_hits(trace, size):,}" for count_hits in others.values()),
        ]


def _memory(size: int) -> str:
    scale, unit = (2**30, "GiB") if size >= 2**30 else (2**20, "MiB")
    return f"{size / scale:,.2f} {unit}"


def _aligned(rows: Sequence[Sequence[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "\n".join("  ".join(map(str.rjust, row, widths, strict=True)) for row in rows)


class _Progress:
    """A status on standard error: rewritten in place on a terminal, and in a log, a line each."""

    def __init__(self) -> None:
        self._is_terminal = sys.stderr.isatty()
        self._shown_at = time.monotonic()

    def show(self, text: str) -> None:
        if time.monotonic() - self._shown_at >= (0.2 if self._is_terminal else 2):
            self._shown_at = time.monotonic()
            sys.stderr.write(f"\r{text:50}" if self._is_terminal else f"{text}\n")
            sys.stderr.flush()

    def clear(self) -> None:
        if self._is_terminal:
            sys.stderr.write(f"\r{'':50}\r")
