"""The lessons' links and the course plans follow the book's order, and tools are taught first."""

import json
import re
from functools import cache
from itertools import pairwise

import pytest

from book.tools.lessons import lessons, pages
from tests.book.conftest import ROOT

LESSONS = {lesson.title.split()[0]: lesson for lesson in lessons(ROOT)}
NUMBERS = {lesson.path.resolve(): number for number, lesson in LESSONS.items()}
CACHING = [number for number in LESSONS if number.startswith("7.")]
LINK = re.compile(r"\[([^\]]+)\]\(([^):#]+\.(?:ipynb|md))[^)]*\)")
FENCE = re.compile(r"(?ms)^```\w*\n(.*?)^```")
TOOL = re.compile(
    r"\basync \w+|\bawait\b|(?<=asyncio\.)\w+"  # asyncio
    r"|redis\.p?call|\b(?:KEYS|ARGV)(?=\[)|\btonumber|\blocal(?= \w+ =)"  # Lua
    r"|(?<=\.)(?:eval|evalsha|register_script|pipeline|multi|watch|wait)(?=\()"  # redis-py
)


@cache
def visible_cells(number):
    """Return the prose and the code of each cell that readers see."""
    found = []
    for cell in json.loads(LESSONS[number].path.read_text(encoding="utf-8"))["cells"]:
        text = "".join(cell["source"])
        if cell["cell_type"] == "markdown":
            found.append((FENCE.sub("", text), "\n".join(FENCE.findall(text))))
        elif not {"hide-input", "parameters"} & set(cell["metadata"].get("tags", [])):
            found.append(("", text))
    return found


def prerequisites(number):
    line = visible_cells(number)[0][0].splitlines()[4]
    folder = LESSONS[number].path.parent
    targets = ((folder / target).resolve() for _, target in LINK.findall(line))
    return {NUMBERS[target] for target in targets if target in NUMBERS}


def named_tools(prose):
    """Return the code spans and bold terms of a text, where it introduces a tool."""
    return " ".join(re.findall(r"`[^`]+`|\*\*[^*]+\*\*", prose))


def taught_before(number):
    """Return what a lesson's prerequisites, and theirs in turn, introduce."""
    return " ".join(
        taught_before(each) + " ".join(named_tools(prose) for prose, _ in visible_cells(each))
        for each in prerequisites(number)
    )


def test_lessons_are_numbered_in_order_and_need_only_earlier_ones():
    order = [lesson.title.split()[0] for lesson in lessons(ROOT)]
    assert order == sorted(set(order), key=lambda number: list(map(int, number.split("."))))
    for position, number in enumerate(order):
        assert prerequisites(number) <= set(order[:position]), number


@pytest.mark.parametrize(("number", "following"), list(pairwise(LESSONS)))
def test_lesson_ends_with_a_link_to_the_next_one(number, following):
    folder, ending = LESSONS[number].path.parent, visible_cells(number)[-1][0]
    texts = {(folder / target).resolve(): text for text, target in LINK.findall(ending)}
    # Lesson 8.1 gives the incidents' causes away, so they come first.
    expected = ROOT / "book/incidents.md" if following == "8.1" else LESSONS[following].path
    assert expected.resolve() in texts
    text = texts[expected.resolve()]
    assert not text[0].isdigit() or text == LESSONS[following].title


def test_links_give_each_lesson_its_own_number():
    paths = [ROOT / f"{page}{suffix}" for page in pages(ROOT) for suffix in (".md", ".ipynb")]
    numbered = [
        (path.name, stated[1], NUMBERS.get((path.parent / target).resolve()))
        for path in [ROOT / "README.md", *paths]
        if path.exists()
        for line in path.read_text(encoding="utf-8").splitlines()
        for text, target in LINK.findall(line)
        if target.endswith(".ipynb") and (stated := re.match(r"(?:[Ll]essons? )?(\d\.\d+)", text))
    ]
    assert numbered
    assert [(page, stated, real) for page, stated, real in numbered if stated != real] == []


@pytest.mark.parametrize("number", CACHING)
def test_asyncio_lua_and_transactions_are_introduced_before_their_use(number):
    known, missing = taught_before(number), set()
    for prose, code in visible_cells(number):
        known += named_tools(prose)
        for tool in TOOL.findall(code):
            if not re.search(rf"(?i)(?<!\w){re.escape(tool)}(?!\w)", known):
                missing.add(tool)
    assert not missing, "explain these above their code, or name a prerequisite that does"


@pytest.mark.parametrize("plan", ["A day", "A day for application developers"])
def test_plan_for_beginners_has_each_lesson_after_its_prerequisites(plan):
    page = (ROOT / "book" / "instructors.md").read_text(encoding="utf-8")
    order = re.findall(r"\d\.\d+", page.partition(f"**{plan}**")[2].partition("\n**")[0])
    assert order
    for position, number in enumerate(order):
        assert prerequisites(number) <= set(order[:position]), number
