"""Script the procedures that the book recommends, so that a slow operator can try them.

The book marks each procedure with a comment, in a lesson's text cell or in a section of a page:

    <!-- procedure: planned-switchover -->

A module in this folder has a script of the same name. The script starts a lab and a writer, follows
the book's steps with `pause` seconds between them, brings back whatever was dead, waits for the
system to settle, and counts the acknowledged writes that are missing:

    @procedure("planned-switchover")
    def planned_switchover(world, pause):
        with SentinelLab(world) as lab:
            writer = lab.writer()
            ...
            return Writes(len(writer.acknowledged), len(writer.lost()))

It must lose none, unless the marked passage warns of that. Then `warning` quotes the sentence, and
the script asserts whatever bound the sentence gives.
"""

import json
import pkgutil
import re
from collections.abc import Callable
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

from tests.conventions.source_files import project_files

PAUSES = (0, 10, 60)
_MARK = re.compile(r"<!-- procedure: ([\w-]+) -->")


class Writes(NamedTuple):
    acknowledged: int
    lost: int


class Procedure(NamedTuple):
    script: Callable[[str, float], Writes]
    warning: str
    worlds: tuple[str, ...]

    def check(self, world: str, pause: float) -> Writes:
        """Run the script, and fail if it loses a write that the book doesn't warn of."""
        writes = self.script(world, pause)
        assert writes.acknowledged > writes.lost, writes
        assert writes.lost == 0 or self.warning, writes
        return writes


_procedures: dict[str, Procedure] = {}


def procedure(name, *, warning="", worlds=("sim", "redis")):
    """Register a script. Leave out "sim" only if the steps need files or programs that it lacks."""

    def register(script):
        assert name not in _procedures, name
        _procedures[name] = Procedure(script, warning, worlds)
        return script

    return register


def scripted_procedures() -> dict[str, Procedure]:
    """Return the scripts of all modules in this folder, by name."""
    for module in pkgutil.iter_modules([str(Path(__file__).parent)]):
        if not module.name.startswith("test_"):
            import_module(f"tests.procedures.{module.name}")
    return dict(sorted(_procedures.items()))


def marked_passages() -> list[tuple[str, str]]:
    """Return the name of each marked procedure, with its cell or section on one line."""
    passages = []
    for path in project_files(".ipynb", under="notebooks"):
        cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
        passages += ["".join(cell["source"]) for cell in cells]
    for path in project_files(".md", under="book"):
        passages += re.split(r"(?m)^## ", path.read_text(encoding="utf-8"))
    return [(name, " ".join(text.split())) for text in passages for name in _MARK.findall(text)]
