"""Tests for a lab widget's output in a terminal, in a notebook, and without widget packages."""

import sys
from collections.abc import Iterator
from typing import Any

import pytest
from IPython.core.displaypub import CapturingDisplayPublisher
from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

from redislab import SingleLab
from redislab.views.core.static_html import WIDGET_MIME_TYPE, for_site, recording_html

NOTEBOOK_CELLS = ["lab.view()", "client = lab.client()", "client.set('a', 1)", "1 + 1"]
TERMINAL_SUMMARY = "One Redis node: redis-6379: 1 frame; a notebook shows it as a picture"


@pytest.fixture
def shell() -> Iterator[Any]:
    """A plain IPython, as in a terminal."""
    quiet = Config({"HistoryManager": {"enabled": False}})
    ipython: Any = InteractiveShell.instance(config=quiet, colors="nocolor")
    hook = sys.displayhook
    with SingleLab() as lab:
        ipython.user_ns["lab"] = lab
        yield ipython
    sys.displayhook = hook
    InteractiveShell.clear_instance()


def test_a_terminal_shows_a_view_once(shell: Any, capsys: pytest.CaptureFixture[str]) -> None:
    for cell in NOTEBOOK_CELLS:
        shell.run_cell(cell).raise_error()
    assert capsys.readouterr().out.count("redis-6379") == 1


def test_notebook_output_is_updated_with_the_whole_run(shell: Any) -> None:
    """A notebook's publisher can update displayed output, and so can IPython's capturing one."""
    shell.display_pub = publisher = CapturingDisplayPublisher()
    for cell in NOTEBOOK_CELLS:
        shell.run_cell(cell).raise_error()
    widget, *copies = publisher.outputs
    assert set(widget["data"]) == {WIDGET_MIME_TYPE, "text/plain"}
    shown = [each["data"]["text/plain"] for each in copies]
    assert shown[0] == TERMINAL_SUMMARY
    assert len(shown) == 5
    assert "5 frames" in shown[-1]
    assert "%pip install" not in publisher.outputs[-1]["data"]["text/html"]


def test_website_gets_the_replay_without_the_widget_and_the_notice(shell: Any) -> None:
    shell.display_pub = publisher = CapturingDisplayPublisher()
    shell.run_cell("view = lab.view(); first = view.recording; view").raise_error()
    cell = {"outputs": publisher.outputs[:2]}
    notice = cell["outputs"][1]["data"]["text/html"].partition("</details>")[0]
    shown, folded = notice.split("</summary>")
    assert "run this cell again" in shown
    assert "anywidget" not in shown
    assert "Jupyter server probably lacks anywidget" in folded
    first_recording = shell.user_ns["first"]
    for_site({"cells": [cell]})
    assert [output["data"] for output in cell["outputs"]] == [
        {"text/plain": TERMINAL_SUMMARY, "text/html": recording_html(first_recording, inline=False)}
    ]


@pytest.mark.parametrize("package", ["anywidget", "ipywidgets"])
def test_without_widgets_the_page_says_what_to_install(
    monkeypatch: pytest.MonkeyPatch, package: str
) -> None:
    monkeypatch.setitem(sys.modules, package, None)
    monkeypatch.delitem(sys.modules, "redislab.views.core.widget", raising=False)
    with SingleLab() as lab:
        bundle = lab.view().bundle()
    assert set(bundle) == {"text/plain", "text/html"}
    assert f"no <code>{package}</code>" in bundle["text/html"]
    assert "%pip install anywidget ipywidgets" in bundle["text/html"]


def test_repr_summarizes_the_view() -> None:
    with SingleLab() as lab:
        assert repr(lab.view()) == f"<ServerView: {TERMINAL_SUMMARY}>"
