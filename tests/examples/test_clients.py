"""The failover harness works in every language, and Java and Go pass their linters."""

import shutil
import subprocess

import pytest

from benchmarks.clients import programs, trial
from benchmarks.servers import MissingError
from tests.conventions.source_files import ROOT
from tests.examples.running import unavailable
from tests.tiers import sweep

pytestmark = [pytest.mark.integration, pytest.mark.timeout(600)]

ONE_PER_LANGUAGE = ["redis-py", "ioredis", "Lettuce", "go-redis"]


def build(clients):
    try:
        programs.build(clients)
    except MissingError as problem:
        unavailable(str(problem))


def go_problem():
    """Return why this machine's Go can't build the program, or "". Debian's is too old."""
    return programs.run_tool(programs.SOURCES / "go", "go", "list", ".")


@pytest.mark.node
@pytest.mark.parametrize("world", sweep(["live", "redis"]))
@pytest.mark.parametrize("case", sweep(trial.CASES, always=["sentinel-hang"]))
def test_recommended_settings_recover(case, world):
    clients = ONE_PER_LANGUAGE if (case, world) == ("sentinel-hang", "live") else programs.CLIENTS
    if problem := go_problem():
        clients = [client for client in clients if client != "go-redis"]
    build(clients)
    names = [f"{client}/recommended" for client in clients]
    results = trial.run(case, names, f"--world={world}", "--strict")
    assert [name for name in names if results[name]["recovery"] is not None] == names, results
    assert not any(result["applied_twice"] for result in results.values()), results
    if problem:
        pytest.skip(f"only the other clients ran: {problem}")


@pytest.mark.node
def test_a_resent_increment_is_detected():
    build(["ioredis"])
    results = trial.run(
        "url-lost-reply", ["ioredis/default", "ioredis/recommended"], "--world=live"
    )
    assert [result["applied_twice"] for result in results.values()] == [True, False]
    assert [len(result["errors"]) for result in results.values()] == [0, 1]


def test_java_passes_google_java_format_and_checkstyle():
    if not shutil.which("mvn"):
        unavailable("mvn is not installed")
    goals = ["fmt:check", "checkstyle:check"]
    assert programs.run_tool(ROOT / "lint", "mvn", "--batch-mode", "-ntp", *goals) == ""


def test_go_passes_gofmt_and_vet():
    if problem := go_problem():
        pytest.skip(problem)
    folder = programs.SOURCES / "go"
    assert subprocess.check_output(["gofmt", "-d", "."], cwd=folder, text=True) == ""
    assert programs.run_tool(folder, "go", "vet", ".") == ""
