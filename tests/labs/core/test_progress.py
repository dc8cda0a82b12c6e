"""Long startups and runs show a progress line in interactive sessions, and erase it afterward."""

import asyncio
import io
import re
import sys
import time

import pytest

from redislab import ClusterLab, RingLab, SingleLab
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds import progress


class FakeTerminal(io.StringIO):
    def isatty(self):
        return True


@pytest.fixture
def immediate_progress(monkeypatch):
    """Make the progress line appear without delay and refresh every millisecond."""
    monkeypatch.setattr(progress, "QUIET_SECONDS", 0)
    monkeypatch.setattr(progress, "REFRESH_SECONDS", 0.001)


def capture_stderr(stream, action):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "stderr", stream)
        action()
    return stream.getvalue()


def sleep_on_the_clock(lab, seconds=60):
    with lab.clock():
        time.sleep(seconds)


@pytest.mark.parametrize(
    ("make", "action", "text"),
    [
        (SingleLab, lambda lab: lab.run_for(60), r"running, \d+ of 60 s"),
        (RingLab, lambda lab: lab.run_for(20), r"running, \d+ of 20 s"),
        (RingLab, lambda lab: lab.run_until(20), r"running, \d+ of 20 s"),
        pytest.param(
            lambda: SingleLab("live"),
            lambda lab: lab.run_for(0.01),
            "running",
            marks=pytest.mark.integration,
        ),
        (SingleLab, sleep_on_the_clock, r"running, \d+ of 60 s"),
        (SingleLab, lambda lab: lab.run(asyncio.sleep(60)), "running a coroutine"),
        (SingleLab, lambda lab: lab.wait_until(lambda _: lab.now > 40, 99, every=5), "of 99 s"),
        (SingleLab, lambda lab: lab.client(socket_timeout=None).blpop("a", 60), "is waiting"),
        (SingleLab, lambda _: ClusterLab().close(), r"starting ClusterLab, \d nodes up"),
    ],
)
@pytest.mark.usefixtures("immediate_progress")
def test_terminal_gets_one_progress_line_that_is_erased(make, action, text):
    with make() as lab:
        shown = capture_stderr(FakeTerminal(), lambda: action(lab))
    assert re.search(text, shown)
    assert "\n" not in shown
    *lines, last = filter(None, shown.split("\r"))
    assert last == " " * max(map(len, lines))


@pytest.mark.usefixtures("immediate_progress")
def test_pipe_gets_no_progress_output():
    with SingleLab() as lab:
        assert capture_stderr(io.StringIO(), lambda: lab.run_for(60)) == ""


def test_nothing_is_shown_before_the_quiet_time_is_over(monkeypatch):
    monkeypatch.setattr(progress, "QUIET_SECONDS", 1000)
    with SingleLab() as lab:
        # Virtual time must not count as real time.
        assert capture_stderr(FakeTerminal(), lambda: sleep_on_the_clock(lab, 1200)) == ""


PROGRESS_CELL_CODE = """
from redislab import SingleLab
from redislab.worlds import progress
progress.QUIET_SECONDS = progress.REFRESH_SECONDS = 0
with SingleLab() as lab:
    lab.run_for(60)
"""


@pytest.mark.notebook
def test_only_an_interactive_notebook_shows_progress():
    import nbformat
    from nbclient import NotebookClient

    notebook = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(PROGRESS_CELL_CODE)])
    client = NotebookClient(notebook, kernel_name="python3")
    messages = []
    with client.setup_kernel():
        client.execute_cell(notebook.cells[0], 0)
        assert notebook.cells[0].outputs == []
        client.kc.allow_stdin = True  # as JupyterLab does
        client.output = lambda _, message, *__: messages.append(message)
        client._update_display_id = lambda _, message: messages.append(message)
        client.execute_cell(notebook.cells[0], 0)
    texts = [each["content"]["data"]["text/plain"] for each in messages]
    assert "of 60 s" in texts[-2]
    assert texts[-1] == ""


@pytest.mark.usefixtures("immediate_progress")
def test_a_scenario_shows_progress_while_no_time_passes():
    polls = Action(0, "look", times=500, every=1e-9)
    scenario = Scenario(seconds=1, actions=(Action(0, "kill", "redis-6379"), polls), lab="single")
    shown = capture_stderr(FakeTerminal(), lambda: scenario.play().close())
    assert re.search(r"playing a scenario, \d+ of 501 actions, 0 of 1 s of lab time", shown)
