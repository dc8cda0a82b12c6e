"""Make exercise sheets for practice in the reader's browser, and show their solutions.

A graded sheet's random seed is derived from the instructor's secret course key. A practice sheet
gets a new seed that starts with `PRACTICE_PREFIX`. Solutions are shown only for such seeds, so a
student cannot get a graded sheet's solutions by changing the name on it to "practice".
"""

import secrets
from typing import Any

from redislab.i18n import tr, tr_noop
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Program
from redislab.sheets.seeds import PRACTICE_PREFIX
from redislab.sheets.sheet import Sheet

PRACTICE_STUDENT = "practice"
PRACTICE_NOTICE = tr_noop(
    "**This is a practice sheet.** Its numbers are random, so it earns no points in a course."
    " Don't hand it in instead of the sheet that you were given."
)


def practice_sheet(name: str, template: notebooks.Notebook) -> notebooks.Notebook:
    """Return a sheet with new random numbers, made from the template that the website serves."""
    sheet = Sheet(name, student=PRACTICE_STUDENT, seed=PRACTICE_PREFIX + secrets.token_hex(8))
    # The bundle has no sources of sheets, because every lesson would download them.
    notebook = notebooks.for_student(sheet.entry, sheet, template)
    notice: dict[str, Any] = {"cell_type": "markdown", "id": "practice", "metadata": {}}
    notebook["cells"].insert(1, notice | {"source": [tr(PRACTICE_NOTICE)]})
    return notebook


def solution(name: str, edition: int | None, seed: str, question: str) -> str:
    """Return the solution of a practice sheet's question in Markdown.

    A function is only described, since the same code would solve everybody's graded sheet.
    """
    if not seed.startswith(PRACTICE_PREFIX):
        return tr("Only practice sheets show their solutions.")
    sheet = Sheet(name, student=PRACTICE_STUDENT, seed=seed, edition=edition)
    form, solved = sheet.question(question).form, sheet.solved(question)
    if isinstance(form, Program):
        return tr("**What a solution does:** {explanation}", explanation=solved.why)
    heading, answer = tr("**Solution:**"), sheet.show(question, solved.answer).strip()
    return f"{heading}\n\n```text\n{answer}\n```\n\n{solved.why}"
