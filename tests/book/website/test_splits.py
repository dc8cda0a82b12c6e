"""Links and stored work follow what moves to a new lesson. `moves.js` runs in Node."""

import json
import re
import subprocess

import nbformat
import pytest
from nbformat.v4 import new_code_cell, new_markdown_cell, new_notebook

from book.tools.generated.inserts import expand_inserts
from book.tools.lessons import LessonError, lessons
from book.tools.notebooks.questions import RELEASED_QUESTIONS
from book.tools.website.splits import splits, stored_keys
from tests.book.conftest import ROOT

pytestmark = pytest.mark.node

RELEASED_STORAGE = ROOT / "tests" / "website" / "storage-1bdae3a8.json"
OLD, NEW, REVIEW = "notebooks/01-measure/old", "notebooks/01-measure/new", "book/review-measure"
EMPTY = {
    "answers": {},
    "shown": [],
    "uncovered": [],
    "code": {},
    "solved": {},
    "read": False,
    "at": 0,
}
PRELUDE = """
const { splits, stored, empty } = JSON.parse(require("node:fs").readFileSync(0, "utf8"));
const window = { redislabSplits: splits };
const load = (page) => structuredClone({ ...empty, ...stored[page] });
const store = (page, entry) => { stored[page] = entry; };
"""


def evaluate(found, stored, expression):
    """Return the value of an expression that can use the functions of `moves.js`."""
    source = (ROOT / "book/static/moves.js").read_text(encoding="utf-8")
    ending = f"with (window.redislabMoves) console.log(JSON.stringify(({expression})));"
    given = json.dumps({"splits": found, "stored": stored, "empty": EMPTY})
    command = ["node", "-e", PRELUDE + source + ending]
    return json.loads(subprocess.check_output(command, input=given, text=True, timeout=60))


def moved(found, stored):
    return evaluate(found, stored, "moveStoredWork(load, store), stored")


def write_book(root, origin=OLD):
    both = [new_markdown_cell("## Summary"), new_code_cell("both = 1")]
    only_new = [
        new_markdown_cell('## Renamed\n<a id="released"></a>'),
        new_code_cell("guess = predict()", metadata={"tags": ["hide-input"]}),
        new_code_cell("now = 1", metadata={"redislab": {"released_source": "x = 1"}}),
        new_code_cell("answer = ...", metadata={"tags": ["exercise"]}),
    ]
    (root / OLD).parent.mkdir(parents=True)
    for name, cells, about in ((OLD, both, {}), (NEW, only_new + both, {"split_from": origin})):
        notebook = new_notebook(cells=[new_markdown_cell("# Title"), *cells])
        notebook.metadata.redislab = about
        nbformat.write(notebook, root / f"{name}.ipynb")
    (root / "_toc.yml").write_text(f"root: {OLD}\nchapters: [file: {NEW}]", encoding="utf-8")
    earlier = {"question": "Which one?", "choices": []}
    released = {OLD: {"guess": {"question": "Which?", "choices": [], "earlier": [earlier]}}}
    (root / "book").mkdir()
    (root / RELEASED_QUESTIONS).write_text(json.dumps(released), encoding="utf-8")


@pytest.fixture
def found(tmp_path):
    write_book(tmp_path)
    return splits(tmp_path)


def test_unknown_origin_is_rejected(tmp_path):
    write_book(tmp_path, origin="notebooks/typo")
    with pytest.raises(LessonError, match="split_from names notebooks/typo"):
        splits(tmp_path)


def test_only_anchors_that_left_the_old_lesson_are_forwarded(found):
    links = [[OLD, "#released"], [OLD, "#released%E3%80%82"], [OLD, "#summary"], [NEW, "#released"]]
    addresses = evaluate(found, {}, f"{json.dumps(links)}.map((link) => newAddress(...link))")
    assert addresses == [f"{NEW}.html#released"] * 2 + ["", ""]


def test_work_moves_in_every_released_format(found):
    leaving = {
        "answers": {"guess": 0, "Which one?": 5},
        "shown": ["Which?"],
        "uncovered": ["guess"],
        "code": {"x = 1": "", "answer released": "42"},
        "solved": {"answer released": "42"},
        "at": 7,
    }
    before = leaving | {"code": leaving["code"] | {"both = 1": "both = 2", "gone": "mine"}}
    after = moved(found, {OLD: before, REVIEW: {"answers": {f"{OLD} guess": 1}}})
    assert after[NEW] == EMPTY | leaving
    assert after[OLD] == EMPTY | {"code": {"both = 1": "both = 2", "gone": "mine"}, "at": 7}
    assert after[REVIEW]["answers"] == {f"{NEW} guess": 1}
    assert moved(found, after) == after


def test_nothing_is_stored_for_a_reader_with_nothing_to_move(found):
    stored = {OLD: {"code": {"both = 1": "both = 2"}, "at": 7}}
    assert moved(found, stored) == stored


def test_work_in_the_new_lesson_is_kept_and_so_is_a_competing_edit(found):
    old = {"answers": {"guess": 1}, "code": {"x = 1": "old"}, "at": 7}
    new = {"answers": {"guess": 0}, "code": {"x = 1": "new"}, "at": 9}
    after = moved(found, {OLD: old, NEW: new})
    assert after[NEW] == EMPTY | new | {"code": {"x = 1": "new", "7 x = 1": "old"}}
    assert after[OLD] == EMPTY | {"at": 7}


def test_full_storage_loses_nothing(found):
    stored = {OLD: {"code": {"x = 1": "mine"}}}
    refuse = f"(page, entry) => {{ if (page === '{NEW}') throw Error(); store(page, entry); }}"
    attempt = (
        f"(() => {{ try {{ moveStoredWork(load, {refuse}); }} catch {{ return stored; }} }})()"
    )
    assert evaluate(found, stored, attempt) == stored


def test_new_lesson_is_read_only_if_the_old_one_was_read_before_the_split(found):
    after = moved(found, {OLD: {"read": True, "at": 7}})
    assert after[NEW] == EMPTY | {"read": True, "at": 7}
    del after[NEW]  # "Start this lesson over"
    assert NEW not in moved(found, after)
    read_today = evaluate(found, {OLD: {"at": 7}}, f"markRead('{OLD}', stored['{OLD}']), stored")
    assert read_today[OLD]["read"]
    assert NEW not in moved(found, read_today)


def test_everything_that_release_1_0_stored_finds_a_cell():
    """The file is what a browser stored on the site of commit 1bdae3a8, with everything done."""
    entries = json.loads(RELEASED_STORAGE.read_text(encoding="utf-8"))
    before = {key.removeprefix("redislab:/:"): entry for key, entry in entries.items()}
    after = moved(splits(ROOT), before)
    for origin, old in before.items():
        halves = [each for each in lessons(ROOT) if origin in (each.name, each.split_from)]
        assert len(halves) == 2
        for field in ("answers", "code", "solved"):
            values = [item for each in halves for item in after[each.name][field].items()]
            assert sorted(values) == sorted(old[field].items())
        for lesson in halves:
            entry, keys = after[lesson.name], list(stored_keys(lesson.path))
            known = {f"answer {key}" if kind == "answer" else key for kind, key in keys}
            assert {*entry["answers"], *entry["uncovered"], *entry["code"]} - known == set()
            assert len(entry["solved"]) == lesson.exercises
            assert entry["read"]


def test_table_labels_optional_lessons_and_lists_what_they_need(tmp_path):
    listed = lessons(ROOT)
    rows = expand_inserts("<!-- insert: lessons -->", "page", listed, tmp_path).splitlines()[2:]
    assert any(lesson.optional for lesson in listed)
    for lesson, row in zip(listed, rows, strict=True):
        title, _, needs = row.strip("|").split("|")
        assert ("(optional)" in title) == lesson.optional
        assert not lesson.optional or re.search(r"lessons? \d", needs), needs
