"""Find the pages that a course has dropped from the book, so that links to them become text.

A page is dropped if `_toc.yml` doesn't list it, although the build could generate it, or its source
is in the clone or in Git's history. A link to anything else is dead, and fails the build.
`book/extensions/dropped_links.py` changes the links in pages, and `book/static/dropped-links.js`
those that scripts make.
"""

import os
import subprocess
from functools import cache
from pathlib import Path

from book.tools.lessons import GENERATED_PAGES, PAGE_SUFFIXES, pages
from redislab.choosing.rules import PRODUCTION_RULES
from redislab.incidents import incidents

DROPPED_ATTRIBUTE = "data-dropped-page"
"""The HTML attribute that names the target of a link that has become text."""


def is_dropped(root: Path, page: str) -> bool:
    """Return whether a page, named as in `_toc.yml`, exists or existed but isn't listed there."""
    if page in pages(root):
        return False
    sources = [page + suffix for suffix in PAGE_SUFFIXES]
    return (
        page in GENERATED_PAGES
        or any((root / source).is_file() for source in sources)
        or not _files_in_git(root).isdisjoint(sources)
    )


def dropped_script_targets(root: Path) -> list[str]:
    """Return the dropped pages that scripts link to.

    The website gets only these, because other notebooks in the clone may be students' work.
    """
    targets = {
        "book/how-to-run",
        "book/incidents",
        "book/run",
        *(incident.lesson for incident in incidents().values() if incident.lesson),
        *(f"notebooks/{name}" for name in PRODUCTION_RULES.sheet["lessons"].values()),
    }
    return sorted(targets - set(pages(root)))


@cache
def _files_in_git(root: Path) -> frozenset[str]:
    """Return the files of the last commit, and the pages that a commit deleted.

    A page that was renamed doesn't count, because a link to its old name is a mistake.
    """
    if not (root / ".git").exists():
        return frozenset()
    patterns = [f"*{suffix}" for suffix in PAGE_SUFFIXES]
    deleted = ["log", "--find-renames", "--diff-filter=D", "--format=", "--name-only", "-z"]
    names: set[str] = set()
    for arguments in (["ls-tree", "-r", "--name-only", "-z", "HEAD"], [*deleted, "--", *patterns]):
        command = ["git", *arguments]
        try:
            done = subprocess.run(command, cwd=root, capture_output=True, check=False)
        except OSError:
            break
        names.update(os.fsdecode(done.stdout).split("\0"))
    return frozenset(names)
