"""Failures and reports in Chinese: what readers see changes, and what programs compare doesn't."""

import pytest

from redislab import SingleLab
from redislab.caching import Application, Failure, TraceError, Workload, parse_trace, wording
from redislab.i18n import use_language
from redislab.views.caching.meter import Meter

PROBLEMS = [
    value.format(exception="E", seconds=1, value=7)
    for name, value in vars(wording).items()
    if name.isupper() and isinstance(value, str)
]


@pytest.mark.parametrize("problem", PROBLEMS)
@pytest.mark.translated
def test_every_problem_is_translated_only_for_display(problem):
    assert wording.problem_text(problem) == problem
    with use_language("zh"):
        text = wording.problem_text(problem)
    assert not any(word in text for word in problem.split() if word.islower() and len(word) > 1)


def test_unknown_problems_and_actors_are_kept():
    with use_language("zh"):
        assert str(Failure("get", "melted")) == "get() melted"
        assert wording.actor_label("click 2") == "click 2"
        assert wording.actor_label("reader 2") == f"{wording.actor_label('reader')} 2" != "reader 2"


@pytest.mark.translated
def test_timeout_is_recognized_in_chinese():
    async def get(_cache, db, key):
        return await db.read(key)

    with use_language("zh"), SingleLab() as lab:
        app = Application(lab, get, workload=Workload(rate=20, timeout=0.001))
        [(failure, _)] = app.run(1).causes
        reading = Meter(app).read(lab.now)
    assert failure.problem == "timed out after 0.001 s"
    assert reading.cause_kind == "timeout"
    assert "timed out" not in reading.cause


@pytest.mark.translated
def test_trace_error_has_an_english_message_and_a_translated_reason():
    with use_language("zh"), pytest.raises(TraceError, match="line 3: expected 2 col") as caught:
        parse_trace("key;x\na;b\nb;c;d\n")
    assert "expected" not in caught.value.reason
    assert "3" in caught.value.reason
