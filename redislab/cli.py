"""The `redislab` command line, whose subcommands are listed in `COMMANDS`.

Each subcommand is in its own module, which is imported on demand. Those that emulate another
program accept that program's options.
"""

import re
import sys
from collections.abc import Callable, Iterator
from difflib import get_close_matches
from importlib import import_module
from itertools import takewhile

from redislab import __version__
from redislab.wire.plaintext import find_smart_quotes, with_code_point

# For each subcommand: the module with its `main(argv)`, and a one-line description.
COMMANDS = {
    "up": ("redislab.deployment.command", "start a topology to test an application against"),
    "server": ("redislab.cluster.main", "run a Redis server, like redis-server"),
    "sentinel": ("redislab.sentinel.main", "monitor and fail over, like redis-sentinel"),
    "proxy": ("redislab.ring.proxy.main", "shard keys, like nutcracker (twemproxy)"),
    "chaos": ("redislab.chaos.command", "inject random faults and check invariants"),
    "benchmark": ("redislab.benchmark", "benchmark a server, like redis-benchmark"),
    "sheets": ("redislab.sheets.cli.command", "generate and grade exercise sheets"),
    "cache-size": ("redislab.caching.eviction.command", "size a cache from a trace of requests"),
    "incident-test": ("redislab.deployment.incident_trials", "test an incident by playing it"),
}
# These hold both ends of every connection of a lab, so they need many file descriptors.
_RUN_LABS = frozenset({"up", "chaos", "incident-test"})
_EXAMPLES = """
Try it:
  redislab server --port 6380          start a node, then in another terminal:
  redis-cli -p 6380 set greeting hello
  redislab benchmark -p 6380 -t set,get -n 100000 -q
  redislab sentinel sentinel.conf      monitor masters; --help lists the directives
  redislab up -- npm test              run tests with REDIS_URL, and a control port for faults
  redislab up --incident list          list the incidents that you can play in a terminal

`redislab <command> --help` shows the options of a command.
"""


def main(argv: list[str] | None = None) -> int:
    """Run the `redislab` command line.

    Args:
        argv: The arguments without the program name. Defaults to `sys.argv[1:]`.

    Returns:
        The exit code; 2 for an unknown command.
    """
    args = sys.argv[1:] if argv is None else argv
    if args[:1] == ["help"] and args[1:2] and args[1] in COMMANDS:
        args = [args[1], "--help"]
    if not args or args[0] in {"-h", "--help", "help"}:
        print(_usage(), end="")
        return 0
    if args[0] in {"-v", "-V", "--version", "version"}:
        print(f"redislab {__version__}")
        return 0
    name = args[0].lower()
    if name == "server" and "--sentinel" in args:
        name = "sentinel"  # like `redis-server sentinel.conf --sentinel`
    chosen = COMMANDS.get(name)
    if chosen is None:
        suggestion = "".join(
            f" Did you mean '{each}'?" for each in get_close_matches(name, COMMANDS, 1)
        )
        message = f"redislab: unknown command '{name}'.{suggestion}"
        print(f"{message}\n\n{_usage()}", end="", file=sys.stderr)
        return 2
    # What follows `--` is another program's command line.
    for hint in typographic_hints(list(takewhile(lambda word: word != "--", args[1:]))):
        print(f"redislab: {hint}", file=sys.stderr)
    if name in _RUN_LABS:
        from redislab.worlds.real import descriptors

        descriptors.raise_limit()
    run: Callable[[list[str]], int] = import_module(chosen[0]).main
    code = run(args[1:])
    if code and name in {"server", "sentinel"}:
        for hint in option_syntax_hints(args[1:]):
            print(f"redislab: {hint}", file=sys.stderr)
    return code


def typographic_hints(args: list[str]) -> Iterator[str]:
    """Yield hints about Unicode dashes and quotes that were used instead of ASCII ones.

    They come from web pages and word processors, and shells pass them through unchanged.
    """
    for word in args:
        dashes = re.match("[\u2010-\u2015\u2212]+-*(?=[A-Za-z])", word)
        if dashes is not None:
            plain = word[dashes.end() :]
            hyphens = "-" if len(plain) == 1 else "--"
            yield (
                f"{word} begins with {with_code_point(word[0])}, "
                f"which is not a hyphen: write {hyphens}{plain}"
            )
        quotes = find_smart_quotes(word.encode("utf-8", "surrogateescape"))
        if quotes is not None:
            yield f"{quotes.reason} and is taken literally: write '{quotes.value}'"


def option_syntax_hints(args: list[str]) -> Iterator[str]:
    """Yield hints with the correct syntax for commonly miswritten server options."""
    for before, word, after in zip(["", *args], args, [*args[1:], ""], strict=False):
        name, equals, value = word.partition("=")
        if before.startswith("--"):
            continue  # the value of the previous option
        if word == "-p":
            yield f"to set the port, use --port {after or 6380}"
        elif word.isdecimal() and not before:
            yield f"to set the port, use --port {word}"
        elif word == "--user" and " " in after:
            yield f"pass the name and each rule as separate arguments: --user {after}"
        elif word == "--sentinel" and not before and after and not after.startswith("-"):
            yield f"the file comes first: redislab server {after} --sentinel"
        elif equals and name.startswith("--"):
            yield f"use a space instead of '=': {name} {value}"


def _usage() -> str:
    lines = ["Usage: redislab <command> [options]", "", "Commands:"]
    lines += [f"  {name:<14} {text}" for name, (_, text) in COMMANDS.items()]
    return "\n".join(lines) + "\n" + _EXAMPLES
