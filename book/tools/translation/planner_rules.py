"""Find the texts in the planner's rule files that readers see."""

from collections.abc import Iterator
from pathlib import Path


def rule_texts(root: Path) -> Iterator[tuple[str, str]]:
    """Yield the path of a rule file and one of its texts, for each text."""
    yield from ()
