"""The subcommands of the real `redis-cli --cluster`, run against a redislab cluster."""

import re
import subprocess

import pytest

from redislab import ClusterLab
from redislab.labs.cluster.reshard import rebalance_plan

pytestmark = pytest.mark.redis


@pytest.fixture(scope="module")
def lab():
    with ClusterLab(replicas=0, node_timeout_ms=5000, world="live") as lab:
        client = lab.client()
        for n in range(200):
            client.set(f"key:{n}", n)
        yield lab


def address(node):
    return f"{node.host}:{node.port}"


def run_cluster_cli(*words, answer=""):
    """Run `redis-cli --cluster`; return its exit code and what it printed, without colors."""
    result = subprocess.run(
        ["redis-cli", "--cluster", *map(str, words)],
        input=answer,
        capture_output=True,
        text=True,
        timeout=100,
        check=False,
    )
    return result.returncode, re.sub(r"\x1b\[[\d;]*m", "", result.stdout + result.stderr)


def slot_counts(lab):
    return {each.node.name: each.myself.count for each in lab.snapshot().members if each.node.up}


def wait_until_settled(lab):
    lab.wait_until(lambda now: now.settled, 100)


def test_create():
    with ClusterLab(replicas=1, node_timeout_ms=5000, world="live", ready=False) as fresh:
        addresses = [address(node) for node in fresh.nodes.values()]
        code, output = run_cluster_cli(
            "create", *addresses[:4], "--cluster-replicas", 1, "--cluster-yes"
        )
        assert code == 1
        assert "Redis Cluster requires at least 3 master nodes" in output
        code, output = run_cluster_cli(
            "create", *addresses, "--cluster-replicas", 1, answer="yes\n"
        )
        assert code == 0, output
        wait_until_settled(fresh)
        assert [len(fresh.replicas_of(master)) for master in fresh.masters] == [1, 1, 1]
        code, output = run_cluster_cli("create", *addresses, "--cluster-yes")
        assert code == 1
        assert "is not empty" in output


def test_check_and_info(lab):
    first = address(lab.find("redis-1"))
    code, output = run_cluster_cli("check", first)
    assert code == 0
    assert "[OK] All nodes agree about slots configuration." in output
    assert "[OK] All 16384 slots covered." in output
    code, output = run_cluster_cli("info", first)
    assert code == 0
    assert "[OK] 200 keys in 3 masters." in output


def test_call_and_set_timeout(lab):
    first = address(lab.find("redis-1"))
    code, output = run_cluster_cli("call", first, "config", "get", "cluster-node-timeout")
    assert code == 0
    assert output.count("5000") == 3
    assert run_cluster_cli("set-timeout", first, 6000)[0] == 0
    assert [lab.cli("CONFIG GET cluster-node-timeout", node) for node in lab.masters] == [
        '1) "cluster-node-timeout"\n2) "6000"'
    ] * 3


@pytest.mark.parametrize("weights", [(1, 1.01, 1), (2, 1, 0.5), (0, 1, 3), (5, 4, 0)])
def test_rebalance_plan_matches_redis_cli(lab, weights):
    counts = {name: count for name, count in slot_counts(lab).items() if count}
    weights = dict(zip(counts, weights, strict=False))
    words = [f"{lab.id_of(name)}={weight}" for name, weight in weights.items()]
    first = address(lab.find("redis-1"))
    code, output = run_cluster_cli(
        "rebalance", first, "--cluster-weight", *words, "--cluster-simulate"
    )
    assert code == 0, output
    assert re.findall(r"Moving (\d+) slots from (\S+) to (\S+)", output) == [
        (str(many), address(lab.find(source)), address(lab.find(target)))
        for source, target, many in rebalance_plan(counts, weights, 2)
    ]


def test_reshard_and_rebalance(lab):
    source, target = lab.find("redis-1"), lab.find("redis-2")
    ends = ("--cluster-from", lab.id_of(source), "--cluster-to", lab.id_of(target))
    amount = ("--cluster-slots", 20, "--cluster-yes")
    code, _ = run_cluster_cli("reshard", address(source), *ends, *amount)
    assert code == 0
    wait_until_settled(lab)
    assert slot_counts(lab)["redis-2"] == 5462 + 20
    weights = ("--cluster-weight", f"{lab.id_of(source)}=1.02", "--cluster-threshold", 1)
    code, output = run_cluster_cli("rebalance", address(source), *weights)
    assert code == 0, output
    wait_until_settled(lab)
    assert slot_counts(lab)["redis-1"] > 5461, output
    assert sum(slot_counts(lab).values()) == 16384
    assert run_cluster_cli("info", address(source))[1].count("200 keys in 3 masters") == 1


def test_fix_repairs_an_interrupted_migration(lab):
    slot = 12182  # the slot of "foo"
    client = lab.client()
    client.set("foo", "bar")
    owner = lab.owner(slot)
    other = next(node for node in lab.masters if node != owner)
    lab.cluster_command(other, "SETSLOT", slot, "IMPORTING", lab.id_of(owner))
    lab.cluster_command(owner, "SETSLOT", slot, "MIGRATING", lab.id_of(other))
    code, output = run_cluster_cli("check", address(owner))
    assert code == 1
    assert "[WARNING] The following slots are open: 12182" in output
    code, output = run_cluster_cli("fix", address(owner))
    assert code == 0, output
    wait_until_settled(lab)
    assert run_cluster_cli("check", address(owner))[0] == 0
    assert client.get("foo") == b"bar"


def test_nodes_are_added_and_deleted(lab):
    first = lab.find("redis-1")
    new = lab._start_node(real=None)
    assert run_cluster_cli("add-node", address(new), address(first))[0] == 0
    wait_until_settled(lab)
    replica = lab._start_node(real=None)
    follow = ("--cluster-slave", "--cluster-master-id", lab.id_of(first))
    code, output = run_cluster_cli("add-node", address(replica), address(first), *follow)
    assert code == 0, output
    wait_until_settled(lab)
    assert lab.replicas_of(first) == [replica]
    weight = ("--cluster-weight", f"{lab.id_of(new)}=0.01")
    code, output = run_cluster_cli(
        "rebalance", address(first), "--cluster-use-empty-masters", *weight
    )
    assert code == 0, output
    wait_until_settled(lab)
    assert 20 < slot_counts(lab)[new.name] < 100
    code, output = run_cluster_cli("del-node", address(first), lab.id_of(new))
    assert code == 1
    assert "is not empty" in output
    code, output = run_cluster_cli("del-node", address(first), lab.id_of(replica))
    assert code == 0, output
    lab.wait_until(lambda now: replica.name not in now.members[0].sights, 100)


def test_import_and_backup(lab, tmp_path):
    from redislab import SingleLab

    first = lab.find("redis-1")
    with SingleLab(world="live") as old:
        old.client().set("from-outside", "1")
        (server,) = old.nodes.values()
        code, output = run_cluster_cli("import", address(first), "--cluster-from", address(server))
        assert code == 0, output
    assert lab.client().get("from-outside") == b"1"
    code, output = run_cluster_cli("backup", address(first), tmp_path)
    assert code == 0, output
    assert (tmp_path / "nodes.json").exists()
    assert len(list(tmp_path.glob("*.rdb"))) == len(lab.masters)
