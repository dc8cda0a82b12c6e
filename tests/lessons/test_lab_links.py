"""A passage that refers to its lesson's opening lab links to it."""

import re

import pytest

from book.tools.lessons import lessons
from book.tools.solutions import read_notebook
from tests.conventions.source_files import ROOT

ANCHOR = '<a id="opening-lab"></a>'
LINK = re.compile(r'<a href="#opening-lab">[^<]+</a>')
REFERENCE = re.compile(
    r"\btop of (?:the|this) page|\b(?:lab|picture|prompt) (?:at the top|above)"
    r"|\bopening (?:lab|picture|scene|failure|animation)"
)


@pytest.mark.parametrize("lesson", lessons(ROOT), ids=lambda lesson: lesson.path.stem)
def test_every_reference_to_the_opening_lab_is_a_link(lesson):
    cells = read_notebook(lesson.path).cells
    title, _beside_the_lab, *later = [cell.source for cell in cells if cell.cell_type == "markdown"]
    text = "\n".join(later)
    assert REFERENCE.findall(LINK.sub("", text)) == []
    assert title.endswith(ANCHOR) or not LINK.search(text)
