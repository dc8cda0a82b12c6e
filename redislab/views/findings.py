"""Display a lesson's claim about an experiment, and whether the measured result supports it.

A measured run can go wrong, and the text around it was written beforehand. So the lesson states the
expected result as a condition, and the page reports whether it held.

    Finding("Ten clients already keep the server busy.", ratio < 1.5)

`expect` is for what the text takes for granted. It shows nothing unless the run differs.
"""

import html
import os
import sys
from dataclasses import dataclass

from redislab.i18n import tr, tr_label
from redislab.labs.cells.advice import unfinished_run
from redislab.views.predictions import DEFAULT_MISMATCH_NOTE, TICK, tick_html

STRICT_VARIABLE = "REDISLAB_STRICT_CLAIMS"
"""The environment variable that makes `expect` raise in a notebook, too. The build sets it."""
DIFFERENT_RUN_MESSAGE = "this run differs from the lesson's text."


def expect(holds: object, claim: str = "") -> None:
    """Tell the reader if a run differs from the lesson's text, and show nothing otherwise.

    Use it instead of `assert`, because a reader may have changed a value or run a cell twice.

    Args:
        holds: Whether the run is as the text describes it.
        claim: What normally happens, as a full sentence. Leave it out where it could give away the
            answer to a prediction.

    Raises:
        AssertionError: The run differs, and has no reader: it is in a build, a test or a script.
    """
    if holds:
        return
    shell = getattr(sys.modules.get("IPython"), "get_ipython", lambda: None)()
    if os.environ.get(STRICT_VARIABLE) or not (shell or sys.platform == "emscripten"):
        raise AssertionError(f"{DIFFERENT_RUN_MESSAGE} {claim}".strip())
    advice = tr(
        "That can happen after you change a value or run a cell again. To get the result in the"
        " text, undo your changes and run the lesson from the top."
    )
    show = sys.modules["IPython.display"].display if shell else print
    show(Finding(claim, holds=False, otherwise=advice))


@dataclass(frozen=True)
class Finding:
    """A claim about the preceding run, and whether the run supports it.

    Attributes:
        claim: The claim, as a full sentence, or "" to keep it from the reader.
        holds: Whether the run supports it.
        otherwise: The explanation or advice to show if it does not.
    """

    claim: str
    holds: bool
    otherwise: str = DEFAULT_MISMATCH_NOTE

    def __post_init__(self) -> None:
        if unfinished := unfinished_run():  # a run that didn't finish supports no claim
            object.__setattr__(self, "holds", False)
            object.__setattr__(self, "otherwise", unfinished)

    def __str__(self) -> str:
        if self.holds:
            return f"{TICK} {self.claim}"
        if not self.claim:
            return tr("This run differs from the text. {advice}", advice=tr_label(self.otherwise))
        return tr(
            "This run didn't go as expected. Normally: {claim} {advice}",
            claim=self.claim,
            advice=tr_label(self.otherwise),
        )

    def _repr_html_(self) -> str:
        if self.holds:
            return (
                f'<p class="lab-finding lab-confirmed">{tick_html()} {html.escape(self.claim)}</p>'
            )
        # Inline, because notebooks lack the site's stylesheet.
        style = "border-left: 4px solid #c98a1b; padding: 0.4rem 0.7rem"
        return f'<p class="lab-finding" style="{style}">{html.escape(str(self))}</p>'

    def __repr__(self) -> str:
        return str(self)
