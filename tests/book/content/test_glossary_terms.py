"""Along each route through the book, a glossary term's first use explains it or links to it.

A paragraph explains a term by setting it in bold. Headings, a lesson's opening question and its
list of goals only announce a term, so they don't count as a use.
"""

import json
import re
from functools import cache

import pytest

from book.tools.lessons import lessons
from tests.book.conftest import ROOT

LESSONS = lessons(ROOT)
# A program can't tell these terms from the everyday words, which the lessons use too.
EVERYDAY_WORDS = {
    "database",
    "downtime",
    "drill",
    "incident",
    "majority",
    "node",
    "recording",
    "world",
}


@cache
def topics():
    """Return the entries under each heading, as lists of names with the main one first."""
    text = (ROOT / "book/glossary.md").read_text(encoding="utf-8")
    found = {}
    for section in text.split("\n## ")[1:]:
        [block] = re.findall(r"(?ms)^```\{glossary\}\n(.*?)^```", section)
        entries = re.findall(r"(?m)(?:^\S.*\n)+", re.sub(r" \(.*\)", "", block))
        found[section.partition("\n")[0]] = [each.splitlines() for each in entries]
    return found


def glossary():
    return [names for entries in topics().values() for names in entries]


@cache
def read(lesson_path):
    return json.loads(lesson_path.read_text(encoding="utf-8"))


@cache
def routes():
    """Return the welcome page's routes, and the whole book in order."""
    page = (ROOT / "book/welcome.md").read_text(encoding="utf-8")
    start, *paragraphs = page.partition("## Two routes\n\n")[2].partition("\n## ")[0].split("\n\n")
    found = {"The whole book": LESSONS}
    for name, _, text in (each.partition("\n: ") for each in paragraphs if "\n: " in each):
        chapters = set(re.findall(r"In chapter (\d)", text))
        for first, last in re.findall(r"chapters (\d) to (\d)", text):
            chapters |= set(map(str, range(int(first), int(last) + 1)))
        found[name] = [
            lesson
            for lesson in LESSONS
            if not read(lesson.path)["metadata"]["redislab"].get("optional")
            and (f"{lesson.name}.ipynb" in start + text or lesson.title[0] in chapters)
        ]
    return found


@cache
def paragraphs(path):
    cells = [cell for cell in read(path)["cells"] if cell["cell_type"] == "markdown"]
    text = "\n\n".join("".join(cell["source"]) for cell in cells)
    opening, heading, rest = text.split("\n\n", 3)[3].partition("\n## ")
    text = re.sub(r"(?m)^(?:- .*\n(?:  .*\n)*)+", "", opening + "\n") + heading + rest
    text = re.sub(r"(?ms)^```(?!\{).*?^```", "", text)
    text = re.sub(r"(?m)^#.*|^Next: .*|<summary>.*</summary>|<a id=.*?</a>", "", text)
    text = re.sub(r"\]\([^)]*\)", "]()", text)
    return [" ".join(each.split()) for each in text.split("\n\n")]


def first_use(names, texts):
    """Return the first paragraph that uses a term, and whether it explains or links to it."""
    # Names with capitals, such as ASK, must keep them.
    forms = (re.escape(x) if x != x.lower() else f"(?i:{re.escape(x)})" for x in names)
    term = re.compile(rf"(?<![\w-])(?:{'|'.join(forms)})(?:e?s)?(?![\w-])")
    for text in texts:
        if any(name.lower() in text.lower() for name in names):
            if any(map(term.search, re.findall(r"\*\*.+?\*\*|\[[^\]]+\]\(\)", text))):
                return text, True
            if term.search(re.sub(r"`[^`]*`", "", text)):
                return text, False
    return None


@cache
def first_uses(path):
    uses = {names[0]: first_use(names, paragraphs(path)) for names in glossary()}
    return {term: use for term, use in uses.items() if use and term not in EVERYDAY_WORDS}


@pytest.mark.parametrize("lesson", LESSONS, ids=lambda lesson: lesson.name)
def test_first_use_of_a_term_explains_it_or_links_to_it(lesson):
    unexplained = {}
    for route in routes().values():
        if lesson in route:
            known = {
                term for each in route[: route.index(lesson)] for term in first_uses(each.path)
            }
            for term, (text, is_explained) in first_uses(lesson.path).items():
                if term not in known and not is_explained:
                    unexplained[term] = text[:120]
    assert not unexplained, "\n".join(f"{term}: {text}" for term, text in unexplained.items())


@pytest.mark.parametrize("topic", topics())
def test_terms_of_a_topic_are_in_alphabetical_order(topic):
    terms = [names[0] for names in topics()[topic]]
    assert terms == sorted(terms, key=lambda term: term.casefold().replace("-", " "))


def test_routes_and_terms_are_found():
    whole, *others = routes().values()
    assert len(others) == 2
    assert all(5 < len(route) < len(whole) for route in others)
    assert ["AOF", "append-only file"] in glossary()
    assert {names[0] for names in glossary()} >= EVERYDAY_WORDS


@pytest.mark.parametrize(
    ("texts", "expected"),
    [
        (["A **fork** is a copy.", "It forks."], ("A **fork** is a copy.", True)),
        (["Call `fork`.", "See [forks]()."], ("See [forks]().", True)),
        (["Redis forks.", "A **fork** is a copy."], ("Redis forks.", False)),
        (["**It** forks, and **waits**."], ("**It** forks, and **waits**.", False)),
        (["A forklift."], None),
    ],
)
def test_only_the_first_use_counts(texts, expected):
    assert first_use(["fork"], texts) == expected
