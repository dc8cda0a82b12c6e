"""A notebook's outputs become static HTML that needs no kernel and no network."""

import pytest
from nbformat.v4 import new_code_cell, new_notebook, new_output

from book.tools.notebooks.outputs import (
    PLOTLY_MIME_TYPE,
    WIDGET_MIME_TYPE,
    OutputError,
    chart_html,
    make_static,
)
from redislab.caching.timeline import Timeline
from redislab.views.core.recording import Frame, Recording
from redislab.views.core.static_html import recording_html
from redislab.views.predictions import check, predict
from tests.book.minimal_book import notebook


def notebook_with_outputs(*data):
    """Return a notebook whose last cell has these outputs."""
    book = notebook("show()")
    book.cells[-1].outputs = [new_output("display_data", data=item) for item in data]
    return book


def test_chart_is_embedded_as_data_with_alt_text():
    figure = {"data": [{"y": [1, 2]}], "layout": {"title": {"text": "Throughput</script>"}}}
    book = notebook_with_outputs({PLOTLY_MIME_TYPE: figure, "text/plain": "Figure"})
    make_static(book, "lesson")
    page = book.cells[-1].outputs[0].data["text/html"]
    assert 'role="img" aria-label="Throughput' in page
    assert page.count("</script>") == 1


def test_line_that_was_flushed_in_parts_stays_one_line():
    book = notebook("print()")
    parts = [("stdout", "a: "), ("stdout", "1\n"), ("stderr", "oops\n")]
    book.cells[-1].outputs = [new_output("stream", name=name, text=text) for name, text in parts]
    make_static(book, "lesson")
    assert [output.text for output in book.cells[-1].outputs] == ["a: 1\n", "oops\n"]


def test_chart_alt_text_can_be_set_explicitly():
    page = chart_html({"layout": {"meta": {"alt": "Latency rises with the number of clients."}}})
    assert 'aria-label="Latency rises with the number of clients."' in page


def test_chart_without_alt_text_is_rejected():
    with pytest.raises(OutputError, match=r"lesson\.ipynb, cell 3: a chart needs a title"):
        make_static(notebook_with_outputs({PLOTLY_MIME_TYPE: {"data": [], "layout": {}}}), "lesson")


def test_widget_is_replaced_by_its_recording():
    recording = Recording("server", "One server", (Frame(0.0, {"keys": 1}),))
    view = {WIDGET_MIME_TYPE: {"model_id": "1"}, "text/html": recording_html(recording)}
    book = notebook_with_outputs(view)
    make_static(book, "lesson")
    data = book.cells[-1].outputs[0].data
    assert set(data) == {"text/html"}
    assert "One server" in data["text/html"]


@pytest.mark.parametrize(
    ("html", "expected"),
    [
        ("181 bytes", ["waits"]),
        (Timeline("A run", 1, [], {}, "", [], "teal", []).html(), ["waits", "figure"]),
    ],
    ids=["text", "timeline"],
)
def test_cells_that_would_reveal_a_prediction_are_tagged(html, expected):
    question = predict("Which?", ["this", "that"])
    question_output = {"text/html": question.html}
    answers = {"text/html": check(question, "that")._repr_mimebundle_()["text/html"]}
    book = notebook("ask()", "run()", "silent()", "check()", "later()")
    for cell, data in zip(
        book.cells[2:], (question_output, None, None, answers, None), strict=True
    ):
        if data is not None:
            cell.outputs = [new_output("display_data", data=data)]
    for at in (3, 6):
        book.cells[at].outputs = [new_output("display_data", data={"text/html": html})]
    make_static(book, "lesson")
    tags = [cell.metadata.get("tags", []) for cell in book.cells[2:]]
    assert tags == [["asks"], expected, [], [], []]


def test_question_without_a_check_tags_no_cells():
    book = notebook("ask()", "run()")
    book.cells[2].outputs = [new_output("display_data", data={"text/html": predict("?").html})]
    book.cells[3].outputs = [new_output("stream", text="181 bytes")]
    make_static(book, "lesson")
    assert not any("tags" in cell.metadata for cell in book.cells[2:])


def test_widget_without_an_html_fallback_is_rejected():
    dead = {WIDGET_MIME_TYPE: {"model_id": "1"}, "text/plain": "IntSlider(value=3)"}
    with pytest.raises(OutputError, match=r"cell 3: IntSlider\(value=3\) has no HTML"):
        make_static(notebook_with_outputs(dead), "lesson")


def test_html_that_loads_external_resources_is_rejected():
    with pytest.raises(OutputError, match="its HTML loads"):
        make_static(
            notebook_with_outputs(
                {"text/html": '<script src="https://example.org/a.js"></script>'}
            ),
            "n",
        )
    linked = notebook_with_outputs({"text/html": '<a href="https://redis.io/">Redis</a>'})
    make_static(linked, "lesson")
    assert "redis.io" in linked.cells[-1].outputs[0].data["text/html"]


@pytest.mark.parametrize(
    ("visible", "hidden", "is_standalone"),
    [
        ("", "other = predict('Why?')\nother", True),
        ("", "from lesson import figure\nsize = 3\nfigure(len([size]))", True),
        ("from lesson import figure", "figure()", True),
        ("", "check(guess, 1)", True),
        ("count = 1", "check(guess, 1, seen=count)", False),
        ("count = 1", "predict(f'Why {count}?')", False),
        ("guess = predict('Why?')", "check(guess, 1)", False),
        ("def predict(): ...", "predict()", False),
        ("import size\nsize = 2", "print(size)", False),
        ("", "print(seed)", False),
        ("", "%redis PING", False),
        ("", "%%redis\nPING", False),
    ],
)
def test_a_hidden_cell_is_standalone_if_no_edit_can_reach_it(visible, hidden, is_standalone):
    first = "from redislab.views import check, predict\nseed = 1\nguess = predict('How many?')"
    cells = [
        new_code_cell(source, metadata={"tags": tags})
        for source, tags in [(first, ["hide-input"]), (visible, []), (hidden, ["hide-input"])]
    ]
    book = new_notebook(cells=cells)
    make_static(book, "lesson")
    tagged = ["standalone" in cell.metadata.tags for cell in book.cells]
    assert tagged == [True, False, is_standalone]
