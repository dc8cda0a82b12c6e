"""Find the code of chapter 7 that uses a Redis client, and read its first comment."""

import ast
import re
from dataclasses import dataclass
from functools import cache
from itertools import takewhile
from types import ModuleType

from book.tools.solutions import read_notebook
from tests.conventions.source_files import ROOT
from tests.notebooks.definitions import load_definitions

CHAPTER = ROOT / "notebooks/07-caching"
_CLIENT = re.compile(r"\w*(caches?|client|redis|region)", re.IGNORECASE)
_KEY_LITERAL = re.compile(
    r'f?"(?=(lock|token|stock|orders|pending|bloom|carts)"|done:|carts:|session:)'
)


@dataclass(frozen=True)
class Snippet:
    lesson: str
    source: str

    @property
    def limits(self):
        """The X, Y and Z of a first comment "Not for X, Y or Z: the reason"."""
        lines = takewhile(lambda line: line.startswith("# "), self.source.splitlines())
        found = re.match(r"Not for (.+?): \S", " ".join(line[2:] for line in lines))
        return set(re.split(", | or ", found[1])) if found else set()

    @property
    def uses_a_client(self):
        nodes = ast.walk(ast.parse(self.source))
        names = (getattr(node, field, "") for node in nodes for field in ("id", "arg", "attr"))
        return any(_CLIENT.fullmatch(name or "") for name in names)

    def with_prefix(self, prefix):
        """Return the source with a prefix on its fixed keys, so that snippets can share servers."""
        return _KEY_LITERAL.sub(rf'"{prefix}" \g<0>', self.source)

    def load(self, prefix):
        """Run the lesson's imports, constants and functions, up to and including this snippet."""
        module, blocks = ModuleType("lesson"), blocks_of(self.lesson)
        del module.__spec__, module.__loader__  # with None for both, formatting a traceback warns
        sources = [block.with_prefix(prefix) for block in blocks[: blocks.index(self) + 1]]
        load_definitions(sources, names=vars(module))
        return module


def all_snippets():
    lessons = sorted(path.stem for path in CHAPTER.glob("*.ipynb"))
    return [block for lesson in lessons for block in blocks_of(lesson) if block.uses_a_client]


def find(lesson, fragment):
    found = [block for block in blocks_of(lesson) if fragment in block.source]
    assert len(found) == 1, f"{len(found)} snippets of {lesson} contain {fragment!r}"
    return found[0]


@cache
def blocks_of(lesson):
    """Return the visible cells, the solutions and the text's Python blocks, but no starter code."""
    sources = []
    for cell in read_notebook(CHAPTER / f"{lesson}.ipynb").cells:
        if cell.cell_type == "markdown":
            sources += re.findall(r"(?ms)^```python\n(.*?)^```", cell.source)
        elif not {"hide-input", "exercise", "parameters"} & set(cell.metadata.get("tags", [])):
            sources.append(cell.source)
    return [Snippet(lesson, source) for source in sources]
