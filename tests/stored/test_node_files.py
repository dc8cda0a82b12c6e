"""Today's nodes start from the files that the nodes of the first releases wrote."""

from pathlib import Path

import pytest

from redislab import RingLab, SentinelLab, SingleLab
from redislab.ring.proxy.conf import read_conf

FILES = Path(__file__).with_name("files")


def server_files(kind):
    folder = FILES / "server"
    if kind == "rdb":
        return {"dump.rdb": (folder / "snapshot.rdb").read_bytes()}
    paths = (folder / "aof").iterdir()
    return {f"appendonlydir/{each.name}": each.read_bytes() for each in paths}


@pytest.mark.parametrize(("kind", "appendonly"), [("rdb", "no"), ("aof", "yes")])
def test_server_loads_every_key(kind, appendonly):
    with SingleLab(config={"appendonly": appendonly}) as lab:
        lab.kill()
        lab.put_files(server_files(kind))
        lab.restart()
        client = lab.client(protocol=2)
        strings = {
            "base": b"from the base file",
            "text": "héllo\r\n".encode(),
            "number": b"42",
            "long": b"ab" * 100,
            "binary": b"\x00\xff",
            "expiring": b"soon",
        }
        assert client.dbsize() == 12
        assert {key: client.get(key) for key in strings} == strings
        assert client.pexpiretime("expiring") == 4_102_444_800_000
        assert client.lrange("list", 0, -1) == [b"a", b"b", b"3"]
        assert client.smembers("set") == {b"a", b"b"}
        assert client.smembers("integers") == {b"1", b"2"}
        assert client.hgetall("hash") == {b"f": b"v", b"n": b"1"}
        assert client.zrange("sorted", 0, -1, withscores=True) == [(b"a", 1.5), (b"b", 2)]
        assert client.xrange("stream") == [(b"1-1", {b"f": b"v"})]
        assert client.xpending("stream", "group")["consumers"] == [
            {"name": b"reader", "pending": 1}
        ]
        assert client.fcall("answer", 0) == 42
        assert lab.client(db=1).get("other") == b"database"


def test_sentinel_remembers_a_failover_and_its_peers():
    with SentinelLab() as lab:
        for node in lab.nodes:
            lab.kill(node)  # so that the file is all that the Sentinel knows
        lab.backend.put_config_file("sentinel-1", (FILES / "sentinel.conf").read_bytes())
        lab.restart("sentinel-1")
        client = lab.client("sentinel-1", protocol=2, decode_responses=True)
        expected = {
            "port": 6381,
            "quorum": 2,
            "config-epoch": 1,
            "down-after-milliseconds": 1000,
            "failover-timeout": 6000,
        }
        master = client.sentinel_masters()["mymaster"]
        assert {name: master[name] for name in expected} == expected
        assert sorted(each["port"] for each in client.sentinel_slaves("mymaster")) == [6379, 6380]
        assert {each["port"]: each["runid"] for each in client.sentinel_sentinels("mymaster")} == {
            26380: "2a649d412ca13503a7c4a41c9975b5a4bb913365",
            26381: "6465e5dbf039e8b12a41aee81c8c2a653a4d4a99",
        }
        my_id = client.execute_command("SENTINEL", "MYID")
        assert my_id == "a3bfe454808bd13a38c2175cace751b58c281ff0"


def members(lines):
    """Return the words of each node's line, without its ping times and the state of its link."""
    rows = (line.split() for line in lines)
    return sorted([*words[:4], words[6], *words[8:]] for words in rows)


def test_cluster_node_remembers_its_members_slots_and_epoch():
    stored = (FILES / "nodes.conf").read_bytes()
    with SingleLab(config={"cluster-enabled": "yes"}) as lab:
        lab.kill()
        lab.put_files({"nodes.conf": stored})
        lab.restart()
        *lines, _variables = stored.decode().replace("127.0.0.1", lab.node.host).splitlines()
        assert members(lab.cli("CLUSTER NODES").splitlines()) == members(lines)
        assert "cluster_current_epoch:6" in lab.cli("CLUSTER INFO").split()


def test_proxy_puts_keys_on_the_same_shards():
    with RingLab(shards=4) as lab:
        lab.kill("proxy-1")
        lab.backend.put_config_file("proxy-1", (FILES / "nutcracker.yml").read_bytes())
        lab.restart("proxy-1")
        client = lab.client()
        for number in range(200):
            client.set(f"{number}:key", number)
        assert [lab.shard_client(each).dbsize() for each in lab.shards] == [33, 38, 43, 86]


def test_proxy_reads_every_setting():
    (pool,) = read_conf((FILES / "nutcracker.yml").read_bytes(), "nutcracker.yml").pools
    assert (pool.name, pool.hash, pool.distribution) == ("alpha", "fnv1a_64", "ketama")
    assert (pool.redis, pool.timeout, pool.auto_eject_hosts) == (True, 400, True)
    assert (pool.server_failure_limit, pool.server_retry_timeout) == (1, 600)
