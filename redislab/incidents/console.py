"""The ops prompt: the commands for hosts, which are the same in every incident."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

from redislab.incidents.hosts import DISK_BYTES, DNS_NAME, HostError
from redislab.incidents.routes import uses_dns
from redislab.incidents.services import Service

if TYPE_CHECKING:
    from redislab.incidents.game import Game

LOG_LINES = 200
# The lab finds a node, its log and its files by these.
_MANAGED = frozenset(
    {"port", "bind", "dir", "logfile", "daemonize", "pidfile", "include", "unixsocket", "tls-port"}
    | {"loadmodule", "cluster-port", "bind-source-addr"}
)


@dataclass(frozen=True)
class Command:
    """A command of the ops prompt.

    Attributes:
        usage: Its words. Those in upper case are arguments, and "..." takes the rest of the line.
        text: What it does.
        run: Takes the game and the arguments, and returns the output.
    """

    usage: str
    text: str
    run: Callable[..., str]

    def arguments(self, words: list[str]) -> list[str] | None:
        """Return the arguments in a line's words, or None if they don't fit the usage."""
        expected = self.usage.split()
        if expected[-1].endswith("...") and len(words) > len(expected):
            last = len(expected) - 1
            words = [*words[:last], " ".join(words[last:])]
        if len(words) != len(expected):
            return None
        pairs = list(zip(expected, words, strict=True))
        if any(part != word.lower() for part, word in pairs if part.islower()):
            return None
        return [word for part, word in pairs if part.isupper()]


def parse(line: str) -> tuple[Command, list[str]]:
    """Return the command of a line and its arguments; raise HostError if there is none."""
    words = line.split() or ["help"]
    for command in COMMANDS:
        if (arguments := command.arguments(words)) is not None:
            return command, arguments
    if usages := [x.usage for x in COMMANDS if x.usage.split()[0] == words[0].lower()]:
        raise HostError(f"usage: {' | '.join(usages)}")
    raise HostError(
        f"no command {words[0]!r} here. Type help, or choose a node's prompt for redis-cli."
    )


def _help(game: Game) -> str:
    shown = [x for x in COMMANDS if uses_dns(game.lab) or not x.usage.startswith("dns")]
    width = max(len(each.usage) for each in shown)
    lines = [f"{each.usage:<{width}}  {each.text}" for each in shown]
    return "\n".join([*lines, f"NAME is one of {', '.join(_names(game))}."])


def _status(game: Game) -> str:
    def describe(name: str) -> str:
        if name in game.hosts.lost:
            return "host unreachable"
        node = game.hosts.nodes.get(name)
        address = f"  {node.host}:{node.port}" if node else ""
        return f"{'running' if game.hosts.is_running(name) else 'stopped'}{address}"

    width = max(map(len, _names(game)))
    return "\n".join(f"{name:<{width}}  {describe(name)}" for name in _names(game))


def _log(game: Game, name: str) -> str:
    service = _service(game, name)
    text = service.log_text() if service else game.hosts.log(name)
    return "\n".join(text.splitlines()[-LOG_LINES:]) or "(the log is empty)"


def _config(game: Game, name: str) -> str:
    service = _service(game, name)
    if service is None:
        return game.hosts.config(name).rstrip()
    lines = [
        f"{setting} {value}  # {' | '.join(service.choices[setting])}"
        for setting, value in service.file.items()
    ]
    return "\n".join(lines) or f"({name} has no settings)"


def _set(game: Game, name: str, line: str) -> str:
    setting, _, value = line.partition(" ")
    if not value:
        raise HostError(f'give {setting} a value; "" is the empty one')
    if service := _service(game, name):
        if setting not in service.choices:
            raise HostError(f"{name} has no setting {setting!r}. `conf {name}` lists them.")
        if value not in service.choices[setting]:
            raise HostError(f"{setting} is one of {', '.join(service.choices[setting])}")
        service.file[setting] = value
    else:
        kept = _lines_without(game, name, _identifying_words(line))
        game.hosts.put_config(name, "".join(f"{each}\n" for each in [*kept, line]))
    return f"Saved. {name} reads the file when it starts."


def _delete(game: Game, name: str, beginning: str) -> str:
    if _service(game, name):
        raise HostError(f"the settings of {name} can only be set")
    kept = _lines_without(game, name, beginning.split())
    count = len(game.hosts.config(name).splitlines()) - len(kept)
    if not count:
        raise HostError(f"no line in the file begins with {beginning!r}")
    game.hosts.put_config(name, "".join(f"{each}\n" for each in kept))
    return f"Deleted {count} line{'s' * (count > 1)}. {name} reads the file when it starts."


def _identifying_words(line: str) -> list[str]:
    """Return the first words of a directive, which a line that replaces it has too."""
    counts = {"client-output-buffer-limit": 2, "user": 2, "sentinel": 3}
    words = line.split()
    return words[: counts.get(words[0].lower(), 1)]


def _lines_without(game: Game, node: str, beginning: list[str]) -> list[str]:
    def plain(words: list[str]) -> list[str]:
        return [word.lower().strip("\"'").replace("slave", "replica") for word in words]

    if plain(beginning)[0] in _MANAGED:
        raise HostError(f"the lab needs {beginning[0]} as it is")
    lines = game.hosts.config(node).splitlines()
    return [each for each in lines if plain(each.split()[: len(beginning)]) != plain(beginning)]


def _list_files(game: Game, node: str) -> str:
    sizes = game.hosts.file_sizes(_node(game, node))
    return "\n".join(f"{size:>11,}  {path}" for path, size in sizes.items()) or "(no files)"


def _disk_usage(game: Game, node: str) -> str:
    used = game.hosts.used_bytes(_node(game, node))
    size = game.hosts.disk_bytes.get(node, DISK_BYTES)
    free = max(size - used, 0)
    return f"size {size:,}  used {used:,}  free {free:,}  ({1 - free / size:.0%} full)"


def _remove(game: Game, node: str, pattern: str) -> str:
    paths = [x for x in game.hosts.file_sizes(_node(game, node)) if fnmatchcase(x, pattern)]
    for path in paths or [pattern]:
        game.hosts.remove_file(node, path)
    return "\n".join(f"removed {path}" for path in paths)


def _start(game: Game, name: str) -> str:
    if game.hosts.is_running(_known(game, name)):
        return f"{name} is already running."
    game.hosts.start(name)
    return f"{name} is running."


def _stop(game: Game, name: str) -> str:
    if game.hosts.stop(_known(game, name)):
        return f"{name} is stopped."
    return f"{name} did not exit, and was killed."


def _restart(game: Game, name: str) -> str:
    return f"{_stop(game, name)}\n{_start(game, name)}"


def _kill(game: Game, name: str) -> str:
    game.hosts.kill(_known(game, name))
    return f"{name} is stopped."


def _dns(game: Game, node: str | None = None) -> str:
    if not uses_dns(game.lab):
        raise HostError("the shop doesn't find its servers by a DNS name here")
    if node is not None:
        game.hosts.dns = _node(game, node)
    return f"{DNS_NAME} points to {game.hosts.dns}"


def _names(game: Game) -> list[str]:
    return [*game.hosts.nodes, *game.hosts.services]


def _known(game: Game, name: str) -> str:
    if name not in _names(game):
        raise HostError(f"there is no {name!r}; available: {', '.join(_names(game))}")
    return name


def _service(game: Game, name: str) -> Service | None:
    return game.hosts.services.get(_known(game, name))


def _node(game: Game, name: str) -> str:
    if name not in game.hosts.nodes:
        raise HostError(f"there is no node {name!r}; available: {', '.join(game.hosts.nodes)}")
    return name


COMMANDS = (
    Command("help", "list these commands", _help),
    Command("alert", "show what is wrong right now", lambda game: game.alert),
    Command("status", "list the nodes and the applications", _status),
    Command("log NAME", "show the end of a log", _log),
    Command("conf NAME", "show a configuration file", _config),
    Command("conf NAME set LINE...", "replace or add a line in it", _set),
    Command("conf NAME delete WORDS...", "delete lines that begin so", _delete),
    Command("df NODE", "show the free disk space", _disk_usage),
    Command("ls NODE", "list the files in a node's directory", _list_files),
    Command("rm NODE FILE", "delete files; * is a wildcard", _remove),
    Command("start NAME", "start a process", _start),
    Command("stop NAME", "ask it to exit, and kill it if it doesn't", _stop),
    Command("restart NAME", "stop it and start it", _restart),
    Command("kill NAME", "end it at once, like kill -9", _kill),
    Command("dns", f"show where {DNS_NAME} points", _dns),
    Command("dns NODE", "point it to another node", _dns),
    Command("hint", "get the next hint", lambda game: game.next_hint()),
    Command("check", "test whether your repair lasts; ends the game", lambda game: game.check()),
    Command("give up", "end the game, and see the cause", lambda game: game.give_up()),
)
