"""Load and validate the rules for choosing a Redis deployment mode, such as `rules.toml`.

The file defines the user's inputs (section `needs`), constants (`assume`) and derived values
(`figures`). Each rule is a dict with the keys "is" (a number or a formula), "unit", "why" (an
explanation) and "lesson". Constants are named as in the file ("lag_s"); a derived value of one mode
is prefixed with the mode ("sentinel.down_s").
"""

import copy
import tomllib
from collections.abc import Iterator, Mapping
from difflib import get_close_matches
from html import escape
from importlib.resources import files
from pathlib import Path
from typing import Any

from redislab import paths
from redislab.choosing.formulas import FormulaError, Tree, parse_formula, variable_names
from redislab.choosing.templates import Setting, parse_settings, timer_settings
from redislab.i18n import tr_label, trc
from redislab.i18n.names import unknown_name

Rule = dict[str, Any]
"""One table of a rules file, such as `[needs.reads]`. `rules.toml` explains the keys."""

_SHARED_SECTIONS = ("needs", "assume", "figures")
"""The sections that apply to every mode, in the order in which they are evaluated."""

TEXT_KEYS = frozenset({"asks", "hint", "group", "name", "layout", "minute", "says", "why"})
"""The keys of a rules file whose values are shown to the reader, and therefore translated."""


class Rules:
    """A validated rule set, in which every formula can be computed from the needs.

    Args:
        sheet: The contents of a rules file, as parsed by `tomllib`.

    Attributes:
        sheet: A copy of the parsed rules file, as nested dicts by section: "needs", "assume",
            "figures", "modes", "limits", and optionally "totals", "failures", "config", "notes"
            and "lessons".

    Raises:
        FormulaError: A formula is invalid, or refers to an undefined name or to itself.
        ValueError: A section or a part of a rule is missing.
    """

    def __init__(self, sheet: Mapping[str, Any]) -> None:
        self.sheet: dict[str, Any] = copy.deepcopy(dict(sheet))
        missing = [
            name for name in (*_SHARED_SECTIONS, "modes", "limits") if name not in self.sheet
        ]
        if missing:
            raise ValueError(f"rules need a section [{missing[0]}.…]")
        self._trees = self._parse_steps()  # the result of `steps` for each mode
        self._settings = parse_settings(self.sheet)
        self._notes = [
            (parse_formula(note.get("when", 1)), note["says"])
            for note in self.sheet.get("notes", {}).values()
        ]
        # A misspelled name would otherwise drop its line from every plan without a message.
        known = set().union(*(self.units(mode) for mode in self.modes))
        for setting in self._settings:
            _reject_unknown_names(setting.names() - known, setting.directive, known)
        for when, text in self._notes:
            _reject_unknown_names(variable_names(when) - known, f"the note {text!r}", known)

    @classmethod
    def read(cls, path: str | Path) -> Rules:
        """Read the rules from a file in the format of `rules.toml`.

        Raises:
            OSError: The file cannot be read.
            ValueError: The file is not TOML, or its rules are inconsistent; the message says where.
        """
        text = paths.expand(path).read_text(encoding="utf-8-sig")
        try:
            return cls(tomllib.loads(text))
        except tomllib.TOMLDecodeError as error:
            raise ValueError(f"{path} is not valid TOML: {error}") from None

    def change(
        self, changes: Mapping[str, str | float] | None = None, **more: str | float
    ) -> Rules:
        """Return a copy of the rules with some numbers or formulas replaced.

            RULES.change(lag_s=1.0)
            RULES.change({"cluster.servers": "max(3, masters)", "limits.nodes": 2000})

        Raises:
            KeyError: There is no such rule; the message suggests similar names.
            FormulaError: A new formula is invalid.
        """
        sheet = copy.deepcopy(self.sheet)
        by_name = dict(_named_rules(sheet))
        for name, formula in {**(changes or {}), **more}.items():
            if name not in by_name:
                raise KeyError(unknown_name("rule", name, by_name))
            by_name[name]["is" if "is" in by_name[name] else "most"] = formula
        return Rules(sheet)

    @property
    def needs(self) -> dict[str, Rule]:
        """The requirements that a user can pass to `choose`, by name, such as "data_gb".

        Each has a label ("asks"), a "unit", a default ("is") and a usual range ("from", "to").
        """
        needs: dict[str, Rule] = self.sheet["needs"]
        return needs

    @property
    def modes(self) -> dict[str, dict[str, Any]]:
        """The definition of each deployment mode by name, such as "sentinel", in display order."""
        modes: dict[str, dict[str, Any]] = self.sheet["modes"]
        return modes

    def steps(self, mode: str) -> list[tuple[str, Tree]]:
        """Return the calculations for a mode's plan, as (figure name, parsed formula) pairs.

        Evaluate them in order, because a formula may use the needs and any earlier figure.
        """
        return self._trees[mode]

    def config(self, mode: str) -> list[Setting]:
        """Return the configuration lines that can apply to a mode, in order."""
        known = self.units(mode).keys()
        lines = [setting for setting in self._settings if setting.names() <= known]
        return lines + timer_settings(self.modes[mode])

    def notes(self, mode: str) -> list[tuple[Tree, str]]:
        """Return the notes that can apply to a mode, as (condition, text) pairs."""
        known = self.units(mode).keys()
        return [note for note in self._notes if variable_names(note[0]) <= known]

    def limit_tree(self, limit: str) -> Tree:
        """Return the parsed formula for the maximum that a limit, such as "budget", allows."""
        return parse_formula(self.sheet["limits"][limit]["most"])

    def units(self, mode: str) -> dict[str, str]:
        """Map each input and computed value of a mode to its unit of measure, such as "GB"."""
        shared = [self.sheet[name] for name in _SHARED_SECTIONS]
        sections = (*shared, self.modes[mode]["figures"], self.sheet.get("totals", {}))
        return {
            name: rule.get("unit", "") for section in sections for name, rule in section.items()
        }

    def to_plain(self) -> dict[str, Any]:
        """Return the rules as a JSON-serializable dict, for the planner that runs in JavaScript.

        The keys are "needs", "modes", "limits", "failures" and "lessons". Formulas are parsed.
        Ordered data is stored in lists, because JSON objects may be sorted in transit. The texts
        that the planner shows are in the current language.
        """
        modes = [
            {
                "mode": name,
                **{key: part for key, part in _translated(mode).items() if key != "figures"},
                "steps": [[figure, branch] for figure, branch in self.steps(name)],
                "units": self.units(name),
                "config": [list(setting) for setting in self.config(name)],
                "notes": [[when, tr_label(text)] for when, text in self.notes(name)],
                "why": {
                    figure: [each["why"], each.get("lesson", "")]
                    for figure, each in (mode["figures"] | self.sheet.get("totals", {})).items()
                },
                "settings": [
                    [figure, mode["figures"][figure]["called"]]
                    for figure in mode.get("settings", [])
                ],
            }
            for name, mode in self.modes.items()
        ]
        limits = self.sheet["limits"]
        return {
            "needs": [{"name": name, **_translated(need)} for name, need in self.needs.items()],
            "modes": modes,
            "limits": [
                {**_translated(limit), "most": self.limit_tree(name)}
                for name, limit in limits.items()
            ],
            "failures": [_translated(each) for each in self.sheet.get("failures", {}).values()],
            "lessons": self.sheet.get("lessons", {}),
        }

    def rows(self) -> Iterator[tuple[str, str, str, str]]:
        """Yield the name, formula, reason and lesson of every rule except the needs."""
        for name, rule in _named_rules(self.sheet):
            if "most" in rule:
                formula = f"{rule['figure']} <= {rule['most']}"
                # Not "says", which is a template that only a plan can fill in.
                yield name, formula, rule.get("why") or rule.get("name", ""), rule["lesson"]
            elif "asks" not in rule:
                yield name, str(rule["is"]), rule.get("why", ""), rule.get("lesson", "")

    def __repr__(self) -> str:
        """Return a summary with the modes and the number of rules."""
        return f"<Rules for {', '.join(self.modes)}: {len(dict(_named_rules(self.sheet)))} in all>"

    def __str__(self) -> str:
        """List the name and formula of every rule except the needs, one per line."""
        return "\n".join(f"{name:26} {formula}" for name, formula, _, _ in self.rows())

    def _repr_html_(self) -> str:
        """Format the rules as an HTML table for Jupyter."""
        rows = "".join(
            f"<tr><td><code>{escape(name)}</code></td><td><code>{escape(formula)}</code></td>"
            f"<td>{escape(tr_label(explanation))}</td><td>{escape(lesson)}</td></tr>"
            for name, formula, explanation, lesson in self.rows()
        )
        headings = (
            trc("planner", "rule"),
            trc("planner", "is"),
            trc("planner", "why"),
            trc("planner", "lesson"),
        )
        head = "".join(f"<th>{name}</th>" for name in headings)
        return (
            f'<div class="rl-scroll"><table><thead><tr>{head}</tr></thead>'
            f"<tbody>{rows}</tbody></table></div>"
        )

    def _parse_steps(self) -> dict[str, list[tuple[str, Tree]]]:
        """Parse every mode's formulas, and order them so that each follows those that it uses."""
        steps_by_mode: dict[str, list[tuple[str, Tree]]] = {}
        for mode, parts in self.modes.items():
            known = set(self.needs)
            steps: list[tuple[str, Tree]] = []
            shared = [self.sheet[name] for name in _SHARED_SECTIONS[1:]]
            pending = [
                (name, parse_formula(rule["is"]), f"{mode}: {name} = {rule['is']}")
                for section in (*shared, parts["figures"], self.sheet.get("totals", {}))
                for name, rule in section.items()
            ]
            defined = set(self.units(mode))
            for _, branch, where in pending:
                _reject_unknown_names(variable_names(branch) - defined, where, defined)
            while pending:
                ready = next((step for step in pending if variable_names(step[1]) <= known), None)
                if ready is None:
                    raise FormulaError(f"{pending[0][2]}: it depends on a circular definition")
                pending.remove(ready)
                known.add(ready[0])
                steps.append(ready[:2])
            for name in self.sheet["limits"]:
                _reject_unknown_names(
                    variable_names(self.limit_tree(name)) - known, f"the limit {name!r}", known
                )
            steps_by_mode[mode] = steps
        return steps_by_mode


def did_you_mean(name: str, candidates: Mapping[str, object] | set[str]) -> str:
    """Return an error message suffix that suggests names similar to an unknown one."""
    close = get_close_matches(name, list(candidates), n=3, cutoff=0.5)
    return (
        f"; did you mean {' or '.join(close)}?"
        if close
        else f"; available: {', '.join(candidates)}"
    )


def _translated(rule: Rule) -> Rule:
    """Return a rule with its texts in the current language. A reader's own texts stay as is."""
    return {key: tr_label(value) if key in TEXT_KEYS else value for key, value in rule.items()}


def _reject_unknown_names(unknown: set[str], where: str, known: set[str]) -> None:
    """Raise FormulaError if `unknown` is not empty; `where` identifies the formula."""
    if unknown:
        name = min(unknown)
        raise FormulaError(f"{where}: undefined name {name!r}{did_you_mean(name, known)}")


def _named_rules(sheet: dict[str, Any]) -> Iterator[tuple[str, Rule]]:
    """Yield every rule with its qualified name."""
    for section in (*_SHARED_SECTIONS, "totals"):
        yield from sheet.get(section, {}).items()
    for mode, parts in sheet["modes"].items():
        for name, rule in parts["figures"].items():
            yield f"{mode}.{name}", rule
    for name, limit in sheet["limits"].items():
        yield f"limits.{name}", limit


def _packaged(name: str) -> Rules:
    """Load a rules file of this package."""
    return Rules(tomllib.loads(files("redislab.choosing").joinpath(name).read_text("utf-8")))


PRODUCTION_RULES = _packaged("rules.toml")
"""The rules for planning a real deployment, and the default of `recommend`."""

RULES = _packaged("simple_rules.toml")
"""The simplified rules of exercise sheet 6, and the default of `choose`. They never change."""
