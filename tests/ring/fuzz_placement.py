"""Differential fuzzer: compare key placement in random pools with real nutcracker.

```console
$ python -m tests.ring.fuzz_placement --seeds 1..100            # a million placements, in minutes
$ python -m tests.ring.fuzz_placement --seeds 17 --keys 2000    # rerun one seed with more keys
```

A seed generates 1 to 100 servers with all kinds of labels and weights, including weights for which
float rounding decides how many points a server gets on the hash ring. Each hash function gets a
ketama pool and a modula pool, and each pool gets its own hash tag and keys. Then some servers stop,
nutcracker ejects them, and new keys are looked up among the remaining servers.
"""

import argparse
import asyncio
import string
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from itertools import pairwise
from pathlib import Path
from random import Random

from redislab.ring.distributions import POINTS_PER_HASH, POINTS_PER_SERVER
from redislab.ring.hashes import HASHES
from redislab.ring.servers import MEMCACHED_PORT, Server
from redislab.worlds.real.ports import free_port
from tests.ring.nutcracker import Backends, Pool, query_owners, run_nutcracker, wait_for_ejections
from tests.ring.placements import Difference, compare_owners

SERVERS_MAX = 100
WEIGHT_MAX = 2**20
# For each modula pool, nutcracker allocates one slot per unit of total weight.
SLOTS_MAX = 300_000
KEY_LENGTH_MAX = 5000
# The YAML is quoted, so a name may contain anything but a space. (After a NUL, nutcracker reads
# arbitrary memory.)
NAME_ALPHABET = (
    string.ascii_letters + string.digits + string.punctuation + "äß鍵ю🙂\u00a0\x01\n\t\x7f"
)
HASH_TAGS = ("", "{}", "[]", "ab", "$$", "}{", "é", "::", "\x01\x02", '"\\')
EJECTION_DIRECTIVES = """\
preconnect: true
auto_eject_hosts: true
server_failure_limit: 1
server_retry_timeout: 600000"""


def fuzz_placements(seed: int, folder: Path, keys_each: int) -> tuple[int, list[Difference]]:
    """Compare a seed's placements with nutcracker; return the key count and the differences."""
    random = Random(seed)
    servers = random_servers(random, folder)
    pools = []
    for hash_name in HASHES:
        for distribution in ("ketama", "modula"):
            pool_servers = scale_down_weights(servers) if distribution == "modula" else servers
            pools.append(
                Pool(
                    pool_servers,
                    hash_name,
                    distribution,
                    random.choice(HASH_TAGS),
                    EJECTION_DIRECTIVES,
                )
            )
    return asyncio.run(_compare_pools(random, servers, pools, keys_each))


async def _compare_pools(
    random: Random, servers: Sequence[Server], pools: Sequence[Pool], keys_each: int
) -> tuple[int, list[Difference]]:
    """Query nutcracker with random keys; return the key count and the differences."""
    backends = Backends()
    await backends.listen(servers)
    stats_port = free_port()
    key_count = 0
    found: list[Difference] = []
    try:
        async with run_nutcracker(pools, stats_port) as sockets:
            dead: set[int] = set()
            while True:
                for pool, socket in zip(pools, sockets, strict=True):
                    keys = random_keys(random, pool.hash_tag, keys_each)
                    numbers = await query_owners(socket, keys)
                    found += compare_owners(pool, keys, numbers, dead)
                    key_count += len(keys)
                if dead or len(servers) == 1:
                    return key_count, found
                dead = set(random.sample(range(len(servers)), random.randrange(1, len(servers))))
                for number in dead:
                    backends.stop(servers[number])
                await wait_for_ejections(stats_port, len(dead) * len(pools))
    finally:
        backends.close()


def random_servers(random: Random, folder: Path) -> list[Server]:
    """Return 1 to 100 servers with distinct labels."""
    count = random.choice((1, 2, 3, 25, 50, SERVERS_MAX, random.randint(1, SERVERS_MAX)))
    kinds = ("port", "port 11211", "IPv6", "socket")
    kind = random.choice((*kinds, ""))
    network = random.randrange(1, 250)
    found: dict[bytes, Server] = {}
    for number, weight in enumerate(random_weights(random, count)):
        match kind or random.choice(kinds):
            case "port":
                server = Server("127.0.0.1", free_port(), weight)
            case "port 11211":
                server = Server(f"127.{network}.{number}.11", MEMCACHED_PORT, weight)
            case "IPv6":
                server = Server("::1", free_port(), weight)
            case _:
                server = Server(f"{folder}/{number}-é", 0, weight)
        while random.random() < 0.4 or server.label in found:
            server = replace(server, name=random_name(random))
        found[server.label] = server
    return list(found.values())


def random_name(random: Random) -> str:
    # nutcracker truncates names at about 270 bytes.
    longest = random.choice((2, 40, 40, 300, 2000))
    return "".join(random.choices(NAME_ALPHABET, k=random.randint(1, longest)))


def random_weights(random: Random, count: int) -> list[int]:
    match random.randrange(5):
        case 0:
            return [1] * count
        case 1:
            return [random.randint(1, WEIGHT_MAX) for _ in range(count)]
        case 2:
            return [2 ** random.randrange(WEIGHT_MAX.bit_length()) for _ in range(count)]
        case 3:
            return random.choices((1, WEIGHT_MAX - 1, WEIGHT_MAX), k=count)
        case _:
            # Every server's share is a whole number of hashes.
            total = count * POINTS_PER_SERVER // POINTS_PER_HASH
            cuts = sorted(random.sample(range(1, total), count - 1))
            factor = random.choice((1, 3, 7, 1000))
            return [factor * (end - begin) for begin, end in pairwise((0, *cuts, total))]


def scale_down_weights(servers: Sequence[Server]) -> list[Server]:
    """Return the servers with weights scaled down to keep the modula table small enough."""
    factor = sum(server.weight for server in servers) // SLOTS_MAX + 1
    return [replace(server, weight=max(1, server.weight // factor)) for server in servers]


def random_keys(random: Random, tag: str, count: int) -> list[bytes]:
    delimiters = tag.encode()
    found = [b"", delimiters, delimiters[:1], delimiters[1:], delimiters * 2]
    while len(found) < count:
        longest = random.choice((16, 16, 40, 130, 130, 130, 600, KEY_LENGTH_MAX))
        key = random.randbytes(random.randint(0, longest))
        if random.random() < 0.5:
            key = key.hex().encode()[:longest]
        if delimiters and random.random() < 0.8:
            parts = []
            for _ in range(random.randint(1, 6)):
                parts.append(random.choice((b"", b"%d" % random.randrange(100), b"\xe9\x00")))
                parts.append(random.choice((delimiters[:1], delimiters[1:])))
            at = random.randint(0, len(key))
            key = key[:at] + b"".join(parts) + key[at:]
        found.append(key[:KEY_LENGTH_MAX])
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seeds", default="1..100", help="a seed, or a range such as 1..100")
    parser.add_argument("--keys", type=int, default=250, help="keys per pool and phase")
    arguments = parser.parse_args()
    first, _, last = arguments.seeds.partition("..")
    total = different = 0
    for seed in range(int(first), int(last or first) + 1):
        with tempfile.TemporaryDirectory(prefix="redislab-ring-") as folder:
            key_count, found = fuzz_placements(seed, Path(folder), arguments.keys)
        total += key_count
        different += len(found)
        for difference in found[:3]:
            sys.stdout.write(f"seed {seed}: {difference}\n")
    sys.stdout.write(f"{total} placements, {different} of them different\n")


if __name__ == "__main__":
    main()
