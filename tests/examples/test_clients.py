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


@pytest.mark.node
@pytest.mark.parametrize("world", sweep(["live", "redis"], always=["live"]))
@pytest.mark.parametrize("case", sweep(list(trial.CASES), always=["sentinel-hang"]))
def test_recommended_settings_recover(case, world):
    clients = ONE_PER_LANGUAGE if (case, world) == ("sentinel-hang", "live") else programs.CLIENTS
    build(clients)
    names = [f"{client}/recommended" for client in clients]
    results = trial.run(case, names, f"--world={world}", "--strict")
    assert [name for name in names if results[name]["recovery"] is not None] == names, results
    assert not any(result["applied_twice"] for result in results.values()), results


@pytest.mark.node
def test_a_resent_increment_is_detected():
    build(["ioredis"])
    results = trial.run("url-lost-reply", ["ioredis/default", "ioredis/recommended"])
    assert [result["applied_twice"] for result in results.values()] == [True, False]
    assert [len(result["errors"]) for result in results.values()] == [0, 1]


def test_java_passes_google_java_format_and_checkstyle():
    if not shutil.which("mvn"):
        unavailable("mvn is not installed")
    goals = ["fmt:check", "checkstyle:check"]
    assert programs.run_tool(ROOT / "lint", "mvn", "--batch-mode", "-ntp", *goals) == ""


def test_go_passes_gofmt_and_vet():
    build(["go-redis"])
    folder = programs.SOURCES / "go"
    assert subprocess.check_output(["gofmt", "-d", "."], cwd=folder, text=True) == ""
    assert programs.run_tool(folder, "go", "vet", ".") == ""
