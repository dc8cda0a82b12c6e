"""Assemble the website's sources, build them with Jupyter Book, and publish the result.

`_build/source` holds the pages, with executed notebooks instead of those in Git. Jupyter Book
builds `_build/pages` from it. Changed files are then copied to `_build/html` atomically, one by
one, so that the site stays readable during the build. A file is written only when its content has
changed, which is how Sphinx knows which pages to rebuild.

A first build of all pages takes too long to wait for. So the welcome page can be published ahead of
them, from a throwaway project in which every other page is a placeholder with the right title.

Each edition (`editions.py`) is a `Site`. A translated one has those folders in a `_build` of its
own, and is published in a subfolder of the English one, whose runtime it shares.
"""

import hashlib
import json
import posixpath
import re
import shutil
import tempfile
import threading
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from html import escape
from pathlib import Path, PurePosixPath
from urllib.parse import quote

import nbformat
import plotly
from nbformat.v4 import new_markdown_cell, new_notebook

from book.tools.api import command_reference, reference
from book.tools.editions import LINKED_FILES, Edition
from book.tools.generated.credits import CREDITS_PAGE as CREDITS
from book.tools.generated.credits import CREDITS_TITLE, credits_page, license_files
from book.tools.generated.credits import FOLDER as LICENSES
from book.tools.generated.function_sources import FUNCTIONS_PAGE, FUNCTIONS_TITLE, functions_page
from book.tools.generated.inserts import expand_inserts
from book.tools.generated.reviews import add_review_link, expand_review
from book.tools.generated.status import STATUS_TITLE, status_page
from book.tools.lessons import REVIEWS, Lesson, pages
from book.tools.notebooks.downloads import downloaded_notebook
from book.tools.notebooks.notices import add_not_run_notice, error_output, placeholder_page
from book.tools.notebooks.outputs import OutputError, embed_attachments, make_static, with_outputs
from book.tools.notebooks.questions import add_rewordings
from book.tools.published import EXTENSION_FILES, WEB_FILES, lesson_files, matching_files
from book.tools.running.execute import Run, executed_path
from book.tools.running.inputs import python_environment
from book.tools.runtime import alive
from book.tools.solutions import read_notebook
from book.tools.website import manifest
from book.tools.website.comments import without_comments
from book.tools.website.edition_settings import EDITION_SCRIPT, book_title, settings_files
from book.tools.website.pages import SphinxProcess
from book.tools.website.redirects import redirect_pages
from book.tools.website.search_index import search_index, word_lists
from book.tools.website.splits import splits_script
from redislab.i18n import ENGLISH, use_language
from redislab.i18n.myst import headings
from redislab.sheets.handout.repository import repository_url
from redislab.views.core.static_html import STATIC_PATH

STATUS_PAGE = "book/status"
MANIFEST_FILE = manifest.MANIFEST_NAME
"""The list of the book's files, for readers who save it for offline use."""
SEARCH_FILE = "search.bin"
"""The index that `book/static/search.js` loads. A server might unpack a file that ends in .gz."""

_GENERATED_TITLES = {
    **{page: title for page, (title, _) in reference.PAGES.items()},
    command_reference.PAGE: command_reference.TITLE,
    CREDITS: CREDITS_TITLE,
    FUNCTIONS_PAGE: FUNCTIONS_TITLE,
    STATUS_PAGE: STATUS_TITLE,
}

INDEX_PAGE = """\
<!doctype html>
<html lang="{language}">
<head>
<meta charset="utf-8">
<title>{title}</title>
{preview}
<link rel="icon" href="{icon}" type="image/svg+xml">
<meta http-equiv="refresh" content="0; url={page}">
</head>
<body><p><a href="{page}">{title}</a></p></body>
</html>
"""
"""A folder's index page. Jupyter Book's own has no icon, so browsers request a missing one."""

_LINK_PREVIEW_TAG = re.compile(r'<meta (?:property="og:|name="description"|name="twitter:)[^>]*>')


# Held while writing to the served folder, since pages and labs are built in parallel.
_PUBLISHING = threading.Lock()
# Held while generating a reference page, which all editions take from one cache.
_GENERATING = threading.Lock()


class Site:
    """One edition of the website, built from the available runs.

    Args:
        worlds: The world that is shown for each lesson.
        edition: The edition; English by default.
        published: All editions that the website has, which its pages link to.
    """

    def __init__(
        self,
        root: Path,
        lessons: Sequence[Lesson],
        worlds: Mapping[str, str],
        edition: Edition | None = None,
        published: Sequence[Edition] = (),
    ) -> None:
        self.edition = edition or Edition(root)
        self._published = published or [self.edition]
        self.html = root / "_build" / "html" / self.edition.path
        self._root = root
        self.lessons = lessons
        self.worlds = worlds
        self._build = self.edition.folder / "_build"
        self._source = self._build / "source"
        self._pages = self._build / "pages"
        self._doctrees = self._build / "doctrees"
        self._state_file = self._build / "site.txt"
        self._log = self._build / "jupyter-book.log"
        self._sphinx: SphinxProcess | None = None
        self._warnings: list[str] = []
        # Cache of each lesson's page, with the run and the modification time it was built from.
        self._page_cache: dict[str, tuple[object, tuple[str, list[str]]]] = {}
        self._markdown_cache: dict[str, tuple[str, str]] = {}

    def needs_full_build(self) -> bool:
        """Return whether no page of an earlier build can be reused."""
        return self._saved_digests()[:1] != [self._config_digest()]

    def publish_welcome_page(self) -> None:
        """Publish the first page, with placeholders for the others. Raises PagesError."""
        self._state_file.unlink(missing_ok=True)
        self._log.parent.mkdir(exist_ok=True)
        names = pages(self._root)
        with (
            tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder,
            use_language(self.edition.language),
        ):
            source, built = Path(folder, "source"), Path(folder, "pages")
            _sync_folder(source, self._assets() | dict(map(self._placeholder, names)))
            sphinx = SphinxProcess(source, built, Path(folder, "doctrees"), self._log)
            # Sphinx warns of links into the placeholders. `update` checks all links later.
            with closing(sphinx), ThreadPoolExecutor(1) as executor:
                placeholders = executor.submit(sphinx.make)
                welcome = source / f"{names[0]}.md"
                # This makes the page's recordings, which takes as long as Sphinx does.
                text = self._markdown_page(names[0]) if welcome.exists() else ""
                placeholders.result()
                if text:
                    welcome.write_text(text, encoding="utf-8")
                    sphinx.make()
            with _PUBLISHING:
                self._publish(built)

    def close(self) -> None:
        """Stop the Sphinx subprocess."""
        if self._sphinx:
            self._sphinx.close()

    def update(self, runs: Mapping[tuple[str, str], Run]) -> list[str]:
        """Update the website from these runs, and return the problems found in its pages.

        A lesson that has not run gets a notice. Raises PagesError if Sphinx fails.
        """
        with use_language(self.edition.language):
            problems = self._assemble(runs)
        config_digest, source_digest = self._config_digest(), self._source_digest()
        saved_digests = self._saved_digests()
        if saved_digests == [config_digest, source_digest] and (self.html / "index.html").exists():
            return problems
        if self._sphinx is None:
            if saved_digests[:1] != [config_digest]:
                for folder in (self._pages, self._doctrees):
                    shutil.rmtree(folder, ignore_errors=True)
            self._sphinx = SphinxProcess(self._source, self._pages, self._doctrees, self._log)
        # Save the state only after a clean build, since Sphinx warns only when it rebuilds a page.
        self._state_file.unlink(missing_ok=True)
        self._warnings += self._sphinx.make()
        self._write_downloads()
        with _PUBLISHING:
            self._publish(self._pages)
        if not self._warnings:
            self._state_file.write_text(f"{config_digest} {source_digest}", encoding="utf-8")
        return problems + list(dict.fromkeys(self._warnings))

    def add_labs(self) -> str:
        """Build and publish the runtime for labs, which only the English edition has.

        Return an error message, or "".
        """
        if not (self._root / "book" / "alive").exists():
            return ""
        files, error = {alive.INDEX_FILE: b"{}"}, ""
        try:
            runtime = alive.build_runtime(self._root)
        except alive.RuntimeBuildError as problem:
            error = str(problem)
        else:
            # Write the index last, so that the files it lists already exist.
            names = sorted(_files(runtime), key=lambda name: name == alive.INDEX_FILE)
            files = {name: (runtime / name).read_bytes() for name in names}
        with _PUBLISHING:
            _sync_folder(self.html / alive.FOLDER, files)
            self.write_licenses_and_manifest()
        return error

    def write_licenses_and_manifest(self) -> None:
        """Write the files that depend on both pages and labs: licenses, then the manifest."""
        texts = license_files(self._root) if CREDITS in pages(self._root) else {}
        _sync_folder(
            self.html / LICENSES, {PurePosixPath(path).name: texts[path] for path in texts}
        )
        _write_atomically(self.html / MANIFEST_FILE, manifest.manifest(self.html))

    def _write_downloads(self) -> None:
        """Replace Sphinx's copies of the lessons, whose outputs would answer the questions."""
        repository, website = repository_url(self._root), self.edition.website
        with use_language(self.edition.language):
            for lesson in self.lessons:
                content = downloaded_notebook(lesson, repository, website)
                _write_atomically(self._pages / "_sources" / f"{lesson.name}.ipynb", content)

    def _assets(self) -> dict[str, bytes]:
        """Return the sources that are not pages: settings, scripts, images and downloads."""
        root = self._root
        files = settings_files(self.edition, self._published, self.lessons)
        # These follow the lessons' code. As a setting, they would make an edit rebuild all pages.
        files[EDITION_SCRIPT] += splits_script(root)
        # Jupyter Book adds every script under _static to every page, which is right only for
        # book/static. Scripts that pages load on demand go under _extra.
        for folder, patterns, destination in (
            (root / "book" / "extensions", EXTENSION_FILES, "book/extensions"),
            (root / "book" / "images", WEB_FILES, "book/images"),
            (root / "book" / "static", WEB_FILES, "_static"),
        ):
            for file in matching_files(folder, patterns):
                files[f"{destination}/{file.relative_to(folder).as_posix()}"] = file.read_bytes()
        for file in matching_files(root / "redislab" / "views" / "static", ("*.js", "*.css")):
            files[f"_extra/{STATIC_PATH}{file.name}"] = file.read_bytes()
        for name, content in files.items():
            if name.startswith(("_static/", "_extra/")) and name.endswith((".js", ".css")):
                files[name] = without_comments(content.decode()).encode()
        # A lesson's link to one of these becomes a download.
        files |= {x.relative_to(root).as_posix(): x.read_bytes() for x in lesson_files(root)}
        files |= {x: (root / x).read_bytes() for x in LINKED_FILES if (root / x).exists()}
        for name, redirect in redirect_pages(root).items():
            files[f"_extra/{name}"] = redirect.encode()
        if self.edition.language != ENGLISH:
            return files  # it shares the rest with the English edition
        files["_extra/assets/plotly.min.js"] = _plotly_js().read_bytes()
        # A service worker controls only its own folder, so it has to be at the site's root.
        offline = root / "book" / "alive" / "offline.js"
        if offline.exists():
            files["_extra/offline.js"] = offline.read_bytes()
        return files

    def _assemble(self, runs: Mapping[tuple[str, str], Run]) -> list[str]:
        """Write the sources for Jupyter Book; return a message for each unsupported output."""
        root, problems = self._root, []
        files = self._assets()
        lessons = {lesson.name: lesson for lesson in self.lessons}
        for page in pages(root):
            if page in lessons:
                text, lesson_problems = self._cached_lesson_page(
                    lessons[page], runs.get((page, self.worlds[page]))
                )
                files[f"{page}.ipynb"] = text.encode()
                problems += lesson_problems
            elif page != STATUS_PAGE:
                files[f"{page}.md"] = self._markdown_page(page).encode()
        for page in REVIEWS.keys() & pages(root):
            chapter = [
                (lesson, nbformat.v4.reads(files[f"{name}.ipynb"].decode()))  # type: ignore[no-untyped-call]
                for name, lesson in lessons.items()
                if posixpath.dirname(name) == REVIEWS[page]
            ]
            files[f"{page}.md"] = expand_review(self._markdown_page(page), page, chapter).encode()
        status = status_page(self.lessons, list(runs.values()))
        files[f"{STATUS_PAGE}.md"] = status.encode()
        _sync_folder(self._source, files)
        return problems

    def _markdown_page(self, page: str) -> str:
        """Return the text of a page that depends on no run, generating it only once."""
        file = self.edition.folder / f"{page}.md"
        source = file.read_text(encoding="utf-8") if file.exists() else ""
        cached = self._markdown_cache.get(page)
        if cached is None or cached[0] != source:
            if page in _GENERATED_TITLES:
                text = _generated_page(self._root, page)
            else:
                text = expand_inserts(source, page, self.lessons, self._build)
            cached = self._markdown_cache[page] = (source, text)
        return cached[1]

    def _placeholder(self, page: str) -> tuple[str, bytes]:
        """Return the file name and the content of a page's placeholder."""
        for lesson in self.lessons:
            if lesson.name == page:
                cell = new_markdown_cell(placeholder_page(lesson.title))  # type: ignore[no-untyped-call]
                return f"{page}.ipynb", json.dumps(new_notebook(cells=[cell])).encode()  # type: ignore[no-untyped-call]
        title = _GENERATED_TITLES.get(page)
        if title is None:
            text = (self.edition.folder / f"{page}.md").read_text(encoding="utf-8")
            title = next((each.title for each in headings(text) if each.level == 1), page)
        return f"{page}.md", placeholder_page(title).encode()

    def _cached_lesson_page(self, lesson: Lesson, run: Run | None) -> tuple[str, list[str]]:
        """Return the notebook for a lesson's page, and a message for each unsupported output."""
        cache_key = (run, lesson.path.stat().st_mtime_ns)
        cached = self._page_cache.get(lesson.name)
        if cached is None or cached[0] != cache_key:
            cached = self._page_cache[lesson.name] = (
                cache_key,
                _lesson_page(self.edition.folder, lesson, run),
            )
        return cached[1]

    def _publish(self, folder: Path) -> None:
        """Copy changed files to the served folder, each atomically, and delete obsolete ones."""
        # Without .nojekyll, GitHub Pages leaves out every folder whose name starts with "_".
        extras = {".nojekyll": b"", **index_pages(self.edition, folder)}
        extras[SEARCH_FILE] = search_index(folder, pages(self._root), self.edition.language)
        built = [name for name in _files(folder) if name not in extras]
        for name in built:
            page, target = folder / name, self.html / name
            new_stat = page.stat()
            if target.exists():
                old_stat = target.stat()
                if (old_stat.st_size, old_stat.st_mtime_ns) == (
                    new_stat.st_size,
                    new_stat.st_mtime_ns,
                ):
                    continue
            target.parent.mkdir(parents=True, exist_ok=True)
            temporary = target.with_name(f".{target.name}.new")
            shutil.copy2(page, temporary)
            temporary.replace(target)
        for name, content in extras.items():
            _write_atomically(self.html / name, content)
        labs = self.html / alive.FOLDER
        if self.edition.language == ENGLISH and not (labs / alive.INDEX_FILE).exists():
            _sync_folder(labs, {alive.INDEX_FILE: b"{}"})  # an empty index until the labs are built
        others = [each.path for each in self._published if each.path]
        for name in set(_files(self.html)) - {*built, *extras, MANIFEST_FILE}:
            if not name.startswith((f"{alive.FOLDER}/", f"{LICENSES}/", *others)):
                (self.html / name).unlink()
        self.write_licenses_and_manifest()

    def _saved_digests(self) -> list[str]:
        """Return the digests of the settings and the sources of the last clean build, if any."""
        if not self._state_file.exists():
            return []
        return self._state_file.read_text(encoding="utf-8").split()

    def _config_digest(self) -> str:
        """Return a digest of the inputs that affect all pages and force a full rebuild."""
        root, digest = self._root, hashlib.sha256()
        digest.update(
            b"".join(settings_files(self.edition, self._published, self.lessons).values())
        )
        for path in (
            *matching_files(root / "book" / "extensions", EXTENSION_FILES),
            *matching_files(root / "book" / "static", WEB_FILES),
            *(Path(__file__).with_name(name) for name in ("pages.py", "site.py", "manifest.py")),
        ):
            digest.update(path.name.encode() + b"\0" + path.read_bytes())
        # Sphinx never deletes its copy of an image or a download that is no longer used.
        digest.update(repr(lesson_files(root)).encode())
        digest.update(python_environment().encode())
        return digest.hexdigest()[:32]

    def _source_digest(self) -> str:
        """Return a digest of all assembled source files, and of the search index's other inputs."""
        digest = hashlib.sha256(Path(__file__).with_name("search_index.py").read_bytes())
        digest.update(repr(word_lists(self.edition.language)).encode())
        for name in _files(self._source):
            digest.update(name.encode() + b"\0" + (self._source / name).read_bytes())
        return digest.hexdigest()[:32]


def index_pages(edition: Edition, built: Path) -> dict[str, bytes]:
    """Return an index.html for each folder of pages, which redirects to its first page."""
    found: dict[str, bytes] = {}
    texts = {"title": escape(book_title(edition)), "language": edition.html_language}
    for page in pages(edition.root):
        for folder in PurePosixPath(page).parents:
            if (name := str(folder / "index.html")) in found:
                continue
            text = (built / f"{page}.html").read_text(encoding="utf-8")
            preview = "\n".join(_LINK_PREVIEW_TAG.findall(text))
            targets = {"page": f"{page}.html", "icon": "_static/favicon.svg"}
            links = {key: quote(posixpath.relpath(path, folder)) for key, path in targets.items()}
            found[name] = INDEX_PAGE.format(**links, **texts, preview=preview).encode()
    return found


def _generated_page(root: Path, page: str) -> str:
    """Return the credits or a page of the reference, which are in English in every edition."""
    with _GENERATING, use_language(ENGLISH):
        if page == CREDITS:
            return credits_page(root)
        if page == FUNCTIONS_PAGE:
            return functions_page()
        if page == command_reference.PAGE:
            return command_reference.command_page()
        return reference.reference_pages()[page]


def _lesson_page(root: Path, lesson: Lesson, run: Run | None) -> tuple[str, list[str]]:
    """Return the notebook for a lesson's page, and a message for each unsupported output."""
    notebook = read_notebook(lesson.path)
    problems: list[str] = []
    if run is None:
        add_not_run_notice(notebook)
    else:
        executed = executed_path(root, lesson.name, run.world)
        notebook = with_outputs(notebook, nbformat.read(executed, as_version=4))  # type: ignore[no-untyped-call]
        while True:
            try:
                make_static(notebook, lesson.name)
                break
            except OutputError as problem:
                problems.append(str(problem))
                problem.cell.outputs = [error_output("OutputError", str(problem))]
        add_rewordings(root, lesson.name, notebook)
    embed_attachments(notebook)
    add_review_link(root, lesson.name, notebook)
    return nbformat.writes(notebook), problems  # type: ignore[no-untyped-call]


def _write_atomically(path: Path, content: bytes) -> None:
    """Write a file atomically, unless it has this content already."""
    if path.exists() and path.read_bytes() == content:
        return
    path.parent.mkdir(parents=True, exist_ok=True)
    temporary = path.with_name(f".{path.name}.new")
    temporary.write_bytes(content)
    temporary.replace(path)


def _files(folder: Path) -> list[str]:
    """Return the relative paths of all files under a folder, except those in `__pycache__`."""
    found = sorted(path for path in folder.rglob("*") if path.is_file())
    names = [path.relative_to(folder).as_posix() for path in found]
    return [name for name in names if "__pycache__" not in name]


def _sync_folder(folder: Path, files: Mapping[str, bytes]) -> None:
    """Make a folder contain exactly these files, writing only those that differ."""
    for name in set(_files(folder)) - set(files):
        (folder / name).unlink()
    for name, content in files.items():
        path = folder / name
        if not path.exists() or path.read_bytes() != content:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)


def _plotly_js() -> Path:
    return Path(plotly.__file__).parent / "package_data" / "plotly.min.js"
