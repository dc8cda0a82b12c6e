"""Failovers in a mixed quorum of real and redislab Sentinels and servers."""

import pytest

from redislab.worlds.real.live import LiveWorld
from tests.sentinel.deployment import MASTER_NODE_NAME, Deployment
from tests.sentinel.test_failover import FOLLOWER_EVENTS, LEADER_EVENTS, without_prefixes

pytestmark = [
    pytest.mark.redis,
    pytest.mark.needs("redis-sentinel"),
]

# The indexes of the real servers, of the real Sentinels, and of the leading Sentinel.
MIXED_DEPLOYMENTS = {
    "our Sentinels monitor real servers": ((0, 1, 2), (), 0),
    "real Sentinel leads, with our servers": ((), (0, 1), 0),
    "our Sentinel leads two real Sentinels": ((0, 2), (1, 2), 0),
}


@pytest.mark.parametrize(
    ("real_servers", "real_sentinels", "leads"),
    MIXED_DEPLOYMENTS.values(),
    ids=MIXED_DEPLOYMENTS.keys(),
)
def test_failover_in_a_mixed_deployment(real_servers, real_sentinels, leads):
    # With one second, a Sentinel may mark the new master down before connecting to it: it
    # reconnects at most once per second, and it has just tried the old master under the same name.
    settings = {"down_after_milliseconds": 2000, "failover_timeout": 10_000}
    with Deployment(
        world=LiveWorld(),
        config={"repl-diskless-sync-delay": "0"},
        real_servers=real_servers,
        real_sentinels=real_sentinels,
        leads=leads,
        **settings,
    ) as deployment:
        leader, *followers = deployment.sentinels
        deployment.wait(
            lambda: all(_has_discovered_all(deployment, each) for each in deployment.sentinels), 20
        )
        deployment.world.kill(MASTER_NODE_NAME)
        deployment.wait(
            lambda: all("+switch-master" in deployment.log(each) for each in deployment.sentinels),
            20,
        )
        assert (
            without_prefixes(deployment.events(leader), "-odown", "+sdown slave")[
                : len(LEADER_EVENTS)
            ]
            == LEADER_EVENTS
        )
        for follower in followers:
            events = without_prefixes(
                deployment.events(follower, since=""), "+sdown", "+odown", "-odown", "+slave"
            )
            assert [event for event in events if event in FOLLOWER_EVENTS] == FOLLOWER_EVENTS
            assert f"voted for {_run_id(deployment, leader)} 1" in deployment.log(leader)
        (address,) = {deployment.master_address(each) for each in deployment.sentinels}
        assert deployment.call(deployment.server(address[1]), "ROLE")[0] == b"master"
        (other,) = [each for each in deployment.replicas if each.port != address[1]]
        assert deployment.call(other, "ROLE")[2] == address[1]


def _has_discovered_all(deployment, sentinel):
    shown = deployment.describe(sentinel)
    return (shown["num-slaves"], shown["num-other-sentinels"]) == ("2", "2")


def _run_id(deployment, sentinel):
    return deployment.call(sentinel, "SENTINEL", "MYID").decode()
