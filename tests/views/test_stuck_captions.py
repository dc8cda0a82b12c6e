"""The cluster, replication, proxy and on-call views say why a lab doesn't recover by itself."""

import pytest

from redislab import ClusterLab, ReplicationLab, RingLab, SingleLab, StackLab
from redislab.views import BacklogView, OnCallView, ReplicationWatch
from tests.tiers import sweep
from tests.views.test_captions_under_faults import Reader

pytestmark = pytest.mark.node


def type_lines(reader, node, *lines):
    for line in lines:
        reader.view.take({"type": "cli", "node": node, "line": line})


@pytest.mark.end_to_end
@pytest.mark.parametrize("factor", sweep([1, 0], always=[1]))
def test_replica_with_old_data_is_not_expected_to_take_over(captions, factor):
    config = {"repl-ping-replica-period": 1}
    with ClusterLab(seed=7, node_timeout_ms=1000, config=config) as lab:
        reader = Reader(lab.view(), captions)
        type_lines(reader, "redis-5", f"CONFIG SET cluster-replica-validity-factor {factor}")
        reader.do("kill redis-1", "kill redis-2", 5)
        type_lines(reader, "redis-4", "CLUSTER FAILOVER TAKEOVER")
        caption = reader.do(6)
        assert ("redis-5 won't run for election, because its data" in caption) == bool(factor)
        assert lab.snapshot().ok == (not factor)


@pytest.mark.end_to_end
def test_replica_that_must_not_fail_over_is_named(captions):
    with ClusterLab(seed=7, node_timeout_ms=1000) as lab:
        reader = Reader(lab.view(), captions)
        type_lines(reader, "redis-4", "CONFIG SET cluster-replica-no-failover yes")
        assert "cluster-replica-no-failover is set" in reader.do("kill redis-1", 6)
        assert not lab.snapshot().ok


@pytest.mark.end_to_end
def test_master_of_a_separate_cluster_is_no_successor(captions):
    with ClusterLab(seed=7, node_timeout_ms=1000, ready=False) as lab:
        reader = Reader(lab.view(), captions)
        first = lab.nodes["redis-1"]
        type_lines(reader, "redis-2", f"CLUSTER MEET {first.host} {first.port}")
        for node in ("redis-1", "redis-3"):
            type_lines(reader, node, "CLUSTER ADDSLOTSRANGE 0 16383")
        reader.watch.step(3)
        lab.writer(rate=5)
        assert "replaced" not in reader.do(1)
        assert "redis-1 doesn't answer, and has no working replica" in reader.do("kill redis-1", 4)


SYNC_OBSTACLES = [
    ("replica", "CONFIG SET masterauth wrong", "rejects its password"),
    ("replica", "REPLICAOF 127.0.0.1 7000", "no server of this lab has that address"),
    ("replica", "REPLICAOF 127.0.0.1 {port}", "it follows itself"),
    ("master", "ACL SETUSER default -psync -sync", "denies it PSYNC"),
]


@pytest.mark.parametrize(
    ("is_backlog", "target", "line", "reason"),
    sweep(
        [(is_backlog, *each) for is_backlog in (False, True) for each in SYNC_OBSTACLES],
        always=[(True, *SYNC_OBSTACLES[0]), (False, *SYNC_OBSTACLES[1])],
    ),
)
def test_replica_that_cannot_sync_says_why(captions, is_backlog, target, line, reason):
    with ReplicationLab(seed=1, replicas=1) as lab:
        master, replica = lab.nodes.values()
        reader = Reader(BacklogView(ReplicationWatch(lab)) if is_backlog else lab.view(), captions)
        node = master if target == "master" else replica
        type_lines(reader, node.name, line.format(port=replica.port))
        type_lines(reader, master.name, "CLIENT KILL TYPE replica")
        assert reason in reader.do(3)
        type_lines(reader, master.name, "ACL SETUSER default +@all")
        type_lines(reader, replica.name, 'CONFIG SET masterauth ""')
        type_lines(reader, replica.name, f"REPLICAOF {master.host} {master.port}")
        reader.watch.step(8)
        assert "can't sync" not in reader.caption()


def test_every_failed_shard_is_named(captions):
    with RingLab(seed=1, shards=3) as lab:
        reader = Reader(lab.view(), captions)
        assert "redis-1 and redis-2 are down" in reader.do("kill redis-1", "kill redis-2")
        assert "and redis-3 is frozen. No shard is left" in reader.do("pause redis-3")
        assert "redis-1, redis-2 and redis-3 are down" in reader.do("kill redis-3")


def test_keys_go_to_a_restarted_shard_only_once_it_is_back_on_the_ring(captions):
    with RingLab(seed=1, shards=3) as lab:
        lab.load("set", rate=20, keys=100)
        reader = Reader(lab.view(), captions)
        reader.do(0.5, "kill redis-1", "kill redis-2", "kill redis-3", 0.3)
        caption = reader.do("restart redis-1", 0.2)
        assert caption.startswith("redis-2 and redis-3 are down. Every shard is ejected")
        assert "their keys go to the other shards" in reader.do(3)


def test_every_failed_master_of_a_stack_is_named(captions):
    with StackLab(seed=1, shards=2) as lab:
        reader = Reader(lab.view(), captions)
        masters = [lab.master(shard).name for shard in lab.shards]
        caption = reader.do(*(f"kill {name}" for name in masters), 0.4)
        assert all(f"{name} is down" in caption for name in masters)
        assert caption.startswith("No shard has a working master, so every request fails.")


@pytest.mark.end_to_end
@pytest.mark.parametrize("coverage", sweep(["yes", "no"], always=["yes"]))
def test_shard_without_a_node_takes_the_whole_cluster_down(captions, coverage):
    config = {"cluster-require-full-coverage": coverage}
    with ClusterLab(seed=7, node_timeout_ms=1000, config=config) as lab:
        caption = Reader(lab.view(), captions).do("kill redis-4", "kill redis-1", 3)
    assert caption.startswith("The whole cluster is down") == (coverage == "yes")
    assert "its shard has no node left" in caption


@pytest.mark.end_to_end
def test_return_of_a_shard_does_not_hide_a_new_distribution(captions):
    with RingLab(seed=1, hash="md5", auto_eject=True, server_retry_timeout_ms=2000) as lab:
        lab.writer(rate=20)
        reader = Reader(lab.view(), captions)
        assert "has ejected" in reader.do(1, "kill redis-1", 1.5)
        reader.do("restart redis-1")
        lab.reload(distribution="modula")
        caption = reader.do(6)
        assert "The change to distribution=modula remapped keys" in caption
        assert "were lost" in caption
        caption = reader.do("kill redis-2", 1.5, "restart redis-2", 6)
        assert "redis-2 is back on the ring" in caption
        assert "modula" not in caption


@pytest.mark.end_to_end
def test_debrief_counts_the_answers_and_names_a_closed_site():
    with SingleLab(seed=1) as lab:
        game = OnCallView(lab)
        game.take({"type": "cli", "node": "ops", "line": "set admit 0"})
        game.watch.run_for(3)
        keys = lab.client().dbsize()
        game.take({"type": "cli", "node": lab.node.name, "line": "CONFIG SET maxmemory 1"})
        game.watch.give_up()
        debrief = game.recording.meta["debrief"]
    assert int(debrief["cause"].split("came back, ")[1].split()[0]) >= keys > 0
    assert "turned away 100% of all requests" in debrief["cause"]
    assert [each["command"] for each in debrief["steps"]] == [
        "set admit 0",
        "CONFIG SET maxmemory 1",
    ]


@pytest.mark.end_to_end
def test_refusal_says_where_a_hidden_button_is():
    with StackLab(seed=1, shards=1) as lab:
        view = lab.view()
        view.feature("find lost writes")
        view.take({"type": "press", "control": "find lost writes"})
        assert "Start a client first, under Explore." in view.panel.last_error[1]
