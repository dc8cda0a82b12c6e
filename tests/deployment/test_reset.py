"""A reset after a test without faults leaks nothing, and keeps the connections open."""

from itertools import product

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from redislab.deployment import Deployment
from tests.tiers import sweep

pytestmark = pytest.mark.integration

LIBRARY = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
CHANGES = {
    "keys": [("SET", "a", 1), ("SELECT", 3), ("SET", "b", 1), ("SELECT", 0)],
    "settings": [("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "save", "")],
    "a setting that refuses writes": [
        ("SET", "a", 1),
        ("CONFIG", "SET", "min-replicas-to-write", 9),
    ],
    "the file": [("CONFIG", "SET", "maxclients", 77), ("CONFIG", "REWRITE")],
    "a password": [("CONFIG", "SET", "requirepass", "secret")],
    "users": [("ACL", "SETUSER", "eve", "on"), ("ACL", "SETUSER", "default", "-keys")],
    "scripts": [("EVAL", "return 1", 0), ("FUNCTION", "LOAD", LIBRARY)],
    "hidden by a reset of the statistics": [
        ("SCRIPT", "LOAD", "return 1"),
        ("CONFIG", "RESETSTAT"),
    ],
    "a snapshot": [("SET", "a", 1), ("CONFIG", "SET", "save", ""), ("SAVE",), ("DEL", "a")],
    "a pause": [("CLIENT", "PAUSE", 60_000, "WRITE")],
}


@pytest.fixture(scope="module", params=["live", pytest.param("redis", marks=pytest.mark.redis)])
def deployment(request):
    # On a busy machine, a short timeout would cause a failover.
    with Deployment(world=request.param, down_after_ms=60_000) as running:
        yield running


def connect(url):
    return redis.Redis.from_url(url, retry=Retry(NoBackoff(), 0), single_connection_client=True)


def state_of(deployment):
    lab, states = deployment.lab, []
    for name in lab.roles.servers():
        with redis.Redis(lab.find(name).host, lab.find(name).port) as client:
            info, functions = client.info(), client.function_list()
            keys = [info[each] for each in info if each.startswith("db")]
            states += [keys, client.config_get("*"), client.acl_list(), functions]
            states += [info["number_of_cached_scripts"], lab.backend.config_file(name)]
        # The whole entry of `SET a 1`, because a checksum can contain any two bytes.
        states.append(b"\x00\x01a\xc0\x01" in lab.files(name).get("dump.rdb", b""))
    return states


@pytest.mark.parametrize("change", CHANGES)
def test_a_change_is_undone_on_the_same_connection(deployment, change):
    deployment.reset()
    before, lab = state_of(deployment), deployment.lab
    with connect(deployment.url) as client:
        number = client.client_id()
        for command in CHANGES[change]:
            client.execute_command(*command)
        deployment.reset()
        assert deployment.lab is lab
        assert state_of(deployment) == before
        assert (client.client_id(), client.set("a", 1)) == (number, True)


LASTING_CHANGES = {
    "a role": lambda lab: lab.cli("REPLICAOF NO ONE", "redis-2"),
    "a Sentinel's setting": lambda lab: lab.cli("SENTINEL SET mymaster quorum 5", "sentinel-1"),
    "a writer": lambda lab: lab.writer(),
    "a scheduled call": lambda lab: lab.after(60, lab.kill, "redis-1"),
    "a fault of the lab": lambda lab: lab.drop("client", "redis-1"),
}


@pytest.mark.parametrize("change", sweep(LASTING_CHANGES, ["a Sentinel's setting", "a writer"]))
def test_a_change_that_cannot_be_undone_gets_a_new_lab(deployment, change):
    deployment.reset()
    lab = deployment.lab
    LASTING_CHANGES[change](lab)
    deployment.reset()
    assert (lab.closed, deployment.lab.closed) == (True, False)


@pytest.mark.parametrize(
    ("world", "how"),
    sweep(product(["redis", "live"], ["by hand", "fault", "lab"]), [("redis", "by hand")]),
)
@pytest.mark.redis
def test_no_open_or_moved_slot_reaches_the_next_test(world, how):
    with Deployment("cluster", world, replicas=0) as deployment:
        lab = deployment.lab
        slots = lab.topology().slot_ranges()
        lab.client().mset({"{a}1": 1, "{a}2": 2})
        deployment.reset()
        assert (deployment.lab, lab.client().exists("{a}1")) == (lab, 0)
        if how == "by hand":
            lab.cli(f"CLUSTER SETSLOT 15495 MIGRATING {lab.id_of('redis-1')}", lab.owner("a"))
        elif how == "fault":
            deployment.faults.reshard("a")
        else:
            lab.reshard("redis-1", [15495])
        deployment.reset()
        now = deployment.lab.topology()
        assert (now.slot_ranges(), now.migrations()) == (slots, ())
