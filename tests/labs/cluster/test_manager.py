"""`redis-cli --cluster` in a lab: what differs from redis-cli, faults, bad input and replay."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from redislab import ClusterLab, SingleLab
from redislab.labs import CliSessions
from redislab.labs.cluster.manager.main import SUBCOMMANDS
from redislab.labs.cluster.manager.moves import reshard_shares
from redislab.labs.cluster.manager.options import USAGE, ManagerError, Options, parse_options
from redislab.labs.scenarios.scenario import Scenario
from redislab.worlds.address_plans import LOOPBACK

RESHARD = "--cluster reshard redis-1 --cluster-from redis-1 --cluster-to redis-2 --cluster-slots"


@pytest.fixture
def lab():
    with ClusterLab(replicas=0) as lab:
        yield lab


@pytest.fixture(scope="module")
def unchanged():
    """A cluster and three lone nodes, for lines that must not change them."""
    with ClusterLab(replicas=0) as lab:
        for _ in range(3):
            lab.start_node()
        before = [each.sights for each in lab.topology().members]
        yield lab
        assert [each.sights for each in lab.topology().members] == before


@pytest.mark.parametrize(
    ("line", "last_words"),
    [
        ("--cluster create redis-4 redis-5 redis-6", "Add --cluster-yes"),
        ("--cluster create redis-4 redis-5 redis-5", "listed twice."),
        ("--cluster reshard redis-1", "Add --cluster-slots <count>"),
        ("--cluster reshard redis-1 --cluster-slots 1", "Add --cluster-to <node ID>"),
        ("--cluster reshard redis-1 --cluster-slots 1 --cluster-to redis-2", "<ID>,<ID>"),
        (f"{RESHARD} 1", "Add --cluster-yes"),
        (f"{RESHARD} many", "not 'many'"),
        (RESHARD, "bad number of args for: '--cluster-slots'"),
        ("--cluster rebalance redis-1 --cluster-weight redis-1=nan", "not 'nan'"),
        ("--cluster rebalance redis-1 --cluster-weight nobody=1", "No such master node nobody"),
        ("--cluster rebalance redis-1 --cluster-weight redis-1=0 redis-2=0 redis-3=0", "positive"),
        ("--cluster rebalance redis-1 --cluster-weight redis-1=2 --cluster-simulate", "###"),
        ("--cluster add-node redis-4 redis-1 --cluster-slave --cluster-master-id x", "ID x"),
        ("--cluster del-node redis-1", "see --cluster help"),
        ("--cluster backup redis-1", "add-node, del-node."),
        ("redis-cli --cluster check localhost 6379", "[OK] All 16384 slots covered."),
    ],
)
def test_line_ends_with_what_to_do_next(unchanged, line, last_words):
    assert unchanged.cli(line).endswith(last_words)


@pytest.mark.parametrize("subcommand", SUBCOMMANDS)
def test_an_address_outside_the_lab_is_refused_before_anything_is_sent(unchanged, subcommand):
    assert f"\n  {subcommand} " in unchanged.cli("--cluster help")
    unchanged.run_for(0.01)
    _, read = unchanged.journal.segments_since(0)
    addresses = ["127.0.0.1:7000"] * (SUBCOMMANDS[subcommand][1] or 3)
    output = unchanged.cli(" ".join(["--cluster", subcommand, *addresses]))
    assert "127.0.0.1:7000 is not a node of this lab" in output
    assert not [x for x in unchanged.journal.segments_since(read)[0] if x.source == "client"]


def test_a_peer_outside_the_lab_is_reported_and_not_contacted(lab):
    lab.cli("CLUSTER MEET 127.0.0.1 7000", "redis-1")
    assert "192.0.2.1:7000 is not a node of this lab" in lab.cli("--cluster check redis-1")


def test_other_labs_refuse_it():
    with SingleLab() as single:
        assert "only with the nodes of a ClusterLab" in single.cli("--cluster check redis-6379")


def test_a_password_reaches_the_nodes_and_migrate():
    with ClusterLab(replicas=0, password="s e") as lab:
        lab.cli("SET k596 x", password="s e")  # in slot 0
        assert "NOAUTH" in lab.cli("--cluster info redis-1")
        assert lab.cli(f"redis-cli -a 's e' {RESHARD} 1 --cluster-yes").endswith(": .")
        assert "1 keys | 5463 slots" in lab.cli("--cluster info redis-1", password="s e")


@pytest.mark.end_to_end
def test_create_gives_each_master_a_replica_and_del_node_reassigns_orphans():
    with ClusterLab(ready=False) as lab:
        lab.cli(f"--cluster create {' '.join(lab.nodes)} --cluster-replicas 1 --cluster-yes")
        lab.wait_until(lambda now: now.settled, 30)
        assert [len(lab.replicas_of(each)) for each in lab.masters] == [1, 1, 1]
        lab.cli("--cluster del-node redis-1 redis-5")
        assert "selected master 192.0.2.1:6380" in lab.cli(
            "--cluster add-node redis-5 redis-1 --cluster-slave"
        )


def test_fix_covers_the_slots_of_a_dead_master_only_when_told_twice(lab):
    lab.kill("redis-3")
    force = "--cluster fix redis-1 --cluster-fix-with-unreachable-masters"
    assert "1 unreachable masters is dangerous" in lab.cli("--cluster fix redis-1 --cluster-yes")
    assert lab.cli(force).endswith("Add --cluster-yes")
    assert "Covering slots 10923-16383" in lab.cli(f"{force} --cluster-yes")
    lab.run_for(10)
    assert lab.cli("-c SET a 1").endswith("OK")


@pytest.mark.end_to_end
def test_fix_gathers_keys_that_a_canceled_migration_stranded(lab):
    lab.cli("MSET {age}1 x {age}2 x {age}3 x", "redis-1")
    lab.cli(f"CLUSTER SETSLOT 741 IMPORTING {lab.id_of('redis-1')}", "redis-2")
    lab.cli("MIGRATE 127.0.0.1 6380 {age}1 0 1000", "redis-1")
    lab.cli("CLUSTER SETSLOT 741 STABLE", "redis-2")
    output = lab.cli("--cluster fix redis-1 --cluster-search-multiple-owners")
    assert "Slot 741 has 2 owners" in output
    assert lab.cli("CLUSTER COUNTKEYSINSLOT 741", "redis-1") == "(integer) 3"


def test_a_frozen_node_times_out(lab):
    lab.pause("redis-3")
    assert "192.0.2.1:6381: Connection timed out" in lab.cli("--cluster info redis-1")


@pytest.mark.end_to_end
def test_ctrl_c_leaves_a_slot_open_and_a_replay_does_the_same(lab):
    prompt = CliSessions.of(lab)
    entry = prompt.send("redis-1", f"{RESHARD} 100 --cluster-yes")
    lab.run_for(0.1)
    prompt.send("redis-1", "^C")
    moved = entry.reply.count("to 192.0.2.1:6380: ")
    assert 0 < moved < 100
    assert f"The following slots are open: {moved}." in lab.cli("--cluster check redis-1")
    text = lab.scenario().to_json()
    assert replace(lab.scenario(), addresses=LOOPBACK).to_json().startswith('{"version": 3')
    with Scenario.from_json(text).play() as replayed:
        assert replayed.topology().migrations() == ((moved, "redis-1", "redis-2"),)


def test_shares_are_rounded_as_in_redis_cli():
    assert reshard_shares([5461, 5462, 5461], 5) == [(1, 2), (0, 1), (2, 1)]
    assert reshard_shares([3, 0], 10) == [(0, 3), (1, 0)]


@given(st.lists(st.sampled_from(USAGE.encode().split()) | st.binary(max_size=4), max_size=6))
def test_any_words_give_options_or_a_message(words):
    try:
        result = parse_options(words)
    except ManagerError as failure:
        result = str(failure)
    assert isinstance(result, Options) or result
