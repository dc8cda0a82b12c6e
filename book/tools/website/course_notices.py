"""Tell an instructor about changes to the course that build, but may not do what they expect."""

import hashlib
import json
import re
from collections.abc import Iterator
from html import unescape
from textwrap import fill

from book.tools.editions import WRITTEN_RECORD, Edition
from book.tools.generated.credits import CREDITS_PAGE
from book.tools.lessons import lessons, pages
from book.tools.published import withheld_files
from book.tools.website.dropped import DROPPED_ATTRIBUTE, is_dropped
from book.tools.website.redirects import moves
from book.tools.website.site import Site
from redislab.i18n import ENGLISH, languages

_DROPPED_LINK = re.compile(rf'<span {DROPPED_ATTRIBUTE}="([^"]*)">')


def course_notices(site: Site) -> Iterator[str]:
    """Yield the notices for an English site that has been built."""
    root = site.edition.root
    outside = [each.name for each in lessons(root) if not each.name.startswith("notebooks/")]
    found = {
        "Pages link to or use these files, but the website leaves them out, because they are keys"
        " or Git ignores them:": withheld_files(root),
        "Links to these pages are plain text, because _toc.yml doesn't list them:": (
            _dropped_targets(site)
        ),
        "These old addresses have no redirect, because _toc.yml doesn't list their new pages:": [
            old for old, new in moves(root).items() if is_dropped(root, new.partition("#")[0])
        ],
        "Readers can't run the cells of these lessons in the browser. Move them into notebooks/:": (
            outside
        ),
        "The website must credit the software that it ships. Put this page back into _toc.yml:": (
            [] if CREDITS_PAGE in pages(root) else [CREDITS_PAGE]
        ),
        "The website doesn't read these new or changed notebooks, because translations/ only has"
        " copies for JupyterLab. To publish one, copy it to the same place in notebooks/ (see"
        " book/make-it-your-course.md):": [
            name
            for language in languages()
            if language != ENGLISH
            for name in _edited_copies(Edition(root, language))
        ],
    }
    for text, names in found.items():
        if names:
            yield "\n    ".join([fill(f"Notice: {text}", 100), *names])


def _dropped_targets(site: Site) -> list[str]:
    """Return the targets of links that became text. The pages know, even if none was rebuilt."""
    files = (site.html / f"{page}.html" for page in pages(site.edition.root))
    texts = (file.read_text(encoding="utf-8") for file in files if file.exists())
    return sorted({unescape(page) for text in texts for page in _DROPPED_LINK.findall(text)})


def _edited_copies(edition: Edition) -> Iterator[str]:
    """Yield the notebooks in an edition's folder for JupyterLab that aren't as they were written.

    One that has been copied into the book since then is left out.
    """
    folder = edition.root / edition.reader_folder
    record = folder / WRITTEN_RECORD
    written = json.loads(record.read_text(encoding="utf-8")) if record.exists() else {}
    for path in sorted(folder.glob("notebooks/**/*.ipynb")):
        name, content = path.relative_to(folder).as_posix(), path.read_bytes()
        original = edition.root / name
        if (
            ".ipynb_checkpoints" not in path.parts
            and hashlib.sha256(content).hexdigest() != written.get(name)
            and not (original.exists() and original.read_bytes() == content)
        ):
            yield path.relative_to(edition.root).as_posix()
