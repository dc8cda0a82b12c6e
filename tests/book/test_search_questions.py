"""What the search finds in the built website. Node.js runs the engine, so no browser is needed."""

import gzip
import json
import re
import shutil
import subprocess
from contextlib import ExitStack
from functools import cache
from pathlib import Path

import pytest
import yaml
from bs4 import BeautifulSoup

from book.tools.lessons import pages
from book.tools.website.search_index import search_index, word_lists
from tests.browser.packages import RUNTIME
from tests.conventions.source_files import ROOT

pytestmark = [pytest.mark.site, pytest.mark.node, pytest.mark.xdist_group("search index")]

EXPECTED = yaml.safe_load(Path(__file__).with_name("search_questions.yml").read_text("utf-8"))
EDITIONS = ["en", pytest.param("zh", marks=pytest.mark.translated)]
# Reads an edition's data from the first line, and then answers each further line with one.
PROGRAM = """
import { createInterface } from "node:readline";
import { createSearch, inEnglish } from "./search-engine.mjs";
let data, search;
for await (const line of createInterface({ input: process.stdin })) {
  if (!data) {
    data = JSON.parse(line);
    search = createSearch(data);
    continue;
  }
  const { queries, translates } = JSON.parse(line);
  const answers = queries.map((query) => (translates ? inEnglish(data, query) : search(query)));
  console.log(JSON.stringify(answers));
}
"""


def folder_of(site, language):
    return site if language == "en" else site / language


@cache
def index_of(site, language):
    return search_index(folder_of(site, language), pages(ROOT), language)


def data_of(site, language):
    return json.loads(gzip.decompress(index_of(site, language)))


def first_three(results):
    return {Path(result["page"]).name for result in results[:3]}


@pytest.fixture(scope="module")
def search(site, tmp_path_factory):
    """Return a function that gives the results of each query."""
    folder = tmp_path_factory.mktemp("search")
    (folder / "node_modules").symlink_to(RUNTIME.require() / "node_modules")
    shutil.copy(ROOT / "book" / "alive" / "search-engine.mjs", folder)
    (folder / "main.mjs").write_text(PROGRAM, encoding="utf-8")

    @cache  # an engine takes seconds to start
    def engine(language):
        command, pipe = ["node", folder / "main.mjs"], subprocess.PIPE
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, encoding="utf-8")
        stack.enter_context(process)
        stack.callback(process.kill)
        print(json.dumps(data_of(site, language)), file=process.stdin)
        return process

    def run(language, queries, *, translates=False):
        process, request = engine(language), {"queries": [*queries], "translates": translates}
        print(json.dumps(request), file=process.stdin, flush=True)
        return dict(zip(queries, json.loads(process.stdout.readline()), strict=True))

    with ExitStack() as stack:
        yield run


def test_ordinary_questions_find_their_answers(search):
    questions = EXPECTED["questions"]
    found = search("en", questions)
    missed = [
        each for each in questions if not first_three(found[each]) & {*questions[each].split()}
    ]
    assert len(questions) - len(missed) >= 18, missed


@pytest.mark.parametrize("language", EDITIONS)
def test_most_held_out_questions_find_their_answers(search, language, record_property):
    file = Path(__file__).with_name("search_held_out.yml")
    questions = yaml.safe_load(file.read_text("utf-8"))[language]
    found = search(language, questions)
    missed = [each for each in questions if not first_three(found[each]) & {*questions[each]}]
    record_property("missed", missed)
    assert len(missed) <= len(questions) * 0.15, missed


@pytest.mark.parametrize("language", EDITIONS)
def test_the_terms_of_the_course_find_their_lessons(search, language):
    expected = {query: page for page, queries in EXPECTED[language].items() for query in queries}
    found = {query: first_three(results) for query, results in search(language, expected).items()}
    assert {query: found[query] for query in expected if expected[query] not in found[query]} == {}


@pytest.mark.parametrize("language", EDITIONS)
def test_the_standard_terms_find_their_pages(search, language):
    expected = EXPECTED["standard_terms"][language]
    found = {query: first_three(results) for query, results in search(language, expected).items()}
    missed = [query for query in expected if found[query].isdisjoint(expected[query].split())]
    assert {query: found[query] for query in missed} == {}


def test_words_and_names_match_as_a_reader_expects(search):
    setting = "min-replicas-to-write"
    ordinary = ["failover", "timeout", "slots moved", "hash slot", "connection pool", "MOVED"]
    nothing = ["", "zzzz", "share_guess", "how do i", "((*[\\"]
    others = ["move", setting, "twempr", "SentinelLab", "how do i grade a class", "HDR histogram"]
    found = search("en", [*ordinary, *nothing, *others])

    def words(query):
        return {word for result in found[query] for word in result["words"]}

    assert found["MOVED"][0]["page"].endswith("slots-and-redirection")
    assert [word for word in words("MOVED") if "MOVED" not in word] == []
    assert {"move", "moves", "moved"} <= words("move")
    assert "MOVED" not in words("move")
    assert all(setting in result["words"] for result in found[setting][:3])
    assert "ring-proxy" in first_three(found["twempr"])
    assert not {"i", "do", "a", "how"} & {word.lower() for word in words("how do i grade a class")}
    assert [
        each
        for each in ordinary
        if not any(result["page"].startswith("notebooks/") for result in found[each][:3])
    ] == []
    assert [each for each in nothing if found[each]] == []
    assert "redislab.SentinelLab" in [result["anchor"] for result in found["SentinelLab"][:3]]
    assert "term-HDR-histogram" in [result["anchor"] for result in found["HDR histogram"][:3]]
    assert len(found["failover"]) > 20
    assert not any(result["page"].startswith("book/api") for result in found["failover"][:20])


@pytest.mark.parametrize(("language", "word"), [("en", "misconf"), ("zh", "脑裂")])
def test_each_page_has_one_result_with_the_word_marked(search, language, word):
    results = search(language, [word])[word]
    assert len({result["page"] for result in results}) == len(results) > 2
    for result in results:
        marked = [piece["text"] for piece in result["excerpt"] if piece["isMatch"]]
        is_in_title = any(each in result["title"] for each in result["words"])
        is_folded_answer = result["page"].startswith("book/review-") and not result["excerpt"]
        assert marked or is_in_title or is_folded_answer, result
        assert set(marked) <= set(result["words"])


def test_a_huge_query_is_cut_short(search):
    queries = ["replica " * 100_000, "a" * 1_000_000, "缓存" * 100_000, "a-" * 100_000]
    found = search("en", [*queries, *(query[:300] for query in queries)])
    assert all(found[query] == found[query[:300]] for query in queries)


@pytest.mark.translated
def test_chinese_needs_no_spaces(search):
    spaced = ["集群 故障转移", "哨兵 选举", "集群 扩容", "哨兵 脑裂", "如何防止 超卖", "磁盘 密码"]
    found = search("zh", [*spaced, *(each.replace(" ", "") for each in spaced), "麻婆豆腐"])
    assert all(found[each] == found[each.replace(" ", "")] != [] for each in spaced)
    assert found["麻婆豆腐"] == []


@pytest.mark.translated
def test_the_language_switch_translates_a_query(search):
    expected = {
        "什么是缓存击穿？": "stampede",
        "从库 脑裂": "replica split brain",
        "psync": "psync",
    }
    expected["麻婆豆腐"] = "麻婆豆腐"
    assert search("zh", expected, translates=True) == expected
    translated = search("zh", word_lists("zh")["english"], translates=True)
    found = search("en", set(translated.values()))
    assert [query for query, results in found.items() if not results] == []


@pytest.mark.parametrize("language", EDITIONS)
def test_the_index_is_small_and_has_every_page(site, language):
    assert len(index_of(site, language)) <= 600_000
    assert {section["page"] for section in data_of(site, language)["sections"]} == set(pages(ROOT))


@pytest.mark.parametrize("language", EDITIONS)
def test_the_index_has_no_answer_of_any_lesson_or_sheet(site, language):
    def squeezed(text):
        return re.sub(r"\s", "", text)

    sections = data_of(site, language)["sections"]
    checked = 0
    for name in pages(ROOT):
        if not name.startswith(("notebooks/", "book/review-", "book/exercise-sheets")):
            continue
        html = (folder_of(site, language) / f"{name}.html").read_text(encoding="utf-8")
        page = BeautifulSoup(
            html[html.index("<article") : html.rindex("</article>")], "html.parser"
        )
        selector = ".lab-solution, .cell_output, .lab-review-predictions"
        selector += ", .admonition" if name == "book/exercise-sheets" else ""
        held_back = [each.extract() for each in page.select(selector)]
        shown = squeezed(page.get_text())
        indexed = squeezed(
            "".join(each["text"] + each["code"] for each in sections if each["page"] == name)
        )
        answers = {squeezed(each.get_text()) for part in held_back for each in part(["p", "pre"])}
        answers = {answer for answer in answers if len(answer) > 10 and answer not in shown}
        assert [answer for answer in answers if answer in indexed] == [], name
        assert answers or not name.startswith("notebooks/"), name
        checked += len(answers)
    assert checked
