"""Collect the sections of the built pages for `book/alive/search-engine.mjs`.

Reading the HTML, not the sources, covers the translations and the generated pages too. Whatever a
page holds back until the reader has answered stays out, so that no excerpt can show it. The
answer to a folded question is indexed, and marked so that it gets no excerpt.
"""

import gzip
import hashlib
import json
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from html import escape, unescape
from html.parser import HTMLParser
from pathlib import Path
from typing import Any
from xml.etree import ElementTree as ET

import yaml

from book.tools.generated.function_sources import FUNCTIONS_PAGE

BOOK = Path(__file__).resolve().parents[2]

_SKIPPED_TAGS = {"script", "style", "svg", "template", "noscript", "button", "select"}
_SKIPPED_CLASSES = {
    # Answers. An output may be a check, or be covered until the reader has made a prediction.
    *("cell_output", "lab-answer", "lab-hidden-code", "lab-solution", "tag_hide-cell"),
    *("lab-review-predictions", "lab-review-picture", "redislab-view", "incident-game"),
    # Text that repeats other pages, or says nothing about this one.
    *("lab-review-exercises", "lab-review-summaries", "toctree-wrapper"),
    *("headerlink", "lab-feedback", "lab-time", "lab-translation"),
}
# Each box on this page is a sheet's question with its answer.
_PAGE_OF_WORKED_EXAMPLES = "book/exercise-sheets"
# Each fold on these pages is a question or a task, with its answer.
_REVIEW_PAGES = "book/review-"
_FORMULAS = {"mfrac": "{}/{}", "msub": "{}_{}", "msup": "{}^{}", "msubsup": "{}_{}^{}"}
_INLINE_TAGS = {"a", "abbr", "b", "code", "em", "i", "kbd", "span", "strong", "sub", "sup"}
_VOID_TAGS = {"br", "col", "hr", "img", "input", "link", "meta", "source", "wbr"}
_HEADINGS = {"h1", "h2", "h3", "h4", "h5", "h6"}
_BLOCK_END = "\0"
_ENDS_BLOCK = {"p", "li", "tr", "dd", "pre", "summary"}
_PARTS = ("title", "text", "terms", "code")

_cache: dict[Path, tuple[bytes, list[dict[str, Any]]]] = {}


def search_index(pages: Path, names: Sequence[str], language: str) -> bytes:
    """Return the gzipped JSON of the pages' sections and of the language's word lists.

    Args:
        pages: The folder of an edition's HTML. A page that isn't built yet is left out.
        names: The pages, as `_toc.yml` names them.
        language: The edition's language, such as "en" or "zh".
    """
    files = {name: pages / f"{name}.html" for name in names}
    sections = [
        {"page": name, **section}
        for name, file in files.items()
        if file.exists()
        for section in _cached_sections(file, name)
    ]
    data = {"language": language, **word_lists(language), "sections": sections}
    text = json.dumps(data, ensure_ascii=False, separators=(",", ":"))
    return gzip.compress(text.encode(), mtime=0)


def word_lists(language: str) -> dict[str, Any]:
    """Return the stop words, synonyms and English terms. Every edition has English words too."""
    files = [BOOK / "search.yml", BOOK / "locale" / language / "search.yml"]
    lists = [yaml.safe_load(file.read_text(encoding="utf-8")) for file in files if file.exists()]
    return {
        "stopWords": [word for each in lists for word in each.get("stop_words", "").split()],
        "synonyms": [group for each in lists for group in each.get("synonyms", [])],
        "english": {term: to for each in lists for term, to in each.get("english", {}).items()},
    }


def page_sections(html: str, name: str) -> list[dict[str, Any]]:
    """Return a page's sections, each without its subsections.

    A glossary entry, an API name, a tab and a folded question count as sections. `text` has a line
    for each paragraph, `terms` repeats what is bold, and `code` has the listings. A folded answer
    has `isAnswer`.
    """
    reader = _SectionReader({"admonition"} if name == _PAGE_OF_WORKED_EXAMPLES else set())
    reader.feed(re.sub(r"<math\b.*?</math>", _plain_formula, _article(html), flags=re.DOTALL))
    reader.close()
    if name == FUNCTIONS_PAGE:  # whose code would match most searches for a command
        del reader.sections[1:]
    found: list[dict[str, Any]] = [
        {"anchor": section.anchor} | {part: _tidy(section.parts[part]) for part in _PARTS}
        for section in reader.sections
    ]
    for section, parts in zip(reader.sections, found, strict=True):
        is_question = name.startswith(_REVIEW_PAGES) or parts["title"].endswith(("?", "\uff1f"))
        if section.is_folded and is_question:
            parts["isAnswer"] = True
    return [
        {"pageTitle": found[0]["title"], **section}
        for section in found
        if section is found[0] or section["text"] or section["code"]
    ]


def _cached_sections(file: Path, name: str) -> list[dict[str, Any]]:
    html = file.read_text(encoding="utf-8")
    digest = hashlib.sha256(_article(html).encode()).digest()
    if file not in _cache or _cache[file][0] != digest:
        _cache[file] = digest, page_sections(html, name)
    return _cache[file][1]


def _article(html: str) -> str:
    start = html.find("<article")
    return html[start : html.rfind("</article>")] if start >= 0 else ""


def _plain_formula(mathml: re.Match[str]) -> str:
    xml = re.sub(r"&\w+;", lambda entity: escape(unescape(entity[0])), mathml[0])
    return escape(_on_one_line(ET.fromstring(xml)))  # noqa: S314 - the book's own formulas


def _on_one_line(formula: ET.Element) -> str:
    """Write a MathML element as plain text, such as "1/√v" or "e^(-pt)"."""
    tag = formula.tag.rpartition("}")[2]
    parts = [_on_one_line(child) for child in formula]
    if tag in _FORMULAS:
        return _FORMULAS[tag].format(*map(_grouped, parts))
    if tag == "msqrt":
        return "√" + _grouped("".join(parts))
    if tag == "mspace":
        return " "
    return "".join(parts) if parts else formula.text or ""


def _grouped(part: str) -> str:
    return part if re.fullmatch(r".|log|[\d.]+|\([^()]*\)", part) else f"({part})"


def _tidy(pieces: list[str]) -> str:
    blocks = (" ".join(block.split()) for block in "".join(pieces).split(_BLOCK_END))
    return "\n".join(filter(None, (re.sub(r"^· | ·$|^·$", "", block) for block in blocks)))


@dataclass
class _Section:
    anchor: str
    parts: dict[str, list[str]] = field(default_factory=lambda: {part: [] for part in _PARTS})
    is_folded: bool = False
    has_asked: bool = False  # whether a prediction or an exercise has come up


@dataclass
class _Element:
    """An open element, and where its text goes. Without a section, the text is left out."""

    tag: str
    section: _Section | None
    part: str = "text"
    is_bold: bool = False


class _SectionReader(HTMLParser):
    def __init__(self, also_skipped: set[str]) -> None:
        super().__init__()
        self._skipped = _SKIPPED_CLASSES | also_skipped
        self.sections: list[_Section] = []
        self._open = [_Element("", _Section(""))]

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        if tag in _VOID_TAGS:
            self.handle_data(" ")
            return
        parent = self._open[-1]
        element = _Element(tag, parent.section, parent.part, parent.is_bold or tag == "strong")
        self._open.append(element)
        if parent.section is None:
            return
        attributes = dict(attrs)
        classes = set((attributes.get("class") or "").split())
        anchor = attributes.get("id") or ""
        if classes & {"tag_asks", "lab-answer"}:
            parent.section.has_asked = True
        # A fold after a question may discuss its answer.
        may_answer = tag == "details" and parent.section.has_asked
        if tag in _SKIPPED_TAGS or classes & self._skipped or may_answer:
            element.section = None
        elif tag == "section":
            element.section = self._begin(anchor if self.sections else "")
        elif tag == "details":
            element.section = self._begin(anchor or parent.section.anchor)
            element.section.is_folded = True
        elif "sd-tab-label" in classes:  # which its tab's content follows
            element.section = parent.section = self._begin(parent.section.anchor)
            element.part = "title"
        elif tag == "dt" and anchor:
            # The definition follows the term, so the rest of the list belongs to the new section.
            element.section = parent.section = self._begin(anchor)
            element.part = "title"
            if "sig" in classes:  # an API name, which needs its class but not its parameters
                parent.section.parts["title"].append(anchor.removeprefix("redislab."))
                element.section = None
        elif tag in _HEADINGS or tag == "summary":
            element.part = "text" if parent.section.parts["title"] else "title"
        elif tag == "pre":
            element.part = "code"
        elif tag in {"td", "th"}:
            self.handle_data(" · ")

    def handle_endtag(self, tag: str) -> None:
        if tag in _VOID_TAGS or not any(each.tag == tag for each in reversed(self._open)):
            return
        while self._open[-1].tag != tag:
            self._open.pop()
        element = self._open.pop()
        if element.section is None:
            return
        if tag == "strong":
            element.section.parts["terms"].append(_BLOCK_END)
        elif tag not in _INLINE_TAGS:
            in_cell = any(each.tag == "tr" for each in self._open)
            ends_block = tag in _ENDS_BLOCK and not in_cell and element.part != "title"
            element.section.parts[element.part].append(_BLOCK_END if ends_block else " ")

    def handle_data(self, data: str) -> None:
        element = self._open[-1]
        if element.section is not None:
            element.section.parts[element.part].append(data)
            if element.is_bold:
                element.section.parts["terms"].append(data)

    def _begin(self, anchor: str) -> _Section:
        self.sections.append(_Section(anchor))
        return self.sections[-1]
