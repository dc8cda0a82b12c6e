"""Tests of the lessons' predict-then-check questions, tables, and checks of a run's claims."""

import pytest

from redislab.views.core.static_html import recording_html
from redislab.views.core.tables import Table
from redislab.views.findings import Finding
from redislab.views.predictions import check, predict, split_code


def test_unanswered_check_shows_the_answer():
    verdict = check(predict("How many?", unit="bytes"), 14, why="Count them.")
    assert verdict.outcome == "not answered"
    assert str(verdict) == "Not answered. The answer is 14 bytes. Count them."
    assert "Count them." in verdict._repr_mimebundle_()["text/html"]


@pytest.mark.parametrize(
    "marked",
    [
        "You send `SET code 4711 EX 20`, and then `SET city London` to a replica.",
        "The `SET` arrives 9 s later, and `SET` takes 0.06 ms. `SET` fails with an `OOM` error.",
        "`CLUSTER MEET` commands, `MSET`, a `GET`-only run, but no TTL, AOF, ASSET or SETTING.",
        "`repl-backlog-size`, `appendfsync everysec` and `down-after`, but no timeout on a port.",
        "`socket_timeout=None`, `auto_eject_hosts: true`, `redis.conf`, `+sdown` and `kill -9`.",
        '`client.mget("city", "user:1")` and `{user7}:name`, e.g. at 10:30 on some node(s).',
        "`noeviction` or `allkeys-lru`, a `listpack`, `ketama` and `COUNT 100`, but no count.",
        r"`*1\r\n$4\r\nPING\r\n`",
        "客户端发送`SET city Paris`后，`GET`返回什么？",
    ],
)
def test_commands_and_settings_are_recognized_as_code(marked):
    assert split_code(marked.replace("`", "")) == marked.split("`")


def test_backticks_mark_an_ordinary_word_as_code():
    why = "With `no`, no SET is <safe>, unlike with `<always>`. One ` stays."
    verdict = check(predict("How many?"), 1, why=why)
    assert verdict.recording.meta["code"] == [
        ["With ", "no", ", no ", "SET", " is <safe>, unlike with ", "<always>", ". One ` stays."]
    ]
    assert "with <code>&lt;always&gt;</code>." in recording_html(verdict.recording)


def test_question_choices_and_explanation_show_code_but_never_html():
    prediction = predict("Is <b>GET</b> fast?", ["yes", "only with <i>MGET"])
    verdict = check(prediction, "yes", why="<img> is no DEL")
    assert verdict.recording.meta["code"] == [
        ["Is <b>", "GET", "</b> fast?"],
        ["only with <i>", "MGET", ""],
        ["<img> is no ", "DEL", ""],
    ]
    assert "Is &lt;b&gt;<code>GET</code>&lt;/b&gt; fast?" in recording_html(prediction.recording)
    assert "&lt;img&gt; is no <code>DEL</code>" in recording_html(verdict.recording)


@pytest.mark.parametrize(
    ("unit", "one"),
    [("bytes", "1 byte"), ("writes a second", "1 write a second"), ("ms", "1 ms"), ("", "1")],
)
def test_unit_is_singular_for_a_value_of_one(unit, one):
    assert predict("How many?", unit=unit).question.show(1) == one


@pytest.mark.parametrize(("guess", "outcome"), [(100, "right"), (149, "right"), (151, "wrong")])
def test_a_number_is_right_within_its_tolerance(guess, outcome):
    prediction = predict("How many?", tolerance=0.5)
    prediction.commit(guess)
    assert check(prediction, 100).outcome == outcome


def test_an_answer_is_locked_and_must_be_one_of_the_choices():
    prediction = predict("Which?", ["a", "b"])
    with pytest.raises(ValueError, match="none of the choices"):
        prediction.commit("c")
    prediction.commit("a")
    with pytest.raises(ValueError, match="already answered"):
        prediction.commit("b")
    assert check(prediction, "b").outcome == "wrong"
    assert prediction.recording.meta["guess"] == "a"
    with pytest.raises(ValueError, match="none of the choices"):
        check(prediction, "z")


def test_invalid_questions_are_rejected():
    with pytest.raises(ValueError, match="two different choices"):
        predict("Which?", ["a"])
    with pytest.raises(ValueError, match="tolerance"):
        predict("How many?", tolerance=-1)


def test_form_submission_sets_the_guess():
    prediction = predict("Which?", ["a", "b"])
    prediction.receive({"type": "commit", "guess": "b"})
    assert prediction.guess == "b"
    bundle = prediction.bundle()
    assert "application/vnd.jupyter.widget-view+json" in bundle
    assert bundle["text/plain"] == "Which?\n  - a\n  - b"


def test_table_renders_as_text_and_html():
    table = Table(("name", "count"), (("a<b", 1200), ("c", 7)))
    assert str(table) == "name  count\n----  -----\na<b   1,200\nc         7"
    assert "a&lt;b" in table._repr_html_()
    with pytest.raises(ValueError, match="a row of 1 cells"):
        Table(("a", "b"), ((1,),))


@pytest.mark.parametrize(
    ("cells", "is_right_aligned"),
    [
        (("412%", "7.5%"), True),
        (("1.5 s", "20 ms", 3), True),
        (("1,200", "-", None), True),
        (("1.5 s", "never"), False),
        (("3 replicas", "1 master"), False),
        (("10.0.0.1", "7.0.15"), False),
        ((True, False), False),
        (("-", None), False),
    ],
)
def test_table_right_aligns_formatted_numbers(cells, is_right_aligned):
    table = Table(("value",), tuple((cell,) for cell in cells))
    assert table.number_columns == ([0] if is_right_aligned else [])


def test_no_module_hides_a_public_name():
    import redislab.views
    import redislab.views.predictions

    assert callable(redislab.views.predict)
    modules = set(redislab.views._MODULE_BY_EXPORT.values())
    assert modules.isdisjoint(redislab.views.__all__)


def test_result_within_the_tolerance_is_shown_with_its_own_number():
    question = predict("How many?", unit="queries", tolerance=0.3)
    exact, close, far = (check(question, 21, seen=n).recording.meta for n in (21.0, 23, 99))
    assert [meta["approximate"] for meta in (exact, close, far)] == [False, True, False]
    assert close["run"] == "This run came close: 23 queries."


def test_verdict_shows_the_runs_result_beside_the_answer():
    question = predict("How many times as much?", ["as much", "twice", "ten times"])
    same = check(question, "twice", "There are two.", seen="twice")
    assert same.agrees
    assert str(same).endswith("The answer is twice. ✓ There are two.")
    page = same._repr_mimebundle_()["text/html"]
    assert '<b>twice</b> <span role="img" aria-label="Confirmed by this run"' in page
    other = check(question, "twice", seen="as much", apart="This machine has one processor.")
    assert not other.agrees
    assert other.recording.meta["run"] == (
        "This run gave a different result: as much. This machine has one processor."
    )
    assert other.recording.meta["answer"] == "twice"
    assert check(question, "twice").run == ""
    with pytest.raises(ValueError, match="none of the choices"):
        check(question, "twice", seen="thrice")


def test_finding_reports_whether_the_run_supports_it():
    assert str(Finding("It levels off.", True)) == "✓ It levels off."
    rendered = Finding("It levels off.", False, "Close the other programs.")._repr_html_()
    assert "go as expected. Normally: It levels off. Close the other programs." in rendered


@pytest.mark.parametrize(
    ("found", "run"),
    [(0, "✓"), (60, "This run gave a different result: all."), (20, "This run differs from")],
)
def test_a_run_is_not_forced_into_a_choice(found, run):
    guess = predict("How many keys are found?", ["none", "all"])
    verdict = check(guess, "none", why="They moved.", seen={"none": found == 0, 1: found == 60})
    meta = verdict.recording.meta
    assert meta["run"].startswith(run)
    assert meta["agrees"] == ("✓" in str(verdict)) == (found == 0)
    assert meta["why"] == "In the run that the text describes: " * (found > 0) + "They moved."


def test_a_condition_for_a_choice_that_does_not_exist_is_rejected():
    with pytest.raises(ValueError, match="none of the choices"):
        check(predict("How many?", ["none", "all"]), "none", seen={"none": True, "some": False})
