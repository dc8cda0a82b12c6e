"""Cause the errors that take several steps on the real programs, and follow the page's advice."""

import contextlib
import re
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from book.tools.lessons import lessons
from redislab.worlds.real.ports import free_port
from tests.book.content.error_page import (
    NO_ADDRESS,
    SECTIONS,
    SETUP_SECTIONS,
    STALE_REPLICA,
    UNRUN_CELL,
    log_section_of,
    pattern_of,
    section_of,
    wrong_first_results,
)
from tests.book.content.test_error_page import send, wrong_steps
from tests.conventions.source_files import ROOT
from tests.notebooks.kernel import kernel_for
from tests.servers import HOST, Wire, real_server, started
from tests.versions.advice import REDIS_7, VALKEY, on_every_server
from tests.waiting import until

pytestmark = pytest.mark.integration

SLOT = 15495
"""The slot of the key `a`, which the last of three masters owns."""


def assert_explained(output, title):
    """Check that an output has every message of a section, and that pasting it finds that one."""
    messages, _ = SECTIONS[title]
    assert [each for each in messages if not re.search(pattern_of(each), output)] == [], output
    assert wrong_first_results({" ".join(output.split()): title}) == {}


def cluster_tool(command, node, *options):
    argv = ["redis-cli", "--cluster", command, f"{HOST}:{node.port}", *options]
    done = subprocess.run(argv, input="", capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def cluster_node(stack, *options):
    """Start a node, and return its address, a connection, and the command that introduces it."""
    bus = str(free_port())
    node = stack.enter_context(
        real_server("--cluster-enabled", "yes", "--cluster-port", bus, *options)
    )
    return node, stack.enter_context(Wire(node)), f"CLUSTER MEET {HOST} {node.port} {bus}"


def three_masters(stack, *options):
    nodes, wires, meetings = zip(*(cluster_node(stack, *options) for _ in range(3)), strict=True)
    for number, slots in enumerate(["0 4999", "5000 9999", "10000 16383"]):
        steps = [f"CLUSTER SET-CONFIG-EPOCH {number + 1}", f"CLUSTER ADDSLOTSRANGE {slots}"]
        assert wrong_steps(wires[number], "\n".join(steps)) == []
    for wire in wires:
        assert wrong_steps(wire, "\n".join(meetings)) == []
    until(lambda: all("cluster_state:ok" in text(wire, "CLUSTER INFO") for wire in wires))
    return nodes, wires, meetings


def sentinel(stack, master, folder):
    """Start a Sentinel, and return its address, a connection, and a function that reads its log."""
    port = free_port()
    config, log = folder / f"{port}.conf", folder / f"{port}.log"
    lines = [f"bind {HOST}", f"port {port}", f"logfile {log}"]
    config.write_text("\n".join([*lines, f"sentinel monitor m {HOST} {master.port} 1\n"]), "utf-8")
    address = stack.enter_context(started(["redis-server", str(config), "--sentinel"], port))
    wire = stack.enter_context(Wire(address))
    assert not send(
        wire, "SENTINEL DEBUG tilt-trigger 600000"
    )  # a busy machine must not start TILT
    return address, wire, log.read_text


def text(wire, command):
    return wire.call(*command.encode().split()).text.decode()


@pytest.mark.redis
@pytest.mark.node
@on_every_server()
def test_an_undeclared_key_and_an_interrupted_migration():
    with contextlib.ExitStack() as stack:
        (node, *_), (target, _, source), _ = three_masters(stack)
        source_id, target_id = text(source, "CLUSTER MYID"), text(target, "CLUSTER MYID")
        client = stack.enter_context(redis.RedisCluster(HOST, node.port))
        client.mset({"a": 1, "{a}2": 2})

        reply = send(target, "EVAL return(redis.call('GET','a')) 0")
        assert section_of(reply) == "A script uses another node's key", reply
        assert client.eval("return redis.call('GET', KEYS[1])", 1, "a") == b"1"

        assert not send(target, f"CLUSTER SETSLOT {SLOT} IMPORTING {source_id}")
        assert not send(source, f"CLUSTER SETSLOT {SLOT} MIGRATING {target_id}")
        assert not send(source, f"MIGRATE {HOST} {node.port} a 0 60000")
        assert_explained(cluster_tool("reshard", node), "A slot is open")
        with pytest.raises(redis.exceptions.ClusterError, match="TTL exhausted") as raised:
            client.mget("a", "{a}2")
        assert section_of(str(raised.value)) == "The client gives up on the cluster"

        finish = f"CLUSTER SETSLOT {SLOT} NODE {target_id}"
        assert not send(source, f"MIGRATE {HOST} {node.port} {{a}}2 0 60000")
        assert not send(source, finish)
        (line,) = re.findall(r".*agree about.*", cluster_tool("check", node))
        assert_explained(line, "The nodes disagree")
        assert not send(target, finish)
        until(lambda: not re.search(r"\[(ERR|WARNING)\]", cluster_tool("check", node)))
        assert client.mget("a", "{a}2") == [b"1", b"2"]


@pytest.mark.redis
@on_every_server()
def test_a_replica_that_never_synced_takes_over_only_by_hand(tmp_path):
    options, log = ("--cluster-node-timeout", "500"), tmp_path / "replica.log"
    with contextlib.ExitStack() as stack:
        (*_, master), wires, meetings = three_masters(stack, *options)
        _, replica, _ = cluster_node(stack, *options, "--logfile", str(log), "--masterauth", "bad")
        assert wrong_steps(replica, "\n".join(meetings)) == []
        replicate = f"CLUSTER REPLICATE {text(wires[-1], 'CLUSTER MYID')}"
        until(lambda: not send(replica, replicate))
        until(lambda: all("slave" in text(wire, "CLUSTER NODES") for wire in wires))
        master.process.kill()
        until(
            lambda: STALE_REPLICA in map(log_section_of, log.read_text().splitlines()),
            log.read_text,
        )
        assert wrong_steps(replica, "CLUSTERDOWN: SET a 1\nCLUSTER FAILOVER TAKEOVER") == []
        until(lambda: not send(replica, "SET a 1"))


@pytest.mark.redis
@pytest.mark.node
@on_every_server()
def test_a_node_in_another_folder_has_no_address_until_it_is_back(advice_server):
    with contextlib.ExitStack() as stack:
        (first, _, last), (wire, _, owner), _ = three_masters(stack)
        folder = owner.call(b"CONFIG", b"GET", b"dir").items[1].text.decode()
        last.process.terminate()
        last.process.wait()
        with started(last.process.args, last.port):
            until(lambda: "noaddr" in text(wire, "CLUSTER NODES"))
            argv = ["redis-cli", "-c", "-p", str(first.port), "GET", "a"]
            followed = subprocess.run(argv, capture_output=True, text=True, check=False).stderr
            outputs = [send(wire, "GET a"), followed, text(wire, "CLUSTER NODES")]
        if advice_server == VALKEY:
            assert section_of(outputs[0]) == "CLUSTERDOWN"
            del outputs[:2]
        else:
            assert_explained("\n".join(outputs), NO_ADDRESS)
        assert wrong_first_results(dict.fromkeys(outputs, NO_ADDRESS)) == {}
        with started([*last.process.args, "--dir", folder], last.port) as back, Wire(back) as owner:
            until(lambda: send(wire, "GET a") == f"MOVED {SLOT} {HOST}:{last.port}")
            until(lambda: not send(owner, "SET a 1"))


@pytest.mark.redis
@on_every_server()
def test_a_node_without_its_folder_exits_when_it_saves_its_configuration(tmp_path):
    folder = tmp_path / "node"
    folder.mkdir()
    with contextlib.ExitStack() as stack:
        node, wire, _ = cluster_node(stack, "--dir", str(folder))
        assert not send(wire, "CLUSTER SAVECONFIG")  # the port opens before the first save
        shutil.rmtree(folder)
        assert not send(wire, "PING")
        wire.send(b"CLUSTER", b"ADDSLOTS", b"0")
        until(lambda: node.process.poll() is not None)


@pytest.mark.redis
@pytest.mark.skipif(sys.platform != "linux", reason="needs a second loopback address")
@on_every_server()
def test_running_sentinels_have_no_quorum_until_they_announce_what_they_bind(tmp_path):
    bound, ports = "127.0.0.2", [free_port() for _ in range(3)]

    def start(stack, *lines):
        for port in ports:
            config = tmp_path / f"{port}.conf"
            with config.open("a", encoding="utf-8") as file:
                print(f"bind {bound}", f"port {port}", *lines, sep="\n", file=file)
            argv = ["redis-server", config, "--sentinel"]
            process = stack.enter_context(subprocess.Popen(argv, stdout=subprocess.DEVNULL))
            stack.callback(process.kill)

    def ask(*words):
        argv = ["redis-cli", "-h", bound, "-p", str(ports[0]), "SENTINEL", *words, "m"]
        return subprocess.run(argv, capture_output=True, text=True, check=False).stdout.strip()

    with real_server() as master:
        with contextlib.ExitStack() as stack:
            monitor = f"sentinel monitor m {HOST} {master.port} 2"
            start(stack, monitor, "sentinel down-after-milliseconds m 1000")
            until(lambda: ask("SENTINELS").count(f"ip\n{HOST}\n") == 2)
            until(lambda: ask("CKQUORUM").startswith("NOQUORUM 1 usable"))
            assert section_of(ask("CKQUORUM")) == "NOQUORUM"
        with contextlib.ExitStack() as stack:
            start(stack, f"sentinel announce-ip {bound}")
            until(lambda: ask("SENTINELS").count(f"ip\n{bound}\n") == 2)
            until(lambda: ask("CKQUORUM").startswith("OK 3 usable"))


@pytest.mark.redis
@on_every_server()
def test_a_late_vote_counts_only_with_a_longer_failover_timeout(tmp_path):
    with contextlib.ExitStack() as stack:
        master = stack.enter_context(real_server())
        _, candidate, log = sentinel(stack, master, tmp_path)
        voter, _, _ = sentinel(stack, master, tmp_path)
        until(lambda: "+sentinel " in log(), log)
        stack.callback(voter.process.send_signal, signal.SIGCONT)
        voter.process.send_signal(signal.SIGSTOP)
        master.process.kill()
        assert not send(candidate, "SENTINEL SET m down-after-milliseconds 100 failover-timeout 60")
        until(lambda: log().count("-failover-abort-not-elected") > 1, log)

        def raise_timeout():
            """Between two elections, the new timeout would delay the next by two minutes."""
            assert not send(candidate, "SENTINEL SET m failover-timeout 60000")
            if "+try-failover" in log().rpartition("not-elected")[2]:
                return True
            assert not send(candidate, "SENTINEL SET m failover-timeout 60")
            return False

        until(raise_timeout, log)
        time.sleep(1.2)  # the vote's delay; Sentinel adds up to a second to the timeout
        voter.process.send_signal(signal.SIGCONT)
        until(lambda: "+elected-leader" in log(), log)
        assert "No Sentinel is elected" in map(log_section_of, log().splitlines())


@pytest.mark.redis
@on_every_server()
def test_a_deleted_stream_needs_its_group_again(advice_server):
    read, create = "XREADGROUP GROUP g c BLOCK {} STREAMS s >", "XGROUP CREATE s g $ MKSTREAM"
    with real_server() as address, Wire(address) as consumer, Wire(address) as other:
        assert not send(other, create)
        consumer.send(*read.format(0).encode().split())
        until(lambda: "blocked_clients:1" in text(other, "INFO clients"))
        assert not send(other, "DEL s")
        title = section_of(consumer.read().text.decode())
        assert title == ("UNBLOCKED" if advice_server == REDIS_7 else "NOGROUP")
        assert wrong_steps(consumer, f"NOGROUP: {read.format(1)}\n{create}\n{read.format(1)}") == []


@pytest.mark.redis
@pytest.mark.nutcracker
@pytest.mark.node
def test_the_proxy_runs_eval_but_not_a_registered_script(tmp_path):
    port, config, log = free_port(), tmp_path / "nutcracker.yml", tmp_path / "nutcracker.log"
    command = ["nutcracker", "-c", str(config), "-o", str(log), "-a", HOST, "-s", str(free_port())]
    with real_server() as shard:
        settings = [
            f"listen: {HOST}:{port}",
            "redis: true",
            "servers:",
            f" - {HOST}:{shard.port}:1",
        ]
        config.write_text("\n  ".join(["pool:", *settings]), "utf-8")
        plain = {"protocol": 2, "driver_info": None, "retry": Retry(NoBackoff(), 0)}
        with started(command, port), redis.Redis(HOST, port, **plain) as client:
            with pytest.raises(redis.ConnectionError) as raised:
                client.register_script("return 1")(keys=["a"])
            assert client.eval("return 1", 1, "a") == 1
    assert section_of(str(raised.value)) == "Connection closed"
    (line,) = re.findall(r".*unsupported command 'SCRIPT'", log.read_text())
    assert_explained(line, "The proxy doesn't support a command")


@pytest.mark.notebook
def test_a_new_kernel_has_no_lab_and_jupyterlab_has_the_widget_message(tmp_path):
    (no_name, no_model), _ = SETUP_SECTIONS[UNRUN_CELL]
    with kernel_for(lessons(ROOT)[0], tmp_path) as kernel:
        assert re.fullmatch(pattern_of(no_name), kernel.run("lab").error)
    extension = Path(sys.prefix, "share/jupyter/labextensions/@jupyter-widgets/jupyterlab-manager")
    assert any(no_model in path.read_text("utf-8") for path in extension.rglob("*.js"))
