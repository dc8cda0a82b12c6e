"""End-to-end tests of the lessons in JupyterLab, with its real front end, a kernel and a browser.

`jupyter lab` runs on a copy of the notebooks, with a token, on the loopback interface, and with
private folders for all of its state. All of its descendant processes inherit a marker environment
variable, which the last test uses to find leftovers.
"""

import json
import re
import shutil
import time
from pathlib import Path

import nbformat
import pytest

from tests.book.conftest import start_chromium
from tests.browser.jupyterlab import JupyterLab, JupyterLabDriver
from tests.waiting import until

ROOT = Path(__file__).parents[2]
FIRST_SERVER_LESSON = "01-measure/first-server.ipynb"
BENCHMARK_LESSON = "01-measure/benchmark.ipynb"
READ_WRITE_SPLIT_LESSON = "02-replication/read-write-split.ipynb"
CONTROLS_NOTEBOOK = "controls.ipynb"

pytestmark = [
    pytest.mark.browser,
    pytest.mark.timeout(240),
]


@pytest.fixture(scope="module")
def jupyterlab(tmp_path_factory):
    """Run JupyterLab on a copy of the notebooks, with parameters that make them fast."""
    folder = tmp_path_factory.mktemp("jupyterlab")
    shutil.copytree(
        ROOT / "notebooks",
        folder / "notebooks",
        ignore=shutil.ignore_patterns(".ipynb_checkpoints"),
    )
    set_parameters(folder / "notebooks" / FIRST_SERVER_LESSON, world="sim")
    set_parameters(folder / "notebooks" / READ_WRITE_SPLIT_LESSON, world="sim")
    set_parameters(folder / "notebooks" / BENCHMARK_LESSON, requests=1000, seconds=0.5)
    cells = [
        "import redislab\nlab = redislab.SentinelLab(seed=7, down_after_ms=1000)",
        "view = lab.view()\nview",
        "for _ in range(20):\n    lab.run_for(0.05)",
    ]
    kernel = {"name": "python3", "display_name": "Python 3", "language": "python"}
    book = nbformat.v4.new_notebook(metadata={"kernelspec": kernel})
    book.cells = [nbformat.v4.new_code_cell(cell) for cell in cells]
    nbformat.write(book, folder / "notebooks" / CONTROLS_NOTEBOOK)
    lab = JupyterLab(folder)
    try:
        lab.wait_until_it_listens()
        yield lab
    finally:
        if lab.process.poll() is None:
            lab.stop()


def set_parameters(path, **values):
    """Change a notebook's parameters, as a reader would."""
    notebook = nbformat.read(path, as_version=4)
    cell = next(c for c in notebook.cells if "parameters" in c.metadata.get("tags", []))
    for name, value in values.items():
        line = rf"(?m)^{name} = [^#\n]*"
        assert len(re.findall(line, cell.source)) == 1
        cell.source = re.sub(line, f"{name} = {json.dumps(value)}  ", cell.source)
    nbformat.write(notebook, path)


@pytest.fixture
def browser():
    """Start a browser for this test alone."""
    with start_chromium() as chromium:
        chromium.set_window_size(1280, 1000)
        yield chromium


@pytest.fixture
def workbench(browser, jupyterlab):
    """Yield a JupyterLab driver, and check afterward that the browser logged no errors."""
    # anywidget gives up on a view whose script does not load within two seconds. That can take
    # longer in a parallel test run, while JupyterLab renders a whole notebook's output.
    extend_timeouts = (
        "const wait = AbortSignal.timeout; AbortSignal.timeout = (ms) => wait(20 * ms);"
    )
    browser.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", {"source": extend_timeouts})
    driver = JupyterLabDriver(browser, jupyterlab)
    yield driver
    assert driver.browser_errors() == []


def test_lesson_1_runs_and_its_widgets_respond(workbench):
    workbench.open(FIRST_SERVER_LESSON)
    # Submit a prediction before running the rest, so that its check sees the answer.
    workbench.choose("bytes_guess = predict")
    workbench.command("notebook:run-all-above")
    workbench.command("notebook:run-cell")
    question_cell = workbench.choose("bytes_guess = predict")
    workbench.within(question_cell, "input[inputmode=decimal]").send_keys("33")
    workbench.within(question_cell, ".rl-commit").click()
    workbench.wait_for_text(question_cell, ".redislab-view", "Locked in")
    workbench.choose("talk = WireView")
    workbench.command("notebook:run-all-below")

    outputs = workbench.outputs()
    assert [output for output in outputs if output[1] == "error"] == []
    never_executed = "(cell) => cell.model.type === 'code' && !cell.model.executionCount"
    assert workbench.run(f"return cells.filter({never_executed}).length") == 0
    assert any(text.startswith("You said 33 bytes: right.") for _, _, text in outputs)

    # The wire view: typed commands go to the server, and the reply bytes are shown.
    wire_view_cell = workbench.choose("talk = WireView")
    workbench.within(wire_view_cell, ".rl-form input").send_keys("ECHO hello\n")
    workbench.wait_for_text(wire_view_cell, ".rl-talk", "ECHO hello")
    workbench.wait_for_text(wire_view_cell, ".rl-message:last-of-type", "server → client")
    assert workbench.python("talk.recording.frames[-1].state['segments'][1]['text']") == "'5'"
    # By keyboard: seek to the beginning, then step forward.
    slider = workbench.within(wire_view_cell, ".rl-slider")
    slider.send_keys("\ue011")
    workbench.wait_for_text(wire_view_cell, ".rl-clock", "step 1 of")
    slider.send_keys("\ue014")
    workbench.wait_for_text(wire_view_cell, ".rl-clock", "step 2 of")

    # Choose by keyboard: the arrow selects the next option, not the next cell; Enter submits.
    choice = workbench.choose("freed_guess = predict")
    workbench.run("arguments[0].focus()", workbench.within(choice, "input[type=radio]"))
    workbench.browser.switch_to.active_element.send_keys(" \ue015")
    assert workbench.run("return document.activeElement.value") == "used_memory alone"
    workbench.browser.switch_to.active_element.send_keys("\ue007")
    workbench.wait_for_text(choice, ".redislab-view", "Locked in")
    assert workbench.python("freed_guess.guess") == "'used_memory alone'"
    assert workbench.run("return book.content.activeCellIndex") == choice

    # The server view: each button has its labeled effect.
    view = workbench.choose("view = memory_view")
    before = workbench.python("view.watch.lab.client().dbsize()")
    workbench.control(view, "write 1,000 keys").click()
    workbench.wait_for_text(view, ".rl-stage", f"{int(before) + 1000:,} keys")
    workbench.control(view, "kill -9").click()
    workbench.wait_for_text(view, ".rl-stage", "is down")
    workbench.control(view, "write 1,000 keys").click()
    workbench.wait_for_text(view, ".rl-complaint", "The server cannot be reached")
    workbench.control(view, "restart").click()
    workbench.wait_for_text(view, ".rl-stage", "holds 0 keys")


def test_rerunning_a_cell_replaces_its_lab_and_its_view_and_a_chart_is_drawn(workbench):
    workbench.open(FIRST_SERVER_LESSON)
    workbench.choose("lab = SingleLab(world=world")
    workbench.command("notebook:run-all-above")
    workbench.command("notebook:run-cell")
    workbench.python("globals().update(first=lab)")
    workbench.command("notebook:run-cell")
    assert workbench.python("(first.closed, lab.closed, first is lab)") == "(True, False, False)"
    # A view refreshes after every later cell, until its own cell is rerun.
    workbench.choose("bytes_guess = predict")
    workbench.command("notebook:run-cell")
    callback_count = "len(get_ipython().events.callbacks['post_run_cell'])"
    before = workbench.python(callback_count)
    workbench.command("notebook:run-cell")
    workbench.command("notebook:run-cell")
    assert workbench.python(callback_count) == before

    # A chart is drawn by JupyterLab's own plotly.
    cell = workbench.choose("bytes_guess = predict")
    source = "import plotly.graph_objects as go\ngo.Figure(go.Bar(y=[1]))"
    workbench.run("cells[arguments[0]].model.sharedModel.source = arguments[1]", cell, source)
    workbench.command("notebook:run-cell")
    workbench.within(cell, ".main-svg")


def test_benchmark_dashboard_starts_and_stops_and_an_interrupt_leaves_no_worker(
    workbench, jupyterlab
):
    workbench.open(BENCHMARK_LESSON)
    # The opening runs are only for the recording; here the buttons control the run.
    board = workbench.choose("dashboard = opening_view")
    source = "from redislab.views import BenchmarkDashboard\n"
    source += "dashboard = BenchmarkDashboard.of(lab, seconds=200)\ndashboard"
    workbench.run("cells[arguments[0]].model.sharedModel.source = arguments[1]", board, source)
    for text in ("world = ", "lab = start_lab"):
        workbench.choose(text)
        workbench.command("notebook:run-cell")
    board = workbench.choose("dashboard = BenchmarkDashboard.of")
    workbench.command("notebook:run-cell")
    workbench.wait_for_text(board, ".rl-stage", "No run yet.")
    assert len(jupyterlab.processes("redislab server")) == 1

    workbench.button(board, "Start").click()
    workbench.wait_for_text(board, ".rl-stage table", "SET, 50 clients")
    assert len(jupyterlab.processes("redislab.benchmark.worker")) >= 1
    workbench.button(board, "Start").click()
    workbench.wait_for_text(board, ".jp-OutputArea-output", "stop it first")
    workbench.button(board, "Stop the load").click()
    until(lambda: not jupyterlab.processes("redislab.benchmark.worker"))
    frames = "len(dashboard.recording.frames)"
    assert int(workbench.python(frames)) < 200 * 4

    # Interrupting a one-minute measurement also stops its load generator.
    cell_index = workbench.choose("simulated = simulate_loads")
    workbench.run(
        "cells[arguments[0]].model.sharedModel.source = 'lab.measure(\"GET\", duration_s=60.0)'",
        cell_index,
    )
    workbench.run("window.jupyterapp.commands.execute('notebook:run-cell').catch(() => null)")
    until(lambda: jupyterlab.processes("redislab.benchmark.worker"))
    workbench.command("notebook:interrupt-kernel")
    workbench.wait("return book.sessionContext.session.kernel.status === 'idle'")
    assert jupyterlab.processes("redislab.benchmark.worker") == []
    assert [
        output for output in workbench.outputs() if output[1] == "error" and output[0] == cell_index
    ]
    assert workbench.python("lab.client().ping()") == "True"

    # A live view polls its node from exactly one thread, however often its cell is run.
    workbench.run(
        "cells[arguments[0]].model.sharedModel.source = 'view = lab.view()\\nview'", cell_index
    )
    for _ in range(3):
        workbench.command("notebook:run-cell")
    names = "[one.name for one in __import__('threading').enumerate()]"
    deadline = time.monotonic() + 5
    while time.monotonic() < deadline and workbench.python(names).count("redislab-view") > 1:
        time.sleep(0.1)
    assert workbench.python(names).count("redislab-view") == 1


@pytest.mark.exhaustive(repeats="test_lesson_1_runs_and_its_widgets_respond")
def test_replication_view_buttons_and_stale_read_slider_work(workbench):
    workbench.open(READ_WRITE_SPLIT_LESSON)
    view = workbench.choose("view = opening_view")
    workbench.command("notebook:run-all-above")
    workbench.command("notebook:run-cell")
    drawing = ".rl-stage > svg"
    workbench.wait_for_text(
        view, drawing, "redis-6381: replica, follows redis-6379, link up, in sync"
    )

    # Without background writes, the lag below is exactly that of the button's keys.
    workbench.within(view, "[data-control=writes] input").send_keys("\ue011")
    # Clicking an element in the drawing opens its menu.
    link = "cells[arguments[0]].node.querySelectorAll('.rl-pick')[1]"
    workbench.run(f"{link}.dispatchEvent(new MouseEvent('click', {{bubbles: true}}))", view)
    workbench.wait_for_text(view, ".rl-menu", "redis-6379 ↔ redis-6381")
    workbench.within(view, ".rl-menu [data-action=cut]").click()
    workbench.wait_for_text(view, drawing, "link cut, not noticed yet")
    workbench.control(view, "write 1,000 keys").click()
    workbench.wait_for_text(view, drawing, "not noticed yet, 140,0")
    workbench.control(view, "heal all").click()
    workbench.control(view, "run 10 s").click()
    workbench.wait_for_text(
        view, drawing, "redis-6381: replica, follows redis-6379, link up, in sync"
    )
    for button, words in {
        "pause": "redis-6379: paused",
        "resume": "redis-6379: master",
        "kill -9": "redis-6379: killed",
        "restart": "redis-6379: master",
    }.items():
        workbench.control(view, button).click()
        workbench.wait_for_text(view, drawing, words)

    # The meter: move its slider one step by keyboard; the measured share matches the formula.
    for text in ("lab = ReplicationLab(world", "meter = StaleReadMeter", "for lag in (0.0"):
        meter = workbench.choose(text)
        workbench.command("notebook:run-cell")
    workbench.wait_for_text(meter, drawing, "With 200 ms of lag")
    workbench.within(meter, "[data-control=lag] input").send_keys("\ue014")
    workbench.button(meter, "Measure 1.2 s").click()
    workbench.wait_for_text(meter, drawing, "With 100 ms of lag and 10 writes per second")
    share = float(workbench.python("meter.runs[-1].reads.share"))
    assert 0.5 < share < 0.75


def test_view_can_play_time_fork_a_run_and_export_and_import_a_scenario(workbench, jupyterlab):
    workbench.open(CONTROLS_NOTEBOOK, min_cells=2)
    view = workbench.choose("view = lab.view()")
    workbench.command("notebook:run-all-above")
    workbench.command("notebook:run-cell")
    drawing = ".rl-stage"
    workbench.wait_for_text(view, drawing, "redis-1 is the master")
    workbench.control(view, "start a client").click()

    # Acting starts the clock, which keeps running while cells advance time themselves.
    workbench.wait_for_text(view, ".rl-play", "Pause")
    cell = workbench.choose("lab.run_for(0.05)")
    for _ in range(3):
        workbench.command("notebook:run-cell")
    assert [
        output for output in workbench.outputs() if output[1] == "error" and output[0] == cell
    ] == []
    workbench.choose("view = lab.view()")
    workbench.control(view, "kill -9").click()
    workbench.wait_for_text(view, drawing, "redis-1: killed")
    workbench.wait_for_text(view, drawing, "the new master (epoch 1)", seconds=60)
    workbench.within(view, ".rl-cli select").send_keys("sentinel-1")
    workbench.within(view, ".rl-cli input").send_keys("PING\n")
    workbench.wait_for_text(view, ".rl-transcript", "PONG")
    workbench.within(view, ".rl-play").click()
    until(lambda: workbench.python("view.greeting()['turn']") == "None")
    paused_at = workbench.python("lab.now")
    assert float(paused_at) > 6
    assert workbench.python("view.panel.complaint") == "('', '')"

    # Seek to the beginning of the recording by keyboard, fork there, and continue.
    workbench.within(view, ".rl-slider").send_keys("\ue011")
    workbench.wait_for_text(view, ".rl-clock", "2.3 s /")
    workbench.button(view, "Fork from here").send_keys("\ue007")
    workbench.wait_for_text(view, ".rl-said", "Forked at 2.31 s")
    workbench.wait_for_text(view, drawing, "redis-1: master")
    workbench.control(view, "run 10 s").click()
    workbench.wait_for_text(view, ".rl-clock", "12.3 s · paused")
    assert workbench.python("lab.now, view.lab.master.name") == f"({paused_at}, 'redis-1')"

    # Export the scenario to a file, and import it again.
    folder = jupyterlab.folder / "downloads"
    workbench.browser.execute_cdp_cmd(
        "Browser.setDownloadBehavior", {"behavior": "allow", "downloadPath": str(folder)}
    )
    workbench.button(view, "Export scenario").click()
    path = folder / "scenario.json"
    until(path.exists)
    exported = json.loads(path.read_text())
    assert (exported["seed"], exported["setup"]["down_after_ms"]) == (7, 1000)
    workbench.control(view, "run 1 s").click()
    field = workbench.run(
        "return cells[arguments[0]].node.querySelector('.rl-tools input[type=file]')", view
    )
    field.send_keys(str(path))
    workbench.wait_for_text(view, ".rl-said", "Imported a scenario of 12.3")
    (folder / "bad.json").write_text('{"version": 4}')
    field.send_keys(str(folder / "bad.json"))
    workbench.wait_for_text(
        view, ".rl-said", "The file cannot be used: unsupported scenario version 4"
    )
    workbench.wait_for_text(view, ".rl-clock", "12.3 s · paused")


@pytest.mark.exhaustive(
    repeats="test_view_can_play_time_fork_a_run_and_export_and_import_a_scenario"
)
def test_forking_before_a_kill_leaves_the_shard_running(workbench):
    workbench.open(CONTROLS_NOTEBOOK, min_cells=2)
    source = "from redislab import RingLab\nlab = RingLab(seed=7, hash='md5')"
    lab_cell = workbench.choose("import redislab")
    workbench.run("cells[arguments[0]].model.sharedModel.source = arguments[1]", lab_cell, source)
    workbench.command("notebook:run-cell")
    view = workbench.choose("view = lab.view()")
    workbench.command("notebook:run-cell")
    for button in ("start a client", "run 1 s", "kill -9", "run 1 s"):
        workbench.control(view, button).click()
    workbench.wait_for_text(view, ".rl-net-caption", "proxy-1 has ejected redis-1")
    workbench.within(view, ".rl-play").click()
    workbench.within(view, ".rl-slider").send_keys("\ue011" + "\ue014" * 3)
    workbench.wait_for_text(view, ".rl-shares", "redis-1")
    workbench.button(view, "Fork from here").click()
    workbench.wait_for_text(view, ".rl-said", "Forked at 0.")
    for button in ("add a shard", "run 1 s"):
        workbench.control(view, button).click()
    workbench.wait_for_text(view, ".rl-shares", "redis-4")
    states = "lab.place.state('redis-1'), view.lab.place.state('redis-1'), len(lab.shards)"
    assert workbench.python(states) == "('killed', 'running', 3)"


def test_stopping_jupyterlab_leaves_no_processes_or_temp_files(jupyterlab):
    assert jupyterlab.processes("ipykernel_launcher")
    assert jupyterlab.stop() == []
    leftovers = [
        path.name for path in jupyterlab.folder.iterdir() if path.name.startswith("redislab")
    ]
    assert leftovers == []
