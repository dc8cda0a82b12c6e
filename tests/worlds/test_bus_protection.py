"""Labs start cluster nodes whether the server requires a waiver for its bus or rejects it.

The server that requires it is an imitation; see `tests/versions/protected_bus.py`.
"""

import pytest

from redislab import ClusterLab
from redislab.experiments.gossip.real import BusLab
from redislab.worlds.base import WorldError
from redislab.worlds.programs import (
    SERVER_ENV_VAR,
    may_waive_bus_protection,
    own_server,
    real_server,
)
from tests.versions.advice import REDIS_8, on_every_server
from tests.versions.protected_bus import imitate_protected_bus

PROTECTION = "cluster-bus-port-protected-mode"
NODE = {"cluster-enabled": "yes", "bind": "127.0.0.1"}


@pytest.mark.parametrize("bind", ["127.0.0.1", "127.0.3.1", "::1", "127.0.0.1 -::1"])
def test_the_protection_is_waived_on_loopback(bind):
    assert may_waive_bus_protection(NODE | {"bind": bind})


@pytest.mark.parametrize(
    "bind", ["", "*", "0.0.0.0", "::", "10.0.0.1", "127.0.0.1 -::*", "127.example.com"]
)
def test_the_protection_stays_on_any_other_address(bind):
    assert not may_waive_bus_protection(NODE | {"bind": bind})


@pytest.mark.parametrize(
    "directives",
    [
        {"cluster-enabled": "yes"},
        NODE | {"cluster-enabled": "no"},
        NODE | {"tls-cluster": "yes"},
        NODE | {PROTECTION: "yes"},
    ],
)
def test_the_protection_stays_without_bind_without_need_or_on_request(directives):
    assert not may_waive_bus_protection(directives)


def test_our_server_gets_no_waiver():
    assert own_server().bus_waiver(NODE) == {}


# Redis 8 takes an unknown directive for a module's, so it rejects it later than the others do.
@pytest.mark.redis
@on_every_server(always=[REDIS_8])
def test_only_a_server_that_knows_the_directive_gets_the_waiver(tmp_path):
    server = real_server()
    imitation = real_server(imitate_protected_bus(tmp_path / "redis-server", server.path))
    assert imitation.release == server.release
    assert server.bus_waiver(NODE) == {}
    assert imitation.bus_waiver(NODE) == {PROTECTION: "no"}
    assert imitation.bus_waiver(NODE | {"bind": "*"}) == {}


@pytest.mark.redis
def test_labs_start_with_an_imitation_of_the_protected_bus(tmp_path, monkeypatch):
    imitation = imitate_protected_bus(tmp_path / "redis-server", real_server().path)
    monkeypatch.setenv(SERVER_ENV_VAR, imitation)
    with pytest.raises(WorldError, match="protected-mode is enabled"):
        ClusterLab("redis", masters=1, replicas=0, config={PROTECTION: "yes"})
    with ClusterLab("redis", masters=1, replicas=0) as lab:
        assert lab.client().set("city", "Paris")
    with BusLab(nodes=2) as lab:
        assert lab.snapshot()["ping"]
