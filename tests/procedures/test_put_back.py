"""`put_back` adds a copy's missing keys with their TTLs, and overwrites nothing."""

import os
import re
import shutil

import pytest

from tests.book.sections import section_blocks
from tests.conventions.source_files import ROOT
from tests.procedures.shown_commands import check_shown, parse_log
from tests.procedures.troubleshooting import new_host, store
from tests.servers import HOST
from tests.versions.advice import on_every_server
from tests.waiting import until

pytestmark = pytest.mark.integration

[PUT_BACK] = section_blocks((ROOT / "book/runbooks.md").read_text("utf-8"), "Safety copies")
ODD_NAMES = [b"", bytes(range(256)), b'a "b" \\n\t', b"(nil)", b"-> Redirected", b"BUSYKEY"]


@pytest.fixture
def host(advice_server):
    with new_host() as host:
        yield host


def snapshot(node):
    node.call("SAVE")
    return shutil.copy(node.data / "dump.rdb", node.host.folder / "a copy.rdb")


def put_back(host, file, node, status=0):
    return host.run(PUT_BACK, COPY_FILE=file, TARGET_NODE=node, status=status)


def contents(node, *databases):
    """Return each key's serialized value and expiry time."""
    found = {}
    for db in databases:
        node.call(f"SWAPDB 0 {db}")
        for key in node.client.scan_iter():
            found[db, key] = node.client.dump(key), node.client.pexpiretime(key)
        node.call(f"SWAPDB 0 {db}")
    return found


@on_every_server()
def test_missing_keys_return_unchanged_and_errors_are_reported(host):
    source, target = host.server(), host.server()
    source.call("SET elsewhere 1 EX 3600")
    source.call("MOVE elsewhere 3")
    source.client.mset({name: name for name in ODD_NAMES} | {"big": os.urandom(70_000)})
    source.client.mset({f"key:{number}": number for number in range(300)})  # two pages of SCAN
    for line in ("RPUSH l a b", "SADD s 1 2", "HSET h a b", "ZADD z 1 a", "XADD x 1-1 a b"):
        source.call(line)
    source.call("EXPIRE h 3600")
    file, expected = snapshot(source), contents(source, 0, 3)
    target.call("SET key:7 newer")
    expected |= contents(target, 0)

    assert "is not a file" in put_back(host, source.data, target, status=1)
    assert "rejects" in put_back(host, source.config, target, status=1)
    assert "not an address" in put_back(host, file, "", status=1)
    replica = host.replica(target, "replica-read-only no", "databases 2")
    assert "is a replica" in put_back(host, file, replica, status=1)
    replica.call("REPLICAOF NO ONE")
    assert "has no database 3" in put_back(host, file, replica, status=1)
    assert not replica.client.exists("big")
    replica.stop()
    assert "can't take keys" in put_back(host, file, replica, status=1)
    target.call("CONFIG SET maxmemory 1")
    assert re.search("(?s)OOM.*only 0 keys", put_back(host, file, target, status=1))
    target.call("CONFIG SET maxmemory 0")

    script = f"{PUT_BACK}cp $SENT_LOG {host.folder}/all-sent"
    output = host.run(script, COPY_FILE=file, TARGET_NODE=target)
    assert output.startswith(f"OK: put back {len(expected) - 1} keys. Another 1 existed")
    check_shown(PUT_BACK, parse_log((host.folder / "all-sent").read_text()))
    assert contents(target, 0, 3) == expected


@on_every_server()
def test_any_node_of_a_cluster_takes_the_keys_of_all_shards(host):
    source = host.server()
    store(source, 100, 100)
    source.client.mset({name: name for name in ODD_NAMES})
    source.call("EXPIRE key:1 3600")
    nodes = [host.server("cluster-enabled yes", "tls-cluster yes") for _ in range(3)]
    first, second, replica = nodes
    first.call("CLUSTER ADDSLOTSRANGE 0 8000")
    second.call("CLUSTER ADDSLOTSRANGE 8001 16383")
    for node in (second, replica):
        first.call(f"CLUSTER MEET {HOST} {node.port}")
    until(lambda: "OK" in host.run(f"cli {replica} CLUSTER REPLICATE $(id_of {first})"))
    until(lambda: all("state:ok" in host.run(f"cli {node} CLUSTER INFO") for node in nodes))
    host.run(f"cli {first} -c SET key:7 newer")

    file = snapshot(source)
    assert "put back 105 keys. Another 1 existed" in put_back(host, file, replica)
    assert "put back 0 keys. Another 106 existed" in put_back(host, file, second)
    source.call("SET key:7 newer")
    assert {
        (0, key): (node.client.dump(key), node.client.pexpiretime(key))
        for node in (first, second)
        for key in node.client.scan_iter()
    } == contents(source, 0)
