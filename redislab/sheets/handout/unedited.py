"""Recognize an unedited sheet by its content, where no ledger vouches for it (`outputs.py`).

That is a sheet that was handed out before there were ledgers, was copied without its ledger, or was
only opened and saved in Jupyter.
"""

import json
import re
from pathlib import Path

from redislab.i18n import ENGLISH, languages
from redislab.sheets.handout import notebooks, printing
from redislab.sheets.handout.notebooks import Notebook
from redislab.sheets.own_sheet import OwnSheet
from redislab.sheets.sheet import Sheet, sheet_for

_INSTALL_STEPS = re.compile(r"\n\*\*.* pip install .*?(?=\n\*\*)", re.DOTALL)


def is_unedited(path: Path, sheet: Sheet, *, name: str = "", solutions: bool = False) -> bool:
    """Return whether a file has this sheet's numbers, and only the text that it was made with.

    Args:
        path: A notebook, or an HTML page or PDF to print. It may be in any language.
        sheet: The sheet with the student's numbers.
        name: The student's name on a page.
        solutions: Whether to expect the instructor's edition.
    """
    try:
        data = path.read_bytes()
        if path.suffix == ".pdf":
            # Chromium's output differs on every run. Editors append a revision, or sign the file.
            page = path.with_suffix(".html")
            return (
                b"/Producer (Skia/PDF" in data
                and data.partition(b"%%EOF")[2] in {b"", b"\n"}
                and is_unedited(page, sheet, name=name, solutions=solutions)
            )
        if path.suffix == ".html":
            return _is_unedited_page(data.decode(), sheet, name, solutions)
        return _is_unedited_notebook(json.loads(data), sheet, solutions)
    except FileNotFoundError, ValueError, LookupError, TypeError, AttributeError:
        return False


def _is_unedited_notebook(old: Notebook, sheet: Sheet, solutions: bool) -> bool:
    about = old["metadata"]["redislab"]
    found = (about["sheet"], about["edition"], about["seed"], "edition_for" in about)
    if found != (sheet.entry.name, sheet.edition, sheet.seed, solutions):
        return False
    if isinstance(sheet.entry, OwnSheet) and about.get("handout") != sheet.entry.stamp:
        return False
    # A student's blank sheet may be from before its translation was revised.
    if about.get("fingerprints") == notebooks.fingerprints(old):
        return True
    sheet = _variant(sheet, about["student"], about.get("language", ENGLISH))
    return _cell_texts(old) == _cell_texts(_blank(sheet, about.get("name"), solutions))


def _is_unedited_page(text: str, sheet: Sheet, name: str, solutions: bool) -> bool:
    language = next((code for code in languages() if f'<html lang="{code}">' in text), ENGLISH)
    sheet = _variant(sheet, sheet.student, language)
    notebook = _blank(sheet, None if solutions else name, solutions)
    return text.splitlines() == printing.page(sheet.entry, sheet, notebook).splitlines()


def _variant(sheet: Sheet, student: str, language: str) -> Sheet:
    return sheet_for(
        sheet.entry, student=student, seed=sheet.seed, edition=sheet.edition, language=language
    )


def _blank(sheet: Sheet, name: str | None, solutions: bool) -> Notebook:
    notebook = (notebooks.for_instructor if solutions else notebooks.for_student)(
        sheet.entry, sheet
    )
    return notebook if name is None else notebooks.with_owner(notebook, name)


def _cell_texts(notebook: Notebook) -> list[str]:
    """Return the cells' texts without the ways to open a sheet, which differ between releases."""
    texts = (notebooks.text_of(cell).strip() for cell in notebook["cells"])
    return [_INSTALL_STEPS.sub("", text) for text in texts if text]
