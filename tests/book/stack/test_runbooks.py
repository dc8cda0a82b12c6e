"""The runbooks survive a second fault, and what they warn of does lose data.

tests/procedures/stack.py follows each runbook from start to end.
"""

import re
import time

import pytest

from tests.book.stack.deployment import (
    KEYS,
    NEEDS_PROGRAMS,
    PROXY_HOSTS,
    SENTINEL_HOSTS,
    Deployment,
    Result,
    kill_process_group,
)
from tests.book.stack.runbooks import (
    ADMIN_HOST,
    blocks,
    operated_stack,
)
from tests.versions.advice import VALKEY, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS, pytest.mark.timeout(600)]

SHARD, MASTER, REPLICAS = "shard-1", 21, (24, 27)
SWITCHOVER, _, _, RESET = blocks("Planned switchover")
BACK_UP, PLAN_RESTORE, *_ = blocks("Back up and restore")


@pytest.fixture
def operator():
    with operated_stack(slow=False) as started:
        yield started


def is_fenced(stack):
    with stack.client(MASTER) as client:
        return client.config_get("min-replicas-to-write") == {"min-replicas-to-write": "99"}


def test_the_script_refuses_bad_arguments_and_fails_on_a_stack_that_is_down(tmp_path):
    with Deployment(tmp_path) as stack:
        for status, arguments in [
            *[(2, line) for line in ("", "help", "switchover", "switchover shard-4", "servers")],
            (1, "switchover shard-1"),
            (1, "backup new"),
            (1, "plan-restore shard-1 new"),
            (2, "add-password servers proxy"),
            (2, "add-password servers admin"),  # with no password on stdin
        ]:
            result = stack.run(ADMIN_HOST, "stack-admin.sh", *arguments.split())
            assert (result.status, result.output[:15]) == (status, "stack-admin.sh:"), arguments
        result = stack.run(ADMIN_HOST, "stack-admin.sh", "status")
        assert (result.status, result.output.count("PROBLEM")) == (1, len(stack.ports))


@on_every_server(in_ci=[VALKEY])
def test_the_check_fails_if_a_shard_refuses_writes_or_cannot_fail_over(operator):
    stack = operator.stack

    def expect_problems(*problems):
        result = operator.status()
        assert result.status == 1
        assert [each for each in problems if each not in result.output] == [], result

    def refuses(host, reason):
        return f":{stack.ports[host]} refuses writes: {reason}"

    operator.settle()
    file = stack.path(12, "nutcracker.yml")
    text = file.read_text()
    file.write_text(re.sub(".* shard-3\n", "", text))
    stack.start(12)
    expect_problems("send the same keys to different servers")
    file.write_text(text.replace(" shard-3\n", " shard3\n"))
    stack.start(12)
    stack.ask(31, "SENTINEL", "MONITOR", "shard-4", *stack.address(23), 2)
    stack.ask(32, "SENTINEL", "SET", SHARD, "down-after-milliseconds", 86400000)
    stack.ask(24, "CONFIG", "SET", "repl-ping-replica-period", 1000000000)
    stack.ask(24, "ACL", "SETUSER", "exporter", ">second")
    stack.ask(MASTER, "CONFIG", "SET", "masterauth", "wrong")
    expect_problems(
        "the masterauth of {}:{} is rejected by".format(*stack.address(MASTER)),
        f":{stack.ports[11]} has the Sentinels' names",
        f":{stack.ports[12]} doesn't have the Sentinels' name for shard-3.",
        "monitors shard-4, which",
        "still has down-after-milliseconds",
        "still has repl-ping-replica-period",
        "two passwords for exporter",
    )
    stack.ask(31, "SENTINEL", "REMOVE", "shard-4")
    file.write_text(text)
    stack.start(12)

    stack.ask(21, "ACL", "SETUSER", "default", "-@write")
    stack.ask(22, "SETRANGE", "big", 20_000_000, "x")
    stack.ask(22, "CONFIG", "SET", "maxmemory", int(stack.ask(22, "INFO")["used_memory"] * 1.03))
    for host in REPLICAS:
        stack.ask(host, "CONFIG", "SET", "replica-priority", 0)
    expect_problems(refuses(11, "NOPERM"), "95% of maxmemory", f"no replica to promote in {SHARD}")

    stack.kill(*REPLICAS, 26, 29)  # or a failover would repair shard-3
    stack.ask(22, "CONFIG", "SET", "maxmemory", 1)
    (stack.root(23) / "var/lib/redis/dump.rdb").mkdir()
    stack.ask(23, "BGSAVE")
    until(lambda: stack.ask(23, "INFO")["rdb_last_bgsave_status"] == "err")
    expect_problems(refuses(21, "NOREPLICAS"), refuses(22, "OOM"), refuses(23, "MISCONF"))


def test_a_switchover_succeeds_only_when_writes_do(operator):
    stack = operator.stack
    # If the failover outlasts the pause, the script waits for the full sync.
    script = stack.path(ADMIN_HOST, "stack-admin.sh")
    script.write_text(script.read_text().replace("PAUSE 4500", "PAUSE 1"))
    for host in REPLICAS:
        stack.ask(host, "CONFIG", "SET", "repl-diskless-sync-delay", 12)
    running = operator.spawn(SWITCHOVER, SHARD=SHARD)
    until(lambda: stack.ask(MASTER, "PUBLISH", "news", 1) or stack.is_replica(MASTER))
    assert Result(running, seconds=120).ok
    assert all(stack.ask(proxy, "SET", key, 1) for proxy in PROXY_HOSTS for key in KEYS)
    assert stack.ask(operator.master(SHARD), "INFO")["sync_full"]
    assert operator.finish().lost == 0

    for host in (25, 28):
        stack.ask(host, "CONFIG", "SET", "maxmemory", 1)
    assert "isn't ready: OOM" in operator.retry(SWITCHOVER, status=1, SHARD="shard-2").output


class TestSecondFault:
    def test_steps_that_would_do_harm_are_refused(self, operator):
        stack, folder = operator.stack, operator.stack.folder
        assert not operator.run(BACK_UP, FOLDER=folder).ok, "the folder exists"
        operator.step(BACK_UP, FOLDER=folder / "backup")
        file = folder / "backup" / f"{SHARD}.rdb"
        settings = stack.path(ADMIN_HOST, "admin.env")
        grown = folder / "grown.env"
        grown.write_text(settings.read_text().replace("shard-3'", "shard-3 shard-4'"))
        for _ in ("today's backup", "one of release 1.0"):
            planned = operator.step(PLAN_RESTORE, SHARD=SHARD, FOLDER=file.parent)
            assert re.search(r"was saved on 2\d{3}-", planned.output), planned
            planned = operator.run(PLAN_RESTORE, SHARD=SHARD, FOLDER=file.parent, SETTINGS=grown)
            assert "is a backup of shard-1 shard-2 shard-3, but" in planned.output
            (file.parent / "SHARDS").unlink(missing_ok=True)
        file.write_bytes(file.with_stem("shard-2").read_bytes())
        planned = operator.run(PLAN_RESTORE, SHARD=SHARD, FOLDER=file.parent)
        assert "isn't the file that the backup saved" in planned.output
        file.write_bytes(file.read_bytes()[:-20])
        assert "damaged" in operator.run(PLAN_RESTORE, SHARD=SHARD, FOLDER=file.parent).output

        stack.hang(24)
        assert "fewer than two replicas" in operator.run(SWITCHOVER, SHARD=SHARD).output
        assert not is_fenced(stack)
        stack.kill(24, 31, 32)
        assert "no majority" in operator.run(SWITCHOVER, SHARD=SHARD).output
        stack.start(24, 31, 32)
        assert (operator.finish().lost, operator.master(SHARD)) == (0, MASTER)

    def test_an_interrupted_switchover_loses_nothing_and_is_reported(self, operator):
        script = operator.spawn(SWITCHOVER, SHARD=SHARD)
        log = operator.stack.root(31) / "var/log/redis/redis-sentinel.log"
        until(lambda: "+try-failover" in log.read_text(), "no failover")
        kill_process_group(script)
        until(lambda: operator.stack.is_replica(MASTER))
        assert "min-replicas-to-write 99" in operator.status().output
        operator.step(RESET)
        assert operator.finish().lost == 0

    def test_a_master_that_crashes_during_a_switchover_loses_nothing(self, operator):
        script = operator.spawn(SWITCHOVER, SHARD=SHARD)
        until(lambda: is_fenced(operator.stack))
        operator.crash(MASTER)
        until(lambda: operator.master(SHARD) != MASTER, "no failover", seconds=90)
        operator.stack.start(MASTER)
        Result(script, seconds=120)
        assert operator.finish().lost == 0

    def test_the_check_reports_sentinels_that_cannot_log_in(self, operator):
        stack = operator.stack
        for host in (MASTER, *REPLICAS):
            stack.ask(host, "ACL", "SETUSER", "sentinel", "resetpass", ">other")
            stack.ask(host, "CLIENT", "KILL", "USER", "sentinel")
        for host in SENTINEL_HOSTS:
            stack.ask(host, "SENTINEL", "CONFIG", "SET", "sentinel-pass", "other")
            stack.kill(host)
            stack.start(host)

        def reports_both():
            result = operator.status()
            counts = [result.output.count(each) for each in (f"master of {SHARD}, or", "NOQUORUM")]
            return (not result.ok and counts == [3, 9]) or time.sleep(4)

        assert until(reports_both, lambda: operator.status().output, seconds=60)


class TestWarnings:
    def test_a_bare_sentinel_failover_loses_writes(self, operator, record_property):
        # A proxy that misses the call writes to the old master until its timer runs.
        operator.stack.fault(11, "ssh-fails")
        operator.stack.ask(31, "SENTINEL", "FAILOVER", SHARD)
        until(lambda: operator.master(SHARD) != MASTER, "no failover")
        writes = operator.finish()
        record_property("writes", str(writes))
        assert writes.lost
