"""Tests that every key goes to the same server as in real nutcracker, also after ejections."""

import asyncio
import subprocess
from random import Random

import pytest

from redislab.ring.placement import Placement
from redislab.ring.servers import Server
from tests.ring.fuzz_placement import fuzz_placements
from tests.ring.nutcracker import (
    Backends,
    Pool,
    free_servers,
    nutcracker_path,
    query_owners,
    run_nutcracker,
)
from tests.ring.placements import KEY_COUNT, SERVER_SETS, find_differences, sample_keys
from tests.tiers import sweep

pytestmark = pytest.mark.nutcracker


@pytest.fixture(scope="module", autouse=True)
def _require_nutcracker():
    nutcracker_path()


@pytest.mark.parametrize(
    "name", sweep(SERVER_SETS, always=["uneven weights", "names", "equals that have fewer points"])
)
def test_placement_matches_nutcracker(name, tmp_path):
    count, found = find_differences(name, tmp_path)
    assert count == 12 * 2 * KEY_COUNT
    assert found == []


@pytest.mark.parametrize("seed", sweep([1, 6], always=[1]))
def test_placement_in_random_pools_matches_nutcracker(seed, tmp_path):
    count, found = fuzz_placements(seed, tmp_path, keys_each=100)
    assert count == 12 * 2 * 100 * 2
    assert found == []


def test_random_distribution_ignores_weights_like_nutcracker():
    servers = free_servers(5, weights=(1, 10, 1000))
    placement = Placement(servers, distribution="random", random=Random(5))
    ours = [servers.index(placement.owner(b"key")) for _ in range(5000)]

    async def query_nutcracker():
        backends = Backends()
        await backends.listen(servers)
        try:
            async with run_nutcracker([Pool(servers, "fnv1a_64", "random")]) as (socket,):
                return await query_owners(socket, [b"key"] * 5000)
        finally:
            backends.close()

    for numbers in (ours, asyncio.run(query_nutcracker())):
        # The expected count is 1000 each, with a standard deviation of 28.
        assert all(850 < numbers.count(number) < 1150 for number in range(5))


@pytest.mark.parametrize("distribution", ["ketama", "modula"])
def test_placement_after_ejection_matches_nutcracker(distribution):
    servers = free_servers(6, weights=(3, 1, 2))
    placement = Placement(servers, distribution=distribution)
    ejected_server = placement.servers[2]
    queried_keys = sample_keys("ejection")
    lost = next(key for key in queried_keys if placement.owner(key) == ejected_server)
    pool = Pool(
        servers,
        "fnv1a_64",
        distribution,
        directives="auto_eject_hosts: true\nserver_failure_limit: 1\nserver_retry_timeout: 600000",
    )

    async def eject_and_query_owners():
        backends = Backends()
        await backends.listen(servers)
        try:
            async with run_nutcracker([pool]) as (socket,):
                backends.stop(ejected_server)
                with pytest.raises((asyncio.IncompleteReadError, AssertionError)):
                    await query_owners(socket, [lost])
                return await query_owners(socket, queried_keys)
        finally:
            backends.close()

    numbers = asyncio.run(eject_and_query_owners())
    placement.rebuild(
        [index for index, server in enumerate(placement.servers) if server != ejected_server]
    )
    assert [placement.owner(key) for key in queried_keys] == [servers[number] for number in numbers]


@pytest.mark.parametrize(
    "text",
    [
        "127.0.0.1:7601:1",
        "127.0.0.1:7601:1 name",
        "127.0.0.1:07601:1",
        "::1:7601:2",
        "/tmp/redis.sock:1",
        "/tmp/redis.sock:1 name",
        "127.0.0.1:7601",
        "127.0.0.1",
        "127.0.0.1:7601:1 two names",
        "127.0.0.1:7601:-1",
        "127.0.0.1:7601:0",
        "127.0.0.1:7601:x",
        "127.0.0.1:7601:",
        "127.0.0.1:0:1",
        "127.0.0.1:65536:1",
        "127.0.0.1:x:1",
        "127.0.0.1::1",
        "/tmp/redis.sock",
        "/tmp/redis.sock:0",
        "/tmp/redis:1.sock:1",
        "/tmp/redis:7601:1",
    ],
)
def test_server_syntax_is_accepted_or_rejected_like_nutcracker(text, tmp_path):
    file = tmp_path / "nutcracker.yml"
    file.write_text(f'p:\n  listen: 127.0.0.1:22121\n  redis: true\n  servers:\n  - "{text}"\n')
    program = [nutcracker_path(), "-c", str(file)]
    result = subprocess.run([*program, "-t"], capture_output=True, check=False)
    try:
        Server.parse(text)
        refusal = None
    except ValueError as error:
        refusal = str(error)
    assert (refusal is None) == (result.returncode == 0)
    if refusal is not None:
        # nutcracker fails to start and logs the reason.
        log = tmp_path / "log"
        subprocess.run([*program, "-o", str(log)], capture_output=True, check=False)
        assert f'conf: directive "servers" {refusal}\n' in log.read_text()
