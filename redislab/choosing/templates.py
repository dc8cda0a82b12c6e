"""The conditional parts of a rules file: the settings in `[config]`, and the `[notes]`.

Each applies only to the modes that have all of the figures that it names.
"""

import math
import re
from collections.abc import Mapping
from typing import Any, NamedTuple

from redislab.choosing.formulas import Tree, evaluate, parse_formula, variable_names

_ROUNDING_SLACK = 1e-9
"""Keeps float error from rounding an integer up to the next one."""


class Setting(NamedTuple):
    """One line of a configuration file.

    Attributes:
        file: The file's name, such as "redis.conf".
        directive: The name of the setting.
        when: The condition under which the line is written.
        parts: The value: literal text at even positions, and formulas at odd ones.
    """

    file: str
    directive: str
    when: Tree
    parts: list[Tree]

    def names(self) -> set[str]:
        """Return the figures that the line refers to."""
        return variable_names(["all", self.when, *self.parts[1::2]])

    def value(self, figures: Mapping[str, float]) -> str:
        """Return the value, with each formula rounded up to an integer."""
        return "".join(
            _integer(evaluate(part, figures)) if index % 2 else str(part)
            for index, part in enumerate(self.parts)
        )


def parse_settings(sheet: Mapping[str, Any]) -> list[Setting]:
    """Parse the `[config]` section of a rules file; raise FormulaError for an invalid formula."""
    return [
        Setting(file, line["set"], parse_formula(line.get("when", 1)), _split(line["to"]))
        for file, lines in sheet.get("config", {}).items()
        for line in lines
    ]


def timer_settings(mode: Mapping[str, Any]) -> list[Setting]:
    """Convert the `settings` of a mode, which are in seconds, to the units that Redis expects."""
    called = {name: mode["figures"][name]["called"] for name in mode.get("settings", [])}
    return [
        Setting(
            "Settings", directive, 1, ["", ["*", name, 1 if directive.endswith("lag") else 1000]]
        )
        for name, directive in called.items()
    ]


def format_config(directives: Mapping[str, str]) -> str:
    """Return the text of a configuration file."""
    return "\n".join(
        f"{name}{'' if name.endswith('=') else ' '}{value}" for name, value in directives.items()
    )


def _split(template: str) -> list[Tree]:
    """Split a template into alternating text and parsed formulas."""
    pieces = re.split(r"\{(.*?)\}", template)
    return [parse_formula(piece) if index % 2 else piece for index, piece in enumerate(pieces)]


def _integer(value: float) -> str:
    """Format a number, rounded up."""
    return str(math.ceil(value - _ROUNDING_SLACK)) if math.isfinite(value) else "Infinity"
