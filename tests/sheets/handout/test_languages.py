"""A translated exercise sheet has the numbers and the grades of the English one.

No test here requires a complete translation, because a change to the English is never blocked.
"""

import json
import re
import shutil
from functools import cache

import pytest
from markdown_it import MarkdownIt

from redislab.choosing import choose
from redislab.i18n import ENGLISH, UNTRANSLATED_MARK, current_language, languages, use_language
from redislab.i18n.catalog import Catalog
from redislab.i18n.typed_text import half_width_advice
from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.cli.command import main
from redislab.sheets.grader import feedback, grading
from redislab.sheets.grader.marks import Grade, Mark, Note
from redislab.sheets.grader.overriding import set_points
from redislab.sheets.handout import notebooks, printing
from redislab.sheets.parsing.forms import Choice, Number
from redislab.sheets.roster.classlist import Student
from redislab.sheets.submissions.overrides import Overrides
from redislab.sheets.submissions.records import Task
from redislab.sheets.submissions.submission import read
from redislab.sheets.translation import translate_source
from tests.sheets.students import COURSE_KEY, sheet_of, solutions, unanswered
from tests.sheets.test_other_answers import ANSWERS, value_of
from tests.tiers import sweep

TRANSLATIONS = [each for each in languages() if each != ENGLISH]
TRANSLATED_SHEETS = [(name, language) for name in SHEETS for language in TRANSLATIONS]
FORMS = [question.form for entry in SHEETS.values() for question in entry.questions()]
ANN = Student("4711", "Ann")


@cache
def anns_sheet(name, language):
    return sheet_of(name, ANN.id, language=language)


def texts(notebook, kind):
    return [notebooks.text_of(each) for each in notebook["cells"] if each["cell_type"] == kind]


def assert_no_raw_markup(text):
    shown = re.sub(r"(?s)<code.*?</code>", "", MarkdownIt().render(text))
    assert "**" not in shown
    assert "<!--" not in text


def hand_in(folder, notebook, **answers):
    """Save a notebook with some answer cells filled in, and return the task of grading it."""
    for cell in notebook["cells"]:
        if (name := notebooks.question_of(cell)) in answers:
            notebooks.set_text(cell, answers[name])
    path = folder / "sheet.ipynb"
    path.write_text(notebooks.dumps(notebook), encoding="utf-8")
    work = read(path)
    return Task(work, ANN, work.seed)


@pytest.mark.parametrize(("name", "language"), TRANSLATED_SHEETS)
@pytest.mark.translated
def test_source_keeps_its_cells_placeholders_and_question_numbers(name, language):
    def skeleton(cell):
        text = notebooks.text_of(cell)
        nbgrader = cell["metadata"].get("nbgrader", {})
        marks = r"<!--=\w+-->|<!--/-->|^## \d+\. |^- \*\*[a-h]\*\* |### (?:BEGIN|END).*"
        locked = text if nbgrader.get("locked") else ""  # nbgrader compares its checksum
        return cell["id"], nbgrader, locked, sorted(re.findall(marks, text, re.MULTILINE))

    english, translated = (
        notebooks.source(SHEETS[name], language=each) for each in ("en", language)
    )
    assert list(map(skeleton, translated["cells"])) == list(map(skeleton, english["cells"]))
    assert "".join(texts(translated, "code")).count(f'language="{language}"') == 1
    for text in texts(translated, "markdown"):
        assert_no_raw_markup(re.sub(r"<!--.*?-->", "", text))


@pytest.mark.parametrize(("name", "language"), sweep(TRANSLATED_SHEETS, always=[("6", "zh")]))
def test_every_variant_shows_the_same_numbers(name, language):
    entry, english, translated = SHEETS[name], anns_sheet(name, "en"), anns_sheet(name, language)
    for make in (notebooks.for_student, notebooks.for_paper, notebooks.for_instructor):
        cells = (texts(make(entry, each), "markdown") for each in (english, translated))
        for original, text in zip(*cells, strict=True):
            assert set(re.findall(r"\d+", text)) == set(re.findall(r"\d+", original)), text
            assert_no_raw_markup(text)
    page = printing.page(entry, translated, notebooks.for_student(entry, translated))
    assert f'<html lang="{language}">' in page
    assert page.count('class="answer"') == len(translated.questions)
    assert current_language() == ENGLISH


@pytest.mark.parametrize(("name", "language"), sweep(TRANSLATED_SHEETS, always=[("6", "zh")]))
def test_right_and_wrong_answers_earn_the_same_points(name, language):
    english, translated = anns_sheet(name, "en"), anns_sheet(name, language)
    right, starters = solutions(translated), unanswered(translated)
    for question in english.questions:
        assert translated.numbers(question) == english.numbers(question)
        assert translated.judge(question, right[question]).share == 1
        answers = [each.answer for each in english.solved(question).mistakes]
        answers += [starters[question], 1, 10**7, "b", "不知道"]
        others = ANSWERS.get((name, question), ())
        answers += [value_of(english, question, each["code"]) for each in others]
        for answer in answers:
            expected, verdict = (each.judge(question, answer) for each in (english, translated))
            assert (verdict.share, verdict.is_understood) == (
                expected.share,
                expected.is_understood,
            )
            assert verdict.words != expected.words
            if verdict.share == 1:
                audits = [each.audit(question, answer) for each in (english, translated)]
                assert bool(audits[0]) == bool(audits[1])


@pytest.mark.parametrize("language", TRANSLATIONS)
@pytest.mark.translated
def test_answer_copied_from_a_translated_sheet_is_read_in_english_too(language):
    for form in FORMS:
        if isinstance(form, Choice | Number):
            for value in form.options if isinstance(form, Choice) else [750]:
                with use_language(language):
                    shown = form.show(value).replace(UNTRANSLATED_MARK, "")
                assert form.read(shown) == value
                if isinstance(form, Choice):
                    assert form.read(shown[2:]) == value
    mode = SHEETS["6"].questions()[0].form
    with use_language(language):
        labels = {plan.mode: plan.label for plan in choose().plans}
    assert {name: mode.read(label) for name, label in labels.items()} == {m: m for m in labels}


@pytest.mark.parametrize(
    ("form", "answer", "value"),
    [
        (Number("ms"), "约１９０毫秒后", 190),
        (Number("s"), "差不多 1500 毫秒", 1.5),
        (Number("kB"), "1.2万字节", 12),
        (Number("keys"), "大约 4.8 万个页面", 48_000),
        (Number("requests a second"), "约每秒 900 次", 900),
        (Number("port"), "端口号是6380", 6380),
        (SHEETS["2"].questions()[0].form, "选 b增量同步", "partial"),
        (SHEETS["6"].questions()[0].form, "主从架构", "replicas"),
    ],
)
@pytest.mark.translated
def test_chinese_input_is_read_alike_in_every_language(form, answer, value):
    for language in languages():
        with use_language(language):
            assert form.read(answer) == pytest.approx(value)


@pytest.mark.translated
def test_check_is_translated_but_its_state_is_not():
    note = Sheet("7", language="zh-CN").check("hits", [1, 2, 3])
    assert note.state == "wrong form"
    assert str(note).startswith("hits\uff1a格式不对")
    assert 'data-sheet-state="wrong form"' in note._repr_html_()


def test_sheet_follows_the_current_language_unless_it_has_no_translation():
    with use_language("zh"):
        assert Sheet("1").language == "zh"
        assert Sheet("1", language="tlh").language == ENGLISH
        assert str(Sheet("1", edition=1).check("memory", None)).isascii()
    assert notebooks.source(SHEETS["1"], 1, language="zh") == notebooks.source(SHEETS["1"], 1)


def test_untranslated_heading_still_begins_with_its_number():
    notebook = translate_source(notebooks.source(SHEETS["1"]), Catalog(), "zh")
    assert f"## 1. {UNTRANSLATED_MARK}Speak RESP\n" in "".join(texts(notebook, "markdown"))


@pytest.mark.end_to_end
def test_examples_follow_the_current_language_and_keep_their_anchors():
    with use_language("zh"):
        sections = f"\n{notebooks.examples()}".split("\n## ")[1:]
        for section, entry in zip(sections, SHEETS.values(), strict=True):
            heading, _, body = section.partition("\n")
            assert heading == f"{entry.heading}<!-- {entry.label}: {entry.title} -->"
            assert not body.isascii()
            assert_no_raw_markup(body)


def test_language_survives_the_loss_of_the_metadata(tmp_path):
    notebook = notebooks.for_student(SHEETS["7"], anns_sheet("7", "zh"))
    assert hand_in(tmp_path, notebook | {"metadata": {}}).work.language == "zh"
    notebook = notebooks.for_student(SHEETS["7"], anns_sheet("7", "en"))
    assert hand_in(tmp_path, notebook, hits='language = "zh"').work.language == ENGLISH


@pytest.mark.parametrize(
    ("options", "message"),
    [
        (["--language", "tlh"], "no translation"),
        (["--language", "zh", "--edition", "1"], "edition 2"),
    ],
)
def test_make_refuses_a_sheet_without_a_translation(
    tmp_path, monkeypatch, capsys, options, message
):
    monkeypatch.chdir(tmp_path)
    assert main(["make", "1", "--student", "4711", *options]) == 2
    assert message in capsys.readouterr().err
    assert not list(tmp_path.iterdir())


def test_make_replaces_a_blank_sheet_in_another_language_but_no_answers(tmp_path):
    key = tmp_path / "course.key"
    key.write_text(COURSE_KEY, encoding="utf-8")
    make = ["make", "7", "--student", "4711", "--key", str(key), "--out", str(tmp_path)]
    path = tmp_path / "sheet-7-4711.ipynb"
    for language in ("zh", "en", "zh"):
        assert main([*make, "--language", language]) == 0
        assert read(path).language == language
    text = path.read_text(encoding="utf-8")
    path.write_text(text.replace("hits = None", "hits = 9"), encoding="utf-8")
    assert main(make) == 2


@pytest.mark.translated
def test_override_is_explained_to_both_readers(tmp_path):
    path = tmp_path / "overrides.csv"
    path.write_text("student,sheet,question,points,reason\n4711,7,1,2,Oral\n", encoding="utf-8")
    grade = Grade(ANN, "7", 2, (Mark("burst", 0, 2),), language="zh")
    grade = set_points(grade, Overrides(path).rows, SHEETS["7"].points())
    assert [x.text for x in grade.notes] == [
        "The instructor set the points for question 1 to 2 (was 0): Oral"
    ]
    page = feedback.page(grade)
    assert "The instructor" not in page
    assert page.count("Oral") == 2


def test_notebook_whose_two_runs_differ_needs_review(tmp_path, monkeypatch):
    def unsteady(task, _limits, sheet, _handed_out):
        mark = Mark("burst", 2 * (sheet.language != ENGLISH), 2)
        return Grade(task.student, "7", 2, (mark,), notes=(Note("A note."),))

    monkeypatch.setattr(grading, "_run_and_judge", unsteady)
    task = hand_in(tmp_path, notebooks.for_student(SHEETS["7"], anns_sheet("7", "zh")))
    assert grading.grade_task(task, grading.Limits()).notes[0].is_doubt


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "language"), sweep(TRANSLATED_SHEETS, always=[("1", "zh")]))
def test_blank_sheet_from_before_a_revised_translation_needs_no_review(
    tmp_path, monkeypatch, name, language
):
    # An empty catalog stands for an earlier translation, in which every passage was different.
    template = translate_source(notebooks.source(SHEETS[name]), Catalog(), language)
    with monkeypatch.context() as earlier:
        earlier.setattr(notebooks, "source", lambda *_, **__: template)
        notebook = notebooks.for_student(SHEETS[name], anns_sheet(name, language))
    grade = grading.grade_task(hand_in(tmp_path, notebook), grading.Limits())
    assert (grade.points, grade.notes, grade.language) == (0, (), language)
    assert not any(mark.answer.startswith("\n#") for mark in grade.marks)


@pytest.mark.end_to_end
def test_one_grader_serves_a_class_that_mixes_languages(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    right = anns_sheet("1", "en").solved("received").answer
    answers = {
        "received": f"received = {right} 字节",
        "memory": 'memory = "很多"',
        "clients": "import seaborn\nclients = seaborn.count() + 1",
        "pipeline": "pipeline = None  # 3 秒",
        "cache": 'cache = "maxmemory 1mb"',
    }
    results = {}
    for language in ("en", "zh"):
        notebook = notebooks.for_student(SHEETS["1"], anns_sheet("1", language))
        hand_in(tmp_path, notebook, **answers)
        shutil.rmtree("hand-ins", ignore_errors=True)  # or the first would be another version
        options = ["--key", COURSE_KEY, "--out", "grades.csv", "--jobs", "1"]
        assert main(["grade", "sheet.ipynb", *options]) == 0
        texts = capsys.readouterr().out, (tmp_path / "grades.csv").read_text("utf-8")
        results[language] = [re.sub(r"sheet-\w{6}\.ipynb", "FILE", each) for each in texts]
    assert results["zh"] == results["en"]
    assert "NEEDS REVIEW" in results["zh"][0]
    page = (tmp_path / "feedback" / "sheet-1-4711.html").read_text(encoding="utf-8")
    assert '<html lang="zh">' in page
    assert "第 3 题" in page
    assert not re.search("Needs review|provisional|grader", page)

    (tmp_path / "class").mkdir()
    shutil.move("sheet.ipynb", "class/sheet-1-4711.ipynb")
    other = notebooks.for_student(SHEETS["1"], sheet_of("1", 4712))
    (tmp_path / "class" / "sheet-1-4712.ipynb").write_text(json.dumps(other), encoding="utf-8")
    assert main(["grade", "class", *options]) == 0
    assert (tmp_path / "feedback" / "sheet-1-4711.html").read_text(encoding="utf-8") == page
    assert (tmp_path / "feedback" / "sheet-1-4712.html").read_text(encoding="utf-8").isascii()


def test_advice_names_every_full_width_character_since_the_first_may_be_harmless():
    with use_language("zh"):
        assert ": { }" in half_width_advice("商店\uff1a\uff5bN\uff5d\uff1abasket")
        assert half_width_advice("商店:{N}") == ""
