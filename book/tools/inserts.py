"""What the build adds to pages that are not notebooks, where their text asks for it.

A line `<!-- insert: NAME -->` in a page gives way to one of these:

- `clone`: the commands that clone the repository, from the address in `_config.yml`.
- `failover`: a recording of a master that is killed and replaced. The run is made for the build,
  and where the website's labs run, its reader kills the master.
- `lessons`: a table of the lessons, how long each takes, and what it assumes. Each lesson says so
  in its first lines, and the table is made of them.
- `sheets`: the exercise sheets, with one worked example each.

Where Markdown is read without a build, such a line is a comment, and shows nothing.
"""

import hashlib
import html
import json
import re
import sys
from collections.abc import Callable, Sequence
from importlib import metadata
from itertools import groupby
from pathlib import Path

import nbformat
import yaml

import redislab
from book.tools.lessons import Lesson, LessonError
from redislab.views.failover import KILL, record_failover
from redislab.views.recording import Recording
from redislab.views.static import recording_html
from redislab.views.timed import PLAY

_INSERT = re.compile(r"(?m)^<!-- insert: (\S+) -->$")
_TAKES = re.compile(r"(?m)^\*About \d+ minutes, plus exercises\. You need (.+?)\.(?=\s|\*)")
_LINK = re.compile(r"\[([^\]]*)\]\([^)]*\)")


def filled(text: str, page: str, lessons: Sequence[Lesson], folder: Path) -> str:
    """Return the text of a page with everything that it asks for.

    `folder` is the project's `_build`, where a recording is kept for the next build. Raises
    LessonError for an insert that does not exist.
    """

    def insert(found: re.Match[str]) -> str:
        maker = _MAKERS.get(found[1])
        if maker is None:
            known = ", ".join(_MAKERS)
            raise LessonError(f"{page}.md asks for the insert {found[1]!r}; there are {known}")
        return maker(lessons, folder)

    return _INSERT.sub(insert, text)


def first_lab(folder: Path) -> dict[str, object]:
    """Return the lab of the first page as its reader takes it over: kind, scenario, and time.

    `folder` is that of `filled`.
    """
    recording = _first_run(folder)
    opens = recording.meta.get("open", 0)
    assert isinstance(opens, int)
    scenario, time = recording.meta.get("scenario", ""), recording.frames[opens].time
    return {"kind": recording.kind, "scenario": scenario, "time": time}


def _clone(_lessons: Sequence[Lesson], folder: Path) -> str:
    config = yaml.safe_load((folder.parent / "_config.yml").read_text(encoding="utf-8"))
    return f"```console\n$ git clone {config['repository']['url']} redislab\n$ cd redislab\n```"


def _failover(_lessons: Sequence[Lesson], folder: Path) -> str:
    first = {
        "label": KILL.capitalize(),
        "time": first_lab(folder)["time"],
        "then": [{"type": "press", "control": KILL}, {"type": "press", "control": PLAY}],
    }
    return (
        f'```{{raw}} html\n<div data-first="{html.escape(json.dumps(first))}">\n'
        f"{recording_html(_first_run(folder), inline=False)}\n</div>\n```"
    )


def _first_run(folder: Path) -> Recording:
    """Return the first page's recording, which is kept until the package changes."""
    kept = folder / f"failover-{_package()}.json"
    if not kept.exists():
        folder.mkdir(parents=True, exist_ok=True)
        for old in folder.glob("failover-*"):
            old.unlink()
        kept.write_text(record_failover().to_json(), encoding="utf-8")
    return Recording.from_json(kept.read_text(encoding="utf-8"))


def _package() -> str:
    """Return a digest of what a recording depends on: the package, and what it runs on."""
    source = Path(redislab.__file__).parent
    digest = hashlib.sha256(sys.version.encode())
    for name in ("redis", "fakeredis"):
        digest.update(metadata.version(name).encode())
    for path in sorted(source.rglob("*.py")):
        digest.update(path.read_bytes())
    return digest.hexdigest()[:16]


def _lessons(lessons: Sequence[Lesson], _folder: Path) -> str:
    rows = ["| lesson | minutes | you need |", "| --- | --: | --- |"]
    for folder, chapter in groupby(lessons, lambda lesson: lesson.path.parent.name):
        for number, lesson in enumerate(chapter, start=1):
            title = f"{int(folder[:2])}.{number} {lesson.title}"
            minutes = "" if lesson.minutes is None else str(lesson.minutes)
            rows.append(f"| [{title}](/{lesson.name}) | {minutes} | {_needs(lesson)} |")
    return "\n".join(rows)


def _needs(lesson: Lesson) -> str:
    """Return what a lesson says that its readers need; "" if it does not say."""
    notebook = nbformat.read(lesson.path, as_version=4)  # type: ignore[no-untyped-call]
    for cell in notebook.cells:
        found = _TAKES.search(_LINK.sub(r"\1", cell.source))
        if cell.cell_type == "markdown" and found:
            return found[1]
    return ""


def _sheets(_all: Sequence[Lesson], _folder: Path) -> str:
    from redislab.sheets.notebooks import examples

    return examples()


_MAKERS: dict[str, Callable[[Sequence[Lesson], Path], str]] = {
    "clone": _clone,
    "failover": _failover,
    "lessons": _lessons,
    "sheets": _sheets,
}
