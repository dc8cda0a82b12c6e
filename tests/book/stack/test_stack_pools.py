"""The runbooks for any twemproxy pool work as written, on real servers without replicas."""

import contextlib
import re
import shutil

import pytest
import redis

from tests.book.stack.deployment import ADMIN_PASSWORD, NEEDS_PROGRAMS, PROXY_HOSTS, SENTINEL_HOSTS
from tests.book.stack.pools import (
    DATA,
    NEW,
    OLD,
    PROXY,
    addresses,
    edit_pool,
    fill,
    run,
    run_on_proxies,
    started_pool,
    take_snapshot,
    wrong_keys,
)
from tests.book.stack.runbooks import blocks, copied_keys, printed_variables
from tests.versions.advice import REDIS_7, VALKEY, on_every_server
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
    unchecked = run(pool, restore, host=21, SNAPSHOT=file, **roles | {"SNAPSHOT_SUM": ""})
    assert (unchecked.ok, "SNAPSHOT_SUM is empty" in unchecked.output) == (False, True), unchecked
    result = run(pool, restore, host=21, SNAPSHOT=file, CLIENTS_PASSWORD="", **roles)
    assert (result.ok, result.output.count("Not checked")) == (True, 2), result
    assert until(version) == "backup"


@on_every_server(in_ci=[VALKEY])
def test_a_backup_keeps_a_fields_ttl_and_never_changes_an_earlier_one(pool, advice_server):
    back_up, plan, _, restore, *_ = blocks("Back up and restore")
    pool.start(*SENTINEL_HOSTS)
    for host in OLD:
        pool.ask(host, "CONFIG", "SET", "repl-diskless-sync-delay", 0)
    pool.ask(21, "HSET", "hash", "field", "value")
    if advice_server != REDIS_7:  # which has no TTL for a field
        pool.ask(21, "HEXPIRE", "hash", 3600, "FIELDS", 1, "field")
    folder = pool.folder / "backup"
    assert (result := run(pool, back_up, FOLDER=folder)).ok, result
    files = {file: file.read_bytes() for file in folder.iterdir()}
    pool.ask(21, "DEL", "hash")
    assert not run(pool, back_up, FOLDER=folder).ok
    assert {file: file.read_bytes() for file in folder.iterdir()} == files

    roles = printed_variables(run(pool, plan, SHARD="shard-1", FOLDER=folder).output)
    roles |= {"REPLICAS": addresses(pool, 27), "SNAPSHOT": folder / "shard-1.rdb"}
    assert (result := run(pool, restore, host=21, **roles)).ok, result
    assert pool.ask(21, "HGET", "hash", "field") == "value"
    if advice_server != REDIS_7:
        assert pool.ask(21, "HTTL", "hash", "FIELDS", 1, "field")[0] > 0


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
