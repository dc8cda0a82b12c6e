"""Make a notebook in another language from the English one and its catalog."""

import copy
from collections.abc import Mapping
from typing import Any

from redislab.i18n.catalog import Catalog
from redislab.i18n.code import translate_code
from redislab.i18n.markdown import Translate, translate_markdown

UNTRANSLATED_TAG = "untranslated"
"""The tag of a code cell that has a string or a comment without a current translation."""


def lookup(catalog: Catalog) -> Translate:
    """Return a function that translates with a catalog.

    An entry without a context serves every context that has no entry of its own. So a choice gets
    the same words in `predict` and in `check`.
    """
    return lambda text, context: catalog.get(text, context) or catalog.get(text)


def translate_notebook(
    notebook: Mapping[str, Any], translate: Translate, *, anchors: bool = False
) -> dict[str, Any]:
    """Return a translated copy of a notebook (nbformat 4, as parsed JSON), with the same cells."""
    result = copy.deepcopy(dict(notebook))
    for cell in result["cells"]:
        source = "".join(cell["source"])
        if cell["cell_type"] == "markdown":
            cell["source"] = translate_markdown(source, translate, anchors=anchors)
        elif cell["cell_type"] == "code":
            _translate_code_cell(cell, source, translate)
    return result


def _translate_code_cell(cell: dict[str, Any], source: str, translate: Translate) -> None:
    tags = cell["metadata"].get("tags", [])

    def translate_or_tag(text: str, context: str) -> str | None:
        found = translate(text, context)
        if found is None:  # a mark inside the string could change what the code does
            cell["metadata"]["tags"] = [*tags, UNTRANSLATED_TAG]
        return found

    cell["source"] = translate_code(source, translate_or_tag)
