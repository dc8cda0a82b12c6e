"""Generate redirect pages for the old URLs of pages that have moved.

`book/moved.yml` lists the moves. The redirects keep old links working, including links to a
section, because the URL fragment is preserved.
"""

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
<script>location.replace("{page}" + (location.hash || "{section}"));</script>
<meta http-equiv="refresh" content="0; url={address}">
</head>
<body><p>This page has moved: <a href="{address}">go there</a>.</p></body>
</html>
"""


def moves(root: Path) -> dict[str, str]:
    """Return the new name of each page that has moved, with its anchor if it has one."""
    return yaml.safe_load((root / "book" / "moved.yml").read_text(encoding="utf-8")) or {}


def redirect_pages(root: Path) -> dict[str, str]:
    """Return the HTML of each redirect page, by its path on the website.

    A page that was dropped gets no redirect. Raises LessonError if an old name is still a page, or
    if a target never was one.
    """
    known = pages(root)
    found = {}
    for old, new in moves(root).items():
        page, hash_, section = new.partition("#")
        if old in known:
            raise LessonError(f"book/moved.yml says that {old} has moved, but _toc.yml lists it")
        if is_dropped(root, page):
            continue
        if page not in known:
            raise LessonError(f"book/moved.yml redirects to {page}, which _toc.yml does not list")
        relative_url = quote(posixpath.relpath(f"{page}.html", posixpath.dirname(old) or "."))
        found[f"{old}.html"] = _REDIRECT_TEMPLATE.format(
            page=relative_url, section=hash_ + section, address=relative_url + hash_ + section
        )
    return found
