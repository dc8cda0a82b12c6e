"""The runbooks for any twemproxy pool work as written, on real servers without replicas."""

import contextlib
import os
import re
import signal

import pytest
import redis

from redislab.worlds.real.ports import free_port
from tests.book.stack.deployment import ADMIN_PASSWORD, NEEDS_PROGRAMS, PASSWORD, Deployment, Result
from tests.book.stack.runbooks import RUNBOOKS, blocks, spawn_block
from tests.procedures.harness import EXISTING_KEYS
from tests.versions.advice import REDIS_8, VALKEY, on_every_server
from tests.waiting import until

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS]

PROXY, OLD, NEW = 11, (21, 22, 23), 24
AWKWARD_KEYS = [b"%d \"a'\\ & $b\n\x00\xff" % number for number in range(30)]
DATA = EXISTING_KEYS | dict.fromkeys([*AWKWARD_KEYS, "NULL"], "x")
CHECK, STOP, COPY, START, CLEAN_UP = blocks("Add a shard to a data store")


@pytest.fixture
def pool(tmp_path):
    with Deployment(tmp_path) as hosts:
        for host in (*OLD, NEW):
            with hosts.path(host, "redis.conf").open("a") as file:
                file.write("min-replicas-to-write 0\n")
        hosts.start(*OLD, NEW, PROXY)
        yield hosts
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (hosts.root(PROXY) / "private.yml").exists():
                os.kill(int((hosts.root(PROXY) / "private.pid").read_text()), signal.SIGKILL)


def run(pool, *steps, host=PROXY, **variables):
    """Run blocks in one shell, up to the first that fails."""
    text = " && ".join(f"{{\n{step}}}" for step in steps)
    ports = {22121: pool.ports[PROXY], 22122: free_port(), 22223: free_port()}
    logins = {"ADMIN_USER": "admin", "ADMIN_PASSWORD": ADMIN_PASSWORD, "CLIENTS_PASSWORD": PASSWORD}
    return Result(spawn_block(pool, host, text, ports, **logins, **variables))


def addresses(pool, *hosts):
    return " ".join("{}:{}".format(*pool.address(host)) for host in hosts)


def edit_pool(pool, pattern, replacement):
    file = pool.path(PROXY, "nutcracker.yml")
    file.write_text(re.sub(pattern, replacement, file.read_text()))


def fill(pool):
    """Restart the proxy with its current file, and store `DATA` through it."""
    pool.start(PROXY)
    with pool.client(PROXY) as client:
        for key, value in DATA.items():
            client.set(key, value, ex=3600)


def has_all_data(pool):
    return pool.ask(PROXY, "MGET", *DATA) == list(DATA.values())


def add_a_shard(pool):
    """Follow the runbook up to the first step that fails."""
    node = addresses(pool, NEW)
    if not (result := run(pool, CHECK, STOP, NODE=node)).ok:
        return result
    edit_pool(pool, r"\Z", f"    - {node}:1 shard-4\n")
    return run(pool, COPY, START, CLEAN_UP, NODE=node)


def expect_refusal(pool, reason, servers=(*OLD, NEW)):
    """Assert that adding a shard stops with this reason, before it has changed anything."""

    def state():
        changes = [pool.ask(host, "INFO")["rdb_changes_since_last_save"] for host in servers]
        files = (pool.path(PROXY, "nutcracker.yml"), pool.root(PROXY) / "systemctl.log")
        return changes, [file.read_text() for file in files]

    before = state()
    result = add_a_shard(pool)
    assert not result.ok
    assert re.search(f"Stopped: .*{reason}", result.output), result
    assert state() == before


@on_every_server()
def test_named_shards_keep_their_keys_at_a_new_address(pool):
    edit_pool(pool, r" shard-\d", "")
    fill(pool)
    assert run(pool, *blocks("Name the shards")).ok
    edit_pool(pool, r"- 127\.0\.0\.\d+", "- 127.0.0.1")
    pool.start(PROXY)
    assert has_all_data(pool)


@on_every_server()
def test_a_restarted_shard_keeps_its_keys_and_ejection_fails_the_check(pool):
    check, restart, wait = blocks("Restart a shard that has no replica")
    fill(pool)
    assert run(pool, check, NODE=addresses(pool, 22)).ok
    assert run(pool, restart, host=22).ok
    assert run(pool, wait).ok
    assert has_all_data(pool)
    edit_pool(pool, "hosts: false", "hosts: true")
    assert not run(pool, check, NODE=addresses(pool, 22)).ok
    pool.kill(22)
    assert "gave up" in run(pool, wait, WAIT_LIMIT=0).output


@on_every_server(in_ci=[VALKEY])
def test_a_new_shard_gets_its_keys_with_their_ttls_and_leaves_no_orphans(pool):
    fill(pool)
    result = add_a_shard(pool)
    assert result.ok, result
    assert has_all_data(pool)
    assert pool.ask(NEW, "EXISTS", *AWKWARD_KEYS)
    assert all(pool.ask(PROXY, "TTL", key) > 0 for key in AWKWARD_KEYS)
    assert sum(pool.ask(host, "EXISTS", *DATA) for host in (*OLD, NEW)) == len(DATA)


@on_every_server(in_ci=[REDIS_8])
def test_adding_a_shard_stops_in_time_if_keys_move_between_the_old_shards(pool):
    edit_pool(pool, "ketama", "modula")
    fill(pool)
    result = add_a_shard(pool)
    assert not result.ok
    assert "would lose keys" in result.output, result
    assert not run(pool, CLEAN_UP, NODE=addresses(pool, NEW)).ok
    # The way back, which leaves copies on the new server that will go stale.
    edit_pool(pool, ".* shard-4\n", "")
    assert run(pool, "systemctl start nutcracker\n").ok
    assert has_all_data(pool)
    expect_refusal(pool, "isn't empty")


@on_every_server(in_ci=[REDIS_8])
def test_stray_keys_never_replace_current_values_on_a_new_shard(pool):
    fill(pool)
    # The first shard is copied first, so its stale values would win.
    strays = [key for key in DATA if not pool.ask(21, "EXISTS", key)]
    for key in strays:
        pool.ask(21, "SET", key, "stale")
    node = addresses(pool, 21)
    expect_refusal(pool, f"listed in strays-{node}")
    [delete] = re.findall(r"`(pool_unlink .*?)`", RUNBOOKS)
    assert run(pool, delete.replace("HOST:PORT", node) + "\n").ok
    assert (result := add_a_shard(pool)).ok, result
    assert pool.ask(NEW, "EXISTS", *strays)
    assert has_all_data(pool)


@pytest.mark.exhaustive(repeats="test_stray_keys_never_replace_current_values_on_a_new_shard")
@on_every_server(in_ci=[])
def test_a_dead_shard_stops_the_addition_of_another(pool):
    fill(pool)
    pool.kill(22)
    expect_refusal(pool, f"{addresses(pool, 22)} accepts no writes", servers=(21, 23, NEW))
    pool.start(22)
    assert (result := add_a_shard(pool)).ok, result
    assert has_all_data(pool)


@on_every_server(in_ci=[VALKEY])
def test_a_restore_stops_on_the_wrong_host_and_can_be_undone(pool):
    _, _, stop, restore, *_ = blocks("Back up and restore")
    roles = {"MASTER": addresses(pool, 21), "REPLICAS": addresses(pool, NEW)}
    snapshot, damaged = pool.root(21) / "var/lib/redis/dump.rdb", pool.folder / "damaged.rdb"
    pool.ask(21, "SET", "version", "backup")
    pool.ask(21, "SAVE")
    file = snapshot.rename(pool.folder / "shard-1.rdb")
    damaged.write_bytes(file.read_bytes()[:-20])
    pool.ask(21, "SET", "version", "latest")

    def version():
        with contextlib.suppress(redis.ConnectionError):
            return pool.ask(21, "GET", "version")

    assert "this host is the master" in run(pool, stop, host=21, **roles).output
    assert "isn't the master" in run(pool, restore, host=22, FILE=file, **roles).output
    assert "still running" in run(pool, restore, host=21, FILE=file, **roles).output
    assert run(pool, stop, host=NEW, **roles).ok
    assert "damaged. Copy" in run(pool, restore, host=21, FILE=damaged, **roles).output
    assert version() == "latest"
    printed = run(pool, restore, host=21, FILE=file, **roles).output
    assert until(version) == "backup"
    [old] = re.findall(r"The old data is in (.*)", printed)
    assert run(pool, restore, host=21, FILE=old, **roles).ok
    assert until(version) == "latest"


@on_every_server()
def test_a_cache_server_rejoins_without_stale_values(pool):
    fill(pool)
    edit_pool(pool, ".* shard-2", r"#out\g<0>")
    pool.start(PROXY)
    with pool.client(PROXY) as client:
        client.mset(dict.fromkeys(DATA, "new"))
    edit_pool(pool, "#out", "")
    assert run(pool, *blocks("Let a cache server rejoin"), STALE=addresses(pool, 22)).ok
    assert set(pool.ask(PROXY, "MGET", *DATA)) == {"new", None}
