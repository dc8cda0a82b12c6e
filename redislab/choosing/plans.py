"""Size each Redis deployment mode for a workload, or name the limit that rules the mode out.

`recommend` and `choose` take the user's requirements (needs) and return a plan for each mode. There
is no scoring: a mode either stays within every limit or exceeds one. The cheapest that fits wins,
unless the rules make it a last resort.
"""

import math
import textwrap
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from html import escape
from numbers import Real
from typing import Any, NamedTuple

from redislab.choosing.formatting import (
    distinguishing_decimals,
    fill_text,
    format_figure,
    format_number,
)
from redislab.choosing.formulas import evaluate
from redislab.choosing.quantities import parse_quantity
from redislab.choosing.rules import PRODUCTION_RULES, RULES, Rules
from redislab.choosing.templates import format_config
from redislab.i18n import ENGLISH, join_sentences, tr, tr_label, trc, use_language
from redislab.i18n.names import unknown_name
from redislab.i18n.spacing import columns, wrap


class Failure(NamedTuple):
    """What one kind of failure costs.

    Attributes:
        name: The display name, such as "Network partition".
        down_s: The longest time for which writes fail, for clients on the majority side.
        lost: The most acknowledged writes that are lost, if all clients stay with the old master.
    """

    name: str
    down_s: float
    lost: float


@dataclass(frozen=True, slots=True)
class Plan:
    """The sizing and expected behavior of one deployment mode.

    Programs compare `name` and `ruled_out`, so those are always in English. The other texts are in
    the language that was set when the plan was made.

    Attributes:
        mode: "single", "replicas", "sentinel", "cluster", "cluster_cache" (without replicas),
            "proxy" or "proxy_sentinel".
        name: The name of the mode, such as "Single server". See also `label`.
        figures: The assumed and computed values by rule name, such as "servers" or "cost".
        ruled_out: A sentence about the limit that rules the mode out; empty if none does.
        lesson: The lesson that demonstrates that rule, such as "3.1"; empty if the mode fits.
        minute: A description of what happens when a server fails, and for how long.
        settings: The timers of the simplified rules, in seconds. See `config` for Redis's units.
        layout: A description of the processes and where they run.
        failures: The outage and loss for a crash, a lost server and a partition.
        config: The settings that the plan relies on, as {file: {directive: value}}. A lab accepts
            `config["redis.conf"]` as its `config`.
        notes: What else the operator has to do or know.
        reason: `ruled_out` in the reader's language.
        limit: The name of the limit that rules the mode out, such as "memory"; empty if none does.
    """

    mode: str
    name: str
    figures: dict[str, float] = field(repr=False)
    ruled_out: str
    lesson: str
    minute: str = field(repr=False)
    settings: dict[str, float] = field(repr=False)
    layout: str = field(default="", repr=False)
    failures: tuple[Failure, ...] = field(default=(), repr=False)
    config: dict[str, dict[str, str]] = field(default_factory=dict, repr=False)
    notes: tuple[str, ...] = field(default=(), repr=False)
    reason: str = field(default="", repr=False, compare=False)
    limit: str = field(default="", repr=False, compare=False)

    @property
    def label(self) -> str:
        """The mode's name in the reader's language."""
        return tr_label(self.name)

    @property
    def fits(self) -> bool:
        """Whether the mode meets all the needs."""
        return not self.ruled_out

    def __getitem__(self, figure: str) -> float:
        """Return a figure by its rule name; raise KeyError that suggests similar names."""
        if figure not in self.figures:
            raise KeyError(unknown_name("figure", figure, self.figures))
        return self.figures[figure]

    def config_text(self) -> str:
        """Return the settings as the lines of their configuration files."""
        return "\n\n".join(
            f"# {file}\n{format_config(directives)}" for file, directives in self.config.items()
        )

    def describe(self) -> str:
        """Return the whole plan as text: layout, failures, settings and notes."""
        failures = "\n".join(
            _pad(trc("row of a plan", "{failure}:", failure=name), 19)
            + " "
            + tr(
                "down for up to {outage}, up to {lost} writes lost",
                outage=format_figure(down_s, "s"),
                lost=format_number(math.ceil(round(lost, 6))),
            )
            for name, down_s, lost in self.failures
        )
        mode = trc("heading of a plan", "{mode}.", mode=self.label)
        heading = join_sentences([mode, self.reason or self.layout])
        notes = "\n".join(_fill(f"- {note}", indent="  ") for note in (self.minute, *self.notes))
        parts = (_fill(heading), failures, self.config_text(), notes)
        return "\n\n".join(part for part in parts if part)


@dataclass(frozen=True, slots=True)
class Choice:
    """The plans of all modes for one set of needs; a notebook shows them as a table.

    Attributes:
        needs: The value of every requirement by name, including those left at their defaults.
        plans: One plan per mode, in the order of the rules.
        rules: The rules that produced the plans.
    """

    needs: dict[str, float]
    plans: tuple[Plan, ...]
    rules: Rules = field(repr=False, compare=False)

    @property
    def fits(self) -> list[str]:
        """The modes that meet all the needs."""
        return [plan.mode for plan in self.plans if plan.fits]

    @property
    def best(self) -> Plan | None:
        """The cheapest plan that fits, or None. The simpler mode, listed earlier, wins a tie.

        `recommend` chooses twemproxy only if nothing else fits.
        """

        def rank(plan: Plan) -> tuple[bool, float]:
            return self.rules.modes[plan.mode].get("last_resort", False), plan["cost"]

        return min((plan for plan in self.plans if plan.fits), key=rank, default=None)

    def __getitem__(self, mode: str) -> Plan:
        """Return the plan of a mode; raise KeyError that suggests valid names."""
        plans = {plan.mode: plan for plan in self.plans}
        if mode not in plans:
            raise KeyError(unknown_name("mode", mode, plans))
        return plans[mode]

    def to_plain(self) -> dict[str, Any]:
        """Return a JSON-serializable dict with the keys `needs` and `plans`."""
        return {"needs": self.needs, "plans": [asdict(plan) for plan in self.plans]}

    @property
    def rows(self) -> list[tuple[str, str, str, str, str, str]]:
        """One row per mode: name, servers, memory per server, cost, longest outage, verdict."""
        is_production = "failures" in self.rules.sheet
        best = self.best if is_production else None
        rows = []
        for plan in self.plans:
            fit = tr("fits, recommended") if plan is best else trc("planner", "fits")
            servers, cost = f"{plan['servers']:,.0f}", format_figure(plan["cost"], "money")
            memory = format_figure(plan["memory_gb"], "GB")
            outage = format_figure(plan["down_s"], "s")
            if is_production and plan.ruled_out:
                # The figures of a deployment that can't be built would only mislead.
                servers = memory = cost = outage = "-"
            rows.append((plan.label, servers, memory, cost, outage, plan.reason or fit))
        return rows

    def __str__(self) -> str:
        """Format the plans as a text table with aligned columns."""
        lines = [table_headings(), *self.rows]
        widths = [max(map(columns, cells)) for cells in zip(*lines, strict=True)]
        table = "\n".join(
            "  ".join(_pad(cell, width) for cell, width in zip(line, widths, strict=True)).rstrip()
            for line in lines
        )
        return f"{table}\n{note}" if (note := cost_note(self)) else table

    __repr__ = __str__

    def _repr_html_(self) -> str:
        """Format the plans as an HTML table for Jupyter."""
        head = "".join(f"<th>{name}</th>" for name in table_headings())
        rows = "".join(
            f"<tr>{''.join(f'<td>{escape(cell)}</td>' for cell in row)}</tr>" for row in self.rows
        )
        note = f"<p>{escape(text)}</p>" if (text := cost_note(self)) else ""
        return (
            f'<div class="rl-scroll"><table><thead><tr>{head}</tr></thead>'
            f"<tbody>{rows}</tbody></table></div>{note}"
        )


_RELATIVE_TOLERANCE = 1e-9
"""The relative tolerance that keeps float rounding from pushing a figure over its limit."""
_TEXT_WIDTH = 78


def table_headings() -> tuple[str, ...]:
    """Return the column headings for `Choice.rows`."""
    return (
        trc("planner", "mode"),
        trc("planner", "servers"),
        trc("planner", "memory of each"),
        trc("planner", "cost a month"),
        trc("planner", "outage"),
        trc("planner", "verdict"),
    )


def cost_note(choice: Choice) -> str:
    """Say what the costs of a table assume. The tables of the exercise sheets have no note."""
    needs = choice.needs
    if "failures" not in choice.rules.sheet or not {"server_price", "server_gb"} <= needs.keys():
        return ""
    return tr(
        "Costs are in your own currency, at {price} a month for each server with {memory}.",
        price=format_figure(needs["server_price"], "money"),
        memory=format_figure(needs["server_gb"], "GB"),
    )


with use_language(ENGLISH):
    TABLE_HEADINGS = table_headings()


def recommend(
    needs: Mapping[str, float | str] | None = None,
    *,
    rules: Rules = PRODUCTION_RULES,
    **more: float | str,
) -> Choice:
    """Plan a deployment in every mode; `best` of the result is the recommended plan.

        plans = recommend(data_gb="64 GB", reads="200k/s", outage_s="30 s", budget="5,000")
        print(plans.best.describe())

    Args:
        needs: Your needs, by the names in `rules.toml`, as numbers or as text with a unit. Omitted
            needs take the defaults there.
        rules: The planning rules.
        more: Further needs, as keyword arguments.

    Raises:
        TypeError: A need is unknown, or its value is neither a number nor text.
        ValueError: A value is unreadable or out of range; the message says which and why.
    """
    return choose({**(needs or {}), **more}, rules=rules)


def choose(
    needs: Mapping[str, float | str] | None = None, *, rules: Rules = RULES, **more: float | str
) -> Choice:
    """Like `recommend`, but by default with the simplified rules of exercise sheet 6.

    Those rules can be worked out on paper. They don't limit shard size or replica count, and they
    consider only one failure per mode, so use `recommend` for a real deployment.
    """
    given = {name: each["is"] for name, each in rules.needs.items()}
    requested = {**(needs or {}), **more}
    # Next year's data comes last, because "2x" or "+50%" refers to today's.
    for name in sorted(requested, key=lambda each: each == "data_year_gb"):
        base = given.get("data_gb") if name == "data_year_gb" else None
        given[name] = _validate_need(name, requested[name], rules, base)
    plans = tuple(_plan(mode, given, rules) for mode in rules.modes)
    return Choice({name: float(each) for name, each in given.items()}, plans, rules)


def _validate_need(name: str, amount: object, rules: Rules, base: float | None = None) -> float:
    """Return a requirement's value as a float; raise the errors that `recommend` documents."""
    if name not in rules.needs:
        raise TypeError(unknown_name("requirement", name, rules.needs))
    need = rules.needs[name]
    if need["unit"] == "yes/no":
        if amount not in (0, 1):
            raise ValueError(f"{name} ({need['asks']}) must be True or False, not {amount!r}")
        return float(amount == 1)
    if isinstance(amount, str):
        try:
            amount = parse_quantity(amount, need["unit"], base)
        except ValueError as error:
            raise ValueError(f"{name} ({need['asks']}): {error}") from None
    if isinstance(amount, bool) or not isinstance(amount, Real) or math.isnan(amount):
        raise TypeError(f"{name} must be a number of {need['unit']}, not {amount!r}")
    if need.get("whole") and not float(amount).is_integer():
        raise ValueError(f"{name} ({need['asks']}) must be a whole number, not {amount!r}")
    if amount < 0 or (amount == 0 and need["from"] > 0 and not need.get("zero")):
        raise ValueError(f"{name} ({need['asks']}) must be positive, not {amount!r}")
    return float(amount)


def _plan(mode: str, needs: Mapping[str, float], rules: Rules) -> Plan:
    """Compute one mode's figures, and find the first limit that they exceed, if any."""
    figures = dict(needs)
    for name, branch in rules.steps(mode):
        figures[name] = evaluate(branch, figures)
    units = rules.units(mode)
    formatted = {name: format_figure(figures[name], unit) for name, unit in units.items()}
    parts = rules.modes[mode]
    ruled_out = reason = lesson = limit_name = ""
    for name, limit in rules.sheet["limits"].items():
        figure, maximum = limit["figure"], evaluate(rules.limit_tree(name), figures)
        if figure in figures and figures[figure] > maximum * (1 + _RELATIVE_TOLERANCE):
            exceeded = (limit["says"], figures[figure], maximum, units[figure])
            reason, limit_name = _limit_text(*exceeded), name
            with use_language(ENGLISH):
                ruled_out = _limit_text(*exceeded)
            # Prefer the lesson of the figure, which is more specific than that of the limit.
            rule = (parts["figures"] | rules.sheet.get("totals", {})).get(figure, limit)
            lesson = rule.get("lesson", "")
            break
    own = {name: each for name, each in figures.items() if name not in needs}
    settings = {
        parts["figures"][name]["called"]: figures[name] for name in parts.get("settings", [])
    }
    config: dict[str, dict[str, str]] = {}
    for setting in rules.config(mode):
        if evaluate(setting.when, figures):
            config.setdefault(setting.file, {})[setting.directive] = setting.value(figures)
    return Plan(
        mode,
        parts["name"],
        own,
        ruled_out,
        lesson,
        fill_text(parts["minute"], formatted),
        settings,
        layout=fill_text(parts.get("layout", ""), formatted),
        failures=tuple(
            Failure(tr_label(failure["name"]), figures[failure["down"]], figures[failure["lost"]])
            for failure in rules.sheet.get("failures", {}).values()
        ),
        config=config,
        notes=tuple(
            fill_text(text, formatted)
            for when, text in rules.notes(mode)
            if evaluate(when, figures)
        ),
        reason=reason,
        limit=limit_name,
    )


def _limit_text(says: str, figure: float, most: float, unit: str) -> str:
    """Return a limit's sentence about a figure that exceeds it."""
    decimals = distinguishing_decimals(figure, most, unit)
    amounts = {"figure": figure, "most": most}
    return fill_text(says, {name: format_figure(x, unit, decimals) for name, x in amounts.items()})


def _pad(text: str, width: int) -> str:
    """Append spaces to a text until it is `width` columns wide."""
    return text + " " * (width - columns(text))


def _fill(paragraph: str, indent: str = "") -> str:
    """Break a paragraph into lines, and indent all but the first."""
    if columns(paragraph) == len(paragraph):
        return textwrap.fill(paragraph, _TEXT_WIDTH, subsequent_indent=indent)
    return f"\n{indent}".join(line.rstrip() for line in wrap(paragraph, _TEXT_WIDTH - len(indent)))
