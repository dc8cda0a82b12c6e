"""Rearrange a page's document tree, so that a lesson shows only what teaches.

This runs before the search index is built, so hidden code is not found by a search either. The tags
of a cell decide what happens to it:

- `parameters`, `hide-input`: the code becomes an attribute, from which `cells.js` runs it.
- `exercise`: the cell is the reader's answer.
- `hide-cell`: the cell and the `<details>` after it become one "Solution" fold.
- `hide-output`: the output is folded. If the code is hidden, its opening comment labels the fold.

A translated cell also carries its English code, under which `cells.js` stores a reader's edit.
"""

import html
import re

from docutils import nodes
from sphinx.application import Sphinx

from redislab.i18n import tr

HIDDEN_CODE_CLASSES = {"tag_parameters", "tag_injected-parameters", "tag_hide-input"}

_DETAILS_OPENING = re.compile(r"\s*<details>\s*<summary>.*?</summary>", re.DOTALL)
_OPENING_COMMENT = re.compile(r"# (.+)")


def arrange(_app: Sphinx, doctree: nodes.document) -> None:
    """Rearrange the cells and mark the opening lines of a page that Sphinx has just read."""
    for cell in list(doctree.findall(nodes.container)):
        if cell.get("nb_element") == "cell_code":
            _arrange_cell(cell)
    if section := doctree.next_node(nodes.section):
        _mark_opening(section)


def _arrange_cell(cell: nodes.container) -> None:
    classes = set(cell["classes"])
    parts = {part.get("nb_element"): part for part in cell if isinstance(part, nodes.container)}
    cell.attributes.pop("hide_mode", None)  # or myst-nb would add its own folds
    # A reader's edit is stored under the English code that the cell had when it was released.
    sources = cell.get("cell_metadata", {}).get("redislab", {})
    english = sources.get("released_source") or sources.get("english_source")
    if english and not classes & HIDDEN_CODE_CLASSES:
        parts.get("cell_code_source", cell).append(_code_holder("lab-english-source", english))
    if "tag_hide-cell" in classes:
        _fold_solution(cell)
        return
    label = tr("Output")
    if "tag_exercise" in classes:
        cell["classes"].append("lab-answer")
    elif classes & HIDDEN_CODE_CLASSES and (source := parts.get("cell_code_source")):
        cell.replace(source, _code_holder("lab-source", source.astext()))
        cell["classes"].append("lab-hidden-code")
        if comment := _OPENING_COMMENT.match(source.astext()):
            label = comment[1]
    if "tag_hide-output" in classes and (output := parts.get("cell_code_output")):
        opening = _fold_opening("lab-output-fold", label)
        cell.replace(output, [opening, output, _raw("</details>")])


def _fold_solution(cell: nodes.container) -> None:
    """Open a fold before the cell. The end of the explanation closes it, if one follows."""
    parent = cell.parent
    index = parent.index(cell)
    following = parent[index + 1] if index + 1 < len(parent) else None
    if isinstance(following, nodes.raw) and (found := _DETAILS_OPENING.match(following.astext())):
        parent.replace(following, _raw(following.astext()[found.end() :]))
    else:
        parent.insert(index + 1, _raw("</details>"))
    parent.insert(index, _fold_opening("lab-solution", tr("Solution")))


def _mark_opening(section: nodes.section) -> None:
    """Give a class to the bold question below the title, and to the italic line after it."""
    paragraphs = [part for part in section if isinstance(part, nodes.paragraph)]
    expected = [(nodes.strong, "lab-question"), (nodes.emphasis, "lab-time")]
    for paragraph in paragraphs:
        content = [
            part for part in paragraph if part.astext().strip() and not isinstance(part, nodes.raw)
        ]
        if not content:
            paragraph["classes"].append("lab-anchors")
        elif expected and len(content) == 1 and isinstance(content[0], expected[0][0]):
            paragraph["classes"].append(expected.pop(0)[1])
        else:
            return


def _code_holder(class_name: str, code: str) -> nodes.raw:
    return _raw(f'<div class="{class_name}" hidden data-code="{html.escape(code)}"></div>')


def _fold_opening(class_name: str, summary: str) -> nodes.raw:
    return _raw(f'<details class="{class_name}"><summary>{html.escape(summary)}</summary>')


def _raw(text: str) -> nodes.raw:
    return nodes.raw("", text, format="html")
