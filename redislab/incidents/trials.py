"""Test an incident by playing it: doing nothing, the shortcuts, the fixes, and random commands."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from random import Random
from typing import TYPE_CHECKING

from redislab.i18n import ENGLISH, use_language
from redislab.incidents.check import RECOVERY_SECONDS, RESOLVED
from redislab.incidents.game import OPS, Game
from redislab.incidents.hosts import HostError
from redislab.incidents.incident import Clue, Incident
from redislab.incidents.mistakes import (
    PartError,
    check_calls,
    check_class,
    check_fields,
    is_list_of_text,
    place_of,
)
from redislab.labs.prompt.sessions import CliEntry

if TYPE_CHECKING:
    from redislab.labs.core.arguments import WorldName

WAITING_SECONDS = 120
RANDOM_COMMANDS = 36
SLOW_START_SECONDS, SLOW_TYPING_SECONDS = 60, 10
# The replies to a command that doesn't exist, or that names something that doesn't.
_TYPO_REPLY = re.compile(
    r"ERR ([Uu]nknown |wrong number of arguments|syntax error|No such master)"
    r"|^Error: (no command|usage|there is no |no line in |give |the (settings of|lab needs) "
    r"|the shop doesn't find |\S+ (has no setting|has no file|is one of) )"
)
# What a panicking operator might try, except FLUSHALL, after which no game could be won.
# "{}" stands for a node, an application or an address.
_OPS_LINES = ("restart {}", "restart {}", "stop {}", "start {}", "kill {}", "log {}", "dns {}")
_REDIS_LINES = (
    *("INFO", "BGSAVE", "BGREWRITEAOF", "CONFIG REWRITE", "MEMORY PURGE"),
    *("CLIENT KILL TYPE normal", "CLIENT KILL TYPE replica", "CLIENT PAUSE 2000 WRITE"),
    *("REPLICAOF NO ONE", "REPLICAOF {}", "FAILOVER", "CONFIG SET appendonly no"),
    *("CONFIG SET maxmemory 0", "CONFIG SET repl-timeout 300", "CONFIG SET timeout 5"),
    *("SENTINEL RESET *", "SENTINEL FLUSHCONFIG", "CLUSTER FAILOVER", "CLUSTER BUMPEPOCH"),
    *("CLUSTER RESET", "CLUSTER MEET {}"),
)


@dataclass(frozen=True)
class Trial:
    """One way to play an incident, and the outcome that a sound incident has for it.

    Attributes:
        name: What is played, such as "fix restart_the_shop".
        play: Plays it, and returns what is wrong with the outcome, or "".
        is_slow: Whether the player starts late and types slowly.
    """

    name: str
    play: Callable[[Game], str]
    is_slow: bool = False

    def run(self, incident: type[Incident], seed: int, world: WorldName = "sim") -> str:
        """Play a new game, and return what is wrong with the outcome, or ""."""
        kind = _SlowGame if self.is_slow else _CheckedGame
        # A fix may read the ops prompt's replies, and the report is for the command line.
        with use_language(ENGLISH), kind(incident, seed, world) as game:
            if self.is_slow:
                game.run_for(SLOW_START_SECONDS)
            problem = self.play(game)
            game.give_up()  # unless it has ended
            check_fields(game.incident)
            str(game.debrief)
            return problem


def trials(incident: type[Incident]) -> Iterator[Trial]:
    """Yield the trials of an incident.

    Raises:
        TypeError: A field has the wrong type, or a method is none.
    """
    check_class(incident)
    yield Trial("story", _read_story)
    yield Trial("waiting", _wait)
    for role, play in (("shortcut", _take_shortcut), ("fix", _apply_fix)):
        for move in incident(0).moves(role):
            yield Trial(f"{role} {move.name}", partial(play, move.name))
            yield Trial(f"slow {role} {move.name}", partial(play, move.name), is_slow=True)
    yield Trial("random", _type_at_random)


def check_repair(game: Game) -> str:
    """Have the game check a repair, and return what is wrong with the outcome, or ""."""
    deadline = game.lab.now + RECOVERY_SECONDS
    outcome, text = _finish(game)
    # The hit rate of a cache that is warming up can dip once more, so a player checks again.
    while not outcome and game.lab.now < deadline:
        outcome, text = _finish(game, deadline - game.lab.now)
    typed = "\n".join(f"{x.node}> {x.line}\n{(x.reply or '')[-300:]}" for _, x in game.commands)
    return "" if outcome == RESOLVED else f"the fix does not win:\n{typed}\n{text}"


class _CheckedGame(Game):
    """A game that raises `TypeError` where a player would get a crash or a garbled text."""

    def note(self, text: object) -> None:
        if not isinstance(text, str):
            raise TypeError(f"`game.note` takes a string, not {text!r}")
        super().note(text)

    def _create_incident(self, kind: Callable[[int], Incident], seed: int) -> Incident:
        incident = kind(seed)
        check_calls(incident)
        return incident

    def _stage(self) -> None:
        super()._stage()
        check_fields(self.incident)
        for service in self.hosts.services.values():
            for setting, values in service.choices.items():
                if not is_list_of_text(values):
                    problem = f"must give the setting {setting} a tuple of strings, not {values!r}"
                    raise PartError(type(self.incident), "prepare", problem)

    def _collect(self, clue: Clue) -> tuple[str, ...]:
        try:
            return super()._collect(clue)
        except (HostError, LookupError, ValueError) as error:
            problem = f"has `{clue.line}` at {clue.node}, which fails: {error}"
            raise PartError(type(self.incident), "clues", problem) from error


class _SlowGame(_CheckedGame):
    def type(self, node: str, line: str) -> CliEntry:
        self.run_for(SLOW_TYPING_SECONDS)
        return super().type(node, line)


def _read_story(game: Game) -> str:
    story = [each.time for each in game.moments if each.kind == "story"]
    alerts = [each.time for each in game.moments if each.kind == "alert"]
    _ = game.title, game.briefing, [game.next_hint() for _ in game.incident.hints()]
    game.give_up()
    assert game.debrief is not None, "the game has ended"
    found = [each.clue for each in game.debrief.evidence]
    if absent := [clue for clue in game.incident.clues() if clue not in found]:
        return f"`{absent[0].line}` at {absent[0].node} prints nothing like {absent[0].pattern!r}"
    if not story:
        return "`strike` notes no event, so the debrief has no story"
    if alerts[0] < story[0]:
        return "the alert fires before anything has happened"
    return "" if game.incident.moves("drill") else "there is no drill"


def _wait(game: Game) -> str:
    has_cleared = game.wait_until(lambda: not game.is_firing, WAITING_SECONDS)
    return "the alert clears by itself" if has_cleared else ""


def _take_shortcut(name: str, game: Game) -> str:
    getattr(game.incident, name)(game)
    for _, entry in game.commands:
        if _TYPO_REPLY.search(entry.reply or ""):
            return (
                f"{place_of(type(game.incident), name)}: `{entry.line}` is no command that works"
                f" here, so the shortcut `{name}` proves nothing: {entry.reply}"
            )
    outcome, text = _finish(game)
    return f"the shortcut wins without a cost:\n{text}" if outcome == RESOLVED else ""


def _apply_fix(name: str, game: Game) -> str:
    getattr(game.incident, name)(game)
    return check_repair(game)


def _type_at_random(game: Game) -> str:
    random = Random(f"commands/{game.incident.seed}")
    nodes = list(game.hosts.nodes.values())
    for _ in range(RANDOM_COMMANDS):
        if random.random() < 0.4:
            name = random.choice([*game.hosts.nodes, *game.hosts.services])
            game.type(OPS, random.choice(_OPS_LINES).format(name))
        else:
            node, other = random.choice(nodes), random.choice(nodes)
            game.type(node.name, random.choice(_REDIS_LINES).format(f"{other.host} {other.port}"))
        game.run_for(random.uniform(0.2, 2))
    _, text = _finish(game)
    return f"random commands win:\n{text}" if game.verdict and game.verdict.is_won else ""


def _finish(game: Game, seconds: float = RECOVERY_SECONDS) -> tuple[str, str]:
    """Ask for the check once the alert has cleared; return the outcome, if any, and the output."""
    game.wait_until_quiet(seconds)
    text = game.check()
    return ("" if game.verdict is None else game.verdict.outcome), text
