"""Exercise sheets are graded fairly: guesses earn nothing, and more correct work earns more."""

from collections import Counter
from itertools import combinations, islice

import pytest

from redislab.sheets.catalog import SHEETS
from redislab.sheets.parsing.forms import Choice, Number, Program, Text
from tests.sheets.students import cached_sheet

QUESTIONS = [(name, each) for name, entry in SHEETS.items() for each in entry.questions()]


def for_each_question(predicate, always=SHEETS):
    """Return a mark that parametrizes a test with the questions that match `predicate`.

    Those of sheets that aren't in `always` are exhaustive.
    """
    found = [
        pytest.param(
            name, q, id=f"{name}-{q.name}", marks=() if name in always else pytest.mark.exhaustive
        )
        for name, q in QUESTIONS
        if predicate(q)
    ]
    assert found
    return pytest.mark.parametrize(("name", "question"), found)


def guesses(question, answers):
    """Return the most promising constant guesses: other students' answers, and extremes."""
    if isinstance(question.form, Choice):
        return list(question.form.letters)
    distinct = sorted(set(answers))
    if not isinstance(question.form, Number):
        # The most common ones. Where all differ, as files do, any one is as good as another.
        common = [answer for answer, count in Counter(answers).most_common(3) if count > 1]
        return common or distinct[:1]
    if question.trial is not None:  # each try costs a simulation
        distinct = [distinct[len(distinct) * fifth // 5] for fifth in range(1, 5)]
    return [0, 100, *distinct, 10**4, 10**9]


@pytest.mark.end_to_end
@pytest.mark.timeout(600)
@for_each_question(lambda question: not isinstance(question.form, Program), always=["5"])
def test_no_constant_earns_points_for_most_students(name, question):
    sheets = [cached_sheet(name, number) for number in range(16 if question.trial else 30)]
    answers = [sheet.solved(question.name).answer for sheet in sheets]
    for guess in guesses(question, answers):
        # Half of the sheets must give nothing. Judging can be slow, so stop once they have.
        half = len(sheets) // 2
        unscored = (sheet for sheet in sheets if sheet.judge(question.name, guess).share == 0)
        assert len(list(islice(unscored, half))) == half, guess


@for_each_question(lambda question: isinstance(question.form, Program))
def test_a_function_that_does_nothing_earns_nothing(name, question):
    def exhaust_iterators(*arguments):
        for each in arguments:
            if hasattr(each, "__next__"):
                list(each)

    for program in (lambda *_: None, exhaust_iterators):
        assert cached_sheet(name, 0).judge(question.name, program).share == 0


@pytest.mark.end_to_end
@for_each_question(lambda question: isinstance(question.form, Text))
def test_irrelevant_text_answer_earns_no_points(name, question):
    for text in ("loglevel notice", "1 look", "a: {}", "a: [1]", "- 1", "?"):
        assert cached_sheet(name, 0).judge(question.name, text).share == 0, text


@pytest.mark.end_to_end
@for_each_question(lambda question: question.form == Text("a redis.conf"))
def test_each_correct_redis_conf_line_earns_equal_credit(name, question):
    sheet = cached_sheet(name, 0)
    lines = sheet.solved(question.name).answer.strip().splitlines()
    others = cached_sheet(name, 1).solved(question.name).answer.splitlines()
    for count in range(1, len(lines) + 1):
        for chosen in combinations(lines, count):
            is_own = any(line not in others for line in chosen)
            share = sheet.judge(question.name, "\n".join(chosen)).share
            assert share == (count / len(lines) if is_own else 0), chosen


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("name", "question", "old", "new", "share"),
    [
        ("1", "cache", "allkeys-lru", "allkeys-lfu", 2 / 3),
        ("1", "cache", "allkeys-lru", "allkeys-random", 2 / 3),
        ("1", "cache", "allkeys-lru", "volatile-lru", 2 / 3),
        ("1", "cache", "maxmemory ", "MAXMEMORY\t", 1),
        ("1", "cache", "requirepass ", "requirepass x", 2 / 3),
        ("1", "cache", "mb\n", " mb\n", 2 / 3),
        ("1", "cache", "allkeys-lru", "allkeys-lru # evict", 2 / 3),
        ("1", "cache", "allkeys-lru", "allkeys-lru\nevict yes", 0.8),
        ("final", "durable", "always", "always\nmaxmemory-policy allkeys-lru", 0.75),
        ("3", "drill", "redis-", "", 1),
        ("5", "pool", "  redis: true\n", "", 0.8),
        ("5", "pool", "  hash_tag:", "  hashtag:", 0.8),
        ("3", "watcher", "auth-pass", "password", 2 / 3),
        ("3", "watcher", "6379 2", "6379 1", 2 / 3),
        ("3", "watcher", "6379 2", "6379 3", 2 / 3),
        ("3", "watcher", "sentinel auth-pass", "# sentinel auth-pass", 2 / 3),
        ("3", "watcher", "sentinel down-after", "# sentinel down-after", 2 / 3),
        ("3", "watcher", "6379 2", "6390 2", 0),
        ("3", "drill", "13 follow", "# 13 follow", 0.75),
        ("3", "drill", "9 promote", "50 promote", 0.5),
        ("4", "together", "{N}", "{all}:N", 0.5),
        ("5", "pool", '  hash_tag: "{}"\n', "", 0.8),
        ("5", "pool", "  auto_eject_hosts: true\n", "", 0.8),
        ("5", "pool", ":\n  listen", "x:\n  listen", 0.8),
        ("5", "pool", "    - 127.0.0.1:6381:1 third\n", "", 0.8),
        ("5", "pool", "  timeout: ", "  timeout: 1", 0.8),
    ],
)
def test_one_mistake_costs_one_requirement(name, question, old, new, share):
    sheet = cached_sheet(name, 0)
    solution = sheet.solved(question).answer
    assert old in solution
    verdict = sheet.judge(question, solution.replace(old, new))
    assert verdict.share == share, verdict.words


@pytest.mark.end_to_end
def test_timeout_question_rejects_too_short_and_too_long_values():
    sheet = cached_sheet("3", 0)
    given = sheet.given("patience")
    tried = [given.pause - 1.5, given.pause + 0.2, given.allowed - 3, given.allowed - 0.05]
    assert [sheet.judge("patience", 1000 * each).share for each in tried] == [0, 1, 1, 0]


@pytest.mark.end_to_end
@for_each_question(
    lambda question: isinstance(question.form, Text) and ".conf" in question.form.what
)
def test_a_configuration_cannot_read_the_graders_files(name, question, tmp_path):
    (tmp_path / "course.key").write_text("s3cret\n")
    for edition in range(1, SHEETS[name].edition + 1):
        sheet = cached_sheet(name, 0, edition)
        for word in ("include ", "INCLUDE\t", '"include" ', "aclfile "):
            answer = f"cluster-enabled yes\n{word}{tmp_path / 'course.key'}\n"
            assert "s3cret" not in sheet.judge(question.name, answer).words
