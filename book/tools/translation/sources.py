"""Find every English text that can be translated, and the catalog that it belongs in."""

import ast
import json
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import yaml

from book.tools.generated.incidents import move_texts
from book.tools.lessons import pages
from book.tools.solutions import read_notebook
from book.tools.translation.planner_rules import rule_texts
from redislab.i18n.markdown import translate_markdown
from redislab.i18n.notebook import translate_notebook
from redislab.sheets.catalog import SHEETS

ENGLISH_PAGES = frozenset({"book/api"})
"""Written pages that stay in English, like the generated reference that they introduce."""

_FUNCTIONS = frozenset({"tr", "trn", "trc", "tr_noop", "tr_record"})
_LITERAL = r'"(?:[^"\\\n]|\\.)*"'
_SCRIPT_CALL = re.compile(rf"\b(tr[nc]?|trNoop)\(\s*({_LITERAL})(?:\s*,\s*({_LITERAL}))?")


@dataclass(frozen=True)
class Message:
    """One occurrence of an English text.

    Attributes:
        kind: "message" for an argument of `tr`, "markdown" for a passage of a page, or "code" for a
            string or a comment in a notebook's cell.
        file: The file that has the text, relative to the project.
        context: What tells the text's meanings apart. Except for a message, an entry without a
            context serves all of them.
    """

    text: str
    kind: str
    file: str
    context: str = ""
    plural: str = ""


def catalog_sources(root: Path, language: str) -> dict[Path, Callable[[], Iterator[Message]]]:
    """Return the path of each of a language's catalogs, with a function that finds its texts."""
    package = root / "redislab" / "locale" / language
    found: dict[Path, Callable[[], Iterator[Message]]] = {
        package / "python.po": partial(_python_messages, root),
        package / "javascript.po": partial(_script_messages, root),
    }
    # Any other notebook may be a student's, or have solutions.
    lessons = [root / f"{page}.ipynb" for page in pages(root) if page.startswith("notebooks/")]
    sheets = [root / "notebooks" / "sheets" / f"{each.file}.ipynb" for each in SHEETS.values()]
    for file in [*sorted(root.glob("book/*.md")), *sorted(filter(Path.exists, lessons))]:
        page = file.relative_to(root).with_suffix("").as_posix()
        if page not in ENGLISH_PAGES:
            found[page_catalog(root, language, page)] = partial(_page_messages, root, file)
    # A sheet's catalog is beside its source, because the package ships both.
    for file in sorted(filter(Path.exists, sheets)):
        path = file.parent / "locale" / language / f"{file.stem}.po"
        found[path] = partial(_page_messages, root, file)
    return found


def page_catalog(root: Path, language: str, page: str) -> Path:
    """Return the path of the catalog for a page of `_toc.yml`."""
    name = page.partition("/")[2]
    return root / "book" / "locale" / language / f"{name}.po"


def _page_messages(root: Path, file: Path) -> Iterator[Message]:
    name, found = file.relative_to(root).as_posix(), []

    def collect(kind: str, text: str, context: str) -> None:
        found.append(Message(text, kind, name, context))

    if file.suffix == ".md":
        translate_markdown(file.read_text(encoding="utf-8"), partial(collect, "markdown"))
    else:
        for cell in read_notebook(file).cells:
            translate_notebook({"cells": [cell]}, partial(collect, cell["cell_type"]))
    return iter(found)


def _python_messages(root: Path) -> Iterator[Message]:
    for file in _files(root, "redislab/**/*.py", "book/**/*.py"):
        name, source = file.relative_to(root).as_posix(), file.read_text(encoding="utf-8")
        if "i18n" not in source:
            continue
        calls = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Call)]
        for call in sorted(calls, key=lambda node: (node.lineno, node.col_offset)):
            function = getattr(call.func, "id", "")
            texts = [each.value if isinstance(each, ast.Constant) else None for each in call.args]
            if function in _FUNCTIONS and texts and isinstance(texts[0], str):
                second = texts[1] if len(texts) > 1 and isinstance(texts[1], str) else ""
                yield _message(function, texts[0], second, name)
    # A button's label is also its name, so a lesson keeps it, and the view translates it.
    for file in _files(root, "notebooks/[0-9]*/*.ipynb"):
        for cell in json.loads(file.read_text(encoding="utf-8"))["cells"]:
            for label in re.findall(rf"\.add_button\(\s*({_LITERAL})", "".join(cell["source"])):
                yield Message(json.loads(label), "message", file.relative_to(root).as_posix())
    for name, text in [*rule_texts(root), *move_texts()]:
        yield Message(text, "message", name)
    yield Message(_read_yaml(root / "_config.yml")["title"], "message", "_config.yml")
    for part in _read_yaml(root / "_toc.yml").get("parts", []):
        yield Message(part["caption"], "message", "_toc.yml")


def _script_messages(root: Path) -> Iterator[Message]:
    patterns = ("redislab/views/static/*.js", "book/*/*.js", "book/*/*.mjs", "book/*.md")
    for file in _files(root, *patterns):
        source = re.sub(r"(?m)^\s*//.*", "", file.read_text(encoding="utf-8"))
        for function, first, second in _SCRIPT_CALL.findall(source):
            name = file.relative_to(root).as_posix()
            yield _message(function, json.loads(first), json.loads(second or '""'), name)


def _message(function: str, first: str, second: str, file: str) -> Message:
    """Return the message of a call, from its first two arguments."""
    if function == "trc":
        return Message(second, "message", file, context=first)
    return Message(first, "message", file, plural=second if function == "trn" else "")


def _files(root: Path, *patterns: str) -> list[Path]:
    return [file for pattern in patterns for file in sorted(root.glob(pattern))]


def _read_yaml(path: Path) -> dict[str, Any]:
    return dict(yaml.safe_load(path.read_text(encoding="utf-8")))
