"""Make a lesson's download: a notebook that runs in an empty folder with the installed package.

It carries only files that the website publishes anyway (`published.py`). Images become attachments,
and a collapsed cell writes the other files.
"""

import hashlib
import os.path
import re
from base64 import b64encode
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Any
from urllib.parse import quote, unquote, urlsplit

from nbformat.v4 import new_code_cell, new_markdown_cell

from book.tools.lessons import Lesson, page_name, pages
from book.tools.notebooks.admonitions import admonitions_as_quotes
from book.tools.notebooks.links import Link, find_html, find_links, replace_links
from book.tools.notebooks.reader_notebooks import how_to_run, insert_after_title, reader_copy
from book.tools.published import page_files
from book.tools.solutions import read_notebook
from redislab import __version__
from redislab.i18n import join_list, join_sentences, tr

EXTRAS = "notebook,fast,scripts"
"""The extras of the package that the lessons need. They leave the reader's kernel alone."""

FILE_BYTES_MAX = 1_000_000
"""The size of the largest file that a download writes."""

# JupyterLab shows no other kind of attachment, so an SVG image is written like a data file.
_ATTACHMENT_TYPES = {
    ".gif": "image/gif",
    ".jpeg": "image/jpeg",
    ".jpg": "image/jpeg",
    ".png": "image/png",
    ".webp": "image/webp",
}

_IMAGE_SOURCE = re.compile(r"""(<img\b[^>]*?\ssrc=["'])([^"':]+)(?=["'])""")

_WRITE_FILES = """\
# {label}
def _write_files(files):
    from pathlib import Path

    for name, content in files.items():
        if not Path(name).exists():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_bytes(content)


_write_files({{
{files}
}})"""


def downloaded_notebook(lesson: Lesson, repository: str | None, website: str = "") -> bytes:
    """Return a lesson without outputs, with its files and a note on what to install.

    `repository` is the address to clone. `website` is the edition's address, ending in "/", without
    which links to other pages become plain text, and the note has no link to the lesson's page.
    """
    notebook = read_notebook(lesson.path)
    notebook.metadata.pop("widgets", None)
    code = [cell for cell in notebook.cells if cell.cell_type == "code"]
    for cell in code:  # an instructor may have saved the lesson after a run
        cell.outputs, cell.execution_count = [], None
    folder, files = lesson.path.parent, page_files(_root(lesson), lesson.name)
    prose = [cell for cell in notebook.cells if cell.cell_type == "markdown"]
    for cell in prose:
        cell.source = admonitions_as_quotes(cell.source)
    attached = {file for cell in prose for file in _attach_images(cell, lesson, files)}
    needed = [x for x in files if x not in attached or any(x.name in cell.source for cell in code)]
    written = [x for x in needed if folder in x.parents and x.stat().st_size <= FILE_BYTES_MAX]
    for cell in prose:
        targets = {x: _new_target(x, lesson, written, website) for x in _local_links(cell)}
        cell.source = replace_links(cell.source, targets)
    missing = [_relative(file, folder) for file in needed if file not in written]
    page = f"{website}{quote(lesson.name)}.html" if website else None
    note = new_markdown_cell(_what_to_install(repository, page, missing), id="what-to-install")  # type: ignore[no-untyped-call]
    insert_after_title(notebook, note, *_cells_that_write(written, folder))
    return reader_copy(notebook)


def _attach_images(cell: Any, lesson: Lesson, files: Collection[Path]) -> list[Path]:
    """Make attachments of the files that a cell shows as images, in place, and return those."""
    attached = []

    def attach(target: str) -> str:
        file = _linked_path(target, lesson)
        if file not in files or not (kind := _ATTACHMENT_TYPES.get(file.suffix.lower())):
            return target
        content = file.read_bytes()
        name = hashlib.sha256(content).hexdigest()[:12] + file.suffix  # needs no quoting
        cell.setdefault("attachments", {})[name] = {kind: b64encode(content).decode()}
        attached.append(file)
        return f"attachment:{name}"

    images = [x for x in _local_links(cell) if x.is_image] if "![" in cell.source else []
    cell.source = replace_links(cell.source, {each: attach(each.target) for each in images})
    for html in find_html(cell.source) if "<img" in cell.source else ():
        changed = _IMAGE_SOURCE.sub(lambda found: found[1] + attach(found[2]), html)
        cell.source = cell.source.replace(html, changed)
    return attached


def _new_target(link: Link, lesson: Lesson, written: Collection[Path], website: str) -> str | None:
    """Return a target that works from the reader's folder, or None if there is none."""
    path, root = _linked_path(link.target, lesson), _root(lesson)
    if path in written:
        return quote(_relative(path, lesson.path.parent))
    if website and (page := page_name(_relative(path, root))) in pages(root):
        _, mark, fragment = link.target.partition("#")
        return f"{website}{quote(page)}.html{mark}{fragment}"
    return None


def _local_links(cell: Any) -> list[Link]:
    """Return a cell's links to other files of the project."""
    parts = {link: urlsplit(link.target) for link in find_links(cell.source)}
    return [link for link, url in parts.items() if url.path and not (url.scheme or url.netloc)]


def _linked_path(target: str, lesson: Lesson) -> Path:
    path = unquote(urlsplit(target).path)
    folder = _root(lesson) if path.startswith("/") else lesson.path.parent
    return Path(os.path.normpath(folder / path.lstrip("/")))


def _root(lesson: Lesson) -> Path:
    return lesson.path.parents[lesson.name.count("/")]


def _relative(path: Path, folder: Path) -> str:
    return Path(os.path.relpath(path, folder)).as_posix()


def _cells_that_write(files: Sequence[Path], folder: Path) -> list[Any]:
    """Return a note and a collapsed cell that writes the files, unless there are none."""
    if not files:
        return []
    contents = {_relative(file, folder): file.read_bytes() for file in files}
    note = tr(
        "**Run the next cell first.** It writes {files} into this notebook's folder, and never "
        "replaces a file that is already there.",
        files=join_list(f"`{name}`" for name in contents),
    )
    code = _WRITE_FILES.format(
        label=tr("Write the lesson's files"),
        files="\n".join(f"    {name!r}: {content!r}," for name, content in contents.items()),
    )
    return [
        new_markdown_cell(note, id="about-files"),  # type: ignore[no-untyped-call]
        new_code_cell(code, id="write-files", metadata={"tags": ["hide-input"]}),  # type: ignore[no-untyped-call]
    ]


def _what_to_install(address: str | None, page: str | None, files: Sequence[str]) -> str:
    opening = tr(
        "**This notebook needs redislab {version},** and may not run with another version. "
        "`redislab --version` prints yours. Install it once, in the book's source folder:",
        version=__version__,
    )
    clone = f"git clone {address} redislab\ncd redislab\n" if address else ""
    command = f'{clone}pip install ".[{EXTRAS}]"'
    after = [
        tr(
            "Use the Python of this notebook's kernel. If you have no Jupyter yet, also run "
            "`pip install jupyterlab`, and open the notebook with `jupyter lab`."
        )
    ]
    if files:
        names = join_list(f"`{name}`" for name in files)
        after.append(
            tr("It also uses {files} from the lesson's folder in the book's source.", files=names)
        )
    parts = [opening, f"```bash\n{command}\n```", join_sentences(after)]
    if page:
        parts.append(tr("[This lesson's page]({page}) needs no installation.", page=page))
    return "\n\n".join([*parts, how_to_run()])
