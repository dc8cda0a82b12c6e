"""The runbooks for any twemproxy pool work as written, on real servers without replicas."""

import contextlib
import re
import shutil

import pytest
import redis

from tests.book.stack.deployment import ADMIN_PASSWORD, NEEDS_PROGRAMS, PROXY_HOSTS
from tests.book.stack.pools import (
    AWKWARD_KEYS,
    CHECK,
    CLEAN_UP,
    DATA,
    MONITOR,
    NEW,
    OLD,
    PROXY,
    addresses,
    edit_pool,
    fill,
    grow,
    run,
    run_on_proxies,
    started_pool,
    take_snapshot,
    wrong_keys,
)
from tests.book.stack.runbooks import blocks, copied_keys
from tests.versions.advice import VALKEY, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS]

ADMIN = {"ADMIN_USER": "admin", "ADMIN_PASSWORD": ADMIN_PASSWORD}


@pytest.fixture
def pool(tmp_path):
    with started_pool(tmp_path) as hosts:
        yield hosts


def has_all_data(pool):
    return wrong_keys(pool) == []


@on_every_server()
def test_named_shards_keep_their_keys_at_a_new_address(pool):
    edit_pool(pool, r" shard-\d", "")
    fill(pool)
    run_on_proxies(pool, *blocks("Name the shards"))
    edit_pool(pool, r"- 127\.0\.0\.\d+", "- 127.0.0.1")
    pool.start(PROXY)
    assert has_all_data(pool)

    # Move a whole shard to another host.
    assert run(pool, "systemctl stop redis-server", host=22).ok
    pool.kill(NEW)
    old, new = (pool.root(host) / "var/lib/redis" for host in (22, NEW))
    shutil.rmtree(new)
    shutil.copytree(old, new)
    pool.start(NEW)
    edit_pool(pool, rf":{pool.ports[22]}:1", f":{pool.ports[NEW]}:1")
    run_on_proxies(pool, blocks("Name the shards")[1])
    assert has_all_data(pool)


@on_every_server()
def test_a_restarted_shard_keeps_its_keys_and_ejection_fails_the_check(pool):
    check, restart, wait = blocks("Restart a shard that has no replica")
    fill(pool)
    assert run(pool, check, SHARD_SERVER=addresses(pool, 22)).ok
    assert run(pool, restart, host=22).ok
    assert run(pool, wait).ok
    assert has_all_data(pool)
    edit_pool(pool, "hosts: false", "hosts: true")
    assert not run(pool, check, SHARD_SERVER=addresses(pool, 22)).ok
    pool.kill(22)
    assert "gave up" in run(pool, wait, WAIT_LIMIT=0).output


@on_every_server(in_ci=[VALKEY])
def test_the_released_blocks_still_add_a_shard_and_warn_that_they_are_withdrawn(pool):
    fill(pool)
    writes = ["HSET a 1", "SADD a", "RPUSH a", "ZADD 0.1 a inf b", "XADD * a 1"]
    others = {f"{write}:{n}": write.split() for write in writes for n in range(20)}
    for key, (command, *values) in others.items():
        script = "redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2))"
        pool.ask(PROXY, "EVAL", script, 1, key, command, *values)
    copied, result = grow(pool), run(pool, CLEAN_UP)
    assert copied.ok, copied
    assert result.ok, result
    warnings = [run(pool, f"{step} > /dev/null").output for step in (MONITOR, CHECK)]
    for output in (copied.output, result.output, *warnings):
        assert "WARNING: this step was withdrawn" in output
    assert "Not checked" not in result.output
    assert {pool.ask(PROXY, "TTL", key) for key in others} == {-1}
    assert "only copy" not in result.output
    assert not any((pool.root(proxy) / "timer-stopped").exists() for proxy in PROXY_HOSTS)
    assert has_all_data(pool)
    assert pool.ask(NEW, "EXISTS", *AWKWARD_KEYS)
    assert all(pool.ask(PROXY, "TTL", key) > 0 for key in AWKWARD_KEYS)
    assert sum(pool.ask(host, "EXISTS", *DATA) for host in (*OLD, NEW)) == len(DATA)
    for way_back in re.findall("To put them back: (.*)", result.output):
        assert run(pool, way_back).ok
    assert sum(pool.ask(host, "EXISTS", *DATA) for host in OLD) == len(DATA)


@on_every_server()
def test_a_sentinel_monitors_a_new_shard_like_the_others(pool):
    pool.start(31)
    for name, host in (("shard-1", NEW), ("shard-4", 22)):
        wrong = run(pool, MONITOR, host=31, NEW_NAME=name, NEW_SHARD=addresses(pool, host))
        assert "already knows" in wrong.output
    file = pool.path(31, "sentinel.conf")
    named = run(pool, MONITOR, host=31, NEW_NAME="shard-4", NEW_SHARD="localhost:1")
    assert (named.ok, "not an IPv4 address" in named.output) == (False, True), named
    assert pool.ask(31, "PING")

    # Sentinel doesn't start without its script.
    script = pool.path(31, "reconfigure-proxies.sh")
    script.chmod(0o644)
    failed = run(pool, MONITOR, host=31, NEW_NAME="shard-4")
    assert (failed.ok, "has restarted" in failed.output) == (False, False), failed
    assert "shard-4" not in file.read_text()
    script.chmod(0o755)
    assert run(pool, MONITOR, host=31, NEW_NAME="shard-4").ok

    def shards():
        with contextlib.suppress(redis.ConnectionError), pool.client(31) as sentinel:
            found = sentinel.sentinel_masters()
            return found["shard-4"]["runid"] and found

    old, *_, new = (shard for _, shard in sorted(until(shards).items()))
    assert new["runid"] == pool.ask(NEW, "INFO")["run_id"]
    for name in ("quorum", "down-after-milliseconds", "failover-timeout", "client-reconfig-script"):
        assert new[name] == old[name]


@on_every_server()
def test_a_replica_stops_although_it_is_writing_its_first_aof(pool):
    fill(pool)
    pool.ask(21, "CONFIG", "SET", "repl-diskless-sync-delay", 0)
    pool.ask(NEW, "CONFIG", "SET", "rdb-key-save-delay", 2 * 10**6 // pool.ask(21, "DBSIZE"))
    # Valkey needs no rewrite if it has the snapshot on disk.
    pool.ask(NEW, "CONFIG", "SET", "repl-diskless-load", "swapdb")
    pool.ask(NEW, "REPLICAOF", *pool.address(21))
    until(lambda: pool.ask(NEW, "INFO")["aof_rewrite_in_progress"])
    stop = blocks("Back up and restore")[2]
    another_shard = {"MASTER": addresses(pool, 22), "REPLICAS": addresses(pool, 23)}
    assert "none of" in run(pool, stop, host=NEW, **another_shard).output
    assert run(pool, stop, host=NEW, MASTER=addresses(pool, 21), CLIENTS_PASSWORD="").ok
    with pytest.raises(redis.ConnectionError):
        pool.ask(NEW, "PING")


@on_every_server(in_ci=[VALKEY])
def test_a_restore_stops_on_the_wrong_host_and_can_be_undone(pool):
    _, _, stop, restore, *_ = blocks("Back up and restore")
    roles = {"MASTER": addresses(pool, 21), "REPLICAS": addresses(pool, NEW)}
    damaged = pool.folder / "damaged.rdb"
    pool.ask(21, "SET", "version", "backup")
    file, roles["SNAPSHOT_SUM"] = take_snapshot(pool, 21)
    damaged.write_bytes(file.read_bytes()[:-20])
    pool.ask(21, "SET", "version", "latest")

    def version():
        with contextlib.suppress(redis.ConnectionError):
            return pool.ask(21, "GET", "version")

    assert "this host is the master" in run(pool, stop, host=21, **roles).output
    assert "isn't the master" in run(pool, restore, host=22, SNAPSHOT=file, **roles).output
    assert "still running" in run(pool, restore, host=21, SNAPSHOT=file, **roles).output
    pool.ask(NEW, "SET", "only-here", 1)
    assert copied_keys(pool, NEW, run(pool, stop, host=NEW, **roles).output) == {"only-here"}
    assert "damaged. Copy" in run(pool, restore, host=21, SNAPSHOT=damaged, **roles).output
    assert version() == "latest"
    printed = run(pool, restore, host=21, SNAPSHOT=file, **roles).output
    assert "\nOK: " in printed
    assert until(version) == "backup"
    [old] = re.findall(r"The old data is in (.*)", printed)
    assert copied_keys(pool, 21, printed) == {"version"}
    # A second run, here without a copy, leaves the first one's alone.
    again = run(pool, restore, host=21, SNAPSHOT=file, SKIP_SAFETY_COPY="yes", **roles).output
    [moved] = re.findall(r"The old data is in (.*/before-restore-.*)", again)
    assert run(pool, restore, host=21, SNAPSHOT=moved, **roles).ok
    undone = run(pool, restore, host=21, SNAPSHOT=old, **roles)
    assert undone.ok, undone
    for source, output in ((file, printed), (old, undone.output)):
        assert re.search(rf"with {source}, from 2\d{{3}}-\S+ \S+ UTC", output), output
    assert until(version) == "latest"
    copied = f'stack_restore {file} "{roles["MASTER"]}" "{roles["REPLICAS"]}"'
    result = run(pool, copied, host=21, CLIENTS_PASSWORD="")
    assert (result.ok, result.output.count("Not checked")) == (True, 3), result
    assert until(version) == "backup"


@on_every_server()
def test_a_cache_server_rejoins_without_stale_values(pool):
    fill(pool)
    edit_pool(pool, ".* shard-2", r"#out\g<0>")
    pool.start(*PROXY_HOSTS)
    with pool.client(PROXY) as client:
        client.mset(dict.fromkeys(DATA, "new"))
    edit_pool(pool, "#out", "")
    steps = blocks("Let a cache server rejoin")
    assert "isn't out of the pool" in run(pool, *steps, STALE=addresses(pool, 21), **ADMIN).output
    assert run(pool, *steps, STALE=addresses(pool, 22), **ADMIN).ok
    assert set(pool.ask(PROXY, "MGET", *DATA)) == {"new", None}
    edit_pool(pool, "ketama", "modula")
    assert run(pool, *steps, STALE=addresses(pool, *OLD), **ADMIN).ok
    assert set(pool.ask(PROXY, "MGET", *DATA)) == {None}
