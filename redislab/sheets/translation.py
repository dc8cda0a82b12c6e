"""The language of an exercise sheet, and its notebook in that language.

A translated sheet differs from the English one only in its text: the seed, the numbers, the
variables and the option letters are the same. The catalogs of the notebooks are in `locale/`,
beside their sources. Feedback is translated with `tr`, like the package's other messages.
"""

import re
import zlib
from typing import Any

from redislab.i18n import ENGLISH, UNTRANSLATED_MARK, languages, tr_label, use_language
from redislab.i18n.catalog import Catalog
from redislab.i18n.messages import language_code

_MARK_BEFORE_NUMBER = re.compile(rf"^## ({re.escape(UNTRANSLATED_MARK)})(\d+\. )", re.MULTILINE)
_SHEET_CALL = re.compile(
    r"^(from redislab\.sheets import Sheet\n+sheet = Sheet\(.*)\)$", re.MULTILINE
)


def available_language(language: str) -> str:
    """Return a language's code, or English if this installation has no translation into it."""
    try:
        return language_code(language)
    except ValueError:
        return ENGLISH


def translations_of(text: str) -> list[str]:
    """Return a text in every language, since an answer may quote it from any sheet."""
    found = []
    for language in languages():
        with use_language(language):
            found.append(tr_label(text))
    return found


def translate_source(source: dict[str, Any], catalog: Catalog, language: str) -> dict[str, Any]:
    """Return a sheet's source notebook in another language, with code that selects it."""
    from redislab.i18n.notebook import lookup, translate_notebook  # students don't need it

    notebook = translate_notebook(source, lookup(catalog))
    # The language is in the code too, because some editors drop the metadata.
    setup = rf'import redislab\n\1, language="{language}")\nredislab.set_language(sheet.language)'
    for cell in notebook["cells"]:
        if cell["cell_type"] == "code":
            text = _SHEET_CALL.sub(setup, cell["source"])
        else:  # the grader finds a question's section by the number that begins its heading
            text = _MARK_BEFORE_NUMBER.sub(r"## \2\1", "".join(cell["source"]))
        cell["source"] = text.splitlines(keepends=True)
    notebook["metadata"]["redislab"]["language"] = language
    return notebook


def fingerprint(cell_text: str) -> str:
    """Return a checksum by which a cell is recognized after its translation has been revised."""
    return f"{zlib.crc32(' '.join(cell_text.split()).encode('utf-8', 'replace')):08x}"
