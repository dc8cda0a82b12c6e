"""The runbooks survive a second fault, and what they warn of does lose data.

tests/procedures/stack.py follows each runbook from start to end.
"""

import re
import shutil
import time

import pytest

from tests.book.stack.deployment import (
    KEYS,
    NEEDS_PROGRAMS,
    PASSWORD,
    PROXY_HOSTS,
    SENTINEL_HOSTS,
    Deployment,
    Result,
    kill_process_group,
)
from tests.book.stack.runbooks import (
    ADMIN_HOST,
    blocks,
    copied_keys,
    operated_stack,
    printed_variables,
)
from tests.versions.advice import VALKEY, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS, pytest.mark.timeout(600)]

SHARD, MASTER, REPLICAS = "shard-1", 21, (24, 27)
SWITCHOVER, _, _, RESET = blocks("Planned switchover")
# The withdrawn blocks of "Lost quorum", as release 1.1 printed them.
COPY, START_SENTINEL, REJOIN = "stack_copy_server", "systemctl start redis-sentinel", "stack_rejoin"
FORCE_FAILOVER = """\
# sentinel> PUBLISH __sentinel__:hello <message>
# sentinel> SENTINEL FAILOVER <shard>
stack-admin.sh force-failover "$SHARD"
"""
MOVE = 'move-shard.sh "$SHARD" "$IP" "$PORT"'
REFUSALS = "TestSecondFault::test_steps_that_would_do_harm_are_refused"
RELEASED_BLOCKS = "TestSecondFault::test_the_released_blocks_still_force_a_failover_and_warn"
ANY_REPLICA = f"{FORCE_FAILOVER.rstrip()} --any-replica"
BACK_UP, PLAN_RESTORE, *_ = blocks("Back up and restore")


@pytest.fixture
def operator():
    with operated_stack(slow=False) as started:
        yield started


def is_fenced(stack):
    with stack.client(MASTER) as client:
        return client.config_get("min-replicas-to-write") == {"min-replicas-to-write": "99"}


def wait_for_the_end_of_the_failover(stack):
    """Until then, the Sentinel would reconfigure a returning replica at once."""
    log = stack.root(33) / "var/log/redis/redis-sentinel.log"
    until(lambda: "+switch-master" in log.read_text(), "the failover did not end")


def wait_until_the_replicas_are_too_old(stack):
    """Sentinel tolerates ten times down-after-milliseconds."""

    def link_down_s(host):
        return stack.ask(host, "INFO").get("master_link_down_since_seconds", 0)

    until(lambda: min(map(link_down_s, REPLICAS)) > 60 or time.sleep(1), seconds=90)


def move_proxies(operator, printed):
    operator.step(MOVE, *PROXY_HOSTS, **printed_variables(printed))
    operator.expect_writes()


def test_the_script_refuses_bad_arguments_and_fails_on_a_stack_that_is_down(tmp_path):
    with Deployment(tmp_path) as stack:
        for status, arguments in [
            *[(2, line) for line in ("", "help", "switchover", "switchover shard-4", "servers")],
            (2, "force-failover shard-1 --all"),
            (1, "switchover shard-1"),
            (1, "force-failover shard-1"),
            (1, "backup new"),
            (1, "plan-restore shard-1 new"),
            (2, "add-password servers proxy"),
            (2, "add-password servers admin"),  # with no password on stdin
        ]:
            result = stack.run(ADMIN_HOST, "stack-admin.sh", *arguments.split())
            assert (result.status, result.output[:15]) == (status, "stack-admin.sh:"), arguments
        assert "force-failover" not in stack.run(ADMIN_HOST, "stack-admin.sh", "help").output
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
    expect_problems(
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
        assert "fails over by itself" in operator.run(FORCE_FAILOVER, SHARD=SHARD).output
        assert "fails over by itself" in operator.run(ANY_REPLICA, SHARD=SHARD).output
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
        kept = operator.step(FORCE_FAILOVER, SHARD=SHARD, may_skip=["SENTINEL FAILOVER"])
        assert "IP=127.0.0.21 " in kept.output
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

    def test_the_released_blocks_still_force_a_failover_and_warn(self, operator):
        stack = operator.stack
        crashed = operator.crash(31, 32, MASTER)
        operator.step(COPY, *REPLICAS, CLIENTS_PASSWORD=PASSWORD)
        printed = operator.retry(FORCE_FAILOVER, SHARD=SHARD).output
        assert printed.count("WARNING: force-failover was withdrawn") == 1
        move_proxies(operator, printed)
        operator.step(START_SENTINEL, 31, 32)
        copied = operator.step(REJOIN, MASTER).output
        operator.finish()
        assert copied_keys(stack, MASTER, copied) >= set(operator.lost)
        assert operator.master(SHARD) in REPLICAS
        assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())

    @pytest.mark.exhaustive(repeats=RELEASED_BLOCKS)
    def test_two_racks_that_return_at_once_after_the_proxies_moved_lose_nothing(self, operator):
        crashed = operator.crash(31, 32, 24, MASTER)
        printed = operator.retry(FORCE_FAILOVER, status=1, SHARD=SHARD).output
        assert "NOREPLICAS" in printed
        operator.step(MOVE, *PROXY_HOSTS, **printed_variables(printed))
        wait_for_the_end_of_the_failover(operator.stack)
        operator.stack.start(MASTER, 24, 31, 32)
        operator.finish()
        assert all(at < crashed + 1 for at in operator.lost.values())

    @pytest.mark.exhaustive(repeats=REFUSALS)
    @on_every_server(in_ci=[])
    @pytest.mark.parametrize("dead", [(), (MASTER,)], ids=["kept", "promoted"])
    def test_sentinels_that_know_a_later_failover_do_not_overrule_the_survivor(
        self, operator, dead
    ):
        stack = operator.stack
        crashed = operator.crash(31, 32, *dead)
        # They return with the state of a failover to 27 that the survivor has missed.
        for host in (31, 32):
            file = stack.path(host, "sentinel.conf")
            text = re.sub(rf"(config-epoch {SHARD}|current-epoch) \d+", r"\1 5", file.read_text())
            old, new = ("{} {}".format(*stack.address(server)) for server in (MASTER, 27))
            text = text.replace(f"known-replica {SHARD} {new}", f"known-replica {SHARD} {old}")
            file.write_text(text.replace(f"monitor {SHARD} {old}", f"monitor {SHARD} {new}"))
        stack.ask(27, "CONFIG", "SET", "replica-priority", 200)
        with stack.client(33) as sentinel:
            until(lambda: 200 in [x["slave-priority"] for x in sentinel.sentinel_slaves(SHARD)])
        skipped = [] if dead else ["SENTINEL FAILOVER"]
        move_proxies(operator, operator.retry(FORCE_FAILOVER, SHARD=SHARD, may_skip=skipped).output)
        stack.start(31, 32)
        copies = [copied_keys(stack, host, operator.step(REJOIN, host).output) for host in dead]
        operator.finish()
        assert operator.master(SHARD) == (24 if dead else MASTER)
        assert set(operator.lost) <= set().union(*copies)
        assert all(at < crashed + 1 for at in operator.lost.values())

    @pytest.mark.exhaustive(repeats=REFUSALS)
    @on_every_server(in_ci=[])
    def test_a_replica_that_never_finished_a_sync_is_not_promoted(self, operator):
        stack = operator.stack
        operator.crash(31, 32, 24, 27, MASTER)
        shutil.rmtree(stack.root(24) / "var/lib/redis/appendonlydir")
        stack.start(24)
        refused = operator.run(FORCE_FAILOVER, SHARD=SHARD)
        assert f":{stack.ports[24]} has 0 keys, and offset" in refused.output
        assert "never finished a sync" in refused.output
        assert stack.is_replica(24)
        stack.start(MASTER, 27, 31, 32)
        operator.settle()

    def test_a_last_sentinel_that_has_restarted_needs_any_replica(self, operator):
        stack = operator.stack
        crashed = operator.crash(31, 32, 33, MASTER)
        wait_until_the_replicas_are_too_old(stack)
        stack.start(33)
        with stack.client(33) as sentinel:
            until(lambda: sentinel.sentinel_master(SHARD)["is_sdown"])
        assert "NOGOODSLAVE" in operator.run(FORCE_FAILOVER, SHARD=SHARD).output
        result = operator.step(ANY_REPLICA, SHARD=SHARD)
        assert f"{SHARD} 86400000" not in stack.path(33, "sentinel.conf").read_text()
        move_proxies(operator, result.output)
        stack.start(MASTER, 31, 32)
        operator.finish()
        assert all(at < crashed + 1 for at in operator.lost.values())

    @pytest.mark.exhaustive(repeats=RELEASED_BLOCKS)
    def test_a_majority_that_has_restarted_needs_any_replica(self, operator):
        stack = operator.stack
        crashed = operator.crash(31, 32, 33, MASTER)
        wait_until_the_replicas_are_too_old(stack)
        stack.start(32, 33)
        logs = [stack.root(host) / "var/log/redis/redis-sentinel.log" for host in (32, 33)]
        until(lambda: any("abort-no-good-slave" in log.read_text() for log in logs), seconds=90)
        assert "fails over by itself" in operator.run(FORCE_FAILOVER, SHARD=SHARD).output
        move_proxies(operator, operator.retry(ANY_REPLICA, SHARD=SHARD).output)
        stack.start(31, MASTER)
        operator.finish()
        assert operator.master(SHARD) in REPLICAS
        assert all(at < crashed + 1 for at in operator.lost.values())

    @pytest.mark.parametrize("first", [MASTER, 24], ids=["last-master", "last-replica"])
    def test_a_shard_that_dies_during_maintenance_survives_if_the_stale_server_starts_last(
        self, operator, first
    ):
        stack = operator.stack
        stack.kill(27)
        operator.expect_writes()
        crashed = operator.crash(MASTER, 24)
        with stack.client(33) as sentinel:
            until(lambda: sentinel.sentinel_master(SHARD)["is_sdown"])
        stack.start(first)
        listed = f"is the master of {SHARD}"
        until(lambda: listed in operator.status().output or time.sleep(4), seconds=180)
        stack.start(*{27, 24, MASTER} - {first})
        operator.finish()
        assert operator.master(SHARD) == first
        assert all(crashed - 1 < at < crashed + 1 for at in operator.lost.values())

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
