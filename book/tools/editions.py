"""The book's editions: English, and one for each language that has catalogs.

    python -m book.tools.editions zh

prepares an edition for JupyterLab, and prints the folder of its notebooks, beside which it writes
`index.ipynb`. A translation goes to `translations/zh`, where it never replaces a file that you have
changed; delete one to get it afresh. The website doesn't read that folder.

The build generates the same files into `_build/editions/zh`. It then runs those notebooks and
builds their pages as it does the English ones.
"""

import argparse
import hashlib
import json
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

import nbformat
import yaml
from babel import Locale
from nbformat.v4 import new_code_cell

from book.tools.lessons import LessonError, lessons, pages
from book.tools.node import prepare_lessons
from book.tools.notebooks.reader_notebooks import insert_after_title, reader_copy, write_index
from book.tools.published import lesson_files
from book.tools.solutions import read_notebook
from book.tools.translation.catalogs import read
from book.tools.translation.sources import page_catalog
from book.tools.translation.written_in import is_page_written_in, is_written_in
from redislab import paths
from redislab.i18n import ENGLISH, UNTRANSLATED_MARK, tr_noop, use_language
from redislab.i18n.catalog import CatalogError
from redislab.i18n.markdown import Translate, translate_markdown
from redislab.i18n.messages import language_code, languages, read_catalog
from redislab.i18n.notebook import UNTRANSLATED_TAG, lookup, translate_notebook

LINKED_FILES = (
    "book/redis-functions.sh",
    "redislab/choosing/rules.toml",
    "examples/cache/cache.py",
    "examples/cache/clients.py",
    "examples/cache/local_cache.py",
    "examples/cache/thread_cache.py",
)
"""Files outside the book's folders that a page links to."""

WRITTEN_RECORD = ".written.json"
"""The file in a reader's folder that has the checksum of each file as it was written."""

_PROJECTS = ("_build", "editions")
_COPIED_FILES = ("_config.yml", "_toc.yml", "book/released-questions.json")
_NOTICE = tr_noop("This page was translated by a model.")


@dataclass(frozen=True)
class Edition:
    """The book in one language. `root` is the project's folder."""

    root: Path
    language: str = ENGLISH

    @classmethod
    def in_folder(cls, folder: Path) -> Edition:
        """Return the edition that has this `folder`."""
        is_translation = folder.parts[-3:-1] == _PROJECTS
        return cls(folder.parents[2], folder.name) if is_translation else cls(folder)

    @property
    def folder(self) -> Path:
        """The folder with the edition's pages and notebooks, and with its own `_build`."""
        is_english = self.language == ENGLISH
        return self.root if is_english else self.root.joinpath(*_PROJECTS, self.language)

    @property
    def path(self) -> str:
        """The edition's folder on the website, such as "zh/"."""
        return "" if self.language == ENGLISH else f"{self.language}/"

    @property
    def website(self) -> str:
        """The edition's address, from `html.baseurl` in `_config.yml`, or "" if that isn't set."""
        config = yaml.safe_load((self.root / "_config.yml").read_text(encoding="utf-8"))
        address = config.get("html", {}).get("baseurl")
        return f"{address.rstrip('/')}/{self.path}" if address else ""

    @property
    def reader_folder(self) -> Path:
        """The folder with the edition's files for JupyterLab, relative to the project."""
        return Path() if self.language == ENGLISH else Path("translations", self.language)

    @property
    def locale(self) -> str:
        """The name that gettext and Sphinx use, such as zh_CN."""
        return read_catalog(self.language, "python").headers.get("Language", self.language)

    @property
    def html_language(self) -> str:
        """The value of a page's `lang` attribute."""
        return self.locale.replace("_", "-")

    @property
    def name(self) -> str:
        """The language's name for itself."""
        return Locale.parse(self.locale.partition("_")[0]).get_language_name() or self.language

    def has_translation(self, page: str) -> bool:
        """Return whether a page is translated, rather than copied."""
        return page_catalog(self.root, self.language, page).exists() and not self.is_original(page)

    def is_original(self, page: str) -> bool:
        """Return whether an instructor wrote a page in this edition's language, not in English."""
        return is_page_written_in(self.language, self.root, page)


def chosen_editions(root: Path, names: Sequence[str]) -> list[Edition]:
    """Return the editions with these languages, or "all", and English. Raises LessonError."""
    try:
        codes = languages() if "all" in names else [language_code(name) for name in names]
    except ValueError as problem:
        raise LessonError(f"Cannot build that edition: {problem}.") from None
    return [Edition(root, code) for code in dict.fromkeys([*codes, ENGLISH])]


def write_project(edition: Edition) -> dict[str, bytes]:
    """Generate a translated edition's folder, and return its `translated_files`.

    Files that haven't changed keep their times.
    """
    files = translated_files(edition)
    for name, content in (files | _read_existing(edition.root, _COPIED_FILES)).items():
        path = edition.folder / name
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
    return files


def prepare_for_jupyter(edition: Edition, report: Callable[[str], None]) -> None:
    """Write an edition's notebooks and their index, and install the lessons' npm packages."""
    folder = edition.root / edition.reader_folder
    if edition.language != ENGLISH:
        # The index takes its titles from the project, since a reader may have broken a copy.
        for name in write_for_reader(edition, folder, write_project(edition)):
            report(f"Keeping your {edition.reader_folder / name}, although there is a newer one.")
    with use_language(edition.language):
        write_index(folder, edition.root, lessons(edition.folder))
    prepare_lessons(folder, report)


def write_for_reader(
    edition: Edition, folder: Path, translated: dict[str, bytes] | None = None
) -> list[str]:
    """Write an edition's files into a reader's folder. Return the edited ones that were kept.

    A caller that already has the `translated_files` can pass them.
    """
    record = folder / WRITTEN_RECORD
    written = json.loads(record.read_text(encoding="utf-8")) if record.exists() else {}
    kept = []
    files = (translated or translated_files(edition)) | _read_existing(edition.root, LINKED_FILES)
    for name in files.keys() & {f"{page}.ipynb" for page in pages(edition.root)}:
        files[name] = reader_copy(nbformat.reads(files[name].decode(), as_version=4))  # type: ignore[no-untyped-call]
    for name, content in files.items():
        path, digest = folder / name, hashlib.sha256(content).hexdigest()
        if not path.exists() or hashlib.sha256(path.read_bytes()).hexdigest() == written.get(name):
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            written[name] = digest
        elif digest != written.get(name):
            kept.append(name)
    record.write_text(json.dumps(written, indent=1), encoding="utf-8")
    return kept


def translated_files(edition: Edition) -> dict[str, bytes]:
    """Return an edition's pages and notebooks, and the files that its lessons read, by path."""
    root = edition.root
    files = {file.relative_to(root).as_posix(): file.read_bytes() for file in lesson_files(root)}
    for page in pages(root):
        try:
            translate = _translator(edition, page)
        except CatalogError as problem:
            raise LessonError(str(problem)) from None
        if (file := root / f"{page}.ipynb").exists():
            notebook = read_notebook(file)
            if edition.has_translation(page):
                notebook = _translated_lesson(notebook, translate, edition.language)
            else:
                _select_language(notebook, edition.language)
            files[f"{page}.ipynb"] = json.dumps(notebook, ensure_ascii=False, indent=1).encode()
        elif (file := root / f"{page}.md").exists():
            text = file.read_text(encoding="utf-8")
            if edition.has_translation(page):
                text = translate_markdown(text, translate, anchors=True)
            files[f"{page}.md"] = text.encode()
    return files


def _read_existing(root: Path, names: Sequence[str]) -> dict[str, bytes]:
    return {name: (root / name).read_bytes() for name in names if (root / name).exists()}


def _translator(edition: Edition, page: str) -> Translate:
    """Return a function that translates a page, and keeps passages in the edition's language."""
    in_catalog = lookup(read(page_catalog(edition.root, edition.language, page)))
    return lambda text, context: (
        in_catalog(text, context) or (text if is_written_in(edition.language, text) else None)
    )


def _select_language(notebook: Any, language: str) -> None:
    """Make the labs of a lesson that isn't translated use the edition's language, in place."""
    code = f'from redislab import set_language\nset_language("{language}")'
    for cell in notebook.cells:
        if "parameters" in cell.metadata.get("tags", []):
            cell.source += "" if code in cell.source else f"\n\n{code}"
            return
    cell = new_code_cell(code, id="set-language", metadata={"tags": ["parameters"]})  # type: ignore[no-untyped-call]
    insert_after_title(notebook, cell)


def _translated_lesson(english: Any, translate: Translate, language: str) -> dict[str, Any]:
    notebook = translate_notebook(english, translate, anchors=True)
    notice = read_catalog(language, "python").get(_NOTICE) or _NOTICE
    for cell, original in zip(notebook["cells"], english["cells"], strict=True):
        if "parameters" in cell["metadata"].get("tags", []):
            cell["source"] += f'\n\nfrom redislab import set_language\nset_language("{language}")'
            cell["source"] += f"  # {notice}"
        if UNTRANSLATED_TAG in cell["metadata"].get("tags", []):
            cell["source"] += f"\n# {UNTRANSLATED_MARK.strip()}"  # Jupyter doesn't show tags
        source = "".join(original["source"])
        if cell["cell_type"] == "code" and cell["source"] != source:
            # A page stores a reader's edit under this, so that both editions find it.
            cell["metadata"].setdefault("redislab", {})["english_source"] = source
    return notebook


def main(arguments: Sequence[str] | None = None) -> int:
    """Prepare an edition for JupyterLab, print its notebooks' folder, and return the exit code."""
    parser = argparse.ArgumentParser(
        prog="python -m book.tools.editions",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    parser.add_argument("language", help=f"one of {', '.join(languages())}, or all")
    parser.add_argument(
        "--root", type=paths.absolute, default=Path.cwd(), help="the project's folder"
    )
    options = parser.parse_args(arguments)
    try:
        editions = chosen_editions(options.root, [options.language])
        for edition in editions:
            prepare_for_jupyter(edition, partial(print, file=sys.stderr))
    except LessonError as problem:
        parser.exit(2, f"{problem}\n")
    print((editions[0].reader_folder / "notebooks").as_posix())
    return 0


if __name__ == "__main__":
    sys.exit(main())
