"""A program that is named by a relative path is that file, wherever it is named."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from benchmarks.clients.__main__ import _parser as clients_parser
from book.tools.running.execute import _kernel_environment
from redislab import SingleLab, cli
from redislab.deployment import Deployment
from redislab.testing.notebook import run_pytest
from redislab.worlds.base import ProgramMissingError
from redislab.worlds.programs import real_proxy, real_server
from tests.conventions.source_files import ROOT
from tests.notebooks.test_exercises import Page

# The real server under another name, which a client can tell by its `maxclients`.
MARKED_SERVER = """#!/bin/sh
case $1 in --*) exec redis-server "$@";; esac
exec redis-server "$@" --maxclients 77
"""
TEST = """
def test_it(lab_client):
    assert lab_client.config_get("maxclients") == {"maxclients": "77"}
"""


def write_program(path, text="#!/bin/sh\necho Redis server v=1.2.3\n"):
    path.parent.mkdir(exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(0o755)
    return str(path)


def run(*command, **variables):
    environment = os.environ | {"PYTHONPATH": str(ROOT)} | variables
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def is_marked(lab):
    return lab.client(decode_responses=True).config_get("maxclients") == {"maxclients": "77"}


@pytest.mark.parametrize(
    ("name", "file"),
    [
        ("./redis-server", "redis-server"),
        (Path("./redis-server"), "redis-server"),
        ("bin/redis-server", "bin/redis-server"),
        ("../elsewhere/redis-server", "../elsewhere/redis-server"),
        ("~/redis-server", "../home/redis-server"),
    ],
)
def test_a_path_names_its_file_from_any_folder(here, monkeypatch, name, file):
    write_program(here / file)
    servers = [real_server(name)]
    if isinstance(name, str):
        monkeypatch.setenv("REDISLAB_SERVER", name)
        servers.append(real_server())
    monkeypatch.chdir("/")
    for server in servers:
        assert server.release == (1, 2, 3)
        assert (here / file).samefile(server.path)


def test_a_link_keeps_its_name(here):
    (here / "redis-server").symlink_to(write_program(here / "redis-check-rdb"))
    assert real_server("./redis-server").path == str(here / "redis-server")


def test_a_relative_folder_on_the_path_gives_absolute_programs(here, monkeypatch):
    server, proxy = (write_program(here / "bin" / x) for x in ("redis-server", "nutcracker"))
    monkeypatch.setenv("PATH", "bin")
    assert (real_server().path, real_server("redis-server").path) == (server, server)
    assert real_proxy() == proxy


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("./redis-server", "project/redis-server', and that program was not found: No such file"),
        ("./notes", "project/notes', and that file is not executable"),
        ("../home", "home', and that is a folder"),
        ("mine", r"not found on the PATH\. For the file in this folder, write \./mine"),
        ("missing", r"not found on the PATH\.$"),
        ("~nobody-at-all/x", "was not found: No such file"),
    ],
)
def test_a_program_that_cannot_run_is_refused_with_the_cause(here, name, message):
    write_program(here / "mine")
    (here / "notes").touch()
    with pytest.raises(ProgramMissingError, match=message):
        real_server(name)


def test_an_inherited_variable_starts_at_the_folder_of_the_import(here):
    mine = write_program(here / "redis-server")
    code = "import os, redislab; os.chdir('/'); print(redislab.server_here().path)"
    assert run(sys.executable, "-c", code, REDISLAB_SERVER="./redis-server") == f"{mine}\n"


def test_tools_pass_an_absolute_path_to_processes_in_other_folders(here, monkeypatch):
    mine = str(here / "redis-server")
    assert clients_parser().parse_args(["--server=./redis-server"]).server == mine
    monkeypatch.setenv("REDISLAB_SERVER", "./redis-server")
    assert _kernel_environment(here)["REDISLAB_SERVER"] == mine


@pytest.mark.integration
@pytest.mark.parametrize("variable", ["SERVER", "REDISLAB_SERVER"])
def test_make_exports_an_absolute_path(here, variable):
    (here / "Makefile").write_text(
        f'{(ROOT / "Makefile").read_text("utf-8")}\nshow:\n\t@echo "$$REDISLAB_SERVER"\n', "utf-8"
    )
    expected = {"./a b/x": f"{here}/./a b/x"} | {x: x for x in ("pip", "/a b/x", "~/x")}
    for value, exported in expected.items():
        command = ["make", "-s", "show", *[f"SERVER={value}"] * (variable == "SERVER")]
        assert run(*command, MAKEFLAGS="", **{variable: value}) == f"{exported}\n"


@pytest.mark.redis
def test_a_lab_and_a_deployment_keep_their_program_in_another_folder(here, monkeypatch):
    write_program(here / "redis-server", MARKED_SERVER)
    with (
        SingleLab(world="redis", program="./redis-server") as lab,
        Deployment("single", "redis", program="./redis-server") as deployment,
    ):
        monkeypatch.chdir("../elsewhere")
        lab.restart(*lab.nodes)
        deployment.reset(seed=1)
        assert is_marked(lab)
        assert is_marked(deployment.lab)


@pytest.mark.redis
def test_up_runs_the_file_and_reads_its_settings_from_here(here, capfd):
    write_program(here / "redis-server", MARKED_SERVER)
    (here / "my.conf").write_text("hz 33\n", encoding="utf-8")
    options = ["single", "--server=./redis-server", "--config=include=my.conf"]
    ask = 'redis-cli -u "$REDIS_URL" config get'
    script = f"{ask} maxclients; {ask} hz"
    assert cli.main(["up", *options, "--", "sh", "-c", script]) == 0
    assert capfd.readouterr().out.split() == ["maxclients", "77", "hz", "33"]


@pytest.mark.redis
@pytest.mark.parametrize(
    ("arguments", "variables"),
    [
        ("--redislab-server=./redis-server", {}),
        ("--redislab-server=./redis-server --redislab-env=URL -p xdist -n1", {}),
        ("--redislab-world=redis", {"REDISLAB_SERVER": "./redis-server"}),
        ("--redislab-world=redis -p xdist -n1", {"REDISLAB_SERVER": "./redis-server"}),
    ],
)
def test_pytest_runs_the_file_after_a_conftest_has_changed_the_folder(here, arguments, variables):
    write_program(here / "redis-server", MARKED_SERVER)
    (here / "conftest.py").write_text("import os; os.chdir('/')", encoding="utf-8")
    (here / "test_it.py").write_text(TEST, encoding="utf-8")
    plugin = "-p redislab.testing --disable-plugin-autoload --redislab-topology=single"
    output = run(
        sys.executable, "-m", "pytest", str(here), *f"{plugin} {arguments}".split(), **variables
    )
    assert "1 passed" in output


@pytest.mark.redis
def test_run_pytest_starts_at_the_notebooks_folder(here):
    write_program(here / "redis-server", MARKED_SERVER)
    page = Page()
    page.run(TEST)
    options = "--redislab-server=./redis-server --redislab-topology=single"
    assert run_pytest(page.cells.names["test_it"], options).passed == ("test_it",)
