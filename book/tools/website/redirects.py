"""Generate redirect pages for the old URLs of pages that have moved.

`book/moved.yml` lists the moves. The redirects keep old links working, including links to a
section: the URL fragment is preserved, unless that section has a move of its own.
"""

import json
import posixpath
from pathlib import Path
from urllib.parse import quote

import yaml

from book.tools.lessons import LessonError, pages
from book.tools.website.dropped import is_dropped

_REDIRECT_TEMPLATE = """\
<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<title>This page has moved</title>
<link rel="canonical" href="{address}">
<link rel="icon" href="data:,">
<script>
const sections = {sections};
location.replace(sections[location.hash] ?? "{page}" + (location.hash || "{section}"));
</script>
<meta http-equiv="refresh" content="0; url={address}">
</head>
<body><p>This page has moved: <a href="{address}">go there</a>.</p></body>
</html>
"""


def moves(root: Path) -> dict[str, str]:
    """Return the new name of each page or section that has moved, with its anchor, if any."""
    return yaml.safe_load((root / "book" / "moved.yml").read_text(encoding="utf-8")) or {}


def redirect_pages(root: Path) -> dict[str, str]:
    """Return the HTML of each redirect page, by its path on the website.

    A page that was dropped gets no redirect. Raises LessonError if an old name is still a page, if
    a target never was one, or if a section has moved without its page.
    """
    addresses = _new_addresses(root)
    found = {}
    for old, address in addresses.items():
        if "#" in old:
            continue
        sections = {
            name.removeprefix(old): new
            for name, new in addresses.items()
            if name.startswith(f"{old}#")
        }
        page, hash_, section = address.partition("#")
        found[f"{old}.html"] = _REDIRECT_TEMPLATE.format(
            sections=json.dumps(sections), page=page, section=hash_ + section, address=address
        )
    return found


def _new_addresses(root: Path) -> dict[str, str]:
    """Return the URL that each old name leads to, relative to the old page."""
    known, moved = pages(root), moves(root)
    found = {}
    for old, new in moved.items():
        old_page = old.partition("#")[0]
        page, hash_, section = new.partition("#")
        if old_page in known:
            raise LessonError(f"book/moved.yml says that {old} has moved, but _toc.yml lists it")
        if old_page not in moved:
            raise LessonError(f"book/moved.yml has {old}, but no line for {old_page} itself")
        if is_dropped(root, page):
            continue
        if page not in known:
            raise LessonError(f"book/moved.yml redirects to {page}, which _toc.yml does not list")
        path = posixpath.relpath(f"{page}.html", posixpath.dirname(old_page) or ".")
        found[old] = quote(path) + hash_ + section
    return found
