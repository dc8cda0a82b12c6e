"""`Incident`: the base class of a story in which a system breaks and a player repairs it."""

from __future__ import annotations

import inspect
import re
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from random import Random
from types import ModuleType
from typing import TYPE_CHECKING, Any, ClassVar

from redislab.i18n import tr, tr_label

if TYPE_CHECKING:
    from redislab.incidents.game import Game
    from redislab.labs.core.arguments import WorldName
    from redislab.labs.lab import Lab

_ROLE = "incident_role"
_CATALOG = "redislab.incidents.catalog."


class DrillError(Exception):
    """A drill could not be done, or has found a fault. The message is a sentence for the player."""


@dataclass(frozen=True)
class Report:
    """A public account of the same failure.

    Attributes:
        title: What the link says.
        url: Its address.
    """

    title: str
    url: str


@dataclass(frozen=True)
class Clue:
    """A command whose output pointed to the cause when the player was paged.

    Attributes:
        node: The prompt to type it at: a node's name, or "ops".
        line: The command. It must not change anything.
        pattern: A regular expression that finds the lines of the output that matter.
        meaning: What those lines tell an operator.

    Raises:
        ValueError: The pattern is not a regular expression.
    """

    node: str
    line: str
    pattern: str
    meaning: str

    def __post_init__(self) -> None:
        try:
            re.compile(self.pattern)
        except re.error as error:
            raise ValueError(
                f"the clue `{self.line}` at {self.node} has a bad pattern {self.pattern!r}: {error}"
            ) from None


@dataclass(frozen=True)
class Move:
    """A drill, a fix or a shortcut.

    Attributes:
        name: The name of its method.
        text: Its docstring, in the player's language.
        play: The method.
    """

    name: str
    text: str
    play: Callable[[Game], None]


def drill[MethodT: Callable[..., None]](method: MethodT) -> MethodT:
    """Mark a method as a stress that the repaired system must survive, such as a restart."""
    return _with_role(method, "drill")


def fix[MethodT: Callable[..., None]](method: MethodT) -> MethodT:
    """Mark a method as one way to win. The trials play it, and the debrief describes it."""
    return _with_role(method, "fix")


def shortcut[MethodT: Callable[..., None]](method: MethodT) -> MethodT:
    """Mark a method as a tempting move that must fail, or pass only with a stated cost."""
    return _with_role(method, "shortcut")


class Incident(ABC):
    """A failure, and what counts as its repair. Subclasses add drills, fixes and shortcuts.

    Args:
        seed: Selects the nodes and the numbers of this game.

    Attributes:
        name: The incident's name in links and on the command line.
        title: The symptom. It must not give the cause away.
        briefing: What the player knows about the system. `build` may add what varies.
        lesson: The path of the lesson that explains the cause, without its extension.
        reports: Public accounts of the same failure.
        losses_tolerated: How many lost orders are a cost rather than a failure. The default is a
            few seconds' worth.
        file_format: Set it to 2. An incident of format 1 has its simulated nodes at 127.0.0.1,
            which its clues may quote.
        seed: The seed, also for the lab.
        random: The source of what varies with the seed, besides `rotated`.
    """

    name: ClassVar[str]
    title: ClassVar[str]
    briefing: str
    lesson: ClassVar[str] = ""
    reports: ClassVar[Sequence[Report]] = ()
    losses_tolerated: ClassVar[int] = 10
    file_format: ClassVar[int] = 1

    def __init__(self, seed: int) -> None:
        self.seed = seed
        self.random = Random(f"{self.name}/{seed}")

    def rotated[ItemT](self, items: Iterable[ItemT]) -> list[ItemT]:
        """Return the items with another one first for each next seed; seed 1 keeps the order."""
        listed = list(items)
        first = (self.seed - 1) % len(listed)
        return listed[first:] + listed[:first]

    @abstractmethod
    def build(self, world: WorldName) -> Lab:
        """Return the lab, healthy but with its weakness."""

    def prepare(self, game: Game) -> None:  # noqa: B027 - optional
        """Add data and services before the shop opens."""

    @abstractmethod
    def strike(self, game: Game) -> None:
        """Cause the failure. The player is paged once its symptoms last."""

    def symptoms(self, game: Game) -> list[str]:
        """Return what the monitoring reports besides failed requests, from `game.samples` alone."""
        return []

    def costs(self, game: Game) -> list[str]:
        """Return what the repair has given up, besides the settings that every check covers."""
        return []

    @abstractmethod
    def hints(self) -> list[str]:
        """Return the hints, from a nudge to almost the answer."""

    @abstractmethod
    def clues(self) -> list[Clue]:
        """Return the evidence for the cause."""

    @abstractmethod
    def cause(self) -> str:
        """Return what went wrong, with the nodes and the numbers of this game."""

    def moves(self, role: str) -> list[Move]:
        """Return the methods marked as "drill", "fix" or "shortcut", in the order of the file."""
        names = dict.fromkeys(name for each in type(self).__mro__[::-1] for name in vars(each))
        marked = [name for name in names if _role_of(getattr(type(self), name, None)) == role]
        methods = {name: getattr(self, name) for name in marked}
        return [
            Move(name, translate(type(self), " ".join(str(method.__doc__).split())), method)
            for name, method in methods.items()
        ]


def translate(incident: type[Incident], text: str) -> str:
    """Translate a title, a briefing or a docstring. An instructor's own text stays as it is."""
    return tr(text) if incident.__module__.startswith(_CATALOG) else tr_label(text)


def incident_in(module: ModuleType) -> type[Incident]:
    """Return the incident that a module defines.

    Raises:
        ValueError: It defines none or several, or the incident is incomplete.
    """
    found = [
        each
        for _, each in inspect.getmembers(module, inspect.isclass)
        if issubclass(each, Incident) and each.__module__ == module.__name__
    ]
    if len(found) != 1:
        raise ValueError(f"expected one subclass of Incident in the file, but found {len(found)}")
    missing = [name for name in ("name", "title", "briefing") if not hasattr(found[0], name)]
    if missing := missing + sorted(found[0].__abstractmethods__):
        raise ValueError(f"{found[0].__name__} lacks {', '.join(missing)}")
    return found[0]


def _with_role[MethodT: Callable[..., None]](method: MethodT, role: str) -> MethodT:
    if not method.__doc__:
        raise ValueError(f"the {role} {method.__name__} needs a docstring, which players read")
    if inspect.iscoroutinefunction(method):
        raise ValueError(f"the {role} {method.__name__} can't be async; use `game.lab.run` in it")
    setattr(method, _ROLE, role)
    return method


def _role_of(member: Any) -> str:
    return str(getattr(member, _ROLE, ""))
