"""Find strings that a translation changes although other code depends on them.

A reader's edit is stored as code in one language, and runs among the cells of every language. So a
key, a name or a reply has to be the same in all of them. Hidden cells are never edited, and may
share a translated string with each other.
"""

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path
from typing import Any

from book.tools.lessons import pages
from book.tools.solutions import read_notebook
from book.tools.translation import catalogs
from book.tools.translation.sources import page_catalog
from redislab.i18n.code import Template, literals
from redislab.i18n.markdown import Translate
from redislab.i18n.notebook import lookup

_HIDDEN_TAGS = frozenset({"hide-input", "parameters", "remove-cell"})
_DISPLAYS = re.compile(r"print|require|expect|\w+Error")
_QUESTIONS = frozenset({"predict", "check"})
_LOOKUPS = frozenset({"count", "get", "index", "pop", "remove", "setdefault"})
_SEARCHES = frozenset({
    "endswith", "find", "findall", "fullmatch", "match", "partition", "removeprefix", "replace",
    "search", "split", "startswith",
})  # fmt: skip
_SEEKING_ROLES = frozenset({"comparison", "lookup", "search"})
_SEPARATOR_LENGTH_MAX = 3
_TRANSLATING = frozenset({"tr", "trc", "trn"})


@dataclass(frozen=True)
class Use:
    """One occurrence of a string.

    Attributes:
        translation: What the string is in the other language, which may be the same.
        place: The cell or the module, as a message names it.
        role: "display" if it is only shown, "lookup" if it is a key, "comparison" or "search" if
            it has to equal another string or a part of one, and otherwise "value".
    """

    text: str
    translation: str
    place: str
    role: str
    is_editable: bool = False
    is_in_module: bool = False

    @property
    def is_translated(self) -> bool:
        """Whether the string differs between the languages."""
        return self.translation != self.text


def problems(root: Path, language: str) -> Iterator[tuple[Path, str, str]]:
    """Yield the catalog, the string and the reason for each such string in the book's lessons."""
    package = lookup(catalogs.read(root / "redislab" / "locale" / language / "python.po"))
    for page in pages(root):
        if (file := root / f"{page}.ipynb").exists():
            path = page_catalog(root, language, page)
            cells = read_notebook(file).cells
            uses = list(cell_uses(cells, lookup(catalogs.read(path))))
            for name, source in _lesson_modules(root, cells).items():
                uses += module_uses(name, source, package)
            for text, reason in conflicts(uses).items():
                yield path, text, reason


def conflicts(uses: Sequence[Use]) -> dict[str, str]:
    """Return the strings of one lesson that must not be translated, each with the reason."""
    found: dict[str, str] = {}
    translated = {use.text for use in uses if use.is_translated}
    relevant = [use for use in uses if use.text in translated or use.role == "search"]
    for one, other in permutations(relevant, 2):
        if one.is_translated and _depends(one, other):
            found.setdefault(one.text, f"differs in {one.place}, but {other.place} depends on it")
    for use in relevant:
        if use.is_translated and use.is_editable and use.role in _SEEKING_ROLES:
            own = (each for each in uses if each.place == use.place and each.role == "value")
            if not any(use.translation in each.translation for each in own):
                reason = f"differs in {use.place}, which looks for it in what other code returns"
                found.setdefault(use.text, reason)
    return found


def cell_uses(cells: Sequence[Mapping[str, Any]], translate: Translate) -> Iterator[Use]:
    """Yield the strings in a notebook's code. Cells are numbered from 1, with those of text."""
    for number, cell in enumerate(cells, 1):
        if cell["cell_type"] != "code":
            continue
        source, place = "".join(cell["source"]), f"cell {number}"
        is_editable = not _HIDDEN_TAGS.intersection(cell["metadata"].get("tags", []))
        magics = re.compile(r"(?s)\A%%.*" if source.startswith("%%") else r"(?m)^%[a-z].*")
        for word in re.findall(r"[^\s\"']+", "\n".join(magics.findall(source))):
            yield Use(word, word, place, "value", is_editable)
        tree = ast.parse(magics.sub("", source))
        contexts = dict(literals(tree))
        for node, role, call in _strings(tree):
            text = Template.of(node).text.strip()
            translation = translate(text, contexts[node]) if node in contexts else None
            is_question = call in _QUESTIONS and not is_editable
            use = "display" if is_question else role
            yield Use(text, translation or text, place, use, is_editable)


def module_uses(name: str, source: str, translate: Translate) -> Iterator[Use]:
    """Yield the strings of a lesson's module, which translates only what it passes to `tr`."""
    tree = ast.parse(source)
    for node, role, call in _strings(tree):
        text = Template.of(node).text.strip()
        if call == "trc" and role == "value":
            continue  # a label, which has a context because its word has other uses
        if call in _TRANSLATING:
            yield Use(text, translate(text, "") or text, name, role, is_in_module=True)
        elif role in _SEEKING_ROLES:
            yield Use(text, text, name, role, is_in_module=True)


def _depends(translated: Use, other: Use) -> bool:
    """Whether two strings have to agree, and may not when one of them is in an edit."""
    modules = translated.is_in_module + other.is_in_module
    roles = {translated.role, other.role}
    # A module has many labels, such as "master", which matter only if a cell uses them as keys.
    is_label = any(each.is_in_module and each.role == "value" for each in (translated, other))
    if modules == 2 or (is_label and "lookup" not in roles) or "display" in roles:
        return False
    if other.role == "search" and not modules and len(other.text) > _SEPARATOR_LENGTH_MAX:
        is_same, agree = other.text in translated.text, other.translation in translated.translation
    else:
        is_same, agree = other.text == translated.text, other.translation == translated.translation
    may_be_mixed = translated.place != other.place and (translated.is_editable or other.is_editable)
    return is_same and (may_be_mixed or not agree)


def _strings(
    node: ast.AST, role: str = "value", call: str = ""
) -> Iterator[tuple[ast.Constant | ast.JoinedStr, str, str]]:
    """Yield each string literal with its role, and the name of the call whose argument it is."""
    match node:
        case ast.Expr(value=ast.Constant()):
            pass  # a docstring
        case ast.Constant(value=str()):
            yield node, role, call
        case ast.JoinedStr(values=parts):
            yield node, role, call
            for part in parts:
                if isinstance(part, ast.FormattedValue):
                    yield from _strings(part.value, role)
        case ast.Subscript(value=value, slice=key):
            yield from _strings(value, role)
            yield from _strings(key, "lookup")
        case ast.Compare(left=left, ops=[operator, *_], comparators=others):
            is_search = isinstance(operator, ast.In | ast.NotIn)
            yield from _strings(left, "search" if is_search else "comparison")
            for each in others:
                yield from _strings(each, "comparison")
        case ast.MatchValue(value=value):
            yield from _strings(value, "comparison")
        case ast.Call(func=function, args=arguments, keywords=keywords):
            name = getattr(function, "attr", getattr(function, "id", ""))
            rest = "display" if _DISPLAYS.fullmatch(name) else "value"
            rest = role if name in _TRANSLATING else rest
            first = "lookup" if name in _LOOKUPS else "search" if name in _SEARCHES else rest
            if arguments and isinstance(arguments[0], ast.List):  # as in `lab.partition`
                first = rest
            yield from _strings(function, role)
            for index, argument in enumerate([*arguments, *keywords]):
                yield from _strings(argument, rest if index else first, name)
        case _:
            for child in ast.iter_child_nodes(node):
                yield from _strings(child, role, call)


def _lesson_modules(root: Path, cells: Sequence[Mapping[str, Any]]) -> dict[str, str]:
    """Return the source of each module of lessons or experiments that the cells import."""
    code = "\n".join("".join(cell["source"]) for cell in cells)
    pattern = r"(?m)^from (redislab\.(?:lessons|experiments)[\w.]*) import (\([^)]*|.*)"
    names = [
        name
        for package, imported in re.findall(pattern, code)
        for name in (package, *(f"{package}.{each}" for each in re.findall(r"\w+", imported)))
    ]
    files = {name: root / f"{name.replace('.', '/')}.py" for name in names}
    return {name: file.read_text(encoding="utf-8") for name, file in files.items() if file.exists()}
