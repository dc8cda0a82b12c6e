"""The decisions of an attached lab that need no server: limits, identity checks and events."""

from dataclasses import replace
from types import SimpleNamespace

import pytest
import redis

from redislab.attached import identity, rules
from redislab.attached.addresses import Access
from redislab.attached.connections import _auth, _with_login, _without_password
from redislab.attached.directory import Directory, Endpoint, Node, endpoints_of
from redislab.attached.identity import ServerFingerprint, UnverifiedError, verification
from redislab.attached.probing import Identity
from redislab.attached.topology import Member, changes, with_last_known_roles
from redislab.attached.watcher import master_name_in_event

HERE = Endpoint.at(("127.0.0.1", 7001))
INFO = {"run_id": "r1", "master_replid": "id1", "tcp_port": "7001"}
KNOWN = ServerFingerprint("servers", INFO, alive_at=990, first_offset=50, needs_peer=False)
STRANGER = {"run_id": "r2", "master_replid": "id2", "tcp_port": "7001", "uptime_in_seconds": "99"}


@pytest.fixture
def clock(monkeypatch):
    """Stop the clock of the identity checks ten seconds after `KNOWN` was last seen."""
    monkeypatch.setattr(identity, "time", SimpleNamespace(time=lambda: 1000.0))


def test_only_harmless_reads_count_as_plain():
    harmless = ["GET", "mget", "PING", "ZRANGE"]
    risky = ["SET", "KEYS", "EVAL_RO", "PFCOUNT", "TOUCH", "LOLWUT", "CONFIG", "NOSUCH"]
    assert [each for each in harmless + risky if rules.is_plain_read(each)] == harmless
    assert [each for each in harmless + risky if rules.is_write(each)] == ["SET"]


@pytest.mark.parametrize(
    ("name", "light", "heavy"),
    [
        ("clients", 1, 2),
        ("pipeline", 1, 2),
        ("duration_s", 5, 5.1),
        ("duration_s", 1, None),
        ("duration_s", 1, float("nan")),
        ("payload", 100_000, 100_001),
        ("requests", None, 10),
        ("keepalive", True, False),
        ("reconnect", False, True),
        ("tracking", False, True),
    ],
)
def test_load_is_light_up_to_each_limit(name, light, heavy):
    assert rules.heavy_option({"seed": 1, name: light}) is None
    assert rules.heavy_option({"seed": 1, name: heavy}) == name


@pytest.mark.usefixtures("clock")
@pytest.mark.parametrize(
    ("fields", "accepted_as"),
    [
        ({}, []),
        ({"run_id": "r1"}, ["given", "announced", "cluster"]),
        ({"master_replid": "id1"}, ["given", "announced"]),
        ({"uptime_in_seconds": "11"}, ["given"]),  # a restart, as the uptime is rounded
        ({"uptime_in_seconds": "11", "server_time_usec": "7500000"}, []),
        ({"uptime_in_seconds": "10", "server_time_usec": "7500000"}, ["given"]),
        ({"uptime_in_seconds": "1", "tcp_port": "7002"}, []),
        ({"uptime_in_seconds": "1", "redis_mode": "sentinel"}, []),
        ({"master_replid2": "id1", "second_repl_offset": "51"}, ["given"]),  # a promotion
        ({"master_replid2": "id1", "second_repl_offset": "50"}, []),  # an old copy
        ({"master_replid2": "id3", "second_repl_offset": "51"}, []),
    ],
)
def test_only_the_same_process_or_its_successor_is_accepted(fields, accepted_as):
    known = {
        "given": KNOWN,
        "announced": replace(KNOWN, needs_peer=True),
        "cluster": replace(KNOWN, kind="cluster"),
    }
    assert [name for name in known if known[name].accepts(STRANGER | fields)] == accepted_as


@pytest.mark.usefixtures("clock")
def test_two_missing_replication_ids_prove_nothing():
    known = replace(KNOWN, info={"run_id": "r1"})
    assert not known.accepts({"run_id": "r2", "tcp_port": "1", "second_repl_offset": "99"})


@pytest.mark.parametrize(
    ("kind", "field", "reply"),
    [
        ("cluster", "cluster_enabled:1", "n3 :1@2 master\n{} :1@2 myself,master"),
        ("sentinel", "sentinel_masters:1", "{}"),
    ],
)
def test_restarted_node_is_verified_by_its_stored_id(kind, field, reply):
    node = Node(HERE, name="redis-1", id="n1", evidence=replace(KNOWN, kind=kind))

    def verify(node_id):
        steps = verification(node)
        assert next(steps) == ("INFO",)
        steps.send(f"run_id:r2\r\n{field}\r\n")
        steps.send(reply.format(node_id))

    with pytest.raises(StopIteration):
        verify("n1")
    assert node.route() == HERE
    with pytest.raises(UnverifiedError):
        verify("n2")
    with pytest.raises(redis.ConnectionError, match="unrelated server"):
        node.route()


def test_only_a_cluster_routes_by_port_and_only_if_it_is_unique():
    directory = Directory()
    one, other = directory.add(Node(HERE)), directory.add(Node(HERE))
    directory.aliases = {("a", 1): one, ("b", 1): one, ("a", 2): one, ("b", 2): other}
    assert directory.route(("b", "2")) is other
    assert directory.with_id("") is None
    with pytest.raises(redis.ConnectionError, match="not a known server"):
        directory.route(("c", 1))
    directory.is_cluster = True
    assert [directory.announced_at(("c", port)) for port in (1, 2, 3)] == [one, None, None]
    one.problem = "it is gone"
    with pytest.raises(redis.ConnectionError, match="it is gone"):
        directory.route(("a", 1))


def test_name_is_expanded_only_if_it_has_several_addresses():
    assert endpoints_of(("node.test", 1)) == [Endpoint("node.test", 1, "node.test")]
    both = [Endpoint(ip, 1, "localhost") for ip in ("127.0.0.1", "::1")]
    assert endpoints_of(("localhost", 1)) == both


@pytest.mark.parametrize(
    ("old", "new", "events"),
    [
        (Member("replica", "a:1"), Member("replica", "a:1"), []),
        (Member("replica", "a:1"), Member("master"), [("promoted", "in place of a:1")]),
        (Member("master"), Member("replica", "a:1"), [("demoted", "follows a:1")]),
        (Member("replica", "a:1"), Member("replica", "b:1"), [("follows", "b:1")]),
        (Member("master"), Member("master", trouble="fail"), [("fail", "")]),
        (Member("master", trouble="fail"), Member("master"), [("back", "")]),
        (Member("master", slots=8192), Member("master"), [("slots", "8,192 -> 0")]),
        (None, Member("master"), [("joined", "master, 127.0.0.1:7001")]),
        (Member("master"), None, [("left", "")]),
    ],
)
def test_change_of_a_node_becomes_an_event(old, new, events):
    node = Node(HERE)
    before, now = ({node: each} if each else {} for each in (old, new))
    assert changes(before, now) == [(node, *each) for each in events]


def test_silent_or_unlisted_node_keeps_its_last_role():
    silent, unlisted, down = Node(HERE), Node(HERE), Node(HERE)
    replica = Member("replica", "a:1")
    before = {silent: replica, unlisted: replica, down: Member("master", trouble="s_down")}
    quiet = dict.fromkeys([silent, unlisted], replace(replica, trouble="silent"))
    assert with_last_known_roles(before, {silent: Member(trouble="silent")}) == before | quiet


@pytest.mark.parametrize(
    ("kind", "detail", "name"),
    [
        ("+switch-master", "shop a 1 b 2", "shop"),
        ("+odown", "master shop a 1 #quorum 2/2", "shop"),
        ("+sdown", "slave b:2 b 2 @ shop a 1", "shop"),
        ("+vote-for-leader", "abc 3", None),
    ],
)
def test_sentinel_event_names_its_master(kind, detail, name):
    assert master_name_in_event(kind, detail) == name


def test_valkey_is_recognized_with_both_of_its_versions():
    info = {"redis_version": "7.2.4", "valkey_version": "8.1.0"}
    server = Identity(HERE, "servers", "", info, 0).server
    assert server == type(server)("Valkey", (8, 1, 0), (7, 2, 4))


def test_lab_login_is_added_unless_the_caller_names_a_user():
    access = Access(password="lab")
    assert _with_login(access, {}) == {"username": "default", "password": "lab"}
    assert _with_login(access, {"password": "own"})["password"] == "own"
    assert _with_login(access, {"username": "eye"}) == {"username": "eye"}
    logins = [_auth(each) for each in (Access(), access, Access("eye"))]
    assert logins == [(), ("AUTH", "lab"), ("AUTH", "eye", "")]


@pytest.mark.parametrize(
    ("text", "shown"),
    [
        ("unknown command 'AUTH', with args beginning with: 'user'", "unknown command 'AUTH'"),
        ("proxy rejects user", "proxy rejects (hidden)"),
        ("invalid username-password pair", "invalid username-password pair"),
    ],
)
def test_login_error_does_not_reveal_the_password(text, shown):
    assert str(_without_password(redis.ResponseError(text), "user")) == shown
