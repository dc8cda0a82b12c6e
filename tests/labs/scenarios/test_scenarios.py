"""Scenarios: recording a lab's actions, JSON and code output, and byte-identical replay."""

import json

import numpy as np
import pytest
import redis
from redis._parsers import Encoder

from redislab import SentinelLab
from redislab.labs.scenarios.actions import Action
from redislab.labs.scenarios.scenario import FORMAT_VERSIONS, Scenario
from redislab.worlds.base import WorldError
from redislab.worlds.sim.faults import NetworkSettings
from tests.servers import WORLDS
from tests.waiting import until

FAST_FAILOVER = {"down_after_ms": 1000, "failover_timeout_ms": 6000}
NEWEST = FORMAT_VERSIONS[-1]


def perform_every_action(lab):
    """Perform every kind of action on a lab, mostly while its master is down."""
    lab.writer(rate=5, at="client-2", socket_timeout=0.7)
    lab.run_for(1)
    lab.kill(lab.master)
    lab.cut("client-2", "redis-2", "a->b")
    lab.delay("sentinel-1", "sentinel-2", 0.01, 0.005)
    lab.drift("sentinel-3", 1.01)
    lab.wait_until(lambda now: now.master_name != "redis-1", timeout=20)
    lab.client("redis-3", at="laptop")
    lab.partition(["redis-2", "laptop"], between="sentinel-1")
    lab.run_for(0.5)
    lab.heal()
    lab.drop("redis-2", "sentinel-1")
    lab.pause("sentinel-2")
    lab.run_for(1.5)
    lab.resume("sentinel-2")
    lab.restart("redis-1", wipe=True)
    lab.power_off("redis-3", unsynced_fraction=0.5)
    lab.run_for(1)
    lab.restart("redis-3")
    lab.wait_until(lambda now: now.settled, timeout=60)
    lab.writer_of("write-1").lost()
    lab.failover("sentinel-2")
    with pytest.raises(redis.ResponseError, match="INPROG"):
        lab.failover("sentinel-2")
    lab.run_for(3)
    lab.jump("sentinel-2", 3.0)  # enters TILT for 30 s; the test does not wait for that
    lab.run_for(1)
    lab.writer_of("write-1").stop()


@pytest.fixture(scope="module")
def recorded_lab():
    setup = {
        "config": {"appendonly": "yes"},
        "faults": NetworkSettings(jitter_seconds=0.002),
        **FAST_FAILOVER,
    }
    with SentinelLab(seed=11, sentinel_config={"sentinel": ("deny-scripts-reconfig yes",)},
                     **setup) as lab:  # fmt: skip
        perform_every_action(lab)
        yield lab


@pytest.mark.end_to_end
def test_replay_is_byte_identical(recorded_lab):
    scenario = Scenario.from_json(recorded_lab.scenario().to_json())
    assert scenario == recorded_lab.scenario()
    with scenario.play() as replayed:
        assert replayed.now == recorded_lab.now
        assert replayed.events == recorded_lab.events
        assert replayed.journal.to_json() == recorded_lab.journal.to_json()
        assert replayed.scenario() == scenario
    assert len(recorded_lab.journal.to_json()) > 1_000_000


@pytest.mark.end_to_end
def test_fork_shares_the_past_and_then_diverges(recorded_lab):
    switch = next(event.time for event in recorded_lab.events if event.kind == "+switch-master")
    moment = switch + 0.001
    before = [event for event in recorded_lab.events if event.time <= moment]
    with recorded_lab.fork(moment) as other:
        assert other.now == moment
        assert other.events == before
        other.run_for(3)
        assert other.events != recorded_lab.events[: len(other.events)]
    last = recorded_lab.fork()
    assert last.now == recorded_lab.now
    with SentinelLab(**FAST_FAILOVER) as short:
        fork = short.fork()
        short.kill("redis-2")
        assert fork.backend.state("redis-2") == "running"
    assert fork.closed
    assert not recorded_lab.closed


@pytest.mark.end_to_end
def test_generated_code_reproduces_the_events(recorded_lab):
    scope = {}
    text = recorded_lab.scenario().code()
    exec(compile(text, "scenario", "exec"), scope)
    assert "NetworkSettings(jitter_seconds=0.002)" in text
    with scope["lab"] as lab:
        assert lab.now == round(recorded_lab.now, 6)
        done = [
            (event.kind, event.node, event.detail) for event in recorded_lab.backend.journal.events
        ]
        same = [(event.kind, event.node, event.detail) for event in lab.backend.journal.events]
        assert same == done


@pytest.mark.end_to_end
def test_from_scenario_replays_up_to_the_given_time():
    text = json.dumps({"version": 1, "seed": 3, "setup": FAST_FAILOVER, "actions": [
        {"at": 12, "do": "pause", "a": "redis-1"},
        {"at": 5, "do": "kill", "a": "redis-1"},
    ]})  # fmt: skip
    with SentinelLab.from_scenario(text) as lab:
        assert lab.now == 12
        assert lab.backend.state("redis-1") == "killed"
        assert lab.master.name != "redis-1"
    with SentinelLab.from_scenario(text, until=6) as lab:
        assert lab.now == 6
        kinds = [event.kind for event in lab.backend.journal.events]
        assert kinds.count("kill") == 1


def test_evenly_spaced_polls_are_recorded_as_one_action():
    with SentinelLab(**FAST_FAILOVER) as lab:
        for _ in range(10):
            lab.run_for(0.2)
            lab.snapshot()
        lab.topology()
        assert [(each.do, each.times, each.every) for each in lab.actions] == [
            ("look", 10, 0.2), ("ask", 1, 0.0),
        ]  # fmt: skip


def scenario_json(*actions, **more):
    return json.dumps({"version": 1, "actions": list(actions), **more})


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("{", "invalid JSON"),
        (b"\xff\xfe", "the text is empty"),
        (b"\xff", "not UTF-8"),
        (b'{"version": 1,\n "se\xe9d": 7}', "line 2: the file is not UTF-8"),
        ("[" * 100_000, "cannot parse JSON"),
        ("[]", "an object with version"),
        ('{"seed": 1, "seconds": 9.0}', "an object with version"),
        (scenario_json(version=NEWEST + 1), f"version {NEWEST + 1}; expected 1 to {NEWEST}"),
        ('{"version": 1, "lab": "cluster"}', "is for lab 'cluster'"),
        ('{"version": 1, "seed": "x"}', "seed must be an integer"),
        ('{"version": 1, "seconds": NaN}', "seconds must be a number, 0 or more"),
        ('{"version": 1, "sides": 2}', "unknown fields sides; available: "),
        ('{"version": 1, "setup": {"nodes": 3}}', "nodes: SentinelLab takes world, replicas"),
        ('{"version": 1, "setup": {"replicas": 1000}}', "replicas must be an integer from 0 to 50"),
        ('{"version": 1, "setup": {"world": "moon"}}', "unknown world 'moon'"),
        ('{"version": 1, "setup": {"faults": {"rain": 1}}}', "faults: "),
        ('{"version": 1, "setup": {"config": 3}}', "config of SentinelLab cannot be 3"),
        ('{"version": 1, "actions": {}}', "actions must be a list"),
        (scenario_json({"at": 1, "do": "sing"}), "unknown action 'sing'"),
        (scenario_json({"at": -1, "do": "look"}), "at of look must be a number, 0 or more, not -1"),
        (scenario_json({"at": 1, "do": "look", "times": 10**9}), "times of look"),
        (scenario_json({"at": 1, "do": "kill", "a": "redis-4"}), "unknown name 'redis-4'"),
        (scenario_json({"at": 1, "do": "kill", "a": "client"}), "kill: unknown name 'client'"),
        (scenario_json({"at": 1, "do": "cut", "a": "redis-1"}), "cut: unknown name ''"),
        (scenario_json({"at": 1, "do": "cut", "a": "redis-1", "b": "client", "direction": "up"}),
         "direction must be"),
        (scenario_json({"at": 1, "do": "stop", "a": "write-1"}), "available: none"),
        (scenario_json({"at": 1, "do": "write", "rate": 0}), "rate of write must be positive"),
        (scenario_json({"at": 1, "do": "partition", "sides": [["mars"]]}), "unknown name 'mars'"),
        (scenario_json({"at": 1, "do": "partition", "sides": "abc"}), "sides must be a list"),
        (scenario_json({"at": 1, "do": "power_off", "a": "redis-1", "kept": 2}), "between 0 and 1"),
    ],
)  # fmt: skip
def test_invalid_scenario_is_rejected_with_a_one_line_message(text, message):
    with pytest.raises(ValueError, match=message) as refusal:
        SentinelLab.from_scenario(text)
    assert "\n" not in str(refusal.value)
    assert len(str(refusal.value)) < 400


@pytest.mark.end_to_end
def test_unserializable_argument_is_reported_by_name():
    with SentinelLab(make_node=None, **FAST_FAILOVER) as lab:
        assert lab.scenario().setup == {"make_node": None, **FAST_FAILOVER}
    with SentinelLab(faults=NetworkSettings(), **FAST_FAILOVER) as lab:
        lab._arguments["make_node"] = print
        with pytest.raises(ValueError, match="cannot serialize make_node"):
            lab.scenario()
    with SentinelLab(**FAST_FAILOVER) as lab:
        view = lab.view()
        lab.writer(socket_timeout=0.5, encoder_class=Encoder)
        with pytest.raises(ValueError, match="cannot serialize encoder_class"):
            lab.scenario()
        view.watch.run_for(1)
        assert len(view.recording.frames) > 2


@pytest.mark.end_to_end
def test_scheduled_actions_are_replayed_at_their_time():
    with SentinelLab(seed=2, **FAST_FAILOVER) as lab:
        lab.after(1.5, lambda: lab.kill("redis-1"))
        lab.after(4, lambda: lab.pause("sentinel-1"))
        lab.after(4.5, lab.cut, "redis-2", "redis-3")
        lab.after(6.25, lab.restart, "redis-1")
        lab.run_for(9)
        assert [each.do for each in lab.actions] == ["kill", "pause", "cut", "restart"]
        with lab.scenario().play() as replayed:
            assert replayed.now == lab.now
            assert replayed.events == lab.events


@pytest.mark.end_to_end
def test_scheduled_writers_replay_byte_identically():
    with SentinelLab(seed=2, **FAST_FAILOVER) as lab:
        lab.after(0.1, lab.writer)
        lab.after(0.3, lab.kill, "redis-1")
        lab.after(6, lab.failover)
        lab.run_for(9)
        assert [each.do for each in lab.actions] == ["write", "kill", "failover"]
        assert len(lab.writer_of("write-1").acknowledged) > 50
        with lab.scenario().play() as replayed:
            assert replayed.journal.to_json() == lab.journal.to_json()


@pytest.mark.end_to_end
def test_action_during_a_poll_is_recorded_after_the_poll():
    with SentinelLab(seed=2, **FAST_FAILOVER) as lab:
        lab.after(0.0002, lab.kill, "redis-1")
        lab.snapshot()
        lab.run_for(1)
        assert [each.do for each in lab.actions] == ["look", "kill"]
        scenario = lab.scenario()
        with scenario.play() as one, Scenario.from_json(scenario.to_json()).play() as other:
            assert one.journal.to_json() == other.journal.to_json()


def test_failed_action_is_amended_despite_concurrent_recording():
    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:

        def fail_during_failover(failure):
            with lab._recorder.before("failover", "sentinel-1"):
                # In a real world this may come from another thread.
                lab._recorder.history.add(Action(lab.now - 0.5, "restart", "redis-1"))
                raise failure

        lab.run_for(1)
        for failure in (redis.ResponseError("no"), ValueError("nonsense")):
            with pytest.raises(type(failure)):
                fail_during_failover(failure)
        done = [(each.do, each.refused) for each in lab.actions]
        assert done == [("restart", ""), ("restart", ""), ("failover", "no")]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"replicas": 51}, "replicas must be an integer from 0 to 50, not 51"),
        ({"sentinels": 0}, "sentinels must be an integer from 1 to 50, not 0"),
        ({"parallel_syncs": 0}, "parallel_syncs must be an integer from 1 to 50, not 0"),
        ({"down_after_ms": 1e3}, "down_after_ms must be an integer from 1 to 86,400,000, not 1000"),
        ({"seed": 2**70}, "seed must be an integer from "),
        ({"password": 1234}, "password of SentinelLab cannot be 1234"),
    ],
)
def test_constructor_and_scenario_reject_the_same_arguments(arguments, message):
    with pytest.raises(ValueError, match=message):
        SentinelLab(**arguments)
    seed = {name: value for name, value in arguments.items() if name == "seed"}
    with pytest.raises(ValueError, match=message):
        Scenario.from_json(json.dumps({"version": 1, "setup": {} if seed else arguments, **seed}))


def test_misuse_gets_a_helpful_error():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        lab.run_for(1)
        refusals = {
            r"expected a single node .* not \[": lambda: lab.kill(lab.replicas),
            r"`Path\('scenario.json'\).read_text\(\)`, not {}": lambda: lab.from_scenario({}),
            "a moment must be a number, not '3'": lambda: lab.fork("3"),
            "cut needs two different hosts": lambda: Scenario.from_json(
                '{"version": 1, "actions": [{"at": 1, "do": "cut", "a": "client", "b": "client"}]}'
            ),
            "no Sentinel is reachable": lambda: (lab.kill("sentinel-1"), lab.master),
        }
        for message, call in refusals.items():
            with pytest.raises((TypeError, ValueError, LookupError), match=message):
                call()


def test_invalid_fault_values_are_rejected_and_not_recorded():
    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:
        for call in (
            lambda: lab.power_off("redis-1", unsynced_fraction=5),
            lambda: lab.drift("redis-1", 0),
            lambda: lab.jump("redis-1", float("nan")),
            lambda: lab.delay("redis-1", "client", 1, float("inf")),
        ):
            with pytest.raises(ValueError, match=r"not (5|0|nan|inf)$"):
                call()
        assert {each.do for each in lab.actions} <= {"look", "ask"}


@pytest.mark.integration
def test_scenario_accepts_all_constructor_options():
    options = {"messages_max": 100, "max_wait_s": 100, "real_sentinels": {1, 0}}
    with SentinelLab(world="live", real_sentinels=set(), ready=False) as lab:
        Scenario.from_json(lab.scenario().to_json())
        lab._arguments = {**lab._arguments, **options}
        scenario = Scenario.from_json(lab.scenario().to_json())
    assert scenario.setup == {"world": "live", "ready": False, **options, "real_sentinels": [0, 1]}


@pytest.mark.parametrize("world", ["sim", "live"])
def test_invalid_client_options_are_rejected_and_not_recorded(world):
    with SentinelLab(world=world, replicas=0, sentinels=1, quorum=1) as lab:
        for client in (lab.writer, lab.client, lab.replica_client, lab.async_client):
            with pytest.raises(TypeError, match="unexpected keyword argument 'nonsense'"):
                client(nonsense=3)
            with pytest.raises(
                ValueError, match="socket_timeout must be a non-negative number of seconds"
            ):
                client(socket_timeout="long")
            with pytest.raises(
                TypeError, match="a host must be a name, such as 'client', or a node"
            ):
                client(at=5)
        for rate in (0, "fast", float("inf")):
            with pytest.raises(
                ValueError, match="rate must be a positive number of writes per second"
            ):
                lab.writer(rate=rate)
        assert {each.do for each in lab.actions} <= {"look", "ask"}


def test_writer_continues_after_any_client_exception(monkeypatch):
    async def raise_attribute_error(*_, **__):
        raise AttributeError("'NoneType' object has no attribute 'writelines'")

    with SentinelLab(replicas=0, sentinels=1, quorum=1) as lab:
        writer = lab.writer()
        lab.run_for(1)
        with monkeypatch.context() as patch:
            patch.setattr(writer._client, "set", raise_attribute_error)
            lab.run_for(1)
        lab.run_for(1)
        assert "AttributeError: 'NoneType' object" in writer.failed[0].error
        assert writer.writes[-1].acknowledged
        assert len(writer.failed) == pytest.approx(10, abs=1)


def test_node_handle_can_be_used_as_a_host():
    with SentinelLab(replicas=1, sentinels=1, quorum=1) as lab:
        lab.writer(at=lab.nodes["redis-2"])
        lab.client(at=lab.nodes["redis-2"])
        assert lab.backend.hosts == ("client", *lab.nodes)
        lab.partition(name for name in ["redis-2"])
        actions = Scenario.from_json(lab.scenario().to_json()).actions
        assert [
            (each.do, each.a, each.sides) for each in actions if each.do not in {"look", "ask"}
        ] == [
            ("write", "redis-2", ()),
            ("partition", "", (("redis-2",),)),
        ]


@pytest.mark.parametrize("world", WORLDS)
def test_drop_resets_open_connections_once(world):
    with SentinelLab(world=world, sentinels=1, quorum=1, replicas=1, **FAST_FAILOVER) as lab:
        client = lab.client("redis-1", client_name="mine")
        pubsub = lab.client("redis-1").pubsub()
        pubsub.subscribe("news")
        assert pubsub.get_message(timeout=5)["type"] == "subscribe"
        bystander = lab.client("redis-1", at="elsewhere")
        own = bystander.client_id()
        held = client.connection_pool.get_connection()
        held.send_command("BLPOP", "nothing", 0)
        lab.run_for(0.2)
        lab.drop("client", "redis-1")
        with pytest.raises(redis.ConnectionError):
            held.read_response()
        held.disconnect()
        assert client.ping()
        assert bystander.client_id() == own
        if world != "sim":  # the server may see the reset later than the client
            until(lambda: sum(each["name"] == "mine" for each in bystander.client_list()) <= 1)
        names = [each["name"] for each in bystander.client_list()]
        assert names.count("mine") == 1
        drops = [event for event in lab.backend.journal.events if event.kind == "drop"]
        assert [event.detail for event in drops] == ["client - redis-1"]
        if world != "sim":
            with pytest.raises(WorldError, match="cannot be replayed"):
                lab.fork()
            with pytest.raises(WorldError, match="cannot set a clock"):
                lab.drift("redis-1", 1.1)
            scenario = lab.scenario()
            assert scenario.setup["world"] == world
            assert Action(scenario.actions[-1].at, "drop", "client", "redis-1") in scenario.actions


def test_drop_loses_replication_data_in_flight():
    with SentinelLab(sentinels=1, quorum=1, replicas=1, **FAST_FAILOVER) as lab:
        before = lab.client("redis-1").info("stats")["sync_partial_ok"]
        lab.delay("redis-1", "redis-2", 0.5)
        lab.client("redis-1").set("here", 1)
        lab.run_for(0.1)
        lab.heal()
        replica = lab.client("redis-2")
        replica.ping()
        lab.drop("redis-1", "redis-2")
        assert replica.get("here") is None
        lab.wait_until(lambda now: now.settled, timeout=20)
        assert lab.client("redis-2").get("here") == b"1"
        assert lab.client("redis-1").info("stats")["sync_partial_ok"] == before + 1


def test_numpy_numbers_are_serialized():
    with SentinelLab(seed=3) as lab:
        lab.writer(rate=np.int64(5))
        lab.delay("client", lab.master, np.float32(0.125))
        lab.run_for(np.arange(3)[2])
        restored = Scenario.from_json(lab.scenario().to_json())
    write, delay = (each for each in restored.actions if each.do in {"write", "delay"})
    assert (write.rate, delay.seconds) == (5, 0.125)
