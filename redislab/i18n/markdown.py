"""Translate MyST Markdown, one passage at a time.

A passage is a paragraph, a heading, a table row, a directive's title, a caption, an alternative
text, a glossary term, the words in a formula, a comment in a code block or the advice that a Bash
block prints when a command fails. Its line breaks don't count, so rewrapping the English keeps its
translation. Everything between the passages is copied, so a translation cannot change a page's
structure. So is the body of an unknown directive.
"""

import json
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from itertools import groupby, takewhile

import yaml

from redislab.i18n.messages import UNTRANSLATED_MARK
from redislab.i18n.myst import Line, content_of, parse, split_lines

type Translate = Callable[[str, str], str | None]
"""Returns the translation of (text, context), or None if there is no current one."""

COMMENT = "comment"
"""The context of a comment in code."""

TERM = "glossary term"

# Directives whose argument is prose, and those whose body is Markdown.
_TITLED = frozenset({
    "admonition", "attention", "card", "caution", "csv-table", "danger", "dropdown", "error",
    "grid-item-card", "hint", "important", "list-table", "margin", "note", "rubric", "seealso",
    "sidebar", "tab-item", "table", "tip", "toggle", "topic", "warning",
})  # fmt: skip
_CONTAINERS = (_TITLED - {"csv-table"}) | {
    "card-carousel", "compound", "container", "deprecated", "div", "epigraph", "figure",
    "figure-md", "grid", "grid-item", "highlights", "hlist", "only", "pull-quote", "tab-set",
    "tab-set-code", "versionadded", "versionchanged",
}  # fmt: skip
_CODE_DIRECTIVES = frozenset({"code", "code-block", "code-cell", "sourcecode"})
_COMMENT_SIGNS = {
    **dict.fromkeys(("python", "bash", "console", "yaml", "ini", "text"), "#"),
    **dict.fromkeys(("js", "java", "go"), "//"),
    "sql": "--",
}

# A whole sentence without expansions, unlike an `echo` that writes a line of a config file.
_BASH_ADVICE = re.compile(r'^[^#]*\becho "([A-Z][^"$`\\]* [^"$`\\]*\.)"(?=$|;)')
_DIRECTIVE = re.compile(r"\s*\{([^\s{}]+)\}(.*)")
_PROSE_OPTION = re.compile(r"\s*(?:alt|caption|img-alt|link-alt|subtitle): +")
_ROW_INDENT = re.compile(r"(?:[\s>]|(?:[-*+:]|\d+[.)])\s)*")
_CHECKBOX_OR_ATTRIBUTION = re.compile(r"(?:\[[ xX]\] +|---? +)?")
_HARD_BREAK = re.compile(r"(?: {2,}|(?<!\\)\\)$")
_NOT_PROSE = re.compile(
    r"(?<!\})`[^`]*`|\$[^$]*\$|<[^>]*>|\]\([^)]*\)(?:\{[^{}]*\})?|\{\{.*?\}\}|\[\^[^\]]*\]"
)
_BEFORE_MARK = re.compile(
    r"(?:<a id=[^>]*></a>|<summary>|\| *|!\[(?=[^\]]*\]\([^)]*\)(?:\{[^{}]*\})?$))*"
)
_RAW_HTML_TEXT = re.compile(r"<(?:p|noscript)>([^<]+)(?=</)")
# What separates the passages of an HTML block: all but text, the tags within a sentence, and a
# <summary>, which is a passage with its tags.
_HTML_STRUCTURE = re.compile(
    r"<!--.*?(?:-->|\Z)|<(script|style|pre|textarea|svg)\b.*?(?:</\1>|\Z)"
    r"|(?=<summary>)|(?<=</summary>)"
    r"|<(?!/?(?:a|b|br|code|em|i|kbd|span|strong|sub|sup)\b|/?summary>)[/!?a-z]"
    r"""(?:"[^"]*"|'[^']*'|[^>])*>""",
    re.DOTALL | re.IGNORECASE,
)
_FORMULA_PHRASE = re.compile(r"\\text\{([^{}]+)")


def translate_markdown(text: str, translate: Translate, *, anchors: bool = False) -> str:
    """Return the text with each passage translated, or marked if it has no translation.

    With `anchors`, a translated heading ends with its English in an HTML comment, from which the
    website derives the same address in every language.
    """
    translator = _Translator(text, translate, anchors=anchors)
    translator.blocks(split_lines(text))
    for start, end, new in sorted(translator.edits, reverse=True):
        text = text[:start] + new + text[end:]
    return text


class _Translator:
    """Collects the edits that translate a text, each as (start, end, new text)."""

    def __init__(self, text: str, translate: Translate, *, anchors: bool) -> None:
        self.text, self.translate, self.anchors = text, translate, anchors
        self.edits: list[tuple[int, int, str]] = []

    def blocks(self, lines: Sequence[Line]) -> None:
        """Translate a whole text, or the body of a directive."""
        parent = ""
        for token in parse(lines):
            source = lines[slice(*token.map)] if token.map else []
            match token.type:
                case "inline" if parent == "heading_open":
                    self._passage(content_of(token, lines), is_heading=True)
                case "inline" if parent in {"paragraph_open", "dt_open"}:
                    for passage in _paragraph_passages(content_of(token, lines)):
                        self._passage(passage)
                case "tr_open":
                    self._passage([_after(_ROW_INDENT, source[0])])
                case "html_block":
                    for passage in _html_passages(content_of(token, lines)):
                        self._passage(passage)
                case "math_block" | "math_block_label":
                    self._matches(_FORMULA_PHRASE, source)
                case "fence" | "colon_fence":
                    body = content_of(token, lines)
                    if directive := _DIRECTIVE.match(token.info):
                        self._directive(directive[1], Line(directive[2], source[0].end), body)
                    elif token.type == "colon_fence":  # a <div>
                        self.blocks(body)
                    else:
                        self._comments(token.info.strip(), body)
            parent = token.type

    def _directive(self, name: str, argument: Line, lines: Sequence[Line]) -> None:
        options, body = _split_options(lines)
        if name in _TITLED:
            self._passage([argument])
        self._options(options)
        if name in _CONTAINERS:
            self.blocks(body)
        elif name in _CODE_DIRECTIVES:
            self._comments(argument.text.strip(), body)
        elif name == "math":
            self._matches(_FORMULA_PHRASE, body)
        elif name == "glossary":
            self._glossary(body)
        elif (name, argument.text.strip()) == ("raw", "html"):
            self._matches(_RAW_HTML_TEXT, body)

    def _options(self, lines: Sequence[Line]) -> None:
        for at, line in enumerate(lines):
            if not _PROSE_OPTION.match(line.text):
                continue
            value = [_after(_PROSE_OPTION, line)]
            value += takewhile(lambda each: each.text[:1].isspace(), lines[at + 1 :])
            english = _joined(value)
            if english.startswith(("'", '"', "|", ">")):
                with suppress(yaml.YAMLError):
                    written = "\n".join(each.text for each in value)
                    english = " ".join(str(yaml.safe_load(written)).split())
            if (new := self._translated(english)) != english:
                # In quotes, because a colon or a # would mean something.
                quoted = json.dumps(new, ensure_ascii=False)
                self.edits.append((value[0].start, value[-1].end, quoted))

    def _glossary(self, lines: Sequence[Line]) -> None:
        """Translate a glossary. Each English term stays below its translation, as a link target."""
        terms: set[str] = set()
        for are_terms, group in groupby(lines, lambda line: bool(line.text[:1].strip())):
            if not are_terms:
                self.blocks(_dedented(list(group)))
                continue
            for line in group:
                term = self.translate(line.text, TERM)
                if term and term != line.text and term not in terms:
                    terms.add(term)
                    # The line break before the term, with the markers of a list or a quote.
                    before = re.findall(r"(?:\r\n?|\n)[^\r\n]*", self.text[: line.start])[-1]
                    self.edits.append((line.start, line.start, term + before))

    def _comments(self, language: str, lines: Sequence[Line]) -> None:
        if sign := _COMMENT_SIGNS.get(language):
            comment = re.compile(rf"(?:^\s*|\s\s|; ){sign} (.*)")
            self._matches(comment, lines, COMMENT)
        if language == "bash":
            self._matches(_BASH_ADVICE, lines)

    def _matches(self, pattern: re.Pattern[str], lines: Sequence[Line], context: str = "") -> None:
        """Translate the group of each match of a pattern."""
        for line in lines:
            for found in pattern.finditer(line.text):
                part = line.part(*found.span(1))
                self.edits.append((part.start, part.end, self._translated(part.text, context)))

    def _passage(self, lines: Sequence[Line], *, is_heading: bool = False) -> None:
        lines = [line.strip() for line in lines if line.text.strip()]
        english = _joined(lines)
        if (new := self._translated(english)) != english:
            if is_heading and self.anchors:
                new += f"<!-- {english.replace('--', '&#45;&#45;')} -->"  # no comment can hold --
            self.edits.append((lines[0].start, lines[-1].end, new))

    def _translated(self, text: str, context: str = "") -> str:
        if not re.search("[A-Za-z]{2}", _NOT_PROSE.sub("", text)):
            return text
        translated = self.translate(text, context)
        if translated is not None:
            return translated
        rest = _after(_BEFORE_MARK, Line(text, len(text)))
        return text[: rest.start] + UNTRANSLATED_MARK + rest.text


def _paragraph_passages(lines: Sequence[Line]) -> Iterator[list[Line]]:
    """Split a paragraph at hard line breaks, and at the line that ends the header of a card."""
    passage: list[Line] = []
    for at, line in enumerate(lines):
        text = line if at else _after(_CHECKBOX_OR_ATTRIBUTION, line)
        if ending := _HARD_BREAK.search(text.text) or re.match(r"\s*\^{3,}$", text.text):
            yield [*passage, text.part(0, ending.start())]
            passage = []
        else:
            passage.append(text)
    yield passage


def _html_passages(lines: Sequence[Line]) -> Iterator[list[Line]]:
    html, start = "\n".join(line.text for line in lines), 0
    for end, following in [*(each.span() for each in _HTML_STRUCTURE.finditer(html)), (None, 0)]:
        row, column = html.count("\n", 0, start), start - html.rfind("\n", 0, start) - 1
        first, *others = html[start:end].split("\n")
        rest = (
            line.part(0, len(text)) for line, text in zip(lines[row + 1 :], others, strict=False)
        )
        yield [lines[row].part(column, column + len(first)), *rest]
        start = following


def _split_options(lines: Sequence[Line]) -> tuple[Sequence[Line], Sequence[Line]]:
    """Return a directive's options, as lines of YAML, and its body."""
    if lines and lines[0].text.startswith("---"):
        options = list(takewhile(lambda line: not line.text.startswith("---"), lines[1:]))
        return _dedented(options), lines[len(options) + 2 :]
    marked = takewhile(lambda line: re.match(r"\s*:(?!::)", line.text), lines)
    options = [line.strip().part(1) for line in marked]
    return options, lines[len(options) :]


def _dedented(lines: Sequence[Line]) -> list[Line]:
    indents = (len(line.text) - len(line.text.lstrip()) for line in lines if line.text.strip())
    indent = min(indents, default=0)
    return [line.part(indent) for line in lines]


def _after(prefix: re.Pattern[str], line: Line) -> Line:
    found = prefix.match(line.text)
    return line.part(found.end()) if found else line


def _joined(lines: Sequence[Line]) -> str:
    return " ".join(line.text.strip() for line in lines)
