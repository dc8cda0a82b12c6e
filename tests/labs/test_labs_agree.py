"""The six labs share one interface, and every public member of a lab is documented.

The six are `SingleLab`, `ReplicationLab`, `SentinelLab`, `ClusterLab`, `RingLab` and `StackLab`.
The shared interface has these limits and exceptions:

- `cli` logs in only with `password=`, like redis-cli: lessons use it to show NOAUTH.
- `cli` does not follow redirects, so in a cluster it needs the key's owner.
- `writer` defaults to 50 writes a second behind proxies and 10 elsewhere. Stored scenarios omit
  default values, so neither can change.
- `SingleLab` and `RingLab` accept `ready=`, but have nothing to wait for.
- `CacheLab` is not one of the six. Its servers are independent and the application decides which
  one holds a key, so it has no default node, `owner` or `writer`, and no `ready=`.
"""

import inspect
import json
import re

import pytest
import redis

import redislab
import redislab.labs
from redislab import CacheLab, ClusterLab, ReplicationLab, RingLab, SentinelLab, SingleLab
from redislab.attached import labs as attached
from redislab.labs.scenarios.scenario import Scenario
from tests.tiers import sweep

# Every concrete lab class that the package exports.
EXPORTED = [
    getattr(redislab, name) for name in redislab.__all__ if name.endswith("Lab") and name != "Lab"
]
LABS = [each for each in EXPORTED if each is not CacheLab]
# The classes of the labs that `redislab.attach` returns.
ATTACHED = [getattr(attached, name) for name in attached.__all__ if name.startswith("Attached")]
SMALL_LAB_OPTIONS = {"replicas": 1, "shards": 2, "proxies": 1}
WORLDS = ["sim", "live", pytest.param("redis", marks=pytest.mark.redis)]
PASSWORD = "open-sesame"
AWKWARD_PASSWORD = 'it\'s "a" \\n #: \né'

every_lab = pytest.mark.parametrize("lab_class", LABS, ids=lambda each: each.__name__)


def start(lab_class, world="sim", **options):
    """Start a lab of this class with few nodes."""
    known = inspect.signature(lab_class).parameters
    return lab_class(world, **{k: v for k, v in SMALL_LAB_OPTIONS.items() if k in known}, **options)


async def read(client, key):
    """Get a key with an asyncio client, then close the client."""
    try:
        return await client.get(key)
    finally:
        await client.aclose()


def test_all_labs_are_exported():
    assert len(LABS) == 6
    names = [name for name in redislab.labs.__all__ if name.endswith("Lab") and name != "Lab"]
    assert {getattr(redislab.labs, name) for name in names} == set(EXPORTED)


@every_lab
def test_clients_and_cli_need_no_node(lab_class):
    with start(lab_class) as lab:
        assert lab.cli("PING") == "PONG"
        assert lab.client().set("city", "Paris")
        assert lab.run(read(lab.async_client(), "city")) == b"Paris"
        assert lab.cli("GET city", lab.owner("city")) == '"Paris"'
        assert lab.cli("ROLE", lab.owner("city")).startswith('1) "master"')


@pytest.mark.integration
@every_lab
@pytest.mark.parametrize("world", WORLDS)
def test_clients_and_benchmarks_use_the_lab_password_but_cli_needs_it_passed(lab_class, world):
    with start(lab_class, world, password=PASSWORD) as lab:
        owner = lab.owner("city")
        assert lab.client().set("city", "Paris")
        assert lab.run(read(lab.async_client(), "city")) == b"Paris"
        with pytest.raises(redis.AuthenticationError):
            lab.client(owner, password=None).get("city")
        assert "NOAUTH" in lab.cli("GET city", owner)
        assert lab.cli("GET city", owner, password=PASSWORD) == '"Paris"'
        assert lab.cli("PING", password=PASSWORD) == "PONG"
        result = lab.measure(["GET", "city"], owner, requests=20, clients=1)
        assert (result.requests, result.errors) == (20, {})
        report = lab.benchmark("-n", "20", "-c", "1", "-q", "GET", "city", node=owner)
        assert "requests per second" in report
        assert set(re.findall(r"'up': (\w+)", repr(lab.snapshot().to_dict()))) == {"True"}
        if lab_class not in {SingleLab, RingLab}:
            lab.wait_until(lambda _: lab.client(owner).info()["connected_slaves"] == 1, 10)
        writer = lab.writer(rate=100)
        lab.wait_until(lambda _: writer.acknowledged, 10)
        writer.stop()
        assert not writer.failed


@every_lab
@pytest.mark.parametrize(
    ("world", "password"),
    [
        *sweep(
            [("sim", each) for each in ["two words", 'a"b', '"quoted"', AWKWARD_PASSWORD, ""]],
            always=[("sim", each) for each in ['"quoted"', AWKWARD_PASSWORD, ""]],
        ),
        pytest.param("redis", AWKWARD_PASSWORD, marks=pytest.mark.redis),
    ],
)
def test_password_is_taken_literally(lab_class, world, password):
    options = {"sentinel_password": password} if lab_class is SentinelLab else {}
    with start(lab_class, world, password=password, **options) as lab:
        assert lab.client().set("city", "Paris")
        owner = lab.client(lab.owner("city"), decode_responses=True)
        assert owner.config_get("requirepass") == {"requirepass": password}
        if lab_class not in {SingleLab, RingLab}:
            lab.wait_until(lambda _: owner.info()["connected_slaves"] == 1, 10)


@pytest.mark.parametrize("world", WORLDS)
def test_cache_lab_handles_a_password_like_other_labs_if_given_a_node(world):
    with CacheLab(world, caches=2, password=PASSWORD) as lab:
        node = lab.caches[1]
        assert lab.client(node).set("city", "Paris")
        assert lab.run(read(lab.async_client(node), "city")) == b"Paris"
        assert "NOAUTH" in lab.cli("GET city", node)
        assert lab.cli("GET city", node, password=PASSWORD) == '"Paris"'
        with pytest.raises(KeyError, match="specify a node; available: cache-1, cache-2"):
            lab.cli("PING")


@every_lab
def test_writer_is_listed_and_replayed_unless_an_option_is_unknown(lab_class):
    with start(lab_class) as lab:
        with pytest.raises(TypeError, match="rte"):
            lab.writer(rte=100)
        assert lab.writers == ()
        writer = lab.writer(rate=20, at="office", socket_timeout=2)
        lab.run_for(1)
        writer.stop()
        assert lab.writers == (writer,)
        assert lab.writer_of(writer.name) is writer
        assert (writer.failed, writer.lost()) == ([], [])
        masters = {lab.owner(f"key:{number}").name for number in range(0, 5000, 250)}
        assert 20 <= sum(lab.client(name).dbsize() for name in masters) <= 21
        with lab_class.from_scenario(lab.scenario().to_json()) as replayed:
            assert [repr(each) for each in replayed.writers] == [repr(writer)]


async def read_with_new_client(lab, key):
    return await read(lab.async_client(), key)


@every_lab
def test_async_client_needs_no_node_inside_a_coroutine(lab_class):
    with start(lab_class) as lab:
        lab.client().set("city", "Paris")
        assert lab.run(read_with_new_client(lab, "city")) == b"Paris"


@pytest.mark.parametrize("old_master", ["killed", "demoted"])
def test_async_client_inside_a_coroutine_finds_a_promoted_master(old_master):
    async def write(lab):
        return await lab.async_client().set("city", "Paris")

    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.master, lab.replicas[0]
        if old_master == "killed":
            lab.kill(master)
        lab.promote(replica)
        if old_master == "demoted":
            lab.follow(master, replica)
        assert lab.run(write(lab))
        assert lab.client(replica).get("city") == b"Paris"


@every_lab
def test_writer_tells_acknowledged_writes_from_failed_ones(lab_class):
    with start(lab_class) as lab:
        writer = lab.writer(rate=20)
        lab.wait_until(lambda _: writer.acknowledged, 10)
        for name in lab.nodes:
            lab.kill(name)
        lab.wait_until(lambda _: writer.failed, 60)
        ended = [each for each in writer.writes if each.ended is not None]
        assert writer.acknowledged + writer.failed == ended


@every_lab
def test_ready_false_does_not_wait(lab_class):
    with start(lab_class) as waited, start(lab_class, ready=False) as lab:
        assert lab.now < waited.now or lab_class in {SingleLab, RingLab}
        assert lab.cli("PING") == "PONG"
        assert Scenario.from_json(lab.scenario().to_json()).setup["ready"] is False


@pytest.mark.parametrize("lab_class", [*EXPORTED, *ATTACHED], ids=lambda each: each.__name__)
def test_public_members_are_documented(lab_class):
    sections = [
        re.search(r"Attributes:\n((?: +.*\n?)+)", inspect.getdoc(each) or "")
        for each in lab_class.__mro__
    ]
    attributes = re.findall(
        r"^    (\w+):", "\n".join(each[1] for each in sections if each), re.MULTILINE
    )
    names = dir(lab_class)
    if lab_class not in ATTACHED:
        with start(lab_class) as lab:
            names = dir(lab)

    def has_docstring(name):
        member = getattr(lab_class, name, None)
        return not isinstance(member, str | int | None) and inspect.getdoc(member)

    public = [name for name in names if not name.startswith("_")]
    assert [name for name in public if name not in attributes and not has_docstring(name)] == []


def test_ready_option_is_stored_as_sync_in_scenario_files():
    with ReplicationLab(ready=False) as lab:
        text = lab.scenario().to_json()
    assert json.loads(text)["setup"] == {"sync": False}
    with ReplicationLab.from_scenario(text) as replayed:
        assert not replayed.snapshot().linked


@pytest.mark.parametrize("lab_class", [SingleLab, ReplicationLab, CacheLab])
def test_requirepass_in_config_is_left_to_the_caller(lab_class):
    with (
        lab_class(config={"requirepass": PASSWORD}) as lab,
        pytest.raises(redis.AuthenticationError),
    ):
        lab.client(lab.find()).ping()
    with lab_class(password=PASSWORD) as lab:
        assert lab.client(lab.find()).ping()
    with pytest.raises(ValueError, match="pass only one"):
        lab_class(password="other", config={"requirepass": PASSWORD})


def test_writer_reports_what_a_manual_failover_lost():
    with ReplicationLab(replicas=1) as lab:
        master, replica = lab.master, lab.replicas[0]
        lab.cut(master, replica)
        writer = lab.writer()
        lab.run_for(1)
        lab.kill(master)
        lab.promote(replica)
        assert writer.lost() == writer.acknowledged != []


def test_cluster_scenario_records_the_real_option_of_added_nodes():
    with ClusterLab(replicas=0) as lab:
        lab.add_master(real=False)
        lab.add_replica("redis-1", real=False)
        lab.add_master()
        actions = Scenario.from_json(lab.scenario().to_json()).actions
    added = [each.options for each in actions if each.do.startswith("add_")]
    assert added == [{"real": False}, {"real": False}, {}]
