"""The runbooks for any twemproxy pool work as written, on real servers without replicas."""

import contextlib
import os
import re
import shutil
import signal
from pathlib import Path

import pytest

from redislab.worlds.real.ports import free_port
from tests.book.stack.deployment import ADMIN_PASSWORD, NEEDS_PROGRAMS, PASSWORD, Deployment
from tests.book.stack.runbooks import blocks
from tests.procedures.harness import EXISTING_KEYS
from tests.versions.advice import REDIS_8, VALKEY, on_every_server

pytestmark = [pytest.mark.integration, *NEEDS_PROGRAMS]

PROXY, OLD, NEW = 11, (21, 22, 23), 24
AWKWARD_KEYS = [b"%d \"a'\\ & $b\n\x00\xff" % number for number in range(30)]
DATA = EXISTING_KEYS | dict.fromkeys([*AWKWARD_KEYS, "NULL"], "x")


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
    text = " && ".join(f"{{\n{step}}}" for step in (*blocks("Any twemproxy pool"), *steps))
    ports = {"22121": pool.ports[PROXY], "22122": free_port(), "22223": free_port()}
    text = pool.with_local_paths(host, re.sub("|".join(ports), lambda m: str(ports[m[0]]), text))
    logins = {"ADMIN_USER": "admin", "ADMIN_PASSWORD": ADMIN_PASSWORD, "CLIENTS_PASSWORD": PASSWORD}
    return pool.run(host, Path(shutil.which("bash")), "-c", text, **logins, **variables)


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
    fill(pool)
    edit_pool(pool, r"\Z", f"    - {addresses(pool, NEW)}:1 shard-4\n")
    steps = blocks("Add a shard to a data store")
    return run(pool, *steps, NODE=addresses(pool, NEW), OLD=addresses(pool, *OLD))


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
    assert not run(pool, "check_writes\n").ok


@on_every_server(in_ci=[VALKEY])
def test_a_new_shard_gets_its_keys_with_their_ttls_and_leaves_no_orphans(pool):
    result = add_a_shard(pool)
    assert result.ok, result
    assert has_all_data(pool)
    assert pool.ask(NEW, "EXISTS", *AWKWARD_KEYS)
    assert all(pool.ask(PROXY, "TTL", key) > 0 for key in AWKWARD_KEYS)
    assert sum(pool.ask(host, "EXISTS", *DATA) for host in (*OLD, NEW)) == len(DATA)


@on_every_server(in_ci=[REDIS_8])
def test_adding_a_shard_stops_in_time_if_keys_move_between_the_old_shards(pool):
    edit_pool(pool, "ketama", "modula")
    result = add_a_shard(pool)
    assert not result.ok
    assert '"existing:' in result.output
    edit_pool(pool, ".* shard-4\n", "")
    pool.start(PROXY)
    assert has_all_data(pool)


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
