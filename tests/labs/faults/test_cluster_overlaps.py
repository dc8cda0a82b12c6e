"""Any two faults can overlap on a cluster, and `heal` ends both without losing a key."""

from itertools import product

import pytest
import redis

from redislab import ClusterLab
from redislab.labs.cluster.roles import ClusterRoles
from redislab.labs.core.faults.faults import SIDES
from redislab.labs.core.faults.table import COMMAND_FAULTS
from redislab.labs.scenarios.scenario import Scenario
from tests.tiers import sweep
from tests.versions.advice import REDIS_7, REDIS_8, VALKEY

pytestmark = pytest.mark.end_to_end

# `reshard` moves the slot of {b} from the source to the target. Each shard has another key too.
SOURCE, TARGET, REPLICA = "redis-1", "redis-2", "redis-4"
MOVING = {f"{{b}}{number}": "old" for number in range(4)}
KEYS = MOVING | {"f": "old", "c": "old", "a": "old"}
NODE_TIMEOUT_SECONDS = 1
ROWS = {x.method: x for x in COMMAND_FAULTS if not x.needs_url and x.topology != "sentinel"}
VARIANTS = {"partition": [{"side": side} for side in SIDES], "reshard": [{"key": "b"}]}


def calls(*nodes):
    """Return the name and the arguments of each fault at each of these nodes, by a short label."""
    found = {}
    for name, row in ROWS.items():
        for arguments in VARIANTS.get(name, [row.example]):
            label = ".".join(filter(None, [name, arguments.get("side")]))
            if row.target == "node" and arguments.get("side") != "client":
                found |= {f"{label}@{x}": (name, {**arguments, "node": x}) for x in nodes}
            else:
                found[label] = name, arguments
    return found


CALLS = calls(SOURCE, TARGET, REPLICA)
# Only a resharding tells the shards apart, so any other pair can begin at the source.
PAIRS = [
    (first, second)
    for first, second in product(CALLS, CALLS)
    if first in calls(SOURCE) or second == "reshard"
]
ALWAYS = [
    ("reshard", f"failover@{SOURCE}"),
    ("reshard", f"switchover@{SOURCE}"),
    ("reshard", f"crash@{SOURCE}"),
    ("reshard", f"slow_restart@{SOURCE}"),
    ("reshard", f"freeze@{SOURCE}"),
    ("reshard", f"partition.master@{SOURCE}"),
    (f"partition.master@{SOURCE}", f"switchover@{TARGET}"),
    (f"restart_node@{TARGET}", "reshard"),
    (f"restart_node@{SOURCE}", f"switchover@{SOURCE}"),
]


@pytest.fixture
def short_timeout(monkeypatch):
    monkeypatch.setattr(ClusterRoles, "timeout", 4.0)


def cluster(world="sim"):
    lab = ClusterLab(world, node_timeout_ms=1000 * NODE_TIMEOUT_SECONDS)
    write(lab, KEYS)
    return lab


def write(lab, values):
    for key, value in values.items():
        assert lab.cli(f"-c SET {key} {value}", "redis-3").endswith("OK")
    for master in lab.faults.masters():
        assert lab.roles.let_replicas_catch_up(master, timeout=30)


def assert_healthy(lab, values):
    assert lab.faults.active == []
    now = lab.snapshot()
    assert now.settled
    assert now.migrations() == ()
    assert [each.node.name for each in now.members if not each.ok] == []
    assert dict(zip(values, lab.run(lab.read_all(list(values))), strict=True)) == values


def inject(lab, label):
    """Inject a fault, which may refuse, but must not time out if a replica takes over."""
    name, arguments = CALLS[label]
    try:
        getattr(lab.faults, name)(**arguments)
    except RuntimeError, ValueError:
        pass
    except TimeoutError:
        if arguments.get("node") not in lab.faults.masters():
            raise


@pytest.mark.parametrize(("first", "second"), sweep(PAIRS, ALWAYS))
def test_heal_ends_any_two_faults(first, second):
    with cluster() as lab:
        inject(lab, first)
        inject(lab, second)
        lab.run_for(3 * NODE_TIMEOUT_SECONDS)
        lab.faults.heal()
        may_lose_keys = any(ROWS[CALLS[each][0]].loses_data for each in (first, second))
        assert_healthy(lab, {} if may_lose_keys else KEYS)
        write(lab, KEYS)


@pytest.mark.parametrize("fault", ["failover", "switchover"])
@pytest.mark.parametrize("world", ["sim", pytest.param("redis", marks=pytest.mark.redis)])
def test_a_write_to_the_sources_successor_survives_the_repair(world, fault):
    with cluster(world) as lab:
        [heir] = lab.replicas_of(SOURCE)
        lab.faults.reshard("b")
        assert lab.roles.let_replicas_catch_up(SOURCE, timeout=30)
        getattr(lab.faults, fault)(SOURCE)
        assert lab.owner("b") == heir
        lab.wait_until(lambda now: now.members[1].ok is False, timeout=30)
        # It doesn't know that the target has this key, along with {b}2.
        assert lab.cli("SET {b}0 new", heir) == "OK"
        lab.faults.heal()
        assert_healthy(lab, KEYS | {"{b}0": "new"})
        assert lab.owner("b").name == TARGET


@pytest.mark.parametrize("fault", ["failover", "switchover"])
def test_the_end_of_a_resharding_repairs_its_target_and_a_replay_does_too(fault):
    with cluster() as lab:
        with lab.faults.reshard():  # every slot with keys, so each master is a source and a target
            getattr(lab.faults, fault)(SOURCE)
            assert lab.cli("SET {b}0 new", REPLICA) == "OK"
        assert lab.topology().migrations() == ()
        lab.faults.heal()
        with Scenario.from_json(lab.scenario().to_json()).play() as replay:
            assert replay.topology().slot_ranges() == lab.topology().slot_ranges()
        assert_healthy(lab, KEYS | {"{b}0": "new"})


@pytest.mark.redis
@pytest.mark.usefixtures("advice_server")
@pytest.mark.parametrize(
    ("advice_server", "fault"),
    sweep(product([VALKEY, REDIS_8, REDIS_7], ["failover", "crash", "freeze", "partition.master"])),
    indirect=["advice_server"],
)
def test_a_replaced_master_with_open_imports_does_not_wipe_its_successor(fault):
    with cluster("redis") as lab:
        if "valkey_version" in lab.roles.send(SOURCE, "INFO", "server"):
            refused = pytest.raises(RuntimeError, match="Valkey moves a slot only once")
            with lab.faults.partition("replicas", SOURCE), refused:
                lab.faults.reshard()
            assert lab.topology().migrations() == ()
        with lab.faults.reshard():  # the source imports the slot of "a", too
            assert lab.roles.let_replicas_catch_up(SOURCE, timeout=30)
            inject(lab, f"{fault}@{SOURCE}")
            assert lab.roles.try_waiting(lambda: SOURCE not in lab.faults.masters())
        lab.faults.heal()
        assert_healthy(lab, KEYS)
        assert REPLICA in lab.faults.masters()


def test_heal_corrects_the_target_of_your_own_migration_and_leaves_the_slot_open():
    with cluster() as lab:
        lab.cluster_command(TARGET, "SETSLOT", 0, "IMPORTING", lab.id_of(SOURCE))
        lab.faults.failover(SOURCE)
        lab.faults.heal()
        assert lab.snapshot().settled
        assert lab.topology().migrations() == ((0, REPLICA, TARGET),)


@pytest.mark.parametrize("fault", ["failover", "switchover"])
def test_a_takeover_does_not_wait_for_a_node_that_is_cut_off(fault):
    with cluster() as lab:
        lab.faults.partition("master", TARGET)
        lab.wait_until(lambda now: now.owner(6000) != TARGET, timeout=30)
        began = lab.now
        getattr(lab.faults, fault)(SOURCE)
        assert (lab.owner("b").name, lab.now - began < 10) == (REPLICA, True)


def test_a_failover_waits_for_a_slow_node_that_can_reach_only_one_of_the_replicas():
    with ClusterLab(replicas=2, node_timeout_ms=1000 * NODE_TIMEOUT_SECONDS) as lab:
        heir, other = lab.replicas_of(SOURCE)
        lab.cut(other, TARGET)  # so that it can't win a majority
        lab.delay(heir, TARGET, 0.2)
        lab.faults.failover(SOURCE)
        assert lab.cli("GET b", TARGET).endswith(f"MOVED 3300 {heir.host}:{heir.port}")


@pytest.mark.parametrize("fault", ["failover", "switchover"])
def test_a_takeover_is_no_error_in_a_cluster_that_stays_down(fault, short_timeout):
    with cluster() as lab:
        for node in lab.nodes:
            lab.cluster_command(node, "DELSLOTS", 16383)
        getattr(lab.faults, fault)(SOURCE)
        assert lab.owner("b").name == REPLICA


def test_lost_writes_cannot_be_counted_while_a_master_is_down():
    with cluster() as lab:
        writer = lab.writer(rate=20)
        lab.run_for(1)
        lab.kill(SOURCE)
        with pytest.raises(redis.ConnectionError, match=r"which writes were lost.*until_ready"):
            writer.lost()


def test_heal_says_what_it_cannot_repair(short_timeout):
    with cluster() as lab:
        lab.cluster_command("redis-3", "DELSLOTS", 16382, 16383)
        with pytest.raises(TimeoutError) as failure:
            lab.faults.heal()
        assert str(failure.value) == (
            "after 4 s, the cluster has not recovered: no master serves 2 of the slots"
        )
        assert not hasattr(failure.value, "__notes__")


def test_heal_says_why_a_resharding_cannot_finish_and_loses_no_key():
    with cluster() as lab:
        lab.faults.reshard("b")
        lab.cli("CONFIG SET maxmemory 1", TARGET)
        with pytest.raises(TimeoutError, match=r"faults\.reshard could not be ended: .*OOM"):
            lab.faults.heal()
        lab.cli("CONFIG SET maxmemory 0", TARGET)
        lab.faults.heal()
        assert_healthy(lab, KEYS)
