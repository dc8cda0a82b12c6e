"""The course's page leads from each section of the course to a heading, and to steps to run."""

import re

import pytest

from tests.book.conftest import ROOT
from tests.book.content.test_shell_steps import blocks_to_run
from tests.conventions.test_documents import dead_links
from tests.conventions.test_quotes import markdown

PAGE = ROOT / "book" / "appendix-errata.md"
TEXT = PAGE.read_text(encoding="utf-8")
_, MAP, MISTAKES, _ = TEXT.split("\n## ")
ROW = re.compile(r"(?m)^\| ([\d.]+) \|(.*)")
LINK = re.compile(r"\[([^\]]+)\]\(([^)]+)\)")
# The course's numbered headings, in its order. The course itself isn't in the repository.
OUTLINE = """
1 1.1 1.1.1 1.1.2 1.1.3 1.2 1.3
2 2.1 2.2 2.2.1 2.3 2.3.1 2.3.2 2.3.2.1 2.3.2.2 2.3.3.3 2.3.3.4 2.3.3
3 3.1 3.1.1 3.1.2 3.2 3.2.1 3.2.2 3.3 3.3.1 3.3.2 3.3.3 3.4
4 4.1 4.2 4.2.1 4.2.2 4.2.3 4.2.4 4.3 4.3.1 4.3.2 4.3.3
5
"""
SECTIONS = OUTLINE.split()
# Where the course has its reader type commands, ours must include these.
COMMANDS = {
    "1.1.1": ["redis-server", "redis-benchmark"],
    "1.1.3": ["redis-benchmark", "INFO"],
    "1.2": ["replicaof"],
    "2.2.1": ["REPLICAOF NO ONE"],
    "2.3.2.1": ["sentinel monitor", "--sentinel"],
    "2.3.2.2": ["SENTINEL get-master-addr-by-name"],
    "2.3.3": ["sentinel auth-pass", "mvn spring-boot:run"],
    "3.1.1": ["--cluster-enabled yes"],
    "3.1.2": ["--cluster create"],
    "3.3.1": ["--cluster reshard"],
    "3.3.2": ["--cluster del-node", "CLUSTER FAILOVER"],
    "3.3.3": ["--cluster add-node", "--cluster-slave"],
    "3.4": ["mvn spring-boot:run"],
    "4.3.2": ["nutcracker -d"],
    "4.3.3": ["redis-cli -p 22121"],
}


def test_every_section_or_its_subsections_have_a_row_in_the_courses_order():
    leaves = [
        section
        for section, following in zip(SECTIONS, [*SECTIONS[1:], ""], strict=True)
        if not following.startswith(f"{section}.")
    ]
    rows = ROW.findall(MAP)
    assert list(dict.fromkeys(section for section, _ in rows)) == leaves
    assert all(LINK.search(rest) for _, rest in rows)


def test_every_link_leads_to_the_lesson_and_heading_that_it_names():
    assert list(dead_links(TEXT, PAGE)) == []
    links = [(label, link) for label, link in LINK.findall(MAP) if ".ipynb" in link]
    assert links
    for label, link in links:
        number, heading = label.split(" ", 1)
        path, anchor = link.split("#")
        lesson = markdown(PAGE.parent / path)
        assert lesson.startswith(f"# {number} "), label
        assert f"## {heading}\n" in lesson, label
        assert anchor == re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")


def test_every_section_leads_to_shell_steps_that_a_test_runs():
    steps = {}
    for section, rest in ROW.findall(MAP):
        names = re.findall(r"([\w-]+)\.ipynb", rest)
        blocks = [block for name in names for block in blocks_to_run(name)]
        blocks += [block for name in names for block in blocks_to_run(name, spring_ending=True)]
        assert blocks, f"{section} |{rest}"
        steps[section] = "".join([steps.get(section, ""), *blocks])
    missing = [(x, each) for x in COMMANDS for each in COMMANDS[x] if each not in steps[x]]
    assert missing == []


def test_every_correction_names_its_section_in_the_courses_order():
    for table in MISTAKES.split("\n### "):
        sections = [section for section, _ in ROW.findall(table)]
        assert len(sections) == table.count("\n|") - 2
        assert sections == sorted(sections, key=SECTIONS.index)


@pytest.mark.parametrize(
    "name", ["README.md", "README.zh-CN.md", "book/welcome.md", "book/instructors.md"]
)
def test_each_starting_page_links_to_the_courses_page(name):
    assert f"{PAGE.name})" in (ROOT / name).read_text(encoding="utf-8")
