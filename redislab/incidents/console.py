"""The ops prompt: the commands for hosts, which are the same in every incident."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from fnmatch import fnmatchcase
from typing import TYPE_CHECKING

from redislab.i18n import ENGLISH, join_list, tr, tr_noop, trc, trn, use_language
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
        text: What it does, in English. `{name}` stands for the master's DNS name.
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


class Output(str):
    """A command's output in the player's language.

    Attributes:
        english: The same lines in English, in which a clue's pattern searches.
    """

    __slots__ = ("english",)
    english: str


def parse(line: str) -> tuple[Command, list[str]]:
    """Return the command of a line and its arguments; raise HostError if there is none."""
    words = line.split() or ["help"]
    for command in COMMANDS:
        if (arguments := command.arguments(words)) is not None:
            return command, arguments
    if usages := [x.usage for x in COMMANDS if x.usage.split()[0] == words[0].lower()]:
        raise HostError(tr("usage: {usages}", usages=" | ".join(usages)))
    raise HostError(
        tr(
            "no command {word!r} here. Type help, or choose a node's prompt for redis-cli.",
            word=words[0],
        )
    )


def _bilingual(run: Callable[..., str]) -> Callable[..., str]:
    """Make a command whose output can be a clue return an `Output`. It must be idempotent."""

    def run_in_both_languages(game: Game, *arguments: str) -> str:
        output = Output(run(game, *arguments))
        with use_language(ENGLISH):
            output.english = run(game, *arguments)
        return output

    return run_in_both_languages


def _help(game: Game) -> str:
    shown = [x for x in COMMANDS if uses_dns(game.lab) or not x.usage.startswith("dns")]
    width = max(len(each.usage) for each in shown)
    lines = [f"{each.usage:<{width}}  {tr(each.text, name=DNS_NAME)}" for each in shown]
    return "\n".join([*lines, tr("NAME is one of {names}.", names=_listed(_names(game)))])


@_bilingual
def _status(game: Game) -> str:
    def describe(name: str) -> str:
        if name in game.hosts.lost:
            return trc("process", "host unreachable")
        node = game.hosts.nodes.get(name)
        is_running = game.hosts.is_running(name)
        state = trc("process", "running") if is_running else trc("process", "stopped")
        return f"{state}  {node.host}:{node.port}" if node else state

    width = max(map(len, _names(game)))
    return "\n".join(f"{name:<{width}}  {describe(name)}" for name in _names(game))


def _log(game: Game, name: str) -> str:
    service = _service(game, name)
    text = service.log_text() if service else game.hosts.log(name)
    return "\n".join(text.splitlines()[-LOG_LINES:]) or tr("(the log is empty)")


@_bilingual
def _config(game: Game, name: str) -> str:
    service = _service(game, name)
    if service is None:
        return game.hosts.config(name).rstrip()
    lines = [
        f"{setting} {value}  # {' | '.join(service.choices[setting])}"
        for setting, value in service.file.items()
    ]
    return "\n".join(lines) or tr("({name} has no settings)", name=name)


def _set(game: Game, name: str, line: str) -> str:
    setting, _, value = line.partition(" ")
    if not value:
        raise HostError(tr('give {setting} a value; "" is the empty one', setting=setting))
    if service := _service(game, name):
        if setting not in service.choices:
            raise HostError(
                tr(
                    "{name} has no setting {setting!r}. `conf {name}` lists them.",
                    name=name,
                    setting=setting,
                )
            )
        if value not in service.choices[setting]:
            values = _listed(service.choices[setting])
            raise HostError(tr("{setting} is one of {values}", setting=setting, values=values))
        service.file[setting] = value
    else:
        kept = _lines_without(game, name, _identifying_words(line))
        game.hosts.put_config(name, "".join(f"{each}\n" for each in [*kept, line]))
    return tr("Saved. {name} reads the file when it starts.", name=name)


def _delete(game: Game, name: str, beginning: str) -> str:
    if _service(game, name):
        raise HostError(tr("the settings of {name} can only be set", name=name))
    kept = _lines_without(game, name, beginning.split())
    count = len(game.hosts.config(name).splitlines()) - len(kept)
    if not count:
        raise HostError(tr("no line in the file begins with {words!r}", words=beginning))
    game.hosts.put_config(name, "".join(f"{each}\n" for each in kept))
    return trn(
        "Deleted {count} line. {name} reads the file when it starts.",
        "Deleted {count} lines. {name} reads the file when it starts.",
        count,
        name=name,
    )


def _identifying_words(line: str) -> list[str]:
    """Return the first words of a directive, which a line that replaces it has too."""
    counts = {"client-output-buffer-limit": 2, "user": 2, "sentinel": 3}
    words = line.split()
    return words[: counts.get(words[0].lower(), 1)]


def _lines_without(game: Game, node: str, beginning: list[str]) -> list[str]:
    def plain(words: list[str]) -> list[str]:
        return [word.lower().strip("\"'").replace("slave", "replica") for word in words]

    if plain(beginning)[0] in _MANAGED:
        raise HostError(tr("the lab needs {setting} as it is", setting=beginning[0]))
    lines = game.hosts.config(node).splitlines()
    return [each for each in lines if plain(each.split()[: len(beginning)]) != plain(beginning)]


@_bilingual
def _list_files(game: Game, node: str) -> str:
    sizes = game.hosts.file_sizes(_node(game, node))
    return "\n".join(f"{size:>11,}  {path}" for path, size in sizes.items()) or tr("(no files)")


@_bilingual
def _disk_usage(game: Game, node: str) -> str:
    used = game.hosts.used_bytes(_node(game, node))
    size = game.hosts.disk_bytes.get(node, DISK_BYTES)
    free = max(size - used, 0)
    return tr(
        "size {size:,}  used {used:,}  free {free:,}  ({share:.0%} full)",
        size=size,
        used=used,
        free=free,
        share=1 - free / size,
    )


def _remove(game: Game, node: str, pattern: str) -> str:
    paths = [x for x in game.hosts.file_sizes(_node(game, node)) if fnmatchcase(x, pattern)]
    for path in paths or [pattern]:
        game.hosts.remove_file(node, path)
    return "\n".join(tr("removed {path}", path=path) for path in paths)


def _start(game: Game, name: str) -> str:
    if game.hosts.is_running(_known(game, name)):
        return tr("{name} is already running.", name=name)
    game.hosts.start(name)
    return tr("{name} is running.", name=name)


def _stop(game: Game, name: str) -> str:
    if game.hosts.stop(_known(game, name)):
        return tr("{name} is stopped.", name=name)
    return tr("{name} did not exit, and was killed.", name=name)


def _restart(game: Game, name: str) -> str:
    return f"{_stop(game, name)}\n{_start(game, name)}"


def _kill(game: Game, name: str) -> str:
    game.hosts.kill(_known(game, name))
    return tr("{name} is stopped.", name=name)


@_bilingual
def _dns(game: Game, node: str | None = None) -> str:
    if not uses_dns(game.lab):
        raise HostError(tr("the shop doesn't find its servers by a DNS name here"))
    if node is not None:
        game.hosts.dns = _node(game, node)
    return tr("{name} points to {node}", name=DNS_NAME, node=game.hosts.dns)


def _names(game: Game) -> list[str]:
    return [*game.hosts.nodes, *game.hosts.services]


def _listed(names: Iterable[str]) -> str:
    return join_list(names, conjunction=False)


def _known(game: Game, name: str) -> str:
    if name not in _names(game):
        names = _listed(_names(game))
        raise HostError(tr("there is no {name!r}; available: {names}", name=name, names=names))
    return name


def _service(game: Game, name: str) -> Service | None:
    return game.hosts.services.get(_known(game, name))


def _node(game: Game, name: str) -> str:
    if name not in game.hosts.nodes:
        names = _listed(game.hosts.nodes)
        raise HostError(tr("there is no node {name!r}; available: {names}", name=name, names=names))
    return name


COMMANDS = (
    Command("help", tr_noop("list these commands"), _help),
    Command("alert", tr_noop("show what is wrong right now"), lambda game: game.alert),
    Command("status", tr_noop("list the nodes and the applications"), _status),
    Command("log NAME", tr_noop("show the end of a log"), _log),
    Command("conf NAME", tr_noop("show a configuration file"), _config),
    Command("conf NAME set LINE...", tr_noop("replace or add a line in it"), _set),
    Command("conf NAME delete WORDS...", tr_noop("delete lines that begin so"), _delete),
    Command("df NODE", tr_noop("show the free disk space"), _disk_usage),
    Command("ls NODE", tr_noop("list the files in a node's directory"), _list_files),
    Command("rm NODE FILE", tr_noop("delete files; * is a wildcard"), _remove),
    Command("start NAME", tr_noop("start a process"), _start),
    Command("stop NAME", tr_noop("ask it to exit, and kill it if it doesn't"), _stop),
    Command("restart NAME", tr_noop("stop it and start it"), _restart),
    Command("kill NAME", tr_noop("end it at once, like kill -9"), _kill),
    Command("dns", tr_noop("show where {name} points"), _dns),
    Command("dns NODE", tr_noop("point it to another node"), _dns),
    Command("hint", tr_noop("get the next hint"), lambda game: game.next_hint()),
    Command(
        "check", tr_noop("test whether your repair lasts; ends the game"), lambda game: game.check()
    ),
    Command("give up", tr_noop("end the game, and see the cause"), lambda game: game.give_up()),
)
