"""A pool of real servers without replicas behind two proxies, for the runbooks' blocks."""

import re
from contextlib import contextmanager
from hashlib import sha256

from tests.book.stack.deployment import PASSWORD, PROXY_HOSTS, Deployment
from tests.book.stack.runbooks import run_block, skip_without_nutcracker
from tests.procedures.harness import EXISTING_KEYS

PROXY = PROXY_HOSTS[0]
OLD, NEW = (21, 22, 23), 24
AWKWARD_KEYS = [b'%d ",1,"a\'\\ & $b\n\x00\xff' % number for number in range(30)]
DATA = EXISTING_KEYS | dict.fromkeys([*AWKWARD_KEYS, "NULL"], "x")


@contextmanager
def started_pool(folder):
    skip_without_nutcracker()
    with Deployment(folder) as hosts:
        for host in (*OLD, NEW):
            with hosts.path(host, "redis.conf").open("a") as file:
                file.write("min-replicas-to-write 0\n")
        hosts.start(*OLD, NEW, *PROXY_HOSTS)
        yield hosts


def run(pool, *steps, host=PROXY, **variables):
    """Run blocks in one shell, up to the first that fails. It has only the clients' password."""
    text = " && ".join(f"{{\n{step}\n}}" for step in steps)
    ports = {22121: pool.ports[host]}
    defaults = {
        "CLIENTS_PASSWORD": PASSWORD,
        "PROXIES": " ".join(f"127.0.0.1:{pool.ports[proxy]}" for proxy in PROXY_HOSTS),
        "WAIT_INTERVAL": 0.1,
    }
    return run_block(pool, host, text, ports, seconds=60, **defaults | variables)


def run_on_proxies(pool, *steps):
    for proxy in PROXY_HOSTS:
        assert (result := run(pool, *steps, host=proxy)).ok, result


def addresses(pool, *hosts):
    return " ".join("{}:{}".format(*pool.address(host)) for host in hosts)


def edit_pool(pool, pattern, replacement, proxies=PROXY_HOSTS):
    for proxy in proxies:
        file = pool.path(proxy, "nutcracker.yml")
        file.write_text(re.sub(pattern, replacement, file.read_text()))


def fill(pool):
    """Restart the proxies with their current files, and store `DATA` through one."""
    pool.start(*PROXY_HOSTS)
    with pool.client(PROXY) as client:
        for key, value in DATA.items():
            client.set(key, value, ex=3600)


def wrong_keys(pool):
    """Return the keys of `DATA` that either proxy doesn't read with their values."""
    return [
        repr(key)
        for proxy in PROXY_HOSTS
        for key, value in zip(DATA, pool.ask(proxy, "MGET", *DATA), strict=True)
        if value != DATA[key]
    ]


def contents(pool):
    """Return the value of each key of `DATA` on each server."""
    return {host: pool.ask(host, "MGET", *DATA) for host in (*OLD, NEW)}


def take_snapshot(pool, host):
    """Save a server's data, and return the file with the checksum that `plan-restore` prints."""
    pool.ask(host, "SAVE")
    file = (pool.root(host) / "var/lib/redis/dump.rdb").rename(pool.folder / f"{host}.rdb")
    return file, sha256(file.read_bytes()).hexdigest()[:16]
