"""Check what the lessons of chapter 2 say about Redis against a real server."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from redislab import ReplicationLab, SentinelLab, SingleLab
from tests.conventions.source_files import ROOT
from tests.procedures.changing import REWRITING, info
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.redis

INCR_FILE = "appendonlydir/appendonly.aof.1.incr.aof"


def wait_for_sync(lab):
    lab.wait_until(lambda state: state.linked and state.in_sync, timeout=20)


@on_every_server()
def test_wait_covers_only_the_writes_of_its_own_connection():
    with ReplicationLab(world="redis", replicas=1) as lab:
        master, replica = lab.nodes.values()
        writer = lab.client(master)
        wait_for_sync(lab)
        lab.pause(replica)
        writer.set("city", "Lyon")
        assert lab.exchange(b"WAIT 1 50\r\n", master) == b":1\r\n"
        assert writer.wait(1, 50) == 0
        assert writer.get("city") == b"Lyon"


@on_every_server()
def test_replica_answers_loading_during_a_full_resync():
    config = {"key-load-delay": 2000, "loading-process-events-interval-bytes": 1024}
    with ReplicationLab(world="redis", replicas=1, config=config) as lab:
        master, replica = lab.nodes.values()
        lab.promote(replica)
        lab.client(master).mset({f"user:{number}": "Ada" for number in range(1000)})
        lab.follow(replica, master)
        until(lambda: lab.exchange(b"GET user:1\r\n", replica).startswith(b"-LOADING"))
        until(lambda: lab.exchange(b"GET user:1\r\n", replica).startswith(b"$"))
        assert lab.client(replica).get("user:1") == b"Ada"


@pytest.mark.parametrize(
    ("command", "appendonly", "full_resyncs"),
    [("SHUTDOWN", "no", 1), ("SHUTDOWN SAVE", "no", 0), ("SHUTDOWN SAVE", "yes", 1)],
)
@on_every_server()
def test_restarted_replica_must_load_a_recent_snapshot_for_a_partial_resync(
    command, appendonly, full_resyncs
):
    config = {"save": "", "repl-backlog-size": "16kb", "appendonly": appendonly}
    with ReplicationLab(world="redis", replicas=1, config=config) as lab:
        master, replica = lab.nodes.values()
        client = lab.client(master)
        for _ in range(40):
            client.set("filler", "x" * 5000)
        wait_for_sync(lab)
        # A server refuses to shut down while it writes its first AOF.
        until(lambda: not any(map(info(lab, replica).get, REWRITING)))
        lab.cli(command, replica)
        until(lambda: lab.backend.state(replica.name) != "running")
        client.incr("visits")
        client.config_resetstat()
        lab.restart(replica)
        wait_for_sync(lab)
        assert client.info("stats")["sync_full"] == full_resyncs


@on_every_server()
def test_after_a_failover_only_the_emptied_old_master_needs_a_full_resync():
    with ReplicationLab(world="redis", replicas=2, config={"save": ""}) as lab:
        old_master, new_master, sibling = lab.nodes.values()
        lab.cli("SET city Paris", old_master)
        wait_for_sync(lab)
        lab.kill(old_master)
        lab.promote(new_master)
        client = lab.client(new_master)
        lab.follow(sibling, new_master)
        until(lambda: client.info("stats")["sync_partial_ok"] == 1)
        assert client.info("stats")["sync_full"] == 0
        lab.restart(old_master)
        lab.follow(old_master, new_master)
        until(lambda: client.info("stats")["sync_full"] == 1)


@on_every_server()
def test_aof_shrinks_only_when_the_rewrite_has_ended():
    with SingleLab("redis", config={"appendonly": "yes"}) as lab:
        client = lab.client()
        for _ in range(100):
            client.incr("visits")
        until(lambda: client.info()["aof_buffer_length"] == 0)
        before = client.info()["aof_current_size"]
        _, during = client.pipeline(transaction=False).bgrewriteaof().info().execute()
        assert (during["aof_rewrite_in_progress"], during["aof_current_size"]) == (1, before)
        until(lambda: not client.info()["aof_rewrite_in_progress"])
        assert client.info()["aof_current_size"] < before / 2


@on_every_server()
def test_flushall_overwrites_the_snapshot():
    with SingleLab(world="redis", config={"save": "3600 1"}) as lab:
        lab.cli("SET city Paris")
        lab.cli("SAVE")
        assert b"Paris" in lab.files()["dump.rdb"]
        lab.cli("FLUSHALL")
        assert b"Paris" not in lab.files()["dump.rdb"]


@on_every_server()
def test_damaged_value_in_an_aof_is_loaded_without_an_error():
    with SingleLab(world="redis", config={"appendonly": "yes", "appendfsync": "always"}) as lab:
        lab.cli("SET city Paris")
        lab.cli("SET country France")
        lab.kill()
        lab.put_files({INCR_FILE: lab.files()[INCR_FILE].replace(b"Paris", b"Pa#is")})
        lab.restart()
        assert lab.client().mget("city", "country") == [b"Pa#is", b"France"]


@on_every_server()
def test_server_with_appendonly_ignores_a_snapshot_and_overwrites_it_at_shutdown():
    with SingleLab(world="redis", config={"appendonly": "yes"}) as lab:
        lab.cli("SET city Paris")
        lab.cli("SAVE")
        snapshot = lab.files()["dump.rdb"]
        lab.kill()
        lab.restart(wipe=True)
        lab.kill()
        lab.put_files({"dump.rdb": snapshot})
        lab.restart()
        assert lab.client().dbsize() == 0
        assert b"Paris" in lab.files()["dump.rdb"]
        lab.cli("CONFIG SET save '3600 1'")  # the default has such rules
        lab.exchange(b"SHUTDOWN\r\n")
        until(lambda: b"Paris" not in lab.files()["dump.rdb"])


@on_every_server()
def test_shutdown_aborts_a_background_save():
    with SingleLab(world="redis", config={"save": "", "rdb-key-save-delay": 5_000_000}) as lab:
        lab.cli("SET city Paris")
        lab.exchange(b"BGSAVE\r\nSHUTDOWN\r\n")
        lab.wait_until(lambda state: not state.node.up, timeout=10)
        assert "There is a child saving an .rdb. Killing it!" in lab.log()
        assert "dump.rdb" not in lab.files()


@on_every_server()
def test_crash_before_config_rewrite_loses_the_writes_in_a_new_aof():
    with SingleLab(world="redis", config={"appendonly": "no"}) as lab:
        lab.cli("SET city Paris")
        lab.cli("SAVE")
        lab.cli("CONFIG SET appendonly yes")
        until(lambda: "aof_rewrite_in_progress:0" in lab.cli("INFO persistence"))
        lab.cli("SET city Rome")
        until(lambda: any(b"Rome" in data for data in lab.files().values()))
        lab.kill()
        lab.restart()
        assert lab.client().get("city") == b"Paris"


@on_every_server()
def test_master_that_restarts_empty_wipes_a_replica_that_still_follows_it():
    with ReplicationLab(world="redis", replicas=1, config={"save": ""}) as lab:
        master, replica = lab.nodes.values()
        lab.client(master).set("city", "Paris")
        until(lambda: lab.cli("GET city", replica) == '"Paris"')
        lab.kill(master)
        lab.restart(master)
        until(lambda: lab.cli("GET city", replica) == "(nil)")
        assert lab.client(replica).dbsize() == 0


def lesson_text(name):
    path = ROOT / f"notebooks/02-replication/{name}.ipynb"
    cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
    return "\n".join("".join(cell["source"]) for cell in cells)


@on_every_server()
def test_plain_redis_py_reads_from_replicas_and_falls_back_to_the_master(caplog):
    code = re.search(r"(?s)```python\n(import logging.*?)```", lesson_text("read-write-split"))[1]
    with ReplicationLab("redis", replicas=2, config={"replica-serve-stale-data": "no"}) as lab:
        master, *replicas = lab.nodes.values()
        for number, node in enumerate(lab.nodes.values(), 1):
            code = code.replace(f'"10.0.0.{number}", 6379', f'"{node.host}", {node.port}')
        assert "10.0.0" not in code
        program = {}
        exec(code, program)
        wait_for_sync(lab)

        def hits(node):
            return lab.client(node).info("stats")["keyspace_hits"]

        def assert_fallback(error):
            caplog.clear()
            assert program["read"]("user:1") == b"Ada"
            assert error in caplog.text

        assert {program["read"]("user:1") for _ in range(50)} == {b"Ada"}
        assert hits(master) == caplog.text.count("from the master") < min(map(hits, replicas))
        for replica in replicas:
            lab.cli("CONFIG SET masterauth wrong", replica)
            lab.cli("CLIENT KILL TYPE master", replica)
        assert_fallback("Link with MASTER is down")
        for fault, error in ((lab.pause, "Timeout"), (lab.kill, "from the master")):
            for replica in replicas:
                fault(replica)
            assert_fallback(error)
        for client in (program["master"], *program["replicas"]):
            client.close()


@on_every_server(always=[VALKEY])
def test_the_listed_defaults_hold_except_for_valkeys_backlog(advice_server):
    text = lesson_text("how-replicas-sync") + lesson_text("persistence")
    lists = re.findall(r"(?s)defaults in Redis 7.0:\n\n```text\n(.*?)```", text)
    listed = dict(re.findall(r"(?m)^(?!dir )([a-z-]+) (.*)", "".join(lists)))
    assert {"repl-timeout", "appendfsync"} < set(listed)
    if advice_server == VALKEY:
        listed["repl-backlog-size"] = "10mb"
    with SingleLab("redis") as default, SingleLab("redis", config=listed) as configured:
        assert default.client().config_get(*listed) == configured.client().config_get(*listed)


@on_every_server(always=[REDIS_8])
def test_newer_replicas_buffer_the_writes_during_a_full_resync(advice_server):
    config = {"dual-channel-replication-enabled": "yes"} if advice_server == VALKEY else {}
    with ReplicationLab("redis", replicas=0, config=config) as lab:
        client = lab.client()
        client.set("city", "Paris")
        client.config_set("rdb-key-save-delay", 60_000_000)
        replica = lab.client(lab.add_replica())
        until(lambda: client.info()["rdb_bgsave_in_progress"])
        client.set("large", "x" * 1_000_000)
        holder, field = {
            REDIS_7: (client, "mem_total_replication_buffers"),
            REDIS_8: (replica, "replica_full_sync_buffer_size"),
            VALKEY: (replica, "replicas_repl_buffer_size"),
        }[advice_server]
        until(lambda: holder.info()[field] >= 1_000_000)
        assert replica.info()["master_link_status"] == "down"  # the snapshot is still on its way

        # So only a master that holds the writes itself runs into the limit.
        client.config_set("repl-backlog-size", "16kb")  # a limit below the backlog has no effect
        client.config_set("client-output-buffer-limit", "replica 2mb 0 0")
        for megabytes in range(2, 6):
            client.set("large", "x" * 1_000_000)
            if holder is replica:
                until(lambda size=megabytes * 1_000_000: replica.info()[field] >= size)
        is_dropped = "overcoming of output buffer limits" in lab.log(lab.master)
        assert is_dropped == (advice_server == REDIS_7)
        client.config_set("save", "")


@on_every_server(always=[VALKEY])
def test_only_valkeys_check_aof_rejects_a_healthy_base_file(advice_server):
    with SingleLab("redis", config={"appendonly": "yes"}) as lab:
        folder = lab.client(decode_responses=True).config_get("dir")["dir"]
        command = ["redis-check-aof", f"{folder}/appendonlydir/appendonly.aof.manifest"]
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        assert (done.returncode != 0) == (advice_server == VALKEY), done.stdout


@on_every_server()
def test_bgsave_keeps_the_old_values_and_copies_the_pages_that_change():
    # The values are small, because the child frees the pages of a big one once it is saved.
    write_all = "for key = 1, 10000 do redis.call('SETRANGE', key, 0, ARGV[1]) end"
    with SingleLab(world="redis", config={"save": ""}) as lab:
        (node,), client = lab.nodes.values(), lab.client()
        client.eval(write_all, 0, "a" * 1000)
        client.config_set("rdb-key-save-delay", 300)  # microseconds
        client.pipeline(transaction=False).bgsave().eval(write_all, 0, "b").execute()
        until(lambda: not client.info()["rdb_bgsave_in_progress"], seconds=60)
        assert client.info()["latest_fork_usec"] > 0
        assert client.info()["rdb_last_cow_size"] > 9_000_000  # of 10 MB
        assert client.getrange("1", 0, 1) == b"ba"
        lab.kill(node)
        lab.restart(node)
        until(lambda: not lab.client().info()["loading"])
        assert set(lab.client().mget(range(1, 10_001))) == {b"a" * 1000}


@on_every_server()
def test_replica_hides_an_expired_key_until_its_master_deletes_it():
    with ReplicationLab("redis", replicas=1) as lab:
        master, replica = lab.nodes.values()
        reader = lab.client(replica)
        wait_for_sync(lab)
        lab.client(master).set("code", 1234, ex=2)
        until(lambda: reader.dbsize() == 1)
        lab.pause(master)
        until(lambda: reader.get("code") is None)
        assert reader.dbsize() == 1
        lab.resume(master)
        until(lambda: reader.dbsize() == 0)


@on_every_server()
def test_hybrid_persistence_is_on_and_huge_pages_are_off_by_default():
    with SingleLab("redis") as lab:
        settings = lab.client(decode_responses=True).config_get("aof-use-rdb-*", "disable-thp")
    assert settings == {"aof-use-rdb-preamble": "yes", "disable-thp": "yes"}


@on_every_server()
def test_sentinel_fails_over_a_master_that_cannot_save():
    with SentinelLab("redis", replicas=1, sentinels=1, quorum=1, down_after_ms=1000) as lab:
        old = lab.client("redis-1", decode_responses=True)
        old.set("city", "Paris")
        old.config_set("save", "3600 1")
        snapshot = Path(old.config_get("dir")["dir"], "dump.rdb")
        snapshot.unlink(missing_ok=True)
        snapshot.mkdir()  # so that no file can take its name
        old.bgsave()
        until(lambda: lab.exchange(b"PING\r\n", "redis-1").startswith(b"-MISCONF"))
        until(lambda: any(event.kind == "+switch-master" for event in lab.log_events()))
        lab.client("redis-2").set("city", "Lyon")
        assert (old.info()["role"], old.get("city")) == ("master", "Paris")
        snapshot.rmdir()
        old.save()
        assert old.set("city", "Nice")  # Sentinel demotes it only after it has been up for a while
