"""Generate redirect pages for the old URLs of pages that have moved.

`book/moved.yml` lists the moves. The redirects keep old links working, including links to a
section, because the URL fragment is preserved.
"""

import os.path
from pathlib import Path

import yaml

from book.tools.lessons import LessonError, pages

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


def redirect_pages(root: Path) -> dict[str, str]:
    """Return the HTML of each redirect page, by its path on the website.

    Raises LessonError if an old name is still a page, or if a target is not.
    """
    listed = yaml.safe_load((root / "book" / "moved.yml").read_text(encoding="utf-8")) or {}
    known = pages(root)
    found = {}
    for old, new in listed.items():
        page, hash_, section = new.partition("#")
        if old in known:
            raise LessonError(f"book/moved.yml says that {old} has moved, but _toc.yml lists it")
        if page not in known:
            raise LessonError(f"book/moved.yml redirects to {page}, which _toc.yml does not list")
        relative_url = os.path.relpath(f"{page}.html", Path(old).parent).replace(os.sep, "/")
        found[f"{old}.html"] = _REDIRECT_TEMPLATE.format(
            page=relative_url, section=hash_ + section, address=relative_url + hash_ + section
        )
    return found
