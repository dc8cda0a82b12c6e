"""The decisions of "Lost quorum", on files and on stand-ins for a server's replies."""

import pytest

from tests.procedures.functions import FUNCTIONS
from tests.procedures.test_functions import bash

pytestmark = pytest.mark.needs("bash")

NODES_CONF = """\
aa 10.0.0.2:7001@17001 myself,master - 0 0 2 connected 3-6 9 [4->-cc]
bb 10.0.0.3:7002@17002 slave aa 0 0 2 connected
cc 10.0.0.1:7001@17001 master - 0 0 1 connected 0-2
vars currentEpoch 2 lastVoteEpoch 0
"""


@pytest.fixture
def run(tmp_path):
    """Run a script on the host 10.0.0.1, whose files are in `tmp_path`."""
    functions = FUNCTIONS.replace("/etc/", f"{tmp_path}/").replace("/var/lib/", f"{tmp_path}/")

    def run(script):
        done = bash(f"{functions}\nME=10.0.0.1; export TZ=UTC; cd {tmp_path}\n{script}", "-u")
        return done.returncode == 0, done.stdout + done.stderr

    return run


def aof(*entries):
    """Return an AOF of commands and of timestamps, which are numbers."""
    return "".join(
        f"#TS:{entry}\r\n"
        if isinstance(entry, int)
        else f"*{len(entry.split())}\r\n" + "".join(f"${len(x)}\r\n{x}\r\n" for x in entry.split())
        for entry in entries
    )


@pytest.mark.parametrize(
    ("later", "is_idle"),
    [
        (["DEL expired", "unlink expired", "SET runbook:check 1"], True),
        (["MULTI", "DEL a", "DEL b", "EXEC"], True),
        (["SET a 1"], False),
        (["MULTI", "incr a", "EXEC", 400, "DEL expired"], False),
    ],
)
def test_only_a_clients_later_write_sends_the_operator_to_two_masters(
    later, is_idle, run, tmp_path
):
    folder = tmp_path / "redis/6379/appendonlydir"
    folder.mkdir(parents=True)
    (tmp_path / "redis/6379.conf").touch()
    (folder / "a.9.incr.aof").write_text(aof(100, "SELECT 0", "SET a 1"), newline="")
    (folder / "a.10.incr.aof").write_text(aof(300, "SELECT 0", *later), newline="")
    ok, output = run("cli() { false; }; require_idle_host '1970-01-01 00:03:20 UTC'")
    assert ok == is_idle
    assert f"last write was at 1970-01-01 {'00:01:40' if is_idle else '00:05:00'}" in output
    assert ('See "Two masters"' in output) != is_idle


@pytest.mark.parametrize("since", ["", "step one", "tomorrow"])
def test_a_time_that_cannot_be_that_of_the_copy_is_refused(since, run):
    assert "Stopped: set SINCE" in run(f"require_idle_host '{since}'")[1]


@pytest.mark.parametrize("hosts", ["", "10.0.0.2:6379", "10.0.0.2, 10.0.0.3", "10.0.0.256", "$ME"])
def test_a_fence_takes_only_the_addresses_of_other_hosts(hosts, run):
    assert run("require_other_hosts 10.0.0.2 10.0.0.3") == (True, "")
    ok, output = run(f"require_other_hosts {hosts}")
    assert not ok
    assert "Nothing has changed" in output


@pytest.mark.parametrize(("in_file", "is_loaded"), [(1, 1), (1, 0), (0, 1), (0, 0)])
def test_half_a_fence_is_reported_but_not_relied_on(in_file, is_loaded, run, tmp_path):
    rule = "ip saddr 10.0.0.2 tcp sport != 22 tcp dport != 22 drop"
    (tmp_path / "redis-firewall.nft").write_text(f"insert rule inet redis input {rule}\n" * in_file)
    nft = f"nft() {{ echo '{rule * is_loaded}'; }}\n"
    assert run(f"{nft}require_fenced 10.0.0.2")[0] == bool(in_file and is_loaded)
    assert ("fences 10.0.0.2." in run(f"{nft}fence_warnings")[1]) == bool(in_file or is_loaded)


@pytest.mark.parametrize(("keys", "down_since", "is_promoted"), [(0, -1, 0), (0, 9, 1), (5, -1, 1)])
def test_a_replica_that_never_synced_is_not_promoted(keys, down_since, is_promoted, run):
    info = f"loading:0 db0:keys={keys}, master_link_down_since_seconds:{down_since}"
    script = (
        f"SERVERS=$ME:6379; cli() {{ printf '%s\\n' {info} master_repl_offset:1; }}; can_promote"
    )
    ok, output = run(script)
    assert ok == is_promoted
    assert ("never finished a sync" in output) != is_promoted


@pytest.mark.parametrize("is_master", [True, False])
def test_a_node_returns_with_those_of_its_shards_slots_that_nobody_serves(is_master, run, tmp_path):
    as_replica = NODES_CONF.replace("myself,", "").replace(" slave", " myself,slave")
    (tmp_path / "nodes.conf").write_text(NODES_CONF if is_master else as_replica)
    script = "cluster_members() {{ echo cc 10.0.0.1:7001 master - 1 {}; }}; lost_slots ."
    assert run(script.format("0-3")) == (True, "4\n5\n6\n9\n")
    assert "start it empty" in run(script.format("0-6 9"))[1]


def test_a_returning_node_gives_up_the_slots_of_its_stray_keys(run):
    node = "aa 10.0.0.2:7001 myself,master - 0 0 0 connected 3-4"
    cli = f'cli() {{ echo {node}; [ "$2" != -e ] || echo "${{*:3}}" >&2; }}\n'
    output = run(f'{cli}claim_slots 10.0.0.2:7001 "$(seq 4 6)"')[1]
    assert output.endswith("CLUSTER DELSLOTS 3\nCLUSTER ADDSLOTS 5 6\n")
