"""Record what readers of a release hold: the pages' addresses, and work stored in their browsers.

    python -m tests.book.released    add the built website and the lessons to the two lists

`links.txt` has the addresses, and `stored.txt` the keys of each lesson's answers and edits.
`test_released.py` checks that they all still exist.
"""

from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path

from book.tools.lessons import Lesson, lessons
from book.tools.website import splits

LINKS = Path(__file__).with_name("links.txt")
STORED = Path(__file__).with_name("stored.txt")


def stored_keys(lesson: Lesson) -> Iterator[str]:
    """Yield the keys that `progress.js` and `cells.js` use for a lesson, with code as a digest."""
    for kind, key in splits.stored_keys(lesson.path):
        yield stored_line(lesson.name, kind, key)


def stored_line(lesson: str, kind: str, key: str) -> str:
    """Return the line of `stored.txt` for one key."""
    if kind == "edit":
        key = f"{sha256(key.encode()).hexdigest()[:8]} {key.splitlines()[0][:30]}"
    return f"{lesson} {kind} {key}".rstrip()


def moved_keys(root: Path) -> Iterator[str]:
    """Yield the keys that `moves.js` takes to a cell of another lesson, under their old lesson."""
    for split in splits.splits(root):
        for kind, key in splits.stored_keys(root / f"{split['to']}.ipynb"):
            place = f"answer {key}" if kind == "answer" else key
            if place in split["questions" if kind == "prediction" else "places"]:
                yield stored_line(split["from"], kind, key)


def read_list(path: Path) -> list[str]:
    """Return the entries of one of the two lists."""
    return path.read_text(encoding="utf-8").splitlines()


def record(root: Path) -> None:
    """Add a book's addresses and stored keys to the lists. The website must have been built."""
    site = root / "_build" / "html"
    pages = sorted([*site.glob("book/*.html"), *site.glob("notebooks/*/*.html")])
    found = [page.relative_to(site).as_posix() for page in pages]
    keys = [key for lesson in lessons(root) for key in stored_keys(lesson)]
    for path, entries in ((LINKS, found), (STORED, keys)):
        merged = dict.fromkeys(read_list(path) + entries)
        path.write_text("\n".join(merged) + "\n", encoding="utf-8")


if __name__ == "__main__":
    record(Path(__file__).parents[2])
