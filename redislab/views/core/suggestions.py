"""The commands that a prompt suggests: which ones apply now, and which have done their job."""

from collections.abc import Callable, Iterable, Sequence

from redislab.labs.lab import Lab
from redislab.labs.prompt.sessions import CliEntry, request_words

type Suggestion = tuple[str, str]
"""A node, and a command line for it."""

_NAMES_A_NODE = frozenset({"REPLICAOF", "SLAVEOF", "CLUSTER MEET"})
"""The commands that answer OK whether or not anybody listens at the address that follows."""


def is_possible(lab: Lab, suggestion: Suggestion) -> bool:
    """Return whether no node that a command involves is dead. A frozen one is worth trying."""
    node, line = suggestion
    words = [each.decode(errors="replace") for each in request_words(line)]
    address = words[-2:] if " ".join(words[:-2]).upper() in _NAMES_A_NODE else []
    named = [name for name, each in lab.nodes.items() if [each.host, str(each.port)] == address]
    return not any(lab.roles.is_dead(name) for name in (node, *named) if name in lab.nodes)


class Ticks:
    """Decides which suggestions have been carried out since they were last offered.

    Attributes:
        purpose: Returns whether a command has done what it was suggested for. By default, that is
            any reply but an error.
    """

    def __init__(self) -> None:
        self.purpose: Callable[[CliEntry], bool] = lambda entry: entry.has_succeeded
        self._typed_before: dict[Suggestion, int] = {}

    def update(self, offered: Sequence[Suggestion], transcript: Iterable[CliEntry]) -> list[bool]:
        """Return whether each suggestion has earned its tick."""
        entries = list(transcript)
        typed = {each: [x for x in entries if (x.node, x.line) == each] for each in offered}
        self._typed_before = {
            each: min(self._typed_before.get(each, len(found)), len(found))
            for each, found in typed.items()
        }
        return [any(map(self.purpose, typed[x][self._typed_before[x] :])) for x in offered]
