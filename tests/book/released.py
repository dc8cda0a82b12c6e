"""Record what readers of a release hold: links to the book, and work stored in their browsers.

    python -m tests.book.released    add the built website and the lessons to the two lists

`links.txt` has the pages and their anchors, and `stored.txt` the keys of each lesson's answers and
edits. `test_released.py` checks that they all still exist.
"""

import json
import re
from collections.abc import Iterator
from hashlib import sha256
from pathlib import Path

from book.tools.lessons import Lesson, lessons
from book.tools.website import splits

LINKS = Path(__file__).with_name("links.txt")
STORED = Path(__file__).with_name("stored.txt")

_ANCHOR = re.compile(r'<(?:section|a|span|dt|li)\b[^<>]*?\sid="([^"]+)"')
_NUMBERED = re.compile(r"(?:id|term-)\d+")


def links(site: Path, name: str) -> list[str]:
    """Return the links to a page and to its anchors, following a redirect.

    A numbered anchor such as `id3` survives an insertion above it, but then marks something else.
    So its link ends with a space and the next named anchor.
    """
    page = site / name
    if not page.exists():
        return []
    text = page.read_text(encoding="utf-8")
    if moved := re.search(r'http-equiv="refresh" content="0; url=([^"#]+)', text):
        text = (page.parent / moved[1]).read_text(encoding="utf-8")
    article = text.partition('<article class="bd-article"')[2].rpartition("</article>")[0]
    found, following = [], "end"
    for anchor in reversed(_ANCHOR.findall(article)):
        if _NUMBERED.fullmatch(anchor):
            found.append(f"{name}#{anchor} {following}")
        else:
            found.append(f"{name}#{anchor}")
            following = anchor
    return [name, *reversed(found)]


def stored_keys(lesson: Lesson) -> Iterator[str]:
    """Yield the keys that `progress.js` and `cells.js` use for a lesson, with code as a digest."""
    for kind, key in splits.stored_keys(lesson.path):
        yield stored_line(lesson.name, kind, key)


def stored_line(lesson: str, kind: str, key: str) -> str:
    """Return the line of `stored.txt` for one key."""
    if kind == "edit":
        key = f"{sha256(key.encode()).hexdigest()[:8]} {key.splitlines()[0][:30]}"
    return f"{lesson} {kind} {key}".rstrip()


def forwarded_links(site: Path) -> set[str]:
    """Return the links that an edition's pages forward to an anchor that exists."""
    script = (site / "_static" / "edition.js").read_text(encoding="utf-8")
    found = set()
    for split in json.loads(script.rpartition("window.redislabSplits = ")[2].rstrip(";\n")):
        there = {link.partition("#")[2] for link in links(site, f"{split['to']}.html")}
        found |= {f"{split['from']}.html#{each}" for each in split["anchors"] if each in there}
    return found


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
    """Add a book's links and stored keys to the lists. Both editions must have been built."""
    site, found = root / "_build" / "html", []
    for page in sorted([*site.glob("book/*.html"), *site.glob("notebooks/*/*.html")]):
        name = page.relative_to(site).as_posix()
        english = links(site, name)
        # The anchors of the API reference follow the code, whose names may become aliases.
        # A folder's index has none of its own: it leads to whichever page comes first.
        found += [name] if name.startswith("book/api-") or page.stem == "index" else english
        found += [f"zh/{link}" for link in links(site / "zh", name) if link not in english]
    keys = [key for lesson in lessons(root) for key in stored_keys(lesson)]
    for path, entries in ((LINKS, found), (STORED, keys)):
        merged = dict.fromkeys(read_list(path) + entries)
        path.write_text("\n".join(merged) + "\n", encoding="utf-8")


if __name__ == "__main__":
    record(Path(__file__).parents[2])
