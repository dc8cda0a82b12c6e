"""`redislab up --incident`: play an incident on real ports, in a terminal."""

import argparse
import os
import re
import secrets
import sys
from contextlib import ExitStack, suppress
from queue import Empty, Queue

from redislab.deployment.signals import Signals
from redislab.deployment.terminal import paragraph, progress, read_lines, show
from redislab.incidents.catalog import incidents
from redislab.incidents.debrief import clock_text
from redislab.incidents.game import LINE_CHARACTERS_MAX, OPS, TIME_LIMIT_SECONDS, Game
from redislab.incidents.incident import Incident
from redislab.incidents.loading import describe_error, load_incident
from redislab.labs.cluster.lab import ClusterLab
from redislab.worlds.base import WorldError

WON, NOT_WON, ERROR = 0, 1, 2
_STDIN = 0
_POLL_SECONDS = 0.05
_RANDOM_SEEDS = 10_000
_PROMPT = f"{OPS}> "
_WAIT_USAGE = "wait SECONDS"
_WAIT_HELP = f"{_WAIT_USAGE} lets time pass before the next command, for input from a pipe."
_DEBRIEF_NOTE = (
    "This debrief lists only what you typed at the ops prompt. Commands from your own redis-cli"
    " are not in it."
)
_DESCRIPTION = f"""\
Play an incident on real ports of this machine. After up to a few minutes of
staging, you get the briefing, the alert and a redis-cli command line for each
node, to use in another terminal. This one becomes the ops prompt, for logs,
configuration files, disks and restarts; `help` lists its commands.

`check` tests your repair, and prints the debrief. Ctrl-C and the end of the
input give up. The game lasts at most {TIME_LIMIT_SECONDS // 60} minutes, and then removes its
servers and their files.
"""
_EPILOG = """\
The exit code is 0 if you resolved the incident, 1 if not, and 2 for an error.
A file is run as Python, so play only files that you trust.

examples:
  redislab up --incident list
  redislab up --incident readonly --seed 7 --world redis
  redislab up --incident my_incident.py
  printf 'log shop\\nrestart shop\\nwait 10\\ncheck\\n' | redislab up --incident readonly
"""


def main(argv: list[str]) -> int:
    """Run `redislab up --incident`.

    Returns:
        0 if the player has resolved the incident, 1 if not, and 2 if it could not be played.
    """
    options = _parse(argv)
    if options.incident == "list":
        available = incidents()
        width = max(map(len, available))
        show("\n".join(f"{name:<{width}}  {each.title}" for name, each in available.items()))
        return 0
    try:
        incident = load_incident(options.incident)
    except ValueError as error:
        return _fail(str(error))
    try:
        return _run(incident, options)
    except (OSError, WorldError) as error:
        return _fail(str(error))
    except Exception as error:  # an author's code can raise anything
        return _fail(describe_error(error, incident))


class OpsPrompt:
    """Runs a game's clock and the player's commands, and reports alerts and drills as they come.

    Args:
        game: The game.
        is_interactive: Whether a person is typing. Otherwise each command is echoed.
    """

    def __init__(self, game: Game, *, is_interactive: bool) -> None:
        self._game = game
        self._is_interactive = is_interactive
        self._is_prompting = False
        self._alert = game.alert
        self._drill = game.drill

    def run(self, lines: Queue[str | None]) -> None:
        """Play until the game or the input has ended."""
        self._game.listeners.append(self._report_changes)
        try:
            while (line := self._next_line(lines)) is not None:
                if line.strip():
                    self._execute(line.strip())
        finally:
            self._game.listeners.remove(self._report_changes)

    def _next_line(self, lines: Queue[str | None]) -> str | None:
        if self._is_interactive and self._game.debrief is None:
            show(_PROMPT, end="")
            self._is_prompting = True
        try:
            while self._game.debrief is None:
                self._game.run_for(_POLL_SECONDS)
                with suppress(Empty):
                    return lines.get_nowait()
            return None
        finally:
            self._is_prompting = False

    def _execute(self, line: str) -> None:
        if len(line) > LINE_CHARACTERS_MAX:
            show(f"Error: a line has at most {LINE_CHARACTERS_MAX:,} characters")
            return
        if not self._is_interactive:
            show(f"{_PROMPT}{line}")
        command, *arguments = line.lower().split()
        if command == "wait":
            self._wait(" ".join(arguments))
            return
        with progress(f"{command} is running"):
            reply = self._game.type(OPS, line).reply
        if self._game.debrief is None:  # otherwise the debrief begins with the reply
            show(f"{reply}\n{_WAIT_HELP}" if [command, *arguments] == ["help"] else str(reply))

    def _wait(self, seconds: str) -> None:
        if re.fullmatch(r"[0-9]{1,4}", seconds):
            self._game.wait_until(lambda: self._game.debrief, int(seconds))
        else:
            show(f"Error: usage: {_WAIT_USAGE}, with a whole number below 10000")

    def _report_changes(self) -> None:
        game = self._game
        news = [] if game.drill == self._drill else [f"Drill: {game.drill}"]
        self._drill = game.drill
        is_settled = bool(game.symptoms) or not game.is_firing
        if is_settled and _without_figures(game.alert) != _without_figures(self._alert):
            self._alert = game.alert
            news.append(f"ALERT: {game.alert}" if game.is_firing else game.alert)
        for text in news:
            line = f"[{clock_text(game.lab.now - game.paged_at)}] {text}"
            show(f"\n{line}\n{_PROMPT}" if self._is_prompting else f"{line}\n", end="")


def introduction(game: Game) -> str:
    """Return what the player reads when paged: the briefing, the alert, and how to connect."""
    flags = " -c" if isinstance(game.lab, ClusterLab) else ""
    width = max(map(len, game.hosts.nodes))
    commands = [
        f"  {name:<{width}}  redis-cli{flags} -h {node.host} -p {node.port}"
        for name, node in game.hosts.nodes.items()
        if name not in game.hosts.lost
    ]
    parts = [
        game.incident.title,
        paragraph(game.incident.briefing),
        paragraph(f"ALERT: {game.alert}"),
        "\n".join(["In another terminal:", *commands]),
        paragraph(
            f"You have {TIME_LIMIT_SECONDS // 60} minutes. Here, `help` lists the commands for"
            " logs, files and restarts, `check` tests your repair, and Ctrl-C gives up."
        ),
    ]
    return "\n\n".join(parts)


def _run(incident: type[Incident], options: argparse.Namespace) -> int:
    game = None
    with Signals() as signals, ExitStack() as running:
        with suppress(KeyboardInterrupt), signals.interrupting():
            show(
                f"redislab: staging {incident.name} with --seed {options.seed} in the world"
                f" {options.world}, in real time"
            )
            with progress("staging"):
                game = running.enter_context(Game(incident, options.seed, options.world))
            show(f"\n{introduction(game)}\n")
            # A character has up to four bytes, so a line that is cut off is still too long.
            lines = read_lines(_STDIN, 4 * (LINE_CHARACTERS_MAX + 1))
            OpsPrompt(game, is_interactive=os.isatty(_STDIN)).run(lines)
        if game is None:
            return NOT_WON
        game.give_up()
        show(f"\n{game.debrief}\n\n{paragraph(_DEBRIEF_NOTE)}")
        return WON if game.verdict and game.verdict.is_won else NOT_WON


def _without_figures(alert: str) -> str:
    """Return an alert without its measurements, which change every second; names keep theirs."""
    return re.sub(r"(?<![\w-])\d[\d,.]*", "", alert)


def _fail(message: str) -> int:
    sys.stderr.write(f"redislab up: {message}\n")
    return ERROR


def _parse(argv: list[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="redislab up",
        usage="%(prog)s --incident NAME_OR_FILE [--seed N] [--world {live,redis}]",
        description=_DESCRIPTION,
        epilog=_EPILOG,
        formatter_class=argparse.RawDescriptionHelpFormatter,
        allow_abbrev=False,
    )
    add = parser.add_argument
    add(
        "--incident",
        nargs="?",  # so that `--incident --help` works
        metavar="NAME_OR_FILE",
        help="an incident of the book, the path of a .py file, or `list` for the names",
    )
    add("--seed", type=int, metavar="N", help="selects the nodes and numbers (default: random)")
    add(
        "--world",
        choices=("live", "redis"),
        help="redislab's own servers, or the real programs (default: live)",
    )
    options, unknown = parser.parse_known_args(argv)
    if unknown:
        parser.error(f"--incident takes only --seed and --world, not: {' '.join(unknown)}")
    if not options.incident:
        parser.error("--incident needs a name or a file; `--incident list` lists the names")
    if options.incident == "list" and (options.seed is not None or options.world):
        parser.error("`--incident list` takes no other option")
    if options.seed is None:
        options.seed = secrets.randbelow(_RANDOM_SEEDS)
    options.world = options.world or "live"
    return options
