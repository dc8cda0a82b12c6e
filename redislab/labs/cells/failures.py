"""Track what a notebook's failed cells have left unfinished, for the cells that build on them."""

from collections.abc import Set as AbstractSet
from dataclasses import dataclass


@dataclass(frozen=True)
class Failure:
    """A cell that raised an error or was interrupted.

    Attributes:
        cell: Its ID.
        source: Its code.
        origin: What identifies the lab that it used, or None.
    """

    cell: str
    source: str
    origin: object


class Failures:
    """The failures that still matter.

    A variable is in doubt until a cell assigns it again without using one that is in doubt. A lab
    is in doubt until the next experiment on it. Both end when the failed cell succeeds.
    """

    def __init__(self) -> None:
        self._by_variable: dict[str, Failure] = {}
        self._on_labs: list[Failure] = []

    def behind(self, cell: str, reads: AbstractSet[str], origin: object) -> Failure | None:
        """Return the failure of another cell on whose variables or lab this one builds."""
        found = [self._by_variable[name] for name in sorted(reads & self._by_variable.keys())]
        found += [each for each in self._on_labs if each.origin is origin]
        return next((each for each in found if each.cell != cell), None)

    def add(self, failure: Failure, assigns: AbstractSet[str]) -> None:
        """Record that a cell has failed, so that it may not have assigned these variables."""
        self._by_variable |= dict.fromkeys(assigns, failure)
        if failure.origin is not None:
            self._on_labs.append(failure)

    def add_success(
        self,
        cell: str,
        source: str,
        origin: object,
        reads: AbstractSet[str],
        assigns: AbstractSet[str],
    ) -> None:
        """Record that a cell has succeeded."""
        # The hidden cells that show an experiment's results all begin with a comment.
        tested = None if source.startswith("#") else origin
        self._on_labs = [x for x in self._on_labs if x.cell != cell and x.origin is not tested]
        cause = self.behind(cell, reads, None)
        self._by_variable = {
            name: each
            for name, each in self._by_variable.items()
            if each.cell != cell and name not in assigns
        }
        if cause:
            self._by_variable |= dict.fromkeys(assigns, cause)
