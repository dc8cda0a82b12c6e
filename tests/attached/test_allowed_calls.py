"""A lab from `redislab.attach` exposes only an allowlist of methods.

Disruptive operations, such as a failover or a heavy load, need the opt-in `drills=True`. The tests
also check that the documented ACL permissions suffice.
"""

import inspect
import re
from pathlib import Path

import pytest

from redislab import ClusterLab, ReplicationLab, SentinelLab, SingleLab, attach
from redislab.attached import rules
from redislab.attached.delegation import Delegated
from redislab.attached.labs import DrillsOffError
from redislab.attached.watcher import SENTINEL_PERMISSIONS
from redislab.attached.world import refuse
from redislab.labs.core.faults.table import FAULT_TYPES
from redislab.labs.lab import Lab
from redislab.labs.prompt.magic import find_lab, run_command
from redislab.worlds.base import WorldError
from tests.attached.servers import PASSWORD, SENTINEL_PASSWORD, read_keys, write_some
from tests.waiting import until

pytestmark = pytest.mark.redis

GUIDE_PAGE = Path(__file__).parents[2] / "book" / "your-own-servers.md"
SHORT_RUN_OPTIONS = {"duration_s": 0.02}

# The commands that the lab may send without drills. SET is checked key by key.
HARMLESS_COMMANDS = {
    *("auth", "ping", "info", "get", "mget", "set", "command", "client|setinfo"),
    *("cluster|nodes", "cluster|info", "cluster|slots", "cluster|myid"),
}
SENTINEL_READ_ACL = "+ping +info +psubscribe &* " + " ".join(
    f"+sentinel|{subcommand}" for subcommand in ("masters", "master", "slaves", "sentinels", "myid")
)
# The argument tuples to try for each disruptive method, which needs `drills=True`.
DRILL_ARGUMENTS = {
    "pause_writes": [()],
    "resume_writes": [()],
    "failover": [("redis-1",)],
    "cluster_command": [
        ("redis-1", "RESET"),
        ("redis-1", b"flushslots"),
        ("redis-1", "A-NEW-COMMAND"),
    ],
}


class FakeClient:
    """A stand-in for a client, with only a `close` that does nothing."""

    close = staticmethod(bool)


def assert_raises(error, call, *arguments):
    with pytest.raises(error):
        call(*arguments)


async def noop():
    pass


def harmless_calls(lab):
    """Return a safe call for each method that needs arguments or whose result must be used."""
    key = f"{lab.keys_prefix}x"

    async def read(client):
        await client.get(key)
        await client.aclose()

    return {
        "_adopt": lambda: lab._adopt(FakeClient),
        "_attachment": lambda: lab._attachment(repr, lab),
        "_confine": lambda: lab._confine(lab.client()).get("x"),
        "after": lambda: lab.after(1000, print),
        "async_client": lambda: lab.run(read(lab.async_client())),
        "cli": lambda: lab.cli("PING"),
        "client": lambda: lab.client().get(key),
        "exchange": lambda: lab.exchange(b"PING\r\n"),
        "id_of": lambda: lab.id_of("redis-1"),
        "log_lines": lambda: lab.log_lines("redis-1"),
        "measure": lambda: lab.measure("SET", **SHORT_RUN_OPTIONS),
        "needs": lambda: lab.needs(0.01),
        "owner": lambda: lab.owner(key),
        "read_all": lambda: lab.run(lab.read_all([key])),
        "_read_scenario": lambda: assert_raises(ValueError, lab._read_scenario, "{}"),
        "master_history": lambda: lab.master_history(
            *[0] * len(inspect.signature(lab.master_history).parameters)
        ),
        "replicas_of": lambda: lab.replicas_of("redis-1"),
        "run": lambda: lab.run(noop()),
        "run_for": lambda: lab.run_for(0),
        "_run_without_polling": lambda: lab._run_without_polling(0),
        "run_until": lambda: lab.run_until(0),
        "scenario": lambda: assert_raises(ValueError, lab.scenario),
        "benchmark": lambda: assert_raises(WorldError, lab.benchmark),
        "cluster_command": lambda: lab.cluster_command("redis-1", "myid"),
        "view": lambda: press_all_buttons(lab.view()),
        "wait_until": lambda: lab.wait_until(lambda _: True, 1),
        "writer": lambda: write_some(lab).missing(),
        "writer_of": lambda: lab.writer_of(lab.writers[0].name),
    }


def is_forwarded(lab, name):
    """Return whether a member of the lab is a delegation or a refusal stub."""
    member = inspect.getattr_static(lab, name)
    return isinstance(member, Delegated) or member is refuse


def press_all_buttons(view):
    for row in view.rows():
        for control in row:
            view.panel.handle_command({"type": "press", "control": control.name})
    assert view.watch.lab.__class__.__name__.startswith("Attached"), "not the backend"


def test_method_added_to_the_labs_is_not_exposed(deployment, monkeypatch):
    for kind in (Lab, SingleLab, ReplicationLab, SentinelLab, ClusterLab):
        monkeypatch.setattr(kind, "flush_everything", lambda _: None, raising=False)
    with attach(deployment.entry.url, **deployment.options, drills=True) as lab:
        assert not hasattr(lab, "flush_everything")
        assert not hasattr(lab.view().watch.lab, "flush_everything")
        assert Lab not in type(lab).__mro__


def test_no_exposed_call_is_disruptive_without_drills(deployment, add_user):
    before = [each.calls() for each in deployment.servers]
    # A Sentinel has neither MONITOR nor commandstats, but it logs the commands that it denies.
    sentinels = getattr(deployment, "sentinels", ())
    for sentinel in sentinels:
        add_user(sentinel, *SENTINEL_READ_ACL.split())
        sentinel.send("ACL", "LOG", "RESET")
    login = {"sentinel_username": "eye", "sentinel_password": PASSWORD}
    masters = [server for server in deployment.servers if server.admin.info()["role"] == "master"]
    keys = [set(each.admin.keys()) for each in masters]
    with attach(deployment.entry.url, **deployment.options | login) as lab:
        calls = harmless_calls(lab)
        names = [name for name in dir(lab) if not name.startswith("_") and name != "close"]
        names += [name for name in dir(lab) if name.startswith("_") and is_forwarded(lab, name)]
        for name in names:
            member = getattr(lab, name)
            if name == "failover" and deployment.kind in {"single", "replicated"}:
                with pytest.raises(WorldError, match="needs Sentinels or a cluster"):
                    member()
                continue
            for arguments in DRILL_ARGUMENTS.get(name, ()):
                with pytest.raises(DrillsOffError):
                    member(*arguments)
            if getattr(member, "__func__", None) is refuse:
                with pytest.raises(WorldError, match="external servers"):
                    member("redis-1")
            elif name in calls:
                calls[name]()
            elif inspect.ismethod(member) and name not in DRILL_ARGUMENTS:
                member()
        assert len(names) > 60
        for row in (each for each in FAULT_TYPES.values() if each.is_composite):
            with pytest.raises(WorldError, match="external servers"):
                getattr(lab.faults, row.method)()
        assert all("user=eye" in each.send("CLIENT", "LIST") for each in sentinels)
        shown = [repr(getattr(lab, name)) for name in names]
        shown += [repr(lab.client()), lab._repr_html_(), lab.view().recording.to_json()]
        assert not re.search(f"{PASSWORD}|{SENTINEL_PASSWORD}", "".join(shown))
    for server, old in zip(masters, keys, strict=True):
        new = set(server.admin.keys()) - old
        assert all(key.startswith(lab.keys_prefix) and server.admin.ttl(key) > 0 for key in new)
    # The test's own KEYS and TTL, and the background commands of replication and Sentinels.
    others = {"keys", "ttl", "replconf", "publish", "select"}
    for server, old in zip(deployment.servers, before, strict=True):
        sent = {name for name, count in server.calls().items() if count > old.get(name, 0)}
        assert "info" in sent
        assert sent - others <= HARMLESS_COMMANDS
    for sentinel in sentinels:
        denied = {row["object"] for row in sentinel.admin.acl_log(100)}
        assert denied <= {"AUTH"}, "the servers' login is tried first at a given address"


def test_cluster_command_needs_drills_unless_listed_as_read_only(cluster):
    server = cluster.entry
    lines = server.send("CLUSTER", "HELP")
    commands = {line.split()[0] for line in lines[1:] if line[0].isupper()}
    changing = commands - rules.READ_ONLY_CLUSTER_COMMANDS
    assert {"RESET", "FORGET", "SETSLOT", "BUMPEPOCH", "SAVECONFIG"} <= changing
    with attach(server.url) as lab:
        for command in changing:
            with pytest.raises(DrillsOffError):
                lab.cluster_command("redis-1", command.lower())
        assert lab.cluster_command("redis-1", b"KeySlot", "a") == 15495
    with attach(server.url, drills=True) as lab:
        assert lab.cluster_command("redis-1", "SAVECONFIG") == "OK"


def test_resume_writes_needs_drills(single):
    server = single.entry
    with attach(server.url) as lab:
        before = server.calls().get("client|unpause", 0)
        with pytest.raises(DrillsOffError, match="CLIENT UNPAUSE"):
            lab.resume_writes()
        assert server.calls().get("client|unpause", 0) == before


def test_loads_beyond_the_limits_need_drills(single):
    with attach(single.entry.url) as lab:
        for options in (
            {"duration_s": float("nan")},
            {"duration_s": None},
            {"keepalive": False},
            {"pipeline": 2},
            {"payload": 10**7},
        ):
            with pytest.raises(DrillsOffError):
                lab.measure("GET", **options)
        for words in (["EVAL_RO", "return 1", "0"], ["PFCOUNT", "a"], ["CONFIG", "RESETSTAT"]):
            with pytest.raises(DrillsOffError):
                lab.measure(words)
        with pytest.raises(DrillsOffError):
            lab.writer(rate=1e6)
        with pytest.raises(TypeError, match="does not accept port="):
            lab.measure(port=single.entry.port)
    with pytest.raises(TypeError, match="drills must be True or False"):
        attach(single.entry.url, drills="false")


def test_the_redis_magic_logs_in(single):
    with attach(single.entry.url) as lab:
        assert run_command(find_lab({"lab": lab}), "PING") == "PONG"


def documented_permissions():
    """Return the page's ACL table as {(purpose, kind of node): rules}."""
    rows = re.findall(
        r"^\| (watch|write|drills) \| (.+?) \| `(.+)` \|$", GUIDE_PAGE.read_text(), re.MULTILINE
    )
    return {(purpose, where): rights.replace("\\|", "|").split() for purpose, where, rights in rows}


def test_documented_permissions_suffice(deployment, add_user):
    table = documented_permissions()
    assert table["watch", "Sentinels"] == SENTINEL_PERMISSIONS.split()

    def grant_acl_rules(purpose):
        for server in deployment.everyone:
            places = ["servers"] if server in deployment.servers else ["Sentinels"]
            places += ["cluster nodes, too"] * (deployment.kind == "cluster")
            add_user(
                server, *(rule for where in places for rule in table.get((purpose, where), ()))
            )

    for server in deployment.everyone:
        server.send("ACL", "LOG", "RESET")
    grant_acl_rules("watch")
    options = deployment.options | {"sentinel_password": None}
    with attach(deployment.entry.url, username="eye", **options, drills=True) as lab:
        assert (len(lab.nodes), lab.unreachable) == (len(deployment.everyone), {})
        assert lab.view().recording.frames
        lab.needs(0.01)  # a denied command would be in the ACL log, which is checked below
        if deployment.kind == "watched":
            assert lab.snapshot().settled
            until(lambda: "psub=2" in deployment.entry.send("CLIENT", "LIST"), "not listening")
        grant_acl_rules("write")
        writer = write_some(lab)
        assert (writer.failed, writer.missing()) == ([], [])
        assert lab.measure("GET", **SHORT_RUN_OPTIONS).errors == {}
        keys = [f"{lab.keys_prefix}{number}" for number in range(4)]
        assert all(lab.client().set(key, 1, ex=60) for key in keys)
        assert lab.run(read_keys(lab.async_client(), keys)) == [b"1"] * 4
        assert lab.needs(0.01)["data_gb"] > 0
        grant_acl_rules("drills")
        lab.pause_writes(0.001)
        lab.resume_writes()
        if deployment.kind in {"watched", "cluster"}:
            # Only check the permission, because a failover would change the shared servers.
            command = (
                ["SENTINEL", "FAILOVER", "a"]
                if deployment.kind == "watched"
                else ["CLUSTER", "FAILOVER"]
            )
            assert deployment.entry.send("ACL", "DRYRUN", "eye", *command) == "OK"
    for server in deployment.everyone:
        denied = {row["object"] for row in server.admin.acl_log(100) if row["username"] == "eye"}
        assert denied <= {"client|setinfo"}, "redis-py sends that one, and ignores the reply"


def test_error_lists_missing_sentinel_permissions(watched, add_user):
    for server in [*watched.servers, *watched.sentinels]:
        add_user(server, "+ping", "+info")
    with pytest.raises(ConnectionError, match=re.escape(SENTINEL_PERMISSIONS)):
        attach(watched.entry.url, username="eye", service="shop")
