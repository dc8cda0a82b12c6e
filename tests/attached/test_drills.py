"""An attached lab sends nothing disruptive unless it has `drills=True`. A mock is its backend."""

from unittest.mock import MagicMock, call

import pytest

from redislab.attached.keyspace import Keyspace
from redislab.attached.labs import (
    AttachedCluster,
    AttachedReplicas,
    AttachedSentinels,
    AttachedServer,
    DrillsOffError,
)
from redislab.labs.internals import Internals
from redislab.labs.scenarios.actions import Action
from redislab.worlds.base import WorldError


def mock_lab(lab_class, *, drills=False):
    keyspace = Keyspace(MagicMock())
    keyspace.prefix, keyspace.expire_s = "lab:", 60
    return lab_class(
        MagicMock(**{"watcher.world.keyspace": keyspace}),
        drills=drills,
    )


@pytest.mark.parametrize(
    ("lab_class", "operation"),
    [
        (AttachedServer, lambda lab: lab.pause_writes()),
        (AttachedServer, lambda lab: lab.resume_writes()),
        (AttachedServer, lambda lab: lab.writer(rate=1001)),
        (AttachedServer, lambda lab: lab.measure(clients=2)),
        (AttachedServer, lambda lab: lab.measure([b"del", "k"])),
        (AttachedServer, lambda lab: Internals(lab).require_drills("an application")),
        (AttachedReplicas, lambda lab: lab.writer(rate=1001)),
        (AttachedSentinels, lambda lab: lab.writer(rate=1001)),
        (AttachedSentinels, lambda lab: lab.failover()),
        (AttachedCluster, lambda lab: lab.failover("redis-2")),
        (AttachedCluster, lambda lab: lab.cluster_command("redis-1", "reset")),
    ],
)
def test_disruptive_operation_needs_drills(lab_class, operation):
    lab = mock_lab(lab_class)
    with pytest.raises(DrillsOffError):
        operation(lab)
    lookups = {"name_of", "name_of().__str__", "watcher.world.members.named"}
    assert {name for name, _, _ in lab._backend.mock_calls} <= lookups


def test_harmless_operations_need_no_drills():
    lab = mock_lab(AttachedCluster)
    lab.cluster_command("redis-1", b"nodes")
    lab.writer(rate=1000)
    lab._backend.assert_has_calls(
        [call.cluster_command("redis-1", b"nodes"), call.writer(rate=1000)]
    )


def test_pause_is_sent_in_milliseconds_and_lasts_at_most_30_seconds():
    lab = mock_lab(AttachedServer, drills=True)
    for seconds in (0, 30.1):
        with pytest.raises(ValueError, match="at most 30 seconds"):
            lab.pause_writes(seconds)
    lab.pause_writes(30)
    lab.resume_writes()
    sent = lab._backend.observer().execute_command.call_args_list
    assert sent == [call("CLIENT", "PAUSE", 30_000, "WRITE"), call("CLIENT", "UNPAUSE")]


def test_load_writes_only_an_expiring_key_below_the_prefix():
    words = mock_lab(AttachedServer)._benchmark_command("set", "redis-1", 2)
    assert words == ["SET", "lab:measured", "xx", "EX", "60"]


def test_drills_do_not_allow_faults_or_another_address():
    lab = mock_lab(AttachedReplicas, drills=True)
    for name in (
        "kill",
        "power_off",
        "restart",
        "pause",
        "cut",
        "promote",
        "failover",
        "benchmark",
    ):
        with pytest.raises(WorldError):
            getattr(lab, name)("redis-1")
    for name in ("host", "port", "unix_socket", "nodes", "tls"):
        with pytest.raises(TypeError, match=f"does not accept {name}="):
            lab.measure(**{name: None})
    assert lab._backend.mock_calls == []


@pytest.mark.parametrize("part", ["observer", "injector", "record"])
def test_internals_give_no_part_of_the_backend(part):
    with pytest.raises(AttributeError):
        getattr(Internals(mock_lab(AttachedServer, drills=True)), part)


def test_recorded_traffic_is_not_replayed():
    action = Action(0.0, "say", "redis-1", options={"line": 1, "said": "PING\r\n"})
    with pytest.raises(ValueError, match="attached servers"):
        action.apply(mock_lab(AttachedServer, drills=True))
