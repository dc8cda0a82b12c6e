"""`nodes.conf` in real Redis and redislab: locking, corruption and compatibility."""

import subprocess
from pathlib import Path

import pytest

from redislab.server.configuration.rewrite import rewritten
from redislab.worlds.real.ports import free_port
from tests.prerequisites import needs
from tests.server.configs import config_from
from tests.servers import Wire, our_server, real_server
from tests.tcl.suite import OUR_PROGRAM
from tests.waiting import TIMEOUT_SCALE

REAL_KIND, OUR_KIND = "redis-server", "ours"
NODE_ID = b"a" * 40
LOCKED_ERROR = (
    "Sorry, the cluster configuration file nodes.conf is already used by a different Redis Cluster "
    "node. Please make sure that different nodes use different cluster configuration files."
)
CORRUPT_FILE_ERROR = "Unrecoverable error: corrupted cluster config file."


def running(kind: str, folder: Path, *options: str):
    """Start a cluster node with its files in a directory."""
    start = real_server if kind == REAL_KIND else our_server
    return start("--cluster-enabled", "yes", "--dir", str(folder), *options)


def failed_start_output(kind: str, folder: Path) -> str:
    """Return the output of a node that refuses to start with the files in a directory."""
    program = OUR_PROGRAM if kind == OUR_KIND else (needs(REAL_KIND),)
    options = ("--port", str(free_port(with_bus=True)), "--cluster-enabled", "yes")
    result = subprocess.run(
        [*program, *options, "--dir", str(folder)],
        capture_output=True,
        text=True,
        timeout=60 * TIMEOUT_SCALE,
        check=False,
    )
    assert result.returncode == 1, result.stdout
    return result.stdout


@pytest.mark.redis
@pytest.mark.parametrize(
    ("first", "second"), [(OUR_KIND, OUR_KIND), (OUR_KIND, REAL_KIND), (REAL_KIND, OUR_KIND)]
)
def test_two_nodes_do_not_share_a_file(first: str, second: str, tmp_path: Path) -> None:
    with running(first, tmp_path) as address, Wire(address) as wire:
        assert (
            wire.call(b"CLUSTER", b"SAVECONFIG").text == b"OK"
        )  # flush what has changed since startup
        before = (tmp_path / "nodes.conf").read_bytes()
        assert LOCKED_ERROR in failed_start_output(second, tmp_path)
        assert (tmp_path / "nodes.conf").read_bytes() == before
        # The file is rewritten in place, so the lock stays valid.
        assert wire.call(b"CLUSTER", b"ADDSLOTSRANGE", b"0", b"16383").text == b"OK"
        assert wire.call(b"CLUSTER", b"SAVECONFIG").text == b"OK"
        assert LOCKED_ERROR in failed_start_output(second, tmp_path)


@pytest.mark.redis
def test_redis_and_redislab_can_load_each_others_file(tmp_path: Path) -> None:
    seen = []
    for kind in (REAL_KIND, OUR_KIND, REAL_KIND):
        with running(kind, tmp_path) as address, Wire(address) as wire:
            if not seen:
                wire.call(b"CLUSTER", b"ADDSLOTSRANGE", b"0", b"5000", b"5002", b"5002")
            name, _, _, *rest = wire.call(b"CLUSTER", b"NODES").text.split()
            seen.append((name, *rest))
            wire.call(b"CLUSTER", b"DELSLOTS", b"%d" % len(seen))  # the file becomes longer
            wire.call(b"CLUSTER", b"ADDSLOTS", b"%d" % len(seen))  # and shorter again
            wire.call(b"CLUSTER", b"SAVECONFIG")
    assert seen[0][-2:] == (b"0-5000", b"5002")
    assert seen[1:] == seen[:-1]


def test_config_rewrite_omits_replicaof_in_cluster_mode() -> None:
    config = config_from({"cluster-enabled": "yes"})
    config.replicaof = ("127.0.0.1", 7000)
    assert b"replicaof" not in rewritten(config, [], b"port 1\nreplicaof 127.0.0.1 7000\n")


@pytest.mark.parametrize("kind", [OUR_KIND, pytest.param(REAL_KIND, marks=pytest.mark.redis)])
def test_corrupt_file_is_left_untouched(kind: str, tmp_path: Path) -> None:
    text = b"%b 127.0.0.1:1@2 myself,master - 0 0 1 connected 16384\n" % NODE_ID
    (tmp_path / "nodes.conf").write_bytes(text)
    assert CORRUPT_FILE_ERROR in failed_start_output(kind, tmp_path)
    assert (tmp_path / "nodes.conf").read_bytes() == text


@pytest.mark.parametrize("kind", [OUR_KIND, pytest.param(REAL_KIND, marks=pytest.mark.redis)])
def test_unknown_variable_is_logged_and_skipped(kind: str, tmp_path: Path) -> None:
    line = b"%b 127.0.0.1:1@2 myself,master - 0 0 1 connected\n" % NODE_ID
    (tmp_path / "nodes.conf").write_bytes(line + b"vars Later on currentEpoch 7\n")
    log = tmp_path / "log"
    with running(kind, tmp_path, "--logfile", str(log)) as address, Wire(address) as wire:
        assert b"cluster_current_epoch:7\r\n" in wire.call(b"CLUSTER", b"INFO").text
    assert "# Skipping unknown cluster config variable 'Later'" in log.read_text()


@pytest.mark.parametrize("kind", [OUR_KIND, pytest.param(REAL_KIND, marks=pytest.mark.redis)])
def test_a_line_ends_at_a_nul_byte(kind: str, tmp_path: Path) -> None:
    """A crash can leave the rest of the file's last block zeroed."""
    line = b"%b 127.0.0.1:1@2 myself,master - 0 0 1 connected 0-99\0 100\n" % NODE_ID
    (tmp_path / "nodes.conf").write_bytes(line + b"\0\0\nvars currentEpoch 7\n" + bytes(4096))
    with running(kind, tmp_path) as address, Wire(address) as wire:
        info = wire.call(b"CLUSTER", b"INFO").text
    assert b"cluster_current_epoch:7\r\n" in info
    assert b"cluster_slots_assigned:100\r\n" in info
