"""Recognize what an instructor wrote in an edition's own language, and so needs no translation."""

import json
import re
from pathlib import Path

_LETTERS = {"zh": re.compile("[\u3400-\u9fff]")}
_NOT_PROSE = re.compile(r"(?s)(`+).+?\1|<!--.*?-->|</?\w[^<>]*>|\]\([^)]*\)")
_ENGLISH_WORD = re.compile("[A-Za-z]+")


def is_written_in(language: str, markdown: str) -> bool:
    """Return whether a text has more of a language's own letters than English words."""
    letters = _LETTERS.get(language)
    if letters is None or not letters.search(markdown):
        return False
    prose = _NOT_PROSE.sub(" ", markdown)
    return len(letters.findall(prose)) > len(_ENGLISH_WORD.findall(prose))


def is_page_written_in(language: str, root: Path, page: str) -> bool:
    """Return whether the prose of a page or a lesson is mostly in a language other than English."""
    if (file := root / f"{page}.ipynb").exists():
        cells = json.loads(file.read_bytes())["cells"]
        texts = ("".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown")
        return is_written_in(language, "\n\n".join(texts))
    file = root / f"{page}.md"
    return file.exists() and is_written_in(language, file.read_text(encoding="utf-8"))
