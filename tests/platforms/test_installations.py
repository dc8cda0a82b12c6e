"""Every installation of "How to Run This Book" works, in a new environment.

The commands come from the page. After them, a lesson must show a live lab and a chart: in Chromium
where a command starts a server, and else in what the kernel sends.
"""

import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

import nbformat
import pytest
from jupyter_client import AsyncKernelManager
from jupyter_client.kernelspec import KernelSpecManager
from nbclient import NotebookClient

from book.tools.notebooks.outputs import PLOTLY_MIME_TYPE, WIDGET_MIME_TYPE
from tests.book.conftest import start_chromium
from tests.browser.jupyterlab import JupyterLab, JupyterLabDriver, external_requests
from tests.platforms import binder
from tests.platforms.installations import PAGE, Shell, installations
from tests.prerequisites import needs
from tests.waiting import until
from tests.website.visitor import Visitor

INSTALLATIONS = installations(PAGE.read_text(encoding="utf-8"))
LESSON = "notebooks/05-sharding/consistent-hashing"
STARTS_JUPYTER = re.compile(r"make lab|jupyter lab")
STARTS_WEBSITE = re.compile(r"make book|book\.tools\.serve")
INSTALL_SECONDS = 900


def test_each_row_of_the_pages_table_leads_to_an_installation():
    rows = "".join(re.findall(r"(?m)^\| \[.*", PAGE.read_text(encoding="utf-8")))
    anchors = {heading.lower().replace(" ", "-") for heading in INSTALLATIONS}
    assert set(re.findall(r"\(#(.*?)\)", rows)) - anchors == {"in-your-browser"}


@pytest.mark.integration
def test_binders_builder_accepts_the_project(tmp_path):
    steps = binder.dockerfile(Shell(tmp_path).project)
    assert any(".binder/environment.yml" in rest for step, rest in steps if step == "RUN")
    assert ("RUN", "./.binder/postBuild") in steps


@pytest.mark.exhaustive
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("heading", INSTALLATIONS)
def test_installation_shows_a_live_lab_and_a_chart(heading):
    commands, install = INSTALLATIONS[heading], INSTALLERS.get(heading, type_commands)
    if install in {type_commands, with_conda}:  # they look only where the page starts a server
        assert any(STARTS_JUPYTER.search(x) or STARTS_WEBSITE.search(x) for x in commands)
    with tempfile.TemporaryDirectory() as folder:  # pytest would keep a gigabyte for each
        install(Shell(Path(folder)), commands)


def type_commands(shell, commands):
    """Run commands in order, and look at the lesson whenever one of them starts a server."""
    for command in commands:
        is_chinese = "EDITIONS=zh" in command
        if STARTS_JUPYTER.search(command):
            look_in_jupyter(shell, command, ["translations/zh/" if is_chinese else ""])
        elif STARTS_WEBSITE.search(command):
            look_at_website(shell, command, "zh/" if is_chinese else "")
        else:
            shell.run(command)


def with_conda(shell, commands):
    conda = shell.folder / "conda"
    shell.run(f"{needs('micromamba')} create --yes --prefix {conda} --channel conda-forge conda")
    shell.environment["BASH_ENV"] = str(conda / "etc" / "profile.d" / "conda.sh")
    shell.environment["CONDA_CHANNELS"] = "conda-forge"  # as in Miniforge
    type_commands(shell, commands)


def on_binder(shell, _commands):
    binder.replay(shell, shell.folder)
    programs = "[__import__('shutil').which(each) for each in ('redis-server', 'node')]"
    kernel = shell.folder / "conda" / "envs" / "redislab" / "bin"
    expected = {programs: repr([str(kernel / "redis-server"), str(kernel / "node")])}
    look_in_jupyter(shell, "jupyter lab", ["", "translations/zh/"], expected)


def on_a_hub(shell, commands):
    """Start from a JupyterLab whose only kernel is in another environment."""
    server, kernel = shell.folder / "server", shell.folder / "kernel"
    shell.run(f"{sys.executable} -m venv {kernel} && {kernel}/bin/pip install ipykernel")
    shell.run(f"{sys.executable} -m venv {server} && . {server}/bin/activate")
    shell.run(f"pip install jupyterlab && {kernel}/bin/ipython kernel install --prefix {server}")
    for command in commands:
        in_a_cell = f"{kernel}/bin/ipython -c {shlex.quote(command)}"
        shell.run(in_a_cell if command.startswith("%") else command)
    look_in_jupyter(shell, "jupyter lab", [""], {"__import__('sys').prefix": repr(str(kernel))})


def in_vs_code(shell, commands):
    """Talk to the kernel without a Jupyter server, as VS Code does."""
    own = shell.folder / "own"
    shell.run(f"{sys.executable} -m venv {own} && . {own}/bin/activate")
    for command in commands:
        shell.run(command)
    shell.run("ipython kernel install --sys-prefix --name own")
    specs = KernelSpecManager(kernel_dirs=[str(own / "share" / "jupyter" / "kernels")])
    manager = AsyncKernelManager(kernel_name="own", kernel_spec_manager=specs)
    path = shell.project / f"{LESSON}.ipynb"
    client = NotebookClient(nbformat.read(path, as_version=4), km=manager)
    cells = client.execute(cwd=path.parent, env=shell.environment, cleanup_kc=True).cells
    outputs = [output for cell in cells for output in cell.get("outputs", [])]
    assert {WIDGET_MIME_TYPE, PLOTLY_MIME_TYPE} <= {x for y in outputs for x in y.get("data", {})}


# Sections that start from more than a clone. Any other is typed as it stands.
INSTALLERS = {
    "With conda": with_conda,
    "On Binder": on_binder,
    "On JupyterHub": on_a_hub,
    "In VS Code": in_vs_code,
}


def look_in_jupyter(shell, command, editions, expected=None):
    """Start JupyterLab, and run the lesson of each edition. `expected` is about the kernel."""
    folder = Path(tempfile.mkdtemp(dir=shell.folder))
    server = JupyterLab(folder, shlex.split(command), shell.project, shell.environment)
    try:
        server.wait_until_it_listens(INSTALL_SECONDS)
        for edition in editions:
            with start_chromium() as browser:
                browser.set_window_size(1280, 1000)
                workbench = JupyterLabDriver(browser, server)
                workbench.load(f"{edition}{LESSON}.ipynb", min_cells=10)
                run_lesson(workbench)
                for expression, value in (expected or {}).items():
                    assert workbench.python(expression).replace("\n", "") == value
                assert external_requests(browser, server.port) == []
    finally:
        assert server.stop() == []


def run_lesson(workbench):
    assert workbench.run("return document.querySelector('.jp-Dialog')") is None  # to pick a kernel
    workbench.command("notebook:run-all-cells", seconds=600)
    assert [output for output in workbench.outputs() if output[1] == "error"] == []
    [chart] = workbench.cells_with(PLOTLY_MIME_TYPE)
    workbench.within(workbench.select(chart), ".main-svg .scatterlayer path")

    lab = workbench.select(workbench.cells_with(WIDGET_MIME_TYPE)[0])
    workbench.within(lab, ".jupyter-widgets .rl-stage")
    # A recording has no controls, and only the kernel can answer one.
    before = workbench.text(lab, ".rl-stage")
    workbench.control(lab, "add").click()
    until(lambda: workbench.text(lab, ".rl-stage") != before, "the lab didn't answer")


def look_at_website(shell, command, edition):
    """Start the website, and use the lesson as soon as it is built."""
    log = shell.folder / "website.log"
    with (
        log.open("w") as output,
        subprocess.Popen(
            shlex.split(command),
            cwd=shell.project,
            env=shell.environment,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=output,
            process_group=0,
        ) as server,
    ):
        try:
            address = until(
                lambda: re.search(r"http://127\.0\.0\.1:\d+", log.read_text()),
                log.read_text,
                INSTALL_SECONDS,
            )
            with start_chromium() as browser:
                use_lesson_page(Visitor(browser, address[0]), f"{edition}{LESSON}.html", log)
        finally:
            os.killpg(server.pid, signal.SIGINT)  # as Ctrl-C does


def use_lesson_page(visitor, page, log):
    visitor.go(page)  # it gets its outputs and its labs by itself, while the build runs
    is_built = "return ['.lab-chart', '.lab-alive'].every((each) => document.querySelector(each))"
    until(lambda: visitor.run(is_built), log.read_text, INSTALL_SECONDS)
    visitor.wait_until_drawn()
    visitor.wait("return document.querySelector('.lab-chart .main-svg .scatterlayer path')")
    visitor.run("document.querySelector('.lab-alive button').click()")
    visitor.wait("return document.querySelector('.lab-living .rl-stage')", seconds=120)
