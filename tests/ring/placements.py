"""Server sets and keys for checking that our proxy maps keys to the same servers as nutcracker.

The server sets target the edge cases: weights whose shares are not exact floats, all kinds of
server labels, weights too small to get a point on the hash ring, one server, and many. The keys
have all lengths up to about 200 bytes and include text, binary data and all sorts of hash tags.
"""

import asyncio
from collections.abc import Collection, Sequence
from pathlib import Path
from random import Random
from typing import NamedTuple

from redislab.ring.hashes import HASHES
from redislab.ring.placement import Placement
from redislab.ring.servers import Server
from tests.ring.nutcracker import (
    Backends,
    Pool,
    free_servers,
    query_owners,
    run_nutcracker,
    servers_on_memcached_port,
)

KEY_COUNT = 2000
UNEVEN_WEIGHTS = (4, 6, 10, 4, 11, 17, 14, 17, 7, 10)
# The names of the server sets that `make_server_set` can build.
SERVER_SETS = (
    *("three", "uneven weights", "names", "port 11211", "one", "forty", "sockets"),
    *("light and heavy", "names that are cut", "equals that have fewer points"),
)
HASH_TAG_BY_SERVER_SET = {"three": "{}", "uneven weights": "$$", "forty": "{}", "sockets": "}{"}


class Difference(NamedTuple):
    """A key that we and nutcracker place on different servers."""

    key: bytes
    hash: str
    distribution: str
    ours: Server
    theirs: Server


def make_server_set(name: str, folder: Path) -> list[Server]:
    match name:
        case "three":
            return free_servers(3)
        case "uneven weights":
            return free_servers(10, weights=UNEVEN_WEIGHTS)
        case "names":
            return named_servers(
                "m", "größer", "zz", "aa", "鍵", "server-with-a-long-name", "b", "a-0"
            )
        case "port 11211":
            return servers_on_memcached_port(5)
        case "one":
            return free_servers(1)
        case "forty":
            return free_servers(40, weights=(1, 1, 2, 5))
        case "sockets":
            return [Server(f"{folder}/{number}", 0, number) for number in range(1, 5)]
        case "light and heavy":
            return free_servers(5, weights=(1, 70, 9000, 3, 211))
        case "names that are cut":
            return named_servers("x" * 269, "x" * 270, "y" * 271, "z" * 400)
        case "equals that have fewer points":
            return free_servers(25)
    raise AssertionError(name)


def named_servers(*names: str) -> list[Server]:
    """Return one server on a free port for each name, with weights cycling from 1 to 3."""
    servers = free_servers(len(names), weights=(1, 2, 3))
    return [
        Server(server.host, server.port, server.weight, name)
        for server, name in zip(servers, names, strict=True)
    ]


def sample_keys(seed: str) -> list[bytes]:
    random = Random(seed)
    found = [b"", b"{}", b"{", b"}{", b"a{}b{c}", b"{{}}", b"$$", b"$", b"a$b$c$d$", b"{x}{y}"]
    found += [b"key:%d" % number for number in range(600)]
    found += [b"\xff" * length for length in range(1, 17)]
    found += ["ключ-ß-鍵-%d".encode() % number for number in range(300)]
    found += [b"user{%d}:%d" % (number % 50, number) for number in range(200)]
    found += [b"a$%d$%d" % (number % 50, number) for number in range(100)]
    found += [b"\xe9{\x80%d\x00}\r\n" % number for number in range(100)]
    while len(found) < KEY_COUNT:
        found.append(random.randbytes(random.choice((1, 2, 3, 5, 8, 13, 40, 200))))
    return found


def find_differences(name: str, folder: Path) -> tuple[int, list[Difference]]:
    """Compare our placement with nutcracker's for a server set, using every hash function.

    Returns:
        The number of lookups and the differences. Both `Placement.owner` and `Placement.indexes_of`
            are checked.
    """
    servers = make_server_set(name, folder)
    pools = [
        Pool(servers, hash_name, distribution, HASH_TAG_BY_SERVER_SET.get(name, ""))
        for hash_name in HASHES
        for distribution in ("ketama", "modula")
    ]
    queried_keys = sample_keys(name)
    found: list[Difference] = []
    for pool, numbers in zip(
        pools, asyncio.run(_query_nutcracker(servers, pools, queried_keys)), strict=True
    ):
        found += compare_owners(pool, queried_keys, numbers)
    return len(pools) * len(queried_keys), found


def compare_owners(
    pool: Pool, queried_keys: Sequence[bytes], numbers: Sequence[int], dead: Collection[int] = ()
) -> list[Difference]:
    """Return the keys that nutcracker placed differently from our placement.

    Args:
        pool: The pool that was queried.
        queried_keys: The keys.
        numbers: The servers that nutcracker chose, as indexes into `pool.servers`.
        dead: The indexes of the servers that nutcracker had ejected.
    """
    servers = pool.servers
    placement = Placement(
        servers, hash=pool.hash, distribution=pool.distribution, hash_tag=pool.hash_tag
    )
    dead_servers = [servers[number] for number in dead]
    placement.rebuild(
        [at for at, server in enumerate(placement.servers) if server not in dead_servers]
    )
    in_bulk = placement.indexes_of(queried_keys)
    return [
        Difference(key, pool.hash, pool.distribution, ours, servers[number])
        for key, number, index in zip(queried_keys, numbers, in_bulk, strict=True)
        for ours in {placement.owner(key), placement.servers[index]}
        if ours != servers[number]
    ]


async def _query_nutcracker(
    servers: Sequence[Server], pools: Sequence[Pool], queried_keys: Sequence[bytes]
) -> list[list[int]]:
    """Return, for each pool, the number of the server that nutcracker picks for each key."""
    backends = Backends()
    await backends.listen(servers)
    try:
        async with run_nutcracker(pools) as sockets:
            return await asyncio.gather(*(query_owners(socket, queried_keys) for socket in sockets))
    finally:
        backends.close()
