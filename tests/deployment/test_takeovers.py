"""In a test, a replica ends an outage only if the test asks for that, or has set the timeout."""

from itertools import product

import pytest
import redis

from redislab.deployment import Deployment
from redislab.deployment.control import Controller
from redislab.deployment.topologies import TOPOLOGIES, sets_timeout, start_own_lab, with_defaults
from redislab.labs.core.faults.table import COMMAND_FAULTS
from tests.tiers import sweep
from tests.waiting import until

OUTAGES = [row.method for row in COMMAND_FAULTS if row.is_outage]
WITH_TIMERS = [name for name, each in TOPOLOGIES.items() if sets_timeout(each.defaults)]
CASES = list(product(WITH_TIMERS, OUTAGES))
ONE_OF_EACH = [*product(["sentinel"], OUTAGES), ("cluster", "crash"), ("stack", "freeze")]
DOWN_AFTER = "down-after-milliseconds"
TOO_OLD_SECONDS = 25  # after which the timers would pass over a replica


def simulated(topology):
    return start_own_lab("sim", topology)


def is_replaced(lab, master, seconds=6):
    return lab.roles.poll(lambda: master not in lab.faults.masters(), seconds, 0.5)


def test_the_loops_cover_the_outages_and_the_topologies_with_timers():
    assert OUTAGES == ["crash", "freeze", "full_disk", "slow_restart"]
    assert WITH_TIMERS == ["sentinel", "cluster", "stack"]


@pytest.mark.end_to_end
@pytest.mark.parametrize(("topology", "outage"), sweep(CASES, always=ONE_OF_EACH))
def test_no_replica_takes_over_during_an_outage_or_at_its_end(topology, outage):
    with simulated(topology) as lab:
        master = lab.faults.masters()[0]
        with getattr(lab.faults, outage)():
            assert not is_replaced(lab, master)
        assert not is_replaced(lab, master)
        lab.kill(master)
        assert is_replaced(lab, master), "the timers are back"


@pytest.mark.end_to_end
@pytest.mark.parametrize("how", ["failover", "no wait", "partition"])
@pytest.mark.parametrize(("topology", "outage"), sweep(CASES, always=ONE_OF_EACH[::4]))
def test_the_test_can_replace_the_master_even_late_in_an_outage(topology, outage, how):
    with simulated(topology) as lab:
        master = lab.faults.masters()[0]
        with getattr(lab.faults, outage)():
            lab.run_for(TOO_OLD_SECONDS)
            if how == "partition":
                lab.faults.partition("master")
            else:
                lab.faults.failover(wait=how == "failover")
            assert is_replaced(lab, master, 0 if how == "failover" else 6)
        lab.faults.heal()


@pytest.mark.end_to_end
def test_a_takeover_that_the_test_has_asked_for_is_not_held():
    with simulated("sentinel") as lab, lab.faults.partition("master"), lab.faults.freeze():
        assert is_replaced(lab, "redis-1")
    with simulated("sentinel") as lab, lab.faults.failover(wait=False), lab.faults.crash():
        assert is_replaced(lab, "redis-1")


@pytest.mark.end_to_end
@pytest.mark.parametrize("absence", ["crash", "freeze"])
def test_a_sentinel_that_returns_during_the_outage_waits_too(absence):
    with simulated("sentinel") as lab:
        away = getattr(lab.faults, absence)("sentinel-1")
        with lab.faults.crash():
            away.close()
            assert not is_replaced(lab, "redis-1")


@pytest.mark.end_to_end
def test_the_other_shards_of_a_cluster_keep_working():
    with simulated("cluster") as lab, lab.faults.crash(lab.owner("b")):
        lab.run_for(6)
        assert lab.client(lab.owner("a")).set("a", 1)


@pytest.mark.end_to_end
@pytest.mark.parametrize(
    ("topology", "change"),
    [
        ("sentinel", lambda lab: lab.configure(down_after_ms=1500)),
        ("sentinel", lambda lab: lab.cli(f"SENTINEL SET mymaster {DOWN_AFTER} 900", "sentinel-1")),
        ("cluster", lambda lab: lab.configure(node_timeout_ms=1000)),
    ],
)
def test_a_timeout_that_is_set_while_the_lab_runs_applies(topology, change):
    with simulated(topology) as lab:
        change(lab)
        with lab.faults.crash():
            assert is_replaced(lab, "redis-1")


@pytest.mark.end_to_end
def test_a_lab_outside_a_test_keeps_its_timers():
    with TOPOLOGIES["sentinel"].lab_class(**with_defaults("sentinel", {})) as lab:
        lab.faults.crash()
        assert is_replaced(lab, "redis-1")


@pytest.mark.integration
@pytest.mark.parametrize(
    ("topology", "world"),
    [
        pytest.param(
            *case.values, marks=[*case.marks, *[pytest.mark.redis] * (case.values[1] == "redis")]
        )
        for case in sweep(product(WITH_TIMERS, ["live", "redis"]), always=[("sentinel", "redis")])
    ],
)
def test_the_control_port_holds_an_outage_until_the_test_ends_it(topology, world):
    with Deployment(topology, world) as deployment:
        lab, send = deployment.lab, Controller(deployment).execute
        master = lab.faults.masters()[0]
        send("CRASH", [])
        assert not is_replaced(lab, master, 3.5)
        send("HEAL", [])
        assert master in lab.faults.masters()
        send("FREEZE", [])
        send("PARTITION", ["master"])
        until(lambda: master not in lab.faults.masters())
        send("HEAL", [])
        master = lab.faults.masters()[0]
        send("CRASH", [])
        send("FAILOVER", [])
        assert master not in lab.faults.masters()


@pytest.mark.integration
def test_a_timeout_equal_to_the_default_counts_and_lasts_until_other_arguments_are_given():
    def timeout_in_an_outage():
        with deployment.faults.freeze(), redis.Redis(*deployment.addresses.sentinels[0]) as client:
            return client.sentinel_master("mymaster")[DOWN_AFTER]

    with Deployment() as deployment:
        deployment.reset(down_after_ms=1500)
        assert timeout_in_an_outage() == 1500
        deployment.reset()
        assert timeout_in_an_outage() == 1500
        deployment.reset("sentinel")
        assert timeout_in_an_outage() > 3_600_000
