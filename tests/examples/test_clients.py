"""The failover harness works in every language, and Java and Go pass their linters.

The integration tier takes one client of each language through a hung master, and the exhaustive
tier adds the other faults and clients.
"""

import runpy
import subprocess
from contextlib import ExitStack

import pytest
import redis

from benchmarks.clients import programs, trial
from benchmarks.clients.schedules import BATCH_CASES, BATCHES, CASES, Schedule, published_schedules
from redislab import ClusterLab
from redislab.deployment import Deployment
from tests.conventions.source_files import ROOT
from tests.examples.packages import JAVA_LINT_GOALS, JAVA_LINTERS
from tests.installs import not_installed
from tests.prerequisites import skip_or_fail
from tests.tiers import sweep

pytestmark = [pytest.mark.integration, pytest.mark.timeout(600)]

ONE_PER_LANGUAGE = ["redis-py", "ioredis", "Lettuce", "go-redis"]


def require(clients):
    for client in clients:
        if not programs.is_built(client):
            not_installed(f"the program for {client}")


@pytest.mark.node
@pytest.mark.parametrize("world", sweep(["live", "redis"]))
@pytest.mark.parametrize("case", sweep([*CASES, *published_schedules()], always=["sentinel-hang"]))
def test_recommended_settings_recover(case, world):
    clients = ONE_PER_LANGUAGE if (case, world) == ("sentinel-hang", "live") else programs.CLIENTS
    require(clients)
    names = [f"{client}/recommended" for client in clients]
    # The stored results are held to 15 seconds. A test can't be, because its machine may be busy.
    options = [f"--world={world}", *["--strict"] * (case in CASES)]
    [results] = trial.run([Schedule.parse(case)], names, *options, limit=120)
    for name in names:
        result = results[name]
        assert None not in (result["recovery"], result["subscriber"]), (name, result)
        assert not result["applied_twice"], (name, result)
        assert not result["leak"], (name, result)


@pytest.mark.node
def test_a_resent_increment_is_detected():
    require(["ioredis"])
    names = ["ioredis/default", "ioredis/recommended"]
    [results] = trial.run([Schedule.parse("url-lost-reply")], names, "--world=live")
    assert [result["applied_twice"] for result in results.values()] == [True, False]
    assert [bool(result["errors"]) for result in results.values()] == [False, True]


@pytest.mark.node
@pytest.mark.parametrize("batches", sweep(BATCHES, always=["transactions"]))
@pytest.mark.parametrize("case", sweep(BATCH_CASES, always=["cluster-kill"]))
def test_a_client_that_sends_only_batches_recovers(case, batches):
    is_quick = (case, batches) == ("cluster-kill", "transactions")
    clients = ["redis-py", "ioredis"] if is_quick else programs.CLIENTS
    require(clients)
    names = [f"{client}/recommended/{batches}" for client in clients]
    [results] = trial.run([Schedule.parse(case)], names, "--world=redis", limit=120)
    assert [name for name in names if results[name]["recovery"] is None] == []
    twice = {name for name in names if results[name]["applied_twice"]}
    assert twice <= {"redis-py/recommended/pipelines"}  # which its tab says


def test_a_write_with_an_idempotency_key_counts_once_on_a_cluster():
    add_once = runpy.run_path(str(programs.SOURCES / "python" / "add_once.py"))["add_once"]
    with ClusterLab(world="redis", replicas=0) as lab:
        client = lab.client()
        for user in ("ann", "", "a}b{c"):
            for request_id in ("first", "first", "second", "first"):
                add_once(client, user, 5, request_id)
            assert int(client.get(f"{{points:{user}}}")) == 10


def test_redis_py_keeps_no_idle_connection_to_a_demoted_master():
    program = runpy.run_path(str(programs.SOURCES / "python" / "counter.py"))
    with (
        Deployment("replication") as deployment,
        redis.from_url(deployment.url, **program["RECOMMENDED"] | {"socket_timeout": 30}) as client,
    ):

        def roles_in_a_burst():
            with ExitStack() as held:
                callers = [held.enter_context(client.client()) for _ in range(5)]
                return {each.info("replication")["role"] for each in callers}

        assert roles_in_a_burst() == {"master"}
        deployment.faults.switchover()
        with pytest.raises(redis.ReadOnlyError):
            program["increment_or_reconnect"](client, "n")
        assert roles_in_a_burst() == {"master"}


def test_java_passes_google_java_format_and_checkstyle():
    JAVA_LINTERS.require()
    assert programs.run_tool(ROOT / "lint", "mvn", "--batch-mode", "-o", *JAVA_LINT_GOALS) == ""


def test_go_passes_gofmt_vet_and_fix():
    if problem := programs.go_problem():
        skip_or_fail(problem)
    folder = programs.SOURCES / "go"
    assert subprocess.check_output(["gofmt", "-d", "."], cwd=folder, text=True) == ""
    assert programs.run_tool(folder, "go", "vet", ".") == ""
    assert programs.run_tool(folder, "go", "fix", "-diff", ".") == ""
