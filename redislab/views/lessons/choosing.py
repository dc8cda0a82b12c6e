"""A lesson widget for choosing a Redis deployment mode: typed needs, and a plan per mode.

The JavaScript computes a deployment plan for each mode from the rules in
`redislab/choosing/rules.toml`, so the widget also works without Python. In a notebook, the reader's
values are sent back and the result is available as `view.choice`.
"""

import html
import math
from collections.abc import Mapping
from typing import Any

from redislab.choosing import PRODUCTION_RULES, Choice, Rules, recommend
from redislab.choosing.plans import cost_note, table_headings
from redislab.i18n import tr_label, tr_noop
from redislab.views.core.display import View
from redislab.views.core.fallback import fallback_for, table_html
from redislab.views.core.recording import Json, Recorder, Recording


class ChoosingView(View):
    """A form for the reader's needs, the recommended mode, and the plan for each deployment mode.

    Args:
        needs: The initial values, by the names in `redislab/choosing/rules.toml`.
        rules: The planning rules.
        title: The title, also used by screen readers.
        more: Further needs, as keyword arguments.

    Attributes:
        choice: The plans for the current needs.

    Raises:
        TypeError: A need is unknown, or its value is neither a number nor text.
        ValueError: A value is unreadable or out of range.
    """

    def __init__(
        self,
        needs: Mapping[str, float | str] | None = None,
        *,
        rules: Rules = PRODUCTION_RULES,
        title: str = tr_noop("Which mode? Type in your own numbers"),
        **more: float | str,
    ) -> None:
        self.choice: Choice = recommend(needs, rules=rules, **more)
        values = self.choice.needs
        is_default = "data_year_gb" not in {**(needs or {}), **more}
        if is_default and values.get("data_gb", 0) > values.get("data_year_gb", math.inf):
            # The default would show data that shrinks. The plans use the larger value anyway.
            self.choice = recommend(values, rules=rules, data_year_gb=values["data_gb"])
        meta: dict[str, Json] = {"rules": rules.to_plain(), "needs": dict(self.choice.needs)}
        super().__init__(
            Recorder(
                "choosing",
                tr_label(title),
                now=lambda: 0.0,
                sample=dict,
                meta={**meta, **self._table_meta()},
            )
        )

    @property
    def needs(self) -> dict[str, float]:
        """The form's values, by name."""
        return self.choice.needs

    def receive(self, message: dict[str, Any]) -> None:
        """Update the plans from the form's values in a message."""
        self.choice = recommend(message["needs"], rules=self.choice.rules)
        self.recorder.set_meta(needs=dict(self.choice.needs), **self._table_meta())

    def text(self) -> str:
        """Return the plans as a text table, for a terminal."""
        return str(self.choice)

    def _table_meta(self) -> dict[str, Json]:
        """Return the plans as table rows, for a page without scripts."""
        return {"table": [list(row) for row in self.choice.rows], "note": cost_note(self.choice)}


@fallback_for("choosing")
def _choosing_fallback(recording: Recording) -> str:
    table = recording.meta["table"]
    rows = table if isinstance(table, list) else []
    cells = [list(map(str, row)) for row in rows if isinstance(row, list)]
    note = html.escape(str(recording.meta.get("note", "")))
    return table_html(table_headings(), cells) + (note and f"<p>{note}</p>")
