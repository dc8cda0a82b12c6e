"""End-to-end tests of the lessons in JupyterLab, with its real front end, a kernel and a browser.

`jupyter lab` runs on a copy of the notebooks, with a token, on the loopback interface, and with
private folders for all of its state. All of its descendant processes inherit a marker environment
variable, which the last test uses to find leftovers.
"""

import json
import os
import re
import shutil
import signal
import time
from pathlib import Path

import nbformat
import pytest

from book.tools.lessons import lessons
from book.tools.notebooks.outputs import PLOTLY_MIME_TYPE, WIDGET_MIME_TYPE
from tests.book.conftest import start_chromium
from tests.browser.jupyterlab import JupyterLab, JupyterLabDriver
from tests.tiers import sweep
from tests.waiting import until

ROOT = Path(__file__).parents[2]
FIRST_SERVER_LESSON = "01-measure/first-server.ipynb"
INSIDE_A_KEY_LESSON = "01-measure/inside-a-key.ipynb"
BENCHMARK_LESSON = "01-measure/benchmark.ipynb"
READ_WRITE_SPLIT_LESSON = "02-replication/read-write-split.ipynb"
CONTROLS_NOTEBOOK = "controls.ipynb"
LESSONS = [lesson.path.relative_to(ROOT / "notebooks").as_posix() for lesson in lessons(ROOT)]
QUICK_LESSON = "04-cluster/build-a-cluster.ipynb"
NEVER_EXECUTED = "(cell) => cell.model.type === 'code' && !cell.model.executionCount"
NO_KERNEL_NOTICE = "run this cell again"
GO_BACK_ADVICE = "and run the cells from there"
SAVED_BYTES_MAX = 5_000_000

pytestmark = [
    pytest.mark.browser,
    pytest.mark.timeout(240),
    pytest.mark.xdist_group("JupyterLab"),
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
    set_parameters(folder / "notebooks" / INSIDE_A_KEY_LESSON, world="sim")
    set_parameters(folder / "notebooks" / READ_WRITE_SPLIT_LESSON, world="sim")
    set_parameters(
        folder / "notebooks" / BENCHMARK_LESSON, world="live", requests=1000, seconds=0.5
    )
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
    errors = driver.browser_errors()
    browser.get("about:blank")
    jupyterlab.shut_down_kernels()  # or their labs would keep running during later tests
    assert errors == []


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
    workbench.choose("talk = requests_view")
    workbench.command("notebook:run-all-below")

    outputs = workbench.outputs()
    assert [output for output in outputs if output[1] == "error"] == []
    assert any(text.startswith("You said 33 bytes: right.") for _, _, text in outputs)

    # The wire view: typed commands go to the server, and the reply bytes are shown.
    wire_view_cell = workbench.choose("talk = requests_view")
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

    # Lesson 1.3 runs only down to its last widget, which spares the slow measurement after it.
    workbench.open(INSIDE_A_KEY_LESSON)
    workbench.choose("steps = measure_memory_release")
    workbench.command("notebook:run-all-above")
    assert [output for output in workbench.outputs() if output[1] == "error"] == []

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
    view = workbench.choose("memory_view(seed)")  # its recording ends with FLUSHDB
    workbench.control(view, "write 1,000 keys").click()
    workbench.wait_for_text(view, ".rl-stage", "holds 1,000 keys")
    workbench.control(view, "kill -9").click()
    workbench.wait_for_text(view, ".rl-stage", "is down")
    workbench.control(view, "write 1,000 keys").click()
    workbench.wait_for_text(view, ".rl-complaint", "The server cannot be reached")
    workbench.control(view, "restart").click()
    workbench.wait_for_text(view, ".rl-stage", "holds 0 keys")


@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", sweep(LESSONS, always=[QUICK_LESSON]))
def test_lesson_survives_skipping_rerunning_restarting_and_reopening(workbench, jupyterlab, name):
    path = workbench.open(name)
    file = jupyterlab.folder / "notebooks" / path
    cells = nbformat.read(file, as_version=4).cells
    code = [index for index, cell in enumerate(cells) if cell.cell_type == "code"]
    visible = [at for at in code if not cells[at].metadata.get("jupyter", {}).get("source_hidden")]

    # Skip the collapsed cells, up to the first error. An exercise needs its checker at the latest.
    error = next(filter(None, (run_cell(workbench, index) for index in visible)))
    assert "Run All Above Selected Cell" in error

    workbench.command("notebook:run-all-cells", seconds=600)
    assert workbench.run(f"return cells.filter({NEVER_EXECUTED}).length") == 0
    outputs = workbench.outputs()
    assert [output for output in outputs if output[1] == "error"] == []
    assert [output for output in outputs if "Correct." in output[2]] == []
    assert [output for output in outputs if GO_BACK_ADVICE in output[2]] == []
    folds = [at for at, cell in enumerate(cells) if "<summary>Solution" in cell.source]
    assert folds
    for index in folds:
        workbench.select(index)
        assert not workbench.within(index, ".jp-RenderedMarkdown details pre").is_displayed()
    for index in workbench.cells_with(PLOTLY_MIME_TYPE):
        workbench.within(workbench.select(index), ".main-svg")
    views = workbench.cells_with(WIDGET_MIME_TYPE)
    assert views
    for index in views:
        wait_for_live_view(workbench, index)

    # Go backward, so that no cell gets a new lab from the one above.
    for index in reversed(visible[1:]):
        error = run_cell(workbench, index)
        assert error is None or GO_BACK_ADVICE in error, cells[index].source

    views = workbench.cells_with(WIDGET_MIME_TYPE)
    workbench.end_kernel("restartKernel")
    for index in views:
        wait_for_replay(workbench, index, ".rl-stopped")

    workbench.command("docmanager:save")
    assert file.stat().st_size < SAVED_BYTES_MAX
    workbench.end_kernel("shutdown")
    assert workbench.browser_errors() == []
    workbench.load(path)
    for index in views:
        wait_for_replay(workbench, index, ".rl-saved")
    wait_for_missing_widgets(workbench, views)
    workbench.end_kernel("shutdown")


def run_cell(workbench, index):
    """Run a cell, and return the text of its outputs if it fails."""
    workbench.select(index)
    workbench.command("notebook:run-cell", seconds=300)
    outputs = [output for output in workbench.outputs() if output[0] == index]
    failed = any(kind == "error" for _, kind, _ in outputs)
    return "\n".join(["failed:", *(text for _, _, text in outputs)]) if failed else None


def wait_for_live_view(workbench, index):
    workbench.within(workbench.select(index), ".jupyter-widgets .rl-stage")
    assert NO_KERNEL_NOTICE not in workbench.visible_text(index)


def wait_for_replay(workbench, index, selector):
    """Wait for a view's replay, and check that it has a notice and no control for Python."""
    workbench.within(workbench.select(index), f"{selector} .redislab-view")
    assert workbench.within(index, f"{selector} .rl-stage").size["height"] > 0
    assert NO_KERNEL_NOTICE in workbench.visible_text(index)
    # A partition's questions stay open, because its recording has the answers.
    controls = "[data-control], .rl-cli, :not(.rl-questions) > .rl-commit:not([hidden])"
    script = "return cells[arguments[0]].node.querySelector(arguments[1])"
    assert workbench.run(script, index, f"{selector} :is({controls})") is None
    icons = "[...cells[arguments[0]].node.querySelectorAll('.jupyter-widgets-disconnected')]"
    shown = (
        f"return {icons}.filter((each) => getComputedStyle(each, '::before').display !== 'none')"
    )
    assert workbench.run(shown, index) == []


def wait_for_missing_widgets(workbench, views):
    """Wait until JupyterLab gives up on a reopened notebook's widgets, which no reader may see."""
    for index in views:
        workbench.wait_for_text(workbench.select(index), ".jp-OutputArea", "model not found")
        assert "model not found" not in workbench.visible_text(index)
    assert [error for error in workbench.browser_errors() if "model not found" not in error] == []


@pytest.mark.parametrize("end", sweep(["killed", "shut down"]))
def test_view_is_live_exactly_as_long_as_its_kernel(workbench, end):
    path = workbench.open(CONTROLS_NOTEBOOK, min_cells=2)
    workbench.command("notebook:run-all-cells")
    # Running the cells again replaces the lab, and the old view no longer refreshes.
    callback_count = "len(get_ipython().events.callbacks['post_run_cell'])"
    before = workbench.python(callback_count)
    workbench.python("globals().update(first=lab)")
    workbench.command("notebook:run-all-cells")
    assert workbench.python("first.closed, lab.closed") == "(True, False)"
    assert workbench.python(callback_count) == before

    workbench.command("docmanager:save")
    workbench.load(path)
    view = workbench.choose("view = lab.view()")
    wait_for_live_view(workbench, view)
    workbench.control(view, "run 1 s")

    pid = int(workbench.python("__import__('os').getpid()"))
    kernel = "book.sessionContext.session.kernel"
    workbench.run(f"{kernel}.requestExecute({{code: 'import signal; signal.pause()'}})")
    workbench.wait(f"return {kernel}.status === 'busy'")
    wait_for_live_view(workbench, view)
    if end == "killed":
        os.kill(pid, signal.SIGKILL)
    else:
        workbench.end_kernel("shutdown")
    wait_for_replay(workbench, view, ".rl-stopped")


@pytest.mark.exhaustive
def test_untrusted_notebook_shows_a_views_table_and_the_notice(workbench, jupyterlab):
    path = workbench.open(CONTROLS_NOTEBOOK, min_cells=2)
    workbench.command("notebook:run-all-cells")
    workbench.command("docmanager:save")
    workbench.end_kernel("shutdown")
    file = jupyterlab.folder / "notebooks" / path
    file.write_text(file.read_text().replace("range(20)", "range(21)"))  # breaks its signature
    workbench.load(path)
    view = workbench.choose("view = lab.view()")
    assert workbench.within(view, ".rl-saved table").is_displayed()
    text = workbench.visible_text(view)
    assert NO_KERNEL_NOTICE in text
    assert "widget" not in re.sub("This is only a recording.*", "", text)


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
    cell_index = workbench.choose("sweep = simulate_clients")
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


@pytest.mark.exhaustive
def test_replication_view_buttons_and_stale_read_slider_work(workbench):
    workbench.open(READ_WRITE_SPLIT_LESSON)
    view = workbench.choose("shares_view(seed)")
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
    workbench.within(view, ".rl-speed option[value='2']").click()
    workbench.wait_for_text(view, drawing, "the new master (epoch 1)", seconds=60)
    workbench.within(view, ".rl-cli select").send_keys("sentinel-1")
    workbench.within(view, ".rl-cli input").send_keys("PING\n")
    workbench.wait_for_text(view, ".rl-transcript", "PONG")
    workbench.within(view, ".rl-play").click()
    until(lambda: workbench.python("view.greeting()['turn']") == "None")
    paused_at = workbench.python("lab.now")
    assert float(paused_at) > 6
    assert workbench.python("view.panel.last_error") == "('', '')"

    # Seek to the beginning of the recording by keyboard, fork there, and continue.
    workbench.within(view, ".rl-slider").send_keys("\ue011")
    workbench.wait_for_text(view, ".rl-clock", "0.0 s /")
    workbench.button(view, "Fork from here").send_keys("\ue007")
    workbench.wait_for_text(view, ".rl-said", "The lab continues")
    workbench.wait_for_text(view, drawing, "redis-1: master")
    workbench.control(view, "run 10 s").click()
    workbench.wait_for_text(view, ".rl-clock", "10.0 s · paused")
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
    (folder / "bad.json").write_text('{"version": 9}')
    field.send_keys(str(folder / "bad.json"))
    workbench.wait_for_text(
        view, ".rl-said", "The file cannot be used: unsupported scenario version 9"
    )
    workbench.wait_for_text(view, ".rl-clock", "10.0 s · paused")


@pytest.mark.exhaustive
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
    workbench.wait_for_text(view, ".rl-said", "The lab continues")
    for button in ("add a shard", "run 1 s"):
        workbench.control(view, button).click()
    workbench.wait_for_text(view, ".rl-shares", "redis-4")
    states = "lab.place.state('redis-1'), view.lab.place.state('redis-1'), len(lab.shards)"
    assert workbench.python(states) == "('killed', 'running', 3)"


def test_stopping_jupyterlab_leaves_no_processes_or_temp_files(browser, jupyterlab):
    workbench = JupyterLabDriver(browser, jupyterlab)
    workbench.open(CONTROLS_NOTEBOOK, min_cells=2)
    start = "__import__('redislab').SingleLab(world='live', own_process=True)"
    workbench.python(f"globals().update(lab={start})")
    assert jupyterlab.processes("ipykernel_launcher")
    assert jupyterlab.processes("redislab server")
    assert jupyterlab.stop() == []
    leftovers = [
        path.name for path in jupyterlab.folder.iterdir() if path.name.startswith("redislab")
    ]
    assert leftovers == []
