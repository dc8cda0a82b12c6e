"""The timing of lesson 8.1's alerts. `tests/book/claims` compares it with Prometheus's."""

import pytest

from redislab.experiments.monitoring import Night, fires_at, load_nights, rates


@pytest.mark.parametrize(
    ("conditions", "for_seconds", "second"),
    [("0110", 0, 15), ("0110", 15, 30), ("0110", 30, None), ("110111", 30, 75), ("", 0, None)],
)
def test_an_alert_fires_once_its_condition_has_held_without_a_break(
    conditions, for_seconds, second
):
    assert fires_at([each == "1" for each in conditions], for_seconds) == second


def test_rates_survive_gaps_and_resets():
    assert rates([None, 100, 130, None, 60], 30) == [0, 0, 1, 1, 2]


def test_series_are_selected_by_their_whole_name_and_labels():
    series = {'a{err="OOM"}': [1], 'a{err="ROOM"}': [2], 'ab{err="OOM"}': [3], 'a{xerr="OOM"}': [4]}
    night = Night("night", False, 0, None, {}, {}, series)
    assert night.select("a", err="OOM|BUSY") == [[1]]
    assert night.select("a") == [[1], [2], [4]]


def test_the_packaged_nights_are_read_only_without_a_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert "readonly" in load_nights()
    with pytest.raises(FileNotFoundError):
        load_nights("nights.jsonl")
