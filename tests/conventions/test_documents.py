"""The links, paths, Python names and make targets in the Markdown documents lead somewhere."""

import json
import pkgutil
import re
from functools import cache

import pytest

from tests.conventions.source_files import ROOT, project_files, relative_name

DOCUMENTS = [
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    ROOT / "notebooks" / "writing-a-lesson.md",
    ROOT / "tests" / "README.md",
    *sorted([*ROOT.glob("redislab/*/README.md"), *ROOT.glob("book/tools/**/README.md")]),
    *sorted((ROOT / "book").glob("*.md")),
]
# The fragment of this page is a lab's run.
RUN_PAGE = "run"
FENCED_CODE = re.compile(r"(?ms)^```.*?^```")
SOURCE_SUFFIXES = (".py", ".ipynb", ".js", ".mjs", ".toml", ".yml", ".sh", ".conf", ".java", ".go")
# Matches inline code that looks like the path of a project file or folder.
PATH = re.compile(
    r"(?:[\w.-]+/)*[\w-]+\.(?:py|mjs|md|toml|cff|ipynb)|(?:[\w-]+/)+"
    r"|(?:redislab|book|tests|benchmarks|notebooks|lint|\.ci|\.github)/[\w./-]+"
)
# Names with an underscore or several capitalized words, and anything that is called.
NAME = re.compile(r"\b(?:[a-z]+(?:_[a-z0-9]+)+|(?:[A-Z][a-z]+){2,})\b|\b[a-z]+(?=\()")
EXTERNAL_NAMES_BY_DOCUMENT = {
    "deploy-the-stack.md": {"authorized_keys", "ssh_host_ed25519_key"},
    "make-it-your-course.md": {"stock.ipynb", "book/credits", "book/run"},
    "test-your-application.md": {"lib_name", "lib_version"},
    "write-an-incident.md": {"leak.py"},
    "how-to-run.md": {"random.py", "redis.py", "yaml.py"},
    "instructors.md": {
        "sheet-3-4711.ipynb",
        "submitted/4711/sheet-3/sentinel.ipynb",
    },
}
"""Quoted names and paths that belong to other software or to the reader, by document."""


@cache
def project_paths():
    files = project_files(*SOURCE_SUFFIXES, ".md", ".cff", ".json", ".po", ".txt", "")
    return [f"/{relative_name(path)}/" for path in files]


@cache
def source_words():
    """Return every word that occurs in the project's source files."""
    files = [
        path
        for folder in ("redislab", "book", "notebooks", "benchmarks", "tests", "examples")
        for path in project_files(*SOURCE_SUFFIXES, under=folder)
        if not path.samefile(__file__)
    ]
    return {word for path in files for word in re.findall(r"\w+", path.read_text(encoding="utf-8"))}


@cache
def lab_attributes():
    """Return the methods and attributes that any lab class defines."""
    files = project_files(".py", under="redislab/labs")
    files += project_files(".py", under="redislab/attached")
    defined = re.compile(r"(?m)(?:^    (?:async )?def |self\.|^    (?=\w+(?::| =)))(\w+)")
    return {name for path in files for name in defined.findall(path.read_text(encoding="utf-8"))}


def resolves(dotted):
    try:
        pkgutil.resolve_name(dotted)
    except ImportError, AttributeError:
        return False
    return True


def missing_references(text):
    """Yield everything in the inline code of a Markdown text that the project doesn't have."""
    targets = re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text(encoding="utf-8"))
    for code in re.findall(r"`([^`]+)`", FENCED_CODE.sub("", text)):
        if PATH.fullmatch(code):
            if not any(f"/{code.rstrip('/')}/" in path for path in project_paths()):
                yield code
            continue
        for dotted in re.findall(r"(?<![\w/.-])(?:redislab|book|tests|benchmarks)(?:\.\w+)+", code):
            if not resolves(dotted):
                yield dotted
        yield from (name for name in NAME.findall(code) if name not in source_words())
        for name in re.findall(r"\blab\.(\w+)", code):
            if name not in lab_attributes():
                yield f"lab.{name}"
        for target in re.findall(r"^make ([a-z-]+)", code):
            if target not in targets:
                yield f"make {target}"


def anchors(path):
    """Return the anchors that GitHub gives a Markdown file or a notebook."""
    text = path.read_text(encoding="utf-8")
    if path.suffix == ".ipynb":
        cells = [cell for cell in json.loads(text)["cells"] if cell["cell_type"] == "markdown"]
        text = "\n".join("".join(cell["source"]) for cell in cells)
    headings = re.findall(r"(?m)^#+ (.+)", FENCED_CODE.sub("", text))
    slugs = {re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings}
    return slugs | set(re.findall(r'<a id="([^"]+)"', text))


def dead_links(text, path):
    """Yield the relative links of a document that lead nowhere in the repository."""
    for link in re.findall(r'(?:\]\(|\b(?:src|href)=")([^)"\s]+)', FENCED_CODE.sub("", text)):
        if re.match(r"[a-z]+:", link):
            continue
        name, _, anchor = link.partition("#")
        target = path.parent / name if name else path
        if target.stem == RUN_PAGE and re.match(r"v\d+-", anchor):
            anchor = ""
        if not target.exists() or (anchor and anchor not in anchors(target)):
            yield link


def test_each_kind_of_dead_link_is_detected():
    dead = ["api-testing.md", "about", "/notebooks/07-caching/locks", "about.md#no", "#nothing"]
    alive = ["about.md#three-worlds", "../README.md", "#what-is-public", "https://redis.io"]
    text = " ".join(f"[text]({link})" for link in dead + alive)
    assert list(dead_links(text, ROOT / "book" / "api.md")) == dead


@pytest.mark.parametrize(
    "path", [*DOCUMENTS, ROOT / "CHANGELOG.md", ROOT / "examples" / "README.md"], ids=relative_name
)
def test_relative_links_work_in_the_repository(path):
    assert list(dead_links(path.read_text(encoding="utf-8"), path)) == []


def test_each_kind_of_stale_reference_is_detected():
    stale = ["labs/plug.py", "redislab.nothing", "NoSuchLab", "lab.reigns", "make nothing"]
    current = ["labs/single.py", "redislab.ring.Ring", "SingleLab", "lab.kill", "make test"]
    text = " ".join(f"`{code}`" for code in stale + current)
    assert list(missing_references(text)) == stale


@pytest.mark.parametrize("path", DOCUMENTS, ids=relative_name)
def test_quoted_paths_and_names_exist(path):
    missing = set(missing_references(path.read_text(encoding="utf-8")))
    assert missing == EXTERNAL_NAMES_BY_DOCUMENT.get(path.name, set())
