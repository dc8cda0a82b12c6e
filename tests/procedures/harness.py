"""Script the procedures that the book recommends, so that a slow operator can try them.

The book marks each procedure with a comment, in the section of a runbook that has its steps:

    <!-- procedure: planned-switchover -->

A module in this folder has a script of the same name. The script stores some keys, starts a writer,
follows the book's steps with `pause` seconds between them, brings back whatever was dead, waits for
the system to settle, and measures what is missing and how long writes failed:

    @procedure("planned-switchover")
    def planned_switchover(world, pause):
        with SentinelLab(world, config=slow_snapshots(world)) as lab:
            store_existing_keys(lab.client())
            writer = lab.writer()
            ...
            return Outcome(acknowledged, lost, count_existing_keys(lab.client()), outage_s)

It must lose no write, unless the marked passage warns of that. Then `warning` quotes the sentence,
and the script asserts whatever bound the sentence gives.
"""

import json
import pkgutil
import re
from collections.abc import Callable, Iterable
from importlib import import_module
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from tests.conventions.source_files import project_files
from tests.versions.packages import REFERENCE

PAUSES = (0, 10, 60)
MARK = re.compile(r"<!-- procedure: ([\w-]+) -->")


SLOW_SNAPSHOT_S = 5
EXISTING_KEYS = {f"existing:{number}": f"value {number}" for number in range(200)}
"""What a script stores before it begins, and must find unchanged at the end."""


def slow_snapshots(world: str, keys: int = len(EXISTING_KEYS)) -> dict[str, int]:
    """Return the setting with which a real server takes `SLOW_SNAPSHOT_S` to save so many keys."""
    return {"rdb-key-save-delay": SLOW_SNAPSHOT_S * 10**6 // keys} if world == "redis" else {}


def store_existing_keys(client) -> None:
    for key, value in EXISTING_KEYS.items():
        client.set(key, value)


def count_existing_keys(client) -> int:
    """Return how many of `EXISTING_KEYS` a client reads with their values."""
    return sum(client.get(key) in (value, value.encode()) for key, value in EXISTING_KEYS.items())


def longest_gap(times: Iterable[float]) -> float:
    """Return the write outage, given when each write was acknowledged."""
    return round(max(later - earlier for earlier, later in pairwise(sorted(times))), 2)


class Outcome(NamedTuple):
    acknowledged: int
    lost: int
    existing_keys: int
    outage_s: float


class Procedure(NamedTuple):
    script: Callable[[str, float], Outcome]
    warning: str
    worlds: tuple[str, ...]
    in_ci: tuple[str, ...]

    def check(self, world: str, pause: float) -> Outcome:
        """Run the script; fail if it loses a key, or a write that the book doesn't warn of."""
        outcome = self.script(world, pause)
        assert outcome.acknowledged > outcome.lost, outcome
        assert outcome.lost == 0 or self.warning, outcome
        assert outcome.existing_keys == len(EXISTING_KEYS), outcome
        return outcome


_procedures: dict[str, Procedure] = {}


def procedure(name, *, warning="", worlds=("sim", "redis"), in_ci=None):
    """Register a script. Leave out "sim" only if the steps need files or programs that it lacks.

    `in_ci` names the real servers that CI uses. Include any on which such steps have lost data.
    By default it uses one only if it can't run the script in the simulation.
    """
    if in_ci is None:
        in_ci = () if "sim" in worlds else (REFERENCE,)

    def register(script):
        assert name not in _procedures, name
        _procedures[name] = Procedure(script, warning, worlds, tuple(in_ci))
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
    return [(name, " ".join(text.split())) for text in passages for name in MARK.findall(text)]
