"""Tables, charts and sentences that are made without any script."""

import re
from dataclasses import dataclass

import pytest

from redislab.views.core.errors import without_class_name
from redislab.views.core.fallback import cell_text, last_frame_table, line_chart_svg, table_html
from redislab.views.core.recording import Frame, Recorder, Recording, as_float
from redislab.views.core.static_html import recording_html
from redislab.views.core.tables import Table
from redislab.worlds.base import Event


def cells(page):
    return re.findall(r"<td[^>]*>(.*?)</td>", page)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        (True, "yes"),
        (False, "no"),
        (None, ""),
        (1234, "1,234"),
        (999.25, "999.2"),
        (-1e3, "-1,000"),
    ],
)
def test_a_cell_is_formatted_by_its_type(value, text):
    assert cell_text(value) == text


@pytest.mark.parametrize(
    ("column", "is_number"),
    [
        ([1, 2.5, None, "-", "1.5 s"], True),
        ([1, "many"], False),
        ([True], False),
        ([[1]], False),
        ([None], False),
    ],
)
def test_only_a_column_of_numbers_is_aligned_right(column, is_number):
    table = Table(("head",), tuple((each,) for each in column))
    assert table.number_columns == [0] * is_number
    assert ("text-align:right" in table._repr_html_()) is is_number


def test_a_table_of_records_has_their_fields_and_its_caption():
    @dataclass
    class Result:
        node_name: str
        n: int

    table = Table.of([Result("a", 100), {"node_name": "b", "n": 2}], caption="<All>")
    lines = ["<All>", "node name    n", "---------  ---", "a          100", "b            2"]
    assert str(table).splitlines() == lines
    assert "&lt;All&gt;</p>" in table._repr_html_()
    assert cells(table._repr_html_()) == ["a", "100", "b", "2"]


def test_a_table_without_rows_says_so_and_one_with_a_short_row_is_rejected():
    assert (str(Table(("a", "b"), ())), str(Table.of([], caption="C"))) == ("a, b: none", "C: none")
    assert Table(("a",), ())._repr_html_() == "<p>none</p>"
    with pytest.raises(ValueError, match="a row of 1 cells under a head of 2"):
        Table(("a", "b"), ((1,),))


def test_only_the_named_columns_are_aligned_right():
    assert re.findall(r"right>(\w)", table_html("ab", ["cd"], numbers=[1])) == ["b", "d"]


def test_the_last_frame_is_listed_without_its_lists():
    frames = (Frame(1, {}), Frame(2, {"a_b": None, "c": 1, "list": []}))
    assert cells(last_frame_table(Recording("k", "", frames), {"c": "C"})) == ["a b", "", "C", "1"]
    assert "Nothing was recorded" in last_frame_table(Recording("k", ""))


@pytest.mark.parametrize(
    ("points", "line"),
    [
        ([(10, 0), (11, 2), (14, 4)], "8.0,164.0 164.0,90.0 632.0,16.0"),
        ([(5, 0), (5, 0)], "8.0,164.0 8.0,164.0"),
    ],
)
def test_a_chart_spans_its_points_from_an_axis_at_zero(points, line):
    chart = line_chart_svg(points, alt="", low="low", high="high")
    assert f'points="{line}"' in chart
    assert 'd="M8,164h624"' in chart
    assert 164 < int(re.search(r'y="(\d+)"[^>]*>low', chart)[1]) <= 180
    assert line_chart_svg(points[:1], alt="", low="", high="") == ""


def test_a_fragment_has_its_question_in_its_label_and_no_link_without_a_scenario():
    page = recording_html(Recording("unknown", "Title", meta={"question": "Why?"}), inline=False)
    assert 'aria-label="Title: Why?">' in page


@pytest.mark.parametrize(
    ("failure", "text"),
    [
        ("no class", "no class"),
        ("ReadOnlyError: no", "READONLY no"),
        ("TimeoutError: ", "timed out"),
        ("ConnectionError:", "connection lost"),
    ],
)
def test_a_failure_without_a_message_is_named_by_its_class(failure, text):
    assert without_class_name(failure) == text


def test_a_recording_lasts_from_its_first_frame_to_its_last():
    assert Recording("k", "", (Frame(2, {}), Frame(5, {}))).seconds == 3
    assert (as_float(2), as_float("2")) == (2, 0)


def test_every_change_of_a_recorder_is_a_later_revision():
    recorder = Recorder("k", "", now=lambda: 1, sample=dict, frames_max=2)
    for change in (
        lambda: recorder.prefill(Recording("k", ""), 1),
        lambda: recorder.sync_events([Event(0, "node", "kind", "")]),
        lambda: recorder.note("node", "kind", time=0.5),
        lambda: recorder.set_meta(a=1),
        lambda: recorder.set_meta(a=1, b=1),
        recorder.sample,
    ):
        before = recorder.revision
        change()
        assert recorder.revision > before
    assert [each.time for each in recorder.events] == [0, 0.5]
