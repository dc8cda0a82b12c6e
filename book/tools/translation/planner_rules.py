"""Find the texts in the planner's rule files that readers see."""

import tomllib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from redislab.choosing.rules import TEXT_KEYS


def rule_texts(root: Path) -> Iterator[tuple[str, str]]:
    """Yield the path of a rule file and one of its texts, for each text."""
    for file in sorted(root.glob("redislab/choosing/*.toml")):
        for text in _texts(tomllib.loads(file.read_text(encoding="utf-8"))):
            yield file.relative_to(root).as_posix(), text


def _texts(table: Mapping[str, Any]) -> Iterator[str]:
    for key, value in table.items():
        if isinstance(value, dict):
            yield from _texts(value)
        elif key in TEXT_KEYS:
            yield value
