"""Expand the directives that insert generated text into the book's Markdown pages.

A line `<!-- expand_insert: NAME -->` is replaced with one of these:

- `clients`, `clients-batches`, `clients-source` and `client-NAME`: the stored failover results
  (`client_results.py`).
- `clone`: the commands that clone the repository, or a sentence if it has no address.
- `failover`: a recording of a master that is killed and replaced. It is recorded during the build.
  If the in-browser runtime was built (`alive.py`), a button plays the kill and starts the lab.
  A second recording, in which the network is cut instead, stays hidden until the reader asks.
- `incidents`: the list of incidents to play (`incidents.py`).
- `lessons`: a table of the lessons with their reading times and prerequisites, which each lesson
  states in its first lines.
- `playground`: the playground's form (`playground.py`).
- `sheet-rules`: a table of the planner's simplified rules, which exercise sheet 6 needs.
- `sheets`: the exercise sheets, with one worked example each.

Outside the build, such a line is an invisible Markdown comment.
"""

import hashlib
import re
import sys
from collections.abc import Callable, Sequence
from importlib import metadata
from pathlib import Path

import nbformat
from markdown_it import MarkdownIt
from markdown_it.token import Token

import redislab
from book.tools.editions import Edition
from book.tools.generated import client_results
from book.tools.generated.incidents import incident_list
from book.tools.generated.playground import playground_form
from book.tools.lessons import Lesson, LessonError
from redislab.choosing import RULES
from redislab.i18n import current_language, tr, tr_label, trc
from redislab.i18n.messages import read_catalog
from redislab.sheets.handout.repository import repository_url
from redislab.views.core.recording import Recording
from redislab.views.core.static_html import recording_html
from redislab.views.lessons.failover_demo import record_failover, record_partition

_INSERT_DIRECTIVE = re.compile(r"(?m)^<!-- insert: (\S+) -->$")
_SENTENCE_END = re.compile(r"\.(?:\s|$)|\u3002")


def expand_inserts(text: str, page: str, lessons: Sequence[Lesson], folder: Path) -> str:
    """Return the text of a page with all insert directives expanded.

    `folder` is the project's `_build`, where the recording is cached for the next build. Raises
    LessonError for an unknown insert.
    """

    def expand_insert(found: re.Match[str]) -> str:
        if found[1].startswith("client-"):
            return client_results.timelines(found[1].removeprefix("client-"))
        generate = _INSERT_GENERATORS.get(found[1])
        if generate is None:
            known = ", ".join(_INSERT_GENERATORS)
            raise LessonError(f"{page}.md uses unknown insert {found[1]!r}; available: {known}")
        return generate(lessons, folder)

    return _INSERT_DIRECTIVE.sub(expand_insert, text)


def _clone_commands(_lessons: Sequence[Lesson], folder: Path) -> str:
    if address := repository_url(Edition.in_folder(folder.parent).root):
        return f"```console\n$ git clone {address} redislab\n$ cd redislab\n```"
    return tr(
        "Ask whoever gave you this book for a copy of the project, and open a terminal in its"
        " folder."
    )


def _failover_demo(_lessons: Sequence[Lesson], folder: Path) -> str:
    crash = recording_html(_cached(folder, "failover", record_failover), inline=False)
    partition = recording_html(_cached(folder, "partition", record_partition), inline=False)
    return (
        "```{raw} html\n<div data-acts>\n"
        f'<div data-act="crash">\n{crash}\n</div>\n'
        f'<div data-act="partition" hidden>\n{partition}\n</div>\n</div>\n```'
    )


def _cached(folder: Path, name: str, record: Callable[[], Recording]) -> Recording:
    """Return a recording of the first page, which is cached until the package changes."""
    cache_file = folder / f"{name}-{_package_digest()}.json"
    if not cache_file.exists():
        folder.mkdir(parents=True, exist_ok=True)
        for old in folder.glob(f"{name}-*.json"):
            old.unlink()
        cache_file.write_text(record().to_json(), encoding="utf-8")
    return Recording.from_json(cache_file.read_text(encoding="utf-8"))


def _package_digest() -> str:
    """Return a digest of the package's sources, its messages, and its libraries' versions."""
    source = Path(redislab.__file__).parent
    digest = hashlib.sha256(sys.version.encode())
    digest.update(repr(read_catalog(current_language(), "python").messages).encode())
    for name in ("redis", "fakeredis"):
        digest.update(metadata.version(name).encode())
    for path in sorted(source.rglob("*.py")):
        digest.update(path.read_bytes())
    return digest.hexdigest()[:16]


def _lessons_table(lessons: Sequence[Lesson], _folder: Path) -> str:
    rows = [tr("| lesson | minutes | you need |"), "| --- | --: | --- |"]
    for lesson in lessons:
        minutes = "" if lesson.minutes is None else str(lesson.minutes)
        link = tr("{lesson} (optional)", lesson=lesson.link) if lesson.optional else lesson.link
        rows.append(f"| {link} | {minutes} | {_prerequisites(lesson)} |")
    return "\n".join(rows)


def _prerequisites(lesson: Lesson) -> str:
    """Return the second sentence of a lesson's first paragraph in italics, or "".

    The sentence that calls a lesson optional doesn't count.
    """
    notebook = nbformat.read(lesson.path, as_version=4)  # type: ignore[no-untyped-call]
    prose = (cell.source for cell in notebook.cells if cell.cell_type == "markdown")
    for parts in (block.children for source in prose for block in MarkdownIt().parse(source)):
        if parts and parts[0].type == "em_open":
            text = "".join(map(_plain_text, parts)).replace(" This lesson is optional.", "")
            for sentence in _SENTENCE_END.split(text)[1:-1]:
                return sentence.removeprefix(trc("before prerequisites", "You need")).strip()
    return ""


def _plain_text(token: Token) -> str:
    return {"code_inline": f"`{token.content}`", "softbreak": " "}.get(token.type, token.content)


def _sheet_examples(_lessons: Sequence[Lesson], _folder: Path) -> str:
    from redislab.sheets.handout.notebooks import examples

    return examples()


def _sheet_rules(_lessons: Sequence[Lesson], _folder: Path) -> str:
    rows = [tr("| rule | is | why | lesson |"), "| --- | --- | --- | --- |"]
    for name, formula, reason, lesson in RULES.rows():
        rows.append(f"| `{name}` | `{formula}` | {tr_label(reason)} | {lesson} |")
    return "\n".join(rows)


_INSERT_GENERATORS: dict[str, Callable[[Sequence[Lesson], Path], str]] = {
    "clients": lambda _lessons, _folder: client_results.overview(),
    "clients-batches": lambda _lessons, _folder: client_results.batches(),
    "clients-source": lambda _lessons, _folder: client_results.source(),
    "clone": _clone_commands,
    "failover": _failover_demo,
    "incidents": lambda _lessons, _folder: incident_list(),
    "lessons": _lessons_table,
    "playground": lambda _lessons, _folder: playground_form(),
    "sheet-rules": _sheet_rules,
    "sheets": _sheet_examples,
}
