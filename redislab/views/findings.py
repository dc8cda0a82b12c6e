"""Display a lesson's claim about an experiment, and whether the measured result supports it.

A measured run can go wrong, and the text around it was written beforehand. So the lesson states the
expected result as a condition, and the page reports whether it held.

    Finding("Ten clients already keep the server busy.", ratio < 1.5)
"""

from __future__ import annotations

import html
from dataclasses import dataclass

from redislab.i18n import tr, tr_label
from redislab.views.predictions import DEFAULT_MISMATCH_NOTE


@dataclass(frozen=True)
class Finding:
    """A claim about the preceding run, and whether the run supports it.

    Attributes:
        claim: The claim, as a full sentence.
        holds: Whether the run supports it.
        otherwise: The explanation or advice to show if it does not.
    """

    claim: str
    holds: bool
    otherwise: str = DEFAULT_MISMATCH_NOTE

    def __str__(self) -> str:
        if self.holds:
            return f"✓ {self.claim}"
        return tr(
            "This run didn't go as expected. Normally: {claim} {advice}",
            claim=self.claim,
            advice=tr_label(self.otherwise),
        )

    def _repr_html_(self) -> str:
        if self.holds:
            title = html.escape(tr("Confirmed by this run"))
            mark = f'<span role="img" aria-label="{title}" title="{title}">✓</span>'
            return f'<p class="lab-finding lab-confirmed">{mark} {html.escape(self.claim)}</p>'
        # Inline, because notebooks lack the site's stylesheet.
        style = "border-left: 4px solid #c98a1b; padding: 0.4rem 0.7rem"
        return f'<p class="lab-finding" style="{style}">{html.escape(str(self))}</p>'

    def __repr__(self) -> str:
        return str(self)
