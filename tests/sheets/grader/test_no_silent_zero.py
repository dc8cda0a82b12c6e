"""A grade is final only if the grader understood each answer and knows whose file it is."""

import json
from pathlib import Path

import pytest

from redislab.sheets import Sheet
from redislab.sheets.catalog import SHEETS
from redislab.sheets.cli.report import summary
from redislab.sheets.grader.grades import by_question
from redislab.sheets.grader.grading import Task, grade_task
from redislab.sheets.grader.results import Outcome, Version, finalize_grades
from redislab.sheets.handout import notebooks
from redislab.sheets.parsing.forms import Choice, FormError, Name, Number, Text
from redislab.sheets.roster.classlist import Student
from redislab.sheets.runner.answer_lines import repair, stray_line
from redislab.sheets.runner.sandbox import Limits
from redislab.sheets.submissions.archives import collect
from redislab.sheets.submissions.submission import Submission, read
from tests.sheets.sample_submissions import (
    gradebook,
    match_and_grade,
    match_submissions,
    notebook_json,
    write_files,
    zipped,
)
from tests.sheets.students import COURSE_KEY, EDITIONS, cached_sheet
from tests.sheets.test_frozen_editions import frozen_sheet_path
from tests.sheets.test_other_answers import ANSWERS
from tests.tiers import sweep

CHINESE_UNITS = {"s": "秒", "ms": "毫秒", "bytes": "字节", "kB": "KB", "GB": "个GB", "port": "端口"}
CHINESE_UNITS |= {"requests a second": "次/秒"}


def wide(text):
    """Return ASCII text as an input method in full-width mode types it."""
    return "".join("\u3000" if each == " " else chr(ord(each) + 0xFEE0) for each in text)


def spellings(name, form, value):
    """Return lines that all give a question the same answer."""
    if isinstance(form, Number):
        digits, unit = f"{value:f}".rstrip("0").rstrip("."), CHINESE_UNITS.get(form.unit, "次")
        texts = [wide(digits), f"{digits}{unit}", f"约{digits}{unit}", f"答案\uff1a{digits}。"]
        texts += [digits.replace(".", "。"), f"{value / 10_000:.10f}万", f"{digits} {form.unit}"]
        texts += [f"{value:,.0f}"] if value >= 10**6 else []
        plain = digits
    else:
        texts = [value, wide(value), wide(value.upper()), f"答\uff1a{value}", f"{value}。"]
        texts += [wide(f"({value})"), f"选{value.upper()}"] if isinstance(form, Choice) else []
        plain = repr(value)
    lines = [f"{name} = {quotes[0]}{t}{quotes[1]}" for t in texts for quotes in ('""', "“”", "  ")]
    return [*lines, f"{name}\uff1d{plain}", f"{name} = {plain}\uff1b", f"{name}\u3000= {plain}"]


def value_read(sheet, name, line):
    work, names = Submission(Path("x"), (line,), "", 1, "", ""), {}
    exec(repair(work, sheet)[0].cells[0], names)
    return sheet.question(name).read(sheet.numbers(name), names[name])


@pytest.mark.parametrize(("name", "edition"), sweep(EDITIONS, always=dict(EDITIONS).items()))
def test_every_short_answer_is_read_however_it_is_typed(name, edition):
    sheet = cached_sheet(name, 4711, edition)
    for question in sheet.questions.values():
        form = question.form
        if isinstance(form, Number):
            cases = {each: each for each in (534, 5_016_971, *([] if form.whole else [13.2]))}
        elif isinstance(form, Choice):
            cases = form.letters
        elif isinstance(form, Name):
            cases = {each: each for each in question.names(sheet.numbers(question.name))}
            cases = {each: each for each in cases if each.replace(" ", "").isalpha()}
        else:
            continue
        for typed, meant in cases.items():
            expected = pytest.approx(meant) if isinstance(form, Number) else meant
            for line in spellings(question.name, form, typed):
                assert value_read(sheet, question.name, line) == expected, line


@pytest.mark.parametrize(
    "text",
    [
        *("1.2 lakh", "3 dozen", "13 or so", "13 (or 14)", "1.2 (x 10000)", "12 13", "10²", "½"),
        *("1万2", "十几", "13多", "<13", "1分半", "561,6971", "5 s less", "13%", "7, 3", "13?"),
        *(
            "七八个",
            "三四百",
            "一百二",
            "一万二",
            "十十",
            "万",
            "三 500",
            "两个半",
            "三到四",
            "一点",
        ),
        *("two three", "one twenty", "two and three", "one and a half", "one million two", "tens"),
        *("!=3", "13 (n=5)", "hits=13, misses=7", "hits=13 misses=7", "13 (14)", "1.2 (10^4)"),
    ],
)
def test_no_number_is_guessed(text):
    for name, edition in EDITIONS:
        for question in SHEETS[name].questions(edition):
            # With a decimal comma, that is a plausible number of seconds or gigabytes.
            is_decimal = text == "561,6971" and question.form.expected.endswith(("(s)", "(GB)"))
            if isinstance(question.form, Number) and not is_decimal:
                with pytest.raises(FormError):
                    question.form.read(text)


@pytest.mark.parametrize(
    "code",
    ["hits = 13 if n else 0", "hits = max(1, default=5)", "hits = max(1, key=n\n)", "hits == 3"],
)
def test_valid_python_is_not_rewritten(code):
    work = Submission(Path("x"), (code,), "", 1, "", "")
    assert repair(work, Sheet("7")) == (work, {})


def graded(folder, sheet, edit, monkeypatch):
    """Grade a sheet whose answer cells `edit(name, cell)` has replaced with other cells."""
    solved = Sheet.solved
    monkeypatch.setattr(Sheet, "solved", lambda _, name: solved(sheet, name))
    notebook = notebooks.for_student(sheet.entry, sheet)
    handed_out, notebook["cells"] = notebook["cells"], []
    for cell in handed_out:
        name = notebooks.question_of(cell)
        notebook["cells"] += edit(name, cell) if name else [cell]
    (folder / "4711.ipynb").write_text(json.dumps(notebook), encoding="utf-8")
    batch = match_submissions(folder, COURSE_KEY, [Student("4711")], edition=sheet.edition)
    (grade,) = finalize_grades(batch, [Version(grade_task(batch.tasks[0], Limits()))])
    return grade, "\n".join(summary([Outcome(batch, [grade])], "overrides.csv"))


def typed(template):
    return lambda name, cell: [cell | {"source": template.replace("NAME", name)}]


UNCLEAR = {
    "words": typed('NAME = "七八个吧"'),
    "syntax error": typed("NAME = 七八 个吧"),
    "name error": typed("NAME = unknown + 1"),
    "other type": typed("NAME = {1: 2}"),
    "no variable": typed("13"),
    "comment": typed("NAME = None  # 13"),
    "other variable": typed("my_NAME = 13"),
    "new Markdown cell": lambda _, cell: [cell, {"cell_type": "markdown", "source": "答 13"}],
}
WITH_UNCLEAR = [(*edition, kind) for edition in EDITIONS for kind in UNCLEAR]


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "edition", "kind"),
    sweep(WITH_UNCLEAR, always=[("5", 2, kind) for kind in ("words", "syntax error", "comment")]),
)
def test_every_unclear_answer_goes_to_review(tmp_path, monkeypatch, name, edition, kind):
    sheet = cached_sheet(name, 4711, edition)
    grade, _ = graded(tmp_path, sheet, UNCLEAR[kind], monkeypatch)
    assert grade.held
    for number, question in enumerate(sheet.questions.values(), 1):
        start = f"Question {number} ({question.name})"
        is_bytes = (kind, question.name) == ("words", "request")  # any text is a request to send
        assert is_bytes or any(each.text.startswith(start) for each in grade.holds), start


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "edition"), sweep(EDITIONS, always=[("5", 2)]))
def test_blank_and_wrong_answers_are_final(tmp_path, monkeypatch, name, edition):
    sheet = cached_sheet(name, 4711, edition)

    def wrong_number(question, cell):
        is_number = isinstance(sheet.question(question).form, Number)
        return typed("NAME = 987654321")(question, cell) if is_number else [cell]

    for edit in (lambda _, cell: [cell], wrong_number):
        grade, _ = graded(tmp_path, sheet, edit, monkeypatch)
        assert (grade.held, grade.remarks) == (False, ())


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "edition"), sweep(EDITIONS, always=[("5", 2)]))
def test_right_answers_in_full_width_earn_their_points(tmp_path, monkeypatch, name, edition):
    sheet, short = cached_sheet(name, 4711, edition), []

    def right_answer(question, cell):
        form = sheet.question(question).form
        if not isinstance(form, Number | Choice | Name):
            return [cell]
        short.append(question)
        answer = sheet.solved(question).answer
        text = form.show(answer)[0] if isinstance(form, Choice) else str(answer)
        return [cell | {"source": question + wide(f"={text};")}]

    grade, _ = graded(tmp_path, sheet, right_answer, monkeypatch)
    assert [mark.question for mark in grade.marks if mark.points == mark.possible] == short
    assert not grade.held


@pytest.mark.end_to_end
def test_a_commented_config_is_held_and_leaves_the_other_questions_final(tmp_path, monkeypatch):
    sheet = cached_sheet("3", 4711, 2)
    config = sheet.solved("watcher").answer.replace("\n", "  # 说明\n")

    def edit(name, cell):
        return typed(f"NAME = {config!r}")(name, cell) if name == "watcher" else [cell]

    grade, printed = graded(tmp_path, sheet, edit, monkeypatch)
    assert (grade.held, grade.open_questions) == (True, ("watcher",))
    assert "Question 6 (watcher): Redis rejects a comment after a directive" in printed
    assert [each.question for each in by_question([grade]) if not each.blank] == ["watcher"]


@pytest.mark.end_to_end
def test_an_unclear_correction_goes_to_review(tmp_path, monkeypatch):
    def edit(name, cell):
        lines = {"remapped": 'NAME = 1\nNAME = "七八个"', "joined": "NAME = 1\nNAME = 七八 个"}
        return typed(lines.get(name, "NAME = None"))(name, cell)

    grade, _ = graded(tmp_path, cached_sheet("5", 4711, 2), edit, monkeypatch)
    assert [each.text.split(": ")[0] for each in grade.holds] == [
        "Question 1 (remapped)",
        "Question 2 (joined)",
    ]


@pytest.mark.parametrize(("name", "edition"), EDITIONS)
def test_an_earlier_wording_is_not_taken_for_an_answer(name, edition, tmp_path):
    notebook = json.loads(frozen_sheet_path(name, edition).read_text(encoding="utf-8"))
    notebook["cells"] = [each for each in notebook["cells"] if not notebooks.question_of(each)]
    (tmp_path / "x.ipynb").write_text(json.dumps(notebook), encoding="utf-8")
    work = read(tmp_path / "x.ipynb")
    today = [notebooks.text_of(each) for each in notebooks.source(SHEETS[name], edition)["cells"]]
    today = [*map(notebooks.strip_solutions, today)]
    for number, question in enumerate(SHEETS[name].questions(edition), 1):
        assert stray_line(work, question.name, number, today) == ""


@pytest.mark.end_to_end
@pytest.mark.parametrize(("name", "edition"), sweep(EDITIONS, always=[("5", 2)]))
def test_a_solved_sheet_needs_no_attention(name, edition):
    work = read(frozen_sheet_path(name, edition))
    grade = grade_task(Task(work, Student(work.student), work.seed), Limits())
    assert (grade.points, grade.notes, grade.remarks) == (grade.possible, (), ())


@pytest.mark.parametrize("space", ["\u3000", "\u00a0"])
def test_every_file_with_a_space_that_redis_refuses_gets_a_note(space):
    for name, edition in EDITIONS:
        sheet = cached_sheet(name, 4711, edition)
        for question in sheet.questions.values():
            if isinstance(question.form, Text) and question.form.is_file:
                text = sheet.solved(question.name).answer.replace(" ", space, 1)
                assert f"U+{ord(space):04X}" in sheet.audit(question.name, text)


@pytest.mark.end_to_end
def test_an_audit_keeps_the_points_and_tells_the_instructor(tmp_path, monkeypatch):
    code = ANSWERS["7", "races"][-1]["code"]

    def edit(name, cell):
        return [cell | {"source": code} if name == "races" else cell]

    grade, printed = graded(tmp_path, cached_sheet("7", 4711, 1), edit, monkeypatch)
    assert (grade.points, grade.held) == (5, False)
    assert "Question 5 (races): The answer keeps its points, but fails" in printed
    assert "A read returned" in printed


LI, WANG = Student("2022301001", "李明"), Student("2022301002", "王芳")
ADA, FANGFANG = Student("B2207", "Ada Okafor"), Student("2022301003", "王芳芳")
CLASS = [LI, WANG, ADA, FANGFANG]


@pytest.mark.parametrize(
    ("copier", "path"),
    [
        *(
            (WANG, each)
            for each in (
                *("2022301002王芳", "王芳2022301002", "wangfang2022301002", "王芳", "作业5王芳"),
                *(wide("2022301002") + "王芳", "计科1班2022301002王芳/x", "王芳的作业/x", "王 芳"),
                *("王芳-sheet-5-2022301001", "2022301002_2022301001", "202230102王芳", "作业"),
                *("王芳的作业/sheet-5-2022301001", "wangfang", "2022301099"),
            )
        ),
        (FANGFANG, "王芳芳作业"),
        *((ADA, each) for each in ("adab2207", "B2207Ada", "AdaOkaforSheet5", "okafor_ada_v2")),
    ],
)
def test_a_copy_never_becomes_the_authors_final_grade(tmp_path, copier, path):
    files = {
        "2022301001李明.ipynb": notebook_json(LI.id),
        f"{path}.ipynb": notebook_json(LI.id, "worth 2"),
    }
    points = gradebook(match_and_grade(write_files(tmp_path, files), CLASS)[1])
    assert points[LI.id] in {0, None}
    assert points[copier.id] is None


@pytest.mark.parametrize(
    "path", ["{id}{name}", "{name}{id}", "{name}", "2026-03-01/{name}_{id} (1)", "{id}{name}/作业"]
)
def test_own_sheet_under_a_joined_name_is_final(tmp_path, path):
    files = {
        f"{path.format(id=each.id, name=each.name)}.ipynb": notebook_json(each.id, "worth 2")
        for each in CLASS
    }
    grades = match_and_grade(write_files(tmp_path, files), CLASS)[1]
    assert {(each.points, each.held, each.remarks) for each in grades.values()} == {(2, False, ())}


@pytest.mark.parametrize(
    ("name", "encoding"),
    [("2022301002王芳", "gbk"), ("作业", "gbk"), ("李喆", "gbk"), ("Jörg Müller", "cp437")],
)
def test_zip_names_are_readable_without_a_class_list(tmp_path, name, encoding):
    raw = name.encode(encoding)
    data = zipped({"Q" * len(raw) + ".ipynb": b"{"}).replace(b"Q" * len(raw), raw)
    (file,) = collect(write_files(tmp_path, {"all.zip": data}) / "all.zip")
    assert file.name == f"{name}.ipynb"
