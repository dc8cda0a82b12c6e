"""Keep a student's code from changing the names that an instructor's cells rely on.

The grader runs those cells through `Givens`, and so does the website's page for sheets.
"""

import builtins
from collections.abc import Collection, Iterator
from contextlib import contextmanager
from typing import Any

_MISSING = object()
_BUILTINS = frozenset(name for name in vars(builtins) if not name.startswith("_"))


class Givens:
    """The values that the instructor's cells gave to a notebook's globals.

    Args:
        names: The notebook's globals.
    """

    def __init__(self, names: dict[str, Any]) -> None:
        self._names = names
        self._values: dict[str, Any] = dict.fromkeys(_BUILTINS, _MISSING)

    @contextmanager
    def restored(
        self, open_names: Collection[str], assigned: Collection[str], hidden: Collection[str] = ()
    ) -> Iterator[set[str]]:
        """Run an instructor's cell with their values and Python's builtins, not the student's.

        Args:
            open_names: The names that keep the student's values.
            assigned: The names that the cell always sets, perhaps to the value that they have.
            hidden: The names that the cell sets only for itself.

        Yields:
            The names that the student had changed.
        """
        names = self._names
        theirs = {
            name: value
            for name, given in self._values.items()
            if (value := names.get(name, _MISSING)) is not given and name not in open_names
        }
        self._assign({name: self._values[name] for name in theirs})
        before = dict(names)
        yield {name for name, value in theirs.items() if not _is_same(value, self._values[name])}
        self._assign({name: before.get(name, _MISSING) for name in hidden})
        bound = {name: x for name, x in names.items() if before.get(name, _MISSING) is not x}
        bound |= {name: names[name] for name in assigned if name in names and name not in hidden}
        self._values |= bound
        for name in before.keys() - names.keys():
            self.forget(name)
        self._assign({name: value for name, value in theirs.items() if name not in bound})

    def forget(self, name: str) -> None:
        """Treat a name as if no cell of the instructor's had set it."""
        if name in _BUILTINS:
            self._values[name] = _MISSING
        else:
            self._values.pop(name, None)

    def _assign(self, values: dict[str, Any]) -> None:
        for name, value in values.items():
            if value is _MISSING:
                self._names.pop(name, None)
            else:
                self._names[name] = value


def _is_same(value: Any, given: Any) -> bool:
    """Whether a student has only typed a number or a text of the question again."""
    return type(value) is type(given) and type(given) in {int, float, str} and bool(value == given)
