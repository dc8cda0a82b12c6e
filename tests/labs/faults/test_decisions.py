"""What the ledger and the counts conclude from plain data, and what a fault refuses or leaves."""

from collections import Counter

import pytest
import redis

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab
from redislab.deployment import FaultCounts
from redislab.labs.core.faults.counts import Scope, count, is_met
from redislab.labs.core.faults.ledger import Ledger
from redislab.worlds.meter import SUBSCRIBED, WAITING, Item

MASTER, FIRST, SECOND, THIRD = (f"redis-{port}" for port in range(6379, 6383))
SCOPE = Scope(["master"], replicas=["replica"])


def seen(*items):
    return Counter(Item("client", *each.split(":")) for each in items)


@pytest.mark.parametrize(
    ("scope", "commands", "waited"),
    [(Scope(["a"]), 5, 0), (Scope(["a"], holds=True, is_at_clients=True), 2, 2)],
)
def test_counts_cover_the_faults_nodes_and_a_proxy_only_beyond_the_clients_links(
    scope, commands, waited
):
    items = seen("a:command:GET", "a:command:GET", "b:command:GET", "a:error:OOM", "a:error:ERR")
    items[Item("proxy", "a", "command", "GET")] = 3
    expected = FaultCounts(commands=commands, waited=waited, refused=1, names=("GET",))
    assert count(items, scope, ["OOM"], 0) == expected


@pytest.mark.parametrize(
    ("counts", "text"),
    [
        (FaultCounts(), "no traffic"),
        (FaultCounts(commands=5, names=tuple("ABCDE")), "commands=5 (A, B, C, D, E)"),
        (FaultCounts(commands=6, names=tuple("ABCDEF")), "commands=6 (A, B, C, D, E, ...)"),
    ],
)
def test_counts_name_at_most_five_commands(counts, text):
    assert str(counts) == text


@pytest.mark.parametrize(
    ("evidence", "items", "expected"),
    [
        ("broken_connections", ["master:broken"], False),
        ("broken_connections", ["master:broken", "master:interrupted"], True),
        ("broken_connections", ["master:broken", "other:interrupted"], False),
        ("broken_connections", ["master:broken", "replica:connection"], False),
        ("broken_connections", ["master:broken", f"master:broken:{WAITING}"], True),
        ("broken_connections", [f"master:broken:{SUBSCRIBED}", "master:command:GET"], False),
        ("broken_connections", [f"master:broken:{SUBSCRIBED}", "master:command:PSUBSCRIBE"], True),
        ("waiting_connections", [f"master:waiting:{WAITING}"], True),
        ("waiting_connections", [f"master:waiting:{SUBSCRIBED}", "other:message"], False),
        ("waiting_connections", [f"master:waiting:{SUBSCRIBED}", "master:message"], True),
        ("waiting_connections", ["master:message"], False),
        ("commands", ["master:command:HELLO", "master:command:PING"], False),
        ("commands", ["master:command:HELLO", "master:command:GET"], True),
        ("refused connections", ["master:connection"], True),
    ],
)
def test_what_shows_that_a_client_has_met_a_fault(evidence, items, expected):
    counts = count(seen(*items), SCOPE, [], 0)
    assert is_met(seen(*items), SCOPE, counts, evidence.split()) is expected


def test_a_delay_replaces_only_its_holders_earlier_one_in_either_direction():
    ledger = Ledger()
    ledger.add("delay", "a", "b", seconds=1)
    ledger.add("delay", "b", "a", seconds=2, jitter=1)
    with ledger.beginning("faults.latency", "") as entry:
        ledger.add("delay", "a", "b", seconds=4, jitter=2)
        assert [each.seconds for each in ledger.held_by_others("delay", "a", "b")] == [2]
    assert ledger.delay_between("a", "b") == (6, 3)
    assert ledger.active() == [("faults.latency", ()), ("delay", ("b", "a"))]
    assert [each.seconds for each in ledger.release(entry.number)] == [4]
    assert (ledger.delays(), ledger.spent()) == ((("b", "a", 2),), [entry])


def test_a_cut_has_a_direction_and_a_repair_clears_only_its_kinds_and_hosts():
    ledger = Ledger()
    for kind, *hosts in (["cut", "a", "b"], ["cut", "a", "c"], ["pause", "a"]):
        ledger.add(kind, *hosts)
    assert ledger.find("cut", "b", "a") == []
    ledger.clear({"cut"}, "b", "a")
    assert ledger.active() == [("cut", ("a", "c")), ("pause", ("a",))]
    ledger.clear({"cut"})
    assert ledger.active() == [("pause", ("a",))]


def test_a_refused_fault_uses_up_no_number_and_leaves_nothing_behind():
    with SingleLab(config={"save": ""}) as lab:
        assert lab.faults.latency(0).number == 1
        with pytest.raises(RuntimeError, match="persistence turned off"):
            lab.faults.full_disk()
        assert lab.faults.latency(60).number == 2
        assert [each.name for each in lab.faults.history] == ["faults.latency"] * 2


@pytest.mark.parametrize(
    ("call", "problem"),
    [
        (lambda faults: faults.latency(-0.1), "latency must be 0 to 60 seconds"),
        (lambda faults: faults.latency(60.1), "latency must be 0 to 60 seconds"),
        (lambda faults: faults.latency("1"), "latency must be 0 to 60 seconds"),
        (lambda faults: faults.partition("left"), "no side 'left'; available: client"),
        (lambda faults: faults.partition("replicas"), "has no replica that it could be cut off"),
        (lambda faults: faults.partition_sentinels(), "a SingleLab has no Sentinels"),
        (lambda faults: faults.failover(), "a SingleLab has no replica to promote; use a crash"),
        (lambda faults: faults.crash() and faults.freeze(), "is dead, so freezing"),
        (lambda faults: faults.freeze() and faults.cold_cache(), "is dead or frozen"),
        (lambda faults: faults.full_disk() and faults.cold_cache(), "can't write to its disk"),
        (lambda faults: faults.slow_restart() and faults.cold_cache(), "is loading its data"),
    ],
)
def test_a_fault_that_cannot_work_on_one_server_says_why(call, problem):
    with SingleLab() as lab, pytest.raises((ValueError, RuntimeError), match=problem):
        call(lab.faults)


def test_a_fault_says_which_node_or_replica_it_lacks():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        with pytest.raises(ValueError, match="redis-2 is not a master; available: redis-1"):
            lab.faults.failover("redis-2")
        with pytest.raises(ValueError, match="sentinel-1 has no data"):
            lab.faults.full_disk("sentinel-1")
        lab.cut("redis-2", "redis-1", "a->b")
        with pytest.raises(RuntimeError, match="cut off from its replicas"):
            lab.faults.switchover()
        lab.kill("redis-2")
        with pytest.raises(RuntimeError, match="no replica is left to promote"):
            lab.faults.failover()


@pytest.mark.parametrize(
    ("side", "others"), [("replicas", {"redis-2"}), ("master", {"redis-2", "sentinel-1"})]
)
def test_a_partition_cuts_the_master_off_from_its_side(side, others):
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab, lab.faults.partition(side):
        assert {b for a, b in lab.cuts if a == "redis-1"} == others


@pytest.mark.parametrize(("fault", "state"), [("crash", "killed"), ("freeze", "paused")])
def test_a_node_returns_only_when_the_last_of_its_faults_ends(fault, state):
    with SingleLab() as lab:
        begin = getattr(lab.faults, fault)
        with begin():
            begin().close()
            assert lab.backend.state(lab.node.name) == state
        assert lab.backend.state(lab.node.name) == "running"


def test_changed_settings_last_until_the_last_fault_ends_and_leave_a_frozen_node_frozen():
    with SingleLab() as lab:
        lab.pause()
        first, second = lab.faults.full_memory(), lab.faults.full_memory()
        assert lab.backend.state(lab.node.name) == "paused"
        lab.resume()
        first.close()
        assert lab.cli("SET a 1").startswith("(error) OOM")
        second.close()
        assert lab.cli("SET a 1") == "OK"
        assert [x.detail for x in lab.journal.events if x.kind == "repair"] == ["full memory"]


def test_overlapping_delays_add_up_and_outlast_the_end_of_a_partition():
    def round_trip():
        began = lab.now
        client.ping()
        return round(lab.now - began, 1)

    with SingleLab() as lab:
        client = lab.client(socket_timeout=30)
        client.ping()
        lab.delay("client", lab.node, 0.1)
        with lab.faults.latency(1):
            lab.faults.partition().close()
            assert round_trip() == 1.2
            lab.delay("client", lab.node, 0.3)
            assert round_trip() == 1.6
        assert round_trip() == 0.6


def test_the_labs_own_faults_are_active_until_their_repair_which_is_not_in_the_history():
    with SingleLab() as lab:
        node = (lab.node.name,)
        for step, active in [
            (lambda: lab.drift(lab.node, 2), [("drift", node)]),
            (lambda: lab.drift(lab.node, 1), []),
            (lab.pause, [("pause", node)]),
            (lab.kill, [("down", node)]),
            (lab.pause, [("down", node)]),
            (lab.restart, []),
        ]:
            step()
            assert lab.faults.active == active
        assert [each.name for each in lab.faults.history] == ["drift", "pause", "kill", "pause"]


def test_a_fault_without_an_end_counts_until_the_next_one_hits_its_node():
    with ReplicationLab(replicas=1) as lab:
        restart = lab.faults.restart_node(FIRST)
        client = lab.client(FIRST)
        client.ping()
        before = restart.counts.commands
        lab.faults.freeze(MASTER).close()
        client.ping()
        lab.faults.freeze(FIRST).close()
        client.ping()
        assert restart.counts.commands == before + 1
        assert [each.is_checked for each in lab.faults.history] == [True, False, False]


def test_end_matching_ends_only_the_faults_of_that_name_on_that_node():
    with ReplicationLab(replicas=1) as lab:
        for node in lab.nodes:
            lab.faults.freeze(node)
        lab.faults.end_matching("faults.crash", MASTER)
        lab.faults.end_matching("faults.freeze", FIRST)
        assert lab.faults.active == [("faults.freeze", (MASTER,))]


def test_a_full_disk_stays_on_its_own_node_when_another_restarts():
    with ReplicationLab(replicas=1) as lab, lab.faults.full_disk(FIRST):
        lab.restart(MASTER)
        assert lab.cli("SAVE", MASTER) == "OK"


def test_heal_gives_a_dead_master_the_data_of_the_replica_that_is_furthest_ahead():
    with ReplicationLab(replicas=2) as lab:
        lab.cut(MASTER, FIRST)
        lab.client().set("key", "value")
        lab.run_for(0.1)
        lab.kill(MASTER)
        lab.faults.heal()
        assert lab.client().get("key") == b"value"


def test_heal_lets_a_master_that_was_cut_off_start_from_its_own_newer_snapshot():
    with ReplicationLab(replicas=1) as lab:
        lab.cut(MASTER, FIRST)
        lab.client().set("key", "value")
        lab.client().save()
        lab.kill(MASTER)
        lab.faults.heal()
        assert lab.client().get("key") == b"value"


def test_catching_up_waits_for_every_replica_that_can_be_reached():
    with ReplicationLab(replicas=3) as lab:
        lab.delay(MASTER, SECOND, 0.5)
        lab.cut(MASTER, THIRD)
        lab.client().set("key", "value")
        assert not lab.roles.let_replicas_catch_up(MASTER, timeout=0.1)
        assert lab.roles.let_replicas_catch_up(MASTER, timeout=1)
        assert [lab.client(name).dbsize() for name in lab.nodes] == [1, 1, 1, 0]


def test_waiting_in_vain_says_for_how_long_and_why():
    def is_up():
        raise redis.ConnectionError

    with SingleLab() as lab, pytest.raises(TimeoutError, match=r"^after 120 s, it is down\. Why$"):
        lab.roles.wait(is_up, "it is down", lambda: "Why")


def test_a_fault_shows_its_counts_and_one_that_changed_nothing_has_none():
    with SingleLab() as lab:
        with lab.faults.full_memory() as fault:
            assert repr(fault) == "<Fault full_memory: no traffic>"
        lab.kill()
        nothing = lab.faults.restart_node()
        assert (repr(nothing), nothing.was_met, nothing.counts) == ("<Fault>", False, FaultCounts())


@pytest.mark.parametrize(
    ("fault", "arguments", "waited"),
    [("freeze", [], 1), ("partition", [], 1), ("latency", [1], 1), ("full_memory", [], 0)],
)
def test_a_command_waits_only_under_a_fault_that_holds_it(fault, arguments, waited):
    with SingleLab() as lab:
        connection = lab.client(single_connection_client=True).connection
        with getattr(lab.faults, fault)(*arguments) as begun:
            connection.send_command("GET", "a")
            lab.run_for(0.1)
        assert (begun.counts.commands, begun.counts.waited) == (1, waited)


@pytest.mark.parametrize("fault", ["failover", "force_failover"])
@pytest.mark.parametrize(("options", "master"), [({}, "redis-2"), ({"wait": False}, "redis-1")])
def test_a_failover_waits_for_the_new_master_by_default(fault, options, master):
    with SentinelLab(replicas=1, sentinels=1, quorum=1, down_after_ms=500) as lab:
        getattr(lab.faults, fault)(**options)
        assert lab.faults.masters() == [master]


def test_a_container_keeps_its_volume_but_not_its_changed_settings_by_default():
    with SentinelLab(replicas=1, sentinels=1, quorum=1, containers="names") as lab:
        client = lab.client("redis-1")
        client.pipeline().set("key", 1).config_set("hz", 33).config_rewrite().execute()
        client.save()
        lab.faults.reschedule("redis-1", config={"timeout": "77"})
        client = lab.client("redis-1")
        assert client.config_get("hz", "timeout") == {"hz": "10", "timeout": "77"}
        assert client.get("key") == b"1"
        for seconds in (0, 60.1, "1"):
            with pytest.raises(ValueError, match="above 0 and at most 60 seconds"):
                lab.faults.slow_dns(seconds)
        assert lab.faults.slow_dns(60).number


def test_heal_finishes_a_resharding_that_had_to_wait_for_a_dead_master():
    with ClusterLab(masters=2, replicas=0) as lab:
        fault = lab.faults.reshard("a")
        lab.faults.reshard("b")
        assert len(lab.topology().migrations()) == 2
        lab.kill("redis-1")
        fault.close()
        assert [name for name, _ in lab.faults.active].count("faults.reshard") == 2
        lab.faults.heal()
        assert (lab.faults.active, lab.topology().migrations()) == ([], ())


def test_full_memory_covers_a_server_that_was_dead_when_it_began_but_no_sentinel():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        lab.kill("redis-2")
        with lab.faults.full_memory():
            for name in ("redis-2", "sentinel-1"):
                lab.restart(name)
            assert lab.roles.setting("redis-2", "maxmemory") == "1"
            lab.client("redis-2").config_rewrite()
            lab.kill("redis-2")
        lab.restart("redis-2")
        assert lab.roles.setting("redis-2", "maxmemory") == "0"


def test_a_replica_lends_its_data_without_leaving_a_snapshot_for_a_later_crash():
    with ReplicationLab(replicas=1) as lab:
        lab.client().set("key", "value")
        lab.run_for(0.1)
        lab.kill(MASTER)
        before = [lab.files(name).get("dump.rdb") for name in lab.nodes]
        lab.faults.heal()
        assert lab.client().get("key") == b"value"
        assert [lab.files(name).get("dump.rdb") for name in lab.nodes] == before


def test_the_labs_own_partition_cuts_both_directions_and_is_one_fault_in_the_history():
    with ReplicationLab(replicas=1) as lab:
        lab.partition(MASTER, FIRST, between="client")
        assert set(lab.cuts) == {(MASTER, FIRST), (FIRST, MASTER)}
        assert [each.name for each in lab.faults.history] == ["partition"]


def test_a_failover_is_met_by_a_client_that_comes_back_to_the_new_master():
    with ReplicationLab(replicas=1) as lab, lab.client(MASTER) as idle:
        idle.ping()
        fault = lab.faults.failover()
        assert (fault.counts.broken_connections, fault.was_met) == (1, False)
        lab.client(FIRST).ping()
        assert fault.was_met


def test_a_second_cold_cache_ends_the_counts_of_the_first_but_another_fault_does_not():
    with SingleLab() as lab:
        client, first = lab.client(), lab.faults.cold_cache()
        lab.faults.latency(0).close()
        client.get("a")
        lab.faults.cold_cache()
        client.delete("a")
        assert ("GET" in first.counts.names, "DEL" in first.counts.names) == (True, False)


def test_a_fault_may_be_closed_after_its_lab():
    with SingleLab() as lab:
        fault = lab.faults.freeze()
    fault.close()
    assert fault.counts == FaultCounts()
